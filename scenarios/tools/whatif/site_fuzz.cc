// Any bytes are a site or a message; whatever is accepted can be simulated.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "scenarios/tools/whatif/site.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::scenarios;
  const auto site = ListedSite(std::string_view(reinterpret_cast<const char*>(data), size), {}, 3);
  if (!site.ok()) return 0;
  CHECK(!site->shards.empty());
  CHECK(site->Nodes().size() <= kSiteNodesMax);
  for (const SiteNode& node : site->Nodes()) CHECK(!node.zone.empty());
  SiteWarnings(*site);
  return 0;
}
