#pragma once
// Client-side caching: which clients keep values of this shard in a cache of their own, and what they have to be told.
//
//   T1  The row of a key names every client that read it, and wanted it tracked, since the key changed last.
//   T2  When a key changes, its row goes and becomes a Change; so does every change while some client listens to prefixes.
//   T3  Changes are in the order in which they happened. They are taken under the token under which they happened, so no later
//       reader is told of an earlier change in place of its own.
//
// Valkey: one table for all databases; a key of one database invalidates its namesakes in others.
//
// Runs under the shard's token; never parks. Costs a test of one word a change while no client tracks.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/base/hash.h"
#include "engine/base/ids.h"
#include "engine/base/key_slot.h"

namespace norn {

class TrackingTable {
 public:
  // As a reader's executor: it is the client of an endpoint, which knows where.
  static constexpr uint32_t kAtEndpoint = UINT32_MAX;

  struct Reader {
    ClientId client;
    uint32_t executor = 0;  // on which its connection began to track
  };
  struct Change {
    bool everything = false;  // all keys went
    bool unasked = false;     // it expired or was evicted, whatever a client did to it before
    std::string key = {};
    std::vector<Reader> readers = {};
  };

  explicit TrackingTable(uint64_t hash_seed) : rows_(0, Hash{hash_seed}) {}
  TrackingTable(const TrackingTable&) = delete;
  TrackingTable& operator=(const TrackingTable&) = delete;

  // The client read the key. At more than `keys_max` keys (0: no limit) the row of some other is given up, and told of.
  void Remember(std::string_view key, Reader reader, size_t keys_max);
  // The same for what is over a limit that was lowered: up to `rows` rows.
  void GiveUpSome(size_t keys_max, size_t rows);

  // A client begins or ends to listen to prefixes: then changes of keys without readers matter, too.
  void AddListener() { ++listeners_; }
  void RemoveListener();
  bool has_listeners() const { return listeners_ != 0; }

  void Changed(std::string_view key) {
    if (__builtin_expect(listeners_ != 0 || !rows_.empty(), 0)) Invalidate(key);
  }
  // It expired or was evicted.
  void WentUnasked(std::string_view key) {
    Changed(key);
    if (__builtin_expect(!changes_.empty() && changes_.back().key == key, 0)) {
      changes_.back().unasked = true;
    }
  }
  void ChangedAll() {
    if (listeners_ != 0 || !rows_.empty()) Flushed();
  }
  // The same, and told to clients even if none has read a key of this shard.
  void Flushed();
  // The keys for which `changed(key)` is true.
  template <typename Predicate>
  void ChangedIf(Predicate&& changed) {
    std::vector<std::string> keys;
    for (const auto& [key, row] : rows_) {
      if (changed(std::string_view(key))) keys.push_back(key);
    }
    for (const std::string& key : keys) Invalidate(key);
  }
  // The keys of the slot, at most `keys_max` of them. Returns how many. The first call builds an index by slot.
  size_t ChangedSlot(SlotId slot, size_t keys_max = SIZE_MAX);

  bool has_changes() const { return *has_changes_; }
  // Keeps the result of has_changes in `place` from now on. `place` outlives this object.
  void MoveFlagTo(bool& place) {
    place = *has_changes_;
    has_changes_ = &place;
  }
  std::vector<Change> Take() {
    *has_changes_ = false;
    return std::exchange(changes_, {});
  }

  size_t keys() const { return rows_.size(); }
  size_t readers() const { return readers_; }  // of all keys
  uint64_t UsedBytes() const { return used_bytes_; }

 private:
  struct Hash {
    using is_transparent = void;
    uint64_t seed = 0;
    size_t operator()(std::string_view key) const { return HashBytes(key, seed); }
  };
  struct Row;
  using KeyedRow = std::pair<const std::string, Row>;
  struct Row {
    std::vector<Reader> readers;  // in order of their ids
    // The list of its slot, once there is an index.
    KeyedRow* next = nullptr;
    KeyedRow** link = nullptr;  // the pointer to this row
  };
  using Rows = std::unordered_map<std::string, Row, Hash, std::equal_to<>>;
  using SlotIndex = std::unordered_map<uint16_t, KeyedRow*>;

  void AddChange(Change change) {
    changes_.push_back(std::move(change));
    *has_changes_ = true;
  }
  void AddToIndex(KeyedRow& row);
  void Invalidate(std::string_view key);
  void GiveUpRow(Rows::iterator row);
  void GiveUpOne(std::optional<std::string_view> but);

  Rows rows_;
  uint64_t used_bytes_ = 0;
  size_t readers_ = 0;
  uint32_t listeners_ = 0;
  size_t next_bucket_ = 0;  // where GiveUpOne looks next
  std::vector<Change> changes_;
  std::unique_ptr<SlotIndex> first_of_slot_;
  bool own_flag_ = false;
  bool* has_changes_ = &own_flag_;
};

}  // namespace norn
