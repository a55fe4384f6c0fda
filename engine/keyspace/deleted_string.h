#pragma once
// A long string that no key has any more, as an object for the reclaimer. The allocator hands large blocks back to the kernel at once,
// which takes 0.1 ms for each megabyte; so the block is shortened in steps.

#include <cstddef>
#include <cstdlib>
#include <memory>

#include "engine/base/check.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/object.h"

namespace norn {

class DeletedString final : public Object {
 public:
  // Giving back so much is one unit of effort.
  static constexpr size_t kStepBytes = 4096;

  // Whether `entry` has a block of more than `bytes` that no reply or snapshot reads.
  static bool IsWorthIt(const Entry& entry, size_t bytes) {
    if (entry.encoding() != Encoding::kOutside) return false;
    const StringBlock* block = entry.value().block();
    return block->UsedBytes() > bytes && !block->IsLent();
  }

  // Takes `block`, which is not lent.
  explicit DeletedString(StringBlock* block) : memory_(block), bytes_(block->UsedBytes()) {
    CHECK(!block->IsLent());
  }
  ~DeletedString() override { std::free(memory_); }
  DeletedString(const DeletedString&) = delete;
  DeletedString& operator=(const DeletedString&) = delete;

  size_t UsedBytes() const override { return bytes_; }
  std::unique_ptr<Object> Copy() const override {
    CHECK_MSG(false, "no key has this value");
    return nullptr;
  }
  size_t FreeEffort() const override { return 1 + bytes_ / kStepBytes; }
  bool FreeSome(size_t effort) override {
    if (effort >= bytes_ / kStepBytes) return true;
    bytes_ -= effort * kStepBytes;
    if (void* shorter = std::realloc(memory_, bytes_)) memory_ = shorter;
    return false;
  }

 private:
  void* memory_;
  size_t bytes_;
};

}  // namespace norn
