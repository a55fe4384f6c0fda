#include "net/services/prometheus/local_client.h"

#include <utility>

#include "engine/base/number.h"
#include "engine/keyspace/effect_log.h"
#include "net/services/prometheus/turns.h"

namespace norn::net {

int StatusOfError(std::string_view error) {
  const std::string_view code = error.substr(0, error.find(' '));
  if (code == "NOAUTH" || code == "WRONGPASS" || error.starts_with("ERR AUTH")) return 401;
  if (code == "NOPERM" || code == "DENIED") return 403;
  const bool for_good =
      code == "WRONGTYPE" || error.starts_with("ERR TSDB") || error.starts_with("ERR DB");
  return for_good ? 400 : 503;
}

LocalClient::LocalClient(HttpCall& call, const ClientEntrance& entrance, bool tls_ports)
    : call_(call) {
  const std::string db = call.request().Parameter("db");
  const std::optional<uint64_t> index = db.empty() ? 0 : ParseUint64(db);
  if (!index || *index > INT32_MAX) throw HttpError{400, "db must be a number"};
  db_ = static_cast<uint32_t>(*index);
  const HttpConnection& connection = call.connection();
  auto [ours, theirs] = MakeStreamPair(call.state().env.executor(), *connection.stream, redirects_);
  entrance.admit(std::move(theirs), connection.names, tls_ports);
  client_ = RespClient(std::move(ours));
  // The client's own AUTH, which may have an empty password.
  if (const std::optional<HttpRequest::Login> login = call.request().BasicLogin()) {
    Need({"AUTH", login->user.empty() ? "default" : login->user, login->password});
  }
  if (db_ != 0) Need({"SELECT", db});
  Need({"HELLO"});  // which every user may send
}

std::vector<LocalClient::Answer> LocalClient::Pipeline(std::span<const PeerCommand> commands) {
  if (!commands.empty() && client_.connected()) {
    ByteBuffer bytes;
    for (const PeerCommand& command : commands) {
      AppendCommand(&bytes, std::vector<std::string_view>(command.begin(), command.end()));
    }
    client_.Send(bytes.view(), call_.deadline());
  }
  const Instant late_at = call_.Now() + Duration::Millis(250);
  const auto is_patient = [&] {
    call_.Check();
    if (yielding_ != nullptr && call_.Now() >= late_at) yielding_->Release();
    return true;
  };
  std::vector<Answer> answers;
  answers.reserve(commands.size());
  while (answers.size() < commands.size()) {
    std::optional<Reply> reply;
    if (client_.connected()) reply = client_.Read([this] { return call_.NextCheck(); }, is_patient);
    if (!reply) throw HttpError{503, "the node has closed the connection"};
    Answer& answer = answers.emplace_back(Answer{*std::move(reply)});
    auto redirect = redirects_->extract(++answered_);
    // A commit that fails replaces the reply, and so voids its redirect.
    if (redirect && redirect.mapped().ErrorText() == answer.reply.text) {
      answer.redirect = std::move(redirect.mapped());
    }
  }
  client_.ReleaseBuffer();
  if (yielding_ != nullptr && !yielding_->held()) yielding_->Take();
  return answers;
}

Reply LocalClient::Ask(const PeerCommand& command) {
  return std::move(Pipeline({&command, 1})[0].reply);
}

Reply LocalClient::Need(const PeerCommand& command) {
  Reply reply = Ask(command);
  if (reply.IsError()) throw HttpError{StatusOfError(reply.text), reply.text};
  return reply;
}

}  // namespace norn::net
