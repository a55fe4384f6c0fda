#pragma once
// Finds the place of a new history in the archive: the parent that it continues, and the notes from which readers derive its owner and
// its order (net/backup/archive/owners.h).

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/archive/sealed_store.h"

namespace norn::net::archive {

// This node's stream agrees with that of `replication_id` up to `end`.
struct Ancestor {
  std::string replication_id;
  StreamOffset end = 0;
};

// What a node knows of a history when it begins.
struct HistoryOrigin {
  std::string began = {};  // one of kBegan...
  int64_t unix_ms = 0;
  StreamOffset offset = 0;
  std::string shard = {};     // empty outside a cluster
  std::string previous = {};  // the last history of this node, perhaps of an earlier process
  std::vector<Ancestor> ancestors = {};  // the nearest first
  bool may_continue = false;             // one of them
};

struct HistoryLinks {
  std::string parent = {};  // empty: there is none
  StreamOffset fork = 0;
  int64_t parent_unix_ms = 0;  // of its last sample
  bool has_ancestor = false;   // that it should have continued
  std::string lost = {};       // a history with writes that the files of this node lack
  std::set<Note> notes = {};
};

// A parent must reach `backlog_begin`. Parks.
absl::StatusOr<HistoryLinks> FindLinks(store::ObjectStore& store, const std::string& id,
                                       const HistoryOrigin& origin, StreamOffset backlog_begin);

// Leaves in `notes` those that were not stored. Parks.
absl::Status StoreNotes(SealedStore& store, std::set<Note>* notes);

}  // namespace norn::net::archive
