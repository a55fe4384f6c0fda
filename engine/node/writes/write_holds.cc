#include "engine/node/writes/write_holds.h"

#include "engine/fiber/gather.h"

namespace norn {

void WriteHolds::Hold(WriteHold hold, bool on) {
  const auto bit = static_cast<uint8_t>(hold);
  OnEveryExecutor(executor_, executor_.Count(), [&](uint32_t i) {
    ExecutorState& state = *states_[i];
    state.write_holds =
        static_cast<uint8_t>(on ? state.write_holds | bit : state.write_holds & ~bit);
    state.waits.WakeAll("pause");
  });
  if (on) held_mark_ = barrier_.Mark();
}

bool WriteHolds::AwaitWrites(Instant deadline) {
  if (!barrier_.Await(held_mark_, deadline)) return false;
  journal_.Settle();
  return true;
}

void WriteHolds::StopEvents(bool on) {
  OnEveryExecutor(executor_, executor_.Count(), [&](uint32_t i) {
    states_[i]->events_stopped = on;
    if (!on) states_[i]->waits.WakeAll("pause");
  });
}

}  // namespace norn
