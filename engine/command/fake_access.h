#pragma once
// The users of one executor without a node around it, for tests of handlers. Changes reach `session`, where the test has one.

#include <utility>
#include <vector>

#include "engine/command/access.h"
#include "engine/command/access_control.h"

namespace norn {

class FakeAccess final : public AccessControl {
 public:
  FakeAccess() {
    const acl::Rulebook book{AclCatalog()};
    table[std::string(acl::kDefaultUser)] =
        std::make_shared<const acl::User>(acl::OpenDefaultUser(book, ""));
  }

  const acl::Users& users() override { return table; }
  const acl::Roles& roles() override { return role_table; }
  absl::Status SetUser(std::string_view name, std::span<const std::string> rules,
                       ClientId) override {
    const absl::Status status =
        acl::ChangeUser(&table, name, rules, {AclCatalog(), false, &role_table});
    if (session != nullptr && session->user != nullptr) {
      session->LogIn(acl::Find(table, session->user->name()));
    }
    return status;
  }
  size_t DeleteUsers(std::span<const std::string> names, ClientId) override {
    size_t deleted = 0;
    for (const std::string& name : names) deleted += table.erase(name);
    return deleted;
  }
  void ChangeRoles(const acl::Roles& changed, ClientId) override {
    for (const auto& [name, role] : changed) {
      role_table.erase(name);
      if (role != nullptr) role_table[name] = role;
    }
    for (auto& [name, user] : table) {
      acl::User bound = *user;
      bound.Bind(role_table);
      user = std::make_shared<const acl::User>(std::move(bound));
    }
  }
  absl::Status LoadFile(ClientId) override { return file_status; }
  absl::Status SaveFile() override { return file_status; }
  void NoteDenial(const Session&, const CommandSpec&, const Denied& denied) override {
    acl::DenialEntry entry;
    entry.reason = denied.reason;
    entry.context = denied.context;
    entry.object = denied.object;
    entry.user = denied.user;
    log.Add(std::move(entry), 128);
  }
  std::vector<acl::DenialEntry> Denials(size_t count) override { return log.Newest(count); }
  void ClearDenials() override { log.Clear(); }

  acl::Users table;
  acl::Roles role_table;
  Session* session = nullptr;
  acl::DenialLog log;
  absl::Status file_status;
};

}  // namespace norn
