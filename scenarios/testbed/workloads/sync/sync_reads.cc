// What reads show under synchronous replication: of expired data, of uncommitted writes on other executors, and with the option off.

#include <array>

#include "engine/base/number.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/sync/sync_shard.h"

namespace norn::scenarios::workloads {
namespace {

// '#' stands for a hash tag of the row's own, and '%' for a cursor. What expires has "doomed" in its name or value.
struct ExpiredRead {
  enum class Answer : uint8_t {
    kErased,  // by the primary, before it replies
    kHidden,  // by the primary, until active expiry erases it
    kHiddenByReplica,
  };
  std::string_view setup;
  std::string_view read;
  Answer answer;

  bool of_replica() const { return answer == Answer::kHiddenByReplica; }
};

constexpr std::string_view kDoomedKey = "SET #doomed doomed PX 2000";
constexpr std::string_view kDoomedField =
    "HSET #h doomed doomed g v;HPEXPIRE #h 2000 FIELDS 1 doomed";
constexpr std::string_view kDoomedHash = "HSETEX #h PX 2000 FIELDS 1 doomed doomed";

constexpr auto kExpiredReads = std::to_array<ExpiredRead>({
    {kDoomedKey, "GET #doomed", ExpiredRead::Answer::kErased},
    {kDoomedKey, "KEYS #*", ExpiredRead::Answer::kErased},
    {kDoomedKey, "SCAN % MATCH #* COUNT 999", ExpiredRead::Answer::kErased},
    {kDoomedKey, "CLUSTERSCAN % MATCH #* COUNT 999", ExpiredRead::Answer::kHidden},
    {kDoomedField, "HMGET #h g doomed", ExpiredRead::Answer::kErased},
    {kDoomedField, "HGETALL #h", ExpiredRead::Answer::kErased},
    {kDoomedField, "HSCAN #h %", ExpiredRead::Answer::kErased},
    {kDoomedField, "HRANDFIELD #h 9", ExpiredRead::Answer::kErased},
    {kDoomedHash, "HSCAN #h %", ExpiredRead::Answer::kErased},
    {kDoomedHash, "HRANDFIELD #h", ExpiredRead::Answer::kErased},
    {kDoomedHash, "HRANDFIELD #h -3", ExpiredRead::Answer::kErased},
    {"HSETEX #h PX 2000 FIELDS 1 f doomed;RPUSH #l h", "SORT_RO #l BY nosort GET #*->f",
     ExpiredRead::Answer::kErased},
    {"FT.CREATE index PREFIX 1 # SCHEMA t TAG;HSET #doomed t x;PEXPIRE #doomed 2000",
     "FT.SEARCH index @t:{x} NOCONTENT", ExpiredRead::Answer::kHidden},
    {"TS.CREATE #doomed LABELS t x;PEXPIRE #doomed 2000", "TS.QUERYINDEX t=x",
     ExpiredRead::Answer::kHidden},
    {kDoomedKey, "GET #doomed", ExpiredRead::Answer::kHiddenByReplica},
    {kDoomedKey, "MGET #other #doomed", ExpiredRead::Answer::kHiddenByReplica},
    {kDoomedKey, "EVAL_RO return(redis.call('GET',KEYS[1])) 1 #doomed",
     ExpiredRead::Answer::kHiddenByReplica},
    {kDoomedKey, "MULTI;GET #doomed;EXEC", ExpiredRead::Answer::kHiddenByReplica},
    {kDoomedField, "HGET #h doomed", ExpiredRead::Answer::kHiddenByReplica},
    {kDoomedField, "HVALS #h", ExpiredRead::Answer::kHiddenByReplica},
    {kDoomedField, "HSCAN #h %", ExpiredRead::Answer::kHiddenByReplica},
    {kDoomedKey, "KEYS #*", ExpiredRead::Answer::kHiddenByReplica},
});

// Returns the last reply to the commands; with a cursor, the replies of a whole iteration.
std::string ReadToEnd(Link& link, std::string_view lines, const std::string& tag) {
  const size_t at = lines.find('%');
  if (at == std::string_view::npos) {
    return FlatReply(link.Pipeline(CommandsWithTag(lines, tag)).back());
  }
  std::string all;
  std::string cursor = "0";
  do {
    const Reply reply = link.Call(WithTag(std::string(lines).replace(at, 1, cursor), tag));
    all += FlatReply(reply);
    cursor = reply.elements.empty() ? "0" : reply.elements[0].text;
  } while (cursor != "0");
  return all;
}

bool HasPart(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

// Clients on every executor of both nodes write and read while nothing can be committed.
class CleanSlotsDrill {
 public:
  explicit CleanSlotsDrill(Site& site)
      : site_(site),
        shard_(site),
        replica_(shard_.replicas()[0]),
        exempt_(shard_.Connect(0)),
        scanner_(shard_.Connect(0)),
        writers_(LinksToEveryThread(site, 0, Link::Errors::kAllPass)),
        readers_(LinksToEveryThread(site, 0, Link::Errors::kAllPass)),
        tags_(shard_.Tags(writers_.size() + 1)) {
    shard_.AwaitSet(0, 1);
    for (Link& link : LinksToEveryThread(site, replica_, Link::Errors::kAllPass)) {
      link.Call("READONLY");
      readers_.push_back(std::move(link));
    }
    exempt_.Call("CLIENT DURABILITY ASYNC");
    cursor_ = scanner_.Call("CLUSTERSCAN 0").elements.at(0).text;
  }

  void Round(int64_t round) {
    mark_ = fmt::format("round{}.", round);
    // No request tells the other executors of this write's commit, so the first reads of its slot go to the gate.
    exempt_.Call(fmt::format("SET {} committed", tags_.back()));
    site_.Sleep(Duration::Millis(50));
    const bool replica_applies = site_.prng().OneIn(2);
    const size_t from = replica_applies ? replica_ : 0;
    const size_t to = replica_applies ? 0 : replica_;
    shard_.Block(from, to);
    opened_at_ = Instant::Never();
    site_.Together(writers_.size() + readers_.size() + 2, [&](size_t part) {
      site_.Sleep(Duration::Micros(site_.prng().Between(0, 30)));
      if (part < writers_.size()) return Write(part);
      if (part - writers_.size() < readers_.size()) return Read(part - writers_.size());
      if (part == writers_.size() + readers_.size()) return Scan();
      site_.Sleep(Duration::Millis(25));
      opened_at_ = site_.Now();
      shard_.Block(from, to, false);
    });
  }

 private:
  bool open() const { return opened_at_ != Instant::Never(); }

  void Write(size_t i) {
    const std::string reply = FlatReply(writers_[i].Call(Args("SET {0}{1} {1}", tags_[i], mark_)));
    site_.Judge(CheckId::kRepliesTrue, open() ? "" : "a write that is not committed got " + reply);
  }

  void Read(size_t i) {
    // A replica asks for the news of a commit; unasked, that comes later than this.
    constexpr Duration kAfterOpenMax = Duration::Millis(15);
    Link& link = readers_[i];
    const std::string other = FlatReply(link.Call("GET " + tags_.back()));
    site_.Judge(CheckId::kOptionsHold,
                other == "committed" && !open() ? "" : "a read of a clean slot waited: " + other);
    site_.Sleep(Duration::Millis(2));
    Expect(link, Args("GET {}{}", tags_[i % writers_.size()], mark_));
    site_.Judge(CheckId::kOptionsHold, !open() || site_.Now() - opened_at_ < kAfterOpenMax
                                           ? ""
                                           : fmt::format("a read on node{} is late", link.node()));
  }

  // Its cursor names one slot, and it reads the following ones too.
  void Scan() {
    site_.Sleep(Duration::Millis(2));
    Expect(scanner_, Args("CLUSTERSCAN {} MATCH *{} COUNT 99999", cursor_, mark_));
  }

  void Expect(Link& link, const Words& read) {
    const std::string reply = FlatReply(link.Call(read));
    site_.Judge(CheckId::kRepliesTrue,
                open() || !HasPart(reply, mark_)
                    ? ""
                    : fmt::format("`{}` on node{} shows a write that is not committed", Shown(read),
                                  link.node()));
  }

  Site& site_;
  SyncShard shard_;
  const size_t replica_;
  Link exempt_;
  Link scanner_;
  std::vector<Link> writers_;
  std::vector<Link> readers_;
  const std::vector<std::string> tags_;  // by writer, and one that only exempt_ writes
  std::string cursor_;
  std::string mark_;  // in the keys and values of this round
  Instant opened_at_;
};

// Returns the ways in which the shard behaves as under synchronous replication.
std::string SignsOfSync(Site& site, SyncShard& shard) {
  const size_t replica = shard.replicas()[0];
  Link primary = shard.Connect(0);
  const auto bytes_beside_stream = [&] {
    site.Sleep(Duration::Millis(100));
    const int64_t sent =
        ParseInt64(primary.Info("stats", "total_net_repl_output_bytes")).value_or(0);
    return sent - ParseInt64(shard.Field(0, "master_repl_offset")).value_or(0);
  };
  std::string signs;
  shard.Block(replica, 0);
  if (!shard.TryAppend(0, Duration::Millis(100))) signs += " held-replies";
  shard.Block(replica, 0, false);
  const int64_t before = bytes_beside_stream();
  int acknowledged = 0;
  for (int i = 0; i < 3; ++i) {
    shard.Append(0);
    site.Sleep(Duration::Millis(50));
    const std::string offset = ",offset=" + shard.Field(0, "master_repl_offset") + ",";
    acknowledged += HasPart(shard.Field(0, "slave0"), offset) ? 1 : 0;
  }
  if (acknowledged > 1) signs += " prompt-acks";
  if (bytes_beside_stream() != before) signs += " commit-messages";
  if (!shard.Field(0, "sync_state").empty()) signs += " info-fields";
  return signs;
}

}  // namespace

// S9. Keys and fields expire and are read in every way that could show them; active expiry is off. Then a replica whose clock is
// behind takes over: what the primary could erase must not return.
void SyncExpiry(Site& site) {
  using Answer = ExpiredRead::Answer;
  SyncShard shard(site);
  const size_t behind = shard.replicas()[1];
  const std::vector<std::string> tags = shard.Tags(kExpiredReads.size());
  shard.AwaitSet(0, 2);
  site.Outside([&] { site.host(behind).node()->sim_clock().StepWall(Duration::Seconds(-99)); });
  Link primary = shard.Connect(0);
  Link replica = shard.Connect(shard.replicas()[0]);
  primary.Call("DEBUG SET-ACTIVE-EXPIRE 0");
  replica.Call("READONLY");
  const auto read = [&](size_t i) {
    const ExpiredRead& row = kExpiredReads[i];
    return ReadToEnd(row.of_replica() ? replica : primary, row.read, tags[i]);
  };
  const auto judge = [&](CheckId check, bool holds, size_t i, const std::string& what) {
    const ExpiredRead& row = kExpiredReads[i];
    site.Judge(check, holds ? ""
                            : fmt::format("after `{}`, `{}` on a {} {}", row.setup, row.read,
                                          row.of_replica() ? "replica" : "primary", what));
  };
  for (size_t i = 0; i < tags.size(); ++i) {
    primary.Pipeline(CommandsWithTag(kExpiredReads[i].setup, tags[i]));
    const std::string reply = read(i);
    judge(CheckId::kOptionsHold, HasPart(reply, "doomed"), i, "at once answers " + reply);
  }
  site.Sleep(Duration::Millis(2100));
  for (size_t i = 0; i < tags.size(); ++i) {
    const std::string reply = read(i);
    judge(CheckId::kOptionsHold, !reply.starts_with('-') && !HasPart(reply, "doomed"), i,
          "answers " + reply);
  }
  shard.HandOver(behind);
  Link successor = shard.Connect(behind);
  for (size_t i = 0; i < tags.size(); ++i) {
    if (kExpiredReads[i].answer != Answer::kErased) continue;
    const std::string later = ReadToEnd(successor, kExpiredReads[i].read, tags[i]);
    judge(CheckId::kRepliesTrue, !HasPart(later, "doomed"), i,
          "shows nothing, and on the next primary " + later);
  }
}

// K1 and K2 of clean_slots.h
void SyncCleanSlots(Site& site) {
  CleanSlotsDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round(round);
}

// With the option off nothing of synchronous replication shows: at first, and after it was on, when all of it must show.
void SyncOff(Site& site) {
  SyncShard shard(site);
  const auto expect = [&](std::string_view value, std::string_view wanted) {
    const std::string signs = SignsOfSync(site, shard);
    site.Judge(
        CheckId::kOptionsHold,
        signs == wanted ? "" : fmt::format("target-sync-replicas {} shows:{}", value, signs));
  };
  const auto set = [&](const std::string& value) {
    for (size_t node = 0; node < site.nodes(); ++node) {
      shard.Configure(node, "target-sync-replicas", value);
    }
    site.Sleep(Duration::Seconds(2));
  };
  expect("0", "");
  set("1");
  shard.AwaitSet(0, 1);
  expect("1", " held-replies prompt-acks commit-messages info-fields");
  set("0");
  expect("0 again", "");
  shard.Audit();
}

}  // namespace norn::scenarios::workloads
