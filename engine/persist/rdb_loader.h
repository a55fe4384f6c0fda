#pragma once
// Fills the keyspaces of a node from a snapshot. They must be nobody's yet: at start, or staging ones that replace the old data
// once all is read and verified.

#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/redis_release.h"
#include "engine/keyspace/keyspace.h"
#include "engine/persist/load_queue.h"
#include "engine/persist/rdb_reader.h"

namespace norn::persist {

struct RdbInfo;

struct RdbLoadOptions {
  int64_t now_ms = 0;  // unix; also what idle times are relative to
  // A primary leaves out keys whose time has passed. A replica, and the preamble of an append log, keep them: the delete
  // is part of the stream. So does a primary whose file says where it stands in a stream: replicas that go on from there
  // have those keys, and wait for their deletes.
  bool drop_expired = true;
  // Keys of slots whose import had not finished when the file was written. A replica keeps them: the rest comes with the stream.
  // Else they go: the node that the slots come from still has them all.
  bool keep_unfinished_imports = false;
  // A key that comes twice: the later one wins. Else it is an error, because then the file is not what it claims to be.
  bool allow_duplicates = false;
  // Takes the code of a library of functions.
  std::function<absl::Status(std::string_view code)> on_function = [](std::string_view) {
    return absl::OkStatus();
  };
  // Is called once, with the aux fields so far, before the first key takes memory. May park. An error ends the load.
  std::function<absl::Status(const RdbInfo&)> before_keys = nullptr;
  // Its other executors help, if there are any.
  env::Executor* executor = nullptr;
  // What the file may have at most, since it may lie about it.
  uint64_t keys_max = 1 << 20;
  // Told what was left out that a user may miss.
  std::function<void(std::string_view)> warn = [](std::string_view) {};
};

// An aux field of a snapshot from which replication must not resume, and its values.
inline constexpr std::string_view kDivergedField = "norn-diverged";
inline constexpr std::string_view kDivergedByWrites = "writes";  // PrimaryStream::diverged
inline constexpr std::string_view kDivergedByRepair = "repair";
inline constexpr std::string_view kDivergedByImport = "import";  // the load left keys out

// Aux fields of a node with compressed values: their memory without compression, and with it.
inline constexpr std::string_view kCompressedPlainField = "norn-compressed-plain-bytes";
inline constexpr std::string_view kCompressedStoredField = "norn-compressed-stored-bytes";

// An aux field of a full sync whose stream Redis has written: RedisSpans::Text.
inline constexpr std::string_view kRedisSpansField = "norn-redis-spans";

// What the aux fields of the file said, as far as norn uses it.
struct RdbInfo {
  std::string server_version;         // valkey-ver or redis-ver
  std::optional<RedisRelease> redis;  // kNone: Valkey or norn has written the file
  std::string redis_spans;
  std::optional<int64_t> created_unix_s;
  std::optional<uint64_t> used_memory_bytes;
  // Of a full sync from norn: the memory of its keys and search indexes, without compression.
  std::optional<uint64_t> data_bytes;
  CompressedSums compressed;  // only the bytes
  // Where the data stands in its primary's stream. Present together, or not.
  std::string replication_id;
  std::optional<int64_t> replication_offset;
  std::optional<int64_t> replication_db;
  // Of a full sync from norn: Lineage::id2 and second_end.
  std::string previous_id;
  std::optional<int64_t> previous_end;
  // Why the data is not that of the stream at that offset, as a value of kDivergedField; empty: it is.
  std::string diverged;
  // Which shard's data it is ("": no shard's any more); only files without `terms` need these two.
  std::optional<std::string> cluster_shard;
  std::optional<uint64_t> cluster_reign;  // of the data (History::reign of engine/cluster)
  std::string terms;                      // TermHistory::text
  std::optional<int64_t> terms_offset;    // the stream's, also where no replica can resume
  bool aof_base = false;
  std::string open_slots;  // Valkey's cluster-slot-states, which only its full copies have
};

class RdbLoader : public RdbVisitor {
 public:
  // One keyspace a shard, in the order of KeyMap::ShardOf, all with the same hash seed, slots and count of databases; their access
  // policies are set already. They must outlive the loader.
  RdbLoader(std::span<Keyspace* const> shards, RdbLoadOptions options);

  absl::Status OnAux(std::string_view key, std::string_view value) override;
  absl::Status OnDb(DbIndex db) override;
  absl::Status OnSizes(uint64_t keys, uint64_t deadlines) override;
  absl::Status OnEntry(const RdbEntry& entry, DetachedValue value) override;
  absl::Status OnEnd() override { return queue_.Finish(); }
  std::optional<uint64_t> damaged_at() const override { return queue_.failed_at(); }
  absl::Status OnFunction(std::string_view library) override;
  absl::Status OnSlotImport(SlotId first, SlotId last) override;
  absl::Status OnModuleAux(std::string_view module) override;

  // Must follow a reading that failed, before the keyspaces go. Parks.
  void Settle() { queue_.Finish().IgnoreError(); }
  const RdbInfo& info() const { return info_; }
  uint64_t keys_loaded() const { return keys_loaded_; }
  uint64_t keys_expired() const { return keys_expired_; }

 private:
  absl::Status BeginKeys();

  std::vector<Keyspace*> shards_;
  KeyMap key_map_;
  RdbLoadOptions options_;
  LoadQueue queue_;
  RdbInfo info_;
  DbIndex db_;
  uint64_t keys_loaded_ = 0;
  uint64_t keys_expired_ = 0;
  std::vector<bool> unfinished_slots_;  // by slot; empty: none
};

// Returns LackOfDatabasesError, with the option to raise, if a server with `count` databases lacks one that a snapshot uses.
absl::Status CheckSnapshotDatabase(DbIndex db, uint32_t count);
// A FailedPrecondition error for data in a database that this server lacks. IsLackOfDatabases recognises it by its payload.
absl::Status LackOfDatabasesError(const std::string& message);
bool IsLackOfDatabases(const absl::Status& status);

// The access bits that an entry gets from what a file or RESTORE says; those of a new key where it says nothing that the
// policy has a use for.
uint32_t RestoredAccess(const AccessPolicy& policy, int64_t now_ms,
                        std::optional<uint64_t> idle_seconds, std::optional<uint8_t> frequency);

}  // namespace norn::persist
