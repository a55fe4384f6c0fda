#include "engine/config/validate.h"

#include "engine/base/number.h"
#include "engine/config/subnets.h"
#include "engine/config/words.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>

namespace norn::config {
namespace {

constexpr size_t kHostnameCharsMax = 255;

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsAlnum(char c) { return IsDigit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

std::string CheckBaseName(std::string_view text, std::string_view option, std::string_view what) {
  if (text.empty()) return fmt::format("{} can't be empty", option);
  if (text.find_first_of("/\\") == std::string_view::npos) return {};
  return fmt::format("{} can't be a path, just a {}", option, what);
}

// What a template variable shows, good enough to tell empty from not empty; nullopt: unknown.
std::optional<std::string> TitleVariable(const Options& options, std::string_view name) {
  if (name == "title" || name == "unixsocket") {
    return name == "title" ? std::string() : options.unixsocket;
  }
  if (name == "server-mode") return options.cluster_enabled ? "[cluster]" : "";
  if (name == "listen-addr" || name == "config-file" || name == "port" || name == "tls-port") {
    return std::string(name);
  }
  return std::nullopt;
}

// {{ is a literal brace. nullopt: a brace is not closed, or a variable is unknown.
std::optional<std::string> ExpandTitle(const Options& options, std::string_view text) {
  std::string title;
  while (!text.empty()) {
    const size_t open = text.find('{');
    title += text.substr(0, open);
    if (open == std::string_view::npos) break;
    text.remove_prefix(open + 1);
    if (text.substr(0, 1) == "{") {
      title += '{';
      text.remove_prefix(1);
      continue;
    }
    const size_t close = text.find('}');
    if (close == std::string_view::npos) return std::nullopt;
    const std::optional<std::string> shown = TitleVariable(options, text.substr(0, close));
    if (!shown) return std::nullopt;
    title += *shown;
    text.remove_prefix(close + 1);
  }
  return title;
}

// Of a whole: above 0 and below 1.
std::string CheckShare(std::string_view text, std::string_view out_of_range) {
  const std::optional<double> share = ParseDouble(text);
  if (!share) return "Invalid floating-point value";
  return *share > 0 && *share < 1 ? std::string() : std::string(out_of_range);
}

}  // namespace

std::string CheckShutdown(int bits) {
  const bool both = (bits & kShutdownSave) != 0 && (bits & kShutdownNoSave) != 0;
  return both ? "shutdown options SAVE and NOSAVE can't be used simultaneously" : "";
}

std::string CheckProcTitle(const Options& options, std::string_view text) {
  const std::optional<std::string> title = ExpandTitle(options, text);
  if (title && title->find_first_not_of(' ') != std::string::npos) return {};
  return "template format is invalid or contains unknown variables";
}

std::string CheckDbFilename(const Options&, std::string_view text) {
  return CheckBaseName(text, "dbfilename", "filename");
}

std::string CheckAppendFilename(const Options&, std::string_view text) {
  return CheckBaseName(text, "appendfilename", "filename");
}

std::string CheckAppendDirname(const Options&, std::string_view text) {
  return CheckBaseName(text, "appenddirname", "dirname");
}

std::string CheckClusterFile(const Options&, std::string_view text) {
  return text.empty() ? "cluster-config-file can't be empty" : "";
}

std::string CheckClusterSecret(const Options&, std::string_view text) {
  constexpr size_t kBytesMin = 16;
  constexpr size_t kBytesMax = 1024;
  const bool fits = text.empty() || (text.size() >= kBytesMin && text.size() <= kBytesMax);
  return fits ? "" : "a cluster secret must have 16 to 1024 bytes";
}

std::string CheckIpv4(const Options&, std::string_view text) {
  return text.empty() || ParseIpv4(text) ? "" : "Invalid IPv4 address";
}

std::string CheckIpv6(const Options&, std::string_view text) {
  return text.empty() || ParseIpv6(text) ? "" : "Invalid IPv6 address";
}

std::string CheckSubnets(const Options&, std::string_view text) {
  return ParseSubnets(text) ? "" : "Invalid IP address or CIDR subnet";
}

std::string CheckHostname(const Options&, std::string_view text) {
  if (text.size() > kHostnameCharsMax) return "Hostnames must be less than 256 characters";
  const bool clean = std::all_of(text.begin(), text.end(),
                                 [](char c) { return IsAlnum(c) || c == '-' || c == '.'; });
  return clean ? "" : "Hostnames may only contain alphanumeric characters, hyphens or dots";
}

std::string CheckNodename(const Options&, std::string_view text) {
  constexpr std::string_view kRefused("!#$%&()*+;<>?@[]^{|}~\0", 22);
  if (text.find_first_of(kRefused) == std::string_view::npos) return {};
  return "Announced human node name contained invalid character";
}

std::string CheckErrorRate(const Options&, std::string_view text) {
  return CheckShare(text, "ERR (0 < error rate range < 1)");
}

std::string CheckTightening(const Options&, std::string_view text) {
  return CheckShare(text, "ERR (0 < tightening ratio range < 1)");
}

}  // namespace norn::config
