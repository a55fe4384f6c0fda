#include "server/tools/config_check.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "engine/acl/users.h"
#include "engine/base/number.h"
#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/config/budget_plan.h"
#include "engine/config/cluster_secrets.h"
#include "engine/config/load_report.h"
#include "engine/config/path.h"
#include "engine/config/words.h"
#include "engine/families/acl/configured_users.h"
#include "engine/families/timeseries/series_defaults.h"
#include "engine/node/storage/file_kind.h"
#include "engine/tls/context.h"
#include "net/backup/archive/sealed_store.h"
#include "net/client/client_ports.h"
#include "net/cluster/discovery.h"
#include "net/replication/sync_replication.h"
#include "net/service_list.h"
#include "net/wire/address_text.h"
#include "server/env/bind_names.h"
#include "server/env/socket_address.h"
#include "server/process/signals.h"
#include "server/tools/restart_check.h"
#include "server/tools/tool_node.h"

namespace norn::server {
namespace {

// Returns the reason from a message of config::FatalFileError, which is its last line.
std::string_view ReasonOf(const absl::Status& status) {
  const std::string_view message = MessageOf(status);
  return message.substr(message.rfind('\n') + 1);
}

// Runs the checks that a start makes after it has read the configuration, and adds their errors to the report.
class ConfigChecker {
 public:
  ConfigChecker(env::Env& env, const config::FileAccess& files, config::LoadReport& report,
                LocalProviderRules local)
      : env_(env), files_(files), report_(report), options_(report.config.options), local_(local) {}

  // Parks.
  void Run() {
    CheckRenames();
    CheckUsers();
    CheckAclFile();
    if (local_.is_parent(options_)) {
      Add(local_.check(options_));
    } else {
      CheckDirectory();
      CheckKeyGroups();
      CheckTier();
      CheckPorts();
      CheckBind();
      CheckUnixSocket();
      CheckCombinations();
      CheckCluster();
    }
    CheckLogFile();
    CheckTls();
    Add(timeseries::ReadSeriesDefaults(report_.config).status());
    if (!options_.archive_url.empty() && !options_.archive_key_file.empty()) {
      Add(net::archive::KeyRing::Read(env_.disk(), PathOf(options_.archive_key_file)).status());
    }
  }

 private:
  // A server resolves relative paths after it has entered `dir`.
  std::string PathOf(const std::string& path) const { return config::PathFrom(options_.dir, path); }

  void Add(std::string_view option, std::string_view reason) {
    const auto line = report_.lines.find(option);
    report_.errors.push_back(line == report_.lines.end() ? std::string(reason)
                                                         : config::ErrorLine(line->second, reason));
  }

  // Reports an error at the line of the first option that its message names, or else at the line of `fallback`.
  void Add(const absl::Status& status, std::string_view fallback = {}) {
    if (status.ok()) return;
    const std::string message(MessageOf(status));
    const std::vector<std::string> words = absl::StrSplit(message, absl::ByAnyChar(" :,'()!"));
    const auto named = std::ranges::find_if(
        words, [this](const std::string& word) { return report_.lines.contains(word); });
    Add(named == words.end() ? fallback : *named, message);
  }

  void CheckRenames() {
    std::vector<config::Directive> accepted;
    for (const config::Directive& line : report_.config.renames) {
      accepted.push_back(line);
      const absl::Status status = CommandNames::Check(accepted);
      if (status.ok()) continue;
      report_.errors.push_back(config::ErrorLine(line, ReasonOf(status)));
      accepted.pop_back();
    }
  }

  // Checks each line by itself, after the roles and any earlier line of the same user.
  void CheckUsers() {
    std::vector<config::Directive> lines = report_.config.users;
    std::stable_partition(lines.begin(), lines.end(),
                          [](const auto& line) { return line.words[0] == "role"; });
    config::Config trial;
    trial.options = options_;
    std::vector<config::Directive> roles;
    std::map<std::string, config::Directive> users;
    for (const config::Directive& line : lines) {
      const bool is_role = line.words[0] == "role";
      trial.users = roles;
      if (const auto earlier = users.find(line.words[1]); earlier != users.end()) {
        trial.users.push_back(earlier->second);
      }
      trial.users.push_back(line);
      const absl::Status status = ConfiguredUsers(trial).status();
      if (!status.ok()) {
        report_.errors.push_back(config::ErrorLine(line, ReasonOf(status)));
      } else if (is_role) {
        roles.push_back(line);
      } else {
        users.emplace(line.words[1], line);
      }
    }
  }

  void CheckAclFile() {
    if (options_.aclfile.empty()) return;
    const std::string path = PathOf(options_.aclfile);
    absl::StatusOr<std::string> text = files_.read_file(path);
    if (text.ok()) text = PlainText(*text);
    if (!text.ok()) return Add("aclfile", MessageOf(text.status()));
    AddAclErrors(path, acl::ParseRoles(*text, path, RulebookOf(options_)).status());
    // The users are checked against the roles' names, so that a wrong role hides no error in a user.
    acl::Roles roles;
    for (const std::string& line : std::vector<std::string>(absl::StrSplit(*text, '\n'))) {
      const std::vector<std::string> words = config::SplitAtBlanks(config::Trim(line));
      if (words.size() < 2 || words[0] != "role") continue;
      acl::ChangeRole(&roles, words[1], {}, RulebookOf(options_), acl::RuleSource::kFile)
          .IgnoreError();
    }
    AddAclErrors(path, acl::ParseUsers(*text, path, "", RulebookOf(options_, &roles)).status());
  }

  // Splits Valkey's message, which has all errors of an ACL file on one line.
  void AddAclErrors(const std::string& path, const absl::Status& status) {
    const std::string_view message = MessageOf(status);
    const std::string errors = absl::StrReplaceAll(
        std::string(message.substr(0, message.rfind("WARNING: ACL errors detected"))),
        {{" should start with", ": should start with"},
         {path + ":", "\n" + path + ":"},
         {"WARNING: Duplicate", "\n" + path + ": Duplicate"}});
    for (const std::string& line : std::vector<std::string>(absl::StrSplit(errors, '\n'))) {
      if (line.starts_with(path)) report_.errors.emplace_back(config::Trim(line));
    }
  }

  void CheckDirectory() {
    if (::access((options_.dir + "/.").c_str(), X_OK) == 0) return;
    Add("dir", fmt::format("cannot enter directory '{}': {}", options_.dir, std::strerror(errno)));
  }

  void CheckKeyGroups() {
    if (const std::string why = config::WhyKeyGroupsAreInvalid(options_); !why.empty())
      Add("key-groups", why);
  }

  void CheckTier() {
    if (const std::string why = config::WhyTierIsInvalid(options_); !why.empty()) {
      Add(absl::InvalidArgumentError(why));
    }
    if (options_.tier_dir.empty()) return;
    const std::string path = PathOf(options_.tier_dir);
    if (::access((path + "/.").c_str(), W_OK) == 0) return;
    Add("tier-dir", fmt::format("cannot write to '{}': {}", path, std::strerror(errno)));
  }

  void CheckLogFile() {
    if (options_.logfile.empty()) return;
    const std::string path = PathOf(options_.logfile);
    std::error_code unknown;
    if (std::filesystem::is_directory(path, unknown)) return Add("logfile", "that is a directory");
    const std::string directory = config::PathFrom(path, "..");
    // The local provider creates `dir`.
    if (local_.is_parent(options_) && directory == options_.dir) return;
    const std::string target = std::filesystem::exists(path, unknown) ? path : directory;
    if (::access(target.c_str(), W_OK) == 0) return;
    Add("logfile", fmt::format("cannot write to '{}': {}", target, std::strerror(errno)));
  }

  void CheckPorts() {
    const bool has_tcp = (options_.port != 0 || options_.tls_port != 0) && !options_.bind.empty();
    const bool has_endpoint = options_.endpoint_port != 0 || options_.endpoint_read_port != 0;
    if (!has_tcp && !has_endpoint && options_.unixsocket.empty())
      Add("port", "Configured to not listen anywhere");
    Add(net::CheckDistinctPorts(options_));
  }

  void CheckBind() {
    const bool has_endpoint = options_.endpoint_port != 0 || options_.endpoint_read_port != 0;
    if (options_.port != 0 || options_.tls_port != 0) CheckAddresses("bind", options_.bind);
    if (has_endpoint) CheckAddresses("endpoint-bind", options_.endpoint_bind);
    if (options_.metrics_port != 0) CheckAddresses("metrics-bind", options_.metrics_bind);
    if (!options_.bind_source_addr.empty()) {
      CheckAddresses("bind-source-addr", {options_.bind_source_addr});
    }
  }

  // A start skips an optional address that is wrong, but it needs one that is right.
  void CheckAddresses(std::string_view option, const std::vector<std::string>& words) {
    BindNames names;
    size_t wrong = 0;
    for (const std::string& word : words) {
      const net::BindAddress place = net::ParseBind(word, 0);
      names.Resolve(place.address, LookUpName);
      const absl::Status status = names.Parse(place.address).status();
      if (status.ok() || (place.optional && ++wrong < words.size())) continue;
      if (absl::IsNotFound(status)) return Add(option, MessageOf(status));
      return Add(option, fmt::format("'{}' is neither an IP address nor a host name", word));
    }
  }

  void CheckUnixSocket() {
    if (options_.unixsocket.empty()) return;
    const absl::Status parsed = ParseSocketAddress("unix:" + options_.unixsocket).status();
    if (!parsed.ok()) return Add("unixsocket", MessageOf(parsed));
    const std::string path = PathOf(options_.unixsocket);
    std::error_code unknown;
    if (std::filesystem::is_directory(path, unknown))
      return Add("unixsocket", "that is a directory");
    const std::string directory = config::PathFrom(path, "..");
    if (::access((directory + "/.").c_str(), W_OK) == 0) return;
    Add("unixsocket", fmt::format("cannot write to '{}': {}", directory, std::strerror(errno)));
  }

  void CheckCombinations() {
    Add(net::CheckSyncOptions(options_));
    for (const net::ServiceKind& kind : net::ServiceKinds()) {
      if (kind.check_options != nullptr) Add(kind.check_options(options_));
    }
  }

  void CheckCluster() {
    if (!options_.cluster_enabled) return;
    constexpr int64_t kClientPortMax = 55535;
    const bool by_tls = options_.tls_cluster;
    if (options_.cluster_port == 0 &&
        (by_tls ? options_.tls_port : options_.port) > kClientPortMax) {
      Add(by_tls ? "tls-port" : "port",
          "Cluster bus port number is too high: set port to at most 55535 or cluster-port.");
    }
    if (options_.cluster_config_file.find('/') != std::string::npos) {
      const std::string directory = config::PathFrom(PathOf(options_.cluster_config_file), "..");
      if (::access((directory + "/.").c_str(), W_OK) != 0) {
        Add("cluster-config-file",
            fmt::format("cannot write to '{}': {}", directory, std::strerror(errno)));
      }
    }
    Add(net::CheckSeeds(options_));
    absl::StatusOr<std::string> secrets = std::string();
    if (!options_.cluster_secret_file.empty()) {
      secrets = files_.read_file(PathOf(options_.cluster_secret_file));
    }
    if (!secrets.ok()) return Add("cluster-secret-file", MessageOf(secrets.status()));
    Add(config::ClusterSecrets(options_, *secrets).status());
  }

  // Returns an error if the file cannot be read, or lacks the PEM block that `label` ends.
  absl::Status CheckPemFile(const std::string& path, std::string_view label) const {
    const absl::StatusOr<std::string> text = files_.read_file(path);
    if (!text.ok() || text->find(fmt::format("{}-----", label)) != std::string::npos) {
      return text.status();
    }
    return absl::InvalidArgumentError(
        fmt::format("{} has no {} in PEM format", path, Lower(label)));
  }

  // Checks each file by itself first, because loading them together stops at the first error.
  void CheckTls() {
    if (!tls::IsWanted(options_)) return;
    config::Options options = options_;
    struct PemFile {
      std::string_view option;
      std::string* path;
      std::string_view label;
    };
    const PemFile pem_files[] = {
        {"tls-cert-file", &options.tls_cert_file, "CERTIFICATE"},
        {"tls-key-file", &options.tls_key_file, "PRIVATE KEY"},
        {"tls-alt-cert-file", &options.tls_alt_cert_file, "CERTIFICATE"},
        {"tls-alt-key-file", &options.tls_alt_key_file, "PRIVATE KEY"},
        {"tls-client-cert-file", &options.tls_client_cert_file, "CERTIFICATE"},
        {"tls-client-key-file", &options.tls_client_key_file, "PRIVATE KEY"},
        {"tls-dh-params-file", &options.tls_dh_params_file, "PARAMETERS"},
        {"tls-ca-cert-file", &options.tls_ca_cert_file, "CERTIFICATE"}};
    const size_t errors_before = report_.errors.size();
    for (const PemFile& file : pem_files) {
      if (file.path->empty()) continue;
      *file.path = PathOf(*file.path);
      const absl::Status status = CheckPemFile(*file.path, file.label);
      if (!status.ok()) Add(file.option, MessageOf(status));
    }
    if (report_.errors.size() > errors_before) return;
    if (!options.tls_ca_cert_dir.empty()) options.tls_ca_cert_dir = PathOf(options.tls_ca_cert_dir);
    const absl::StatusOr<tls::Materials> materials = tls::ReadMaterials(env_.disk(), options);
    if (!materials.ok()) return Add(materials.status(), "tls-port");
    const auto context = tls::Context::Make(options, *materials, env_.entropy());
    if (!context.ok()) return Add(context.status(), "tls-port");
    Add((*context)->CheckDates(options, env_.clock().Wall().unix_s()));
  }

  env::Env& env_;
  const config::FileAccess& files_;
  config::LoadReport& report_;
  const config::Options& options_;
  const LocalProviderRules local_;
};

// Orders the errors that begin with "FILE:LINE: " by file and line, with `main_file` first. The other errors come last.
std::vector<std::string> InLineOrder(const std::vector<std::string>& errors,
                                     std::string_view main_file) {
  std::map<std::string_view, size_t> file_ranks = {{main_file, 0}};
  std::multimap<std::pair<size_t, uint64_t>, std::string_view> by_place;
  for (const std::string_view error : errors) {
    const std::string_view place = error.substr(0, error.find(": "));
    const size_t colon = place.rfind(':');
    const std::optional<uint64_t> line =
        colon == place.npos ? std::nullopt : ParseUint64(place.substr(colon + 1));
    const size_t rank =
        line ? file_ranks.emplace(place.substr(0, colon), file_ranks.size()).first->second
             : SIZE_MAX;
    by_place.emplace(std::pair(rank, line.value_or(0)), error);
  }
  std::vector<std::string> ordered;
  for (const auto& [place, error] : by_place) ordered.emplace_back(error);
  return ordered;
}

// Replaces control characters, which a binary file would send to the terminal.
std::string Printable(std::string line) {
  const auto is_control = [](char c) {
    return c != '\t' && absl::ascii_iscntrl(static_cast<unsigned char>(c));
  };
  std::ranges::replace_if(line, is_control, '?');
  return line;
}

// Returns why the text from a pipe cannot be checked as a configuration, or "" if it can.
std::string WhyNoConfig(std::string_view text) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return "it is empty";
  if (HasDataFormat("", text)) return "it is a snapshot or an append-only log";
  const std::string_view compressor = CompressorOf(text);
  return compressor.empty() ? "" : fmt::format("it is compressed with {}", compressor);
}

// Returns `files`, changed to store the text of the first pipe that is read, because a pipe can be read only once.
config::FileAccess KeepingPipedText(config::FileAccess files, std::optional<std::string>* piped) {
  files.read_file = [read = files.read_file, piped](const std::string& path) {
    absl::StatusOr<std::string> text = read(path);
    std::error_code unknown;
    if (text.ok() && !*piped && std::filesystem::is_fifo(path, unknown)) *piped = *text;
    return text;
  };
  return files;
}

int RefusePipedText(std::string_view name, std::string_view why) {
  PrintLine(
      fmt::format("{}: not checked, because {}. Only a configuration can be checked from a pipe: "
                  "unpack data into a file, and check that file.",
                  name, why));
  return 2;
}

}  // namespace

bool IsConfigFile(const std::string& path) {
  std::error_code unknown;
  if (path == "-" || std::filesystem::is_fifo(path, unknown)) return true;
  if (!std::filesystem::is_regular_file(path, unknown)) return false;
  // The limit is a multiple of four, so that it splits no code unit of UTF-16 or UTF-32.
  constexpr size_t kSampleBytes = size_t{1024} * 1024;
  std::string head(kSampleBytes, '\0');
  std::ifstream file(path, std::ios::binary);
  file.read(head.data(), kSampleBytes);
  head.resize(static_cast<size_t>(file.gcount()));
  const std::filesystem::path name = std::filesystem::path(path).filename();
  if (HasDataFormat(name.string(), head) || !CompressorOf(head).empty()) return false;
  if (name.extension() == ".conf") return true;
  // The values in a damaged data file may look like directives.
  for (const std::string_view part : {".aof.", ".rdb.", ".manifest."}) {
    if ((name.string() + ".").find(part) != std::string::npos) return false;
  }
  const absl::StatusOr<std::string> text = PlainText(head);
  return text.ok() && text->find('\0') == std::string::npos && config::HasDirective(*text);
}

int RunConfigCheck(const config::CommandLine& command_line, std::string_view stdin_text,
                   const config::FileAccess& files, const config::Variables& variables,
                   LocalProviderRules local, const ToolLogin& login) {
  IgnoreNuisanceSignals();
  const std::string name = command_line.file.value_or("standard input");
  if (const std::string why = WhyNoConfig(stdin_text); !command_line.file && !why.empty()) {
    return RefusePipedText(name, why);
  }
  std::error_code unknown;
  const bool is_pipe = command_line.file && std::filesystem::is_fifo(name, unknown);
  std::optional<std::string> piped;
  config::LoadReport report = config::LoadWithReport(
      command_line, stdin_text, is_pipe ? KeepingPipedText(files, &piped) : files, variables);
  if (const std::string why = piped ? WhyNoConfig(*piped) : ""; !why.empty()) {
    return RefusePipedText(name, why);
  }
  // The idle node gets the defaults, because it could not be made from a wrong configuration.
  return RunWithIdleNode(config::Config(), [&](Node& node) {
    ConfigChecker(node.env(), files, report, local).Run();
    for (const std::string& remark : report.config.remarks)
      PrintLine(Printable("Warning: " + remark));
    for (const std::string& error : InLineOrder(report.errors, report.config.file)) {
      PrintLine(Printable(error));
    }
    const size_t count = report.errors.size();
    PrintLine(count == 0 ? name + ": the configuration is valid"
                         : fmt::format("{}: the configuration has {} error{}", name, count,
                                       count == 1 ? "" : "s"));
    if (count > 0 || login.servers.empty()) return count == 0 ? 0 : 1;
    if (!local.is_parent(report.config.options))
      return RunRestartCheck(node.env(), report, files, login);
    PrintLine(
        "not compared: with elastic-provider local, the options are derived for each process");
    return 2;
  });
}

}  // namespace norn::server
