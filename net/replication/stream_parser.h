#pragma once
// StreamParser: splits a primary's stream into batches of commands, and resolves their names. While
// other threads apply one batch, it can parse the next one and hash its keys.
//
// One fiber. Never parks.

#include <cstddef>
#include <string_view>
#include <vector>

#include "engine/base/byte_buffer.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/name_cache.h"
#include "engine/replication/host.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

class StreamParser {
 public:
  struct Batch {
    std::vector<StreamCommand> commands;  // an unknown command has no spec
    size_t bytes = 0;                     // at the start of the input
    RespParser::Outcome outcome = RespParser::Outcome::kNeedMore;
  };

  // Both arguments must outlive this object.
  StreamParser(const ByteBuffer& input, const ExecutorState& state)
      : input_(input), state_(state) {}

  // Returns the next batch, which is valid until the next call. The caller must have consumed the
  // bytes of the previous batch.
  const Batch& Next();

  // Parses the batch behind the current one, if the input has one, and sets StreamCommand::only_key.
  // With `finds_slots`, also sets StreamCommand::only_slot.
  void ParseAhead(bool finds_slots);
  // While this is true, the input may be consumed, but must not be moved or extended.
  bool is_ahead() const { return is_ahead_; }

  const RespParser& parser() const { return parser_; }

 private:
  struct OwnedBatch : Batch {
    CommandBatch parsed;  // owns the arrays of arguments
  };

  void Parse(std::string_view bytes, OwnedBatch& batch);

  const ByteBuffer& input_;
  const ExecutorState& state_;
  RespParser parser_;
  NameCache names_;
  OwnedBatch current_;
  OwnedBatch ahead_;
  bool is_ahead_ = false;
};

}  // namespace norn::net
