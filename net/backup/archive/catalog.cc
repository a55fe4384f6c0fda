#include "net/backup/archive/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "net/backup/archive/sealed_store.h"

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

const BaseName* LastBaseBefore(const ArchivedHistory& history, int64_t unix_ms) {
  const BaseName* last = nullptr;
  for (const BaseName& base : history.bases) {
    if (base.unix_ms <= unix_ms) last = &base;
  }
  return last;
}

// Requires the order of a listing.
void AddListedSegment(const SegmentName& segment, ArchivedHistory* history) {
  std::vector<ArchivedHistory::Run>& runs = history->runs;
  std::vector<SegmentName>& landmarks = history->landmarks;
  if (!runs.empty() && segment.start < runs.back().last.end) {  // N2
    if (segment.end == runs.back().last.end && segment.start >= runs.back().last.start) return;
    const auto is_part = [&](const SegmentName& other) { return other.end > segment.start; };
    while (!runs.empty() && is_part(runs.back().first)) runs.pop_back();
    while (!landmarks.empty() && is_part(landmarks.back())) landmarks.pop_back();
    if (runs.empty() || runs.back().last.end < segment.start) runs.push_back({segment, segment});
    landmarks.push_back(segment);
  } else if (runs.empty() || runs.back().last.end != segment.start) {
    if (!runs.empty() && landmarks.back() != runs.back().last)
      landmarks.push_back(runs.back().last);
    runs.push_back({segment, segment});
    landmarks.push_back(segment);
  } else {
    const int64_t unix_ms = history->listed_for_unix_ms;
    const bool is_of_interest = runs.back().last.unix_ms <= unix_ms && segment.unix_ms > unix_ms;
    if (is_of_interest || segment.has_flush || segment.changes_slots) landmarks.push_back(segment);
  }
  runs.back().last = segment;
}

absl::Status ListLog(store::ObjectStore& store, StreamOffset from, ArchivedHistory* history) {
  history->runs.clear();
  history->landmarks.clear();
  absl::Status status =
      ListSegments(store, history->name.id, from, [&](const SegmentName& segment) {
        history->segments = std::max(history->segments, segment.sequence + 1);
        if (std::ranges::count(history->unreadable, segment,
                               &ArchivedHistory::Unreadable::segment) == 0) {
          AddListedSegment(segment, history);
        }
        return true;
      });
  if (!history->runs.empty() && history->landmarks.back() != history->runs.back().last) {
    history->landmarks.push_back(history->runs.back().last);
  }
  return status;
}

}  // namespace

const Note* ArchivedHistory::Find(Note::Kind kind) const {
  const Note* found = nullptr;
  for (const Note& note : notes) {
    if (note.kind == kind && (found == nullptr || note.number > found->number)) found = &note;
  }
  return found;
}

std::string ArchivedHistory::Value(Note::Kind kind) const {
  const Note* const note = Find(kind);
  return note == nullptr ? "" : note->value;
}

bool ArchivedHistory::Has(Note::Kind kind, std::string_view value) const {
  return std::ranges::any_of(
      notes, [&](const Note& note) { return note.kind == kind && note.value == value; });
}

int64_t ArchivedHistory::begin_unix_ms() const {
  return runs.empty() ? name.unix_ms : std::min(name.unix_ms, runs.front().first.unix_ms);
}

int64_t ArchivedHistory::end_unix_ms() const {
  return runs.empty() ? name.unix_ms : runs.back().last.unix_ms;
}

// A writer stores a history's notes before its record, so they are listed after it.
absl::StatusOr<Catalog> Catalog::LoadHeads(store::ObjectStore& store) {
  const auto names = ListNames<HistoryName>(store, kHistoryDirectory);
  if (!names.ok()) return names.status();
  const auto notes = ListNames<Note>(store, kNoteDirectory);
  if (!notes.ok()) return notes.status();
  const auto bases = ListNames<BaseName>(store, kBaseDirectory);
  if (!bases.ok()) return bases.status();
  Catalog catalog;
  for (const HistoryName& name : *names) catalog.histories_[name.id].name = name;
  const auto entry = [&](const std::string& id) -> ArchivedHistory& {
    return catalog.histories_.contains(id) ? catalog.histories_[id] : catalog.unrecorded_[id];
  };
  for (const BaseName& base : *bases) entry(base.history).bases.push_back(base);
  for (const Note& note : *notes) entry(note.history).notes.push_back(note);
  return catalog;
}

// Asks for the log that follows each known one.
absl::Status Catalog::FindUnrecorded(store::ObjectStore& store) {
  std::vector<std::string> known = {""};
  for (const auto& [id, history] : histories_) known.push_back(id);
  std::set<std::string> found;
  absl::Status status = store.ForEach(known.size(), [&](size_t i) {
    return store.List("log", known[i].empty() ? "" : known[i] + "0", [&](std::string_view path) {
      const std::string id(path.substr(0, path.find('/')));
      if (histories_.contains(id)) return false;
      if (IsHistoryId(id)) found.insert(id);
      return true;
    });
  });
  if (!status.ok() || found.empty()) return status;
  absl::StatusOr<Catalog> again = LoadHeads(store);  // they may have begun just now
  if (!again.ok()) return again.status();
  *this = *std::move(again);
  for (const std::string& id : found) {
    if (histories_.contains(id)) continue;
    ArchivedHistory& history = histories_[id] = unrecorded_[id];
    history.name.id = id;
    history.has_record = false;
    status.Update(LoadLog(store, id, 0));
    if (history.runs.empty()) {
      histories_.erase(id);
    } else {
      history.name.unix_ms = history.runs.front().first.unix_ms;
    }
  }
  return status;
}

absl::Status Catalog::LoadLogs(store::ObjectStore& store, int64_t of_interest_unix_ms) {
  std::vector<std::string> ids;
  for (const auto& [id, history] : histories_) {
    if (history.listed_from != 0 || history.listed_for_unix_ms != of_interest_unix_ms)
      ids.push_back(id);
  }
  return store.ForEach(ids.size(),
                       [&](size_t i) { return LoadLog(store, ids[i], 0, of_interest_unix_ms); });
}

absl::Status Catalog::LoadTails(store::ObjectStore& store, int64_t of_interest_unix_ms) {
  return LoadTails(store, of_interest_unix_ms, [](const ArchivedHistory&) { return true; });
}

absl::Status Catalog::LoadTails(store::ObjectStore& store, int64_t of_interest_unix_ms,
                                Filter filter) {
  std::vector<const ArchivedHistory*> chosen;
  for (const auto& [id, history] : histories_) {
    if (filter(history)) chosen.push_back(&history);
  }
  return store.ForEach(chosen.size(), [&](size_t i) {
    const ArchivedHistory& history = *chosen[i];
    const BaseName* const base = LastBaseBefore(history, of_interest_unix_ms);
    const bool is_first = base == history.bases.data() && history.name.parent.empty();
    const StreamOffset from = base == nullptr || is_first ? 0 : base->offset;
    absl::Status status = LoadLog(store, history.name.id, from, of_interest_unix_ms);
    if (!status.ok() || from == 0 || !history.runs.empty()) return status;
    return LoadLog(store, history.name.id, 0,
                   of_interest_unix_ms);  // the log has not reached the base
  });
}

absl::Status Catalog::LoadLog(store::ObjectStore& store, const std::string& id, StreamOffset from,
                              int64_t of_interest_unix_ms) {
  CHECK(histories_.contains(id));
  ArchivedHistory& history = histories_[id];
  history.listed_from = from;
  history.listed_for_unix_ms = of_interest_unix_ms;
  absl::Status status = ListLog(store, from, &history);
  // A listing can miss both a merged segment and its parts.
  if (status.ok() && history.runs.size() > 1) status = ListLog(store, from, &history);
  return status;
}

absl::StatusOr<Chain> Catalog::LoadChainTo(store::ObjectStore& store, const std::string& id,
                                           StreamOffset offset) {
  const ArchivedHistory* history = Find(id);
  StreamOffset to = offset;
  for (size_t left = histories_.size(); history != nullptr && left > 0; --left) {
    const BaseName* const base = NewestBaseUpTo(*history, to);
    const StreamOffset from = base == nullptr ? 0 : base->offset;
    if (history->listed_from.value_or(kEndOfStream) > from) {
      const absl::Status status =
          LoadLog(store, history->name.id, from, history->listed_for_unix_ms);
      if (!status.ok()) return absl::UnavailableError(status.message());
    }
    if (base != nullptr) break;
    to = history->name.fork;
    history = Find(history->name.parent);
  }
  return ChainTo(id, offset);
}

void Catalog::Exclude(const BaseName& base) {
  CHECK(histories_.contains(base.history));
  std::erase(histories_[base.history].bases, base);
}

absl::Status Catalog::Exclude(store::ObjectStore& store, const std::string& id,
                              ArchivedHistory::Unreadable segment) {
  CHECK(histories_.contains(id));
  ArchivedHistory& history = histories_[id];
  history.unreadable.push_back(std::move(segment));
  return LoadLog(store, id, 0, history.listed_for_unix_ms);
}

int64_t Catalog::complete_from_unix_ms() const {
  int64_t unix_ms = 0;
  for (const auto& [id, history] : histories_) {
    if (history.listed_from == 0) continue;
    const BaseName* const base = NewestBaseUpTo(history, history.listed_from.value_or(-1));
    unix_ms =
        std::max(unix_ms, base == nullptr ? kEndOfTimeMs : std::max<int64_t>(base->unix_ms, 1));
  }
  return unix_ms;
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
    if (base == nullptr && !history->has_record) {
      return absl::NotFoundError(fmt::format("history {} lacks its record", name.id));
    }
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
  if (!shards || shards->empty()) return DamagedObject(name.Path());
  std::partition(shards->begin(), shards->end(), [](const ShardPosition& shard) {
    return !shard.ownership.owned.empty() && shard.ownership.owned.front().first == SlotId{0};
  });
  return *std::move(shards);
}

}  // namespace norn::net::archive
