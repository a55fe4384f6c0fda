#include "net/backup/tool/stored/archive_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/words.h"
#include "net/backup/archive/retention.h"
#include "net/wire/utc_time.h"

namespace norn::net::backup {
namespace {

// Returns the argument of the last SELECT in the range; nullopt if it has none, and "" if that cannot be found out cheaply.
std::optional<std::string> LastSelectIn(store::ObjectStore& store, const archive::LogRange& range) {
  constexpr size_t kSegmentsMax = 1024;
  constexpr StreamOffset kBytesMax = StreamOffset{64} << 20;
  const StreamOffset from = std::max(range.from, range.to - kBytesMax);
  auto names = archive::SegmentsOf(store, {range.history, from, range.to});
  if (!names.ok()) return "";
  const bool is_cut = from > range.from || names->size() > kSegmentsMax;
  std::ranges::reverse(*names);
  names->resize(std::min(names->size(), kSegmentsMax));
  std::optional<std::string> db;
  WorkPace pace;
  archive::ReadSegments(
      store, range.history, *names,
      [&](const archive::SegmentName&, const absl::StatusOr<archive::Segment>& segment) {
        if (!segment.ok()) {
          db = "";
          return false;
        }
        archive::VisitCommands(segment->Between(range.from, range.to), pace,
                               [&](std::span<const std::string_view> args, size_t) {
                                 if (args.size() == 2 && WordIs(args[0], "select")) db = args[1];
                               });
        return !db;
      });
  return !db && is_cut ? "" : db;
}

// A flush is recorded where its transaction begins, which may select another database first.
StreamOffset OffsetOfFlushCommand(store::ObjectStore& store, const archive::FlushEvent& flush) {
  StreamOffset at = flush.record.offset;
  const auto names = archive::SegmentsOf(store, {flush.history, at, at + 1});
  if (!names.ok()) return at;
  const auto segment = archive::ReadSegment(store, flush.history, names->front());
  if (!segment.ok()) return at;
  bool found = false;
  WorkPace pace;
  archive::VisitCommands(segment->Between(at, archive::kEndOfStream), pace,
                         [&](std::span<const std::string_view> args, size_t bytes) {
                           found |= WordIs(args[0], "flushdb");
                           if (!found) at += static_cast<StreamOffset>(bytes);
                         });
  return at;
}

// Returns for how long a live writer of that owner may stay silent; 0 if all have said that they end.
int64_t SilenceOfOwnerMs(ArchiveView& view, const archive::Owner& owner) {
  int64_t silence_ms = 0;
  for (const archive::ArchivedHistory* history : owner.histories) {
    const std::string& id = history->name.id;
    if (history->Has(archive::Note::Kind::kEnded, archive::kEndedStopped) ||
        !view.owners().Successors(id).empty())
      continue;
    silence_ms = std::max(silence_ms, archive::kUsualSilenceMaxMs);
    if (history->runs.empty()) continue;
    const auto last = archive::ReadSegment(view.store(), id, history->runs.back().last);
    if (!last.ok()) continue;
    const int64_t silent_ms = view.env().clock().Wall().unix_ms() - history->end_unix_ms();
    silence_ms =
        std::max(silence_ms, last->header.silence_max_ms - std::max<int64_t>(silent_ms, 0));
  }
  return silence_ms;
}

}  // namespace

absl::Status ArchiveView::Load(Logs logs, int64_t of_interest_unix_ms) {
  absl::StatusOr<std::vector<archive::MarkName>> marks = archive::ListMarks(store_);
  if (!marks.ok()) return marks.status();
  absl::StatusOr<archive::Catalog> catalog = archive::Catalog::LoadHeads(store_);
  if (!catalog.ok()) return catalog.status();
  marks_ = *std::move(marks);
  catalog_ = *std::move(catalog);
  absl::Status status = catalog_.FindUnrecorded(store_);
  if (status.ok() && logs == Logs::kTails) status = catalog_.LoadTails(store_, of_interest_unix_ms);
  if (status.ok() && logs == Logs::kAll) status = catalog_.LoadLogs(store_, of_interest_unix_ms);
  owners_ = std::make_unique<archive::Owners>(catalog_);
  return status;
}

absl::StatusOr<std::vector<const archive::Owner*>> ArchiveView::OwnersNamed(
    const std::string& name) const {
  std::vector<const archive::Owner*> found;
  for (const archive::Owner& owner : owners_->all()) {
    if (name.empty() || owner.name == name) found.push_back(&owner);
  }
  if (!found.empty()) return found;
  return absl::NotFoundError(name.empty() ? "it has no history"
                                          : "it has no owner " + QuoteWord(name));
}

std::string ArchiveView::DescribeFlush(const archive::FlushEvent& flush) {
  if (flush.record.all) return "FLUSHALL";
  const absl::StatusOr<archive::Chain> chain =
      catalog_.ChainTo(flush.history, OffsetOfFlushCommand(store_, flush));
  if (!chain.ok()) return "FLUSHDB";
  std::optional<std::string> db;
  for (auto link = chain->links.rbegin(); !db && link != chain->links.rend(); ++link)
    db = LastSelectIn(store_, *link);
  if (!db) {
    const absl::StatusOr<archive::BaseRecord> base = archive::ReadBase(store_, chain->base);
    db = base.ok() ? std::to_string(base->db) : "";
  }
  return db->empty() ? "FLUSHDB" : "FLUSHDB in database " + *db;
}

void ArchiveView::AwaitHeartbeat(int64_t span_ms) const {
  tell_(fmt::format("Waiting {} s to see whether a silent writer has stopped",
                    (span_ms + 999) / 1000));
  const Instant until = env_.clock().Now() + Duration::Millis(span_ms);
  while (env_.clock().Now() < until) env_.executor().Park(until);
}

std::string ArchiveView::DescribeOwner(const archive::Owner& owner) const {
  const std::string record = store_.Get(owner.histories.back()->name.Path()).value_or("");
  const archive::ArchivedHistory& first = *owner.histories.front();
  std::string_view origin;
  if (owner.name.find('-') != std::string::npos) origin = ", and began with the data of another";
  if (first.Has(archive::Note::Kind::kBegan, archive::kBeganEmpty)) origin = ", and began empty";
  return fmt::format("wrote from {} to {}{}{}", IsoTime(owner.begin_unix_ms()),
                     IsoTime(owner.end_unix_ms), origin,
                     record.substr(std::min(record.find(" ("), record.size())));
}

std::string DescribeLatest(const archive::RestorePlan& plan) {
  if (plan.parts.empty()) return "latest: none";
  return fmt::format("latest: {} slots, as of {} to {}", plan.slots().count(),
                     IsoTime(plan.oldest_unix_ms()), IsoTime(plan.newest_unix_ms()));
}

absl::Status ForgetInArchive(ArchiveView& view, const std::string& name, bool dry_run) {
  if (absl::Status s = view.Load(ArchiveView::Logs::kTails); !s.ok()) return s;
  if (const archive::ArchivedHistory* const history = view.catalog().Find(name)) {
    absl::Status status;
    for (const archive::Note& note : history->notes) {
      if (note.kind == archive::Note::Kind::kLost && !dry_run)
        status.Update(view.store().Remove(note.Path()));
    }
    if (status.ok())
      view.tell()(fmt::format("That history {} expire like any other", dry_run ? "would" : "will"));
    return status;
  }
  const archive::Owner* owner = view.owners().Named(name);
  if (owner == nullptr) {
    return absl::NotFoundError(
        fmt::format("the archive has no owner or history {}. See --list.", QuoteWord(name)));
  }
  if (const int64_t silence_ms = SilenceOfOwnerMs(view, *owner); silence_ms > 0) {
    const int64_t end_ms = owner->end_unix_ms;
    view.AwaitHeartbeat(silence_ms);
    if (absl::Status s = view.Load(ArchiveView::Logs::kTails); !s.ok()) return s;
    owner = view.owners().Named(name);
    if (owner == nullptr || owner->end_unix_ms != end_ms) {
      return absl::FailedPreconditionError(
          fmt::format("owner {} still writes: stop it first", name));
    }
  }
  if (dry_run) {
    view.tell()(fmt::format("Would remove owner {}, which {}", name, view.DescribeOwner(*owner)));
    return absl::OkStatus();
  }
  const archive::RetentionResult result = archive::ForgetOwner(view.store(), name);
  view.tell()(fmt::format("Removed {} objects of owner {}", result.removed, name));
  return result.status;
}

}  // namespace norn::net::backup
