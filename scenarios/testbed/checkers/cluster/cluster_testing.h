#pragma once
// For tests: an observer of nodes that show whatever the test writes into them, and do nothing.

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/checkers/cluster/observer.h"

namespace norn::scenarios {

class PosedView final : public NodeView {
 public:
  static constexpr Duration kNodeTimeout = Duration::Seconds(1);

  // `all`: shared by all views, as if news took no time.
  PosedView(const cluster::Topology::Nodes& all, const cluster::NodeId& id) : all_(all), id_(id) {}

  uint64_t file_version() const override { return version; }
  uint64_t routes_version() const override { return 0; }
  uint64_t membership_version() const override { return 0; }
  const cluster::Topology::Nodes& nodes() const override { return all_; }
  const cluster::ClusterNode& self() const override { return *Find(id_); }
  const cluster::ClusterNode* OwnerOf(SlotId) const override { return nullptr; }
  uint64_t current_epoch() const override { return 0; }
  bool ok() const override { return true; }
  bool serves() const override { return true; }
  const cluster::Electorate& electorate() const override { return voters; }
  using NodeView::VotesOf;
  uint32_t VotesOf(const cluster::ClusterNode&) const override { return 1; }
  Duration node_timeout() const override { return kNodeTimeout; }
  Duration forget_ttl() const override { return {}; }
  const std::map<SlotId, cluster::NodeId>& migrating() const override { return open_; }
  const std::map<SlotId, cluster::NodeId>& importing() const override { return open_; }
  const cluster::SlotSet& held() const override { return held_; }
  const std::map<cluster::ClusterShardId, cluster::ShardPromise>& promises() const override {
    return promises_;
  }
  const std::map<cluster::ClusterShardId, uint64_t>& reigns() const override { return terms; }
  bool paused() const override { return false; }
  bool needs_term() const override { return false; }
  Instant writable_until() const override { return has_lease ? Instant::Never() : Instant::Past(); }
  const cluster::SyncSet* SyncSetOf(const cluster::ClusterShardId&) const override {
    return set.live() ? &set : nullptr;
  }
  int64_t min_sync_replicas() const override { return minimum; }
  bool lacks_replicas() const override { return refuses; }

  bool up = true;
  uint64_t version = 0;
  cluster::Electorate voters;
  std::map<cluster::ClusterShardId, uint64_t> terms;
  bool has_lease = false;
  uint64_t data_id = 1;
  int64_t offset = 0;
  cluster::SyncSet set;
  int64_t minimum = 0;
  bool refuses = false;

 private:
  const cluster::Topology::Nodes& all_;
  const cluster::NodeId id_;
  const std::map<SlotId, cluster::NodeId> open_;
  const cluster::SlotSet held_;
  const std::map<cluster::ClusterShardId, cluster::ShardPromise> promises_;
};

// Each node is the primary of a shard of its own at first, without slots, and has one vote. Slot 0 is to be served.
class PosedCluster : public testing::Test {
 protected:
  static constexpr NodeNumber kNodes = 5;
  static constexpr Duration kOutageMax = Duration::Seconds(2);

  PosedCluster() : world_({.seed = 1}) {
    std::vector<ServerHost*> hosts;
    factories_.reserve(kNodes);
    for (NodeNumber i = 0; i < kNodes; ++i) {
      const std::string name(cluster::kNodeIdChars, static_cast<char>('a' + i));
      const cluster::NodeId id = *cluster::NodeId::Parse(name);
      all_[id] = {.id = id, .hears_quorum = true, .shard = *cluster::ClusterShardId::Parse(name)};
      all_[id].history.has_data = true;
      views_.push_back(std::make_unique<PosedView>(all_, id));
      views_.back()->voters = {.norn_rules = true, .size = kNodes};
      factories_.push_back([this, i](env::Env&, const ServerOptions&) -> std::unique_ptr<Server> {
        return std::make_unique<Poser>(*views_[i]);
      });
      sim::NodeOptions node;
      node.name = "node" + std::to_string(i);
      hosts_.push_back(std::make_unique<ServerHost>(world_, world_.AddNode(node), factories_[i],
                                                    ServerOptions()));
      hosts.push_back(hosts_.back().get());
      all_[id].endpoint.ip = hosts.back()->node()->ip();
      hosts.back()->Start();
    }
    observer_ = std::make_unique<Observer>(world_, hosts, std::vector<SlotId>{SlotId{0}},
                                           ServiceBounds{.outage_ns = kOutageMax.ns}, tallies_);
    Pass(PosedView::kNodeTimeout * 2);
  }
  ~PosedCluster() override {
    for (const auto& host : hosts_) world_.Stop(host->node());
  }

  ServerHost& Host(NodeNumber node) { return *hosts_[node]; }
  PosedView& View(NodeNumber node) { return *views_[node]; }
  // The observer sees the change at its next look.
  cluster::ClusterNode& Change(NodeNumber node) {
    ++View(node).version;
    return all_[View(node).self().id];
  }
  void Follow(NodeNumber replica, NodeNumber primary) {
    Change(replica).primary = View(primary).self().id;
    Change(replica).shard = View(primary).self().shard;
    observer_->Look();
  }
  void Claim(NodeNumber node, const std::vector<uint16_t>& slots, uint64_t epoch) {
    cluster::ClusterNode& self = Change(node);
    self.slots.clear();
    for (const uint16_t slot : slots) self.slots.push_back({SlotId{slot}, SlotId{slot}});
    self.slot_count = static_cast<uint32_t>(slots.size());
    self.config_epoch = epoch;
    observer_->Look();
  }
  void Die(NodeNumber node, FilesKeep files = FilesKeep::kSome) {
    observer_->Died(node, files);
    View(node).up = View(node).has_lease = false;
  }
  void Pass(Duration time) {
    for (const Instant end = world_.now() + time; world_.now() < end;) {
      world_.RunFor(Duration::Millis(50));
      observer_->Look();
    }
  }
  uint64_t Failures(CheckId id) { return At(tallies_, id).failures; }

  CheckTallies tallies_;
  std::unique_ptr<Observer> observer_;

 private:
  class Poser : public Server {
   public:
    explicit Poser(const PosedView& view) : view_(view) {}
    absl::Status Start() override { return absl::OkStatus(); }
    const NodeView* view() override { return view_.up ? &view_ : nullptr; }
    DataPlace data() override {
      return {.history = {}, .offset = view_.offset, .id = view_.data_id};
    }

   private:
    const PosedView& view_;
  };

  cluster::Topology::Nodes all_;
  std::vector<std::unique_ptr<PosedView>> views_;
  std::vector<ServerFactory> factories_;
  std::vector<std::unique_ptr<ServerHost>> hosts_;
  sim::World world_;
};

}  // namespace norn::scenarios
