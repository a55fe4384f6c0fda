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
    AddCommand({&batch_.words[command.first_word], command.word_count});
  }
}

void WrittenSlots::AddCommand(std::span<const std::string_view> args) {
  const CommandSpec* spec = names_.Find(args[0]);
  if (spec == nullptr) {
    spec = ResolveCommand(args).spec;
    all_ |= spec == nullptr;
    if (spec == nullptr) return;
    if (spec->parent == nullptr && spec->subcommands.empty()) names_.Remember(args[0], spec);
  }
  const bool writes = spec->Has(kWrite) || spec->placement == Placement::kScript;
  if (spec->Has(kPubSub) || (!writes && spec->key_spec_count == 0)) return;
  const auto first = static_cast<size_t>(spec->first_key);
  all_ |= !slot_rules_ && spec->Has(kFollowsLinks);
  const bool one_slot = slot_rules_ || spec->first_key == spec->last_key;
  if (one_slot && spec->simple_keys && first > 0 && first < args.size()) {
    return slots_.push_back(KeySlot(args[first]).value);
  }
  const auto keys = FindKeys(*spec, args);
  all_ |= !keys || keys->empty();
  if (!keys) return;
  for (const KeyPosition& key : *keys) slots_.push_back(KeySlot(args[key.word]).value);
}

}  // namespace norn::net
