#pragma once
// When the outage of a failover began: the first sign that its primary was gone, and how much of the time after that sign is proved.

#include <cstdint>

#include "scenarios/tools/explain/case_book.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {

class OutageBegin {
 public:
  // Both outlive it.
  OutageBegin(const Incident& incident, const RoleBook& roles)
      : incident_(incident), roles_(roles) {}

  // Drops the requests for votes after which the primary was still active. They date nothing.
  void DropOutlivedAttempts(FailoverCase& one) const;
  // Finds the last sign that the primary was there, and the first one after it that it was gone. Requires: the replicas are known.
  void FindFirstSign(FailoverCase& one) const;
  // Sets `doubted_ns` where the primary may have served after the first sign. Requires: the outcome is known.
  void FindDoubts(FailoverCase& one) const;

 private:
  using Event = Incident::Event;

  int64_t FindLastSignOfLife(FailoverCase& one) const;
  int64_t LastSuspectedSince(const FailoverCase& one, int64_t from_ns) const;
  bool LivesUntil(const Incident::Event& event, int64_t until_ns) const;
  bool IsRestart(const Event& event, int64_t until_ns) const;
  bool IsLoss(const Event& event, const FailoverCase& one, int64_t until_ns) const;
  bool IsVoid(const Event& lost, const FailoverCase& one, int64_t until_ns) const;
  bool OthersKeptIt(const Event& lost, const FailoverCase& one, int64_t until_ns) const;
  bool IsReplicaOf(const Event& event, const FailoverCase& one) const;
  bool IsLate(const Event& lost, const FailoverCase& one) const;
  bool IsTimely(const Event& lost, const FailoverCase& one, int64_t known_ns) const;
  bool IsOfTheWinnersShard(const Event& lost, const FailoverCase& one) const;
  bool MayHaveTimedOut(const Event& lost, const FailoverCase& one, int64_t known_ns) const;
  bool FailsAgain(const Event& lost) const;
  bool WasAway(const Event& lost) const;
  bool IsConfirmed(const Event& lost, const FailoverCase& one, int64_t until_ns) const;
  bool HasLateVerdict(const FailoverCase& one) const;
  void DoubtFirstSign(FailoverCase& one) const;
  void DoubtPause(FailoverCase& one) const;
  void DoubtBack(FailoverCase& one) const;
  void DoubtVerdict(FailoverCase& one) const;
  void DoubtSilence(FailoverCase& one) const;

  const Incident& incident_;
  const RoleBook& roles_;
};

}  // namespace norn::scenarios
