#pragma once
// The data path of synchronous replication without a cluster: a node with its log, connections and replication, wired as in
// net/node_host.cc. The test does what net/cluster would: it gives roles, and carries a keeper's sets to the voters.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/cluster/vote/sync_keeper.h"
#include "engine/exec/dispatcher.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node.h"
#include "net/client/connection_set.h"
#include "net/module/simulated_options.h"
#include "net/replication/replication.h"
#include "net/wire/tls_endpoint.h"

namespace norn::scenarios {

// Executor 0.
class SyncPathProcess : private net::ClusterHooks {
 public:
  SyncPathProcess(env::Env& env, config::Config config)
      : env_(env), node_(env, std::move(config), {}) {
    node_.replication_host().Attach(replication_.stream(), [this] { replication_.OnLogSynced(); });
    node_.SetReplication(replication_);
    replication_.role().SetHooks(*this);
    for (uint32_t i = 0; i < node_.executor_count(); ++i) {
      doors_.push_back(std::make_unique<Door>(node_, node_.state(i), attendances_));
      attendances_.push_back(&doors_.back()->attendance);
    }
  }

  Node& node() { return node_; }
  net::Replication& replication() { return replication_; }
  net::SyncReplication& sync() { return replication_.sync(); }
  cluster::SyncKeeper& keeper() { return keeper_; }
  cluster::SyncMember member() { return {name_, sync().data_id().value()}; }
  bool leads() const { return keeper_.phase() != cluster::SyncKeeper::Phase::kIdle; }

  // What the test does for ClusterHooks::OnFullSync and MayGiveFullSync.
  std::function<void()> on_full_sync = [] {};
  std::function<bool()> may_give_full_sync = [] { return true; };

  // `primary_ip` empty: starts as a primary without a term. Parks.
  absl::Status Start(const cluster::NodeId& name, const std::string& primary_ip) {
    name_ = name;
    for (uint32_t i = 0; i < node_.executor_count(); ++i) {
      OnExecutor(env_.executor(), i, [this, i] {
        SpawnFiber(env_.executor(), [this, i] { doors_[i]->attendance.KeepUntilTheEnd(); });
      });
    }
    if (absl::Status s = node_.LoadUsers(); !s.ok()) return s;
    NodeHooks hooks;
    hooks.stop_listening = [this] { sync().Seal(); };
    node_.SetHooks(std::move(hooks));
    if (!primary_ip.empty()) {
      node_.replication_host().SetStartsAsReplica();
      replication_.SetFirstPrimary(primary_ip, net::kSimulatedPort);
    }
    if (absl::Status s = node_.Start(); !s.ok()) return s;
    if (absl::Status s = sync().Enable(/*at_start=*/true); !s.ok()) return s;
    replication_.Start();
    sync().Join(name, nullptr);
    PublishRule();
    PublishRoutes(/*primary=*/primary_ip.empty());
    for (uint32_t i = 0; i < node_.executor_count(); ++i) {
      OnExecutor(env_.executor(), i,
                 [this, i] { SpawnFiber(env_.executor(), [this, i] { Accept(i); }); });
    }
    return absl::OkStatus();
  }

  // These park.
  void Promote() {
    Resign();
    replication_.BecomePrimaryOfShard();
    PublishRoutes(/*primary=*/true);
  }
  void Follow(const std::string& ip) {
    Resign();
    PublishRoutes(/*primary=*/false);
    replication_.FollowOfShard(ip, net::kSimulatedPort);
  }

  // Gives the keeper's rule to the data path. A keeper that serves has a lease that never ends, so a replaced primary still runs
  // commands.
  void PublishRule() {
    sync().SetRule(keeper_.rule(), net::CommitGate::Mode::kHolds);
    const cluster::WriteFence fence{.until = keeper_.serves() ? Instant::Never() : Instant::Past(),
                                    .reads = true};
    if (fence == node_.state(0).fence) return;
    node_.state(0).AdoptFence(fence);
    for (uint32_t i = 1; i < node_.executor_count(); ++i) {
      PostCall(env_.executor(), i, [this, i, fence] { node_.state(i).AdoptFence(fence); });
    }
  }

 private:
  struct Door {
    Door(Node& node, ExecutorState& state, const std::vector<net::ConnectionSet*>& all)
        : pool([&state] { return std::make_unique<Dispatcher>(state); }),
          attendance(node, state, pool, all) {}
    net::WorkAreaPool pool;
    net::ConnectionSet attendance;
  };

  bool LeadsShard() override { return leads(); }
  bool MayGiveFullSync() override { return may_give_full_sync(); }
  void OnFullSync(const LoadedSnapshot& /*snapshot*/) override { on_full_sync(); }

  void Resign() {
    keeper_.Stop();
    PublishRule();
  }

  // The shard has all slots.
  void PublishRoutes(bool primary) {
    cluster::SlotRoutes routes{.state = {.ok = true}, .is_primary = primary};
    routes.nodes.push_back({.id = name_, .endpoint = "?"});
    static const std::vector<cluster::RouteIndex> kOwners(kSlotCount,
                                                          0);  // slow to fill unoptimised
    routes.owners = kOwners;
    (primary ? routes.self : routes.primary) = 0;
    OnEveryExecutor(env_.executor(), node_.executor_count(),
                    [&](uint32_t i) { node_.state(i).AdoptRoutes(routes); });
  }

  void Accept(uint32_t executor) {
    const auto listener = env_.network().Listen(fmt::format("*:{}", net::kSimulatedPort), {});
    CHECK(listener.ok());
    for (auto stream = (*listener)->Accept(); stream.ok(); stream = (*listener)->Accept()) {
      SpawnFiber(env_.executor(), [this, executor, own = *std::move(stream)]() mutable {
        Door& door = *doors_[executor];
        const std::optional<ClientId> id = node_.clients().Admit(*own);
        if (!id) return;
        door.attendance.Serve(std::make_unique<net::Connection>(
            node_, replication_, node_.state(executor), door.pool, std::move(own), *id));
      });
    }
  }

  env::Env& env_;
  Node node_;
  net::TlsEndpoint tls_{node_};
  net::Replication replication_{node_, node_.replication_host(), tls_};
  std::vector<net::ConnectionSet*> attendances_;  // of doors_
  std::vector<std::unique_ptr<Door>> doors_;
  cluster::NodeId name_;
  cluster::SyncKeeper keeper_;
};

}  // namespace norn::scenarios
