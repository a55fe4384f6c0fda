#include "net/endpoint/read_position.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "net/wire/reply_parser.h"

namespace norn::net::endpoint {
namespace {

bool IsRelativePosition(std::string_view arg) { return arg == "$" || arg == "+"; }

std::optional<std::string> StreamIdBefore(std::string_view id) {
  const size_t dash = id.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const std::optional<uint64_t> ms = ParseUint64(id.substr(0, dash));
  const std::optional<uint64_t> sequence = ParseUint64(id.substr(dash + 1));
  if (!ms || !sequence) return std::nullopt;
  return fmt::format("{}-{}", *sequence == 0 ? *ms - 1 : *ms, *sequence - 1);
}

}  // namespace

std::vector<RelativePosition> FindRelativePositions(const CommandSpec& spec,
                                                    std::span<const std::string_view> args) {
  std::vector<RelativePosition> found;
  if (spec.name == "ts.read" && IsRelativePosition(args[2])) {
    found.push_back({2, {"TS.READ", args[1], "+"}});
  }
  if (spec.name != "xread") return found;
  const auto keyword =
      std::ranges::find_if(args.begin() + 1, args.end() - 1,
                           [](std::string_view arg) { return WordIs(arg, "streams"); });
  const auto streams = static_cast<size_t>(args.end() - keyword - 1) / 2;
  for (size_t at = args.size() - streams; at < args.size(); ++at) {
    if (!IsRelativePosition(args[at])) continue;
    found.push_back({at, {"XREVRANGE", args[at - streams], "+", "-", "COUNT", "1"}});
  }
  return found;
}

// XREAD replies what follows its id, and TS.READ begins at its time.
std::optional<std::string> AbsolutePosition(const CommandSpec& spec, std::string_view position,
                                            std::string_view lookup_reply) {
  CHECK(IsRelativePosition(position));
  const std::optional<Reply> entries = ParseReply(lookup_reply);
  if (!entries || entries->IsError()) return std::nullopt;
  if (entries->elements.empty()) return "0";
  if (entries->elements.back().elements.empty()) return std::nullopt;
  const std::string& last = entries->elements.back().elements[0].text;
  if (spec.name == "xread") return position == "$" ? last : StreamIdBefore(last);
  const std::optional<int64_t> time_ms = ParseInt64(last);
  if (!time_ms || *time_ms == INT64_MAX) return std::nullopt;
  return std::to_string(position == "$" ? *time_ms + 1 : *time_ms);
}

}  // namespace norn::net::endpoint
