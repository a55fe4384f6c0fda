#include "net/compare/restart_changes.h"

#include <fmt/format.h>

#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_split.h"
#include "engine/base/words.h"
#include "engine/config/config.h"
#include "engine/shared_config/settings_script.h"

namespace norn::net::compare {
namespace {

constexpr std::string_view kSharedValueStays =
    "was set through an endpoint. The file's value replaces that only if it was edited since the "
    "node's start";

class RestartComparison {
 public:
  RestartComparison(const RunningNode& node, const NextStart& next)
      : node_(node), facts_(node.facts), next_(next) {}

  Findings Run() {
    if (facts_.settings) {
      for (const config::Row& row : config::OptionTable()) CompareOption(row);
    }
    if (facts_.users) {
      CompareLogins("role", facts_.roles);
      CompareLogins("user", *facts_.users);
    }
    return std::move(findings_);
  }

 private:
  // Some defaults follow from the node's memory, and from whether the kernel enforces that limit, which the node does not report.
  config::Options SettledOptions(bool has_kill_limit) const {
    config::Options options = next_.options;
    options.usable_memory_bytes = InfoNumber(facts_, "memory_limit");
    options.has_kill_limit = has_kill_limit;
    config::Settle(options);
    return options;
  }

  // A start sets these whatever the file says.
  bool IsSetByStart(const config::Row& row) const {
    const config::Options& options = next_.options;
    return (row.name == "replicaof" && options.cluster_enabled) ||
           (row.name == "pidfile" && options.daemonize && options.pidfile.empty());
  }

  static std::string ValueAsReported(const config::Row& row, const config::Options& options) {
    const std::string value = config::Format(row, options);
    return row.Has(config::kWriteOnly) && !value.empty() ? "(redacted)" : value;
  }

  // A URL may hold a login.
  static std::string Shown(const config::Row& row, const std::string& value) {
    const bool is_secret = row.Has(config::kSensitive) || value.contains('@');
    return is_secret && !value.empty() ? "(redacted)" : '"' + value + '"';
  }

  void CompareOption(const config::Row& row) {
    const auto reported = facts_.settings->find(row.name);
    if (reported == facts_.settings->end() || IsSetByStart(row)) return;
    const std::string& now = reported->second;
    std::string then = ValueAsReported(row, settled_);
    if (now == ValueAsReported(row, settled_with_kill_limit_)) then = now;
    if (const auto shared = node_.shared_options.find(row.name);
        shared != node_.shared_options.end()) {
      if (shared->second != then)
        Note("{} is {} in the file, but {}", row.name, Shown(row, then), kSharedValueStays);
      then = shared->second;
    }
    if (now == then) return;
    if (row.name == "dir" && !next_.has_absolute_dir) {
      return Note("dir is {} now. The file has no absolute path, so it depends on where you start",
                  Shown(row, now));
    }
    // SNAPSHOT SETTINGS leaves out some shared options, such as maxmemory.
    const bool may_be_shared =
        row.Has(config::kShared) && !node_.shared_options.contains(row.name) &&
        InfoNumber(facts_, "cluster_shared_options") > node_.shared_options.size();
    findings_.differences.push_back(
        fmt::format("{}: {} -> {}{}", row.name, Shown(row, now), Shown(row, then),
                    may_be_shared ? ", unless it was set through an endpoint" : ""));
  }

  // `kind` is "user" or "role", with which their lines begin.
  void CompareLogins(std::string_view kind, const Fields& running) {
    Fields configured;
    const std::vector<std::string> lines = absl::StrSplit(next_.acl_text, '\n');
    for (const std::string& line : lines) {
      const std::vector<std::string> parts = absl::StrSplit(line, absl::MaxSplits(' ', 2));
      if (parts.size() == 3 && parts[0] == kind) configured[parts[1]] = parts[2];
    }
    const auto differ = [&](const std::string& name, std::string_view what) {
      if (node_.shared_logins.contains(fmt::format("{} {}", kind, name)))
        return Note("{} {} is not as in the file, but {}", kind, name, kSharedValueStays);
      findings_.differences.push_back(fmt::format("{} {}: {}", kind, name, what));
    };
    for (const auto& [name, rules] : running) {
      const auto next = configured.find(name);
      if (next == configured.end()) {
        differ(name, "removed");
      } else if (next->second != rules) {
        differ(name, "other rules or passwords");
      }
    }
    for (const auto& [name, rules] : configured) {
      if (!running.contains(name)) differ(name, "added");
    }
  }

  template <typename... Args>
  void Note(fmt::format_string<Args...> format, Args&&... args) {
    findings_.notes.push_back(fmt::format(format, std::forward<Args>(args)...));
  }

  const RunningNode& node_;
  const ServerFacts& facts_;
  const NextStart& next_;
  const config::Options settled_ = SettledOptions(false);
  const config::Options settled_with_kill_limit_ = SettledOptions(true);
  Findings findings_;
};

void ReadSharedSettings(ServerLink& link, RunningNode& node) {
  const Reply reply = link.Ask({"SNAPSHOT", "SETTINGS"});
  const auto commands =
      reply.IsError() ? std::nullopt : shared_config::ParseSettingsScript(reply.text);
  if (!commands) {
    node.facts.refusals.push_back("SNAPSHOT SETTINGS: " + QuoteWord(reply.IsError()
                                                                        ? reply.text.substr(0, 100)
                                                                        : "unknown format"));
    return;
  }
  for (const std::vector<std::string>& args : *commands) {
    if (args[0] == "CONFIG") node.shared_options[args[2]] = args[3];
    if (args[0] == "ACL")
      node.shared_logins.insert((args[1] == "SETUSER" ? "user " : "role ") + args[2]);
  }
}

}  // namespace

absl::StatusOr<RunningNode> ReadRunningNode(ServerLink& link) {
  const std::vector<Reply> status = link.Ask({"NODESTATUS", "SELF"}).elements;
  if (!status.empty() && ParseInfoFields(status[0].text)["status_endpoint"] == "1") {
    return absl::FailedPreconditionError(
        fmt::format("{} is an endpoint: give the node's own port", link.address()));
  }
  RunningNode node{.facts = ReadFacts(link)};
  if (node.facts.info.contains("cluster_shared_version")) ReadSharedSettings(link, node);
  if (!link.status().ok()) return link.status();
  if (node.facts.info.empty() && !node.facts.refusals.empty()) {
    return absl::FailedPreconditionError(
        fmt::format("{} refuses {}", link.address(), node.facts.refusals.front()));
  }
  if (!node.facts.is_norn()) {
    return absl::FailedPreconditionError(
        fmt::format("{} does not say in INFO that it is norn. For another server, use --compare",
                    link.address()));
  }
  // Only these queries bear on a restart.
  std::erase_if(node.facts.refusals, [](const std::string& why) { return why.starts_with("FT."); });
  return node;
}

Findings FindRestartChanges(const RunningNode& node, const NextStart& next) {
  return RestartComparison(node, next).Run();
}

}  // namespace norn::net::compare
