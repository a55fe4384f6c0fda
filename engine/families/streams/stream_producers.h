#pragma once
// What a stream remembers so that a producer may send a message twice (XADD IDMP): for each producer, the entries that its latest
// messages became. A record counts until `duration_s` after the time in its entry's id.
//
// Nothing here depends on a clock but the answer of Find, so a replica holds what its primary holds: records that have expired leave
// when later entries are added.
//
//   I1  A producer has at least one record, and at most limits().records_max.
//   I2  oldest_ has the oldest record of each producer.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "engine/config/data_options.h"
#include "engine/structs/stream_id.h"

namespace norn {

struct ProducerLimits {
  static constexpr int64_t kDurationMaxS = 86'400;
  static constexpr int64_t kRecordsMax = 10'000;

  static ProducerLimits Of(const config::DataOptions& options) {
    return {options.stream_idmp_duration, options.stream_idmp_maxsize};
  }
  bool valid() const {
    return duration_s >= 1 && duration_s <= kDurationMaxS && records_max >= 1 &&
           records_max <= kRecordsMax;
  }
  bool operator==(const ProducerLimits&) const = default;

  int64_t duration_s = 0;
  int64_t records_max = 0;  // of one producer
};

class StreamProducers {
 public:
  struct Record {
    std::string_view producer;
    std::string_view message;
    StreamId id;
  };
  struct Tracked {
    size_t producers = 0;
    size_t records = 0;
  };

  // Requires limits.valid().
  explicit StreamProducers(ProducerLimits limits);

  ProducerLimits limits() const { return limits_; }
  size_t UsedBytes() const { return sizeof(*this) + bytes_; }
  size_t record_count() const { return record_count_; }
  size_t producer_count() const { return producers_.size(); }
  // Without what has expired.
  Tracked CountTracked(int64_t now_ms) const;

  // Returns the entry that the message became, unless that record has expired.
  std::optional<StreamId> Find(std::string_view producer, std::string_view message,
                               int64_t now_ms) const;
  // Replaces an earlier record of the message. The producer's oldest leaves if it has too many.
  void Add(const Record& record);
  // Drops up to `count_max` records that have expired at that time.
  void DropExpired(uint64_t now_ms, size_t count_max);

  bool FreeSome(size_t effort);  // as Object's

  // By name; `visit` gets the producer's first record with the count of its records, and the others with 0, the oldest first.
  void ForEach(absl::FunctionRef<void(const Record& record, size_t first_of)> visit) const;

  // In the stream's whole life.
  uint64_t added = 0;
  uint64_t duplicates = 0;

 private:
  using ByAge = absl::btree_set<std::pair<StreamId, std::string>>;
  struct Producer {
    absl::btree_map<std::string, StreamId, std::less<>> by_message;
    ByAge by_age;
  };

  bool HasExpired(StreamId id, uint64_t now_ms) const;
  void DropOldest();
  void Erase(Producer& producer, ByAge::iterator record);

  ProducerLimits limits_;
  absl::btree_map<std::string, Producer, std::less<>> producers_;
  ByAge oldest_;  // with the producer's name
  size_t record_count_ = 0;
  size_t bytes_ = 0;
};

}  // namespace norn
