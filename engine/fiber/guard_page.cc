#include "engine/fiber/guard_page.h"

#include <sys/mman.h>

#include <boost/context/stack_traits.hpp>

namespace norn {
namespace {

constexpr int kGuardInstall = 102;  // MADV_GUARD_INSTALL, which Debian 12's headers do not know
constexpr int kNoSuchAdvice = -1;

size_t GuardBytes() { return boost::context::stack_traits::page_size(); }

}  // namespace

char* MapStackMemory(size_t bytes) {
  void* const memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
  return memory == MAP_FAILED ? nullptr : static_cast<char*>(memory);
}

bool HasFreeGuards() {
  static const bool has = [] {
    char* const page = MapStackMemory(GuardBytes());
    if (page == nullptr) return false;
    // qemu-user reports success for any advice, and ignores it.
    const bool installed = madvise(page, GuardBytes(), kNoSuchAdvice) != 0 &&
                           madvise(page, GuardBytes(), kGuardInstall) == 0;
    munmap(page, GuardBytes());
    return installed;
  }();
  return has;
}

bool GuardPage(char* page) {
  return HasFreeGuards() ? madvise(page, GuardBytes(), kGuardInstall) == 0
                         : mprotect(page, GuardBytes(), PROT_NONE) == 0;
}

}  // namespace norn
