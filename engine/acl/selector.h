#pragma once
// One set of rules: which commands, on which keys, channels and databases. A user has one of its own and any number in
// parentheses; an access is allowed when one of them allows all of it.

#include <bitset>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/access.h"
#include "engine/acl/catalog.h"
#include "engine/acl/pattern.h"

namespace norn::acl {

// Why a rule is refused.
enum class RuleError : uint8_t {
  kNone,
  kSyntax,
  kUnknownName,  // of a command or category
  kKeysAfterAll,
  kChannelsAfterAll,
  kNoSuchPassword,
  kBadHash,
  kBadRate,
  kFirstArgumentOfSubcommand,
  kDatabaseOutOfRange,
  kNoSuchRole,
};
std::string_view TextOf(RuleError error);

class Role;
using RoleRef = std::shared_ptr<const Role>;
using Roles = std::map<std::string, RoleRef, std::less<>>;  // by name

// What rules are read by.
struct Rulebook {
  const Catalog& catalog;
  bool all_channels = false;  // acl-pubsub-default: new sets of rules allow all channels
  // Those that a user may be given. Null: any name is taken, and grants nothing before User::Bind.
  const Roles* roles = nullptr;
};

class Selector {
 public:
  explicit Selector(const Rulebook& book) : all_channels_(book.all_channels) {}

  // One rule, all or nothing.
  RuleError Apply(std::string_view rule, const Rulebook& book);

  // Nothing is refused, whatever it is.
  bool allows_all() const {
    return all_keys_ && all_channels_ && all_databases_ && commands_.all();
  }
  bool all_keys() const { return all_keys_; }
  bool all_channels() const { return all_channels_; }
  bool all_databases() const { return all_databases_; }

  Verdict Check(const Access& access) const;
  // At a glance, for a command that touches one key of the present database and nothing else. False: Check has to decide.
  bool AllowsAtOnce(uint32_t command, std::string_view key, bool reads, bool writes) const;
  bool AllowsChannel(std::string_view name, bool is_pattern) const;
  bool AllowsKey(std::string_view key, bool reads, bool writes) const;
  bool ReadsEveryKey() const;

  // ---- in normal form: rules that give the same when they are applied to an empty set ----
  std::string Rules() const;
  std::string CommandRules() const;   // "-@all +get"
  std::string KeyRules() const;       // "~a* %R~b*"
  std::string ChannelRules() const;   // "&a*"
  std::string DatabaseRules() const;  // "alldbs", "db=0,2" or ""

 private:
  struct KeyPattern {
    Pattern glob;
    bool reads = false;
    bool writes = false;
  };

  // Each is asked in turn; false: the rule is none of its own.
  bool ApplyWord(std::string_view lower);
  RuleError AddKeys(std::string_view rule);
  RuleError AddChannels(std::string_view rule);
  RuleError SetDatabases(std::string_view list);
  RuleError ChangeCommands(std::string_view rule, const Rulebook& book);
  RuleError AllowPart(std::string_view name, size_t bar, const Catalog& catalog);
  void SetFamily(const CatalogCommand& command, bool allowed, const Catalog& catalog);
  void NoteRule(char sign, std::string_view name);
  void SetAllCommands(bool allowed);

  Verdict CheckDatabases(const Access& access) const;
  bool AllowsDatabase(uint32_t database) const;
  bool AllowsCommand(const Access& access) const;

  bool all_keys_ = false;
  bool all_channels_;
  bool all_databases_ = true;
  bool from_all_ =
      false;  // the command rules begin with +@all: commands of later versions are allowed too
  std::bitset<kCommandsMax> commands_;
  std::map<uint32_t, std::vector<std::string>> first_arguments_;  // +select|0, by id; lower case
  std::vector<std::string> command_rules_;                        // "+get", in order
  std::vector<KeyPattern> keys_;
  std::vector<Pattern> channels_;
  // The positions in keys_ and channels_, in the order of their texts.
  std::vector<uint32_t> sorted_keys_;
  std::vector<uint32_t> sorted_channels_;
  std::vector<uint32_t> databases_;  // ascending
};

// The rules that users and roles share. The first selector takes those that are not in parentheses. Requires one.
RuleError ApplyToSelectors(std::vector<Selector>* selectors, std::string_view rule,
                           const Rulebook& book);

}  // namespace norn::acl
