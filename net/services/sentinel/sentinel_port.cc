#include "net/services/sentinel/sentinel_port.h"

#include "engine/acl/users.h"
#include "engine/base/status.h"
#include "engine/command/shared_config_control.h"
#include "engine/fiber/spawn.h"
#include "net/wire/accept_loop.h"
#include "net/wire/address_text.h"
#include "net/wire/resp_parser.h"
#include "net/wire/write_all.h"

#include <fmt/format.h>

#include <algorithm>
#include <new>
#include <set>
#include <utility>

namespace norn::net {
namespace {

constexpr size_t kSentinelRequestBytesMax = size_t{64} * 1024;
constexpr size_t kSentinelPendingBytesMax = size_t{256} * 1024;  // of messages for one client
constexpr size_t kSentinelReadBytes = 2048;
constexpr size_t kSentinelCommandsAtOnce = 16;
constexpr Duration kSentinelWatchPause = Duration::Millis(20);
constexpr Duration kSentinelReplyTime = Duration::Seconds(10);
constexpr Duration kSuccessorAnswerTime = Duration::Seconds(2);

// The address without its port and brackets.
std::string IpOfAddress(std::string_view address) {
  address = address.substr(0, address.rfind(':'));
  if (address.starts_with('[')) address = address.substr(1, address.size() - 2);
  return std::string(address);
}

}  // namespace

absl::Status CheckSentinelOptions(const config::Options& o) {
  const auto refuse = [](const char* why) { return absl::InvalidArgumentError(why); };
  if (o.cluster_single_shard && (!o.cluster_enabled || o.cluster_old_bus)) {
    return refuse("cluster-single-shard needs a cluster of norn nodes (cluster-enabled yes)");
  }
  if (o.sentinel_port == 0 && o.sentinel_tls_port == 0) return absl::OkStatus();
  if (!o.cluster_single_shard) return refuse("sentinel-port needs cluster-single-shard");
  if (o.sentinel_tls_port != 0 && o.tls_port == 0)
    return refuse("sentinel-tls-port needs tls-port");
  const auto is_plain = [](char c) { return c > ' ' && c <= '~' && c != ','; };
  if (o.sentinel_name.empty() || !std::ranges::all_of(o.sentinel_name, is_plain)) {
    return refuse("sentinel-name must be printable characters without spaces or commas");
  }
  // The OS would distribute the connections between both listeners.
  const int64_t bus_port =
      o.cluster_port != 0 ? o.cluster_port : (o.tls_cluster ? o.tls_port : o.port) + 10000;
  const std::multiset<int64_t> ports = {o.port,   o.tls_port,      o.metrics_port,
                                        bus_port, o.sentinel_port, o.sentinel_tls_port};
  for (const int64_t port : {o.sentinel_port, o.sentinel_tls_port}) {
    if (port != 0 && ports.count(port) > 1)
      return refuse("sentinel-port is another port of this node");
  }
  return absl::OkStatus();
}

SentinelPort::SentinelPort(const ServiceContext& service)
    : node_(service.node),
      cluster_(*service.cluster),
      peers_(*service.peers),
      tls_(service.tls),
      subscribed_(node_.env().executor()) {}

// ---- listening ----

absl::Status SentinelPort::Start() {
  if (absl::Status plain = Listen(options().sentinel_port, false); !plain.ok()) return plain;
  if (absl::Status tls = Listen(options().sentinel_tls_port, true); !tls.ok()) return tls;
  if (listeners_.empty()) return absl::OkStatus();
  started_ = Now();
  SpawnFiber(node_.env().executor(), [this] { Watch(); });
  node_.state(0).log.Notice("Answering as a Sentinel for '{}'.", options().sentinel_name);
  return absl::OkStatus();
}

absl::Status SentinelPort::Listen(int64_t port, bool tls) {
  if (port == 0) return absl::OkStatus();
  const size_t before = listeners_.size();
  absl::Status missing = absl::InvalidArgumentError("sentinel-port needs an address in bind");
  for (const std::string& word : options().bind) {
    const BindAddress place = ParseBind(word, port);
    auto opened = node_.env().network().Listen(
        place.address, {.backlog = static_cast<int>(options().tcp_backlog)});
    if (!opened.ok()) {
      missing = absl::UnavailableError(fmt::format("Failed listening on {} (sentinel-port): {}",
                                                   place.address, MessageOf(opened.status())));
      if (place.optional) continue;
      return missing;
    }
    listeners_.push_back(*std::move(opened));
    SpawnFiber(node_.env().executor(),
               [this, listener = listeners_.back().get(), tls] { AcceptLoop(*listener, tls); });
  }
  return listeners_.size() == before ? missing : absl::OkStatus();
}

void SentinelPort::Stop() {
  for (const auto& listener : listeners_) listener->Close();
}

void SentinelPort::AcceptLoop(env::Listener& listener, bool tls) {
  env::Executor& executor = node_.env().executor();
  RunAcceptLoop(node_.env(), listener, [&](std::unique_ptr<env::Stream> stream) {
    try {
      const auto held = std::make_shared<std::unique_ptr<env::Stream>>(std::move(stream));
      SpawnFiber(executor, [this, held, tls] { Welcome(std::move(*held), tls); });
    } catch (const std::bad_alloc&) {
      ++node_.state(0).stats.connections_rejected;
    }
    executor.Yield();
  });
}

// ---- clients ----

bool SentinelPort::MayLackUsers() { return node_.shared_config()->MayLackUsers(); }

std::vector<ClientInfo> SentinelPort::Clients() {
  std::vector<ClientInfo> all;
  for (const auto& [id, client] : clients_) {
    if (client->killed) continue;
    ClientInfo& info = all.emplace_back(client->session.Describe());
    info.session.peer_address = client->stream.PeerAddress();
    info.session.local_address = client->stream.LocalAddress();
    info.age_s = (Now() - client->created).millis() / 1000;
    info.idle_s = (Now() - client->last_command_at).millis() / 1000;
  }
  return all;
}

void SentinelPort::Kill(ClientId client) {
  Client& victim = *clients_.at(client.value);
  victim.killed = true;
  victim.stream.Close();
}

std::string SentinelPort::InfoSection(std::string_view name) {
  if (name == "clients") {
    const auto subscribed = [](const auto& entry) { return entry.second->session.subscribed(); };
    return fmt::format(
        "# Clients\r\nconnected_clients:{}\r\nmaxclients:{}\r\nblocked_clients:0\r\n"
        "pubsub_clients:{}\r\n",
        clients_.size(), options().maxclients, std::ranges::count_if(clients_, subscribed));
  }
  if (name == "stats") {
    return fmt::format(
        "# Stats\r\ntotal_connections_received:{}\r\ntotal_commands_processed:{}\r\n"
        "rejected_connections:{}\r\n",
        connections_, commands_, rejected_);
  }
  const env::ProcessStats process = node_.env().Stats();
  if (name == "cpu") {
    return fmt::format("# CPU\r\nused_cpu_sys:{:.6f}\r\nused_cpu_user:{:.6f}\r\n",
                       static_cast<double>(process.cpu_system_us) / 1e6,
                       static_cast<double>(process.cpu_user_us) / 1e6);
  }
  CHECK(name == "server");
  const int64_t uptime_s = (Now() - started_).millis() / 1000;
  return fmt::format(
      "process_id:{}\r\ntcp_port:{}\r\nuptime_in_seconds:{}\r\nuptime_in_days:{}\r\n", process.pid,
      options().sentinel_port != 0 ? options().sentinel_port : options().sentinel_tls_port,
      uptime_s, uptime_s / 86400);
}

void SentinelPort::RunHandler(const CommandSpec& spec, std::span<const std::string_view> args,
                              Session& session, ReplyWriter& reply) {
  Effect effect;
  RequestBudget memory;
  CommandContext context{.words = args,
                         .spec = &spec,
                         .reply = reply,
                         .session = session,
                         .keys = node_.state(0).view(),
                         .moment = {},
                         .now = node_.env().clock().Wall(),
                         .instant = Now(),
                         .options = options(),
                         .node = node_,
                         .scripts = nullptr,
                         .effect = effect,
                         .memory = memory};
  spec.handler(context);
}

// As on the data port, unless this port has a password.
bool SentinelPort::IsProtectedFrom(std::string_view peer) {
  if (!options().protected_mode || !Password().empty()) return false;
  if (peer.starts_with("127.") || peer.starts_with("[::1]")) return false;
  return acl::Find(*node_.state(0).users, acl::kDefaultUser)->needs_no_password();
}

void SentinelPort::Welcome(std::unique_ptr<env::Stream> stream, bool tls) {
  const bool denied = IsProtectedFrom(stream->PeerAddress());
  const bool recheck = node_.shared_config()->MayLackUsers();
  const std::optional<ClientId> id = denied ? std::nullopt : node_.clients().Admit(*stream);
  if (!id) {
    ++rejected_;
    ++node_.state(0).stats.connections_rejected;
    const std::string_view error =
        denied ? "-DENIED Running in protected mode: set sentinel-password or requirepass\r\n"
               : "-ERR max number of clients reached\r\n";
    if (!tls) WriteAll(*stream, error, Instant::Past());
    return stream->ShutdownWrite();
  }
  SentinelAudience audience{.tls = tls, .local_ip = IpOfAddress(stream->LocalAddress())};
  stream->SetKeepAlive({static_cast<int>(options().tcp_keepalive)});
  if (tls) stream = tls_.Accept(std::move(stream), TlsEndpoint::CheckOfClients(options()));
  if (stream != nullptr) {
    Client client(*this, node_.env().executor(), *stream, std::move(audience), *id);
    client.recheck = recheck;
    client.created = client.last_command_at = Now();
    ++connections_;
    clients_[id->value] = &client;
    Converse(client);
    clients_.erase(id->value);
    stream->Close();
    client.output.AwaitEnd();
  }
  node_.clients().Release();
}

bool SentinelPort::StaysAdmitted(Client& client) {
  if (!client.recheck) return true;
  client.recheck = node_.shared_config()->MayLackUsers();
  return !IsProtectedFrom(client.stream.PeerAddress());
}

void SentinelPort::Converse(Client& client) {
  SentinelSession& session = client.session;
  RespParser parser;
  CommandBatch batch;
  std::string input;
  for (bool ends = false; !ends && StaysAdmitted(client);) {
    const ParseLimits limits{.bulk_bytes_max = kSentinelRequestBytesMax,
                             .authenticated = session.authenticated()};
    size_t consumed = 0;
    batch.Clear();
    const auto outcome = parser.Parse(input, limits, kSentinelCommandsAtOnce, batch, &consumed);
    ByteBuffer replies;
    for (const ParsedCommand& command : batch.commands) {
      while (Now() < paused_until_) node_.env().executor().Park(paused_until_);
      if (session.ended() || client.killed) break;
      client.last_command_at = Now();
      ++commands_;
      session.Run({&batch.words[command.first_word], command.word_count}, replies);
      // A message must not overtake a reply while a later command parks.
      if (session.subscribed() && !replies.empty()) client.output.Send(replies);
    }
    input.erase(0, consumed);
    if (session.subscribed() && !told_.contains(session.audience())) {
      told_[session.audience()] = View(session.audience());
      subscribed_.WakeAll();
    }
    const bool malformed = outcome == RespParser::Outcome::kError;
    const bool too_long = input.size() > kSentinelRequestBytesMax;
    if (malformed || too_long) {
      ReplyWriter(replies, Resp::k2)
          .Error(malformed ? parser.error() : "ERR Protocol error: too big request");
    }
    ends = malformed || too_long || session.ended();
    if (!replies.empty() && !client.output.Send(replies)) return;
    if (!client.output.Flush(Now() + kSentinelReplyTime) || ends) return;
    node_.env().executor().Yield();
    if (outcome == RespParser::Outcome::kFull) continue;
    char bytes[kSentinelReadBytes];
    const env::IoResult read = client.stream.Read(bytes, Instant::Never());
    if (!read.ok()) return;
    input.append(bytes, read.bytes);
  }
}

// ---- the shard ----

SentinelView SentinelPort::View(const SentinelAudience& audience) {
  return SentinelViewOf(*cluster_.started_member(), options().sentinel_name, audience, Now());
}

void SentinelPort::Watch() {
  for (;;) {
    while (told_.empty()) subscribed_.Wait(Instant::Never());
    node_.env().executor().Park(Now() + kSentinelWatchPause);
    std::erase_if(told_, [this](const auto& told) {
      return std::ranges::none_of(clients_, [&](const auto& entry) {
        const SentinelSession& session = entry.second->session;
        return session.subscribed() && session.audience() == told.first;
      });
    });
    for (auto& [audience, told] : told_) {
      SentinelView view = View(audience);
      if (!view.reliable()) continue;
      if (told.reliable()) Publish(audience, SentinelMessages(told, view));
      told = std::move(view);
    }
  }
}

void SentinelPort::Publish(const SentinelAudience& audience,
                           const std::vector<SentinelMessage>& messages) {
  if (messages.empty()) return;
  for (const auto& [id, client] : clients_) {
    if (client->session.audience() != audience) continue;
    ByteBuffer pushes;
    for (const SentinelMessage& message : messages) client->session.Deliver(message, pushes);
    if (!pushes.empty()) client->output.Send(pushes);
    if (client->output.pending_bytes() > kSentinelPendingBytesMax) client->stream.Close();
  }
}

bool SentinelPort::LacksLink(const std::string& replica) {
  const PeerCommand role = {"ROLE"};
  const auto replies = peers_.Ask({.node = replica}, {&role, 1}, Now() + kSuccessorAnswerTime);
  if (!replies.ok()) return false;  // the next request reports why
  const std::vector<Reply>& fields = replies->front().elements;
  return fields.size() == 5 && fields[3].text != "connected";
}

std::string SentinelPort::Failover() {
  const cluster::Member& member = *cluster_.started_member();
  if (member.election().paused() || member.election().manual_running()) {
    return "INPROG Failover already in progress";
  }
  std::string error = "NOGOODSLAVE No suitable replica to promote";
  for (const std::string& id : Successors(member, Now())) {
    if (LacksLink(id)) continue;
    node_.state(0).log.Notice("SENTINEL FAILOVER: asking replica {} to take over.", id);
    const PeerCommand command = {"CLUSTER", "FAILOVER"};
    const auto replies = peers_.Ask({.node = id}, {&command, 1}, Now() + kSuccessorAnswerTime);
    // A replica that has not answered may be taking over.
    if (!replies.ok())
      return fmt::format("NOGOODSLAVE Replica {} {}", id, MessageOf(replies.status()));
    if (!replies->front().IsError()) {
      ++failovers_;
      return {};
    }
    // Only the replica knows whether it may join the in-sync set.
    error = fmt::format("NOGOODSLAVE Replica {} {}", id,
                        MessageOf(RefusalOfPeer(replies->front().text)));
  }
  return error;
}

std::string SentinelPort::InfoLines() {
  return fmt::format(
      "sentinel_port:{}\r\nsentinel_names_primary:{:d}\r\nsentinel_clients:{}\r\n"
      "sentinel_commands:{}\r\nsentinel_failovers:{}\r\n",
      options().sentinel_port, View({}).reliable(), clients_.size(), commands_, failovers_);
}

}  // namespace norn::net
