#include "net/compare/differences.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string_view>

#include "absl/strings/str_split.h"
#include "engine/base/check.h"
#include "engine/base/one_line.h"
#include "engine/base/words.h"
#include "engine/command/table.h"
#include "engine/config/config.h"
#include "engine/persist/foreign_types.h"

namespace norn::net::compare {
namespace {

using persist::ShownKey;

// Settings that change what clients may do, or what survives a failure. Those that only tune a server are left out.
constexpr std::string_view kComparedSettings[] = {"appendfsync",
                                                  "appendonly",
                                                  "busy-reply-threshold",
                                                  "client-output-buffer-limit",
                                                  "client-query-buffer-limit",
                                                  "cluster-allow-reads-when-down",
                                                  "cluster-enabled",
                                                  "cluster-node-timeout",
                                                  "cluster-require-full-coverage",
                                                  "databases",
                                                  "key-groups",
                                                  "maxclients",
                                                  "maxclients-reserved",
                                                  "maxmemory",
                                                  "maxmemory-clients",
                                                  "maxmemory-policy",
                                                  "maxmemory-scripts",
                                                  "min-replicas-max-lag",
                                                  "min-replicas-to-write",
                                                  "notify-keyspace-events",
                                                  "priority-subnets",
                                                  "proto-max-bulk-len",
                                                  "protected-mode",
                                                  "save",
                                                  "stop-writes-on-bgsave-error",
                                                  "stream-idmp-duration",
                                                  "stream-idmp-maxsize",
                                                  "timeout",
                                                  "tls-auth-clients",
                                                  "tls-cluster",
                                                  "tls-protocols",
                                                  "tls-replication"};

// Commands that rename-command usually disables.
constexpr std::string_view kGuardedCommands[] = {
    "bgrewriteaof", "bgsave",  "config", "debug",    "del",     "eval",
    "flushall",     "flushdb", "keys",   "migrate",  "monitor", "rename",
    "replicaof",    "save",    "script", "shutdown", "slaveof", "swapdb"};

std::vector<std::string> SplitAtBlanks(const std::string& text) {
  return absl::StrSplit(text, ' ', absl::SkipEmpty());
}

bool HasKeyGroups(const ServerFacts& server) {
  if (!server.settings) return false;
  const auto found = server.settings->find("key-groups");
  return found != server.settings->end() && !found->second.empty();
}

bool HasSlotRules(const ServerFacts& server) {
  if (server.Info("cluster_enabled") != "1") return false;
  return !server.settings || !server.settings->contains("cluster-single-shard") ||
         server.settings->at("cluster-single-shard") != "yes";
}

// In a cluster, Valkey shows a value of `databases` that it does not use. Requires the settings.
std::optional<std::string> SettingInForce(const ServerFacts& server, std::string_view name) {
  CHECK(server.settings.has_value());
  const bool of_cluster = name == "databases" && HasSlotRules(server);
  const auto found = server.settings->find(of_cluster ? "cluster-databases" : name);
  if (found != server.settings->end()) return found->second;
  return of_cluster ? std::optional<std::string>("1") : std::nullopt;
}

bool MayUseSeveralKeys(const CommandSpec& spec) {
  return spec.several_keys || spec.Has(kRunsMulti);
}

// Returns the value as norn would print it, or unchanged if norn rejects it.
std::string Normalized(std::string_view name, const std::string& value) {
  const config::Row* const row = config::FindOption(name);
  CHECK(row != nullptr);
  CHECK(!row->Has(config::kSensitive));
  std::vector<std::string> args = {value};
  if (row->Has(config::kMulti) && !value.empty()) args = SplitAtBlanks(value);
  config::Options options = config::Defaults();
  return config::Assign(*row, args, options).empty() ? config::Format(*row, options) : value;
}

bool ListensEverywhere(const std::string& bind) {
  const std::vector<std::string> hosts = SplitAtBlanks(bind);
  return hosts.empty() || std::ranges::any_of(hosts, [](std::string_view host) {
           if (host.starts_with('-')) host.remove_prefix(1);
           return host == "*" || host == "0.0.0.0" || host == "::" || host == "::*";
         });
}

// A line of ACL LIST, without what servers print differently.
struct UserRules {
  explicit UserRules(const std::string& line) {
    constexpr std::string_view kImplied[] = {"alldbs", "resetchannels", "sanitize-payload",
                                             "skip-sanitize-payload"};
    std::string roles;
    for (std::string& rule : SplitAtBlanks(line)) {
      if (rule == "nopass") {
        has_no_password = true;
      } else if (rule.starts_with('#')) {
        hashes.insert(std::move(rule));
      } else if (rule.starts_with("role=")) {
        const std::set<std::string> sorted = absl::StrSplit(rule.substr(5), ',');
        roles = fmt::format("role={}", fmt::join(sorted, ","));
      } else if (std::ranges::find(kImplied, rule) == std::end(kImplied)) {
        rights.push_back(std::move(rule));
      }
    }
    if (!roles.empty()) rights.push_back(std::move(roles));
  }
  std::string ShownRights() const { return QuoteWord(fmt::format("{}", fmt::join(rights, " "))); }
  // The order of neighbouring rules of one sign has no effect, and Redis 7.0 prints them in any.
  std::vector<std::string> SortedRights() const {
    std::vector<std::string> sorted = rights;
    for (auto first = sorted.begin(); first != sorted.end();) {
      const std::string_view sign = first->starts_with('+') ? "+" : "-";
      const auto end = std::find_if_not(
          first, sorted.end(), [sign](const std::string& rule) { return rule.starts_with(sign); });
      std::sort(first, end);
      first = std::max(end, first + 1);
    }
    return sorted;
  }

  bool has_no_password = false;
  std::set<std::string> hashes;
  std::vector<std::string> rights;
};

class Comparison {
 public:
  Comparison(const ServerFacts& old, const ServerFacts& coming) : old_(old), coming_(coming) {}

  Findings Run() {
    CompareLink();
    CompareData();
    CompareMemory();
    CompareCommands();
    CompareSlotRules();
    if (old_.users && coming_.users) {
      CompareUsers();
      CompareRoles();
    }
    if (old_.settings && coming_.settings) CompareSettings();
    for (const std::string& why : old_.refusals)
      Differ("not compared: the old server refuses {}", why);
    for (const std::string& why : coming_.refusals)
      Differ("not compared: the new server refuses {}", why);
    return std::move(findings_);
  }

 private:
  template <typename... Args>
  void Differ(fmt::format_string<Args...> format, Args&&... args) {
    findings_.differences.push_back(fmt::format(format, std::forward<Args>(args)...));
  }

  void CompareLink() {
    if (HasCopy(old_, coming_)) return;
    const std::string error = coming_.Info("master_link_error");
    if (!error.empty()) return Differ("copy: the new server cannot follow: {}", error);
    if (coming_.Info("master_link_status") == "down") {
      return Differ("copy: the link of the new server is down, or its first copy is still loading");
    }
    findings_.notes.emplace_back("the new server is not a replica of the old one yet");
  }

  void CompareData() {
    for (const auto& [type, keys] : old_.lacked_types) {
      Differ("type {}: norn lacks it. Keys: {}, such as {} in database {}", ShownKey(type),
             keys.count, ShownKey(keys.example), keys.example_db);
    }
    if (!old_.indexes || !coming_.indexes) return;
    for (const std::string& index : *old_.indexes) {
      if (coming_.indexes->contains(index)) continue;
      Differ("index {}: it is not copied; create it on the new server with FT.CREATE",
             ShownKey(index));
    }
  }

  // A replica ignores maxmemory, so data that does not fit goes unnoticed until the take-over.
  void CompareMemory() {
    const bool has_copy = HasCopy(old_, coming_);
    if (const uint64_t evicted = InfoNumber(coming_, "evicted_keys"); has_copy && evicted > 0) {
      Differ("memory: the new server has evicted keys, so its copy may lack some. Keys: {}",
             evicted);
    }
    const uint64_t maxmemory = InfoNumber(coming_, "maxmemory");
    uint64_t limit = maxmemory != 0 ? maxmemory : InfoNumber(coming_, "memory_limit");
    if (limit == 0) limit = InfoNumber(coming_, "total_system_memory");
    const uint64_t needed = has_copy ? CountedMemory(coming_) : DataMemory(old_);
    if (limit == 0 || needed <= limit - limit / 10) return;
    const std::string sizes = fmt::format(
        "the data takes {} on the {} server, and the new one's {} is {}", ShownMegabytes(needed),
        has_copy ? "new" : "old", maxmemory != 0 ? "maxmemory" : "memory", ShownMegabytes(limit));
    if (needed <= limit) return findings_.notes.push_back("memory is nearly full: " + sizes);
    std::string_view outcome = "it would evict keys";
    if (coming_.Info("maxmemory_policy") == "noeviction") outcome = "it would refuse writes";
    if (HasKeyGroups(coming_)) outcome = "it would evict keys or refuse writes, by key-groups";
    if (maxmemory == 0) outcome = "it would run out of memory";
    Differ("memory: {}: {}{}", sizes, outcome,
           has_copy ? " as the primary" : ", unless its copy turns out smaller");
  }

  void CompareCommands() {
    for (const auto& [name, calls] : old_.calls) {
      // A renamed command counts under its old name, which then neither server knows.
      if (!coming_.lacked_commands.contains(name) || old_.lacked_commands.contains(name)) continue;
      Differ("command {}: the new server lacks it. Calls: {}", ShownKey(name), calls);
    }
    for (const std::string_view guarded : kGuardedCommands) {
      const std::string name(guarded);
      if (!old_.lacked_commands.contains(name) || coming_.lacked_commands.contains(name)) continue;
      Differ("command {}: the old server has renamed or removed it, the new one has it",
             ShownKey(name));
    }
    if (old_.calls.contains("evalsha") || old_.calls.contains("evalsha_ro")) {
      findings_.notes.emplace_back(
          "cached scripts may not be copied: clients that get NOSCRIPT must load them again");
    }
  }

  // Only norn counts the calls across slots. Of another server, the calls that may be such are known.
  void CompareSlotRules() {
    if (HasSlotRules(old_)) return;
    const std::string counted = DescribeCrossSlot(old_);
    if (!counted.empty())
      (HasSlotRules(coming_) ? findings_.differences : findings_.notes).push_back(counted);
    if (old_.info.contains("crossslot_commands") || !HasSlotRules(coming_)) return;
    std::vector<std::string> candidates;
    for (const auto& [name, calls] : old_.calls) {
      const CommandSpec* const spec = FindCommand(name);
      if (spec != nullptr && MayUseSeveralKeys(*spec))
        candidates.push_back(fmt::format("{}={}", name, calls));
    }
    if (candidates.empty()) return;
    Differ(
        "slots: the new server refuses keys of several slots with CROSSSLOT. The old one does not "
        "count such calls, "
        "but has run these, which can have several keys: {}",
        fmt::join(candidates, ","));
  }

  void CompareUser(const std::string& name, const UserRules& before, const UserRules& after) {
    const std::string who =
        name == "default" ? "password (requirepass)" : "password of user " + ShownKey(name);
    if (before.has_no_password != after.has_no_password) {
      Differ("{}: only the {} server has one", who, before.has_no_password ? "new" : "old");
    } else if (before.hashes != after.hashes) {
      Differ("{}: the new server has another", who);
    }
    if (before.SortedRights() == after.SortedRights()) return;
    Differ("user {}: {} on the old server, {} on the new one", ShownKey(name), before.ShownRights(),
           after.ShownRights());
  }

  void CompareUsers() {
    for (const auto& [name, rules] : *old_.users) {
      const auto there = coming_.users->find(name);
      if (there == coming_.users->end()) {
        Differ("user {}: only the old server has it", ShownKey(name));
      } else {
        CompareUser(name, UserRules(rules), UserRules(there->second));
      }
    }
    for (const auto& [name, rules] : *coming_.users) {
      if (!old_.users->contains(name))
        Differ("user {}: only the new server has it", ShownKey(name));
    }
  }

  void CompareRoles() {
    for (const auto& [name, rules] : old_.roles) {
      const auto there = coming_.roles.find(name);
      if (there == coming_.roles.end()) {
        Differ("role {}: only the old server has it", ShownKey(name));
        continue;
      }
      const UserRules before(rules), after(there->second);
      if (before.rights == after.rights) continue;
      Differ("role {}: {} on the old server, {} on the new one", ShownKey(name),
             before.ShownRights(), after.ShownRights());
    }
    for (const auto& [name, rules] : coming_.roles) {
      if (!old_.roles.contains(name)) Differ("role {}: only the new server has it", ShownKey(name));
    }
  }

  // nullopt: one of them has no such setting.
  std::optional<std::pair<std::string, std::string>> Setting(std::string_view name) const {
    const std::optional<std::string> before = SettingInForce(old_, name);
    const std::optional<std::string> after = SettingInForce(coming_, name);
    if (!before || !after) return std::nullopt;
    return std::pair(*before, *after);
  }

  void CompareSettings() {
    for (const std::string_view name : kComparedSettings) {
      const auto both = Setting(name);
      if (!both || Normalized(name, both->first) == Normalized(name, both->second)) continue;
      if (name == "appendonly" && both->second == "yes") {
        findings_.notes.emplace_back("only the new server writes an AOF, as norn does by default");
        continue;
      }
      Differ("setting {}: {} on the old server, {} on the new one", name, QuoteWord(both->first),
             QuoteWord(both->second));
    }
    if (const auto both = Setting("requirepass");
        !old_.users && both && both->first != both->second) {
      Differ("password (requirepass): the two servers do not have the same");
    }
    // Side by side, the two cannot have the same addresses.
    if (const auto both = Setting("tls-port"); both && both->first != "0" && both->second == "0") {
      Differ("setting tls-port: only the old server has one");
    }
    if (const auto both = Setting("bind");
        both && !ListensEverywhere(both->first) && ListensEverywhere(both->second)) {
      Differ("setting bind: {} on the old server, every address on the new one",
             QuoteWord(both->first));
    }
    if (const auto both = Setting("unixsocket");
        both && !both->first.empty() && both->first != both->second) {
      findings_.notes.push_back(fmt::format(
          "clients of the socket {} reach the new server only after a restart with that option",
          QuoteWord(both->first)));
    }
  }

  const ServerFacts& old_;
  const ServerFacts& coming_;
  Findings findings_;
};

}  // namespace

std::string ShownMegabytes(uint64_t bytes) {
  return fmt::format("{:.1f} MB", static_cast<double>(bytes) / (1 << 20));
}

std::string DescribeCrossSlot(const ServerFacts& server) {
  const std::string by_command = server.Info("crossslot_by_command");
  if (by_command.empty()) return "";
  return fmt::format(
      "slots: a cluster of several shards would refuse with CROSSSLOT what the server has run. "
      "Commands: {}, transactions: {}, scripts: {} ({})",
      InfoNumber(server, "crossslot_commands"), InfoNumber(server, "crossslot_transactions"),
      InfoNumber(server, "crossslot_scripts"), OnOneLine(by_command));
}

std::vector<std::string> CommandsToLookUp(const ServerFacts& old) {
  std::vector<std::string> names(std::begin(kGuardedCommands), std::end(kGuardedCommands));
  for (const auto& [name, calls] : old.calls) names.push_back(name);
  return names;
}

bool HasCopy(const ServerFacts& old, const ServerFacts& coming) {
  return coming.Info("master_link_status") == "up" &&
         coming.Info("master_replid") == old.Info("master_replid");
}

Findings FindDifferences(const ServerFacts& old, const ServerFacts& coming) {
  return Comparison(old, coming).Run();
}

}  // namespace norn::net::compare
