#include "engine/config/variables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/config/file.h"
#include "engine/config/path.h"
#include "engine/config/rewrite.h"
#include "engine/config/words.h"

namespace norn::config {
namespace {

constexpr std::string_view kVariablePrefix = "NORN_";
constexpr std::string_view kFileSuffix = "-file";

struct VariableMeaning {
  const Row* row = nullptr;  // null: it names no option
  bool is_path = false;
};

VariableMeaning MeaningOf(std::string_view variable) {
  std::string name = Lower(variable.substr(kVariablePrefix.size()));
  std::replace(name.begin(), name.end(), '_', '-');
  const Row* const row = FindOption(name);
  if (row != nullptr || !name.ends_with(kFileSuffix)) return {row, false};
  name.resize(name.size() - kFileSuffix.size());
  return {FindOption(name), true};
}

bool GuardsAccess(VariableMeaning meaning) {
  constexpr std::array<std::string_view, 5> kGuards = {"requirepass", "aclfile", "cluster-secret",
                                                       "cluster-secret-file", "sentinel-password"};
  return meaning.row != nullptr && std::ranges::count(kGuards, meaning.row->name) > 0;
}

// V3. NORN_METRICS_PORT=tcp://... is that of a Service called norn-metrics.
bool IsOfServiceLink(std::string_view name, std::string_view value) {
  const auto has = [&](std::string_view part) { return name.find(part) != std::string_view::npos; };
  const bool is_url =
      value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
  if (name.ends_with("_PORT") && is_url) return true;
  return MeaningOf(name).row == nullptr && (has("_SERVICE_") || has("_PORT_"));
}

absl::StatusOr<std::string> ValueInFile(const std::string& path, const FileAccess& files) {
  absl::StatusOr<std::string> text = files.read_file(PathFrom(files.working_dir, path));
  if (text.ok()) text = PlainText(*text);
  if (!text.ok()) return text;
  text->erase(text->find_last_not_of('\n') + 1);
  // An empty password would leave the server open.
  if (text->empty()) return absl::InvalidArgumentError(path + " is empty");
  if (text->find('\n') != std::string::npos) {
    return absl::InvalidArgumentError(path + " has more than one line");
  }
  return text;
}

Reason AssignVariable(VariableMeaning meaning, const std::string& value, const FileAccess& files,
                      Options& options) {
  const absl::StatusOr<std::string> text = meaning.is_path ? ValueInFile(value, files) : value;
  if (!text.ok()) return Reason(MessageOf(text.status()));
  std::optional<std::vector<std::string>> words = std::vector{*text};
  if (meaning.row->Has(kMulti) && !text->empty()) words = SplitWords(*text);
  return words ? Assign(*meaning.row, *words, options) : "a quote is not closed";
}

std::string_view VariableOrEmpty(const Variables& variables, const std::string& name) {
  const auto found = variables.find(name);
  return found == variables.end() ? std::string_view() : found->second;
}

// Every pod is told where its API server is.
void FindApiServer(const Variables& variables, Options& options) {
  const std::string_view host = VariableOrEmpty(variables, "KUBERNETES_SERVICE_HOST");
  const std::string_view port = VariableOrEmpty(variables, "KUBERNETES_SERVICE_PORT");
  if (options.elastic_provider != ElasticProvider::kKubernetes) return;
  if (!options.elastic_provider_address.empty() || host.empty()) return;
  const bool v6 = host.find(':') != std::string_view::npos;
  options.elastic_provider_address =
      v6 ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

// The variables of AWS's tools give credentials and the region, but never the address of the store. Credentials from options win as a whole.
void FindS3Credentials(const Variables& variables, Options& options) {
  if (options.s3_endpoint.empty()) return;
  const auto fill = [&](std::string& option, const std::string& variable) {
    if (option.empty()) option = VariableOrEmpty(variables, variable);
  };
  const auto has_credentials = [&options] {
    return !options.s3_access_key.empty() || !options.s3_secret_key.empty() ||
           !options.s3_credentials_file.empty() || !options.s3_web_identity_file.empty() ||
           !options.s3_container_url.empty() || !options.s3_metadata_service.empty();
  };
  fill(options.s3_region, "AWS_REGION");
  fill(options.s3_region, "AWS_DEFAULT_REGION");
  if (!has_credentials()) {
    fill(options.s3_access_key, "AWS_ACCESS_KEY_ID");
    fill(options.s3_secret_key, "AWS_SECRET_ACCESS_KEY");
    if (has_credentials()) fill(options.s3_session_token, "AWS_SESSION_TOKEN");
  }
  if (!has_credentials()) fill(options.s3_web_identity_file, "AWS_WEB_IDENTITY_TOKEN_FILE");
  if (!has_credentials()) fill(options.s3_credentials_file, "AWS_SHARED_CREDENTIALS_FILE");
  if (!options.s3_web_identity_file.empty()) fill(options.s3_role, "AWS_ROLE_ARN");
  if (!options.s3_credentials_file.empty()) fill(options.s3_profile, "AWS_PROFILE");
  if (!has_credentials()) fill(options.s3_container_url, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  if (!has_credentials()) fill(options.s3_container_url, "AWS_CONTAINER_CREDENTIALS_FULL_URI");
  if (options.s3_container_url.empty() || !options.s3_container_token.empty()) return;
  fill(options.s3_container_token_file, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  fill(options.s3_container_token, "AWS_CONTAINER_AUTHORIZATION_TOKEN");
}

}  // namespace

Variables VariablesOf(const char* const* environment) {
  Variables variables;
  for (; *environment != nullptr; ++environment) {
    const std::string_view entry = *environment;
    const size_t equals = entry.find('=');
    if (equals == std::string_view::npos) continue;
    variables.emplace(entry.substr(0, equals), entry.substr(equals + 1));
  }
  return variables;
}

absl::Status ApplyVariables(const Variables& variables, const std::set<std::string_view>& taken,
                            const FileAccess& files, Config& config) {
  std::vector<std::string_view> used, overridden, unknown;
  std::map<std::string_view, std::string_view> setters;  // by the name of a row
  for (const auto& [name, value] : variables) {
    if (!name.starts_with(kVariablePrefix) || IsOfServiceLink(name, value)) continue;
    const VariableMeaning meaning = MeaningOf(name);
    // Templates and the downward API leave a variable empty where they have no value.
    if (value.empty() && name != "NORN_SAVE") {
      if (!GuardsAccess(meaning) || taken.contains(meaning.row->name)) continue;
      return absl::InvalidArgumentError(
          fmt::format("The variable {} is empty, which would leave the server open", name));
    }
    if (meaning.row == nullptr || taken.contains(meaning.row->name)) {
      (meaning.row == nullptr ? unknown : overridden).push_back(name);
      continue;
    }
    const std::string_view first = setters.emplace(meaning.row->name, name).first->second;
    const Reason reason = first == name ? AssignVariable(meaning, value, files, config.options)
                                        : fmt::format("{} sets it too", first);
    if (!reason.empty()) {
      return absl::InvalidArgumentError(
          fmt::format("Reading the variable {}, for {}: {}", name, meaning.row->name, reason));
    }
    used.push_back(name);
  }
  const Options before = config.options;
  FindApiServer(variables, config.options);
  FindS3Credentials(variables, config.options);
  Options settled = config.options;
  Settle(settled);
  for (const Row& row : OptionTable()) {
    if (setters.contains(row.name) || Format(row, before) != Format(row, config.options)) {
      config.from_variables[row.name] = SettingText(row, settled);
    }
  }
  const auto tell = [&](std::string_view what, const std::vector<std::string_view>& names) {
    if (!names.empty())
      config.notices.push_back(fmt::format("{}: {}", what, fmt::join(names, " ")));
  };
  tell("Variables that set options", used);
  tell("Variables that the file or a flag overrides", overridden);
  tell("Variables that name no option", unknown);
  return absl::OkStatus();
}

absl::StatusOr<Entry> ParseEntry(std::vector<std::string> args, const Variables& variables) {
  const std::string first = args.empty() ? "-" : args.front();
  if (first == "norn-server" || first == "valkey-server" || first == "redis-server") {
    args.erase(args.begin());
  } else if (!first.starts_with('-') && !first.ends_with(".conf")) {
    return Entry{.serves = false, .args = std::move(args)};
  }
  const auto extra = SplitWords(VariableOrEmpty(variables, "VALKEY_EXTRA_FLAGS"));
  if (!extra) return absl::InvalidArgumentError("VALKEY_EXTRA_FLAGS: a quote is not closed");
  // "-", for standard input, has to stay last.
  const bool ends_with_dash = args.size() > 1 && args.back() == "-";
  args.insert(args.end() - (ends_with_dash ? 1 : 0), extra->begin(), extra->end());
  return Entry{.args = std::move(args)};
}

}  // namespace norn::config
