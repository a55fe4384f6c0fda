#include "engine/exec/run/copy_reader.h"

#include <algorithm>
#include "engine/exec/admit/redirect.h"
#include "engine/exec/partition/partition_prefetch.h"

namespace norn {
namespace {

constexpr size_t kMgetKeysMax = 32;
constexpr size_t kCopiedBytesMax = size_t{512} * 1024;  // for each thread
constexpr uint64_t kMaxmemoryPerCopiedByte = 256;       // for all together

size_t CopiedBytesMax(const ExecutorState& state) {
  const uint64_t maxmemory = state.options().maxmemory;
  if (maxmemory == 0) return kCopiedBytesMax;
  return std::min<size_t>(kCopiedBytesMax,
                          maxmemory / kMaxmemoryPerCopiedByte / state.env.executor().Count());
}

void CountCopyHit(ExecutorState& state, DbIndex db, std::string_view key) {
  ++state.stats.hot_copy_hits;
  if (state.groups != nullptr) ++state.group_states[state.groups->GroupOf(db, key)].copy_hits;
}

}  // namespace

CopyReader::CopyReader(ExecutorState& state, Runner& runner)
    : state_(state), runner_(runner), copies_(*state.copies) {}

bool CopyReader::OnlyReplies(const Session& session) const {
  return session.tracking == nullptr && !state_.monitored;
}

bool CopyReader::IsContended(uint32_t partition) const {
  return copies_.IsActive(runner_.instant()) && copies_.IsContended(partition, runner_.instant());
}

void CopyReader::NoteContended(const CommandRef& command) {
  if (state_.single() || (command.spec->flags & (kGetsString | kGetsStrings)) == 0) return;
  copies_.NoteContended(command.partition, runner_.instant());
}

bool CopyReader::IsStillAllowed(const CommandRef& command, const Session& session) const {
  if (command.rights != session.rights && !session.unrestricted) return false;
  if (ServesAtAGlance(command, state_, runner_.instant())) return true;
  // A replica needs no lease. The keys matter only in a slot that is being moved, or if they have
  // expired.
  const cluster::SlotRoutes& routes = state_.routes;
  if (routes.is_primary || !routes.held.empty() || HasOpenSlot(command, state_)) return false;
  CommandRef again = command;
  return RedirectBeforeLocks(again, session, state_).empty();
}

bool CopyReader::ServeGet(const CommandRef& command, Session& session, ReplyWriter& reply) {
  const std::optional<std::string_view> value =
      copies_.Find(KeyOf(command), session.db, runner_.wall().unix_ms());
  if (!value || !IsStillAllowed(command, session)) return false;
  const size_t reply_before = reply.out().whole_bytes();
  reply.Bulk(*value);
  CountCopyHit(state_, session.db, command.words[1]);
  runner_.FinishRead(command, session, reply_before, reply);
  return true;
}

void CopyReader::NoteRead(const Key& key, uint32_t partition, DbIndex db) {
  if (!copies_.IsContended(partition, runner_.instant()) || !copies_.Vote(key.hash)) return;
  Keyspace& keyspace = *state_.keyspaces[partition];
  const EntryRef found = keyspace.db(db).Peek(key);
  if (!found || found->IsCold()) return;
  copies_.Add(key, db,
              {*found, keyspace.access_policy(), state_.partitions[partition]->copy_versions()},
              runner_.wall().unix_ms(), CopiedBytesMax(state_));
}

// Takes the locks in ascending order, or two MGETs could spin for each other's locks.
bool CopyReader::TakeLocks(std::span<const Read> reads, LockSet& locks) {
  absl::InlinedVector<uint32_t, kMgetKeysMax> partitions;
  for (const Read& read : reads) {
    if (read.copy) continue;
    PrefetchPartition(read.partition, state_);
    partitions.push_back(read.partition);
  }
  std::ranges::sort(partitions);
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  locks.KeepCopies();
  for (const uint32_t partition : partitions) {
    if (locks.TryTake(partition)) continue;
    copies_.NoteContended(partition, runner_.instant());
    if (!locks.TakeSpinning(partition)) return false;
  }
  if (partitions.size() > 1) ++state_.stats.multi_shard_commands;
  return true;
}

bool CopyReader::AreSimple(std::span<const Read> reads, DbIndex db) {
  const int64_t now_ms = runner_.wall().unix_ms();
  const auto db_of = [&](const Read& read) -> Db& {
    return state_.keyspaces[read.partition]->db(db);
  };
  for (const Read& read : reads) {
    if (!read.copy) db_of(read).PrefetchBucket(read.key);
  }
  for (const Read& read : reads) {
    if (!read.copy) db_of(read).PrefetchEntry(read.key);
  }
  return std::ranges::all_of(reads, [&](const Read& read) {
    if (read.copy) return copies_.Find(read.key, db, now_ms).has_value();
    const EntryRef found = db_of(read).Peek(read.key);
    return !found || (!found->ExpiredAt(now_ms) && found->IsString() && !found->IsCold() &&
                      found->StringLength() <= HotCopies::kValueBytesMax);
  });
}

bool CopyReader::ServeMget(const CommandRef& command, Session& session, ReplyWriter& reply) {
  if (!command.spec->Has(kGetsStrings) || command.word_count > 1 + kMgetKeysMax || state_.single())
    return false;
  if (!OnlyReplies(session) ||
      (state_.options().notify_keyspace_events & config::kNotifyKeyMiss) != 0)
    return false;
  if (state_.PauseInForce().mode != PauseMode::kNone) return false;
  const bool has_copies = copies_.IsActive(runner_.instant());
  absl::InlinedVector<Read, kMgetKeysMax> reads;
  for (const std::string_view name : command.Words().subspan(1)) {
    const Key key = state_.key_map.MakeKey(name);
    reads.push_back({.key = key, .partition = state_.key_map.ShardOf(key)});
    if (has_copies) reads.back().copy = copies_.Find(key, session.db, runner_.wall().unix_ms());
  }
  LockSet locks(state_.env.executor(), state_.partitions);
  if (!TakeLocks(reads, locks)) return false;
  bool served = false;
  runner_.Perform([&] { served = ReplyToMget(command, reads, has_copies, session, reply); });
  return served;
}

bool CopyReader::ReplyToMget(const CommandRef& command, std::span<const Read> reads,
                             bool has_copies, Session& session, ReplyWriter& reply) {
  // The copies are checked again under the locks, so that all values are of one moment.
  if (!IsStillAllowed(command, session) || !AreSimple(reads, session.db)) return false;
  const Moment moment = runner_.MomentOf(command, session);
  const size_t reply_before = reply.out().whole_bytes();
  reply.Array(reads.size());
  for (const Read& read : reads) {
    StringScratch scratch;
    if (read.copy) {
      CountCopyHit(state_, session.db, read.key.bytes);
      reply.Bulk(*read.copy);
    } else if (const EntryRef found =
                   state_.keyspaces[read.partition]->db(session.db).Find(read.key, moment)) {
      reply.Bulk(found->String(scratch));
    } else {
      reply.Null();
    }
  }
  for (const Read& read : reads) {
    if (has_copies && !read.copy) NoteRead(read.key, read.partition, session.db);
  }
  runner_.FinishRead(command, session, reply_before, reply);
  return true;
}

}  // namespace norn
