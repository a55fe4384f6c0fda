#include "engine/cluster/vote/voter.h"

#include <gtest/gtest.h>

#include "engine/cluster/view/topology_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

constexpr Duration kTimeout = Duration::Seconds(1);
constexpr int64_t kStart = 2000;  // the quiet time is over

// Voter 1 leads shard 1; shard 2 is led by 2, with the replicas 3 and 4.
class VoterTest : public ::testing::Test {
 protected:
  VoterTest() { Fill(1); }
  void Fill(uint16_t level) {
    view_.DescribeSelf({.norn_level = level}, {.has_data = true}, true, At(0));
    view_.RestoreEpochs(2, 1);
    ClusterNode primary = MemberNode(2, 2, 0, level);
    primary.config_epoch = 2;
    view_.Add(primary, At(0));
    for (int i : {3, 4}) view_.Add(MemberNode(i, 2, 2, level), At(0));
    view_.SetOwner(Slots(0, 99), Node(1));
    view_.SetOwner(Slots(100, 199), Node(2));
  }
  BallotRequest Ask(int candidate, uint64_t ballot, StreamOffset offset = 10) {
    return {.candidate = Node(candidate),
            .shard = Shard(2),
            .ballot = ballot,
            .config_epoch = 2,
            .history = {.has_data = true, .reign = 2, .offset = offset},
            .manual = false,
            .released = {}};
  }
  LeaseRequest AskLease(int primary, uint64_t reign, uint64_t number = 1) {
    return {.primary = Node(primary), .shard = Shard(2), .reign = reign, .stamp = {7, number}};
  }
  void Tell(int id, StreamOffset offset, int64_t ms) {
    Claim claim{.sender = Node(id), .replica_of = Node(2), .config_epoch = 2, .shard = Shard(2)};
    claim.description.norn_level = kNornLevel;
    claim.history = {.has_data = true, .reign = 2, .offset = offset};
    claim.hears_quorum = true;
    view_.claims().ApplyClaim(claim, At(ms));
  }
  // nullopt: voted.
  std::optional<DenialReason> Outcome(const ElectionActions& actions) {
    const auto& send = std::get<election_action::Send>(actions.back());
    if (const auto* denial = std::get_if<BallotDenial>(&send.message)) return denial->reason;
    EXPECT_TRUE(std::holds_alternative<BallotVote>(send.message));
    return std::nullopt;
  }
  std::optional<DenialReason> Request(const BallotRequest& request, int64_t ms) {
    return Outcome(voter_.OnBallotRequest(request, At(ms)));
  }
  LeaseGrant Lease(const LeaseRequest& request, int64_t ms) {
    voter_.NoteRequest(request);
    const ElectionActions actions = voter_.OnLeaseRequest(request, At(ms));
    return std::get<LeaseGrant>(std::get<election_action::Send>(actions.back()).message);
  }
  void FailPrimary(int64_t ms) { view_.SetHealth(Node(2), Health::kFailed, At(ms)); }
  // The primary's address refuses connections from then on, and has done so 300 ms later.
  void PrimaryRefuses(int64_t ms) {
    detector_.OnData(Node(2), At(ms));
    FailPrimary(ms);
    detector_.OnLinkDown(Node(2), At(ms));
    detector_.OnRefused(Node(2), At(ms));
    detector_.OnRefused(Node(2), At(ms + 300));
  }

  Topology view_{Node(1), Shard(1), TopologyOptions{.node_timeout = kTimeout}};
  FailureDetector detector_{view_};
  ElectionOptions options_{.node_timeout = kTimeout};
  ElectionRecord record_;
  Voter voter_{view_, detector_, options_, record_, At(0)};
};

TEST_F(VoterTest, VotesOnceABallot) {  // vote_once
  FailPrimary(kStart);
  const ElectionActions first = voter_.OnBallotRequest(Ask(3, 5), At(kStart + 300));
  EXPECT_EQ(Outcome(first), std::nullopt);
  EXPECT_TRUE(std::holds_alternative<election_action::Persist>(first.front()));
  EXPECT_EQ(record_.promises[Shard(2)].ballot, 5u);
  const ElectionActions again = voter_.OnBallotRequest(Ask(3, 5), At(kStart + 310));
  EXPECT_EQ(Outcome(again), std::nullopt);
  EXPECT_EQ(again.size(), 1u);  // it is durable already, or will be before this leaves
  EXPECT_EQ(Request(Ask(4, 5), kStart + 320), DenialReason::kOldBallot);
  EXPECT_EQ(Request(Ask(4, 6), kStart + 330), std::nullopt);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 340), DenialReason::kOldBallot);
}

TEST_F(VoterTest, IsQuietAfterAStart) {
  FailPrimary(0);
  EXPECT_EQ(Request(Ask(3, 5), 750), DenialReason::kNotReady);
}

TEST_F(VoterTest, DoesNotLendToItselfWhileItIsYoungBesideTheLastRelease) {
  view_.Add(MemberNode(5, 1, 1, kOldestNornLevel), At(0));
  const LeaseRequest own{.primary = Node(1), .shard = Shard(1), .reign = 0, .stamp = {7, 1}};
  EXPECT_FALSE(Lease(own, options_.youth().millis() - 1).granted);
  EXPECT_TRUE(Lease(own, options_.youth().millis() + 1).granted);
}

TEST_F(VoterTest, NeedNotBeQuietWhereTheOnlyHolderIsGone) {
  detector_.OnData(Node(2), At(10));
  detector_.OnLinkDown(Node(2), At(20));
  detector_.OnRefused(Node(2), At(20));
  FailPrimary(20);
  EXPECT_EQ(Request(Ask(3, 5), 210), DenialReason::kNotReady);
  detector_.OnRefused(Node(2), At(220));
  voter_.NoteRequest(AskLease(2, 2));
  EXPECT_EQ(Request(Ask(3, 5), 300), DenialReason::kNotReady);  // a firewall refuses too
  voter_.OnLinkClosed(Node(2), AskLease(2, 2).stamp);
  record_.reigns[Shard(2)] = 3;  // whose, nobody can say
  EXPECT_EQ(Request(Ask(3, 5), 300), DenialReason::kNotReady);
  record_.promises[Shard(2)] = {3, Node(4)};
  EXPECT_EQ(Request(Ask(3, 5), 300), DenialReason::kNotReady);
  record_.promises[Shard(2)] = {3, Node(2)};
  BallotRequest request = Ask(3, 5);
  request.history.reign = 3;
  EXPECT_EQ(Request(request, 300), std::nullopt);
}

TEST_F(VoterTest, NeedNotBeQuietWhereTheHolderGaveUp) {
  BallotRequest by_hand = Ask(3, 5);
  by_hand.manual = true;
  EXPECT_EQ(Request(by_hand, 100), DenialReason::kNotReady);
  by_hand.released = {7, 5};
  EXPECT_EQ(Request(by_hand, 100), DenialReason::kNotReady);  // it may have resumed unheard
  detector_.OnLinkUp(Node(2), At(100));
  detector_.OnData(Node(2), At(100));
  EXPECT_EQ(Request(by_hand, 100), std::nullopt);
}

TEST_F(VoterTest, IsBoundByTheLeaseThatIsAskedForAfterItsStart) {
  EXPECT_TRUE(Lease(AskLease(2, 2), 100).granted);
  FailPrimary(110);
  EXPECT_EQ(Request(Ask(3, 5), 750), DenialReason::kLeaseHeld);
  EXPECT_EQ(Request(Ask(3, 5), 855), DenialReason::kLeaseHeld);
  EXPECT_EQ(Request(Ask(3, 5), 860), std::nullopt);
}

TEST_F(VoterTest, ElectsNobodyBesideAPrimaryThatIsUp) {
  EXPECT_EQ(Request(Ask(3, 5), kStart), DenialReason::kPrimaryUp);
}

TEST_F(VoterTest, APrimaryWithOlderDataThanTheCandidateNeedNotFail) {
  Claim back{.sender = Node(2), .config_epoch = 2, .slots = Slots(100, 199), .shard = Shard(2)};
  back.description.norn_level = kNornLevel;
  back.history = {.has_data = true, .reign = 1, .offset = 99};
  view_.claims().ApplyClaim(back, At(kStart));
  EXPECT_EQ(Request(Ask(3, 5), kStart), std::nullopt);
}

TEST_F(VoterTest, ElectsNobodyOfAnotherShard) {
  BallotRequest request = Ask(3, 5);
  request.shard = Shard(1);
  EXPECT_EQ(Request(request, kStart), DenialReason::kNotACandidate);
}

TEST_F(VoterTest, AGrantBindsForThePromise) {
  EXPECT_TRUE(Lease(AskLease(2, 2), kStart).granted);
  FailPrimary(kStart);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 750), DenialReason::kLeaseHeld);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 760), std::nullopt);
  // And the vote ends the old primary's lease for ever, but not that of the winner.
  EXPECT_FALSE(Lease(AskLease(2, 2, 2), kStart + 1100).granted);
  EXPECT_TRUE(Lease(AskLease(3, 5), kStart + 1100).granted);
}

TEST_F(VoterTest, ANumberThatWasPromisedToAnotherIsSettledByAGreaterOne) {
  FailPrimary(kStart);
  ASSERT_EQ(Request(Ask(3, 5), kStart + 760), std::nullopt);
  const LeaseGrant grant = Lease(AskLease(2, 5), kStart + 1100);
  EXPECT_FALSE(grant.granted);
  EXPECT_EQ(grant.seen, 6u);
}

TEST_F(VoterTest, RefusalsFreeItOnlyAfterTheHoldersLinkHasEndedInOrder) {  // V2
  Lease(AskLease(2, 2), kStart);
  PrimaryRefuses(kStart + 10);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 311), DenialReason::kLeaseHeld);
  EXPECT_FALSE(Lease(AskLease(3, 5), kStart + 311).granted);  // after a TAKEOVER
  voter_.OnLinkClosed(Node(2), AskLease(2, 2).stamp);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 312), std::nullopt);
}

TEST_F(VoterTest, AnOrderlyEndAloneDoesNotFreeIt) {
  Lease(AskLease(2, 2), kStart);
  FailPrimary(kStart);
  voter_.OnLinkClosed(Node(2), AskLease(2, 2).stamp);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 311), DenialReason::kLeaseHeld);
}

TEST_F(VoterTest, TheEndOfAnEarlierLinkDoesNotVoidALaterGrant) {
  Lease(AskLease(2, 2, 5), kStart);
  Lease(AskLease(2, 2, 4), kStart + 1);  // late, on the link before
  voter_.OnLinkClosed(Node(2), AskLease(2, 2, 4).stamp);
  PrimaryRefuses(kStart + 10);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 311), DenialReason::kLeaseHeld);
}

TEST_F(VoterTest, AGrantBindsItAgainstAnotherProcessWithTheSameId) {
  LeaseRequest of_clone = AskLease(2, 3);
  of_clone.stamp.boot = 8;
  Lease(AskLease(2, 2), kStart);
  EXPECT_FALSE(Lease(of_clone, kStart + 750).granted);
  EXPECT_TRUE(Lease(of_clone, kStart + 760).granted);
  // The next process follows an orderly end, as after a kill.
  LeaseRequest of_restart = AskLease(2, 4);
  of_restart.stamp.boot = 9;
  voter_.OnLinkClosed(Node(2), of_clone.stamp);
  EXPECT_TRUE(Lease(of_restart, kStart + 770).granted);
}

TEST_F(VoterTest, PrefersTheBestItKnows) {
  FailPrimary(kStart);
  Tell(3, 10, kStart + 1);
  Tell(4, 20, kStart + 1);
  EXPECT_EQ(Request(Ask(3, 5, 10), kStart + 2), DenialReason::kBetterReplica);
  EXPECT_EQ(Request(Ask(4, 5, 20), kStart + 2), std::nullopt);
}

TEST_F(VoterTest, APrimaryThatIsUpIsExceededByLaterTermsOnly) {
  Tell(4, 20, kStart + 1);
  EXPECT_EQ(Request(Ask(2, 5, 10), kStart + 2), std::nullopt);
  FailPrimary(kStart + 3);
  EXPECT_EQ(Request(Ask(2, 6, 10), kStart + 4), DenialReason::kBetterReplica);
}

TEST_F(VoterTest, WaitsForNewsOfTheOthers) {
  Tell(4, 5, kStart - 100);
  FailPrimary(kStart);
  EXPECT_EQ(Request(Ask(3, 5, 10), kStart + 100), DenialReason::kBetterReplica);
  EXPECT_EQ(Request(Ask(3, 5, 10), kStart + 250), std::nullopt);
}

TEST_F(VoterTest, NeverElectsTheEmpty) {  // copied_promotions
  FailPrimary(kStart);
  BallotRequest empty = Ask(3, 5);
  empty.history = {};
  EXPECT_EQ(Request(empty, kStart + 300), DenialReason::kNoData);
  empty.manual = true;
  EXPECT_EQ(Request(empty, kStart + 300), std::nullopt);
}

TEST_F(VoterTest, OldDataWaitsForLaterData) {  // V6
  const ElectionActions first = voter_.OnLeaseRequest(AskLease(2, 5), At(kStart));
  EXPECT_TRUE(std::holds_alternative<election_action::Persist>(first.front()));
  EXPECT_EQ(voter_.OnLeaseRequest(AskLease(2, 5, 2), At(kStart + 100)).size(), 1u);
  FailPrimary(kStart + 2000);
  BallotRequest old = Ask(3, 6);  // of reign 2
  EXPECT_EQ(Request(old, kStart + 2500), DenialReason::kOldData);
  EXPECT_EQ(Request(old, kStart + 10000), DenialReason::kOldData);
  EXPECT_EQ(Request(old, kStart + 10200), std::nullopt);
}

TEST_F(VoterTest, OldDataWaitsForARestartedVotersPatienceToo) {
  record_.reigns[Shard(2)] = 5;  // of an earlier life
  FailPrimary(kStart);
  BallotRequest current = Ask(4, 6);
  current.history.reign = 5;
  EXPECT_EQ(Request(Ask(3, 6), 9900), DenialReason::kOldData);
  EXPECT_FALSE(Lease(AskLease(2, 2), 9900).granted);  // V3
  EXPECT_EQ(Lease(AskLease(2, 2), 9900).seen, 5u);
  EXPECT_EQ(Request(Ask(3, 6), 10100), std::nullopt);
  EXPECT_EQ(Request(current, 10200), DenialReason::kOldBallot);
}

TEST_F(VoterTest, APromiseToAWinnerIsNoteEnoughOfItsReign) {  // V6
  FailPrimary(kStart);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 300), std::nullopt);
  EXPECT_EQ(voter_.OnLeaseRequest(AskLease(3, 5), At(kStart + 301)).size(),
            2u);  // not heard of as a primary
  record_.reigns.clear();
  Claim won{.sender = Node(3), .config_epoch = 5, .slots = Slots(100, 199), .shard = Shard(2)};
  won.description.norn_level = kNornLevel;
  view_.claims().ApplyClaim(won, At(kStart + 302));
  EXPECT_EQ(voter_.OnLeaseRequest(AskLease(3, 5, 2), At(kStart + 303)).size(), 1u);
  record_.reigns.clear();
  const Voter restarted(view_, detector_, options_, record_, At(kStart + 400));
  EXPECT_EQ(record_.reigns[Shard(2)], 5u);
}

TEST_F(VoterTest, APromiseToALoserThatIsAPrimaryNowBeginsNoReign) {  // V6
  FailPrimary(kStart);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 300), std::nullopt);
  Claim reset{.sender = Node(3), .config_epoch = 9, .shard = Shard(9)};
  reset.description.norn_level = kNornLevel;
  view_.claims().ApplyClaim(reset, At(kStart + 302));
  const Voter restarted(view_, detector_, options_, record_, At(kStart + 400));
  EXPECT_EQ(record_.reigns[Shard(2)], 0u);
}

TEST_F(VoterTest, APersonNeedNotWaitForLaterData) {
  EXPECT_TRUE(Lease(AskLease(2, 5), kStart).granted);
  FailPrimary(kStart + 2000);
  BallotRequest forced = Ask(3, 6);
  forced.manual = true;
  EXPECT_EQ(Request(forced, kStart + 2500), std::nullopt);
}

TEST_F(VoterTest, TellsTheStaleWhatTheyMissed) {  // B11
  FailPrimary(kStart);
  BallotRequest stale = Ask(3, 5);
  stale.config_epoch = 1;
  const ElectionActions actions = voter_.OnBallotRequest(stale, At(kStart + 300));
  EXPECT_EQ(Outcome(actions), DenialReason::kStaleConfig);
  EXPECT_EQ(std::get<election_action::TellConfig>(actions.front()).about, Node(2));
}

TEST_F(VoterTest, AReleaseCoversOnlyEarlierGrants) {
  Lease(AskLease(2, 2, 5), kStart);
  BallotRequest by_hand = Ask(3, 5);
  by_hand.manual = true;
  by_hand.released = {7, 4};
  EXPECT_EQ(Request(by_hand, kStart + 1), DenialReason::kLeaseHeld);
  by_hand.released = {7, 4 | LeaseStamp::kWasHeld};
  EXPECT_EQ(Request(by_hand, kStart + 1), DenialReason::kLeaseHeld);
  by_hand.released = {8, 5};
  EXPECT_EQ(Request(by_hand, kStart + 1), DenialReason::kLeaseHeld);
  by_hand.released = {7, 5};
  EXPECT_EQ(Request(by_hand, kStart + 1), std::nullopt);
}

class LegacyVoterTest : public VoterTest {
 protected:
  LegacyVoterTest() {
    view_.DescribeSelf({.norn_level = 0}, {.has_data = true}, true, At(0));
    view_.ObserveEpoch(5);
  }
  LegacyVoteRequest AskLegacy(int candidate, uint64_t epoch) {
    view_.ObserveEpoch(epoch);
    return {.candidate = Node(candidate),
            .current_epoch = epoch,
            .config_epoch = 2,
            .slots = Slots(100, 199).Ranges(),
            .force = false};
  }
  bool Votes(const LegacyVoteRequest& request) {
    const ElectionActions actions = voter_.OnLegacyRequest(request, At(kStart));
    return actions.size() == 2 && std::holds_alternative<election_action::Persist>(actions[0]);
  }
};

TEST_F(LegacyVoterTest, OneVoteAnEpochForAFailedPrimarysReplica) {
  EXPECT_FALSE(Votes(AskLegacy(3, 6)));  // the primary is up
  FailPrimary(kStart);
  EXPECT_TRUE(Votes(AskLegacy(3, 6)));
  EXPECT_EQ(record_.last_vote_epoch, 6u);
  EXPECT_FALSE(Votes(AskLegacy(4, 6)));
  EXPECT_FALSE(Votes(AskLegacy(4, 5)));
  EXPECT_TRUE(Votes(AskLegacy(4, 7)));
}

TEST_F(LegacyVoterTest, ForceNeedsNoFailure) {
  LegacyVoteRequest request = AskLegacy(3, 6);
  request.force = true;
  EXPECT_TRUE(Votes(request));
}

TEST_F(LegacyVoterTest, AStaleClaimIsCorrectedAndDenied) {
  FailPrimary(kStart);
  LegacyVoteRequest request = AskLegacy(3, 6);
  request.config_epoch = 1;
  const ElectionActions actions = voter_.OnLegacyRequest(request, At(kStart));
  ASSERT_EQ(actions.size(), 1u);
  EXPECT_EQ(std::get<election_action::TellConfig>(actions[0]).about, Node(2));
  EXPECT_EQ(record_.last_vote_epoch, 0u);
}

TEST_F(VoterTest, GivesNoLegacyVoteWhereAllAreNorn) {
  FailPrimary(kStart);
  view_.ObserveEpoch(6);
  const LegacyVoteRequest request{.candidate = Node(3),
                                  .current_epoch = 6,
                                  .config_epoch = 2,
                                  .slots = Slots(100, 199).Ranges(),
                                  .force = false};
  EXPECT_TRUE(voter_.OnLegacyRequest(request, At(kStart)).empty());
}

// V8. The voter's own lease is 750 ms.
class LongLeaseTest : public VoterTest {
 protected:
  LongLeaseTest() { FailPrimary(kStart); }

  static LeaseRequest WithLength(LeaseRequest request, int64_t length_ms) {
    request.length = Duration::Millis(length_ms);
    return request;
  }
};

TEST_F(LongLeaseTest, BindsForItsLengthWhateverIsGrantedOrSetLater) {
  const ElectionActions actions =
      voter_.OnLeaseRequest(WithLength(AskLease(2, 0), 6000), At(kStart));
  EXPECT_TRUE(std::holds_alternative<election_action::Persist>(actions.front()));
  EXPECT_TRUE(Lease(WithLength(AskLease(2, 0, 2), 100), kStart + 10).granted);
  voter_.SetOptions({.node_timeout = Duration::Millis(100)});
  EXPECT_EQ(Request(Ask(3, 5), kStart + 6000), DenialReason::kLeaseHeld);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 6100), std::nullopt);
}

TEST_F(LongLeaseTest, BindsAfterARestartAndAfterANewTable) {
  Lease(WithLength(AskLease(2, 0), 6000), kStart);
  Voter restarted(view_, detector_, options_, record_, At(kStart));
  EXPECT_EQ(Outcome(restarted.OnBallotRequest(Ask(3, 5), At(kStart + 6000))),
            DenialReason::kNotReady);
  restarted.OnNewTable(At(kStart + 6000));
  EXPECT_EQ(Outcome(restarted.OnBallotRequest(Ask(3, 5), At(kStart + 12000))),
            DenialReason::kNotReady);
  EXPECT_EQ(Outcome(restarted.OnBallotRequest(Ask(3, 5), At(kStart + 12100))), std::nullopt);
}

TEST_F(LongLeaseTest, LeavesTheRecordOnceItIsOver) {
  Lease(WithLength(AskLease(2, 0), 6000), kStart);
  Lease(WithLength(AskLease(2, 0, 2), 2000), kStart + 5000);
  EXPECT_FALSE(voter_.Settle(At(kStart + 6000)));
  EXPECT_TRUE(voter_.Settle(At(kStart + 6100)));
  EXPECT_EQ(record_.longest_lease, Duration::Millis(2000));
  EXPECT_TRUE(voter_.Settle(At(kStart + 8200)));
  EXPECT_EQ(record_.longest_lease, options_.lease());
}

TEST_F(LongLeaseTest, OfAnOlderReleaseHasTheLongDefault) {
  voter_.SetOptions({.node_timeout = kTimeout, .long_default = Duration::Seconds(15)});
  Lease(AskLease(2, 0), kStart);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 11250), DenialReason::kLeaseHeld);
  EXPECT_EQ(Request(Ask(3, 5), kStart + 11400), std::nullopt);
}

}  // namespace
}  // namespace norn::cluster
