// A SCAN takes its cursor from one endpoint to another. While slots move, primaries hand over and nodes fail, it must return every
// key that is there throughout.

#include <fmt/ranges.h>

#include <set>
#include <string>

#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kScannedKeysOfTag = 6;
constexpr int kScanCallsMax = 2000;
constexpr Duration kScanPause = Duration::Millis(100);

// Returns what the scan missed of `keys`; none if it was broken off.
std::set<std::string> MissedByScan(Stage& stage, PortClient& client, std::set<std::string> keys) {
  Site& site = stage.site;
  std::string cursor = "0";
  const std::string count = site.Pick<std::string>({"5", "30", "1000"});
  for (int calls = 0; calls < kScanCallsMax; ++calls) {
    const Commands commands = {{"SCAN", cursor, "MATCH", "*scanned*", "COUNT", count}};
    const Answer answer = client.Ask(commands);
    JudgeUndisturbed(stage, commands, answer);
    if (!answer.ok() || answer.replies[0].elements.size() != 2) return {};
    for (const Reply& key : answer.replies[0].elements[1].elements) keys.erase(key.text);
    cursor = answer.replies[0].elements[0].text;
    if (cursor == "0") return keys;
    if (site.prng().OneIn(4)) client.Close();
    site.Sleep(Duration::Micros(site.prng().Between(0, 10'000)));
  }
  if (stage.only_planned) site.Judge(CheckId::kRepliesTrue, "scan: it does not end");
  return {};
}

}  // namespace

void WatchScans(Stage& stage) {
  Site& site = stage.site;
  const Door door = EndpointDoor(site);
  if (door.nodes.empty()) return;
  PortClient client(site, door, kPatientTimeout);
  const LossWindow window(stage);
  std::set<std::string> keys;
  for (size_t i = 0; i < kScriptTags * kScannedKeysOfTag; ++i) {
    const std::string key = fmt::format("{}scanned{}", stage.tags[i % kScriptTags], i);
    if (client.Ask({{"SET", key, "x"}}).ok()) keys.insert(key);
  }
  for (; !stage.calm; site.Sleep(kScanPause)) {
    const std::set<std::string> missed = MissedByScan(stage, client, keys);
    if (!stage.only_planned && window.MayHaveLostWrites()) continue;
    site.Judge(CheckId::kRepliesTrue,
               missed.empty() ? "" : fmt::format("scan: it missed {}", fmt::join(missed, " ")));
  }
}

}  // namespace norn::scenarios::workloads
