#pragma once
// UsageTable: what each node of a cluster has counted for each user. Every node has a copy, and copies merge in any order.
//
//   M1  Only a node itself adds to its cells, and a merge takes the greater of two numbers. So nothing counts twice (a grow-only counter).
//   M2  No cell is ever removed. So a sum does not fall when a node restarts or leaves.
//
// Pure; never parks.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/meter/usage.h"

namespace norn::meter {

struct Cell {
  bool operator==(const Cell&) const = default;

  std::string user;
  std::string node;
  Usage usage;
};

// A request of NODEUSAGE, or its reply.
struct Note {
  bool operator==(const Note&) const = default;
  std::string Encode() const;
  static std::optional<Note> Decode(std::string_view bytes);

  // Of the process that replies, and a version of its usage table: in a request, up to where the sender has it; in a reply, up to where
  // `cells` go.
  std::string run = {};
  uint64_t version = 0;
  std::vector<Cell> cells = {};
  bool more = false;                      // further cells did not fit
  std::optional<RateShares> shares = {};  // in the requests of the node that shares rates out
};

class UsageTable {
 public:
  // Adds to the cells of `node` what `since_start` has gained since the last call.
  void Count(const std::string& node, const UsageByUser& since_start);
  void Merge(const std::vector<Cell>& cells);

  // Grows with each change of this copy.
  uint64_t version() const { return version_; }
  // Sets `cells`, `version` and `more` of a note: the changes after `since`, oldest first, about `bytes_max` of them.
  Note ChangesSince(uint64_t since, size_t bytes_max) const;
  UsageByUser Sums() const;
  // By node.
  std::map<std::string, Usage> CellsOf(const std::string& user) const;

  std::string FileBytes() const;
  // Returns false, and merges nothing, if the bytes are damaged.
  bool MergeFile(std::string_view bytes);

 private:
  using Key = std::pair<std::string, std::string>;  // user and node
  struct Entry {
    Usage usage;
    uint64_t version = 0;
  };
  using Entries = std::map<Key, Entry>;

  void Raise(const Key& key, const Usage& usage);

  Entries entries_;
  std::map<uint64_t, Entries::const_iterator> by_version_;
  uint64_t version_ = 0;
  UsageByUser counted_;
};

}  // namespace norn::meter
