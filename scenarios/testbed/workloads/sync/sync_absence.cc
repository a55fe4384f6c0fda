// Replicas of shards with synchronous replication go away: all at once, or the only one for a long time.

#include <algorithm>

#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/sync/sync_shard.h"

namespace norn::scenarios::workloads {

// All replicas die in one instant, killed or in silence, and each primary gets a write at once. Every reply must come within a second,
// or 2.5 s in silence (S10 of sync_keeper.h). A voter must store the new sets of all shards in a few saves, however many shards there are.
void SyncMassLoss(Site& site) {
  constexpr uint64_t kDiskOperationsMax = 100;
  const size_t shards = site.settings().layout.shards;
  SyncShard cluster(site);
  std::vector<std::string> writes;
  std::vector<uint64_t> operations;
  for (size_t node = 0; node < shards; ++node) cluster.AwaitSet(node, 1);
  for (size_t node = 0; node < shards; ++node) {
    writes.push_back(fmt::format("SET {} v", site.TagOf(node)));
    operations.push_back(site.host(node).disk().counters().operations);
  }
  const bool silent = site.prng().OneIn(2);
  site.Outside([&] {
    for (size_t node = shards; node < site.nodes(); ++node) {
      site.host(node).Crash({.host_alive = !silent});
    }
  });
  const Instant died_at = site.Now();
  site.Together(shards, [&](size_t node) {
    const std::string reply = FlatReply(cluster.Call(node, writes[node]));
    site.Judge(CheckId::kOptionsHold,
               reply == "OK" ? "" : fmt::format("node{} replies {}", node, reply));
  });
  const Duration held = site.Now() - died_at;
  uint64_t most = 0;
  for (size_t node = 0; node < shards; ++node) {
    most = std::max(most, site.host(node).disk().counters().operations - operations[node]);
  }
  const std::string figures = fmt::format(
      "{} shards lost their replicas, {}: replies were held for {} ms, and a voter made "
      "at most {} disk operations",
      shards, silent ? "in silence" : "killed", held.millis(), most);
  site.env().Log(env::LogLevel::kNotice, figures);  // for ci/bench
  const Duration held_max = Duration::Millis(silent ? 2500 : 1000);
  site.Judge(CheckId::kOptionsHold, held <= held_max && most <= kDiskOperationsMax ? "" : figures);
}

// The only replica is away for `rounds` minutes under min-sync-replicas 1, while keys expire and a client keeps writing. Its writes
// are refused and have no effect, and the primary's memory does not grow.
void SyncMinimum(Site& site) {
  constexpr int64_t kKeys = 200;
  constexpr int64_t kGrowthBytesMax = 64 * 1024;
  SyncShard shard(site);
  const size_t replica = shard.replicas()[0];
  const int64_t away_s = site.settings().rounds * 60;
  Link link = shard.Connect(0);
  const auto memory = [&] { return ParseInt64(link.Info("memory", "used_memory")).value_or(0); };
  shard.AwaitSet(0, 1);
  Commands writes;
  for (int64_t i = 0; i < kKeys; ++i) {
    writes.push_back(Args("SET expires:{} v EX {}", i, 1 + i * (away_s - 2) / kKeys));
  }
  link.Pipeline(writes);
  // While a fault has killed the replica's link, the minimum refuses writes.
  site.Await(CheckId::kOptionsHold, Duration::Seconds(20), [&] {
    return shard.TryAppend(0, Duration::Seconds(20)) ? "" : "node0 takes no write";
  });
  site.Kill(replica);
  shard.AwaitField(0, "sync_state", "too-few-replicas");
  for (int64_t i = 0; i < kKeys; ++i)
    writes[i] = Args("SET refused:{} {}", i, std::string(999, 'v'));
  int64_t first_bytes = 0;
  for (int64_t minute = 0; minute < site.settings().rounds; ++minute) {
    for (const Reply& reply : link.Pipeline(writes)) {
      const bool refused = reply.text.starts_with("CLUSTERDOWN Fewer synchronous replicas");
      site.Judge(CheckId::kOptionsHold, refused ? "" : "a write got " + FlatReply(reply));
    }
    site.Sleep(Duration::Seconds(60));
    const int64_t bytes = memory();
    if (minute == 0) first_bytes = bytes;
    site.Judge(CheckId::kOptionsHold,
               bytes > 0 && bytes - first_bytes <= kGrowthBytesMax
                   ? ""
                   : fmt::format("used_memory went from {} to {}", first_bytes, bytes));
  }
  shard.Recover();
  shard.AwaitSet(0, 1);
  shard.HandOver(replica);
  shard.AwaitSet(replica, 1);
  const std::string keys = FlatReply(shard.Call(replica, "KEYS *:*"));
  site.Judge(CheckId::kRepliesTrue,
             keys == "[]" ? "" : "expired or refused keys are there: " + keys);
  shard.Audit();
}

}  // namespace norn::scenarios::workloads
