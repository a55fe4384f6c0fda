#pragma once
// What users have consumed, summed over the cluster. Implemented by net/services/meter.

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/meter/usage.h"

namespace norn {

class UsageControl {
 public:
  // ---- any executor ----
  // From now on the nodes of the cluster exchange what they count. Never parks.
  virtual void Share() = 0;
  // Returns the sums as of now, for the nodes that answer within a second; for others, as they were last known. Shares. Parks.
  virtual meter::UsageByUser Gather() = 0;
  // NODEUSAGE: returns the reply to a request of that node. An error's message is the reply. Parks.
  virtual absl::StatusOr<std::string> Answer(std::string_view node, std::string_view request) = 0;

  // ---- executor 0 ----
  // Returns the sums as far as they are known; nullopt: this node is in a cluster that does not share them. Never parks.
  virtual std::optional<meter::UsageByUser> KnownSums(const meter::UsageByUser& since_start) = 0;

 protected:
  ~UsageControl() = default;
};

}  // namespace norn
