#pragma once
// Stacks with a guard page below, reused. An overflow hits the guard and ends the process with a
// signal; it never writes into a neighbour.
//
// One pool an executor; not shared between threads. A stack costs address space until it is
// touched: 64 KiB of stack that used 6 KiB holds two resident pages.

#include <boost/context/protected_fixedsize_stack.hpp>
#include <boost/context/stack_context.hpp>

#include <cstddef>
#include <memory>
#include <vector>

namespace norn {

// Where the memory of stacks comes from. A world that knows its kernel may know a cheaper way than
// the one that works everywhere.
class StackSource {
 public:
  virtual ~StackSource() = default;

  // The lowest address of `bytes` to read and write, above a guard. Throws std::bad_alloc.
  virtual char* Take(size_t bytes) = 0;
  // Takes back what Take gave; its content is lost.
  virtual void Give(char* lowest, size_t bytes) = 0;
};

class StackPool {
 public:
  // `stack_bytes` is rounded up to pages; the guard page comes on top. `source` null: each stack
  // is mapped and unmapped by itself.
  explicit StackPool(size_t stack_bytes, std::unique_ptr<StackSource> source = nullptr);
  StackPool(const StackPool&) = delete;
  StackPool& operator=(const StackPool&) = delete;
  ~StackPool();

  // Throws std::bad_alloc.
  boost::context::stack_context Take();
  void Give(boost::context::stack_context stack);
  // Frees all but a few of the unused stacks.
  void Shrink();

 private:
  boost::context::stack_context Allocate();
  void Free(boost::context::stack_context& stack);

  const size_t stack_bytes_;
  const std::unique_ptr<StackSource> source_;
  boost::context::protected_fixedsize_stack allocator_;
  std::vector<boost::context::stack_context> free_;
};

}  // namespace norn
