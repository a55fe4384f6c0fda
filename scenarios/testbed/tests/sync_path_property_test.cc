// The data path of synchronous replication (acknowledgements, data id, commit gate) in small worlds of three nodes with real logs
// and links. There are no elections: the voters are one register, and any member may begin a term at any time.
//
//   P1  While its data id may survive a power failure, a node acknowledges and commits only what its log has synced. While it
//       may survive a kill, only what its log has written.
//   P2  Every member of the in-sync set has what a reply has shown.
//   P3  A data id that survives a restart has what it had as a member.
//   P4  The commit point of a term never goes back, and never passes the end of the stream.
//   P5  After healing, every held reply is released or failed, all nodes are members, and a write is committed.
//
// Each key is written once. Those of database 0 stay and those of database 1 are only flushed, so what a reply shows stays true.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/persist/aof/aof_block.h"
#include "scenarios/testbed/tests/dense_room_testing.h"
#include "scenarios/testbed/tests/sync_path_testing.h"

namespace norn::scenarios {
namespace {

class SyncPathWorld final : public DenseRoom<SyncPathProcess>, private sim::Tap {
 public:
  struct Tally {
    uint64_t durable_acks = 0;
    uint64_t shown_writes = 0;
    uint64_t shown_flushes = 0;
    uint64_t failed_replies = 0;
    uint64_t failovers = 0;
    uint64_t kept_ids = 0;
    uint64_t new_ids = 0;
  };

  SyncPathWorld(uint64_t seed, Tally& tally) : DenseRoom(seed, kNodes), tally_(tally) {
    options_ = {.target = random_.OneIn(2) ? 1 : -1, .minimum = random_.OneIn(4) ? 1 : 0};
    const bool all_sync = random_.OneIn(3);
    for (Seat& seat : seats_) {
      seat.logs = all_sync || !random_.OneIn(3);
      seat.syncs = seat.logs && (all_sync || random_.OneIn(2));
    }
    world_.fabric().AddTap(*this);
  }
  ~SyncPathWorld() override { StopAll(); }

  void Play() {
    Heal();
    for (int i = 0; i < kEvents && broken().empty() && !AllMembersLost(); ++i) {
      Event();
      if (random_.OneIn(40)) RunFor(Duration::Millis(random_.Between(1, 150)));
      RunEvents(random_.Below(30), Duration::Millis(2));
    }
    options_.target = -1;
    Heal();
    net::Reply last;
    Request([&] { last = Call(leader_, {{"SET", "last", "1"}}); });
    if (!Tend([&] { return open_requests_ == 0; })) Break("P5: a reply is held for good");
    if (last.text != "OK") Break("P5: the last write got {}", last.text);
  }

 private:
  static constexpr size_t kNodes = 3;
  static constexpr int kEvents = 300;
  static constexpr std::string_view kIdFile = "nodes.conf.data-id";

  // What a reply has shown: a key of database 0 exists, or one of database 1 is gone.
  struct Fact {
    std::string key;
    bool exists = true;
  };
  // What the world knows of one life of a process.
  struct Life {
    bool seen = false;
    bool turning = false;       // it changes its role
    bool ends = false;          // it shuts down
    bool always_syncs = false;  // from its start until now
    size_t follows = 0;
    cluster::SyncSet known;
    StreamOffset committed = -1;                // in its present term
    StreamOffset end = -1;                      // of the stream
    std::map<StreamOffset, uint64_t> log_ends;  // by each such end: where the log ended then
  };
  struct Seat {
    bool logs = false;
    bool syncs = false;
    bool lost_power = false;
    uint64_t data_id = 0;  // the latest
    size_t facts_had = 0;  // by that id, as a member
    Life life;
  };

  static cluster::NodeId NameOf(size_t at) {
    return *cluster::NodeId::Parse(std::string(cluster::kNodeIdChars, static_cast<char>('1' + at)));
  }

  void Event() {
    const size_t at = random_.Below(kNodes);
    const size_t mostly_leader = random_.OneIn(5) ? at : leader_;
    const uint64_t draw = random_.Below(200);
    if (draw < 50) return Write(mostly_leader);
    if (draw < 80) return Read(random_.OneIn(2) ? at : leader_);
    if (draw < 86) return WriteAndFlush();
    if (draw < 126) return Keep(mostly_leader, /*lossy=*/true);
    if (draw < 166) return Rejoin(at);
    if (draw < 180) return Delay(at);
    if (draw < 184) return UnblockLinks();
    if (draw < 188) return Reconfigure(at);
    if (draw < 194) return End(at);
    if (draw < 196 || At(leader_) == nullptr || !At(leader_)->leads()) Lead(at);
  }

  // ---- faults ----

  void Delay(size_t at) {
    const size_t other = (at + 1 + random_.Below(kNodes - 1)) % kNodes;
    const sim::NodeIndex from = MachineAt(at).index();
    const sim::NodeIndex to = MachineAt(other).index();
    const uint64_t draw = random_.Below(8);
    Tell("delay {} between n{} and n{}", draw, at, other);
    if (draw == 0) return world_.fabric().SetBlocked(from, to, true);
    if (draw == 1) return static_cast<void>(world_.fabric().ResetAll(from, to));
    world_.fabric().Clog(from, to, Duration::Micros(random_.Between(100, 10'000)));
  }

  void Reconfigure(size_t at) {
    if (At(at) == nullptr || !seats_[at].logs) return;
    Words order = {"BGREWRITEAOF"};
    if (random_.OneIn(3)) {
      seats_[at].life.always_syncs = false;
      order = {"CONFIG", "SET", "appendfsync", random_.OneIn(2) ? "always" : "everysec"};
    }
    Request([this, at, order] { Call(at, {order}); });
  }

  void End(size_t at) {
    const uint64_t draw = random_.Below(6);
    if (draw < 2) {
      seats_[at].lost_power = true;
      return Crash(at, draw == 0 ? sim::UnsyncedFate::kNone : sim::UnsyncedFate::kRandom);
    }
    if (At(at) == nullptr || seats_[at].life.ends) return;
    if (draw == 2) return Crash(at, sim::UnsyncedFate::kAll);
    Tell("n{} shuts down, {}", at, draw == 3 ? "NOSAVE" : "SAVE");
    const ShutdownRequest request{.save = draw != 3, .nosave = draw == 3, .now = true};
    seats_[at].life.ends = true;
    Spawn(MachineAt(at), [this, at, request] {
      if (!At(at)->node().Shutdown(request).ok()) seats_[at].life.ends = false;
    });
  }

  // Takes the last block from the log, as a restored backup would. On the node's fiber, before it loads.
  void CutLog(size_t at) {
    sim::SimDisk& disk = MachineAt(at).sim_disk();
    // The kernel has written the marks back by now.
    if (disk.Exists(kIdFile)) CHECK(disk.Replace(kIdFile, disk.Contents(kIdFile)).ok());
    for (const std::string& path : disk.FilesIn("appendonlydir")) {
      const std::string bytes = disk.Contents(path);
      const size_t block = bytes.rfind(persist::AofBlockLine::kPrefix);
      if (!path.ends_with(".incr.aof") || block == 0 || block == std::string::npos) continue;
      Tell("{} of n{} is cut at {}", path, at, block);
      return disk.Replace(path, std::string_view(bytes).substr(0, block)).IgnoreError();
    }
  }

  // ---- what the cluster would do ----

  void Boot(size_t at) {
    Seat& seat = seats_[at];
    seat.life = Life();
    seat.life.always_syncs = seat.syncs;
    seat.life.follows = leader_;
    const std::string primary_ip = at == leader_ ? "" : MachineAt(leader_).ip();
    // After a power failure the marks may be old (D3 of data_id.h).
    const bool cuts = random_.OneIn(3) && !seat.lost_power && !healing_;
    const Settings settings = {{"cluster-enabled", "yes"},
                               {"cluster-databases", "2"},
                               {"cluster-node-timeout", "1000"},
                               {"target-sync-replicas", "-1"},
                               {"repl-diskless-sync-delay", "0"},
                               {"repl-backlog-size", "16kb"},
                               {"appendonly", seat.logs ? "yes" : "no"},
                               {"appendfsync", seat.syncs ? "always" : "everysec"}};
    Start(at, settings, [this, at, primary_ip, cuts](SyncPathProcess& process) {
      if (cuts) CutLog(at);
      process.on_full_sync = [&life = seats_[at].life] {
        life.end = -1;
        life.log_ends.clear();
      };
      // S6 of sync_keeper.h
      process.may_give_full_sync = [this, &process] { return process.keeper().term() == term_; };
      return process.Start(NameOf(at), primary_ip);
    });
  }

  void Turn(size_t at, std::function<void(SyncPathProcess&)> turn) {
    seats_[at].life.turning = true;
    Spawn(MachineAt(at), [this, at, turn = std::move(turn)] {
      turn(*At(at));
      seats_[at].life.turning = false;
    });
  }
  bool IsReady(size_t at) { return At(at) != nullptr && !seats_[at].life.turning; }

  void Rejoin(size_t at) {
    if (IsDown(at)) return Boot(at);
    if (!IsReady(at) || at == leader_) return;
    if (std::exchange(seats_[at].life.follows, leader_) == leader_) return;
    Turn(at, [ip = MachineAt(leader_).ip()](SyncPathProcess& process) { process.Follow(ip); });
  }

  void Lead(size_t at) {
    if (!IsReady(at) || !set_.Admits(At(at)->member())) return;
    Tell("n{} leads in term {}", at, term_ + 1);
    tally_.failovers += at != leader_ ? 1 : 0;
    leader_ = at;
    seats_[at].life.follows = at;
    Turn(at, [this, at, term = ++term_, read = set_](SyncPathProcess& process) {
      process.Promote();
      Life& life = seats_[at].life;
      life.committed = process.sync().gate().committed();
      life.known = {};
      process.keeper().Begin(process.member(), term, false, KeeperTime());
      process.keeper().OnGrant(NameOf(kNodes), read, life.known);
      process.keeper().OnQuorum();
    });
  }

  // Fast, so that a member that stalls is removed within a few events.
  Instant KeeperTime() { return Instant{world_.now().ns * 20}; }

  // A step of the keeper. `lossy`: its request, or the grant, may be lost.
  void Keep(size_t at, bool lossy) {
    if (!IsReady(at) || !At(at)->leads()) return;
    const uint64_t fate = lossy ? random_.Below(4) : 3;
    Turn(at, [this, at, fate](SyncPathProcess& process) {
      cluster::SyncKeeper& keeper = process.keeper();
      cluster::SyncSet& known = seats_[at].life.known;
      const std::set<cluster::NodeId> down;
      keeper.Step({options_, process.sync().Facts(), down, {}, Duration::Seconds(1)}, known,
                  KeeperTime());
      if (fate > 0 && keeper.term() == term_ && known != set_) {
        set_ = known;
        Tell("the set is {}", cluster::NodesText(set_));
        CheckMembers(0);
      }
      if (fate > 1 && known == set_) keeper.OnQuorum();
      process.PublishRule();
    });
  }

  bool AllMembersLost() {
    for (size_t at = 0; at < kNodes; ++at) {
      if (set_.Admits({NameOf(at), seats_[at].data_id})) return false;
    }
    return true;
  }

  // Does without faults what the cluster would, until `done`.
  bool Tend(const std::function<bool()>& done) {
    const Instant end = world_.now() + Duration::Seconds(80);
    for (Duration pause = Duration::Millis(2); world_.now() < end; pause = pause + pause / 4) {
      if (AllMembersLost()) {  // an operator accepts the loss
        set_.members.clear();
        judges_facts_ = false;
        ++term_;
      }
      for (size_t at = 0; at < kNodes; ++at) {
        const bool led = At(leader_) != nullptr && At(leader_)->keeper().term() == term_;
        if (term_ == 0 || (!led && !seats_[leader_].life.turning)) Lead(at);
        Rejoin(at);
      }
      Keep(leader_, /*lossy=*/false);
      if (RunUntil(pause, done)) return true;
    }
    return false;
  }

  void Heal() {
    healing_ = true;
    UnblockLinks();
    RunFor(Duration::Millis(20));
    const size_t members = options_.target < 0 ? kNodes : 2;
    const auto is_whole = [&] {
      size_t present = 0;
      for (size_t at = 0; at < kNodes; ++at) {
        const bool stays = At(at) != nullptr && !seats_[at].life.ends;
        present += stays && set_.Has(At(at)->member()) ? 1 : 0;
      }
      return present >= members && At(leader_) != nullptr && At(leader_)->keeper().serves() &&
             At(leader_)->keeper().agreed() == set_ && set_.term == term_;
    };
    if (!Tend(is_whole)) Break("P5: the set stays {}", cluster::NodesText(set_));
    healing_ = false;
  }

  // ---- clients ----

  void Request(std::function<void()> body) {
    ++open_requests_;
    SpawnClient([this, body = std::move(body)] {
      body();
      --open_requests_;
    });
  }

  static std::string KeyOf(uint64_t number) { return fmt::format("{{{}}}{}", number % 3, number); }

  void Write(size_t at) {
    Request([this, at, key = KeyOf(++writes_)] {
      const net::Reply reply = Call(at, {{"SET", key, "1"}});
      tally_.failed_replies += reply.text.starts_with("UNCOMMITTED") ? 1 : 0;
      if (reply.text == "OK") Show({key});
    });
  }

  void Read(size_t at) {
    Request([this, at, key = KeyOf(writes_ - random_.Below(std::min<uint64_t>(writes_, 3) + 1))] {
      if (Call(at, {{"READONLY"}, {"EXISTS", key}}).text == "1") Show({key});
    });
  }

  // A key that is missing shows a flush only at the primary that committed the key: other nodes may never have had it.
  void WriteAndFlush() {
    Request([this, at = leader_, term = term_, key = KeyOf(++writes_)] {
      const Words select = {"SELECT", "1"};
      if (Call(at, {select, {"SET", key, "1"}}).text != "OK") return;
      const auto show = [=, this](bool gone) {
        if (gone && term == term_) Show({.key = key, .exists = false});
      };
      Request([=, this] { show(Call(at, {select, {"FLUSHDB"}}).text == "OK"); });
      Sleep(Duration::Micros(random_.Between(0, 300)));
      show(Call(at, {select, {"EXISTS", key}}).text == "0");
    });
  }

  // ---- rules ----

  void Show(Fact fact) {
    ++(fact.exists ? tally_.shown_writes : tally_.shown_flushes);
    facts_.push_back(std::move(fact));
    CheckMembers(facts_.size() - 1);
  }

  // Returns the first of those facts that the node lacks, or null.
  const Fact* FindLacking(size_t at, size_t begin, size_t end) {
    for (size_t i = begin; i < end && judges_facts_; ++i) {
      const Fact& fact = facts_[i];
      if (Has(at, fact.key, fact.exists ? 0 : 1) != fact.exists) return &fact;
    }
    return nullptr;
  }

  // P2
  void CheckMembers(size_t first_fact) {
    for (size_t at = 0; at < kNodes; ++at) {
      if (!set_.Has({NameOf(at), seats_[at].data_id})) continue;
      seats_[at].facts_had = facts_.size();
      if (At(at) == nullptr || At(at)->member().data_id != seats_[at].data_id) continue;
      if (const Fact* fact = FindLacking(at, first_fact, facts_.size())) {
        Break("P2: member n{} lacks the {} of {}", at, fact->exists ? "write" : "flush", fact->key);
      }
    }
  }

  // P3
  void CheckDataId(size_t at) {
    Seat& seat = seats_[at];
    const uint64_t id = At(at)->member().data_id;
    if (id != seat.data_id) {
      tally_.new_ids += seat.data_id != 0 ? 1 : 0;
      seat.data_id = id;
      seat.facts_had = 0;
    } else if (!seat.life.seen) {
      ++tally_.kept_ids;
      if (const Fact* fact = FindLacking(at, 0, seat.facts_had)) {
        Break("P3: n{} keeps its data id without {}", at, fact->key);
      }
    }
    seat.life.seen = true;
  }

  // P1
  void CheckDurable(size_t at, StreamOffset offset, std::string_view verb) {
    const Life& life = seats_[at].life;
    const std::string claim = MachineAt(at).sim_disk().Contents(kIdFile);
    if (!life.always_syncs && claim.empty()) return;
    const auto after = life.log_ends.upper_bound(offset);
    if (after == life.log_ends.begin()) return;
    ++tally_.durable_acks;
    NodeReplication& host = At(at)->node().replication_host();
    const uint64_t needed = std::prev(after)->second;
    const bool syncs = life.always_syncs || !claim.starts_with("written");
    const uint64_t safe = syncs ? host.log().synced() : host.log().written();
    if (host.LogIsOn() && safe >= needed) return;
    Break("P1: n{} {} offset {} with its log safe to {} of {}", at, verb, offset, safe, needed);
  }

  void CheckRules() override {
    for (size_t at = 0; at < kNodes; ++at) {
      SyncPathProcess* const process = At(at);
      if (process == nullptr) continue;
      CheckDataId(at);
      Life& life = seats_[at].life;
      net::CommitGate& gate = process->sync().gate();
      const StreamOffset end = process->replication().stream().offset();
      if (std::exchange(life.end, end) != end) {
        life.log_ends[end] = process->node().replication_host().log().appended();
      }
      if (!process->leads() || gate.committed() == life.committed) continue;
      if (gate.committed() < life.committed || gate.committed() > end) {
        Break("P4: n{} commits {} after {}, of {}", at, gate.committed(), life.committed, end);
      }
      life.committed = gate.committed();
      CheckDurable(at, life.committed, "commits");
    }
  }

  // Finds REPLCONF ACK ... SYNC <node> <data id> <offset>.
  void Sent(const sim::Connection&, sim::End, std::string_view bytes) override {
    if (bytes.find("\r\nSYNC\r\n") == std::string_view::npos) return;
    net::ReplyParser parser;
    for (parser.Append(bytes); parser.Next() == net::ReplyParser::Result::kReply;) {
      const Replies args = net::ParseReply(parser.bytes()).value_or(net::Reply()).elements;
      if (args.size() < 4 || args[args.size() - 4].text != "SYNC") continue;
      const auto at = static_cast<size_t>(args[args.size() - 3].text[0] - '1');
      const StreamOffset offset = ParseInt64(args.back().text).value_or(-1);
      if (At(at) != nullptr && offset >= 0) CheckDurable(at, offset, "acknowledges");
    }
  }
  void Arrived(const sim::Connection&, sim::End, size_t) override {}

  Tally& tally_;
  cluster::SyncOptions options_;
  std::array<Seat, kNodes> seats_;
  uint64_t term_ = 0;  // this and set_ are the voters'
  cluster::SyncSet set_;
  size_t leader_ = 0;  // of term_
  std::vector<Fact> facts_;
  bool judges_facts_ = true;
  bool healing_ = false;
  uint64_t writes_ = 0;
  int open_requests_ = 0;
};

TEST(SyncPathProperty, MembersHoldWhatWasShownAndDisksWhatWasAcknowledged) {
  const auto tally = PlayWorlds<SyncPathWorld>(80);
  if (!tally) return;
  EXPECT_GT(tally->durable_acks, 0u);
  EXPECT_GT(tally->shown_writes, 0u);
  EXPECT_GT(tally->shown_flushes, 0u);
  EXPECT_GT(tally->failed_replies, 0u);
  EXPECT_GT(tally->failovers, 0u);
  EXPECT_GT(tally->kept_ids, 0u);
  EXPECT_GT(tally->new_ids, 0u);
}

}  // namespace
}  // namespace norn::scenarios
