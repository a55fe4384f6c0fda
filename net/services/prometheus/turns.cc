#include "net/services/prometheus/turns.h"

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"

namespace norn::net {

void Turn::Take() {
  TakeUnless([] { return false; });
}

bool Turn::TakeUnless(absl::FunctionRef<bool()> gives_up) {
  CHECK(!held_);
  env::Executor& executor = call_.state().env.executor();
  const auto place = turns_.queue_.insert(turns_.queue_.end(), executor.Self());
  const absl::Cleanup leave_queue = [&] {
    turns_.queue_.erase(place);
    WakeNext();
  };
  while (!gives_up()) {
    call_.Check();
    if (place == turns_.queue_.begin() && turns_.taken_ < turns_.places_) {
      ++turns_.taken_;
      held_ = true;
      taken_at_ = call_.Now();
      break;
    }
    executor.Park(call_.NextCheck());
  }
  return held_;
}

void Turn::Release() {
  if (!held_) return;
  held_ = false;
  --turns_.taken_;
  WakeNext();
}

void Turn::WakeNext() {
  if (turns_.queue_.empty() || turns_.taken_ == turns_.places_) return;
  call_.state().env.executor().Wake(turns_.queue_.front());
}

}  // namespace norn::net
