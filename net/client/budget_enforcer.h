#pragma once
// Keeps a node within its memory budget (engine/shard/budget/memory_budget.h): counts the buffers of executor 0, has writes wait
// for readers that make progress, and disconnects holders while the budget is short: the stalled ones, and any if the process is in
// danger.
//
// Executor 0.

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/node/node.h"
#include "engine/replication/primary.h"
#include "engine/shard/budget/reader_progress.h"
#include "net/client/memory_watcher.h"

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
  bool NeedsRelief();
  // Disconnects holders, the stalled and the largest first, until the others fit. Parks.
  void Relieve();
  // Disconnects the stalled readers of values that no sum counts.
  void DropBlockingReaders();
  void Drop(const HeldBuffer& held);
  Instant Now() { return node_.env().clock().Now(); }
  ExecutorState& state() { return node_.state(0); }
  BufferAccount& account() { return state().memory->buffers(); }

  Node& node_;
  PrimaryStream& stream_;
  MemoryWatcher watcher_;
  ReaderProgress progress_;
  uint64_t uncounted_effect_bytes_ = 0;
  uint64_t logged_budget_bytes_ = 0;
  uint64_t logged_backlog_bytes_ = 0;
  bool relieving_ = false;
};

}  // namespace norn::net
