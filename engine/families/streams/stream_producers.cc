#include "engine/families/streams/stream_producers.h"

#include <algorithm>

#include "engine/base/allocation.h"
#include "engine/base/check.h"

namespace norn {
namespace {

// A name stands in two trees, beside an id or a producer.
size_t NameInTreesBytes(std::string_view name) {
  return 2 * (sizeof(std::string) + sizeof(StreamId) + AllocationBytes(name.size()));
}

// The roots of its two trees.
constexpr size_t kProducerRootsBytes = 128;

uint64_t UnsignedTime(int64_t ms) { return static_cast<uint64_t>(std::max<int64_t>(ms, 0)); }

}  // namespace

StreamProducers::StreamProducers(ProducerLimits limits) : limits_(limits) { CHECK(limits.valid()); }

bool StreamProducers::HasExpired(StreamId id, uint64_t now_ms) const {
  return now_ms > id.ms && now_ms - id.ms >= static_cast<uint64_t>(limits_.duration_s) * 1000;
}

StreamProducers::Tracked StreamProducers::CountTracked(int64_t now_ms) const {
  Tracked tracked{producers_.size(), record_count_};
  for (const auto& [oldest, name] : oldest_) {
    if (!HasExpired(oldest, UnsignedTime(now_ms))) break;
    const ByAge& records = producers_.at(name).by_age;
    size_t expired = 0;
    for (const auto& [id, message] : records) expired += HasExpired(id, UnsignedTime(now_ms));
    tracked.records -= expired;
    tracked.producers -= expired == records.size() ? 1 : 0;
  }
  return tracked;
}

std::optional<StreamId> StreamProducers::Find(std::string_view producer, std::string_view message,
                                              int64_t now_ms) const {
  const auto of = producers_.find(producer);
  if (of == producers_.end()) return std::nullopt;
  const auto at = of->second.by_message.find(message);
  if (at == of->second.by_message.end() || HasExpired(at->second, UnsignedTime(now_ms))) {
    return std::nullopt;
  }
  return at->second;
}

void StreamProducers::Erase(Producer& producer, ByAge::iterator record) {
  bytes_ -= NameInTreesBytes(record->second);
  --record_count_;
  producer.by_message.erase(record->second);
  producer.by_age.erase(record);
}

void StreamProducers::Add(const Record& record) {
  const std::string name(record.producer), message(record.message);
  const auto [at, is_new] = producers_.try_emplace(name);
  Producer& producer = at->second;
  if (is_new) {
    bytes_ += NameInTreesBytes(name) + kProducerRootsBytes;
  } else {
    oldest_.erase({producer.by_age.begin()->first, name});
  }
  if (const auto earlier = producer.by_message.find(message);
      earlier != producer.by_message.end()) {
    Erase(producer, producer.by_age.find({earlier->second, message}));
  }
  if (producer.by_age.size() >= static_cast<size_t>(limits_.records_max)) {
    Erase(producer, producer.by_age.begin());  // I1
  }
  producer.by_message.emplace(message, record.id);
  producer.by_age.emplace(record.id, message);
  oldest_.emplace(producer.by_age.begin()->first, name);  // I2
  bytes_ += NameInTreesBytes(message);
  ++record_count_;
  ++added;
}

void StreamProducers::DropOldest() {
  const std::string name = oldest_.begin()->second;
  oldest_.erase(oldest_.begin());
  const auto at = producers_.find(name);
  Erase(at->second, at->second.by_age.begin());
  if (at->second.by_age.empty()) {
    bytes_ -= NameInTreesBytes(name) + kProducerRootsBytes;
    producers_.erase(at);
  } else {
    oldest_.emplace(at->second.by_age.begin()->first, name);
  }
}

void StreamProducers::DropExpired(uint64_t now_ms, size_t count_max) {
  for (; count_max > 0 && !oldest_.empty(); --count_max) {
    if (!HasExpired(oldest_.begin()->first, now_ms)) return;
    DropOldest();
  }
}

bool StreamProducers::FreeSome(size_t effort) {
  for (; effort > 0 && !oldest_.empty(); --effort) DropOldest();
  return oldest_.empty();
}

void StreamProducers::ForEach(absl::FunctionRef<void(const Record&, size_t)> visit) const {
  for (const auto& [name, producer] : producers_) {
    size_t first_of = producer.by_age.size();
    for (const auto& [id, message] : producer.by_age) {
      visit({name, message, id}, std::exchange(first_of, 0));
    }
  }
}

}  // namespace norn
