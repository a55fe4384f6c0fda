#pragma once
// The true history of a shard: every write and every term. Each write follows one earlier write, so they form a tree, and the id of its
// last write describes all that a node or a file holds.
//
//     0 - 1 - 2 - 3          term 0; the failover has lost write 3
//             `- 4 - 5       term 4, whose base is 2
//
// Plain data.

#include <cstdint>
#include <vector>

#include "engine/base/time.h"
#include "engine/replication/term_history.h"

namespace norn::scenarios::exhaustive {

// Ids grow with time. 0 is the empty data set.
using WriteId = uint32_t;
// In the replication stream a PING stands for each write.
inline constexpr StreamOffset kWriteBytes = 14;

class WriteTree {
 public:
  struct Write {
    WriteId parent = 0;
    StreamOffset offset = 0;  // of its end
    uint64_t term = 0;
    Instant at = {};
    bool acknowledged = false;
  };
  struct Term {
    uint64_t number = 0;
    uint64_t id = 0;  // of its TermEntry
    size_t primary = 0;
    WriteId base = 0;         // what the primary held when it won
    uint64_t base_term = 0;   // the term of that data
    WriteId newest = 0;       // of all writes at that time
    bool recovering = false;  // the primary had not caught up since its start
  };

  const Write& operator[](WriteId id) const { return writes_[id]; }
  WriteId newest() const { return static_cast<WriteId>(writes_.size() - 1); }
  const std::vector<Term>& terms() const { return terms_; }

  WriteId Append(WriteId parent, uint64_t term, Instant now);
  // Acknowledges `last` and the writes before it. Returns false if that is nothing new.
  bool Acknowledge(WriteId last);
  void BeginTerm(const Term& term) { terms_.push_back(term); }

  // Returns the last write that both data sets hold.
  WriteId Common(WriteId one, WriteId other) const;
  bool Holds(WriteId data, WriteId write) const { return Common(data, write) == write; }
  // Returns the part of `data` up to `offset`.
  WriteId Prefix(WriteId data, StreamOffset offset) const;
  // Tells whether `data` is exactly that term's stream up to that offset.
  bool IsAt(WriteId data, uint64_t term, StreamOffset offset) const;
  // Tells whether the first election of `history` after the write was unclean. Only the ids of its entries are trusted.
  bool WasDroppedUncleanly(WriteId write, const TermHistory& history) const;

 private:
  std::vector<Write> writes_{Write{.acknowledged = true}};
  std::vector<Term> terms_;
};

}  // namespace norn::scenarios::exhaustive
