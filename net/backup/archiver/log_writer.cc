#include "net/backup/archiver/log_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/cover.h"
#include "engine/fiber/spawn.h"
#include "net/backup/archive/sealed_store.h"

namespace norn::net::archive {
namespace {

constexpr Duration kUploadPauseMin = Duration::Millis(50);
constexpr Duration kUploadPauseMax = Duration::Seconds(2);
constexpr size_t kCopiedAtOnceBytes = size_t{256} * 1024;
// Beyond that, the oldest stay as they are.
constexpr size_t kUnmergedSegmentsMax = 4096;

}  // namespace

void LogWriter::Start() {
  worker_.Start(tracker_.options(), kShortPatience);
  SpawnFiber(tracker_.node().env().executor(), [this] {
    for (;;) {
      while (tracker_.history() == nullptr) tracker_.AwaitChange();
      const std::shared_ptr<LiveHistory> history = tracker_.history();
      Write(*history);
    }
  });
}

void LogWriter::Write(LiveHistory& history) {
  const std::optional<int64_t> parent_ms = StoreRecord(history);
  if (!parent_ms) return;
  Instant due = Instant::Past();
  for (int64_t sequence = 0;; ++sequence) {
    SegmentHeader header = AwaitSegment(history, due);
    if (history.ended) return;
    due = tracker_.Now() + Duration::Millis(tracker_.options().archive_interval_ms);
    if (sequence == 0 && history.has_parent) {
      header.begins_unix_ms = std::min(header.begins_unix_ms, *parent_ms);
    }
    header.silence_max_ms = tracker_.SilenceMaxMs();
    const bool has_no_slots = header.ownerships == std::vector<Ownership>(1);
    if (!Upload(history, std::move(header), sequence)) return;
    if (has_no_slots && !history.ended) tracker_.EndIfUnneeded();
  }
}

std::optional<int64_t> LogWriter::StoreRecord(LiveHistory& history) {
  const Backlog& backlog = tracker_.replication().stream().backlog();
  const StreamOffset backlog_begin = backlog.begin();
  const HistoryOrigin origin = history.origin;
  HistoryName name{.id = history.id, .unix_ms = origin.unix_ms};
  absl::StatusOr<HistoryLinks> links;
  const auto find = [&](SealedStore& store) {
    links = FindLinks(store, name.id, origin, backlog_begin);
    return links.status();
  };
  if (!Insist(history, find)) return std::nullopt;
  while (!tracker_.SampleNow() && !history.ended) tracker_.AwaitChange();  // L4
  // A restore would not know that commands of a segment are Redis'.
  history.has_parent = !links->parent.empty() && backlog.Contains(links->fork) &&
                       !tracker_.replication().stream().redis_spans().HasRedisFrom(links->fork);
  if (history.has_parent) {
    name.parent = links->parent;
    name.fork = history.uploaded = history.sealed = links->fork;
  }
  std::set<Note> notes = links->notes;
  notes.insert(history.notes.begin(), history.notes.end());
  history.notes = notes;
  std::erase_if(history.notes, [&](const Note& note) { return note.history != name.id; });
  const std::string reason = history.reason;
  const config::Options& options = tracker_.options();
  const std::string record =
      fmt::format("{} (port {}, dir {})", reason,
                  options.port == 0 ? options.tls_port : options.port, options.dir);
  const auto put = [&](SealedStore& store) {
    const absl::Status status = StoreNotes(store, &notes);
    return status.ok() ? store.Put(name.Path(), record) : status;
  };
  if (!Insist(history, put)) return std::nullopt;
  tracker_.OnStored();
  if (!links->lost.empty()) {
    NORN_COVER("archive_ahead");
    tracker_.log().Warning(
        "The archive has writes that this node lacks, in history {}. See norn-server --list.",
        links->lost);
  }
  if (!history.has_parent) {
    if (links->has_ancestor) ++tracker_.counters().gaps;
    tracker_.log().Notice("Archiving as history {}, which begins with a base: {}", name.id, reason);
    return 0;
  }
  NORN_COVER("archive_continues");
  tracker_.log().Notice("Archiving as history {}, which continues {} at offset {}", name.id,
                        name.parent, name.fork);
  return links->parent_unix_ms;
}

// The header is empty if the history has ended.
SegmentHeader LogWriter::AwaitSegment(LiveHistory& history, Instant due) {
  for (; !history.ended; tracker_.AwaitChange()) {
    const StreamOffset full_at =
        history.uploaded + static_cast<StreamOffset>(tracker_.object_bytes());
    const bool is_urgent =
        history.wanted > history.uploaded || tracker_.replication().stream().offset() >= full_at;
    const bool is_due = history.samples.HasNews()
                            ? is_urgent || tracker_.Now() >= due
                            : history.samples.waiting_ms() >= tracker_.HeartbeatMs();  // L3
    const bool is_wanted = history.wanted_segments > history.segments;
    if (!is_due && !is_wanted) continue;
    // Samples without new bytes would make a segment at every tick while a caller waits for a commit.
    const StreamOffset end_max = tracker_.CommittedEnd();  // L2
    if (end_max <= history.uploaded && tracker_.Now() < due && !is_wanted) continue;
    if (auto header = history.samples.Take({full_at, end_max})) return *std::move(header);
  }
  return {};
}

std::optional<std::string> LogWriter::CopyStream(const LiveHistory& history, StreamOffset end) {
  constexpr size_t kRoomForHeaderBytes = 4096;
  const Backlog& backlog = tracker_.replication().stream().backlog();
  std::string bytes;
  bytes.reserve(static_cast<size_t>(end - history.uploaded) + kRoomForHeaderBytes);
  for (StreamOffset at = history.uploaded; at < end;) {
    // The tracker then sees every reason why the backlog may no longer have these bytes.
    tracker_.SampleNow();
    if (history.ended) return std::nullopt;
    const size_t turn_end = bytes.size() + kCopiedAtOnceBytes;
    while (at < end && bytes.size() < turn_end) {
      const std::string_view piece = backlog.Piece(at).substr(0, static_cast<size_t>(end - at));
      bytes += piece;
      at += static_cast<StreamOffset>(piece.size());
    }
    if (at < end) tracker_.node().env().executor().Yield();
  }
  return bytes;
}

bool LogWriter::Upload(LiveHistory& history, SegmentHeader header, int64_t sequence) {
  SegmentName name{.start = history.uploaded,
                   .end = header.samples.back().offset,
                   .sequence = sequence,
                   .unix_ms = header.samples.back().unix_ms,
                   .changes_slots = header.ownerships.size() > 1};
  history.sealed = name.end;
  std::optional<std::string> stream = CopyStream(history, name.end);
  if (!stream) return false;
  const std::string id = history.id;
  env::Executor& executor = tracker_.node().env().executor();
  std::string object;
  const bool stored = Insist(history, [&](SealedStore& store) {
    if (object.empty()) {  // L1
      WorkPace pace = YieldingPace(executor);
      header.flushes = FindFlushes(*stream, name.start, pace);
      name.has_flush = !header.flushes.empty();
      object = EncodeSegment({std::move(header), *std::move(stream)});
    }
    return store.Put(name.Path(id), object);
  });
  if (!stored) return false;
  history.uploaded = name.end;
  ++history.segments;
  if (history.unmerged.size() == kUnmergedSegmentsMax) history.unmerged.pop_front();
  history.unmerged.push_back(name);
  tracker_.SampleNow();  // for the lag: the next segment may be sealed before the next tick
  tracker_.counters().uploaded_bytes += static_cast<uint64_t>(name.end - name.start);
  tracker_.Notify();
  return true;
}

bool LogWriter::Insist(const LiveHistory& history, StoreWorker::Job job) {
  for (Duration pause = kUploadPauseMin; !history.ended;) {
    const absl::Status status = worker_.Run(job);
    if (std::exchange(failing_, !status.ok()) && status.ok()) {
      tracker_.log().Notice("The archive takes uploads again");
    }
    if (status.ok()) return !history.ended;
    NORN_COVER("archive_retries");
    tracker_.NoteError(status);
    for (const Instant until = tracker_.Now() + pause; tracker_.Now() < until;) {
      tracker_.AwaitChange();
    }
    pause = std::min(pause * 2, kUploadPauseMax);
  }
  return false;
}

}  // namespace norn::net::archive
