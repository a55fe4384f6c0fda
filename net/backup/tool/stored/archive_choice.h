#pragma once
// ArchiveChoice: turns what an operator has asked for into a plan.
//
//   C1  A mark or a time must match one owner. So must the latest moment: another owner may only have come and gone meanwhile.
//   C2  The latest moment does not pass over writes that a restart has lost, unless the operator says so, or has named a mark since.
//   C3  A plan with a shortfall needs `partial`.
//
// NotFound: the archive cannot restore that moment. The message says why, or lists the choices. Calls park.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "net/backup/archive/branches.h"
#include "net/backup/tool/stored/archive_view.h"

namespace norn::net::backup {

struct ArchiveMoment {
  enum class Restart : uint8_t { kAsk, kBefore, kAfter };

  bool is_latest() const { return at == "latest" && !before_flush; }

  // "latest", a time in ISO 8601, or a mark's name. The time of a mark means that mark.
  std::string at = "latest";
  bool before_flush = false;  // before the last flush up to `at`
  bool partial = false;       // slots may be missing, or older
  std::string owner = {};
  std::string until = {};  // a history; those that follow it are ignored
  Restart restart = Restart::kAsk;
  bool waits =
      false;  // for up to a heartbeat, if that may show a rival (O1 of net/backup/archive/owners.h)
};

class ArchiveChoice {
 public:
  // `view` must outlive this object.
  ArchiveChoice(ArchiveView& view, ArchiveMoment moment, const SlotSet& slots)
      : view_(view), moment_(std::move(moment)), slots_(slots) {}

  // Chooses the owner and the branch. Once, before the others.
  absl::Status Resolve();
  // Prints what it has chosen. Call it again after the catalog has excluded something.
  absl::StatusOr<archive::RestorePlan> Plan();
  // Returns the shared users and options of the plan's moment; "" if there are none.
  absl::StatusOr<std::string> ReadSettings(const archive::RestorePlan& plan);

 private:
  using OwnerList = std::vector<const archive::Owner*>;
  struct Mark {
    archive::MarkName name;
    std::vector<archive::ShardPosition> shards;
  };

  absl::Status Load();
  int64_t UnsettledUntil() const;
  bool Matches(const archive::MarkName& mark) const;
  absl::StatusOr<OwnerList> FindMark(const OwnerList& candidates);
  absl::StatusOr<OwnerList> OwnersAtLastFlush(const OwnerList& candidates);
  void ChooseAcrossTotalLoss(OwnerList* candidates);
  absl::Status ChooseOwner();
  absl::Status ChooseBranch();
  absl::Status WarnOfEarlierLosses();
  bool HasRestarted(const archive::Owner& owner) const;
  absl::StatusOr<bool> HasNamedMarkSince(const archive::Branch& branch);
  // Returns that history and those that follow it.
  archive::Histories From(const archive::ArchivedHistory& history) const;
  void IgnoreFrom(const archive::ArchivedHistory& history);
  void Undo(const archive::Branch& branch);
  absl::Status CompareWithLaterMarks(archive::RestorePlan* plan) const;
  absl::Status CheckConsent(const archive::RestorePlan& plan) const;
  archive::PlanScope Scope() const;

  ArchiveView& view_;
  ArchiveMoment moment_;
  const SlotSet slots_;
  int64_t unix_ms_ = archive::kEndOfTimeMs;
  std::optional<Mark> mark_;
  std::vector<std::string> unread_marks_;  // that may be later ones of its name
  const archive::Owner* owner_ = nullptr;
  archive::Histories histories_;
};

}  // namespace norn::net::backup
