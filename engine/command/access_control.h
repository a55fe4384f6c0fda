#pragma once
// What the ACL commands ask of the node, whose executors all know the same users. Implemented by engine/node.
//
//   A1  Users and the rights of clients change while every token is held. So a command that runs under a token, wherever it runs,
//       runs with the rights that its user has at that moment.
//
// An error's message is the reply behind "ERR ".

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/acl/denial_log.h"
#include "engine/acl/users.h"
#include "engine/base/ids.h"
#include "engine/session/session.h"

namespace norn {

struct CommandSpec;

class AccessControl {
 public:
  virtual ~AccessControl() = default;

  // As the current executor knows them; never parks.
  virtual const acl::Users& users() = 0;
  virtual const acl::Roles& roles() = 0;

  // ---- require: the caller holds every token. Park ----
  // Clients whose user is gone are cut off, and so are those that listen to a channel which they may not hear any more; `self`, who
  // asks, after its reply.
  virtual absl::Status SetUser(std::string_view name, std::span<const std::string> rules,
                               ClientId self) = 0;
  virtual size_t DeleteUsers(std::span<const std::string> names, ClientId self) = 0;
  // Puts these roles in the place of those with their names; null deletes one.
  virtual void ChangeRoles(const acl::Roles& changed, ClientId self) = 0;
  virtual absl::Status LoadFile(ClientId self) = 0;

  virtual absl::Status SaveFile() = 0;  // parks

  // A client was refused something, or could not log in as `user`. Under the token that the command ran under, or at home. Never
  // parks.
  struct Denied {
    acl::Denial reason;
    acl::DenialContext context;
    std::string_view object;
    std::string_view user;
  };
  virtual void NoteDenial(const Session& session, const CommandSpec& spec,
                          const Denied& denied) = 0;
  virtual std::vector<acl::DenialEntry> Denials(size_t count) = 0;  // newest first; parks
  virtual void ClearDenials() = 0;                                  // parks
};

}  // namespace norn
