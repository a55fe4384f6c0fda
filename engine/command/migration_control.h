#pragma once
// What MIGRATE asks of the node: to carry values to another server. Implemented by net's Migrator; an interface because commands
// stand below it on the ladder.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/key_slot.h"
#include "engine/base/time.h"

namespace norn {

// The reply to a RESTORE-ASKING that is not admitted. Its connection is closed.
inline constexpr std::string_view kMoveOvertaken =
    "TRYAGAIN The source of the slot has given up this connection";

struct MovingKey {
  std::string_view key;
  std::string payload;      // as DUMP replies it
  int64_t deadline_ms = 0;  // how long it lives from now on; 0: for ever
};

struct MigrationRequest {
  std::string host;
  int64_t port = 0;
  int64_t db = 0;
  Duration timeout;  // of each step
  bool replace = false;
  bool copy = false;     // the keys also stay here
  std::string user;      // empty: none
  std::string password;  // empty: no AUTH
  std::vector<MovingKey> keys;
};

struct MigrationResult {
  std::vector<bool> arrived;  // by key
  // Empty: all arrived. Otherwise the error's whole text ("IOERR ...", "ERR Target instance replied with error: ...").
  std::string error;
};

class MigrationControl {
 public:
  virtual ~MigrationControl() = default;
  // Restores the keys there. Keeps its connections for a while. Called from any executor; parks.
  virtual MigrationResult Migrate(const MigrationRequest& request) = 0;
  // How many connections it keeps now. Called from its own executor.
  virtual size_t cached_connections() const = 0;

  // ---- in a cluster (net/migration/key_moves.h); these require the slot's token, and never park ----
  // At the source of an open slot: tells whether the target may have a copy of this key that must not answer.
  virtual bool IsInDoubt(SlotId slot, std::string_view key) = 0;
  // At the target: tells whether this client may still bring a key of the slot, and notes that it does.
  virtual bool AdmitKey(SlotId slot, ClientId client) = 0;
  // At the target: a client that the source sent here writes this key.
  virtual void NoteWritten(SlotId slot, DbIndex db, std::string_view key) = 0;
};

}  // namespace norn
