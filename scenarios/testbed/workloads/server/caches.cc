// Clients keep what they read in caches of their own (CLIENT TRACKING), on the primary and on its replica, while others write. Once the
// writes have ended, no cache may hold a value that its node no longer has.

#include <map>
#include <optional>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr uint64_t kCachedKeys = 12;

// # is a key, $ a text that no other command has.
constexpr std::string_view kCacheWrites[] = {
    "SET # $",      "SET # $",     "MSET # $ # $", "APPEND # $",
    "DEL # #",      "UNLINK #",    "RENAME # #",   "COPY # # REPLACE",
    "SET # $ PX 3", "PEXPIRE # 2", "GETDEL #",     "EVAL redis.call('SET',KEYS[1],ARGV[1]) 1 # $",
};

enum class Tracking : uint8_t { kDefault, kOptIn, kOptOut, kPrefix, kRedirect };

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
    constexpr std::string_view kOptions[] = {"", "OPTIN", "OPTOUT", "BCAST PREFIX a: PREFIX b:"};
    link_.Call("HELLO 3");
    link_.Call(Args("CLIENT TRACKING ON {}", kOptions[static_cast<size_t>(tracking_)]));
  }

  void Read(const std::string& key) {
    const bool opts = site_.prng().OneIn(2);
    if (opts && tracking_ == Tracking::kOptIn) Call(SplitArgs("CLIENT CACHING YES"));
    if (opts && tracking_ == Tracking::kOptOut) Call(SplitArgs("CLIENT CACHING NO"));
    const bool tracked = tracking_ != (opts ? Tracking::kOptOut : Tracking::kOptIn);
    Reply reply = Call({site_.prng().OneIn(3) ? "MGET" : "GET", key});
    if (tracked) cache_[key] = reply.elements.empty() ? reply.text : reply.elements[0].text;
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
  void Invalidate(const Reply& keys) {
    if (keys.IsNull()) cache_.clear();
    for (const Reply& key : keys.elements) cache_.erase(key.text);
  }

  Reply Call(const Words& command) {
    link_.Send({command});
    for (;;) {
      Reply reply = link_.Read(command);
      if (reply.type != net::ReplyType::kPush) return reply;
      Invalidate(reply.elements.back());
    }
  }

  void ReadRedirected() {
    listener_->Send({{"PING"}});
    for (Reply reply; (reply = listener_->Read({"PING"})).elements.size() == 3;) {
      Invalidate(reply.elements.back());
    }
  }

  Site& site_;
  Link link_;
  const Tracking tracking_;
  std::optional<Link> listener_;  // hears the invalidations of a RESP2 client
  std::map<std::string, std::string> cache_;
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
    AwaitReplica(site_, 0, 1);
    for (CachingClient& reader : readers_) {
      Link node(site_, reader.node());
      site_.Await(CheckId::kRepliesTrue, Duration::Seconds(1), [&] { return reader.Stale(node); });
    }
  }

 private:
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

}  // namespace

void Caches(Site& site) {
  AwaitReplica(site, 0, 1);
  CachesDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  CompareReplicas(site);
}

}  // namespace norn::scenarios::workloads
