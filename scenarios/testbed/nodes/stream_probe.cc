#include "scenarios/testbed/nodes/stream_probe.h"

#include <algorithm>
#include <span>

#include "engine/base/hash.h"
#include "engine/types/dataset_digest.h"
#include "net/node_host.h"

namespace norn::scenarios {
namespace {

// Does not depend on the order of the keys.
uint64_t DigestOfDatabase(const Db& db, uint32_t index) {
  uint64_t sum = 0;
  db.ForEach([&](const Entry& entry) {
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
  // A primary's data is ahead of its stream while a command runs on any executor, so it counts only before the first.
  const bool busy = host.node().replication_host().applying() ||
                    replication.link().status().state == LinkState::kTransfer;
  const ResumePoint point = stream.resume_point();
  return StreamState{.id = point.id,
                     .offset = point.offset,
                     .previous_id = stream.lineage().id2(),
                     .settled = stream.following() ? !busy : host.node().IsLoading(),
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

}  // namespace norn::scenarios
