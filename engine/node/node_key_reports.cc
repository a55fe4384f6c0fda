#include "engine/node/node_key_reports.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/work.h"
#include "engine/exec/memory/group_caps.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/group_counts.h"
#include "engine/structs/prefetch.h"

namespace norn {
namespace {

constexpr Knob kWalkedInSlice("prefix-slice", 1000);  // keys

// One walk of all keys. It runs on the fiber of its caller.
class PrefixWalk {
 public:
  PrefixWalk(ExecutorState& state, std::string_view under)
      : state_(state), table_(std::string(under)) {}

  PrefixReport Run() {
    for (uint32_t partition = 0; partition < state_.shard_count; ++partition) Walk(partition);
    return {.total = table_.total(), .rows = table_.Rows(), .made_at = state_.env.clock().Now()};
  }
  // Returns the time of the slices, without the waits between them.
  Duration cost() const { return cost_; }

 private:
  void Walk(uint32_t partition) {
    env::Executor& executor = state_.env.executor();
    env::Clock& clock = state_.env.clock();
    const Keyspace& keyspace = *state_.keyspaces[partition];
    db_ = {};
    cursor_ = 0;
    for (bool is_done = false; !is_done;) {
      state_.partitions[partition]->lock().Visit(executor, [&] {
        const Instant began = clock.Now();
        is_done = WalkSlice(keyspace);
        const size_t units = entries_.size() + 1;
        NoteWork(units);
        unyielded_ += units;
        cost_ = cost_ + std::max(clock.Now() - began, TimeOfWork(units));
      });
      if (unyielded_ < kWalkedInSlice.value()) continue;
      unyielded_ = 0;
      executor.Yield();
    }
  }

  // Returns true if the partition has no more keys.
  bool WalkSlice(const Keyspace& keyspace) {
    entries_.clear();
    while (db_.value < keyspace.databases_used() && keyspace.FindDb(db_) == nullptr) NextDb();
    if (db_.value >= keyspace.databases_used()) return true;
    cursor_ =
        keyspace.FindDb(db_)->Scan(cursor_, kWalkedInSlice.value(),
                                   [this](const Entry& entry) { entries_.push_back(&entry); });
    constexpr size_t kPrefetchedAhead = 8;
    for (size_t i = 0; i < entries_.size(); ++i) {
      if (i + kPrefetchedAhead < entries_.size()) Prefetch(entries_[i + kPrefetchedAhead]);
      const Entry& entry = *entries_[i];
      if (!keyspace.Hides(entry.key())) table_.Add(db_, entry.key(), SumsOfKey(entry));
    }
    if (cursor_ == 0) NextDb();
    return db_.value >= keyspace.databases_used();
  }

  void NextDb() {
    ++db_.value;
    cursor_ = 0;
  }

  ExecutorState& state_;
  PrefixTable table_;
  DbIndex db_;
  uint64_t cursor_ = 0;
  std::vector<const Entry*> entries_;  // of the last slice; valid only during it
  size_t unyielded_ = 0;
  Duration cost_;
};

// Adds a partition's figures to the rows of the same name: the option may change between two
// partitions.
void AddGroupsOf(const Keyspace& keyspace, std::vector<GroupReport>& rows) {
  const KeyGroups* const groups = keyspace.groups();
  if (groups == nullptr) return;
  const auto sums = keyspace.SumGroups();
  for (GroupReport& row : rows) {
    const std::optional<uint32_t> group = groups->Find(row.group.name);
    if (!group) continue;
    row.sums += sums[*group];
    row.counters += keyspace.group_counters()[*group];
  }
}

}  // namespace

NodeKeyReports::NodeKeyReports(std::vector<ExecutorState*> states)
    : states_(std::move(states)), executor_(states_[0]->env.executor()), walk_ended_(executor_) {}

std::vector<GroupReport> NodeKeyReports::Groups() {
  ExecutorState& state = Here();
  std::vector<GroupReport> rows;
  if (state.groups == nullptr) return rows;
  const bool enforces_caps = !state.condition.replica;
  state.partitions[0]->lock().Visit(executor_, [&] {
    const KeyGroups* const groups = state.keyspaces[0]->groups();
    for (uint32_t group = 0; groups != nullptr && group < groups->size(); ++group) {
      const bool is_full =
          enforces_caps && IsGroupFull(executor_, state.memory->groups(), *groups, group);
      rows.push_back({.group = (*groups)[group], .sums = {}, .counters = {}, .full = is_full});
    }
  });
  for (uint32_t partition = 0; partition < state.shard_count; ++partition) {
    state.partitions[partition]->lock().Visit(
        executor_, [&] { AddGroupsOf(*state.keyspaces[partition], rows); });
  }
  return rows;
}

PrefixReport NodeKeyReports::PrefixesUnder(std::string_view under) {
  return PrefixWalk(Here(), under).Run();
}

bool NodeKeyReports::IsWalkDue() const {
  return !is_walking_ && states_[0]->env.clock().Now() >= reused_until_;
}

void NodeKeyReports::Renew() {
  CHECK(is_walking_);
  PrefixWalk walk(*states_[0], "");
  last_ = std::make_shared<const PrefixReport>(walk.Run());
  reused_until_ = last_->made_at + walk.cost() * kReuseFactor;
  is_walking_ = false;
  walk_ended_.WakeAll();
}

std::shared_ptr<const PrefixReport> NodeKeyReports::Prefixes() {
  std::shared_ptr<const PrefixReport> report;
  OnExecutorFiber(executor_, 0, [&] {
    if (is_walking_) {
      walk_ended_.Wait(Instant::Never());
    } else if (IsWalkDue()) {
      is_walking_ = true;
      Renew();
    }
    report = last_;
  });
  CHECK(report != nullptr);
  return report;
}

std::shared_ptr<const PrefixReport> NodeKeyReports::LastPrefixes() {
  std::shared_ptr<const PrefixReport> report;
  OnExecutor(executor_, 0, [&] {
    report = last_;
    if (!IsWalkDue()) return;
    is_walking_ = true;
    SpawnFiber(executor_, [this] { Renew(); });
  });
  return report;
}

}  // namespace norn
