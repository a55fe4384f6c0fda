#include "engine/shared_config/codec.h"

#include <fmt/format.h>

#include "engine/base/hash.h"
#include "engine/base/varint_codec.h"

namespace norn::shared_config {
namespace {

constexpr uint64_t kMessageFormat = 1;
constexpr uint64_t kFileFormat = 1;
constexpr std::string_view kFileMagic = "norn-shared";
constexpr size_t kChecksumChars = 16;
constexpr size_t kOriginBytesMax = 40;

std::string ChecksumOf(std::string_view bytes) {
  return fmt::format("{:016x}", HashBytes(bytes, 0));
}

template <typename Enum>
Enum ReadEnum(VarintDecoder& in, Enum last) {
  return static_cast<Enum>(in.Uint(static_cast<uint64_t>(last)));
}

void WriteState(const State& state, VarintEncoder& out) {
  for (const Kind kind : kKinds) {
    const Table& table = state.table(kind);
    out.Uint(table.floor);
    out.Uint(table.records.size());
    for (const auto& [name, record] : table.records) {
      out.Text(name);
      out.Uint(record.version);
      out.Text(record.origin);
      out.Uint(record.value ? 1 : 0);
      if (record.value) out.Text(*record.value);
    }
  }
}

State ReadState(VarintDecoder& in) {
  State state;
  for (const Kind kind : kKinds) {
    Table& table = state.table(kind);
    table.floor = in.Uint(kVersionMax);
    for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
      const std::string_view name = in.Text();
      Record record;
      record.version = in.Uint(kVersionMax);
      record.origin = in.Text();
      if (in.Uint(1) == 1) record.value = in.Text();
      const bool fits = name.size() <= kNameBytesMax && record.origin.size() <= kOriginBytesMax;
      if (!fits || record.version == 0) in.Fail();
      if (!table.records.emplace(name, std::move(record)).second) in.Fail();
    }
  }
  return state;
}

}  // namespace

std::string Encode(const Request& request) {
  VarintEncoder out;
  out.Uint(kMessageFormat);
  out.Uint(static_cast<uint64_t>(request.step));
  out.Uint(static_cast<uint64_t>(request.part));
  out.Uint(request.digest);
  out.Uint(request.finished);
  out.Uint(request.version);
  WriteState(request.state, out);
  out.Texts(request.told);
  out.Texts(request.scripts);
  return out.Take();
}

std::optional<Request> DecodeRequest(std::string_view bytes) {
  VarintDecoder in(bytes);
  if (in.Uint() != kMessageFormat) return std::nullopt;
  Request request;
  request.step = ReadEnum(in, Request::Step::kCache);
  request.part = ReadEnum(in, Request::Part::kReturned);
  request.digest = in.Uint();
  request.finished = in.Uint(kVersionMax);
  request.version = in.Uint(kVersionMax);
  request.state = ReadState(in);
  request.told = in.Texts();
  request.scripts = in.Texts();
  if (!in.ok() || !in.done()) return std::nullopt;
  return request;
}

std::string Encode(const Response& response) {
  VarintEncoder out;
  out.Uint(kMessageFormat);
  out.Uint(static_cast<uint64_t>(response.verdict));
  out.Uint(response.stored ? 1 : 0);
  out.Uint(response.sees_up ? 1 : 0);
  out.Uint(response.clock);
  out.Text(response.run);
  out.Text(response.why);
  out.Texts(response.names);
  return out.Take();
}

std::optional<Response> DecodeResponse(std::string_view bytes) {
  VarintDecoder in(bytes);
  if (in.Uint() != kMessageFormat) return std::nullopt;
  Response response;
  response.verdict = ReadEnum(in, Response::Verdict::kRefused);
  response.stored = in.Uint(1) == 1;
  response.sees_up = in.Uint(1) == 1;
  response.clock = in.Uint(kVersionMax);
  response.run = in.Text();
  response.why = in.Text();
  response.names = in.Texts();
  if (!in.ok() || !in.done()) return std::nullopt;
  return response;
}

uint64_t DigestOf(const State& state) {
  VarintEncoder out;
  WriteState(state, out);
  return HashBytes(out.Take(), 0);
}

std::string EncodeFile(std::string_view node, uint64_t clock, const State& state) {
  VarintEncoder out;
  out.Uint(kFileFormat);
  out.Text(node);
  out.Uint(clock);
  WriteState(state, out);
  std::string bytes = std::string(kFileMagic) + out.Take();
  bytes += ChecksumOf(bytes);
  return bytes;
}

absl::StatusOr<Stored> DecodeFile(std::string_view bytes) {
  if (bytes.empty()) return Stored{};
  const auto damaged = [] { return absl::InvalidArgumentError("it is damaged"); };
  if (!bytes.starts_with(kFileMagic) || bytes.size() <= kFileMagic.size() + kChecksumChars) {
    return damaged();
  }
  const std::string_view body = bytes.substr(0, bytes.size() - kChecksumChars);
  if (bytes.substr(body.size()) != ChecksumOf(body)) return damaged();
  VarintDecoder in(body.substr(kFileMagic.size()));
  if (in.Uint() != kFileFormat) return absl::InvalidArgumentError("a later release wrote it");
  Stored stored;
  stored.node = in.Text();
  stored.clock = in.Uint(kVersionMax);
  stored.state = ReadState(in);
  if (!in.ok() || !in.done()) return damaged();
  return stored;
}

}  // namespace norn::shared_config
