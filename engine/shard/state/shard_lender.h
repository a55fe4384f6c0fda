#pragma once
// What a shard lends to replies (engine/base/lent_bytes.h), and how it gets it back: its blocks are counted under its token, but
// replies end anywhere, also where a connection is destroyed. So what is given back comes first into a list, to which all executors
// add without the token; who has that takes the list.

#include <cstdint>

#include "engine/env/executor.h"
#include "engine/keyspace/string_lender.h"
#include "engine/shard/locks/token.h"

namespace norn {

class ShardLender final : public StringLender, private Lender {
 public:
  ShardLender(env::Executor& executor, Token& token) : executor_(executor), token_(token) {
    returned_.bits = kNone;
  }
  ShardLender(const ShardLender&) = delete;
  ShardLender& operator=(const ShardLender&) = delete;
  // All loans have been given back.
  ~ShardLender();

  LoanPtr Lend(StringBlock& block, std::string_view bytes) override;
  // Frees what was given back. Requires the token.
  void Collect();

 private:
  struct StringLoan : Loan {
    StringBlock* block;
  };

  void TakeBack(Loan* loan) override;
  void Settle() override;
  static void Free(uint64_t list);

  static constexpr uint64_t kNone = 1;  // not 0: see CompareAndSwap

  env::Executor& executor_;
  Token& token_;
  alignas(64) env::SharedWord returned_;  // the newest loan of the list
};

}  // namespace norn
