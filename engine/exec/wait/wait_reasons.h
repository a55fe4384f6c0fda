#pragma once
// The table of everything that a client's command can wait for. engine/exec/README.md says how to
// add a row.

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace norn {

// What happens if the client disconnects during a wait.
enum class OnLeave : uint8_t {
  kUnnoticed,  // the socket is not watched, which saves a system call; for short waits
  kEndsWait,   // the wait ends at once, or does not begin
  kSeenByWaiter,  // the fiber is woken, and the waiting code must clean up even if the client left before
};

enum WaitFlag : uint8_t {
  kMayGiveUpFiber = 1 << 0,  // the connection may wait without a fiber (BeginWaitWithoutFiber)
  kCountsAsPaused = 1 << 1,  // the client counts in blocked_clients, and does not delay a shutdown
};

struct WaitRow {
  const char* name;  // as CLIENT LIST and INFO show it
  OnLeave on_leave;
  uint8_t flags;  // WaitFlag
  // The name of another row whose WaitQueues::WakeAll also wakes this one, or "".
  std::string_view woken_with;
};

// In the order in which a command meets them. The comment says what the command waits for.
// clang-format off
inline constexpr WaitRow kWaitRows[] = {
    // ---- before the locks ----
    {"deferred",      OnLeave::kUnnoticed,    kMayGiveUpFiber,                   ""},       // a free slot in the RequestGate, while memory is short
    {"memory_input",  OnLeave::kUnnoticed,    0,                                 ""},       // room for a long request
    {"rate",          OnLeave::kEndsWait,     0,                                 ""},       // the user's rate
    {"memory",        OnLeave::kUnnoticed,    0,                                 ""},       // relief while memory is short
    {"memory_import", OnLeave::kUnnoticed,    0,                                 "memory"}, // the same relief, for the data of a slot migration
    {"pause",         OnLeave::kEndsWait,     kMayGiveUpFiber | kCountsAsPaused, ""},       // the end of CLIENT PAUSE, a failover or a shutdown
    {"slot",          OnLeave::kEndsWait,     0,                                 ""},       // the handover of its slot, the node's lease or its role
    {"memory_turn",   OnLeave::kUnnoticed,    0,                                 ""},       // the turn of a script or search to take memory
    {"payload",       OnLeave::kUnnoticed,    0,                                 ""},       // the thread's turn to decode a long RESTORE
    // ---- around the handler ----
    {"lock",          OnLeave::kUnnoticed,    0,                                 ""},       // the lock of a partition, or the script lock
    {"held_value",    OnLeave::kUnnoticed,    0,                                 ""},       // the copy of a large value that it would change
    {"tier",          OnLeave::kUnnoticed,    0,                                 ""},       // its cold values, or room that unused values make
    {"memory_reply",  OnLeave::kUnnoticed,    0,                                 ""},       // the turn to build a long reply
    {"write_hold",    OnLeave::kUnnoticed,    0,                                 "pause"},  // in a transaction or script: the end of a failover or shutdown
    {"keys",          OnLeave::kSeenByWaiter, kMayGiveUpFiber,                   ""},       // an element, in BLPOP and its like
    {"acks",          OnLeave::kEndsWait,     kMayGiveUpFiber,                   ""},       // acknowledgements, in WAIT and WAITAOF
    // ---- after the handler ----
    {"lease",         OnLeave::kEndsWait,     0,                                 "slot"},   // the lease, which ended while its transaction or script ran
    {"subscribers",   OnLeave::kUnnoticed,    0,                                 ""},       // the delivery of its messages, while memory is short
    {"indexes",       OnLeave::kUnnoticed,    0,                                 ""},       // search indexes to apply its writes
    {"aof",           OnLeave::kUnnoticed,    kMayGiveUpFiber,                   ""},       // the AOF and the replicas' sockets to have its writes
    {"journal",       OnLeave::kUnnoticed,    0,                                 ""},       // thread 0 to count its writes in the memory budget
    {"commit",        OnLeave::kUnnoticed,    kMayGiveUpFiber,                   ""},       // the in-sync set; CommitGate watches the client after 100 ms
    {"output",        OnLeave::kUnnoticed,    0,                                 ""},       // the client to read its replies, while memory is short
    {"throttle",      OnLeave::kUnnoticed,    0,                                 ""},       // a replica that lags
    // ---- at an endpoint ----
    {"forwarded",     OnLeave::kEndsWait,     0,                                 ""},       // a late or blocking reply of another node
    {"retry",         OnLeave::kEndsWait,     0,                                 ""},       // the next attempt to reach a node
    {"endpoint_stop", OnLeave::kEndsWait,     0,                                 ""},       // the end of a shutdown, or its cancellation
};
// clang-format on

// A row of the table, given by its name. An unknown name does not compile.
class WaitReason {
 public:
  consteval WaitReason(const char* name)
      : index_(IndexOf(name)),
        queue_(row().woken_with.empty() ? index_ : IndexOf(row().woken_with)) {}

  constexpr bool operator==(const WaitReason&) const = default;
  constexpr const WaitRow& row() const { return kWaitRows[index_]; }
  // Returns the index of the row whose queue this reason uses.
  constexpr size_t queue() const { return queue_; }

 private:
  // Reads past the table for an unknown name, which is an error in a constant expression.
  static constexpr size_t IndexOf(std::string_view name) {
    size_t index = 0;
    while (kWaitRows[index].name != name) ++index;
    return index;
  }

  size_t index_;
  size_t queue_;
};

}  // namespace norn
