#include "net/endpoint/frames.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/errors.h"
#include "engine/keyspace/effect_log.h"
#include "engine/session/client_registry.h"
#include "net/wire/reply_parser.h"

namespace norn::net::endpoint {
namespace {

// Two-bit fields of Context::flags.
constexpr uint32_t kFieldMask = 3;
constexpr uint32_t kSeparateFields = 1 << 10;  // always set, since 0.7.0 tests it
constexpr int kLibraryShift = 11;
constexpr int kBillingShift = 13;

template <typename Number>
void PutLittle(Number value, char* to) {
  for (size_t i = 0; i < sizeof(value); ++i) to[i] = static_cast<char>(value >> (8 * i));
}

template <typename Number>
Number GetLittle(const char* from) {
  Number value = 0;
  for (size_t i = 0; i < sizeof(value); ++i) {
    value |= Number{static_cast<unsigned char>(from[i])} << (8 * i);
  }
  return value;
}

std::string EightBytes(uint64_t value) {
  std::string bytes(sizeof(value), '\0');
  PutLittle(value, bytes.data());
  return bytes;
}

std::optional<uint32_t> ParseSmall(std::string_view text) {
  const std::optional<int64_t> number = ParseInt64(text);
  if (!number || *number < 0 || *number > INT32_MAX) return std::nullopt;
  return static_cast<uint32_t>(*number);
}

}  // namespace

void WriteFrameHeader(FrameType type, uint32_t stream, size_t payload_bytes, char* to) {
  to[0] = static_cast<char>(type);
  PutLittle(stream, to + 1);
  PutLittle(static_cast<uint32_t>(payload_bytes), to + 5);
}

FrameResult TakeFrame(std::string_view* input, Frame* frame) {
  if (input->size() < kFrameHeaderBytes) return FrameResult::kMore;
  const auto type = static_cast<FrameType>((*input)[0]);
  const size_t bytes = GetLittle<uint32_t>(input->data() + 5);
  if (type < FrameType::kOpen || type > FrameType::kStatus || bytes > kFramePayloadBytesMax) {
    return FrameResult::kMalformed;
  }
  if (input->size() < kFrameHeaderBytes + bytes) return FrameResult::kMore;
  *frame = {type, GetLittle<uint32_t>(input->data() + 1), input->substr(kFrameHeaderBytes, bytes)};
  input->remove_prefix(kFrameHeaderBytes + bytes);
  return FrameResult::kFrame;
}

std::string OwnerStatus::Encode() const {
  return EightBytes(life) + std::string(follows.view()) + zone.substr(0, kTextBytesMax);
}

std::optional<OwnerStatus> OwnerStatus::Decode(std::string_view payload) {
  if (payload.size() < 8 + cluster::kNodeIdChars) return std::nullopt;
  const auto follows = cluster::NodeId::Parse(payload.substr(8, cluster::kNodeIdChars));
  return OwnerStatus{GetLittle<uint64_t>(payload.data()), follows.value_or(cluster::NodeId()),
                     std::string(payload.substr(8 + cluster::kNodeIdChars))};
}

ClientLibrary Context::library() const {
  return static_cast<ClientLibrary>(flags >> kLibraryShift & kFieldMask);
}

Billing Context::billing() const {
  return std::min(static_cast<Billing>(flags >> kBillingShift & kFieldMask), Billing::kNone);
}

uint32_t Context::FlagsOf(const Session& session, Billing billing) {
  const auto library = static_cast<uint32_t>(session.library);
  const auto billed = static_cast<uint32_t>(billing);
  uint32_t flags = kSeparateFields | library << kLibraryShift | billed << kBillingShift;
  if (session.resp == Resp::k3) flags |= kResp3;
  if (session.no_touch) flags |= kNoTouch;
  if (session.no_evict) flags |= kNoEvict;
  if (session.skips_commits) flags |= kAsync;
  if (session.import_source) flags |= kImportSource;
  if (AsksForCommits(session)) flags |= kSync;
  return flags;
}

std::vector<std::string> Context::Encode() const {
  return {"",
          std::string(directive::kContext),
          user,
          std::to_string(db),
          std::to_string(flags),
          EightBytes(tracking),
          name.substr(0, kTextBytesMax)};
}

std::optional<Context> Context::Decode(std::span<const std::string_view> args) {
  if (args.size() != 7) return std::nullopt;
  const std::optional<uint32_t> db = ParseSmall(args[3]);
  const std::optional<uint32_t> flags = ParseSmall(args[4]);
  if (!db || !flags || args[5].size() != 8) return std::nullopt;
  return Context{std::string(args[2]), *db, *flags, GetLittle<uint64_t>(args[5].data()),
                 std::string(args[6])};
}

std::optional<Returned::Why> Returned::WhyOf(std::string_view error) {
  if (error.starts_with(kExecAbortedBecause)) error.remove_prefix(kExecAbortedBecause.size());
  const std::string_view code = error.substr(0, error.find(' '));
  if (code == "MOVED") return Why::kMoved;
  if (code == "ASK") return Why::kAsk;
  const bool passes = code == "TRYAGAIN" || code == "CLUSTERDOWN" || code == "LOADING" ||
                      code == "READONLY" || code == "MASTERDOWN" || error == kUnblockedByRole;
  return passes ? std::optional(Why::kLater) : std::nullopt;
}

std::string Returned::Encode() const {
  const std::string code = std::to_string(static_cast<int>(why));
  const std::string id = node.str();
  std::vector<std::string_view> fields = {code, id, error};
  fields.insert(fields.end(), args.begin(), args.end());
  ByteBuffer body;
  AppendCommand(&body, fields);
  return fmt::format("@{}\r\n{}\r\n", body.size(), body.view());
}

std::optional<Returned> Returned::Decode(std::string_view bytes) {
  const size_t header = bytes.find('\n');
  if (header == std::string_view::npos || bytes.size() < header + 3) return std::nullopt;
  std::optional<Reply> fields = ParseReply(bytes.substr(header + 1, bytes.size() - header - 3));
  if (!fields || fields->elements.size() < 3) return std::nullopt;
  const std::optional<uint32_t> why = ParseSmall(fields->elements[0].text);
  if (!why || *why > static_cast<uint32_t>(Why::kRefused)) return std::nullopt;
  Returned returned{
      .why = static_cast<Why>(*why),
      .node = cluster::NodeId::Parse(fields->elements[1].text).value_or(cluster::NodeId()),
      .error = std::move(fields->elements[2].text)};
  for (size_t i = 3; i < fields->elements.size(); ++i) {
    returned.args.push_back(std::move(fields->elements[i].text));
  }
  if (!returned.args.empty() && returned.args[0].empty()) return std::nullopt;
  return returned;
}

}  // namespace norn::net::endpoint
