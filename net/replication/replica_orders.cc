#include "net/replication/replica_orders.h"

#include <algorithm>

#include "engine/keyspace/effect_log.h"

namespace norn::net {
namespace {

constexpr int32_t kVersion8 = 8 << 16;
// How soon a wait notices that a replica has left, or that the role has changed.
constexpr Duration kOrderPoll = Duration::Millis(100);

}  // namespace

void ReplicaOrders::Append(std::span<const std::string_view> words) {
  ByteBuffer order;
  AppendCommand(&order, words);
  stream_.Append(stream_.stream_db().value_or(DbIndex{0}), order.view());
}

std::set<uint64_t> ReplicaOrders::OnlineReplicas() const {
  std::set<uint64_t> online;
  for (const auto& [id, replica] : stream_.replicas().all()) {
    if (replica.state == ReplicaState::kOnline) online.insert(id);
  }
  return online;
}

ReplicaOrders::Told ReplicaOrders::Tell(std::span<const std::string_view> words, Duration timeout) {
  const Instant deadline = timeout == Duration() ? Instant::Never() : Now() + timeout;
  for (;;) {
    const std::set<uint64_t> online = OnlineReplicas();
    const Told told = TellOnline(words, timeout);
    if (told == Told::kAllLeft && sync_.enabled()) return Told::kTooLate;
    if (!is_primary_() || Missed(told)) return told;
    if (!sync_.AwaitCommitted(deadline)) return Told::kTooLate;
    // A member that linked meanwhile may have acknowledged a full copy, which holds no orders.
    if (!sync_.enabled() || std::ranges::includes(online, OnlineReplicas())) return told;
    if (Now() >= deadline) return Told::kTooLate;
  }
}

ReplicaOrders::Told ReplicaOrders::TellOnline(std::span<const std::string_view> words,
                                              Duration timeout) {
  // Redis and Valkey 7 would refuse it.
  std::set<uint64_t> told = OnlineReplicas();
  if (!is_primary_()) return Told::kNobodyThere;
  const auto present = [this](uint64_t id) { return stream_.replicas().Find(ClientId{id}); };
  // A controller moves slots while a zone is down. A replica that has failed would make each move pause writes, and then fail.
  const config::Options& options = node_.state(0).options();
  if (options.elastic_shards.on()) {
    const Duration silence =
        std::max(Duration::Millis(options.cluster_node_timeout), Duration::Seconds(2));
    std::erase_if(told, [&](uint64_t id) { return Now() - present(id)->last_ack > silence; });
  }
  const size_t online = told.size();
  std::erase_if(told, [&](uint64_t id) { return present(id)->facts.version < kVersion8; });
  // A disconnected replica gets it when it resumes.
  if (!told.empty() || online == 0) Append(words);
  if (told.empty()) return Told::kNobodyThere;
  const StreamOffset end = stream_.offset();
  request_acks_();
  const Instant deadline = timeout == Duration() ? Instant::Never() : Now() + timeout;
  while (true) {
    // A replica that has left cannot answer. Those that stay have the order, and so the better history when the shard elects.
    std::erase_if(told, [&](uint64_t id) { return present(id) == nullptr; });
    const bool all =
        std::ranges::all_of(told, [&](uint64_t id) { return present(id)->acked >= end; });
    if (all) return told.empty() ? Told::kAllLeft : Told::kAll;
    const bool late =
        acked_.Wait(std::min(deadline, Now() + kOrderPoll)) == env::ParkResult::kDeadline;
    if (!is_primary_()) return Told::kTooLate;
    if (late && Now() >= deadline) break;
  }
  for (const uint64_t id : told) {
    const Replica* replica = present(id);
    if (replica == nullptr || replica->acked >= end) continue;
    node_.state(0).log.Warning(
        "Replica {} did not acknowledge within {} ms: it is at offset {} of {}",
        feeds_.Describe(ClientId{id}), timeout.millis(), replica->acked, end);
  }
  return Told::kTooLate;
}

}  // namespace norn::net
