#pragma once
// RequestReader: reads one client's bytes and cuts them into batches of commands.
//
// While the client has a work area, its input is in that area, and the reader's own buffer takes what is read ahead of a command that
// waits. Otherwise the own buffer has all input that has not run. A long arg is read into a block of its own (placed_args.h).
//
// Belongs to the client's executor. Nothing parks unless it says so.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "net/client/client_context.h"
#include "net/wire/placed_args.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

class RequestReader {
 public:
  explicit RequestReader(ClientContext& client) : client_(client) {}

  // ---- the own buffer ----
  std::string_view buffered() const { return input_.view(); }
  // Requires that the area has no input.
  void MoveToArea(WorkArea& area);
  void AppendToArea(WorkArea& area);
  void TakeFromArea(WorkArea& area);
  // Frees the memory that holds no input.
  void Shrink();
  // Reads all that has arrived. Returns kDeadline after that, kOk if it stops at its limit or the client is closing, or else the error.
  env::IoCode ReadAhead();
  // Reads once, so that at most kDeferredBytesMax are buffered. Requires that fewer are.
  env::IoResult ReadWhileDeferred();
  static constexpr size_t kDeferredBytesMax = 512;

  // ---- a read into the area; `reserved_bytes` is the request's reservation in the memory budget ----
  // Gives the arg that is arriving a block, if it is long. Returns whether the next read goes into a block.
  bool PlaceLongArg(WorkArea& area, uint64_t reserved_bytes);
  // Returns where the next read goes. `may_be_deferred`: the request has yet to pass the gate.
  std::span<char> RoomToRead(WorkArea& area, uint64_t reserved_bytes, bool may_be_deferred);
  // Takes so many bytes of that room.
  void Commit(WorkArea& area, size_t bytes);
  // Applies client-query-buffer-limit. If it returns false, it has logged why the client must be closed.
  bool WithinQueryLimit(const WorkArea& area);

  // ---- a batch, in this order ----
  // Fills area.batch, and sets *bytes to its length in the input.
  RespParser::Outcome Parse(WorkArea& area, size_t* bytes);
  void BeginBatch(size_t bytes) { running_bytes_ = bytes; }
  // Fills area.commands. Requires that the batch has a command.
  void ListCommands(WorkArea& area);
  void ReleasePlacedArgs() {
    if (HasPlacedArgs()) placed_->Clear();
  }
  // Returns how many bytes of the input have run.
  size_t EndBatch() { return std::exchange(running_bytes_, 0); }

  // The next Parse begins at the start of the input.
  void Rewind() { parser_ = {}; }
  // Tells whether the running batch may end with the command that has these args. The rest would be parsed again later.
  bool MayCutBatchAfter(const std::string_view* args) const;
  void CutBatchAfter(const std::string_view* args);
  // As ClientHandle::GiveBlock.
  StringBlock* GiveBlock(std::string_view arg, StringLender& lender);
  // After Parse has failed: replies its error, which is the client's last reply.
  void FailProtocol(WorkArea& area);

  // Frees the request that is arriving.
  void DropRequest(WorkArea& area);
  // Reads and discards input until the client closes, for a few seconds at most. Parks.
  void DiscardRest(WorkArea& area);
  // Reads one command for the script debugger, bypassing all buffered input. Returns no args if that fails. Parks.
  std::vector<std::string> ReadOneCommand();

  // ---- sizes ----
  bool HasPlacedArgs() const { return placed_ != nullptr && !placed_->empty(); }
  // Tells whether the input is more than one ordinary read brings.
  bool HasLongInput(const WorkArea& area) const;
  // Tells whether the last request had a long arg, or the arriving one has.
  bool ReceivesLongArgs() const;
  // Returns the memory of the request that is arriving, with its transaction.
  uint64_t InputBytes() const;
  // The same, with the bytes that the request has announced.
  uint64_t AnnouncedBytes(const WorkArea& area) const;
  // Sets the session's sizes of the query buffer, and returns the memory of the input.
  size_t RefreshSizes();

 private:
  enum class Request : uint8_t { kShort, kLong, kWithLongArg };

  ExecutorState& state() const { return *client_.state; }
  Session& session() const { return client_.session; }
  bool ShouldPlaceArg(const ByteBuffer& input, uint64_t reserved_bytes) const;
  bool FillsPlacedArg() const { return placed_ != nullptr && placed_->is_filling(); }
  void CountInput(size_t bytes);

  ClientContext& client_;
  RespParser parser_;
  ByteBuffer input_;
  std::unique_ptr<PlacedArgs> placed_;  // null while the client is idle without any
  size_t running_bytes_ = 0;            // of the batch that runs, in the area's input
  Request last_request_ = Request::kShort;
};

// Reduces the buffer's memory to what its content needs.
void ShrinkToFit(ByteBuffer& buffer);

}  // namespace norn::net
