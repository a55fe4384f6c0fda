// Clients keep what they read in caches of their own (CLIENT TRACKING), on the primary and on its replica, while others write. Once the
// writes have ended, no cache may hold a value that its node no longer has. The clients also WATCH what they read, and their transactions
// must abort if one of those values has changed. Keys change by commands, expiry, flushes and eviction.
//
// The concurrent form:
// For each tag a client caches a key through an endpoint, and another changes the key at its primary. The first must be told, or lose
// its connection. That also holds for a value that is cached until all has healed, and then the invalidation is prompt again.

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

enum class Tracking : uint8_t { kDefault, kOptIn, kOptOut, kPrefix, kRedirect };

// Returns the commands that turn tracking on. Requires: not kRedirect.
Commands TrackingGreeting(Tracking tracking, const Words& prefixes) {
  constexpr std::string_view kOptions[] = {"", "OPTIN", "OPTOUT", "BCAST"};
  Words command = Args("CLIENT TRACKING ON {}", kOptions[static_cast<size_t>(tracking)]);
  for (const std::string& prefix : prefixes) {
    if (tracking == Tracking::kPrefix) command.insert(command.end(), {"PREFIX", prefix});
  }
  return {{"HELLO", "3"}, command};
}

// Tells whether a push, or a message of __redis__:invalidate, drops that key from a cache.
bool DropsFromCache(const Reply& message, const std::string& key) {
  const std::vector<Reply>& parts = message.elements;
  if (parts.size() < 2 || !parts[parts.size() - 2].text.ends_with("invalidate")) return false;
  return parts.back().IsNull() || std::ranges::count(parts.back().elements, key, &Reply::text) > 0;
}

// ---- the exclusive form ----

constexpr uint64_t kCachedKeys = 12;

// # is a key, $ a text that no other command has.
constexpr std::string_view kCacheWrites[] = {
    "SET # $",      "SET # $",     "MSET # $ # $", "APPEND # $",
    "DEL # #",      "UNLINK #",    "RENAME # #",   "COPY # # REPLACE",
    "SET # $ PX 3", "PEXPIRE # 2", "GETDEL #",     "EVAL redis.call('SET',KEYS[1],ARGV[1]) 1 # $",
};

class CachingClient {
 public:
  CachingClient(Site& site, size_t node)
      : site_(site),
        link_(site, node),
        tracking_(site.Pick({Tracking::kDefault, Tracking::kOptIn, Tracking::kOptOut,
                             Tracking::kPrefix, Tracking::kRedirect})) {
    if (tracking_ == Tracking::kRedirect) {
      Link& listener = listener_.emplace(site, node);
      const std::string id = listener.Call("CLIENT ID").text;
      listener.Call("SUBSCRIBE __redis__:invalidate");
      link_.Call(Args("CLIENT TRACKING ON REDIRECT {}", id));
      return;
    }
    for (const Words& command : TrackingGreeting(tracking_, {"a:", "b:"})) link_.Call(command);
  }

  void Read(const std::string& key) {
    // The client watches one key, so that no other key's change hides a missed one.
    const bool watches = watched_.empty() || watched_.contains(key);
    if (watches) Call({"WATCH", key});
    const bool opts = site_.prng().OneIn(2);
    if (opts && tracking_ == Tracking::kOptIn) Call(SplitArgs("CLIENT CACHING YES"));
    if (opts && tracking_ == Tracking::kOptOut) Call(SplitArgs("CLIENT CACHING NO"));
    const bool tracked = tracking_ != (opts ? Tracking::kOptOut : Tracking::kOptIn);
    const Reply reply = Call({site_.prng().OneIn(3) ? "MGET" : "GET", key});
    const std::string& value = reply.elements.empty() ? reply.text : reply.elements[0].text;
    if (tracked) cache_[key] = value;
    if (watches) watched_.emplace(key, value);
  }

  // Ends the WATCH by a transaction. Returns what is wrong with its outcome, or "".
  std::string RunTransaction() {
    if (watched_.empty()) return "";
    const auto [key, value] = *std::exchange(watched_, {}).begin();
    Call({"MULTI"});
    Call({"GET", key});
    const Reply results = Call({"EXEC"});
    if (results.IsNull() || results.elements.at(0).text == value) return "";
    return fmt::format("watch: node{} runs a transaction, although {} was {:?} and is {:?}", node(),
                       key, value, results.elements[0].text);
  }

  // Returns what is wrong with the cache after all invalidations that have arrived, or "".
  std::string Stale(Link& node) {
    Call({"PING"});
    if (listener_) ReadRedirected();
    for (const auto& entry : cache_) {
      const std::string now = node.Call(Words{"GET", entry.first}).text;
      if (now == entry.second) continue;
      return fmt::format("a client of node{} still caches {} as {:?}, which is {:?} now",
                         node.node(), entry.first, entry.second, now);
    }
    return "";
  }

  size_t node() const { return link_.node(); }

 private:
  void Invalidate(const Reply& message) {
    std::erase_if(cache_, [&](const auto& entry) { return DropsFromCache(message, entry.first); });
  }

  Reply Call(const Words& command) {
    link_.Send({command});
    for (;;) {
      Reply reply = link_.Read(command);
      if (reply.type != net::ReplyType::kPush) return reply;
      Invalidate(reply);
    }
  }

  void ReadRedirected() {
    listener_->Send({{"PING"}});
    for (Reply reply; (reply = listener_->Read({"PING"})).elements.size() == 3;) {
      Invalidate(reply);
    }
  }

  Site& site_;
  Link link_;
  const Tracking tracking_;
  std::optional<Link> listener_;  // hears the invalidations of a RESP2 client
  std::map<std::string, std::string> cache_;
  std::map<std::string, std::string>
      watched_;  // at most one key, with its value after the first WATCH
};

class CachesDrill {
 public:
  explicit CachesDrill(Site& site)
      : site_(site), writers_(LinksToEveryThread(site, 0, Link::Errors::kOfDataPass)) {
    constexpr size_t kReaders = 6;
    while (readers_.size() < kReaders) readers_.emplace_back(site, readers_.size() % 3 / 2);
  }

  void Round() {
    constexpr int kCommands = 8;
    site_.Together(writers_.size() + readers_.size(), [this](size_t client) {
      for (int i = 0; i < kCommands; ++i) {
        client < writers_.size() ? Write(writers_[client])
                                 : readers_[client - writers_.size()].Read(AnyKey());
      }
    });
    if (site_.prng().OneIn(3)) EvictAll();
    AwaitReplica(site_, 0, 1);
    for (CachingClient& reader : readers_) {
      site_.Judge(CheckId::kRepliesTrue, reader.RunTransaction());
      Link node(site_, reader.node());
      site_.Await(CheckId::kRepliesTrue, Duration::Seconds(1), [&] { return reader.Stale(node); });
    }
  }

 private:
  void EvictAll() {
    Link& link = writers_[0];
    link.Call("CONFIG SET maxmemory-policy allkeys-random maxmemory 1");
    site_.Sleep(Duration::Millis(site_.prng().Between(0, 100)));
    link.Call("CONFIG SET maxmemory 0");
  }

  std::string AnyKey() {
    const uint64_t number = site_.prng().Below(kCachedKeys);
    return fmt::format("{}:{}", number % 2 == 0 ? 'a' : 'b', number);
  }

  void Write(Link& link) {
    if (site_.prng().OneIn(100)) {
      link.Call(site_.Pick<std::string_view>({"FLUSHDB", "FLUSHALL ASYNC"}));
      return;
    }
    Words command = SplitArgs(kCacheWrites[site_.prng().Below(std::size(kCacheWrites))]);
    for (std::string& arg : command) {
      if (arg == "#") arg = AnyKey();
      if (arg == "$") arg = fmt::format("v{}", ++texts_);
    }
    link.Pipeline(site_.prng().OneIn(6) ? Commands{{"MULTI"}, command, {"EXEC"}}
                                        : Commands{command});
  }

  Site& site_;
  std::vector<Link> writers_;
  std::vector<CachingClient> readers_;
  uint64_t texts_ = 0;
};

// ---- the concurrent form ----

constexpr Duration kCacheTimeout = Duration::Seconds(2);
constexpr Duration kCachePingPause = Duration::Millis(100);
// endpoint-commands.md: across a partition or a failover, a cache is dropped within 4 s.
constexpr Duration kCacheDroppedWithin = Duration::Seconds(5);
constexpr int64_t kCacheHoldMsMax = 500;

class CacheWatch {
 public:
  CacheWatch(Stage& stage, const Door& door, size_t tag)
      : stage_(stage),
        site_(stage.site),
        tag_(tag),
        prefix_(stage.tags[tag] + "cached"),
        reader_(site_, door.With(DrawGreeting()), kCacheTimeout),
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
      return DropsFromCache(push, key_) && !push.elements[1].IsNull();
    };
    if (asked && std::ranges::any_of(reader_.TakePushes(), names_key)) return "";
    return fmt::format("stale: a client of node{} is not told at once of a change of {}", read.node,
                       key_);
  }

  Commands DrawGreeting() const {
    return TrackingGreeting(site_.prng().OneIn(3) ? Tracking::kPrefix : Tracking::kDefault,
                            {prefix_});
  }

  bool Change() {
    const Answer answer = writer_.Try(tag_, {{"SET", key_, std::to_string(++version_)}});
    if (answer.sent && !answer.answered()) settled_ = false;
    if (!answer.ok()) site_.Sleep(kCachePingPause / 10);
    return answer.ok();
  }

  void AwaitInvalidation(size_t node) {
    const Instant changed = site_.Now();
    for (;; site_.Sleep(kCachePingPause)) {
      const Duration age = site_.Now() - changed;
      if (!reader_.Ask({{"PING"}}).answered()) return;
      const auto invalidates = [this](const Reply& push) { return DropsFromCache(push, key_); };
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
  TagClient writer_;
  uint64_t version_ = 0;
  bool settled_ = true;  // every change so far was answered
};

}  // namespace

void Caches(Site& site) {
  AwaitReplica(site, 0, 1);
  CachesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  CompareReplicas(site);
}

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
