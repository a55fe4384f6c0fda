#include "engine/command/replies.h"

#include <fmt/format.h>

#include <string>

#include "engine/base/number.h"
#include "engine/base/text.h"

namespace norn {

void ReplyHelp(CommandContext& c, std::initializer_list<std::string_view> lines) {
  c.reply.Array(lines.size() + 3);
  c.reply.Simple(fmt::format("{} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
                             Upper(UpToNul(c.word(0)))));
  for (std::string_view line : lines) c.reply.Simple(line);
  c.reply.Simple("HELP");
  c.reply.Simple("    Print this help.");
}

void ReplySubcommandError(CommandContext& c) {
  c.reply.Error(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                  UpToNul(c.word(1)).substr(0, 128), Upper(UpToNul(c.word(0)))));
}

std::optional<int64_t> IntegerAt(CommandContext& c, size_t at, std::string_view error) {
  const std::optional<int64_t> value = ParseInt64(c.word(at));
  if (!value) c.reply.Error(error);
  return value;
}

std::optional<int64_t> IntegerWithin(CommandContext& c, size_t at, int64_t low, int64_t high) {
  const std::optional<int64_t> value = IntegerAt(c, at);
  if (!value || (*value >= low && *value <= high)) return value;
  c.reply.Error(fmt::format("ERR value is out of range, value must between {} and {}", low, high));
  return std::nullopt;
}

std::optional<bool> OnOffAt(CommandContext& c, size_t at) {
  if (WordIs(c.word(at), "on")) return true;
  if (WordIs(c.word(at), "off")) return false;
  c.reply.Error(kSyntaxError);
  return std::nullopt;
}

void ReplyFailure(CommandContext& c, std::string_view prefix, const absl::Status& status) {
  c.reply.Error(std::string(prefix).append(status.message().data(), status.message().size()));
}

}  // namespace norn
