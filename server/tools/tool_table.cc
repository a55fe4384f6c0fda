#include "server/tools/tool_table.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/tools/backup_tool.h"
#include "server/tools/compare_tool.h"
#include "server/tools/file_check.h"
#include "server/tools/status_tool.h"

namespace norn::server {
namespace {

// clang-format off
constexpr ToolFlag kLoginFlags[] = {
    {"-a", "PASSWORD", "the password; VALKEYCLI_AUTH hides it from ps"},
    {"--pass", "PASSWORD", "the same as -a"},
    {"--user", "NAME", "log in as this ACL user"},
    {"--tls", "", "use TLS to every node, and verify its certificate"},
    {"--cacert", "FILE", "trust these CAs instead of the system's"},
    {"--cert", "FILE", "the client certificate, if the nodes ask for one"},
    {"--key", "FILE", "the private key of the client certificate"},
    {"-u", "", "may precede the address, as for valkey-cli"},
    {"--no-auth-warning", "", "has no effect; accepted as valkey-cli does"},
};
constexpr ToolFlag kStatusFlags[] = {
    {"--json", "", "print JSON instead of text"},
    {"--html", "FILE", "also write the status as a web page"},
    {"--bundle", "DIR", "also collect all nodes' recordings, logs and settings"},
    {"--web", "PORT", "serve a live page at 127.0.0.1:PORT instead"},
};
constexpr ToolFlag kBackupFlags[] = {
    {"--partial", "", "save the other slots even if some have no owner"},
};
constexpr ToolFlag kRestoreFlags[] = {
    {"--dry-run", "", "print what would be restored, and write nothing"},
    {"--match", "PATTERN", "only keys that match this glob pattern; repeatable"},
    {"--db", "N,...", "only these databases"},
    {"--slots", "A-B,...", "only these slots"},
    {"--keep-existing", "", "accept a target with keys, and keep its keys"},
    {"--replace", "", "accept a target with keys, and overwrite its keys"},
    {"--shift-deadlines", "", "give each key the TTL that it had when it was saved"},
    {"--with-settings", "", "also restore shared users, roles and options"},
    {"--partial", "", "accept a backup or archive that lacks slots"},
    {"--at", "TIME|MARK", "restore an archive as of this time or mark"},
    {"--before-flush", "", "restore an archive as of just before the last flush"},
    {"--before-restart", "", "if a shard came back empty: the data before that"},
    {"--after-restart", "", "if a shard came back empty: the data since then"},
    {"--owner", "NAME", "choose one of the archive's servers or clusters"},
    {"--until", "HISTORY", "ignore everything in the archive after this history"},
};
constexpr ToolFlag kCheckFlags[] = {
    {"--partial", "", "accept a backup that lacks slots"},
    {"--owner", "NAME", "check only this server's or cluster's part of an archive"},
};
constexpr ToolFlag kListFlags[] = {
    {"--owner", "NAME", "show only this server's or cluster's part"},
};
constexpr ToolFlag kForgetFlags[] = {
    {"--dry-run", "", "print what would be deleted, and delete nothing"},
};

constexpr Tool kTools[] = {
    {"--status", "ADDRESS [FLAGS] [CONFIG] [options]", "Reports whether a server or its cluster serves, and what it would survive.\nExit code: 0 healthy, 1 degraded, 2 down, unreachable or an error.", RunStatus, kStatusFlags, 1},
    {"--backup", "ADDRESS DIR|URL [FLAGS] [CONFIG] [options]", "Saves a server or its whole cluster as of one moment, into an empty directory\nor to s3://BUCKET/PREFIX. Exit code: 0 done, 1 failed.", RunBackup, kBackupFlags, 1, 1},
    {"--restore", "ADDRESS DIR|URL|FILE.rdb... [FLAGS] [CONFIG] [options]", "Loads a backup, one moment of an archive, or RDB files into a running server\nor cluster, which must be empty by default. Exit code: 0 done, 1 failed.", RunRestore, kRestoreFlags, 1, 1, ".rdb"},
    {"--compare", "OLD_ADDRESS [NEW_ADDRESS] [FLAGS] [CONFIG] [options]", "Reports what would differ if the new server replaced the old one. With one\naddress, it estimates how much memory compression would save.\nExit code: 0 no difference, 1 failed, 2 the servers differ.", RunCompare, {}, 2},
    {"--check", "PATH|URL [ADDRESS] [FLAGS] [CONFIG] [options]", "Verifies a configuration file, a snapshot, an AOF, a backup or an archive, and\nchanges nothing. For a configuration, it prints every error with its line.\nWith ADDRESS, it also lists what a restart would change on that node.\nExit code: 0 intact, 1 damaged or wrong, 2 unable to tell.", RunCheck, kCheckFlags, 0, 1, "", true},
    {"--repair", "PATH [CONFIG] [options]", "Cuts off the damage that keeps a server from starting on a snapshot or an AOF.\nThat can lose data: copy the files, and stop the server first.\nExit code: 0 intact or repaired, 1 still damaged, 2 unable to tell.", RunRepair, {}, 0, 1},
    {"--list", "DIR|URL [FLAGS] [CONFIG] [options]", "Shows an archive's owners, the times that it can restore, and its marks.\nExit code: 0 done, 1 failed.", RunList, kListFlags, 0, 1},
    {"--forget", "DIR|URL OWNER|HISTORY [FLAGS] [CONFIG] [options]", "Deletes from an archive the data of a server or cluster that has stopped.\nExit code: 0 done, 1 failed.", RunForget, kForgetFlags, 0, 2},
    {"--check-system", "", "Reports the settings of this machine that would limit or slow a server.\nExit code: 0 none, 1 at least one."},
};
// clang-format on

std::string FlagLines(std::string_view heading, std::span<const ToolFlag> flags) {
  if (flags.empty()) return "";
  std::string text = fmt::format("\n{}:\n", heading);
  for (const ToolFlag& flag : flags) {
    text += fmt::format("  {:<20}{}\n", fmt::format("{} {}", flag.name, flag.value), flag.meaning);
  }
  return text;
}

}  // namespace

std::span<const Tool> Tools() { return kTools; }

const Tool* FindTool(std::string_view flag) {
  const Tool* const found = std::ranges::find(kTools, flag, &Tool::name);
  return found == std::end(kTools) ? nullptr : found;
}

std::vector<ToolFlag> FlagsOf(const Tool& tool) {
  std::vector<ToolFlag> flags(tool.own_flags.begin(), tool.own_flags.end());
  if (tool.addresses_max > 0) {
    for (const ToolFlag& flag : kLoginFlags) flags.push_back(flag);
  }
  return flags;
}

std::string HelpOf(const Tool& tool) {
  std::string text = fmt::format("Usage: norn-server {}{}{}\n\n{}\n", tool.name,
                                 tool.arguments.empty() ? "" : " ", tool.arguments, tool.summary);
  text += FlagLines("Flags", tool.own_flags);
  if (tool.addresses_max > 0 || tool.may_add_address) {
    text += FlagLines("Login and TLS", kLoginFlags);
    text +=
        "\nAn address is HOST:PORT or redis://[[USER]:PASSWORD@]HOST[:PORT]. The scheme\n"
        "valkey:// means the same, and rediss:// and valkeys:// add TLS.\n";
  }
  if (tool.arguments.find("CONFIG") != std::string_view::npos) {
    text += "\nCONFIG is a server's configuration file, and the options are those of a server.\n";
  }
  return text;
}

}  // namespace norn::server
