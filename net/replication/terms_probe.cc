#include "net/replication/terms_probe.h"

#include <absl/strings/str_split.h>

#include <vector>

#include "engine/base/number.h"
#include "engine/command/replication_control.h"
#include "net/peer/login.h"
#include "net/wire/address_text.h"

namespace norn::net {

std::optional<ToldTerms> ToldTerms::Parse(std::string_view text) {
  const std::vector<std::string> fields = absl::StrSplit(std::string(text), ' ');
  if (fields.size() < 3) return std::nullopt;
  const std::optional<int64_t> offset = ParseInt64(fields[1]);
  std::optional<TermHistory> history = TermHistory::Parse(fields[2]);
  if (!offset || !history) return std::nullopt;
  ToldTerms told{.id = fields[0], .offset = *offset, .history = *std::move(history)};
  if (fields.size() > 3 && fields[3] == kShardWrites) told.role = Role::kWrites;
  if (fields.size() > 3 && fields[3] == kShardFollows) told.role = Role::kFollows;
  return told;
}

absl::Status TermsProbe::Connect(Instant deadline) {
  auto stream = tls_.Connect(AddressText(address_.host, address_.port),
                             TlsEndpoint::Purpose::kReplication, deadline);
  if (!stream.ok()) return stream.status();
  client_ = RespClient(*std::move(stream));
  return LogIn({.credentials = NodeCredentials(node_.state(0).options())}, client_, deadline);
}

absl::StatusOr<std::string> TermsProbe::Ask(std::span<const std::string_view> args,
                                            Instant deadline) {
  if (!client_.connected()) {
    if (absl::Status connected = Connect(deadline); !connected.ok()) return connected;
  }
  std::optional<Reply> reply = AskPeer(client_, args, deadline);
  if (reply && !reply->IsError()) return std::move(reply->text);
  client_.Close();
  return absl::UnavailableError(reply ? reply->text : "it does not answer");
}

absl::StatusOr<ToldTerms> TermsProbe::AskTerms(Instant deadline) {
  constexpr std::string_view kQuestion[] = {"REPLCONF", "TERMS", "?"};
  const absl::StatusOr<std::string> text = Ask(kQuestion, deadline);
  if (!text.ok()) return text.status();
  std::optional<ToldTerms> told = ToldTerms::Parse(*text);
  if (told && told->role != ToldTerms::Role::kUntold) return *std::move(told);
  client_.Close();
  return absl::FailedPreconditionError(
      "it is no endpoint of a single shard of norn 0.8.0 or later");
}

}  // namespace norn::net
