#pragma once
// A request's budget (engine/base/request_budget.h), drawn on the node's account: it counts against maxmemory-request and maxmemory.
//
// A cache is always full, and reads have to work there. So all requests together may go beyond maxmemory by RequestAllowance().

#include <cstdint>
#include <string>

#include "engine/base/request_budget.h"
#include "engine/shard/executor_state.h"
#include "engine/shard/memory_account.h"

namespace norn {

uint64_t RequestAllowance(uint64_t maxmemory);

// Lives and ends on the executor of `state`. Needs no token.
class RequestMemory final : public RequestBudget {
 public:
  explicit RequestMemory(ExecutorState& state) : state_(state) {}
  ~RequestMemory() override;

 private:
  uint64_t Reserve(uint64_t needed, std::string* error) override;

  ExecutorState& state_;
  MemoryShare share_;
};

}  // namespace norn
