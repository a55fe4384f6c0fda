#pragma once
// SlotScale: measures the size and load of this node's slots, only when the controller asks. Writes keep no sums by slot, so bytes are
// estimated from a sample of each slot's keys; the sample grows until the estimates add up to what the databases hold. A key also
// counts for an average document of each search index that covers it. Load is the difference between two readings of the slots' counters.
//
// Executor 0.

#include <optional>
#include <string>
#include <vector>

#include "net/services/elastic/context.h"

namespace norn::net::elastic {

class SlotScale {
 public:
  explicit SlotScale(Context& context) : context_(context) {}

  // Adds the latest weights to the report, if they are recent and of its slots, and begins to weigh again when that is due. Never parks.
  void Fill(planning::Report& report);

 private:
  struct Weighing {
    std::vector<SlotRange> slots = {};
    Instant at = {};
    bool timed = false;  // measured long enough for meaningful costs
    std::vector<planning::SlotWeight> weights = {};
    std::vector<std::string> largest_keys = {};
    std::vector<std::string> busiest_keys = {};
  };
  enum class Rank : uint8_t { kBySize, kByUse };

  // All park.
  Weighing Weigh(std::vector<SlotRange> ranges, bool timed);
  std::vector<uint64_t> ReadCosts(const std::vector<SlotId>& slots);
  std::vector<uint64_t> EstimateBytes(const std::vector<SlotId>& slots);
  void EstimateShard(uint32_t shard, const std::vector<SlotId>& slots,
                     std::vector<uint64_t>& bytes);
  std::vector<std::string> TopKeys(SlotId slot, Rank rank);
  // By HOTKEYS if that knows keys of the slot, and else by the traces that eviction keeps.
  std::vector<std::string> BusiestKeys(SlotId slot);

  Context& context_;
  std::optional<Weighing> last_;
  bool weighing_ = false;
};

}  // namespace norn::net::elastic
