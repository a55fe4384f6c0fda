#include "engine/families/scan_options.h"

#include <fmt/format.h>

#include <string>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "engine/command/replies.h"

namespace norn {
namespace {

// `rest` begins with the option's name. Returns an error, or an empty text.
std::string ReadScanOption(std::span<const std::string_view> rest, ScanOptions* options) {
  if (WordIs(rest[0], "novalues")) return "ERR NOVALUES option can only be used in HSCAN";
  if (WordIs(rest[0], "noscores")) return "ERR NOSCORES option can only be used in ZSCAN";
  if (rest.size() == 1) return std::string(kSyntaxError);
  if (WordIs(rest[0], "count")) {
    const std::optional<int64_t> count = ParseInt64(rest[1]);
    if (!count || *count < 1) return std::string(count ? kSyntaxError : kNotAnInteger);
    options->count = static_cast<size_t>(*count);
  } else if (WordIs(rest[0], "match")) {
    options->filter.pattern = rest[1];
  } else if (WordIs(rest[0], "type")) {
    options->filter.type = TypeFilterOf(rest[1]);
    if (!options->filter.type) return fmt::format("ERR unknown type name '{}'", UpToNul(rest[1]));
  } else {
    return std::string(kSyntaxError);
  }
  return {};
}

}  // namespace

std::optional<ScanOptions> ReadScanOptions(std::span<const std::string_view> args,
                                           ReplyWriter& reply) {
  ScanOptions options;
  for (size_t at = 2; at < args.size(); at += 2) {
    const std::string error = ReadScanOption(args.subspan(at), &options);
    if (error.empty()) continue;
    reply.Error(error);
    return std::nullopt;
  }
  return options;
}

}  // namespace norn
