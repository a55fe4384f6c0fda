// Two clients that are configured for Sentinel. The writer asks for the primary only when its connection has ended, as ioredis does;
// the listener learns of a new primary only from +switch-master, as Jedis does.

#include <optional>
#include <string>

#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kSentinelTimeout = Duration::Millis(500);
constexpr Duration kSentinelPause = Duration::Millis(40);
// For news to get round, and for a client to act on it.
constexpr Duration kSentinelLagMax = Duration::Millis(1500);
constexpr Duration kSentinelsAgreeWithin = Duration::Seconds(30);

// nullopt: it names none.
std::optional<std::string> AskForHost(Site& site, PortClient& sentinel) {
  const Answer answer = sentinel.Ask({{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", SentinelName(site)}});
  if (answer.ok() && answer.replies[0].elements.size() == 2) {
    return answer.replies[0].elements[0].text;
  }
  sentinel.Close();
  return std::nullopt;
}

std::optional<size_t> AskForPrimary(Site& site, PortClient& sentinel) {
  const std::optional<std::string> host = AskForHost(site, sentinel);
  return host ? NodeAtAddress(site, *host) : std::nullopt;
}

// To two lists, and so to two slots, in one transaction.
Answer WriteTwoLists(Stage& stage, PortClient& client) {
  Site& site = stage.site;
  const size_t tag = site.prng().Below(kScriptTags - 1);
  const size_t first = stage.lists.Begin(tag, site.Now());
  const size_t second = stage.lists.Begin(tag + 1, site.Now());
  Answer answer = client.Ask({{"MULTI"},
                              {"RPUSH", stage.ListOf(tag), std::to_string(first)},
                              {"RPUSH", stage.ListOf(tag + 1), std::to_string(second)},
                              {"EXEC"}});
  for (const size_t number : {first, second}) {
    stage.lists.End(number, FateOf(answer), answer.node, site.Now());
  }
  return answer;
}

class SentinelWriter {
 public:
  SentinelWriter(Stage& stage, const Door& door)
      : stage_(stage), site_(stage.site), sentinel_(site_, door, kSentinelTimeout) {}

  void Run() {
    for (served_at_ = site_.Now(); !stage_.calm; site_.Sleep(kSentinelPause)) {
      if (const std::optional<size_t> primary = AskForPrimary(site_, sentinel_)) WriteTo(*primary);
      JudgeService("it finds no primary");
    }
  }

 private:
  // Until the connection ends.
  void WriteTo(size_t node) {
    PortClient client(site_, NormalDoor(site_).At(node), kPatientTimeout);
    const Answer role = client.Ask({{"ROLE"}});
    if (!role.ok() || !FlatText(role.replies[0]).starts_with("master")) return;
    Instant led_at = site_.Now();
    for (; client.connected() && !stage_.calm; site_.Sleep(kSentinelPause)) {
      const Instant sent = site_.Now();
      const Answer answer = WriteTwoLists(stage_, client);
      if (answer.ok()) served_at_ = site_.Now();
      const std::string_view code = ErrorCode(answer.error());
      if (code != "READONLY" && code != "REDIRECT") led_at = site_.Now();
      const bool stuck = sent - led_at > kSentinelLagMax && !stage_.CannotHeal();
      site_.Judge(CheckId::kOptionsHold,
                  code == "CROSSSLOT" ? fmt::format("slots: node{} has rules for them", node)
                  : stuck ? fmt::format("stuck: node{} stepped down, and keeps its client", node)
                          : "");
      JudgeService(answer.error());
    }
  }

  void JudgeService(std::string_view why) {
    const bool starves = stage_.only_planned && site_.Now() - served_at_ > kSentinelLagMax;
    site_.Judge(
        CheckId::kOptionsHold,
        starves ? fmt::format("disturbed: a client of Sentinel cannot write: {}", why) : "");
  }

  Stage& stage_;
  Site& site_;
  PortClient sentinel_;
  Instant served_at_;
};

// Until the connection ends. A Sentinel speaks of addresses, which may pass to other nodes.
void ListenToSentinel(Stage& stage, const Door& door) {
  Site& site = stage.site;
  Door subscribed = door;
  subscribed.greeting = {{"HELLO", "3"}};
  PortClient listener(site, subscribed, kSentinelTimeout);
  PortClient asker(site, door, kSentinelTimeout);
  if (!listener.Subscribe({"SUBSCRIBE", "+switch-master"})) return;
  std::optional<std::string> believed = AskForHost(site, asker);
  if (!believed) return site.Sleep(kSentinelPause);
  for (Instant agreed_at = site.Now(); !stage.ended; site.Sleep(kSentinelPause * 4)) {
    const Instant asked = site.Now();
    const std::optional<std::string> named = AskForHost(site, asker);
    if (!listener.Ask({{"PING"}}).answered() ||
        stage.AllowsForTag(cost::kMending | cost::kRuin, kWatchedTag, agreed_at))
      return;
    for (const Reply& push : listener.TakePushes()) {
      const Words words = SplitArgs(push.elements.back().text);
      if (words.size() == 5) believed = words[3];
    }
    if (!named || named == believed) agreed_at = site.Now();
    site.Judge(CheckId::kOptionsHold,
               asked - agreed_at <= kSentinelLagMax
                   ? ""
                   : fmt::format("untold: node{} names {}, and has not published it", door.nodes[0],
                                 *named));
  }
}

void AwaitSentinels(Stage& stage, const Door& door) {
  Site& site = stage.site;
  for (const size_t node : door.nodes) {
    if (!site.is_present(node)) continue;
    PortClient sentinel(site, door.At(node), kSentinelTimeout);
    site.Await(CheckId::kOptionsHold, kSentinelsAgreeWithin, [&] {
      if (const std::optional<size_t> primary = AskForPrimary(site, sentinel)) {
        PortClient client(site, NormalDoor(site).At(*primary), kPatientTimeout);
        if (WriteTwoLists(stage, client).ok()) return std::string();
      }
      return fmt::format("unnamed: node{} names no primary that takes writes", node);
    });
  }
}

}  // namespace

void WatchSentinels(Stage& stage) {
  Site& site = stage.site;
  const Door door = SentinelDoor(site);
  if (door.nodes.empty()) return;
  site.Together(2, [&](size_t i) {
    if (i == 0) return SentinelWriter(stage, door).Run();
    for (; !stage.ended; site.Sleep(kSentinelPause)) {
      ListenToSentinel(stage, door.At(door.nodes[site.prng().Below(door.nodes.size())]));
    }
  });
  if (!stage.CannotHeal()) AwaitSentinels(stage, door);
}

}  // namespace norn::scenarios::workloads
