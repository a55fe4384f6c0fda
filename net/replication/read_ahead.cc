#include "net/replication/read_ahead.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "engine/base/cover.h"
#include "engine/fiber/spawn.h"
#include "net/wire/resp_parser.h"

namespace norn::net {
namespace {

// A batch that takes this long is delayed. It is also how long the reader may take to notice that it must stop.
constexpr Duration kReadAheadTurn = Duration::Millis(5);

// Finds where the whole commands and transactions of a stream end.
class StreamScanner {
 public:
  explicit StreamScanner(StreamOffset offset) : offset_(offset) {}

  ByteBuffer& input() { return input_; }
  StreamOffset offset() const {
    return offset_ + static_cast<StreamOffset>(progress_.applied_bytes());
  }
  // Consumes the input's whole commands. False: the stream is damaged.
  bool Scan() {
    constexpr size_t kCommandsAtOnce = 4096;
    for (;;) {
      batch_.Clear();
      size_t consumed = 0;
      const auto outcome =
          parser_.Parse(input_.view(), kStreamLimits, kCommandsAtOnce, batch_, &consumed);
      for (const ParsedCommand& parsed : batch_.commands) {
        const std::span<const std::string_view> args(&batch_.words[parsed.first_word],
                                                     parsed.word_count);
        if (!ReadCommit(args)) progress_.OnCommand(args, parsed.request_bytes);
      }
      input_.Consume(consumed);
      if (outcome != RespParser::Outcome::kFull) return outcome != RespParser::Outcome::kError;
    }
  }

 private:
  const StreamOffset offset_;
  ByteBuffer input_;
  RespParser parser_;
  CommandBatch batch_;
  StreamProgress progress_{DbIndex{0}};
};

}  // namespace

// Valkey: the same hard limit.
size_t StreamBufferBytesMax(const ExecutorState& state) {
  const size_t hard_bytes =
      state.options().client_output_buffer_limit[config::kReplicaClient].hard_bytes;
  const size_t bytes = hard_bytes == 0 ? SIZE_MAX : hard_bytes;
  return state.budget.on() ? std::min<size_t>(bytes, state.budget.allowance_bytes / 2) : bytes;
}

void ReadAhead::BeginBatch(LinkReader& reader) {
  if (std::exchange(reader_, &reader) == nullptr)
    SpawnFiber(node_.env().executor(), [this] { Run(); });
  is_applying_ = true;
  batch_offset_ = stream_.offset();
  ++batches_;
  batch_began_.WakeAll();
}

// This fiber runs only when the other one parks, so a batch that does not park sets no timer.
void ReadAhead::Run() {
  for (;;) {
    while (!is_applying_) batch_began_.Wait(Instant::Never());
    const uint64_t batch = batches_;
    node_.env().executor().Park(node_.env().clock().Now() + kReadAheadTurn);
    if (!is_applying_ || batches_ != batch) continue;
    is_reading_ = true;
    Read();
    // The input no longer reaches to where the connection is, so no second attempt may begin.
    while (!must_stop_) stopped_.Wait(Instant::Never());
    is_reading_ = must_stop_ = false;
    stopped_.WakeAll();
  }
}

void ReadAhead::Read() {
  // The scanner copies what it reads.
  const auto has_room = [this] {
    return reader_->input().size() + read_.size() < StreamBufferBytesMax(node_.state(0)) / 2;
  };
  if (!has_room()) return;
  StreamScanner scanner(batch_offset_);
  scanner.input().Append(reader_->input().view());
  while (!must_stop_ && scanner.Scan()) {
    const StreamOffset offset = scanner.offset();
    if (offset > std::max(acknowledged_, stream_.offset())) {
      if (!sync_.data_id().SuspendUntil(offset)) return;  // A2
      NORN_COVER("acknowledged_before_applied");
      acknowledged_ = offset;
      acks_.AcknowledgeReceived(offset);
    }
    if (!has_room()) {
      stopped_.Wait(node_.env().clock().Now() + kReadAheadTurn);
      continue;
    }
    const size_t known_bytes = scanner.input().size();
    if (!reader_->Poll(kReadAheadTurn, scanner.input())) return;
    read_.Append(scanner.input().view().substr(known_bytes));
    status_.last_io = reader_->last_io();
    status_.stream_buffer_bytes = read_.size();
  }
}

void ReadAhead::StopReading() {
  if (!is_reading_) return;
  must_stop_ = true;
  stopped_.WakeAll();
  while (is_reading_) stopped_.Wait(Instant::Never());
}

bool ReadAhead::HandOver(ByteBuffer& input) {
  if (read_.empty()) StopReading();
  if (read_.empty()) return false;
  if (input.empty()) {
    input.Swap(read_);
  } else {
    input.Append(read_.view());
  }
  read_.Release();
  status_.stream_buffer_bytes = 0;
  return true;
}

void ReadAhead::EndStream() {
  EndBatch();
  StopReading();
  if (IsAhead()) sync_.data_id().Renew();
  acknowledged_ = -1;
  read_.Release();
  status_.stream_buffer_bytes = 0;
}

}  // namespace norn::net
