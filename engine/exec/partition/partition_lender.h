#pragma once
// PartitionLender: lends a partition's long strings to replies (engine/base/lent_bytes.h), and takes
// them back.
//
// The partition's lock guards each string's count of loans. But a reply can end on any executor,
// even in the destructor of a connection. So a returned loan is first pushed onto a lock-free list,
// and a holder of the lock later empties that list.

#include <cstdint>

#include "engine/env/executor.h"
#include "engine/exec/partition/locks/partition_lock.h"
#include "engine/keyspace/string_lender.h"

namespace norn {

class PartitionLender final : public StringLender, private Lender {
 public:
  PartitionLender(env::Executor& executor, PartitionLock& lock) : executor_(executor), lock_(lock) {
    returned_.bits = kNone;
  }
  PartitionLender(const PartitionLender&) = delete;
  PartitionLender& operator=(const PartitionLender&) = delete;
  // Requires that all loans have been returned.
  ~PartitionLender();

  LoanPtr Lend(StringBlock& block, std::string_view bytes) override;
  // Frees the loans that have been returned. Requires the partition's lock.
  void Collect();

 private:
  struct StringLoan : Loan {
    StringBlock* block;
  };

  void TakeBack(Loan* loan) override;
  void Settle() override;
  static void Free(uint64_t list);

  // The value of returned_ for an empty list. It is not 0, because a CompareAndSwap that expects 0
  // may let other executors run, which a destructor must not do.
  static constexpr uint64_t kNone = 1;

  env::Executor& executor_;
  PartitionLock& lock_;
  alignas(64) env::SharedWord returned_;  // the head of the list: the most recently returned loan
};

}  // namespace norn
