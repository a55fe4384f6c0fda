#include "net/endpoint/whole/raw_replies.h"

#include "engine/base/number.h"
#include "net/endpoint/reply_scanner.h"

namespace norn::net::endpoint {
namespace {

// Takes the first line off `reply`, and returns it without its kind, if that is one of `kinds`.
std::optional<std::string_view> TakeFirstLine(std::string_view* reply, std::string_view kinds) {
  if (reply->empty() || kinds.find(reply->front()) == std::string_view::npos) return std::nullopt;
  const size_t end = reply->find("\r\n");
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view line = reply->substr(1, end - 1);
  reply->remove_prefix(end + 2);
  return line;
}

}  // namespace

std::optional<std::vector<std::string_view>> ElementsOfReply(std::string_view reply) {
  const std::optional<std::string_view> count = TakeFirstLine(&reply, "*~%");
  if (!count || !ParseUint64(*count)) return std::nullopt;
  std::vector<std::string_view> elements;
  while (!reply.empty()) {
    size_t taken = 0;
    if (ReplyScanner().Scan(reply, &taken) != ReplyScanner::Result::kWhole) return std::nullopt;
    elements.push_back(reply.substr(0, taken));
    reply.remove_prefix(taken);
  }
  return elements;
}

std::optional<std::string_view> StringOfReply(std::string_view reply) {
  const size_t format_bytes = reply.starts_with('=') ? sizeof("txt:") - 1 : 0;
  const std::optional<std::string_view> line = TakeFirstLine(&reply, "$=");
  const std::optional<uint64_t> size = line ? ParseUint64(*line) : std::nullopt;
  if (!size || *size < format_bytes || *size > reply.size()) return std::nullopt;
  return reply.substr(format_bytes, *size - format_bytes);
}

std::optional<int64_t> IntegerOfReply(std::string_view reply) {
  const std::optional<std::string_view> line = TakeFirstLine(&reply, ":");
  return line ? ParseInt64(*line) : std::nullopt;
}

std::optional<std::string_view> ErrorOfReply(std::string_view reply) {
  return TakeFirstLine(&reply, "-");
}

std::optional<std::string_view> FieldOfReply(std::string_view reply, std::string_view name) {
  const auto elements = ElementsOfReply(reply);
  for (size_t at = 0; elements && at + 1 < elements->size(); at += 2) {
    if (StringOfReply((*elements)[at]) == name) return (*elements)[at + 1];
  }
  return std::nullopt;
}

}  // namespace norn::net::endpoint
