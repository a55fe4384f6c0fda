#include "engine/exec/admit/cold_gate.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/container/flat_hash_set.h"
#include "engine/base/cover.h"
#include "engine/base/words.h"
#include "engine/base/work.h"
#include "engine/command/access.h"
#include "engine/exec/admit/queued_commands.h"
#include "engine/exec/admit/script_flags.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/families/strings/value_reads.h"
#include "engine/keyspace/cold_size.h"

namespace norn {
namespace {

constexpr uint64_t kGateBytesMax = uint64_t{64} << 20;

// Calls `visit` for the cold entries whose values the command would read.
void ForEachColdEntry(const CommandSpec& spec, std::span<const std::string_view> args,
                      DbIndex index, std::span<const uint32_t> partitions, ExecutorState& state,
                      absl::FunctionRef<void(const Entry&)> visit) {
  if (spec.key_spec_count == 0 || spec.Has(kPubSub) || !ReadsValues(spec, args)) return;
  for (const KeyPosition& position : FindKeysForAccess(spec, args)) {
    const Key key = state.key_map.MakeKey(args[position.word]);
    const uint32_t partition = state.key_map.ShardOf(key);
    if (!std::binary_search(partitions.begin(), partitions.end(), partition)) continue;
    const Db* const db = state.keyspaces[partition]->FindDb(index);
    const EntryRef found = db == nullptr ? EntryRef() : db->Peek(key);
    if (found && found->IsCold()) visit(*found);
  }
}

// The cold values that one wait reads.
class ColdFetch {
 public:
  explicit ColdFetch(ExecutorState& state) : state_(state), batch_(&state.tier->store()) {
    if (!state.budget.on()) return;
    bytes_max_ = std::min(bytes_max_, state.budget.budget_bytes / 8);  // V9
    if (state.options().maxmemory != 0) bytes_max_ = std::min(bytes_max_, DataLimit(state) / 8);
  }

  // Requires the locks of `partitions`. Returns false once the fetch takes no more values.
  bool Add(const CommandSpec& spec, std::span<const std::string_view> args, DbIndex db,
           std::span<const uint32_t> partitions) {
    ForEachColdEntry(spec, args, db, partitions, state_, [&](const Entry& entry) {
      const bool takes = bytes_ <= bytes_max_;
      (takes ? bytes_ : late_bytes_) += ReturnedBytesOf(entry);
      if (takes) batch_.Add(db, entry);
    });
    return bytes_ <= bytes_max_;
  }
  bool empty() const { return batch_.empty(); }

  // Waits for room, reads the values and installs them. Requires no lock.
  void Run(const Session& session) {
    env::Executor& executor = state_.env.executor();
    // A primary's command cannot be refused, so it also needs room for its late reads (V9).
    if (session.from_primary && late_bytes_ != 0)
      state_.tier->AwaitRoom(state_, bytes_ + late_bytes_, &batch_);
    // Where no room can be made, late reads keep the values out of memory.
    if (!state_.tier->AwaitRoom(state_, bytes_, &batch_) &&
        state_.memory->NodeBytes(executor) >= DataLimit(state_) / 16 * 17) {
      return;
    }
    if (state_.options().maxmemory == 0 && !DataMayGrow(state_, bytes_)) return;
    NORN_COVER("tier_gate_reads");
    MemoryShare claim;
    const absl::Cleanup release = [&] {
      state_.memory->Count(executor, claim, 0);
      state_.tier->CountReturning(-static_cast<int64_t>(bytes_));
    };
    state_.tier->CountReturning(static_cast<int64_t>(bytes_));
    state_.memory->Count(executor, claim, bytes_);
    batch_.ReadValues(tier::Reading::kParks,
                      [this](const ColdValue& cold, std::string_view key, DetachedValue value) {
                        turn_bytes_ += MemoryOf(value.View());
                        Install(cold, state_.key_map.MakeKey(key), std::move(value));
                        // One read of compressed records can return many megabytes.
                        if (turn_bytes_ < kTurnBytes) return;
                        turn_bytes_ = 0;
                        state_.env.executor().Yield();
                      });
  }

 private:
  static constexpr uint64_t kTurnBytes = uint64_t{512} * 1024;

  static uint64_t MemoryOf(const ValueView& value) {
    if (value.encoding == Encoding::kObject) return value.object()->UsedBytes();
    return value.encoding == Encoding::kOutside ? value.block()->view().size() : 0;
  }

  void Install(const ColdValue& cold, const Key& key, DetachedValue value) {
    const uint32_t partition = state_.key_map.ShardOf(key);
    LockSet lock(state_.env.executor(), state_.partitions);
    lock.KeepCopies();
    if (!lock.TryTake(partition) && lock.TryCollect({partition}) != BusyWith::kNothing) return;
    NoteWork(1 + cold.ref.address().size_bytes() / 100);
    state_.keyspaces[partition]->db(cold.db).Install(key, cold.ref.address(), std::move(value));
    if (CountsWrites(state_)) ReturnRoom(state_, partition);
  }

  ExecutorState& state_;
  ColdBatch batch_;
  // The memory of the values in the batch, and of those that it has not taken.
  uint64_t bytes_ = 0;
  uint64_t late_bytes_ = 0;
  uint64_t turn_bytes_ = 0;  // installed since the last yield
  uint64_t bytes_max_ = kGateBytesMax;
};

}  // namespace

uint64_t ColdBytesOf(const CommandRef& command, DbIndex db, std::span<const uint32_t> partitions,
                     ExecutorState& state) {
  uint64_t bytes = 0;
  ForEachColdEntry(*command.spec, command.Words(), db, partitions, state,
                   [&](const Entry& entry) { bytes += ReturnedBytesOf(entry); });
  return bytes;
}

uint64_t ColdBytesOfGroup(const CommandRef& command, const Session& session,
                          std::span<const uint32_t> partitions, ExecutorState& state) {
  uint64_t bytes = 0;
  absl::flat_hash_set<const Entry*> counted;
  const auto add = [&](const Entry& entry) {
    if (counted.insert(&entry).second) bytes += ReturnedBytesOf(entry);
  };
  ForEachCommandOf(
      command, session, state.keyspaces[0]->database_count(),
      [&](const CommandSpec& spec, std::span<const std::string_view> args, DbIndex db) {
        if (!spec.Has(kReadonly)) ForEachColdEntry(spec, args, db, partitions, state, add);
        return true;
      });
  return bytes;
}

bool KeepsHashInMemory(const CommandRef& command, DbIndex db, ExecutorState& state) {
  CHECK(command.spec->Has(kTimesFields));
  // HGETEX sets no TTL without an option, or with PERSIST.
  if (WordIs(command.words[2], "fields") || WordIs(command.words[2], "persist")) return false;
  const Key key = state.key_map.MakeKey(command.words[1]);
  const EntryRef found = state.keyspaces[state.key_map.ShardOf(key)]->db(db).Peek(key);
  if (!found || found->type() != ValueType::kHash) return false;
  return found->IsCold() || found->MovableEmbedded() || state.tier->store().MovableOutside(*found);
}

[[gnu::noinline]] bool WaitsForTier(const CommandRef& command, DbIndex db, ExecutorState& state) {
  const CommandSpec& spec = *command.spec;
  if (spec.Has(kDenyOom) && state.tier->LacksRoom(state, 0)) return true;
  const bool has_one_key =
      command.has_first_key_hash && spec.simple_keys && spec.first_key == 1 && spec.last_key == 1;
  if (!has_one_key) return ColdBytesOf(command, db, {&command.partition, 1}, state) != 0;
  if (!ReadsValues(spec, command.Words())) return false;
  const EntryRef found = state.keyspaces[command.partition]->db(db).Peek(
      {command.words[1], command.first_key_hash, command.first_key_slot});
  return found && found->IsCold();
}

bool AwaitTier(const CommandRef& command, Session& session, std::span<const uint32_t> partitions,
               LockSet& locks, ExecutorState& state) {
  ColdFetch fetch(state);
  ForEachCommandOf(command, session, state.keyspaces[0]->database_count(),
                   [&](const CommandSpec& spec, std::span<const std::string_view> args,
                       DbIndex db) { return fetch.Add(spec, args, db, partitions); });
  const bool lacks_room =
      state.tier->LacksRoom(state, 0) && !command.spec->Has(kPubSub) &&
      (FlagsWithScripts(command, session, state) & (kDenyOom | kMayReplicate)) != 0;
  if (fetch.empty() && !lacks_room) return false;
  locks.Release();
  Wait("tier", session, [&] { fetch.Run(session); });
  return true;
}

void ReadAhead(std::span<const CommandRef> commands, Session& session, ExecutorState& state) {
  ColdFetch fetch(state);
  for (const CommandRef& command : commands) {
    if (!ReadsValues(*command.spec, command.Words())) continue;
    LockSet lock(state.env.executor(), state.partitions);
    lock.KeepCopies();
    if (!lock.TryTake(command.partition)) continue;
    if (!fetch.Add(*command.spec, command.Words(), session.db, {&command.partition, 1})) break;
  }
  if (!fetch.empty()) Wait("tier", session, [&] { fetch.Run(session); });
}

}  // namespace norn
