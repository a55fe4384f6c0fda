#pragma once
// RequestReader: reads one client's bytes, and splits them into batches of commands.
//
// While the client has a work area, its input is in that area, and the reader's own buffer holds
// only the bytes that were read behind a waiting command. Otherwise the reader's own buffer holds
// all input that has not run. A long argument is read into a block of its own (placed_args.h).
//
// Used only on the client's thread. A function parks only if its comment says so.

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

  // ---- the reader's own buffer ----
  std::string_view buffered() const { return input_.view(); }
  // Moves the buffered input to the area. Requires that the area has no input.
  void MoveToArea(WorkArea& area) {
    if (!input_.empty()) MoveInput(input_, area.input);
  }
  void AppendToArea(WorkArea& area);
  void TakeFromArea(WorkArea& area) {
    if (input_.capacity() > 0) input_.Release();
    if (!area.input.empty()) MoveInput(area.input, input_);
  }
  // Frees the unused memory of the buffer.
  void Shrink() {
    if (placed_ != nullptr || input_.capacity() > 0) ShrinkBuffers();
  }
  // Reads the available input into the buffer. Returns kDeadline if the socket is empty then, kOk
  // if the buffer has reached its limit or the client is closing, and otherwise the error of the
  // read.
  env::IoCode ReadAhead();
  // Reads once, and fills the buffer to at most kDeferredBytesMax. Requires that the buffer holds
  // less than that.
  env::IoResult ReadWhileDeferred();
  static constexpr size_t kDeferredBytesMax = 512;

  // ---- a read into the area ----
  // `reserved_bytes` is the request's reservation in the memory budget.
  // Allocates a block for the arriving argument if that argument is long. Returns true if the next
  // read goes into a block.
  bool PlaceLongArg(WorkArea& area, uint64_t reserved_bytes);
  // Returns the memory for the next read. With `may_be_deferred`, the request has not passed the
  // gate yet, and the read is kept short.
  std::span<char> RoomToRead(WorkArea& area, uint64_t reserved_bytes, bool may_be_deferred);
  // Records that a read has filled the first `bytes` of the memory from RoomToRead.
  void Commit(WorkArea& area, size_t bytes, Instant now);
  // Checks client-query-buffer-limit. Returns false, after logging the reason, if the client must
  // be closed.
  bool WithinQueryLimit(const WorkArea& area);

  // ---- the steps of a batch, in the order of their calls ----
  // Parses complete commands into area.batch, and sets area.batch_bytes and area.parse_outcome.
  void Parse(WorkArea& area);
  void BeginBatch(size_t bytes) { running_bytes_ = bytes; }
  // Fills area.commands from area.batch. Requires that the batch has a command.
  void ListCommands(WorkArea& area);
  void ReleasePlacedArgs() {
    if (HasPlacedArgs()) placed_->Clear();
  }
  // Returns the number of input bytes whose commands have run.
  size_t EndBatch() { return std::exchange(running_bytes_, 0); }

  // Resets the parser, so that the next Parse begins at the start of the input.
  void Rewind() { parser_ = {}; }
  // Returns true if the running batch may end after the command with these arguments. The remaining
  // commands would be parsed again later.
  bool MayCutBatchAfter(const std::string_view* args) const;
  void CutBatchAfter(const std::string_view* args);
  // Implements ClientHandle::GiveBlock.
  StringBlock* GiveBlock(std::string_view arg, StringLender& lender);
  // Replies the error of a failed Parse, and marks the connection to be closed after that reply.
  void FailProtocol(WorkArea& area);

  // Frees the memory of the arriving request.
  void DropRequest(WorkArea& area);
  // Reads and discards input until the client closes, but for at most a few seconds. Parks.
  void DiscardRest(WorkArea& area);
  // Reads one command for the script debugger, and ignores all buffered input. Returns no arguments
  // if the read or the parse fails. Parks.
  std::vector<std::string> ReadOneCommand();

  // ---- sizes ----
  bool HasPlacedArgs() const { return placed_ != nullptr && !placed_->empty(); }
  // Returns true if the input is longer than one ordinary read.
  bool HasLongInput(const WorkArea& area) const;
  // Returns true if the previous request or the arriving request has a long argument.
  bool ReceivesLongArgs() const;
  // Returns the memory of the buffered input and of the client's open transaction.
  uint64_t InputBytes() const;
  // Returns InputBytes plus the bytes that the request has announced but not yet sent.
  uint64_t AnnouncedBytes(const WorkArea& area) const;
  // Returns AnnouncedBytes plus the memory that running the request or its transaction will take.
  uint64_t NeededBytes(const WorkArea& area) const;
  // Returns what NeededBytes will be for the whole request, if its further arguments are as long as
  // the earlier ones.
  uint64_t ExpectedBytes(const WorkArea& area) const;
  // Updates the query buffer's sizes in the session, and returns the memory that the input takes.
  size_t RefreshSizes();

 private:
  enum class Request : uint8_t { kShort, kLong, kWithLongArg };

  ExecutorState& state() const { return *client_.state; }
  Session& session() const { return client_.session; }
  bool ShouldPlaceArg(const ByteBuffer& input, uint64_t reserved_bytes) const;
  bool FillsPlacedArg() const { return placed_ != nullptr && placed_->is_filling(); }
  void CountInput(size_t bytes, Instant now);
  // Moves an incomplete command to an empty buffer. A short command is copied, so that the work area
  // keeps its memory.
  static void MoveInput(ByteBuffer& from, ByteBuffer& to);
  void ShrinkBuffers();

  ClientContext& client_;
  RespParser parser_;
  ByteBuffer input_;
  std::unique_ptr<PlacedArgs> placed_;  // null until a long argument arrives, and again when idle
  size_t running_bytes_ = 0;            // the length of the running batch in the area's input
  Request last_request_ = Request::kShort;
};

// Reduces the buffer's memory to the size of its content.
void ShrinkToFit(ByteBuffer& buffer);

}  // namespace norn::net
