#include "engine/command/access.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/command/acl_category.h"
#include "engine/command/replies.h"
#include "engine/config/options.h"

namespace norn {
namespace {

// Valkey has them, and configurations name them: a rule about one of these changes nothing here.
constexpr std::string_view kCommandsOfOthers[] = {
    "acl|digest",    "client|tracking", "config|info", "module|load", "module|loadex",
    "module|unload", "monitor",         "phdel",       "phget",       "phgetall",
    "phmget",        "phmset",          "phpathcount", "phpathdel",   "phpathexists",
    "phpathscan",    "phprefixes",      "phscan",      "phset"};

constexpr uint32_t kKeyspaceBits =
    AclCategoryBit("keyspace") | AclCategoryBit("read") | AclCategoryBit("write");

bool NamesKeys(const CommandSpec& spec) {
  return std::any_of(spec.key_specs, spec.key_specs + spec.key_spec_count,
                     [](const KeySpec& keys) { return (keys.flags & kKeyNotKey) == 0; });
}

// What key flags mean to rules.
bool Reads(uint32_t flags) { return (flags & kKeyAccess) != 0; }
bool Writes(uint32_t flags) { return (flags & (kKeyInsert | kKeyUpdate | kKeyDelete)) != 0; }

// What a command line touches, in the form that rules are asked in.
class Touched {
 public:
  Touched(const acl::User& user, const CommandLineOf& line) : line_(line) {
    if (user.asks_keys()) FindKeyUses();
    if (user.asks_channels() && line.spec.Has(kPubSub)) FindChannels();
    if (user.asks_databases()) FindDatabases();
    access_.command = line.spec.id;
    access_.for_everyone = line.spec.Has(kNoAuth);
    access_.first_argument = line.spec.parent == nullptr ? 1 : 2;
    access_.words = line.words;
    access_.keys = keys_;
    access_.channels = channels_;
    access_.databases = databases_;
  }
  Touched(const Touched&) = delete;

  const acl::Access& access() const { return access_; }

 private:
  bool HasConditions() const { return line_.spec.Has(kRunsMulti) && line_.words.size() > 1; }

  void FindKeyUses() {
    const CommandSpec& spec = line_.spec;
    if (spec.key_spec_count == 0 && !HasConditions()) return;
    // Keys of one specification are used alike; COPY reads the first and writes the second.
    const KeySpec& keys = spec.key_specs[0];
    if (!spec.simple_keys || spec.key_spec_count > 1 || (keys.flags & kKeyNotKey) != 0) {
      for (const KeyPosition& key : FindKeysForAccess(spec, line_.words)) {
        AddKey(key.word, NORN_PLANTED("first-key-rights") ? keys.flags : key.flags);
      }
      return;
    }
    const bool variable = (keys.flags & kKeyVariableFlags) != 0;
    const uint32_t flags = variable ? spec.key_flags(line_.words) : keys.flags;
    const auto count = static_cast<int>(line_.words.size());
    const int last = spec.last_key >= 0 ? spec.last_key : count + spec.last_key;
    for (int at = spec.first_key; at <= last && at < count; at += spec.key_step) {
      AddKey(static_cast<size_t>(at), flags);
    }
  }

  void AddKey(size_t word, uint32_t flags) { keys_.push_back({word, Reads(flags), Writes(flags)}); }

  // Those that a command hears or speaks on; to stop listening needs no right.
  void FindChannels() {
    const Placement placement = line_.spec.placement;
    const bool patterns = line_.spec.Has(kHearsPatterns);
    const bool speaks = placement == Placement::kChannel;
    if (!patterns && !speaks && placement != Placement::kChannels) return;
    const size_t end = speaks ? 2 : line_.words.size();
    for (size_t at = 1; at < end; ++at) channels_.push_back({at, patterns});
  }

  void FindDatabases() {
    const CommandSpec& spec = line_.spec;
    if (spec.Has(kEveryDb)) {
      access_.every_database = line_.databases;
      return;
    }
    const bool in_present_db =
        NamesKeys(spec) || HasConditions() || (spec.acl_bits & kKeyspaceBits) != 0;
    if (in_present_db && !spec.Has(kSwapsDbs)) databases_.push_back({0, line_.db});
    if (spec.Has(kSelectsDb) || spec.Has(kSwapsDbs)) AddDatabase(1);
    if (spec.Has(kLeavesDb) || spec.Has(kSwapsDbs)) AddDatabase(2);
    if (!spec.Has(kMayLeaveDb)) return;
    for (size_t at = 3; at + 1 < line_.words.size(); ++at) {
      if (WordIs(line_.words[at], "db")) AddDatabase(++at);
    }
  }

  // One that does not exist is the command's own mistake.
  void AddDatabase(size_t at) {
    const std::optional<int64_t> database = ParseInt64(line_.words[at]);
    if (!database || *database < 0 || *database >= line_.databases) return;
    databases_.push_back({at, static_cast<uint32_t>(*database)});
  }

  const CommandLineOf& line_;
  absl::InlinedVector<acl::KeyUse, 8> keys_;
  absl::InlinedVector<acl::ChannelUse, 4> channels_;
  absl::InlinedVector<acl::DatabaseUse, 4> databases_;
  acl::Access access_;
};

// How a command uses its key, where that is its second word and all that it touches; else none of these bits.
enum OneKey : uint8_t { kHasOneKey = 1, kReadsIt = 2, kWritesIt = 4 };

uint8_t OneKeyOf(const CommandSpec& spec) {
  const bool has_one = spec.simple_keys && spec.key_spec_count == 1 && spec.first_key == 1 &&
                       spec.last_key == 1 && (spec.key_specs[0].flags & kKeyNotKey) == 0;
  if (!has_one) return 0;
  const uint32_t flags = spec.key_specs[0].flags;
  // SET with GET reads as well: without a look at the words, it may.
  const bool variable = (flags & kKeyVariableFlags) != 0;
  return static_cast<uint8_t>(kHasOneKey | (variable || Reads(flags) ? kReadsIt : 0) |
                              (variable || Writes(flags) ? kWritesIt : 0));
}

}  // namespace

const acl::Catalog& AclCatalog() {
  static const acl::Catalog catalog = [] {
    std::vector<acl::CatalogCommand> commands;
    for (uint32_t id = 0; id < CommandIdCount(); ++id) {
      const CommandSpec& spec = CommandById(id);
      commands.push_back({spec.full_name, id, spec.acl_bits});
    }
    for (const std::string_view name : kCommandsOfOthers) {
      const auto id = static_cast<uint32_t>(commands.size());
      if (FindByFullName(name) == nullptr) commands.push_back({name, id, 0});
    }
    return acl::Catalog({kAclCategoryNames.begin(), kAclCategoryNames.end()}, commands);
  }();
  return catalog;
}

acl::Rulebook RulebookOf(const config::Options& options, const acl::Roles* roles) {
  return {AclCatalog(), options.acl_pubsub_default == config::AclPubsubDefault::kAllChannels,
          roles};
}

bool AllowedAtOnce(const acl::User& user, const CommandSpec& spec,
                   std::span<const std::string_view> words) {
  static const std::vector<uint8_t> uses = [] {
    std::vector<uint8_t> all;
    for (uint32_t id = 0; id < CommandIdCount(); ++id) all.push_back(OneKeyOf(CommandById(id)));
    return all;
  }();
  const uint8_t use = uses[spec.id];
  return use != 0 && words.size() > 1 &&
         user.root().AllowsAtOnce(spec.id, words[1], (use & kReadsIt) != 0, (use & kWritesIt) != 0);
}

acl::Verdict CheckAccess(const acl::User& user, const CommandLineOf& line) {
  return user.Check(Touched(user, line).access());
}

bool MayReadEveryKey(const acl::User& user, const CommandLineOf& line) {
  return user.AllowsWithEveryKey(Touched(user, line).access());
}

std::string DenialText(const acl::User& user, const CommandLineOf& line, acl::Verdict verdict) {
  switch (verdict.denial) {
    case acl::Denial::kKey:
      return "No permissions to access a key";
    case acl::Denial::kChannel:
      return "No permissions to access a channel";
    case acl::Denial::kDatabase:
      return "No permissions to access database";
    default:
      return fmt::format("User {} has no permissions to run the '{}' command", user.name(),
                         line.spec.full_name);
  }
}

std::string DenialDetails(const acl::User& user, const CommandLineOf& line, acl::Verdict verdict) {
  const std::string_view word = line.words[verdict.word];
  switch (verdict.denial) {
    case acl::Denial::kKey:
      return fmt::format("User {} has no permissions to access the '{}' key", user.name(), word);
    case acl::Denial::kChannel:
      return fmt::format("User {} has no permissions to access the '{}' channel", user.name(),
                         word);
    case acl::Denial::kDatabase:
      return fmt::format("User {} has no permissions to access database {}", user.name(), word);
    default:
      return DenialText(user, line, verdict);
  }
}

std::string_view DeniedObject(const CommandLineOf& line, acl::Verdict verdict) {
  const bool whole = verdict.denial == acl::Denial::kCommand || verdict.word == 0;
  return whole ? line.spec.full_name : line.words[verdict.word];
}

}  // namespace norn
