#include "net/services/shared_config/config_applier.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/script_home.h"
#include "engine/persist/function_payload.h"
#include "engine/shared_config/user_record.h"
#include "net/peer/login.h"
#include "net/replication/sync_replication.h"

namespace norn::net {
namespace {

absl::Status CheckSharedOption(std::string_view name) {
  const config::Row* const row = config::FindOption(name);
  if (row != nullptr && row->Has(config::kShared)) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("'{}' is not a shared option here", name));
}

// Tells whether another node could log in as this user with this node's credentials.
bool AdmitsNodes(const acl::User& user, const Credentials& credentials) {
  if (!user.on() || !user.allows_all()) return false;
  return credentials.password.empty() ? user.needs_no_password()
                                      : user.Accepts(credentials.password);
}

std::string_view UserOfNodes(const Credentials& credentials) {
  const bool is_default = credentials.user.empty() || credentials.password.empty();
  return is_default ? acl::kDefaultUser : std::string_view(credentials.user);
}

absl::Status LockOutError() {
  return absl::InvalidArgumentError(
      "nodes log in to each other as this user, and the change would lock them out: first set "
      "cluster-secret on every node, or a primaryuser and primaryauth that are valid both before "
      "and after the change");
}

}  // namespace

// ---- checks ----

absl::Status ConfigApplier::Check(const shared_config::State& delta, bool secret) {
  // A delta that forgets tombstones repeats older records.
  shared_config::State news = delta;
  const uint64_t version = delta.LastVersion();
  for (const shared_config::Kind kind : shared_config::kKinds) {
    std::erase_if(news.table(kind).records,
                  [&](const auto& entry) { return entry.second.version != version; });
  }
  for (const auto& [name, record] : news.table(shared_config::Kind::kUser).records) {
    if (absl::Status status = CheckUser(name, record, secret); !status.ok()) return status;
  }
  for (const auto& [name, record] : news.table(shared_config::Kind::kOption).records) {
    const std::optional<std::string_view> role = shared_config::RoleOfRecordName(name);
    if (!role) continue;
    if (absl::Status status = CheckRole(*role, record, secret); !status.ok()) return status;
  }
  const absl::Status options = CheckOptions(news.table(shared_config::Kind::kOption));
  return options.ok() ? CheckLibraries(news.table(shared_config::Kind::kLibrary)) : options;
}

absl::Status ConfigApplier::CheckUser(const std::string& name, const shared_config::Record& record,
                                      bool secret) {
  absl::StatusOr<acl::UserRef> user = acl::UserRef();
  if (record.value)
    user = shared_config::UserOfRules(name, *record.value, RulebookOf(here().options()));
  if (!user.ok()) return user.status();
  const Credentials credentials = NodeCredentials(here().options());
  std::optional<acl::User> bound;
  if (*user != nullptr) {
    for (const std::string& role : (*user)->role_names()) {
      const shared_config::Record* const shared =
          state_.Find(shared_config::Kind::kOption, shared_config::RecordNameOfRole(role));
      if (here().roles->contains(role) || (shared != nullptr && shared->value)) continue;
      return absl::InvalidArgumentError(
          fmt::format("the role '{}' does not exist here: set it at an endpoint", role));
    }
    const acl::Rulebook book = RulebookOf(here().options());
    bound = shared_config::UsesConfiguredPasswords(*record.value)
                ? acl::WithPasswordsOf(**user, acl::Find(node_.access().configured(), name), book)
                : shared_config::WithoutPasswordStamp(**user, book);
    bound->Bind(*here().roles);
  }
  if (secret || name != UserOfNodes(credentials)) return absl::OkStatus();
  return bound && AdmitsNodes(*bound, credentials) ? absl::OkStatus() : LockOutError();
}

absl::Status ConfigApplier::CheckRole(std::string_view name, const shared_config::Record& record,
                                      bool secret) {
  if (!record.value) return acl::CheckRoleUnused(*here().users, name);
  const auto role = shared_config::RoleOfRules(name, *record.value, RulebookOf(here().options()));
  if (!role.ok()) return role.status();
  const Credentials credentials = NodeCredentials(here().options());
  const acl::UserRef user = acl::Find(*here().users, UserOfNodes(credentials));
  if (secret || user == nullptr || !AdmitsNodes(*user, credentials)) return absl::OkStatus();
  acl::Roles roles = *here().roles;
  roles[std::string(name)] = *role;
  acl::User after = *user;
  after.Bind(roles);
  return AdmitsNodes(after, credentials) ? absl::OkStatus() : LockOutError();
}

absl::Status ConfigApplier::CheckOptions(const shared_config::Table& options) {
  std::vector<std::string_view> pairs;
  for (const auto& [name, record] : options.records) {
    if (shared_config::RoleOfRecordName(name)) continue;
    if (absl::Status shared = CheckSharedOption(name); !shared.ok()) return shared;
    if (record.value) pairs.insert(pairs.end(), {name, *record.value});
  }
  if (pairs.empty()) return absl::OkStatus();
  const absl::StatusOr<config::Change> change = config::Set(here().config, pairs, {});
  return change.ok() ? CheckSyncOptions(change->after.options) : change.status();
}

absl::Status ConfigApplier::CheckLibraries(const shared_config::Table& libraries) {
  if (here().condition.replica || libraries.records.empty()) return absl::OkStatus();
  LibrarySet after = here().scripts->libraries();
  for (const auto& [name, record] : libraries.records) after.Remove(name);
  for (const auto& [name, record] : libraries.records) {
    if (!record.value) continue;
    const auto library = here().scripts->LoadLibrary(&after, *record.value, /*replace=*/false);
    if (!library.ok()) return library.status();
  }
  return absl::OkStatus();
}

// ---- what is applied ----

ConfigApplier::Due ConfigApplier::DueOf(shared_config::Kind kind) const {
  const std::map<std::string, Stamp>& applied = applied_.at(static_cast<size_t>(kind));
  Due due;
  for (const auto& [name, shared] : state_.table(kind).records) {
    const shared_config::Record* const own = overrides_.Find(kind, name);
    const shared_config::Record& record = own != nullptr ? *own : shared;
    const auto stamp = applied.find(name);
    if (stamp == applied.end() || stamp->second.first != record.version ||
        stamp->second.second != record.origin) {
      due[name] = record;
    }
  }
  for (const auto& [name, stamp] : applied) {
    if (state_.Find(kind, name) == nullptr) due[name] = {};
  }
  return due;
}

ConfigApplier::Due ConfigApplier::TakeDue(shared_config::Kind kind) {
  Due due = DueOf(kind);
  std::erase_if(due, [&](const auto& entry) {
    const auto& [name, record] = entry;
    const auto found = in_force_.find({kind, name});
    if (found == in_force_.end()) return false;
    const bool is_in_force = found->second == record.value;
    if (!is_in_force || overrides_.Find(kind, name) == nullptr) in_force_.erase(found);
    if (!is_in_force) return false;
    NoteApplied(kind, name, record, absl::OkStatus());
    // ACL LOAD must not bring back the former record, and finds this one in the file.
    if (kind == shared_config::Kind::kUser) node_.access().Unshare(name);
    if (const auto role = shared_config::RoleOfRecordName(name))
      node_.access().UnshareRole(std::string(*role));
    return true;
  });
  return due;
}

void ConfigApplier::NoteInForce(const shared_config::RecordKey& key) {
  const shared_config::Record* const record = overrides_.Find(key.kind, key.name);
  if (record != nullptr) in_force_[key] = record->value;
}

bool ConfigApplier::IsApplied(const shared_config::RecordKey& key) const {
  const shared_config::Record* record = overrides_.Find(key.kind, key.name);
  if (record == nullptr) record = state_.Find(key.kind, key.name);
  const std::map<std::string, Stamp>& applied = applied_.at(static_cast<size_t>(key.kind));
  const auto stamp = applied.find(key.name);
  if (is_applying_ || record == nullptr || stamp == applied.end() ||
      problems_.contains({key.kind, key.name})) {
    return false;
  }
  const auto kept = in_force_.find(key);
  return stamp->second == Stamp(record->version, record->origin) ||
         (kept != in_force_.end() && kept->second == record->value);
}

void ConfigApplier::NoteApplied(shared_config::Kind kind, const std::string& name,
                                const shared_config::Record& record, const absl::Status& outcome) {
  std::map<std::string, Stamp>& applied = applied_.at(static_cast<size_t>(kind));
  if (state_.Find(kind, name) == nullptr) {
    applied.erase(name);
  } else {
    applied[name] = {record.version, record.origin};
  }
  NoteOutcome(kind, name, outcome);
}

void ConfigApplier::NoteOutcome(shared_config::Kind kind, const std::string& name,
                                const absl::Status& outcome) {
  if (outcome.ok()) {
    problems_.erase({kind, name});
    return;
  }
  const std::string why(MessageOf(outcome));
  if (std::exchange(problems_[{kind, name}], why) == why) return;
  here().log.Warning("Of the cluster's shared {}, '{}' is not in force here: {}",
                     shared_config::NameOf(kind), name, why);
}

std::string ConfigApplier::ProblemOf(uint64_t version) const {
  for (const auto& [key, why] : problems_) {
    const shared_config::Record* const record = state_.Find(key.first, key.second);
    if (record != nullptr && record->version == version) return why;
  }
  return {};
}

// ---- users, options and scripts ----

void ConfigApplier::ApplySettings(ClientId self) {
  if (!DueOf(shared_config::Kind::kUser).empty() || !DueOf(shared_config::Kind::kOption).empty()) {
    LockSet tokens(node_.env().executor(), here().partitions);
    tokens.Collect(EveryPartition(here().shard_count));
    ApplyUnderTokens(self);
  }
  ApplyScripts();
}

void ConfigApplier::ApplyUnderTokens(ClientId self) {
  is_applying_ = true;
  Due options = TakeDue(shared_config::Kind::kOption);
  ApplyRoles(&options, self);
  ApplyUsers(TakeDue(shared_config::Kind::kUser), self);
  ApplyOptions(options);
  is_applying_ = false;
}

void ConfigApplier::ApplyRoles(Due* options, ClientId self) {
  acl::Roles changed;
  std::vector<std::string> unshared;
  std::erase_if(*options, [&](const auto& entry) {
    const auto& [key, record] = entry;
    const std::optional<std::string_view> name = shared_config::RoleOfRecordName(key);
    if (!name) return false;
    absl::StatusOr<acl::RoleRef> role = acl::RoleRef();
    if (record.value) {
      role = shared_config::RoleOfRules(*name, *record.value, RulebookOf(here().options()));
    }
    changed.emplace(*name, role.value_or(nullptr));  // F3
    if (record.version == 0) unshared.emplace_back(*name);
    NoteApplied(shared_config::Kind::kOption, key, record, role.status());
    return true;
  });
  if (changed.empty()) return;
  node_.access().AdoptSharedRoles(changed, self);
  for (const std::string& name : unshared) node_.access().UnshareRole(name);
}

void ConfigApplier::ApplyUsers(const Due& due, ClientId self) {
  const bool missed = std::exchange(missed_user_, false);
  if (due.empty()) return;
  const acl::Rulebook book = RulebookOf(here().options());
  acl::Users changed;
  for (const auto& [name, record] : due) {
    absl::StatusOr<acl::UserRef> user = acl::UserRef();
    if (record.value) user = shared_config::UserOfRules(name, *record.value, book);
    if (user.ok() && *user != nullptr) {
      user = std::make_shared<const acl::User>(shared_config::WithoutPasswordStamp(**user, book));
    }
    changed[name] = user.ok() ? *user : std::make_shared<const acl::User>(name, book);  // F3
    const bool configured = record.value && shared_config::UsesConfiguredPasswords(*record.value);
    node_.access().UseConfiguredPasswords(name, configured);
    const bool first = !applied_.at(static_cast<size_t>(shared_config::Kind::kUser)).contains(name);
    if (first && record.value && acl::Find(*here().users, name) != nullptr &&
        overrides_.Find(shared_config::Kind::kUser, name) == nullptr) {
      here().log.Notice(
          "User '{}' has the {} that the cluster shares; they win over this node's files and flags "
          "until those change",
          name, configured ? "rules" : "passwords and rules");
    }
    NoteApplied(shared_config::Kind::kUser, name, record, user.status());
  }
  node_.access().AdoptShared(changed, self,
                             missed ? NodeAccess::Logins::kRecheck : NodeAccess::Logins::kKeep);
  for (const auto& [name, record] : due) {
    if (record.version == 0) node_.access().Unshare(name);
  }
}

// Together first, since one value may be valid only with another.
void ConfigApplier::ApplyOptions(const Due& due) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const auto& [name, record] : due) {
    const absl::Status shared = CheckSharedOption(name);
    NoteApplied(shared_config::Kind::kOption, name, record,
                record.value ? shared : absl::OkStatus());
    if (shared.ok() && record.value) pairs.emplace_back(name, *record.value);
  }
  if (pairs.empty()) return;
  const config::Options before = here().options();
  if (!node_.SetConfig(pairs, /*by_local_client=*/false).ok()) {
    for (const auto& pair : pairs) {
      NoteOutcome(shared_config::Kind::kOption, pair.first, node_.SetConfig({pair}, false));
    }
  }
  for (const auto& [name, value] : pairs) {
    const config::Row& row = *config::FindOption(name);
    const std::string now = config::Format(row, here().options());
    if (now == config::Format(row, before)) continue;
    here().log.Notice("Option {} is now '{}', as set at an endpoint of the cluster", name, now);
  }
}

void ConfigApplier::ApplyScripts() {
  const uint64_t floor = state_.table(shared_config::Kind::kScript).floor;
  if (std::exchange(scripts_floor_, floor) < floor) {
    applied_.at(static_cast<size_t>(shared_config::Kind::kScript)).clear();
    std::erase_if(problems_,
                  [](const auto& one) { return one.first.first == shared_config::Kind::kScript; });
    here().scripts->FlushScripts();
  }
  for (const auto& [name, record] : DueOf(shared_config::Kind::kScript)) {
    absl::Status outcome;
    if (record.value) outcome = here().scripts->LoadScript(*record.value).status();
    NoteApplied(shared_config::Kind::kScript, name, record, outcome);
  }
}

void ConfigApplier::Forget() {
  applied_ = {};
  in_force_.clear();
  scripts_floor_ = 0;
  problems_.clear();
}

void ConfigApplier::DropSharedUsers() {
  LockSet tokens(node_.env().executor(), here().partitions);
  tokens.Collect(EveryPartition(here().shard_count));
  node_.access().ForgetShared();
}

// ---- libraries ----

void ConfigApplier::NoteRole() {
  if (!HasGainedSlots() && !here().condition.replica) return;
  // If a record is removed meanwhile, its library must still be deleted.
  for (auto& [name, stamp] : applied_.at(static_cast<size_t>(shared_config::Kind::kLibrary)))
    stamp = {};
  std::erase_if(problems_,
                [](const auto& one) { return one.first.first == shared_config::Kind::kLibrary; });
}

bool ConfigApplier::HasGainedSlots() {
  // OfOwnShard visits every slot.
  if (slots_ && stable_slots_ == here().stable_slots) return false;
  stable_slots_ = here().stable_slots;
  const SlotSet slots = links_.OfOwnShard();
  SlotSet gained = slots;
  gained -= std::exchange(slots_, slots).value_or(slots);
  return !gained.empty();
}

bool ConfigApplier::OwesLibraries() const {
  return !here().condition.replica && !DueOf(shared_config::Kind::kLibrary).empty();
}

bool ConfigApplier::HasLibrary(const std::string& name, const shared_config::Record& record) const {
  const LibraryPtr library = here().scripts->libraries().Find(name);
  return library == nullptr ? !record.value : record.value == library->code;
}

bool ConfigApplier::HasLibraries(uint64_t version) const {
  return std::ranges::all_of(
      state_.table(shared_config::Kind::kLibrary).records, [&](const auto& entry) {
        return entry.second.version != version || HasLibrary(entry.first, entry.second);
      });
}

void ConfigApplier::ApplyLibraries() {
  if (here().condition.replica) return;
  const Due due = DueOf(shared_config::Kind::kLibrary);
  if (here().options().endpoint_only || here().options().cluster_witness) {
    return PublishLibraries(due);
  }
  const auto apply = [&](const std::string& name, const shared_config::Record& record) {
    absl::Status outcome;
    if (!HasLibrary(name, record)) {
      outcome = record.value ? RunHere({"FUNCTION", "LOAD", "REPLACE", *record.value})
                             : RunHere({"FUNCTION", "DELETE", name});
    }
    if (here().condition.replica) return;  // since the command began: its primary applies it
    if (!outcome.ok())
      return NoteOutcome(shared_config::Kind::kLibrary, name, outcome);  // stays due
    NoteApplied(shared_config::Kind::kLibrary, name, record, outcome);
  };
  for (const auto& [name, record] : due) {
    if (!record.value) apply(name, record);
  }
  RestoreLibraries(due);
  for (const auto& [name, record] : due) {
    if (record.value) apply(name, record);
  }
}

// For a node that never has data. It has no replica, so min-replicas-to-write would refuse the commands for ever.
void ConfigApplier::PublishLibraries(const Due& due) {
  if (due.empty()) return;
  LockSet tokens(node_.env().executor(), here().partitions);
  tokens.Collect(EveryPartition(here().shard_count));
  LibrarySet libraries = here().scripts->libraries();
  for (const auto& [name, record] : due) libraries.Remove(name);
  for (const auto& [name, record] : due) {
    absl::Status outcome;
    if (record.value)
      outcome = here().scripts->LoadLibrary(&libraries, *record.value, false).status();
    NoteApplied(shared_config::Kind::kLibrary, name, record, outcome);
  }
  here().scripts->PublishLibraries(libraries);
}

// Libraries that have swapped functions can only be replaced together. If this fails, each is loaded alone.
void ConfigApplier::RestoreLibraries(const Due& due) {
  std::vector<std::string_view> codes;
  for (const auto& [name, record] : due) {
    if (record.value && !HasLibrary(name, record)) codes.push_back(*record.value);
  }
  if (codes.size() < 2) return;
  ByteBuffer payload;
  const int64_t now_ms = node_.env().clock().Wall().unix_ms();
  persist::AppendFunctionPayload(codes, persist::RdbEncodeOptionsOf(here().options(), now_ms),
                                 payload);
  RunHere({"FUNCTION", "RESTORE", std::string(payload.view()), "REPLACE"}).IgnoreError();
}

absl::Status ConfigApplier::RunHere(std::vector<std::string> args) {
  std::vector<PeerLinks::Call> calls;
  calls.push_back({.node = links_.ListMembers().self, .args = std::move(args)});
  return links_.Send(std::move(calls), Instant::Never()).front().status();
}

}  // namespace norn::net
