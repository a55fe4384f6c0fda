#include "net/backup/archiver/mark_responder.h"

#include <optional>
#include <utility>

#include "engine/fiber/spawn.h"

namespace norn::net::archive {
namespace {

constexpr char kLeadsNoShard[] = "does not lead a shard now";

}  // namespace

MarkResponse MarkResponder::Respond(const MarkRequest& request) {
  switch (request.step) {
    case MarkRequest::Step::kProbe:
      return Probe();
    case MarkRequest::Step::kHold:
      return Hold(request);
    case MarkRequest::Step::kCut:
      return Cut(request);
    case MarkRequest::Step::kAwait:
      break;
  }
  const ShardPosition& at = request.position;
  if (tracker_.AwaitRestorable(at.history, at.offset, tracker_.Now() + kAwaitMax)) return {};
  return {.refusal = "has not archived its writes in time"};
}

// No writes are held for a mark that could not be stored.
MarkResponse MarkResponder::Probe() {
  if (!tracker_.SampleNow()) return {.refusal = kLeadsNoShard};
  if (log_.failing()) return {.refusal = "cannot upload: " + tracker_.counters().last_error};
  if (tracker_.history()->fails_verification) {
    return {.refusal = "cannot read the archive: " + tracker_.counters().last_error};
  }
  if (!tracker_.history()->is_verified) return {.refusal = "has no base in the archive yet"};
  return {.migration_targets = tracker_.MigrationTargets()};
}

MarkResponse MarkResponder::Hold(const MarkRequest& request) {
  while (phase_ == Phase::kReleasing) changed_.Wait(Instant::Never());
  if (phase_ != Phase::kIdle) return {.refusal = "takes part in another mark"};
  attempt_ = request.attempt;
  const Instant deadline = tracker_.Now() + Duration::Millis(request.hold_ms);
  SpawnFiber(tracker_.node().env().executor(), [this, deadline] { HoldWritesUntil(deadline); });
  Enter(Phase::kSettling);
  while (phase_ == Phase::kSettling && attempt_ == request.attempt) changed_.Wait(Instant::Never());
  if (phase_ == Phase::kHeld && attempt_ == request.attempt) return {};
  return {.refusal = "has a write that did not end in time"};
}

void MarkResponder::HoldWritesUntil(Instant deadline) {
  WriteHolds& holds = tracker_.node().write_holds();
  holds.Hold(WriteHold::kArchive, true);
  if (holds.AwaitWrites(deadline)) Enter(Phase::kHeld);
  while (phase_ == Phase::kHeld && tracker_.Now() < deadline) changed_.Wait(deadline);
  Enter(Phase::kReleasing);
  holds.Hold(WriteHold::kArchive, false);
  Enter(Phase::kIdle);
}

MarkResponse MarkResponder::Cut(const MarkRequest& request) {
  tracker_.node().journal().Settle();
  if (request.hold_ms > 0) {  // M1
    if (phase_ != Phase::kHeld || attempt_ != request.attempt) {
      return {.refusal = "could not hold its writes for long enough"};
    }
    Enter(Phase::kReleasing);
  }
  std::optional<ShardPosition> position = tracker_.SampleNow();
  if (!position) return {.refusal = kLeadsNoShard};
  return {.position = *std::move(position)};
}

void MarkResponder::Enter(Phase phase) {
  phase_ = phase;
  changed_.WakeAll();
}

}  // namespace norn::net::archive
