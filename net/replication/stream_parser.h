#pragma once
// StreamParser: splits a primary's stream into batches of commands. It can parse the next batch
// while other threads apply the current one.
//
// One fiber. Never parks.

#include <cstddef>
#include <string_view>
#include <utility>

#include "engine/base/byte_buffer.h"
#include "engine/base/knob.h"
#include "net/replication/link_reader.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

class StreamParser {
 public:
  struct Batch {
    CommandBatch parsed;
    size_t bytes = 0;  // at the start of the input
    RespParser::Outcome outcome = RespParser::Outcome::kNeedMore;
  };

  // `input` must outlive this object.
  explicit StreamParser(const ByteBuffer& input) : input_(input) {}

  // Returns the next batch, which is valid until the next call. The caller must have consumed the
  // bytes of the previous batch.
  const Batch& Next() {
    if (std::exchange(is_ahead_, false)) {
      std::swap(current_, ahead_);
    } else {
      Parse(input_.view(), current_);
    }
    return current_;
  }

  // Parses the batch behind the current one, if the input has one.
  void ParseAhead() {
    if (is_ahead_ || current_.outcome != RespParser::Outcome::kFull) return;
    Parse(input_.view().substr(current_.bytes), ahead_);
    is_ahead_ = true;
  }
  // While this is true, the input may be consumed, but must not be moved or extended.
  bool is_ahead() const { return is_ahead_; }

  const RespParser& parser() const { return parser_; }

 private:
  void Parse(std::string_view bytes, Batch& batch) {
    constexpr Knob kCommandsAtOnce("link-batch-commands", 4096);
    batch.parsed.Clear();
    batch.bytes = 0;
    batch.outcome =
        parser_.Parse(bytes, kStreamLimits, kCommandsAtOnce.value(), batch.parsed, &batch.bytes);
  }

  const ByteBuffer& input_;
  RespParser parser_;
  Batch current_;
  Batch ahead_;
  bool is_ahead_ = false;
};

}  // namespace norn::net
