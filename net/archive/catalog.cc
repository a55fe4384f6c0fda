#include "net/archive/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "net/archive/sealed_store.h"
#include "net/store/utc_time.h"

namespace norn::net::archive {
namespace {

// Returns the lowest offset from which the history has every byte up to `to`.
StreamOffset UnbrokenFrom(const ArchivedHistory& history, StreamOffset to) {
  for (const ArchivedHistory::Run& run : history.runs) {
    if (run.first.start <= to && to <= run.last.end) return run.first.start;
  }
  return to;
}

const BaseName* NewestBaseUpTo(const ArchivedHistory& history, StreamOffset to) {
  const auto after = std::ranges::upper_bound(history.bases, to, {}, &BaseName::offset);
  return after == history.bases.begin() ? nullptr : &*(after - 1);
}

}  // namespace

absl::StatusOr<Catalog> Catalog::LoadHeads(store::ObjectStore& store) {
  Catalog catalog;
  absl::Status status = store.List(kHistoryDirectory, "", [&](std::string_view text) {
    if (const auto name = HistoryName::Parse(text)) catalog.histories_[name->id].name = *name;
    return true;
  });
  if (!status.ok()) return status;
  status = store.List(kBaseDirectory, "", [&](std::string_view text) {
    const std::optional<BaseName> base = BaseName::Parse(text);
    const auto history = base ? catalog.histories_.find(base->history) : catalog.histories_.end();
    if (base && history != catalog.histories_.end()) history->second.bases.push_back(*base);
    return true;
  });
  if (!status.ok()) return status;
  return catalog;
}

absl::StatusOr<Catalog> Catalog::Load(store::ObjectStore& store, int64_t of_interest_unix_ms) {
  absl::StatusOr<Catalog> catalog = LoadHeads(store);
  if (!catalog.ok()) return catalog;
  for (const auto& [id, history] : catalog->histories_) {
    const absl::Status status = catalog->LoadLog(store, id, 0, of_interest_unix_ms);
    if (!status.ok()) return status;
  }
  return catalog;
}

absl::Status Catalog::LoadLog(store::ObjectStore& store, const std::string& id, StreamOffset from,
                              int64_t of_interest_unix_ms) {
  const auto found = histories_.find(id);
  CHECK(found != histories_.end());
  std::vector<ArchivedHistory::Run>& runs = found->second.runs;
  std::vector<SegmentName>& landmarks = found->second.landmarks;
  runs.clear();
  landmarks.clear();
  const auto end_run = [&] {
    if (!runs.empty() && landmarks.back() != runs.back().last)
      landmarks.push_back(runs.back().last);
  };
  const absl::Status status = ListSegments(store, id, from, [&](const SegmentName& segment) {
    if (runs.empty() || runs.back().last.end != segment.start) {
      end_run();
      runs.push_back({segment, segment});
      landmarks.push_back(segment);
      return true;
    }
    const bool is_of_interest =
        runs.back().last.unix_ms <= of_interest_unix_ms && segment.unix_ms > of_interest_unix_ms;
    if (is_of_interest || segment.has_flush || segment.changes_slots) landmarks.push_back(segment);
    runs.back().last = segment;
    return true;
  });
  end_run();
  return status;
}

absl::StatusOr<Chain> Catalog::LoadChainTo(store::ObjectStore& store, const std::string& id,
                                           StreamOffset offset) {
  const ArchivedHistory* history = Find(id);
  StreamOffset to = offset;
  for (size_t left = histories_.size(); history != nullptr && left > 0; --left) {
    const BaseName* const base = NewestBaseUpTo(*history, to);
    const absl::Status status = LoadLog(store, history->name.id, base ? base->offset : 0);
    if (!status.ok()) return absl::UnavailableError(status.message());
    if (base != nullptr) break;
    to = history->name.fork;
    history = Find(history->name.parent);
  }
  return ChainTo(id, offset);
}

const ArchivedHistory* Catalog::Find(const std::string& id) const {
  const auto found = histories_.find(id);
  return found == histories_.end() ? nullptr : &found->second;
}

absl::StatusOr<Chain> Catalog::ChainTo(const std::string& id, StreamOffset offset) const {
  std::vector<Chain::Link> links = {{.history = id, .to = offset}};
  while (links.size() <= histories_.size()) {
    Chain::Link& link = links.back();
    const ArchivedHistory* const history = Find(link.history);
    if (history == nullptr) break;
    const StreamOffset from = UnbrokenFrom(*history, link.to);
    const BaseName* const base = NewestBaseUpTo(*history, link.to);
    if (base != nullptr && base->offset >= from) {
      link.from = base->offset;
      std::ranges::reverse(links);
      return Chain{*base, std::move(links)};
    }
    const HistoryName& name = history->name;
    if (base == nullptr && name.parent.empty()) {
      return absl::NotFoundError(
          fmt::format("history {} has no base at or before offset {}", name.id, link.to));
    }
    if (base != nullptr || from != name.fork) {
      return absl::NotFoundError(
          fmt::format("history {} lacks the segment before offset {}", name.id, from));
    }
    link.from = from;
    links.push_back({.history = name.parent, .to = name.fork});
  }
  return absl::NotFoundError(fmt::format("history {} is missing", links.back().history));
}

absl::Status ListSegments(store::ObjectStore& store, const std::string& history, StreamOffset from,
                          absl::FunctionRef<bool(const SegmentName&)> visit) {
  return store.List(LogDirectory(history), SegmentName::ListFrom(from), [&](std::string_view text) {
    const std::optional<SegmentName> segment = SegmentName::Parse(text);
    return !segment || visit(*segment);
  });
}

absl::StatusOr<std::vector<MarkName>> ListMarks(store::ObjectStore& store) {
  std::vector<MarkName> marks;
  const absl::Status status = store.List(kMarkDirectory, "", [&](std::string_view text) {
    if (std::optional<MarkName> mark = MarkName::Parse(text)) marks.push_back(*std::move(mark));
    return true;
  });
  if (!status.ok()) return status;
  return marks;
}

absl::StatusOr<std::vector<int64_t>> ListSettingsTimes(store::ObjectStore& store) {
  std::vector<int64_t> times;
  const absl::Status status = store.List(kSettingsDirectory, "", [&](std::string_view text) {
    if (const std::optional<int64_t> time = store::ParseDigits(text)) times.push_back(*time);
    return true;
  });
  if (!status.ok()) return status;
  return times;
}

absl::StatusOr<Segment> ReadSegment(store::ObjectStore& store, const std::string& history,
                                    const SegmentName& name) {
  const std::string path = name.Path(history);
  absl::StatusOr<std::string> bytes = GetNeeded(store, path);
  if (!bytes.ok()) return bytes.status();
  std::optional<Segment> segment = DecodeSegment(*std::move(bytes));
  if (!segment || std::cmp_not_equal(segment->stream.size(), name.end - name.start) ||
      segment->header.samples.back().offset != name.end) {
    return DamagedObject(path);
  }
  return *std::move(segment);
}

absl::StatusOr<BaseRecord> ReadBase(store::ObjectStore& store, const BaseName& name) {
  const absl::StatusOr<std::string> bytes = GetNeeded(store, name.Path());
  if (!bytes.ok()) return bytes.status();
  const std::optional<BaseRecord> base = DecodeBase(*bytes);
  if (!base) return DamagedObject(name.Path());
  return *base;
}

absl::StatusOr<std::vector<ShardPosition>> ReadMark(store::ObjectStore& store,
                                                    const MarkName& name) {
  const absl::StatusOr<std::string> bytes = GetNeeded(store, name.Path());
  if (!bytes.ok()) return bytes.status();
  std::optional<std::vector<ShardPosition>> shards = DecodeMark(*bytes);
  if (!shards) return DamagedObject(name.Path());
  return *std::move(shards);
}

}  // namespace norn::net::archive
