#include "scenarios/tools/whatif/deployment.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "net/status/tool/bundle.h"
#include "scenarios/testbed/spec/story_options.h"
#include "scenarios/tools/explain/entry/json_input.h"
#include "scenarios/tools/whatif/sentinel_file.h"
#include "scenarios/tools/whatif/site_risks.h"

namespace norn::scenarios {
namespace {

class DeploymentReader {
 public:
  DeploymentReader(const DeploymentFlags& flags, const config::FileAccess& files)
      : flags_(flags), files_(files) {}

  absl::StatusOr<Deployment> Read() {
    using Self = DeploymentReader;
    for (const auto step : {&Self::ReadRules, &Self::ReadListing, &Self::ReadConfigs,
                            &Self::ReadOptions, &Self::CompareNodesOfBundle, &Self::CheckFlags,
                            &Self::ChooseKind, &Self::SettleUnknownRoles}) {
      if (absl::Status status = (this->*step)(); !status.ok()) return status;
    }
    absl::StatusOr<Site> site = SiteInEnoughZones();
    if (!site.ok()) return site.status();
    if (options_.single_shard() && site->shards.size() > 1)
      return Refusal("cluster-single-shard allows one shard, and the layout has {}",
                     site->shards.size());
    if (absl::Status status = ChooseClients(*site); !status.ok()) return status;
    // The listing shows which nodes have it; the file may be of one of them.
    if (site->Count(LayoutRole::kNoFailover) > 0 && !IsSet(kNoFailoverOption))
      options_.simulated.erase(kNoFailoverOption);
    NoteLimits(*site);
    site->replaces = replaces_;
    site->notes.insert(site->notes.begin(), notes_.begin(), notes_.end());
    return Deployment{*std::move(site), options_};
  }

 private:
  static constexpr size_t kUsualShards = 3;
  static constexpr size_t kUsualZones = 3;
  static constexpr const char* kNoFailoverOption = "cluster-replica-no-failover";

  template <typename... Args>
  static absl::Status Refusal(fmt::format_string<Args...> format, Args&&... args) {
    return absl::InvalidArgumentError(fmt::format(format, std::forward<Args>(args)...));
  }
  static absl::Status About(const std::string& path, const absl::Status& status) {
    return Refusal("{}: {}", path, MessageOf(status));
  }

  std::string InBundle(std::string_view name) const {
    return fmt::format("{}/{}", flags_.bundle, name);
  }
  bool is_listed() const { return !listing_path_.empty(); }
  OptionSource source() const {
    return !flags_.bundle.empty() && flags_.config.empty() ? OptionSource::kBundle
                                                           : OptionSource::kFile;
  }

  // ---- the inputs ----

  absl::Status ReadRules() {
    for (const std::string& rule : flags_.zone) {
      const size_t equals = rule.find('=');
      if (equals == 0 || equals >= rule.size() - 1)
        return Refusal("--zone takes NAME=GLOB, as 'a=10.0.1.*'");
      zone_rules_.push_back({rule.substr(0, equals), rule.substr(equals + 1)});
    }
    for (const std::string& glob : flags_.witness)
      roles_.rules.push_back({glob, LayoutRole::kWitness, true});
    for (const std::string& glob : flags_.endpoint)
      roles_.rules.push_back({glob, LayoutRole::kEndpoint, true});
    for (const std::string& glob : flags_.spare) roles_.rules.push_back({glob, std::nullopt, true});
    return absl::OkStatus();
  }

  absl::Status ReadListing() {
    listing_path_ = flags_.bundle.empty() ? flags_.nodes : InBundle(net::status::kBundleLayoutFile);
    if (!is_listed()) return absl::OkStatus();
    absl::StatusOr<std::string> bytes = files_.read_file(listing_path_);
    if (absl::IsNotFound(bytes.status()) && !flags_.bundle.empty())
      return Refusal(
          "{} is missing: this is no bundle of a cluster. For another server, give its file with "
          "--config",
          listing_path_);
    if (!bytes.ok()) return About(listing_path_, bytes.status());
    listing_ = *std::move(bytes);
    if (flags_.bundle.empty()) return absl::OkStatus();
    const std::string path = InBundle(net::status::kBundleStatusFile);
    bytes = files_.read_file(path);
    const absl::StatusOr<SlotlessRoles> roles = bytes.ok() ? RolesOfStatus(*bytes) : bytes.status();
    if (!roles.ok()) return About(path, roles.status());
    roles_.rules.insert(roles_.rules.end(), roles->rules.begin(), roles->rules.end());
    return absl::OkStatus();
  }

  absl::Status ReadConfigs() {
    std::vector<std::string> paths = flags_.config;
    if (source() == OptionSource::kBundle) paths = {InBundle(net::status::kBundleSettingsFile)};
    for (const std::string& path : paths) {
      absl::StatusOr<std::string> bytes = files_.read_file(path);
      // The loader expands a pattern.
      if (!bytes.ok() && path.find_first_of("*?[") == std::string::npos)
        return About(path, bytes.status());
      const bool of_sentinel = bytes.ok() && IsSentinelFile(*bytes);
      if (of_sentinel ? sentinel_.has_value() : !config_path_.empty())
        return Refusal("--config takes the file of one data node, and one sentinel.conf");
      if (!of_sentinel) {
        config_path_ = path;
        config_ = std::move(bytes);
        continue;
      }
      absl::StatusOr<SentinelSet> set = ReadSentinelFile(*bytes, flags_.primary);
      if (!set.ok()) return About(path, set.status());
      sentinel_ = *std::move(set);
    }
    return absl::OkStatus();
  }

  absl::Status ReadOptions() {
    std::vector<std::string> settings = flags_.set;
    if (sentinel_)
      settings.insert(settings.begin(),
                      fmt::format("{}={}", kNodeTimeoutOption, sentinel_->down_after_ms));
    config::FileAccess files = files_;
    bool is_include = false;  // the first file that the loader asks for has been read already
    files.read_file = [&](const std::string& path) -> absl::StatusOr<std::string> {
      if (std::exchange(is_include, true)) return files_.read_file(path);
      return config_;
    };
    absl::StatusOr<SiteOptions> options = ReadSiteOptions(config_path_, settings, files, source());
    if (!options.ok()) return options.status();
    options_ = *std::move(options);
    const bool is_synchronous = options_.ValueOf("target-sync-replicas") != "0" ||
                                options_.ValueOf("min-sync-replicas") != "0";
    if (is_synchronous && flags_.server != "valkey" && options_.ValueOf("sync-eligible") == "no" &&
        !IsSet("sync-eligible"))
      return Refusal(
          "{} has sync-eligible no, which all data nodes would get; give the file of a node that "
          "may become primary",
          config_path_);
    if (options_.holds_data) return absl::OkStatus();
    return Refusal(
        "these are the options of a witness or an endpoint-only node; give those of a data node "
        "with --config");
  }

  // All simulated data nodes get the same options, so real ones that differ are another deployment.
  absl::Status CompareNodesOfBundle() {
    if (source() != OptionSource::kBundle) return absl::OkStatus();
    const std::string pattern = InBundle(fmt::format("{}/*/{}", net::status::kBundleNodesDirectory,
                                                     net::status::kBundleSettingsFile));
    for (const std::string& path : files_.glob(pattern)) {
      const absl::StatusOr<SiteOptions> other = ReadSiteOptions(path, flags_.set, files_, source());
      if (!other.ok()) return other.status();
      if (!other->holds_data) continue;
      std::map<std::string, std::string> either = other->simulated;
      either.insert(options_.simulated.begin(), options_.simulated.end());
      for (const auto& [name, value] : either) {
        if (name == kNoFailoverOption || other->ValueOf(name) == options_.ValueOf(name)) continue;
        return Refusal(
            "{} and {} differ in {}, but all data nodes are simulated with the same options; "
            "choose with --set {}=VALUE",
            config_path_, path, name, name);
      }
    }
    return absl::OkStatus();
  }

  bool IsSet(std::string_view name) const {
    return std::ranges::any_of(flags_.set, [name](const std::string& setting) {
      return WordIs(setting.substr(0, setting.find('=')), name);
    });
  }

  absl::Status CheckFlags() {
    if (sentinel_ && (is_listed() || flags_.shards > 1U))
      return Refusal(
          "a sentinel.conf describes one shard: it does not go with --nodes, a bundle or more "
          "--shards");
    if (!sentinel_ && !flags_.primary.empty()) return Refusal("--primary requires a sentinel.conf");
    if (!is_listed() && !sentinel_ && !zone_rules_.empty())
      return Refusal("--zone requires --nodes, a bundle or a sentinel.conf");
    if (!is_listed() && !roles_.rules.empty())
      return Refusal(
          "--witness, --endpoint and --spare name nodes of --nodes or a bundle; --witnesses and "
          "--endpoints take numbers");
    return absl::OkStatus();
  }

  // ---- what they leave open ----

  absl::Status ChooseKind() {
    if (sentinel_ || (options_.standalone && !is_listed() && flags_.shards.value_or(1) == 1)) {
      options_.Set("cluster-single-shard", "yes");
      NoteReplacement();
    } else if (options_.standalone) {
      notes_.emplace_back(
          "The file does not say cluster-enabled yes; the layout asks for a cluster, so one is "
          "simulated.");
    }
    if (!options_.single_shard() || flags_.server == "norn") return absl::OkStatus();
    return Refusal(
        "Valkey would need Sentinel for this deployment, and Sentinel is not modelled. --server "
        "norn plays one highly available shard{}",
        options_.standalone && !sentinel_
            ? ". If the file is of a cluster, add --set cluster-enabled=yes"
            : "");
  }

  void NoteReplacement() {
    replaces_ = sentinel_ ? "a Sentinel set" : "a server without cluster-enabled";
    notes_.push_back(fmt::format(
        "Sentinel itself is not modelled. This plays the norn shard that would replace {}.",
        sentinel_ ? "the Sentinel set " + sentinel_->name : replaces_ + ", and its Sentinels"));
    if (config_path_.empty())
      notes_.emplace_back(
          "The data nodes are ASSUMED to have the default options; add their file with a second "
          "--config.");
    if (options_.ValueOf("replica-priority") == "0")
      notes_.emplace_back(
          "replica-priority 0 keeps no replica of a norn shard from taking over; "
          "cluster-replica-no-failover does.");
    if (IsSet(kNodeTimeoutOption)) return;
    notes_.emplace_back(sentinel_ ? "cluster-node-timeout is Sentinel's down-after-milliseconds."
                                  : "The default cluster-node-timeout is ASSUMED; add your "
                                    "sentinel.conf with a second --config.");
  }

  // CLUSTER NODES shows witnesses, endpoint-only nodes and spare nodes alike.
  absl::Status SettleUnknownRoles() {
    if (!is_listed() || flags_.server == "valkey") return absl::OkStatus();
    const size_t zones = flags_.zones.value_or(kUsualZones);
    const absl::StatusOr<Site> without = SiteIn(zones);
    if (!without.ok() || without->unknown.empty()) return without.status();
    const std::string names = fmt::format("{}", fmt::join(without->unknown, ", "));
    roles_.otherwise = LayoutRole::kWitness;
    const size_t voters = without->Nodes().size() - without->Count(LayoutRole::kEndpoint);
    if (without->shards.size() == 1 && voters % 2 == 0 && without->unknown.size() == 1) {
      notes_.push_back(
          fmt::format("{} has no slots, and is ASSUMED to be the shard's witness. If it is none, "
                      "name it with --endpoint or --spare.",
                      names));
      return absl::OkStatus();
    }
    // D2: a risk that witnesses would add only to an assumed number of zones is no reason to refuse.
    const bool may_add_zones = !flags_.zones && PlacesWithHalfOfVotes(*without).empty();
    const absl::StatusOr<Site> with =
        SiteIn(may_add_zones ? zones + std::min(without->unknown.size(), kSiteNodesMax) : zones);
    roles_.otherwise.reset();
    // Without their zones, only a site that needs no further vote can do without them.
    if (PlacesWithHalfOfVotes(*without) !=
        (with.ok() ? PlacesWithHalfOfVotes(*with) : std::vector<std::string>())) {
      return Refusal(
          "{}: the majority depends on nodes without slots, whose roles it does not show: {}. Name "
          "each with --witness, --endpoint or --spare, or give a bundle",
          listing_path_, names);
    }
    notes_.push_back(
        fmt::format("Nodes without slots are ASSUMED to be spare: {}. If they are not, name them "
                    "with --witness or --endpoint.",
                    names));
    return absl::OkStatus();
  }

  size_t Shards() const {
    if (options_.single_shard()) return flags_.shards.value_or(1);
    return flags_.shards.value_or(options_.elastic_shards > 0 ? options_.elastic_shards
                                                              : kUsualShards);
  }

  bool KnowsReplicas() const {
    return flags_.replicas || options_.elastic_shards > 0 ||
           (sentinel_ && sentinel_->nodes.size() > 1);
  }

  // With so many, a shard still takes writes after it has lost a node.
  size_t ReplicasForOptions() const {
    const int64_t required = std::max(ParseInt64(options_.ValueOf("min-replicas-to-write")),
                                      ParseInt64(options_.ValueOf("min-sync-replicas")))
                                 .value_or(0);
    return std::min(static_cast<size_t>(required) + 1, kSiteReplicasMax);
  }

  size_t Replicas() const {
    if (flags_.replicas) return *flags_.replicas;
    if (!KnowsReplicas()) return ReplicasForOptions();
    return sentinel_ ? sentinel_->nodes.size() - 1 : options_.elastic_replicas;
  }

  std::vector<LayoutRole> OtherRoles() const {
    const bool needs_witness =
        (options_.single_shard() || options_.elastic_shards > 0 || !flags_.replicas) &&
        Shards() == 1 && Replicas() == 1 && flags_.server != "valkey";
    std::vector<LayoutRole> roles(flags_.witnesses.value_or(needs_witness ? 1 : 0),
                                  LayoutRole::kWitness);
    roles.insert(roles.end(), flags_.endpoints, LayoutRole::kEndpoint);
    return roles;
  }

  // ---- the site ----

  // A witness takes the place of a Sentinel that has a host to itself. Nodes that the file lacks get hosts of their own.
  Site SiteOfSentinels(const SentinelSet& set) const {
    Site site;
    Site::Shard& shard = site.shards.emplace_back(set.nodes);
    while (shard.size() <= Replicas()) {
      const std::string name = fmt::format("replica{}", shard.size());
      shard.push_back({name, name, ""});
    }
    shard.resize(1 + Replicas());
    for (const LayoutRole role : OtherRoles()) {
      const auto apart = std::ranges::find_if(set.sentinels, [&](const SiteNode& sentinel) {
        return role == LayoutRole::kWitness &&
               std::ranges::count(site.Nodes(), sentinel.host, &SiteNode::host) == 0;
      });
      const std::string name = fmt::format(
          "{}{}", role == LayoutRole::kWitness ? "witness" : "endpoint", site.Count(role) + 1);
      site.others.push_back({name, apart != set.sentinels.end() ? apart->host : name, "", role});
    }
    return site;
  }

  absl::StatusOr<Site> SiteIn(size_t zones) const {
    if (sentinel_) return WithZones(SiteOfSentinels(*sentinel_), zone_rules_, zones);
    if (!is_listed()) return SpreadSite(Shards(), Replicas(), zones, OtherRoles());
    absl::StatusOr<Site> site = ListedSite(listing_, zone_rules_, zones, roles_);
    return site.ok() ? site : About(listing_path_, site.status());
  }

  // D2. A zone for each host adds no risk.
  absl::StatusOr<Site> SiteInEnoughZones() {
    if (flags_.zones) return SiteIn(*flags_.zones);
    for (size_t zones = kUsualZones;; ++zones) {
      absl::StatusOr<Site> site = SiteIn(zones);
      if (!site.ok() || !site->zones_assumed) return site;
      if (zones < kSiteNodesMax && ZonesAddRisk(*site, flags_.server != "norn")) continue;
      if (zones > kUsualZones) {
        notes_.push_back(
            fmt::format("{0} zones are ASSUMED, because no placement in {1} was found that "
                        "survives the loss of each. If you have {1}, give --zones {1}.",
                        site->Zones().size(), kUsualZones));
      }
      return site;
    }
  }

  // A client of an isolated endpoint soon waits for another shard, and so writes little that can be lost. Assuming such clients would
  // hide what cluster clients lose.
  absl::Status ChooseClients(Site& site) {
    const bool has_nodes = site.Count(LayoutRole::kEndpoint) > 0;
    const bool has_endpoints =
        flags_.server != "valkey" && (has_nodes || options_.simulated.contains("endpoint-port"));
    site.endpoint_clients = flags_.clients == "endpoint";
    if (site.endpoint_clients && !has_endpoints)
      return Refusal(
          "--clients endpoint requires norn with endpoint-only nodes, or with endpoint-port");
    if (flags_.clients.empty() && has_endpoints) {
      site.endpoint_clients = has_nodes || site.shards.size() == 1;
      notes_.emplace_back(site.endpoint_clients
                              ? "All clients are ASSUMED to use the endpoints. At the normal ports "
                                "a partition can lose more writes: see --clients cluster."
                              : "Cluster clients are ASSUMED. If all clients use the endpoints, "
                                "add --clients endpoint.");
    }
    if (!site.endpoint_clients) options_.simulated.erase("endpoint-port");
    return absl::OkStatus();
  }

  void NoteLimits(const Site& site) {
    const auto is_on_loopback = [](const SiteNode& node) { return node.host == node.name; };
    if (is_listed() && std::ranges::count_if(site.Nodes(), is_on_loopback) > 1)
      notes_.emplace_back("Nodes on loopback addresses are ASSUMED to have a host each.");
    if (!is_listed()) {
      std::string assumed;
      if (!flags_.shards && !options_.single_shard())
        assumed += fmt::format(" --shards {}", Shards());
      if (!KnowsReplicas()) assumed += fmt::format(" --replicas {}", Replicas());
      if (!flags_.witnesses && site.Count(LayoutRole::kWitness) > 0) assumed += " --witnesses 1";
      if (!assumed.empty()) notes_.push_back(fmt::format("The layout is ASSUMED:{}.", assumed));
      if (!KnowsReplicas() && Replicas() > 1)
        notes_.push_back(
            fmt::format("With fewer than {} replicas, these options stop a shard's writes when it "
                        "loses a node. Give your number with --replicas.",
                        Replicas()));
    }
    if (options_.elastic_shards > 0)
      notes_.emplace_back(
          "The elastic controller is not simulated: no lost node is replaced, and no shard is "
          "added.");
    if (site.shards.size() == 1 && flags_.server != "norn")
      notes_.emplace_back("Valkey runs as a cluster of one shard here. Sentinel is not modelled.");
  }

  const DeploymentFlags& flags_;
  const config::FileAccess& files_;
  std::vector<ZoneRule> zone_rules_;
  SlotlessRoles roles_;
  std::string listing_path_;
  std::string listing_;
  std::string config_path_;  // of a data node
  absl::StatusOr<std::string> config_;
  std::optional<SentinelSet> sentinel_;
  SiteOptions options_;
  std::string replaces_;
  std::vector<std::string> notes_;
};

}  // namespace

absl::StatusOr<Deployment> ReadDeployment(const DeploymentFlags& flags,
                                          const config::FileAccess& files) {
  return DeploymentReader(flags, files).Read();
}

absl::StatusOr<SlotlessRoles> RolesOfStatus(std::string_view bytes) {
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return text.status();
  const std::optional<JsonInput> json = JsonInput::Parse(*text);
  const std::optional<size_t> nodes = json ? json->ArraySize("/nodes") : std::nullopt;
  if (!nodes) return absl::InvalidArgumentError("is not what `norn-server --status --json` prints");
  SlotlessRoles roles;
  for (size_t index = 0; index < *nodes; ++index) {
    const std::string id = json->String(fmt::format("/nodes/{}/id", index)).value_or("");
    const std::string role = json->String(fmt::format("/nodes/{}/role", index)).value_or("");
    if (id.empty()) continue;
    if (role == "witness") roles.rules.push_back({id, LayoutRole::kWitness});
    if (role == "endpoint") roles.rules.push_back({id, LayoutRole::kEndpoint});
    if (role == "no-slots") roles.rules.push_back({id, std::nullopt});
  }
  return roles;
}

}  // namespace norn::scenarios
