// What norn nodes say and remember reads back as it was.

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <string>
#include <vector>

#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/file/norn_memory.h"

namespace norn::cluster {
namespace {

template <typename Number>
Number Any() {
  return *rc::gen::arbitrary<Number>();
}

template <typename Id>
Id SomeId() {
  return *Id::Parse(*rc::gen::container<std::string>(
      kNodeIdChars, rc::gen::elementOf(std::string("0123456789abcdefz"))));
}

History SomeHistory() {
  return {.has_data = Any<bool>(), .reign = Any<uint64_t>(), .offset = Any<int64_t>()};
}

LeaseStamp SomeStamp() { return {.boot = Any<uint64_t>(), .number = Any<uint64_t>()}; }

ElectionMessage SomeMessage() {
  switch (*rc::gen::inRange(0, 5)) {
    case 0:
      return BallotRequest{.candidate = SomeId<NodeId>(),
                           .shard = SomeId<ClusterShardId>(),
                           .ballot = Any<uint64_t>(),
                           .config_epoch = Any<uint64_t>(),
                           .history = SomeHistory(),
                           .manual = Any<bool>(),
                           .released = SomeStamp()};
    case 1:
      return BallotVote{.voter = SomeId<NodeId>(),
                        .candidate = SomeId<NodeId>(),
                        .shard = SomeId<ClusterShardId>(),
                        .ballot = Any<uint64_t>()};
    case 2:
      return BallotDenial{.voter = SomeId<NodeId>(),
                          .candidate = SomeId<NodeId>(),
                          .shard = SomeId<ClusterShardId>(),
                          .ballot = Any<uint64_t>(),
                          .reason = static_cast<DenialReason>(*rc::gen::inRange(0, 10)),
                          .seen = Any<uint64_t>()};
    case 3:
      return LeaseRequest{.primary = SomeId<NodeId>(),
                          .shard = SomeId<ClusterShardId>(),
                          .reign = Any<uint64_t>(),
                          .stamp = SomeStamp()};
    default:
      return LeaseGrant{.voter = SomeId<NodeId>(),
                        .shard = SomeId<ClusterShardId>(),
                        .stamp = SomeStamp(),
                        .granted = Any<bool>(),
                        .seen = Any<uint64_t>()};
  }
}

std::vector<VoterTable::Entry> SomeEntries() {
  std::set<NodeId> ids;
  for (int i = *rc::gen::inRange(0, 4); i > 0; --i) ids.insert(SomeId<NodeId>());
  std::vector<VoterTable::Entry> entries;
  for (const NodeId& id : ids) entries.push_back({id, Any<uint32_t>()});
  return entries;
}

ProposalNumber SomeProposal() {
  const auto round = Any<uint64_t>();
  return round == 0 ? ProposalNumber() : ProposalNumber{round, SomeId<NodeId>()};
}

TermFacts SomeTerms() {
  TermFacts facts;
  for (int i = *rc::gen::inRange(0, 4); i > 0; --i) {
    const auto shard = SomeId<ClusterShardId>();
    facts.reigns[shard] = Any<uint64_t>();
    if (Any<bool>()) facts.leaders[shard] = SomeId<NodeId>();
  }
  return facts;
}

ElectionMessage SomeTableMessage() {
  switch (*rc::gen::inRange(0, 4)) {
    case 0:
      return TablePrepare{.proposer = SomeId<NodeId>(),
                          .version = Any<uint64_t>(),
                          .base = Any<uint64_t>(),
                          .round = Any<uint64_t>()};
    case 1:
      return TableAccept{.proposer = SomeId<NodeId>(),
                         .version = Any<uint64_t>(),
                         .base = Any<uint64_t>(),
                         .round = Any<uint64_t>(),
                         .entries = SomeEntries()};
    case 2:
      return TableAnswer{.voter = SomeId<NodeId>(),
                         .version = Any<uint64_t>(),
                         .about = SomeProposal(),
                         .is_accept = Any<bool>(),
                         .promised = SomeProposal(),
                         .accepted = SomeProposal(),
                         .entries = SomeEntries(),
                         .facts = SomeTerms(),
                         .current_epoch = Any<uint64_t>()};
    default:
      return TableNews{.voter = SomeId<NodeId>(),
                       .table = {.version = Any<uint64_t>(), .entries = SomeEntries()},
                       .facts = SomeTerms(),
                       .current_epoch = Any<uint64_t>()};
  }
}

RC_GTEST_PROP(NornWordsProperty, WhatIsSaidOfVoterTablesReadsBack, ()) {
  const std::string said = EncodeElectionMessage(SomeTableMessage());
  const std::optional<ElectionMessage> heard = DecodeElectionMessage(said);
  RC_ASSERT(heard.has_value());
  RC_ASSERT(EncodeElectionMessage(*heard) == said);
  const auto cut = *rc::gen::inRange<size_t>(0, said.size());
  RC_ASSERT(!DecodeElectionMessage(said.substr(0, cut)).has_value());
}

// 0.1 appends no table version, and ignores one.
RC_GTEST_PROP(NornWordsProperty, ARequestOfAnEarlierVersionCountsByNoTable, ()) {
  const LeaseRequest request{.primary = SomeId<NodeId>(),
                             .shard = SomeId<ClusterShardId>(),
                             .reign = Any<uint64_t>(),
                             .stamp = SomeStamp(),
                             .table = 7};
  const std::string said = EncodeElectionMessage(request);
  const auto heard = DecodeElectionMessage(said.substr(0, said.size() - sizeof(uint64_t)));
  RC_ASSERT(heard.has_value());
  RC_ASSERT(std::get<LeaseRequest>(*heard).table == 0u);
  RC_ASSERT(std::get<LeaseRequest>(*heard).stamp == request.stamp);
}

// An older release reads no further than the set.
RC_GTEST_PROP(NornWordsProperty, TheLengthOfALeaseComesLast, (bool has_set)) {
  LeaseRequest request{
      .primary = SomeId<NodeId>(), .shard = SomeId<ClusterShardId>(), .stamp = SomeStamp()};
  if (has_set) request.set = {.term = 1, .version = 2};
  const std::string without = EncodeElectionMessage(request);
  request.length = Duration::Nanos(*rc::gen::inRange<int64_t>(1, int64_t{1} << 60));
  const std::string said = EncodeElectionMessage(request);
  RC_ASSERT(said.starts_with(without));
  RC_ASSERT(std::get<LeaseRequest>(*DecodeElectionMessage(said)).length.ns == request.length.ns);
  RC_ASSERT(std::get<LeaseRequest>(*DecodeElectionMessage(without)).length.ns == 0);
}

RC_GTEST_PROP(NornWordsProperty, AMessageReadsBack, ()) {
  const std::string said = EncodeElectionMessage(SomeMessage());
  const std::optional<ElectionMessage> heard = DecodeElectionMessage(said);
  RC_ASSERT(heard.has_value());
  RC_ASSERT(EncodeElectionMessage(*heard) == said);
}

std::vector<NodeId> SomeIds() {
  std::vector<NodeId> ids;
  for (int i = *rc::gen::inRange(0, 4); i > 0; --i) ids.push_back(SomeId<NodeId>());
  return ids;
}

NornNews SomeNews() {
  switch (*rc::gen::inRange(0, 6)) {
    case 0:
      return LightBeat{.is_pong = Any<bool>(),
                       .hears_quorum = Any<bool>(),
                       .current_epoch = Any<uint64_t>(),
                       .history = SomeHistory()};
    case 1:
      return Suspicions{.failing = SomeIds(), .up = SomeIds()};
    case 2:
      return GivenSlots{{{SlotId{5}, SlotId{9}}, {SlotId{11}, SlotId{kSlotCount - 1}}}};
    case 3:
      return LaterClaim{SomeId<NodeId>(), Any<uint64_t>(), {{SlotId{5}, SlotId{9}}}};
    case 4:
      return ImportedSlots{{{SlotId{5}, SlotId{9}}}};
    default:
      return Verdicts{.failed = SomeIds()};
  }
}

RC_GTEST_PROP(NornWordsProperty, NewsReadsBack, ()) {
  const NornNews news = SomeNews();
  const std::string said = EncodeNornNews(news);
  RC_ASSERT(DecodeNornNews(said) == news);
  RC_ASSERT(!DecodeElectionMessage(said).has_value());
  const auto cut = *rc::gen::inRange<size_t>(0, said.size());
  RC_ASSERT(!DecodeNornNews(said.substr(0, cut)).has_value());
}

RC_GTEST_PROP(NornWordsProperty, DataStatesReadBack, ()) {
  const DataState data{.has_data = Any<bool>(),
                       .loading = Any<bool>(),
                       .eligible = Any<bool>(),
                       .never_led = Any<bool>(),
                       .keeps_files = Any<bool>(),
                       .disk_stalled = Any<bool>(),
                       .won_term = Any<bool>() ? Any<uint64_t>() : 0,
                       .link_broken = Any<bool>(),
                       .keeps_log = Any<bool>(),
                       .files_are_leftover = Any<bool>(),
                       .boot = Any<uint64_t>(),
                       .cannot_save = Any<bool>(),
                       .refuses_sync = Any<bool>()};
  const NornNews beat = LightBeat{.history = {}, .data = data};
  RC_ASSERT(DecodeNornNews(EncodeNornNews(beat)) == beat);
  const HeartbeatFacts facts{.history = {}, .released = {}, .data = data};
  RC_ASSERT(DecodeHeartbeatFacts(EncodeHeartbeatFacts(facts)) == facts);
}

RC_GTEST_PROP(NornWordsProperty, FactsReadBack, ()) {
  const HeartbeatFacts facts{
      .history = SomeHistory(), .hears_quorum = Any<bool>(), .released = SomeStamp()};
  RC_ASSERT(DecodeHeartbeatFacts(EncodeHeartbeatFacts(facts)) == facts);
}

RC_GTEST_PROP(NornWordsProperty, MemoryReadsBack, ()) {
  NornMemory memory;
  memory.data_reign = Any<uint64_t>();
  memory.uncopied = Any<bool>();
  memory.config_epoch = Any<uint64_t>();
  memory.norn_level = static_cast<uint16_t>(*rc::gen::inRange(1, 65536));
  memory.record.reign = Any<uint64_t>();
  for (int i = *rc::gen::inRange(0, 4); i > 0; --i) {
    memory.record.promises[SomeId<ClusterShardId>()] = {.ballot = Any<uint64_t>(),
                                                        .candidate = SomeId<NodeId>()};
    memory.record.reigns[SomeId<ClusterShardId>()] = Any<uint64_t>();
    memory.record.longest_lease = Duration::Nanos(Any<uint32_t>());
    memory.record.leaders[SomeId<ClusterShardId>()] = SomeId<NodeId>();
    memory.norn_nodes.insert(SomeId<NodeId>());
  }
  memory.record.voters = {.table = {.version = Any<uint64_t>(), .entries = SomeEntries()},
                          .promised = SomeProposal(),
                          .accepted = SomeProposal(),
                          .successor = SomeEntries(),
                          .recent = Any<bool>()};
  const std::string word = NornMemoryText(memory);
  RC_ASSERT(word.find(' ') == std::string::npos);
  RC_ASSERT(ParseNornMemory(word) == memory);
}

}  // namespace
}  // namespace norn::cluster
