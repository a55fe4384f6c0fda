#include "scenarios/testbed/nodes/stream_probe.h"

#include <algorithm>
#include <span>

#include <fmt/format.h>
#include "engine/base/hash.h"
#include "engine/base/key_slot.h"
#include "engine/exec/partition/partition.h"
#include "engine/types/dataset_digest.h"
#include "net/node_host.h"

namespace norn::scenarios {
namespace {

bool AllTokensAreFree(const ExecutorState& state) {
  return std::ranges::all_of(std::span(state.partitions, state.shard_count),
                             [](norn::Partition* shard) { return shard->lock().IsFreeAtRest(); });
}

// Does not depend on the order of the keys.
uint64_t DigestOfDatabase(const Db& db, uint32_t index) {
  uint64_t sum = 0;
  db.ForEachValue([&](const Entry& entry) {
    DatasetDigest value;
    value.MixValue(entry);
    const uint64_t key = HashBytes(entry.key(), index);
    sum += HashBytes(value.bytes(), key + static_cast<uint64_t>(entry.deadline_ms()));
  });
  return sum;
}

}  // namespace

std::optional<StreamState> StreamStateOf(net::NodeHost& host) {
  net::Replication& replication = host.replication();
  const PrimaryStream& stream = replication.stream();
  if (!stream.active()) return std::nullopt;
  // A primary's data is ahead of its stream while a command runs on any executor.
  const bool busy = host.node().replication_host().applying() ||
                    replication.link().status().state == LinkState::kTransfer;
  const ResumePoint point = stream.resume_point();
  return StreamState{.id = point.id,
                     .offset = point.offset,
                     .previous_id = stream.lineage().id2(),
                     .previous_end = stream.lineage().second_end(),
                     .following = stream.following(),
                     .settled = stream.following() ? !busy
                                                   : host.node().IsLoading() ||
                                                         AllTokensAreFree(host.node().state(0)),
                     .diverged = stream.diverged()};
}

std::string BacklogBytesOf(net::NodeHost& host, int64_t begin, int64_t end) {
  const Backlog& backlog = host.replication().stream().backlog();
  if (!backlog.Contains(end)) return {};
  begin = std::max(begin, backlog.begin());
  std::string bytes(static_cast<size_t>(end - begin), '\0');
  backlog.Read(begin, bytes);
  return bytes;
}

std::optional<uint64_t> DataDigestOf(net::NodeHost& host, uint64_t bytes_max) {
  const ExecutorState& state = host.node().state(0);
  const std::span<Keyspace* const> keyspaces(state.keyspaces, state.shard_count);
  uint64_t bytes = 0;
  for (const Keyspace* keyspace : keyspaces) {
    if (keyspace->KeyCount() > 0) bytes += keyspace->UsedBytes();
  }
  if (bytes > bytes_max) return std::nullopt;
  uint64_t digest = 0;
  for (const Keyspace* keyspace : keyspaces) {
    for (uint32_t i = 0; i < keyspace->database_count(); ++i) {
      if (const Db* db = keyspace->FindDb(DbIndex{i})) digest += DigestOfDatabase(*db, i);
    }
  }
  return digest;
}

KeyDigests DigestsOfSlotsOf(net::NodeHost& host, const cluster::SlotSet& slots) {
  const ExecutorState& state = host.node().state(0);
  KeyDigests digests;
  for (const Keyspace* keyspace : std::span(state.keyspaces, state.shard_count)) {
    for (uint32_t i = 0; i < keyspace->database_count(); ++i) {
      const Db* const db = keyspace->FindDb(DbIndex{i});
      if (db == nullptr) continue;
      db->ForEachValue([&](const Entry& entry) {
        if (entry.deadline_ms() >= 0 || !slots.Contains(KeySlot(entry.key()))) return;
        DatasetDigest value;
        value.MixValue(entry);
        digests[fmt::format("{} {}", i, entry.key())] = HashBytes(value.bytes(), 0);
      });
    }
  }
  return digests;
}

}  // namespace norn::scenarios
