// A slot with values of every type moves, key by key or in one piece, while a client writes to it, and primaries are replaced. Each
// write also goes to a slot that never moves: both must give the same replies, and hold the same values and deadlines in every database.
// Clients that wait for, listen to, watch, cache or scan the slot must learn of the move.

#include <set>

#include "engine/base/key_slot.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"
#include "scenarios/testbed/workloads/models/moving_cluster.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kMovingTag = 0;
constexpr size_t kRestingTag = 1;

// In a pattern @ is the tag, # a number from 1 to 9, and ^ a deadline in the year 2100.
// clang-format off
constexpr std::string_view kTypedSlotWrites[] = {
    "SET @k# v#", "SET @k# v# PXAT ^", "APPEND @k# a", "GETEX @k# PERSIST", "DEL @k#", "MSET @k# m @n 1", "INCRBYFLOAT @n 0.#",
    "RPUSH @l # x", "LPOP @l", "LMOVE @l @l2 LEFT RIGHT", "SORT @l ALPHA STORE @l2", "PEXPIREAT @l ^",
    "HSET @h f# v", "HSETEX @h PXAT ^ FIELDS 1 f# w", "HPERSIST @h FIELDS 1 f#", "HDEL @h f#", "COPY @h @h2 REPLACE",
    "SADD @s # m#", "SMOVE @s @s2 m#", "SUNIONSTORE @s2 @s @s2", "ZINCRBY @z 0.# m#", "ZPOPMIN @z", "ZRANGESTORE @z2 @z 0 #", "PEXPIREAT @z ^",
    "XADD @r 1-* f #", "XGROUP CREATE @r g# 0 MKSTREAM", "EVAL return(redis.pcall('XCLAIM',KEYS[1],'g#','c',0,'1-#','TIME',5,'FORCE').err)==nil 1 @r",
    "PFADD @p #", "CF.ADD @c #", "JSON.SET @j $ {\"a\":[#]}", "JSON.DEL @j $.a",
    "EVAL redis.call('APPEND',KEYS[1],'e');return(redis.call('RPUSH',KEYS[2],#)) 2 @k# @l",
};
// Only a move in one piece takes a second database along.
constexpr std::string_view kSecondDatabaseWrites[] = {
    "MOVE @k# 1", "COPY @h @h DB 1 REPLACE", "EVAL redis.call('SELECT',1);return(redis.call('APPEND',KEYS[1],#)) 1 @k#",
    "EVAL redis.call('SELECT',1);return(redis.call('MOVE',KEYS[1],0)) 1 @k#", "EVAL redis.call('SELECT',1);return(redis.call('MOVE',KEYS[1],0)) 1 @d#",
};
// clang-format on

class TypedSlotDrill {
 public:
  explicit TypedSlotDrill(Site& site)
      : site_(site), cluster_(site, 2), links_(cluster_.NewLinks()), by_key_(site.prng().OneIn(3)) {
    cluster_.AwaitReplicas();
    for (int i = 0; i < 60; ++i) WriteDrawn();
    // More than a megabyte is copied in portions.
    for (int i = site.prng().OneIn(2) ? 12 : 0; i > 0; --i) {
      Write(fmt::format("SETRANGE @filler{} 90000 #", i));
      if (!by_key_ && i > 4) Write(fmt::format("MOVE @filler{} 1", i));
    }
  }

  void Round() {
    const size_t source = cluster_.PrimaryOf(kMovingTag);
    Write("SET @stays 1");
    // Keys that MOVE can take from a database that is not copied yet to one that is.
    for (int i = 1; !by_key_ && i <= 9; ++i) {
      Write(fmt::format("SET @d{} #", i));
      Write(fmt::format("MOVE @d{} 1", i));
      Write(fmt::format("DEL @d{}", i));
    }
    Bystanders bystanders = Gather(source);
    std::set<std::string> unseen = StableKeys();
    const std::string cursor = Scan("0", 2, &unseen);
    bool moved = false;
    site_.Together(2, [&](size_t fiber) {
      if (fiber == 1) {
        const Instant began = site_.Now();
        while (!moved) {
          WriteDrawn();
          site_.Sleep(Duration::Nanos((site_.Now() - began).ns / 10));
        }
        return;
      }
      cluster_.MoveSlot(kMovingTag, by_key_, [] {});
      moved = true;
    });
    JudgeBystanders(bystanders);
    if (site_.prng().OneIn(2)) cluster_.FailOver(kMovingTag, site_.prng().OneIn(2));
    if (cursor != "0") Scan(cursor, SIZE_MAX, &unseen);
    site_.Judge(CheckId::kRepliesTrue,
                unseen.empty() ? "" : "CLUSTERSCAN omits " + *unseen.begin());
    cluster_.AwaitReplicas();
    for (int db = 0; db < (by_key_ ? 1 : 2); ++db) {
      const Contents expected = Read(kRestingTag, cluster_.PrimaryOf(kRestingTag), db);
      for (const size_t node : {cluster_.PrimaryOf(kMovingTag), cluster_.ReplicaOf(kMovingTag)}) {
        const std::string difference = Difference(expected, Read(kMovingTag, node, db));
        site_.Judge(CheckId::kCopiesEqual,
                    difference.empty()
                        ? ""
                        : fmt::format("in database {} of node{} {}", db, node, difference));
      }
    }
  }

 private:
  // Clients of the slot's owner before a move.
  struct Bystanders {
    Link blocked;
    Link subscriber;
    Link transaction;
    Link cache;
  };

  void WriteDrawn() {
    Prng& prng = site_.prng();
    if (!by_key_ && prng.OneIn(3)) {
      return Write(kSecondDatabaseWrites[prng.Below(std::size(kSecondDatabaseWrites))]);
    }
    const std::string_view pattern = kTypedSlotWrites[prng.Below(std::size(kTypedSlotWrites))];
    Write(pattern);
  }

  void Write(std::string_view pattern) {
    std::string line;
    for (const char c : pattern) {
      if (c == '#') {
        line += std::to_string(site_.prng().Between(1, 9));
      } else if (c == '^') {
        line += fmt::format("410244480{}500", site_.prng().Below(10));
      } else {
        line += c;
      }
    }
    // MovingCluster::Call repeats a command that is refused with another code than ERR.
    if (line.starts_with("XGROUP") && !groups_.insert(line).second) return;
    const Reply moving = cluster_.Call(links_, kMovingTag, Tagged(line, kMovingTag));
    const Reply resting = cluster_.Call(links_, kRestingTag, Tagged(line, kRestingTag));
    site_.Judge(CheckId::kRepliesTrue,
                moving == resting
                    ? ""
                    : fmt::format("{} replies {:?} in the slot that moves, and {:?} in the other",
                                  line, FlatText(moving), FlatText(resting)));
  }

  static Words Tagged(std::string_view line, size_t tag) {
    Words args = SplitArgs(line);
    for (std::string& arg : args) {
      if (arg.starts_with('@')) arg.replace(0, 1, MovingCluster::Tag(tag));
    }
    return args;
  }

  // Returns the keys of a tag without it. MIGRATE sends the time that a key has left, so deadlines of keys count in whole seconds.
  Contents Read(size_t tag, size_t node, int db) {
    Link link(site_, node, Link::Errors::kOfDataPass);
    link.Pipeline({{"READONLY"}, Args("SELECT {}", db)});
    const std::string prefix = MovingCluster::Tag(tag);
    std::vector<std::string> keys;
    for (Reply& key : link.Call(Words{"KEYS", prefix + "*"}).elements)
      keys.push_back(std::move(key.text));
    Contents contents;
    for (auto& read : ReadKeys(link, keys)) {
      std::string& text = read.second;
      if (by_key_ && text.find(" until 4") < text.find(':')) text.erase(text.find(':') - 3, 3);
      contents[read.first.substr(prefix.size())] = std::move(text);
    }
    return contents;
  }

  // Adds keys that no write touches, and returns their names.
  std::set<std::string> StableKeys() {
    std::set<std::string> keys;
    for (int i = 0; i < 8; ++i) {
      Write(fmt::format("SET @stable{} v", i));
      keys.insert(fmt::format("{}stable{}", MovingCluster::Tag(kMovingTag), i));
    }
    return keys;
  }

  // Takes up to `steps` steps of a scan of the slot, and returns its cursor.
  std::string Scan(std::string cursor, size_t steps, std::set<std::string>* unseen) {
    const uint16_t slot = KeySlot(MovingCluster::Tag(kMovingTag)).value;
    do {
      const Reply step =
          cluster_.Call(links_, kMovingTag, Args("CLUSTERSCAN {} SLOT {} COUNT 5", cursor, slot));
      if (step.IsError()) site_.Abort(CheckId::kErrorsJustified, step.text);
      cursor = step.elements[0].text;
      for (const Reply& key : step.elements[1].elements) unseen->erase(key.text);
    } while (cursor != "0" && --steps > 0);
    return cursor;
  }

  Bystanders Gather(size_t node) {
    constexpr Link::Errors kAll = Link::Errors::kAllPass;
    Bystanders all{
        {site_, node, kAll}, {site_, node, kAll}, {site_, node, kAll}, {site_, node, kAll}};
    all.blocked.Send({Tagged("BLPOP @empty 0", kMovingTag)});
    all.subscriber.Call(Tagged("SSUBSCRIBE @channel", kMovingTag));
    all.transaction.Pipeline({{"MULTI"}, Tagged("SET @late v", kMovingTag)});
    all.cache.Pipeline(
        {SplitArgs("HELLO 3"), SplitArgs("CLIENT TRACKING on"), Tagged("GET @stays", kMovingTag)});
    return all;
  }

  void JudgeBystanders(Bystanders& all) {
    all.transaction.Send({{"EXEC"}});
    const auto expect = [this](Link& link, std::string_view client, std::string_view start,
                               bool may_ask = false) {
      const std::optional<Reply> reply = link.TryRead(Duration::Seconds(5));
      const std::string text = reply ? FlatText(*reply) : "nothing";
      const bool right = text.starts_with(start) || (may_ask && text.starts_with("ASK"));
      site_.Judge(CheckId::kRepliesTrue,
                  right ? "" : fmt::format("after the move {} gets {}", client, text));
    };
    expect(all.blocked, "a blocked client", "MOVED", /*may_ask=*/by_key_);
    expect(all.subscriber, "a subscriber", "sunsubscribe");
    expect(all.transaction, "EXEC", "MOVED");
    expect(all.cache, "a client that caches a key", "invalidate");
  }

  Site& site_;
  MovingCluster cluster_;
  MovingCluster::Links links_;
  const bool by_key_;
  std::set<std::string> groups_;  // the commands that have made them
};

}  // namespace

void TypedSlots(Site& site) {
  TypedSlotDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
