#include "engine/exec/memory/request_memory.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"

namespace norn {

bool MemoryPermit::Restate(uint64_t bytes, Ceiling ceiling) {
  const BudgetView& view = state_.budget;
  // B4 of memory_budget.h. Work that asks again has allocated meanwhile, and may go on for ever.
  if (!view.on() || (bytes_ == 0 && bytes <= view.step_bytes && bytes < view.free_bytes)) {
    Force(bytes);
    return true;
  }
  const uint64_t before = bytes_;
  const uint64_t more = SaturatingSub(bytes, before);
  const uint64_t open_bytes = state_.memory->permits().Load(state_.env.executor());
  if (MissingRoom(state_, more, ceiling) != 0) return false;
  // Another executor may have been granted the same room meanwhile.
  if (Force(bytes) <= open_bytes + more || MissingRoom(state_, 0, ceiling) == 0) return true;
  Force(before);
  return false;
}

uint64_t MemoryPermit::Force(uint64_t bytes) {
  const auto change = static_cast<int64_t>(bytes - std::exchange(bytes_, bytes));
  const uint64_t sum = state_.memory->permits().Add(state_.env.executor(), change);
  if (change > 0) NoteAskedMemory(state_);
  return sum;
}

void MemoryPermit::PostRelease() {
  env::Executor& executor = state_.env.executor();
  if (executor.Count() == 1 || state_.effect_sink == nullptr) return Release();
  const auto bytes = static_cast<int64_t>(std::exchange(bytes_, 0));
  // This post queues behind the effects.
  PostCall(executor, 0,
           [&executor, &sum = state_.memory->permits(), bytes] { sum.Add(executor, -bytes); });
}

void RequestMemory::End() {
  Reset();
  was_contended_ = false;
  if (reserved_bytes_ == 0) return;  // Q2
  const auto bytes = static_cast<int64_t>(std::exchange(reserved_bytes_, 0));
  state_.memory->requests().Add(state_.env.executor(), -bytes);
  permit_.Release();
}

uint64_t RequestMemory::Reserve(uint64_t needed, std::string* error) {
  const uint64_t small_bytes = kSmallRequestBytes.value();
  if (needed <= small_bytes + terms_.covered_bytes)
    return small_bytes + terms_.covered_bytes;  // Q2
  constexpr uint64_t kAddressableBytes = uint64_t{1} << 56;
  const uint64_t bytes_max =
      terms_.is_capped ? RequestBytesMax(state_.options()) : kAddressableBytes;
  if (needed <= bytes_max) {
    const uint64_t ample = std::min(needed + std::max(needed / 8, small_bytes), bytes_max);
    if (GrowTo(ample) || GrowTo(needed)) return reserved_bytes_;
  }
  if (error->empty()) ++state_.stats.requests_rejected_memory;
  if (needed > bytes_max && terms_.is_capped) {
    *error = fmt::format("OOM the request needs more than {} bytes of memory ('maxmemory-request')",
                         bytes_max);
    return 0;
  }
  *error = kNoRoomInProcess;
  was_contended_ = state_.budget.tight && FitsAtRest(state_, needed);
  if (was_contended_) ++state_.budget.contended_requests;
  return 0;
}

bool RequestMemory::GrowTo(uint64_t bytes) {
  CHECK(bytes > reserved_bytes_);
  const uint64_t open_bytes = bytes - (terms_.is_exact ? used() : terms_.covered_bytes);
  // A full node may stay above high_bytes for long, and must still serve modest requests.
  const bool is_modest = bytes <= state_.budget.budget_bytes / 16;
  const bool may_use_all = is_modest || terms_.has_written || terms_.has_turn;
  if (!permit_.Restate(open_bytes, may_use_all ? Ceiling::kMax : Ceiling::kHigh)) {
    if (!terms_.has_written || !is_modest || state_.budget.exhausted) return false;
    permit_.Force(open_bytes);
  }
  const auto more = static_cast<int64_t>(bytes - std::exchange(reserved_bytes_, bytes));
  uint64_t& peak_bytes = state_.stats.request_peak_bytes;
  peak_bytes = std::max(peak_bytes, state_.memory->requests().Add(state_.env.executor(), more));
  return true;
}

}  // namespace norn
