#include "engine/shared_config/file_values.h"

#include <algorithm>
#include <array>
#include <variant>
#include <vector>

#include "absl/strings/str_join.h"
#include "engine/base/sha256.h"
#include "engine/shared_config/user_record.h"

namespace norn::shared_config {
namespace {

constexpr std::string_view kStampPrefix = "00000000000000000000000000000000";

bool IsStamp(std::string_view hash) { return hash.starts_with(kStampPrefix); }

std::string StampOf(const std::string& password, const std::string& previous) {
  const std::string fingerprint =
      HmacSha256Hex("requirepass", previous.empty() ? password : password + '\n' + previous);
  return std::string(kStampPrefix) + fingerprint.substr(kStampPrefix.size());
}

std::string PasswordRulesOf(const acl::User& user) {
  if (user.needs_no_password()) return "nopass";
  std::vector<std::string> rules;
  for (const std::string& hash : user.passwords()) {
    if (!IsStamp(hash)) rules.push_back("#" + hash);
  }
  std::ranges::sort(rules);
  return absl::StrJoin(rules, " ");
}

std::string RightsOf(acl::User user, const acl::Rulebook& book) {
  user.Apply("resetpass", book);
  return user.Line().substr(std::string_view("user  ").size() + user.name().size());
}

// A percentage and a derived default depend on the machine and on other options, which may change while the file stays the same.
std::optional<std::string> ValueOfOption(const config::Row& row, const config::Options& options) {
  const auto* const size = std::get_if<config::UintKind>(&row.kind);
  if (size != nullptr && size->percent != nullptr && options.*size->percent != 0)
    return std::to_string(options.*size->percent) + '%';
  std::string value = config::Format(row, options);
  const std::string unset = row.derived() != nullptr
                                ? std::to_string((options.*row.derived()).value)
                                : config::Format(row, config::Defaults());
  return value == unset ? std::nullopt : std::optional(std::move(value));
}

}  // namespace

RecordKey PartKey::record() const {
  if (part == Part::kRole) return {Kind::kOption, RecordNameOfRole(name)};
  return {part == Part::kOption ? Kind::kOption : Kind::kUser, name};
}

void AddUserValues(const acl::Users& users, const acl::Roles& roles, const acl::Rulebook& book,
                   FileValues* values) {
  for (const auto& [name, user] : users) {
    (*values)[{Part::kPasswords, name}] = PasswordRulesOf(*user);
    (*values)[{Part::kRights, name}] = RightsOf(*user, book);
  }
  for (const auto& [name, role] : roles) (*values)[{Part::kRole, name}] = role->Rules();
}

void AddOptionValues(const config::Options& options, FileValues* values) {
  for (const config::Row& row : config::OptionTable()) {
    if (!row.Has(config::kShared)) continue;
    if (std::optional<std::string> value = ValueOfOption(row, options))
      (*values)[{Part::kOption, std::string(row.name)}] = *std::move(value);
  }
}

std::optional<std::string> PartOfRecord(const PartKey& key, const Record& record,
                                        const config::Config& config, const acl::Rulebook& book) {
  if (!record.value || key.part == Part::kRole) return record.value;
  if (key.part == Part::kOption) {
    const std::array<std::string_view, 2> pair = {key.name, *record.value};
    const absl::StatusOr<config::Change> change = config::Set(config, pair, {});
    if (!change.ok()) return std::nullopt;
    return ValueOfOption(*config::FindOption(key.name), change->after.options);
  }
  const absl::StatusOr<acl::UserRef> user = UserOfRules(key.name, *record.value, book);
  if (!user.ok()) return std::nullopt;
  return key.part == Part::kPasswords ? PasswordRulesOf(**user) : RightsOf(**user, book);
}

acl::User WithPasswordStamp(acl::User user, const config::Options& options,
                            const acl::Rulebook& book) {
  if (options.requirepass_overrides_shared && !options.requirepass.empty() &&
      user.name() == acl::kDefaultUser && !user.needs_no_password()) {
    user.Apply("#" + StampOf(options.requirepass, options.requirepass_previous), book);
  }
  return user;
}

acl::User WithoutPasswordStamp(acl::User user, const acl::Rulebook& book) {
  const auto stamp = std::ranges::find_if(user.passwords(), IsStamp);
  if (user.name() == acl::kDefaultUser && stamp != user.passwords().end())
    user.Apply("!" + *stamp, book);
  return user;
}

// A node that only adds requirepass-previous has no other password.
bool HasOtherStamp(const acl::User& stored, const config::Options& options) {
  const auto stamp = std::ranges::find_if(stored.passwords(), IsStamp);
  if (stamp == stored.passwords().end()) return stored.needs_no_password();
  return *stamp != StampOf(options.requirepass, {}) &&
         *stamp != StampOf(options.requirepass, options.requirepass_previous);
}

}  // namespace norn::shared_config
