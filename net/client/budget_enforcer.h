#pragma once
// BudgetEnforcer: keeps a node within its memory budget (engine/exec/memory/memory_budget.h). The
// enforcer counts the buffers of thread 0, and makes writes wait for readers that are making
// progress. While the budget is exceeded, it disconnects stalled clients and peers. When memory is
// critically short, it also disconnects those that make progress.
//
// Used only on thread 0.

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/exec/memory/reader_progress.h"
#include "engine/node/node.h"
#include "engine/replication/primary.h"
#include "net/client/memory_watcher.h"

namespace norn::net {

class BudgetEnforcer final : private JournalListener {
 public:
  // `node` and `stream` must outlive this object.
  BudgetEnforcer(Node& node, PrimaryStream& stream);

  // Must be called on a fiber, after the node has loaded its data.
  void Start();

 private:
  void OnEffects(DbIndex db, std::string_view resp) override;
  bool repeats_messages() const override { return true; }

  std::vector<HeldBuffer> ListHeld();
  void Recount();
  void LogPlan();
  void OnShortage();
  bool NeedsRelief();
  // Disconnects holders of buffers until the remaining buffers fit: first the stalled holders, and
  // the largest first. Parks.
  void Relieve();
  // Disconnects the stalled readers that keep large values alive, which no sum of buffers counts.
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
