// For each tag a client caches a key through an endpoint, and another changes the key at its primary. The first must be told, or lose
// its connection. That also holds for a value that is cached until all has healed, and then the invalidation is prompt again.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kCacheTimeout = Duration::Seconds(2);
constexpr Duration kCachePingPause = Duration::Millis(100);
// endpoint.md: across a partition or a failover, a cache is dropped within 4 s.
constexpr Duration kCacheDroppedWithin = Duration::Seconds(5);
constexpr int64_t kCacheHoldMsMax = 500;

class CacheWatch {
 public:
  CacheWatch(Stage& stage, const Door& door, size_t tag)
      : stage_(stage),
        site_(stage.site),
        tag_(tag),
        prefix_(stage.tags[tag] + "cached"),
        reader_(site_, Tracking(door), kCacheTimeout),
        writer_(site_, kCacheTimeout) {}

  void Round() {
    // The client then caches that the key is absent.
    if (site_.prng().OneIn(3)) key_ = prefix_ + std::to_string(++version_);
    // The change races with the read only while no earlier one can still be under way.
    const bool races = stage_.only_planned && settled_ && site_.prng().OneIn(3);
    Answer read;
    bool changed = false;
    site_.Together(races ? 2 : 1, [&](size_t i) {
      site_.Sleep(Duration::Micros(site_.prng().Between(0, 200)));
      if (i == 1) {
        changed = Change();
        return;
      }
      read = reader_.Ask({{"GET", key_}});
      reader_.TakePushes();  // they came before the reply, and do not concern it
    });
    if (!read.ok()) return site_.Sleep(kCachePingPause);
    if (races && (!stage_.only_planned || read.text() == std::to_string(version_))) return;
    if (!races) {
      site_.Sleep(DrawHold());
      while (!changed && !stage_.calm) changed = Change();
    }
    if (changed) AwaitInvalidation(read.node);
    if (site_.prng().OneIn(10)) reader_.Close();
  }

  void CacheUntilHealed() {
    const Answer read = reader_.Ask({{"GET", key_}});
    reader_.TakePushes();
    for (; !stage_.ended; site_.Sleep(kCachePingPause * 5)) {
      if (reader_.connected()) reader_.Ask({{"PING"}});
    }
    if (!AwaitHealing(stage_)) return;
    site_.Await(CheckId::kOptionsHold, kRecoveredWithin,
                [this] { return Change() ? "" : "unserved: a cached key takes no write"; });
    if (read.ok() && reader_.connected()) AwaitInvalidation(read.node);
    site_.Await(CheckId::kRepliesTrue, kRecoveredWithin, [this] { return WhyNotPrompt(); });
  }

 private:
  // Often until the work of the next step is under way.
  Duration DrawHold() {
    const std::optional<Duration> step = stage_.NextStepWithin(Duration::Millis(kCacheHoldMsMax));
    const int64_t hold_ms = site_.prng().Between(0, kCacheHoldMsMax);
    return step && hold_ms % 3 != 0 ? *step + Duration::Millis(hold_ms / 5)
                                    : Duration::Millis(hold_ms);
  }

  // The reply to PING then follows the invalidations of all acknowledged writes. An endpoint learns of a new owner only later.
  bool IsPrompt() const {
    return stage_.steps_begun == 0 ||
           (stage_.only_planned && stage_.disruptions.empty() && stage_.open_moves.contains(tag_));
  }

  // With working feeds the invalidation names its key, and comes before the reply to PING.
  std::string WhyNotPrompt() {
    const Answer read = reader_.Ask({{"GET", key_}});
    reader_.TakePushes();
    const bool asked = read.ok() && Change() && reader_.Ask({{"PING"}}).ok();
    const auto names_key = [this](const Reply& push) {
      return IsInvalidation(push) && !push.elements[1].IsNull();
    };
    if (asked && std::ranges::any_of(reader_.TakePushes(), names_key)) return "";
    return fmt::format("stale: a client of node{} is not told at once of a change of {}", read.node,
                       key_);
  }

  Door Tracking(Door door) const {
    door.greeting.push_back({"HELLO", "3"});
    door.greeting.push_back({"CLIENT", "TRACKING", "ON"});
    if (!site_.prng().OneIn(3)) return door;
    door.greeting.back().insert(door.greeting.back().end(), {"BCAST", "PREFIX", prefix_});
    return door;
  }

  bool Change() {
    const Answer answer = writer_.Try(tag_, {{"SET", key_, std::to_string(++version_)}});
    if (answer.sent && !answer.answered()) settled_ = false;
    if (!answer.ok()) site_.Sleep(kCachePingPause / 10);
    return answer.ok();
  }

  bool IsInvalidation(const Reply& push) const {
    if (push.elements.size() != 2 || push.elements[0].text != "invalidate") return false;
    const Reply& keys = push.elements[1];
    return keys.IsNull() || std::ranges::count(keys.elements, key_, &Reply::text) > 0;
  }

  void AwaitInvalidation(size_t node) {
    const Instant changed = site_.Now();
    for (;; site_.Sleep(kCachePingPause)) {
      const Duration age = site_.Now() - changed;
      if (!reader_.Ask({{"PING"}}).answered()) return;
      const auto invalidates = [this](const Reply& push) { return IsInvalidation(push); };
      if (std::ranges::any_of(reader_.TakePushes(), invalidates)) break;
      if (stage_.CannotHeal()) return;
      if (!IsPrompt() && age <= kCacheDroppedWithin) continue;
      return site_.Judge(
          CheckId::kRepliesTrue,
          fmt::format("stale: a client of node{} still caches {}, {} ms after it changed", node,
                      key_, age.millis()));
    }
    site_.Judge(CheckId::kRepliesTrue, "");
  }

  Stage& stage_;
  Site& site_;
  const size_t tag_;
  const std::string prefix_;
  std::string key_ = prefix_;
  PortClient reader_;
  Seeker writer_;
  uint64_t version_ = 0;
  bool settled_ = true;  // every change so far was answered
};

}  // namespace

void WatchCaches(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (door.nodes.empty()) return;
  stage.site.Together(kScriptTags, [&](size_t tag) {
    CacheWatch watch(stage, door, tag);
    while (!stage.calm) watch.Round();
    watch.CacheUntilHealed();
  });
}

}  // namespace norn::scenarios::workloads
