#pragma once
// LongRead: releases the locks of a read with a long reply now and then, so that no other command
// waits long for them.
//
// HGETALL of a million fields takes a tenth of a second. Commands on other keys of that partition
// would wait as long, and MGET of a million keys would stop all partitions.
//
// So after each part of the reply (ReplyPace), the read releases its locks, yields, and takes them
// again. The reply still shows the keys as they were at one moment:
//
//   one key    The read continues with its iterators if the key was not written meanwhile.
//              Otherwise it drops its reply and starts again. The last of kStartsMax starts keeps
//              the lock.
//   many keys  The read pauses only between two keys. A writer of its partitions first saves the
//              string that it replaces, so the reply shows the keys as of the first pause.
//   all keys   KEYS holds only the lock of the partition that it walks, and tracks the writes
//              itself.

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/runner.h"
#include "engine/keyspace/open_reads.h"

namespace norn {

class LongRead final : public ReadPause, private KeyByKey {
 public:
  static constexpr int kStartsMax = 3;

  // `locks` holds the locks of `partitions`. All arguments outlive the read. `keeps_locks` is for
  // the last start.
  LongRead(ExecutorState& state, Runner& runner, LockSet& locks,
           const std::vector<uint32_t>& partitions, const CommandRef& command, Session& session,
           ReplyWriter& reply, bool keeps_locks);
  // Requires the locks.
  ~LongRead();
  LongRead(const LongRead&) = delete;
  LongRead& operator=(const LongRead&) = delete;

  // Makes the reply grow only with `turn` while memory is short. A read that does not get the turn
  // starts again if it `may_wait`, and lacks_turn() is then true.
  void set_turn(MemoryTurn* turn, bool may_wait) {
    turn_ = turn;
    may_wait_ = may_wait;
  }
  bool lacks_turn() const { return lacks_turn_; }

  KeyByKey* OnStart() override;
  void OnStep() override;

 private:
  // Records the writes to one partition while the read has released its lock.
  class Writes final : public OpenRead {
   public:
    Writes(DbIndex db, std::optional<uint64_t> key_hash) : db_(db), key_hash_(key_hash) {}
    void BeforeWrite(DbIndex db, const Key& key, const Entry* before) override;
    void BeforeAll() override { outdated_ = true; }

    bool outdated() const { return outdated_; }
    std::optional<Past> PastOf(std::string_view key) const;

   private:
    struct Copy {
      bool is_string = false;
      std::string text;
    };

    const DbIndex db_;
    const std::optional<uint64_t> key_hash_;  // nullopt: the read has many keys
    bool outdated_ = false;
    std::map<std::string, Copy, std::less<>> before_;
    size_t copied_bytes_ = 0;
  };

  void NextKey() override;
  std::optional<Past> PastOf(const Key& key) const override;
  void HoldOnly(uint32_t partition, bool yields) override;
  void HoldAll() override;
  [[noreturn]] void StartAgain() override;
  // Releases the locks that the read holds, and takes those of `partitions`.
  void Exchange(const std::vector<uint32_t>& partitions, bool yields);
  void Open();
  void Pause();

  ExecutorState& state_;
  Runner& runner_;
  LockSet& locks_;
  const std::vector<uint32_t>& partitions_;
  const CommandRef& command_;
  Session& session_;
  ReplyWriter& reply_;
  const bool many_keys_;
  const bool keeps_locks_;
  Moment moment_;  // at the start
  const std::vector<uint32_t>* held_ = &partitions_;
  std::vector<uint32_t> only_;
  size_t paused_at_bytes_;
  MemoryTurn* turn_ = nullptr;
  bool may_wait_ = false;
  bool lacks_turn_ = false;
  std::deque<Writes> writes_;  // by index in partitions_; empty until the first pause
};

}  // namespace norn
