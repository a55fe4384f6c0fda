#pragma once
// Removes from an archive what no moment of the last `keep_ms` needs.
//
//   K1  It goes by time and never by count, so the small bases after a flush do not push out the good ones.
//   K2  The latest restorable state of every slot stays, however old it is, and so does the latest before the window: a server may come
//       back empty after a long outage.
//   K3  Marks go first, and data stays for a while longer, so that a restore that has begun can end.
//   K4  An object goes before those that it refers to, so an interrupted run leaves nothing that only seems restorable.
//
// Several nodes may run it at once. After an error it removes nothing more.

#include <cstdint>

#include "absl/status/statusor.h"
#include "net/store/object_store.h"

namespace norn::net::archive {

struct RetentionWindow {
  int64_t now_unix_ms = 0;
  int64_t keep_ms = 0;  // above 0
};

// Returns the number of objects that it has removed. Parks.
absl::StatusOr<uint64_t> RemoveExpired(store::ObjectStore& store, RetentionWindow window);

}  // namespace norn::net::archive
