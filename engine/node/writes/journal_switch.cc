#include "engine/node/writes/journal_switch.h"

#include <algorithm>
#include <functional>

#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/gather.h"

namespace norn {

// It switches under every token, so no command is recorded in part.
void JournalSwitch::Set(Reader reader, bool on) {
  readers_[static_cast<size_t>(reader)] = on;
  const auto any = [this] { return std::ranges::any_of(readers_, std::identity()); };
  if (any() == (states_[0]->effect_sink != nullptr)) return;
  LockSet tokens(executor_, states_[0]->partitions);
  tokens.Collect(EveryPartition(states_[0]->shard_count));
  const bool wanted = any();  // other readers may have come or gone meanwhile
  if (wanted == (states_[0]->effect_sink != nullptr)) return;
  EffectSink* const sink = wanted ? journal_.sink() : nullptr;
  OnEveryExecutor(executor_, executor_.Count(),
                  [&](uint32_t i) { states_[i]->effect_sink = sink; });
  for (uint32_t i = 0; i < states_[0]->shard_count; ++i) {
    states_[0]->keyspaces[i]->set_records_deletions(wanted);
  }
}

}  // namespace norn
