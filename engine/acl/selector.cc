#include "engine/acl/selector.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <climits>

#include "engine/base/number.h"
#include "engine/config/words.h"

namespace norn::acl {
namespace {

// Rules are listed with blanks between them.
bool HasBlanks(std::string_view text) {
  return text.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != std::string_view::npos;
}

// The rules that name the same command or category, or a part of it.
bool IsAbout(std::string_view rule, std::string_view name) {
  rule.remove_prefix(1);
  return rule.starts_with(name) && (rule.size() == name.size() || rule[name.size()] == '|');
}

// Returns the position of the pattern with this text. If there is none, it records and returns the position after the last.
template <typename TextAt>
size_t FindOrAddPosition(std::vector<uint32_t>& sorted, std::string_view text, TextAt text_at) {
  const auto at = std::ranges::lower_bound(sorted, text, {}, text_at);
  if (at != sorted.end() && text_at(*at) == text) return *at;
  return *sorted.insert(at, static_cast<uint32_t>(sorted.size()));
}

}  // namespace

std::string_view TextOf(RuleError error) {
  switch (error) {
    case RuleError::kNone:
      return "";
    case RuleError::kSyntax:
      return "Syntax error";
    case RuleError::kUnknownName:
      return "Unknown command or category name in ACL";
    case RuleError::kKeysAfterAll:
      return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
             "not have any effect. Try 'resetkeys' to start with an empty list of patterns";
    case RuleError::kChannelsAfterAll:
      return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and "
             "does not have any effect. Try 'resetchannels' to start with an empty list of "
             "channels";
    case RuleError::kNoSuchPassword:
      return "The password you are trying to remove from the user does not exist";
    case RuleError::kBadRate:
      return "A rate is a whole number of units a second, at most 1000000000000; 0 removes it";
    case RuleError::kBadHash:
      return "The password hash must be exactly 64 characters and contain only lowercase "
             "hexadecimal characters";
    case RuleError::kFirstArgumentOfSubcommand:
      return "Allowing first-arg of a subcommand is not supported";
    case RuleError::kDatabaseOutOfRange:
      return "The provided database ID is out of range";
    case RuleError::kNoSuchRole:
      return "The role does not exist";
  }
  return "";
}

// ---- rules ----

RuleError ApplyToSelectors(std::vector<Selector>* selectors, std::string_view rule,
                           const Rulebook& book) {
  if (config::Lower(rule) == "clearselectors") {
    selectors->erase(selectors->begin() + 1, selectors->end());
    return RuleError::kNone;
  }
  if (!rule.starts_with('(') || !rule.ends_with(')')) return selectors->front().Apply(rule, book);
  // Valkey: an open quote empties the set silently.
  const auto words = config::SplitWords(rule.substr(1, rule.size() - 2));
  if (!words) return RuleError::kSyntax;
  Selector selector(book);
  for (const std::string& word : *words) {
    if (const RuleError error = selector.Apply(word, book); error != RuleError::kNone) return error;
  }
  selectors->push_back(std::move(selector));
  return RuleError::kNone;
}

RuleError Selector::Apply(std::string_view rule, const Rulebook& book) {
  const std::string lower = config::Lower(rule);
  if (ApplyWord(lower)) return RuleError::kNone;
  if (rule.starts_with('~') || rule.starts_with('%')) return AddKeys(rule);
  if (rule.starts_with('&')) return AddChannels(rule);
  if (lower.starts_with("db=")) return SetDatabases(rule.substr(3));
  if (rule.starts_with('+') || rule.starts_with('-')) return ChangeCommands(rule, book);
  return RuleError::kSyntax;
}

bool Selector::ApplyWord(std::string_view lower) {
  if (lower == "allkeys" || lower == "~*" || lower == "resetkeys") {
    all_keys_ = lower != "resetkeys";
    keys_.clear();
    sorted_keys_.clear();
  } else if (lower == "allchannels" || lower == "&*" || lower == "resetchannels") {
    all_channels_ = lower != "resetchannels";
    channels_.clear();
    sorted_channels_.clear();
  } else if (lower == "alldbs" || lower == "resetdbs") {
    all_databases_ = lower == "alldbs";
    databases_.clear();
  } else if (lower == "allcommands" || lower == "+@all") {
    SetAllCommands(true);
  } else if (lower == "nocommands" || lower == "-@all") {
    SetAllCommands(false);
  } else {
    return false;
  }
  return true;
}

void Selector::SetAllCommands(bool allowed) {
  from_all_ = allowed;
  allowed ? commands_.set() : commands_.reset();
  first_arguments_.clear();
  command_rules_.clear();
}

RuleError Selector::AddKeys(std::string_view rule) {
  if (all_keys_) return RuleError::kKeysAfterAll;
  bool reads = rule[0] == '~';
  bool writes = reads;
  size_t at = 1;
  // Valkey: "%RW" without its ~ is taken, and names the empty key.
  for (; rule[0] == '%' && at < rule.size() && rule[at] != '~'; ++at) {
    const char letter = rule[at] >= 'a' ? static_cast<char>(rule[at] - 32) : rule[at];
    bool* const use = letter == 'R' ? &reads : letter == 'W' ? &writes : nullptr;
    if (use == nullptr || *use) return RuleError::kSyntax;
    *use = true;
  }
  if (!reads && !writes) return RuleError::kSyntax;
  if (rule[0] == '%' && at < rule.size()) ++at;
  const std::string_view glob = rule.substr(at);
  if (HasBlanks(glob)) return RuleError::kSyntax;
  const size_t position = FindOrAddPosition(
      sorted_keys_, glob, [this](uint32_t i) -> std::string_view { return keys_[i].glob.text(); });
  if (position == keys_.size()) keys_.push_back({Pattern(glob)});
  keys_[position].reads |= reads;
  keys_[position].writes |= writes;
  return RuleError::kNone;
}

RuleError Selector::AddChannels(std::string_view rule) {
  if (all_channels_) return RuleError::kChannelsAfterAll;
  const std::string_view glob = rule.substr(1);
  if (HasBlanks(glob)) return RuleError::kSyntax;
  const size_t position =
      FindOrAddPosition(sorted_channels_, glob,
                        [this](uint32_t i) -> std::string_view { return channels_[i].text(); });
  if (position == channels_.size()) channels_.emplace_back(glob);
  return RuleError::kNone;
}

// Unlike patterns, a list of databases takes the place of the one before.
RuleError Selector::SetDatabases(std::string_view list) {
  std::vector<uint32_t> databases;
  for (bool more = true; more;) {
    const size_t comma = list.find(',');
    const std::string_view word = list.substr(0, comma);
    more = comma != std::string_view::npos;
    if (more) list.remove_prefix(comma + 1);
    const std::string_view digits = word.starts_with('-') ? word.substr(1) : word;
    if (digits.empty() || digits.find_first_not_of("0123456789") != std::string_view::npos) {
      return RuleError::kSyntax;
    }
    const std::optional<int64_t> database = ParseInt64(word);
    if (!database || *database < 0 || *database > INT_MAX) return RuleError::kDatabaseOutOfRange;
    databases.push_back(static_cast<uint32_t>(*database));
  }
  std::ranges::sort(databases);
  databases.erase(std::unique(databases.begin(), databases.end()), databases.end());
  databases_ = std::move(databases);
  all_databases_ = false;
  return RuleError::kNone;
}

RuleError Selector::ChangeCommands(std::string_view rule, const Rulebook& book) {
  const Catalog& catalog = book.catalog;
  const bool allowed = rule[0] == '+';
  const std::string_view name = rule.substr(1);
  if (name.starts_with('@')) {
    const uint32_t bit = catalog.CategoryBit(name.substr(1));
    if (bit == 0) return RuleError::kUnknownName;
    NoteRule(rule[0], name);
    for (const auto& [command_name, command] : catalog.commands()) {
      if ((command.categories & bit) != 0) SetFamily(command, allowed, catalog);
    }
    return RuleError::kNone;
  }
  const size_t bar = name.rfind('|');
  if (allowed && bar != std::string_view::npos) return AllowPart(name, bar, catalog);
  const CatalogCommand* command = catalog.Find(name);
  if (command == nullptr) return RuleError::kUnknownName;
  SetFamily(*command, allowed, catalog);
  NoteRule(rule[0], command->name);
  return RuleError::kNone;
}

// "+config|get", and "+select|0": a command that is refused but for one first argument.
RuleError Selector::AllowPart(std::string_view name, size_t bar, const Catalog& catalog) {
  const CatalogCommand* whole = catalog.Find(name.substr(0, bar));
  if (whole == nullptr) return RuleError::kUnknownName;
  if (whole->is_subcommand()) return RuleError::kFirstArgumentOfSubcommand;
  if (bar + 1 == name.size()) return RuleError::kSyntax;
  if (catalog.HasSubcommands(*whole)) {
    const CatalogCommand* part = catalog.Find(name);
    if (part == nullptr) return RuleError::kUnknownName;
    SetFamily(*part, true, catalog);
  } else {
    std::vector<std::string>& arguments = first_arguments_[whole->id];
    std::string argument = config::Lower(name.substr(bar + 1));
    if (std::ranges::find(arguments, argument) == arguments.end()) {
      arguments.push_back(std::move(argument));
    }
  }
  NoteRule('+', name);
  return RuleError::kNone;
}

void Selector::SetFamily(const CatalogCommand& command, bool allowed, const Catalog& catalog) {
  first_arguments_.erase(command.id);
  catalog.ForFamily(command, [&](const CatalogCommand& one) { commands_.set(one.id, allowed); });
}

void Selector::NoteRule(char sign, std::string_view name) {
  const std::string lower = config::Lower(name);
  std::erase_if(command_rules_, [&](const std::string& rule) { return IsAbout(rule, lower); });
  command_rules_.push_back(sign + lower);
}

// ---- decisions ----

Verdict Selector::Check(const Access& access) const {
  if (!all_databases_) {
    if (const Verdict verdict = CheckDatabases(access); !verdict.allowed()) return verdict;
  }
  if (!AllowsCommand(access)) return {Denial::kCommand};
  if (!all_keys_) {
    for (const KeyUse& use : access.keys) {
      if (!AllowsKey(access.words[use.word], use.reads, use.writes)) {
        return {Denial::kKey, use.word};
      }
    }
  }
  for (const ChannelUse& use : access.channels) {
    if (!AllowsChannel(access.words[use.word], use.is_pattern)) return {Denial::kChannel, use.word};
  }
  return {};
}

Verdict Selector::CheckDatabases(const Access& access) const {
  for (const DatabaseUse& use : access.databases) {
    if (!AllowsDatabase(use.database)) return {Denial::kDatabase, use.word};
  }
  // They are ascending and distinct: the first `every_database` of them are all when they count from 0 without a gap.
  const size_t all = access.every_database;
  if (all == 0 || (databases_.size() >= all && databases_[all - 1] == all - 1)) return {};
  return {Denial::kDatabase};
}

bool Selector::AllowsDatabase(uint32_t database) const {
  return all_databases_ || std::ranges::binary_search(databases_, database);
}

bool Selector::AllowsCommand(const Access& access) const {
  if (commands_[access.command] || access.for_everyone) return true;
  const auto arguments = first_arguments_.find(access.command);
  if (arguments == first_arguments_.end() || access.words.size() <= access.first_argument) {
    return false;
  }
  const std::string given = config::Lower(access.words[access.first_argument]);
  return std::ranges::find(arguments->second, given) != arguments->second.end();
}

bool Selector::AllowsAtOnce(uint32_t command, std::string_view key, bool reads, bool writes) const {
  return all_databases_ && commands_[command] && AllowsKey(key, reads, writes);
}

bool Selector::AllowsKey(std::string_view key, bool reads, bool writes) const {
  if (all_keys_) return true;
  for (const KeyPattern& pattern : keys_) {
    const bool may = (pattern.reads || !reads) && (pattern.writes || !writes);
    if (may && pattern.glob.Matches(key)) return true;
  }
  return false;
}

bool Selector::AllowsChannel(std::string_view name, bool is_pattern) const {
  return all_channels_ || std::ranges::any_of(channels_, [&](const Pattern& glob) {
           return is_pattern ? glob.text() == name : glob.Matches(name);
         });
}

bool Selector::ReadsEveryKey() const {
  return all_keys_ || std::ranges::any_of(keys_, [](const KeyPattern& pattern) {
           return pattern.reads && pattern.glob.text() == "*";
         });
}

// ---- normal form ----

std::string Selector::Rules() const {
  std::string rules = KeyRules();
  if (!rules.empty()) rules += ' ';
  if (!all_channels_) rules += "resetchannels ";
  const std::string channels = ChannelRules();
  if (!channels.empty()) rules += channels + ' ';
  if (!all_databases_) rules += (databases_.empty() ? "resetdbs" : DatabaseRules()) + ' ';
  return rules + CommandRules();
}

std::string Selector::CommandRules() const {
  std::string rules = from_all_ ? "+@all" : "-@all";
  for (const std::string& rule : command_rules_) rules += ' ' + rule;
  return rules;
}

std::string Selector::KeyRules() const {
  if (all_keys_) return "~*";
  std::string rules;
  for (const KeyPattern& pattern : keys_) {
    if (!rules.empty()) rules += ' ';
    rules += pattern.reads && pattern.writes ? "~" : pattern.reads ? "%R~" : "%W~";
    rules += pattern.glob.text();
  }
  return rules;
}

std::string Selector::ChannelRules() const {
  if (all_channels_) return "&*";
  std::string rules;
  for (const Pattern& glob : channels_) rules += (rules.empty() ? "&" : " &") + glob.text();
  return rules;
}

std::string Selector::DatabaseRules() const {
  if (all_databases_) return "alldbs";
  return databases_.empty() ? "" : fmt::format("db={}", fmt::join(databases_, ","));
}

}  // namespace norn::acl
