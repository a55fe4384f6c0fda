#include "scenarios/testbed/workloads/fleet/slot_book.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace norn::scenarios::workloads {
namespace {

// The source of a move may learn of its end before the target claims the slots.
constexpr Duration kOwnerlessMax = Duration::Seconds(1);

}  // namespace

void SlotBook::See(size_t node, const Holding& holding, Instant now) {
  Holding& known = holdings_[node];
  if (known == holding) return;
  if (known.primary != holding.primary || known.slots != holding.slots) changed_at_ = now;
  known = holding;
  changed_ = true;
}

void SlotBook::Drop(size_t node, Instant now) { See(node, {}, now); }

std::string SlotBook::JudgeRelease(size_t first) const {
  for (size_t node = first; node < holdings_.size(); ++node) {
    const Holding& ended = holdings_[node];
    SlotSet alone = ended.slots;
    for (size_t other = 0; other < first; ++other) {
      const Holding& stays = holdings_[other];
      if (!ended.primary || (stays.primary && stays.epoch >= ended.epoch)) alone -= stays.slots;
    }
    if (alone.empty()) continue;
    return fmt::format("released: node{} is ended while it {} {} slots, the first of them {}", node,
                       ended.primary ? "is the primary of" : "has the only copy of", alone.count(),
                       alone.NextFrom(0)->value);
  }
  return "";
}

// The claim with the greatest epoch counts.
std::vector<SlotBook::ShardNumber> SlotBook::Owners() {
  std::vector<const Holding*> claims;
  for (const Holding& holding : holdings_) {
    if (holding.primary && !holding.slots.empty()) claims.push_back(&holding);
  }
  std::ranges::stable_sort(claims, {}, &Holding::epoch);
  std::vector<ShardNumber> owners(kSlotCount, kNoShard);
  for (const Holding* const claim : claims) {
    const auto fresh = static_cast<ShardNumber>(shard_numbers_.size());
    const ShardNumber shard = shard_numbers_.try_emplace(claim->shard, fresh).first->second;
    for (const SlotRange& range : claim->slots.Ranges()) {
      std::fill(owners.begin() + range.first.value, owners.begin() + range.last.value + 1, shard);
    }
  }
  return owners;
}

std::string SlotBook::FollowSlots(bool still) {
  const std::vector<ShardNumber> owners = Owners();
  std::set<ShardNumber> shards;
  ownerless_.reset();
  for (uint16_t slot = 0; slot < kSlotCount; ++slot) {
    if (owners[slot] == kNoShard && !ownerless_) ownerless_ = slot;
    const ShardNumber before = owners_[slot];
    if (owners[slot] != kNoShard) owners_[slot] = owners[slot];
    if (slot == 0 || owners_[slot] != owners_[slot - 1]) shards.insert(owners_[slot]);
    if (before == owners_[slot] || before == kNoShard) continue;
    ++slots_moved_;
    if (!still) continue;
    Path& path = paths_[slot];
    path.left.push_back(before);
    if (std::ranges::count(path.left, owners_[slot]) > 0 && ++path.returns > 1) {
      return fmt::format("restless: under a constant load, slot {} has moved {} times, twice back",
                         slot, path.left.size());
    }
  }
  shards.erase(kNoShard);
  const size_t before = std::exchange(shards_, shards.size());
  shrank_ = still && (shrank_ || shards_ < before);
  if (!shrank_ || shards_ <= before) return "";
  return fmt::format("restless: under a constant load, it shrank to {} shards and grows again",
                     before);
}

std::string SlotBook::Judge(Instant now, bool troubled, bool still) {
  if (!still) {
    paths_.clear();
    shrank_ = false;
  }
  if (std::exchange(changed_, false)) {
    if (std::string wrong = FollowSlots(still); !wrong.empty()) return wrong;
  }
  if (!ownerless_ || troubled) owned_at_ = now;
  if (now - owned_at_ <= kOwnerlessMax) return "";
  return fmt::format("ownerless: without a fault, no primary claims slot {}", *ownerless_);
}

}  // namespace norn::scenarios::workloads
