#include "engine/node/access_control.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plain_text.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/command/shared_config_control.h"
#include "engine/config/path.h"
#include "engine/env/file_modes.h"
#include "engine/families/acl/configured_users.h"
#include "engine/families/connection/authentication.h"
#include "engine/families/connection/client_filter.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/visit.h"
#include "engine/node/node.h"
#include "engine/persist/file_source.h"

namespace norn {
namespace {

bool MayMonitor(const acl::User& user) {
  constexpr std::string_view kWords[] = {"monitor"};
  return user.allows_all() || CheckAccess(user, {*FindCommand(kWords[0]), kWords}).allowed();
}

void Overlay(const acl::Users& shared, acl::Users* users) {
  for (const auto& [name, user] : shared) {
    if (user != nullptr) {
      users->insert_or_assign(name, user);
    } else if (name != acl::kDefaultUser) {
      users->erase(name);
    }
  }
}

bool HasRate(const acl::UserRef& user) { return user != nullptr && user->rate() != 0; }

size_t CountRates(const acl::Users& users) {
  return static_cast<size_t>(
      std::ranges::count_if(users, [](const auto& entry) { return HasRate(entry.second); }));
}

// Tells whether the client would have been admitted by the users `before`, but not by the users `after`.
bool LosesLogin(const Session& session, const acl::Users& before, const acl::Users& after,
                const config::Options& options) {
  const ClientLogin* const login = ClientLogin::Of(session);
  if (login == nullptr || session.user == nullptr || session.endpoint.forwarded) return false;
  const auto is_open = [](const acl::Users& users) {
    return acl::Find(users, acl::kDefaultUser)->needs_no_password();
  };
  if (options.protected_mode && !session.is_local() && !is_open(before) && is_open(after)) {
    return true;
  }
  if (session.authenticated) return RevokesLogin(session, *login, before, after);
  const acl::UserRef named = UserOfCertificate(login->certificate_names, after);
  return named != nullptr && !named->on();
}

bool AwaitsAdmission(const Session& session) {
  const ClientLogin* const login =
      session.endpoint.client != nullptr ? ClientLogin::Of(session) : nullptr;
  return login != nullptr && login->kind == ClientLogin::Kind::kPending;
}

}  // namespace

// Whether the users who began what the client listens to may still listen to it.
bool NodeAccess::MayKeepListening(const acl::Users& users, const Session& session) {
  if (session.monitors && !NORN_PLANTED("monitor-stays")) {
    const acl::UserRef user = acl::Find(users, node_.monitors().UserOf(session).name());
    if (user == nullptr || !MayMonitor(*user)) return false;
  }
  if (session.subscriptions == nullptr) return true;
  const ChannelRegistry& registry = node_.pubsub().registry(session.executor);
  const auto allowed = [&](const Subscriptions::Names& names, ChannelKind kind) {
    return std::ranges::all_of(names, [&](const std::string& name) {
      const acl::UserRef user = acl::Find(users, registry.UserOf(kind, name, session).name());
      return user != nullptr && user->AllowsChannel(name, kind == ChannelKind::kPattern);
    });
  };
  const Subscriptions& all = *session.subscriptions;
  return allowed(all.patterns, ChannelKind::kPattern) &&
         allowed(all.channels, ChannelKind::kChannel) &&
         allowed(all.shard_channels, ChannelKind::kShardChannel);
}

NodeAccess::NodeAccess(Node& node) : node_(node), save_turn_(node.env().executor()) {
  const absl::StatusOr<acl::Users> users = ConfiguredUsers(node.state(0).config);
  CHECK_MSG(users.ok(), std::string(users.status().message()));
  configured_at_zero_ = configured_ = std::make_shared<const acl::Users>(*users);
  current_ = std::make_shared<acl::Users>(*users);
  users_with_rates_ = CountRates(*current_);
  configured_roles_ = *ConfiguredRoles(node.state(0).config);
  roles_ = std::make_shared<acl::Roles>(configured_roles_);
  for (uint32_t i = 0; i < node.executor_count(); ++i) {
    node.state(i).users = current_;
    node.state(i).roles = roles_;
  }
}

absl::Status NodeAccess::Start() {
  ExecutorState& state = node_.state(0);
  if (!state.options().aclfile.empty()) {
    absl::StatusOr<FileContents> file = ReadFile();
    if (!file.ok()) {
      return absl::InvalidArgumentError(
          fmt::format("Aborting startup because of ACL errors: {}", MessageOf(file.status())));
    }
    configured_ = std::make_shared<const acl::Users>(file->users);
    configured_roles_ = file->roles;
    OverlayRoles(file->roles);
    Publish(std::move(file->users), {});
  }
  for (const auto& [name, user] : *state.users) {
    if (user->on() || name == acl::kDefaultUser) continue;
    state.log.Notice(
        "The user '{}' is disabled (there is no 'on' modifier in the user description). Make sure "
        "this is not a configuration error.",
        name);
  }
  const acl::UserRef user = acl::Find(*state.users, acl::kDefaultUser);
  const std::string& requirepass = state.options().requirepass;
  if (!requirepass.empty() && user->on() &&
      (user->needs_no_password() || !user->Accepts(requirepass))) {
    state.log.Warning(
        "requirepass has no effect: the rules of the user 'default' say how it logs in");
  }
  return absl::OkStatus();
}

const acl::Users& NodeAccess::users() {
  return *node_.state(static_cast<uint32_t>(node_.env().executor().Current())).users;
}

const acl::Roles& NodeAccess::roles() {
  return *node_.state(static_cast<uint32_t>(node_.env().executor().Current())).roles;
}

// ---- changes ----

void NodeAccess::OverlayRoles(const acl::Roles& changed) {
  const auto overlay = [this](const acl::Roles& changes) {
    for (const auto& [name, role] : changes) {
      spare_roles_->erase(name);
      if (role != nullptr) spare_roles_->emplace(name, role);
    }
  };
  if (spare_roles_.use_count() == 1) {
    overlay(last_changed_roles_);
  } else {  // there are none, or an executor still reads them
    spare_roles_ = std::make_shared<acl::Roles>(*roles_);
  }
  overlay(changed);
  last_changed_roles_ = changed;
  roles_.swap(spare_roles_);
}

void NodeAccess::BindToRoles(acl::Users* users) {
  for (auto& [name, user] : *users) {
    if (user == nullptr || user->role_names().empty()) continue;
    for (const std::string& role : user->role_names()) {
      if (roles_->contains(role)) continue;
      OverlayRoles({{role, std::make_shared<const acl::Role>(role, acl::Rulebook{AclCatalog()})}});
    }
    acl::User bound = *user;
    bound.Bind(*roles_);
    user = std::make_shared<const acl::User>(std::move(bound));
  }
}

void NodeAccess::ChangeRoles(const acl::Roles& changed, ClientId self) {
  OverlayRoles(changed);
  acl::Users members;
  for (const auto& [role, rules] : changed) {
    for (const std::string_view name : acl::UsersOfRole(*current_, role)) {
      members.emplace(name, acl::Find(*current_, name));
    }
  }
  PublishChanges(std::move(members), self);
}

void NodeAccess::AdoptSharedRoles(const acl::Roles& changed, ClientId self) {
  for (const auto& [name, role] : changed) shared_roles_.insert_or_assign(name, role);
  ChangeRoles(changed, self);
}

absl::Status NodeAccess::SetUser(std::string_view name, std::span<const std::string> rules,
                                 ClientId self) {
  acl::Users changed;
  if (acl::UserRef known = acl::Find(users(), name)) changed.emplace(name, std::move(known));
  const absl::Status status =
      acl::ChangeUser(&changed, name, rules, RulebookOf(node_.config().options, &roles()));
  if (!status.ok()) return status;
  // A later change of rights at an endpoint must not bring back the passwords that the files had. For other users
  // that change stores the new password, since it differs from the configured one.
  if (with_configured_passwords_.contains(std::string(name)) && configured_->contains(name) &&
      std::ranges::any_of(rules, acl::ChangesPasswords)) {
    acl::Users configured = *configured_;
    Overlay(changed, &configured);
    configured_ = std::make_shared<const acl::Users>(std::move(configured));
  }
  PublishChanges(changed, self);
  return status;
}

size_t NodeAccess::DeleteUsers(std::span<const std::string> names, ClientId self) {
  acl::Users deleted;
  for (const std::string& name : names) {
    if (users().contains(name)) deleted.emplace(name, nullptr);
  }
  if (!deleted.empty()) PublishChanges(deleted, self);
  return deleted.size();
}

void NodeAccess::OnRequirePass() {
  acl::Users changed = users();
  const config::Options& options = node_.config().options;
  acl::SetDefaultPassword(&changed, options.requirepass, RulebookOf(options),
                          options.requirepass_previous);
  acl::Users configured = *configured_;
  acl::SetDefaultPassword(&configured, options.requirepass, RulebookOf(options),
                          options.requirepass_previous);
  configured_ = std::make_shared<const acl::Users>(std::move(configured));
  Publish(std::move(changed), {});
}

void NodeAccess::UseConfiguredPasswords(const std::string& name, bool uses) {
  with_configured_passwords_.erase(name);
  if (uses) with_configured_passwords_.insert(name);
}

acl::Users NodeAccess::WithConfiguredPasswords(acl::Users shared) {
  const acl::Rulebook book = RulebookOf(node_.config().options);
  for (auto& [name, user] : shared) {
    if (user == nullptr || !with_configured_passwords_.contains(name)) continue;
    user = std::make_shared<const acl::User>(
        acl::WithPasswordsOf(*user, acl::Find(*configured_, name), book));
  }
  return shared;
}

void NodeAccess::AdoptShared(const acl::Users& changed, ClientId self, Logins logins) {
  for (const auto& [name, user] : changed) shared_.insert_or_assign(name, user);
  PublishChanges(WithConfiguredPasswords(changed), self, logins);
}

void NodeAccess::ForgetShared() {
  with_configured_passwords_.clear();
  acl::Users left = users();
  for (const auto& [name, user] : std::exchange(shared_, {})) {
    if (user != nullptr && !configured_->contains(name)) left.erase(name);
  }
  acl::Roles gone;
  for (const auto& [name, role] : std::exchange(shared_roles_, {})) {
    if (role != nullptr && !configured_roles_.contains(name)) gone.emplace(name, nullptr);
  }
  OverlayRoles(gone);
  Publish(std::move(left), {});
}

void NodeAccess::Publish(acl::Users users, ClientId self, Logins logins) {
  BindToRoles(&users);
  current_ = std::make_shared<acl::Users>(std::move(users));
  spare_.reset();
  users_with_rates_ = CountRates(*current_);
  HandOver(self, logins, /*affects_clients=*/true);
}

void NodeAccess::PublishChanges(acl::Users changed, ClientId self, Logins logins) {
  BindToRoles(&changed);
  if (spare_ == nullptr) spare_ = std::make_shared<acl::Users>(*current_);
  Overlay(changed, spare_.get());
  bool affects_clients = logins == Logins::kRecheck;
  for (const auto& [name, user] : changed) {
    const acl::UserRef before = acl::Find(*current_, name);
    affects_clients |= before != nullptr;
    if (HasRate(before)) --users_with_rates_;
    if (HasRate(acl::Find(*spare_, name))) ++users_with_rates_;
  }
  std::shared_ptr<acl::Users> old = std::exchange(current_, std::exchange(spare_, nullptr));
  HandOver(self, logins, affects_clients);
  if (old.use_count() > 1) return;  // a reader has kept it
  Overlay(changed, old.get());
  spare_ = std::move(old);
}

void NodeAccess::HandOver(ClientId self, Logins logins, bool affects_clients) {
  env::Executor& executor = node_.env().executor();
  std::vector<PubSub::NameList> ended(node_.executor_count());
  const NodeClients::InPlace in_place(node_.clients());
  const auto hand_over = [&](uint32_t i) {
    ExecutorState& state = node_.state(i);
    const std::shared_ptr<const acl::Users> before = std::exchange(state.users, current_);
    state.roles = roles_;
    if (i == 0) configured_at_zero_ = configured_;
    state.meter.NoteUsers(state.users, users_with_rates_ != 0);
    if (affects_clients) ended[i] = Adopt(i, *before, self, logins);
  };
  // Adopt may close the sockets of an executor's clients.
  const auto hand_over_asleep = [&](uint32_t i) {
    const ClientRegistry& clients = node_.clients().registry(i);
    return (!affects_clients || clients.begin() == clients.end()) && (hand_over(i), true);
  };
  OnExecutors(executor, VisitSleeping(executor, node_.executor_count(), hand_over_asleep),
              hand_over);
  // One after another: all of them change the same directories.
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    if (!ended[i].empty()) OnExecutor(executor, i, [&] { node_.pubsub().Forget(ended[i]); });
  }
}

PubSub::NameList NodeAccess::Adopt(uint32_t executor, const acl::Users& before, ClientId self,
                                   Logins logins) {
  ExecutorState& state = node_.state(executor);
  const acl::Users* const users = state.users.get();
  std::vector<ClientHandle*> cut;
  for (const auto& [id, client] : node_.clients().registry(executor)) {
    Session& session = client->session();
    if (AwaitsAdmission(session)) continue;
    if (logins == Logins::kRecheck && LosesLogin(session, before, *users, state.options())) {
      state.log.Notice(
          "Closing client {} of user '{}': a change that this node had missed revokes its login",
          session.peer_address, session.user_name());
      cut.push_back(client);
      continue;
    }
    if (!session.authenticated) {
      if (!session.close_after_reply) BeginAsDefault(session, *users);
      continue;
    }
    if (session.user == nullptr) continue;
    const acl::UserRef now = acl::Find(*users, session.user->name());
    if (now == nullptr && NORN_PLANTED("deleted-user")) continue;
    if (now != nullptr && MayKeepListening(*users, session)) {
      if (now != session.user && !NORN_PLANTED("old-rights")) session.LogIn(now);
    } else {
      cut.push_back(client);
    }
  }
  PubSub::NameList ended;
  for (ClientHandle* client : cut) {
    Session& session = client->session();
    // Its commands that wait for a token must not run any more.
    session.LogOut(acl::Find(*users, acl::kDefaultUser));
    client->Kill(/*after_reply=*/session.id == self);
    if (session.id == self) continue;
    // It is no client any more, though its fiber comes to its end only after this.
    const PubSub::NameList names = node_.pubsub().EndSubscriptions(session);
    ended.insert(ended.end(), names.begin(), names.end());
    node_.clients().registry(executor).Remove(*client);
  }
  return ended;
}

// ---- the aclfile ----

std::string NodeAccess::FilePath() {
  const config::Options& options = node_.config().options;
  return config::PathFrom(options.dir, options.aclfile);
}

absl::StatusOr<NodeAccess::FileContents> NodeAccess::ReadFile() {
  const std::string path = FilePath();
  const absl::StatusOr<std::string> bytes = persist::ReadWhole(node_.env().disk(), path);
  if (!bytes.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("Error loading ACLs, opening file {}", MessageOf(bytes.status())));
  }
  const absl::StatusOr<std::string> text = PlainText(*bytes);
  if (!text.ok()) {
    return absl::InvalidArgumentError(fmt::format("{}: {}", path, MessageOf(text.status())));
  }
  const config::Options& options = node_.config().options;
  absl::StatusOr<acl::Roles> roles = acl::ParseRoles(*text, path, RulebookOf(options));
  if (!roles.ok()) return roles.status();
  absl::StatusOr<acl::Users> users = acl::ParseUsers(
      *text, path, options.requirepass, RulebookOf(options, &*roles), options.requirepass_previous);
  if (!users.ok()) return users.status();
  return FileContents{*std::move(users), *std::move(roles)};
}

absl::Status NodeAccess::LoadFile(ClientId self) {
  absl::StatusOr<FileContents> file;
  OnExecutorFiber(node_.env().executor(), 0, [&] { file = ReadFile(); });
  if (!file.ok()) return file.status();
  // The clients of a user that has left the file are closed, though its shared rules remain.
  acl::Users removed;
  for (const std::string& name : with_configured_passwords_) {
    if (configured_->contains(name) && !file->users.contains(name)) removed.emplace(name, nullptr);
  }
  if (!removed.empty()) PublishChanges(removed, self);
  configured_ = std::make_shared<const acl::Users>(file->users);
  configured_roles_ = file->roles;
  roles_ = std::make_shared<acl::Roles>(std::move(file->roles));
  spare_roles_.reset();
  OverlayRoles(shared_roles_);
  Overlay(WithConfiguredPasswords(shared_), &file->users);
  Publish(std::move(file->users), self);
  if (SharedConfigControl* const shared = node_.shared_config()) {
    OnExecutorFiber(node_.env().executor(), 0,
                    [&] { shared->OnAclFileLoaded(*configured_, configured_roles_); });
  }
  return absl::OkStatus();
}

// One after another: what is written last must be the latest.
absl::Status NodeAccess::SaveFile() {
  absl::Status status;
  OnExecutorFiber(node_.env().executor(), 0, [&] {
    while (saving_) save_turn_.Wait(Instant::Never());
    saving_ = true;
    const std::shared_ptr<const acl::Users> saved_users = node_.state(0).users;
    const std::shared_ptr<const acl::Roles> saved_roles = node_.state(0).roles;
    status = env::ReplacePrivately(node_.env().disk(), FilePath(),
                                   acl::RolesText(*saved_roles) + acl::UsersText(*saved_users));
    if (status.ok() && node_.shared_config() != nullptr)
      node_.shared_config()->OnFileWritten(nullptr, *saved_users, *saved_roles);
    if (!status.ok()) {
      node_.state(0).log.Warning("Error writing the ACL file for ACL SAVE: {}", MessageOf(status));
      status = absl::InternalError(
          "There was an error trying to save the ACLs. Please check the server logs for more "
          "information");
    }
    saving_ = false;
    save_turn_.WakeOne();
  });
  return status;
}

// ---- refusals ----

void NodeAccess::NoteDenial(const Session& session, const CommandSpec& spec, const Denied& denied) {
  env::Executor& executor = node_.env().executor();
  acl::DenialEntry entry;
  entry.reason = denied.reason;
  entry.context = denied.context;
  entry.object = denied.object;
  entry.user = denied.user;
  entry.updated_ms = node_.env().clock().Wall().unix_ms();
  if (executor.Current() == session.executor) return Keep(session, spec, std::move(entry));
  // The command runs elsewhere while its client waits. That it is done is posted after this, so the client is still there.
  PostCall(executor, session.executor, [this, &session, &spec, entry = std::move(entry)]() mutable {
    Keep(session, spec, std::move(entry));
  });
}

void NodeAccess::Keep(const Session& session, const CommandSpec& spec, acl::DenialEntry entry) {
  if (session.handle != nullptr) {
    norn::ClientInfo client = node_.clients().Describe(*session.handle);
    if (!session.executing) client.session.last_command = &spec;  // else EXEC or the script
    entry.client = ClientLine(client);
  }
  PostCall(node_.env().executor(), 0, [this, entry = std::move(entry)]() mutable {
    log_.Add(std::move(entry), static_cast<size_t>(node_.state(0).options().acllog_max_len));
  });
}

std::vector<acl::DenialEntry> NodeAccess::Denials(size_t count) {
  std::vector<acl::DenialEntry> entries;
  OnExecutor(node_.env().executor(), 0, [&] { entries = log_.Newest(count); });
  return entries;
}

void NodeAccess::ClearDenials() {
  OnExecutor(node_.env().executor(), 0, [&] { log_.Clear(); });
}

}  // namespace norn
