#include "net/backup/archive/log_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/words.h"
#include "net/backup/archive/sealed_store.h"

namespace norn::net::archive {
namespace {

// S3 returns 1,000 names for a request. A range is meant to fill three such pages almost.
constexpr size_t kNamesOfFirstRange = 990;
constexpr size_t kNamesOfRange = 2900;
constexpr size_t kRangesAtOnceMax = 32;

// The segments that end in [from, to).
struct ListedRange {
  StreamOffset from = 0;
  StreamOffset to = kEndOfStream;
  std::vector<SegmentName> names = {};
  std::optional<StreamOffset> next_end = {};  // of the first segment that it leaves out
};

// Stops early, between two offsets, once it has `names_max`.
absl::Status ListRange(store::ObjectStore& store, const std::string& history, size_t names_max,
                       ListedRange* range) {
  return store.List(LogDirectory(history), SegmentName::ListFrom(range->from),
                    [&](std::string_view text) {
                      const std::optional<SegmentName> name = SegmentName::Parse(text);
                      if (!name) return true;
                      const bool is_full =
                          range->names.size() >= names_max && name->end > range->names.back().end;
                      if (is_full || name->end >= range->to) {
                        range->next_end = name->end;
                        return false;
                      }
                      range->names.push_back(*name);
                      return true;
                    });
}

absl::StatusOr<std::vector<SegmentName>> ListSegmentsOnce(
    store::ObjectStore& store, const LogRange& range, const std::vector<SegmentName>& excluded) {
  std::vector<SegmentName> names;
  const auto end = [&] { return names.empty() ? range.from : names.back().end; };
  if (range.from >= range.to) return names;
  const absl::Status status =
      ListSegments(store, range.history, range.from + 1, [&](const SegmentName& name) {
        if (name.end <= end() || name.start > end() || std::ranges::count(excluded, name) > 0)
          return true;
        while (!names.empty() && names.back().start >= name.start) names.pop_back();
        names.push_back(name);
        return name.end < range.to;
      });
  if (!status.ok()) return status;
  if (end() >= range.to) return names;
  return absl::DataLossError(
      fmt::format("history {} lacks the segment at offset {}", range.history, end()));
}

absl::StatusOr<Segment> ReadExactSegment(store::ObjectStore& store, const std::string& history,
                                         const SegmentName& name) {
  const std::string path = name.Path(history);
  absl::StatusOr<std::string> bytes = store.Get(path);
  if (!bytes.ok()) return bytes.status();
  std::optional<Segment> segment = DecodeSegment(*std::move(bytes));
  if (!segment || segment->start() != name.start || segment->end() != name.end)
    return DamagedObject(path);
  return *std::move(segment);
}

bool ChangesData(std::string_view command) {
  constexpr std::string_view kOthers[] = {"ping", "replconf", "select",   "multi",
                                          "exec", "publish",  "spublish", "cluster"};
  return std::ranges::none_of(kOthers,
                              [&](std::string_view other) { return WordIs(command, other); });
}

}  // namespace

// Each round lists ranges of offsets at once. Their width follows from the sizes of the segments before.
absl::Status ListSegments(store::ObjectStore& store, const std::string& history, StreamOffset from,
                          absl::FunctionRef<bool(const SegmentName&)> visit) {
  if (store.parallelism() == 1) {
    return store.List(LogDirectory(history), SegmentName::ListFrom(from),
                      [&](std::string_view text) {
                        const std::optional<SegmentName> segment = SegmentName::Parse(text);
                        return !segment || visit(*segment);
                      });
  }
  std::vector<ListedRange> ranges = {{.from = from}};
  for (size_t names_max = kNamesOfFirstRange;; names_max = 4 * kNamesOfRange) {
    absl::Status status = store.ForEach(
        ranges.size(), [&](size_t i) { return ListRange(store, history, names_max, &ranges[i]); });
    if (!status.ok()) return status;
    size_t whole_ranges = 0;
    StreamOffset segment_bytes = 1;
    for (const ListedRange& range : ranges) {
      if (!std::ranges::all_of(range.names, visit) || !range.next_end) return status;
      from = *range.next_end;
      if (!range.names.empty())
        segment_bytes = (from - range.names.front().end) / std::ssize(range.names) + 1;
      if (from < range.to) break;
      ++whole_ranges;
    }
    const StreamOffset width =
        std::min<StreamOffset>(segment_bytes, INT32_MAX) * StreamOffset{kNamesOfRange};
    if (from > kEndOfStream / 2) return status;  // no stream is that long
    ranges.resize(std::clamp<size_t>(4 * whole_ranges, 4, kRangesAtOnceMax));
    for (ListedRange& range : ranges) {
      range = {.from = from, .to = from + width};
      from = range.to;
    }
  }
}

absl::StatusOr<std::vector<SegmentName>> SegmentsOf(store::ObjectStore& store,
                                                    const LogRange& range,
                                                    const std::vector<SegmentName>& excluded) {
  absl::StatusOr<std::vector<SegmentName>> names = ListSegmentsOnce(store, range, excluded);
  // A listing can miss both a merged segment and its parts.
  if (absl::IsDataLoss(names.status())) names = ListSegmentsOnce(store, range, excluded);
  return names;
}

absl::StatusOr<Segment> ReadSegment(store::ObjectStore& store, const std::string& history,
                                    const SegmentName& name) {
  absl::StatusOr<Segment> segment = ReadExactSegment(store, history, name);
  if (!absl::IsNotFound(segment.status())) return segment;
  std::optional<SegmentName> merged;
  size_t names_left = kNamesOfFirstRange;
  const absl::Status listed = ListSegments(store, history, name.end, [&](const SegmentName& later) {
    if (later.sequence < name.sequence || later == name) return true;
    if (later.start <= name.start) merged = later;
    return !merged && --names_left > 0;
  });
  if (!listed.ok()) return listed;
  if (merged) segment = ReadExactSegment(store, history, *merged);
  if (absl::IsNotFound(segment.status()))
    return absl::DataLossError(name.Path(history) + " is missing");
  return segment;
}

void ReadSegments(store::ObjectStore& store, const std::string& history,
                  const std::vector<SegmentName>& names, SegmentVisit visit) {
  const size_t count_max = store.parallelism() == 1 ? 1 : 16 * store.parallelism();
  for (size_t at = 0, count = 1; at < names.size(); count = std::min(count * 8, count_max)) {
    std::vector<absl::StatusOr<Segment>> batch;
    for (size_t bytes = 0;
         at + batch.size() < names.size() && batch.size() < count && bytes < kBatchBytesMax;) {
      const SegmentName& name = names[at + batch.size()];
      bytes += static_cast<size_t>(name.end - name.start);
      batch.emplace_back();
    }
    const absl::Status failure = store.ForEach(batch.size(), [&](size_t i) {
      batch[i] = ReadSegment(store, history, names[at + i]);
      return IsUnreadable(batch[i].status()) ? absl::OkStatus() : batch[i].status();
    });
    for (absl::StatusOr<Segment>& segment : batch) {
      if (!segment.ok() && !failure.ok()) segment = failure;
      if (!visit(names[at++], segment)) return;
    }
  }
}

absl::StatusOr<bool> HasWrites(store::ObjectStore& store, const LogRange& range) {
  const absl::StatusOr<std::vector<SegmentName>> names = SegmentsOf(store, range);
  absl::Status status = names.status();
  bool found = false;
  WorkPace pace;
  const auto search = [&](const SegmentName&, const absl::StatusOr<Segment>& segment) {
    status = segment.status();
    if (!segment.ok()) return false;
    const std::string_view stream = segment->Between(range.from, range.to);
    size_t other_bytes = 0;
    VisitCommands(stream, pace, [&](std::span<const std::string_view> args, size_t bytes) {
      if (!ChangesData(args[0])) other_bytes += bytes;
    });
    found = other_bytes < stream.size();
    return !found;
  };
  if (names.ok()) ReadSegments(store, range.history, *names, search);
  if (!status.ok() && !IsUnreadable(status)) return status;
  return found || !status.ok();
}

}  // namespace norn::net::archive
