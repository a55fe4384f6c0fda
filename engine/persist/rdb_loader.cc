#include "engine/persist/rdb_loader.h"

#include <absl/strings/cord.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/keyspace/access.h"

namespace norn::persist {
namespace {

constexpr char kLackOfDatabasesKey[] = "norn.LackOfDatabases";

}  // namespace

uint32_t RestoredAccess(const AccessPolicy& policy, int64_t now_ms,
                        std::optional<uint64_t> idle_seconds, std::optional<uint8_t> frequency) {
  if (policy.lfu && frequency) return LfuPack(*frequency, now_ms);
  if (!policy.lfu && idle_seconds) {
    // The clock has 24 bits: longer than it counts is as long as it counts.
    const uint64_t idle_s = std::min<uint64_t>(*idle_seconds, kLruClockMax - 1);
    return (LruClock(now_ms) - static_cast<uint32_t>(idle_s)) & kLruClockMax;
  }
  return InitialAccess(now_ms, policy);
}

RdbLoader::RdbLoader(std::span<Keyspace* const> shards, RdbLoadOptions options)
    : shards_(shards.begin(), shards.end()),
      options_(std::move(options)),
      queue_(shards_, options_.executor,
             options_.allow_duplicates ? Db::OnDuplicate::kReplace : Db::OnDuplicate::kRefuse) {
  CHECK(!shards_.empty());
  key_map_ = {.hash_seed = shards_[0]->hash_seed(),
              .shard_count = static_cast<uint32_t>(shards_.size()),
              .slots = shards_[0]->slots()};
  for (const Keyspace* shard : shards_) {
    CHECK(shard->hash_seed() == shards_[0]->hash_seed());
    CHECK(shard->slots() == shards_[0]->slots());
    CHECK(shard->database_count() == shards_[0]->database_count());
  }
}

absl::Status RdbLoader::OnAux(std::string_view key, std::string_view value) {
  if (key == "valkey-ver" || key == "redis-ver") {
    info_.server_version = value;
    if (key == "valkey-ver") info_.redis = RedisRelease::kNone;
    if (!info_.redis) info_.redis = ParseRedisRelease(value);
  } else if (key == kRedisSpansField) {
    info_.redis_spans = value;
  } else if (key == "cluster-slot-states") {
    info_.open_slots = value;
  } else if (key == "ctime") {
    info_.created_unix_s = ParseInt64(value);
  } else if (key == "used-mem") {
    info_.used_memory_bytes = ParseUint64(value);
  } else if (key == "norn-data-bytes") {
    info_.data_bytes = ParseUint64(value);
  } else if (key == kCompressedPlainField) {
    info_.compressed.plain_bytes = ParseUint64(value).value_or(0);
  } else if (key == kCompressedStoredField) {
    info_.compressed.stored_bytes = ParseUint64(value).value_or(0);
  } else if (key == "repl-id") {
    info_.replication_id = value;
  } else if (key == "repl-offset") {
    info_.replication_offset = ParseInt64(value);
  } else if (key == "norn-previous-id") {
    info_.previous_id = value;
  } else if (key == "norn-previous-end") {
    info_.previous_end = ParseInt64(value);
  } else if (key == "repl-stream-db") {
    info_.replication_db = ParseInt64(value);
  } else if (key == kDivergedField) {
    info_.diverged = value;
  } else if (key == "norn-shard") {
    info_.cluster_shard = value;
  } else if (key == "norn-reign") {
    info_.cluster_reign = ParseUint64(value);
  } else if (key == "norn-terms") {
    info_.terms = value;
  } else if (key == "norn-offset") {
    info_.terms_offset = ParseInt64(value);
  } else if (key == "aof-base" || key == "aof-preamble") {
    info_.aof_base = value == "1";
  }
  return absl::OkStatus();  // others are for others
}

absl::Status CheckSnapshotDatabase(DbIndex db, uint32_t count) {
  if (db.value < count) return absl::OkStatus();
  return LackOfDatabasesError(
      fmt::format("the snapshot has keys in database {}, this server has {} databases; raise the "
                  "option `databases`, in a cluster `cluster-databases`",
                  db.value, count));
}

absl::Status LackOfDatabasesError(const std::string& message) {
  absl::Status status = absl::FailedPreconditionError(message);
  status.SetPayload(kLackOfDatabasesKey, absl::Cord());
  return status;
}

bool IsLackOfDatabases(const absl::Status& status) {
  return status.GetPayload(kLackOfDatabasesKey).has_value();
}

absl::Status RdbLoader::OnDb(DbIndex db) {
  db_ = db;
  return CheckSnapshotDatabase(db, shards_[0]->database_count());
}

absl::Status RdbLoader::BeginKeys() {
  if (options_.before_keys == nullptr) return absl::OkStatus();
  return std::exchange(options_.before_keys, nullptr)(info_);
}

absl::Status RdbLoader::OnSizes(uint64_t keys, uint64_t) {
  if (absl::Status begun = BeginKeys(); !begun.ok()) return begun;
  const uint64_t of_shard = std::min(keys, options_.keys_max) / shards_.size();
  for (Keyspace* shard : shards_) {
    if (of_shard > 0) shard->db(db_).Reserve(of_shard);
  }
  return absl::OkStatus();
}

absl::Status RdbLoader::OnEntry(const RdbEntry& entry, DetachedValue value) {
  if (absl::Status begun = BeginKeys(); !begun.ok()) return begun;
  const bool expired = entry.deadline_ms != kNoDeadline && entry.deadline_ms < options_.now_ms;
  const bool in_a_stream = !info_.replication_id.empty();
  if (expired && options_.drop_expired && !in_a_stream) {
    ++keys_expired_;
    return absl::OkStatus();
  }
  if (!unfinished_slots_.empty() && unfinished_slots_[KeySlot(entry.key).value]) {
    return absl::OkStatus();
  }
  const Key key = key_map_.MakeKey(entry.key);
  const uint32_t shard = key_map_.ShardOf(key);
  value.set_access(RestoredAccess(shards_[shard]->access_policy(), options_.now_ms,
                                  entry.idle_seconds, entry.frequency));
  ++keys_loaded_;
  return queue_.Add({shard, entry.db, entry.deadline_ms, entry.offset}, key, std::move(value));
}

absl::Status RdbLoader::OnFunction(std::string_view library) {
  return options_.on_function(library);
}

absl::Status RdbLoader::OnSlotImport(SlotId first, SlotId last) {
  if (options_.keep_unfinished_imports) return absl::OkStatus();
  options_.warn(fmt::format(
      "the snapshot was written while slots {} to {} were being imported: their keys are left out, "
      "the node that they came from has them",
      first.value, last.value));
  info_.diverged = kDivergedByImport;
  unfinished_slots_.resize(kSlotCount);
  for (uint32_t slot = first.value; slot <= last.value; ++slot) unfinished_slots_[slot] = true;
  return absl::OkStatus();
}

absl::Status RdbLoader::OnModuleAux(std::string_view module) {
  options_.warn(fmt::format("the snapshot has data of the module '{}': left out", module));
  return absl::OkStatus();
}

}  // namespace norn::persist
