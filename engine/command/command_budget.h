#pragma once
// How a handler asks for memory that its arguments do not account for: copies, tables, a result.
// It asks before it allocates or changes anything:
//
//   if (!c.memory.Take(bytes)) return c.reply.Error(c.memory.error());
//
// Nothing is evicted for such memory, except through TakeForData. What a primary or a log sends is
// never refused for good.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "engine/base/request_budget.h"
#include "engine/command/command.h"

namespace norn {

// Returns the memory for parsing a request of `bytes`: a JSON write holds three more copies of its texts. The request's permit
// includes them, so that a cache does not evict for a request whose handler is then refused.
inline uint64_t CostOfParsing(const CommandSpec& spec, uint64_t bytes) {
  return spec.Has(kDenyOom) && spec.group == "json" ? 3 * bytes : 0;
}

// A budget to which maxmemory-request applies too, for a command whose arguments can make it build
// any amount: a query, a repeated draw. It allocates nothing while the command is small.
class CommandBudget final : public RequestBudget {
 public:
  // The first `free_bytes` do not count: a stored value can be read whole, however full the node is.
  explicit CommandBudget(const CommandContext& c, uint64_t free_bytes = 0)
      : c_(c), free_bytes_(free_bytes) {}

 private:
  uint64_t Reserve(uint64_t needed, std::string* error) override;

  const CommandContext& c_;
  const uint64_t free_bytes_;
  std::unique_ptr<RequestBudget> of_node_;
};

// Asks c.memory for a total of `bytes` that the command will store, and of `temporary_bytes` beside
// them. After a refusal the command must reply c.memory.error(). If it has changed nothing, a cache
// then evicts for the data and runs the command again.
bool AskForData(CommandContext& c, uint64_t bytes, uint64_t temporary_bytes = 0);
// As AskForData, but also replies the error.
bool TakeForData(CommandContext& c, uint64_t bytes, uint64_t temporary_bytes = 0);
// AskForData for a command that keeps the items that it has added before a refusal. Such a command
// cannot run again, so that of a primary is not refused.
inline bool AskForItems(CommandContext& c, uint64_t bytes) {
  return c.session.from_primary || AskForData(c, bytes);
}
// TakeForData for a command that extends the string at `key`: to at least `length_bytes`, or by
// `appended_bytes`.
bool TakeForString(CommandContext& c, const Key& key, uint64_t length_bytes,
                   uint64_t appended_bytes = 0);

// Takes the memory for one more element of `bytes` that is copied into a vector, and from there into
// the reply. After one refusal, every call refuses.
inline bool TakeForCopy(CommandContext& c, size_t bytes) {
  constexpr size_t kElementBytes = 80;
  return !c.memory.refused() && c.memory.Take(kElementBytes + bytes);
}

// Returns the memory that effects of `bytes` in `args` arguments take on their way to the AOF, and
// at a replica.
inline uint64_t BytesOfEffects(const CommandContext& c, uint64_t bytes, uint64_t args) {
  return c.effect.wanted() ? kCopiesOfEffects * bytes + kQueuedArgBytes * args : 0;
}

// Call after Db::ResizeString, once the bytes are written. If that has expanded the string and memory is short, compresses it again.
void FinishChangeInPlace(CommandContext& c, const Key& key);
// For a command that reads a string in place, as a bitmap or a HyperLogLog. Expands a compressed string for good if memory allows,
// so that the next such command need not. Returns the entry's ref. `found` may be empty, or of another type.
EntryRef KeepPlain(CommandContext& c, const Key& key, EntryRef found);

}  // namespace norn
