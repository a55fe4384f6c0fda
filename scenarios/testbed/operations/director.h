#pragma once
// Directs a group of nodes that replicate each other: who follows whom, moments without writes in which all are compared,
// witnesses that WAIT and set deadlines, and the end, when the group must come together.
//
// It does what an operator with a good memory does: a wish about who follows whom is written into the node's options for
// its next life, and repeated until the node has answered. Its own links are never ill, so that it sees nodes that cannot
// see each other.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/env/env.h"
#include "scenarios/testbed/checkers/standalone/replication_books.h"
#include "scenarios/testbed/clients/sim_client.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/spec/scenario.h"
#include "sim/world.h"

namespace norn::scenarios {

class Director {
 public:
  // Whether the scenario has a check that needs one.
  static bool IsWanted(const Scenario& scenario);

  // `servers`: the first is the primary. Sets their option replicaof; before they start.
  Director(const Scenario& scenario, sim::World& world, std::vector<ServerHost*> servers,
           RunRecord& record);

  // The body of its fiber: from then on until the world ends.
  void Run(env::Env& env);

  // A change by command, soon. False: it makes no sense now.
  bool Ask(FaultKind kind, Prng& prng, std::function<void()> effect);
  // Makes every other node a replica of the primary, and changes no more roles: only its replicas can have all when it ends.
  void Gather() { gathering_ = true; }
  bool gathered() const { return gathered_; }
  // Clients stop: no more comparisons, no more witnesses. The primary is about to be killed if `primary_dies`.
  void EndBusyTime();
  size_t primary() const { return primary_; }
  // The primary is gone for good: what its WAITs answered is counted on the replicas, which nobody heals before.
  void CountHolders() { phase_ = Phase::kCount; }
  bool counted() const { return phase_ == Phase::kCounted; }
  // All is healed and nobody writes: the nodes must come together.
  void Meet();
  bool done() const { return phase_ == Phase::kDone; }

  void Hear(std::string_view log_line);

  // What it draws from the seed.
  const std::string& drawn() const { return drawn_; }

 private:
  enum class Phase : uint8_t { kBusy, kEnding, kCount, kCounted, kMeet, kDone };
  struct Member {
    ServerHost* host = nullptr;
    std::unique_ptr<SimClient> client;
    int64_t following = -1;  // the wish: another member; -1: primary
    bool unheard = false;    // the wish has not been answered
    bool gone = false;       // for good
    uint32_t deaths = 0;     // as of the last look
    // Whom its file names since the last CONFIG REWRITE that succeeded; nullopt: it may be being written.
    std::optional<int64_t> written;
    std::function<void()> effect;
  };
  struct Handover {
    size_t from = 0;
    size_t to = 0;
    // Only if the primary does hand over. Else what it leaves undone, as it was refused or a fault came in between, is brought about
    // by the wishes that follow.
    std::function<void()> lead = nullptr;
  };
  struct Witness {
    std::unique_ptr<SimClient> writer;
    std::unique_ptr<SimClient> patient;               // waits for scripts that have no end
    std::vector<std::unique_ptr<SimClient>> readers;  // by member
    Prng prng{0};
    uint64_t writes = 0;
    std::vector<std::string> mortal_keys;  // the last few
  };

  std::string AddressOf(size_t member) const;
  std::unique_ptr<SimClient> NewClient(Duration timeout);
  // The raw reply; "": none.
  std::string Call(SimClient& client, const std::string& address, Words words);
  void Pause(Duration span);

  void Wish(size_t member, int64_t following);
  void GrantWishes();
  // A node that is back has the role that its file says, before anybody tells it another. False: it does not answer yet.
  bool JudgeReturn(size_t member);
  bool Promote(Prng& prng, std::function<void()> effect);
  bool Refollow(Prng& prng, std::function<void()> effect);
  void HandOver();
  bool HandsOver(const Handover& handover);
  void Lead(size_t next, bool chains_too, std::function<void()> effect);
  bool AllFollowPrimary();
  void KillLinks();
  bool IsBelow(size_t member, size_t ancestor) const;

  bool Answers(const Member& member) const;
  std::optional<NodeReading> ReadOnce(size_t member);
  std::optional<NodeReading> Read(size_t member);
  void CompareAll();
  bool Together(std::string* why, Distance::Kind* kind);
  void JudgeMeeting();
  void MeetingFailed(const std::string& why, Distance::Kind kind);
  bool ReadHoldings(const AckBook& book, std::vector<AckBook::Holdings>* all);
  void JudgeEnd(const std::vector<AckBook::Holdings>& all);
  // All or nothing of each.
  void JudgeEvents(const std::vector<AckBook::Holdings>& all);
  void CountAndPromote();

  void Watch(Witness& witness);
  void WriteAndWait(Witness& witness);
  void WriteLongEvent(Witness& witness);
  void RunEndlessScript(Witness& witness);
  void GiveOrder(Witness& witness);
  void WriteMortal(Witness& witness);
  void ReadMortal(Witness& witness);
  CheckTally& Tally(CheckId check) { return At(record_.checks, check); }

  const Scenario& scenario_;
  sim::World& world_;
  RunRecord& record_;
  Prng prng_;
  std::vector<Member> members_;
  std::vector<Witness> witnesses_;
  size_t primary_ = 0;
  Phase phase_ = Phase::kBusy;
  bool gathering_ = false;
  bool gathered_ = false;
  std::string drawn_;
  env::Env* env_ = nullptr;
  struct LinkKill {
    size_t member = 0;
    std::string type;
    std::function<void()> effect;
  };
  std::vector<LinkKill> kills_;
  std::optional<Handover> handover_;  // to be asked for before roles are given
  uint32_t next_client_ = 1'000'000;
  HistoryBook histories_;
  AckBook acks_;
  AckBook acknowledged_;  // every write, due on all replicas
  AckBook events_;        // two after each other are one event's, acknowledged or not
  DeadlineBook deadlines_;
  uint64_t full_syncs_ = 0;  // begun, by replicas
  uint64_t partial_syncs_ = 0;
  uint64_t full_before_ = 0;  // the meeting
  uint64_t partial_before_ = 0;
};

}  // namespace norn::scenarios
