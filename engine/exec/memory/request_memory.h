#pragma once
// RequestMemory: charges the memory that one request allocates (engine/base/request_budget.h) to
// the node's MemoryAccount. The memory counts against maxmemory-request and maxmemory.
//
// A cache is always full, and reads must still work there. So all requests together may exceed
// maxmemory by RequestAllowance(). A request uses that allowance first, and then the part of
// maxmemory that the data leaves free.
//
//   Q1  No request raises the node's total above maxmemory, so a read alone causes no eviction.
//   Q2  A request of at most kSmallRequestBytes accesses no shared word, and is never refused.

#include <cstdint>
#include <string>

#include "engine/base/request_budget.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/memory_account.h"

namespace norn {

// Returns the bytes by which all requests together may exceed `maxmemory`.
uint64_t RequestAllowance(uint64_t maxmemory);

// Returns the memory limit of one request. There is no limit if maxmemory_request is unset, as in
// Options that were not built from the option table.
inline uint64_t RequestBytesMax(const config::Options& options) {
  return options.maxmemory_request > 0 ? static_cast<uint64_t>(options.maxmemory_request)
                                       : INT64_MAX;
}

// Must be used and destroyed on the executor of `state`. Needs no partition lock.
class RequestMemory final : public RequestBudget {
 public:
  explicit RequestMemory(ExecutorState& state) : state_(state) {}
  ~RequestMemory() override;

  // Marks a request that must not fail halfway because of other requests. From now on, the request
  // overdraws the allowance if there is no room. It is refused only if it exceeds
  // maxmemory-request, if it alone needs more than both maxmemory and the allowance, or if the
  // memory budget is exceeded.
  void Insist() { insists_ = true; }
  // Returns true if the request was refused memory only because other requests were running.
  bool was_contended() const { return was_contended_; }

 private:
  uint64_t Reserve(uint64_t needed, std::string* error) override;
  // Raises the reservation to a total of `bytes`. Returns false and changes nothing if the node has
  // no room.
  bool GrowTo(uint64_t bytes);

  ExecutorState& state_;
  uint64_t reserved_bytes_ = 0;
  uint64_t allowance_bytes_ = 0;  // the part of reserved_bytes_ that comes from the allowance
  MemoryShare share_;             // the rest of reserved_bytes_, if maxmemory is set
  bool insists_ = false;
  bool was_refused_ = false;
  bool was_contended_ = false;
};

}  // namespace norn
