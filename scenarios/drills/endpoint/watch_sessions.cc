// What a client keeps on its connection outlasts planned steps: a wait for an element, a WATCH, and subscriptions. Each client ends
// with the first step that is not planned.

#include <deque>
#include <map>
#include <set>
#include <string>

#include "engine/base/number.h"
#include "scenarios/drills/endpoint/port_client.h"
#include "scenarios/drills/script/watchers.h"

namespace norn::scenarios::drills {
namespace {

constexpr int64_t kWorkerWaitMsMax = 400;
constexpr Duration kSessionPause = Duration::Millis(15);
constexpr Duration kUnblockTakes = Duration::Millis(100);
constexpr Duration kMessageWithin = Duration::Seconds(2);

bool IsUndisturbed(const Stage& stage) { return stage.only_planned && !stage.calm; }

void JudgeSession(Stage& stage, const std::string& wrong) {
  if (stage.only_planned) stage.site.Judge(CheckId::kRepliesTrue, wrong);
}

Answer AskUndisturbed(Stage& stage, PortClient& client, const Commands& commands) {
  Answer answer = client.Ask(commands);
  JudgeUndisturbed(stage, commands, answer);
  return answer;
}

// Waits again only if another client's CLIENT UNBLOCK may have ended the wait.
Answer WaitForJob(Stage& stage, PortClient& worker, const std::string& key) {
  Site& site = stage.site;
  for (;;) {
    Answer answer =
        AskUndisturbed(stage, worker, {{"BLPOP", key, site.Pick<std::string>({"0", "60"})}});
    const bool unblocked = stage.unblocked_at >= site.Now() - kUnblockTakes;
    if (!answer.ok() || !answer.replies[0].IsNull() || !unblocked) return answer;
  }
}

void KeepWaitingForJobs(Stage& stage, const Door& door, size_t tag) {
  Site& site = stage.site;
  PortClient worker(site, door, kPatientTimeout);
  PortClient producer(site, door, kPatientTimeout);
  const std::string key = stage.tags[tag] + "queue";
  for (uint64_t round = 0; IsUndisturbed(stage); ++round) {
    const std::string job = std::to_string(round);
    Answer taken;
    site.Together(2, [&](size_t i) {
      if (i == 0) {
        taken = WaitForJob(stage, worker, key);
        return;
      }
      site.Sleep(Duration::Millis(site.prng().Between(0, kWorkerWaitMsMax)));
      AskUndisturbed(stage, producer, {{"RPUSH", key, job}});
    });
    const std::string got = taken.ok() ? FlatText(taken.replies[0]) : "";
    JudgeSession(stage, got == fmt::format("{} {}", key, job)
                            ? ""
                            : fmt::format("queue: a worker at node{} got \"{}\" for job {}",
                                          taken.node, got, job));
  }
}

// Two clients raise counters by WATCH: no two transactions may succeed from one value.
void KeepCounting(Stage& stage, const Door& door) {
  Site& site = stage.site;
  std::set<std::string> raised;
  site.Together(2, [&](size_t) {
    for (PortClient client(site, door, kPatientTimeout); IsUndisturbed(stage);) {
      const std::string key = stage.tags[site.prng().Below(2)] + "counter";
      const Answer read = AskUndisturbed(stage, client, {{"WATCH", key}, {"GET", key}});
      const std::string next = std::to_string(ParseUint64(read.text()).value_or(0) + 1);
      site.Sleep(Duration::Millis(site.prng().Between(1, 3 * kSessionPause.millis())));
      const Answer done = AskUndisturbed(stage, client, {{"MULTI"}, {"SET", key, next}, {"EXEC"}});
      if (!done.ok() || done.replies.back().IsNull()) continue;
      JudgeSession(stage, raised.insert(key + next).second
                              ? ""
                              : fmt::format("watch: {} was raised to {} twice", key, next));
    }
  });
}

void KeepPublishing(Stage& stage, Door door) {
  Site& site = stage.site;
  PortClient publisher(site, door, kPatientTimeout);
  door.greeting.push_back({"HELLO", "3"});
  PortClient subscriber(site, door, kPatientTimeout);
  // The last one is no shard channel.
  const auto channel_of = [&](size_t tag) { return stage.tags[tag] + "messages"; };
  for (size_t tag = 0; tag <= kScriptTags; ++tag) {
    const bool holds =
        subscriber.Subscribe({tag < kScriptTags ? "SSUBSCRIBE" : "SUBSCRIBE", channel_of(tag)});
    JudgeSession(stage, holds ? "" : "messages: a subscription is refused");
  }
  std::map<std::string, std::deque<Instant>>
      due;  // by channel; a message is the time of its sending
  for (; IsUndisturbed(stage); site.Sleep(kSessionPause)) {
    const size_t tag = site.prng().Below(kScriptTags + 1);
    const Instant sent = due[channel_of(tag)].emplace_back(site.Now());
    AskUndisturbed(
        stage, publisher,
        {{tag < kScriptTags ? "SPUBLISH" : "PUBLISH", channel_of(tag), std::to_string(sent.ns)}});
    const size_t node = AskUndisturbed(stage, subscriber, {{"PING"}}).node;
    for (const Reply& push : subscriber.TakePushes()) {
      if (push.elements.size() != 3 || !push.elements[0].text.ends_with("message")) continue;
      std::deque<Instant>& left = due[push.elements[1].text];
      const bool is_next = !left.empty() && push.elements[2].text == std::to_string(left[0].ns);
      JudgeSession(stage, is_next ? ""
                                  : fmt::format("messages: out of turn, node{} delivers {}", node,
                                                FlatText(push)));
      if (is_next) left.pop_front();
    }
    for (const auto& [channel, left] : due) {
      if (left.empty() || sent - left[0] <= kMessageWithin) continue;
      JudgeSession(stage, fmt::format("messages: node{} does not deliver {} on {}", node,
                                      left[0].ns, channel));
    }
  }
}

}  // namespace

void WatchSessions(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (door.nodes.empty()) return;
  stage.site.Together(kScriptTags + 1, [&](size_t i) {
    i < kScriptTags ? KeepWaitingForJobs(stage, door, i) : KeepCounting(stage, door);
  });
}

void WatchChannels(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (!door.nodes.empty()) KeepPublishing(stage, door);
}

}  // namespace norn::scenarios::drills
