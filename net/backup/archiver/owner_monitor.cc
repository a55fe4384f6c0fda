#include "net/backup/archiver/owner_monitor.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/status.h"
#include "engine/config/words.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_source.h"
#include "net/backup/archive/owners.h"

namespace norn::net::archive {
namespace {

constexpr Duration kSurveyPeriodMin = Duration::Seconds(1);
constexpr Duration kSurveyPeriodMax = Duration::Seconds(600);
constexpr Duration kAskLeaderPeriod = Duration::Seconds(5);
constexpr Duration kClusterNotesPeriod = Duration::Millis(100);
// The primaries of a new cluster are several owners until each has noted the others.
constexpr Duration kClusterNotedWithin = Duration::Seconds(3);
constexpr std::string_view kHistoryFileHead = "norn-archive 1 ";

// Lists the ends of only those logs that can show `own` to have a rival.
absl::Status LoadPossibleRivals(store::ObjectStore& store, Catalog& catalog,
                                const ArchivedHistory& own) {
  const Owners owners(catalog);
  const auto is_near = [&](const ArchivedHistory* next) {
    return owners.Successors(next->name.id).empty() || own.Has(Note::Kind::kWith, next->name.id);
  };
  return catalog.LoadTails(store, kEndOfTimeMs, [&](const ArchivedHistory& other) {
    if (own.Has(Note::Kind::kAfter, other.name.id)) return true;
    if (other.Value(Note::Kind::kShard) != own.Value(Note::Kind::kShard)) return false;
    return is_near(&other) || std::ranges::any_of(owners.Successors(other.name.id), is_near);
  });
}

}  // namespace

std::string OwnerMonitor::FilePath() const { return tracker_.options().dbfilename + ".archive"; }

std::string OwnerMonitor::ReadPreviousHistory() {
  constexpr uint64_t kFileBytesMax = 1024;
  if (cluster_ != nullptr) return "";
  const std::string text =
      persist::ReadWhole(tracker_.node().env().disk(), FilePath(), kFileBytesMax).value_or("");
  if (!text.starts_with(kHistoryFileHead)) return "";
  const std::string_view id = config::Trim(std::string_view(text).substr(kHistoryFileHead.size()));
  return IsHistoryId(id) ? std::string(id) : "";
}

void OwnerMonitor::Start() {
  worker_.Start(tracker_.options(), kLongPatience);
  SpawnFiber(tracker_.node().env().executor(), [this] { Run(); });
  if (cluster_ == nullptr)
    SpawnFiber(tracker_.node().env().executor(), [this] { RunFileWriter(); });
}

void OwnerMonitor::RunFileWriter() {
  for (std::string written;; tracker_.AwaitChange()) {
    const LiveHistory* const history = tracker_.history().get();
    if (history == nullptr || !history->is_stored || history->id == written) continue;
    if (!tracker_.node().replication_host().persistence().has_files()) continue;
    written = history->id;
    const absl::Status status = tracker_.node().env().disk().Replace(
        FilePath(), std::string(kHistoryFileHead) + written + "\n");
    if (!status.ok())
      tracker_.log().Notice("Cannot note the archive's history on disk: {}", MessageOf(status));
  }
}

void OwnerMonitor::NoteStop(Instant deadline) {
  const std::shared_ptr<LiveHistory> history = tracker_.history();
  if (history == nullptr || !history->is_stored) return;
  Add(*history, {history->id, Note::Kind::kEnded, kEndedStopped, history->uploaded});
  tracker_.Notify();
  while (!pending_.empty() && tracker_.Now() < deadline) tracker_.AwaitChange();
}

void OwnerMonitor::Add(LiveHistory& history, const Note& note) {
  if (history.notes.insert(note).second) pending_.insert(note);
}

void OwnerMonitor::Run() {
  for (Instant join_at = Instant::Past();; tracker_.AwaitChange()) {
    pending_.merge(tracker_.TakeNotes());
    const std::shared_ptr<LiveHistory> history = tracker_.history();
    const bool archives = history != nullptr && history->is_stored;
    if (history == nullptr) finding_ = {};
    if (archives && history_ != history->id) {
      history_ = history->id;
      leader_.clear();
      changed_at_ = survey_at_ = ask_leader_at_ = join_at = tracker_.Now();
    }
    if (archives && cluster_ != nullptr && tracker_.Now() >= join_at) {
      JoinCluster(*history);
      join_at = tracker_.Now() + kClusterNotesPeriod;
    }
    absl::Status status;
    if (!pending_.empty()) {
      const std::set<Note> sent = pending_;
      std::set<Note> left = sent;
      status = worker_.Run([&](SealedStore& store) { return StoreNotes(store, &left); });
      std::erase_if(pending_,
                    [&](const Note& note) { return sent.contains(note) && !left.contains(note); });
    } else if (archives && history->segments > 0 && tracker_.Now() >= survey_at_) {
      status = Survey(*history);
      survey_at_ = tracker_.Now() + std::clamp((tracker_.Now() - changed_at_) / 4, kSurveyPeriodMin,
                                               kSurveyPeriodMax);
    }
    if (status.ok()) continue;
    tracker_.NoteError(status);
    tracker_.Sleep(kSurveyPeriodMin);
  }
}

void OwnerMonitor::JoinCluster(LiveHistory& history) {
  const size_t notes_before = history.notes.size();
  for (const Note& note : tracker_.ClusterNotes(history.id)) Add(history, note);
  if (tracker_.Now() >= ask_leader_at_ && pending_.empty()) {
    const std::string leader = coordinator_.AskHistoryOfLeader();
    const std::string replication_id = leader.substr(0, kReplicationIdChars);
    if (!leader.empty() && std::exchange(leader_, replication_id) != replication_id &&
        leader != history.id) {
      Add(history, {history.id, Note::Kind::kWith, leader});
    }
    ask_leader_at_ = tracker_.Now() + (leader_.empty() ? kSurveyPeriodMin : kAskLeaderPeriod);
  }
  if (history.notes.size() > notes_before) changed_at_ = survey_at_ = tracker_.Now();
}

absl::Status OwnerMonitor::Survey(LiveHistory& history) {
  const std::string id = history.id;
  const std::string base_history = history.base ? history.base->history : id;
  ArchivedHistory stored;
  Finding finding;
  bool has_foreign_base = false;
  absl::Status status = worker_.Run([&](SealedStore& store) {
    absl::StatusOr<Catalog> catalog = Catalog::LoadHeads(store);
    if (!catalog.ok() || catalog->Find(id) == nullptr) return catalog.status();
    stored = *catalog->Find(id);
    // A replica that was started from a copy of this node's directory has taken the history for its own.
    if (stored.Has(Note::Kind::kEnded, kEndedDeposed))
      return store.Remove(Note{id, Note::Kind::kEnded, kEndedDeposed}.Path());
    if (absl::Status s = LoadPossibleRivals(store, *catalog, stored); !s.ok()) return s;
    const Owners owners(*catalog);
    const Owner* const own = owners.Of(id);
    finding.owner = own->name;
    for (const Owner& other : owners.all()) {
      if (&other == own || other.IsVoid()) continue;
      ++finding.other_owners;
      finding.is_newcomer |= &other < own;
    }
    has_foreign_base = owners.Of(base_history) != own;
    return absl::OkStatus();
  });
  if (!status.ok() || finding.owner.empty() || history.ended) return status;
  for (const Note& note : history.notes) {
    if (std::ranges::count(stored.notes, note) == 0) pending_.insert(note);
  }
  if (!pending_.empty()) return status;  // the finding lacks them
  const Note* const noted = stored.Find(Note::Kind::kOwner);
  if (noted == nullptr || noted->value != finding.owner) {
    Add(history, {id, Note::Kind::kOwner, finding.owner, noted == nullptr ? 0 : noted->number + 1});
  }
  history.needs_base |= has_foreign_base && history.base && history.base->history == base_history;
  if (!IsClusterFormed()) finding = {finding.owner, finding_.other_owners, finding_.is_newcomer};
  Report(std::move(finding));
  return status;
}

bool OwnerMonitor::IsClusterFormed() const {
  if (cluster_ == nullptr) return true;
  SlotSet slots;
  for (const auto& [id, node] : cluster_->view().nodes()) slots |= SetOfRanges(node.slots);
  return slots.count() == kSlotCount && tracker_.Now() - changed_at_ >= kClusterNotedWithin;
}

void OwnerMonitor::Report(Finding finding) {
  if (finding.is_newcomer && !finding_.is_newcomer) {
    tracker_.log().Warning(
        "The archive has another owner, which was there first. This node archives apart from it, "
        "as "
        "owner {}. See norn-server --list.",
        finding.owner);
  } else if (finding.other_owners > finding_.other_owners) {
    tracker_.log().Warning(
        "The archive has another owner, which came later. This node goes on as owner {}. See "
        "norn-server --list.",
        finding.owner);
  }
  finding_ = std::move(finding);
}

}  // namespace norn::net::archive
