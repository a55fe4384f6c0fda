// The keepers of one shard against S1 to S7 of sync_keeper.h, in small worlds without elections: any node may begin a term at any time.

#include "engine/base/prng.h"
#include "engine/cluster/vote/sync_keeper.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

namespace norn::cluster {
namespace {

// What the world around the keepers may do wrong.
enum class SetMistake {
  kNone,
  kVoterForgets,
  kGrantsOldTerms,
  kKeepsDataId,
  kCopiesAnyone,
  kTableForgets
};

class SetWorld {
 public:
  static constexpr size_t kNodes = 3;
  static constexpr size_t kVoters = 3;
  static constexpr size_t kLettersMax = 8;

  SetWorld(uint64_t seed, SetMistake mistake) : random_(seed), mistake_(mistake) {
    options_ = {.target = random_.OneIn(2) ? 1 : -1, .minimum = random_.OneIn(4) ? 1 : 0};
    for (size_t i = 0; i < kNodes; ++i) nodes_[i].self = {Name(i), ++data_ids_};
    Lead(0);
  }

  // Returns false once a committed write is missing at a primary that serves.
  bool Run(int events) {
    for (int i = 0; i < events && safe_; ++i) {
      Event();
      for (Node& node : nodes_) CommitAndCheck(node);
    }
    return safe_;
  }

  // Terms in which writes were committed.
  size_t committing_terms() const {
    std::vector<uint64_t> terms = commit_terms_;
    return static_cast<size_t>(std::unique(terms.begin(), terms.end()) - terms.begin());
  }

 private:
  struct Link {
    size_t primary = 0;
    StreamOffset heard = -1;  // the acknowledgement that has arrived there
  };
  struct Node {
    SyncMember self;
    SyncKeeper keeper;
    SyncSet known;
    std::vector<int> log;
    StreamOffset committed = -1;
    std::optional<Link> link;
    bool leads() const { return keeper.phase() != SyncKeeper::Phase::kIdle; }
  };
  struct Stored {
    uint64_t term = 0;
    SyncSet set;
  };
  struct Letter {
    bool is_grant = false;
    size_t node = 0;
    size_t voter = 0;
    uint64_t term = 0;
    uint64_t table = 0;
    SyncSet set;
  };

  static NodeId Name(size_t number) {
    return *NodeId::Parse(std::string(kNodeIdChars, static_cast<char>('1' + number)));
  }

  void Event() {
    const size_t at = random_.Below(kNodes);
    const size_t leader = random_.OneIn(4) ? random_.Below(kNodes) : last_leader_;
    const uint64_t draw = random_.Below(400);
    if (draw < 150) return Deliver();
    if (draw < 200) return Step(leader);
    if (draw < 290) return Replicate(at);
    if (draw < 330) return Write(leader);
    if (draw < 385) return Connect(at, leader);
    if (draw < 390) return nodes_[at].link.reset();
    if (draw < 397) return Lead(at);
    if (draw < 398) return Restart(at);
    ChangeTable();
  }

  void StepDown(size_t at) {
    nodes_[at].keeper.Stop();
    nodes_[at].link.reset();
    for (Node& other : nodes_) {
      if (other.link && other.link->primary == at) other.link.reset();
    }
  }

  void Lead(size_t at) {
    StepDown(at);
    last_leader_ = at;
    nodes_[at].committed = -1;
    nodes_[at].keeper.Begin(nodes_[at].self, ++terms_, false, now_);
  }

  void Restart(size_t at) {
    StepDown(at);
    Node& node = nodes_[at];
    if (random_.OneIn(2)) return;  // its files hold everything
    node.log.resize(random_.Below(node.log.size() + 1));
    if (mistake_ != SetMistake::kKeepsDataId) node.self.data_id = ++data_ids_;  // S6
  }

  void Write(size_t at) {
    if (nodes_[at].keeper.serves()) nodes_[at].log.push_back(++writes_);
  }

  void Connect(size_t at, size_t to) {
    Node& node = nodes_[at];
    const Node& primary = nodes_[to];
    if (at == to || node.link || !primary.leads()) return;
    const bool latest = node.leads() && node.keeper.term() == terms_;
    if (latest && node.keeper.phase() != SyncKeeper::Phase::kUnfit) return;
    const bool is_prefix = node.log.size() <= primary.log.size() &&
                           std::equal(node.log.begin(), node.log.end(), primary.log.begin());
    const bool leased = primary.keeper.serves() && primary.keeper.term() >= granted_term_;
    if (!is_prefix && !leased && mistake_ != SetMistake::kCopiesAnyone) return;  // S6
    StepDown(at);
    if (!is_prefix) node.log = primary.log;
    node.link = Link{.primary = to};
  }

  void Replicate(size_t at) {
    Node& node = nodes_[at];
    if (!node.link) return;
    const std::vector<int>& source = nodes_[node.link->primary].log;
    for (uint64_t left = random_.Below(4); left > 0 && node.log.size() < source.size(); --left) {
      node.log.push_back(source[node.log.size()]);
    }
    if (!random_.OneIn(4)) node.link->heard = std::ssize(node.log);
  }

  std::vector<SyncAck> AcksAt(const Node& primary) const {
    std::vector<SyncAck> acks;
    for (const Node& node : nodes_) {
      if (node.link && &nodes_[node.link->primary] == &primary) {
        acks.push_back({node.self, node.link->heard});
      }
    }
    return acks;
  }

  void Step(size_t at) {
    Node& node = nodes_[at];
    now_ = now_ + Duration::Millis(random_.Between(0, 100));
    if (!node.leads()) return;
    const SyncFacts facts{.data_id = node.self.data_id,
                          .leads = true,
                          .offset = std::ssize(node.log),
                          .committed = node.committed,
                          .acks = AcksAt(node)};
    const std::set<NodeId> down;
    node.keeper.Step({options_, facts, down, NodeId(), Duration::Seconds(1)}, node.known, now_);
    for (size_t voter = 0; voter < kVoters && node.keeper.asks(); ++voter) {
      letters_.push_back({false, at, voter, node.keeper.term(), table_, node.known});
    }
  }

  // Letters are lost, repeated and reordered.
  void Deliver() {
    if (letters_.empty()) return;
    while (letters_.size() > kLettersMax) letters_.erase(letters_.begin());
    const size_t at = random_.Below(letters_.size());
    Letter letter = letters_[at];
    if (!random_.OneIn(8)) letters_.erase(letters_.begin() + static_cast<ptrdiff_t>(at));
    if (random_.OneIn(8) || letter.table != table_) return;
    if (letter.is_grant) return TakeGrant(letter);
    Stored& voter = voters_[letter.voter];
    if (letter.term < voter.term && mistake_ != SetMistake::kGrantsOldTerms) return;  // S1
    voter.term = std::max(voter.term, letter.term);
    if (letter.set.IsAfter(voter.set)) voter.set = letter.set;
    letter.is_grant = true;
    letter.set = voter.set;
    letters_.push_back(letter);
    if (mistake_ == SetMistake::kVoterForgets && random_.OneIn(3)) voter.set = {};
  }

  void TakeGrant(const Letter& grant) {
    Node& node = nodes_[grant.node];
    if (node.keeper.term() != grant.term) return;
    node.keeper.OnGrant(Name(kNodes + grant.voter), grant.set, node.known);
    if (node.keeper.heard().size() <= kVoters / 2) return;
    granted_term_ = std::max(granted_term_, grant.term);
    node.keeper.OnQuorum();
  }

  // Replaces all voters by new ones, which inherit from a majority (S7).
  void ChangeTable() {
    const size_t absent = random_.Below(kVoters);
    Stored inherited;
    for (size_t i = 0; i < kVoters; ++i) {
      if (i == absent) continue;
      inherited.term = std::max(inherited.term, voters_[i].term);
      const bool later = voters_[i].set.IsAfter(inherited.set);
      if (later && mistake_ != SetMistake::kTableForgets) inherited.set = voters_[i].set;
    }
    voters_.fill(inherited);
    ++table_;
    for (Node& node : nodes_) node.keeper.OnNewTable();
  }

  void CommitAndCheck(Node& node) {
    if (!node.keeper.serves()) return;
    const uint64_t term = node.keeper.term();
    const StreamOffset point = node.keeper.rule().CommitPoint(std::ssize(node.log), AcksAt(node));
    node.committed = std::max(node.committed, point);
    for (size_t i = 0; i < committed_.size(); ++i) {
      const bool must_hold = commit_terms_[i] <= term || static_cast<StreamOffset>(i) < point;
      if (must_hold && (i >= node.log.size() || node.log[i] != committed_[i])) safe_ = false;
    }
    while (std::ssize(committed_) < point) {
      committed_.push_back(node.log[committed_.size()]);
      commit_terms_.push_back(term);
    }
  }

  Prng random_;
  const SetMistake mistake_;
  SyncOptions options_;
  Instant now_;
  std::array<Node, kNodes> nodes_;
  std::array<Stored, kVoters> voters_;
  std::vector<Letter> letters_;
  size_t last_leader_ = 0;
  uint64_t table_ = 0;
  uint64_t terms_ = 0;
  uint64_t granted_term_ = 0;  // the latest that a quorum granted: leases of earlier ones are over
  uint64_t data_ids_ = 0;
  int writes_ = 0;
  std::vector<int> committed_;
  std::vector<uint64_t> commit_terms_;  // by the same index
  bool safe_ = true;
};

constexpr uint64_t kSetWorlds = 2000;
constexpr int kSetEvents = 600;

TEST(SyncKeeperProperty, NoPrimaryServesWithoutACommittedWrite) {
  uint64_t with_failovers = 0;
  for (uint64_t seed = 1; seed <= kSetWorlds; ++seed) {
    SetWorld world(seed, SetMistake::kNone);
    ASSERT_TRUE(world.Run(kSetEvents)) << "seed " << seed;
    with_failovers += world.committing_terms() > 1 ? 1 : 0;
  }
  EXPECT_GT(with_failovers, kSetWorlds / 4);
}

TEST(SyncKeeperProperty, EachRuleAroundTheKeeperIsNeeded) {
  for (const SetMistake mistake :
       {SetMistake::kVoterForgets, SetMistake::kGrantsOldTerms, SetMistake::kKeepsDataId,
        SetMistake::kCopiesAnyone, SetMistake::kTableForgets}) {
    uint64_t seed = 1;
    while (seed <= kSetWorlds && SetWorld(seed, mistake).Run(kSetEvents)) ++seed;
    EXPECT_LE(seed, kSetWorlds) << "mistake " << static_cast<int>(mistake);
  }
}

}  // namespace
}  // namespace norn::cluster
