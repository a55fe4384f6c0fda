#pragma once
// A simulated cluster for clients of the real world: its nodes know each other by their simulated addresses, and tell clients
// 127.0.0.1 and the port that stands for each. It moves only when told to; what time that is decides the caller.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "faults/injector.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/trace/bus_tap.h"
#include "scenarios/testbed/trace/cluster_roles.h"
#include "scenarios/testbed/trace/recorder.h"
#include "scenarios/tools/serve/relay.h"
#include "scenarios/tools/serve/served_form.h"
#include "sim/world.h"

namespace norn::scenarios {

// Three primaries with a replica each, on links as fast as loopback, without faults.
Scenario ServedByDefault();

class ServedCluster {
 public:
  // Something that happened, for people.
  struct Event {
    Instant at;
    std::string text;
  };

  // `ports`: one a node, and then the others that the form has; none twice. The scenario outlives this.
  ServedCluster(const Scenario& scenario, uint64_t seed, std::vector<uint16_t> ports,
                ServerFactory factory, ServedForm form = {});
  ~ServedCluster();

  // Plays until every node serves and says that the cluster is well, and sets their clocks. From then on the faults of the scenario
  // happen. Without a date they keep the simulator's. Unavailable or InvalidArgument: why not.
  absl::Status Form(std::optional<WallTime> date);

  // ---- time ----
  Instant now() const { return world_.now(); }
  // Since the cluster formed.
  Instant formed_at() const { return formed_at_; }
  Duration age() const { return now() - formed_at_; }
  // Until then, or until clients have news.
  void AdvanceTo(Instant at);
  void AdvanceToNews(Instant at);
  // In stepped time: takes clients' next commands, and lets a millisecond pass if a client or `order_waits`. False: none does.
  // For clients that are blocked, as in BLPOP, time passes only up to `blocked_until`.
  bool Step(bool order_waits, Instant blocked_until = Instant::Never());
  // In stepped time: clients were idle for so much real time. It passes only with ServedForm::real_clock, or during a fault.
  void PassIdle(Duration real);
  // Simulated seconds that pass in an idle real one. Nullopt: as the form says.
  void SetIdleSpeed(std::optional<double> speed) { idle_speed_ = speed; }
  // From now on the nodes have that date, however fast the steps are. The orders `pass` and `jump` add to it. Requires stepped time.
  void FollowDate(std::function<WallTime()> date);
  // What to tell the author of a failed test whose keys expire in stepped time; else "".
  std::string ClockHint() const;
  Duration node_timeout() const { return drawn_.node_timeout; }
  const ServedForm& form() const { return form_; }

  // ---- nodes, by number ----
  size_t size() const { return hosts_.size(); }
  uint16_t port(size_t node) const { return ports_[node]; }
  const std::string& ZoneOf(size_t node) const { return drawn_.zones[drawn_.ZoneOf(node)]; }
  std::string password() const { return drawn_.Option("requirepass"); }
  ServerHost& host(size_t node) { return *hosts_[node]; }
  const ServerHost& host(size_t node) const { return *hosts_[node]; }
  // Its machine answers that nobody listens.
  bool Refuses(size_t node);
  bool IsPrimary(size_t node) const;
  bool PrimariesTakeWrites() const;
  bool HasSyncReplicas() const;
  bool RepliesAwaitReplicas() const;
  // As the node itself says; nullopt: it is none, or does not run.
  std::optional<size_t> PrimaryOf(size_t replica) const;
  // As the nodes that run say with the greatest epoch.
  std::optional<size_t> OwnerOf(SlotId slot) const;
  std::optional<size_t> NumberOf(const cluster::NodeId& id) const;
  void Kill(size_t node, const sim::CrashOptions& how);
  void Restart(size_t node);
  // Others must do without these, which run, until as many calls of Rejoin.
  void CutOff(const std::vector<size_t>& nodes);
  void Rejoin(const std::vector<size_t>& nodes);
  // "": the nodes that take part agree who owns each slot, those owners are among them, and so are the primaries of replicas. Else:
  // what is missing.
  std::string Unsettled() const;

  // ---- the rest ----
  // `door`: an index of the constructor's ports.
  std::shared_ptr<Line> Connect(size_t door, uint64_t tag);
  // The node to which a new connection leads.
  size_t NodeAt(size_t door) const;
  // A node's address inside of the simulated network.
  std::string AddressOf(size_t door) const;
  Relay& relay() { return *relay_; }
  WriteBook& writes() { return writes_; }
  Tunnels& tunnels() { return *tunnels_; }
  sim::World& world() { return world_; }
  // What was done to it, and what it made of that.
  const std::vector<Event>& events() const { return events_; }
  void Note(std::string text) { NoteAt(events_.size(), std::move(text)); }
  // Before others of the same moment, which it caused.
  void NoteAt(size_t place, std::string text);
  // The same drawn, as a page; "": this program has no pages.
  std::string Page();
  // The scenario's faults end.
  void EndFaults();

 private:
  sim::WorldOptions MakeWorld();
  ServerOptions OptionsOf(size_t node) const;
  void AddNodes();
  void AddRelay();
  std::optional<WriteBook::Sight> SightOf(const WriteBook::KeyName& key,
                                          uint64_t last_holder) const;
  bool single() const { return form_.offer == Offer::kSingle; }
  void SeedConfigs();
  bool ShowsReplicas() const;
  bool WitnessesVote() const;
  faults::Targets FaultTargets();
  void BeginFaults();
  void Look();
  void StepBy(Duration span);
  std::string NameOf(size_t node) const;
  bool TakesPart(size_t node) const;

  const Scenario& scenario_;
  const uint64_t seed_;
  const std::vector<uint16_t> ports_;
  const ServedForm form_;
  const Drawn drawn_;
  const ClusterLayout layout_;
  const ServerFactory factory_;
  std::vector<std::unique_ptr<ServerHost>> hosts_;
  std::vector<std::string> roles_;  // last noted
  std::vector<bool> takes_writes_;  // when last looked at
  std::multiset<size_t> cut_off_;
  std::vector<Event> events_;
  Instant formed_at_{0};
  bool formed_ = false;
  size_t last_primary_ = 0;  // of a single shard
  std::optional<double> idle_speed_;
  std::function<WallTime()> followed_date_;
  WallTime stepped_date_;  // what steps have made of it
  std::unique_ptr<faults::Injector> faults_;
  const CheckTallies tallies_{};
  Timeline timeline_;
  std::unique_ptr<ClusterRoles> believed_roles_;
  std::unique_ptr<BusTap> tap_;
  std::unique_ptr<Recorder> recorder_;
  WriteBook writes_;
  // Before what uses it: its fibers hold tunnels and hosts.
  sim::World world_;
  std::optional<Tunnels> tunnels_;  // their machine comes after the nodes
  std::optional<Relay> relay_;
};

}  // namespace norn::scenarios
