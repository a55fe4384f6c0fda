#pragma once
// Retention: removes from an archive what no moment within a history's archive-keep needs.
//
//   K1  It goes by time and never by count, so the small bases after a flush do not push out the good ones.
//   K2  The latest restorable state of every slot of every owner stays, however old it is, and so does that of a shard which came back
//       empty. Only ForgetOwner removes an owner's.
//   K3  Marks go first, and data stays for a while longer, so that a restore that has begun can end.
//   K4  An object goes before those that it refers to, so an interrupted run leaves nothing that only seems restorable.
//   K5  A history ages while it or a successor runs, by the durations that they have recorded. So neither a step of a clock nor an outage
//       makes anything expire.
//   K6  Nothing of another owner is touched while that one writes.
//   K7  What outlives its window is sealed anew with the present key; another owner's objects only if their key was this one's too.
//
// Several nodes may run it at once. An object that cannot be removed keeps only itself and what it refers to.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/time.h"
#include "engine/replication/offset.h"
#include "net/backup/archive/sealed_store.h"

namespace norn::net::archive {

// What one run leaves to the next.
struct RetentionState {
  struct Sighting {
    int64_t segments = -1;
    Instant since = {};
  };
  struct MarkPoint {
    const std::string* history;  // in `history_ids`
    StreamOffset offset;
  };

  std::map<std::string, Sighting> sightings;            // by history
  std::map<std::string, std::vector<MarkPoint>> marks;  // by path; empty: it is unreadable
  std::map<std::string, bool> is_whole;  // by the path of a base that no writer verifies
  std::set<std::string> own_keys;        // ids of those that have sealed objects of this owner
  std::set<std::string> history_ids;
  std::vector<std::string> key_ids;  // with which the marks were read, and `resealed` was sealed
  std::set<std::string> resealed;    // paths
};

struct RetentionRequest {
  std::string history = {};  // that the caller writes
  int64_t now_unix_ms = 0;   // by its clock
  Instant now = {};
  int64_t legacy_keep_ms =
      0;  // for its owner's histories of norn 0.5.0, which have recorded none; 0: for ever
};

struct RetentionResult {
  absl::Status status = {};  // the first error
  uint64_t removed = 0;
  int64_t oldest_segment_age_ms = 0;        // of the caller's owner
  std::vector<std::string> outliving = {};  // paths, for Reseal
  size_t own_outliving = 0;                 // so many of them, the first, are of the caller's owner
};

// All park.
RetentionResult RemoveExpired(store::ObjectStore& store, const RetentionRequest& request,
                              RetentionState* state);
// Removes all of an owner that no other one needs. Its writers must have stopped.
RetentionResult ForgetOwner(store::ObjectStore& store, const std::string& name);

// K7. Objects are rewritten one at a time, since they may be large.
absl::Status Reseal(SealedStore& store, const RetentionResult& run, RetentionState* state);

}  // namespace norn::net::archive
