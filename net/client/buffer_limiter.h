#pragma once
// BufferLimiter: counts one client's buffers in the memory budget
// (engine/exec/memory/memory_budget.h) and in maxmemory-clients. While memory is short, the
// limiter delays a client whose buffers grow, and closes a client that cannot be delayed.
//
// Used only on the client's thread. A function parks only if its comment says so.

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "engine/exec/memory/admission.h"
#include "net/client/client_context.h"
#include "net/client/reply_sender.h"
#include "net/client/request_reader.h"

namespace norn::net {

// The memory that is counted for a connection without its buffers. It is a constant, so that
// simulated runs do not depend on the layout of objects.
inline constexpr size_t kConnectionBytes = 1480;

class BufferLimiter {
 public:
  BufferLimiter(ClientContext& client, RequestReader& reader, ReplySender& sender)
      : client_(client), reader_(reader), sender_(sender) {}

  // ---- counting ----
  // Counts the client's buffers again. Closes the client if they have grown while memory is
  // critically short, and the client cannot be delayed.
  void CountMemory();
  // Removes the client from all sums. Must be called before the client ends or leaves its thread.
  void Uncount();
  // These four implement the functions of ClientHandle. `waits_for_node` says that the node, and
  // not the client, is the reason why no input is read.
  void RefreshSizes();
  uint64_t ReleasableBytes();
  Duration StalledFor(bool waits_for_node);
  void OnReplyGrowth();

  // ---- input ----
  // Reserves the bytes that a long request has announced, and parks until the budget has room for
  // them. Sends the replies in `sink` before it waits. Must be called before a read.
  // ResourceExhausted: the request can never fit, and was dropped with its transaction.
  // Cancelled: the client is closing.
  absl::Status ReserveInput(WorkArea& area, ReplySink& sink);
  uint64_t reserved_input_bytes() const { return reserved_input_bytes_; }
  // Ends the reservation of a request that has arrived. A transaction keeps its reservation until
  // EXEC.
  void EndRequest() {
    if (reserved_input_bytes_ != 0 && !session().transaction.open) EndReservation();
  }

  // ---- output ----
  // Parks while buffers are scarce and the client is still reading its backlog, so that replies are
  // not produced faster than the client takes them. Called after the area's replies were sent.
  void PaceReplies(WorkArea& area);
  // Returns true if the client may buffer `push_bytes` more. Otherwise closes the client.
  bool PushFitsBudget(size_t push_bytes);

  // ---- closing; each function logs and counts its reason ----
  void CloseForBudget();
  // Closes a client whose replies or messages exceed the limit of its ReplySender.
  void CloseOverLimit();
  // Closes the client if it alone exceeds maxmemory-clients.
  void EvictIfOverLimit();

 private:
  ExecutorState& state() const { return *client_.state; }
  Session& session() const { return client_.session; }
  size_t NameBytes() const;
  uint64_t BudgetedBytes();
  // Updates the client's share of the budget. Returns true if that share has grown.
  bool RecountInBudget();
  // Updates the client's share of the budget. Returns false if the client must be closed.
  [[nodiscard]] bool CountInBudget();
  // Tells whether a request that needs `needed_bytes` can run once other work has ended. A cache
  // evicts for a plain write. Parks.
  bool CanRun(const WorkArea& area, uint64_t needed_bytes);
  absl::Status DropRequest(WorkArea& area, uint64_t bytes, uint64_t needed_bytes);
  void EndReservation();
  void ThrottleReplies();
  void Close() { session().handle->Kill(/*after_reply=*/false); }

  ClientContext& client_;
  RequestReader& reader_;
  ReplySender& sender_;
  int64_t counted_bytes_ = 0;  // the client's share of maxmemory-clients
  uint64_t budgeted_bytes_ = 0;
  uint64_t reserved_input_bytes_ = 0;
  MemoryTurn turn_;
  uint64_t progress_bytes_ = 0;  // the bytes that had been read or sent at progress_at_
  MaybeInstant progress_at_;
  uint64_t stalled_at_ = UINT64_MAX;  // the bytes sent when the client stopped reading
};

}  // namespace norn::net
