#pragma once
// Keeps a node within its memory budget (engine/shard/budget/memory_budget.h): counts the buffers of executor 0, disconnects the largest
// holder when the budget is short, and watches the resident memory of a real process.
//
// Executor 0.

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/env/allocator.h"
#include "engine/node/node.h"
#include "engine/replication/primary.h"

namespace norn::net {

class BudgetEnforcer final : private JournalListener {
 public:
  // `node` and `stream` outlive this.
  BudgetEnforcer(Node& node, PrimaryStream& stream);

  // Requires a fiber, and that the node has loaded its data.
  void Start();

 private:
  void OnEffects(DbIndex db, std::string_view resp) override;
  bool repeats_messages() const override { return true; }

  std::vector<HeldBuffer> ListHeld();
  void Recount();
  void LogPlan();
  void OnShortage();
  // Disconnects holders, the largest first, until the others fit. Parks.
  void Relieve();
  void WatchResidentMemory(env::Allocator& allocator);
  void WarnOfTooLittleRoom();
  // Returns the time until the next check.
  Duration CheckResidentMemory(env::Allocator& allocator);
  ExecutorState& state() { return node_.state(0); }
  BufferAccount& account() { return state().memory->buffers(); }

  Node& node_;
  PrimaryStream& stream_;
  uint64_t uncounted_effect_bytes_ = 0;
  uint64_t logged_budget_bytes_ = 0;
  uint64_t logged_backlog_bytes_ = 0;
  uint64_t checked_room_bytes_ = UINT64_MAX;
  bool relieving_ = false;
  bool exhausted_ = false;
  Instant next_exhausted_line_ = Instant::Past();
};

}  // namespace norn::net
