#include "net/backup/tool/stored/archive_choice.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/status.h"
#include "engine/base/words.h"
#include "net/wire/utc_time.h"

namespace norn::net::backup {
namespace {

using archive::ArchivedHistory;
using archive::Branch;
using archive::Owner;
using archive::RestorePlan;

// Prefers those that wrote then to those that were silent, and these to those that had stopped.
std::vector<const Owner*> OwnersAt(const std::vector<const Owner*>& candidates, int64_t unix_ms) {
  const auto tier_of = [unix_ms](const Owner* owner) {
    const bool spans = owner->begin_unix_ms() <= unix_ms && unix_ms <= owner->end_unix_ms;
    if (spans || owner->WasWritingAt(unix_ms, 0)) return 0;
    if (owner->WasWritingAt(unix_ms, archive::kUsualSilenceMaxMs)) return 1;
    return owner->begin_unix_ms() <= unix_ms ? 2 : 3;
  };
  const int best = tier_of(std::ranges::min(candidates, {}, tier_of));
  std::vector<const Owner*> found = candidates;
  std::erase_if(found, [&](const Owner* owner) { return tier_of(owner) != best; });
  if (best == 3) found.resize(1);  // none has anything
  return found;
}

// C1
std::vector<const Owner*> OwnersAtEnd(std::vector<const Owner*> owners, int64_t now_unix_ms) {
  const int64_t first_end_ms = owners.front()->end_unix_ms;
  if (first_end_ms > now_unix_ms + archive::kClockAllowanceMs) return owners;
  const auto has_gone = [&](const Owner* other) {
    return other->end_unix_ms + archive::kUsualSilenceMaxMs < first_end_ms;
  };
  if (std::all_of(owners.begin() + 1, owners.end(), has_gone)) owners.resize(1);
  return owners;
}

std::string DescribeCuts(const RestorePlan& plan, bool is_mark) {
  const std::string newest = IsoTime(plan.newest_unix_ms());
  if (is_mark) return fmt::format("The mark of {} is one moment of all shards", newest);
  if (plan.parts.size() == 1) return fmt::format("The data is that of {}", newest);
  return fmt::format(
      "The shards are cut between {} and {}, each by its own clock. Writes to different shards "
      "within these {} ms and the difference of the clocks may be restored out of order.",
      IsoTime(plan.oldest_unix_ms()), newest, plan.newest_unix_ms() - plan.oldest_unix_ms());
}

}  // namespace

absl::Status ArchiveChoice::Resolve() {
  if (moment_.at != "latest" && !archive::IsMarkLabel(moment_.at)) {
    const std::optional<int64_t> unix_ms = ParseIsoTime(moment_.at);
    if (!unix_ms)
      return absl::InvalidArgumentError(QuoteWord(moment_.at) +
                                        " is neither a time nor the name of a mark");
    unix_ms_ = *unix_ms;
  }
  absl::Status status = Load();
  if (status.ok()) status = ChooseOwner();
  if (!status.ok()) return status;
  histories_ = owner_->histories;
  if (std::ranges::any_of(histories_, &ArchivedHistory::has_later_format)) {
    return absl::UnimplementedError("a later version of norn has written to this archive");
  }
  if (!moment_.until.empty()) {
    for (const ArchivedHistory* next : view_.owners().Successors(moment_.until)) IgnoreFrom(*next);
  }
  if (mark_) return HasRestarted(*owner_) ? WarnOfEarlierLosses() : status;
  if (const std::string rivals = archive::DescribeLegacyRivals(Scope()); !rivals.empty())
    view_.tell()("Warning: " + rivals);
  return moment_.is_latest() ? ChooseBranch() : WarnOfEarlierLosses();
}

absl::Status ArchiveChoice::Load() {
  using Logs = ArchiveView::Logs;
  if (archive::IsMarkLabel(moment_.at) && !moment_.before_flush && moment_.owner.empty()) {
    absl::Status status = view_.Load(Logs::kNone);
    const auto count = std::ranges::count(view_.marks(), moment_.at, &archive::MarkName::label);
    if (!status.ok() || count <= 1) return status;  // it names its histories itself
  }
  const Logs logs = moment_.before_flush ? Logs::kAll : Logs::kTails;
  absl::Status status = view_.Load(logs, unix_ms_);
  if (!status.ok() || !moment_.waits) return status;
  const int64_t wait_ms = UnsettledUntil() - view_.env().clock().Wall().unix_ms();
  if (wait_ms <= 0) return status;
  view_.AwaitHeartbeat(std::min(wait_ms, archive::kUsualSilenceMaxMs));
  return view_.Load(logs, unix_ms_);
}

// An owner that is only idle would match a time after its last segment too.
int64_t ArchiveChoice::UnsettledUntil() const {
  const archive::Owners& owners = view_.owners();
  int64_t until_ms = owners.UnsettledUntil(view_.env().clock().Wall().unix_ms());
  if (until_ms - archive::kUsualSilenceMaxMs >= unix_ms_) until_ms = 0;
  if (owners.count() < 2 || moment_.is_latest() || !moment_.owner.empty()) return until_ms;
  for (const Owner& owner : owners.all()) {
    const bool has_stopped =
        owner.histories.back()->Has(archive::Note::Kind::kEnded, archive::kEndedStopped);
    if (has_stopped || owner.end_unix_ms >= unix_ms_ || &owner == &owners.all().back()) continue;
    until_ms = std::max(until_ms, owner.end_unix_ms + archive::kUsualSilenceMaxMs);
  }
  return until_ms;
}

bool ArchiveChoice::Matches(const archive::MarkName& mark) const {
  return mark.label == moment_.at || mark.unix_ms == unix_ms_;
}

// Returns the owners that have such a mark.
absl::StatusOr<ArchiveChoice::OwnerList> ArchiveChoice::FindMark(const OwnerList& candidates) {
  std::vector<archive::MarkName> names = view_.marks();
  std::erase_if(names, [this](const archive::MarkName& name) { return !Matches(name); });
  std::vector<absl::StatusOr<std::vector<archive::ShardPosition>>> contents(names.size());
  const absl::Status status = view_.store().ForEach(names.size(), [&](size_t i) {
    contents[i] = archive::ReadMark(view_.store(), names[i]);
    return archive::IsUnreadable(contents[i].status()) ? absl::OkStatus() : contents[i].status();
  });
  if (!status.ok()) return status;
  const auto order_of = [this](const Mark& mark) {
    return view_.owners().OrderOf(mark.shards.front().history, mark.name.unix_ms);
  };
  OwnerList found;
  for (size_t i = 0; i < names.size(); ++i) {
    const Owner* const owner =
        contents[i].ok() ? view_.owners().Of(contents[i]->front().history) : nullptr;
    if (owner == nullptr) {
      unread_marks_.push_back(
          contents[i].ok() ? fmt::format("history {} is missing", contents[i]->front().history)
                           : std::string(MessageOf(contents[i].status())));
    }
    if (std::ranges::count(candidates, owner) == 0) continue;
    if (std::ranges::count(found, owner) == 0) found.push_back(owner);
    Mark mark{names[i], *std::move(contents[i])};
    if (!mark_ || order_of(mark) >= order_of(*mark_)) mark_ = std::move(mark);
    unread_marks_.clear();
  }
  if (mark_) unix_ms_ = mark_->name.unix_ms;
  if (!archive::IsMarkLabel(moment_.at)) unread_marks_.clear();
  if (mark_ || !archive::IsMarkLabel(moment_.at)) return found;
  return absl::NotFoundError(unread_marks_.empty() ? "it has no mark of that name"
                                                   : unread_marks_.back());
}

absl::StatusOr<ArchiveChoice::OwnerList> ArchiveChoice::OwnersAtLastFlush(
    const OwnerList& candidates) {
  int64_t last_ms = 0;
  for (const Owner* owner : candidates) {
    std::vector<std::string> unread;
    const auto flushes = archive::ReadFlushes(view_.ScopeOf(*owner), unix_ms_, 1, &unread);
    if (!flushes.ok()) return flushes.status();
    if (!unread.empty()) return candidates;
    if (!flushes->empty()) last_ms = std::max(last_ms, flushes->front().before_unix_ms);
  }
  return OwnersAt(candidates, last_ms);
}

bool ArchiveChoice::HasRestarted(const Owner& owner) const {
  return std::ranges::any_of(owner.histories, [this](const ArchivedHistory* history) {
    const std::string began = history->Value(archive::Note::Kind::kBegan);
    return (began == archive::kBeganEmpty || began == archive::kBeganFromFiles) &&
           !view_.owners().Predecessors(history->name.id).empty();
  });
}

// To the operator, a start without files is a restart too, although it begins another owner.
void ArchiveChoice::ChooseAcrossTotalLoss(OwnerList* candidates) {
  using Restart = ArchiveMoment::Restart;
  const Owner* const last = candidates->back();
  OwnerList earlier(candidates->begin(), candidates->end() - 1);
  std::erase_if(earlier, [](const Owner* owner) { return !owner->HasData(); });
  if (moment_.restart == Restart::kAsk || !moment_.is_latest() || earlier.size() != 1) return;
  if (earlier.front()->end_unix_ms > last->begin_unix_ms() || HasRestarted(*last)) return;
  // The flag may then be meant for a restart of the earlier owner.
  if (HasRestarted(*earlier.front())) return;
  *candidates = {moment_.restart == Restart::kBefore ? earlier.front() : last};
  moment_.restart = Restart::kAfter;
}

absl::Status ArchiveChoice::WarnOfEarlierLosses() {
  absl::Status status = view_.catalog().LoadTails(
      view_.store(), unix_ms_, [](const ArchivedHistory& history) { return !history.listed_from; });
  if (!status.ok()) return status;
  const absl::StatusOr<std::vector<Branch>> branches = archive::FindBranches(Scope());
  for (const Branch& branch : branches.value_or(std::vector<Branch>())) {
    if (branch.unix_ms <= unix_ms_) view_.tell()("Warning: " + branch.Describe());
  }
  return branches.status();
}

// C1
absl::Status ArchiveChoice::ChooseOwner() {
  absl::StatusOr<OwnerList> candidates = view_.OwnersNamed(moment_.owner);
  if (!candidates.ok()) return candidates.status();
  if (!moment_.until.empty()) {
    std::erase_if(*candidates,
                  [this](const Owner* owner) { return owner != view_.owners().Of(moment_.until); });
    if (candidates->empty())
      return absl::NotFoundError("it has no history " + QuoteWord(moment_.until));
  }
  absl::StatusOr<OwnerList> found = FindMark(*candidates);
  if (found.ok() && found->empty()) {
    ChooseAcrossTotalLoss(&*candidates);
    if (std::ranges::any_of(*candidates, &Owner::HasData)) {
      std::erase_if(*candidates, [](const Owner* owner) { return !owner->HasData(); });
    }
    if (moment_.before_flush && candidates->size() > 1) {
      found = OwnersAtLastFlush(*candidates);
    } else {
      found = moment_.is_latest() ? OwnersAtEnd(*candidates, view_.env().clock().Wall().unix_ms())
                                  : OwnersAt(*candidates, unix_ms_);
    }
  }
  if (!found.ok()) return found.status();
  if (found->size() > 1) {
    std::string choices =
        "several servers or clusters share this URL. Choose one, or give --at a mark or a time "
        "that only one has:\n";
    for (const Owner* owner : *found)
      choices += fmt::format("  --owner {}  {}\n", owner->name, view_.DescribeOwner(*owner));
    return absl::NotFoundError(choices);
  }
  owner_ = found->front();
  if (const size_t count = view_.owners().count(); count > 1 && moment_.owner.empty()) {
    view_.tell()(
        fmt::format("Warning: {} servers or clusters share this URL. This is the data of owner {}",
                    count, owner_->name));
  }
  return absl::OkStatus();
}

archive::Histories ArchiveChoice::From(const ArchivedHistory& history) const {
  archive::Histories found = {&history};
  for (size_t i = 0; i < found.size(); ++i) {
    for (const ArchivedHistory* next : view_.owners().Successors(found[i]->name.id)) {
      if (std::ranges::count(found, next) == 0) found.push_back(next);
    }
  }
  return found;
}

// norn 0.5.0 has not noted what a history follows, so there the clock has to tell.
void ArchiveChoice::IgnoreFrom(const ArchivedHistory& history) {
  for (const ArchivedHistory* later : From(history)) std::erase(histories_, later);
  if (!history.is_legacy()) return;
  const auto slots_of = [this](const ArchivedHistory& one) {
    if (one.runs.empty()) return SlotSet::All();
    const auto last = archive::ReadSegment(view_.store(), one.name.id, one.runs.back().last);
    return last.ok() ? archive::SetOfRanges(last->header.ownerships.back().owned) : SlotSet::All();
  };
  const SlotSet slots = slots_of(history);
  std::erase_if(histories_, [&](const ArchivedHistory* other) {
    return other->begin_unix_ms() > history.begin_unix_ms() && slots_of(*other).Intersects(slots);
  });
}

// The history that took the slots has others too, so all shards go back to the time of the loss.
void ArchiveChoice::Undo(const Branch& branch) {
  if (branch.cause != Branch::Cause::kReassigned) return IgnoreFrom(*branch.history);
  unix_ms_ = std::min(unix_ms_, branch.lost->end_unix_ms());
}

// Nothing else shows that the last segments of a writer that has crashed are missing.
absl::Status ArchiveChoice::CompareWithLaterMarks(RestorePlan* plan) const {
  constexpr int kMarksReadMax =
      4;  // of the next ones, and of the last; some may be of other owners
  const std::vector<archive::MarkName>& marks = view_.marks();
  return view_.store().ForEach(plan->parts.size(), [&](size_t i) {
    const ArchivedHistory& history = *view_.catalog().Find(plan->parts[i].history());
    if (history.end_unix_ms() >= unix_ms_) return absl::OkStatus();
    auto mark =
        std::ranges::lower_bound(marks, history.end_unix_ms(), {}, &archive::MarkName::unix_ms);
    for (int read = 0; mark != marks.end(); ++read, ++mark) {
      if (read == kMarksReadMax && marks.end() - mark > kMarksReadMax)
        mark = marks.end() - kMarksReadMax;
      const auto shards = archive::ReadMark(view_.store(), *mark);
      if (archive::IsUnreadable(shards.status())) continue;
      if (!shards.ok()) return shards.status();
      const auto own =
          std::ranges::find(*shards, history.name.id, &archive::ShardPosition::history);
      if (own == shards->end() || own->offset <= history.end_offset()) continue;
      plan->shortfalls.push_back(fmt::format("history {} ends before the mark of {}", own->history,
                                             IsoTime(mark->unix_ms)));
      break;
    }
    return absl::OkStatus();
  });
}

absl::StatusOr<bool> ArchiveChoice::HasNamedMarkSince(const Branch& branch) {
  const archive::Histories later = From(*branch.history);
  for (auto mark = view_.marks().rbegin(); mark != view_.marks().rend(); ++mark) {
    if (mark->label.empty() || mark->unix_ms < branch.unix_ms) continue;
    const auto shards = archive::ReadMark(view_.store(), *mark);
    if (archive::IsUnreadable(shards.status())) continue;
    if (!shards.ok()) return shards.status();
    for (const archive::ShardPosition& shard : *shards) {
      if (std::ranges::count(later, view_.catalog().Find(shard.history)) > 0) return true;
    }
  }
  return false;
}

// C2
absl::Status ArchiveChoice::ChooseBranch() {
  using Restart = ArchiveMoment::Restart;
  absl::StatusOr<std::vector<Branch>> branches = archive::FindBranches(Scope());
  if (!branches.ok()) return branches.status();
  std::ranges::reverse(*branches);
  std::set<const Branch*> unaccepted;
  for (const Branch& branch : *branches) {
    if (branch.cause == Branch::Cause::kFailover) continue;
    const absl::StatusOr<bool> has_mark = HasNamedMarkSince(branch);
    if (!has_mark.ok()) return has_mark.status();
    if (!*has_mark) unaccepted.insert(&branch);
  }
  SlotSet undone;
  std::string losses;
  for (const Branch& branch : *branches) {
    const bool is_meant = unaccepted.empty() ? branch.cause != Branch::Cause::kFailover
                                             : unaccepted.contains(&branch);
    if (is_meant && moment_.restart == Restart::kBefore && !undone.Intersects(branch.slots)) {
      undone |= branch.slots;
      Undo(branch);
      view_.tell()("Going back to before this: " + branch.Describe());
      continue;
    }
    if (branch.lost->name.id == moment_.until) {
      Undo(branch);
      continue;
    }
    if (!unaccepted.contains(&branch) || moment_.restart != Restart::kAsk ||
        !moment_.until.empty()) {
      view_.tell()(fmt::format("Warning: {}. To get those instead, give --until {}",
                               branch.Describe(), branch.lost->name.id));
    } else {
      losses += fmt::format("  {}\n", branch.Describe());
    }
  }
  if (moment_.restart == Restart::kBefore && undone.empty())
    return absl::NotFoundError("no restart of that owner has lost data");
  if (losses.empty()) return absl::OkStatus();
  return absl::NotFoundError(fmt::format(
      "the latest state lacks archived data:\n{}Choose one:\n"
      "  --before-restart  each of these shards as it was before its last such restart;\n"
      "                    for slots that were assigned to another, all shards as they were then\n"
      "  --after-restart   the latest state, without the lost writes\n"
      "  --at TIME|MARK    any other moment\n",
      losses));
}

archive::PlanScope ArchiveChoice::Scope() const {
  return {view_.store(), view_.catalog(), view_.owners(), histories_, slots_, true};
}

// C3
absl::Status ArchiveChoice::CheckConsent(const RestorePlan& plan) const {
  std::vector<std::string> shortfalls = plan.shortfalls;
  shortfalls.insert(shortfalls.end(), unread_marks_.begin(), unread_marks_.end());
  if (plan.slots().empty()) {
    return absl::NotFoundError(
        shortfalls.empty()
            ? fmt::format("it has no base from then or earlier, or no log after it. Its owner {}",
                          view_.DescribeOwner(*owner_))
            : shortfalls.front());
  }
  const SlotSet missing = slots_ - plan.slots();
  if (const std::optional<SlotId> first = missing.NextFrom(0)) {
    shortfalls.push_back(
        fmt::format("it lacks {} slots, the first is {}", missing.count(), first->value));
  }
  if (!shortfalls.empty() && !moment_.partial) {
    return absl::NotFoundError(fmt::format(
        "{}. With --partial, it restores {} slots as of {} to {}", fmt::join(shortfalls, "; "),
        plan.slots().count(), IsoTime(plan.oldest_unix_ms()), IsoTime(plan.newest_unix_ms())));
  }
  for (const std::string& shortfall : shortfalls) view_.tell()("Warning: " + shortfall);
  return absl::OkStatus();
}

absl::StatusOr<RestorePlan> ArchiveChoice::Plan() {
  absl::StatusOr<RestorePlan> plan;
  if (moment_.before_flush) {
    plan = archive::PlanBeforeFlush(Scope(), unix_ms_);
  } else if (mark_) {
    plan = archive::PlanMark(Scope(), mark_->name, mark_->shards);
  } else {
    plan = archive::PlanTime(Scope(), unix_ms_);
    if (plan.ok() && plan->shortfalls.empty()) {
      if (absl::Status status = CompareWithLaterMarks(&*plan); !status.ok()) return status;
    }
  }
  if (!plan.ok()) return plan;
  if (absl::Status status = CheckConsent(*plan); !status.ok()) return status;
  const Tell& tell = view_.tell();
  if (const std::optional<archive::FlushEvent>& flush = plan->flush) {
    tell(fmt::format("Going back to before the {} of {}{}", view_.DescribeFlush(*flush),
                     IsoTime(flush->before_unix_ms),
                     flush->record.all ? "" : ". Without --db, all databases go back"));
  }
  tell(DescribeCuts(*plan, mark_ && !moment_.before_flush && plan->shortfalls.empty()));
  for (const std::string& warning : plan->warnings) tell("Warning: " + warning);
  return plan;
}

absl::StatusOr<std::string> ArchiveChoice::ReadSettings(const RestorePlan& plan) {
  absl::StatusOr<std::vector<archive::SettingsName>> names = archive::ListSettings(view_.store());
  if (!names.ok()) return names.status();
  const bool is_latest =
      moment_.is_latest() && unix_ms_ == archive::kEndOfTimeMs && histories_ == owner_->histories;
  std::erase_if(*names, [&](const archive::SettingsName& name) {
    return !is_latest && name.unix_ms > plan.newest_unix_ms();
  });
  const std::vector<archive::SettingsName> own =
      view_.owners().SettingsOf(*owner_, *std::move(names));
  if (own.empty()) return std::string();
  return archive::GetNeeded(view_.store(), own.back().Path());
}

}  // namespace norn::net::backup
