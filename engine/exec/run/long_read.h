#pragma once
// A read whose reply is long gives its keys back now and then, so that no other command waits for them for long.
//
// The problem. HGETALL of a million fields takes a tenth of a second. Commands on other keys of that shard would wait for as long, and
// MGET of a million keys would keep all of them waiting.
//
// The design. After each part of the reply (ReplyPace) the tokens go, others run, and the tokens are taken again. The reply is still
// what the keys held at one moment:
//
//   a read of one key    goes on with the iterators that it has if nothing was written to the key meanwhile. Else it throws its reply
//                        away and starts again; the last of some starts keeps the token to its end.
//   a read of many keys  gives them back between two keys only. Who writes to one of its shards first leaves a copy of the string that
//                        was there, so the reply says what all keys held at the first pause.
//   a walk of all keys   keeps only the token of the shard where it is, and follows the writes itself (KEYS).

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

  // `locks` are those of `partitions`. All arguments outlive it. `keeps_tokens`: for the last start.
  LongRead(ExecutorState& state, Runner& runner, LockSet& locks,
           const std::vector<uint32_t>& partitions, const CommandRef& command, Session& session,
           ReplyWriter& reply, bool keeps_locks);
  // Requires the tokens.
  ~LongRead();
  LongRead(const LongRead&) = delete;
  LongRead& operator=(const LongRead&) = delete;

  // While memory is short the reply grows only with `turn`. Without it the read starts again if it `may_wait`, and lacks_turn() says so.
  void set_turn(MemoryTurn* turn, bool may_wait) {
    turn_ = turn;
    may_wait_ = may_wait;
  }
  bool lacks_turn() const { return lacks_turn_; }

  KeyByKey* OnStart() override;
  void OnStep() override;

 private:
  // What is written to keys of one shard while others have their turn.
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
    const std::optional<uint64_t>
        key_hash_;  // of the only key that is read; nullopt: there are many
    bool outdated_ = false;
    std::map<std::string, Copy, std::less<>> before_;
    size_t copied_bytes_ = 0;
  };

  void NextKey() override;
  std::optional<Past> PastOf(const Key& key) const override;
  void HoldOnly(uint32_t partition, bool yields) override;
  void HoldAll() override;
  [[noreturn]] void StartAgain() override;
  // Gives back the tokens that it holds, and takes those of `partitions`.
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
  std::deque<Writes> writes_;  // by place in shards_; empty until the first pause
};

}  // namespace norn
