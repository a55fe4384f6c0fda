#include "engine/config/help.h"

#include "engine/base/version.h"
#include "engine/config/durability.h"
#include "engine/config/rewrite.h"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <string_view>

namespace norn::config {
namespace {

constexpr size_t kWrapWidth = 78;

constexpr std::array<std::string_view, kGroupCount> kGroupNames = {
    "Network",
    "TLS",
    "Clients",
    "Process",
    "Log",
    "Security",
    "Threads",
    "Memory",
    "Keys and search",
    "Encodings, JSON and time series",
    "Bloom filters",
    "Keyspace events",
    "Latency and scripts",
    "Snapshots",
    "Append-only log",
    "Archive and S3",
    "Replication",
    "Cluster",
    "Debugging"};

std::string Doc(const Row& row) {
  std::string doc(row.doc);
  if (row.Has(kUnused)) doc += " (no effect)";
  if (row.Has(kShared)) doc += " (shared)";
  return doc;
}

// Breaks `text` at blanks into lines of at most kWrapWidth columns; all but the first begin with `indent`.
std::string Wrap(std::string_view text, std::string_view indent) {
  std::string lines;
  while (!text.empty()) {
    size_t end = text.size();
    if (end > kWrapWidth) {
      end = text.rfind(' ', kWrapWidth);
      if (end == std::string_view::npos) end = text.find(' ');
      if (end == std::string_view::npos) end = text.size();
    }
    lines += fmt::format("{}{}\n", lines.empty() ? "" : indent, text.substr(0, end));
    text.remove_prefix(end == text.size() ? end : end + 1);
  }
  return lines;
}

Options DefaultsInCluster() {
  Options options;
  options.cluster_enabled = true;
  DecideDurability(options);
  return options;
}

std::string ConfigEntry(const Row& row) {
  std::string entry = "\n# " + Wrap(Doc(row), "# ");
  if (!row.alias.empty()) entry += fmt::format("# Also known as {}.\n", row.alias);
  const std::vector<RewriteLine> lines =
      RewriteLines(row, row.derived() != nullptr ? DefaultsInCluster() : Defaults());
  // A line in the file would fix a default that depends on other options.
  if (row.derived() != nullptr) entry += "# ";
  for (const RewriteLine& line : lines) {
    entry += fmt::format("{}{}\n", row.name, line.text.substr(row.FileName().size()));
  }
  if (!lines.empty()) return entry;
  const auto* special = std::get_if<SpecialKind>(&row.kind);
  const bool has_default = special != nullptr && !special->initial.empty();
  return entry + fmt::format("# {} {}\n", row.name, has_default ? special->initial : "...");
}

template <typename PrintRow>
std::string ByGroup(std::string_view heading, PrintRow print) {
  std::string text;
  Group group{};
  bool first = true;
  for (const Row& row : OptionTable()) {
    if (first || row.group != group) {
      text += fmt::format(fmt::runtime(heading), kGroupNames[static_cast<size_t>(row.group)]);
    }
    first = false;
    group = row.group;
    text += print(row);
  }
  return text;
}

constexpr std::string_view kUsage =
    R"(Usage: norn-server [FILE] [--option value ...] [-]
       norn-server --status ADDRESS          health, risks and recent failovers
       norn-server --backup ADDRESS URL      save a cluster or server
       norn-server --restore ADDRESS URL     load a backup, archive or RDB file
       norn-server --check PATH              check a configuration or data files
       norn-server --repair PATH             cut damage that prevents a start
       norn-server --list URL                show what an archive can restore
       norn-server --forget URL OWNER        delete an owner's data from it
       norn-server --compare OLD [NEW]       differences; saving by compression
       norn-server --check-system            check this machine's settings
       norn-server --print-config | --version | --help

Examples: norn-server /etc/norn/6379.conf --port 7777 --maxmemory 1gb
          echo 'maxmemory 128mb' | norn-server -

Write an option as "name value" in FILE, or as "--name value"; "-" reads a file
from standard input. The last value wins. A variable such as NORN_MAXMEMORY sets
an option that neither names, and NORN_REQUIREPASS_FILE reads one from a file.

Each tool explains its flags, as in norn-server --status --help.
--print-config lists every option with its default and its description.
The manual is in share/doc/norn/manual, under /usr or in the unpacked tarball,
and in server/manual of the source.
)";

}  // namespace

std::string HelpText() { return std::string(kUsage); }

std::string DefaultFile() {
  const std::string head = fmt::format(
      "# norn {}: every option at its default. Sizes take a unit: 1k is 1000 bytes, 1kb is 1024,\n"
      "# and so with m and g. A line starting with '#' is a comment.\n"
      "# Options marked (no effect) are accepted so that a valkey.conf loads. CONFIG SET at an\n"
      "# endpoint-port changes those marked (shared) on all nodes of a cluster.\n",
      kVersion);
  return head + ByGroup("\n################ {} ################\n", ConfigEntry);
}

}  // namespace norn::config
