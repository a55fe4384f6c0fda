#include "net/spread/in_force.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/persist/function_payload.h"
#include "engine/shard/routing.h"
#include "engine/shard/script_home.h"
#include "engine/shard/token_set.h"
#include "engine/spread/default_password.h"
#include "engine/spread/user_record.h"
#include "net/peer/login.h"
#include "net/replication/sync_replication.h"

namespace norn::net {
namespace {

absl::Status CheckSharedOption(std::string_view name) {
  const config::Row* const row = config::FindOption(name);
  if (row != nullptr && row->Has(config::kShared)) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("'{}' is not a shared option here", name));
}

// Tells whether another node could log in as this user, if it has the credentials that this node has.
bool AdmitsNodes(const acl::User* user, const Credentials& credentials) {
  if (user == nullptr || !user->on() || !user->allows_all()) return false;
  return credentials.password.empty() ? user->needs_no_password()
                                      : user->Accepts(credentials.password);
}

}  // namespace

// ---- checks ----

absl::Status InForce::Check(const spread::State& delta, bool secret) {
  // A delta that forgets tombstones repeats older records.
  spread::State news = delta;
  const uint64_t version = delta.LastVersion();
  for (const spread::Kind kind : spread::kKinds) {
    std::erase_if(news.table(kind).records,
                  [&](const auto& entry) { return entry.second.version != version; });
  }
  for (const auto& [name, record] : news.table(spread::Kind::kUser).records) {
    if (absl::Status status = CheckUser(name, record, secret); !status.ok()) return status;
  }
  const absl::Status options = CheckOptions(news.table(spread::Kind::kOption));
  return options.ok() ? CheckLibraries(news.table(spread::Kind::kLibrary)) : options;
}

absl::Status InForce::CheckUser(const std::string& name, const spread::Record& record,
                                bool secret) {
  absl::StatusOr<acl::UserRef> user = acl::UserRef();
  if (record.value) user = spread::UserOfRules(name, *record.value, RulebookOf(here().options()));
  if (!user.ok()) return user.status();
  const Credentials credentials = NodeCredentials(here().options());
  const bool is_default = credentials.user.empty() || credentials.password.empty();
  if (secret || name != (is_default ? acl::kDefaultUser : credentials.user))
    return absl::OkStatus();
  if (AdmitsNodes(user->get(), credentials)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "nodes log in to each other as this user, and the change would lock them out: first set "
      "cluster-secret on every node, or a primaryuser and primaryauth that are valid both before "
      "and after the change");
}

absl::Status InForce::CheckOptions(const spread::Table& options) {
  std::vector<std::string_view> pairs;
  for (const auto& [name, record] : options.records) {
    if (absl::Status shared = CheckSharedOption(name); !shared.ok()) return shared;
    if (record.value) pairs.insert(pairs.end(), {name, *record.value});
  }
  if (pairs.empty()) return absl::OkStatus();
  const absl::StatusOr<config::Change> change = config::Set(here().config, pairs, {});
  return change.ok() ? CheckSyncOptions(change->after.options) : change.status();
}

absl::Status InForce::CheckLibraries(const spread::Table& libraries) {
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

InForce::Due InForce::DueOf(spread::Kind kind) const {
  const std::map<std::string, Stamp>& applied = applied_.at(static_cast<size_t>(kind));
  Due due;
  for (const auto& [name, record] : state_.table(kind).records) {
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

void InForce::NoteApplied(spread::Kind kind, const std::string& name, const spread::Record& record,
                          const absl::Status& outcome) {
  std::map<std::string, Stamp>& applied = applied_.at(static_cast<size_t>(kind));
  if (state_.Find(kind, name) == nullptr) {
    applied.erase(name);
  } else {
    applied[name] = {record.version, record.origin};
  }
  NoteOutcome(kind, name, outcome);
}

void InForce::NoteOutcome(spread::Kind kind, const std::string& name, const absl::Status& outcome) {
  if (outcome.ok()) {
    problems_.erase({kind, name});
    return;
  }
  const std::string why(MessageOf(outcome));
  if (std::exchange(problems_[{kind, name}], why) == why) return;
  here().log.Warning("Of the cluster's shared {}, '{}' is not in force here: {}",
                     spread::NameOf(kind), name, why);
}

std::string InForce::ProblemOf(uint64_t version) const {
  for (const auto& [key, why] : problems_) {
    const spread::Record* const record = state_.Find(key.first, key.second);
    if (record != nullptr && record->version == version) return why;
  }
  return {};
}

// ---- users, options and scripts ----

void InForce::ApplySettings(ClientId self) {
  if (!DueOf(spread::Kind::kUser).empty() || !DueOf(spread::Kind::kOption).empty()) {
    TokenSet tokens(node_.env().executor(), here().shards);
    tokens.Collect(EveryShard(here().shard_count));
    ApplyUsers(DueOf(spread::Kind::kUser), self);
    ApplyOptions(DueOf(spread::Kind::kOption));
  }
  ApplyScripts();
}

void InForce::ApplyUsers(const Due& due, ClientId self) {
  const bool missed = std::exchange(missed_user_, false);
  if (due.empty()) return;
  const acl::Rulebook book = RulebookOf(here().options());
  acl::Users changed;
  for (const auto& [name, record] : due) {
    absl::StatusOr<acl::UserRef> user = acl::UserRef();
    if (record.value) user = spread::UserOfRules(name, *record.value, book);
    if (user.ok() && *user != nullptr) {
      user = std::make_shared<const acl::User>(
          spread::WithValidPasswords(**user, here().options(), book));
    }
    changed[name] = user.ok() ? *user : std::make_shared<const acl::User>(name, book);  // F3
    const bool first = !applied_.at(static_cast<size_t>(spread::Kind::kUser)).contains(name);
    if (first && record.value && acl::Find(*here().users, name) != nullptr) {
      here().log.Notice(
          "User '{}' has the passwords and rules that were set at an endpoint of the cluster; "
          "they win over this node's files and flags{}",
          name,
          name == acl::kDefaultUser && here().options().requirepass_overrides_shared
              ? ", unless requirepass has changed since"
              : "");
    }
    NoteApplied(spread::Kind::kUser, name, record, user.status());
  }
  node_.access().AdoptShared(changed, self,
                             missed ? NodeAccess::Logins::kRecheck : NodeAccess::Logins::kKeep);
  for (const auto& [name, record] : due) {
    if (record.version == 0) node_.access().Unshare(name);
  }
}

// Together first, since one value may be valid only with another.
void InForce::ApplyOptions(const Due& due) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const auto& [name, record] : due) {
    const absl::Status shared = CheckSharedOption(name);
    NoteApplied(spread::Kind::kOption, name, record, record.value ? shared : absl::OkStatus());
    if (shared.ok() && record.value) pairs.emplace_back(name, *record.value);
  }
  if (pairs.empty()) return;
  const config::Options before = here().options();
  if (!node_.SetConfig(pairs, /*by_local_client=*/false).ok()) {
    for (const auto& pair : pairs) {
      NoteOutcome(spread::Kind::kOption, pair.first, node_.SetConfig({pair}, false));
    }
  }
  for (const auto& [name, value] : pairs) {
    const config::Row& row = *config::FindOption(name);
    const std::string now = config::Format(row, here().options());
    if (now == config::Format(row, before)) continue;
    here().log.Notice("Option {} is now '{}', as set at an endpoint of the cluster", name, now);
  }
}

void InForce::ApplyScripts() {
  const uint64_t floor = state_.table(spread::Kind::kScript).floor;
  if (std::exchange(scripts_floor_, floor) < floor) {
    applied_.at(static_cast<size_t>(spread::Kind::kScript)).clear();
    std::erase_if(problems_,
                  [](const auto& one) { return one.first.first == spread::Kind::kScript; });
    here().scripts->FlushScripts();
  }
  for (const auto& [name, record] : DueOf(spread::Kind::kScript)) {
    absl::Status outcome;
    if (record.value) outcome = here().scripts->LoadScript(*record.value).status();
    NoteApplied(spread::Kind::kScript, name, record, outcome);
  }
}

void InForce::Forget() {
  applied_ = {};
  scripts_floor_ = 0;
  problems_.clear();
}

void InForce::DropSharedUsers() {
  TokenSet tokens(node_.env().executor(), here().shards);
  tokens.Collect(EveryShard(here().shard_count));
  node_.access().ForgetShared();
}

// ---- libraries ----

void InForce::NoteRole() {
  if (!here().condition.replica) return;
  // A record that goes meanwhile must still take its library along.
  for (auto& [name, stamp] : applied_.at(static_cast<size_t>(spread::Kind::kLibrary))) stamp = {};
  std::erase_if(problems_,
                [](const auto& one) { return one.first.first == spread::Kind::kLibrary; });
}

bool InForce::OwesLibraries() const {
  return !here().condition.replica && !DueOf(spread::Kind::kLibrary).empty();
}

bool InForce::HasLibrary(const std::string& name, const spread::Record& record) const {
  const LibraryPtr library = here().scripts->libraries().Find(name);
  return library == nullptr ? !record.value : record.value == library->code;
}

bool InForce::HasLibraries(uint64_t version) const {
  return std::ranges::all_of(state_.table(spread::Kind::kLibrary).records, [&](const auto& entry) {
    return entry.second.version != version || HasLibrary(entry.first, entry.second);
  });
}

void InForce::ApplyLibraries() {
  if (here().condition.replica) return;
  const Due due = DueOf(spread::Kind::kLibrary);
  if (here().options().endpoint_only || here().options().cluster_witness) {
    return PublishLibraries(due);
  }
  const auto apply = [&](const std::string& name, const spread::Record& record) {
    absl::Status outcome;
    if (!HasLibrary(name, record)) {
      outcome = record.value ? RunHere({"FUNCTION", "LOAD", "REPLACE", *record.value})
                             : RunHere({"FUNCTION", "DELETE", name});
    }
    if (!outcome.ok()) return NoteOutcome(spread::Kind::kLibrary, name, outcome);  // stays due
    NoteApplied(spread::Kind::kLibrary, name, record, outcome);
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
void InForce::PublishLibraries(const Due& due) {
  if (due.empty()) return;
  TokenSet tokens(node_.env().executor(), here().shards);
  tokens.Collect(EveryShard(here().shard_count));
  LibrarySet libraries = here().scripts->libraries();
  for (const auto& [name, record] : due) libraries.Remove(name);
  for (const auto& [name, record] : due) {
    absl::Status outcome;
    if (record.value)
      outcome = here().scripts->LoadLibrary(&libraries, *record.value, false).status();
    NoteApplied(spread::Kind::kLibrary, name, record, outcome);
  }
  here().scripts->PublishLibraries(libraries);
}

// Libraries that have swapped functions can only be replaced together. If this fails, each is loaded alone.
void InForce::RestoreLibraries(const Due& due) {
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

absl::Status InForce::RunHere(std::vector<std::string> args) {
  std::vector<PeerLinks::Call> calls;
  calls.push_back({.node = links_.ListMembers().self, .args = std::move(args)});
  return links_.Send(std::move(calls), Instant::Never()).front().status();
}

}  // namespace norn::net
