// A primary is cut off in the middle of changes that no plain write makes: expiry, eviction, a transaction, a script, a pop that serves
// a blocked client, a read of a consumer group. Whatever a reply or a notification showed of a change must be there after the failover,
// each change is whole or absent, and a client's cache does not stay stale.
//
// The replica's clock is behind, so a key whose deletion was not committed would return.

#include <algorithm>
#include <array>
#include <optional>

#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/sync/sync_shard.h"

namespace norn::scenarios::workloads {
namespace {

// Command lines are separated by ';', and '#' stands for a hash tag of the change's own.
struct HeldChange {
  std::string_view setup;
  std::string_view change;  // empty: time or the lack of memory makes it
  std::string_view probe;
  std::string_view before;
  std::string_view after;
  std::string_view waiter = {};   // blocks until the change; one row has it
  std::string_view between = {};  // the change is there, and the waiter's own command is not
};

constexpr std::array<HeldChange, 13> kHeldChanges = {{
    {"SET #k v PX 300", "", "GET #k", "v", "(nil)"},
    {"SET #k v PX 300", "", "EXISTS #k", "1", "0"},
    {"SET #k v PX 300", "", "KEYS #*", "[#k]", "[]"},
    {"HSET #k f v g v;HPEXPIRE #k 300 FIELDS 1 f", "", "HGET #k f", "v", "(nil)"},
    {"HSET #k f v g v;HPEXPIRE #k 300 FIELDS 1 f", "", "HSTRLEN #k f", "1", "0"},
    {"HSET #k f v;HPEXPIRE #k 300 FIELDS 1 f", "", "HKEYS #k", "[f]", "[]"},
    {"SET #k v EX 9999", "", "EXISTS #k", "1", "0"},
    {"SET #k v", "PEXPIRE #k -1", "GET #k", "v", "(nil)"},
    {"SET #k old", "SET #k new", "GET #k", "old", "new"},
    {"MSET #a 0 #b 0", "MULTI;INCR #a;INCR #b;EXEC", "MGET #a #b", "[0 0]", "[1 1]"},
    {"SADD #a x", "EVAL redis.call('SET',KEYS[2],redis.call('SPOP',KEYS[1])) 2 #a #b",
     "EXISTS #a #b #b", "1", "2"},
    {"DEL #a", "RPUSH #a x", "EXISTS #a #b #b", "0", "2", "BLMOVE #a #b LEFT LEFT 0", "1"},
    {"XADD #k 1-1 f v;XGROUP CREATE #k g 0", "XREADGROUP GROUP g c STREAMS #k >", "XPENDING #k g",
     "[0 (nil) (nil) (nil)]", "[1 1-1 1-1 [[c 1]]]"},
}};
constexpr size_t kOverwrite = 8;
static_assert(kHeldChanges[kOverwrite].after == "new");

// A client that keeps a value until it is invalidated or the connection ends.
class CachingClient {
 public:
  CachingClient(Link link, std::string key) : link_(std::move(link)), key_(std::move(key)) {
    link_.Pipeline({Args("HELLO 3"), Args("READONLY"), Args("CLIENT TRACKING on")});
    value_ = FlatReply(link_.Call("GET " + key_));
  }

  // Returns why the cache is stale, or "".
  std::string Staleness(const std::string& truth) {
    const std::optional<Reply> first = link_.TryCall({"PING"});
    if (!first || first->type == net::ReplyType::kPush || value_ == truth) return "";
    return fmt::format("a client of node{} still caches {} for {}, which is {}", link_.node(),
                       value_, key_, truth);
  }

 private:
  Link link_;
  std::string key_;
  std::string value_;
};

class SyncChangesDrill {
 public:
  explicit SyncChangesDrill(Site& site)
      : site_(site),
        shard_(site),
        replica_(shard_.replicas()[0]),
        tags_(shard_.Tags(kHeldChanges.size() + 1)),
        subscriber_(shard_.Connect(0)),
        waiter_(shard_.Connect(0)) {}

  void Play() {
    shard_.AwaitSet(0, 1);
    site_.Outside(
        [&] { site_.host(replica_).node()->sim_clock().StepWall(Duration::Seconds(-99)); });
    Prepare();
    const Instant began = site_.Now();
    // Every second run cuts within the millisecond or so in which the changes are committed.
    const int64_t cut_us = site_.prng().OneIn(2) ? site_.prng().Between(0, 1500) : 0;
    site_.Together(kHeldChanges.size() * 2 + 2, [&](size_t part) {
      if (part == 0) return FailOver(began + Duration::Micros(cut_us));
      if (part == 1) return Evict();
      return part % 2 == 0 ? Change(part / 2 - 1) : Probe(part / 2 - 1, began);
    });
    Listen(/*of_time=*/false);
    Compare();
  }

 private:
  std::string CachedKey() const { return tags_.back() + "k"; }

  void Prepare() {
    shard_.Call(0, "SET " + CachedKey() + " old");
    for (size_t i = 0; i < kHeldChanges.size(); ++i) {
      const HeldChange& change = kHeldChanges[i];
      writers_.push_back(shard_.Connect(0));
      writers_[i].Pipeline(CommandsWithTag(change.setup, tags_[i]));
      if (!change.waiter.empty()) waiter_.Send(CommandsWithTag(change.waiter, tags_[i]));
    }
    site_.Sleep(Duration::Millis(5));
    for (const size_t node : {size_t{0}, replica_}) {
      for (const std::string& key : {CachedKey(), tags_[kOverwrite] + "k"}) {
        caches_.emplace_back(key, CachingClient(shard_.Connect(node), key));
      }
    }
    subscriber_.Call("PSUBSCRIBE __keyevent@0__:*");
  }

  // Cuts the primary off, lets the replica lead and write, and gives the shard back to the first primary: replies that it still holds
  // then belong to other data at the same offsets.
  void FailOver(Instant cut_at) {
    site_.Sleep(cut_at - site_.Now());
    if (site_.prng().OneIn(3)) {  // the replica gets the changes, and cannot say so
      shard_.Block(replica_, 0);
      site_.Sleep(Duration::Millis(2));
    }
    shard_.Isolate(0);
    site_.Sleep(Duration::Millis(400));
    if (site_.prng().OneIn(2)) shard_.Call(replica_, "CLUSTER FAILOVER TAKEOVER");
    shard_.AwaitField(replica_, "sync_state", "ok");
    site_.Await(CheckId::kOptionsHold, Duration::Seconds(5), [&] {
      const Reply reply = shard_.Call(replica_, "SET " + CachedKey() + " new");
      return reply.IsError() ? reply.text : "";
    });
    shard_.Append(replica_, 4000);
    // Before the first primary's clock can delete these keys a second time.
    for (size_t i = 0; i < kHeldChanges.size(); ++i) {
      outcomes_[i] = FlatReply(shard_.Call(replica_, WithTag(kHeldChanges[i].probe, tags_[i])));
    }
    Listen(/*of_time=*/true);
    shard_.Heal();
    shard_.AwaitSet(replica_, 1);
    shard_.HandOver(0);
    shard_.AwaitSet(0, 1);
  }

  void Evict() {
    if (site_.prng().OneIn(2)) return;
    site_.Sleep(Duration::Millis(site_.prng().Between(1, 200)));
    Link link = shard_.Connect(0);
    link.Call("CONFIG SET maxmemory 1");
    site_.Sleep(Duration::Millis(150));
    link.Call("CONFIG SET maxmemory 0");
  }

  void Change(size_t i) {
    const HeldChange& change = kHeldChanges[i];
    if (change.change.empty()) return;
    const Reply last = writers_[i].Pipeline(CommandsWithTag(change.change, tags_[i])).back();
    if (!last.IsError()) shown_[i] = "it was acknowledged";
    if (change.waiter.empty()) return;
    const std::optional<Reply> served = waiter_.TryRead(Duration::Seconds(3));
    if (served && !served->IsError()) shown_[i] = "the blocked client was served";
  }

  // Reads at once, just after the deadlines, and once more, each on a connection that nothing else holds up.
  void Probe(size_t i, Instant began) {
    constexpr std::array<int64_t, 3> kAtMs = {2, 301, 380};
    site_.Together(kAtMs.size(), [&](size_t turn) {
      site_.Sleep(began + Duration::Millis(kAtMs[turn]) - site_.Now());
      const Reply reply = shard_.Connect(0).Call(WithTag(kHeldChanges[i].probe, tags_[i]));
      if (FlatReply(reply) == kHeldChanges[i].after) shown_[i] = "a read showed it";
    });
  }

  // Takes the notifications so far. `of_time`: also those of expiry and eviction, which a later term may repeat.
  void Listen(bool of_time) {
    subscriber_.Send({{"PING"}});
    for (;;) {
      const Reply event = subscriber_.Read({"PING"});
      if (event.elements.size() < 4) return;
      for (size_t i = 0; i < kHeldChanges.size(); ++i) {
        const bool counts = of_time || !kHeldChanges[i].change.empty();
        if (counts && event.elements[3].text.starts_with(tags_[i])) {
          shown_[i] = "a notification told of it";
        }
      }
    }
  }

  void Compare() {
    for (size_t i = 0; i < kHeldChanges.size(); ++i) {
      const HeldChange& change = kHeldChanges[i];
      const bool may_lack = shown_[i].empty();
      const bool earlier =
          outcomes_[i] == WithTag(change.before, tags_[i]) || outcomes_[i] == change.between;
      const bool fits = outcomes_[i] == change.after || (may_lack && earlier);
      site_.Judge(CheckId::kRepliesTrue,
                  fits ? ""
                       : fmt::format("after `{}` and `{}` the new primary answers `{}` with {}; {}",
                                     change.setup, change.change, change.probe, outcomes_[i],
                                     may_lack ? "that is half of it" : shown_[i]));
    }
    for (auto& [key, cache] : caches_) {
      site_.Judge(CheckId::kRepliesTrue, cache.Staleness(FlatReply(shard_.Call(0, "GET " + key))));
    }
    shard_.Audit();
  }

  Site& site_;
  SyncShard shard_;
  const size_t replica_;
  const std::vector<std::string> tags_;  // by change, and one for a key that only caches read
  Link subscriber_;
  Link waiter_;
  std::vector<Link> writers_;  // by change
  std::vector<std::pair<std::string, CachingClient>> caches_;
  std::array<std::string, kHeldChanges.size()> shown_;     // how a client learned of the change
  std::array<std::string, kHeldChanges.size()> outcomes_;  // of the probe, after the failover
};

}  // namespace

// Roles and clocks are no longer those of the start afterwards, so there is one failover whatever the rounds.
void SyncChanges(Site& site) { SyncChangesDrill(site).Play(); }

}  // namespace norn::scenarios::workloads
