#include "net/replication/data_id.h"

#include "engine/base/line_pace.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace norn::net {
namespace {

constexpr Duration kDataIdLook = Duration::Millis(100);
constexpr Duration kSealPatience = Duration::Seconds(2);

std::string LogText(uint64_t id, std::span<const persist::AofMark, 2> marks) {
  return fmt::format("log {} {} {}\n", id, marks[0].Format(), marks[1].Format());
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
      changed_(node.env().executor()),
      turn_ended_(node.env().executor()) {}

absl::Status DataId::Load(bool at_start) {
  const Turn turn(*this);
  log().ListenToBases([this](const persist::AofManifest& manifest) { OnNewBase(manifest); });
  const absl::StatusOr<std::string> text = persist::ReadWhole(node_.env().disk(), Path());
  if (!text.ok() && !absl::IsNotFound(text.status())) return text.status();
  written_ = text.value_or("");
  vouches_ = !written_.empty();
  id_ = at_start ? IdVouchedBy(written_) : 0;
  if (id_ != 0) {
    node_.state(0).log.Notice("The files hold all that this node acknowledged: data id {} is kept.",
                              id_);
    return absl::OkStatus();
  }
  if (vouches_) {
    if (absl::Status emptied = Write(""); !emptied.ok()) return emptied;  // D2
  }
  id_ = node_.env().entropy().Next() | 1;
  vouches_ = WantsLog();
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
        Path());
    return false;
  }
  marked_id_ = id;
  marks_ = {*first, *second};
  return true;
}

bool DataId::WantsLog() const {
  const config::Options& o = options();
  const bool always = o.appendonly && o.appendfsync == config::AppendSync::kAlways;
  if (id_ == 0 || o.target_sync_replicas == 0) return false;
  return always || NORN_PLANTED("sync-kept-id");
}

bool DataId::SyncLog(Instant deadline) {
  const std::optional<uint64_t> position = node_.replication_host().SyncLog(deadline);
  synced_ = std::max(synced_, position.value_or(0));
  return position.has_value();
}

bool DataId::AwaitSafe() {
  if (!vouches_ || NORN_PLANTED("sync-kept-id")) return true;
  if (!SyncLog(Instant::Never())) return false;
  const Turn turn(*this);
  if (!node_.replication_host().LogIsOn()) return false;
  // Marks that lag take nothing from D1. Run writes the file again, and reports what still fails.
  if (marked_id_ != 0 && !MoveMarks().ok()) marked_id_ = 0;
  return true;
}

// ---- marks ----

std::optional<persist::AofMark> DataId::ReachedMark(const Marks& marks) {
  for (const persist::AofMark& mark : marks) {
    if (marker_.Reaches(log().names(), log().manifest(), mark)) return mark;
  }
  return std::nullopt;
}

absl::StatusOr<DataId::Marks> DataId::TakeMarks() {
  if (!node_.replication_host().LogIsOn()) {
    return absl::FailedPreconditionError("the append-only log is not on");
  }
  const persist::AofPlace place = log().PlaceOf(synced_);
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
  const absl::StatusOr<Marks> marks = TakeMarks();
  if (!marks.ok()) return marks.status();
  std::string text = LogText(marked_id_, *marks);
  if (text == written_) return absl::OkStatus();
  if (text.size() != written_.size()) return Vouch(marked_id_, marks);
  if (file_ == nullptr) {
    auto opened = node_.env().disk().Open(Path(), env::OpenMode::kReadWrite);
    if (!opened.ok()) return opened.status();
    file_ = *std::move(opened);
  }
  marks_ = *marks;
  written_ = std::move(text);
  return file_->Write(0, written_);
}

// D4. After a failure the marks are those of the old log, so a start on the new one takes a new id.
void DataId::OnNewBase(const persist::AofManifest& manifest) {
  const Turn turn(*this);
  marker_.Close();
  next_marker_.Close();
  if (manifest.incrs.empty()) return;  // the log is off
  next_manifest_ = manifest;
  if (marked_id_ == 0) return;
  if (node_.replication_host().LogIsOn()) return Vouch(marked_id_, TakeMarks()).IgnoreError();
  // The log begins again, after a full copy. Until it has, the old one holds all that was acknowledged.
  const std::optional<persist::AofMark> old = ReachedMark(marks_);
  const auto next = next_marker_.MarkAt(log().names(), manifest, {manifest.incrs.back().seq, 0});
  if (next.ok()) Vouch(marked_id_, Marks{old.value_or(*next), *next}).IgnoreError();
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

absl::Status DataId::Write(const std::string& text) {
  marked_id_ = 0;
  file_ = nullptr;
  const absl::Status status = node_.env().disk().Replace(Path(), text);
  // After an error the file may have either text.
  written_ = status.ok() ? text : "?";
  return status;
}

void DataId::Maintain() {
  if (!std::exchange(maintained_, true)) SpawnFiber(node_.env().executor(), [this] { Run(); });
}

void DataId::Run() {
  LinePace pace;
  for (; !sealed_; changed_.Wait(node_.env().clock().Now() + kDataIdLook)) {
    const uint64_t id = WantsLog() ? id_ : 0;
    // D1. A node that is to log always does not acknowledge from memory while its first log is being written, either.
    vouches_ = !written_.empty() || id != 0;
    if (id != 0 ? marked_id_ == id : written_.empty()) continue;
    const bool safe = id != 0 && AwaitSafe();
    const Turn turn(*this);
    if (sealed_) return;
    absl::Status status;
    if (NORN_PLANTED("sync-kept-id") && id != 0) status = Vouch(id, Marks{});
    if (id != 0 && marked_id_ == id) continue;
    if (safe && id == id_ && WantsLog()) {  // D2
      status = Vouch(id, TakeMarks());
    } else if (!written_.empty()) {
      status = Write("");
    }
    if (!status.ok() && pace.Due(MessageOf(status), node_.env().clock().Now())) {
      node_.state(0).log.Warning("Could not write {}: {}", Path(), MessageOf(status));
    }
  }
}

void DataId::Renew() {
  if (id_ == 0 && !maintained_) return;  // synchronous replication was never on
  id_ = node_.env().entropy().Next() | 1;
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
  const bool logs = options().appendonly;
  if (id_ == 0 || (logs && !SyncLog(deadline))) return;
  while (writing_ && node_.env().clock().Now() < deadline) turn_ended_.Wait(deadline);
  if (id_ == 0 || writing_) return;
  const Turn turn(*this);
  const absl::Status status =
      logs ? Vouch(id_, TakeMarks())
           : Write(fmt::format("snapshot {} {} {}\n", id_, stream_.resume_point().id, end));
  if (!status.ok()) node_.state(0).log.Warning("Could not write {}: {}", Path(), MessageOf(status));
}

}  // namespace norn::net
