#include "scenarios/testbed/workloads/fleet/rest.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "engine/base/number.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kRestingVotersMin = 3;

class RestJudge {
 public:
  RestJudge(Site& site, const Machines& machines, const SlotBook& book)
      : site_(site), machines_(machines), caller_(site, kOrderTimeout) {
    copies_ = 1 + ParseUint64(Option("elastic-replicas")).value_or(0);
    const Words drained = SplitArgs(Option("elastic-drain"));
    for (size_t node = 0; node < machines.size(); ++node) {
      if (!book.holding(node).slots.empty()) shards_[book.holding(node).shard].push_back(node);
      const NodeView* const view = site.host(node).view();
      if (view == nullptr) continue;
      if (std::ranges::count(drained, Machines::NameOf(node)) > 0 ||
          std::ranges::count(drained, view->self().id.str()) > 0) {
        drained_.insert(node);
      }
      voters_ += view->VotesOf(view->self()) > 0 ? 1 : 0;
    }
  }

  std::string Amiss(bool has_shrunk) {
    const std::string range = Option("elastic-shards");
    const uint64_t least = ParseUint64(range.substr(0, range.find('.'))).value_or(0);
    const uint64_t most = ParseUint64(range.substr(range.rfind('.') + 1)).value_or(0);
    if (shards_.size() < least || shards_.size() > most) {
      return fmt::format("shards: there are {}, and elastic-shards is {}", shards_.size(), range);
    }
    for (const auto& [shard, nodes] : shards_) {
      if (std::string amiss = ShardAmiss(nodes); !amiss.empty()) return amiss;
    }
    if (copies_ > 1 && voters_ < kRestingVotersMin) {
      return fmt::format("voters: a cluster with replicas has {}", voters_);
    }
    const size_t needed = std::max({shards_.size() * copies_, site_.founders(),
                                    copies_ > 1 ? kRestingVotersMin : 0}) +
                          drained_.size();
    if (!has_shrunk || !machines_.is_asked() || machines_.size() <= needed + ZoneSlack()) return "";
    return fmt::format("idle: the provider runs {} nodes, and {} would do", machines_.size(),
                       needed);
  }

 private:
  std::string Option(const std::string& name) {
    const Answer answer = caller_.Ask(0, "CONFIG GET " + name);
    const bool shown = answer.ok() && answer.replies[0].elements.size() == 2;
    return shown ? answer.replies[0].elements[1].text : "";
  }

  // Nodes are added in the order of their zones, so one that replaces a drained node may lie behind others.
  size_t ZoneSlack() const {
    return drained_.size() * (static_cast<size_t>(site_.scenario().node.zones) - 1);
  }

  bool ZonesSuffice() const {
    std::map<size_t, size_t> usable;  // by zone; a shard can use one node of each
    for (size_t node = 0; node < machines_.size(); ++node) {
      size_t& count = usable[machines_.ZoneOf(node)];
      if (!drained_.contains(node)) count = std::min(count + 1, shards_.size());
    }
    size_t places = 0;
    for (const auto& [zone, count] : usable) places += count;
    return places >= shards_.size() * copies_;
  }

  std::string ShardAmiss(const std::vector<size_t>& nodes) const {
    std::set<size_t> zones;
    for (const size_t node : nodes) {
      if (drained_.contains(node)) return fmt::format("drained: node{} still has a copy", node);
      zones.insert(machines_.ZoneOf(node));
    }
    if (nodes.size() < copies_) {
      return fmt::format("replicas: the shard of node{} has {}, not {}", nodes[0], nodes.size() - 1,
                         copies_ - 1);
    }
    if (zones.size() >= copies_ || !ZonesSuffice()) return "";
    return fmt::format("zones: the shard of the nodes {} lies in {} of them",
                       fmt::join(nodes, ", "), zones.size());
  }

  Site& site_;
  const Machines& machines_;
  Caller caller_;
  size_t copies_ = 1;
  size_t voters_ = 0;
  std::set<size_t> drained_;
  std::map<std::string, std::vector<size_t>> shards_;
};

}  // namespace

std::string WhatIsAmiss(Site& site, const Machines& machines, const SlotBook& book,
                        bool has_shrunk) {
  return RestJudge(site, machines, book).Amiss(has_shrunk);
}

std::string KnownStranger(const Site& site) {
  for (size_t other = site.nodes(); other < site.settings().hosts.size(); ++other) {
    const NodeView* const theirs = site.host(other).view();
    for (size_t node = 0; theirs != nullptr && node < site.nodes(); ++node) {
      const NodeView* const ours = site.host(node).view();
      if (ours == nullptr) continue;
      if (ours->Find(theirs->self().id) == nullptr && theirs->Find(ours->self().id) == nullptr) {
        continue;
      }
      return fmt::format("strangers: node{} and node{} of the other cluster have met", node, other);
    }
  }
  return "";
}

}  // namespace norn::scenarios::workloads
