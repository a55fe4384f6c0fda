#include "net/backup/archiver/segment_merger.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "net/backup/archive/log_reader.h"

namespace norn::net::archive {
namespace {

constexpr size_t kMergedSegmentsMin = 4;
constexpr size_t kMergedSegmentsMax = 256;
constexpr size_t kMergedBytesMax = size_t{2} << 20;
// Larger ones are not worth a second transfer.
constexpr StreamOffset kSmallSegmentBytesMax = StreamOffset{64} * 1024;
constexpr Duration kMergePoll = Duration::Millis(500);
// A store that forbids deletions would keep every byte twice.
constexpr Duration kMergePauseAfterRefusal = Duration::Seconds(int64_t{24} * 3600);

// Returns the name of the merged segment. IsUnreadable: a part is.
absl::StatusOr<SegmentName> StoreMerged(SealedStore& store, const std::string& history,
                                        const std::vector<SegmentName>& parts) {
  std::optional<Segment> merged;
  absl::Status status;
  ReadSegments(store, history, parts,
               [&](const SegmentName& name, const absl::StatusOr<Segment>& part) {
                 if (!part.ok()) {
                   status = part.status();
                 } else if (!merged) {
                   merged = *part;
                 } else if (!AppendSegment(*part, &*merged)) {
                   status = DamagedObject(name.Path(history));
                 }
                 return status.ok();
               });
  if (!status.ok()) return status;
  CHECK(merged.has_value());
  SegmentName name = parts.back();
  name.start = merged->start();
  name.has_flush = !merged->header.flushes.empty();
  name.changes_slots = merged->header.ownerships.size() > 1;
  status = store.Put(name.Path(history), EncodeSegment(*std::move(merged)));
  if (status.ok()) status = GetNeeded(store, name.Path(history)).status();
  if (absl::IsDataLoss(status) && name != parts.back())
    store.Remove(name.Path(history)).IgnoreError();
  if (!status.ok()) return status;
  return name;
}

}  // namespace

void SegmentMerger::Start() {
  worker_.Start(tracker_.options(), kLongPatience);
  SpawnFiber(tracker_.node().env().executor(), [this] { Run(); });
}

void SegmentMerger::Run() {
  for (;;) {
    const std::shared_ptr<LiveHistory> history = tracker_.history();
    const std::vector<SegmentName> parts =
        history == nullptr ? std::vector<SegmentName>() : TakeRun(*history);
    if (parts.empty()) tracker_.Sleep(kMergePoll);
    if (parts.size() < kMergedSegmentsMin) continue;
    const std::string id = history->id;
    absl::StatusOr<SegmentName> merged;
    const absl::Status status = worker_.Run([&](SealedStore& store) {
      merged = StoreMerged(store, id, parts);
      if (!merged.ok()) return merged.status();
      return store.ForEach(parts.size(), [&](size_t i) {
        return parts[i] == *merged ? absl::OkStatus() : store.Remove(parts[i].Path(id));
      });
    });
    if (IsUnreadable(status)) {
      // Retention removes empty segments, and those before a base.
      history->needs_base |=
          history->base && std::max(parts.front().start, history->base->offset) < parts.back().end;
    } else if (merged.ok() && !status.ok() && !absl::IsUnavailable(status)) {
      tracker_.log().Notice("The archive's segments stay unmerged for a day: {}",
                            MessageOf(status));
      tracker_.Sleep(kMergePauseAfterRefusal);
    } else if (!status.ok()) {
      tracker_.NoteError(status);
    }
  }
}

// A merged segment expires with its last part, so it spans only a part of the window.
std::vector<SegmentName> SegmentMerger::TakeRun(LiveHistory& history) const {
  std::deque<SegmentName>& names = history.unmerged;
  const int64_t keep_ms = tracker_.options().archive_keep_s * 1000;
  const size_t bytes_max = std::min(kMergedBytesMax, tracker_.object_bytes());
  size_t count = 0;
  for (const SegmentName& name : names) {
    const bool fits = count < kMergedSegmentsMax &&
                      name.end - name.start <= kSmallSegmentBytesMax &&
                      std::cmp_less_equal(name.end - names.front().start, bytes_max) &&
                      (keep_ms == 0 || name.unix_ms - names.front().unix_ms <= keep_ms / 3);
    if (!fits) break;
    ++count;
  }
  if (count == names.size()) return {};
  const auto end = names.begin() + static_cast<ptrdiff_t>(std::max<size_t>(count, 1));
  std::vector<SegmentName> run(names.begin(), end);
  names.erase(names.begin(), end);
  return run;
}

}  // namespace norn::net::archive
