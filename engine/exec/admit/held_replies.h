#pragma once
// HeldReplies: with synchronous replication, records which slots a connection's unsent replies
// depend on (S8 of engine/cluster/vote/sync_keeper.h). If those slots are not committed, it
// replaces the replies with errors.
//
// Belongs to the connection's thread. Never parks.

#include "engine/base/byte_buffer.h"
#include "engine/exec/admit/command_ref.h"
#include "engine/session/session.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace norn {

inline constexpr std::string_view kUncommitted =
    "-UNCOMMITTED The in-sync set did not confirm the data of this command in time: a write may or "
    "may not take effect\r\n";

// Tells whether the command reads or writes keys for a client, and so needs the lease.
bool NeedsLease(const CommandRef& command);
// As above, but EXEC needs the lease only for its conditions, its watched keys and its queue.
bool NeedsLease(const CommandRef& command, const Session& session);
// Tells whether the command's reply may show or confirm a state of the data. That includes commands
// for operators, which need no lease: a connection that does not wait for commits can inspect a
// primary that serves nothing.
bool TouchesData(const CommandRef& command);

// Tells whether the command's reply must wait for the log and the replicas' sockets.
inline bool AwaitsLog(const CommandRef& command, bool reads_await_log) {
  return Reaches(*command.spec) || (__builtin_expect(reads_await_log, 0) && NeedsLease(command));
}

class HeldReplies {
 public:
  // Notes that the next reply begins at this byte. Unless a reply is held already, the bytes before
  // it are sent whether or not the commit succeeds.
  void BeginAt(size_t reply_bytes);
  // Notes a command that touches data and has replied.
  void Hold(const CommandRef& command);
  // Notes reply bytes that depend on no data. They are sent whether or not the commit succeeds.
  void Keep(std::string_view bytes) { kept_.append(bytes); }

  bool waits() const { return whole_keyspace_ || !slots_.empty(); }
  bool whole_keyspace() const { return whole_keyspace_; }
  std::span<const uint16_t> slots() const { return slots_; }

  // Replaces the noted part of `replies` with the kept bytes and an error for each held reply, in
  // order.
  void Refuse(ByteBuffer& replies) const;
  void Clear();

 private:
  std::vector<uint16_t> slots_;
  bool whole_keyspace_ = false;
  size_t free_bytes_ = 0;  // of replies before those that are noted here
  std::string kept_;
  std::vector<size_t> held_at_;  // for each held reply, its position in kept_
};

}  // namespace norn
