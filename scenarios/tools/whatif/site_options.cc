#include "scenarios/tools/whatif/site_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/config/config.h"
#include "engine/config/table.h"
#include "engine/config/words.h"
#include "scenarios/testbed/spec/story_options.h"

namespace norn::scenarios {
namespace {

constexpr const char* kSyncTargetOption = "target-sync-replicas";

constexpr int64_t kTimeoutMsMin = 100;
constexpr int64_t kTimeoutMsMax = 60'000;

// In place of the real one, which may be the normal port of a simulated node.
constexpr int64_t kSimulatedEndpointPort = 6380;

constexpr std::string_view kOfAccess = "passwords, users and TLS";
constexpr std::string_view kOfPlaces = "addresses and files";
constexpr std::string_view kOfSize = "the simulated keys are few";
constexpr std::string_view kOfRoles = "the layout gives each node its role";
constexpr std::string_view kOfNoBearing = "no bearing on failovers";
constexpr std::string_view kOfNoUse = "no effect in norn";

// "": it is simulated.
std::string_view WhyLeftOut(const config::Row& row) {
  using config::Group;
  const auto has = [&row](std::initializer_list<std::string_view> parts) {
    return std::ranges::any_of(
        parts, [&row](std::string_view part) { return row.name.find(part) != row.name.npos; });
  };
  if (row.name == "endpoint-port" || row.name == "endpoint-timeout") return "";
  if (row.Has(config::kUnused)) return kOfNoUse;
  if (row.Has(config::kSensitive) || row.group == Group::kTls || row.group == Group::kSecurity ||
      has({"secret", "protected-mode"})) {
    return kOfAccess;
  }
  if (has({"announce-", "port", "bind", "file", "dir", "socket", "-name", "seeds", "founders"})) {
    return kOfPlaces;
  }
  if (has({"replicaof", "witness", "endpoint-only", "elastic-", "availability-zone"}))
    return kOfRoles;
  if (row.group == Group::kMemory || row.group == Group::kEncodings) return kOfSize;
  if (has({"flight-recorder", "endpoint-", "single-shard-mode"})) return kOfNoBearing;
  const bool bears = row.group == Group::kSnapshots || row.group == Group::kAppendLog ||
                     row.group == Group::kReplication || row.group == Group::kCluster ||
                     row.name == "hz" || row.name.starts_with("shutdown-");
  return bears ? "" : kOfNoBearing;
}

// Letters to add, drop or replace.
size_t TyposBetween(std::string_view one, std::string_view other) {
  std::vector<size_t> row(other.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (const char letter : one) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i) {
      const size_t replaced = diagonal + (letter == other[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min({replaced, row[i] + 1, row[i - 1] + 1}));
    }
  }
  return row.back();
}

// Names a word that is no option, if it is so near to one that it is no secret. "": it may be one.
std::string MistypedOption(std::string_view word) {
  constexpr size_t kLettersOfTypo = 6, kTyposMax = 2, kLettersMax = 80;
  if (word.size() > kLettersMax ||
      word.find_first_not_of("abcdefghijklmnopqrstuvwxyz-_") != word.npos)
    return "";
  size_t fewest = std::min(word.size() / kLettersOfTypo, kTyposMax) + 1;
  std::string_view meant;
  for (const config::Row& row : config::OptionTable()) {
    for (const std::string_view name : {row.name, row.alias}) {
      if (name.empty()) continue;
      if (row.Has(config::kSensitive) && word.starts_with(name)) return "";  // a blank is missing
      const size_t typos = TyposBetween(word, name);
      if (typos >= fewest) continue;
      fewest = typos;
      meant = name;
    }
  }
  return meant.empty() ? "" : fmt::format("no such option: {}; did you mean {}?", word, meant);
}

// Load quotes the line that it refuses. What stays is the place, the reason, and the name if it is that of an option, or nearly.
absl::Status WithoutTheLine(const absl::Status& status) {
  std::string text(MessageOf(status));
  if (const size_t head = text.find("***\n"); head != text.npos) text.erase(0, head + 4);
  constexpr std::string_view kQuote = "\n>>> '";
  const size_t begin = text.find(kQuote);
  if (begin == text.npos) return absl::InvalidArgumentError(text);
  const size_t at = begin + kQuote.size();
  const std::string word = text.substr(at, text.find_first_of(" \t\"'", at) - at);
  const config::Row* const row = config::FindOption(word);
  if (const std::string typo = row == nullptr ? MistypedOption(word) : ""; !typo.empty())
    return absl::InvalidArgumentError(fmt::format("{}: {}", text.substr(0, begin), typo));
  std::string reason = text.substr(std::min(text.find('\n', at), text.size() - 1) + 1);
  // A reason may repeat the value, or suggest the line in another form.
  if (row == nullptr || row->Has(config::kSensitive)) {
    reason.erase(
        std::min({reason.find(" ("), reason.find(": '"), reason.find(" '"), reason.size()}));
  }
  return absl::InvalidArgumentError(fmt::format("{}: {}{}", text.substr(0, begin),
                                                row != nullptr ? std::string(row->name) + ": " : "",
                                                reason));
}

absl::Status Apply(const std::string& setting, config::Options& options) {
  const size_t equals = setting.find('=');
  const std::string name = setting.substr(0, equals);
  const config::Row* const row = config::FindOption(name);
  if (const std::string typo = row == nullptr ? MistypedOption(name) : ""; !typo.empty())
    return absl::InvalidArgumentError("--set: " + typo);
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

bool IsDerivedIn(const config::Options& options, const config::Row& row) {
  return row.derived() != nullptr && (options.*row.derived()).value != config::DerivedValue::kSet;
}

// Sets each option that norn would derive to the default of its row, which is Valkey's.
void SetRowDefaults(config::Options& options) {
  for (const config::Row& row : config::OptionTable()) {
    if (!IsDerivedIn(options, row)) continue;
    const std::vector<std::string> words = {config::Format(row, config::Defaults())};
    const config::Reason reason = config::Assign(row, words, options);
    CHECK(reason.empty());
  }
}

// A scenario that does not name these has other values than a real node.
bool IsAlwaysSimulated(const config::Row& row) {
  return row.name == "appendonly" || row.name == kNodeTimeoutOption || row.name == "save" ||
         row.name == kSyncTargetOption;
}

// Brings the simulated options that norn can derive up to date with `of_norn`.
void CopyDerivable(SiteOptions& site) {
  for (const config::Row& row : config::OptionTable()) {
    if (row.derived() == nullptr || !WhyLeftOut(row).empty()) continue;
    const std::string name(row.name), value = config::Format(row, site.of_norn.value());
    site.simulated.erase(name);
    if (IsAlwaysSimulated(row) || value != site.ValueOf(name)) site.simulated[name] = value;
  }
}

void NoteDirectives(const config::Config& config, SiteOptions& site) {
  if (!config.users.empty()) site.left_out[std::string(kOfAccess)].emplace_back("user");
  if (!config.renames.empty()) site.left_out[std::string(kOfAccess)].emplace_back("rename-command");
  if (!config.modules.empty()) site.left_out[std::string(kOfNoUse)].emplace_back("loadmodule");
  site.notes = config.remarks;  // which show no values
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

void SiteOptions::Set(const std::string& name, const std::string& value) {
  simulated[name] = value;
  if (!of_norn) return;
  const absl::Status applied = Apply(name + "=" + value, *of_norn);
  CHECK(applied.ok());
  config::Settle(*of_norn);
  CopyDerivable(*this);
}

bool SiteOptions::IsDerived(std::string_view name) const {
  const config::Row* const row = config::FindOption(name);
  CHECK(row != nullptr);
  return of_norn && IsDerivedIn(*of_norn, *row);
}

absl::StatusOr<SiteOptions> ReadSiteOptions(const std::string& file,
                                            const std::vector<std::string>& settings,
                                            const config::FileAccess& files, OptionSource source) {
  config::CommandLine line;
  const absl::StatusOr<config::Config> plain = config::Load(line, "", files);
  CHECK(plain.ok());
  if (!file.empty()) line.file = file;
  absl::StatusOr<config::Config> config = config::Load(line, "", files);
  if (!config.ok()) return WithoutTheLine(config.status());
  const bool fixes_a_default =
      std::ranges::any_of(config::OptionTable(), [&](const config::Row& row) {
        return row.derived() != nullptr && !IsDerivedIn(config->options, row);
      });
  // What a failed copy leaves would give the figures of the defaults.
  if (!file.empty() && config->options == plain->options && !fixes_a_default) {
    return absl::InvalidArgumentError(file + ": changes no option; is it the right file?");
  }
  // cluster-enabled may be on the server's command line.
  const bool has_cluster_options =
      config->options.replicaof.host.empty() &&
      std::ranges::any_of(config::OptionTable(), [&](const config::Row& row) {
        return row.name.starts_with("cluster-") &&
               config::Format(row, config->options) != config::Format(row, plain->options);
      });
  for (const std::string& setting : settings) {
    if (const absl::Status status = Apply(setting, config->options); !status.ok()) return status;
  }
  config::Options& options = config->options;
  if (source == OptionSource::kBundle) SetRowDefaults(options);
  // Every simulated deployment is a cluster, and has the defaults of one.
  const bool says_cluster = std::exchange(options.cluster_enabled, true);
  config::Settle(options);
  const int64_t timeout_ms = options.cluster_node_timeout;
  if (timeout_ms < kTimeoutMsMin || timeout_ms > kTimeoutMsMax) {
    return absl::InvalidArgumentError(fmt::format("{} is {}; {} to {} can be simulated",
                                                  kNodeTimeoutOption, timeout_ms, kTimeoutMsMin,
                                                  kTimeoutMsMax));
  }
  if (options.endpoint_port != 0) options.endpoint_port = kSimulatedEndpointPort;
  SiteOptions site;
  site.elastic_shards = static_cast<size_t>(options.elastic_shards.least);
  site.elastic_replicas = static_cast<size_t>(options.elastic_replicas);
  site.standalone = !file.empty() && !says_cluster && !has_cluster_options &&
                    !options.cluster_single_shard && site.elastic_shards == 0;
  site.of_norn = options;
  site.source = source;
  site.holds_data = !options.cluster_witness && !options.endpoint_only;
  for (const config::Row& row : config::OptionTable()) {
    const std::string value = config::Format(row, options);
    // The first is a story's own; the second follows from it.
    if (row.name == "cluster-enabled" || row.name == "databases") continue;
    if (!IsAlwaysSimulated(row) && value == config::Format(row, plain->options)) continue;
    if (const std::string_view why = WhyLeftOut(row); why.empty()) {
      site.simulated.emplace(row.name, value);
    } else {
      site.left_out[std::string(why)].emplace_back(row.name);
    }
  }
  NoteDirectives(*config, site);
  return site;
}

SiteOptions OptionsOfValkey(SiteOptions options) {
  if (options.of_norn) {
    SetRowDefaults(*options.of_norn);
    CopyDerivable(options);
    options.of_norn.reset();
  }
  // Valkey acts as with 0. A bundle does not tell norn's default of 1 from a 1 that is set.
  const std::string target = options.ValueOf(kSyncTargetOption);
  if (target == "0" || (target == "1" && options.source == OptionSource::kBundle))
    options.simulated.erase(kSyncTargetOption);
  for (const char* const name : {"cluster-single-shard", "durability-max-lag", "endpoint-port",
                                 "endpoint-timeout", "min-sync-replicas", "rdb-write-version",
                                 "sync-eligible", "sync-unclean-recovery", kSyncTargetOption}) {
    if (options.simulated.erase(name) > 0)
      options.left_out["only norn has them"].emplace_back(name);
  }
  return options;
}

}  // namespace norn::scenarios
