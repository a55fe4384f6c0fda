#pragma once
// Finds the hash slots that commands of the replication stream change.
//
// Belongs to one executor. Never parks.

#include "engine/base/key_slot.h"
#include "engine/exec/partition/name_cache.h"
#include "net/wire/resp_parser.h"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace norn::net {

class WrittenSlots {
 public:
  // `slot_rules`: all keys of a command are in one slot.
  explicit WrittenSlots(bool slot_rules) : slot_rules_(slot_rules) {}

  void Clear();
  // Returns true if the command may have changed any slot. `spec` is null for an unknown command.
  // `first_slot` is the slot of the first key, if the caller knows it.
  bool AddCommand(const CommandSpec* spec, std::span<const std::string_view> args,
                  std::optional<SlotId> first_slot = std::nullopt);
  // Adds whole commands in RESP.
  void AddEffects(std::string_view resp);

  // A command may have changed any slot.
  bool all() const { return all_; }
  std::span<const uint16_t> slots() const { return slots_; }
  bool empty() const { return !all_ && slots_.empty(); }

 private:
  const CommandSpec* SpecOf(std::span<const std::string_view> args);
  // Returns false if the command's keys do not tell all slots that it may have changed.
  bool AddKeys(const CommandSpec& spec, std::span<const std::string_view> args,
               std::optional<SlotId> first_slot);

  const bool slot_rules_;
  std::vector<uint16_t> slots_;
  bool all_ = false;
  NameCache names_;
  CommandBatch batch_;
};

}  // namespace norn::net
