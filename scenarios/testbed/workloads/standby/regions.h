#pragma once
// Regions: two single shards of three nodes each, made of a scenario's first six nodes, with a balancer before each. While a workload
// runs, a client writes to every node that takes writes, and the checks that hold at each moment are applied.

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/operations/steps/caller.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/workloads/standby/balancer.h"

namespace norn::scenarios::workloads {

inline constexpr std::string_view kRegionEndpointPort = "6380";
// Less than repl-timeout, so that a standby which only waits for that is found.
inline constexpr Duration kRegionsHealWithin = Duration::Seconds(40);

// Returns the options of a node of a single shard.
ServerOptions OptionsOfRegion();

class Regions {
 public:
  static constexpr size_t kNodes = 3;  // of one region

  struct Write {
    std::string key;
    size_t region = 0;  // to which it was sent
    Instant acknowledged = Instant::Never();
    bool was_shown = false;  // by the other region, without having been acknowledged
  };

  // Restarts the nodes as two shards. Region 0 is the source, and region 1 becomes its standby.
  explicit Regions(Site& site);
  // Runs `workload` beside the client and the checks.
  void Run(const std::function<void()>& workload);

  Site& site() const { return site_; }
  bool is_synchronous() const { return is_synchronous_; }
  size_t source() const { return source_; }
  size_t standby() const { return 1 - source_; }
  void SwapRoles() { source_ = standby(); }
  Balancer& address(size_t region) { return *addresses_[region]; }
  Balancer::Targets EndpointsOf(size_t region) const;
  static std::array<size_t, kNodes> NodesOf(size_t region);
  // Returns the running node that takes itself for the region's primary, with the latest epoch.
  std::optional<size_t> PrimaryOf(size_t region) const;
  size_t AwaitPrimary(size_t region);
  bool TakesWrites(size_t region) const;
  // Returns a field of that node's INFO replication.
  std::string Info(size_t node, std::string_view field);
  // Returns standby_state of the region's primary; "" if it has none.
  std::string StandbyState(size_t region);

  // Sends an operator's command to the region's address. Returns the reply's text, with the dash of an error; "" if none came.
  std::string Order(size_t region, const Words& command);
  // Returns the two args that name the region's address.
  Words AddressArgs(size_t region);
  // Repeats REPLICAOF until the standby's region has taken it.
  void OrderStandby(bool force);

  // ---- the client ----
  void SetWriting(bool writes) { writes_on_ = writes; }
  // From now on both regions may take writes, as after FORCE.
  void AllowTwoWriters() { allows_two_writers_ = true; }
  const std::vector<Write>& writes() const { return writes_; }
  // Fails if the region's primary lacks a write that was acknowledged before `until`, or, with `shown`, one that the standby has shown.
  void JudgeWrites(size_t region, Instant until, bool shown);
  // Earlier writes are not judged any more.
  void ExcuseWrites() { first_judged_ = writes_.size(); }
  // Waits until the source takes writes, and all six nodes are linked and equal. With `may_block`, a blocked standby gets FORCE.
  void AwaitEqual(bool may_block);

  // ---- faults ----
  // Carries out a fault of the sweep, and returns when it has ended. A pause or an isolation also lasts until `during` has returned.
  void Strike(
      Act act, size_t node, Duration lasts, const std::function<void()>& during = [] {});
  // Runs `operation`, and strikes the node that takes a protocol step: that of drill.steps, or else a drawn one. Returns whether it did.
  bool StrikeDuring(const std::function<void()>& operation);
  Act DrawAct();

 private:
  void FormShard(size_t region);
  void KeepWriting(size_t region);
  void KeepChecking();
  std::string Inequality();
  bool Has(size_t node, const std::string& key) const;

  Site& site_;
  const bool is_synchronous_;
  std::array<std::unique_ptr<Balancer>, 2> addresses_;
  size_t source_ = 0;
  std::vector<Write> writes_;
  std::vector<size_t> unacknowledged_;  // indexes of writes_ that the standby has not shown
  size_t first_judged_ = 0;
  bool writes_on_ = true;
  bool allows_two_writers_ = false;
  bool is_over_ = false;
};

}  // namespace norn::scenarios::workloads
