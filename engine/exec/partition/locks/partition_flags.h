#pragma once
// PartitionFlags: a bitmap with one flag per partition, shared by all executors. All flags are set
// initially. No method parks or lets another executor run, so destructors may call them.

#include <bit>
#include <cstdint>
#include <optional>
#include <vector>

#include "engine/env/executor.h"

namespace norn {

class PartitionFlags {
 public:
  PartitionFlags(env::Executor& executor, uint32_t count);

  void Set(uint32_t index) { Change(index, true); }
  void Clear(uint32_t index) { Change(index, false); }

  // Returns the lowest index at or after `from` whose flag is set, or nullopt if there is none.
  std::optional<uint32_t> Next(uint32_t from);

  // Calls visit(index) for each flag that is set, in ascending order.
  template <typename Visit>
  void ForEach(Visit visit) {
    for (uint32_t word = 0; word < words_.size(); ++word) {
      for (uint32_t bits = Load(word); bits != 0; bits &= bits - 1) {
        visit(word * kFlagsPerWord + static_cast<uint32_t>(std::countr_zero(bits)));
      }
    }
  }

 private:
  static constexpr uint32_t kFlagsPerWord = 32;

  uint32_t Load(uint32_t word);
  void Change(uint32_t index, bool set);

  env::Executor& executor_;
  std::vector<env::SharedWord> words_;
};

}  // namespace norn
