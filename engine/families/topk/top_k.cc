#include "engine/families/topk/top_k.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <iterator>

#include "engine/base/number.h"
#include "engine/base/prng.h"
#include "engine/structs/murmur_hash.h"

namespace norn {
namespace {

uint32_t FingerprintOf(std::string_view item) { return MurmurHash32(item, 1919); }

uint64_t BucketIndex(std::string_view item, uint32_t row, uint32_t width) {
  return MurmurHash32(item, row) % width + uint64_t{row} * width;
}

// Up to this k, scanning the leaders is as fast as an index.
constexpr uint32_t kScannedLeadersMax = 256;
constexpr size_t kPositionBytes = 48;  // a node of positions_

// No item has the fingerprint and the name of an unused leader.
bool IsInUse(const TopK::Leader& leader) { return leader.fingerprint != 0 || !leader.item.empty(); }

// A leader as Redis' module has it in memory, and in snapshots. What follows says the item; `item` is a pointer that is not read
// back, and the first has draws_ here.
struct StoredLeader {
  uint32_t fingerprint;
  uint32_t item_bytes;
  uint64_t item;
  uint32_t count;
  uint32_t padding;
};
static_assert(sizeof(StoredLeader) == 24);

}  // namespace

const NamedType kTopKType = {.name = "TopK-TYPE", .version = 0, .load = TopK::Load};

TopK::TopK(const Shape& shape, ZeroedBlock buckets)
    : shape_(shape), buckets_(std::move(buckets)), leaders_(shape.k) {
  powers_[0] = 1;
  for (size_t i = 1; i < powers_.size(); ++i) powers_[i] = powers_[i - 1] * shape_.decay;
}

std::unique_ptr<TopK> TopK::Make(const Shape& shape) {
  constexpr uint64_t kLeadersMax = 1 << 24;
  const uint64_t buckets = uint64_t{shape.width} * shape.depth;
  if (shape.k > kLeadersMax || buckets > SIZE_MAX / sizeof(Bucket)) return nullptr;
  std::optional<ZeroedBlock> block = ZeroedBlock::Make(buckets * sizeof(Bucket));
  if (!block) return nullptr;
  return std::unique_ptr<TopK>(new TopK(shape, *std::move(block)));
}

TopK::Bucket& TopK::BucketAt(std::string_view item, uint32_t row) {
  return reinterpret_cast<Bucket*>(buckets_.data())[BucketIndex(item, row, shape_.width)];
}

double TopK::ChanceToWear(uint32_t count) const {
  return count < powers_.size() ? powers_[count] : std::pow(shape_.decay, count);
}

uint32_t TopK::CountIn(Bucket& bucket, uint32_t fingerprint, uint32_t times) {
  if (bucket.count == 0) {
    bucket = {fingerprint, times};
    return times;
  }
  if (bucket.fingerprint == fingerprint) return bucket.count += times;
  for (; times > 0; --times) {
    const double drawn = static_cast<double>(SplitMix64(draws_) >> 11) * 0x1.0p-53;
    if (drawn >= ChanceToWear(bucket.count)) continue;
    if (--bucket.count > 0) continue;
    bucket = {fingerprint, times};
    return times;
  }
  return 0;
}

std::optional<std::string> TopK::Add(std::string_view item, uint32_t times) {
  const uint32_t fingerprint = FingerprintOf(item);
  uint32_t count = 0;
  for (uint32_t row = 0; row < shape_.depth; ++row) {
    count = std::max(count, CountIn(BucketAt(item, row), fingerprint, times));
  }
  if (count < leaders_[0].count) return std::nullopt;
  if (const Leader* found = FindLeader(item)) {
    const size_t at = static_cast<size_t>(found - leaders_.data());
    leaders_[at].count = count;  // lower than before, where it was worn down
    SinkLeader(at);
    return std::nullopt;
  }
  Leader last = ExchangeLeader(0, {fingerprint, count, std::string(item)});
  item_bytes_ += item.size() - last.item.size();
  SinkLeader(0);
  if (last.count == 0 && last.item.empty()) return std::nullopt;
  return std::move(last.item);
}

// An equal one goes up the first time: ties leave in the order of Redis' module.
void TopK::SinkLeader(size_t at) {
  for (bool is_first = true;; is_first = false) {
    size_t behind = 2 * at + 1;
    if (behind >= leaders_.size()) return;
    if (behind + 1 < leaders_.size() && leaders_[behind + 1].count < leaders_[behind].count) {
      ++behind;
    }
    const uint32_t count = leaders_[at].count;
    if (leaders_[behind].count > count || (!is_first && leaders_[behind].count == count)) return;
    ExchangeLeader(at, ExchangeLeader(behind, ExchangeLeader(at, {})));
    at = behind;
  }
}

bool TopK::IndexesLeaders() const { return shape_.k > kScannedLeadersMax; }

TopK::Leader TopK::ExchangeLeader(size_t at, Leader leader) {
  if (IndexesLeaders()) {
    const auto position = static_cast<uint32_t>(at);
    if (IsInUse(leaders_[at])) positions_.erase({leaders_[at].fingerprint, position});
    if (IsInUse(leader)) positions_.emplace(leader.fingerprint, position);
  }
  return std::exchange(leaders_[at], std::move(leader));
}

// A loaded list may have an item twice. Both searches then find the last.
const TopK::Leader* TopK::FindLeader(std::string_view item) const {
  const uint32_t fingerprint = FingerprintOf(item);
  if (IndexesLeaders()) {
    auto at = std::make_reverse_iterator(positions_.upper_bound({fingerprint, UINT32_MAX}));
    for (; at != positions_.rend() && at->first == fingerprint; ++at) {
      if (leaders_[at->second].item == item) return &leaders_[at->second];
    }
    return nullptr;
  }
  const auto at = std::find_if(leaders_.rbegin(), leaders_.rend(), [&](const Leader& leader) {
    return leader.fingerprint == fingerprint && leader.item == item;
  });
  return at == leaders_.rend() ? nullptr : &*at;
}

uint32_t TopK::CountOf(std::string_view item) const {
  const uint32_t fingerprint = FingerprintOf(item);
  const uint32_t least = Leads(item) ? leaders_[0].count : 0;
  uint32_t highest = 0;
  for (uint32_t row = 0; row < shape_.depth; ++row) {
    const Bucket& bucket =
        reinterpret_cast<const Bucket*>(buckets_.data())[BucketIndex(item, row, shape_.width)];
    if (bucket.fingerprint == fingerprint && bucket.count >= least) {
      highest = std::max(highest, bucket.count);
    }
  }
  return highest;
}

std::vector<const TopK::Leader*> TopK::InOrder() const {
  std::vector<const Leader*> leaders;
  for (const Leader& leader : leaders_) {
    if (leader.count > 0) leaders.push_back(&leader);
  }
  std::stable_sort(leaders.begin(), leaders.end(),
                   [](const Leader* a, const Leader* b) { return a->count > b->count; });
  return leaders;
}

const NamedType& TopK::type() const { return kTopKType; }

size_t TopK::UsedBytes() const {
  return sizeof(*this) + buckets_.size() + leaders_.capacity() * sizeof(Leader) + item_bytes_ +
         positions_.size() * kPositionBytes;
}

bool TopK::FreeSome(size_t effort) {
  const size_t leaders = std::min(effort, leaders_.size());
  for (size_t i = 0; i < leaders; ++i) {
    ExchangeLeader(leaders_.size() - 1, {});
    leaders_.pop_back();
  }
  effort -= leaders;
  return leaders_.empty() && FreeSomeOf(buckets_, &effort);
}

void TopK::Save(ValueWriter& out) const {
  out.Unsigned(shape_.k);
  out.Unsigned(shape_.width);
  out.Unsigned(shape_.depth);
  out.Double(shape_.decay);
  out.String(buckets_.bytes());
  std::vector<StoredLeader> stored;
  for (const Leader& leader : leaders_) {
    stored.push_back(
        {leader.fingerprint, static_cast<uint32_t>(leader.item.size()), 0, leader.count, 0});
  }
  stored[0].item = draws_;
  out.String({reinterpret_cast<const char*>(stored.data()), stored.size() * sizeof(StoredLeader)});
  // Each with the zero that ends it there.
  for (const Leader& leader : leaders_) out.String({leader.item.c_str(), leader.item.size() + 1});
}

std::unique_ptr<NamedObject> TopK::Load(int version, ValueReader& in, const TypeRules&) {
  const auto fail = [&](std::string_view what) {
    if (in.ok()) in.Fail(what);
    return nullptr;
  };
  const uint64_t k = in.Unsigned(), width = in.Unsigned(), depth = in.Unsigned();
  const double decay = in.Double();
  const bool is_in_range = k - 1 < UINT32_MAX && width - 1 < UINT32_MAX && depth - 1 < UINT32_MAX;
  if (version != 0 || !is_in_range || !(decay > 0 && decay <= 1)) return fail("its size");
  const Shape shape = {static_cast<uint32_t>(k), static_cast<uint32_t>(width),
                       static_cast<uint32_t>(depth), decay};
  std::optional<ZeroedBlock> block = in.Block();
  const std::string_view buckets = block ? block->bytes() : std::string_view();
  if (buckets.empty() || buckets.size() / sizeof(Bucket) / width != depth ||
      buckets.size() % (sizeof(Bucket) * width) != 0) {
    return fail("so many buckets");
  }
  const std::string stored(in.String());
  if (!block || stored.size() / sizeof(StoredLeader) != k) return fail("so many leaders");
  auto top = std::unique_ptr<TopK>(new TopK(shape, *std::move(block)));
  for (size_t i = 0; i < k; ++i) {
    StoredLeader leader = {};
    std::memcpy(&leader, stored.data() + i * sizeof(leader), sizeof(leader));
    if (i == 0) top->draws_ = leader.item;
    std::string_view item = in.String();
    if (item.empty()) return fail("a leader without its end");
    item.remove_suffix(1);
    top->ExchangeLeader(i, {leader.fingerprint, leader.count, std::string(item)});
    top->item_bytes_ += item.size();
  }
  return top;
}

void TopK::MixInto(DatasetDigest& digest) const {
  digest.Mix(Int64Text(shape_.k).view());
  digest.Mix(Int64Text(shape_.width).view());
  digest.Mix(DoubleText(shape_.decay).view());
  digest.Mix(Int64Text(static_cast<int64_t>(draws_)).view());
  digest.Mix(buckets_.bytes());
  for (const Leader& leader : leaders_) {
    digest.Mix(leader.item);
    digest.Mix(Int64Text(leader.count).view());
  }
}

void TopK::EmitRebuild(std::string_view key, EmitCommand emit) const {
  EmitRestore(*this, key, emit);
}

}  // namespace norn
