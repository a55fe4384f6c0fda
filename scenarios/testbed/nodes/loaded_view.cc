#include "scenarios/testbed/nodes/loaded_view.h"

#include <string_view>

#include "engine/base/check.h"

namespace norn::scenarios {
namespace {

template <typename Id>
Id IdOf(abi::Text text) {
  if (text.size == 0) return Id();
  const std::optional<Id> id = Id::Parse({text.data, text.size});
  CHECK(id.has_value());
  return *id;
}

std::vector<cluster::SlotRange> RangesOf(const uint16_t* flat, uint64_t count) {
  std::vector<cluster::SlotRange> ranges;
  for (uint64_t i = 0; i < count; ++i) {
    ranges.push_back({SlotId{flat[2 * i]}, SlotId{flat[2 * i + 1]}});
  }
  return ranges;
}

std::map<SlotId, cluster::NodeId> SlotNodes(const abi::SlotNode* rows, uint64_t count) {
  std::map<SlotId, cluster::NodeId> nodes;
  for (uint64_t i = 0; i < count; ++i) {
    nodes[SlotId{rows[i].slot}] = IdOf<cluster::NodeId>(rows[i].node);
  }
  return nodes;
}

}  // namespace

const abi::Glance& LoadedView::Glanced() const {
  if (!glanced_) engine_.glance(node_, &glance_);
  glanced_ = true;
  return glance_;
}

abi::SyncFacts LoadedView::Synchronous() const {
  abi::SyncFacts facts = {};
  inspection_->sync_facts(node_, &facts);
  return facts;
}

const cluster::SyncSet* LoadedView::SyncSetOf(const cluster::ClusterShardId& shard) const {
  const auto& sets = Read().sets;
  const auto found = sets.find(shard);
  return found != sets.end() && found->second.live() ? &found->second : nullptr;
}

const cluster::ClusterNode* LoadedView::OwnerOf(SlotId slot) const {
  for (const auto& [id, node] : nodes()) {
    for (const cluster::SlotRange& range : node.slots) {
      if (range.first <= slot && slot <= range.last) return &node;
    }
  }
  return nullptr;
}

const LoadedView::Copy& LoadedView::Read() const {
  if (read_) return copy_;
  read_ = true;
  const abi::View& view = *engine_.view(node_);
  copy_.membership_version = view.membership_version;
  copy_.current_epoch = view.current_epoch;
  copy_.node_timeout = {view.node_timeout_ns};
  copy_.forget_ttl = {view.forget_ttl_ns};
  copy_.electorate = {.norn_rules = view.norn_rules != 0,
                      .size = view.votes,
                      .table = view.voter_table,
                      .most = view.votes_most};
  ReadNodes(view);
  ReadSyncSets();
  copy_.promises.clear();
  for (uint64_t i = 0; i < view.promise_count; ++i) {
    const abi::Promise& promise = view.promises[i];
    copy_.promises[IdOf<cluster::ClusterShardId>(promise.shard)] = {
        .ballot = promise.ballot, .candidate = IdOf<cluster::NodeId>(promise.candidate)};
  }
  copy_.reigns.clear();
  for (uint64_t i = 0; i < view.reign_count; ++i) {
    copy_.reigns[IdOf<cluster::ClusterShardId>(view.reigns[i].shard)] = view.reigns[i].reign;
  }
  copy_.migrating = SlotNodes(view.migrating, view.migrating_count);
  copy_.importing = SlotNodes(view.importing, view.importing_count);
  copy_.held.ClearAll();
  for (const cluster::SlotRange& range : RangesOf(view.held, view.held_ranges)) {
    copy_.held.SetRange(range);
  }
  return copy_;
}

// In place, so that a caller may keep one set while it asks for another.
void LoadedView::ReadSyncSets() const {
  for (auto& [shard, set] : copy_.sets) set.members.clear();
  const auto add = [](void* to, abi::SyncMemberRow row) {
    cluster::SyncSet& set = static_cast<Copy*>(to)->sets[IdOf<cluster::ClusterShardId>(row.shard)];
    set.term = row.term;
    set.version = row.version;
    set.members.push_back({IdOf<cluster::NodeId>(row.node), row.data_id});
  };
  inspection_->sync_members(node_, {&copy_, add});
}

// In place: who still holds a node sees it change, as with the simulator's own engine.
void LoadedView::ReadNodes(const abi::View& view) const {
  std::map<cluster::NodeId, const abi::Seen*> rows;
  for (uint64_t i = 0; i < view.node_count; ++i) {
    rows[IdOf<cluster::NodeId>(view.nodes[i].id)] = &view.nodes[i];
  }
  std::erase_if(copy_.nodes, [&](const auto& node) { return !rows.contains(node.first); });
  for (const auto& [id, row] : rows) {
    cluster::ClusterNode& node = copy_.nodes[id];
    node.id = id;
    node.shard = IdOf<cluster::ClusterShardId>(row->shard);
    node.primary = IdOf<cluster::NodeId>(row->primary);
    node.config_epoch = row->config_epoch;
    node.history = {.has_data = row->has_data != 0, .reign = row->reign, .offset = row->offset};
    node.votes = row->votes;
    node.told.norn_level = row->norn_level;
    node.told.no_failover = row->no_failover != 0;
    node.health = cluster::Health{row->health};
    node.hears_quorum = row->hears_quorum != 0;
    node.slots = RangesOf(row->slots, row->slot_ranges);
    node.slot_count = 0;
    for (const cluster::SlotRange& range : node.slots) {
      node.slot_count += range.last.value - range.first.value + 1;
    }
  }
  copy_.self = &copy_.nodes.at(IdOf<cluster::NodeId>(view.self));
}

}  // namespace norn::scenarios
