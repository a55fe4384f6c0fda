#pragma once
// Permits: the one way in which work asks for memory. A permit covers memory that is not allocated
// yet, so no measurement of the process shows it. A permit is granted if the process and all open
// permits stay below a ceiling (MissingRoom of memory_budget.h).
//
//   Q1  A permit evicts nothing and changes nothing. After a refusal, its holder may make room for
//       data (growth.h) and ask again.
//   Q2  Work of at most kSmallRequestBytes accesses no shared word, and is never refused.
//
// Both classes must be used and destroyed on the executor of `state`. They need no partition lock,
// and never park.

#include <cstdint>
#include <string>

#include "engine/base/request_budget.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

class MemoryPermit {
 public:
  explicit MemoryPermit(ExecutorState& state) : state_(state) {}
  ~MemoryPermit() { Release(); }
  MemoryPermit(const MemoryPermit&) = delete;
  MemoryPermit& operator=(const MemoryPermit&) = delete;

  uint64_t bytes() const { return bytes_; }
  // Replaces the permit by one for `bytes`. Returns false, and changes nothing, if they do not fit.
  [[nodiscard]] bool Restate(uint64_t bytes, Ceiling ceiling);
  // Replaces the permit without a check. Returns the sum of all open permits.
  uint64_t Force(uint64_t bytes);
  void Release() {
    if (bytes_ != 0) Force(0);
  }
  // Releases the permit once executor 0 has copied the effects that were sent to the journal.
  void ReleaseAfterJournal() {
    if (__builtin_expect(bytes_ != 0, 0)) PostRelease();
  }

 private:
  void PostRelease();

  ExecutorState& state_;
  uint64_t bytes_ = 0;
};

// Returns the memory limit of one request. There is no limit if maxmemory_request is unset, as in
// Options that were not built from the option table.
inline uint64_t RequestBytesMax(const config::Options& options) {
  return options.maxmemory_request > 0 ? static_cast<uint64_t>(options.maxmemory_request)
                                       : INT64_MAX;
}

// The permit of work that builds something step by step, through RequestBudget::Take.
class RequestMemory : public RequestBudget {
 public:
  struct Terms {
    bool is_capped = true;  // maxmemory-request applies
    // True if the holder takes each allocation just before it makes it. The permit then covers only
    // the last step. Otherwise it covers all that was taken, so that a container can double.
    bool is_exact = false;
    bool has_written = false;    // a refusal would stop a script or transaction half way
    bool has_turn = false;       // the holder has the MemoryTurn (admission.h)
    uint64_t covered_bytes = 0;  // by the permit of the holder's request
  };

  explicit RequestMemory(ExecutorState& state) : state_(state), permit_(state) {}
  ~RequestMemory() override { End(); }

  Terms& terms() { return terms_; }
  // Returns true if the memory was refused only because other work or buffers held it.
  bool was_contended() const { return was_contended_; }
  // Lowers the permit of an exact holder, which has allocated all that it has taken.
  void NoteAllocated() {
    if (permit_.bytes() != 0) permit_.Force(SaturatingSub(reserved_bytes_, used()));
  }
  // Gives everything back, and forgets any refusal.
  void End();

 protected:
  uint64_t Reserve(uint64_t needed, std::string* error) override;
  uint64_t reserved_bytes() const { return reserved_bytes_; }

  ExecutorState& state_;

 private:
  bool GrowTo(uint64_t bytes);

  MemoryPermit permit_;
  Terms terms_;
  uint64_t reserved_bytes_ = 0;  // this object's part of MemoryAccount::requests
  bool was_contended_ = false;
};

}  // namespace norn
