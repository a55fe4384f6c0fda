#pragma once
// BufferLimiter: counts one client's buffers in the memory budget (engine/shard/budget/memory_budget.h) and in maxmemory-clients. It
// delays a client that grows while memory is short, and closes one that cannot wait (ClientHandle::Kill).
//
// Belongs to the client's executor. Nothing parks unless it says so.

#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "engine/shard/budget/admission.h"
#include "net/client/client_context.h"
#include "net/client/reply_sender.h"
#include "net/client/request_reader.h"

namespace norn::net {

// What a connection counts for without its buffers. A constant, so that simulated runs do not depend on the layout of objects.
inline constexpr size_t kConnectionBytes = 1480;

class BufferLimiter {
 public:
  BufferLimiter(ClientContext& client, RequestReader& reader, ReplySender& sender)
      : client_(client), reader_(reader), sender_(sender) {}

  // ---- counting ----
  // Counts the client again. Closes it if it has grown while the process is in danger, and cannot wait.
  void CountMemory();
  // Takes the client out of all sums. Required before it ends or leaves its executor.
  void Uncount();
  // These four are as in ClientHandle. `waits_for_node`: it is not the client's fault that no input is read.
  void RefreshSizes();
  uint64_t ReleasableBytes();
  Duration StalledFor(bool waits_for_node);
  void OnReplyGrowth();

  // ---- input ----
  // Before a read: reserves what a long request has announced, and parks until there is room. It drains `sink` before it waits.
  // ResourceExhausted: the request can never fit, and was dropped with its transaction. Cancelled: the client is closing.
  absl::Status ReserveInput(WorkArea& area, ReplySink& sink);
  uint64_t reserved_input_bytes() const { return reserved_input_bytes_; }
  // Bracket the run of a batch.
  void BeginBatch() {
    if (reserved_input_bytes_ != 0) SetRunningInput(reader_.InputBytes());
  }
  void EndBatch() {
    if (running_input_bytes_ != 0) SetRunningInput(0);
  }
  // Ends the reservation of a request that has arrived. A transaction keeps it until EXEC.
  void EndRequest() {
    if (reserved_input_bytes_ != 0 && !session().transaction.open) EndReservation();
  }

  // ---- output ----
  // After the area's replies were sent: parks while buffers are scarce and the client is reading, so that it gets no more than it can take.
  void PaceReplies(WorkArea& area);
  // Closes the client and returns false if it may not hold so much more.
  bool PushFitsBudget(size_t push_bytes);

  // ---- closing; each logs and counts its reason ----
  void CloseForBudget();
  // For replies or messages that exceed the limit of ReplySender.
  void CloseOverLimit();
  // Closes the client if it alone exceeds maxmemory-clients.
  void EvictIfOverLimit();

 private:
  ExecutorState& state() const { return *client_.state; }
  Session& session() const { return client_.session; }
  size_t NameBytes() const;
  uint64_t BudgetedBytes();
  // Returns whether the client has grown.
  bool RecountInBudget();
  // Returns false if the client must be closed.
  [[nodiscard]] bool CountInBudget();
  absl::Status DropRequest(WorkArea& area, uint64_t bytes);
  void EndReservation();
  // Replaces its part of BufferAccount::running_input. It has none while it waits to be read.
  void SetRunningInput(uint64_t bytes);
  void ThrottleReplies();
  void Close() { session().handle->Kill(/*after_reply=*/false); }

  ClientContext& client_;
  RequestReader& reader_;
  ReplySender& sender_;
  int64_t counted_bytes_ = 0;  // of maxmemory-clients
  uint64_t budgeted_bytes_ = 0;
  uint64_t running_input_bytes_ = 0;
  uint64_t reserved_input_bytes_ = 0;
  MemoryTurn turn_;
  uint64_t progress_bytes_ = 0;  // read or sent, at progress_at_
  MaybeInstant progress_at_;
  uint64_t stalled_at_ = UINT64_MAX;  // of the bytes sent, when the client was found not to read
};

}  // namespace norn::net
