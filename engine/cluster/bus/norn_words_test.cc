#include "engine/cluster/bus/norn_words.h"

#include <gtest/gtest.h>

#include <string>

#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/view/topology_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

BallotRequest ARequest() {
  return {.candidate = Node(1),
          .shard = Shard(2),
          .ballot = 7,
          .config_epoch = 5,
          .history = {.has_data = true, .reign = 3, .offset = 1234},
          .manual = true,
          .released = {.boot = 8, .number = 9}};
}

TEST(NornWords, AShortMessageIsRefused) {
  const std::string whole = EncodeElectionMessage(ARequest());
  const size_t without_table = whole.size() - sizeof(uint64_t);  // as 0.1 says it
  for (size_t bytes = 0; bytes < whole.size(); ++bytes) {
    EXPECT_EQ(DecodeElectionMessage(whole.substr(0, bytes)).has_value(), bytes == without_table)
        << bytes;
  }
  EXPECT_TRUE(DecodeElectionMessage(whole));
}

TEST(NornWords, WhatALaterVersionAppendsIsSkipped) {
  const auto message = DecodeElectionMessage(EncodeElectionMessage(ARequest()) + "and more");
  ASSERT_TRUE(message);
  EXPECT_EQ(std::get<BallotRequest>(*message).ballot, 7u);
  const HeartbeatFacts facts{.history = {.has_data = true, .reign = 1, .offset = 2},
                             .hears_quorum = true,
                             .released = {.boot = 1, .number = 2}};
  EXPECT_EQ(DecodeHeartbeatFacts(EncodeHeartbeatFacts(facts) + "x"), facts);
  EXPECT_TRUE(ParseNornMemory("r1,d2,zlater"));
}

// Release 0.3.0 gives a vote to a node whose last byte is 1.
TEST(NornWords, AnEndpointOnlyNodeIsNoWitnessToOlderNodes) {
  const HeartbeatFacts facts{.history = {}, .released = {}, .endpoint_only = true};
  const std::string bytes = EncodeHeartbeatFacts(facts);
  EXPECT_EQ(DecodeHeartbeatFacts(bytes), facts);
  EXPECT_EQ(bytes.size(), EncodeHeartbeatFacts({}).size() + 1);
  EXPECT_NE(bytes.back(), 1);
}

TEST(NornWords, InSyncSetsTravelAndAreRemembered) {
  const SyncSet set{.term = 3, .version = 9, .members = {{Node(1), 11}, {Node(2), UINT64_MAX}}};
  const auto again = [](const auto& message) {
    using Message = std::decay_t<decltype(message)>;
    return std::get<Message>(DecodeElectionMessage(EncodeElectionMessage(message)).value());
  };
  BallotRequest request = ARequest();
  request.data_id = 11;
  request.set = set;
  request.accepts_loss = true;
  EXPECT_EQ(again(request).set, set);
  EXPECT_EQ(again(request).data_id, 11u);
  EXPECT_TRUE(again(request).accepts_loss);
  EXPECT_EQ(again(BallotVote{Node(1), Node(2), Shard(1), 4, set}).set, set);
  EXPECT_EQ(again(LeaseRequest{Node(1), Shard(1), 3, {}, 0, set}).set, set);
  EXPECT_EQ(again(LeaseGrant{Node(1), Shard(1), {}, true, 0, set}).set, set);

  NornMemory memory;
  memory.record.sets = {{Shard(1), set}, {Shard(2), SyncSet{.term = 1, .version = 2}}};
  EXPECT_EQ(ParseNornMemory(NornMemoryText(memory)), memory);
  EXPECT_EQ(again(TableNews{Node(1), {}, memory.record, 0}).facts.sets, memory.record.sets);
  EXPECT_FALSE(ParseNornMemory("s" + Shard(1).str() + ":1:2:" + Node(1).str()));
}

TEST(NornWords, AnUnknownKindIsNotAMessage) {
  std::string message = EncodeElectionMessage(ARequest());
  message[0] = 99;
  EXPECT_FALSE(DecodeElectionMessage(message));
}

TEST(NornWords, AReasonOfALaterVersionPasses) {
  BallotDenial denial{.voter = Node(1), .candidate = Node(2), .shard = Shard(3), .ballot = 4};
  denial.reason = static_cast<DenialReason>(200);
  const auto message = DecodeElectionMessage(EncodeElectionMessage(denial));
  ASSERT_TRUE(message);
  EXPECT_EQ(std::get<BallotDenial>(*message).reason, DenialReason::kNotReady);
}

TEST(NornWords, DamagedMemoryIsNoMemory) {
  for (const char* word : {"r", "rx", "d-1", "nshort", "p", "p:1:", "r1,,d2"}) {
    EXPECT_FALSE(ParseNornMemory(word)) << word;
  }
  EXPECT_EQ(ParseNornMemory(""), NornMemory{});
}

}  // namespace
}  // namespace norn::cluster
