#pragma once
// Where no slot rules apply, finds the commands, transactions and scripts whose keys lie in several slots. A cluster of several shards
// would refuse them, so INFO counts them for operators who plan to move to one. Never parks.

#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// Tells whether the keys of some commands lie in several slots.
class SlotSpread {
 public:
  // Adds the keys and shard channels of the command, and for EXEC those of its transaction. Returns whether several slots were found so
  // far. Adds nothing under slot rules, nor from a primary or the AOF, whose commands were counted where a client sent them.
  bool AddCall(const CommandRef& command, const Session& session, const ExecutorState& state);
  // As AddCall, for the declared keys of a script.
  bool AddKeys(std::span<const std::string_view> keys, const Session& session,
               const ExecutorState& state);

 private:
  void Add(const CommandSpec& spec, std::span<const std::string_view> words);
  void AddKey(std::string_view key);

  // Scripts and transactions often repeat one key, so a short first key is copied, and its slot is computed only when another key follows.
  static constexpr size_t kCopiedBytesMax = 64;

  std::array<char, kCopiedBytesMax> first_key_;
  std::optional<size_t> first_key_bytes_;
  std::optional<SlotId> first_slot_;
  bool has_several_ = false;
};

// Counts a client's command that has run, or an EXEC that is about to. The commands of a transaction or script count as part of that,
// and a script counts itself at its end, when its undeclared keys are known.
void CountIfCrossSlot(const CommandRef& command, const Session& session, ExecutorState& state);

void CountCrossSlot(const CommandSpec& spec, ExecutorState& state);

}  // namespace norn
