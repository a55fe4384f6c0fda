#pragma once
// The users of a node. All executors hold the same immutable table; a change makes a new one and hands it to each of them, together
// with the new rights of its clients, while the one who changes holds every token (A1 in engine/command/access_control.h).
// A change of a few users copies no table: it is made to the table that was in use before the last change, and later to the other one.
//
// Every user that is handed out is bound to the present roles. A role that has gone while a user names it (ACL LOAD, or a deletion at
// an endpoint that this node has missed) stays as one that grants nothing, so that ACL SAVE and CONFIG REWRITE write files that load.

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/command/access_control.h"
#include "engine/command/node_control.h"
#include "engine/fiber/wait_queue.h"

namespace norn {

class Node;

class NodeAccess final : public AccessControl {
 public:
  // Gives every executor the configured users. Requires: ConfiguredUsers takes the configuration.
  explicit NodeAccess(Node& node);

  // Reads the aclfile, if there is one; an error says why the server must not start. Before the first client; parks.
  absl::Status Start();

  // requirepass was set. Requires: the caller's side holds every token. Parks.
  void OnRequirePass();

  // ---- users that all nodes of a cluster share; require every token ----
  // What a change does to a client that could no longer log in as it has.
  enum class Logins : uint8_t {
    kKeep,
    kRecheck,  // it is closed: the change may be older than its login
  };
  // Puts these users in the place of the node's own, also after ACL LOAD. Null deletes a user, but never the default one. Parks.
  void AdoptShared(const acl::Users& changed, ClientId self, Logins logins);
  // Whether the shared user has the passwords of this node's configuration, from the next AdoptShared on.
  void UseConfiguredPasswords(const std::string& name, bool uses);
  void AdoptSharedRoles(const acl::Roles& changed, ClientId self);
  // ACL LOAD decides about this user or role again.
  void Unshare(const std::string& name) { shared_.erase(name); }
  void UnshareRole(const std::string& name) { shared_roles_.erase(name); }
  // Deletes the shared users and roles that this node's own files do not define, and unshares all. Parks.
  void ForgetShared();

  // Executor 0's.
  // The users as the files and requirepass define them.
  const acl::Users& configured() const { return *configured_at_zero_; }
  // The roles of this node's files. Requires a token.
  const acl::Roles& configured_roles() const { return configured_roles_; }
  const acl::DenialLog& log() const { return log_; }

  // ---- AccessControl ----
  const acl::Users& users() override;
  const acl::Roles& roles() override;
  void ChangeRoles(const acl::Roles& changed, ClientId self) override;
  absl::Status SetUser(std::string_view name, std::span<const std::string> rules,
                       ClientId self) override;
  size_t DeleteUsers(std::span<const std::string> names, ClientId self) override;
  absl::Status LoadFile(ClientId self) override;
  absl::Status SaveFile() override;
  void NoteDenial(const Session& session, const CommandSpec& spec, const Denied& denied) override;
  std::vector<acl::DenialEntry> Denials(size_t count) override;
  void ClearDenials() override;

 private:
  std::string FilePath();
  struct FileContents {
    acl::Users users;
    acl::Roles roles;
  };
  absl::StatusOr<FileContents> ReadFile();
  // Changes roles_ alone; Publish must follow.
  void OverlayRoles(const acl::Roles& changed);
  acl::Users WithConfiguredPasswords(acl::Users shared);
  void BindToRoles(acl::Users* users);
  // At the client's home.
  bool MayKeepListening(const acl::Users& users, const Session& session);
  // Hands `users` to every executor and its clients.
  void Publish(acl::Users users, ClientId self, Logins logins = Logins::kKeep);
  // The same for the present users with these changes. Null deletes a user, but never the default one.
  void PublishChanges(acl::Users changed, ClientId self, Logins logins = Logins::kKeep);
  // Hands over current_. `affects_clients`: false where no client can have logged in as a user that has changed.
  void HandOver(ClientId self, Logins logins, bool affects_clients);
  // Returns what clients that were cut off listened to.
  PubSub::NameList Adopt(uint32_t executor, const acl::Users& before, ClientId self, Logins logins);
  // At the client's home.
  void Keep(const Session& session, const CommandSpec& spec, acl::DenialEntry entry);

  Node& node_;

  // ---- under every token ----
  std::shared_ptr<acl::Users> current_;  // which the executors have
  std::shared_ptr<acl::Users> spare_;    // an equal table that nobody has, or null
  size_t users_with_rates_ = 0;
  std::shared_ptr<const acl::Users> configured_;  // as the files were read last
  acl::Users shared_;                             // null: deleted
  std::shared_ptr<acl::Roles> roles_;             // likewise for roles
  // The roles before their last change, and that change. The next change reuses them instead of copying all roles.
  std::shared_ptr<acl::Roles> spare_roles_;
  acl::Roles last_changed_roles_;
  acl::Roles configured_roles_;
  acl::Roles shared_roles_;
  std::set<std::string> with_configured_passwords_;  // of shared_

  // ---- executor 0's own ----
  std::shared_ptr<const acl::Users> configured_at_zero_;
  acl::DenialLog log_;
  bool saving_ = false;
  WaitQueue save_turn_;
};

}  // namespace norn
