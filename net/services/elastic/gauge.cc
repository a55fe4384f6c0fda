#include "net/services/elastic/gauge.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "engine/config/budget_plan.h"
#include "engine/env/metered_executor.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/fiber/gather.h"

namespace norn::net::elastic {
namespace {

constexpr size_t kLoadSeconds = 3;
constexpr size_t kRiseSeconds = 2;
// A node that never stops saving must still be measured.
constexpr int kSnapshotSecondsMax = 30;
// Likewise one whose clients never stop deleting.
constexpr Duration kFreeingMax = Duration::Seconds(10);
constexpr Duration kMemoryRefusalLasts = Duration::Seconds(3);

void KeepLatest(std::deque<double>& values, double value, size_t count) {
  values.push_back(value);
  if (values.size() > count) values.pop_front();
}

}  // namespace

Gauge::Holdings Gauge::Look() {
  const ExecutorState& state = context_.node.state(0);
  Holdings sum;
  for (uint32_t i = 0; i < state.shard_count; ++i) {
    state.partitions[i]->lock().Visit(context_.executor(), [&] {
      const Keyspace& keyspace = state.partitions[i]->keyspace();
      sum.bytes += keyspace.UsedBytes() + keyspace.Cold().cold_bytes +
                   (i == 0 ? state.indexes->UsedBytes() : 0);
      sum.keys += keyspace.KeyCount();
      sum.has_garbage |= keyspace.HasDeleted();
      sum.snapshots |= keyspace.snapshot_running();
    });
  }
  return sum;
}

Duration Gauge::BusyTime() {
  env::MeteredExecutor* const metered = env::MeteredExecutor::Of(context_.executor());
  if (metered == nullptr) return {};
  std::vector<Duration> times(context_.node.executor_count());
  OnEveryExecutor(*metered, context_.node.executor_count(),
                  [&](uint32_t i) { times[i] = metered->BusyTime(); });
  return std::accumulate(times.begin(), times.end(), Duration{});
}

void Gauge::CountMemoryRefusals() {
  std::vector<uint64_t> counts(context_.node.executor_count());
  OnEveryExecutor(context_.executor(), context_.node.executor_count(), [&](uint32_t i) {
    const ExecutorStats& stats = context_.node.state(i).stats;
    const auto found = stats.errors.find("OOM");
    // The cluster does not grow for the cap of a key group.
    if (found != stats.errors.end())
      counts[i] = found->second - std::min(found->second, stats.oom_errors_of_caps);
  });
  const uint64_t count = std::accumulate(counts.begin(), counts.end(), uint64_t{0});
  if (count > std::exchange(memory_refusals_, count)) {
    out_of_memory_until_ = context_.Now() + kMemoryRefusalLasts;
  }
}

void Gauge::NoteSlots(const Holdings& holdings) {
  if (slots_ != context_.view().self().slots) {
    slots_ = context_.view().self().slots;
    freeing_since_ = context_.Now();
    last_.reset();
    loads_.clear();
    rises_.clear();
  } else if (freeing_since_ &&
             (!holdings.has_garbage || context_.Now() - *freeing_since_ > kFreeingMax)) {
    freeing_since_.reset();
  }
}

void Gauge::Tick(bool moving) {
  CountMemoryRefusals();
  const Holdings holdings = Look();
  const Duration busy = BusyTime();
  NoteSlots(holdings);
  const Sample now{.at = context_.Now(),
                   .busy = busy,
                   .bytes = holdings.bytes,
                   .moving = moving || (freeing_since_ && holdings.has_garbage),
                   .snapshots = holdings.snapshots};
  const std::optional<Sample> before = std::exchange(last_, now);
  if (!before || before->moving || now.moving || now.at == before->at) return rises_.clear();
  const double seconds = (now.at - before->at).seconds();
  const uint64_t risen = now.bytes - std::min(now.bytes, before->bytes);
  KeepLatest(rises_, static_cast<double>(risen) / seconds, kRiseSeconds);
  snapshot_seconds_ = before->snapshots || now.snapshots ? snapshot_seconds_ + 1 : 0;
  if (snapshot_seconds_ > 0 && snapshot_seconds_ <= kSnapshotSecondsMax) return;
  KeepLatest(loads_, (now.busy - before->busy).seconds() / seconds, kLoadSeconds);
  if (loads_.size() == kLoadSeconds) load_ = *std::ranges::min_element(loads_);
}

void Gauge::Fill(planning::Report& report) {
  if (!startup_bytes_) startup_bytes_ = context_.node.GatherStatsInPassing().startup_memory_bytes;
  const Holdings holdings = Look();
  NoteSlots(holdings);
  const config::Options& options = context_.options();
  uint64_t limit = options.maxmemory != 0 ? options.maxmemory : config::MemoryLimit(options);
  if (ExecutorState& state = context_.node.state(0);
      state.tier != nullptr && options.maxmemory != 0)
    limit = tier::DataCapacity(state.tier->UsageOf(state));
  // maxmemory also counts the node's memory at startup.
  report.limit = {.bytes = static_cast<double>(limit - std::min(*startup_bytes_, limit / 2)),
                  .load = static_cast<double>(context_.node.executor_count())};
  report.used = {.bytes = static_cast<double>(holdings.bytes), .load = load_};
  report.load_known = loads_.size() == kLoadSeconds;
  report.rise_bytes_per_s = rises_.size() == kRiseSeconds ? *std::ranges::min_element(rises_) : 0;
  report.has_keys = holdings.keys > 0;
  report.moving |= freeing_since_ && holdings.has_garbage && !slots_.empty();
}

}  // namespace norn::net::elastic
