#pragma once
// A large block of bytes that begins as zeros: pages are there with their first use. Its allocation can fail, and it is given back in
// steps, so that no client waits for the kernel to take gigabytes.

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/work_pace.h"

namespace norn {

class ZeroedBlock {
 public:
  // Giving back so much takes about as long as freeing a small allocation.
  static constexpr size_t kStepBytes = 16 * 1024;

  // nullopt: there is no memory for it. Requires size > 0.
  static std::optional<ZeroedBlock> Make(size_t size) {
    Memory memory(static_cast<char*>(std::calloc(size, 1)));
    if (memory == nullptr) return std::nullopt;
    return ZeroedBlock(std::move(memory), size);
  }
  static std::optional<ZeroedBlock> CopyOf(std::string_view bytes, WorkPace pace = {}) {
    Memory memory(static_cast<char*>(std::malloc(bytes.size())));
    if (memory == nullptr) return std::nullopt;
    pace.Copy(bytes, memory.get());
    return ZeroedBlock(std::move(memory), bytes.size());
  }

  ZeroedBlock(ZeroedBlock&&) noexcept = default;
  ZeroedBlock& operator=(ZeroedBlock&&) noexcept = default;
  ZeroedBlock(const ZeroedBlock& other) : size_(other.size_) {
    memory_.reset(static_cast<char*>(std::malloc(size_)));
    CHECK(memory_ != nullptr);
    other.bytes().copy(memory_.get(), size_);
  }
  ZeroedBlock& operator=(const ZeroedBlock&) = delete;
  ~ZeroedBlock() = default;

  char* data() { return memory_.get(); }
  const char* data() const { return memory_.get(); }
  size_t size() const { return size_; }
  std::string_view bytes() const { return {memory_.get(), size_}; }

  // As Object::FreeEffort, and the same for a part of it. Only the destructor may follow.
  size_t steps() const { return 1 + size_ / kStepBytes; }
  void GiveBack(size_t steps) {
    size_ -= std::min(steps * kStepBytes, size_ - 1);
    if (void* moved = std::realloc(memory_.get(), size_)) {
      (void)memory_.release();
      memory_.reset(static_cast<char*>(moved));
    }
  }

 private:
  struct Free {
    void operator()(char* memory) const { std::free(memory); }
  };
  using Memory = std::unique_ptr<char[], Free>;

  ZeroedBlock(Memory memory, size_t size) : memory_(std::move(memory)), size_(size) {}

  Memory memory_;
  size_t size_;
};

// A part of Object::FreeSome: takes what the block costs off `*effort`. True: it is cheap to destroy by now.
inline bool FreeSomeOf(ZeroedBlock& block, size_t* effort) {
  const size_t steps = block.steps();
  if (steps <= *effort) {
    *effort -= steps;
    return true;
  }
  block.GiveBack(*effort);
  *effort = 0;
  return false;
}

}  // namespace norn
