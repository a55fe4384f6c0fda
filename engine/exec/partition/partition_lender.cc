#include "engine/exec/partition/partition_lender.h"

#include "engine/base/check.h"

namespace norn {

PartitionLender::~PartitionLender() { Free(returned_.bits); }

LoanPtr PartitionLender::Lend(StringBlock& block, std::string_view bytes) {
  Collect();
  if (block.loans == StringBlock::kLoansMax) return nullptr;
  ++block.loans;
  auto* loan = new StringLoan();
  loan->bytes = bytes;
  loan->lender = this;
  loan->block = &block;
  return LoanPtr(loan);
}

void PartitionLender::TakeBack(Loan* loan) {
  uint64_t found = kNone;
  for (;;) {
    loan->next = found == kNone ? nullptr : reinterpret_cast<Loan*>(found);
    const uint64_t before =
        executor_.CompareAndSwap(&returned_, found, reinterpret_cast<uint64_t>(loan));
    if (before == found) return;
    found = before;
  }
}

void PartitionLender::Settle() {
  // If the lock is held, the next Lend or the partition's housekeeping frees the returned loans.
  if (!lock_.TryTake(executor_)) return;
  Collect();
  lock_.Release(executor_);
}

void PartitionLender::Collect() {
  uint64_t found = kNone;
  for (;;) {
    const uint64_t before = executor_.CompareAndSwap(&returned_, found, kNone);
    if (before == found) break;
    found = before;
  }
  Free(found);
}

void PartitionLender::Free(uint64_t list) {
  if (list == kNone) return;
  for (Loan* loan = reinterpret_cast<Loan*>(list); loan != nullptr;) {
    auto* const over = static_cast<StringLoan*>(loan);
    loan = loan->next;
    StringBlock::TakeBack(over->block);
    delete over;
  }
}

}  // namespace norn
