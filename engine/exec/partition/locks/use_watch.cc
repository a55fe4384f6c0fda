#include "engine/exec/partition/locks/use_watch.h"

#include <utility>

#include "engine/base/check.h"

namespace norn {

void UseWatch::Rearm(PartitionWatcher watcher) {
  const Target& target = targets_[static_cast<size_t>(watcher)];
  CHECK(target.flags != nullptr);
  if ((armed_ & BitOf(watcher)) == 0) target.flags->Clear(target.index);
  armed_ |= BitOf(watcher);
  exempt_ |= BitOf(watcher);
}

void UseWatch::Report() {
  for (const PartitionWatcher watcher :
       {PartitionWatcher::kHousekeeping, PartitionWatcher::kSummary}) {
    const Target& target = targets_[static_cast<size_t>(watcher)];
    if ((armed_ & ~exempt_ & BitOf(watcher)) != 0) target.flags->Set(target.index);
  }
  armed_ = std::exchange(exempt_, 0);
}

}  // namespace norn
