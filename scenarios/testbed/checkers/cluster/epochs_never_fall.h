#pragma once
// The check epochs_never_fall: the epochs of a node never decrease, also across restarts. A node may forget those that it came to
// just before it died, since it told no other node of them.

#include <cstdint>
#include <map>
#include <string_view>

#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

class EpochsNeverFall {
 public:
  EpochsNeverFall(const SeenCluster& seen, CheckTallies& tallies)
      : seen_(seen), tally_(At(tallies, CheckId::kEpochsNeverFall)) {}

  void See(const Sighting& sighting);

 private:
  using Epochs = std::map<uint64_t, int64_t>;  // with the time of each
  struct Memory {
    Epochs current;
    Epochs config;
  };

  void Judge(const Sighting& sighting, std::string_view name, uint64_t epoch, Epochs& had);

  const SeenCluster& seen_;
  CheckTally& tally_;
  std::map<cluster::NodeId, Memory> memory_;
};

}  // namespace norn::scenarios
