// ACL: users, roles and their rules, and what was refused.

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/status.h"
#include "engine/command/access.h"
#include "engine/command/access_control.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/command/usage_control.h"
#include "engine/config/config.h"
#include "engine/families/acl/acl_handlers.h"

namespace norn::handlers {
namespace {

constexpr std::string_view kNoAclFile =
    "ERR This instance is not configured to use an ACL file. You may want to specify users via the "
    "ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a configuration file "
    "set) in order to store users in the configuration.";

std::vector<std::string> WordsFrom(const CommandContext& c, size_t first) {
  return {c.words.begin() + static_cast<std::ptrdiff_t>(first), c.words.end()};
}

void ReplyStatus(CommandContext& c, const absl::Status& status) {
  if (status.ok()) return c.reply.Ok();
  c.reply.Error(fmt::format("ERR {}", MessageOf(status)));
}

constexpr size_t kSelectorFields = 4;

void ReplySelector(CommandContext& c, const acl::Selector& selector) {
  c.reply.Bulk("commands");
  c.reply.Bulk(selector.CommandRules());
  c.reply.Bulk("keys");
  c.reply.Bulk(selector.KeyRules());
  c.reply.Bulk("channels");
  c.reply.Bulk(selector.ChannelRules());
  c.reply.Bulk("databases");
  c.reply.Bulk(selector.DatabaseRules());
}

// Writes kSelectorFields + 1 fields.
void ReplySelectors(CommandContext& c, const acl::Selector& root,
                    std::span<const acl::Selector> extra) {
  ReplySelector(c, root);
  c.reply.Bulk("selectors");
  c.reply.Array(extra.size());
  for (const acl::Selector& selector : extra) {
    c.reply.Map(kSelectorFields);
    ReplySelector(c, selector);
  }
}

void ReplyDenials(CommandContext& c, size_t count) {
  const std::vector<acl::DenialEntry> entries = c.node.access().Denials(count);
  c.reply.Array(entries.size());
  for (const acl::DenialEntry& entry : entries) {
    c.reply.Map(10);
    c.reply.Bulk("count");
    c.reply.Integer(static_cast<int64_t>(entry.count));
    c.reply.Bulk("reason");
    c.reply.Bulk(acl::NameOf(entry.reason));
    c.reply.Bulk("context");
    c.reply.Bulk(acl::NameOf(entry.context));
    c.reply.Bulk("object");
    c.reply.Bulk(entry.object);
    c.reply.Bulk("username");
    c.reply.Bulk(entry.user);
    c.reply.Bulk("age-seconds");
    c.reply.Double(static_cast<double>(c.now.unix_ms() - entry.updated_ms) / 1000);
    c.reply.Bulk("client-info");
    c.reply.Bulk(entry.client);
    c.reply.Bulk("entry-id");
    c.reply.Integer(static_cast<int64_t>(entry.id));
    c.reply.Bulk("timestamp-created");
    c.reply.Integer(entry.created_ms);
    c.reply.Bulk("timestamp-last-updated");
    c.reply.Integer(entry.updated_ms);
  }
}

// Asks for the selectors among the rules, each of which has its own set of commands. Returns false
// if the error is replied.
bool TakeForSelectors(CommandContext& c) {
  constexpr uint64_t kSelectorBytes = 1024;
  uint64_t bytes = 0;
  for (const std::string_view rule : c.words) bytes += rule.starts_with('(') ? kSelectorBytes : 0;
  if (c.memory.Take(bytes)) return true;
  c.reply.Error(c.memory.error());
  return false;
}

}  // namespace

bool IsSecretOfAcl(std::span<const std::string_view>, size_t at) { return at >= 2; }

void AclCat(CommandContext& c) {
  if (c.count() > 3) return ReplySubcommandError(c);
  if (c.count() == 2) {
    const std::vector<std::string_view>& categories = AclCatalog().categories();
    c.reply.Array(categories.size());
    for (const std::string_view name : categories) c.reply.Bulk(name);
    return;
  }
  const uint32_t bit = AclCatalog().CategoryBit(c.word(2));
  if (bit == 0) {
    return c.reply.Error(fmt::format("ERR Unknown category '{:.128}'", UpToNul(c.word(2))));
  }
  std::vector<std::string_view> names;
  for (uint32_t id = 0; id < CommandIdCount(); ++id) {
    if ((CommandById(id).acl_bits & bit) != 0) names.push_back(CommandById(id).full_name);
  }
  c.reply.Array(names.size());
  for (const std::string_view name : names) c.reply.Bulk(name);
}

void AclDelUser(CommandContext& c) {
  const std::vector<std::string> names = WordsFrom(c, 2);
  if (std::ranges::find(names, acl::kDefaultUser) != names.end()) {
    return c.reply.Error("ERR The 'default' user cannot be removed");
  }
  c.reply.Integer(static_cast<int64_t>(c.node.access().DeleteUsers(names, c.session.id)));
}

void AclDryRun(CommandContext& c) {
  const acl::UserRef user = acl::Find(c.node.access().users(), c.word(2));
  if (user == nullptr) {
    return c.reply.Error(fmt::format("ERR User '{}' not found", UpToNul(c.word(2))));
  }
  const std::span<const std::string_view> words = c.words.subspan(3);
  const Resolved resolved = ResolveCommand(words);
  if (resolved.spec == nullptr || resolved.unknown_subcommand) {
    return c.reply.Error(fmt::format("ERR Command '{}' not found", UpToNul(words[0])));
  }
  const CommandSpec& spec = *resolved.spec;
  const auto count = static_cast<int>(words.size());
  if ((spec.arity > 0 && spec.arity != count) || count < -spec.arity) {
    return c.reply.Error(
        fmt::format("ERR wrong number of arguments for '{}' command", spec.full_name));
  }
  const CommandLineOf line{spec, words, c.session.db.value,
                           static_cast<uint32_t>(c.options.databases)};
  const acl::Verdict verdict = CheckAccess(*user, line);
  if (verdict.allowed()) return c.reply.Ok();
  c.reply.Bulk(DenialDetails(*user, line, verdict));
}

void AclGenPass(CommandContext& c) {
  constexpr int64_t kBitsMax = 4096;
  if (c.count() > 3) return ReplySubcommandError(c);
  const std::optional<int64_t> bits = c.count() == 3 ? IntegerAt(c, 2) : 256;
  if (!bits) return;
  if (*bits <= 0 || *bits > kBitsMax) {
    return c.reply.Error(
        fmt::format("ERR ACL GENPASS argument must be the number of bits for the output password, "
                    "a positive number up to {}",
                    kBitsMax));
  }
  const auto digits = static_cast<size_t>((*bits + 3) / 4);
  std::string password;
  while (password.size() < digits) {
    password += fmt::format("{:016x}", c.node.env().entropy().Next());
  }
  c.reply.Bulk(std::string_view(password).substr(0, digits));
}

void AclGetUser(CommandContext& c) {
  const acl::UserRef user = acl::Find(c.node.access().users(), c.word(2));
  if (user == nullptr) return c.reply.Null();
  // Clients compare the whole reply with that of Valkey 9.1, so what that lacks is told only where it is used.
  const bool has_roles = !user->role_names().empty();
  c.reply.Map(3 + kSelectorFields + (has_roles ? 1 : 0) + (user->rate() != 0 ? 1 : 0));
  c.reply.Bulk("flags");
  const std::vector<std::string_view> flags = user->Flags();
  c.reply.Set(flags.size());
  for (const std::string_view flag : flags) c.reply.Bulk(flag);
  c.reply.Bulk("passwords");
  c.reply.Array(user->passwords().size());
  for (const std::string& hash : user->passwords()) c.reply.Bulk(hash);
  ReplySelectors(c, user->root(), user->extra_selectors());
  if (has_roles) {
    c.reply.Bulk("roles");
    c.reply.Array(user->role_names().size());
    for (const std::string& name : user->role_names()) c.reply.Bulk(name);
  }
  if (user->rate() == 0) return;
  c.reply.Bulk("rate");
  c.reply.Integer(static_cast<int64_t>(user->rate()));
}

void AclList(CommandContext& c) {
  const acl::Users& users = c.node.access().users();
  const acl::Roles& roles = c.node.access().roles();
  c.reply.Array(roles.size() + users.size());
  for (const auto& [name, role] : roles) c.reply.Bulk(role->Line());
  for (const auto& [name, user] : users) c.reply.Bulk(user->Line());
}

void AclSetRole(CommandContext& c) {
  if (!TakeForSelectors(c)) return;
  const acl::Roles& roles = c.node.access().roles();
  acl::Roles changed;
  if (const auto known = roles.find(c.word(2)); known != roles.end()) changed.insert(*known);
  if (changed.empty() && !c.node.DataMayGrow(0)) return c.reply.Error(kNoRoomInProcess);
  const absl::Status status =
      acl::ChangeRole(&changed, c.word(2), WordsFrom(c, 3), RulebookOf(c.node.config().options));
  if (status.ok()) c.node.access().ChangeRoles(changed, c.session.id);
  ReplyStatus(c, status);
}

void AclDelRole(CommandContext& c) {
  AccessControl& access = c.node.access();
  acl::Roles deleted;
  for (const std::string_view name : c.words.subspan(2)) {
    const absl::Status unused = acl::CheckRoleUnused(access.users(), name);
    if (!unused.ok()) return ReplyStatus(c, unused);
    if (access.roles().contains(name)) deleted.emplace(name, nullptr);
  }
  if (!deleted.empty()) access.ChangeRoles(deleted, c.session.id);
  c.reply.Integer(static_cast<int64_t>(deleted.size()));
}

void AclGetRole(CommandContext& c) {
  const acl::Roles& roles = c.node.access().roles();
  const auto found = roles.find(c.word(2));
  if (found == roles.end()) return c.reply.Null();
  const std::span<const acl::Selector> selectors = found->second->selectors();
  c.reply.Map(kSelectorFields + 2);
  ReplySelectors(c, selectors.front(), selectors.subspan(1));
  const std::vector<std::string_view> users = acl::UsersOfRole(c.node.access().users(), c.word(2));
  c.reply.Bulk("users");
  c.reply.Array(users.size());
  for (const std::string_view name : users) c.reply.Bulk(name);
}

void AclRoles(CommandContext& c) {
  const acl::Roles& roles = c.node.access().roles();
  c.reply.Array(roles.size());
  for (const auto& [name, role] : roles) c.reply.Bulk(name);
}

void AclUsage(CommandContext& c) {
  UsageControl* const control = c.node.usage();
  meter::UsageByUser sums = control != nullptr ? control->Gather() : meter::UsageByUser();
  const acl::Users& users = c.node.access().users();
  for (const auto& [name, user] : users) sums.try_emplace(name);
  if (c.count() > 2) {
    const std::set<std::string_view> wanted(c.words.begin() + 2, c.words.end());
    std::erase_if(sums, [&](const auto& entry) { return !wanted.contains(entry.first); });
  }
  c.reply.Map(sums.size());
  for (const auto& [name, usage] : sums) {
    const acl::UserRef user = acl::Find(users, name);
    const std::pair<std::string_view, uint64_t> fields[] = {
        {"units", usage.whole_units()},
        {"commands", usage.commands},
        {"delayed-ms", usage.delayed_us / 1000},
        {"rate", user != nullptr ? user->rate() : 0}};
    c.reply.Bulk(name);
    c.reply.Map(std::size(fields));
    for (const auto& [field, value] : fields) {
      c.reply.Bulk(field);
      c.reply.Integer(static_cast<int64_t>(value));
    }
  }
}

void AclUsers(CommandContext& c) {
  const acl::Users& users = c.node.access().users();
  c.reply.Array(users.size());
  for (const auto& [name, user] : users) c.reply.Bulk(name);
}

void AclLoad(CommandContext& c) {
  if (c.node.config().options.aclfile.empty()) return c.reply.Error(kNoAclFile);
  ReplyStatus(c, c.node.access().LoadFile(c.session.id));
}

void AclSave(CommandContext& c) {
  if (c.node.config().options.aclfile.empty()) return c.reply.Error(kNoAclFile);
  ReplyStatus(c, c.node.access().SaveFile());
}

void AclLog(CommandContext& c) {
  constexpr int64_t kDefaultCount = 10;
  if (c.count() > 3) return ReplySubcommandError(c);
  if (c.count() == 3 && WordIs(c.word(2), "reset")) {
    c.node.access().ClearDenials();
    return c.reply.Ok();
  }
  const std::optional<int64_t> count = c.count() == 3 ? IntegerAt(c, 2) : kDefaultCount;
  if (count) ReplyDenials(c, static_cast<size_t>(std::max<int64_t>(*count, 0)));
}

void AclSetUser(CommandContext& c) {
  if (!acl::IsUserName(c.word(2))) {
    return c.reply.Error("ERR Usernames can't contain spaces or null characters");
  }
  if (!TakeForSelectors(c)) return;
  // A known user can always be changed, so that access can be revoked on a full node.
  if (acl::Find(c.node.access().users(), c.word(2)) == nullptr && !c.node.DataMayGrow(0))
    return c.reply.Error(kNoRoomInProcess);
  ReplyStatus(c, c.node.access().SetUser(c.word(2), WordsFrom(c, 3), c.session.id));
}

void AclWhoAmI(CommandContext& c) {
  if (c.session.user == nullptr) return c.reply.Null();
  c.reply.Bulk(c.session.user->name());
}

void AclHelp(CommandContext& c) {
  ReplyHelp(c,
            {
                "CAT [<category>]",
                "    The categories of commands, or the commands of one category.",
                "DELROLE <rolename> [<rolename> ...]",
                "    Delete roles that no user has.",
                "DELUSER <username> [<username> ...]",
                "    Delete users and close their connections.",
                "DRYRUN <username> <command> [<arg> ...]",
                "    Whether the user may run the command, which is not run.",
                "GENPASS [<bits>]",
                "    A random password in hexadecimal digits, of 256 bits or as many as given.",
                "GETROLE <rolename>",
                "    The rules and the users of a role.",
                "GETUSER <username>",
                "    The rules of a user.",
                "LIST",
                "    All roles and users in the form of an ACL file.",
                "LOAD",
                "    Read the users from the ACL file: all of them, or none if there is a mistake.",
                "LOG [<count> | RESET]",
                "    What clients were refused lately; RESET forgets it.",
                "ROLES",
                "    The names of all roles.",
                "SAVE",
                "    Write the users to the ACL file.",
                "SETROLE <rolename> [<rule> ...]",
                "    Create a role, or change its rules.",
                "SETUSER <username> [<rule> ...]",
                "    Create a user, or change its rules.",
                "USAGE [<username> ...]",
                "    The units that all users, or these, have consumed.",
                "USERS",
                "    The names of all users.",
                "WHOAMI",
                "    The user of this connection.",
            });
}

}  // namespace norn::handlers
