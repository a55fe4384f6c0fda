// Fuzzes what a node replies to NODESTATUS: failovers survive a round trip, and losses name shards that exist.

#include <cstddef>
#include <cstdint>
#include <string>

#include "engine/base/check.h"
#include "net/status/model/failover_history.h"
#include "net/status/model/survival.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::net::status;
  const std::string text(reinterpret_cast<const char*>(data), size);
  const std::string id(norn::cluster::kNodeIdChars, 'a');
  const auto failovers = ParseFailovers(text + " " + id + " " + id);
  CHECK(ParseFailovers(FailoversText(failovers)) == failovers);
  const auto nodes = ParseLayoutNodes(
      id + " 10.0.0.1:1@2,,votes=1" + text + " master - 0 0 1 connected 0-7", false);
  if (!nodes.ok()) return 0;
  const Layout layout{.nodes = *nodes};
  for (const Loss& loss : SingleLosses(layout)) {
    for (const size_t shard : loss.stopped) CHECK(shard < layout.Shards().size());
  }
  return 0;
}
