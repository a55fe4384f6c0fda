#include "net/client/command_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/number.h"
#include "engine/command/table.h"

namespace norn::net {

void KeySlots::Add(const CommandSpec& spec, std::span<const std::string_view> args,
                   bool slot_rules) {
  if (spec.key_spec_count == 0 && !spec.Has(kRunsMulti)) return;
  const auto add = [&](size_t at) { Add(slot_rules ? KeySlot(args[at]) : SlotId{}); };
  if (spec.simple_keys && spec.first_key > 0 && spec.first_key == spec.last_key &&
      static_cast<size_t>(spec.first_key) < args.size()) {
    return add(static_cast<size_t>(spec.first_key));
  }
  const std::optional<std::vector<KeyPosition>> keys = FindKeys(spec, args, /*channels=*/true);
  if (!keys) return;  // the command's handler reports the error
  for (const KeyPosition& key : *keys) add(key.word);
}

std::optional<TimeoutArg> FindTimeout(const CommandSpec& spec,
                                      std::span<const std::string_view> args) {
  if (!spec.Has(kBlocking) || spec.key_spec_count == 0) return std::nullopt;
  if (spec.group != "stream" && spec.group != "timeseries") {
    return TimeoutArg{spec.name.ends_with("mpop") ? 1 : args.size() - 1, true};
  }
  // The search skips the names that a client chooses, since they could be "block": the group and
  // the consumer, or the key.
  size_t at = spec.group == "timeseries" ? 2 : (spec.Has(kWrite) ? 4 : 1);
  if (spec.Has(kWrite) && !WordIs(args[1], "group")) at = 1;
  for (; at + 1 < args.size() && !WordIs(args[at], "streams"); ++at) {
    if (WordIs(args[at], "block")) return TimeoutArg{at + 1, false};
  }
  return std::nullopt;
}

std::string RestOfTimeout(std::string_view timeout, bool in_seconds, Duration waited) {
  constexpr double kExactMillisMax = 1e15;
  const bool is_number = in_seconds || ParseInt64(timeout).has_value();
  const double millis = ParseDouble(timeout).value_or(0) * (in_seconds ? 1000 : 1);
  if (!is_number || !(millis > 0 && millis < kExactMillisMax)) return std::string(timeout);
  const int64_t rest = std::max<int64_t>(static_cast<int64_t>(millis) - waited.millis(), 1);
  return in_seconds ? fmt::format("{}.{:03}", rest / 1000, rest % 1000) : std::to_string(rest);
}

}  // namespace norn::net
