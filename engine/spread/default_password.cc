#include "engine/spread/default_password.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "engine/base/sha256.h"

namespace norn::spread {
namespace {

constexpr std::string_view kStampPrefix = "00000000000000000000000000000000";

bool IsStamp(std::string_view hash) { return hash.starts_with(kStampPrefix); }

std::string StampOf(const config::Options& options) {
  const std::string fingerprint = HmacSha256Hex("requirepass", options.requirepass);
  return std::string(kStampPrefix) + fingerprint.substr(kStampPrefix.size());
}

bool ConfigurationCounts(const acl::User& user, const config::Options& options) {
  return options.requirepass_overrides_shared && !options.requirepass.empty() &&
         user.name() == acl::kDefaultUser && !user.needs_no_password();
}

}  // namespace

acl::User WithPasswordStamp(acl::User user, const config::Options& options,
                            const acl::Rulebook& book) {
  if (ConfigurationCounts(user, options)) user.Apply("#" + StampOf(options), book);
  return user;
}

acl::User WithValidPasswords(acl::User stored, const config::Options& options,
                             const acl::Rulebook& book) {
  if (stored.name() != acl::kDefaultUser) return stored;
  const auto found = std::ranges::find_if(stored.passwords(), IsStamp);
  const std::string stamp = found == stored.passwords().end() ? "" : *found;
  if (!stamp.empty()) stored.Apply("!" + stamp, book);
  if (!ConfigurationCounts(stored, options) || stamp == StampOf(options)) return stored;
  if (!stamp.empty()) stored.Apply("resetpass", book);
  for (const std::string* password : {&options.requirepass, &options.requirepass_previous}) {
    if (!password->empty()) stored.Apply(">" + *password, book);
  }
  return stored;
}

}  // namespace norn::spread
