#pragma once
// What every part of a member stands on: what this node believes, what it was told last, and the list of what is to be done.
//
// Pure; executor 0.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/prng.h"
#include "engine/base/time.h"
#include "engine/cluster/member/forgotten_watch.h"
#include "engine/cluster/member/link_watch.h"
#include "engine/cluster/member/member_actions.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/cluster/member/shard_recovery.h"
#include "engine/cluster/view/failure_detector.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election.h"

namespace norn::cluster {

// Of nodes.conf.
struct FileVersions {
  uint64_t now = 0;
  uint64_t durable = 0;  // the latest that messages and answers wait for
  uint64_t saved = 0;
  Duration save_took = {};
  uint64_t epoch = 0;  // the cluster's, as the file has it
};

struct MemberContext {
  MemberOptions options;
  uint64_t boot = 0;  // random bits of this life
  Prng random;
  Instant born;
  WallTime wall;
  Instant last_step;
  DataFacts data = {};
  std::unique_ptr<Topology> view = nullptr;
  std::unique_ptr<FailureDetector> detector = nullptr;
  std::unique_ptr<Election> election = nullptr;
  ShardRecovery recovery{*this};
  LinkWatch link_watch = {};
  FileVersions file = {};
  uint64_t routes_version = 0;                    // raised by everything that routes depend on
  std::string own_ip = {};                        // as peers of a MEET reach it
  bool writes_held = false;                       // for a failover by hand
  Instant stranger_refused_at = Instant::Past();  // as logged
  ForgottenWatch forgotten = {};
  std::vector<MemberAction> actions = {};

  template <typename Action>
  void Do(Action action) {
    actions.push_back(std::move(action));
  }
  void Note(member_action::Log::Level level, std::string line) {
    Do(member_action::Log{.level = level, .line = std::move(line)});
  }
  // The file has something to save; `durable`: nothing that follows leaves before.
  void Changed(bool is_durable);
  // What waits for a save waits now.
  bool IsSaving() const { return file.saved < file.durable; }

  const ClusterNode& self() const { return view->self(); }
  bool OwnsSlot(SlotId slot) const { return view->OwnerOf(slot) == &self(); }
  bool IsNorn(const NodeId& id) const;
  bool IsNorn(const ClusterNode& node) const {
    return node.told.norn_level > 0 && !options.old_bus;
  }
  // How much this node's data is worth.
  History OwnHistory() const;
  // The same for voters, which take a primary's history for the term that it has won.
  History LeaderHistory() const;
  // Tells the view what this node is now.
  void DescribeSelf(Instant now);
};

}  // namespace norn::cluster
