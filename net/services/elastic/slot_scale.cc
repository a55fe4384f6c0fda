#include "net/services/elastic/slot_scale.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <span>
#include <utility>

#include "engine/cluster/view/topology.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/indexes/live_index.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/access.h"
#include "engine/search/catalog.h"

namespace norn::net::elastic {
namespace {

constexpr Duration kWeighEvery = Duration::Seconds(3);
constexpr Duration kWeightsLast = Duration::Seconds(15);
constexpr Duration kCostWindow = Duration::Seconds(1);
// Below this share of one thread's threshold, load decides nothing and is not waited for.
constexpr double kLoadWorthTiming = 0.25;
// What a command costs outside its handler: reading, parsing, and the reply.
constexpr uint64_t kCommandCostNanos = 1000;
constexpr uint64_t kByteCostNanos = 1;

constexpr size_t kSampleKeysMin = 8;
constexpr size_t kSampleKeysMax = 4096;
constexpr size_t kSampleGrowth = 8;
constexpr double kEstimateTolerance = 0.15;
// A shard's token is held for about this many keys at a time.
constexpr size_t kKeysAtOnce = 1024;
constexpr size_t kTopKeys = 5;
constexpr size_t kTopKeyBytesMax = 128;

template <typename Visit>
void ForEachUsedDb(const Keyspace& keyspace, Visit visit) {
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    if (const Db* const db = keyspace.FindDb(DbIndex{i})) visit(*db);
  }
}

// What a search index takes for each key that it covers.
struct IndexShare {
  DbIndex db;
  std::shared_ptr<const search::Definition> definition;
  uint64_t bytes = 0;
};

// Parks.
std::vector<IndexShare> IndexSharesOf(const ExecutorState& state) {
  std::vector<IndexShare> shares;
  if (state.indexes == nullptr) return shares;
  const auto catalog = state.indexes->CurrentCatalog(HeldTokens::kNone);
  if (catalog == nullptr) return shares;
  for (const search::CatalogEntry& entry : catalog->entries) {
    if (entry.live != nullptr) {
      shares.push_back({entry.db, entry.definition, entry.live->BytesPerDocument()});
    }
  }
  return shares;
}

struct SlotEstimate {
  uint64_t data_bytes = 0;
  uint64_t index_bytes = 0;
};

// Adds the keys that it has looked at to `seen`.
SlotEstimate EstimateSlot(const Keyspace& keyspace, std::span<const IndexShare> indexes,
                          SlotId slot, size_t sample, size_t& seen) {
  SlotEstimate estimate;
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    const Db* const db = keyspace.FindDb(DbIndex{i});
    const size_t count = db == nullptr ? 0 : db->CountInSlot(slot);
    if (count == 0) continue;
    SlotEstimate sum;
    size_t looked = 0;
    db->VisitSlot(slot, sample, [&](const Entry& entry) {
      sum.data_bytes += db->UsedBytesOf(entry) + entry.ColdBytes();
      for (const IndexShare& index : indexes) {
        if (index.db.value == i && index.definition->Covers(entry.key())) {
          sum.index_bytes += index.bytes;
        }
      }
      ++looked;
    });
    estimate.data_bytes += sum.data_bytes / std::max<size_t>(looked, 1) * count;
    estimate.index_bytes += sum.index_bytes / std::max<size_t>(looked, 1) * count;
    seen += looked;
  }
  return estimate;
}

}  // namespace

void SlotScale::Fill(planning::Report& report) {
  // Without slot rules keys are not kept by slot.
  if (!context_.node.state(0).slot_rules) {
    report.weights.emplace();
    return;
  }
  const double thread_mark = static_cast<double>(context_.options().elastic_grow_busy) / 100;
  const bool timed = report.load_known && report.used.load > kLoadWorthTiming * thread_mark;
  const bool fits = last_ && last_->slots == report.slots && (last_->timed || !timed);
  const Duration age = fits ? context_.Now() - last_->at : kWeightsLast;
  if (age < kWeightsLast) {
    report.weights = last_->weights;
    report.largest_keys = last_->largest_keys;
    report.busiest_keys = last_->busiest_keys;
  }
  if (age < kWeighEvery || report.moving || std::exchange(weighing_, true)) return;
  SpawnFiber(context_.executor(), [this, slots = report.slots, timed] {
    last_ = Weigh(slots, timed);
    weighing_ = false;
  });
}

SlotScale::Weighing SlotScale::Weigh(std::vector<SlotRange> ranges, bool timed) {
  std::vector<SlotId> slots;
  for (const SlotId slot : cluster::ToSet(ranges)) slots.push_back(slot);
  const Instant until = context_.Now() + kCostWindow;
  std::vector<uint64_t> before(slots.size());
  std::vector<uint64_t> after(slots.size());
  if (timed) before = ReadCosts(slots);
  const std::vector<uint64_t> bytes = EstimateBytes(slots);
  while (timed && context_.Now() < until) context_.executor().Park(until);
  if (timed) after = ReadCosts(slots);

  Weighing weighing{.slots = std::move(ranges), .timed = timed};
  for (size_t i = 0; i < slots.size(); ++i) {
    // A slot's counters are reset when it changes owner.
    const uint64_t cost = after[i] - std::min(before[i], after[i]);
    if (bytes[i] > 0 || cost > 0) weighing.weights.push_back({slots[i], bytes[i], cost});
  }
  if (!weighing.weights.empty()) {
    const auto top = [&](uint64_t planning::SlotWeight::*by) {
      return std::ranges::max_element(weighing.weights, {}, by)->slot;
    };
    weighing.largest_keys = TopKeys(top(&planning::SlotWeight::bytes), Rank::kBySize);
    if (timed) weighing.busiest_keys = BusiestKeys(top(&planning::SlotWeight::cost));
  }
  weighing.at = context_.Now();
  return weighing;
}

std::vector<uint64_t> SlotScale::ReadCosts(const std::vector<SlotId>& slots) {
  std::vector<uint64_t> costs(slots.size());
  for (uint32_t executor = 0; executor < context_.node.executor_count(); ++executor) {
    OnExecutor(context_.executor(), executor, [&] {
      const SlotCounters* const counters = context_.node.state(executor).slot_counters.get();
      for (size_t i = 0; counters != nullptr && i < slots.size(); ++i) {
        const SlotCost& cost = counters->slots[slots[i].value];
        costs[i] += cost.cpu_nanos + cost.commands * kCommandCostNanos +
                    (cost.input_bytes + cost.output_bytes) * kByteCostNanos;
      }
    });
  }
  return costs;
}

std::vector<uint64_t> SlotScale::EstimateBytes(const std::vector<SlotId>& slots) {
  const ExecutorState& state = context_.node.state(0);
  std::vector<std::vector<SlotId>> by_shard(state.shard_count);
  for (const SlotId slot : slots) by_shard[state.key_map.ShardOfSlot(slot)].push_back(slot);
  std::vector<uint64_t> by_slot(kSlotCount);
  for (uint32_t shard = 0; shard < state.shard_count && !context_.ended; ++shard) {
    EstimateShard(shard, by_shard[shard], by_slot);
  }
  std::vector<uint64_t> bytes;
  bytes.reserve(slots.size());
  for (const SlotId slot : slots) bytes.push_back(by_slot[slot.value]);
  return bytes;
}

// A small sample misses a large value among small ones, or takes it for typical: either shows in the sum.
void SlotScale::EstimateShard(uint32_t shard, const std::vector<SlotId>& slots,
                              std::vector<uint64_t>& bytes) {
  Partition& own = *context_.node.state(0).partitions[shard];
  const std::vector<IndexShare> indexes = IndexSharesOf(context_.node.state(0));
  for (size_t sample = kSampleKeysMin; sample <= kSampleKeysMax; sample *= kSampleGrowth) {
    double estimate = 0;
    double truth = 0;
    size_t seen = 0;
    size_t keys = 0;
    for (size_t next = 0; next < slots.size(); context_.executor().Yield()) {
      own.lock().Visit(context_.executor(), [&] {
        for (const size_t end = seen + kKeysAtOnce; next < slots.size() && seen < end; ++next) {
          const SlotEstimate one = EstimateSlot(own.keyspace(), indexes, slots[next], sample, seen);
          bytes[slots[next].value] = one.data_bytes + one.index_bytes;
          estimate += static_cast<double>(one.data_bytes);
        }
        truth = 0;
        ForEachUsedDb(own.keyspace(), [&](const Db& db) {
          truth += static_cast<double>(db.UsedBytes() + db.cold().cold_bytes);
        });
        keys = own.keyspace().KeyCount();
      });
    }
    if (seen >= keys || std::abs(estimate - truth) <= kEstimateTolerance * truth) return;
  }
}

std::vector<std::string> SlotScale::BusiestKeys(SlotId slot) {
  std::vector<std::string> keys;
  for (const HotKey& hot : context_.node.GatherHotKeys().keys) {
    if (keys.size() == kTopKeys || KeySlot(hot.key) != slot) continue;
    keys.push_back(hot.key.substr(0, kTopKeyBytesMax));
  }
  return keys.empty() ? TopKeys(slot, Rank::kByUse) : keys;
}

std::vector<std::string> SlotScale::TopKeys(SlotId slot, Rank rank) {
  const ExecutorState& state = context_.node.state(0);
  Partition& own = *state.partitions[state.key_map.ShardOfSlot(slot)];
  const int64_t now_ms = context_.node.env().clock().Wall().unix_ms();
  std::vector<std::pair<int64_t, std::string>> top;  // the greatest first
  own.lock().Visit(context_.executor(), [&] {
    const AccessPolicy& policy = own.keyspace().access_policy();
    ForEachUsedDb(own.keyspace(), [&](const Db& db) {
      db.VisitSlot(slot, kSampleKeysMax, [&](const Entry& entry) {
        // Another thread may have read the clock a little later.
        const auto idle_ms = static_cast<int64_t>(LruIdleMs(entry.access(), now_ms + 1000));
        const int64_t score = rank == Rank::kBySize ? static_cast<int64_t>(db.PlainBytesOf(entry))
                              : policy.lfu          ? LfuCount(entry.access(), now_ms, policy)
                                                    : -idle_ms;
        if (top.size() == kTopKeys && score <= top.back().first) return;
        const auto place =
            std::ranges::find_if(top, [&](const auto& one) { return one.first < score; });
        top.emplace(place, score, entry.key().substr(0, kTopKeyBytesMax));
        top.resize(std::min(top.size(), kTopKeys));
      });
    });
  });
  std::vector<std::string> keys;
  keys.reserve(top.size());
  for (auto& [score, key] : top) keys.push_back(std::move(key));
  return keys;
}

}  // namespace norn::net::elastic
