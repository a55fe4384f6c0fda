#include "engine/shared_config/settings_script.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "engine/base/words.h"
#include "engine/config/words.h"
#include "engine/shared_config/user_record.h"

namespace norn::shared_config {
namespace {

std::string ScriptLine(const std::vector<std::string>& args) {
  const auto quote = [](std::string* out, const std::string& arg) { *out += norn::QuoteWord(arg); };
  return absl::StrJoin(args, " ", quote) + '\n';
}

std::string AclLine(const std::string& subcommand, std::string_view name, std::string_view rules) {
  std::vector<std::string> args = {"ACL", subcommand, std::string(name), "reset"};
  for (std::string& rule : config::SplitAtBlanks(rules)) args.push_back(std::move(rule));
  return ScriptLine(args);
}

// These describe the machines of one cluster. They would resize or pause another, or have it evict the restored keys.
bool IsOfDeployment(std::string_view option) {
  return option.starts_with("elastic-") || option == "maxmemory";
}

}  // namespace

std::string SettingsScript(const State& state, const acl::Users& users) {
  std::string script;
  for (const auto& [name, record] : state.table(Kind::kOption).records) {
    if (!record.value || IsOfDeployment(name)) continue;
    const std::optional<std::string_view> role = RoleOfRecordName(name);
    script += role ? AclLine("SETROLE", *role, *record.value)
                   : ScriptLine({"CONFIG", "SET", name, *record.value});
  }
  std::string default_user;
  for (const auto& [name, record] : state.table(Kind::kUser).records) {
    if (!record.value) continue;
    std::string rules = *record.value;
    const acl::UserRef user = acl::Find(users, name);
    if (user != nullptr && (name == acl::kDefaultUser || UsesConfiguredPasswords(rules))) {
      rules = user->Line().substr(std::string_view("user  ").size() + name.size());
    }
    (name == acl::kDefaultUser ? default_user : script) += AclLine("SETUSER", name, rules);
  }
  return script + default_user;
}

std::optional<std::vector<std::vector<std::string>>> ParseSettingsScript(std::string_view script) {
  std::vector<std::vector<std::string>> commands;
  while (!script.empty()) {
    const size_t end = std::min(script.find('\n'), script.size());
    std::vector<std::string>& args = commands.emplace_back();
    if (!norn::SplitWords(script.substr(0, end), &args) || args.size() < 4) return std::nullopt;
    const bool is_known = (args[0] == "CONFIG" && args[1] == "SET") ||
                          (args[0] == "ACL" && (args[1] == "SETUSER" || args[1] == "SETROLE"));
    if (!is_known) return std::nullopt;
    script.remove_prefix(std::min(end + 1, script.size()));
  }
  return commands;
}

}  // namespace norn::shared_config
