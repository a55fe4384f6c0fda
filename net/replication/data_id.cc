#include "net/replication/data_id.h"

#include "engine/base/line_pace.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/env/page_cache.h"
#include "engine/fiber/spawn.h"
#include "engine/node/storage/file_check.h"
#include "engine/persist/file_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace norn::net {
namespace {

constexpr Duration kDataIdLook = Duration::Millis(100);
constexpr Duration kSwitchLook = Duration::Micros(250);
constexpr Duration kWritePatience = Duration::Seconds(1);  // D6, D7
constexpr Duration kSealPatience = Duration::Seconds(2);

std::string LogText(uint64_t id, std::span<const persist::AofMark, 2> marks) {
  return fmt::format("log {} {} {}\n", id, marks[0].Format(), marks[1].Format());
}

std::string WrittenText(uint64_t id, std::span<const persist::AofMark, 2> marks,
                        uint64_t cache_id) {
  return fmt::format("{} {} {} {} {}\n", kWrittenDataId, id, marks[0].Format(), marks[1].Format(),
                     cache_id);
}

}  // namespace

// One fiber at a time makes marks and writes the file.
class DataId::Turn {
 public:
  explicit Turn(DataId& owner) : owner_(owner) {
    while (owner_.writing_) owner_.turn_ended_.Wait(Instant::Never());
    owner_.writing_ = true;
  }
  ~Turn() {
    owner_.writing_ = false;
    owner_.turn_ended_.WakeAll();
  }
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

 private:
  DataId& owner_;
};

DataId::DataId(Node& node, const PrimaryStream& stream)
    : node_(node),
      stream_(stream),
      marker_(node.env().disk()),
      next_marker_(node.env().disk()),
      has_cache_ids_(env::PageCache::Of(node.env().disk()) != nullptr),
      changed_(node.env().executor()),
      turn_ended_(node.env().executor()) {}

absl::Status DataId::Load(bool at_start) {
  const Turn turn(*this);
  log().ListenToBases([this](const persist::AofManifest& manifest) { OnNewBase(manifest); });
  const auto text = state_file_.Read();
  if (!text.ok()) return text.status();
  written_ = text->value_or("");
  if (!written_.empty()) {
    claimed_ = written_.starts_with(kWrittenDataId) ? Claim::kWritten : Claim::kSynced;
  }
  id_ = at_start ? IdVouchedBy(written_) : 0;
  if (id_ != 0) {
    node_.state(0).log.Notice("The files hold all that this node acknowledged: data id {} is kept.",
                              id_);
    return absl::OkStatus();
  }
  if (!written_.empty()) {
    if (absl::Status emptied = Write(""); !emptied.ok()) return emptied;  // D2
  }
  id_ = node_.env().entropy().Next() | 1;
  wanted_ = WantedClaim();
  return absl::OkStatus();
}

// Returns 0 if the text does not vouch for the data.
uint64_t DataId::IdVouchedBy(const std::string& text) {
  std::vector<std::string> words;
  if (!SplitWords(text, &words) || words.size() < 2) return 0;
  const uint64_t id = ParseUint64(words[1]).value_or(0);
  if (NORN_PLANTED("sync-kept-id")) return id;
  NodeReplication& host = node_.replication_host();
  if (!host.found_data()) return 0;
  const std::optional<persist::RdbInfo>& snapshot = host.loaded_snapshot();
  if (words[0] == "log") {
    if (!host.LogIsOn() || snapshot) return 0;
    return words.size() == 2 || ReadMarks(id, std::span(words).subspan(2)) ? id : 0;
  }
  if (words[0] == kWrittenDataId) {
    if (!host.LogIsOn() || snapshot || words.size() != 5) return 0;
    return CacheIsKept(words[4]) && ReadMarks(id, std::span(words).subspan(2)) ? id : 0;
  }
  if (words[0] != "snapshot" || words.size() != 4 || !snapshot) return 0;
  if (NORN_PLANTED("sync-nosave-id")) return id;
  const std::optional<int64_t> end = ParseInt64(words[3]);
  const bool reaches = end && *end >= 0 && *end <= snapshot->replication_offset.value_or(-1);
  return reaches && snapshot->replication_id == words[2] ? id : 0;
}

// Returns whether the log that was loaded reaches one of them.
bool DataId::ReadMarks(uint64_t id, std::span<const std::string> words) {
  if (words.size() < 2) return false;
  const std::optional<persist::AofMark> first = persist::AofMark::Parse(words[0]);
  const std::optional<persist::AofMark> second = persist::AofMark::Parse(words[1]);
  if (!first || !second || !ReachedMark({*first, *second})) {
    node_.state(0).log.Warning(
        "The append-only log is not the one that {} was written for, or has lost its end: this "
        "node may lack writes that it acknowledged, and takes a new data id.",
        state_file_.path());
    return false;
  }
  marked_id_ = id;
  marks_ = {*first, *second};
  return true;
}

// Covers the file itself too, so that a restored copy of it does not vouch. Requires: has_cache_ids_. Parks.
absl::StatusOr<uint64_t> DataId::CacheId() {
  env::PageCache& cache = *env::PageCache::Of(node_.env().disk());
  const absl::StatusOr<uint64_t> of_log = cache.CacheId(log().names().Dir());
  if (!of_log.ok()) return of_log;
  const absl::StatusOr<uint64_t> of_file = cache.CacheId(state_file_.path());
  return of_file.ok() ? *of_log ^ *of_file : of_file;
}

bool DataId::CacheIsKept(std::string_view word) {
  cache_id_ = has_cache_ids_ ? CacheId().value_or(0) : 0;
  if (NORN_PLANTED("sync-rebooted-id")) cache_id_ = ParseUint64(word).value_or(0);
  if (cache_id_ != 0 && ParseUint64(word) == cache_id_) return true;
  node_.state(0).log.Warning(
      "The host has restarted, or the files were remounted or copied, while the append-only log "
      "was not synced: this node may lack writes that it acknowledged, and takes a new data id.");
  return false;
}

// ---- acknowledgements ----

DataId::Claim DataId::WantedClaim() {
  const config::Options& o = options();
  if (id_ == 0 || o.target_sync_replicas == 0) return Claim::kNone;
  if (NORN_PLANTED("sync-kept-id")) return Claim::kSynced;
  if (!node_.replication_host().persistence().uses_log()) return Claim::kNone;
  if (o.appendfsync == config::AppendSync::kAlways) return Claim::kSynced;
  const bool logs = node_.replication_host().LogIsOn() && log().ok();  // D6
  return logs && has_cache_ids_ ? Claim::kWritten : Claim::kNone;
}

bool DataId::WriteLog(Instant deadline) {
  node_.journal().Settle();
  if (!node_.replication_host().LogIsOn()) {
    changed_.WakeAll();  // D6
    return false;
  }
  const uint64_t position = log().appended();
  if (!log().AwaitWritten(position, deadline).ok()) return false;
  logged_ = std::max(logged_, position);
  return true;
}

bool DataId::SyncLog(Instant deadline) {
  const std::optional<uint64_t> position = node_.replication_host().SyncLog(deadline);
  synced_ = std::max(synced_, position.value_or(0));
  logged_ = std::max(logged_, synced_);
  return position.has_value();
}

bool DataId::AwaitSafe(Instant deadline) {
  if (!needs_log() || NORN_PLANTED("sync-kept-id")) return true;
  const bool syncs = needs_sync();
  const StreamOffset applied = stream_.offset();
  if (!(syncs ? SyncLog(deadline) : WriteLog(deadline))) return false;
  if (applied >= suspended_until_) suspended_until_ = -1;  // D8
  {
    const Turn turn(*this);
    if (!node_.replication_host().LogIsOn()) return false;
    // Marks that lag take nothing from D1. Run writes the file again, and reports what still fails.
    if (marked_id_ != 0 && !MoveMarks().ok()) marked_id_ = 0;
    if (syncs || marked_id_ != 0 || claimed_ == Claim::kNone) return true;
  }
  return SyncLog(deadline);  // D5
}

bool DataId::SuspendUntil(StreamOffset offset) {
  if (needs_sync() || sealed_) return false;
  if (NORN_PLANTED("sync-ahead-keeps-id")) return true;
  const bool was_suspended =
      std::exchange(suspended_until_, std::max(suspended_until_, offset)) >= 0;
  const auto is_void = [this] { return marked_id_ != 0 && marks_[0].place.seq == 0; };
  if (was_suspended && (is_void() || claimed_ == Claim::kNone)) return true;
  const Turn turn(*this);
  if (claimed_ != Claim::kWritten) return claimed_ == Claim::kNone;
  if (marked_id_ != 0 && Overwrite(Marks{}).ok()) return true;
  marked_id_ = 0;
  return false;
}

// ---- marks ----

std::optional<persist::AofMark> DataId::ReachedMark(const Marks& marks) {
  for (const persist::AofMark& mark : marks) {
    if (marker_.Reaches(log().names(), log().manifest(), mark)) return mark;
  }
  return std::nullopt;
}

absl::StatusOr<DataId::Marks> DataId::TakeMarks(Claim claim) {
  if (!node_.replication_host().LogIsOn()) {
    return absl::FailedPreconditionError("the append-only log is not on");
  }
  if (suspended_until_ >= 0) return Marks{};  // D8
  const persist::AofPlace place = log().PlaceOf(claim == Claim::kSynced ? synced_ : logged_);
  const bool two_logs = next_manifest_ && next_manifest_->incrs.back().seq == place.seq &&
                        next_manifest_->base != log().manifest().base;
  const auto mark = marker_.MarkAt(log().names(), log().manifest(), place);
  if (!mark.ok()) return mark.status();
  const auto next = two_logs ? next_marker_.MarkAt(log().names(), *next_manifest_, place) : mark;
  if (!next.ok()) return next.status();
  return Marks{*mark, *next};
}

// D3
absl::Status DataId::MoveMarks() {
  const persist::AofPlace place = log().PlaceOf(logged_);
  const bool idle = place.seq == marks_[0].place.seq && place.offset == marks_[0].place.offset;
  if (idle && claimed_ == Claim::kWritten) return absl::OkStatus();
  const absl::StatusOr<Marks> marks = TakeMarks(claimed_);
  return marks.ok() ? Overwrite(*marks) : marks.status();
}

// Requires: marked_id_ != 0.
absl::Status DataId::Overwrite(const Marks& marks) {
  const bool synced = claimed_ == Claim::kSynced;
  std::string text =
      synced ? LogText(marked_id_, marks) : WrittenText(marked_id_, marks, cache_id_);
  if (text == written_) return absl::OkStatus();
  if (text.size() != written_.size()) return synced ? Vouch(marked_id_, marks) : Write("");
  if (file_ == nullptr) {
    auto opened = node_.env().disk().Open(state_file_.path(), env::OpenMode::kReadWrite);
    if (!opened.ok()) return opened.status();
    file_ = *std::move(opened);
  }
  marks_ = marks;
  written_ = std::move(text);
  // The first word stays: a real disk hands each write at offset 0 to another thread.
  const size_t offset = written_.find(' ');
  return file_->Write(offset, std::string_view(written_).substr(offset));
}

// As durably as the file's claim requires.
absl::Status DataId::ReplaceMarks(const absl::StatusOr<Marks>& marks) {
  if (claimed_ == Claim::kSynced) return Vouch(marked_id_, marks);
  const absl::Status status = marks.ok() ? Overwrite(*marks) : marks.status();
  if (!status.ok()) marked_id_ = 0;
  return status;
}

// D4. After a failure the marks are those of the old log, so a start on the new one takes a new id.
void DataId::OnNewBase(const persist::AofManifest& manifest) {
  const Turn turn(*this);
  marker_.Close();
  next_marker_.Close();
  if (manifest.incrs.empty()) return;  // the log is off
  next_manifest_ = manifest;
  if (marked_id_ == 0 || suspended_until_ >= 0) return;
  if (node_.replication_host().LogIsOn()) return ReplaceMarks(TakeMarks(claimed_)).IgnoreError();
  // The log begins again, after a full copy. Until it has, the old one holds all that was acknowledged.
  const std::optional<persist::AofMark> old = ReachedMark(marks_);
  const auto next = next_marker_.MarkAt(log().names(), manifest, {manifest.incrs.back().seq, 0});
  if (next.ok()) ReplaceMarks(Marks{old.value_or(*next), *next}).IgnoreError();
}

// ---- the file ----

absl::Status DataId::Vouch(uint64_t id, const absl::StatusOr<Marks>& marks) {
  marked_id_ = 0;
  if (!marks.ok()) return marks.status();
  if (absl::Status written = Write(LogText(id, *marks)); !written.ok()) return written;
  marked_id_ = id;
  marks_ = *marks;
  return absl::OkStatus();
}

// Fills the empty file in place, since a replacement would have another cache id. Nothing of it needs to outlive a power failure.
absl::Status DataId::VouchForWritten(uint64_t id) {
  if (!written_.empty()) {
    if (absl::Status emptied = Write(""); !emptied.ok()) return emptied;
  }
  const auto file = node_.env().disk().Open(state_file_.path(), env::OpenMode::kCreate);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> cache_id = CacheId();
  if (absl::IsUnimplemented(cache_id.status())) {
    has_cache_ids_ = false;
    node_.state(0).log.Notice(
        "Without appendfsync always, this node leaves the in-sync set if its process is killed: "
        "{}.",
        MessageOf(cache_id.status()));
    return absl::OkStatus();
  }
  if (!cache_id.ok()) return cache_id.status();
  const absl::StatusOr<Marks> marks = TakeMarks(Claim::kWritten);
  if (!marks.ok()) return marks.status();
  claimed_ = Claim::kWritten;
  written_ = WrittenText(id, *marks, *cache_id);
  if (absl::Status written = (*file)->Write(0, written_); !written.ok()) return written;
  if (NORN_PLANTED("sync-rebooted-id")) state_file_.Write(written_).IgnoreError();
  marked_id_ = id;
  marks_ = *marks;
  cache_id_ = *cache_id;
  return absl::OkStatus();
}

absl::Status DataId::Write(const std::string& text) {
  marked_id_ = 0;
  file_ = nullptr;
  if (!text.empty()) claimed_ = Claim::kSynced;
  const absl::Status status = state_file_.Write(text);
  // After an error the file may have either text.
  written_ = status.ok() ? text : "?";
  if (written_.empty()) claimed_ = Claim::kNone;
  return status;
}

void DataId::Maintain() {
  if (!std::exchange(maintained_, true)) SpawnFiber(node_.env().executor(), [this] { Run(); });
}

void DataId::ExpectSwitch() {
  switch_ends_ = node_.env().clock().Now() + kWritePatience;
  changed_.WakeAll();
}

bool DataId::IsSwitching() const { return node_.env().clock().Now() < switch_ends_; }

void DataId::Run() {
  LinePace pace;
  while (!sealed_) {
    const bool is_on = options().target_sync_replicas != 0;
    const absl::Status status = UpdateFile();
    if (sealed_) return;
    if (is_on) switch_ends_ = Instant::Past();
    const Instant now = node_.env().clock().Now();
    if (!status.ok() && pace.Due(MessageOf(status), now)) {
      node_.state(0).log.Warning("Could not write {}: {}", state_file_.path(), MessageOf(status));
    }
    changed_.Wait(now + (IsSwitching() ? kSwitchLook : kDataIdLook));
  }
}

absl::Status DataId::UpdateFile() {
  // D1. A node that is to log always does not acknowledge from memory while its first log is being written, either.
  wanted_ = WantedClaim();
  const uint64_t id = wanted_ != Claim::kNone ? id_ : 0;
  const auto is_current = [&] { return marked_id_ == id && claimed_ == wanted_; };
  if (is_current()) return absl::OkStatus();
  VoidEndedId();
  const bool syncs = wanted_ == Claim::kSynced;
  const Instant deadline = syncs ? Instant::Never() : node_.env().clock().Now() + kWritePatience;
  const bool safe = id != 0 && AwaitSafe(deadline);
  const Turn turn(*this);
  if (sealed_) return absl::OkStatus();
  if (NORN_PLANTED("sync-kept-id") && id != 0) Vouch(id, Marks{}).IgnoreError();
  if (is_current()) return absl::OkStatus();
  if (safe && id == id_ && wanted_ == WantedClaim()) {  // D2
    return syncs ? Vouch(id, TakeMarks(wanted_)) : VouchForWritten(id);
  }
  return written_.empty() ? absl::OkStatus() : Write("");
}

// Replacing the file takes two syncs. Marks that no log reaches keep a kill in that time from bringing the old id back.
void DataId::VoidEndedId() {
  const Turn turn(*this);
  if (marked_id_ == 0 || marked_id_ == id_) return;
  Overwrite(Marks{}).IgnoreError();
  marked_id_ = 0;
}

void DataId::Renew() {
  if (id_ == 0 && !maintained_) return;  // synchronous replication was never on
  id_ = node_.env().entropy().Next() | 1;
  suspended_until_ = -1;
  changed_.WakeAll();
}

void DataId::Discard() {
  if (!maintained_) return;
  id_ = 0;
  changed_.WakeAll();
  while (!sealed_ && (writing_ || !written_.empty())) turn_ended_.Wait(Instant::Never());
}

void DataId::Seal(StreamOffset end) {
  sealed_ = true;
  const Instant deadline = node_.env().clock().Now() + kSealPatience;
  const bool logs = node_.replication_host().LogIsOn();
  if (id_ == 0 || suspended_until_ > stream_.offset() || (logs && !SyncLog(deadline))) return;
  suspended_until_ = -1;
  while (writing_ && node_.env().clock().Now() < deadline) turn_ended_.Wait(deadline);
  if (id_ == 0 || writing_) return;
  const Turn turn(*this);
  const absl::Status status =
      logs ? Vouch(id_, TakeMarks(Claim::kSynced))
           : Write(fmt::format("snapshot {} {} {}\n", id_, stream_.SnapshotIdFor(end), end));
  if (!status.ok())
    node_.state(0).log.Warning("Could not write {}: {}", state_file_.path(), MessageOf(status));
}

}  // namespace norn::net
