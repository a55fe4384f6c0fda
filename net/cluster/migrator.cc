#include "net/cluster/migrator.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "engine/base/byte_buffer.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/effect_log.h"
#include "net/cluster/cluster_view.h"
#include "net/migration/slot_migration.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

constexpr Duration kKeepIdle = Duration::Seconds(10);
constexpr std::string_view kWriteError = "IOERR error or timeout writing to target instance";
constexpr std::string_view kReadError = "IOERR error or timeout reading from target instance";

void AppendRestore(ByteBuffer& out, const MovingKey& key, bool asking, bool replace) {
  const std::string ttl = fmt::format("{}", key.deadline_ms);
  std::array<std::string_view, 5> words = {asking ? "RESTORE-ASKING" : "RESTORE", key.key, ttl,
                                           key.payload, "REPLACE"};
  AppendCommand(&out, std::span<const std::string_view>(words.data(), replace ? 5 : 4));
}

std::string TargetError(std::string_view error) {
  return fmt::format("ERR Target instance replied with error: {}", error);
}

// Tells whether the command has run in spite of this error.
bool IsUncommitted(const Reply& reply) {
  return reply.IsError() && reply.text.starts_with("UNCOMMITTED");
}

}  // namespace

MigrationResult Migrator::Migrate(const MigrationRequest& request) {
  const Credentials credentials{.user = request.user, .password = request.password};
  Transfer transfer{.request = request, .login = {.credentials = credentials, .db = request.db}};
  transfer.result.arrived.assign(request.keys.size(), false);
  transfer.unconfirmed.assign(request.keys.size(), false);
  if (cluster_ == nullptr) {
    Carry(transfer);
    return transfer.result;
  }
  KeyMoves& moves = cluster_->migrations().key_moves();
  const SlotId slot = KeySlot(request.keys.front().key);
  if (const absl::Status settled = moves.SettleNow(slot, credentials, request.timeout);
      !settled.ok()) {
    transfer.result.error = fmt::format(
        "IOERR the target of the slot has yet to drop its copies of keys whose move broke off: {}",
        MessageOf(settled));
    return transfer.result;
  }
  const std::string slot_target = request.copy ? std::string() : moves.TargetOf(slot);
  transfer.leaves_slot = !slot_target.empty();
  transfer.login.node = ExpectedAt(request, slot_target);
  if (transfer.leaves_slot && transfer.login.node &&
      cluster_->peers().Find(transfer.login.node->id).value_or(PeerNode()).norn) {
    // V3 and V5 of move_durability.h
    if (state_.options().appendonly) transfer.syncs.emplace_back("SYNCLOG");
    transfer.syncs.emplace_back("SYNCREPLICAS");
  }
  transfer.login.durable = state_.options().target_sync_replicas != 0;
  Carry(transfer);
  if (transfer.leaves_slot && moves.MayBeReplaced()) {  // M6 of key_moves.h
    for (size_t i = 0; i < request.keys.size(); ++i) {
      if (transfer.result.arrived[i]) transfer.unconfirmed[i] = true;
      transfer.result.arrived[i] = false;
    }
    if (transfer.result.error.empty()) transfer.result.error = kMayBeReplaced;
  }
  std::vector<std::string_view> doubtful;
  for (size_t i = 0; i < request.keys.size(); ++i) {
    if (transfer.unconfirmed[i] && !transfer.result.arrived[i])
      doubtful.push_back(request.keys[i].key);
  }
  if (transfer.leaves_slot && !doubtful.empty()) moves.Doubt(slot, doubtful, credentials);
  return transfer.result;
}

bool Migrator::IsInDoubt(SlotId slot, std::string_view key) {
  return cluster_->migrations().key_moves().IsInDoubt(slot, key);
}

bool Migrator::AdmitKey(SlotId slot, ClientId client) {
  return cluster_->migrations().key_discards().AdmitKey(slot, client);
}

void Migrator::NoteWritten(SlotId slot, DbIndex db, std::string_view key) {
  cluster_->migrations().key_discards().NoteWritten(slot, db, key);
}

// An address that the cluster does not know is that of a server outside it, unless the keys leave a slot that migrates.
std::optional<ExpectedNode> Migrator::ExpectedAt(const MigrationRequest& request,
                                                 const std::string& slot_target) {
  PeerDirectory& peers = cluster_->peers();
  std::optional<PeerNode> node = peers.FindAt(request.host, request.port);
  if (!node && !slot_target.empty()) node = peers.Find(slot_target);
  if (!node) return std::nullopt;
  return ExpectedNode{.directory = &peers, .id = node->id, .ip = node->ip};
}

void Migrator::Carry(Transfer& transfer) {
  // One at a time to a target: while another command's keys are under way this one goes over a connection of its own.
  Connection own;
  if (connections_.empty()) SpawnFiber(state_.env.executor(), [this] { CloseIdleConnections(); });
  Connection& kept = connections_[Target(transfer.request.host, transfer.request.port)];
  Connection& connection = kept.busy ? own : kept;
  connection.busy = true;
  // A kept connection may have been closed by the other side meanwhile: that is no reason to fail.
  const bool was_kept = connection.client.connected();
  Outcome outcome = Attempt(transfer, connection);
  const bool unheard = connection.client.ended_there() && !connection.client.heard();
  const bool stale = outcome == Outcome::kWriteFailed || unheard;
  if (outcome != Outcome::kDone) connection = Connection{.busy = true};
  if ((was_kept && stale) || outcome == Outcome::kOvertaken)
    outcome = Attempt(transfer, connection);
  connection.busy = false;
  connection.used_at = Now();
  if (outcome == Outcome::kDone) return;
  connection = Connection{};
  if (outcome == Outcome::kCannotConnect) {
    transfer.result.error = "IOERR error or timeout connecting to the client";
  } else {
    transfer.result.error = outcome == Outcome::kWriteFailed ? kWriteError : kReadError;
  }
}

absl::StatusOr<std::unique_ptr<env::Stream>> Migrator::Connect(const Transfer& transfer) {
  // Valkey: MIGRATE speaks what the cluster speaks.
  constexpr TlsEndpoint::Purpose kPurpose = TlsEndpoint::Purpose::kCluster;
  const std::string address = AddressText(transfer.request.host, transfer.request.port);
  const Instant deadline = Now() + transfer.request.timeout;
  const std::optional<ExpectedNode>& node = transfer.login.node;
  if (!node) return tls_.Connect(address, kPurpose, deadline);
  const PeerRoute route{.node = node->id, .ip = node->ip, .address = address, .purpose = kPurpose};
  return ConnectToPeer(tls_, *node->directory, route, SilenceHooks(), deadline);
}

Migrator::Outcome Migrator::Attempt(Transfer& transfer, Connection& connection) {
  if (!connection.client.connected()) {
    auto stream = Connect(transfer);
    if (!stream.ok()) return Outcome::kCannotConnect;
    connection = {.client = RespClient(*std::move(stream)), .busy = true};
  }
  const absl::Status introduced = Introduce(transfer, connection);
  if (absl::IsUnavailable(introduced)) return Outcome::kReadFailed;
  if (absl::IsFailedPrecondition(introduced)) {
    transfer.result.error = fmt::format("ERR Wrong target instance: {}", MessageOf(introduced));
  } else if (!introduced.ok()) {
    transfer.result.error = TargetError(MessageOf(introduced));
  } else if (transfer.leaves_slot && !cluster_->migrations().key_moves().Leads()) {
    // A successor's fence covers only connections that were made before.
    transfer.result.error = "CLUSTERDOWN The cluster is down";
  } else {
    return SendKeys(transfer, connection.client);
  }
  return Outcome::kDone;
}

// Repeats only the steps of the login that the connection lacks. Valkey: it stays logged in when a later MIGRATE has no AUTH.
absl::Status Migrator::Introduce(const Transfer& transfer, Connection& connection) {
  Login& had = connection.login;
  Login login = transfer.login;
  if (login.credentials == had.credentials) login.credentials = {};
  if (login.db == had.db) login.db.reset();
  if (login.node && had.node && login.node->id == had.node->id && (had.durable || !login.durable)) {
    login.node.reset();
  }
  absl::Status status = LogIn(login, connection.client, Now() + transfer.request.timeout);
  if (!status.ok()) return status;
  if (!login.credentials.password.empty()) had.credentials = login.credentials;
  if (login.node)
    had = {.credentials = had.credentials, .node = login.node, .durable = login.durable};
  had.db = transfer.login.db;
  return status;
}

Migrator::Outcome Migrator::SendKeys(Transfer& transfer, RespClient& client) {
  const MigrationRequest& request = transfer.request;
  MigrationResult& result = transfer.result;
  ByteBuffer out;
  for (const MovingKey& key : request.keys) {
    AppendRestore(out, key, cluster_ != nullptr, request.replace);
  }
  for (const std::string_view verb : transfer.syncs) {
    const std::string_view sync[] = {"CLUSTER", "SYNCSLOTS", verb};
    AppendCommand(&out, sync);
  }
  const std::vector<bool> sent_before =
      std::exchange(transfer.unconfirmed, std::vector<bool>(request.keys.size(), true));
  const Instant deadline = Now() + request.timeout;
  if (!client.Send(out.view(), deadline)) return Outcome::kWriteFailed;
  for (size_t i = 0; i < request.keys.size(); ++i) {
    const std::optional<Reply> reply = client.Read(deadline);
    if (!reply && NORN_PLANTED("migrate-unheard")) result.arrived[i] = true;
    if (!reply) return Outcome::kReadFailed;
    if (i == 0 && reply->text == kMoveOvertaken) return Outcome::kOvertaken;
    result.arrived[i] = !reply->IsError();
    transfer.unconfirmed[i] = sent_before[i] || IsUncommitted(*reply);
    if (reply->IsError() && result.error.empty()) result.error = TargetError(reply->text);
  }
  for (size_t i = 0; i < transfer.syncs.size(); ++i) {
    const std::optional<Reply> reply = client.Read(deadline);
    // Other errors are those of an earlier release, or of a user without the right.
    if (reply && reply->text != kTargetNotPrimary && reply->text != kTargetMayBeReplaced) continue;
    result.arrived.assign(request.keys.size(), false);
    transfer.unconfirmed.assign(request.keys.size(), true);
    if (!reply) return Outcome::kReadFailed;
    if (result.error.empty()) result.error = TargetError(reply->text);
  }
  return Outcome::kDone;
}

void Migrator::CloseIdleConnections() {
  do {
    state_.env.executor().Park(Now() + Duration::Seconds(1));
    std::erase_if(connections_, [now = Now()](const auto& entry) {
      return !entry.second.busy && now - entry.second.used_at > kKeepIdle;
    });
  } while (!connections_.empty());
}

}  // namespace norn::net
