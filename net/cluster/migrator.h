#pragma once
// Carries values to other servers for MIGRATE: as a client that sends RESTORE (RESTORE-ASKING from a cluster node, because the
// target is still importing the slot). A connection is kept for ten seconds after its last use, since whoever moves a slot calls
// MIGRATE again and again.
//
// An object for each executor; calls come from there.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/command/migration_control.h"
#include "engine/exec/partition/executor_state.h"
#include "net/peer/login.h"

namespace norn::net {

class ClusterView;

class Migrator : public MigrationControl {
 public:
  // `cluster` is null outside of cluster mode. All outlive it.
  Migrator(ExecutorState& state, TlsEndpoint& tls, ClusterView* cluster)
      : state_(state), tls_(tls), cluster_(cluster) {}

  MigrationResult Migrate(const MigrationRequest& request) override;
  size_t cached_connections() const override { return connections_.size(); }
  bool IsInDoubt(SlotId slot, std::string_view key) override;
  bool AdmitKey(SlotId slot, ClientId client) override;
  void NoteWritten(SlotId slot, DbIndex db, std::string_view key) override;

 private:
  struct Connection {
    RespClient client = {};
    Login login = {};  // what it has passed
    Instant used_at = {};
    bool busy = false;
  };
  using Target = std::pair<std::string, int64_t>;
  // One MIGRATE.
  struct Transfer {
    const MigrationRequest& request;
    Login login;
    bool leaves_slot = false;                  // takes keys out of a slot that migrates
    std::vector<std::string_view> syncs = {};  // verbs of SYNCSLOTS that follow the keys
    MigrationResult result = {};
    std::vector<bool> unconfirmed = {};  // by key: the target may have it all the same
  };
  // How far one attempt came.
  enum class Outcome : uint8_t { kDone, kCannotConnect, kWriteFailed, kReadFailed, kOvertaken };

  std::optional<ExpectedNode> ExpectedAt(const MigrationRequest& request,
                                         const std::string& slot_target);
  void Carry(Transfer& transfer);
  // Runs in a fiber of its own for as long as there are connections.
  void CloseIdleConnections();
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(const Transfer& transfer);
  Outcome Attempt(Transfer& transfer, Connection& connection);
  absl::Status Introduce(const Transfer& transfer, Connection& connection);
  Outcome SendKeys(Transfer& transfer, RespClient& client);
  Instant Now() { return state_.env.clock().Now(); }

  ExecutorState& state_;
  TlsEndpoint& tls_;
  ClusterView* const cluster_;
  std::map<Target, Connection> connections_;
};

}  // namespace norn::net
