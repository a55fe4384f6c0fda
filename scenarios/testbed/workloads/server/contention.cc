// Many connections on several threads at the same few keys, so that executors meet at tokens, posts and wake-ups all the time.
//
// The writes do not commute, so a replica or log that gets two of them in another order than they ran holds other data.
//
// The concurrent form sends the same commands under any fault, also from scripts, and its pops block for longer. Unless an allowance
// applies, no element is popped twice, and each pop without a reply explains one missing element.

#include <algorithm>
#include <map>
#include <set>
#include <span>

#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/reference/tagged_keys.h"

namespace norn::scenarios::workloads {
namespace {

// $ is a text that no other command has. x and y are always equal; elements of `queue` and `urgent` are counted.
constexpr std::string_view kHotCommands[] = {
    "RPUSH a $",
    "RPUSH b $",
    "APPEND s $",
    "LMOVE a b LEFT RIGHT",
    "LMOVE b a RIGHT RIGHT",
    "MSET x $ y $",
    "MGET x y",
    "EVAL redis.call('RPUSH',KEYS[1],ARGV[1]);redis.call('APPEND',KEYS[2],ARGV[1]) 2 a s $",
    "MULTI",
    "RPUSH queue $",
    "RPUSH urgent $",
    "BLPOP queue 0.001",
    "BLPOP urgent queue 0.001",
};

constexpr size_t kQueueCommands = 4;  // the last of those

// Returns one command, or a transaction.
Commands DrawHotRequest(Prng& prng, std::span<const std::string_view> among,
                        const std::string& text) {
  Words command = SplitArgs(among[prng.Below(among.size())]);
  std::ranges::replace(command, std::string("$"), text);
  if (command[0] != "MULTI") return {command};
  return {command, {"RPUSH", "a", text}, {"RPUSH", "b", text}, {"EXEC"}};
}

class HotKeysModel {
 public:
  // `reply` is null if the command may or may not have run.
  void Record(const Words& command, const Reply* reply) {
    if (command[0] == "RPUSH" && command[1].size() > 1) {
      elements_[command[2]].sent = true;
      elements_[command[2]].acknowledged = reply != nullptr;
    }
    if (command[0] == "BLPOP" && reply == nullptr) ++unknown_pops_;
    if (reply == nullptr || reply->elements.size() != 2) return;
    if (command[0] == "BLPOP") ++elements_[reply->elements[1].text].pops;
    if (command[0] == "MGET") torn_ |= reply->elements[0] != reply->elements[1];
  }

  // Takes what a queue holds at the end.
  void RecordRest(const Reply& list) {
    for (const Reply& element : list.elements) ++elements_[element.text].pops;
  }

  std::string WhatIsWrong() const {
    int missing = 0;
    for (const auto& [text, element] : elements_) {
      if (!element.sent) return fmt::format("queue: {} was popped, but no push of it ran", text);
      if (element.pops > 1 ||
          (element.pops == 0 && element.acknowledged && ++missing > unknown_pops_))
        return fmt::format("queue: {} was pushed once and popped {} times", text, element.pops);
    }
    return torn_ ? "torn: MGET saw half of an MSET" : "";
  }

 private:
  struct Element {
    bool sent = false;
    bool acknowledged = false;
    int pops = 0;
  };

  std::map<std::string, Element> elements_;
  int unknown_pops_ = 0;
  bool torn_ = false;
};

class ContentionClients {
 public:
  explicit ContentionClients(Stage& stage) : stage_(stage), site_(stage.site) {}

  void Round() {
    constexpr int kRequests = 8;
    const TaggedKeys keys(stage_, fmt::format("hot{}", ++rounds_),
                          SplitArgs("a b s x y queue urgent"));
    model_ = {};
    site_.Together(std::size(tag_clients_), [&](size_t client) {
      for (int i = 0; i < kRequests && !stage_.calm; ++i) Request(keys, tag_clients_[client]);
    });
    if (ReadRest(keys, "queue") && ReadRest(keys, "urgent") && !keys.MayBeLost())
      site_.Judge(CheckId::kRepliesTrue, model_.WhatIsWrong());
    if (!stage_.calm) keys.Delete(tag_clients_[0]);
  }

 private:
  static constexpr Duration kTimeout = Duration::Seconds(1);

  void Request(const TaggedKeys& keys, TagClient& tag_client) {
    Prng& prng = site_.prng();
    site_.Sleep(Duration::Millis(prng.Between(0, 40)));
    const bool of_queue = !prng.OneIn(3);
    const std::span<const std::string_view> all = kHotCommands;
    Commands request = DrawHotRequest(prng, of_queue ? all.last(kQueueCommands) : all,
                                      fmt::format("e{}", ++texts_));
    if (request[0][0] == "BLPOP") request[0].back() = "0.15";
    const Words command = request[0];
    if (of_queue && prng.OneIn(3)) {
      request[0] = Args("EVAL return(redis.call(unpack(ARGV))) {}", command.size() - 2);
      request[0].insert(request[0].end(), command.begin() + 1, command.end() - 1);
      request[0].insert(request[0].end(), command.begin(), command.end());
    }
    const Answer answer = keys.Ask(tag_client, request);
    if (FateOf(answer) == ListRecorder::Fate::kRefused) return;
    model_.Record(command, answer.ok() ? &answer.replies.back() : nullptr);
  }

  // Returns false if no primary has answered before the end of the run.
  bool ReadRest(const TaggedKeys& keys, std::string_view queue) {
    for (;; site_.Sleep(Duration::Millis(100))) {
      const Answer answer = keys.ReadAtPrimary(tag_clients_[0], Args("LRANGE {} 0 -1", queue));
      if (answer.ok()) model_.RecordRest(answer.replies[0]);
      if (answer.ok() || stage_.ended) return answer.ok();
    }
  }

  Stage& stage_;
  Site& site_;
  TagClient tag_clients_[3] = {{site_, kTimeout}, {site_, kTimeout}, {site_, kTimeout}};
  HotKeysModel model_;
  uint64_t rounds_ = 0;
  uint64_t texts_ = 0;
};

class ContentionDrill {
 public:
  explicit ContentionDrill(Site& site) : site_(site), links_(LinksToEveryThread(site, 0)) {}

  void HotKeys() {
    constexpr int kPipelines = 12;
    site_.Together(links_.size(), [this](size_t client) {
      for (int i = 0; i < kPipelines; ++i) RunPipeline(links_[client]);
    });
    for (const char* const key : {"queue", "urgent"}) {
      model_.RecordRest(links_[0].Call(Args("LPOP {} 99999", key)));
    }
    site_.Judge(CheckId::kRepliesTrue, std::exchange(model_, {}).WhatIsWrong());
    CompareReplicas(site_);
  }

  // Has one push serve many clients that wait, in the order in which they came.
  void DeepQueue() {
    const Words pop = SplitArgs("BLPOP deep 0");
    Words push = SplitArgs("RPUSH deep");
    std::vector<Link> waiters;
    for (const auto count = site_.Pick<size_t>({3, 20, 70, 140}); waiters.size() < count;) {
      push.push_back(std::to_string(waiters.size()));
      waiters.emplace_back(site_, 0).Send({pop});
      AwaitBlocked(waiters.size());
    }
    const Reply left = links_[0].Pipeline({push, SplitArgs("LLEN deep")})[1];
    site_.Judge(CheckId::kRepliesTrue,
                left.text == "0" ? "" : "elements are left in a list for which clients wait");
    for (size_t i = 0; i < waiters.size(); ++i) {
      const Reply reply = waiters[i].Read(pop);
      const bool in_turn = reply.elements.size() == 2 && reply.elements[1].text == push[2 + i];
      site_.Judge(CheckId::kRepliesTrue,
                  in_turn ? "" : fmt::format("waiter {} did not get element {}", i, i));
    }
  }

  // Adds one entry to a stream for which groups and plain readers wait. Only a reader behind another of its group may stay blocked.
  void MixedWaiters() {
    const std::string stream = NextText();
    for (const char* const group : {"g0", "g1"})
      links_[0].Call(Args("XGROUP CREATE {} {} $ MKSTREAM", stream, group));
    std::vector<Link> waiters;
    std::set<uint64_t> groups;
    size_t unserved = 0;
    while (waiters.size() < 6) {
      const uint64_t group = site_.prng().Below(3);  // 2: none
      waiters.emplace_back(site_, 0).Send(
          {group == 2 ? Args("XREAD BLOCK 0 STREAMS {} $", stream)
                      : Args("XREADGROUP GROUP g{} c BLOCK 0 STREAMS {} >", group, stream)});
      if (group != 2 && !groups.insert(group).second) ++unserved;
      AwaitBlocked(waiters.size());
    }
    links_[0].Call(Args("XADD {} 1-1 f v", stream));
    AwaitBlocked(unserved);
    for (Link& waiter : waiters) waiter.Close();
    AwaitBlocked(0);
  }

  // Cuts the power at the moment when a client that waited hears of its write. Requires: appendfsync always.
  void PowerLossAfterReply() {
    const std::string element = NextText();
    const Words move = SplitArgs("BLMOVE source moved LEFT RIGHT 0");
    Link& waiter = links_[site_.prng().Below(links_.size())];
    Link pusher(site_, 0);
    waiter.Send({move});
    AwaitBlocked(1, pusher);
    pusher.Send({{"RPUSH", "source", element}});
    waiter.Read(move);
    site_.CutPower(0);
    site_.Start(0);
    const bool kept = pusher.Call("LINDEX moved -1").text == element;
    site_.Judge(CheckId::kCopiesEqual, kept ? "" : "a power loss undid a BLMOVE that had replied");
  }

 private:
  std::string NextText() { return fmt::format("e{}", ++texts_); }

  void AwaitBlocked(size_t clients) { AwaitBlocked(clients, links_[0]); }
  void AwaitBlocked(size_t clients, Link& link) {
    site_.Await(CheckId::kConnection, Duration::Seconds(1), [&] {
      const std::string blocked = link.Info("clients", "blocked_clients");
      if (blocked == std::to_string(clients)) return std::string();
      return fmt::format("{} clients are blocked instead of {}", blocked, clients);
    });
  }

  void RunPipeline(Link& link) {
    Commands commands;
    for (int64_t count = site_.prng().Between(1, 4); count > 0; --count) {
      const Commands request = DrawHotRequest(site_.prng(), kHotCommands, NextText());
      commands.insert(commands.end(), request.begin(), request.end());
    }
    const std::vector<Reply> replies = link.Pipeline(commands);
    for (size_t i = 0; i < replies.size(); ++i) model_.Record(commands[i], &replies[i]);
  }

  Site& site_;
  std::vector<Link> links_;
  HotKeysModel model_;
  uint64_t texts_ = 0;
};

// Moves one unit from the account ARGV[1] to each of the other arguments, and records the order of its runs in a list.
constexpr const char* kPay =
    "for i = 2, #ARGV do redis.call('DECR', ARGV[1]) redis.call('INCR', ARGV[i]) end "
    "return redis.call('RPUSH', 'log:' .. ARGV[1], ARGV[2])";
constexpr const char* kSumBackwards =
    "local sum = 0 for i = ARGV[1] - 1, 0, -1 do sum = sum + redis.call('GET', 'account:' .. i) "
    "end return sum";
constexpr const char* kSumByPattern =
    "local sum = 0 for _, key in ipairs(redis.call('KEYS', 'account:*')) do "
    "sum = sum + redis.call('GET', key) end return sum";

// Scripts that find their keys while they run, in any order, beside commands that collect theirs in advance. Every write keeps the sum
// of the accounts at 0, so a reader that sees another sum has seen half of one. A deadlock fails `connection`.
class UndeclaredKeysDrill {
 public:
  explicit UndeclaredKeysDrill(Site& site) : site_(site), links_(LinksToEveryThread(site, 0)) {
    for (size_t i = 0; i < kAccounts; ++i) {
      read_all_.push_back(fmt::format("account:{}", i));
      links_[0].Call(Words{"SET", read_all_.back(), "0"});
    }
    links_[0].Call(Words{"FUNCTION", "LOAD",
                         fmt::format("#!lua name=bank\nredis.register_function('pay', "
                                     "function(keys, ARGV) {} end)",
                                     kPay)});
  }

  // Rewrites the log meanwhile, so that a restart shows whether the snapshot has cut a script in two.
  void Round() {
    constexpr int kRequests = 16;
    AwaitFiles(links_[0], site_);
    const auto rewrite_at = static_cast<int>(site_.prng().Below(kRequests));
    site_.Together(links_.size(), [&](size_t client) {
      for (int i = 0; i < kRequests; ++i) {
        if (client == 0 && i == rewrite_at) links_[0].Call("BGREWRITEAOF");
        site_.prng().OneIn(3) ? Read(links_[client]) : Write(links_[client]);
      }
    });
    CompareReplicas(site_);
  }

 private:
  static constexpr size_t kAccounts = 10;

  std::string DrawAccount() { return read_all_[1 + site_.prng().Below(kAccounts)]; }

  // Appends the number of keys, up to one declared key, and the accounts.
  Words Payment(Words command) {
    const bool declares = site_.prng().OneIn(2);
    command.emplace_back(declares ? "1" : "0");
    for (int64_t left = site_.prng().Between(2, 4) + (declares ? 1 : 0); left > 0; --left) {
      command.push_back(DrawAccount());
    }
    return command;
  }

  void Write(Link& link) {
    const std::string from = DrawAccount();
    const std::string to = DrawAccount();
    const Words script = Payment({"EVAL", kPay});
    const Words function = Payment({"FCALL", "pay"});
    const Words declared = {"EVAL", "redis.call('DECR', KEYS[1]) redis.call('INCR', KEYS[2])", "2",
                            from, to};
    link.Pipeline(site_.Pick<Commands>({
        Commands{script},
        Commands{script, function},
        Commands{declared},
        Commands{Words{"MULTI"}, Words{"DECR", from}, Words{"INCR", to}, Words{"EXEC"}},
        Commands{Words{"MULTI"}, Words{"DECR", from}, script, Words{"INCR", to}, Words{"EXEC"}},
        Commands{Words{"BLPOP", "log:" + from, "log:" + to, "0.001"}},
    }));
  }

  void Read(Link& link) {
    const Words command = site_.Pick<Words>({
        read_all_,
        Words{"EVAL_RO", kSumBackwards, "0", std::to_string(kAccounts)},
        Words{"EVAL", kSumByPattern, "0"},
    });
    const Reply reply = link.Call(command);
    int64_t sum = reply.elements.empty() ? ParseInt64(reply.text).value_or(1) : 0;
    for (const Reply& element : reply.elements) sum += ParseInt64(element.text).value_or(0);
    site_.Judge(CheckId::kRepliesTrue,
                sum == 0 ? "" : fmt::format("{} saw half of a payment: {}", command[0], sum));
  }

  Site& site_;
  std::vector<Link> links_;
  Words read_all_ = {"MGET"};
};

}  // namespace

void UndeclaredKeys(Site& site) {
  AwaitReplica(site, 0, 1);
  UndeclaredKeysDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  CompareAfterRestart(site);
}

void Contention(Site& site) {
  constexpr int kPowerLosses = 3;
  AwaitReplica(site, 0, 1);
  ContentionDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.HotKeys();
  drill.DeepQueue();
  drill.MixedWaiters();
  CompareAfterRestart(site);
  if (site.Option("appendonly", "no") != "yes" || site.Option("appendfsync", "") != "always")
    return;
  for (int i = 0; i < kPowerLosses; ++i) drill.PowerLossAfterReply();
}

void RunContentionClients(Stage& stage) {
  ContentionClients clients(stage);
  while (!stage.calm) clients.Round();
}

}  // namespace norn::scenarios::workloads
