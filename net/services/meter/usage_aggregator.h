#pragma once
// UsageAggregator: keeps this node's usage table (engine/meter/usage_table.h), and its file, cluster-config-file + ".usage".
//
// In a round, one node exchanges the changes of its usage table with every node that is up, and tells them their shares of the rates. A node
// runs rounds unless one with a smaller id has recently included it in one. So only one node runs them, or one in each partition.
//
// Until sums are wanted (UsageControl::Share), a node sends nothing and has no file. Outside a cluster it never does.
//
// Lives on executor 0.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/command/usage_control.h"
#include "engine/fiber/coalesced_task.h"
#include "engine/meter/rate_sharer.h"
#include "engine/meter/usage_table.h"
#include "engine/node/node.h"
#include "engine/persist/state_file.h"
#include "net/cluster/cluster_view.h"
#include "net/peer/peer_pool.h"
#include "net/services/service.h"

namespace norn::net {

class UsageAggregator final : public Service, public UsageControl {
 public:
  explicit UsageAggregator(const ServiceContext& service);

  // ---- Service ----
  absl::Status Start() override;
  void Flush() override;

  // ---- UsageControl ----
  void Share() override;
  meter::UsageByUser Gather() override;
  absl::StatusOr<std::string> Answer(std::string_view node, std::string_view request) override;
  std::optional<meter::UsageByUser> KnownSums(const meter::UsageByUser& since_start) override;

 private:
  struct Peer {
    std::string run = {};
    uint64_t taken = 0;  // the version of its usage table that this node has
    uint64_t given = 0;  // the version of this node's table that it has
    bool busy = false;
    Instant again_at = Instant::Past();
  };

  void BeginSharing();
  void RunRound();
  Duration Period();
  bool HasRates();
  // Parks.
  meter::UsageByUser OwnUsage();
  void CountOwn() { Count(OwnUsage()); }
  void Count(const meter::UsageByUser& since_start);
  meter::RateShares ShareRates();
  void AdoptShares(const meter::RateShares& shares);
  // The other norn nodes that are not suspected.
  std::vector<std::string> NodesUp() const;
  // Parks until the deadline at most.
  void ExchangeWith(const std::string& node, const std::optional<meter::RateShares>& shares,
                    Instant deadline);
  void ExchangeWithAll();
  void Save();
  void AwaitSaved();
  std::string SelfId() const { return cluster_->view().self().id.str(); }
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  ClusterView* const cluster_;
  PeerPool* const pool_;
  const persist::StateFile stored_;
  std::vector<uint8_t> asked_to_share_;  // one per executor, used only by it
  meter::UsageTable table_;
  std::map<std::string, Peer> peers_;
  std::map<std::string, meter::RateSharer> sharers_;  // by user
  meter::RateShares shares_;
  bool started_ = false;
  bool wanted_ = false;
  bool sharing_ = false;
  Instant led_until_ = Instant::Past();  // until then another node runs the rounds
  Instant save_at_ = Instant::Past();
  std::optional<uint64_t> saved_version_;
  bool save_failed_ = false;
  CoalescedTask file_;
};

}  // namespace norn::net
