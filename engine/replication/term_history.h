#pragma once
// The terms in which a shard's data was written, as Kafka's list of leader epochs (KIP-101). It is stored and copied with the data, and
// together with the stream's offset it is the only source of a node's position.
//
//     term 0          term 4            term 7, unclean
//     |---------------|-----------------|------------>    the primary
//     |---------------|------------------------>          a former primary: the histories part where term 7 begins
//
// Whoever begins to lead appends an entry. A replica takes its primary's list, which may have entries that it has not reached yet.
//
// Plain data.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "engine/replication/offset.h"

namespace norn {

struct TermEntry {
  uint64_t term = 0;
  // Tells apart entries of one term, which exist where no ballots are held. 0: the primary kept no list.
  uint64_t id = 0;
  StreamOffset first_offset = 0;
  bool unclean =
      false;  // its primary may have lacked more than the last moments of the term before

  bool operator==(const TermEntry&) const = default;
};

// What the files that a node has loaded say about their data.
struct LoadedFiles {
  bool has_keys = false;
  // nullopt: the files have none, or it cannot be trusted since they were repaired or left behind.
  std::optional<StreamOffset> offset = {};
  std::string history = {};  // TermHistory::text
  // As the files of releases before 0.6.0 tell them.
  std::optional<std::string> shard = {};
  std::optional<uint64_t> term = {};
};

class TermHistory {
 public:
  // With these limits a line of the append-only log stays below the 1024 bytes that Valkey reads.
  static constexpr size_t kEntriesMax = 16;
  static constexpr uint64_t kIdMax = (uint64_t{1} << 48) - 1;

  // Of a node without data of any shard.
  TermHistory() : TermHistory("", 0) {}
  // Of data whose position is unknown.
  TermHistory(std::string shard, uint64_t origin);
  // nullopt: malformed, or of a later version.
  static std::optional<TermHistory> Parse(std::string_view text);
  // Hexadecimal fields between colons: 1, shard, origin, end, invalid; then term, id, first offset and unclean of each entry.
  const std::string& text() const { return text_; }

  // Empty: the data is no state of any shard.
  std::string_view shard() const { return invalid_ ? std::string_view() : shard_; }
  std::span<const TermEntry> entries() const { return entries_; }
  bool sealed() const { return end_.has_value(); }
  // The term and offset of a node whose stream is at `offset`. Both are 0 if the position is unknown.
  uint64_t TermAt(StreamOffset offset) const;
  StreamOffset OffsetAt(StreamOffset offset) const;

  // Drops the entries that begin behind the new one, or all if they are not of `shard`. After Seal, the entry begins at the seal.
  // Requires: entry.id <= kIdMax.
  void Append(std::string_view shard, TermEntry entry);
  // What the stream gets behind `offset` belongs to no term, until the next Append: a primary expires keys before it has won.
  void Seal(StreamOffset offset);
  // The data was dropped, or has missed a write. The entries remain for WouldLoseWrites.
  void Invalidate();

  // Tells whether a full sync must not erase this data, which is at `offset`: it has writes that `other` lacks, and these are more
  // than the tail that an ordinary failover loses.
  bool WouldLoseWrites(StreamOffset offset, const TermHistory& other,
                       StreamOffset other_offset) const;

  // Returns the id of the last unclean entry. It stands for the list where the position is unknown.
  uint64_t Origin() const { return OriginBefore(entries_.size()); }

  bool operator==(const TermHistory&) const = default;

 private:
  // The entries that a node at `offset` has reached.
  std::span<const TermEntry> Reached(StreamOffset offset) const;
  uint64_t OriginBefore(size_t entry) const;
  void UpdateText();

  std::string shard_;
  uint64_t origin_ = 0;  // before the first entry
  std::vector<TermEntry> entries_;
  std::optional<StreamOffset> end_;
  bool invalid_ = false;
  std::string text_;  // each round of the log needs it
};

}  // namespace norn
