#include "net/backup/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "net/backup/key_sender.h"

namespace norn::net::backup {
namespace {

constexpr int64_t kMinuteMs = 60'000;
// Later deadlines are counted as this one.
constexpr int64_t kFarMinutes = int64_t{7} * 24 * 60;
// A count of keys that move may be short.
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

class BackupRestorer {
 public:
  BackupRestorer(env::Env& env, const Access& access, const Tell& tell)
      : env_(env), tell_(tell), primaries_(env, access) {}

  absl::Status Run(const std::string& folder) {
    absl::StatusOr<Backup> verified = VerifyBackup(env_.disk(), folder, tell_);
    if (!verified.ok()) return verified.status();
    backup_ = *std::move(verified);
    if (absl::Status status = Insist([this] { return CheckTarget(); }); !status.ok()) return status;
    absl::Status status = Insist([this] { return LoadLibraries(); });
    if (status.ok()) status = DefineIndexes();
    if (status.ok()) status = SendKeys();
    if (status.ok()) status = CheckCount();
    if (!status.ok()) {
      tell_("The target may have a part of the backup. Empty it before another attempt.");
      return status;
    }
    if (status = Insist([this] { return Persist(); }); !status.ok()) {
      tell_("The target has all keys, but not on its disk. Keep the backup until SAVE succeeds.");
      return status;
    }
    tell_(fmt::format("Restored {} keys, {} into {} shards", sent_, backup_.definitions.Describe(),
                      primaries_.list().size()));
    return status;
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
    for (const Primary& primary : primaries_.list()) unowned -= primary.slots;
    if (const std::optional<SlotId> first = unowned.NextFrom(0)) {
      return absl::FailedPreconditionError(fmt::format(
          "{} slots have no owner in the target, the first is {}", unowned.count(), first->value));
    }
    uint64_t keys = 0;
    if (absl::Status status = CountKeys(&keys); !status.ok()) return status;
    if (keys > 0) {
      return absl::FailedPreconditionError(
          fmt::format("the target has {} keys: a backup is restored only into an empty one", keys));
    }
    const Int64Text last_db(backup_.definitions.last_db);
    absl::Status status =
        primaries_.AskEach(primaries_.Addresses(), {"SELECT", last_db.view()}).status();
    if (absl::IsFailedPrecondition(status)) {
      return absl::FailedPreconditionError(
          fmt::format("the backup uses database {}: raise databases or cluster-databases ({})",
                      last_db.view(), MessageOf(status)));
    }
    if (status.ok()) status = CheckIndexNames();
    return status.ok() ? CheckValueLimit() : status;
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

  // An endpoint brings them to shards that come later too.
  absl::Status LoadLibraries() {
    const std::string& endpoint = primaries_.endpoint();
    const std::vector<std::string> addresses =
        endpoint.empty() ? primaries_.Addresses() : std::vector<std::string>{endpoint};
    for (const std::string& code : backup_.definitions.libraries) {
      const auto loaded = primaries_.AskEach(addresses, {"FUNCTION", "LOAD", "REPLACE", code});
      if (!loaded.ok()) return loaded.status();
    }
    return absl::OkStatus();
  }

  // A definition spreads by itself.
  absl::Status DefineIndexes() {
    for (const IndexService::Command& command : backup_.definitions.indexes) {
      bool was_sent = false;
      const absl::Status status = Insist([&] {
        const absl::Status sent =
            AskIn(command.db, {command.args.begin(), command.args.end()}).status();
        // An earlier attempt may have run although its reply was lost.
        const bool repeats = std::exchange(was_sent, true);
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
    KeySender sender(env_, primaries_, tell_);
    Progress progress(env_, tell_);
    const int64_t began_ms = env_.clock().Wall().unix_ms();
    for (const bool of_owner : {false, true}) {  // R2
      const KeyVisit send = [&](const persist::RdbEntry& entry, std::string_view payload) {
        const bool lasts = entry.deadline_ms == kNoDeadline;
        if (!lasts && entry.deadline_ms <= began_ms) return absl::OkStatus();
        const int64_t far = began_ms / kMinuteMs + kFarMinutes;
        if (of_owner)
          ++by_minute_[lasts ? INT64_MAX : std::min(entry.deadline_ms / kMinuteMs, far)];
        progress.Note("keys", ++sent_);
        return sender.Add(entry, payload);
      };
      for (const ShardEntry& shard : backup_.manifest.shards) {
        const SlotSet& slots = of_owner ? shard.slots : shard.importing;
        if (slots.empty()) continue;
        Definitions again;
        const auto read =
            ReadShardFile(env_.disk(), backup_.PathOf(shard.name), slots, send, &again);
        if (!read.ok()) return read.status();
      }
      if (absl::Status status = sender.Flush(); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  // R3
  absl::Status CheckCount() {
    uint64_t expected = 0;
    const int64_t next_minute = env_.clock().Wall().unix_ms() / kMinuteMs + 1;
    for (const auto& [minute, keys] : by_minute_) expected += minute > next_minute ? keys : 0;
    Patience pauses(env_, primaries_, tell_);
    uint64_t keys = 0;
    for (int count = 0; count < kCountsMax; ++count) {
      const absl::Status status = Insist([&] { return CountKeys(&keys); });
      if (!status.ok() || keys >= expected) return status;
      pauses.TriesAgain(absl::UnavailableError("keys are missing"));
    }
    return absl::DataLossError(fmt::format(
        "the target has {} keys, and should have {}: it has evicted some (maxmemory), lost them in "
        "a failover, or a client has deleted them",
        keys, expected));
  }

  // R4
  absl::Status Persist() {
    Progress progress(env_, tell_);
    const std::vector<std::string> all = primaries_.Addresses();
    for (std::vector<std::string> saving = all; !saving.empty();) {
      const auto replies = primaries_.AskEach(saving, {"SNAPSHOT", "PERSIST"});
      if (MessageOf(replies.status()).ends_with("ERR syntax error")) {
        tell_("A node before norn 0.5.0 cannot be asked to save: send SAVE to every primary.");
        return absl::OkStatus();
      }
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
  Primaries primaries_;
  Backup backup_;
  uint64_t sent_ = 0;
  std::map<int64_t, uint64_t> by_minute_;  // keys that were sent, by when they expire
};

}  // namespace

absl::Status RestoreBackup(env::Env& env, const Access& access, const std::string& folder,
                           const Tell& tell) {
  return BackupRestorer(env, access, tell).Run(folder);
}

}  // namespace norn::net::backup
