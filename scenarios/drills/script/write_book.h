#pragma once
// The judge of writes. Each hash tag has one list, and each attempt to write appends a number of its own.
//
// A number that was acknowledged, or shown by a primary, is in every later read, unless an excuse applies. One that was refused is in
// none, none is there twice, and the two of a transaction are there together. With synchronous replication, one that a read has
// shown to be deleted never returns. Acknowledged writes of one pipeline are in its order.
//
// No excuse covers an acknowledged write that a primary and its replica both had when the only fault of that time began.
//
// Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/time.h"
#include "scenarios/drills/script/costs.h"

namespace norn::scenarios::drills {

// Tells whether the deed with that index is a fault of one node that no other action has come near, from `recovery` before it until
// now. Manual failovers, slot moves and an orderly stop of the same node do not count.
bool IsOnlyFault(const Deeds& deeds, size_t index, Duration recovery);

class WriteBook {
 public:
  struct Settings {
    size_t nodes = 0;
    size_t tags = 0;
    bool promised = false;  // synchronous replication is on
    Duration recovery;      // from the end of an action until the nodes are in step again
    Duration unsynced;      // how old a write may be that a log has not synced
  };
  enum class Fate : uint8_t { kUnknown, kAcknowledged, kRefused };
  enum class Source : uint8_t { kPrimary, kAnyMember };

  // `deeds` outlives this.
  WriteBook(const Settings& settings, const Deeds& deeds);

  // Returns the number to append. `twin`: the one before it, in the same transaction.
  size_t Begin(size_t tag, Instant now, std::optional<size_t> twin = std::nullopt);
  void End(size_t number, Fate fate, size_t node, Instant now);
  // The client cannot tell which node ran it.
  void EndAtEndpoint(size_t number, Fate fate, Instant now);
  // Both are of one tag, and were sent in this order on one connection.
  void NoteOrder(size_t earlier, size_t later) { writes_[later].follows = earlier; }

  // A node answered for the tag, as a primary or a replica, or sent the client elsewhere.
  void SetMember(size_t tag, size_t node, bool member, Instant now);
  // It had these numbers when it was asked.
  void SawAt(size_t node, std::span<const size_t> numbers, Instant asked);
  // A primary and its replica both have the write, and the next deed is a fault.
  void NoteReplicated(size_t number);
  // The tag's slot is being given to the shard of that node.
  void NoteMove(size_t tag, size_t to, Instant now);
  // The same, key by key: the slot is open until NoteClosed.
  void NoteOpen(size_t tag, size_t to, Instant now);
  void NoteClosed(size_t tag, Instant now) { tags_[tag].open_until = now; }
  bool IsMember(size_t tag, size_t node) const { return tags_[tag].members[node].is; }
  // Also a node that may have become one while it was away.
  bool MayBeMember(size_t tag, size_t node) const {
    return IsMember(tag, node) || tags_[tag].moved;
  }

  // Judges the list that a primary returned. Returns what is wrong, or "".
  std::string Read(size_t tag, size_t node, std::span<const size_t> list, Instant asked,
                   Instant now);

  // The same for a list that an endpoint fetched from some node. The book learns nothing from it.
  std::string ReadAtEndpoint(size_t tag, Source source, std::span<const size_t> list,
                             Instant asked) const;

  // All nodes agree who leads: no read is stale any more.
  void Settle() { settled_ = true; }

  // How many lost writes each excuse covered.
  const std::map<std::string_view, uint64_t>& excuses() const { return excuses_; }

 private:
  struct Write {
    size_t tag = 0;
    Instant sent;
    std::optional<size_t> twin;
    std::optional<size_t> follows = std::nullopt;
    Fate fate = Fate::kUnknown;
    bool at_endpoint = false;             // it was acknowledged there, so `node` says nothing
    Instant known_at = Instant::Never();  // from then on it must be there
    size_t node = 0;                      // that acknowledged or showed it
    std::vector<Instant> seen_at = {};    // by node; Past(): never
    Instant gone_at = Instant::Never();   // a read lacked it, and an excuse applied
    std::optional<size_t> replicated_before = std::nullopt;  // the index of a deed
  };
  struct Member {
    bool is = false;
    Instant was_at = Instant::Past();
    bool at_source = false;  // of the last move key by key
  };
  struct Tag {
    std::vector<Member> members;
    std::vector<size_t> writes = {};
    bool moved = false;
    Instant opened_at = Instant::Never();
    Instant open_until = Instant::Past();
  };
  using NodeTest = std::function<bool(size_t node)>;

  std::string WhatIsForeign(size_t tag, std::span<const size_t> list,
                            std::vector<bool>* present) const;
  std::string WhatIsDisordered(size_t tag, std::span<const size_t> list) const;
  bool Did(size_t node, Costs costs, Instant since) const;
  bool AnyDidSince(Costs costs, Instant since) const;
  bool AnyDid(Costs costs) const { return AnyDidSince(costs, Instant::Past()); }
  bool AnyMember(const Write& write, const NodeTest& test) const;
  bool MustSurvive(const Write& write) const;
  bool IsTakenBack(const Write& write) const;
  bool IsTargetsOwn(const Write& write) const;
  bool Keeps(const Write& write, size_t node) const;
  std::string_view Excuse(const Write& write) const;
  std::string_view ExcuseWithoutPromise(const Write& write) const;
  std::string_view ExcuseAtEndpoint(const Write& write) const;
  bool MayBeStale(const Write& write, size_t reader, Instant asked) const;
  bool MayReturn() const;
  bool MayBeUnlogged(const Write& write) const;
  bool MayBeUnsynced(const Write& write) const;

  const Settings settings_;
  const Deeds& deeds_;
  std::vector<Write> writes_;
  std::vector<Tag> tags_;
  std::map<std::string_view, uint64_t> excuses_;
  bool settled_ = false;
};

}  // namespace norn::scenarios::drills
