#include "scenarios/tools/explore/blind_draw.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

constexpr size_t kBlindNodes = 3;

// A step without its time, as a form of orders.h. N is a node, and M another one. A node starts again, or a fault ends, after LASTS.
struct BlindFault {
  int weight;
  std::string_view form;
};

constexpr auto kBlindFaults = std::to_array<BlindFault>({
    {20, "kill N LASTS"},
    {10, "term N LASTS"},
    {10, "power N LASTS"},
    {3, "kill|power|term N forever"},
    {5, "wipe N LASTS"},
    {8, "slow-start N LASTS"},
    {8, "isolate N LASTS"},
    {8, "cut|block N M LASTS"},
    {5, "pause|suspend N LASTS"},
    {6, "firewall N M LASTS drop|reset|reject|unreachable|close pass|drop|reset|reject ||bus"},
    {2, "clone N LASTS"},
    {5, "block-executor N 0|1 LASTS"},
    {3, "blip LASTS"},
    {3, "hang-disk|slow-disk N LASTS"},
    {8, "send N CLUSTER FAILOVER ||FORCE"},
    {5, "send N BGSAVE|BGSAVE|BGREWRITEAOF"},
});

std::string_view DrawBlindForm(Prng& prng) {
  std::string_view drawn;
  int64_t total = 0;
  for (const BlindFault& fault : kBlindFaults) {
    total += fault.weight;
    if (prng.Between(1, total) <= fault.weight) drawn = fault.form;
  }
  return drawn;
}

// A moment, the time of a load or an election, or long enough for a failover and a full sync.
Duration DrawBlindSpan(Duration node_timeout, Prng& prng) {
  constexpr std::array<int64_t, 4> kPercentsMax = {5, 100, 250, 600};
  const int64_t percent_max = kPercentsMax[prng.Below(kPercentsMax.size())];
  return Duration::Micros(prng.Between(100, node_timeout.ns / 1000 * percent_max / 100));
}

}  // namespace

std::vector<ScriptStep> DrawBlindSequence(Duration node_timeout, bool has_witness, Prng& prng) {
  std::vector<ScriptStep> steps;
  Duration at = Duration::Millis(prng.Between(200, 1500));
  for (int64_t count = prng.Between(3, 5); count > 0; --count) {
    // A witness has no data, so it is struck less often.
    const size_t node = prng.Below(has_witness && prng.OneIn(2) ? kBlindNodes - 1 : kBlindNodes);
    std::string line = FormatDuration(at.ns);
    for (std::string word : workloads::DrawForm(DrawBlindForm(prng), prng, kBlindNodes)) {
      if (word == "N") word = std::to_string(node);
      if (word == "M") word = std::to_string((node + 1 + prng.Below(2)) % kBlindNodes);
      if (word == "LASTS") word = FormatDuration(DrawBlindSpan(node_timeout, prng).ns);
      line += " " + word;
    }
    steps.push_back(ParseStep(line).value());
    at = at + DrawBlindSpan(node_timeout, prng) / 2;
  }
  return steps;
}

}  // namespace norn::scenarios
