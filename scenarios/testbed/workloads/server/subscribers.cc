// Subscribers of channels, patterns and shard channels, on the primary and on its replica, change what they listen to between bursts of
// messages. Each gets every message of a burst once for each of its subscriptions that matches, in the order of each publisher.

#include <algorithm>
#include <map>
#include <set>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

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

// By publisher and subscription: the texts in their order.
using Messages = std::map<std::string, std::vector<std::string>>;

struct Subscriber {
  Link link;
  std::set<const Subscription*> subscriptions = {};
  Messages due = {};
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
        subscriber.due[fmt::format("{} {}message {}", publisher, one->prefix, one->name)].push_back(
            text);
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
    Messages heard;
    site_.Await(CheckId::kRepliesTrue, Duration::Seconds(1), [&] {
      subscriber.link.Send({{"PING"}});
      for (Reply reply; (reply = subscriber.link.Read({"PING"})).elements.size() >= 3;) {
        const std::string& text = reply.elements.back().text;
        heard[fmt::format("{} {} {}", text.substr(0, text.find(':')), reply.elements[0].text,
                          reply.elements[1].text)]
            .push_back(text);
      }
      if (heard == subscriber.due) return std::string();
      const auto differs = std::ranges::mismatch(subscriber.due, heard);
      return fmt::format(
          "a subscriber of node{} heard other messages than were sent by publisher {}",
          subscriber.link.node(),
          (differs.in1 != subscriber.due.end() ? differs.in1 : differs.in2)->first);
    });
    subscriber.due.clear();
  }

  Site& site_;
  std::vector<Link> publishers_;
  std::vector<Subscriber> subscribers_;
  uint64_t texts_ = 0;
};

}  // namespace

void Subscribers(Site& site) {
  AwaitReplica(site, 0, 1);
  SubscribersDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
