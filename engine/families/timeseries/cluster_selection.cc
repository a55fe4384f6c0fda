// A selection across a cluster.
//
// The node that received the command asks each primary for the slots that its routes give it: TS._PART slots invited command args...
// A primary answers under all its tokens, and says which slots it has finished. Of a slot that migrates key by key it sends the keys that
// it still has, and names the target, which is asked next. A key is at the target before it leaves the source, so this order misses none;
// one that both have sent counts once. Slots without an answer are asked for again, by the routes of that moment.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/varint_codec.h"
#include "engine/command/node_control.h"
#include "engine/families/cluster_links.h"
#include "engine/families/expired_fields.h"
#include "engine/families/timeseries/selection.h"
#include "engine/families/timeseries/series_handlers.h"
#include "engine/families/timeseries/series_keys.h"
#include "engine/session/client_registry.h"

namespace norn::timeseries {
namespace {

constexpr Duration kSelectionPatience = Duration::Seconds(5);
constexpr Duration kSelectionPauseMax = Duration::Millis(50);

// What a primary answers.
struct PartSelection {
  std::string Encode() const {
    VarintEncoder out;
    out.Text(error);
    out.Text(finished.ToBytes());
    out.Uint(targets.size());
    for (const auto& [slot, node] : targets) {
      out.Uint(slot);
      out.Text(node);
    }
    for (const SelectedSeries& series : selection) {
      out.Text(series.key);
      out.Uint(series.labels.Count());
      for (const Label label : series.labels) {
        out.Text(label.name);
        out.Text(label.value);
      }
      out.Uint(series.table.rows());
      for (size_t row = 0; row < series.table.rows(); ++row) {
        out.Uint(static_cast<uint64_t>(series.table.times[row]));
        for (const double value : series.table.Row(row)) out.Double(value);
      }
    }
    return out.Take();
  }

  static std::optional<PartSelection> Decode(std::string_view bytes, size_t columns) {
    VarintDecoder in(bytes);
    PartSelection part{std::string(in.Text())};
    const std::optional<SlotSet> finished = SlotSet::FromBytes(in.Text());
    for (size_t left = in.Count(); left > 0; --left) {
      const auto slot = static_cast<uint16_t>(in.Uint(kSlotCount - 1));
      part.targets[slot] = in.Text();
    }
    while (!in.done()) {
      SelectedSeries series{std::string(in.Text()), {}, {.columns = columns}};
      for (size_t left = in.Count(); left > 0; --left) {
        const std::string_view name = in.Text();
        series.labels.Add({name, in.Text()});
      }
      for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
        series.table.times.push_back(static_cast<int64_t>(in.Uint(kTimeMaxMs)));
        for (size_t i = 0; i < columns; ++i) series.table.values.push_back(in.Double());
      }
      part.selection.push_back(std::move(series));
    }
    if (!in.ok() || !finished) return std::nullopt;
    part.finished = *finished;
    return part;
  }

  std::string error = {};
  SlotSet finished = {};
  std::map<uint16_t, std::string> targets = {};  // of slots that migrate
  Selection selection = {};
};

class SelectionGathering {
 public:
  SelectionGathering(CommandContext& c, const SeriesQuery& query)
      : c_(c),
        env_(c.node.env()),
        links_(*c.node.peers()),
        columns_(std::max<size_t>(query.range.aggregators.size(), 1)) {
    pending_ = SlotSet::All();
  }

  absl::StatusOr<Selection> Run() {
    const Instant deadline = env_.clock().Now() + kSelectionPatience;
    for (Duration pause = Duration::Millis(1);;) {
      const bool followed_keys = !targets_.empty();
      if (absl::Status status = AskOnce(deadline); !status.ok()) return status;
      if (pending_.empty()) break;
      if (env_.clock().Now() >= deadline) {
        return absl::UnavailableError(
            fmt::format("No answer for {} of {} slots: {}", pending_.count(), kSlotCount, reason_));
      }
      if (!followed_keys && !targets_.empty()) continue;
      env_.executor().Park(env_.clock().Now() + pause);
      pause = std::min(pause + pause, kSelectionPauseMax);
    }
    Selection selection;
    selection.reserve(by_key_.size());
    for (auto& [key, series] : by_key_) selection.push_back(std::move(series));
    return selection;
  }

 private:
  struct SlotRequest {
    SlotSet slots;
    SlotSet invited;  // of those: their owner has named this node as its target
  };

  std::map<std::string, SlotRequest> Plan() {
    std::map<std::string, SlotRequest> requests;
    SlotSet left = pending_;
    for (const auto& [slot, node] : std::exchange(targets_, {})) {
      requests[node].slots.Set(SlotId{slot});
      requests[node].invited.Set(SlotId{slot});
      left.Clear(SlotId{slot});
    }
    for (const auto& [node, slots] : links_.Owners()) {
      if (slots.Intersects(left)) requests[node].slots |= slots & left;
    }
    return requests;
  }

  absl::Status AskOnce(Instant deadline) {
    const std::map<std::string, SlotRequest> requests = Plan();
    std::vector<PeerLinks::Call> calls;
    for (const auto& [node, request] : requests) {
      std::vector<std::string> args = {"TS._PART", request.slots.ToBytes(),
                                       request.invited.ToBytes(), std::string(c_.spec->name)};
      args.insert(args.end(), c_.words.begin() + 1, c_.words.end());
      calls.push_back({node, std::move(args), c_.session.db.value, AsksForCommits(c_.session)});
    }
    const auto replies = links_.Send(std::move(calls), deadline);
    size_t at = 0;
    for (const auto& [node, request] : requests) {
      const absl::StatusOr<std::string>& reply = replies[at++];
      auto part = reply.ok() ? PartSelection::Decode(*reply, columns_) : std::nullopt;
      if (!part) {
        reason_ = reply.ok() ? "a node sent a damaged answer" : MessageOf(reply.status());
      } else if (!part->error.empty()) {
        return absl::InvalidArgumentError(part->error);
      } else {
        Take(request, *part);
      }
    }
    return absl::OkStatus();
  }

  void Take(const SlotRequest& request, PartSelection& part) {
    pending_ -= part.finished & request.slots;
    for (const auto& [slot, target] : part.targets) {
      if (NORN_PLANTED("series-lost")) pending_.Clear(SlotId{slot});
      if (request.slots.Contains(SlotId{slot}) && pending_.Contains(SlotId{slot}))
        targets_[slot] = target;
    }
    for (SelectedSeries& series : part.selection) {
      SelectedSeries& kept = by_key_[series.key];
      kept = std::move(series);
    }
  }

  CommandContext& c_;
  env::Env& env_;
  PeerLinks& links_;
  const size_t columns_;
  SlotSet pending_;
  std::map<uint16_t, std::string> targets_;  // of pending slots whose source has answered
  std::map<std::string, SelectedSeries> by_key_;
  std::string reason_ = "no primary serves them now";
};

PartSelection SelectPart(CommandContext& c, PeerLinks& links) {
  const std::optional<SlotSet> asked = SlotSet::FromBytes(c.word(1)),
                               invited = SlotSet::FromBytes(c.word(2));
  if (!asked || !invited) return {"the request of a node is damaged"};
  const absl::StatusOr<SeriesQuery> query = ParseLabelQuery(c.word(3), c.words.subspan(4));
  if (!query.ok()) return {std::string(MessageOf(query.status()))};
  // Deletions by an admin command are not propagated. So it erases no expired series, and where hiding one is not allowed (S9 of
  // engine/cluster/vote/sync_keeper.h), shows it.
  c.moment.deletes_expired = false;
  if (ErasesExpired(c)) c.moment.expires = false;
  const PeerLinks::Holding holding = links.Held(PeerLinks::Use::kRead);
  const SlotSet slots = *asked & (holding.owned | (holding.importing & *invited));
  absl::StatusOr<Selection> selection =
      SelectHere(c, *query, [&](const Key& key) { return slots.Contains(key.slot); });
  if (!selection.ok()) return {std::string(MessageOf(selection.status()))};
  PartSelection part{.finished = slots, .selection = *std::move(selection)};
  for (const auto& [slot, target] : holding.migrating) {
    if (!slots.Contains(SlotId{slot})) continue;
    part.finished.Clear(SlotId{slot});
    part.targets[slot] = target;
  }
  return part;
}

}  // namespace

absl::StatusOr<Selection> SelectInCluster(CommandContext& c, const SeriesQuery& query) {
  return std::make_unique<SelectionGathering>(c, query)->Run();
}

}  // namespace norn::timeseries

namespace norn::handlers {

void TsPart(CommandContext& c) {
  if (!NeedNodeRights(c)) return;
  PeerLinks* const links = ClusterLinksOf(c);
  if (links == nullptr) {
    return timeseries::ReplySeriesError(c, "this node is in no cluster");
  }
  c.reply.Bulk(timeseries::SelectPart(c, *links).Encode());
}

}  // namespace norn::handlers
