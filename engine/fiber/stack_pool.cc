#include "engine/fiber/stack_pool.h"

#include "engine/fiber/guard_page.h"
#include "engine/fiber/sanitizer.h"

#include <boost/context/stack_traits.hpp>

#include <new>
#include <utility>

namespace norn {
namespace {

// Enough for a burst of connections to come and go without a system call each.
constexpr size_t kFreeStacksMax = 256;

size_t WholePages(size_t bytes) {
  const size_t page = boost::context::stack_traits::page_size();
  return (bytes + page - 1) / page * page;
}

}  // namespace

StackPool::StackPool(size_t stack_bytes, std::unique_ptr<StackSource> source)
    : stack_bytes_(WholePages(stack_bytes)), source_(std::move(source)), allocator_(stack_bytes) {}

StackPool::~StackPool() {
  for (boost::context::stack_context& stack : free_) Free(stack);
}

boost::context::stack_context StackPool::Allocate() {
  boost::context::stack_context stack;
  if (source_ != nullptr) {
    stack.size = stack_bytes_;
    stack.sp = source_->Take(stack_bytes_) + stack_bytes_;
    return stack;
  }
  // Laid out as Boost does, which frees it. Boost's own guard would always cost mappings.
  stack.size = stack_bytes_ + boost::context::stack_traits::page_size();
  char* const guard = MapStackMemory(stack.size);
  if (guard == nullptr) throw std::bad_alloc();
  stack.sp = guard + stack.size;
  if (GuardPage(guard)) return stack;
  allocator_.deallocate(stack);
  throw std::bad_alloc();
}

void StackPool::Free(boost::context::stack_context& stack) {
  if (source_ == nullptr) return allocator_.deallocate(stack);
  source_->Give(static_cast<char*>(stack.sp) - stack.size, stack.size);
}

boost::context::stack_context StackPool::Take() {
  if (free_.empty()) return Allocate();
  boost::context::stack_context stack = free_.back();
  free_.pop_back();
  return stack;
}

void StackPool::Give(boost::context::stack_context stack) {
  SanitizerForgetStack(static_cast<char*>(stack.sp) - stack.size, stack.size);
  if (free_.size() < kFreeStacksMax) {
    free_.push_back(stack);
  } else {
    Free(stack);
  }
}

void StackPool::Shrink() {
  constexpr size_t kKeptStacks = 4;
  for (; free_.size() > kKeptStacks; free_.pop_back()) Free(free_.back());
}

}  // namespace norn
