#include "engine/families/acl/configured_users.h"

#include <fmt/format.h>

#include <map>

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

std::string LineOf(const acl::Users& users, std::string_view name) {
  const acl::UserRef user = acl::Find(users, name);
  return user == nullptr ? "" : user->Line();
}

}  // namespace

absl::StatusOr<acl::Users> ConfiguredUsers(const config::Config& config) {
  const acl::Rulebook book = RulebookOf(config.options);
  acl::Users users;
  for (const config::Directive& line : config.users) {
    const std::string& name = line.words[1];
    if (!config.options.aclfile.empty()) return Fail(line, kTwoPlaces);
    if (!acl::IsUserName(name)) return Fail(line, "Spaces not allowed in ACL usernames");
    if (users.contains(name)) {
      return Fail(line, "Duplicate user found. A user can only be defined once in config files");
    }
    const absl::Status changed =
        acl::ChangeUser(&users, name, std::span(line.words).subspan(2), book);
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
    const config::Config& config, const acl::Users& users) {
  if (!config.options.aclfile.empty()) return std::nullopt;
  const absl::StatusOr<acl::Users> written = ConfiguredUsers(config);
  if (written.ok() && acl::UsersText(*written) == acl::UsersText(users)) return std::nullopt;
  std::map<std::string, std::string, std::less<>> elsewhere;  // name -> file
  for (const config::Directive& line : config.users) {
    if (line.file != config.file) elsewhere.emplace(line.words[1], line.file);
  }
  for (const auto& [name, file] : elsewhere) {
    if (written.ok() && LineOf(*written, name) == LineOf(users, name)) continue;
    return absl::FailedPreconditionError(
        fmt::format("the user '{}' is defined in {} and was changed: change it there, too, or "
                    "move its line to {}",
                    name, file, config.file));
  }
  const std::string open =
      acl::OpenDefaultUser(RulebookOf(config.options), config.options.requirepass,
                           config.options.requirepass_previous)
          .Line();
  std::vector<std::string> lines;
  for (const auto& [name, user] : users) {
    std::string line = user->Line();
    if (!elsewhere.contains(name) && line != open) lines.push_back(std::move(line));
  }
  return lines;
}

}  // namespace norn
