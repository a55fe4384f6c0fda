// A client of an endpoint subscribes to a channel, a pattern, a shard channel of each tag, and keyspace notifications.
//
// Under planned steps each message comes once and in its turn. During a fault a message may be lost, but none comes twice and none that
// was refused. After all has healed, the same subscription gets a message from every shard and endpoint again, and is counted once.

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kPublishPause = Duration::Millis(15);
constexpr Duration kMessageWithin = Duration::Seconds(2);
constexpr Duration kSubscriberPingPause = Duration::Millis(500);
constexpr std::string_view kKeyspacePrefix = "__keyspace@0__:";

class SubscriptionChecker {
 public:
  SubscriptionChecker(Stage& stage, const Door& door)
      : stage_(stage),
        site_(stage.site),
        door_(door),
        subscriber_(site_, door.With({{"HELLO", "3"}}), kPatientTimeout) {
    const bool notifies = site_.Option("notify-keyspace-events", "") == "KEA" &&
                          std::ranges::none_of(site_.scenario().drill.steps, [](const auto& line) {
                            return line.find("notify-keyspace-events") != std::string::npos;
                          });
    topics_ = {{Kind::kChannel, 0}, {Kind::kPattern, 0}};
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      topics_.push_back({Kind::kShardChannel, tag});
      if (notifies) topics_.push_back({Kind::kNotification, tag});
    }
  }

  void Run() {
    PortClient publisher(site_, door_, kPatientTimeout);
    for (; !stage_.calm; site_.Sleep(kPublishPause)) {
      if (!Subscribe()) continue;
      Publish(publisher, site_.prng().Below(topics_.size()));
      Receive();
      CheckDelays();
    }
    for (; !stage_.ended; site_.Sleep(kSubscriberPingPause)) Receive();
    if (!AwaitHealing(stage_)) return;
    for (const size_t node : door_.nodes) {
      if (site_.is_present(node)) AwaitMessagesFrom(node);
    }
  }

 private:
  enum class Kind : uint8_t { kChannel, kPattern, kShardChannel, kNotification };
  struct Topic {
    Kind kind;
    size_t tag;
    std::deque<size_t> due = {};  // the messages that have not come yet
  };
  struct Message {
    size_t topic;
    Instant sent;
    bool is_due = true;
    bool refused = false;
    bool delivered = false;
  };

  // Each connection has other names, since the nodes may still count an earlier one.
  std::string NameOf(const Topic& topic) const {
    return fmt::format("{}topic{}-{}:", stage_.tags[topic.tag], static_cast<int>(topic.kind),
                       connections_);
  }

  Words SubscriptionTo(const Topic& topic) const {
    switch (topic.kind) {
      case Kind::kChannel:
        return {"SUBSCRIBE", NameOf(topic)};
      case Kind::kPattern:
        return {"PSUBSCRIBE", NameOf(topic) + "*"};
      case Kind::kShardChannel:
        return {"SSUBSCRIBE", NameOf(topic)};
      case Kind::kNotification:
        break;
    }
    return {"PSUBSCRIBE", fmt::format("{}{}*", kKeyspacePrefix, NameOf(topic))};
  }

  bool Subscribe() {
    if (subscriber_.connected()) return true;
    ++connections_;
    for (Topic& topic : topics_) {
      topic.due.clear();
      if (subscriber_.Subscribe(SubscriptionTo(topic))) continue;
      CheckIfPlanned("messages: a subscription is refused");
      subscriber_.Close();
      return false;
    }
    return true;
  }

  // secret.md: a change of the secret closes the bus links, on which the messages of PUBLISH travel.
  bool MayMeetClosedLink(const Topic& topic) {
    const bool has_secret = !site_.Option("cluster-secret", "").empty() && stage_.fleet == nullptr;
    if (has_secret && stage_.secret.empty()) rekeyed_at_ = site_.Now();
    const bool on_bus = topic.kind == Kind::kChannel || topic.kind == Kind::kPattern;
    return on_bus && rekeyed_at_ >= site_.Now() - site_.settings().node_timeout;
  }

  // Returns the number of receivers that the reply tells; 1 for a notification.
  std::string Publish(PortClient& publisher, size_t index) {
    const size_t number = messages_.size();
    messages_.push_back({index, site_.Now()});
    Topic& topic = topics_[index];
    messages_.back().is_due = !MayMeetClosedLink(topic);
    if (messages_.back().is_due) topic.due.push_back(number);
    const std::string text = std::to_string(number);
    // A notification has no text of its own, so the key carries the number.
    const Commands commands =
        topic.kind == Kind::kNotification
            ? Commands{{"INCR", NameOf(topic) + text}, {"DEL", NameOf(topic) + text}}
            : Commands{{topic.kind == Kind::kShardChannel ? "SPUBLISH" : "PUBLISH", NameOf(topic),
                        text}};
    Answer answer = publisher.Ask(commands);
    JudgeUndisturbed(stage_, commands, answer);
    answer.replies.resize(std::min<size_t>(answer.replies.size(), 1));
    messages_[number].refused = FateOf(answer) == ListRecorder::Fate::kRefused;
    if (stage_.steps_begun == 0 && answer.text() != "1") {
      CheckIfPlanned(fmt::format("messages: node{} replies {} to {}", answer.node, answer.text(),
                                 Shown(commands[0])));
    }
    return answer.text();
  }

  void Receive() {
    if (!subscriber_.connected()) return;
    const Commands ping = {{"PING"}};
    const Answer answer = subscriber_.Ask(ping);
    JudgeUndisturbed(stage_, ping, answer);
    for (const Reply& push : subscriber_.TakePushes()) {
      if (push.elements.size() < 3 || !push.elements[0].text.ends_with("message")) continue;
      const std::string& channel = push.elements[push.elements.size() - 2].text;
      std::string text = push.elements.back().text;
      if (channel.starts_with(kKeyspacePrefix)) {
        if (text != "incrby") continue;
        text = channel.substr(channel.rfind(':') + 1);
      }
      const std::string_view wrong = Take(channel, ParseUint64(text).value_or(SIZE_MAX));
      site_.Judge(CheckId::kRepliesTrue, wrong.empty()
                                             ? ""
                                             : fmt::format("messages: node{} delivers {} {}",
                                                           answer.node, FlatText(push), wrong));
    }
  }

  // Returns what is wrong with the delivery, or "".
  std::string_view Take(const std::string& channel, size_t number) {
    if (number >= messages_.size()) return "that no client has sent";
    Message& message = messages_[number];
    Topic& topic = topics_[message.topic];
    if (channel.find(NameOf(topic)) == std::string::npos) return "on the wrong channel";
    if (message.refused) return "although it was refused";
    if (std::exchange(message.delivered, true)) return "twice";
    const bool is_next = !topic.due.empty() && topic.due.front() == number;
    std::erase(topic.due, number);
    return is_next || !message.is_due || !stage_.only_planned ? "" : "out of turn";
  }

  void CheckDelays() {
    for (const Topic& topic : topics_) {
      if (topic.due.empty()) continue;
      if (messages_.back().sent - messages_[topic.due.front()].sent <= kMessageWithin) continue;
      CheckIfPlanned(
          fmt::format("messages: {} is not delivered on {}", topic.due.front(), NameOf(topic)));
    }
  }

  void CheckIfPlanned(const std::string& wrong) {
    if (stage_.only_planned) site_.Judge(CheckId::kRepliesTrue, wrong);
  }

  void AwaitMessagesFrom(size_t node) {
    PortClient publisher(site_, door_.At(node), kPatientTimeout);
    const size_t first = messages_.size();
    site_.Await(CheckId::kRepliesTrue, kRecoveredWithin, [&]() -> std::string {
      if (!Subscribe()) return "messages: a subscription is refused";
      std::string wrong;
      for (size_t index = 0; index < topics_.size(); ++index) {
        const std::string count = Publish(publisher, index);
        if (count == "1") continue;
        wrong = fmt::format("messages: node{} counts {} receivers on {}", node, count,
                            NameOf(topics_[index]));
      }
      if (wrong.empty()) wrong = WhatIsMiscounted(publisher);
      site_.Sleep(kPublishPause / 3);
      Receive();
      for (size_t index = 0; index < topics_.size(); ++index) {
        const auto came = [index](const Message& one) {
          return one.topic == index && one.delivered;
        };
        if (std::ranges::any_of(std::span(messages_).subspan(first), came)) continue;
        wrong = fmt::format("messages: none from node{} is delivered on {}", node,
                            NameOf(topics_[index]));
      }
      return wrong;
    });
  }

  std::string WhatIsMiscounted(PortClient& client) {
    const std::string channel = NameOf(topics_[0]);
    const std::string shard_channel = NameOf(topics_[2]);
    const Answer answer = client.Ask({{"PUBSUB", "NUMSUB", channel},
                                      {"PUBSUB", "CHANNELS", channel},
                                      {"PUBSUB", "SHARDNUMSUB", shard_channel},
                                      {"PUBSUB", "SHARDCHANNELS", shard_channel}});
    const std::string got = FlatText({.text = "", .elements = answer.replies});
    if (got == fmt::format("{0} 1 {0} {1} 1 {1}", channel, shard_channel)) return "";
    return fmt::format("messages: PUBSUB at node{} replies {}", answer.node, got);
  }

  Stage& stage_;
  Site& site_;
  const Door door_;
  PortClient subscriber_;
  uint64_t connections_ = 0;
  Instant rekeyed_at_ = Instant::Past();
  std::vector<Topic> topics_;
  std::vector<Message> messages_;  // by the number that is their text
};

}  // namespace

void WatchChannels(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (!door.nodes.empty()) SubscriptionChecker(stage, door).Run();
}

}  // namespace norn::scenarios::workloads
