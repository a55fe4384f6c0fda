#include "engine/fiber/stack_pool.h"

#include <gtest/gtest.h>

#include <vector>

#include "engine/base/sanitizer.h"
#include "engine/fiber/guard_page.h"

namespace norn {
namespace {

constexpr size_t kPooledStackBytes = 64 * 1024;  // whole pages, also on arm64

TEST(StackPoolDeathTest, AnOverflowHitsTheGuard) {
  StackPool pool(kPooledStackBytes);
  const boost::context::stack_context stack = pool.Take();
  volatile char* const lowest = static_cast<char*>(stack.sp) - kPooledStackBytes;
  lowest[0] = 1;
  EXPECT_DEATH(lowest[-1] = 1, "");
  pool.Give(stack);
}

// At two mappings a stack, a process has room for 32,765.
TEST(StackPool, IsNotBoundByMappingsWhereGuardsAreFree) {
#ifdef NORN_TSAN
  const size_t count = 1000;  // the sanitizer maps memory of its own for each
#else
  const size_t count = HasFreeGuards() ? 40'000 : 1000;
#endif
  StackPool pool(kPooledStackBytes);
  std::vector<boost::context::stack_context> stacks;
  EXPECT_NO_THROW({
    while (stacks.size() < count) stacks.push_back(pool.Take());
  });
  for (const boost::context::stack_context& stack : stacks) pool.Give(stack);
}

}  // namespace
}  // namespace norn
