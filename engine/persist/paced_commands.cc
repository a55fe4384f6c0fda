#include "engine/persist/paced_commands.h"

#include <span>
#include <string_view>

#include "engine/base/number.h"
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

}  // namespace

void AppendPacedCommands(const Entry& entry, CommandCuts cuts, size_t piece_bytes, ByteBuffer& out,
                         HeldValue::Step cut) {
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
