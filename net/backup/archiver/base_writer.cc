#include "net/backup/archiver/base_writer.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "net/backup/archive/catalog.h"

namespace norn::net::archive {
namespace {

constexpr int64_t kBaseAgeMaxS = int64_t{24} * 3600;
constexpr Duration kVerifyAgainAfter = Duration::Seconds(2);
constexpr Duration kBaseStallMax = Duration::Seconds(30);
constexpr Duration kBasePauseMin = Duration::Millis(250);
constexpr Duration kBasePauseMax = Duration::Seconds(60);

}  // namespace

// Fills one part while the previous one is uploaded.
class BaseWriter::PartSink final : public persist::RemoteSink {
 public:
  PartSink(ShardTracker& tracker, StoreWorker& worker) : tracker_(tracker), worker_(worker) {}

  void Begin(std::string prefix) { prefix_ = std::move(prefix); }
  uint64_t parts() const { return parts_; }
  int64_t bytes() const { return bytes_; }

  // B2
  const absl::Status& Check() {
    if (tracker_.node().IsShuttingDown()) Fail(absl::CancelledError("the node shuts down"));
    if (tracker_.replication().stream().following()) {
      Fail(absl::CancelledError("the node is no longer a primary"));
    }
    return upload_->status;
  }
  void Fail(const absl::Status& error) { upload_->status.Update(error); }

  absl::Status Write(std::string_view bytes) override {
    while (!bytes.empty() && Check().ok()) {
      if (part_.empty()) part_.reserve(part_bytes_);
      const std::string_view piece = bytes.substr(0, part_bytes_ - part_.size());
      part_ += piece;
      bytes.remove_prefix(piece.size());
      bytes_ += static_cast<int64_t>(piece.size());
      if (part_.size() == part_bytes_) UploadPart();
    }
    return Check();
  }

  std::string DropSlowestReader() override {
    if (!upload_->status.ok()) return "";
    Fail(absl::ResourceExhaustedError("a base is too far behind the writes for the memory budget"));
    tracker_.node().snapshots().AskCancelled();
    return "a base of the archive";
  }

  absl::Status Finish() {
    if (!part_.empty()) UploadPart();
    AwaitUpload();
    return Check();
  }

 private:
  // Outlives the sink if that gives up.
  struct Upload {
    bool running = false;
    absl::Status status;
  };

  void AwaitUpload() {
    const Instant deadline = tracker_.Now() + kBaseStallMax;
    while (upload_->running && Check().ok()) {
      if (tracker_.Now() >= deadline)
        Fail(absl::UnavailableError("the store takes no base in time"));
      tracker_.AwaitChange();
    }
  }

  void UploadPart() {
    AwaitUpload();
    if (!Check().ok()) return;
    upload_->running = true;
    SpawnFiber(tracker_.node().env().executor(), [&tracker = tracker_, &worker = worker_,
                                                  upload = upload_,
                                                  name = PartPath(prefix_, parts_++),
                                                  part = std::exchange(part_, {})] {
      upload->status.Update(worker.Run([&](SealedStore& store) { return store.Put(name, part); }));
      upload->running = false;
      tracker.Notify();
    });
  }

  ShardTracker& tracker_;
  StoreWorker& worker_;
  const size_t part_bytes_ = tracker_.object_bytes();
  const std::shared_ptr<Upload> upload_ = std::make_shared<Upload>();
  std::string prefix_;
  std::string part_;
  uint64_t parts_ = 0;
  int64_t bytes_ = 0;
};

void BaseWriter::Start() {
  worker_.Start(tracker_.options(), kLongPatience);
  SpawnFiber(tracker_.node().env().executor(), [this] {
    for (;;) {
      while (tracker_.history() == nullptr || !tracker_.history()->is_stored)
        tracker_.AwaitChange();
      const std::shared_ptr<LiveHistory> history = tracker_.history();
      Maintain(*history);
    }
  });
}

void BaseWriter::Maintain(LiveHistory& history) {
  ChainVerifier verifier;
  bool may_have_chain = history.has_parent;
  Instant verify_at = Instant::Past();
  Instant write_at = Instant::Past();
  Duration pause = kBasePauseMin;
  for (; !history.ended; tracker_.AwaitChange()) {
    if (tracker_.node().IsShuttingDown()) continue;
    if (worker_.busy()) continue;  // with a part of a base that has given up
    absl::Status status;
    if ((history.base || may_have_chain) && tracker_.Now() >= verify_at) {
      status = VerifyChain(history, verifier);
      history.fails_verification = !status.ok();
      may_have_chain &= !status.ok();
      verify_at = tracker_.Now() + (status.ok() ? ChainVerifier::kStepPeriod : kVerifyAgainAfter);
      if (history.is_verified && !IsDue(history)) pause = kBasePauseMin;
    } else if ((!may_have_chain || history.fails_verification) && tracker_.Now() >= write_at &&
               IsDue(history)) {
      // The pause also grows while the store loses each base that it gets.
      status = WriteBase(history);
      if (status.ok()) verify_at = Instant::Past();
      if (status.ok() && history.is_verified) pause = kBasePauseMin;
      write_at = tracker_.Now() + pause;
      pause = std::min(pause * 2, kBasePauseMax);
    } else {
      continue;
    }
    tracker_.Notify();
    if (!status.ok() && !absl::IsCancelled(status)) tracker_.NoteError(status);
  }
  if (const auto cut = std::exchange(last_cut_, std::nullopt)) WriteSample(history, *cut);
}

// B3
void BaseWriter::WriteSample(const LiveHistory& history, const Cut& cut) {
  const StreamOffset offset = cut.position.offset;
  const PrimaryStream& stream = tracker_.replication().stream();
  const bool is_committed = !stream.following() && stream.lineage().id() == cut.replication_id &&
                            tracker_.CommittedEnd() >= offset;
  if (history.sealed >= offset || !is_committed) return;
  const SegmentName name{.start = offset, .end = offset, .sequence = 0, .unix_ms = cut.unix_ms};
  const std::string object = EncodeSegment({{.begins_unix_ms = cut.unix_ms,
                                             .silence_max_ms = tracker_.SilenceMaxMs(),
                                             .ownerships = {cut.position.ownership},
                                             .samples = {{offset, cut.unix_ms, 0}}},
                                            ""});
  const absl::Status status = worker_.Run(
      [&](SealedStore& store) { return store.Put(name.Path(cut.position.history), object); });
  if (!status.ok()) tracker_.NoteError(status);
}

absl::Status BaseWriter::VerifyChain(LiveHistory& history, ChainVerifier& verifier) {
  const ChainVerifier::Request request{
      .history = history.id,
      .offset = std::max(history.uploaded, history.base ? history.base->offset : 0),
      .base = history.base,
      .now = tracker_.Now()};
  absl::Status status =
      worker_.Run([&](SealedStore& store) { return verifier.Step(store, request); });
  if (status.ok()) {
    history.base = verifier.base();
    history.restorable_from = std::min(history.restorable_from, verifier.base().offset);
    history.is_verified = true;
    history.needs_base |= verifier.has_old_key();
    return status;
  }
  if (!absl::IsNotFound(status) && !IsUnreadable(status)) return status;
  history.is_verified = false;
  if (history.base || IsUnreadable(status)) {
    ++tracker_.counters().gaps;
    tracker_.log().Warning("The archive has lost its base, and a new one will follow: {}",
                           MessageOf(status));
  } else {
    tracker_.log().Notice("The archive needs a new base: {}", MessageOf(status));
  }
  history.base.reset();
  history.restorable_from = INT64_MAX;
  if (!verifier.has_record() && !history.ended) tracker_.EndHistory("earlier objects were removed");
  return absl::OkStatus();
}

bool BaseWriter::IsDue(const LiveHistory& history) const {
  if (!history.base || history.needs_base) return true;
  const int64_t log_bytes = tracker_.replication().stream().offset() - history.base->offset;
  const int64_t keep_s = tracker_.options().archive_keep_s;
  const int64_t age_max_s = keep_s == 0 ? kBaseAgeMaxS : std::min(keep_s, kBaseAgeMaxS);
  const bool is_old = std::abs(tracker_.WallMs() - history.base->unix_ms) >= age_max_s * 1000;
  const auto log_bytes_min = static_cast<int64_t>(4 * tracker_.buffer_bytes());
  return log_bytes > 0 && (is_old || log_bytes > std::max(2 * history.base->bytes, log_bytes_min));
}

// A gap does not end it: under a load that leaves gap after gap, the bases are all that can be restored.
absl::Status BaseWriter::WriteBase(LiveHistory& history) {
  Node& node = tracker_.node();
  const PrimaryStream& stream = tracker_.replication().stream();
  PartSink sink(tracker_, worker_);
  BaseName name{.history = history.id};
  BaseRecord record;
  std::optional<Cut> cut;
  const auto at_cut = [&] {
    node.journal().Settle();
    const std::optional<ShardPosition> position = tracker_.SampleNow();
    if (history.ended) sink.Fail(absl::CancelledError("its history has ended"));
    name.offset = stream.offset();
    name.unix_ms = tracker_.WallMs();
    if (position) cut = Cut{*position, name.unix_ms, stream.lineage().id()};
    record.db = stream.stream_db().value_or(DbIndex{0}).value;
    sink.Begin(name.PartPrefix());
    return SnapshotAux(node.env(), false);
  };
  SnapshotRequest request{.encode = node.SnapshotEncodeOptions(),
                          .at_cut = at_cut,
                          .cancelled = [&sink] { return !sink.Check().ok(); }};
  request.encode.version = persist::kRdbVersionDefault;
  request.encode.compress = false;  // zstd does better, and on another executor
  sink.Fail(node.snapshots().Write(request, sink));
  if (absl::Status status = sink.Finish(); !status.ok()) return status;
  name.bytes = sink.bytes();
  record.parts = sink.parts();
  const absl::Status stored = worker_.Run(  // B1
      [&](SealedStore& store) { return store.Put(name.Path(), EncodeBase(record)); });
  if (!stored.ok()) return stored;
  // The segment with the last sample may be what was lost, or have the old key.
  if (!history.base || history.needs_base) history.wanted_segments = history.segments + 1;
  history.needs_base = false;
  history.base = name;
  last_cut_ = std::move(cut);
  history.restorable_from = std::min(history.restorable_from, name.offset);
  ++tracker_.counters().bases;
  tracker_.counters().uploaded_bytes += static_cast<uint64_t>(name.bytes);
  tracker_.log().Notice("Archived a base of {} bytes at offset {}", name.bytes, name.offset);
  return absl::OkStatus();
}

}  // namespace norn::net::archive
