#pragma once
// Who a client is: its user and its name. Shared by AUTH, HELLO, RESET, CLIENT and new connections.

#include <span>
#include <string>
#include <string_view>

#include "engine/acl/users.h"
#include "engine/session/client_login.h"
#include "engine/session/session.h"

namespace norn {

inline constexpr std::string_view kWrongPassword =
    "WRONGPASS invalid username-password pair or user is disabled.";
// Each CLIENT LIST copies a client's name, library and version several times.
inline constexpr size_t kClientAttributeBytesMax = size_t{64} * 1024;
inline constexpr std::string_view kLongClientAttribute =
    "ERR A client's name, library or version can have at most 65536 bytes.";
inline constexpr std::string_view kBadClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";

// A client that has said nothing yet is the default user, who may need a password first.
void BeginAsDefault(Session& session, const acl::Users& users);

// Returns the first user that a certificate names and that is on, else the first that is off, else null.
acl::UserRef UserOfCertificate(std::span<const std::string> names, const acl::Users& users);

// Tells whether the client's login is invalid with the users `after`, and either was valid with `before` or its user has changed.
// Requires a session with a user, and a login that is not pending.
bool RevokesLogin(const Session& session, const ClientLogin& login, const acl::Users& before,
                  const acl::Users& after);

// Printable ASCII without blanks, so that CLIENT LIST can be split at blanks. "" fits: it takes a name away.
bool IsClientAttribute(std::string_view text);

}  // namespace norn
