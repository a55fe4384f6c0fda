#pragma once
// The budget of a command whose arguments can make it build much more than it was sent: rows, copies, tables.
//
//   CommandBudget budget(c);
//   if (!budget.Take(bytes)) return c.reply.Error(budget.error());
//
// It allocates nothing while the command is small. What a primary or a log sends is never refused.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/base/request_budget.h"
#include "engine/command/command.h"

namespace norn {

inline constexpr std::string_view kNoRoomInProcess =
    "OOM the command needs more memory than the process's limit leaves";

class CommandBudget final : public RequestBudget {
 public:
  // The first `free_bytes` do not count: a stored value can be read whole, however full the node is.
  explicit CommandBudget(const CommandContext& c, uint64_t free_bytes = 0)
      : c_(c), free_bytes_(free_bytes) {}

  // Takes what is missing to `bytes` in all, for a command that builds one growing thing.
  [[nodiscard]] bool Reach(uint64_t bytes) { return bytes <= used() || Take(bytes - used()); }

 private:
  uint64_t Reserve(uint64_t needed, std::string* error) override;

  const CommandContext& c_;
  const uint64_t free_bytes_;
  std::unique_ptr<RequestBudget> of_node_;
};

// Tells whether the process can afford that the command allocates so many bytes. If not, the command must reply kNoRoomInProcess
// and change nothing. The runner then makes room if it can, and runs the command again. A command of a primary or a log always runs
// in the end.
bool AffordsGrowth(const CommandContext& c, uint64_t bytes);
// For a command that is about to allocate so many bytes in one step. Replies an error and returns true unless AffordsGrowth.
bool RefusesGrowth(CommandContext& c, uint64_t bytes);
// The same for a command that extends the string at `key` to that length.
bool RefusesStringLength(CommandContext& c, const Key& key, uint64_t length_bytes);
// The same for a command whose result is as large as the largest of the keys from arg `first` to before `end`.
bool RefusesCopyOf(CommandContext& c, size_t first, size_t end);

// Call after Db::ResizeString, once the bytes are written. If that has expanded the string and memory is short, compresses it again.
void FinishChangeInPlace(CommandContext& c, const Key& key);
// For a command that reads a string in place, as a bitmap or a HyperLogLog. Expands a compressed string for good if memory allows,
// so that the next such command need not. Returns the entry's ref. `found` may be empty, or of another type.
EntryRef KeepPlain(CommandContext& c, const Key& key, EntryRef found);

}  // namespace norn
