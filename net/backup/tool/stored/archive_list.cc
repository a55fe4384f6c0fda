#include "net/backup/tool/stored/archive_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "net/backup/archive/branches.h"
#include "net/backup/archive/restore_plan.h"
#include "net/backup/archive/sealed_store.h"
#include "net/wire/utc_time.h"

namespace norn::net::backup {
namespace {

using archive::ArchivedHistory;
using archive::Catalog;

constexpr size_t kFlushesListed = 100;
constexpr size_t kFlushesWithDatabase = 10;
// The last hour's worth, by default.
constexpr ptrdiff_t kAutomaticMarksListed = 60;

// Returns nullopt if no moment of the run can be restored.
std::optional<int64_t> RestorableFrom(const Catalog& catalog, const ArchivedHistory& history,
                                      const ArchivedHistory::Run& run) {
  const auto base =
      std::ranges::lower_bound(history.bases, run.first.start, {}, &archive::BaseName::offset);
  const bool has_base = base != history.bases.end() && base->offset <= run.last.end;
  if (catalog.ChainTo(history.name.id, run.first.start).ok()) {
    if (!history.name.parent.empty() && run.first.start == history.name.fork)
      return history.begin_unix_ms();
    return has_base ? std::min(base->unix_ms, run.first.unix_ms) : run.first.unix_ms;
  }
  if (!has_base) return std::nullopt;
  return std::min(base->unix_ms, run.last.unix_ms);
}

class OwnerListing {
 public:
  OwnerListing(ArchiveView& view, const archive::Owner& owner)
      : view_(view), store_(view.store()), tell_(view.tell()), owner_(owner) {}

  absl::Status Run() {
    tell_(fmt::format("owner {} {}", owner_.name, view_.DescribeOwner(owner_)));
    absl::Status status = ListHistories();
    if (status.ok()) status = ListLosses();
    if (status.ok()) status = ListKeys();
    if (status.ok()) status = ListFlushes();
    if (status.ok()) status = ListMarks();
    if (!status.ok()) return status;
    const absl::StatusOr<archive::RestorePlan> latest =
        archive::PlanTime(view_.ScopeOf(owner_), archive::kEndOfTimeMs);
    if (!latest.ok()) return latest.status();
    for (const std::string& shortfall : latest->shortfalls) tell_("Warning: " + shortfall);
    tell_(DescribeLatest(*latest));
    return status;
  }

 private:
  static absl::Status UnlessUnreadable(const absl::Status& status) {
    return archive::IsUnreadable(status) ? absl::OkStatus() : status;
  }

  absl::Status DescribeHistory(const ArchivedHistory& history, std::string* text) {
    const archive::HistoryName& name = history.name;
    const std::string origin =
        name.parent.empty()
            ? "begins anew: " + store_.Get(name.Path()).value_or("its record cannot be read")
            : "continues " + name.parent;
    *text = fmt::format("history {} {}{}", name.id, origin,
                        history.runs.empty() ? "\n  has no log" : "");
    for (const ArchivedHistory::Run& run : history.runs) {
      const auto last = archive::ReadSegment(store_, name.id, run.last);
      if (!UnlessUnreadable(last.status()).ok()) return last.status();
      const std::optional<int64_t> from_ms = RestorableFrom(view_.catalog(), history, run);
      *text += fmt::format("\n  {} {} to {}, ", from_ms ? "restorable" : "without a base",
                           IsoTime(from_ms.value_or(run.first.unix_ms)), IsoTime(run.last.unix_ms));
      *text += last.ok()
                   ? fmt::format("with {} slots at the end",
                                 archive::SetOfRanges(last->header.ownerships.back().owned).count())
                   : fmt::format("but {}", MessageOf(last.status()));
    }
    if (history.is_lost())
      *text += "\n  its shard came back without its data, so its end stays until --forget";
    return absl::OkStatus();
  }

  absl::Status ListHistories() {
    std::vector<std::string> texts(owner_.histories.size());
    absl::Status status = store_.ForEach(
        texts.size(), [&](size_t i) { return DescribeHistory(*owner_.histories[i], &texts[i]); });
    if (status.ok()) std::ranges::for_each(texts, tell_);
    return status;
  }

  absl::Status ListLosses() {
    const auto branches = archive::FindBranches(view_.ScopeOf(owner_));
    if (!branches.ok()) return branches.status();
    for (const archive::Branch& branch : *branches) tell_("loss " + branch.Describe());
    const std::string rivals = archive::DescribeLegacyRivals(view_.ScopeOf(owner_));
    if (!rivals.empty()) tell_("Warning: " + rivals);
    return absl::OkStatus();
  }

  // Each key that has sealed segments has also sealed a base, or an end of a run.
  absl::Status ListKeys() {
    const auto settings = archive::ListSettings(store_);
    if (!settings.ok()) return settings.status();
    const absl::StatusOr<std::vector<std::string>> known = store_.KeyIds();
    if (!known.ok()) return known.status();
    std::vector<std::string> paths;
    for (const archive::SettingsName& name : view_.owners().SettingsOf(owner_, *settings))
      paths.push_back(name.Path());
    for (const ArchivedHistory* history : owner_.histories) {
      for (const archive::BaseName& base : history->bases)
        paths.push_back(archive::PartPath(base.PartPrefix(), 0));
      for (const ArchivedHistory::Run& run : history->runs) {
        paths.insert(paths.end(),
                     {run.first.Path(history->name.id), run.last.Path(history->name.id)});
      }
    }
    std::set<std::string> needed;
    absl::Status status = store_.ForEach(paths.size(), [&](size_t i) {
      const absl::StatusOr<std::string> id = store_.KeyOf(paths[i]);
      if (id.ok()) needed.insert(*id);
      if (!id.ok() && paths[i].starts_with(archive::kPartDirectory))
        tell_(fmt::format("Warning: {}", MessageOf(id.status())));
      return UnlessUnreadable(id.status());
    });
    if (!status.ok()) return status;
    for (size_t i = 0; i < known->size(); ++i) {
      const std::string& id = (*known)[i];
      const bool is_needed = needed.erase(id) > 0;
      if (id == archive::kNoKey && i == 0) continue;
      tell_(fmt::format(
          "key {}{} is {}", id,
          id == archive::kNoKey ? "" : fmt::format(", number {} in archive-key-file,", i + 1),
          is_needed ? "needed" : "unused"));
    }
    for (const std::string& id : needed)
      tell_(fmt::format("key {} is needed, and not in archive-key-file", id));
    return status;
  }

  absl::Status ListFlushes() {
    std::vector<std::string> unread;
    const auto flushes =
        archive::ReadFlushes(view_.ScopeOf(owner_), archive::kEndOfTimeMs, kFlushesListed, &unread);
    if (!flushes.ok()) return flushes.status();
    for (const std::string& why : unread) tell_("Warning: " + why);
    std::vector<std::string> lines(std::min(flushes->size(), kFlushesListed));
    absl::Status status = store_.ForEach(lines.size(), [&](size_t i) {
      const archive::FlushEvent& flush = (*flushes)[i];
      const std::string what =
          i < kFlushesWithDatabase || flush.record.all ? view_.DescribeFlush(flush) : "FLUSHDB";
      lines[i] = fmt::format("flush {} {} of {} slots", IsoTime(flush.before_unix_ms), what,
                             flush.slots.count());
      return absl::OkStatus();
    });
    std::for_each(lines.rbegin(), lines.rend(), tell_);
    return status;
  }

  // Only its content tells whose a mark is.
  absl::Status ListMarks() {
    const bool is_shared = view_.owners().all().size() > 1;
    std::vector<archive::MarkName> marks = view_.marks();
    std::erase_if(marks, [&](const archive::MarkName& mark) {
      return is_shared && mark.label.empty() &&
             !owner_.WasWritingAt(mark.unix_ms, archive::kUsualSilenceMaxMs);
    });
    const auto automatic =
        std::stable_partition(marks.begin(), marks.end(),
                              [](const archive::MarkName& mark) { return !mark.label.empty(); });
    if (const ptrdiff_t unlisted = marks.end() - automatic - kAutomaticMarksListed; unlisted > 0) {
      tell_(fmt::format("{} earlier automatic marks since {}", unlisted,
                        IsoTime(automatic->unix_ms)));
      marks.erase(automatic, automatic + unlisted);
    }
    std::vector<bool> is_own(marks.size(), !is_shared);
    absl::Status status = store_.ForEach(is_shared ? marks.size() : 0, [&](size_t i) {
      const auto shards = archive::ReadMark(store_, marks[i]);
      is_own[i] = shards.ok() && view_.owners().Of(shards->front().history) == &owner_;
      return UnlessUnreadable(shards.status());
    });
    for (size_t i = 0; i < marks.size(); ++i) {
      if (is_own[i])
        tell_(fmt::format("mark {}{}{}", IsoTime(marks[i].unix_ms),
                          marks[i].label.empty() ? "" : " ", marks[i].label));
    }
    return status;
  }

  ArchiveView& view_;
  archive::SealedStore& store_;
  const Tell& tell_;
  const archive::Owner& owner_;
};

}  // namespace

absl::Status ListArchive(ArchiveView& view, const std::string& owner) {
  if (absl::Status status = view.Load(ArchiveView::Logs::kAll); !status.ok()) return status;
  const auto owners = view.OwnersNamed(owner);
  if (!owners.ok()) return owners.status();
  if (owners->size() > 1 && view.owners().count() > 1)
    view.tell()(
        fmt::format("Warning: {} servers or clusters share this URL", view.owners().count()));
  absl::Status unreadable;
  bool has_readable = false;
  for (const archive::Owner* one : *owners) {
    absl::Status status = OwnerListing(view, *one).Run();
    if (!status.ok() && !archive::IsUnreadable(status)) return status;
    if (!status.ok()) view.tell()("latest: unreadable");
    has_readable |= status.ok();
    unreadable.Update(status);
  }
  return has_readable ? absl::OkStatus() : unreadable;
}

}  // namespace norn::net::backup
