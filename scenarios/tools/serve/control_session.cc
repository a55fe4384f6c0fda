#include "scenarios/tools/serve/control_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "engine/base/byte_buffer.h"
#include "engine/base/hex.h"
#include "engine/base/number.h"
#include "engine/base/text.h"
#include "engine/base/version.h"
#include "engine/base/words.h"

namespace norn::scenarios {
namespace {

constexpr size_t kRequestBytesMax = 64 * 1024;

void AddWords(std::string_view text, std::string_view separators, Orders::Words* words) {
  for (const absl::string_view word :
       absl::StrSplit(ToAbsl(text), absl::ByAnyChar(ToAbsl(separators)), absl::SkipEmpty())) {
    words->emplace_back(word);
  }
}

// "%3a" is ":" in an address.
std::string Decoded(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool escaped = text[i] == '%' && i + 2 < text.size() &&
                         absl::ascii_isxdigit(text[i + 1]) && absl::ascii_isxdigit(text[i + 2]);
    decoded += escaped ? DecodeHexDigits(std::string(text.substr(i + 1, 2)))[0] : text[i];
    if (escaped) i += 2;
  }
  return decoded;
}

std::string_view TypeOf(std::string_view verb) {
  if (verb == "page") return "text/html; charset=utf-8";
  const bool json = verb == "nodes" || verb == "traps" || verb == "writes";
  return json ? "application/json" : "text/plain; charset=utf-8";
}

// The answer to HELLO [protocol] [AUTH user password] [SETNAME name]: to clients of either protocol this is a server as any other.
std::string HelloReply(const Orders::Words& words, Resp* resp) {
  const std::string_view asked = words.size() > 1 ? std::string_view(words[1]) : "";
  if (!asked.empty() && asked != "2" && asked != "3") {
    return "-NOPROTO unsupported protocol version\r\n";
  }
  if (!asked.empty()) *resp = asked == "3" ? Resp::k3 : Resp::k2;
  ByteBuffer said;
  ReplyWriter reply(said, *resp);
  const std::pair<std::string_view, std::string_view> texts[] = {{"server", "norn-sim"},
                                                                 {"version", kRedisVersion},
                                                                 {"mode", "standalone"},
                                                                 {"role", "master"}};
  reply.Map(std::size(texts) + 3);
  for (const auto& [name, text] : texts) {
    reply.Bulk(name);
    reply.Bulk(text);
  }
  reply.Bulk("proto");
  reply.Integer(static_cast<int64_t>(*resp));
  reply.Bulk("id");
  reply.Integer(1);
  reply.Bulk("modules");
  reply.Array(0);
  return std::string(said.view());
}

// What client libraries say to every server before their user says anything.
std::optional<std::string_view> Greeting(std::string_view verb) {
  if (verb == "ping") return "+PONG\r\n";
  if (verb == "client" || verb == "select" || verb == "auth") return "+OK\r\n";
  if (verb == "command") return "*0\r\n";
  if (verb == "info") return "$22\r\nserver_name:norn-sim\r\n\r\n";
  return std::nullopt;
}

}  // namespace

void ControlSession::Look() {
  for (;;) {
    if (pending_ != nullptr) {
      const std::optional<OrderAnswer> answer = pending_();
      if (!answer) return;
      pending_ = nullptr;
      Reply(*answer);
    }
    if (over_ || !Next()) return;
  }
}

bool ControlSession::Next() {
  if (input_.empty()) return false;
  if (speech_ == Speech::kUnknown) {
    constexpr std::string_view kMethods[] = {"GET ", "POST ",   "HEAD ",
                                             "PUT ", "DELETE ", "OPTIONS "};
    for (const std::string_view method : kMethods) {
      if (std::string_view(input_).starts_with(method)) speech_ = Speech::kHttp;
      // It may be the beginning of one.
      if (input_.size() < method.size() && method.starts_with(input_)) return false;
    }
    if (speech_ == Speech::kUnknown) speech_ = Speech::kResp;
  }
  return speech_ == Speech::kHttp ? NextRequest() : NextCommand();
}

void ControlSession::Begin(Orders::Words words) {
  verb_ = words.empty() ? "" : Lower(words.front());
  pending_ = orders_.Give(std::move(words));
}

bool ControlSession::NextCommand() {
  net::CommandBatch batch;
  size_t consumed = 0;
  const auto outcome = parser_.Parse(input_, {}, 1, batch, &consumed);
  Orders::Words words;
  for (const std::string_view word : batch.words) AddWords(word, " \t\r\n", &words);
  input_.erase(0, consumed);
  if (outcome == net::RespParser::Outcome::kError) {
    output_ += fmt::format("-ERR {}\r\n", parser_.error());
    over_ = true;
    return false;
  }
  if (batch.commands.empty()) return false;
  const std::string verb = words.empty() ? "" : Lower(words.front());
  if (verb == "quit") {
    output_ += "+OK\r\n";
    over_ = true;
  } else if (verb == "hello") {
    output_ += HelloReply(words, &resp_);
  } else if (const auto greeting = Greeting(verb)) {
    output_ += *greeting;
  } else {
    Begin(std::move(words));
  }
  return true;
}

// Either the path has the order, or the body, or both together.
bool ControlSession::NextRequest() {
  const size_t head_bytes = input_.find("\r\n\r\n");
  if (head_bytes == std::string::npos) {
    if (input_.size() > kRequestBytesMax) ReplyHttp("431 Request Header Fields Too Large", "");
    return false;
  }
  const std::string head = Lower(std::string_view(input_).substr(0, head_bytes));
  constexpr std::string_view kLength = "\r\ncontent-length:";
  const size_t length_at = head.find(kLength);
  uint64_t body_bytes = 0;
  if (length_at != std::string::npos) {
    std::string_view value = std::string_view(head).substr(length_at + kLength.size());
    value = value.substr(0, value.find('\r'));
    value.remove_prefix(std::min(value.find_first_not_of(' '), value.size()));
    body_bytes = ParseUint64(value).value_or(kRequestBytesMax + 1);
  }
  if (body_bytes > kRequestBytesMax) {
    ReplyHttp("413 Content Too Large", "an order is shorter\n");
    return false;
  }
  if (input_.size() < head_bytes + 4 + body_bytes) return false;
  Orders::Words line;
  AddWords(std::string_view(input_).substr(0, input_.find('\r')), " ", &line);
  Orders::Words path, words;
  if (line.size() > 1) AddWords(std::string_view(line[1]).substr(0, line[1].find('?')), "/", &path);
  for (const std::string& word : path) AddWords(Decoded(word), " ", &words);
  AddWords(std::string_view(input_).substr(head_bytes + 4, body_bytes), " \t\r\n", &words);
  input_.clear();
  if (words.empty()) words = {"help"};
  if (line.front() != "POST" && !Orders::OnlyReads(words.front())) {
    ReplyHttp("405 Method Not Allowed", "this changes the cluster: POST it\n");
    return false;
  }
  Begin(std::move(words));
  return true;
}

void ControlSession::Reply(const OrderAnswer& answer) {
  if (speech_ == Speech::kHttp) {
    const bool ends = answer.text.ends_with('\n');
    return ReplyHttp(answer.ok ? "200 OK" : "400 Bad Request", answer.text + (ends ? "" : "\n"));
  }
  if (answer.ok && answer.text == "OK") {
    output_ += "+OK\r\n";
  } else if (answer.ok) {
    output_ += fmt::format("${}\r\n{}\r\n", answer.text.size(), answer.text);
  } else {
    std::string line = answer.text.substr(0, answer.text.find_first_of("\r\n"));
    const bool has_code = line.starts_with("ERR ");
    output_ += fmt::format("-{}{}\r\n", has_code ? "" : "ERR ", line);
  }
}

void ControlSession::ReplyHttp(std::string_view status, std::string_view text) {
  output_ += fmt::format(
      "HTTP/1.1 {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{}",
      status, TypeOf(verb_), text.size(), text);
  over_ = true;
}

}  // namespace norn::scenarios
