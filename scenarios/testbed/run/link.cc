#include "scenarios/testbed/run/link.h"

#include <algorithm>
#include <utility>

#include "engine/base/text.h"
#include "engine/base/words.h"
#include "engine/replication/handshake.h"
#include "scenarios/testbed/run/run.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kDeathPollPeriod = Duration::Millis(20);

Duration ReplyTimeout(const Site& site) { return Duration::Seconds(10) + FaultDelayMax(site); }

// Tells whether a fault has killed the node since it had died so often.
bool WasKilled(const Site& site, size_t node, uint32_t deaths) {
  return MayReload(site, node) && site.host(node).deaths() != deaths;
}

}  // namespace

Words SplitArgs(std::string_view line) {
  const std::vector<std::string_view> pieces = SplitTerminated(line, ' ');
  return Words(pieces.begin(), pieces.end());
}

std::string Shown(const Words& command) {
  constexpr size_t kArgsMax = 14;
  constexpr size_t kBytesMax = 40;
  std::string text;
  for (size_t i = 0; i < std::min(command.size(), kArgsMax); ++i) {
    text += (i == 0 ? "" : " ") + command[i].substr(0, kBytesMax);
  }
  return command.size() > kArgsMax ? text + " ..." : text;
}

std::string FlatText(const Reply& reply) {
  std::string text = reply.text;
  for (const Reply& element : reply.elements) text += (text.empty() ? "" : " ") + FlatText(element);
  return text;
}

Words DatabasesInInfo(const std::string& text) {
  Words databases = {"0"};
  for (size_t at = text.find("\ndb"); at != std::string::npos; at = text.find("\ndb", at)) {
    at += 3;
    if (text[at] != '0') databases.push_back(text.substr(at, text.find(':', at) - at));
  }
  return databases;
}

void Link::Connect() {
  ServerHost& host = site_->host(node_);
  if (client_.connected() && deaths_ == host.deaths()) return;
  if (MayReload(*site_, node_)) {
    Close();
    site_->Await(CheckId::kConnection, kNodeStartMax,
                 [&] { return host.serving() ? "" : fmt::format("node{} does not start", node_); });
  }
  deaths_ = host.deaths();
  auto stream = site_->env().network().Connect(fmt::format("{}:{}", host.node()->ip(), kServerPort),
                                               site_->Now() + ReplyTimeout(*site_));
  if (WasKilled(*site_, node_, deaths_)) return;
  if (!stream.ok()) {
    site_->Abort(CheckId::kConnection, fmt::format("node{} accepts no connection", node_));
  }
  client_ = net::RespClient(*std::move(stream));
  if (logs_in_ && site_->settings().users) Call("AUTH admin admin-password");
  if (logs_in_) Greet();
}

void Link::Greet() {
  using namespace connection;
  const Scenario& scenario = site_->scenario();
  if (!scenario.clients.varied || !FindExclusiveWorkload(scenario.drill.kind)->varies_links) return;
  // Workloads compare the replies of different links, choose the protocol themselves, and read from replicas.
  profile_ = site_->DrawProfile(kProtocol | kRedirect | kUser);
  const Commands greeting = profile_.greeting();
  if (!greeting.empty()) Pipeline(greeting);
}

void Link::SendBytes(std::string_view bytes) {
  Connect();
  const Instant deadline = site_->Now() + ReplyTimeout(*site_);
  if (client_.connected() && profile_.Send(site_->env(), client_, bytes, deadline)) return;
  if (WasKilled(*site_, node_, deaths_)) return;
  site_->Abort(CheckId::kConnection, fmt::format("node{} does not take what is sent", node_));
}

// Some commands override a rule of the cluster, so the checkers must know of them.
void Link::Announce(const Words& command) {
  if (command.empty() || !WordIs(command[0], "cluster") || node_ >= site_->nodes()) return;
  announced_.push_back(
      site_->run().observer().commands().Sent(static_cast<NodeNumber>(node_), command));
}

void Link::Send(const Commands& commands) {
  Connect();  // first, or the reply to AUTH would count as that to an announced command
  std::string bytes;
  for (const Words& command : commands) {
    Announce(command);
    bytes += RespCommand(command);
  }
  SendBytes(bytes);
}

std::optional<Reply> Link::TryRead(Duration within) {
  if (WasKilled(*site_, node_, deaths_)) return std::nullopt;
  const Instant deadline = site_->Now() + within;
  // A machine without power does not close its connections.
  const auto next_poll = [&] { return std::min(deadline, site_->Now() + kDeathPollPeriod); };
  const auto waits = [&] { return site_->Now() < deadline && !WasKilled(*site_, node_, deaths_); };
  std::optional<Reply> reply =
      MayReload(*site_, node_) ? client_.Read(next_poll, waits) : client_.Read(deadline);
  if (!reply) return reply;
  site_->CountCommand();
  JudgeErrors(*reply);
  return reply;
}

Reply Link::Read(const Words& waited_for) {
  std::optional<Reply> reply = TryRead(ReplyTimeout(*site_));
  if (!reply && WasKilled(*site_, node_, deaths_)) {
    return {.type = net::ReplyType::kError,
            .text = "LOADING a fault has killed the node",
            .elements = {}};
  }
  if (!reply) {
    site_->Abort(CheckId::kConnection,
                 fmt::format("node{} does not reply to {}", node_, Shown(waited_for)));
  }
  return *std::move(reply);
}

std::vector<Reply> Link::Pipeline(const Commands& commands) {
  Send(commands);
  std::vector<Reply> replies;
  for (const Words& command : commands) replies.push_back(Read(command));
  for (const uint64_t id : std::exchange(announced_, {}))
    site_->run().observer().commands().Accepted(id);
  site_->Judge(CheckId::kConnection, "");
  return replies;
}

std::optional<Reply> Link::TryCall(const Words& command) {
  if (!client_.connected()) Connect();
  Announce(command);
  if (!client_.Send(RespCommand(command), site_->Now() + ReplyTimeout(*site_))) return std::nullopt;
  return TryRead(ReplyTimeout(*site_));
}

std::string Link::Info(std::string_view section, std::string_view field) {
  return InfoField(Call(Args("INFO {}", section)).text, field);
}

std::string InfoField(const std::string& text, std::string_view field) {
  const std::string start = fmt::format("\n{}:", field);
  const size_t at = text.find(start);
  if (at == std::string::npos) return "";
  const size_t begin = at + start.size();
  return text.substr(begin, text.find('\r', begin) - begin);
}

void Link::JudgeErrors(const Reply& reply) {
  if (errors_ == Errors::kAllPass) return;
  for (const Reply& element : reply.elements) JudgeErrors(element);
  if (!reply.IsError()) return;
  if (errors_ == Errors::kOfDataPass && !IsRefusalCode(ErrorCode(reply.text))) return;
  if (MayReload(*site_, node_) && ErrorCode(reply.text) == "LOADING") return;
  site_->JudgeError(node_, reply.text);
}

std::vector<Link> LinksToEveryThread(Site& site, size_t node, Link::Errors errors) {
  const size_t threads = site.host(node).node()->executors().Count();
  std::vector<Link> links;
  while (links.size() < 2 * threads) links.emplace_back(site, node, errors);
  return links;
}

}  // namespace norn::scenarios::workloads
