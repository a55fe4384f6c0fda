#include "engine/families/streams/stream_group.h"

#include <algorithm>
#include <iterator>

#include "engine/base/allocation.h"
#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {
namespace {

// A tree's slot costs a quarter more than what is in it, filled as trees are.
constexpr size_t SlotBytes(size_t bytes) { return bytes + bytes / 4; }

constexpr size_t kGroupBytes =
    AllocationBytes(sizeof(StreamGroup)) + SlotBytes(sizeof(std::string) + sizeof(void*));
constexpr size_t kPendingBytes =
    SlotBytes(sizeof(StreamId) + sizeof(StreamPending)) + SlotBytes(sizeof(StreamId));
constexpr size_t kByAgeBytes = SlotBytes(sizeof(int64_t) + sizeof(StreamId));

size_t ConsumerBytes(std::string_view name) {
  return AllocationBytes(sizeof(StreamConsumer)) + SlotBytes(sizeof(std::string) + sizeof(void*)) +
         2 * AllocationBytes(name.size());
}

}  // namespace

StreamGroup::StreamGroup(StreamId last_id, int64_t entries_read, size_t* used_bytes)
    : last_id(last_id), entries_read(entries_read), used_bytes_(used_bytes) {
  *used_bytes_ += kGroupBytes;
}

StreamGroup::StreamGroup(const StreamGroup& other, size_t* used_bytes)
    : StreamGroup(other.last_id, other.entries_read, used_bytes) {
  for (const auto& [name, consumer] : other.consumers_) {
    AddConsumer(name, consumer->seen_ms).active_ms = consumer->active_ms;
  }
  for (const auto& [id, pending] : other.pending_) {
    if (pending.is_released()) continue;
    StreamPending& copy =
        Assign(id, *FindConsumer(pending.consumer_name()), pending.delivered_ms());
    if (!NORN_PLANTED("copy-deliveries")) copy.deliveries = pending.deliveries;
  }
  other.VisitReleased([this](StreamId id, const StreamPending& pending) {
    Release(id).deliveries = pending.deliveries;
  });
}

StreamGroup::~StreamGroup() {
  *used_bytes_ -= kGroupBytes + pending_.size() * kPendingBytes + by_age_.size() * kByAgeBytes;
  for (const auto& [name, consumer] : consumers_) *used_bytes_ -= ConsumerBytes(name);
}

StreamConsumer* StreamGroup::FindConsumer(std::string_view name) {
  const auto at = consumers_.find(name);
  return at == consumers_.end() ? nullptr : at->second.get();
}

const StreamConsumer* StreamGroup::FindConsumer(std::string_view name) const {
  const auto at = consumers_.find(name);
  return at == consumers_.end() ? nullptr : at->second.get();
}

StreamConsumer& StreamGroup::AddConsumer(std::string_view name, int64_t now_ms) {
  const auto [at, added] =
      consumers_.emplace(std::string(name), std::make_unique<StreamConsumer>(name, now_ms));
  CHECK(added);
  *used_bytes_ += ConsumerBytes(name);
  return *at->second;
}

void StreamGroup::EraseConsumer(StreamConsumer& consumer) {
  for (const StreamId id : consumer.pending_) {
    const auto at = pending_.find(id);
    Unindex(id, at->second);
    pending_.erase(at);
  }
  *used_bytes_ -= consumer.pending_.size() * kPendingBytes + ConsumerBytes(consumer.name());
  const auto at = consumers_.find(std::string_view(consumer.name()));
  CHECK(at != consumers_.end());
  consumers_.erase(at);
}

StreamPending* StreamGroup::FindPending(StreamId id) {
  const auto at = pending_.find(id);
  return at == pending_.end() ? nullptr : &at->second;
}

void StreamGroup::Index(StreamId id, const StreamPending& pending) {
  released_count_ += pending.is_released() ? 1 : 0;
  if (!indexes_all_ && !pending.is_released()) return;
  by_age_.emplace(pending.age_order_, id);
  *used_bytes_ += kByAgeBytes;
}

void StreamGroup::Unindex(StreamId id, const StreamPending& pending) {
  released_count_ -= pending.is_released() ? 1 : 0;
  if (!indexes_all_ && !pending.is_released()) return;
  CHECK(by_age_.erase({pending.age_order_, id}) == 1);  // I3
  *used_bytes_ -= kByAgeBytes;
}

StreamPending& StreamGroup::Detach(StreamId id, const StreamConsumer* next_owner) {
  const size_t count_before = pending_.size();
  // Ids are mostly delivered in their order.
  const bool is_last = pending_.empty() || id > std::prev(pending_.end())->first;
  const auto at = is_last ? pending_.emplace_hint(pending_.end(), id, StreamPending())
                          : pending_.try_emplace(id).first;
  StreamPending& pending = at->second;
  if (pending_.size() > count_before) {
    *used_bytes_ += kPendingBytes;
    return pending;
  }
  Unindex(id, pending);
  if (!pending.is_released() && pending.consumer_ != next_owner) {
    pending.consumer_->pending_.erase(id);
  }
  return pending;
}

StreamPending& StreamGroup::Assign(StreamId id, StreamConsumer& consumer, int64_t delivered_ms) {
  StreamPending& pending = Detach(id, &consumer);
  if (pending.consumer_ != &consumer) consumer.pending_.insert(consumer.pending_.end(), id);
  pending.consumer_ = &consumer;
  pending.age_order_ = std::max<int64_t>(delivered_ms, 0);
  Index(id, pending);
  return pending;
}

StreamPending& StreamGroup::Release(StreamId id) {
  StreamPending& pending = Detach(id, nullptr);
  pending.consumer_ = nullptr;
  pending.age_order_ = next_release_++;
  Index(id, pending);
  return pending;
}

bool StreamGroup::ErasePending(StreamId id) {
  const auto at = pending_.find(id);
  if (at == pending_.end()) return false;
  Unindex(id, at->second);
  if (!at->second.is_released()) at->second.consumer_->pending_.erase(id);
  pending_.erase(at);
  *used_bytes_ -= kPendingBytes;
  return true;
}

void StreamGroup::VisitReleased(VisitPending visit) const {
  auto at = by_age_.begin();
  for (size_t i = 0; i < released_count_; ++i, ++at) visit(at->second, pending_.at(at->second));
}

void StreamGroup::VisitByAge(absl::FunctionRef<bool(StreamId, const StreamPending&)> visit) {
  if (!std::exchange(indexes_all_, true)) {
    for (const auto& [id, pending] : pending_) {
      if (!pending.is_released()) Index(id, pending);
    }
  }
  for (const auto& [order, id] : by_age_) {
    if (!visit(id, pending_.at(id))) return;
  }
}

bool StreamGroup::FreeSome(size_t effort) {
  for (; effort > 0 && !pending_.empty(); --effort) ErasePending(std::prev(pending_.end())->first);
  for (; effort > 0 && !consumers_.empty(); --effort) {
    EraseConsumer(*std::prev(consumers_.end())->second);
  }
  return pending_.empty() && consumers_.empty();
}

void StreamGroup::CheckInvariants() const {
  size_t pending = 0;
  for (const auto& [name, consumer] : consumers_) {
    CHECK(name == consumer->name());
    pending += consumer->pending().size();
    for (const StreamId id : consumer->pending()) {
      const auto at = pending_.find(id);
      CHECK(at != pending_.end());
      CHECK(at->second.consumer_ == consumer.get());  // I1, I2
    }
  }
  CHECK(pending + released_count_ == pending_.size());
  CHECK(by_age_.size() == (indexes_all_ ? pending_.size() : released_count_));  // I3
}

}  // namespace norn
