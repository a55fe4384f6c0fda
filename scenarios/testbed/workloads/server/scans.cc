// SCAN, HSCAN, SSCAN and ZSCAN walk a table that grows and shrinks by thousands of elements between their steps. A whole walk returns every
// element that was there all the time, and none that never was.
//
// The concurrent form:
// A SCAN takes its cursor from one endpoint to another. While slots move, primaries hand over and nodes fail, it must return every
// key that is there throughout.

#include <map>
#include <set>
#include <string>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"

namespace norn::scenarios::workloads {
namespace {

// One scan, and the elements that it still has to return.
class ScanProgress {
 public:
  void Expect(std::string element) { unseen_.insert(std::move(element)); }
  void Excuse(const std::string& element) { unseen_.erase(element); }
  const std::string& cursor() const { return cursor_; }
  bool ended() const { return cursor_ == "0"; }

  // Takes the reply to a step. Returns its elements, which lie `stride` apart.
  Words Advance(const Reply& reply, size_t stride) {
    cursor_ = reply.elements.at(0).text;
    const std::vector<Reply>& found = reply.elements.at(1).elements;
    Words elements;
    for (size_t i = 0; i < found.size(); i += stride)
      unseen_.erase(elements.emplace_back(found[i].text));
    return elements;
  }

  std::string WhatIsMissed(std::string_view command) const {
    if (unseen_.empty()) return "";
    return fmt::format("scan: {} missed {} elements that never left, such as {}", command,
                       unseen_.size(), *unseen_.begin());
  }

 private:
  std::string cursor_ = "0";
  std::set<std::string> unseen_;
};

// ---- the exclusive form ----

struct ScannedType {
  std::string_view scan;
  std::string_view add;
  std::string_view before, after;  // what `add` has around each element
  std::string_view remove;
  size_t stride;  // of the elements in a reply
};
constexpr ScannedType kScannedTypes[] = {
    {"SCAN", "MSET", "", "1", "DEL", 1},
    {"HSCAN scanned", "HSET scanned", "", "1", "HDEL scanned", 2},
    {"SSCAN scanned", "SADD scanned", "", "", "SREM scanned", 1},
    {"ZSCAN scanned", "ZADD scanned", "1", "", "ZREM scanned", 2},
};

// Elements are named "stays<N>" and "comes<N>".
class ScanWalk {
 public:
  explicit ScanWalk(Site& site)
      : site_(site),
        link_(site, 0),
        type_(kScannedTypes[site.prng().Below(std::size(kScannedTypes))]) {}

  void Play() {
    constexpr int kChanges = 4;
    link_.Call("FLUSHALL");
    staying_ = site_.Pick<int64_t>({20, 300, 1500});
    Add("stays", 0, staying_);
    for (int64_t i = 0; i < staying_; ++i) scan_.Expect(fmt::format("stays{}", i));
    Resize();
    int changes = 0;
    do {
      Step();
      if (site_.prng().OneIn(4) && changes++ < kChanges) Resize();
    } while (!scan_.ended());
    site_.Judge(CheckId::kRepliesTrue, scan_.WhatIsMissed(type_.scan));
  }

 private:
  void Add(std::string_view name, int64_t from, int64_t to) {
    Words command = SplitArgs(type_.add);
    for (int64_t i = from; i < to; ++i) {
      if (!type_.before.empty()) command.emplace_back(type_.before);
      command.push_back(fmt::format("{}{}", name, i));
      if (!type_.after.empty()) command.emplace_back(type_.after);
    }
    link_.Call(command);
  }

  void Resize() {
    const auto wanted = site_.Pick<int64_t>({0, 0, 500, 4000});
    if (wanted > passing_) Add("comes", passing_, wanted);
    Words command = SplitArgs(type_.remove);
    for (int64_t i = wanted; i < passing_; ++i) command.push_back(fmt::format("comes{}", i));
    if (wanted < passing_) link_.Call(command);
    passing_ = wanted;
    site_.Sleep(Duration::Millis(site_.Pick({0, 200})));  // housekeeping may shrink the table
  }

  void Step() {
    const bool filters = site_.prng().OneIn(2);
    const Reply reply =
        link_.Call(Args("{} {} COUNT {}{}", type_.scan, scan_.cursor(),
                        site_.Pick({1, 10, 100, 400}), filters ? " MATCH st?[x-z]s*" : ""));
    for (const std::string& name : scan_.Advance(reply, type_.stride)) {
      const bool stays = name.starts_with("stays");
      const bool matches = stays || (!filters && name.starts_with("comes"));
      if (!matches || std::stoll(name.substr(5)) >= (stays ? staying_ : passing_)) {
        site_.Judge(CheckId::kRepliesTrue, fmt::format("{} returned {}", type_.scan, name));
      }
    }
  }

  Site& site_;
  Link link_;
  const ScannedType& type_;
  int64_t passing_ = 0;  // elements that come and go
  int64_t staying_ = 0;
  ScanProgress scan_;
};

// ---- the concurrent form ----

constexpr size_t kScannedKeysOfTag = 6;
constexpr int kScanCallsMax = 2000;
constexpr Duration kScanPause = Duration::Millis(100);

// Returns "" also if the scan was broken off.
std::string MissedByScan(Stage& stage, PortClient& client,
                         const std::map<std::string, LossWindow>& written) {
  Site& site = stage.site;
  ScanProgress scan;
  for (const auto& [key, window] : written) scan.Expect(key);
  const std::string count = site.Pick<std::string>({"5", "30", "1000"});
  for (int calls = 0; calls < kScanCallsMax; ++calls) {
    const Commands commands = {{"SCAN", scan.cursor(), "MATCH", "*scanned*", "COUNT", count}};
    const Answer answer = client.Ask(commands);
    JudgeUndisturbed(stage, commands, answer);
    if (!answer.ok() || answer.replies[0].elements.size() != 2) return {};
    scan.Advance(answer.replies[0], 1);
    if (scan.ended()) {
      for (const auto& [key, window] : written) {
        if (!stage.only_planned && window.MayHaveLostWrites()) scan.Excuse(key);
      }
      return scan.WhatIsMissed("SCAN");
    }
    if (site.prng().OneIn(4)) client.Close();
    site.Sleep(Duration::Micros(site.prng().Between(0, 10'000)));
  }
  if (stage.only_planned) site.Judge(CheckId::kRepliesTrue, "scan: it does not end");
  return {};
}

}  // namespace

void Scans(Site& site) {
  for (int64_t round = 0; round < site.settings().rounds; ++round) ScanWalk(site).Play();
}

void WatchScans(Stage& stage) {
  Site& site = stage.site;
  const Door door = EndpointDoor(site);
  if (door.nodes.empty()) return;
  PortClient client(site, door, kPatientTimeout);
  std::map<std::string, LossWindow> written;
  for (size_t i = 0; i < kScriptTags * kScannedKeysOfTag; ++i) {
    const std::string key = fmt::format("{}scanned{}", stage.tags[i % kScriptTags], i);
    LossWindow window(stage, i % kScriptTags);
    if (!client.Ask({{"SET", key, "x"}}).ok()) continue;
    window.EndWrites();
    written.emplace(key, window);
  }
  for (; !stage.calm; site.Sleep(kScanPause))
    site.Judge(CheckId::kRepliesTrue, MissedByScan(stage, client, written));
}

}  // namespace norn::scenarios::workloads
