#pragma once
// A request's budget (engine/base/request_budget.h), drawn on the node's account: it counts against maxmemory-request and maxmemory.
//
// A cache is always full, and reads have to work there. So all requests together may go beyond maxmemory by RequestAllowance().
// A request draws on that allowance first, and then on the room that the data leaves.
//
//   Q1  No request takes the node's sum above maxmemory, so a read alone evicts nothing.
//   Q2  A request of at most kSmallRequestBytes touches no shared word, and is never refused.

#include <cstdint>
#include <string>

#include "engine/base/request_budget.h"
#include "engine/shard/state/executor_state.h"
#include "engine/shard/state/memory_account.h"

namespace norn {

uint64_t RequestAllowance(uint64_t maxmemory);

// Options that did not come from the table have no limit.
inline uint64_t RequestBytesMax(const config::Options& options) {
  return options.maxmemory_request > 0 ? static_cast<uint64_t>(options.maxmemory_request)
                                       : INT64_MAX;
}

// Lives and ends on the executor of `state`. Needs no token.
class RequestMemory final : public RequestBudget {
 public:
  explicit RequestMemory(ExecutorState& state) : state_(state) {}
  ~RequestMemory() override;

  // For a request that must not fail half way because of others: from now on it overdraws the allowance where there is no room, and is
  // refused only above maxmemory-request, if it alone needs more than maxmemory and the allowance, or beyond the memory budget.
  void Insist() { insists_ = true; }
  // Tells whether it was refused what it would have got if no other request were running.
  bool was_contended() const { return was_contended_; }

 private:
  uint64_t Reserve(uint64_t needed, std::string* error) override;
  // Returns false, with nothing changed, if the node has no room for so many bytes in all.
  bool GrowTo(uint64_t bytes);

  ExecutorState& state_;
  uint64_t reserved_bytes_ = 0;
  uint64_t allowance_bytes_ = 0;  // of those
  MemoryShare share_;             // the others, under a maxmemory
  bool insists_ = false;
  bool was_refused_ = false;
  bool was_contended_ = false;
};

}  // namespace norn
