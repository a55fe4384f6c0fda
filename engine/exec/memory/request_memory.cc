#include "engine/exec/memory/request_memory.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/memory/memory_budget.h"

namespace norn {

uint64_t RequestAllowance(uint64_t maxmemory) {
  constexpr uint64_t kAllowanceBytesMin = uint64_t{16} << 20;
  return std::max(maxmemory / 8, kAllowanceBytesMin);
}

RequestMemory::~RequestMemory() {
  if (reserved_bytes_ == 0) return;  // Q2
  env::Executor& executor = state_.env.executor();
  MemoryAccount& account = *state_.memory;
  account.requests().Add(executor, -static_cast<int64_t>(reserved_bytes_));
  if (allowance_bytes_ != 0) {
    account.allowance_used().Add(executor, -static_cast<int64_t>(allowance_bytes_));
  }
  if (share_.counted != 0) account.Count(executor, share_, 0);
}

uint64_t RequestMemory::Reserve(uint64_t needed, std::string* error) {
  const uint64_t small_bytes = kSmallRequestBytes.value();
  if (needed <= small_bytes) return small_bytes;  // Q2
  const uint64_t bytes_max = RequestBytesMax(state_.options());
  if (needed <= bytes_max) {
    const uint64_t ample = std::min(needed + std::max(needed / 8, small_bytes), bytes_max);
    if (GrowTo(ample) || GrowTo(needed)) return reserved_bytes_;
    *error = "OOM the request needs more memory than 'maxmemory' leaves";
    const BudgetView& budget = state_.budget;
    was_contended_ = budget.tight &&
                     needed <= std::max(budget.allowance_bytes, budget.budget_bytes / 2) &&
                     state_.memory->requests().Load(state_.env.executor()) > reserved_bytes_;
    if (was_contended_) ++state_.budget.contended_requests;
  } else {
    *error = fmt::format("OOM the request needs more than {} bytes of memory ('maxmemory-request')",
                         bytes_max);
  }
  if (!std::exchange(was_refused_, true)) ++state_.stats.requests_rejected_memory;
  return 0;
}

bool RequestMemory::GrowTo(uint64_t bytes) {
  CHECK(bytes > reserved_bytes_);
  CHECK(bytes > kSmallRequestBytes.value());  // Q2
  env::Executor& executor = state_.env.executor();
  MemoryAccount& account = *state_.memory;
  const uint64_t more = bytes - reserved_bytes_;
  if (const uint64_t maxmemory =
          std::min(config::DataCapacity(state_.options()), state_.budget.data_bytes_max);
      maxmemory != 0) {
    const uint64_t budget = config::BufferBudget(state_.options());
    const uint64_t allowance =
        std::min(RequestAllowance(maxmemory), budget == 0 ? UINT64_MAX : budget / 2);
    const uint64_t drawn = account.allowance_used().Add(executor, static_cast<int64_t>(more));
    uint64_t excess = std::min(more, drawn - std::min(drawn, allowance));
    // Leave 2% of maxmemory free. Partitions reserve memory in advance, and would otherwise find
    // the node full.
    const uint64_t sum_max = maxmemory - maxmemory / 50;
    // Check before adding to the total: a write on another executor would act on a total that is
    // too high even briefly.
    if (excess != 0 && account.Count(executor, share_, share_.counted) + excess > sum_max) {  // Q1
      const bool exceeds_limit =
          budget != 0 && account.NodeBytes(executor) + drawn > maxmemory + budget;
      const bool may_insist = insists_ && !exceeds_limit && bytes <= std::max(maxmemory, allowance);
      const config::ProcessThresholds thresholds = config::ThresholdsOf(state_.options());
      // A request is also admitted if only other requests are in its way and the process has room.
      const bool fits_process = state_.budget.tight && bytes <= allowance &&
                                (insists_ || drawn <= 2 * allowance) &&
                                MeasureProcess(state_) + more <=
                                    (insists_ ? thresholds.max_bytes : thresholds.high_bytes);
      if (!may_insist && !fits_process) {
        account.allowance_used().Add(executor, -static_cast<int64_t>(more));
        return false;
      }
      excess = 0;
    }
    if (excess != 0) {
      account.Count(executor, share_, share_.counted + excess);
      account.allowance_used().Add(executor, -static_cast<int64_t>(excess));
    }
    allowance_bytes_ += more - excess;
  }
  reserved_bytes_ = bytes;
  CHECK(allowance_bytes_ + share_.counted <= reserved_bytes_);  // Q1
  uint64_t& peak_bytes = state_.stats.request_peak_bytes;
  peak_bytes = std::max(peak_bytes, account.requests().Add(executor, static_cast<int64_t>(more)));
  return true;
}

}  // namespace norn
