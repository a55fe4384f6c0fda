#include "scenarios/tools/whatif/sentinel_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/plain_text.h"
#include "engine/base/words.h"
#include "engine/config/words.h"

namespace norn::scenarios {
namespace {

std::string_view TakeTrimmedLine(std::string_view& text) {
  const size_t end = std::min(text.find('\n'), text.size());
  const std::string_view line = config::Trim(text.substr(0, end));
  text.remove_prefix(std::min(end + 1, text.size()));
  return line;
}

bool HasDirective(std::string_view line, std::string_view name) {
  return WordIs(line.substr(0, line.find_first_of(" \t")), name);
}

// Returns what is wrong with the line, or "".
std::string ApplySentinelLine(std::string_view line, std::map<std::string, SentinelSet>& sets) {
  if (HasDirective(line, "include"))
    return "includes of a sentinel.conf are not read; join the files";
  if (!HasDirective(line, "sentinel")) return "";
  std::vector<std::string> words;
  if (!SplitWords(line, &words)) return "unbalanced quotes";
  words.resize(5);  // sentinel, the directive, the name, and a value or an address
  const std::string directive = Lower(words[1]);
  if (directive == "down-after-milliseconds") {
    const int64_t ms = ParseInt64(words[3]).value_or(0);
    sets[words[2]].down_after_ms = ms;
    return ms > 0 ? "" : "sentinel down-after-milliseconds takes a name and a number above 0";
  }
  const bool is_replica = directive == "known-replica" || directive == "known-slave";
  if (!is_replica && directive != "monitor" && directive != "known-sentinel") return "";
  const uint64_t port = ParseUint64(words[4]).value_or(0);
  if (words[2].empty() || port == 0 || port > UINT16_MAX)
    return fmt::format("sentinel {} takes a name, a host and a port", directive);
  SentinelSet& set = sets[words[2]];
  const SiteNode node = SiteNodeAt(words[3], static_cast<uint16_t>(port));
  std::vector<SiteNode>& nodes = directive == "known-sentinel" ? set.sentinels : set.nodes;
  if (nodes.size() > kSiteNodesMax) return "too many nodes";
  const auto same = [&node](const SiteNode& other) { return other.name == node.name; };
  if (directive == "monitor") {
    if (!std::exchange(set.name, words[2]).empty()) return "this name is monitored twice";
    std::erase_if(nodes, same);
    nodes.insert(nodes.begin(), node);
  } else if (std::ranges::none_of(nodes, same)) {
    nodes.push_back(node);
  }
  return "";
}

}  // namespace

bool IsSentinelFile(std::string_view bytes) {
  const std::string text = PlainText(bytes).value_or("");
  for (std::string_view rest = text; !rest.empty();) {
    if (HasDirective(TakeTrimmedLine(rest), "sentinel")) return true;
  }
  return false;
}

absl::StatusOr<SentinelSet> ReadSentinelFile(std::string_view bytes, const std::string& name) {
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return text.status();
  std::map<std::string, SentinelSet> sets;
  std::string_view rest = *text;
  for (size_t number = 1; !rest.empty(); ++number) {
    const std::string wrong = ApplySentinelLine(TakeTrimmedLine(rest), sets);
    if (!wrong.empty())
      return absl::InvalidArgumentError(fmt::format("line {}: {}", number, wrong));
  }
  if (sets.empty()) return absl::InvalidArgumentError("has no line `sentinel monitor`");
  std::vector<std::string> names;
  for (const auto& [key, set] : sets) {
    if (set.name.empty())
      return absl::InvalidArgumentError("has no line `sentinel monitor` for " + QuoteWord(key));
    names.push_back(QuoteWord(key));
  }
  const auto chosen = name.empty() && sets.size() == 1 ? sets.begin() : sets.find(name);
  if (chosen != sets.end()) return chosen->second;
  return absl::InvalidArgumentError(
      fmt::format("monitors {}; choose with --primary NAME", fmt::join(names, ", ")));
}

}  // namespace norn::scenarios
