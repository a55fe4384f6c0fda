#pragma once
// Owners: which histories of an archive belong to one server or cluster, and in which order they came.
//
// Writers agree on nothing, and wait for no lock. Each notes what it knows (Note), and every reader derives the same result:
//
//   group    histories whose writers were in contact: one process, the primaries of a running cluster, a deposed primary and its
//            successor. Copied disks cannot join a group.
//   family   groups that descend from each other, or have the same node ids. A server that starts without files founds a family.
//   owner    a part of a family. A group has the owner of its predecessor, unless an earlier group of that owner went on writing the
//            same shard. It is then a clone, and a new owner.
//
//   O1  Only later segments tell a clone from a restart. So a clone of an idle server counts as its successor for up to a heartbeat.
//   O2  A history precedes those that saw it ended when they began, whatever the clocks say.
//   O3  All histories of norn 0.5.0 are one group.
//
// Pure.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "net/backup/archive/catalog.h"

namespace norn::net::archive {

using Histories = std::vector<const ArchivedHistory*>;

struct Owner {
  int64_t begin_unix_ms() const { return histories.front()->begin_unix_ms(); }
  // Returns false if it never took a write, and began empty or is a copy that has become a replica.
  bool HasData() const;
  // It has ended without data, as a new server does that is made a replica.
  bool IsVoid() const;
  // Tells whether a history had begun by then, and ended at most `silence_ms` before.
  bool WasWritingAt(int64_t unix_ms, int64_t silence_ms) const;

  std::string name;
  Histories histories = {};  // at least one; each after those that precede it
  int64_t end_unix_ms = 0;   // of those without a successor
};

class Owners {
 public:
  // `catalog` must outlive it. It finds rivals only among histories whose logs are listed.
  explicit Owners(const Catalog& catalog);

  // The earliest first.
  const std::vector<Owner>& all() const { return owners_; }
  // Returns how many are not void.
  size_t count() const;
  // Each returns null if there is none.
  const Owner* Named(std::string_view name) const;
  const Owner* Of(const std::string& history) const;
  const Owner* Of(const SettingsName& settings) const;

  // The next three require a history of the catalog. This one returns its place in an order that respects O2.
  size_t Rank(const std::string& history) const { return entries_.at(history).rank; }
  // Those of the same owner that directly follow it, and that it directly follows (O2).
  const Histories& Successors(const std::string& history) const {
    return entries_.at(history).successors;
  }
  const Histories& Predecessors(const std::string& history) const {
    return entries_.at(history).predecessors;
  }
  // Returns a key that orders a moment of a history among all others: by time, except where that contradicts O2.
  std::tuple<int64_t, size_t, int64_t> OrderOf(const std::string& history, int64_t unix_ms) const;
  // Returns those of an owner, in that order.
  std::vector<SettingsName> SettingsOf(const Owner& owner, std::vector<SettingsName> all) const;

  // O1. Returns when the next segment is due of the writers that another group may have replaced, or only joined; 0 if there are none.
  int64_t UnsettledUntil(int64_t now_unix_ms) const;

 private:
  struct Entry {
    size_t rank = 0;
    size_t owner = 0;
    int64_t replaced_unix_ms = kEndOfTimeMs;  // the earliest beginning of those that follow it
    std::string group = {};
    std::string family = {};
    Histories successors = {};
    Histories predecessors = {};
  };
  Entry& At(const ArchivedHistory* history) { return entries_.at(history->name.id); }
  const Entry& At(const ArchivedHistory* history) const { return entries_.at(history->name.id); }

  void Link();
  void Sort();
  void Join();
  void Assign(const Histories& group, const std::string& family_name);
  std::string InheritedName(const Histories& group, const std::string& family_name) const;
  bool HasRival(const Histories& group, const Owner& owner) const;
  bool AreRivals(const ArchivedHistory& earlier, const ArchivedHistory& later) const;
  bool Precedes(const ArchivedHistory& earlier, const ArchivedHistory& later) const;
  void Finish();

  const Catalog& catalog_;
  std::map<std::string, Entry> entries_;
  Histories sorted_;
  std::vector<Owner> owners_;
};

}  // namespace norn::net::archive
