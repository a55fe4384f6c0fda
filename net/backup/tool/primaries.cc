#include "net/backup/tool/primaries.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/keyspace/effect_log.h"
#include "net/wire/address_text.h"

namespace norn::net::backup {
namespace {

constexpr Duration kTellEvery = Duration::Seconds(2);
constexpr int64_t kBusyTimes = 10;
constexpr Duration kRetryPauseMax = Duration::Seconds(1);

absl::Status Silent(std::string_view address) {
  return absl::UnavailableError(fmt::format("{} does not answer", address));
}

absl::Status NotUnderstood(std::string_view address) {
  return absl::InvalidArgumentError(fmt::format("{}: its reply is not understood", address));
}

bool AnswersWithoutLogin(RespClient& link, Instant deadline) {
  const std::optional<Reply> pong =
      AskPeer(link, std::array<std::string_view, 1>{"PING"}, deadline);
  return pong && !pong->IsError();
}

}  // namespace

absl::Status ErrorOfReply(std::string_view address, std::string_view error) {
  constexpr std::array<std::string_view, 10> kPassing = {
      "TRYAGAIN", "CLUSTERDOWN", "LOADING",    "MOVED",      "ASK",
      "READONLY", "UNCOMMITTED", "NOREPLICAS", "MASTERDOWN", "OOM"};
  const std::string_view code = error.substr(0, error.find(' '));
  const std::string text = fmt::format("{}: {}", address, error);
  if (code == "BUSY") return absl::ResourceExhaustedError(text);
  if (std::ranges::find(kPassing, code) != kPassing.end()) return absl::UnavailableError(text);
  if (code == "NOAUTH") {
    return absl::UnauthenticatedError(
        text + " Set VALKEYCLI_AUTH or give -a, with --user for an ACL user.");
  }
  if (error.starts_with("ERR unknown command")) {
    return absl::UnimplementedError(text + ". It must be a data port or endpoint of norn.");
  }
  return absl::FailedPreconditionError(text);
}

absl::Status Primaries::Dial(const std::string& address, RespClient& link) {
  auto stream = access_.connect(address, Deadline());
  if (!stream.ok()) {
    // The given address is more often wrong than temporarily down.
    const bool is_final = list_.empty() || absl::IsFailedPrecondition(stream.status());
    return {is_final ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnavailable,
            stream.status().message()};
  }
  link = RespClient(*std::move(stream));
  // A node that lacks its cluster's password may have joined without knowing it.
  if (!access_.credentials.password.empty() && address != access_.address &&
      AnswersWithoutLogin(link, Deadline())) {
    auto named = access_.connect(access_.address, Deadline());
    RespClient named_link = named.ok() ? RespClient(*std::move(named)) : RespClient();
    if (!AnswersWithoutLogin(named_link, Deadline())) return absl::OkStatus();
  }
  const absl::Status status = LogIn(
      {.credentials = access_.credentials},
      [&](std::span<const std::string_view> args) { return AskPeer(link, args, Deadline()); });
  // VALKEYCLI_AUTH may be set for another server, so a server that needs no password is accepted.
  const std::string_view reply = MessageOf(status);
  const bool needs_no_password = reply.starts_with("ERR AUTH <password> called without");
  if (status.ok() || needs_no_password) return absl::OkStatus();
  link.Close();
  // A server without AUTH repeats the arguments in its error.
  const bool may_show_password = reply.starts_with("ERR unknown command");
  return {status.code(), fmt::format("{}: {}", address,
                                     may_show_password ? "the server has no AUTH command" : reply)};
}

absl::Status Primaries::Send(const std::string& address, std::string_view bytes) {
  RespClient& link = links_[address];
  if (!link.connected()) {
    if (absl::Status status = Dial(address, link); !status.ok()) return status;
  }
  return link.Send(bytes, Deadline()) ? absl::OkStatus() : Silent(address);
}

absl::StatusOr<Reply> Primaries::Receive(const std::string& address) {
  RespClient& link = links_[address];
  std::optional<Reply> reply = link.connected() ? link.Read(Deadline()) : std::nullopt;
  if (!reply) return Silent(address);
  return *std::move(reply);
}

absl::StatusOr<std::vector<Reply>> Primaries::AskEach(
    std::span<const std::string> addresses, const std::vector<std::string_view>& command) {
  ByteBuffer bytes;
  AppendCommand(&bytes, command);
  absl::Status status;
  for (const std::string& address : addresses) status.Update(Send(address, bytes.view()));
  std::vector<Reply> replies;
  // Every reply is read, also after an error, so that the links stay in step.
  for (const std::string& address : addresses) {
    absl::StatusOr<Reply> reply = Receive(address);
    status.Update(reply.status());
    if (!reply.ok()) continue;
    if (reply->IsError()) status.Update(ErrorOfReply(address, reply->text));
    replies.push_back(*std::move(reply));
  }
  if (!status.ok()) return status;
  return replies;
}

absl::StatusOr<Reply> Primaries::Ask(const std::string& address,
                                     const std::vector<std::string_view>& command) {
  absl::StatusOr<std::vector<Reply>> replies = AskEach({&address, 1}, command);
  if (!replies.ok()) return replies.status();
  return std::move(replies->front());
}

std::vector<std::string> Primaries::Addresses() const {
  std::vector<std::string> addresses;
  addresses.reserve(list_.size());
  for (const Primary& primary : list_) addresses.push_back(primary.address);
  return addresses;
}

absl::Status Primaries::Refresh() {
  absl::Status status = RefreshAt(access_.address);
  if (list_.empty() && absl::IsUnavailable(status) && !links_[access_.address].connected()) {
    return absl::FailedPreconditionError(fmt::format(
        "{}. Is that a port of norn's clients? For TLS, give --tls.", MessageOf(status)));
  }
  for (const std::string& address : Addresses()) {
    if (absl::IsUnavailable(status) && RefreshAt(address).ok()) status = absl::OkStatus();
  }
  return status;
}

absl::Status Primaries::JoinViews() {
  SlotSet claimed;
  for (size_t asked = 0; asked < list_.size();) {
    std::map<std::string, Primary> named;  // by id, with the slots of all views
    for (; asked < list_.size(); ++asked) {
      const absl::StatusOr<std::vector<Primary>> view = SourcesAt(list_[asked].address);
      if (!view.ok()) return view.status();
      for (const Primary& one : *view) {
        if (one.id != list_[asked].id) {
          named.try_emplace(one.id, one).first->second.slots |= one.slots;
          continue;
        }
        claimed |= one.slots;
        list_[asked].slots |= one.slots;
      }
    }
    // A view that lags names a replaced primary, whose slots its successor claims.
    for (auto& [id, one] : named) {
      const bool is_new = std::ranges::find(list_, id, &Primary::id) == list_.end();
      if (is_new && (one.slots.empty() || !one.slots.IsSubsetOf(claimed))) {
        list_.push_back(std::move(one));
      }
    }
  }
  return absl::OkStatus();
}

absl::Status Primaries::RefreshAt(const std::string& address) {
  absl::StatusOr<std::vector<Primary>> list = SourcesAt(address);
  if (!list.ok()) return list.status();
  list_ = *std::move(list);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Primary>> Primaries::SourcesAt(const std::string& address) {
  const absl::StatusOr<Reply> reply = Ask(address, {"SNAPSHOT", "SOURCES"});
  if (!reply.ok()) return reply.status();
  if (reply->elements.empty()) return NotUnderstood(address);
  const std::string& reached = reply->elements[0].text;
  std::vector<Primary> list;
  if (reached == "server") list.push_back({"", address, SlotSet::All()});
  if (reached == "endpoint") endpoint_ = address;
  for (const Reply& source : std::span(reply->elements).subspan(1)) {
    if (source.elements.size() != 6) return NotUnderstood(address);
    const std::string& ip = source.elements[1].text;
    const std::optional<int64_t> port = ParseInt64(source.elements[access_.tls ? 3 : 2].text);
    const std::optional<SlotSet> slots = SlotSet::FromBytes(source.elements[4].text);
    if (!port || !slots) return NotUnderstood(address);
    // A node that has met no other does not know its address.
    std::string at = ip.empty() ? fmt::format("{}:{}", address.substr(0, address.rfind(':')), *port)
                                : AddressText(ip, *port);
    if (reached == "node" && source.elements[5].text == "1") at = address;
    const bool has_other_port = source.elements[access_.tls ? 2 : 3].text != "0";
    if (at != address && *port == 0 && has_other_port) {
      return absl::FailedPreconditionError(
          access_.tls ? "the nodes do not speak TLS. If only their endpoint does, give "
                        "--endpoint-tls yes in place of --tls, rediss:// or --tls-cluster yes."
                      : "the nodes speak only TLS: give --tls.");
    }
    list.push_back({source.elements[0].text, std::move(at), *slots});
  }
  if (list.empty()) {
    const std::string message = fmt::format("{}: no node of its cluster has slots", address);
    // A primary that restarts without its data knows no cluster until a replica has taken over.
    return list_.empty() ? absl::FailedPreconditionError(message) : absl::UnavailableError(message);
  }
  return list;
}

bool Patience::TriesAgain(const absl::Status& error) {
  const bool busy = absl::IsResourceExhausted(error);
  const Instant now = env_.clock().Now();
  if (!busy && !absl::IsUnavailable(error)) return false;
  if ((now - began_).ns > limit_.ns * (busy ? kBusyTimes : 1)) return false;
  if (now - told_at_ >= kTellEvery) {
    tell_(fmt::format("Trying again: {}", MessageOf(error)));
    told_at_ = now;
  }
  while (env_.clock().Now() < now + pause_) env_.executor().Park(now + pause_);
  pause_ = std::min(pause_ + pause_, kRetryPauseMax);
  return true;
}

void Progress::Note(std::string_view what, uint64_t done) {
  const Instant now = env_.clock().Now();
  if (now - told_at_ < kTellEvery) return;
  told_at_ = now;
  tell_(fmt::format("{} {} so far", done, what));
}

}  // namespace norn::net::backup
