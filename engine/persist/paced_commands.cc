#include "engine/persist/paced_commands.h"

#include <span>
#include <string_view>
#include <utility>

#include "engine/base/number.h"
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

void AppendPacedRestore(const Entry& entry, CommandCuts cuts, size_t piece_bytes, ByteBuffer& out,
                        HeldValue::Step cut) {
  // The length comes first, so the payload is made twice.
  const size_t bytes = DumpInParts(entry, piece_bytes, cut, [](std::string_view) {});
  cut();
  // A command that may not be cut grows apart, and then is a piece by itself.
  ByteBuffer whole;
  ByteBuffer& to = cuts == CommandCuts::kAnywhere ? out : whole;
  constexpr size_t kFramingBytesMax = 128;
  if (&to == &whole) whole.Reserve(entry.key().size() + bytes + kFramingBytesMax);
  to.Append("*4\r\n$7\r\nRESTORE\r\n");
  AppendRespHead('$', entry.key().size(), to);
  to.Append(entry.key());
  to.Append("\r\n$1\r\n0\r\n");
  AppendRespHead('$', bytes, to);
  DumpInParts(entry, piece_bytes, cut, [&to](std::string_view part) { to.Append(part); });
  to.Append("\r\n");
  if (&to != &whole) return;
  CHECK(out.empty());
  out = std::move(whole);
  cut();
}

}  // namespace

void AppendPacedCommands(const Entry& entry, CommandCuts cuts, size_t piece_bytes, ByteBuffer& out,
                         HeldValue::Step cut) {
  if (entry.type() == ValueType::kNamed && NamedObjectOf(entry).RebuildsByRestore()) {
    return AppendPacedRestore(entry, cuts, piece_bytes, out, cut);
  }
  const bool anywhere = cuts == CommandCuts::kAnywhere;
  const auto append = [&](std::span<const std::string_view> args) {
    AppendRespHead('*', args.size(), out);
    for (std::string_view arg : args) {
      AppendRespHead('$', arg.size(), out);
      for (; anywhere && arg.size() > piece_bytes; arg.remove_prefix(piece_bytes)) {
        out.Append(arg.substr(0, piece_bytes));
        cut();
      }
      out.Append(arg);
      out.Append("\r\n");
    }
    if (out.size() >= piece_bytes) cut();
  };
  if (!anywhere && entry.IsString()) return EmitStringInRanges(entry, piece_bytes, append);
  EmitRebuild(entry, append);
}

}  // namespace norn::persist
