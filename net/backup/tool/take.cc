#include "net/backup/tool/take.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/persist/atomic_file.h"

namespace norn::net::backup {
namespace {

// Slots that change owner, or a node that has just joined, leave a gap for a moment.
constexpr Duration kUnownedPatience = Duration::Seconds(3);

class BackupTaker {
 public:
  BackupTaker(env::Env& env, const Access& access, const std::string& folder, const Tell& tell)
      : env_(env),
        tell_(tell),
        partial_(access.partial),
        primaries_(env, access),
        backup_{.folder = folder} {}

  absl::Status Run() {
    if (absl::Status status = primaries_.Refresh(); !status.ok()) return status;
    if (absl::Status status = MakeFolder(); !status.ok()) return status;
    Patience patience(env_, primaries_, tell_);
    absl::Status status = Attempt();
    while (!status.ok() && patience.TriesAgain(status)) status = Attempt();
    return status.ok() ? Seal() : status;
  }

 private:
  absl::Status MakeFolder() {
    const std::string_view folder = backup_.folder;
    for (size_t end = folder.find('/', 1); end != folder.npos; end = folder.find('/', end + 1)) {
      env_.disk().MakeDir(folder.substr(0, end)).IgnoreError();  // the last call reports the error
    }
    if (absl::Status made = env_.disk().MakeDir(backup_.folder); !made.ok()) return made;
    const auto names = env_.disk().List(backup_.folder);
    if (!names.ok() || names->empty()) return names.status();
    return absl::FailedPreconditionError(
        fmt::format("{} is not empty: give each backup a folder of its own", backup_.folder));
  }

  absl::Status Attempt() {
    if (absl::Status status = primaries_.Refresh(); !status.ok()) return status;
    if (absl::Status status = primaries_.JoinViews(); !status.ok()) return status;
    if (absl::Status status = CheckCoverage(); !status.ok()) return status;
    addresses_ = primaries_.Addresses();
    absl::Status status = FetchSettings();
    if (status.ok()) status = Cut();
    if (status.ok()) status = Fetch();
    if (status.ok()) return status;
    primaries_.AskEach(addresses_, {"SNAPSHOT", "DROP"}).IgnoreError();
    for (const auto& file : files_) {
      if (file != nullptr) file->Abandon();
    }
    files_.clear();
    return status;
  }

  SlotSet ListedSlots() const {
    SlotSet slots;
    for (const Primary& primary : primaries_.list()) slots |= primary.slots;
    return slots;
  }

  // A slot without an owner may be that of a primary which every other node has forgotten.
  absl::Status CheckCoverage() {
    const SlotSet listed = ListedSlots();
    const std::optional<SlotId> first = listed.NextGapFrom(0);
    const Instant now = env_.clock().Now();
    unowned_since_ = first ? std::min(unowned_since_, now) : Instant::Never();
    if (!first) return absl::OkStatus();
    const std::string gap = fmt::format("no primary knows an owner of {} slots, the first is {}",
                                        kSlotCount - listed.count(), first->value);
    if (now - unowned_since_ < kUnownedPatience) return absl::UnavailableError(gap);
    if (partial_) return absl::OkStatus();
    return absl::FailedPreconditionError(gap + ". To save the others, give --partial.");
  }

  // Every node that has caught up has the same.
  absl::Status FetchSettings() {
    const absl::StatusOr<Reply> reply =
        primaries_.Ask(addresses_.front(), {"SNAPSHOT", "SETTINGS"});
    backup_.settings = reply.ok() ? reply->text : "";
    if (!absl::IsFailedPrecondition(reply.status())) return reply.status();
    // The user may not see them.
    if (!primaries_.list().front().id.empty()) {
      tell_(fmt::format("Warning: shared users and options are left out: {}",
                        MessageOf(reply.status())));
    }
    return absl::OkStatus();
  }

  // A MIGRATE that has begun ends only while its target takes writes, so sources are held first.
  absl::Status Hold(const std::vector<Reply>& migrating_slots) {
    std::vector<std::string> sources;
    std::vector<std::string> others;
    for (size_t i = 0; i < addresses_.size(); ++i) {
      (migrating_slots[i].text == "0" ? others : sources).push_back(addresses_[i]);
    }
    const absl::Status status = primaries_.AskEach(sources, {"SNAPSHOT", "HOLD"}).status();
    return status.ok() ? primaries_.AskEach(others, {"SNAPSHOT", "HOLD"}).status() : status;
  }

  absl::Status Cut() {
    const auto prepared = primaries_.AskEach(addresses_, {"SNAPSHOT", "PREPARE"});
    if (!prepared.ok()) return prepared.status();
    const Instant began = env_.clock().Now();
    if (absl::Status status = Hold(*prepared); !status.ok()) return status;
    backup_.manifest = {.taken_unix_ms = static_cast<uint64_t>(env_.clock().Wall().unix_ms()),
                        .version = std::string(kVersion)};
    const auto cuts = primaries_.AskEach(addresses_, {"SNAPSHOT", "CUT"});
    if (!cuts.ok()) return cuts.status();
    const Duration held = env_.clock().Now() - began;
    if (absl::Status status = FitTogether(*cuts); !status.ok()) return status;
    tell_(fmt::format("Cut {} shards at one moment; writes waited for {:.1f} ms at most",
                      addresses_.size(), static_cast<double>(held.ns) / 1e6));
    return absl::OkStatus();
  }

  absl::Status FitTogether(const std::vector<Reply>& cuts) {
    SlotSet owned;
    SlotSet importing;
    SlotSet migrating;
    for (const Reply& cut : cuts) {
      const auto part = [&cut](size_t i) {
        return cut.elements.size() == 3 ? SlotSet::FromBytes(cut.elements[i].text) : std::nullopt;
      };
      const std::optional<SlotSet> slots = part(0);
      const std::optional<SlotSet> open = part(1);
      const std::optional<SlotSet> leaving = part(2);
      if (!slots || !open || !leaving)
        return absl::InvalidArgumentError("the reply to CUT is not understood");
      migrating |= *leaving & *slots;
      if (owned.Intersects(*slots)) return absl::UnavailableError("two primaries claim one slot");
      owned |= *slots;
      importing |= *open;
      std::vector<ShardEntry>& shards = backup_.manifest.shards;
      shards.push_back({.name = ShardFileName(shards.size()), .slots = *slots, .importing = *open});
    }
    if (!ListedSlots().IsSubsetOf(owned))
      return absl::UnavailableError("no primary claims some slots");
    if (const std::optional<SlotId> slot = (migrating - importing).NextFrom(0)) {
      return absl::UnavailableError(
          fmt::format("slot {} is migrating, and no primary imports it", slot->value));
    }
    if (owned.count() < kSlotCount) {
      CHECK(partial_);
      tell_(fmt::format("Warning: the backup is partial: {} slots belong to no shard",
                        kSlotCount - owned.count()));
    }
    return absl::OkStatus();
  }

  absl::Status Fetch() {
    for (const ShardEntry& shard : backup_.manifest.shards) {
      auto file = persist::AtomicFile::Create(
          env_.disk(),
          {.path = backup_.PathOf(shard.name), .temporary_name = shard.name + ".part"});
      if (!file.ok()) return DiskError(file.status());
      files_.push_back(*std::move(file));
    }
    std::vector<size_t> open(addresses_.size());
    for (size_t i = 0; i < open.size(); ++i) open[i] = i;
    Progress progress(env_, tell_);
    uint64_t bytes = 0;
    while (!open.empty()) {
      std::vector<std::string> addresses;
      addresses.reserve(open.size());
      for (const size_t i : open) addresses.push_back(addresses_[i]);
      const auto chunks = primaries_.AskEach(addresses, {"SNAPSHOT", "READ"});
      if (!chunks.ok()) return chunks.status();
      const std::vector<size_t> asked = std::exchange(open, {});
      for (size_t i = 0; i < asked.size(); ++i) {
        const Reply& chunk = (*chunks)[i];
        if (chunk.IsNull()) continue;
        const absl::Status written = files_[asked[i]]->Write(chunk.text);
        if (!written.ok()) return DiskError(written);
        bytes += chunk.text.size();
        open.push_back(asked[i]);
      }
      progress.Note("bytes", bytes);
    }
    return absl::OkStatus();
  }

  // Trying again does not help.
  static absl::Status DiskError(const absl::Status& status) {
    return absl::FailedPreconditionError(status.message());
  }

  // The manifest describes the files as read back from disk.
  absl::Status Seal() {
    for (const auto& file : files_) {
      if (absl::Status status = file->Commit(); !status.ok()) return status;
    }
    absl::Status status = SurveyFiles(env_.disk(), {}, &backup_);
    if (status.ok() && !backup_.settings.empty()) {
      status = env_.disk().Replace(backup_.PathOf(kSettingsName), SettingsFile(backup_.settings));
    }
    const std::string text = backup_.manifest.Format();
    if (status.ok()) status = env_.disk().Replace(backup_.PathOf(kManifestName), text);
    if (status.ok()) status = env_.disk().SyncDir(backup_.PathOf(".."));
    if (!status.ok()) return status;
    tell_(fmt::format("{}: backup of {} keys, {}", backup_.folder, backup_.keys(),
                      backup_.definitions.Describe()));
    return status;
  }

  env::Env& env_;
  const Tell& tell_;
  const bool partial_;
  Instant unowned_since_ = Instant::Never();
  Primaries primaries_;
  Backup backup_;
  std::vector<std::string> addresses_;  // by shard, as are the manifest's entries and the files
  std::vector<std::unique_ptr<persist::AtomicFile>> files_;
};

}  // namespace

absl::Status TakeBackup(env::Env& env, const Access& access, const std::string& folder,
                        const Tell& tell) {
  return BackupTaker(env, access, folder, tell).Run();
}

}  // namespace norn::net::backup
