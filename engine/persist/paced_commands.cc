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
void EmitStringInRanges(const Entry& entry, size_t range_bytes, EmitCommand emit) {
  StringScratch scratch;
  const std::string_view text = entry.String(scratch);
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
  RdbOutput to(part, nullptr);
  to.set_pace({part_bytes, [&] {
                 give();
                 cut();
               }});
  encoder.Value(entry, to);
  to.LittleEndian(static_cast<uint64_t>(encoder.options().version), 2);
  give();
  to.LittleEndian(crc, sizeof(crc));
  give();
  return bytes;
}

// Of a command with these args, at most.
size_t CommandBytes(std::span<const std::string_view> args) {
  constexpr size_t kFramingBytesMax = kInt64CharsMax + 5;
  size_t bytes = kFramingBytesMax;
  for (const std::string_view arg : args) bytes += arg.size() + kFramingBytesMax;
  return bytes;
}

// A piece has whole commands. So a long one grows apart from `out`, where the cuts meanwhile find nothing. `append` makes at most
// `bytes`.
void AppendApart(size_t bytes, ByteBuffer& out, HeldValue::Step cut,
                 absl::FunctionRef<void(ByteBuffer& whole)> append) {
  ByteBuffer whole;
  whole.Reserve(out.size() + bytes);
  whole.Append(out.view());
  out.Clear();
  append(whole);
  out = std::move(whole);
  cut();
}

void AppendArgs(std::span<const std::string_view> args, WorkPace pace, ByteBuffer& out) {
  for (const std::string_view arg : args) {
    AppendRespHead('$', arg.size(), out);
    pace.InParts(arg, [&out](std::string_view part) { out.Append(part); });
    out.Append("\r\n");
  }
}

void AppendPacedCommand(std::span<const std::string_view> args, size_t piece_bytes, ByteBuffer& out,
                        HeldValue::Step cut) {
  constexpr size_t kPiecesAtOnce = 16;  // a mere copy is cheap
  const size_t bytes = CommandBytes(args);
  if (bytes / kPiecesAtOnce <= piece_bytes) {
    AppendCommand(&out, args);
    if (out.size() >= piece_bytes) cut();
    return;
  }
  AppendApart(bytes, out, cut, [&](ByteBuffer& whole) {
    AppendRespHead('*', args.size(), whole);
    AppendArgs(args, {piece_bytes * kPiecesAtOnce, cut}, whole);
  });
}

void AppendPacedRestore(const Entry& entry, size_t piece_bytes, ByteBuffer& out,
                        HeldValue::Step cut) {
  // The length comes first, so the payload is made twice.
  const size_t bytes = DumpInParts(entry, piece_bytes, cut, [](std::string_view) {});
  const std::string_view args[] = {"RESTORE", entry.key(), "0", ""};
  AppendApart(CommandBytes(args) + bytes, out, cut, [&](ByteBuffer& whole) {
    AppendRespHead('*', std::size(args), whole);
    AppendArgs(std::span(args).first(std::size(args) - 1), {}, whole);
    AppendRespHead('$', bytes, whole);
    DumpInParts(entry, piece_bytes, cut, [&whole](std::string_view part) { whole.Append(part); });
    whole.Append("\r\n");
  });
}

}  // namespace

void AppendPacedCommands(const Entry& entry, size_t piece_bytes, ByteBuffer& out,
                         HeldValue::Step cut) {
  piece_bytes = std::max<size_t>(piece_bytes, 1);
  const auto append = [&](std::span<const std::string_view> args) {
    AppendPacedCommand(args, piece_bytes, out, cut);
  };
  if (entry.IsString()) {
    EmitStringInRanges(entry, piece_bytes, append);
  } else if (entry.type() == ValueType::kNamed && NamedObjectOf(entry).RebuildsByRestore()) {
    AppendPacedRestore(entry, piece_bytes, out, cut);
  } else {
    EmitRebuild(entry, append);
  }
  const Int64Text deadline(entry.deadline_ms());
  const std::string_view expire[] = {"PEXPIREAT", entry.key(), deadline.view()};
  if (entry.has_deadline()) AppendCommand(&out, expire);
}

}  // namespace norn::persist
