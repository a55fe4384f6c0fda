#include "net/replication/written_slots.h"

#include "engine/base/key_slot.h"
#include "engine/command/table.h"

namespace norn::net {

void WrittenSlots::Clear() {
  slots_.clear();
  all_ = false;
}

void WrittenSlots::AddEffects(std::string_view resp) {
  constexpr ParseLimits kLimits{.bulk_bytes_max = int64_t{1} << 40, .arrays_only = true};
  RespParser parser;
  batch_.Clear();
  size_t consumed = 0;
  parser.Parse(resp, kLimits, SIZE_MAX, batch_, &consumed);
  all_ |= consumed != resp.size();
  for (const ParsedCommand& command : batch_.commands) {
    const std::span<const std::string_view> args(&batch_.words[command.first_word],
                                                 command.word_count);
    AddCommand(SpecOf(args), args);
  }
}

const CommandSpec* WrittenSlots::SpecOf(std::span<const std::string_view> args) {
  if (const CommandSpec* const known = names_.Find(args[0])) return known;
  const CommandSpec* const spec = ResolveCommand(args).spec;
  if (spec != nullptr && spec->parent == nullptr && spec->subcommands.empty())
    names_.Remember(args[0], spec);
  return spec;
}

bool WrittenSlots::AddCommand(const CommandSpec* spec, std::span<const std::string_view> args,
                              std::optional<SlotId> first_slot) {
  const bool changes_any = spec == nullptr || !AddKeys(*spec, args, first_slot);
  all_ |= changes_any;
  return changes_any;
}

bool WrittenSlots::AddKeys(const CommandSpec& spec, std::span<const std::string_view> args,
                           std::optional<SlotId> first_slot) {
  const bool writes = spec.Has(kWrite) || spec.placement == Placement::kScript;
  if (spec.Has(kPubSub) || (!writes && spec.key_spec_count == 0)) return true;
  if (!slot_rules_ && spec.Has(kFollowsLinks)) return false;
  const auto first = static_cast<size_t>(spec.first_key);
  const bool one_slot = slot_rules_ || spec.first_key == spec.last_key;
  if (one_slot && spec.simple_keys && first > 0 && first < args.size()) {
    slots_.push_back((first_slot ? *first_slot : KeySlot(args[first])).value);
    return true;
  }
  const auto keys = FindKeys(spec, args);
  if (!keys || keys->empty()) return false;
  for (const KeyPosition& key : *keys) slots_.push_back(KeySlot(args[key.word]).value);
  return true;
}

}  // namespace norn::net
