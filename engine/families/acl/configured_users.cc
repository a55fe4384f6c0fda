#include "engine/families/acl/configured_users.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/config/file.h"

namespace norn {
namespace {

constexpr char kTwoPlaces[] =
    "Users are defined here and in an ACL file (aclfile). One of the two would be passed over, so "
    "define all of them in one place";

absl::Status Fail(const config::Directive& where, std::string_view reason) {
  return absl::InvalidArgumentError(config::FatalFileError(where, reason));
}

// By "user NAME" or "role NAME", so roles come first.
using AclLines = std::map<std::string, std::string>;

AclLines LinesOf(const acl::Users& users, const acl::Roles& roles) {
  AclLines lines;
  for (const auto& [name, role] : roles) lines["role " + name] = role->Line();
  for (const auto& [name, user] : users) lines["user " + name] = user->Line();
  return lines;
}

std::string LineOf(const AclLines& lines, const std::string& key) {
  const auto found = lines.find(key);
  return found == lines.end() ? "" : found->second;
}

}  // namespace

absl::StatusOr<acl::Roles> ConfiguredRoles(const config::Config& config) {
  acl::Roles roles;
  for (const config::Directive& line : config.users) {
    if (line.words[0] != "role") continue;
    if (!config.options.aclfile.empty()) return Fail(line, kTwoPlaces);
    if (roles.contains(line.words[1])) {
      return Fail(line, "Duplicate role found. A role can only be defined once in config files");
    }
    const absl::Status changed =
        acl::ChangeRole(&roles, line.words[1], std::span(line.words).subspan(2),
                        RulebookOf(config.options), acl::RuleSource::kFile);
    if (!changed.ok()) {
      return Fail(line, fmt::format("Error in role declaration: {}", MessageOf(changed)));
    }
  }
  return roles;
}

absl::StatusOr<acl::Users> ConfiguredUsers(const config::Config& config) {
  const absl::StatusOr<acl::Roles> roles = ConfiguredRoles(config);
  if (!roles.ok()) return roles.status();
  const acl::Rulebook book = RulebookOf(config.options, &*roles);
  acl::Users users;
  for (const config::Directive& line : config.users) {
    if (line.words[0] == "role") continue;
    const std::string& name = line.words[1];
    if (!config.options.aclfile.empty()) return Fail(line, kTwoPlaces);
    if (!acl::IsUserName(name)) return Fail(line, "Spaces not allowed in ACL usernames");
    if (users.contains(name)) {
      return Fail(line, "Duplicate user found. A user can only be defined once in config files");
    }
    const absl::Status changed = acl::ChangeUser(&users, name, std::span(line.words).subspan(2),
                                                 book, acl::RuleSource::kFile);
    if (!changed.ok()) return Fail(line, MessageOf(changed));
  }
  if (!users.contains(acl::kDefaultUser)) {
    users.emplace(acl::kDefaultUser,
                  std::make_shared<const acl::User>(acl::OpenDefaultUser(
                      book, config.options.requirepass, config.options.requirepass_previous)));
  }
  return users;
}

absl::StatusOr<std::optional<std::vector<std::string>>> UserLinesToWrite(
    const config::Config& config, const acl::Users& users, const acl::Roles& roles) {
  if (!config.options.aclfile.empty()) return std::nullopt;
  const absl::StatusOr<acl::Users> configured = ConfiguredUsers(config);
  const AclLines written =
      configured.ok() ? LinesOf(*configured, *ConfiguredRoles(config)) : AclLines();
  const AclLines wanted = LinesOf(users, roles);
  if (written == wanted) return std::nullopt;
  std::set<std::string> elsewhere;
  for (const config::Directive& line : config.users) {
    if (line.file == config.file) continue;
    const std::string key = line.words[0] + ' ' + line.words[1];
    elsewhere.insert(key);
    if (configured.ok() && LineOf(written, key) == LineOf(wanted, key)) continue;
    return absl::FailedPreconditionError(
        fmt::format("the {} '{}' is defined in {} and was changed: change it there, too, or "
                    "move its line to {}",
                    line.words[0], line.words[1], line.file, config.file));
  }
  const std::string open =
      acl::OpenDefaultUser(RulebookOf(config.options), config.options.requirepass,
                           config.options.requirepass_previous)
          .Line();
  std::vector<std::string> lines;
  for (const auto& [key, line] : wanted) {
    if (!elsewhere.contains(key) && line != open) lines.push_back(line);
  }
  return lines;
}

}  // namespace norn
