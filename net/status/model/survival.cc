#include "net/status/model/survival.h"
#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <span>
#include <utility>

namespace norn::net::status {
namespace {

// The cluster without some of its nodes.
class Remainder {
 public:
  // `lost` is sorted.
  Remainder(const Layout& layout, std::span<const size_t> lost, int64_t votes)
      : layout_(layout), lost_(lost), has_majority_(votes >= layout.electorate.quorum()) {}

  bool has_majority() const { return has_majority_; }

  StopCause CauseFor(const LayoutShard& shard) const {
    if (CountLeft(shard, &LayoutNode::has_data) == 0) return StopCause::kNoCopy;
    if (IsLeft(shard.primary())) {
      return KeepsWriting(shard) ? CauseUnder(shard.primary(), shard) : StopCause::kNoMajority;
    }
    if (!layout_.is_cluster) return StopCause::kNoElections;
    if (!has_majority_) return StopCause::kNoMajority;
    const auto successor = std::ranges::find_if(shard.members, [&](size_t member) {
      // The data of a replica that does not replicate becomes too old, unless writes wait for it.
      const bool is_current =
          !node(member).link_broken || node(member).in_sync_set || !node(shard.primary()).up;
      return IsLeft(member) && node(member).eligible && !node(member).loading &&
             !node(member).cannot_save && is_current;
    });
    return successor == shard.members.end() ? StopCause::kNoSuccessor
                                            : CauseUnder(*successor, shard);
  }

 private:
  const LayoutNode& node(size_t index) const { return layout_.nodes[index]; }
  bool IsLeft(size_t index) const {
    return node(index).up && !std::ranges::binary_search(lost_, index);
  }

  int64_t CountLeft(const LayoutShard& shard, bool LayoutNode::*property) const {
    return std::ranges::count_if(
        shard.members, [&](size_t member) { return IsLeft(member) && node(member).*property; });
  }

  bool IsDecisive(size_t index) const {
    return layout_.electorate.IsDecisive(static_cast<uint32_t>(node(index).votes));
  }

  // Tells whether the primary keeps its lease, and can remove the lost members from its in-sync set.
  bool KeepsWriting(const LayoutShard& shard) const {
    if (!layout_.is_cluster || has_majority_) return true;
    if (!layout_.electorate.norn_rules) return false;
    bool shard_grants = true;
    bool set_shrinks = false;
    bool other_is_decisive = false;
    for (const size_t member : std::span(shard.members).subspan(1)) {
      shard_grants &= IsLeft(member);
      set_shrinks |= node(member).in_sync_set && !IsLeft(member);
      other_is_decisive |= IsDecisive(member);
    }
    if (set_shrinks)
      return IsDecisive(shard.primary()) && !other_is_decisive;  // SyncMembership::IsSetQuorum
    return shard_grants || IsDecisive(shard.primary());          // L4 and L6 of lease.h
  }

  StopCause CauseUnder(size_t primary, const LayoutShard& shard) const {
    const LayoutNode& leader = node(primary);
    const int64_t sync_replicas =
        CountLeft(shard, &LayoutNode::may_join_sync_set) - (leader.may_join_sync_set ? 1 : 0);
    const bool has_enough = CountLeft(shard, &LayoutNode::up) > leader.min_replicas_to_write &&
                            (!leader.in_sync_set || sync_replicas >= leader.min_sync_replicas);
    return has_enough ? StopCause::kNone : StopCause::kTooFewReplicas;
  }

  const Layout& layout_;
  const std::span<const size_t> lost_;
  const bool has_majority_;
};

std::vector<Loss> PossibleLosses(const Layout& layout) {
  std::map<std::string, std::vector<size_t>> zones;
  std::map<std::string, std::vector<size_t>> hosts;
  for (size_t i = 0; i < layout.nodes.size(); ++i) {
    zones[layout.nodes[i].line.availability_zone].push_back(i);
    hosts[layout.nodes[i].host].push_back(i);
  }
  std::vector<Loss> losses;
  const auto add = [&](LossKind kind, const std::string& place, std::vector<size_t> nodes) {
    const bool is_everything = nodes.size() == layout.nodes.size();
    std::erase_if(nodes, [&layout](size_t node) { return !layout.nodes[node].up; });
    if (!nodes.empty()) losses.push_back({kind, place, std::move(nodes), is_everything});
  };
  for (const auto& [zone, nodes] : zones) {
    if (!zone.empty()) add(LossKind::kZone, zone, nodes);
  }
  for (const auto& [host, nodes] : hosts) {
    if (!host.empty() && nodes.size() > 1) add(LossKind::kHost, host, nodes);
  }
  for (size_t i = 0; i < layout.nodes.size(); ++i) add(LossKind::kNode, "", {i});
  return losses;
}

}  // namespace

std::string_view NameOf(LossKind kind) {
  return std::array{"node", "host", "zone"}.at(static_cast<size_t>(kind));
}

std::string_view NameOf(StopCause cause) {
  return std::array{"none",        "too-few-replicas", "no-successor",
                    "no-majority", "no-elections",     "no-copy"}
      .at(static_cast<size_t>(cause));
}

StopCause PresentCause(const Layout& layout, const LayoutShard& shard) {
  return Remainder(layout, {}, layout.ReachableVotes()).CauseFor(shard);
}

std::vector<Loss> SingleLosses(const Layout& layout) {
  const std::vector<LayoutShard> shards = layout.Shards();
  const int64_t votes = layout.ReachableVotes();
  const Remainder now(layout, {}, votes);
  std::vector<StopCause> causes_now;
  std::map<size_t, size_t> shard_of;
  std::set<size_t> every_shard;
  for (size_t i = 0; i < shards.size(); ++i) {
    causes_now.push_back(now.CauseFor(shards[i]));
    every_shard.insert(i);
    for (const size_t member : shards[i].members) shard_of[member] = i;
  }
  std::vector<Loss> losses = PossibleLosses(layout);
  for (Loss& loss : losses) {
    std::set<size_t> hit;
    loss.votes_left = votes;
    for (const size_t node : loss.nodes) {
      loss.votes_left -= layout.nodes[node].usable_votes();
      if (shard_of.contains(node)) hit.insert(shard_of[node]);
    }
    const Remainder after(layout, loss.nodes, loss.votes_left);
    for (const size_t shard : after.has_majority() == now.has_majority() ? hit : every_shard) {
      const StopCause cause = after.CauseFor(shards[shard]);
      const bool stops = cause != StopCause::kNone && causes_now[shard] == StopCause::kNone;
      const bool erases = cause == StopCause::kNoCopy && causes_now[shard] != cause;
      if (stops) loss.stopped.push_back(shard);
      if (erases) loss.erased.push_back(shard);
      if (stops || erases) loss.cause = std::max(loss.cause, cause);
    }
  }
  return losses;
}

}  // namespace norn::net::status
