#include "scenarios/tools/whatif/site_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/config/table.h"
#include "engine/config/words.h"
#include "scenarios/spec/story_options.h"

namespace norn::scenarios {
namespace {

constexpr int64_t kTimeoutMsMin = 100;
constexpr int64_t kTimeoutMsMax = 60'000;

constexpr std::string_view kOfAccess = "passwords, users and TLS";
constexpr std::string_view kOfPlaces = "addresses and files";
constexpr std::string_view kOfSize = "the simulated data is small";
constexpr std::string_view kOfRoles = "all nodes are simulated alike";
constexpr std::string_view kOfNoBearing = "no bearing on failovers";
constexpr std::string_view kOfNoUse = "no effect in norn";

// "": it is simulated.
std::string_view WhyLeftOut(const config::Row& row) {
  using config::Group;
  const auto has = [&row](std::initializer_list<std::string_view> parts) {
    return std::ranges::any_of(
        parts, [&row](std::string_view part) { return row.name.find(part) != row.name.npos; });
  };
  if (row.Has(config::kUnused)) return kOfNoUse;
  if (row.Has(config::kSensitive) || row.group == Group::kTls || row.group == Group::kSecurity ||
      has({"secret", "protected-mode"})) {
    return kOfAccess;
  }
  if (has({"announce-", "port", "bind", "file", "dir", "socket", "-name", "seeds", "founders"})) {
    return kOfPlaces;
  }
  if (has({"replicaof", "witness", "endpoint-", "elastic-", "availability-zone"})) return kOfRoles;
  if (row.group == Group::kMemory || row.group == Group::kEncodings) return kOfSize;
  if (has({"flight-recorder"})) return kOfNoBearing;
  const bool bears = row.group == Group::kSnapshots || row.group == Group::kAppendLog ||
                     row.group == Group::kReplication || row.group == Group::kCluster ||
                     row.name == "hz" || row.name.starts_with("shutdown-");
  return bears ? "" : kOfNoBearing;
}

// Load quotes the line that it refuses. What stays is the place, the reason, and the name if it is that of an option.
absl::Status WithoutTheLine(const absl::Status& status) {
  std::string text(MessageOf(status));
  if (const size_t head = text.find("***\n"); head != text.npos) text.erase(0, head + 4);
  constexpr std::string_view kQuote = "\n>>> '";
  const size_t begin = text.find(kQuote);
  if (begin == text.npos) return absl::InvalidArgumentError(text);
  const size_t at = begin + kQuote.size();
  const config::Row* const row =
      config::FindOption(text.substr(at, text.find_first_of(" \t\"'", at) - at));
  std::string reason = text.substr(std::min(text.find('\n', at), text.size() - 1) + 1);
  // A reason may repeat the value, or suggest the line in another form.
  if (row == nullptr || row->Has(config::kSensitive))
    reason.erase(std::min(reason.find(" ("), reason.size()));
  return absl::InvalidArgumentError(fmt::format("{}: {}{}", text.substr(0, begin),
                                                row != nullptr ? std::string(row->name) + ": " : "",
                                                reason));
}

absl::Status Apply(const std::string& setting, config::Options& options) {
  const size_t equals = setting.find('=');
  const config::Row* const row = config::FindOption(setting.substr(0, equals));
  if (equals == setting.npos || row == nullptr) {
    return absl::InvalidArgumentError("--set takes NAME=VALUE, with the name of an option");
  }
  const std::string value = setting.substr(equals + 1);
  const std::vector<std::string> words = row->Has(config::kMulti) && !value.empty()
                                             ? config::SplitAtBlanks(value)
                                             : std::vector<std::string>{value};
  const config::Reason reason = config::Assign(*row, words, options);
  if (reason.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("--set {}: {}", row->name, reason));
}

void NoteDirectives(const config::Config& config, SiteOptions& site) {
  if (!config.users.empty()) site.left_out[std::string(kOfAccess)].emplace_back("user");
  if (!config.renames.empty()) site.left_out[std::string(kOfAccess)].emplace_back("rename-command");
  if (!config.modules.empty()) site.left_out[std::string(kOfNoUse)].emplace_back("loadmodule");
  site.notes = config.remarks;  // which show no values
  if (!config.file.empty() && !config.options.cluster_enabled) {
    site.notes.emplace_back(
        "The file does not say cluster-enabled yes; a cluster is simulated all the same.");
  }
  const config::Row& password = *config::FindOption("requirepass");
  const config::Row& login = *config::FindOption("primaryauth");
  if (!config::Format(password, config.options).empty() &&
      config::Format(login, config.options).empty() && config.options.cluster_secret.empty()) {
    site.notes.emplace_back(
        "requirepass is set, and primaryauth is not: real replicas could not log in to their "
        "primary.");
  }
}

}  // namespace

std::string SiteOptions::ValueOf(const std::string& name) const {
  if (const auto own = simulated.find(name); own != simulated.end()) return own->second;
  const config::Row* const row = config::FindOption(name);
  CHECK(row != nullptr);
  return config::Format(*row, config::Defaults());
}

absl::StatusOr<SiteOptions> ReadSiteOptions(const std::string& file,
                                            const std::vector<std::string>& settings,
                                            const config::FileAccess& files) {
  config::CommandLine line;
  const absl::StatusOr<config::Config> plain = config::Load(line, "", files);
  CHECK(plain.ok());
  if (!file.empty()) line.file = file;
  absl::StatusOr<config::Config> config = config::Load(line, "", files);
  if (!config.ok()) return WithoutTheLine(config.status());
  for (const std::string& setting : settings) {
    if (const absl::Status status = Apply(setting, config->options); !status.ok()) return status;
  }
  const int64_t timeout_ms = config->options.cluster_node_timeout;
  if (timeout_ms < kTimeoutMsMin || timeout_ms > kTimeoutMsMax) {
    return absl::InvalidArgumentError(fmt::format("{} is {}; {} to {} can be simulated",
                                                  kNodeTimeoutOption, timeout_ms, kTimeoutMsMin,
                                                  kTimeoutMsMax));
  }
  SiteOptions site;
  for (const config::Row& row : config::OptionTable()) {
    const std::string value = config::Format(row, config->options);
    // Simulated nodes have no save points unless they are told.
    const bool always = row.name == "save" || row.name == kNodeTimeoutOption;
    // The first is a story's own; the second follows from it.
    if (row.name == "cluster-enabled" || row.name == "databases") continue;
    if (!always && value == config::Format(row, plain->options)) continue;
    if (const std::string_view why = WhyLeftOut(row); why.empty()) {
      site.simulated.emplace(row.name, value);
    } else {
      site.left_out[std::string(why)].emplace_back(row.name);
    }
  }
  NoteDirectives(*config, site);
  return site;
}

}  // namespace norn::scenarios
