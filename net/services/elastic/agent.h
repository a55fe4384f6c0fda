#pragma once
// Agent: this node as the controller sees it. It reports, and carries out steps with the commands that an operator would give.
//
// A controller may have been replaced, and its step may have been delayed for a long time. Such a step does no harm:
//
//   A1  A step names the ticket of this node's latest report, which is valid for one step and a few seconds. So it is based on this
//       node's present state, and no other controller has asked since.
//   A2  The sender must be the controller in this node's own view, and the controller must not be paused here.
//   A3  Each step checks its own conditions: only an empty node gets a role, and a replica leaves only a shard that can spare it.
//   A4  A voter whose role a step ends becomes a witness if too few voters are left. It does so by itself, because the voter table drops
//       it after a second, and the controller may be slow, paused or gone. A witness joins only a shard that votes.
//   A5  A replica keeps its data until the voters have agreed on an in-sync set in which another has its place. Otherwise no replica
//       could be elected if the primary failed just then.
//
// Executor 0.

#include <cstdint>
#include <optional>
#include <string>

#include "engine/persist/state_file.h"
#include "net/migration/migration_context.h"
#include "net/services/elastic/context.h"
#include "net/services/elastic/gauge.h"
#include "net/services/elastic/slot_scale.h"

namespace norn::net::elastic {

class Agent {
 public:
  explicit Agent(Context& context) : context_(context) {}

  // Restores the duty that the node had before its restart. Parks.
  absl::Status Load();
  // Once a second while the controller is on. Parks.
  void Tick();
  // Both park.
  planning::Report MakeReport(bool weigh);
  // Returns why the step is refused; empty: it is under way.
  std::string Do(const std::string& from, uint64_t ticket, const planning::Step& step);
  // A5, at the primary. Returns why the in-sync set still has that replica. Parks.
  std::string Release(const std::string& replica);

  // An operator has changed this node's role or slots.
  void NoteManualOrder() { manual_at_ = context_.Now(); }
  // This node has left its cluster. Parks.
  void DropDuty();

 private:
  struct Promotion {
    cluster::NodeId from;
    Instant until;
  };

  bool IsMoving() const;
  std::optional<SlotId> OpenSlot() const;
  void DescribeMoves(planning::Report& report);
  std::string Setback();
  std::string WriteRefusal() const;
  void Rejoin();

  // These return the reason for a refusal, or an empty string.
  std::string WhyNotEmpty() const;
  std::string WhyNotSpared(const planning::Step& step) const;
  std::string LeaveSyncSet(const std::string& primary);
  std::string Run(const planning::Step& step);
  std::string Follow(const planning::Step& step);
  std::string Leave(const planning::Step& step);
  std::string Promote(const planning::Step& step);
  std::string Give(const planning::Step& step);
  std::string SetDuty(planning::Duty duty, std::string retired_at = {});

  bool IsVoteNeeded() const;
  // A4. Starts a fiber, which ends soon after the step's slot moves, or with the next step.
  void KeepVoteIfNeeded();
  void ApplyDuty();

  Context& context_;
  const persist::StateFile duty_file_{context_.node.env().disk(), context_.options(), ".duty"};
  Gauge gauge_{context_};
  SlotScale scale_{context_};
  planning::Duty duty_ = planning::Duty::kNone;
  std::string retired_at_;
  bool duty_is_inherited_ = false;  // from before a restart

  std::optional<uint64_t> ticket_;
  Instant reported_at_;
  bool had_keys_ = false;  // in that report
  bool stepping_ = false;
  uint64_t steps_done_ = 0;
  size_t rejoins_ = 0;

  std::optional<Instant> manual_at_;
  std::optional<Promotion> promotion_;
  MigrationTotals moves_;  // as of the last check
  Duration rest_;          // backoff after the last failed move
  Instant rests_until_ = Instant::Past();
  std::string rest_reason_;
};

}  // namespace norn::net::elastic
