#pragma once
// A consumer group of a stream: how far it has read, who reads for it, and which entries were given to whom and not yet
// acknowledged.
//
//   I1  An id that is pending in the group is in the pending ids of the consumer that the group names, and of no other. One that
//       was released (XNACK) has no consumer.
//   I2  Every consumer named is one of the group's.
//   I3  by_age_ has the released ids, and from the first VisitByAge on all pending ids.
//
// A pending id may be that of an entry that is gone.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "engine/structs/stream_id.h"

namespace norn {

class StreamConsumer {
 public:
  static constexpr int64_t kNeverActive = -1;

  StreamConsumer(std::string_view name, int64_t seen_ms) : seen_ms(seen_ms), name_(name) {}

  const std::string& name() const { return name_; }
  const absl::btree_set<StreamId>& pending() const { return pending_; }

  int64_t seen_ms;                   // tried to read or claim
  int64_t active_ms = kNeverActive;  // got something

 private:
  friend class StreamGroup;

  std::string name_;
  absl::btree_set<StreamId> pending_;
};

class StreamPending {
 public:
  static constexpr uint64_t kDeliveriesMax = INT64_MAX;

  bool is_released() const { return consumer_ == nullptr; }
  // Of a released entry: empty, and 0.
  std::string_view consumer_name() const {
    return is_released() ? std::string_view("") : consumer_->name();
  }
  int64_t delivered_ms() const { return is_released() ? 0 : age_order_; }
  bool IsIdleFor(int64_t idle_ms, int64_t now_ms) const {
    return idle_ms == 0 || is_released() || age_order_ <= SaturatedMinus(now_ms, idle_ms);
  }
  void CountDelivery() { deliveries += deliveries < kDeliveriesMax ? 1 : 0; }

  uint64_t deliveries = 0;

 private:
  friend class StreamGroup;
  static int64_t SaturatedMinus(int64_t a, int64_t b) {
    int64_t difference = 0;
    return __builtin_sub_overflow(a, b, &difference) ? (b < 0 ? INT64_MAX : INT64_MIN) : difference;
  }

  // The time of the delivery. Released entries are numbered from INT64_MIN, so that they come first, in their order.
  int64_t age_order_ = 0;
  StreamConsumer* consumer_ = nullptr;
};

class StreamGroup {
 public:
  using Consumers = absl::btree_map<std::string, std::unique_ptr<StreamConsumer>, std::less<>>;
  using Pending = absl::btree_map<StreamId, StreamPending>;
  static constexpr int64_t kEntriesReadUnknown = -1;

  // The group adds the memory it takes to *used_bytes, and takes it off again when it goes.
  StreamGroup(StreamId last_id, int64_t entries_read, size_t* used_bytes);
  StreamGroup(const StreamGroup& other, size_t* used_bytes);
  StreamGroup(const StreamGroup&) = delete;
  ~StreamGroup();

  const Consumers& consumers() const { return consumers_; }
  const Pending& pending() const { return pending_; }

  // Null: there is none.
  StreamConsumer* FindConsumer(std::string_view name);
  const StreamConsumer* FindConsumer(std::string_view name) const;
  // Requires that there is none of that name.
  StreamConsumer& AddConsumer(std::string_view name, int64_t now_ms);
  // With all that is pending for it.
  void EraseConsumer(StreamConsumer& consumer);

  StreamPending* FindPending(StreamId id);
  // The entry is pending for `consumer` from now on, whoever had it before. What was not pending has no deliveries yet.
  StreamPending& Assign(StreamId id, StreamConsumer& consumer, int64_t delivered_ms = 0);
  // The same for no consumer. It is the last of the released ones.
  StreamPending& Release(StreamId id);
  // False when it was not pending.
  bool ErasePending(StreamId id);

  size_t released_count() const { return released_count_; }
  using VisitPending = absl::FunctionRef<void(StreamId id, const StreamPending& pending)>;
  // In the order of their release.
  void VisitReleased(VisitPending visit) const;
  // Visits the released entries, then the others from the longest idle on, until `visit` returns false. It must change nothing.
  // The first call sorts all pending entries, and the group keeps that index.
  void VisitByAge(absl::FunctionRef<bool(StreamId id, const StreamPending& pending)> visit);

  bool FreeSome(size_t effort);  // as Object's
  void CheckInvariants() const;  // for tests

  StreamId last_id;      // the highest that was ever delivered
  int64_t entries_read;  // how many entries of the stream's whole life are up to last_id

 private:
  // Returns the pending entry, made if need be, taken out of the index and from any consumer but `next_owner`.
  StreamPending& Detach(StreamId id, const StreamConsumer* next_owner);
  void Index(StreamId id, const StreamPending& pending);
  void Unindex(StreamId id, const StreamPending& pending);

  size_t* used_bytes_;
  Consumers consumers_;
  Pending pending_;
  absl::btree_set<std::pair<int64_t, StreamId>> by_age_;
  bool indexes_all_ = false;
  size_t released_count_ = 0;
  int64_t next_release_ = INT64_MIN;
};

}  // namespace norn
