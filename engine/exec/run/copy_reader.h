#pragma once
// CopyReader: answers GET and MGET from a thread's hot copies (partition/copies/hot_copies.h), and
// makes those copies.
//
// The reader serves only reads that would do nothing under their locks but reply and be counted.
// Nothing here parks.

#include <optional>
#include <span>
#include <string_view>
#include "engine/exec/partition/copies/hot_copies.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/runner.h"

namespace norn {

class CopyReader {
 public:
  // The reader uses the clock of `runner`.
  CopyReader(ExecutorState& state, Runner& runner);

  // Tells whether the session may read copies until its fiber parks. MayServeGet, ServeGet and
  // NoteRead require that.
  bool IsUsable(const Session& session) const {
    return copies_.IsActive(runner_.instant()) && OnlyReplies(session);
  }
  bool MayServeGet(const CommandRef& command) const {
    return command.spec->Has(kGetsString) && copies_.MayHave(command.first_key_hash);
  }
  // Answers a GET from a copy. Returns false, without a reply, if the command needs its lock.
  bool ServeGet(const CommandRef& command, Session& session, ReplyWriter& reply);
  // Counts a command that has run under its lock, and copies its key if the key is hot.
  void NoteRead(const CommandRef& command, const Session& session) {
    if (command.spec->Has(kGetsString)) NoteRead(KeyOf(command), command.partition, session.db);
  }

  // Notes that another fiber holds the lock that this command needs.
  void NoteContended(const CommandRef& command);
  // Tells whether a command of one partition should leave its wave for ServeMget.
  bool WantsMget(const CommandRef& command) const {
    return command.spec->Has(kGetsStrings) && IsContended(command.partition);
  }
  // Serves a short MGET, and takes only the locks of keys without a copy. Returns false, without a
  // reply, for any other command, or if it would have to wait. Requires no lock.
  bool ServeMget(const CommandRef& command, Session& session, ReplyWriter& reply);

 private:
  struct Read {
    Key key;
    uint32_t partition = 0;
    std::optional<std::string_view> copy = std::nullopt;
  };

  static Key KeyOf(const CommandRef& get) {
    return {get.words[1], get.first_key_hash, get.first_key_slot};
  }
  bool IsContended(uint32_t partition) const;
  bool OnlyReplies(const Session& session) const;
  // Repeats the checks that Runner::Run makes under the locks.
  bool IsStillAllowed(const CommandRef& command, const Session& session) const;
  void NoteRead(const Key& key, uint32_t partition, DbIndex db);
  bool TakeLocks(std::span<const Read> reads, LockSet& locks);
  // Tells whether all copies are valid, and no other key is expired or long. Requires the locks of
  // those other keys.
  bool AreSimple(std::span<const Read> reads, DbIndex db);
  // The part of ServeMget that runs under the locks.
  bool ReplyToMget(const CommandRef& command, std::span<const Read> reads, bool has_copies,
                   Session& session, ReplyWriter& reply);

  ExecutorState& state_;
  Runner& runner_;
  HotCopies& copies_;
};

}  // namespace norn
