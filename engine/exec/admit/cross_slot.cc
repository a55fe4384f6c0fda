#include "engine/exec/admit/cross_slot.h"

#include <vector>

#include "engine/base/key_slot.h"
#include "engine/command/table.h"
#include "engine/exec/admit/simple_keys.h"

namespace norn {
namespace {

bool CountsCallsOf(const Session& session, const ExecutorState& state) {
  return !state.slot_rules && !session.from_primary;
}

}  // namespace

void SlotSpread::AddKey(std::string_view key) {
  if (has_several_) return;
  if (first_key_bytes_) {
    const std::string_view first(first_key_.data(), *first_key_bytes_);
    if (key == first) return;
    if (!first_slot_) first_slot_ = KeySlot(first);
  } else if (!first_slot_ && key.size() <= kCopiedBytesMax) {
    first_key_bytes_ = key.copy(first_key_.data(), key.size());
    return;
  }
  const SlotId slot = KeySlot(key);
  has_several_ = first_slot_.value_or(slot) != slot;
  first_slot_ = slot;
}

void SlotSpread::Add(const CommandSpec& spec, std::span<const std::string_view> words) {
  if (has_several_ || spec.key_spec_count == 0) return;
  if (spec.simple_keys) {
    const size_t end = KeysEnd(spec, words.size());
    for (auto at = static_cast<size_t>(spec.first_key); at < end && !has_several_;
         at += static_cast<size_t>(spec.key_step))
      AddKey(words[at]);
  } else if (const auto keys = FindKeys(spec, words, /*channels=*/true)) {
    for (const KeyPosition& key : *keys) AddKey(words[key.word]);
  }
}

[[gnu::noinline]] bool SlotSpread::AddCall(const CommandRef& command, const Session& session,
                                           const ExecutorState& state) {
  if (!CountsCallsOf(session, state)) return false;
  Add(*command.spec, command.Words());
  if (!command.spec->Has(kRunsMulti)) return has_several_;
  std::vector<std::string_view> words;
  for (const QueuedCommand& queued : session.transaction.queue) {
    if (has_several_) break;
    words.assign(queued.words.begin(), queued.words.end());
    Add(*queued.spec, words);
  }
  return has_several_;
}

bool SlotSpread::AddKeys(std::span<const std::string_view> keys, const Session& session,
                         const ExecutorState& state) {
  if (!CountsCallsOf(session, state)) return false;
  for (const std::string_view key : keys) AddKey(key);
  return has_several_;
}

[[gnu::noinline]] void CountCrossSlot(const CommandSpec& spec, ExecutorState& state) {
  ++state.stats.cross_slot[spec.id];
}

[[gnu::noinline]] void CountIfCrossSlot(const CommandRef& command, const Session& session,
                                        ExecutorState& state) {
  if (session.executing || session.in_script || command.spec->placement == Placement::kScript)
    return;
  if (SlotSpread().AddCall(command, session, state)) CountCrossSlot(*command.spec, state);
}

}  // namespace norn
