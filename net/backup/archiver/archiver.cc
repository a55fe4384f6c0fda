#include "net/backup/archiver/archiver.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/one_line.h"
#include "engine/base/status.h"
#include "engine/command/shared_config_control.h"
#include "engine/fiber/spawn.h"
#include "net/backup/archive/retention.h"
#include "net/backup/archive/sealed_store.h"
#include "net/backup/store/location.h"
#include "net/wire/utc_time.h"
#include "net/wire/zero.h"

namespace norn::net::archive {
namespace {

constexpr int64_t kAutomaticHoldMs = 10;
constexpr Duration kNamedMarkPatience = Duration::Seconds(5);
constexpr Duration kNamedMarkPause = Duration::Millis(50);
constexpr Duration kArchiveUpkeepPeriod = Duration::Seconds(1);
constexpr Duration kRetentionPeriodMax = Duration::Seconds(3600);
constexpr Duration kFirstRetentionAfter = Duration::Seconds(60);
constexpr Duration kLastUploadWithin = Duration::Seconds(1);

}  // namespace

std::unique_ptr<Service> Archiver::Make(const ServiceContext& context) {
  if (context.node.state(0).options().archive_url.empty()) return nullptr;
  return std::make_unique<Archiver>(context);
}

absl::Status Archiver::CheckOptions(const config::Options& options) {
  if (options.archive_url.empty()) return absl::OkStatus();
  const absl::Status status = store::CheckLocation(options.archive_url, options);
  if (status.ok()) return status;
  return absl::InvalidArgumentError(fmt::format("archive-url: {}", MessageOf(status)));
}

Archiver::Archiver(const ServiceContext& context)
    : tracker_(context),
      log_(tracker_),
      bases_(tracker_),
      merger_(tracker_),
      responder_(tracker_, log_),
      mark_worker_(context.node.env()),
      retention_worker_(context.node.env()),
      coordinator_(context, tracker_, responder_, mark_worker_),
      owner_(tracker_, coordinator_, context.cluster) {
  context.node.parts().archive = this;
}

// A store that is down does not stop the start, but a key that cannot be read does.
absl::Status Archiver::Prepare() {
  return KeyRing::Read(tracker_.node().env().disk(), tracker_.options().archive_key_file).status();
}

absl::Status Archiver::Start() {
  tracker_.log().Notice("The archive is {}", tracker_.options().archive_url);
  tracker_.Start(owner_.ReadPreviousHistory());
  log_.Start();
  bases_.Start();
  merger_.Start();
  owner_.Start();
  mark_worker_.Start(tracker_.options(), kShortPatience);
  retention_worker_.Start(tracker_.options(), kLongPatience);
  SpawnFiber(executor(), [this] { RunMarks(); });
  if (tracker_.options().archive_keep_s > 0) SpawnFiber(executor(), [this] { RunRetention(); });
  started_ = true;
  return absl::OkStatus();
}

void Archiver::Flush() {
  OnFiberAtZero(executor(), [this] {
    if (!started_) return;
    tracker_.node().journal().Settle();
    tracker_.SampleNow();
    const std::shared_ptr<LiveHistory> history = tracker_.history();
    if (history == nullptr) return;
    history->wanted = tracker_.replication().stream().offset();
    history->wanted_segments =
        history->segments + 1;  // for its last slots, and the time of its end
    tracker_.Notify();
    const Instant deadline = tracker_.Now() + kLastUploadWithin;
    const auto is_behind = [&] {
      return !history->is_stored || history->uploaded < history->wanted;
    };
    const auto waits = [&] { return is_behind() || history->segments < history->wanted_segments; };
    while (waits() && !history->ended && tracker_.Now() < deadline) tracker_.AwaitChange();
    if (is_behind())
      tracker_.log().Warning("The archive lacks the last writes before the shutdown");
    owner_.NoteStop(deadline);
  });
}

void Archiver::AwaitRoom(Instant deadline) {
  if (!started_) return;
  tracker_.SampleNow();
  while (tracker_.IsCongested() && !log_.failing() && tracker_.Now() < deadline)
    tracker_.AwaitChange();
}

bool Archiver::LeadsArchive() {
  const std::optional<ShardPosition> position = tracker_.SampleNow();
  return position && SetOfRanges(position->ownership.owned).Contains(SlotId{0});
}

// ---- marks ----

absl::StatusOr<std::string> Archiver::Mark(std::string_view name) {
  if (!IsMarkLabel(name)) {
    return absl::InvalidArgumentError(
        "ERR A mark's name has up to 64 letters, digits and ._-, begins with a letter, and is not "
        "'latest'");
  }
  absl::StatusOr<MarkName> mark = absl::UnavailableError("this node is starting");
  OnFiberAtZero(executor(), [&] {
    if (started_) mark = MakeNamedMark(std::string(name));
  });
  if (mark.ok()) return IsoTime(mark->unix_ms);
  return absl::UnavailableError(
      OnOneLine(fmt::format("TRYAGAIN No mark was stored: {}", MessageOf(mark.status()))));
}

absl::StatusOr<MarkName> Archiver::AttemptMark(const std::string& label, int64_t hold_ms) {
  return coordinator_.Attempt(label, hold_ms,
                              [this](const SettingsName& name) { return StoreSettings(name); });
}

absl::StatusOr<MarkName> Archiver::MakeNamedMark(const std::string& label) {
  const Instant give_up_at = tracker_.Now() + kNamedMarkPatience;
  stored_settings_.reset();  // their usual writer may be a second behind
  for (int64_t hold_ms = kAutomaticHoldMs;; tracker_.Sleep(kNamedMarkPause)) {
    absl::StatusOr<MarkName> mark = AttemptMark(label, hold_ms);
    if (mark.ok() || tracker_.Now() >= give_up_at) return mark;
    if (absl::IsAborted(mark.status())) hold_ms = std::min(hold_ms * 4, kMarkHoldMaxMs);
  }
}

void Archiver::RunMarks() {
  for (Instant marked_at = tracker_.Now();;) {
    const Duration period = Duration::Millis(tracker_.options().archive_mark_interval_ms);
    tracker_.Sleep(period.ns == 0 ? kArchiveUpkeepPeriod : std::min(period, kArchiveUpkeepPeriod));
    if (!LeadsArchive()) {
      stored_settings_.reset();
      continue;
    }
    if (!log_.failing() && tracker_.history()->is_stored) {
      // An error is counted, and the next round tries again.
      StoreSettings({tracker_.WallMs(), tracker_.history()->id}).IgnoreError();
    }
    if (period.ns == 0 || tracker_.Now() - marked_at < period) continue;
    marked_at = tracker_.Now();
    const absl::StatusOr<MarkName> mark = AttemptMark("", kAutomaticHoldMs);
    if (mark.ok()) continue;
    ++tracker_.counters().marks_missed;
    tracker_.log().Verbose("Skipped a mark in the archive: {}", MessageOf(mark.status()));
  }
}

absl::StatusOr<std::string> Archiver::Answer(std::string_view /*node*/, std::string_view request) {
  const std::optional<MarkRequest> decoded = DecodeMarkRequest(request);
  if (!decoded) return absl::InvalidArgumentError("ERR the request is not understood");
  MarkResponse response{.refusal = "is starting"};
  OnFiberAtZero(executor(), [&] {
    if (started_) response = responder_.Respond(*decoded);
  });
  return EncodeMarkResponse(response);
}

// ---- the whole archive ----

absl::Status Archiver::StoreSettings(const SettingsName& name) {
  SharedConfigControl* const shared = tracker_.node().shared_config();
  if (shared == nullptr || shared->MayLackUsers()) return absl::OkStatus();
  StoredSettings settings{shared->ExportSettings(), name.history, tracker_.counters().bases};
  if (settings == stored_settings_) return absl::OkStatus();
  absl::Status status =
      mark_worker_.Run([&](SealedStore& store) { return store.Put(name.Path(), settings.script); });
  if (status.ok()) stored_settings_ = std::move(settings);
  if (!status.ok()) tracker_.NoteError(status);
  return status;
}

void Archiver::RunRetention() {
  const Duration keep = Duration::Seconds(tracker_.options().archive_keep_s);
  const Duration period = std::min(keep / 4, kRetentionPeriodMax);
  RetentionState state;
  for (tracker_.Sleep(std::min(period, kFirstRetentionAfter));; tracker_.Sleep(period)) {
    // A node that cannot archive removes nothing.
    if (!LeadsArchive() || !tracker_.history()->is_verified) {
      oldest_segment_age_ms_ = 0;
      continue;
    }
    // Until then, this node may yet turn out to be a clone (O1 of owners.h).
    const bool is_settled =
        tracker_.WallMs() - tracker_.history()->origin.unix_ms > tracker_.SilenceMaxMs();
    const RetentionRequest request{.history = tracker_.history()->id,
                                   .now_unix_ms = tracker_.WallMs(),
                                   .now = tracker_.Now(),
                                   .legacy_keep_ms = is_settled ? keep.millis() : 0};
    RetentionResult result;
    const absl::Status status = retention_worker_.Run([&](SealedStore& store) {
      result = RemoveExpired(store, request, &state);
      result.status.Update(Reseal(store, result, &state));
      return result.status;
    });
    if (!status.ok()) tracker_.NoteError(status);
    if (result.oldest_segment_age_ms > 0) oldest_segment_age_ms_ = result.oldest_segment_age_ms;
    if (result.removed > 0)
      tracker_.log().Notice("Removed {} expired objects from the archive", result.removed);
  }
}

// ---- INFO ----

std::string Archiver::Info() {
  std::string info;
  AtZero(executor(), [&] { info = InfoHere(); });
  return info;
}

std::string_view Archiver::StateName() const {
  const LiveHistory* const history = tracker_.history().get();
  if (history == nullptr) return "standby";
  if (log_.failing() || history->fails_verification) return "failing";
  const bool has_sample = history->segments >= std::max<int64_t>(history->wanted_segments, 1);
  return history->is_verified && has_sample && history->CanRestore(history->uploaded) ? "ok"
                                                                                      : "starting";
}

std::string Archiver::InfoHere() {
  const LiveHistory* const history = tracker_.history().get();
  const ArchiveCounters& counters = tracker_.counters();
  const StreamOffset end = tracker_.replication().stream().offset();
  return fmt::format(
      "archive_state:{}\r\narchive_active:{:d}\r\narchive_history:{}\r\n"
      "archive_lag_milliseconds:{}\r\narchive_pending_bytes:{}\r\narchive_uploaded_bytes:{}\r\n"
      "archive_bases:{}\r\narchive_gaps:{}\r\narchive_marks:{}\r\narchive_marks_missed:{}\r\n"
      "archive_owner:{}\r\narchive_newcomer:{:d}\r\narchive_other_owners:{}\r\n"
      "archive_buffer_bytes:{}\r\narchive_congested:{:d}\r\narchive_oldest_segment_seconds:{}\r\n"
      "archive_errors:{}\r\narchive_last_error:{}\r\n",
      StateName(), history != nullptr, history == nullptr ? "" : history->id,
      tracker_.Lag().millis(), history == nullptr ? 0 : end - history->uploaded,
      counters.uploaded_bytes, counters.bases, counters.gaps, counters.marks, counters.marks_missed,
      OnOneLine(owner_.finding().owner), owner_.finding().is_newcomer,
      owner_.finding().other_owners, tracker_.buffer_bytes(),
      tracker_.IsCongested() && !log_.failing(), oldest_segment_age_ms_ / 1000, counters.errors,
      OnOneLine(counters.last_error));
}

}  // namespace norn::net::archive
