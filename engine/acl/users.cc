#include "engine/acl/users.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/config/words.h"

namespace norn::acl {
namespace {

// "(+get", "~a)" become one rule. nullopt: a parenthesis stays open; `open_at` is where.
std::optional<std::vector<std::string>> JoinSelectors(std::span<const std::string> words,
                                                      size_t* open_at) {
  std::vector<std::string> rules;
  bool open = false;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (open) {
      rules.back() += ' ' + word;
    } else {
      rules.push_back(word);
      if (word.starts_with('(')) *open_at = i;
    }
    open = (open || word.starts_with('(')) && !word.ends_with(')');
  }
  if (open) return std::nullopt;
  return rules;
}

void AddPasswords(User& user, std::string_view requirepass, std::string_view previous,
                  const Rulebook& book) {
  if (requirepass.empty()) return;
  user.Apply(">" + std::string(requirepass), book);
  if (!previous.empty()) user.Apply(">" + std::string(previous), book);
}

template <typename Visit>
void ForEachLine(std::string_view text, Visit visit) {
  for (int number = 1; !text.empty(); ++number) {
    const size_t end = text.find('\n');
    const std::string_view line = config::Trim(text.substr(0, end));
    if (!line.empty()) visit(config::SplitAtBlanks(line), number);
    text = end == std::string_view::npos ? std::string_view() : text.substr(end + 1);
  }
}

absl::Status FileError(const std::string& errors) {
  return absl::InvalidArgumentError(
      errors +
      "WARNING: ACL errors detected, no change to the previously active ACL rules was performed");
}

bool NamesPassword(std::string_view rule) { return rule.find_first_of("><#!") == 0; }

// Returns the rule as an error may quote it.
std::string_view ShownRule(std::string_view rule, RuleSource source) {
  const auto is_secret = [source](std::string_view word) {
    word.remove_prefix(std::min(word.find_first_not_of("(\t\"'"), word.size()));
    if (source == RuleSource::kClient) return NamesPassword(word);
    return !word.starts_with('+') && !word.starts_with('-') && !word.starts_with("role=");
  };
  return std::ranges::any_of(config::SplitAtBlanks(rule), is_secret) ? "(redacted)" : rule;
}

// `target`: a user or a role. `command`: the subcommand of ACL that an error names.
template <typename Target>
absl::Status ApplyRules(Target& target, std::span<const std::string> rules, const Rulebook& book,
                        std::string_view command, RuleSource source) {
  size_t open_at = 0;
  const auto joined = JoinSelectors(rules, &open_at);
  if (!joined) {
    return absl::InvalidArgumentError(
        fmt::format("Unmatched parenthesis in acl selector starting at '{}'.",
                    ShownRule(rules[open_at], source)));
  }
  for (const std::string& rule : *joined) {
    const RuleError error = target.Apply(rule, book);
    if (error == RuleError::kNone) continue;
    return absl::InvalidArgumentError(fmt::format("Error in ACL {} modifier '{}': {}", command,
                                                  ShownRule(rule, source), TextOf(error)));
  }
  return absl::OkStatus();
}

// Reads the user lines of an aclfile and gathers what is wrong with them.
class FileReader {
 public:
  FileReader(std::string_view path, const Rulebook& book) : path_(path), book_(book) {}

  void Line(const std::vector<std::string>& words, int number) {
    if (words[0] == "role") return;
    const std::string place = fmt::format("{}:{}", path_, number);
    if (words[0] != "user" || words.size() < 2) {
      errors_ += place + " should start with user keyword followed by the username. ";
    } else if (!IsUserName(words[1])) {
      errors_ += fmt::format("'{}: username '{}' contains invalid characters. ", place, words[1]);
    } else if (users_.contains(words[1])) {
      errors_ += fmt::format("WARNING: Duplicate user '{}' found on line {}. ", words[1], number);
    } else {
      Rules(words, place);
    }
  }

  absl::StatusOr<Users> Take(std::string_view requirepass, std::string_view previous) {
    if (!errors_.empty()) return FileError(errors_);
    // Valkey: without a line of its own the default user needs no password, whatever requirepass says.
    if (!users_.contains(kDefaultUser)) {
      users_.emplace(kDefaultUser,
                     std::make_shared<const User>(OpenDefaultUser(book_, requirepass, previous)));
    }
    return std::move(users_);
  }

 private:
  void Rules(const std::vector<std::string>& words, const std::string& place) {
    User user(words[1], book_);
    size_t open_at = 0;
    const auto rules = JoinSelectors(std::span(words).subspan(2), &open_at);
    if (!rules) {
      errors_ += place + ": Unmatched parenthesis in selector definition. ";
      return;
    }
    // Of several mistakes in the form the first may have caused the others; it may also hold a secret, so it is not shown.
    bool told = false;
    for (const std::string& rule : *rules) {
      const RuleError error = user.Apply(config::Trim(rule), book_);
      if (error == RuleError::kNone) continue;
      if (error == RuleError::kUnknownName || error == RuleError::kNoSuchRole) {
        errors_ += fmt::format("{}: Error in applying operation '{}': {}. ", place,
                               ShownRule(rule, RuleSource::kFile), TextOf(error));
      } else if (!std::exchange(told, true)) {
        errors_ += fmt::format("{}: {}. ", place, TextOf(error));
      }
    }
    users_.emplace(words[1], std::make_shared<const User>(std::move(user)));
  }

  std::string_view path_;
  const Rulebook& book_;
  Users users_;
  std::string errors_;
};

}  // namespace

UserRef Find(const Users& users, std::string_view name) {
  const auto at = users.find(name);
  return at == users.end() ? nullptr : at->second;
}

bool IsUserName(std::string_view name) {
  return name.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) == std::string_view::npos;
}

User OpenDefaultUser(const Rulebook& book, std::string_view requirepass,
                     std::string_view previous) {
  User user(std::string(kDefaultUser), book);
  for (const std::string_view rule : {"+@all", "~*", "&*", "on", "nopass"}) user.Apply(rule, book);
  AddPasswords(user, requirepass, previous, book);
  return user;
}

void SetDefaultPassword(Users* users, std::string_view requirepass, const Rulebook& book,
                        std::string_view previous) {
  UserRef& entry = users->find(kDefaultUser)->second;
  User user = *entry;
  user.Apply(requirepass.empty() ? "nopass" : "resetpass", book);
  AddPasswords(user, requirepass, previous, book);
  entry = std::make_shared<const User>(std::move(user));
}

User WithPasswordsOf(User user, const UserRef& source, const Rulebook& book) {
  user.Apply("resetpass", book);
  if (source == nullptr) {
    user.Apply("off", book);
    return user;
  }
  if (source->needs_no_password()) user.Apply("nopass", book);
  for (const std::string& hash : source->passwords()) user.Apply("#" + hash, book);
  return user;
}

bool ChangesPasswords(std::string_view rule) {
  const std::string lower = config::Lower(rule);
  return NamesPassword(rule) || lower == "nopass" || lower == "resetpass" || lower == "reset";
}

absl::Status ChangeUser(Users* users, std::string_view name, std::span<const std::string> rules,
                        const Rulebook& book, RuleSource source) {
  const UserRef known = Find(*users, name);
  User user = known != nullptr ? *known : User(std::string(name), book);
  if (absl::Status status = ApplyRules(user, rules, book, "SETUSER", source); !status.ok())
    return status;
  users->insert_or_assign(std::string(name), std::make_shared<const User>(std::move(user)));
  return absl::OkStatus();
}

absl::Status ChangeRole(Roles* roles, std::string_view name, std::span<const std::string> rules,
                        const Rulebook& book, RuleSource source) {
  if (const std::string_view why = WhyNoRoleName(name); !why.empty()) {
    return absl::InvalidArgumentError(std::string(why));
  }
  const auto known = roles->find(name);
  Role role = known != roles->end() ? *known->second : Role(std::string(name), book);
  if (absl::Status status = ApplyRules(role, rules, book, "SETROLE", source); !status.ok())
    return status;
  roles->insert_or_assign(std::string(name), std::make_shared<const Role>(std::move(role)));
  return absl::OkStatus();
}

std::vector<std::string_view> UsersOfRole(const Users& users, std::string_view role) {
  std::vector<std::string_view> names;
  for (const auto& [name, user] : users) {
    if (user->HasRole(role)) names.push_back(name);
  }
  return names;
}

absl::Status CheckRoleUnused(const Users& users, std::string_view role) {
  if (UsersOfRole(users, role).empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("Role '{}' is assigned to one or more users", role));
}

absl::StatusOr<Roles> ParseRoles(std::string_view text, std::string_view path,
                                 const Rulebook& book) {
  Roles roles;
  std::string errors;
  ForEachLine(text, [&](const std::vector<std::string>& words, int number) {
    if (words[0] != "role") return;
    std::string error;
    if (words.size() < 2) {
      error = "a role line requires a role name";
    } else if (const std::string_view why = WhyNoRoleName(words[1]); !why.empty()) {
      error = fmt::format("invalid role name: {}", why);
    } else if (roles.contains(words[1])) {
      error = fmt::format("Duplicate role '{}'", words[1]);
    } else {
      error = MessageOf(
          ChangeRole(&roles, words[1], std::span(words).subspan(2), book, RuleSource::kFile));
    }
    if (!error.empty()) errors += fmt::format("{}:{}: {}. ", path, number, error);
  });
  if (!errors.empty()) return FileError(errors);
  return roles;
}

absl::StatusOr<Users> ParseUsers(std::string_view text, std::string_view path,
                                 std::string_view requirepass, const Rulebook& book,
                                 std::string_view previous) {
  FileReader reader(path, book);
  ForEachLine(
      text, [&](const std::vector<std::string>& words, int number) { reader.Line(words, number); });
  return reader.Take(requirepass, previous);
}

std::string UsersText(const Users& users) {
  std::string text;
  for (const auto& [name, user] : users) text += user->Line() + '\n';
  return text;
}

std::string RolesText(const Roles& roles) {
  std::string text;
  for (const auto& [name, role] : roles) text += role->Line() + '\n';
  return text;
}

}  // namespace norn::acl
