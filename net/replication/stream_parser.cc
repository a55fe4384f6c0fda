#include "net/replication/stream_parser.h"

#include <span>
#include <utility>

#include "engine/base/key_slot.h"
#include "engine/base/knob.h"
#include "engine/command/command.h"
#include "net/replication/link_reader.h"

namespace norn::net {
namespace {

constexpr Knob kLinkBatchCommands("link-batch-commands", 4096);

bool WritesOneKey(const StreamCommand& command) {
  const CommandSpec* const spec = command.spec;
  return spec != nullptr && spec->Has(kWrite) && spec->simple_keys && spec->first_key > 0 &&
         spec->first_key == spec->last_key && std::cmp_less(spec->first_key, command.words.size());
}

}  // namespace

const StreamParser::Batch& StreamParser::Next() {
  if (std::exchange(is_ahead_, false)) {
    std::swap(current_, ahead_);
  } else {
    Parse(input_.view(), current_);
  }
  return current_;
}

void StreamParser::ParseAhead(bool finds_slots) {
  if (is_ahead_ || current_.outcome != RespParser::Outcome::kFull) return;
  Parse(input_.view().substr(current_.bytes), ahead_);
  is_ahead_ = true;
  const KeyMap& map = state_.key_map;
  for (StreamCommand& command : ahead_.commands) {
    if (!WritesOneKey(command)) continue;
    const Key key = map.MakeKey(command.words[static_cast<size_t>(command.spec->first_key)]);
    command.only_key = key;
    if (finds_slots) command.only_slot = map.slots ? key.slot : KeySlot(key.bytes);
  }
}

void StreamParser::Parse(std::string_view bytes, OwnedBatch& batch) {
  batch.parsed.Clear();
  batch.commands.clear();
  batch.bytes = 0;
  batch.outcome =
      parser_.Parse(bytes, kStreamLimits, kLinkBatchCommands.value(), batch.parsed, &batch.bytes);
  for (const ParsedCommand& parsed : batch.parsed.commands) {
    const std::span<const std::string_view> args(&batch.parsed.words[parsed.first_word],
                                                 parsed.word_count);
    batch.commands.push_back(
        {.words = args, .bytes = parsed.request_bytes, .spec = state_.names.Find(args, names_)});
  }
}

}  // namespace norn::net
