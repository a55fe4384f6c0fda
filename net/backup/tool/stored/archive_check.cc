#include "net/backup/tool/stored/archive_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "net/backup/archive/branches.h"
#include "net/backup/tool/primaries.h"

namespace norn::net::backup {
namespace {

using archive::ArchivedHistory;

class ArchiveCheck {
 public:
  ArchiveCheck(ArchiveView& view, std::vector<const archive::Owner*> owners)
      : view_(view),
        store_(view.store()),
        tell_(view.tell()),
        owners_(std::move(owners)),
        progress_(view.env(), tell_) {}

  absl::Status Run(bool partial) {
    if (owners_.size() > 1 && view_.owners().count() > 1)
      tell_(fmt::format("Warning: {} servers or clusters share this URL", view_.owners().count()));
    absl::Status status = store_.ForEach(view_.marks().size(),
                                         [this](size_t i) { return CheckMark(view_.marks()[i]); });
    for (const archive::Owner* owner : owners_) {
      if (owners_.size() > 1)
        tell_(fmt::format("owner {} {}", owner->name, view_.DescribeOwner(*owner)));
      for (const ArchivedHistory* history : owner->histories) {
        if (status.ok()) status = CheckHistory(*history);
      }
      if (status.ok()) status = CheckSettings(*owner);
      if (status.ok()) status = CheckLatest(*owner, partial);
    }
    if (!status.ok()) return status;
    if (without_key_ > 0) {
      return absl::UnauthenticatedError(
          fmt::format("{} objects cannot be read: {}", without_key_, MessageOf(key_error_)));
    }
    if (!defects_.empty())
      return absl::DataLossError(fmt::format("The archive has {} defects", defects_.size()));
    tell_(fmt::format("The archive is whole: {} objects, {} marks", objects_, marks_));
    return status;
  }

 private:
  void Defect(const std::string& text) {
    if (defects_.insert(text).second) tell_(text);
  }

  // Retention may have removed an object since it was listed, and then what only that object needed. Returns an error that ends the check.
  absl::Status Note(const std::string& path, const absl::Status& status) {
    progress_.Note("objects", ++objects_);
    if (absl::IsUnauthenticated(status)) {
      ++without_key_;
      key_error_.Update(status);
      return absl::OkStatus();
    }
    if (!absl::IsDataLoss(status) && !absl::IsNotFound(status)) return status;
    const std::string message(MessageOf(status));
    if (!absl::IsNotFound(store_.unsealed().Peek(path, 1).status()))
      Defect(message.starts_with(path) ? message : path + ": " + message);
    return absl::OkStatus();
  }

  absl::Status CheckMark(const archive::MarkName& mark) {
    const auto shards = archive::ReadMark(store_, mark);
    const archive::Owner* const owner =
        shards.ok() ? view_.owners().Of(shards->front().history) : nullptr;
    const bool may_be_foreign =
        owners_.size() < view_.owners().all().size() && !absl::IsDataLoss(shards.status());
    const bool was_read = shards.ok() || archive::IsUnreadable(shards.status());
    if (may_be_foreign && was_read && owner != owners_.front()) return absl::OkStatus();
    ++marks_;
    absl::Status status = shards.status();
    for (const archive::ShardPosition& shard :
         shards.value_or(std::vector<archive::ShardPosition>())) {
      status.Update(view_.catalog().ChainTo(shard.history, shard.offset).status());
    }
    return Note(mark.Path(), status);
  }

  absl::Status ReadWholeBase(const archive::BaseName& name) {
    const auto base = archive::ReadBase(store_, name);
    if (!base.ok()) return base.status();
    archive::PartSource source(store_, name.PartPrefix(), base->parts,
                               [this] { progress_.Note("objects", ++objects_); });
    std::string piece(size_t{64} * 1024, '\0');
    for (uint64_t bytes = 0;;) {
      const absl::StatusOr<size_t> count = source.Read(piece);
      if (!count.ok()) return count.status();
      if (*count == 0)
        return std::cmp_equal(bytes, name.bytes) ? absl::OkStatus()
                                                 : archive::DamagedObject(name.Path());
      bytes += *count;
    }
  }

  // Retention leaves holes, while it runs, in what has no base any more. A base that has outlasted its log has a run of one empty segment.
  void CheckHoles(const ArchivedHistory& history) {
    for (size_t i = 1; i < history.runs.size(); ++i) {
      const StreamOffset from = history.runs[i - 1].last.end;
      if (history.runs[i].first.sequence == 0 ||
          !view_.catalog().ChainTo(history.name.id, from).ok())
        continue;
      Defect(fmt::format("history {} lacks the bytes from offset {} to {}", history.name.id, from,
                         history.runs[i].first.start));
    }
  }

  absl::Status CheckHistory(const ArchivedHistory& history) {
    const std::string& id = history.name.id;
    // No restore reads the record, and norn 0.5.0 has left it with a retired key.
    absl::Status status = archive::GetNeeded(store_, history.name.Path()).status();
    status = Note(history.name.Path(), absl::IsUnauthenticated(status) ? absl::OkStatus() : status);
    if (!history.has_record && !history.bases.empty())
      Defect(fmt::format("history {} lacks its record", id));
    for (const archive::BaseName& base : history.bases) {
      if (status.ok()) status = Note(base.Path(), ReadWholeBase(base));
    }
    CheckHoles(history);
    if (!status.ok()) return status;
    std::vector<archive::SegmentName> names;
    status = archive::ListSegments(store_, id, 0, [&](const archive::SegmentName& name) {
      names.push_back(name);
      return true;
    });
    if (!status.ok()) return status;
    archive::ReadSegments(
        store_, id, names,
        [&](const archive::SegmentName& name, const absl::StatusOr<archive::Segment>& segment) {
          status = Note(name.Path(id), segment.status());
          return status.ok();
        });
    return status;
  }

  absl::Status CheckSettings(const archive::Owner& owner) {
    const auto all = archive::ListSettings(store_);
    if (!all.ok()) return all.status();
    const std::vector<archive::SettingsName> own = view_.owners().SettingsOf(owner, *all);
    return store_.ForEach(own.size(), [&](size_t i) {
      return Note(own[i].Path(), archive::GetNeeded(store_, own[i].Path()).status());
    });
  }

  absl::Status CheckLatest(const archive::Owner& owner, bool partial) {
    if (owners_.size() > 1 && !owner.HasData()) return absl::OkStatus();
    const archive::PlanScope scope = view_.ScopeOf(owner);
    if (const std::string rivals = archive::DescribeLegacyRivals(scope); !rivals.empty())
      tell_("Warning: " + rivals);
    const auto branches = archive::FindBranches(scope);
    if (!branches.ok()) return branches.status();
    for (const archive::Branch& branch : *branches) tell_("loss " + branch.Describe());
    const absl::StatusOr<archive::RestorePlan> latest =
        archive::PlanTime(scope, archive::kEndOfTimeMs);
    if (!latest.ok() && !archive::IsUnreadable(latest.status())) return latest.status();
    if (latest.ok()) {
      for (const std::string& shortfall : latest->shortfalls) Defect(shortfall);
      if (defects_.empty() && without_key_ == 0) tell_(DescribeLatest(*latest));
    }
    const uint32_t slots = latest.ok() ? latest->slots().count() : 0;
    if (slots == 0 || (slots < kSlotCount && !partial)) {
      Defect(
          fmt::format("{} slots cannot be restored for owner {}", kSlotCount - slots, owner.name));
    }
    return absl::OkStatus();
  }

  ArchiveView& view_;
  archive::SealedStore& store_;
  const Tell& tell_;
  const std::vector<const archive::Owner*> owners_;
  Progress progress_;
  std::set<std::string> defects_;
  absl::Status key_error_;
  uint64_t without_key_ = 0;
  uint64_t objects_ = 0;
  uint64_t marks_ = 0;
};

}  // namespace

absl::Status CheckArchive(ArchiveView& view, const std::string& owner, bool partial) {
  if (absl::Status status = view.Load(ArchiveView::Logs::kAll); !status.ok()) return status;
  absl::StatusOr<std::vector<const archive::Owner*>> owners = view.OwnersNamed(owner);
  if (!owners.ok()) return owners.status();
  return ArchiveCheck(view, *std::move(owners)).Run(partial);
}

}  // namespace norn::net::backup
