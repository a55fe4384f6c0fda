#include "net/cluster/upstream.h"

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/gather.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::net {
namespace {

std::string TextOfUpstream(const config::ReplicaOf& server) {
  return server.host.empty() ? "" : fmt::format("{} {}", server.host, server.port);
}

}  // namespace

std::optional<config::ReplicaOf> ParseUpstream(std::string_view text) {
  if (text.empty()) return config::ReplicaOf();
  const size_t blank = text.find(' ');
  if (blank == 0 || blank > UINT8_MAX) return std::nullopt;
  const std::string_view host = text.substr(0, blank);
  const std::optional<uint64_t> port = ParseUint64(text.substr(blank + 1));
  const bool printable = std::ranges::all_of(host, [](char c) { return c > ' ' && c <= '~'; });
  if (!printable || !port || *port == 0 || *port > UINT16_MAX) return std::nullopt;
  return config::ReplicaOf{.host = std::string(host), .port = static_cast<int64_t>(*port)};
}

Upstream::Upstream(Node& node, Replication& replication, SlotMigrationHost& cluster,
                   std::function<void()> on_change)
    : node_(node),
      replication_(replication),
      cluster_(cluster),
      on_change_(std::move(on_change)),
      saved_(node.env().executor()) {
  if (node.state(0).single_server) replication.SetRoleKeeper(*this);
}

// ---- the file ----

absl::Status Upstream::Load() {
  const auto text = file_.Read();
  if (!text.ok() || !*text) return text.status();
  const std::string& line = **text;
  const std::optional<config::ReplicaOf> server = ParseUpstream(line.substr(0, line.find('\n')));
  if (!server) return file_.Damaged();
  if (server->host.empty()) return absl::OkStatus();
  if (!node_.state(0).single_server) {
    return absl::FailedPreconditionError(fmt::format(
        "{} says that this shard copies an outside server, which needs cluster-single-shard",
        file_.path()));
  }
  server_ = *server;
  TellExecutors();
  return absl::OkStatus();
}

absl::Status Upstream::Set(const config::ReplicaOf& server) {
  while (saving_) saved_.Wait(Instant::Never());
  if (server == server_) return absl::OkStatus();
  saving_ = true;
  const absl::Status saved = file_.Write(TextOfUpstream(server) + "\n");
  if (saved.ok()) {
    server_ = server;
    on_change_();
    TellExecutors();
  } else {
    node_.state(0).log.Warning("Could not save {}: {}", file_.path(), MessageOf(saved));
  }
  saving_ = false;
  saved_.WakeAll();
  return saved;
}

void Upstream::TellExecutors() {
  OnEveryExecutor(node_.env().executor(), node_.executor_count(),
                  [this, follows = is_set()](uint32_t i) {
                    node_.state(i).follows_outside = follows;
                    node_.state(i).waits.WakeAll("slot");
                  });
}

// ---- members ----

std::string Upstream::UpstreamText() const { return TextOfUpstream(server_); }

// U1
bool Upstream::Learn(std::string_view text) {
  const std::optional<config::ReplicaOf> server = ParseUpstream(text);
  return server && Set(*server).ok();
}

void Upstream::Lead() {
  if (node_.state(0).single_server) replication_.SuspendLink();  // its link may be in Learn
  const cluster::ClusterNode& self = cluster_.member()->view().self();
  if (self.is_primary() && !self.owns_slots()) Set({}).IgnoreError();  // logged
  if (!is_set()) return replication_.BecomePrimaryOfShard();
  replication_.FollowOutside(server_.host, server_.port, "the cluster");
}

void Upstream::Pause() {
  paused_ = node_.state(0).single_server;
  if (paused_) replication_.SuspendLink();
}

// An order may have changed the server just before the pause.
void Upstream::Resume() {
  if (std::exchange(paused_, false) && cluster_.member()->view().self().is_primary()) Lead();
}

// ---- orders ----

bool Upstream::Leads() {
  const cluster::RecordedMember& member = cluster_.member();
  return member != nullptr && !member->data().loading &&
         member->view().self().slot_count == kSlotCount && !member->election().paused();
}

bool Upstream::HasKeys() {
  LockSet tokens(node_.env().executor(), node_.state(0).partitions);
  tokens.Collect(EveryPartition(node_.state(0).shard_count));
  uint64_t keys = 0;
  node_.OnEveryShard([&](uint32_t, Keyspace& keyspace) { keys += keyspace.KeyCount(); });
  return keys > 0;
}

std::string Upstream::RefusalOf(const config::ReplicaOf& wanted) {
  if (!Leads()) {
    return "-ERR REPLICAOF is for the primary that owns all slots. Replicas follow it by CLUSTER "
           "REPLICATE.";
  }
  if (wanted.host.empty()) return {};
  if (ParseUpstream(TextOfUpstream(wanted)) != wanted) return "-ERR Invalid master address";
  for (const auto& [id, node] : cluster_.member()->view().nodes()) {
    const cluster::NodeLine line = cluster_.member()->report().LineOf(node);
    const bool same_host = line.ip.str() == wanted.host || line.hostname == wanted.host;
    if (same_host && (line.tcp_port == wanted.port || line.tls_port == wanted.port)) {
      return "-ERR That server is a node of this cluster.";
    }
  }
  if (is_set() || !HasKeys()) return {};  // U3
  return "-ERR REPLICAOF would replace the keys of this shard. To copy another server, FLUSHALL "
         "first.";
}

std::string Upstream::Order(const std::string& host, int64_t port, std::string_view who) {
  if (std::exchange(ordering_, true)) return "-ERR Another REPLICAOF is in progress.";
  const config::ReplicaOf wanted{.host = host, .port = port};
  std::string reply = RefusalOf(wanted);
  if (reply.empty() && wanted != server_) {
    if (const absl::Status saved = Set(wanted); !saved.ok()) {
      reply = fmt::format("-ERR Could not save the order: {}", MessageOf(saved));
    }
    const auto has_asked = [](const ClientInfo& client) {  // U2
      return client.session.replica != nullptr && client.session.replica->facts.asked_upstream;
    };
    node_.clients().Kill(has_asked, ClientId{});
  }
  if (reply.empty()) {
    cluster_.CarryOut();
    reply = Leads() ? replication_.FollowOutside(host, port, who)
                    : "-ERR A failover began meanwhile. Repeat REPLICAOF at the primary.";
  }
  ordering_ = false;
  return reply;
}

}  // namespace norn::net
