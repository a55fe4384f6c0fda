#include "scenarios/testbed/checkers/history/history.h"

#include <fmt/format.h>

#include <algorithm>

#include "net/wire/reply_parser.h"

namespace norn::scenarios {
namespace {

std::string DescribeReplies(std::string_view bytes) {
  std::string out;
  net::ReplyParser parser;
  parser.Append(bytes);
  while (parser.Next() == net::ReplyParser::Result::kReply) {
    if (!out.empty()) out += "; ";
    out += net::DescribeReply(parser.bytes());
  }
  return out;
}

// The first line, which `text` loses with its end.
std::string_view TakeLine(std::string_view& text) {
  const size_t end = std::min(text.find("\r\n"), text.size());
  const std::string_view line = text.substr(0, end);
  text.remove_prefix(std::min(end + 2, text.size()));
  return line;
}

bool IsRefusedWhileLoading(std::string_view wanted, std::string_view got) {
  return wanted == "+QUEUED" && got.starts_with("-LOADING ");
}

}  // namespace

std::string Describe(const Operation& operation) {
  std::string line = fmt::format("client {} connection {} #{} db {} [{:.6f} s, ", operation.client,
                                 operation.connection, operation.sequence, operation.db,
                                 static_cast<double>(operation.invoke_ns) / 1e9);
  line += operation.known()
              ? fmt::format("{:.6f} s]", static_cast<double>(operation.complete_ns) / 1e9)
              : std::string("no reply]");
  const char* separator = " ";
  for (const Words& words : operation.commands) {
    line += separator;
    for (size_t i = 0; i < words.size(); ++i) line += (i > 0 ? " " : "") + words[i];
    separator = "; ";
  }
  if (!operation.watched_key.empty()) {
    line += fmt::format(" (watched {} = {})", operation.watched_key,
                        DescribeReplies(operation.watched_reply));
  }
  return line + " -> " + (operation.known() ? DescribeReplies(operation.reply) : "?");
}

bool IsAsExpected(const Operation& operation) {
  if (operation.reply == operation.expected_reply) return true;
  if (operation.kind != OperationKind::kDiscarded) return false;
  std::string_view wanted = operation.expected_reply;
  std::string_view got = operation.reply;
  while (!wanted.empty() && !got.empty()) {  // each of these replies is one line
    const std::string_view one = TakeLine(wanted);
    const std::string_view other = TakeLine(got);
    if (one != other && !IsRefusedWhileLoading(one, other)) return false;
  }
  return wanted.empty() && got.empty();
}

}  // namespace norn::scenarios
