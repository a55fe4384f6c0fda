#include "net/services/shared_config/draft.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/command/errors.h"
#include "engine/exec/partition/script_home.h"
#include "engine/shared_config/file_values.h"
#include "engine/shared_config/user_record.h"

namespace norn::net {
namespace {

Draft EmptyDraft(shared_config::Kind kind) {
  Draft draft;
  draft.change.kind = kind;
  draft.reply = "+OK\r\n";
  return draft;
}

Draft FailedDraft(std::string_view error) { return {.reply = ErrorReplyOf(error)}; }
Draft FailedDraft(const absl::Status& status) {
  return FailedDraft(fmt::format("ERR {}", MessageOf(status)));
}

// ---- users, roles and options ----

// Returns this node's roles with the cluster's changes, which it may not have applied yet.
acl::Roles RolesOfCluster(const ExecutorState& here, const shared_config::State& state) {
  acl::Roles roles = *here.roles;
  for (const auto& [key, record] : state.table(shared_config::Kind::kOption).records) {
    const std::optional<std::string_view> name = shared_config::RoleOfRecordName(key);
    if (!name) continue;
    roles.erase(std::string(*name));
    if (!record.value) continue;
    const auto role = shared_config::RoleOfRules(*name, *record.value, RulebookOf(here.options()));
    if (role.ok()) roles.emplace(*name, *role);
  }
  return roles;
}

struct UserToChange {
  acl::UserRef user;                       // null: there is none
  bool uses_configured_passwords = false;  // after the change
  bool needs_stamp = true;
};

// Returns the user as the cluster has it, or else as this node has it. Rules that leave the passwords alone do not change where
// those come from.
absl::StatusOr<UserToChange> FindUserToChange(std::string_view name, bool changes_passwords,
                                              Node& node, const shared_config::State& state) {
  const ExecutorState& here = node.state(0);
  const acl::UserRef configured = acl::Find(node.access().configured(), name);
  const shared_config::Record* const record = state.Find(shared_config::Kind::kUser, name);
  if (record == nullptr || (!record->value && name == acl::kDefaultUser)) {
    const acl::UserRef user = acl::Find(*here.users, name);
    const bool is_as_configured = user != nullptr && configured != nullptr &&
                                  user->passwords() == configured->passwords() &&
                                  user->needs_no_password() == configured->needs_no_password();
    return UserToChange{.user = user,
                        .uses_configured_passwords = is_as_configured && !changes_passwords};
  }
  if (!record->value) return UserToChange{};
  const acl::Rulebook book = RulebookOf(here.options());
  const absl::StatusOr<acl::UserRef> stored =
      shared_config::UserOfRules(name, *record->value, book);
  if (!stored.ok()) return stored.status();
  const bool marked = shared_config::UsesConfiguredPasswords(*record->value);
  // Older releases use the stored passwords of a marked user, so those are refreshed.
  if (!changes_passwords && (!marked || configured == nullptr))
    return UserToChange{.user = *stored, .uses_configured_passwords = marked, .needs_stamp = false};
  return UserToChange{.user = std::make_shared<const acl::User>(
                          marked ? acl::WithPasswordsOf(**stored, configured, book)
                                 : shared_config::WithoutPasswordStamp(**stored, book)),
                      .uses_configured_passwords = !changes_passwords};
}

Draft DraftRules(std::string_view name, std::span<const std::string> rules, Node& node,
                 const shared_config::State& state) {
  if (!acl::IsUserName(name)) {
    return FailedDraft("ERR Usernames can't contain spaces or null characters");
  }
  const ExecutorState& here = node.state(0);
  const auto before =
      FindUserToChange(name, std::ranges::any_of(rules, acl::ChangesPasswords), node, state);
  if (!before.ok()) return FailedDraft(before.status());
  acl::Users users;
  if (before->user != nullptr) users.emplace(name, before->user);
  const acl::Rulebook book = RulebookOf(here.options());
  const acl::Roles roles = RolesOfCluster(here, state);
  const absl::Status changed =
      acl::ChangeUser(&users, name, rules, RulebookOf(here.options(), &roles));
  if (!changed.ok()) return FailedDraft(changed);
  const acl::User& user = *acl::Find(users, name);
  absl::StatusOr<std::string> after = shared_config::RulesOfUser(
      before->needs_stamp ? shared_config::WithPasswordStamp(user, here.options(), book) : user,
      book);
  if (!after.ok()) return FailedDraft(after.status());
  if (before->uses_configured_passwords) after->insert(0, shared_config::kConfiguredPasswordsMark);
  Draft draft = EmptyDraft(shared_config::Kind::kUser);
  draft.change.values[std::string(name)] = *after;
  return draft;
}

// A name that this node does not know gets a tombstone too: another node's files may define it.
Draft DraftDelUser(std::span<const std::string_view> names, const ExecutorState& here) {
  Draft draft = EmptyDraft(shared_config::Kind::kUser);
  size_t deleted = 0;
  for (const std::string_view name : names) {
    if (name == acl::kDefaultUser) return FailedDraft("ERR The 'default' user cannot be removed");
    const bool is_new = draft.change.values.emplace(name, std::nullopt).second;
    if (is_new && here.users->contains(name)) ++deleted;
  }
  draft.reply = fmt::format(":{}\r\n", deleted);
  return draft;
}

Draft DraftSetRole(std::span<const std::string_view> args, const ExecutorState& here,
                   const shared_config::State& state) {
  const acl::Rulebook book = RulebookOf(here.options());
  acl::Roles roles = RolesOfCluster(here, state);
  const std::vector<std::string> rules(args.begin() + 1, args.end());
  const absl::Status changed = acl::ChangeRole(&roles, args[0], rules, book);
  if (!changed.ok()) return FailedDraft(changed);
  const auto after = shared_config::RulesOfRole(*roles.find(args[0])->second, book);
  if (!after.ok()) return FailedDraft(after.status());
  Draft draft = EmptyDraft(shared_config::Kind::kOption);
  draft.change.values[shared_config::RecordNameOfRole(args[0])] = *after;
  return draft;
}

// The other nodes check their own users.
Draft DraftDelRole(std::span<const std::string_view> names, const ExecutorState& here,
                   const shared_config::State& state) {
  Draft draft = EmptyDraft(shared_config::Kind::kOption);
  acl::Roles roles = RolesOfCluster(here, state);
  size_t deleted = 0;
  for (const std::string_view name : names) {
    const absl::Status unused = acl::CheckRoleUnused(*here.users, name);
    if (!unused.ok()) return FailedDraft(unused);
    draft.change.values[shared_config::RecordNameOfRole(name)] = std::nullopt;
    deleted += roles.erase(std::string(name));
  }
  draft.reply = fmt::format(":{}\r\n", deleted);
  return draft;
}

// requirepass becomes a change of the default user, so that only its hash is stored.
Draft DraftConfigSet(std::span<const std::string_view> pairs, Node& node,
                     const shared_config::State& state) {
  if (pairs.size() % 2 != 0) return FailedDraft(kSyntaxError);
  const absl::StatusOr<config::Change> change = config::Set(node.state(0).config, pairs, {});
  if (!change.ok()) return FailedDraft(change.status());
  Draft draft = EmptyDraft(shared_config::Kind::kOption);
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const config::Row& row = *config::FindOption(pairs[i]);
    const auto refuse = [&](std::string_view why) {
      return FailedDraft("ERR " + config::SetFailed(row.name, why));
    };
    const std::string value(pairs[i + 1]);
    if (row.name == "requirepass-previous") {
      return refuse("at an endpoint, add a second password by ACL SETUSER default >PASSWORD");
    }
    if (row.effect == config::Effect::kRequirePass) {
      if (pairs.size() > 2) return refuse("an endpoint sets it only by itself");
      const std::vector<std::string> rules = {"resetpass", value.empty() ? "nopass" : ">" + value};
      return DraftRules(acl::kDefaultUser, rules, node, state);
    }
    if (!row.Has(config::kShared)) {
      return refuse("each node has its own value: set it on the node's normal port");
    }
    // A value with several space-separated parts may change only some of them. Any other value is kept as given: a
    // percentage differs by node.
    draft.change.values[std::string(row.name)] =
        row.Has(config::kMulti) ? config::Format(row, change->after.options) : value;
  }
  return draft;
}

// ---- scripts and libraries ----

// Replaces the node's scripts while a handler runs, and records what the handler changes.
class DraftScripts final : public ScriptControl {
 public:
  DraftScripts(ScriptHome& home, const shared_config::State& state, LibrarySet libraries)
      : home_(home), state_(state), libraries_(std::move(libraries)) {}

  shared_config::Change TakeChange() { return std::move(change_); }

  absl::StatusOr<ScriptPtr> LoadScript(std::string_view body) override {
    absl::StatusOr<ScriptPtr> script = ParseScript(body);
    if (!script.ok()) return script;
    if (absl::Status status = home_.interpreter().Compile(*script); !status.ok()) return status;
    const std::string sha(View((*script)->sha));
    change_.kind = shared_config::Kind::kScript;
    if (state_.Find(change_.kind, sha) == nullptr) change_.values[sha] = body;
    return script;
  }
  void FlushScripts() override { change_ = {.kind = shared_config::Kind::kScript, .clears = true}; }

  const LibrarySet& libraries() const override { return libraries_; }
  absl::StatusOr<LibraryPtr> LoadLibrary(LibrarySet* libraries, std::string_view code,
                                         bool replace) override {
    return home_.LoadLibrary(libraries, code, replace);
  }
  void PublishLibraries(const LibrarySet& after) override {
    change_.kind = shared_config::Kind::kLibrary;
    for (const auto& [name, library] : libraries_.libraries()) {
      if (after.Find(name) == nullptr) change_.values[name] = std::nullopt;
    }
    for (const auto& [name, library] : after.libraries()) {
      if (libraries_.Find(name) != library) change_.values[name] = library->code;
    }
  }

  // No shared command calls these.
  ScriptPtr FindScript(std::string_view) const override { return nullptr; }
  std::optional<RunningScript> FindRunning() override { return std::nullopt; }
  ScriptKill KillRunning(bool) override { return ScriptKill::kNotBusy; }
  void SetCallsAll(bool) override {}

 private:
  ScriptHome& home_;
  const shared_config::State& state_;
  const LibrarySet libraries_;
  shared_config::Change change_;
};

// Returns the libraries of the cluster by name alone. Each primary checks the names of their functions.
LibrarySet NamedLibraries(const shared_config::State& state, std::set<std::string> names) {
  for (const auto& [name, record] : state.table(shared_config::Kind::kLibrary).records) {
    if (record.value) names.insert(name);
  }
  LibrarySet libraries;
  for (const std::string& name : names) {
    CHECK(libraries.Add(std::make_shared<const Library>(Library{name, {}, {}}), false).ok());
  }
  return libraries;
}

Draft DraftByHandler(const SharedCommand& command, Node& node, DraftScripts& scripts) {
  ExecutorState& here = node.state(0);
  ByteBuffer bytes;
  ReplyWriter reply(bytes, Resp::k2);
  Session session;
  Effect effect;
  RequestBudget memory;
  CommandContext context{.words = command.args,
                         .spec = &command.spec,
                         .reply = reply,
                         .session = session,
                         .keys = here.view(),
                         .moment = {},
                         .now = {},
                         .instant = {},
                         .options = here.options(),
                         .node = node,
                         .scripts = &scripts,
                         .effect = effect,
                         .memory = memory};
  command.spec.handler(context);
  return {scripts.TakeChange(), std::string(bytes.view())};
}

Draft DraftWithoutLimits(const SharedCommand& command, Node& node,
                         const shared_config::State& state,
                         const std::set<std::string>& libraries) {
  const ExecutorState& here = node.state(0);
  const std::span<const std::string_view> rest = command.args.subspan(2);
  const std::string_view name = command.spec.full_name;
  if (name == "acl|setuser") {
    return DraftRules(rest[0], std::vector<std::string>(rest.begin() + 1, rest.end()), node, state);
  }
  if (name == "acl|deluser") return DraftDelUser(rest, here);
  if (name == "acl|setrole") return DraftSetRole(rest, here, state);
  if (name == "acl|delrole") return DraftDelRole(rest, here, state);
  if (name == "acl|load") {
    return FailedDraft("ERR Each node has its own ACL file: send ACL LOAD to its normal port");
  }
  if (name == "config|set") return DraftConfigSet(rest, node, state);
  CHECK(command.is_about("script") || command.is_about("function"));
  DraftScripts scripts(*here.scripts, state, NamedLibraries(state, libraries));
  return DraftByHandler(command, node, scripts);
}

}  // namespace

std::string ErrorReplyOf(std::string_view text) {
  ByteBuffer bytes;
  ReplyWriter(bytes, Resp::k2).Error(text);
  return std::string(bytes.view());
}

Draft DraftOf(const SharedCommand& command, Node& node, const shared_config::State& state,
              const std::set<std::string>& libraries) {
  Draft draft = DraftWithoutLimits(command, node, state, libraries);
  if (draft.failed()) return draft;
  const absl::Status fits = state.CheckLimits(draft.change);
  return fits.ok() ? draft : FailedDraft(fits);
}

}  // namespace norn::net
