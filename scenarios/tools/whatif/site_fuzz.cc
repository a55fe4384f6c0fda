// Any bytes are a site, a Sentinel set, roles or a message; whatever is accepted can be simulated.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "scenarios/tools/whatif/deployment.h"
#include "scenarios/tools/whatif/sentinel_file.h"
#include "scenarios/tools/whatif/site.h"
#include "scenarios/tools/whatif/site_risks.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::scenarios;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto set = ReadSentinelFile(bytes, ""); set.ok()) {
    CHECK(IsSentinelFile(bytes));
    CHECK(!set->nodes.empty());
    CHECK(set->down_after_ms > 0);
  }
  RolesOfStatus(bytes).IgnoreError();
  const auto site = ListedSite(bytes, {}, 3, {{}, LayoutRole::kWitness});
  if (!site.ok()) return 0;
  CHECK(!site->shards.empty());
  CHECK(site->Nodes().size() <= kSiteNodesMax);
  for (const SiteNode& node : site->Nodes()) CHECK(!node.zone.empty());
  SiteWarnings(*site);
  return 0;
}
