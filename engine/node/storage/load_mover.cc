#include "engine/node/storage/load_mover.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "engine/base/check.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/memory/tier_worker.h"
#include "engine/fiber/gather.h"
#include "engine/tier/capacity.h"

namespace norn {
namespace {

constexpr int kLoadFailuresMax = 3;
// A snapshot of the node's old data may keep the pages that the load needs.
constexpr Duration kLoadPageWaitMax = Duration::Seconds(5);
constexpr Duration kLoadPagePoll = Duration::Millis(5);

class LoadedDataset final : public MoverDataset {
 public:
  LoadedDataset(std::span<Keyspace* const> keyspaces, env::Executor& executor)
      : MoverDataset(keyspaces), executor_(executor) {}

  void GiveWay() override { executor_.Yield(); }

 private:
  env::Executor& executor_;
};

struct LoadedSums {
  uint64_t used_bytes = 0;
  ColdSums cold;
};

LoadedSums SumsOfLoad(std::span<Keyspace* const> keyspaces) {
  LoadedSums sums;
  for (const Keyspace* const keyspace : keyspaces) {
    sums.used_bytes += keyspace->UsedBytes();
    sums.cold += keyspace->Cold();
  }
  return sums;
}

std::string AsOptionSize(uint64_t bytes) { return fmt::format("{}mb", (bytes >> 20) + 1); }

}  // namespace

LoadMover::LoadMover(ExecutorState& node, std::span<Keyspace* const> keyspaces)
    : node_(node), keyspaces_(keyspaces) {
  CHECK(node.tier != nullptr);
}

// A pass over all keys is worth its time only if it finds many values.
bool LoadMover::ChooseGain(uint64_t bytes_max) {
  const LoadedSums sums = SumsOfLoad(keyspaces_);
  if (sums.used_bytes <= bytes_max) return false;
  for (const MoveGain gain : {MoveGain::kHigh, MoveGain::kEven, MoveGain::kLow}) {
    pass_.gain_min = gain;
    if (sums.cold.movable.MemoryBytes(gain) > bytes_max / 16) return true;
  }
  return false;
}

void LoadMover::MoveDownTo(uint64_t bytes_max) {
  // The commands of an AOF read values back, and their old records would keep pages.
  for (Keyspace* const keyspace : keyspaces_) keyspace->late_values().Forget();
  TierWorker& worker = *node_.tier_worker;
  if (!worker.is_open() || !ChooseGain(bytes_max)) return;
  env::Executor& executor = node_.env.executor();
  env::Clock& clock = node_.env.clock();
  OnExecutorFiber(executor, node_.tier->worker_executor(), [&] {
    LoadedDataset dataset(keyspaces_, executor);
    Instant moved_at = clock.Now();
    for (int failures = 0; failures < kLoadFailuresMax && ChooseGain(bytes_max);) {
      if (pass_.ended) pass_ = {.takes = pass_.takes, .gain_min = pass_.gain_min};
      const absl::Status status = worker.MoveSome(&dataset, pass_);
      is_file_full_ = tier::IsNoFreePage(status);
      if (status.ok()) moved_at = clock.Now();
      if (absl::IsAborted(status) && clock.Now() - moved_at < kLoadPageWaitMax) {
        executor.Park(clock.Now() + kLoadPagePoll);
      } else if (!status.ok() || (pass_.ended && pass_.moved_values == 0)) {
        ++failures;
      }
    }
  });
}

std::string LoadMover::Advice(double loaded_part) const {
  CHECK(loaded_part > 0 && loaded_part <= 1);
  const auto of_all = [loaded_part](uint64_t bytes) {
    return static_cast<uint64_t>(static_cast<double>(bytes) / loaded_part);
  };
  const config::Options& options = node_.options();
  const LoadedSums sums = SumsOfLoad(keyspaces_);
  const uint64_t size_bytes = node_.tier->store().file().size_bytes();
  // Long records leave parts of their pages empty.
  const uint64_t filled_bytes = is_file_full_ ? size_bytes : sums.cold.cold_bytes;
  const uint64_t needed_size_bytes =
      tier::SizeBytesFor(of_all(filled_bytes + sums.cold.movable.record_bytes()));
  uint64_t maxmemory =
      tier::MaxmemoryFor(of_all(sums.used_bytes - sums.cold.movable.MemoryBytes()));
  const uint64_t limit = config::MemoryLimit(options);
  std::vector<std::string> steps;
  if (needed_size_bytes > size_bytes)
    steps.push_back("tier-size to " + AsOptionSize(needed_size_bytes));
  if (options.maxmemory == 0)
    maxmemory = std::max(maxmemory, limit / 2);  // no value moves without it
  if (maxmemory > options.maxmemory) steps.push_back("maxmemory to " + AsOptionSize(maxmemory));
  // If the data's own sizes do not explain the failure, the process lacks room beside them.
  const uint64_t needed_limit = std::max(maxmemory / 3 * 4, steps.empty() ? limit / 2 * 3 : 0);
  if (needed_limit > limit) steps.push_back("the memory limit to " + AsOptionSize(needed_limit));
  return fmt::format("raise {}", fmt::join(steps, ", and "));
}

}  // namespace norn
