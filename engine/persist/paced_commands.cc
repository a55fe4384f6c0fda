#include "engine/persist/paced_commands.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "engine/base/number.h"
#include "engine/keyspace/effect_log.h"
#include "engine/persist/crc64.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/types/named_object.h"
#include "engine/types/value_types.h"

namespace norn::persist {
namespace {

void AppendRespHead(char kind, size_t count, ByteBuffer& out) {
  out.Append(kind);
  out.Append(Int64Text(static_cast<int64_t>(count)).view());
  out.Append("\r\n");
}

// The end comes first, so that the receiver allocates the string once.
void EmitStringInRanges(const Entry& entry, size_t piece_bytes, EmitCommand emit) {
  const size_t range_bytes = std::max<size_t>(piece_bytes, 1);
  const std::string_view text = entry.value().block()->view();
  if (text.size() <= range_bytes) return EmitRebuild(entry, emit);
  for (size_t end = text.size(); end > 0;) {
    const size_t begin = (end - 1) / range_bytes * range_bytes;
    const Int64Text offset(static_cast<int64_t>(begin));
    const std::string_view args[] = {"SETRANGE", entry.key(), offset.view(),
                                     text.substr(begin, end - begin)};
    emit(args);
    end = begin;
  }
}

// Gives the payload of EmitRestore to `take`, and returns its length.
size_t DumpInParts(const Entry& entry, size_t part_bytes, HeldValue::Step cut,
                   absl::FunctionRef<void(std::string_view part)> take) {
  const RdbEncoder encoder({});
  ByteBuffer part;
  uint64_t crc = 0;
  size_t bytes = 0;
  const auto give = [&] {
    crc = Crc64(crc, part.view());
    bytes += part.size();
    take(part.view());
    part.Clear();
  };
  const auto give_and_cut = [&] {
    give();
    cut();
  };
  RdbOutput to(part, nullptr);
  to.Pace(part_bytes, give_and_cut);
  encoder.Value(entry, to);
  to.LittleEndian(static_cast<uint64_t>(encoder.options().version), 2);
  give();
  to.LittleEndian(crc, sizeof(crc));
  give();
  return bytes;
}

// The command grows apart from `out`, and then is a piece by itself.
void AppendPacedRestore(const Entry& entry, size_t piece_bytes, ByteBuffer& out,
                        HeldValue::Step cut) {
  constexpr size_t kFramingBytesMax = 128;
  // The length comes first, so the payload is made twice.
  const size_t bytes = DumpInParts(entry, piece_bytes, cut, [](std::string_view) {});
  ByteBuffer whole;
  whole.Reserve(out.size() + entry.key().size() + bytes + kFramingBytesMax);
  whole.Append(out.view());
  out.Clear();
  whole.Append("*4\r\n$7\r\nRESTORE\r\n");
  AppendRespHead('$', entry.key().size(), whole);
  whole.Append(entry.key());
  whole.Append("\r\n$1\r\n0\r\n");
  AppendRespHead('$', bytes, whole);
  DumpInParts(entry, piece_bytes, cut, [&whole](std::string_view part) { whole.Append(part); });
  whole.Append("\r\n");
  out = std::move(whole);
  cut();
}

}  // namespace

void AppendPacedCommands(const Entry& entry, size_t piece_bytes, ByteBuffer& out,
                         HeldValue::Step cut) {
  if (entry.type() == ValueType::kNamed && NamedObjectOf(entry).RebuildsByRestore()) {
    return AppendPacedRestore(entry, piece_bytes, out, cut);
  }
  const auto append = [&](std::span<const std::string_view> args) {
    AppendCommand(&out, args);
    if (out.size() >= piece_bytes) cut();
  };
  entry.IsString() ? EmitStringInRanges(entry, piece_bytes, append) : EmitRebuild(entry, append);
}

}  // namespace norn::persist
