// What nodes went through, found in what each of them recorded: a process that ended, one that stood still, links that carried nothing.
// A fault ends only where a recording shows its end.

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "scenarios/tools/replay/incident_scenario.h"

namespace norn::scenarios {
namespace {

using cluster::NodeId;
using Span = RecordedNode::Span;
using Kind = IncidentFault::Kind;

// A recording ends up to a second before its process did, which had not written the rest.
constexpr int64_t kUnwrittenNs = 2'000'000'000;
// A connected replica has its primary's offset within this time.
constexpr int64_t kLagMaxNs = 500'000'000;
// A primary that starts without its data runs for this long before it joins the bus and records (net/cluster/startup_file.cc).
constexpr int64_t kStaysOutNs = 2'000'000'000;

class Search {
 public:
  explicit Search(const std::vector<RecordedNode>& nodes) : nodes_(nodes) {
    for (const RecordedNode& node : nodes_) {
      if (!node.lives.empty()) end_ns_ = std::max(end_ns_, node.lives.back().to_ns);
    }
  }

  std::vector<IncidentFault> Find() {
    for (const RecordedNode& node : nodes_) {
      AddEnds(node);
      AddPauses(node);
      for (const RecordedNode::Failover& order : node.failovers) {
        Add({.at_ns = order.at_ns,
             .kind = Kind::kFailover,
             .node = node.id,
             .forced = order.mode != cluster::ManualMode::kNormal});
      }
    }
    AddUnrecorded();
    AddCuts();
    for (IncidentFault& fault : faults_)
      fault.silent = fault.kind == Kind::kEnded && IsSilent(fault);
    std::ranges::stable_sort(faults_, {}, &IncidentFault::at_ns);
    return std::move(faults_);
  }

 private:
  struct Cut {
    NodeId one;
    NodeId other;
    Span span;  // to INT64_MAX: no recording shows its end
    bool of_isolation = false;

    bool Has(const NodeId& id) const { return id == one || id == other; }
  };

  void Add(IncidentFault fault) { faults_.push_back(fault); }

  // When others heard it last, if that was after its recording ends.
  int64_t LastHeard(const NodeId& id, int64_t recorded_ns) const {
    int64_t last_ns = recorded_ns;
    for (const RecordedNode& other : nodes_) {
      const auto silences = other.silences.find(id);
      if (silences == other.silences.end()) continue;
      for (const Span& silence : silences->second) {
        const bool fits = silence.from_ns - recorded_ns < kUnwrittenNs;
        if (fits) last_ns = std::max(last_ns, silence.from_ns);
      }
    }
    // The recordings may end before it has been silent for long enough.
    return last_ns > recorded_ns ? last_ns : FirstRefusal(id, recorded_ns).value_or(last_ns);
  }

  // Returns when a node first found its port closed, if that was soon after `from_ns`.
  std::optional<int64_t> FirstRefusal(const NodeId& id, int64_t from_ns) const {
    std::optional<int64_t> first_ns;
    for (const RecordedNode& node : nodes_) {
      const auto refusals = node.refusals.find(id);
      if (refusals == node.refusals.end()) continue;
      const auto next = std::ranges::lower_bound(refusals->second, from_ns);
      if (next != refusals->second.end() && *next < first_ns.value_or(from_ns + kUnwrittenNs))
        first_ns = *next;
    }
    return first_ns;
  }

  // Tells whether another node began to serve after this one had ended, and went on. That takes less than a node timeout.
  bool WasReplaced(const RecordedNode& node, int64_t at_ns) const {
    return !node.serving.empty() && end_ns_ - at_ns > kUnwrittenNs &&
           std::ranges::any_of(nodes_, [at_ns](const RecordedNode& other) {
             return !other.serving.empty() && other.serving.back().from_ns > at_ns;
           });
  }

  // Tells whether a node that ends at that time is a primary with replicas and without files.
  static bool StaysOutAt(const RecordedNode& node, int64_t at_ns) {
    const auto next = std::ranges::upper_bound(node.views, at_ns, {}, &RecordedNode::View::at_ns);
    const auto follows = [&node](const auto& peer) { return peer.second.primary == node.id; };
    return !node.keeps_files && next != node.views.begin() &&
           std::ranges::any_of(std::prev(next)->nodes, follows);
  }

  // A cluster that is shut down as a whole is no incident: nobody is left to notice.
  void AddEnds(const RecordedNode& node) {
    for (size_t i = 0; i < node.lives.size(); ++i) {
      const bool last = i + 1 == node.lives.size();
      const int64_t at_ns = LastHeard(node.id, node.lives[i].to_ns);
      const int64_t back_ns = last ? INT64_MAX : node.lives[i + 1].from_ns;
      away_[node.id].push_back({std::min(at_ns, node.lives[i].to_ns), back_ns});
      if (last && end_ns_ - at_ns <= std::max(kUnwrittenNs, node.node_timeout.ns) &&
          !WasReplaced(node, at_ns))
        continue;
      const int64_t absent_ns = StaysOutAt(node, node.lives[i].to_ns) ? kStaysOutNs : 0;
      Add({.at_ns = std::min(at_ns, back_ns),
           .lasts_ns =
               last ? IncidentFault::kForGood : std::max<int64_t>(back_ns - at_ns - absent_ns, 0),
           .kind = Kind::kEnded,
           .node = node.id});
    }
  }

  void AddPauses(const RecordedNode& node) {
    for (const Span& pause : node.pauses) {
      away_[node.id].push_back(pause);
      if (pause.to_ns - pause.from_ns < node.node_timeout.ns / 2) continue;
      Add({.at_ns = pause.from_ns,
           .lasts_ns = pause.to_ns - pause.from_ns,
           .kind = Kind::kPaused,
           .node = node.id});
    }
  }

  // Of a node without a recording it is known when no other heard it.
  void AddUnrecorded() {
    std::set<NodeId> recorded;
    for (const RecordedNode& node : nodes_) recorded.insert(node.id);
    for (const RecordedNode& node : nodes_) {
      for (const auto& [id, silences] : node.silences) {
        if (!recorded.insert(id).second) continue;  // or done already
        for (const Span& silence : silences) AddUnheard(id, silence);
      }
    }
  }

  void AddUnheard(const NodeId& id, Span silence) {
    for (const RecordedNode& node : nodes_) {
      const auto known = node.silences.find(id);
      if (IsAway(node.id, silence)) continue;
      if (known == node.silences.end()) return;
      const auto same = std::ranges::find_if(
          known->second, [&](const Span& other) { return other.Overlaps(silence); });
      if (same == known->second.end()) return;
      silence = {std::max(silence.from_ns, same->from_ns), std::min(silence.to_ns, same->to_ns)};
    }
    away_[id].push_back(silence);
    const bool last = silence.to_ns + kUnwrittenNs > end_ns_;
    Add({.at_ns = silence.from_ns,
         .lasts_ns = last ? IncidentFault::kForGood : silence.to_ns - silence.from_ns,
         .kind = Kind::kEnded,
         .node = id});
  }

  bool IsAway(const NodeId& id, const Span& when) const {
    const auto away = away_.find(id);
    return away != away_.end() &&
           std::ranges::any_of(away->second, [&](const Span& span) { return span.Overlaps(when); });
  }

  // A dead host, unlike a dead process, refuses no connection.
  bool IsSilent(const IncidentFault& end) const {
    const Span soon{end.at_ns, end.at_ns + kUnwrittenNs};
    const auto runs = [&](const RecordedNode& node) { return !IsAway(node.id, soon); };
    return end.lasts_ns > kUnwrittenNs && !FirstRefusal(end.node, end.at_ns) &&
           std::ranges::any_of(nodes_, runs);
  }

  // Returns the beginning of the first stretch of `when` in which both nodes ran for longer than `span_ns`, or the end of `when`.
  int64_t BothRanFrom(const NodeId& one, const NodeId& other, Span when, int64_t span_ns) {
    std::vector<Span> away = away_[one];
    std::ranges::copy(away_[other], std::back_inserter(away));
    std::ranges::sort(away, {}, &Span::from_ns);
    for (const Span& span : away) {
      if (span.from_ns - span_ns > when.from_ns) break;
      when.from_ns = std::max(when.from_ns, span.to_ns);
    }
    return when.to_ns - span_ns > when.from_ns ? when.from_ns : when.to_ns;
  }

  // Both were up, and one heard nothing of the other.
  void AddCuts() {
    for (const RecordedNode& node : nodes_) {
      const int64_t span_ns = std::max(kLagMaxNs, node.node_timeout.ns / 2);
      for (const auto& [peer, silences] : node.silences) {
        for (Span cut : silences) {
          cut.from_ns = BothRanFrom(node.id, peer, cut, span_ns);
          if (cut.from_ns == cut.to_ns) continue;
          const auto life = std::ranges::find(node.lives, cut.to_ns, &Span::to_ns);
          if (life != node.lives.end())
            cut.to_ns = life + 1 == node.lives.end() ? INT64_MAX : life[1].from_ns;
          NoteCut(node.id, peer, cut);
        }
      }
      for (const IncidentFault& fault : faults_) NoteStalledStream(node, fault);
    }
    for (const RecordedNode& node : nodes_) AddIsolations(node.id);
    for (const Cut& cut : cuts_) {
      if (!cut.of_isolation)
        AddLasting({.kind = Kind::kCutOff, .node = cut.one, .other = cut.other}, cut.span);
    }
  }

  // Joins what the two ends tell of one cut.
  void NoteCut(const NodeId& one, const NodeId& other, Span span) {
    for (Cut& cut : cuts_) {
      if (!cut.Has(one) || !cut.Has(other) || !cut.span.Overlaps(span)) continue;
      cut.span = {std::min(cut.span.from_ns, span.from_ns), std::max(cut.span.to_ns, span.to_ns)};
      return;
    }
    cuts_.push_back({one, other, span});
  }

  // Offsets show a cut before a primary's end that was too short for a silence, or that spared the cluster bus.
  void NoteStalledStream(const RecordedNode& replica, const IncidentFault& end) {
    using Offset = RecordedNode::Offset;
    const auto primary = std::ranges::find(nodes_, end.node, &RecordedNode::id);
    const auto view =
        std::ranges::upper_bound(replica.views, end.at_ns, {}, &RecordedNode::View::at_ns);
    if (end.kind != Kind::kEnded || primary == nodes_.end() || view == replica.views.begin())
      return;
    const auto self = std::prev(view)->nodes.find(replica.id);
    if (self == std::prev(view)->nodes.end() || self->second.primary != end.node) return;
    // By then it has read what was on its way.
    Span reads{end.at_ns, end.at_ns + kLagMaxNs / 2};
    for (const Span& pause : replica.pauses) {
      if (pause.Overlaps(reads)) reads.to_ns = pause.to_ns + kLagMaxNs / 2;
    }
    const auto life = std::ranges::lower_bound(replica.lives, reads.to_ns, {}, &Span::to_ns);
    const auto next = std::ranges::upper_bound(replica.offsets, reads.to_ns, {}, &Offset::at_ns);
    if (life == replica.lives.end() || next == replica.offsets.begin()) return;
    int64_t from_ns = end.at_ns;
    auto wrote = std::ranges::upper_bound(primary->offsets, end.at_ns, {}, &Offset::at_ns);
    while (wrote != primary->offsets.begin() && (--wrote)->offset > std::prev(next)->offset)
      from_ns = std::max(wrote->at_ns, life->from_ns);
    if (from_ns >= end.at_ns) return;
    NoteCut(replica.id, end.node,
            {from_ns, end.at_ns + std::min(end.lasts_ns, INT64_MAX - end.at_ns)});
  }

  // A node that is cut off from all that run is isolated. A cut that began much earlier, or ended much later, stays beside that.
  void AddIsolations(const NodeId& id) {
    int64_t told_until_ns = INT64_MIN;
    std::ranges::stable_sort(cuts_, {}, [](const Cut& cut) { return cut.span.from_ns; });
    for (const Cut& last : cuts_) {
      if (!last.Has(id) || last.span.from_ns < told_until_ns) continue;
      const Span moment{last.span.from_ns, last.span.from_ns + 1};
      Span all = last.span;
      std::vector<Cut*> together;
      for (Cut& cut : cuts_) {
        if (!cut.Has(id) || !cut.span.Overlaps(moment)) continue;
        together.push_back(&cut);
        all.to_ns = std::min(all.to_ns, cut.span.to_ns);
      }
      const auto running = std::ranges::count_if(nodes_, [&](const RecordedNode& other) {
        return other.id != id && !IsAway(other.id, moment);
      });
      if (running < 2 || std::ssize(together) < running) continue;
      AddLasting({.kind = Kind::kIsolated, .node = id}, all);
      told_until_ns = all.to_ns;
      for (Cut* const cut : together) {
        cut->of_isolation |= cut->span.from_ns + kUnwrittenNs > all.from_ns &&
                             cut->span.to_ns - kUnwrittenNs < all.to_ns;
      }
    }
  }

  void AddLasting(IncidentFault fault, Span span) {
    fault.at_ns = span.from_ns;
    fault.lasts_ns = span.to_ns == INT64_MAX ? IncidentFault::kForGood : span.to_ns - span.from_ns;
    Add(fault);
  }

  const std::vector<RecordedNode>& nodes_;
  int64_t end_ns_ = 0;
  std::map<NodeId, std::vector<Span>> away_;  // down or standing still
  std::vector<IncidentFault> faults_;
  std::vector<Cut> cuts_;
};

}  // namespace

std::vector<IncidentFault> FaultsOf(const std::vector<RecordedNode>& nodes) {
  return Search(nodes).Find();
}

}  // namespace norn::scenarios
