#pragma once
// The simulated provider. It answers the controller with the protocol of `elastic-provider local`, on the drill's own machine, which
// no cut between nodes hides. Node N is named shop-N and lies in zone N modulo node.zones. A machine arrives with an empty disk.

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/services/elastic/provider/fleet_server.h"
#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

class Machines {
 public:
  struct Hooks {
    std::function<void(size_t first)> before_release;  // of the nodes from `first` on
    std::function<void(size_t node)> gone;             // with its disk
  };

  Machines(Stage& stage, Hooks hooks);

  static std::string NameOf(size_t node);
  size_t count() const { return machines_.size(); }
  size_t size() const { return size_; }
  size_t size_peak() const { return size_peak_; }
  Instant resized_at() const { return resized_at_; }
  size_t ZoneOf(size_t node) const;
  // False with `elastic-provider none`.
  bool is_asked() const { return is_asked_; }
  std::vector<size_t> Neighbours() const;

  // Gives all nodes their options, and starts the first ones, the proxies and the neighbours.
  void Begin();
  // Starts and ends one machine as the size requires, until End.
  void Run(size_t node);
  void End();
  void RenewSeeds();

  // Sets the size as an operator would.
  void Provide(size_t size);
  // Misbehaves for that long, as the step `provider` says. False: it does so already.
  bool Misbehave(const std::string& how, Duration lasts);
  // The machine and its disk are destroyed. An empty one takes its name after `lasts`.
  void Lose(size_t node, Duration lasts);
  // No machine arrives in that zone before then.
  void CloseZone(size_t zone, Instant until);

 private:
  enum class Doom : uint8_t { kNone, kReleased, kLost };
  struct Machine {
    Doom doom = Doom::kNone;
    Instant due = Instant::Past();  // when it may arrive
  };

  void Configure();
  void LimitLinks();
  void Listen();
  absl::Status Request(size_t size);
  void Resize(size_t size);
  void Withdraw(size_t node, Doom doom);
  void Destroy(size_t node);
  void Arrive(size_t node);
  bool Is(const std::string& how) const;

  Stage& stage_;
  Site& site_;
  const Hooks hooks_;
  sim::Node& own_;  // the drill's machine
  const std::string secret_;
  const bool is_asked_;
  const bool tells_zones_;  // the provider does, and nodes have no availability-zone
  std::vector<Machine> machines_;
  size_t size_;
  size_t size_peak_;
  Instant resized_at_;
  std::map<std::string, Instant> misbehaves_until_;
  std::optional<size_t> gift_;  // the size that it is about to set unasked
  bool in_request_ = false;
  bool ended_ = false;
  std::optional<net::elastic::FleetServer> server_;
};

}  // namespace norn::scenarios::workloads
