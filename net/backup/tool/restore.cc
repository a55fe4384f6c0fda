#include "net/backup/tool/restore.h"

#include <absl/container/flat_hash_set.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "engine/base/hash.h"
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/persist/rdb_format.h"
#include "engine/shared_config/settings_script.h"
#include "net/backup/tool/key_sender.h"
#include "net/backup/tool/target_archives.h"
#include "net/backup/tool/target_memory.h"

namespace norn::net::backup {
namespace {

constexpr int64_t kMinuteMs = 60'000;
// Later expiry times are counted as this one.
constexpr int64_t kFarMinutes = int64_t{7} * 24 * 60;
// A count may be too low while keys migrate.
constexpr int kCountsMax = 10;

// The sum of "db0:keys=5,..." in a reply of INFO keyspace.
uint64_t KeysInInfo(std::string_view info) {
  constexpr std::string_view kField = ":keys=";
  uint64_t keys = 0;
  for (size_t at = info.find(kField); at != std::string_view::npos; at = info.find(kField)) {
    info.remove_prefix(at + kField.size());
    keys += ParseUint64(info.substr(0, info.find(','))).value_or(0);
  }
  return keys;
}

// Such a hash is deleted with its last field, so it may be gone at any time.
bool HasFieldDeadlines(std::string_view payload) {
  CHECK(!payload.empty());
  const auto type = static_cast<uint8_t>(payload.front());
  return type == persist::kRdbTypeHash2 || type == persist::kRdbTypeHashRedis ||
         type == persist::kRdbTypeHashListpackRedis;
}

class BackupRestorer {
 public:
  BackupRestorer(env::Env& env, const Access& access, const Backup& backup, const Tell& tell,
                 const RestoreOptions& options)
      : env_(env),
        tell_(tell),
        backup_(backup),
        options_(options),
        is_live_(options.existing != RestoreOptions::Existing::kRefuse),
        is_partial_(access.partial),
        primaries_(env, access),
        memory_(env, primaries_, tell),
        sender_(env, primaries_, tell, options.existing != RestoreOptions::Existing::kKeep) {}

  absl::Status Check() {
    return Insist([this] { return CheckTarget(); });
  }

  absl::Status Run() {
    const Definitions& found = backup_.definitions;
    if (found.selected_keys == 0 && !options_.keys.has_all()) {
      return absl::NotFoundError("no key matches --match, --db and --slots");
    }
    if (absl::Status status = Check(); !status.ok()) return status;
    if (options_.dry_run) {
      tell_(fmt::format("Would restore {} keys, {} into {} shards. Nothing was written.",
                        found.selected_keys - found.expired_keys, found.Describe(),
                        primaries_.list().size()));
      return absl::OkStatus();
    }
    const uint64_t evicted_before = memory_.AskEvictedKeys();
    absl::Status status = Insist([this] { return LoadLibraries(); });
    if (status.ok()) status = DefineIndexes();
    if (status.ok()) status = SendSettings(CompressionSettings());
    if (status.ok()) status = SendKeys();
    if (status.ok() && !is_live_) status = CheckCount(evicted_before);
    if (!status.ok()) {
      tell_(is_live_
                ? "The target may have a part of the backup. The restore can be repeated."
                : "The target may have a part of the backup. Empty it before another attempt.");
      return status;
    }
    if (status = Insist([this] { return Persist(); }); !status.ok()) {
      tell_("The target has all keys, but not on its disk. Keep the backup until SAVE succeeds.");
      return status;
    }
    if (const uint64_t evicted = memory_.AskEvictedKeys(); evicted > evicted_before) {
      tell_(fmt::format("Warning: the target has evicted {} keys meanwhile",
                        evicted - evicted_before));
    }
    TellResult();
    return options_.with_settings ? LoadSettings() : status;
  }

 private:
  // `step` may run more than once.
  absl::Status Insist(absl::FunctionRef<absl::Status()> step) {
    Patience patience(env_, primaries_, tell_);
    for (;;) {
      absl::Status status = primaries_.Refresh();
      if (status.ok()) status = step();
      if (status.ok() || !patience.TriesAgain(status)) return status;
    }
  }

  absl::Status CountKeys(uint64_t* keys) {
    const auto infos = primaries_.AskEach(primaries_.Addresses(), {"INFO", "keyspace"});
    if (!infos.ok()) return infos.status();
    *keys = 0;
    for (const Reply& info : *infos) *keys += KeysInInfo(info.text);
    return absl::OkStatus();
  }

  // R1
  absl::Status CheckTarget() {
    SlotSet unowned;
    for (const ShardEntry& shard : backup_.manifest.shards) unowned |= shard.slots;
    unowned &= options_.keys.slots;
    for (const Primary& primary : primaries_.list()) unowned -= primary.slots;
    if (const std::optional<SlotId> first = unowned.NextFrom(0)) {
      return absl::FailedPreconditionError(fmt::format(
          "{} slots have no owner in the target, the first is {}", unowned.count(), first->value));
    }
    uint64_t keys = 0;
    if (absl::Status status = CountKeys(&keys); !status.ok()) return status;
    if (keys > 0 && !is_live_) {
      return absl::FailedPreconditionError(
          fmt::format("the target has {} keys: a backup is restored only into an empty one, unless "
                      "you give --keep-existing or --replace",
                      keys));
    }
    const Int64Text last_db(backup_.definitions.last_db);
    absl::Status status =
        primaries_.AskEach(primaries_.Addresses(), {"SELECT", last_db.view()}).status();
    if (absl::IsFailedPrecondition(status)) {
      return absl::FailedPreconditionError(
          fmt::format("the backup uses database {}: raise databases or cluster-databases ({})",
                      last_db.view(), MessageOf(status)));
    }
    if (status.ok() && !is_live_) status = CheckIndexNames();
    if (status.ok()) status = CheckValueLimit();
    if (status.ok())
      status = memory_.CheckFit(backup_.definitions.bytes_by_slot, !CompressionSettings().empty());
    return status.ok() ? CheckSettings() : status;
  }

  absl::StatusOr<Reply> AskIn(DbIndex db, const std::vector<std::string_view>& command) {
    const std::string address = primaries_.list().front().address;
    const auto selected = primaries_.Ask(address, {"SELECT", Int64Text(db.value).view()});
    return selected.ok() ? primaries_.Ask(address, command) : selected;
  }

  absl::Status CheckIndexNames() {
    for (const IndexService::Command& command : backup_.definitions.indexes) {
      const absl::StatusOr<Reply> names = AskIn(command.db, {"FT._LIST"});
      if (!names.ok()) return names.status();
      if (std::ranges::find(names->elements, command.args[1], &Reply::text) ==
          names->elements.end())
        continue;
      return absl::FailedPreconditionError(
          fmt::format("the target has an index {}: a backup is restored only into an empty one",
                      QuoteWord(command.args[1])));
    }
    return absl::OkStatus();
  }

  // A user without CONFIG learns of the limit when a value meets it.
  absl::Status CheckValueLimit() {
    const auto limits =
        primaries_.AskEach(primaries_.Addresses(), {"CONFIG", "GET", "proto-max-bulk-len"});
    const uint64_t needed = backup_.definitions.largest_payload_bytes;
    for (const Reply& limit : limits.value_or(std::vector<Reply>())) {
      if (limit.elements.size() != 2) continue;
      if (ParseUint64(limit.elements[1].text).value_or(needed) >= needed) continue;
      return absl::FailedPreconditionError(
          fmt::format("the largest value takes {} bytes: raise proto-max-bulk-len and "
                      "client-query-buffer-limit",
                      needed));
    }
    return absl::OkStatus();
  }

  // An endpoint also loads them on shards that are added later.
  absl::Status LoadLibraries() {
    const std::string& endpoint = primaries_.endpoint();
    const std::vector<std::string> addresses =
        endpoint.empty() ? primaries_.Addresses() : std::vector<std::string>{endpoint};
    for (const std::string& code : backup_.definitions.libraries) {
      std::vector<std::string_view> load = {"FUNCTION", "LOAD", "REPLACE", code};
      if (is_live_) load.erase(load.begin() + 2);
      for (const std::string& address : addresses) {
        const absl::Status loaded = primaries_.Ask(address, load).status();
        const bool stays = is_live_ && MessageOf(loaded).ends_with(" already exists");
        if (!loaded.ok() && !stays) return loaded;
      }
    }
    return absl::OkStatus();
  }

  // An index definition propagates to the other nodes automatically.
  absl::Status DefineIndexes() {
    for (const IndexService::Command& command : backup_.definitions.indexes) {
      bool was_sent = false;
      const absl::Status status = Insist([&] {
        const absl::Status sent =
            AskIn(command.db, {command.args.begin(), command.args.end()}).status();
        // An earlier attempt may have run although its reply was lost.
        const bool repeats = std::exchange(was_sent, true) || is_live_;
        return repeats && MessageOf(sent).ends_with(" already exists") ? absl::OkStatus() : sent;
      });
      if (!status.ok()) {
        return {status.code(), fmt::format("{} {}: {}", command.args[0], QuoteWord(command.args[1]),
                                           MessageOf(status))};
      }
    }
    return absl::OkStatus();
  }

  absl::Status SendKeys() {
    began_ms_ = env_.clock().Wall().unix_ms();
    SlotSet seen;
    for (const ShardEntry& shard : backup_.manifest.shards) {
      files_overlap_ |= seen.Intersects(shard.slots);
      seen |= shard.slots;
    }
    const bool first_wins = options_.existing == RestoreOptions::Existing::kKeep;
    for (const bool of_owner : {first_wins, !first_wins}) {  // R2
      const KeyVisit send = [this, of_owner](const persist::RdbEntry& entry,
                                             std::string_view payload) {
        return SendKey(entry, payload, of_owner);
      };
      for (const ShardEntry& shard : backup_.manifest.shards) {
        const SlotSet& slots = of_owner ? shard.slots : shard.importing;
        if (slots.empty()) continue;
        Definitions again;
        const auto read = ReadShardFile(env_.disk(), backup_.PathOf(shard.name),
                                        {slots, options_.keys, send}, &again);
        if (!read.ok()) return read.status();
        if (absl::Status status = sender_.Flush(); !status.ok()) return status;
      }
    }
    return absl::OkStatus();
  }

  absl::Status SendKey(persist::RdbEntry entry, std::string_view payload, bool of_owner) {
    const bool lasts = entry.deadline_ms == kNoDeadline;
    if (!lasts && options_.shifts_expiry) {
      const int64_t age_ms = began_ms_ - static_cast<int64_t>(backup_.manifest.taken_unix_ms);
      entry.deadline_ms +=
          std::clamp<int64_t>(age_ms, 0, INT64_MAX - 1 - std::max<int64_t>(entry.deadline_ms, 0));
    }
    if (!lasts && entry.deadline_ms <= began_ms_) {
      ++expired_;
      return absl::OkStatus();
    }
    const int64_t far = began_ms_ / kMinuteMs + kFarMinutes;
    const int64_t minute = lasts ? INT64_MAX : std::min(entry.deadline_ms / kMinuteMs, far);
    if (files_overlap_ && !names_.insert(HashBytes(entry.key, entry.db.value)).second) {
      ++repeated_;
    } else if (of_owner && !HasFieldDeadlines(payload)) {
      ++by_minute_[minute];
    }
    progress_.Note("keys", ++sent_);
    absl::Status status = sender_.Add(entry, payload);
    if (status.ok() && archives_.IsDueAfter(entry.key.size() + payload.size())) {
      status = sender_.Flush();
      if (status.ok()) archives_.AwaitRoom();
    }
    if (!status.ok() || !memory_.IsDueAfter(entry.key.size() + payload.size())) return status;
    status = sender_.Flush();
    return status.ok() ? memory_.AwaitRoom() : status;
  }

  void TellResult() const {
    for (const std::string& module : backup_.definitions.skipped_modules) {
      tell_(fmt::format("Warning: what the module {} keeps beside its keys is left out",
                        QuoteWord(module)));
    }
    if (repeated_ > 0) tell_(fmt::format("Warning: {} keys are in several files", repeated_));
    if (expired_ > 0) tell_(fmt::format("Left out {} keys that have expired", expired_));
    if (sender_.kept() > 0) tell_(fmt::format("Kept {} keys of the target", sender_.kept()));
    tell_(fmt::format("Restored {} keys, {} into {} shards", sent_ - sender_.kept(),
                      backup_.definitions.Describe(), primaries_.list().size()));
  }

  // A role that a file defined is not in the backup. Roles come before users there.
  absl::Status CheckRoles(const std::vector<std::vector<std::string>>& commands) {
    constexpr std::string_view kRoleRule = "role=";
    std::set<std::string> known;
    for (const std::vector<std::string>& args : commands) {
      if (args[1] == "SETROLE") known.insert(args[2]);
      if (args[1] != "SETUSER" || !args.back().starts_with(kRoleRule)) continue;
      const std::vector<std::string> roles =
          absl::StrSplit(args.back().substr(kRoleRule.size()), ',');
      for (const std::string& role : roles) {
        if (!known.insert(role).second) continue;
        const auto found = primaries_.AskEach(primaries_.Addresses(), {"ACL", "GETROLE", role});
        if (!found.ok()) return found.status();
        if (std::ranges::none_of(*found, [](const Reply& one) { return one.elements.empty(); }))
          continue;
        return absl::FailedPreconditionError(
            fmt::format("the user {} has the role {}, which is not in the backup: define it in the "
                        "target first",
                        QuoteWord(args[2]), QuoteWord(role)));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CheckSettings() {
    if (!options_.with_settings) return absl::OkStatus();
    if (backup_.settings.empty()) {
      return absl::FailedPreconditionError("the backup has no shared users or options");
    }
    const auto commands = shared_config::ParseSettingsScript(backup_.settings);
    if (!commands) {
      return absl::DataLossError("the shared users and options are malformed");
    }
    if (!primaries_.endpoint().empty() || primaries_.list().front().id.empty()) {
      return CheckRoles(*commands);
    }
    return absl::FailedPreconditionError(
        "users and options reach all nodes only through an endpoint: give its address");
  }

  using Settings = std::vector<std::vector<std::string>>;

  // Returns the settings that switch value-compression on, if any. They must be in force before the first key.
  Settings CompressionSettings() const {
    if (!options_.with_settings) return {};
    Settings commands = shared_config::ParseSettingsScript(backup_.settings).value_or(Settings());
    std::erase_if(commands, [](const std::vector<std::string>& args) {
      return args[0] != "CONFIG" || !args[2].starts_with("value-compression");
    });
    const auto switches_on = [](const std::vector<std::string>& args) {
      return WordIs(args[3], "yes");
    };
    return std::ranges::any_of(commands, switches_on) ? commands : Settings();
  }

  absl::Status SendSettings(const Settings& commands) {
    for (const std::vector<std::string>& args : commands) {
      const absl::Status status = Insist([&] {
        const std::string& endpoint = primaries_.endpoint();
        const std::string address = endpoint.empty() ? primaries_.list().front().address : endpoint;
        return primaries_.Ask(address, {args.begin(), args.end()}).status();
      });
      if (status.ok()) continue;
      return {status.code(),
              fmt::format("{} {} {}: {}", args[0], args[1], QuoteWord(args[2]), MessageOf(status))};
    }
    return absl::OkStatus();
  }

  absl::Status LoadSettings() {
    const Settings commands =
        shared_config::ParseSettingsScript(backup_.settings).value_or(Settings());
    if (absl::Status status = SendSettings(commands); !status.ok()) return status;
    tell_(fmt::format("Restored {} users and options", commands.size()));
    return absl::OkStatus();
  }

  uint64_t EvictionsAllowed(uint64_t keys) const {
    constexpr uint64_t kBufferBytes = uint64_t{1} << 20;
    // With other dictionaries, the keys of a full cache may take a little more than they did.
    if (is_partial_ || memory_.needs_compression()) return keys / 10;
    const std::vector<NeededMemory>& sizes = backup_.definitions.bytes_by_slot;
    const uint64_t key_bytes =
        std::accumulate(sizes.begin(), sizes.end(), NeededMemory{}).plain_bytes / keys + 1;
    return std::min(keys / 10, primaries_.list().size() * (kBufferBytes / key_bytes + 1));
  }

  // R3
  absl::Status CheckCount(uint64_t evicted_before) {
    uint64_t expected = 0;
    const int64_t next_minute = env_.clock().Wall().unix_ms() / kMinuteMs + 1;
    for (const auto& [minute, keys] : by_minute_) expected += minute > next_minute ? keys : 0;
    Patience pauses(env_, primaries_, tell_);
    uint64_t keys = 0;
    for (int count = 0; count < kCountsMax; ++count) {
      const absl::Status status = Insist([&] { return CountKeys(&keys); });
      if (!status.ok() || keys >= expected) return status;
      const uint64_t missing = expected - keys;
      if (missing <= EvictionsAllowed(expected) &&
          memory_.AskEvictedKeys() >= evicted_before + missing)
        return status;
      pauses.TriesAgain(absl::UnavailableError("keys are missing"));
    }
    return absl::DataLossError(
        fmt::format("the target has {} keys, and should have {}: it has evicted some (maxmemory, "
                    "key-groups), lost them in "
                    "a failover, or a client has deleted them",
                    keys, expected));
  }

  // R4
  absl::Status Persist() {
    Progress progress(env_, tell_);
    const std::vector<std::string> all = primaries_.Addresses();
    for (std::vector<std::string> saving = all; !saving.empty();) {
      const auto replies = primaries_.AskEach(saving, {"SNAPSHOT", "PERSIST"});
      if (!replies.ok()) return replies.status();
      std::vector<std::string> left;
      for (size_t i = 0; i < saving.size(); ++i) {
        if ((*replies)[i].text == "0") left.push_back(saving[i]);
      }
      saving = std::move(left);
      progress.Note("shards saved", all.size() - saving.size());
    }
    return absl::OkStatus();
  }

  env::Env& env_;
  const Tell& tell_;
  const Backup& backup_;
  const RestoreOptions& options_;
  const bool is_live_;  // the target may have keys
  const bool is_partial_;
  Primaries primaries_;
  TargetMemory memory_;
  TargetArchives archives_{env_, primaries_, tell_};
  KeySender sender_;
  Progress progress_{env_, tell_};
  int64_t began_ms_ = 0;
  uint64_t sent_ = 0;
  uint64_t expired_ = 0;
  uint64_t repeated_ = 0;
  std::map<int64_t, uint64_t> by_minute_;  // keys that were sent, by when they expire
  bool files_overlap_ = false;
  absl::flat_hash_set<uint64_t> names_;  // if so: hashes of the keys that were sent
};

}  // namespace

absl::Status CheckRestoreTarget(env::Env& env, const Access& access, const Backup& backup,
                                const Tell& tell, const RestoreOptions& options) {
  return BackupRestorer(env, access, backup, tell, options).Check();
}

absl::Status RestoreVerified(env::Env& env, const Access& access, const Backup& backup,
                             const Tell& tell, const RestoreOptions& options) {
  return BackupRestorer(env, access, backup, tell, options).Run();
}

absl::Status RestoreBackup(env::Env& env, const Access& access, const std::string& folder,
                           const Tell& tell, const RestoreOptions& options) {
  const absl::StatusOr<Backup> backup =
      VerifyBackup(env.disk(), folder, tell, options.SelectionAt(env.clock().Wall()));
  return backup.ok() ? RestoreVerified(env, access, *backup, tell, options) : backup.status();
}

absl::Status RestoreSnapshots(env::Env& env, const Access& access,
                              const std::vector<std::string>& paths, const Tell& tell,
                              const RestoreOptions& options) {
  Backup backup{.folder = ""};
  for (const std::string& path : paths) {
    backup.manifest.shards.push_back({.name = path, .slots = SlotSet::All()});
  }
  const absl::Status status =
      SurveyFiles(env.disk(), options.SelectionAt(env.clock().Wall()), &backup);
  if (!status.ok()) return status;
  const auto created_s = static_cast<uint64_t>(backup.definitions.created_unix_s);
  if (options.shifts_expiry && (created_s == 0 || created_s > UINT32_MAX)) {
    return absl::FailedPreconditionError("no TTL can be shifted: the files do not tell their age");
  }
  backup.manifest.taken_unix_ms = created_s * 1000;
  return RestoreVerified(env, access, backup, tell, options);
}

}  // namespace norn::net::backup
