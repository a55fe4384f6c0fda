#include "net/tools/backup/stored/archive_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "net/archive/restore_plan.h"
#include "net/archive/sealed_store.h"
#include "net/store/utc_time.h"

namespace norn::net::backup {
namespace {

using archive::ArchivedHistory;
using archive::Catalog;
using store::IsoTime;

constexpr size_t kFlushesListed = 100;

// Returns nullopt if no moment of the run can be restored.
std::optional<int64_t> RestorableFrom(const Catalog& catalog, const ArchivedHistory& history,
                                      const ArchivedHistory::Run& run) {
  const auto base =
      std::ranges::lower_bound(history.bases, run.first.start, {}, &archive::BaseName::offset);
  const bool has_base = base != history.bases.end() && base->offset <= run.last.end;
  if (catalog.ChainTo(history.name.id, run.first.start).ok()) {
    return has_base ? std::min(base->unix_ms, run.first.unix_ms) : run.first.unix_ms;
  }
  if (!has_base) return std::nullopt;
  return std::min(base->unix_ms, run.last.unix_ms);
}

absl::Status ListHistory(store::ObjectStore& store, const Catalog& catalog,
                         const ArchivedHistory& history, const Tell& tell) {
  const archive::HistoryName& name = history.name;
  absl::StatusOr<std::string> origin = "continues " + name.parent;
  if (name.parent.empty()) origin = archive::GetNeeded(store, name.Path());
  if (!origin.ok()) return origin.status();
  tell(
      fmt::format("history {} {}{}", name.id, name.parent.empty() ? "begins anew: " : "", *origin));
  if (history.runs.empty()) tell("  has no log");
  for (const ArchivedHistory::Run& run : history.runs) {
    const auto last = archive::ReadSegment(store, name.id, run.last);
    if (!last.ok()) return last.status();
    const archive::Ownership& ownership = last->header.ownerships.back();
    const std::optional<int64_t> from_ms = RestorableFrom(catalog, history, run);
    tell(fmt::format("  {} {} to {}, with {} slots at the end",
                     from_ms ? "restorable" : "without a base",
                     IsoTime(from_ms.value_or(run.first.unix_ms)), IsoTime(run.last.unix_ms),
                     archive::SetOfRanges(ownership.owned).count()));
  }
  return absl::OkStatus();
}

void ListMarkNames(const std::vector<archive::MarkName>& marks, const Tell& tell) {
  std::vector<int64_t> automatic;
  for (const archive::MarkName& mark : marks) {
    if (mark.label.empty()) {
      automatic.push_back(mark.unix_ms);
    } else {
      tell(fmt::format("mark {} {}", IsoTime(mark.unix_ms), mark.label));
    }
  }
  // The last hour's worth, by default.
  constexpr size_t kAutomaticListed = 60;
  const size_t unlisted = automatic.size() - std::min(automatic.size(), kAutomaticListed);
  if (unlisted > 0) {
    tell(fmt::format("{} earlier automatic marks since {}", unlisted, IsoTime(automatic.front())));
  }
  for (const int64_t unix_ms : std::span(automatic).subspan(unlisted)) {
    tell(fmt::format("mark {}", IsoTime(unix_ms)));
  }
}

std::string DescribeLatest(const archive::RestorePlan& plan) {
  if (plan.parts.empty()) return "latest: none";
  return fmt::format("latest: {} slots, as of {} to {}", plan.slots().count(),
                     IsoTime(plan.oldest_unix_ms()), IsoTime(plan.newest_unix_ms()));
}

void WarnOfRivals(store::ObjectStore& store, const Catalog& catalog, const Tell& tell) {
  const std::string rivals = archive::DescribeRivalHistories(store, catalog);
  if (!rivals.empty()) tell("Warning: " + rivals);
}

class ArchiveCheck {
 public:
  ArchiveCheck(store::ObjectStore& store, const Tell& tell) : store_(store), tell_(tell) {}

  absl::Status Run(bool partial) {
    // Marks are listed first: the catalog then has all that they refer to.
    const auto marks = archive::ListMarks(store_);
    if (!marks.ok()) return marks.status();
    const absl::StatusOr<Catalog> catalog = Catalog::Load(store_, archive::kEndOfTimeMs);
    if (!catalog.ok()) return catalog.status();
    for (const auto& [id, history] : catalog->histories()) CheckHistory(history);
    for (const archive::MarkName& mark : *marks) {
      if (failure_.ok()) Note(mark.Path(), archive::PlanMark(store_, *catalog, mark).status());
    }
    const auto times = archive::ListSettingsTimes(store_);
    failure_.Update(times.status());
    for (const int64_t unix_ms : times.value_or(std::vector<int64_t>())) {
      CheckObject(archive::SettingsPath(unix_ms));
    }
    if (!failure_.ok()) return failure_;
    WarnOfRivals(store_, *catalog, tell_);
    const auto latest = archive::PlanLatest(store_, *catalog);
    if (!latest.ok() && !absl::IsDataLoss(latest.status())) return latest.status();
    if (latest.ok()) tell_(DescribeLatest(*latest));
    const uint32_t slots = latest.ok() ? latest->slots().count() : 0;
    if (slots == 0 || (slots < kSlotCount && !partial)) {
      Defect(fmt::format("{} slots cannot be restored", kSlotCount - slots));
    }
    if (defects_ > 0)
      return absl::DataLossError(fmt::format("The archive has {} defects", defects_));
    tell_(fmt::format("The archive is whole: {} objects, {} marks", objects_, marks->size()));
    return absl::OkStatus();
  }

 private:
  void Defect(const std::string& text) {
    ++defects_;
    tell_(text);
  }

  // Retention may have removed an object since it was listed, and then what only that object needed.
  void Note(const std::string& path, const absl::Status& status) {
    ++objects_;
    if (!absl::IsDataLoss(status) && !absl::IsNotFound(status)) return failure_.Update(status);
    if (absl::IsNotFound(store_.Get(path).status())) return;
    const std::string message(MessageOf(status));
    Defect(message.starts_with(path) ? message : path + ": " + message);
  }

  void CheckObject(const std::string& path) {
    if (failure_.ok()) Note(path, archive::GetNeeded(store_, path).status());
  }

  absl::Status ReadWholeBase(const archive::BaseName& name) {
    const auto base = archive::ReadBase(store_, name);
    if (!base.ok()) return base.status();
    uint64_t bytes = 0;
    for (uint64_t i = 0; i < base->parts; ++i, ++objects_) {
      const auto part = archive::GetNeeded(store_, archive::PartPath(name.PartPrefix(), i));
      if (!part.ok()) return part.status();
      bytes += part->size();
    }
    return std::cmp_equal(bytes, name.bytes) ? absl::OkStatus()
                                             : archive::DamagedObject(name.Path());
  }

  void CheckHistory(const ArchivedHistory& history) {
    const std::string& id = history.name.id;
    CheckObject(history.name.Path());
    for (const archive::BaseName& base : history.bases) {
      if (failure_.ok()) Note(base.Path(), ReadWholeBase(base));
    }
    for (size_t i = 1; i < history.runs.size(); ++i) {
      Defect(fmt::format("history {} lacks the bytes from offset {} to {}", id,
                         history.runs[i - 1].last.end, history.runs[i].first.start));
    }
    if (!failure_.ok() || history.runs.empty()) return;
    const absl::Status listed =
        archive::ListSegments(store_, id, 0, [&](const archive::SegmentName& name) {
          Note(name.Path(id), archive::ReadSegment(store_, id, name).status());
          return failure_.ok() && name.sequence < history.runs.back().last.sequence;
        });
    failure_.Update(listed);
  }

  store::ObjectStore& store_;
  const Tell& tell_;
  absl::Status failure_;
  uint64_t objects_ = 0;
  uint64_t defects_ = 0;
};

}  // namespace

absl::Status ListArchive(store::ObjectStore& store, const Tell& tell) {
  const auto marks = archive::ListMarks(store);
  if (!marks.ok()) return marks.status();
  const absl::StatusOr<Catalog> catalog = Catalog::Load(store, archive::kEndOfTimeMs);
  if (!catalog.ok()) return catalog.status();
  std::vector<const ArchivedHistory*> histories;
  for (const auto& [id, history] : catalog->histories()) histories.push_back(&history);
  std::ranges::stable_sort(histories, {},
                           [](const auto* history) { return history->name.unix_ms; });
  for (const ArchivedHistory* history : histories) {
    if (absl::Status s = ListHistory(store, *catalog, *history, tell); !s.ok()) return s;
  }
  WarnOfRivals(store, *catalog, tell);
  auto flushes = archive::ReadFlushes(store, *catalog, archive::kEndOfTimeMs, kFlushesListed);
  if (!flushes.ok()) return flushes.status();
  flushes->resize(std::min(flushes->size(), kFlushesListed));
  std::ranges::reverse(*flushes);
  for (const archive::FlushEvent& flush : *flushes) {
    tell(fmt::format("flush {} {} of {} slots", IsoTime(flush.before_unix_ms),
                     flush.record.all ? "FLUSHALL" : "FLUSHDB", flush.slots.count()));
  }
  ListMarkNames(*marks, tell);
  const absl::StatusOr<archive::RestorePlan> latest = archive::PlanLatest(store, *catalog);
  if (latest.ok()) tell(DescribeLatest(*latest));
  return latest.status();
}

absl::Status CheckArchive(store::ObjectStore& store, bool partial, const Tell& tell) {
  return ArchiveCheck(store, tell).Run(partial);
}

}  // namespace norn::net::backup
