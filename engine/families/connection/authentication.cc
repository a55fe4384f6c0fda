#include "engine/families/connection/authentication.h"

#include <algorithm>

#include "engine/base/check.h"

namespace norn {
namespace {

// Tells whether `users` give the user `name` to a client with that login.
bool Admits(const acl::Users& users, const ClientLogin& login, std::string_view name) {
  const acl::UserRef user = acl::Find(users, name);
  if (user == nullptr || !user->on()) return false;
  if (login.kind == ClientLogin::Kind::kPassword) {
    return user->needs_no_password() ||
           std::ranges::count(user->passwords(), login.password_hash) > 0;
  }
  if (login.kind == ClientLogin::Kind::kConnect) {
    if (const acl::UserRef named = UserOfCertificate(login.certificate_names, users)) {
      return named == user;
    }
  }
  return name == acl::kDefaultUser && user->needs_no_password();
}

}  // namespace

void BeginAsDefault(Session& session, const acl::Users& users) {
  const acl::UserRef user = acl::Find(users, acl::kDefaultUser);
  const bool enters = user->on() && user->needs_no_password();
  enters ? session.LogIn(user) : session.LogOut(user);
}

acl::UserRef UserOfCertificate(std::span<const std::string> names, const acl::Users& users) {
  acl::UserRef off;
  for (const std::string& name : names) {
    acl::UserRef user = acl::Find(users, name);
    if (user != nullptr && user->on()) return user;
    if (off == nullptr) off = user;
  }
  return off;
}

bool RevokesLogin(const Session& session, const ClientLogin& login, const acl::Users& before,
                  const acl::Users& after) {
  CHECK(session.user != nullptr);
  CHECK(login.kind != ClientLogin::Kind::kPending);
  const std::string& name = session.user->name();
  // A user that has changed may have been deleted in between, which also ends logins with a former password.
  const bool changed = acl::Find(before, name) != acl::Find(after, name);
  return (changed || Admits(before, login, name)) && !Admits(after, login, name);
}

bool IsClientAttribute(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

}  // namespace norn
