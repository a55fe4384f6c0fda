#include "scenarios/testbed/workloads/endpoint/port_client.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/replication/handshake.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kReconnectPause = Duration::Millis(25);
constexpr Duration kPatienceLook = Duration::Millis(250);

Door DoorOfAll(const Site& site, std::string port, bool logs_in) {
  Door door{.port = std::move(port)};
  for (size_t node = 0; !door.port.empty() && node < site.nodes(); ++node) {
    if (site.stays(node)) door.nodes.push_back(node);
  }
  if (logs_in && site.settings().users) door.greeting = {{"AUTH", "admin", "admin-password"}};
  return door;
}

ConnectionStates FixedStatesOf(const Door& door) {
  ConnectionStates fixed = door.fixed;
  for (const Words& command : door.greeting) {
    if (command[0] == "HELLO") fixed |= connection::kProtocol;
    // Such a user may lack the rights, or have its commands counted.
    if (command[0] == "AUTH" && command[1] != "admin")
      fixed |= connection::kAll & ~connection::kPackets;
  }
  return fixed;
}

}  // namespace

Door EndpointDoor(const Site& site) {
  Door door = DoorOfAll(site, site.Option("endpoint-port", std::string(kProxyPort)), true);
  if (site.Option("endpoint-port", "").empty()) {
    std::erase_if(door.nodes, [&site](size_t node) { return !site.is_proxy(node); });
  }
  return door;
}

Door ReadDoor(const Site& site) {
  return DoorOfAll(site, site.Option("endpoint-read-port", ""), true);
}

Door NormalDoor(const Site& site) { return DoorOfAll(site, std::to_string(kServerPort), true); }

Door SentinelDoor(const Site& site) {
  Door door = DoorOfAll(
      site, site.Option(site.settings().tls ? "sentinel-tls-port" : "sentinel-port", ""), false);
  door.fixed = connection::kAll & ~(connection::kProtocol | connection::kPackets);
  return door;
}

std::string SentinelName(const Site& site) { return site.Option("sentinel-name", "mymaster"); }

PortClient::PortClient(Site& site, Door door, Duration timeout)
    : site_(site),
      door_(std::move(door)),
      timeout_(timeout),
      profile_(site.DrawProfile(FixedStatesOf(door_))) {
  CHECK(!door_.nodes.empty());
}

bool PortClient::Connect() {
  size_t drawn = site_.prng().Below(door_.nodes.size());
  // A client does not wait for the same silent machine twice in a row.
  if (door_.nodes[drawn] == silent_node_) drawn = (drawn + 1) % door_.nodes.size();
  node_ = door_.nodes[drawn];
  pushes_.clear();
  auto stream = site_.env().network().Connect(
      fmt::format("{}:{}", site_.host(node_).node()->ip(), door_.port), site_.Now() + timeout_);
  silent_node_ = absl::IsDeadlineExceeded(stream.status()) ? std::optional(node_) : std::nullopt;
  if (!stream.ok()) return false;
  client_ = net::RespClient(*std::move(stream));
  if (!door_.greeting.empty()) {
    const std::vector<Reply> replies =
        Send(door_.greeting, {}) ? Read(door_.greeting) : std::vector<Reply>();
    if (replies.empty() || std::ranges::any_of(replies, &Reply::IsError)) Close();
  }
  return connected() && profile_.Greet(site_.env(), client_, site_.Now() + timeout_);
}

bool PortClient::Send(const Commands& commands, Duration gap_max) {
  std::string bytes;
  for (const Words& command : commands) {
    bytes += RespCommand(command);
    const bool last = &command == &commands.back();
    if (!last && (gap_max == Duration() || site_.prng().OneIn(2))) continue;
    if (!profile_.Send(site_.env(), client_, std::exchange(bytes, ""), site_.Now() + timeout_))
      return false;
    if (!last) site_.Sleep(Duration::Nanos(site_.prng().Between(0, gap_max.ns)));
  }
  return true;
}

std::vector<Reply> PortClient::Read(const Commands& commands) {
  const Instant deadline = site_.Now() + timeout_;
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    std::optional<Reply> reply =
        waits_ ? client_.Read([this] { return site_.Now() + kPatienceLook; }, waits_)
               : client_.Read(deadline);
    if (!reply) return {};
    if (reply->type == net::ReplyType::kPush) {
      if (!profile_.has_pushes()) pushes_.push_back(*std::move(reply));
      continue;
    }
    site_.CountCommand();
    JudgeRedirects(commands[replies.size()], *reply);
    replies.push_back(*std::move(reply));
  }
  return replies;
}

void PortClient::JudgeRedirects(const Words& command, const Reply& reply) {
  for (const Reply& element : reply.elements) {
    if (element.IsError()) JudgeRedirects(command, element);
  }
  const std::string_view code = reply.IsError() ? ErrorCode(reply.text) : "";
  site_.Judge(CheckId::kRepliesTrue,
              code != "MOVED" && code != "ASK"
                  ? ""
                  : fmt::format("redirect: port {} of node{} replies {} to {}", door_.port, node_,
                                reply.text, Shown(command)));
}

Answer PortClient::Ask(const Commands& commands, Duration gap_max) {
  const bool sent = connected() || Connect();
  Answer answer{.node = node_, .sent = sent};
  if (sent && Send(commands, gap_max)) answer.replies = Read(commands);
  if (answer.answered()) return answer;
  Close();
  site_.Sleep(kReconnectPause);
  return answer;
}

Answer PortClient::AskWhile(const Commands& commands, std::function<bool()> waits) {
  waits_ = std::move(waits);
  Answer answer = Ask(commands);
  waits_ = nullptr;
  return answer;
}

bool PortClient::Subscribe(const Words& command) {
  // The confirmation is a push, so PING stands in for a reply.
  return (connected() || Connect()) && Send({command}, {}) && Ask({{"PING"}}).ok();
}

std::vector<Reply> PortClient::TakePushes() { return std::exchange(pushes_, {}); }

void JudgeUndisturbed(Stage& stage, const Commands& commands, const Answer& answer) {
  if (!stage.only_planned) return;
  const std::string_view got = answer.answered() ? answer.error() : "no reply";
  stage.site.Judge(CheckId::kOptionsHold,
                   got.empty()
                       ? ""
                       : fmt::format("disturbed: without any fault, {} through node{} got {}",
                                     Shown(commands.back()), answer.node, got));
}

}  // namespace norn::scenarios::workloads
