#include "scenarios/testbed/operations/steps/caller.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "engine/base/number.h"
#include "engine/replication/handshake.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kTagClientPause = Duration::Millis(25);
constexpr size_t kFirstSlotField = 8;

// The keys of these clients are the arguments with a hash tag of Stage::tags.
std::set<std::string> TaggedKeysOf(const Commands& commands) {
  std::set<std::string> keys;
  for (const Words& command : commands) {
    for (const std::string& argument : command) {
      if (argument.find("{t") != std::string::npos) keys.insert(argument);
    }
  }
  return keys;
}

// Returns `node` itself if no node is present.
size_t PresentNodeAfter(const Site& site, size_t node) {
  const std::vector<size_t> present = site.PresentNodes();
  const auto next = std::ranges::upper_bound(present, node);
  if (next != present.end()) return *next;
  return present.empty() ? node : present.front();
}

}  // namespace

std::string_view Answer::error() const {
  const auto found = std::ranges::find_if(replies, &Reply::IsError);
  return found == replies.end() ? std::string_view() : found->text;
}

Answer Caller::Ask(size_t node, const Commands& commands) {
  Answer answer{.node = node};
  const Instant deadline = site_.Now() + timeout_;
  net::RespClient& client = clients_[node];
  // The option `timeout` closes an idle connection after a second at the earliest.
  const Instant used_at = std::exchange(used_at_[node], site_.Now());
  if (site_.Now() - used_at > Duration::Millis(900) && site_.Option("timeout", "0") != "0")
    client.Close();
  const bool logs_in = !client.connected() && site_.settings().users;
  if (!client.connected()) {
    auto stream = site_.env().network().Connect(site_.AddressOf(node), deadline);
    if (!stream.ok()) return answer;
    client = net::RespClient(*std::move(stream));
  }
  std::string bytes = logs_in ? RespCommand({"AUTH", "admin", "admin-password"}) : "";
  for (const Words& command : commands) bytes += RespCommand(command);
  answer.sent = true;
  if (!client.Send(bytes, deadline)) return answer;
  if (logs_in && !client.Read(deadline)) return answer;
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    std::optional<Reply> reply = client.Read(deadline);
    if (!reply) return answer;
    site_.CountCommand();
    replies.push_back(*std::move(reply));
  }
  answer.replies = std::move(replies);
  return answer;
}

std::string Caller::Info(size_t node, std::string_view section, std::string_view field) {
  return InfoField(Ask(node, Commands{{"INFO", std::string(section)}}).text(), field);
}

std::optional<size_t> NodeAtAddress(const Site& site, std::string_view address) {
  for (size_t node = 0; node < site.nodes(); ++node) {
    if (site.host(node).node()->ip() == address.substr(0, address.find(':'))) return node;
  }
  return std::nullopt;
}

TagClient::TagClient(Site& site, Duration timeout, ConnectionStates fixed)
    : site_(site), router_(site.RouterSettingsWith(timeout, fixed), site.world(), Prng(0)) {}

Answer TagClient::Try(size_t tag, Commands commands, int64_t database) {
  // Try never reads the nodes' slot map, so any number can name a route.
  const SlotId route{static_cast<uint16_t>(tag)};
  if (router_.map().Find(route) == nullptr) router_.Prefer(route, site_.AddressOf(0));
  // The next attempt may come much later, and an ASK is valid only during its move.
  const uint64_t moves = site_.moves_of(tag);
  if (std::exchange(moves_seen_[tag], moves) != moves) router_.ForgetAsk(route);
  const Instant began = site_.Now();
  RouterAttempt attempt =
      router_.Try(site_.env(), route, TaggedKeysOf(commands), commands, database);
  // An address changes only while its node is down, so a node that has answered still has it.
  Answer answer{.node = NodeAtAddress(site_, attempt.node).value_or(0),
                .sent = attempt.sent,
                .replies = std::move(attempt.replies)};
  for (size_t i = 0; i < answer.replies.size(); ++i) site_.CountCommand();
  // Several timeouts in a row at a host that is down would look like an outage of the shard.
  const bool is_silent = !answer.answered() && site_.Now() - began > kTagClientPause &&
                         !site_.host(answer.node).serving();
  if (is_silent) silent_ = answer.node;
  if (silent_ && site_.host(*silent_).serving()) silent_.reset();
  const std::string_view code = ErrorCode(answer.error());
  const bool is_redirected = code == "MOVED" || code == "REDIRECT";
  if (silent_ && !is_redirected &&
      NodeAtAddress(site_, router_.map().Find(route)->primary) == silent_)
    router_.Prefer(route, site_.AddressOf(PresentNodeAfter(site_, *silent_)));
  if (is_redirected) {
    site_.Sleep(kTagClientPause / 5);
  } else if (!answer.answered() || (code != "ASK" && IsRefusalCode(code))) {
    site_.Sleep(kTagClientPause);
  }
  return answer;
}

Answer TagClient::ReadAtPrimary(size_t tag, const Words& read, int64_t database) {
  if (site_.is_cluster() && !site_.is_single_shard()) return Try(tag, {read}, database);
  // Where replicas answer reads, only a write tells a primary from them.
  Answer answer = Try(tag, {{"MULTI"}, {"DEL", "none"}, read, {"EXEC"}}, database);
  if (!answer.ok()) return answer;
  std::vector<Reply> results = std::move(answer.replies.back().elements);
  answer.replies.clear();
  if (results.size() == 2) answer.replies.push_back(std::move(results[1]));
  return answer;
}

bool ListedNode::Owns(uint16_t slot) const {
  return std::ranges::any_of(slots, [slot](const std::string& range) {
    const size_t dash = range.find('-');
    const std::optional<uint64_t> first = ParseUint64(range.substr(0, dash));
    const std::optional<uint64_t> last =
        dash == std::string::npos ? first : ParseUint64(range.substr(dash + 1));
    return first && last && *first <= slot && slot <= *last;
  });
}

bool ListedNode::HasOpen(uint16_t slot) const {
  const std::string mark = fmt::format("[{}-", slot);
  return std::ranges::any_of(slots,
                             [&](const std::string& word) { return word.starts_with(mark); });
}

std::vector<ListedNode> ListNodes(Caller& caller, size_t node) {
  const Answer answer = caller.Ask(node, "CLUSTER NODES");
  std::vector<ListedNode> listed;
  if (!answer.ok()) return listed;
  const std::vector<std::string> lines = absl::StrSplit(answer.text(), '\n', absl::SkipEmpty());
  for (const std::string& line : lines) {
    const Words fields = SplitArgs(line);
    if (fields.size() < kFirstSlotField || fields[2].find("handshake") != std::string::npos)
      continue;
    listed.push_back({.id = fields[0],
                      .address = fields[1],
                      .myself = fields[2].find("myself") != std::string::npos,
                      .primary = fields[3] == "-",
                      .follows = fields[3],
                      .slots = {fields.begin() + kFirstSlotField, fields.end()}});
  }
  std::ranges::stable_sort(listed, std::greater<>(), &ListedNode::myself);
  return listed;
}

}  // namespace norn::scenarios::workloads
