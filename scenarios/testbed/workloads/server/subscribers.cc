// Subscribers of channels, patterns and shard channels, on the primary and on its replica, change what they listen to between bursts of
// messages. Each gets every message of a burst once for each of its subscriptions that matches, in the order of each publisher.
//
// The concurrent form, which scenario files call `channels`:
// A client of an endpoint subscribes to a channel, a pattern, a shard channel of each tag, and keyspace notifications.
//
// Under planned steps each message comes once and in its turn. During a fault none comes twice and none that was refused, and an
// acknowledged one comes, or the subscriber is disconnected. After all has healed, a subscription gets a message from every shard and
// endpoint again, and is counted once.

#include <fmt/format.h>
#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/expiry_events.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// The messages from one publisher to one subscription. Each has another text.
class MessageStream {
 public:
  void Expect(const std::string& text) {
    states_[text] = State::kSent;
    due_.push_back(text);
  }
  // The expected message need not come, or may come out of turn.
  void Excuse(const std::string& text) { std::erase(due_, text); }
  void Refuse(const std::string& text) { states_[text] = State::kRefused; }
  // The expected messages that have not come yet.
  const std::deque<std::string>& due() const { return due_; }

  // Returns what is wrong with the delivery, or "".
  std::string_view Take(const std::string& text, bool ordered) {
    const State state = std::exchange(states_[text], State::kDelivered);
    if (state == State::kUnsent) return "that no client has sent there";
    if (state == State::kRefused) return "although it was refused";
    if (state == State::kDelivered) return "twice";
    const bool is_next = !due_.empty() && due_.front() == text;
    const bool was_due = std::erase(due_, text) > 0;
    return ordered && was_due && !is_next ? "out of turn" : "";
  }

 private:
  enum class State : uint8_t { kUnsent, kSent, kRefused, kDelivered };

  std::map<std::string, State> states_;
  std::deque<std::string> due_;
};

void CheckDelivery(Site& site, size_t node, const Reply& message, std::string_view wrong) {
  site.Judge(CheckId::kRepliesTrue, wrong.empty()
                                        ? ""
                                        : fmt::format("messages: node{} delivers {:.200} {}", node,
                                                      FlatText(message), wrong));
}

// ---- the exclusive form ----

struct Subscription {
  std::string_view prefix;  // of its commands and messages: SUBSCRIBE, pmessage
  std::string_view name;
  std::string_view channels;  // the last letters of those that it matches
};
constexpr Subscription kSubscriptions[] = {
    {"", "news.a", "a"},    {"", "news.b", "b"},       {"", "news.c", "c"},
    {"p", "news.*", "abc"}, {"p", "n?ws.[a-b]", "ab"}, {"p", "*.[^a]", "bc"},
    {"p", "news\\.c", "c"}, {"s", "news.a", "a"},      {"s", "news.b", "b"},
};

struct Subscriber {
  Link link;
  std::set<const Subscription*> subscriptions = {};
  std::map<std::string, MessageStream> streams = {};  // by publisher and subscription
};

class SubscribersDrill {
 public:
  explicit SubscribersDrill(Site& site) : site_(site), publishers_(LinksToEveryThread(site, 0)) {
    constexpr size_t kSubscribers = 6;
    while (subscribers_.size() < kSubscribers) {
      subscribers_.push_back({.link = Link(site, subscribers_.size() % 3 / 2)});
      if (site.prng().OneIn(2)) subscribers_.back().link.Call("HELLO 3");
    }
  }

  void Round() {
    constexpr int kMessages = 5;
    for (Subscriber& subscriber : subscribers_) Toggle(subscriber);
    JudgeCounts();
    site_.Together(publishers_.size(), [this](size_t publisher) {
      for (int i = 0; i < kMessages; ++i) Publish(publisher);
    });
    AwaitReplica(site_, 0, 1);
    for (Subscriber& subscriber : subscribers_) Receive(subscriber);
  }

 private:
  void Toggle(Subscriber& subscriber) {
    if (site_.prng().OneIn(12)) {
      subscriber.link.Call("RESET");
      if (site_.settings().users) subscriber.link.Call("AUTH admin admin-password");
      subscriber.subscriptions.clear();
    }
    const Subscription* const one = &kSubscriptions[site_.prng().Below(std::size(kSubscriptions))];
    const bool ends = subscriber.subscriptions.erase(one) > 0;
    if (!ends) subscriber.subscriptions.insert(one);
    subscriber.link.Call(Args("{}{}subscribe {}", one->prefix, ends ? "un" : "", one->name));
  }

  void JudgeCounts() {
    std::set<const Subscription*> patterns;
    int64_t listeners = 0;
    for (const Subscriber& subscriber : subscribers_) {
      if (subscriber.link.node() != 0) continue;
      listeners += static_cast<int64_t>(subscriber.subscriptions.count(&kSubscriptions[0]));
      for (const Subscription* one : subscriber.subscriptions) {
        if (one->prefix == "p") patterns.insert(one);
      }
    }
    const std::vector<Reply> replies =
        publishers_[0].Pipeline({SplitArgs("PUBSUB NUMPAT"), SplitArgs("PUBSUB NUMSUB news.a"),
                                 SplitArgs("PUBSUB CHANNELS *.a")});
    const bool right = replies[0].text == std::to_string(patterns.size()) &&
                       replies[1].elements.at(1).text == std::to_string(listeners) &&
                       replies[2].elements.empty() == (listeners == 0);
    site_.Judge(CheckId::kRepliesTrue, right ? "" : "PUBSUB counts other subscriptions than exist");
  }

  void Publish(size_t publisher) {
    const char letter = site_.Pick({'a', 'b', 'c'});
    const bool sharded = site_.prng().OneIn(3);
    std::string text = fmt::format("{}:{}", publisher, ++texts_);
    if (site_.prng().OneIn(20)) text.resize(20'000, '.');
    int64_t receivers = 0;
    for (Subscriber& subscriber : subscribers_) {
      for (const Subscription* one : subscriber.subscriptions) {
        if ((one->prefix == "s") != sharded || one->channels.find(letter) == std::string::npos) {
          continue;
        }
        subscriber.streams[fmt::format("{} {}message {}", publisher, one->prefix, one->name)]
            .Expect(text);
        receivers += subscriber.link.node() == 0 ? 1 : 0;
      }
    }
    Words command = {sharded ? "SPUBLISH" : "PUBLISH", fmt::format("news.{}", letter), text};
    if (site_.prng().OneIn(4)) {
      command.insert(command.begin(), {"EVAL", "return redis.call(unpack(ARGV))", "0"});
    }
    const std::string counted = publishers_[publisher].Call(command).text;
    site_.Judge(CheckId::kRepliesTrue, counted == std::to_string(receivers)
                                           ? ""
                                           : fmt::format("{} counts {} of {} receivers",
                                                         Shown(command), counted, receivers));
  }

  void Receive(Subscriber& subscriber) {
    site_.Await(CheckId::kRepliesTrue, Duration::Seconds(1), [&] {
      subscriber.link.Send({{"PING"}});
      for (Reply reply; (reply = subscriber.link.Read({"PING"})).elements.size() >= 3;) {
        const std::string& text = reply.elements.back().text;
        const std::string name = fmt::format("{} {} {}", text.substr(0, text.find(':')),
                                             reply.elements[0].text, reply.elements[1].text);
        CheckDelivery(site_, subscriber.link.node(), reply,
                      subscriber.streams[name].Take(text, /*ordered=*/true));
      }
      for (const auto& [name, stream] : subscriber.streams) {
        if (stream.due().empty()) continue;
        return fmt::format("messages: a subscriber of node{} lacks some of publisher {}",
                           subscriber.link.node(), name);
      }
      return std::string();
    });
    subscriber.streams.clear();
  }

  Site& site_;
  std::vector<Link> publishers_;
  std::vector<Subscriber> subscribers_;
  uint64_t texts_ = 0;
};

// ---- the concurrent form ----

constexpr Duration kPublishPause = Duration::Millis(15);
constexpr Duration kMessageWithin = Duration::Seconds(2);
constexpr Duration kSubscriberPingPause = Duration::Millis(500);
constexpr std::string_view kKeyspacePrefix = "__keyspace@0__:";

bool NotifiesThroughout(const Site& site) {
  return site.Option("notify-keyspace-events", "") == "KEA" &&
         std::ranges::none_of(site.scenario().drill.steps, [](const auto& line) {
           return line.find("notify-keyspace-events") != std::string::npos;
         });
}

class SubscriptionChecker {
 public:
  SubscriptionChecker(Stage& stage, const Door& door)
      : stage_(stage),
        site_(stage.site),
        door_(door),
        subscriber_(site_, door.With({{"HELLO", "3"}}), kPatientTimeout) {
    const bool notifies = NotifiesThroughout(site_);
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
    if (!site_.scenario().HasReleases()) AwaitMessagesOrClose();
  }

 private:
  enum class Kind : uint8_t { kChannel, kPattern, kShardChannel, kNotification };
  struct Topic {
    Kind kind;
    size_t tag;
    MessageStream stream = {};
  };
  struct Message {
    size_t topic;
    Instant sent;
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
      topic.stream = {};
      if (subscriber_.Subscribe(SubscriptionTo(topic))) continue;
      CheckIfPlanned("messages: a subscription is refused");
      subscriber_.Close();
      return false;
    }
    return true;
  }

  // A change of the secret closes the bus links, on which 0.7.0 sends and receives the messages of PUBLISH.
  bool MayMeetClosedLink(const Topic& topic) {
    if (!site_.scenario().HasReleases()) return false;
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
    const std::string text = std::to_string(number);
    topic.stream.Expect(text);
    if (MayMeetClosedLink(topic)) topic.stream.Excuse(text);
    // A notification has no text of its own, so the key carries the number.
    const Commands commands =
        topic.kind == Kind::kNotification
            ? Commands{{"INCR", NameOf(topic) + text}, {"DEL", NameOf(topic) + text}}
            : Commands{{topic.kind == Kind::kShardChannel ? "SPUBLISH" : "PUBLISH", NameOf(topic),
                        text}};
    Answer answer = publisher.Ask(commands);
    JudgeUndisturbed(stage_, commands, answer);
    answer.replies.resize(std::min<size_t>(answer.replies.size(), 1));
    if (FateOf(answer) == ListRecorder::Fate::kRefused) topic.stream.Refuse(text);
    if (FateOf(answer) != ListRecorder::Fate::kAcknowledged) topic.stream.Excuse(text);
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
      CheckDelivery(site_, answer.node, push, Take(channel, ParseUint64(text).value_or(SIZE_MAX)));
    }
  }

  // Returns what is wrong with the delivery, or "".
  std::string_view Take(const std::string& channel, size_t number) {
    if (number >= messages_.size()) return "that no client has sent";
    Message& message = messages_[number];
    Topic& topic = topics_[message.topic];
    if (channel.find(NameOf(topic)) == std::string::npos) return "on the wrong channel";
    message.delivered = true;
    return topic.stream.Take(std::to_string(number), stage_.only_planned);
  }

  void CheckDelays() {
    for (const Topic& topic : topics_) {
      if (topic.stream.due().empty()) continue;
      const size_t oldest = ParseUint64(topic.stream.due().front()).value();
      if (messages_.back().sent - messages_[oldest].sent <= kMessageWithin) continue;
      CheckIfPlanned(fmt::format("messages: {} is not delivered on {}", oldest, NameOf(topic)));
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

  void AwaitMessagesOrClose() {
    site_.Await(CheckId::kRepliesTrue, kMessageWithin, [&]() -> std::string {
      Receive();
      for (const Topic& topic : topics_) {
        if (topic.stream.due().empty() || !subscriber_.connected()) continue;
        return fmt::format("messages: {} is lost on {}, and its subscriber is still connected",
                           topic.stream.due().front(), NameOf(topic));
      }
      return "";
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

void Subscribers(Site& site) {
  AwaitReplica(site, 0, 1);
  SubscribersDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

void WatchChannels(Stage& stage) {
  const Door door = EndpointDoor(stage.site);
  if (door.nodes.empty()) return;
  Site& site = stage.site;
  site.Together(2, [&](size_t part) {
    if (part == 0) return SubscriptionChecker(stage, door).Run();
    if (NotifiesThroughout(site) && !site.scenario().HasReleases()) CheckExpiryEvents(stage, door);
  });
}

}  // namespace norn::scenarios::workloads
