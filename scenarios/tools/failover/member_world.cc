#include "scenarios/tools/failover/member_world.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/flight/inputs.h"

namespace norn::scenarios {

namespace action = cluster::member_action;
using cluster::Member;

namespace {

constexpr Duration kPartialSync = Duration::Millis(5);
constexpr Duration kFullSync = Duration::Millis(200);

}  // namespace

MemberWorld::MemberWorld(const MemberWorldOptions& options)
    : MemberBus({.nodes = size_t{options.shards} * (1 + options.replicas),
                 .seed = options.seed,
                 .latency_min = options.latency_min,
                 .latency_max = options.latency_max,
                 .slow_links_percent = options.slow_links_percent,
                 .sync_min = options.sync_min,
                 .sync_max = options.sync_max,
                 .connect_timeout = options.connect_timeout,
                 .keep_files = options.keep_files}),
      options_(options),
      data_(size()) {
  CHECK(options.shards > 0);
  cluster::NodesFile file = FormedFile();
  for (size_t i = 0; i < size(); ++i) {
    data_[i].offset = 1000;
    file.nodes[i].flags |= cluster::node_flag::kMyself;
    Start(i, file);
    file.nodes[i].flags &= static_cast<cluster::NodeFlags>(~cluster::node_flag::kMyself);
  }
}

cluster::NodesFile MemberWorld::FormedFile() const {
  Prng random(options_.seed + 1);
  cluster::NodesFile file{.current_epoch = options_.shards};
  cluster::NornMemory memory;
  std::vector<cluster::ClusterShardId> shards;
  for (size_t i = 0; i < options_.shards; ++i) {
    shards.push_back(DrawShardId(random));
  }
  for (size_t i = 0; i < size(); ++i) {
    const size_t shard = i % options_.shards;
    const cluster::NodeEndpoint endpoint = EndpointOf(i);
    cluster::NodeLine line{.id = IdOf(i),
                           .ip = *cluster::IpText::Parse(endpoint.ip),
                           .tcp_port = endpoint.port,
                           .bus_port = endpoint.bus_port,
                           .shard_id = shards[shard],
                           .flags = cluster::node_flag::kPrimary,
                           .config_epoch = shard + 1};
    if (i >= options_.shards) {
      line.flags = cluster::node_flag::kReplica;
      line.replica_of = IdOf(shard);
    } else {
      const auto first = static_cast<uint16_t>(shard * cluster::kSlotCount / options_.shards);
      const auto end = static_cast<uint16_t>((shard + 1) * cluster::kSlotCount / options_.shards);
      line.slots = cluster::SlotSet::OfRange(
          {cluster::SlotId{first}, cluster::SlotId{static_cast<uint16_t>(end - 1)}});
    }
    memory.norn_nodes.insert(line.id);
    file.nodes.push_back(std::move(line));
  }
  file.norn = cluster::NornMemoryText(memory);
  return file;
}

void MemberWorld::Start(size_t index, std::optional<cluster::NodesFile> file) {
  cluster::MemberOptions options;
  options.topology.node_timeout = options_.node_timeout;
  options.election.node_timeout = options_.node_timeout;
  options.old_bus = options_.old_bus;
  data_[index].offset_at = data_[index].data_at = now();
  Create(index, std::move(options), std::move(file), options_.node_timeout / 2);
  AfterEvent(index);
}

void MemberWorld::Restart(size_t index) { Start(index, SavedFile(index)); }

// ---- replication, as a model ----

cluster::DataFacts MemberWorld::DataOf(size_t index) {
  return WithPosition(member(index), Replicate(index));
}

cluster::DataFacts MemberWorld::Replicate(size_t index) {
  Data& node = data_[index];
  const Duration since = now() - node.offset_at;
  node.offset_at = now();
  if (member(index).view().self().is_primary()) {
    node.follows.reset();
    node.has_data = true;
    node.data_at = now();
    if (!node.writes_paused) node.offset += since.micros();  // 1 MB/s
    return {.has_data = true, .offset = node.offset, .data_age = {}};
  }
  bool synced = false;
  bool streams = false;
  if (node.follows && now() >= node.synced_at) {
    const size_t primary = *node.follows;
    streams = IsUp(primary) && !IsPaused(primary) && member(primary).view().self().is_primary();
    synced = streams || node.data_at >= node.synced_at;
    if (streams) {
      node.offset = data_[primary].offset;
      node.data_at = now();
      node.has_data = true;
    }
  }
  return {.has_data = node.has_data,
          .offset = node.offset,
          .data_age = now() - node.data_at,
          .synced_since = synced,
          .link_up = streams};
}

void MemberWorld::Follow(size_t index, const action::Follow& follow) {
  Data& node = data_[index];
  node.writes_paused = false;
  node.follows = NodeAt(follow.ip);
  if (!follow.same_shard) node.has_data = false;
  node.synced_at = now() + (follow.same_shard ? kPartialSync : kFullSync);
}

void MemberWorld::Apply(size_t index, const cluster::MemberAction& action) {
  Data& node = data_[index];
  if (const auto* follow = std::get_if<action::Follow>(&action)) {
    Follow(index, *follow);
  } else if (const auto* promoted = std::get_if<action::BecomePrimary>(&action)) {
    promotions_ += promoted->elected ? 1 : 0;
    node.writes_paused = false;
  } else if (std::holds_alternative<action::PauseWrites>(action)) {
    node.writes_paused = true;
    member(index).OnWritesHeld(DataOf(index), now());
  } else if (std::holds_alternative<action::ResumeWrites>(action)) {
    node.writes_paused = false;
  } else if (const auto* log = std::get_if<action::Log>(&action)) {
    if (!first_suspicion_ && log->line.ends_with("possibly failing.")) first_suspicion_ = now();
    if (!first_verdict_ && log->line.starts_with("Marking node")) first_verdict_ = now();
    if (on_log) on_log(index, log->line);
  }
}

// ---- questions ----

const Member* MemberWorld::WriterOf(size_t shard) const {
  for (size_t i = shard; i < size(); i += options_.shards) {
    if (!IsUp(i) || IsPaused(i)) continue;
    const cluster::Topology& view = member(i).view();
    if (!view.self().is_primary() || !view.self().owns_slots() || !view.health().state().ok)
      continue;
    if (member(i).Fence().until > now() && !data_[i].writes_paused) return &member(i);
  }
  return nullptr;
}

bool MemberWorld::IsServed() const {
  if (WriterOf(unserved_) == nullptr) return false;
  for (size_t shard = 0; shard < options_.shards; ++shard) {
    unserved_ = shard;
    if (WriterOf(shard) == nullptr) return false;
  }
  return true;
}

bool MemberWorld::IsRouted() const {
  for (size_t shard = 0; shard < options_.shards; ++shard) {
    const Member* writer = WriterOf(shard);
    if (writer == nullptr) return false;
    const cluster::NodeId& id = writer->view().self().id;
    const auto slot = static_cast<uint16_t>(shard * cluster::kSlotCount / options_.shards);
    for (size_t i = 0; i < size(); ++i) {
      if (!IsUp(i) || IsPaused(i)) continue;
      const cluster::ClusterNode* owner = member(i).view().OwnerOf(cluster::SlotId{slot});
      if (owner == nullptr || owner->id != id) return false;
    }
  }
  return true;
}

void MemberWorld::ForgetEvents() {
  promotions_ = 0;
  first_suspicion_.reset();
  first_verdict_.reset();
}

}  // namespace norn::scenarios
