#include "engine/cluster/bus/norn_words.h"

#include <type_traits>

#include <algorithm>
#include <array>
#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/cluster/bus/bus_wire.h"

namespace norn::cluster {
namespace {

// The numbers are the protocol's.
enum class Kind : uint8_t {
  kBallotRequest = 1,
  kBallotVote = 2,
  kBallotDenial = 3,
  kLeaseRequest = 4,
  kLeaseGrant = 5,
  kLightBeat = 6,
  kSuspicions = 7,
  kVerdicts = 8,
  kTablePrepare = 9,
  kTableAccept = 10,
  kTableAnswer = 11,
  kTableNews = 12,
  kGivenSlots = 13,
  kLaterClaim = 14,
  kLastReport = 15,
  kSignOfLife = 16,
  kProcessProbe = 17,
  kCloneNotice = 18,
  kImportedSlots = 19,
};

// Precedes the fields of synchronous replication, which a message has only where a shard uses it.
constexpr uint8_t kSyncFields = 1;
// Precedes the length of a lease, which follows those fields.
constexpr uint8_t kLeaseLength = 2;
// A duration from a peer is cut to this, so that sums of a few do not overflow.
constexpr uint64_t kDurationMaxNs = uint64_t{1} << 60;

class Writer {
 public:
  explicit Writer(std::string& out) : out_(out) {}

  void Byte(uint8_t value) { out_.push_back(static_cast<char>(value)); }
  void Number(uint64_t value) { wire::Append(value, out_); }
  void Span(Duration span) { Number(static_cast<uint64_t>(span.ns)); }
  void LeaseLength(Duration length) {
    if (length == Duration()) return;
    Byte(kLeaseLength);
    Span(length);
  }
  template <typename Id>
  void Name(const Id& id) {
    out_.append(id.view());
  }
  void Stamp(const LeaseStamp& stamp) {
    Number(stamp.boot);
    Number(stamp.number);
  }
  void Data(const History& history) {
    Byte(history.has_data ? 1 : 0);
    Number(history.reign);
    Number(static_cast<uint64_t>(history.offset));
  }
  void Proposal(const ProposalNumber& number) {
    Number(number.round);
    if (number.round != 0) Name(number.proposer);
  }
  void Entries(const std::vector<VoterTable::Entry>& entries) {
    Number(entries.size());
    for (const VoterTable::Entry& entry : entries) {
      Name(entry.node);
      Number(entry.votes);
    }
  }
  void Set(const SyncSet& set) {
    Number(set.term);
    Number(set.version);
    Number(set.members.size());
    for (const SyncMember& member : set.members) {
      Name(member.node);
      Number(member.data_id);
    }
  }
  // These two write nothing where no shard has a set.
  void LastSet(const SyncSet& set) {
    if (set.version == 0) return;
    Byte(kSyncFields);
    Set(set);
  }
  void LastSets(const TermFacts& facts) {
    if (facts.sets.empty()) return;
    Byte(kSyncFields);
    Number(facts.sets.size());
    for (const auto& [shard, set] : facts.sets) {
      Name(shard);
      Set(set);
    }
  }
  void Terms(const TermFacts& facts) {
    Number(facts.reigns.size());
    for (const auto& [shard, reign] : facts.reigns) {
      const auto leader = facts.leaders.find(shard);
      Name(shard);
      Number(reign);
      Byte(leader == facts.leaders.end() ? 0 : 1);
      if (leader != facts.leaders.end()) Name(leader->second);
    }
  }

 private:
  std::string& out_;
};

// Reads what a Writer wrote; ok() is false once something was missing or not a name.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  // Of an earlier version: what was appended since is not there.
  bool AtEnd() const { return rest_.empty(); }
  uint8_t Byte() {
    if (!Has(1)) return 0;
    const auto value = static_cast<uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    return value;
  }
  uint64_t Number() {
    if (!Has(sizeof(uint64_t))) return 0;
    const auto value = wire::Load<uint64_t>(rest_, 0);
    rest_.remove_prefix(sizeof(uint64_t));
    return value;
  }
  template <typename Id>
  void Name(Id& id) {
    if (!Has(kNodeIdChars)) return;
    const std::optional<Id> parsed = Id::Parse(rest_.substr(0, kNodeIdChars));
    ok_ &= parsed.has_value();
    if (parsed) id = *parsed;
    rest_.remove_prefix(kNodeIdChars);
  }
  LeaseStamp Stamp() {
    LeaseStamp stamp;
    stamp.boot = Number();
    stamp.number = Number();
    return stamp;
  }
  History Data() {
    History history;
    history.has_data = Byte() != 0;
    history.reign = Number();
    history.offset = static_cast<StreamOffset>(Number());
    return history;
  }
  ProposalNumber Proposal() {
    ProposalNumber number{.round = Number(), .proposer = {}};
    if (number.round != 0) Name(number.proposer);
    return number;
  }
  // In the order of names, or it is malformed.
  std::vector<VoterTable::Entry> Entries() {
    std::vector<VoterTable::Entry> entries;
    for (uint64_t left = Number(); left > 0 && ok_; --left) {
      VoterTable::Entry entry;
      Name(entry.node);
      entry.votes = static_cast<uint32_t>(Number());
      ok_ &= entries.empty() || entries.back().node < entry.node;
      entries.push_back(entry);
    }
    return entries;
  }
  Duration Span() {
    return Duration::Nanos(static_cast<int64_t>(std::min(Number(), kDurationMaxNs)));
  }
  // Reads the tag of an optional field if it comes next.
  bool TakeTag(uint8_t tag) {
    return ok_ && !AtEnd() && static_cast<uint8_t>(rest_[0]) == tag && Byte() == tag;
  }
  Duration LeaseLength() { return TakeTag(kLeaseLength) ? Span() : Duration(); }
  bool HasSyncFields() { return TakeTag(kSyncFields); }
  SyncSet LastSet() { return HasSyncFields() ? Set() : SyncSet(); }
  SyncSet Set() {
    SyncSet set;
    set.term = Number();
    set.version = Number();
    for (uint64_t left = Number(); left > 0 && ok_; --left) {
      SyncMember& member = set.members.emplace_back();
      Name(member.node);
      member.data_id = Number();
    }
    return set.version == 0 ? SyncSet() : set;
  }
  void LastSets(TermFacts& facts) {
    for (uint64_t left = HasSyncFields() ? Number() : 0; left > 0 && ok_; --left) {
      ClusterShardId shard;
      Name(shard);
      facts.sets[shard] = Set();
    }
  }
  TermFacts Terms() {
    TermFacts facts;
    for (uint64_t left = Number(); left > 0 && ok_; --left) {
      ClusterShardId shard;
      Name(shard);
      facts.reigns[shard] = Number();
      if (Byte() != 0) Name(facts.leaders[shard]);
    }
    return facts;
  }

 private:
  bool Has(size_t bytes) { return ok_ = ok_ && rest_.size() >= bytes; }

  std::string_view rest_;
  bool ok_ = true;
};

struct MessageWriter {
  Writer out;

  void operator()(const BallotRequest& request) {
    out.Byte(static_cast<uint8_t>(Kind::kBallotRequest));
    out.Name(request.candidate);
    out.Name(request.shard);
    out.Number(request.ballot);
    out.Number(request.config_epoch);
    out.Data(request.history);
    out.Byte(request.manual ? 1 : 0);
    out.Stamp(request.released);
    out.Number(request.table);
    if (request.data_id == 0 && !request.accepts_loss && request.set.version == 0) return;
    out.Byte(kSyncFields);
    out.Number(request.data_id);
    out.Byte(request.accepts_loss ? 1 : 0);
    out.Set(request.set);
  }
  void operator()(const BallotVote& vote) {
    out.Byte(static_cast<uint8_t>(Kind::kBallotVote));
    out.Name(vote.voter);
    out.Name(vote.candidate);
    out.Name(vote.shard);
    out.Number(vote.ballot);
    out.LastSet(vote.set);
  }
  void operator()(const BallotDenial& denial) {
    out.Byte(static_cast<uint8_t>(Kind::kBallotDenial));
    out.Name(denial.voter);
    out.Name(denial.candidate);
    out.Name(denial.shard);
    out.Number(denial.ballot);
    out.Byte(static_cast<uint8_t>(denial.reason));
    out.Number(denial.seen);
  }
  void operator()(const LeaseRequest& request) {
    out.Byte(static_cast<uint8_t>(Kind::kLeaseRequest));
    if (NORN_PLANTED("early-field")) out.Number(request.table);
    out.Name(request.primary);
    out.Name(request.shard);
    out.Number(request.reign);
    out.Stamp(request.stamp);
    out.Number(request.table);
    out.LastSet(request.set);
    out.LeaseLength(request.length);
  }
  void operator()(const LeaseGrant& grant) {
    out.Byte(static_cast<uint8_t>(Kind::kLeaseGrant));
    out.Name(grant.voter);
    out.Name(grant.shard);
    out.Stamp(grant.stamp);
    out.Byte(grant.granted ? 1 : 0);
    out.Number(grant.seen);
    out.LastSet(grant.set);
  }
  void operator()(const TablePrepare& request) {
    out.Byte(static_cast<uint8_t>(Kind::kTablePrepare));
    out.Name(request.proposer);
    out.Number(request.version);
    out.Number(request.base);
    out.Number(request.round);
  }
  void operator()(const TableAccept& request) {
    out.Byte(static_cast<uint8_t>(Kind::kTableAccept));
    out.Name(request.proposer);
    out.Number(request.version);
    out.Number(request.base);
    out.Number(request.round);
    out.Entries(request.entries);
  }
  void operator()(const TableAnswer& answer) {
    out.Byte(static_cast<uint8_t>(Kind::kTableAnswer));
    out.Name(answer.voter);
    out.Number(answer.version);
    out.Proposal(answer.about);
    out.Byte(answer.is_accept ? 1 : 0);
    out.Proposal(answer.promised);
    out.Proposal(answer.accepted);
    out.Entries(answer.entries);
    out.Terms(answer.facts);
    out.Number(answer.current_epoch);
    out.LastSets(answer.facts);
    out.LeaseLength(answer.facts.longest_lease);
  }
  void operator()(const TableNews& news) {
    out.Byte(static_cast<uint8_t>(Kind::kTableNews));
    out.Name(news.voter);
    out.Number(news.table.version);
    out.Entries(news.table.entries);
    out.Terms(news.facts);
    out.Number(news.current_epoch);
    out.LastSets(news.facts);
    out.LeaseLength(news.facts.longest_lease);
  }
  template <typename Other>
  void operator()(const Other&) {
    CHECK(false);  // a legacy message has a body of its own
  }
};

BallotRequest ReadBallotRequest(Reader& in) {
  BallotRequest request;
  in.Name(request.candidate);
  in.Name(request.shard);
  request.ballot = in.Number();
  request.config_epoch = in.Number();
  request.history = in.Data();
  request.manual = in.Byte() != 0;
  request.released = in.Stamp();
  if (!in.AtEnd()) request.table = in.Number();
  if (!in.HasSyncFields()) return request;
  request.data_id = in.Number();
  request.accepts_loss = in.Byte() != 0;
  request.set = in.Set();
  return request;
}

BallotVote ReadBallotVote(Reader& in) {
  BallotVote vote;
  in.Name(vote.voter);
  in.Name(vote.candidate);
  in.Name(vote.shard);
  vote.ballot = in.Number();
  vote.set = in.LastSet();
  return vote;
}

BallotDenial ReadBallotDenial(Reader& in) {
  BallotDenial denial;
  in.Name(denial.voter);
  in.Name(denial.candidate);
  in.Name(denial.shard);
  denial.ballot = in.Number();
  // A reason of a later version is one that passes.
  const uint8_t reason = in.Byte();
  denial.reason = reason <= static_cast<uint8_t>(DenialReason::kNotInSync)
                      ? static_cast<DenialReason>(reason)
                      : DenialReason::kNotReady;
  denial.seen = in.Number();
  return denial;
}

LeaseRequest ReadLeaseRequest(Reader& in) {
  LeaseRequest request;
  if (NORN_PLANTED("early-field")) in.Number();
  in.Name(request.primary);
  in.Name(request.shard);
  request.reign = in.Number();
  request.stamp = in.Stamp();
  if (!in.AtEnd()) request.table = in.Number();
  request.set = in.LastSet();
  request.length = in.LeaseLength();
  return request;
}

LeaseGrant ReadLeaseGrant(Reader& in) {
  LeaseGrant grant;
  in.Name(grant.voter);
  in.Name(grant.shard);
  grant.stamp = in.Stamp();
  grant.granted = in.Byte() != 0;
  grant.seen = in.Number();
  grant.set = in.LastSet();
  return grant;
}

TablePrepare ReadTablePrepare(Reader& in) {
  TablePrepare request;
  in.Name(request.proposer);
  request.version = in.Number();
  request.base = in.Number();
  request.round = in.Number();
  return request;
}

TableAccept ReadTableAccept(Reader& in) {
  TableAccept request;
  in.Name(request.proposer);
  request.version = in.Number();
  request.base = in.Number();
  request.round = in.Number();
  request.entries = in.Entries();
  return request;
}

TableAnswer ReadTableAnswer(Reader& in) {
  TableAnswer answer;
  in.Name(answer.voter);
  answer.version = in.Number();
  answer.about = in.Proposal();
  answer.is_accept = in.Byte() != 0;
  answer.promised = in.Proposal();
  answer.accepted = in.Proposal();
  answer.entries = in.Entries();
  answer.facts = in.Terms();
  answer.current_epoch = in.Number();
  in.LastSets(answer.facts);
  answer.facts.longest_lease = in.LeaseLength();
  return answer;
}

TableNews ReadTableNews(Reader& in) {
  TableNews news;
  in.Name(news.voter);
  news.table.version = in.Number();
  news.table.entries = in.Entries();
  news.facts = in.Terms();
  news.current_epoch = in.Number();
  in.LastSets(news.facts);
  news.facts.longest_lease = in.LeaseLength();
  return news;
}

std::optional<ElectionMessage> ReadMessage(Kind kind, Reader& in) {
  switch (kind) {
    case Kind::kBallotRequest:
      return ReadBallotRequest(in);
    case Kind::kBallotVote:
      return ReadBallotVote(in);
    case Kind::kBallotDenial:
      return ReadBallotDenial(in);
    case Kind::kLeaseRequest:
      return ReadLeaseRequest(in);
    case Kind::kLeaseGrant:
      return ReadLeaseGrant(in);
    case Kind::kTablePrepare:
      return ReadTablePrepare(in);
    case Kind::kTableAccept:
      return ReadTableAccept(in);
    case Kind::kTableAnswer:
      return ReadTableAnswer(in);
    case Kind::kTableNews:
      return ReadTableNews(in);
    case Kind::kLightBeat:
    case Kind::kSuspicions:
    case Kind::kVerdicts:
    case Kind::kGivenSlots:
    case Kind::kLaterClaim:
    case Kind::kLastReport:
    case Kind::kSignOfLife:
    case Kind::kProcessProbe:
    case Kind::kCloneNotice:
    case Kind::kImportedSlots:
      break;  // DecodeNornNews
  }
  return std::nullopt;
}

// Most are no longer.
constexpr size_t kElectionBytesUsual = 160;
constexpr size_t kNewsBytesUsual = 48;

constexpr uint8_t kIsPong = 1;
constexpr uint8_t kHearsQuorum = 2;

// One bit each, from the lowest. The next bit says that `won_term` follows.
constexpr std::array kDataStateFlags = {&DataState::has_data,    &DataState::loading,
                                        &DataState::eligible,    &DataState::never_led,
                                        &DataState::keeps_files, &DataState::disk_stalled};
constexpr unsigned kHasWonTerm = 1U << kDataStateFlags.size();
constexpr unsigned kLinkBroken = kHasWonTerm << 1;
// In a second byte, which follows only if it is not 0.
constexpr unsigned kKeepsLog = 1;
constexpr unsigned kFilesAreLeftover = 2;
constexpr unsigned kHasBoot = 4;  // `boot` follows
constexpr unsigned kCannotSave = 8;
constexpr unsigned kRefusesSync = 16;

// At the end of a message. Earlier releases send none.
void WriteDataState(const DataState& data, Writer& out) {
  if (data == DataState()) return;
  unsigned bits = data.won_term != 0 ? kHasWonTerm : 0;
  if (data.link_broken) bits |= kLinkBroken;
  for (size_t i = 0; i < kDataStateFlags.size(); ++i)
    bits |= data.*kDataStateFlags[i] ? 1U << i : 0;
  out.Byte(static_cast<uint8_t>(bits));
  if (data.won_term != 0) out.Number(data.won_term);
  const unsigned more = (data.keeps_log ? kKeepsLog : 0) |
                        (data.files_are_leftover ? kFilesAreLeftover : 0) |
                        (data.boot != 0 ? kHasBoot : 0) | (data.cannot_save ? kCannotSave : 0) |
                        (data.refuses_sync ? kRefusesSync : 0);
  if (more != 0) out.Byte(static_cast<uint8_t>(more));
  if (data.boot != 0) out.Number(data.boot);
}

DataState ReadDataState(Reader& in) {
  DataState data;
  const unsigned bits = in.AtEnd() ? 0U : in.Byte();
  for (size_t i = 0; i < kDataStateFlags.size(); ++i)
    data.*kDataStateFlags[i] = (bits >> i & 1) != 0;
  data.link_broken = (bits & kLinkBroken) != 0;
  if ((bits & kHasWonTerm) != 0) data.won_term = in.Number();
  const unsigned more = in.AtEnd() ? 0U : in.Byte();
  data.keeps_log = (more & kKeepsLog) != 0;
  data.files_are_leftover = (more & kFilesAreLeftover) != 0;
  data.cannot_save = (more & kCannotSave) != 0;
  data.refuses_sync = (more & kRefusesSync) != 0;
  if ((more & kHasBoot) != 0) data.boot = in.Number();
  return data;
}

LastReport ReadLastReport(Reader& in) {
  LastReport report;
  in.Name(report.primary);
  report.position = in.Data();
  report.age = in.Span();
  report.keeps_files = in.Byte() != 0;
  return report;
}

struct NewsWriter {
  Writer out;

  void operator()(const LightBeat& beat) {
    out.Byte(static_cast<uint8_t>(Kind::kLightBeat));
    out.Byte(static_cast<uint8_t>((beat.is_pong ? kIsPong : 0) |
                                  (beat.hears_quorum ? kHearsQuorum : 0)));
    out.Number(beat.current_epoch);
    out.Data(beat.history);
    WriteDataState(beat.data, out);
  }
  void operator()(const LastReport& report) {
    out.Byte(static_cast<uint8_t>(Kind::kLastReport));
    out.Name(report.primary);
    out.Data(report.position);
    out.Span(report.age);
    out.Byte(report.keeps_files ? 1 : 0);
  }
  void operator()(const SignOfLife& sign) {
    out.Byte(static_cast<uint8_t>(Kind::kSignOfLife));
    out.Span(sign.busy_for);
    out.Span(sign.patience);
  }
  void operator()(const ProcessProbe& probe) {
    out.Byte(static_cast<uint8_t>(Kind::kProcessProbe));
    out.Byte(probe.is_answer ? 1 : 0);
    out.Number(probe.nonce);
  }
  void operator()(const CloneNotice&) { out.Byte(static_cast<uint8_t>(Kind::kCloneNotice)); }
  void operator()(const Suspicions& suspicions) {
    out.Byte(static_cast<uint8_t>(Kind::kSuspicions));
    Names(suspicions.failing);
    Names(suspicions.up);
  }
  void operator()(const Verdicts& verdicts) {
    out.Byte(static_cast<uint8_t>(Kind::kVerdicts));
    Names(verdicts.failed);
  }
  void operator()(const GivenSlots& given) {
    out.Byte(static_cast<uint8_t>(Kind::kGivenSlots));
    Ranges(given.slots);
  }
  void operator()(const ImportedSlots& imported) {
    out.Byte(static_cast<uint8_t>(Kind::kImportedSlots));
    Ranges(imported.slots);
  }
  void operator()(const LaterClaim& later) {
    out.Byte(static_cast<uint8_t>(Kind::kLaterClaim));
    out.Name(later.owner);
    out.Number(later.epoch);
    Ranges(later.slots);
  }
  void Ranges(const std::vector<SlotRange>& ranges) {
    out.Number(ranges.size());
    for (const SlotRange range : ranges) {
      out.Number(range.first.value);
      out.Number(range.last.value);
    }
  }
  void Names(const std::vector<NodeId>& ids) {
    out.Number(ids.size());
    for (const NodeId& id : ids) out.Name(id);
  }
};

std::vector<NodeId> ReadNames(Reader& in) {
  std::vector<NodeId> ids;
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) in.Name(ids.emplace_back());
  return ids;
}

// nullopt: they are none.
std::optional<std::vector<SlotRange>> ReadRanges(Reader& in) {
  std::vector<SlotRange> ranges;
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) {
    const uint64_t first = in.Number();
    const uint64_t last = in.Number();
    if (first > last || last >= kSlotCount) return std::nullopt;
    ranges.push_back({SlotId{static_cast<uint16_t>(first)}, SlotId{static_cast<uint16_t>(last)}});
  }
  return ranges;
}

std::optional<LaterClaim> ReadLaterClaim(Reader& in) {
  NodeId owner;
  in.Name(owner);
  const uint64_t epoch = in.Number();
  const auto slots = ReadRanges(in);
  return slots ? std::optional(LaterClaim{owner, epoch, *slots}) : std::nullopt;
}

}  // namespace

std::string EncodeElectionMessage(const ElectionMessage& message) {
  std::string payload;
  payload.reserve(kElectionBytesUsual);
  std::visit(MessageWriter{Writer(payload)}, message);
  return payload;
}

std::optional<ElectionMessage> DecodeElectionMessage(std::string_view payload) {
  Reader in(payload);
  const auto kind = static_cast<Kind>(in.Byte());
  if (!in.ok()) return std::nullopt;
  std::optional<ElectionMessage> message = ReadMessage(kind, in);
  return in.ok() ? message : std::nullopt;
}

std::string EncodeNornNews(const NornNews& news) {
  std::string payload;
  payload.reserve(kNewsBytesUsual);
  std::visit(NewsWriter{Writer(payload)}, news);
  return payload;
}

std::optional<NornNews> DecodeNornNews(std::string_view payload) {
  Reader in(payload);
  std::optional<NornNews> news;
  switch (static_cast<Kind>(in.Byte())) {
    case Kind::kLightBeat: {
      LightBeat beat;
      const uint8_t bits = in.Byte();
      beat.is_pong = (bits & kIsPong) != 0;
      beat.hears_quorum = (bits & kHearsQuorum) != 0;
      beat.current_epoch = in.Number();
      beat.history = in.Data();
      beat.data = ReadDataState(in);
      news = beat;
      break;
    }
    case Kind::kSuspicions: {
      Suspicions suspicions;
      suspicions.failing = ReadNames(in);
      suspicions.up = ReadNames(in);
      news = std::move(suspicions);
      break;
    }
    case Kind::kVerdicts:
      news = Verdicts{ReadNames(in)};
      break;
    case Kind::kGivenSlots:
      if (auto slots = ReadRanges(in)) news = GivenSlots{*std::move(slots)};
      break;
    case Kind::kImportedSlots:
      if (auto slots = ReadRanges(in)) news = ImportedSlots{*std::move(slots)};
      break;
    case Kind::kLaterClaim:
      if (auto later = ReadLaterClaim(in)) news = *std::move(later);
      break;
    case Kind::kLastReport:
      news = ReadLastReport(in);
      break;
    case Kind::kSignOfLife:
      news = SignOfLife{.busy_for = in.Span(), .patience = in.Span()};
      break;
    case Kind::kProcessProbe:
      news = ProcessProbe{.is_answer = in.Byte() != 0, .nonce = in.Number()};
      break;
    case Kind::kCloneNotice:
      news = CloneNotice{};
      break;
    default:
      break;
  }
  return in.ok() ? news : std::nullopt;
}

// What a node without slots is for. A reader takes a value that it does not know for none.
constexpr uint8_t kWitnessDuty = 1;
constexpr uint8_t kEndpointDuty = 2;

std::string EncodeHeartbeatFacts(const HeartbeatFacts& facts) {
  std::string payload;
  Writer out(payload);
  out.Data(facts.history);
  out.Byte(facts.hears_quorum ? 1 : 0);
  out.Stamp(facts.released);
  const SentinelFacts& sentinel = facts.sentinel;
  const uint8_t duty = facts.witness         ? kWitnessDuty
                       : facts.endpoint_only ? kEndpointDuty
                                             : uint8_t{0};
  const bool has_more = sentinel != SentinelFacts() || facts.data != DataState();
  if (duty != 0 || has_more) out.Byte(duty);
  if (!has_more) return payload;
  CHECK(sentinel.upstream_host.size() <= UINT8_MAX);
  for (const uint16_t port : {sentinel.port, sentinel.tls_port, sentinel.upstream_port}) {
    wire::Append(port, payload);
  }
  out.Byte(static_cast<uint8_t>(sentinel.upstream_host.size()));
  payload += sentinel.upstream_host;
  WriteDataState(facts.data, out);
  return payload;
}

std::optional<HeartbeatFacts> DecodeHeartbeatFacts(std::string_view payload) {
  Reader in(payload);
  HeartbeatFacts facts;
  facts.history = in.Data();
  facts.hears_quorum = in.Byte() != 0;
  facts.released = in.Stamp();
  const uint8_t duty = in.AtEnd() ? uint8_t{0} : in.Byte();
  facts.witness = duty == kWitnessDuty;
  facts.endpoint_only = duty == kEndpointDuty;
  if (!in.AtEnd()) {
    SentinelFacts& sentinel = facts.sentinel;
    for (uint16_t* port : {&sentinel.port, &sentinel.tls_port, &sentinel.upstream_port}) {
      const uint8_t high = in.Byte();
      *port = static_cast<uint16_t>(high << 8 | in.Byte());
    }
    for (uint8_t left = in.Byte(); left > 0; --left) {
      sentinel.upstream_host += static_cast<char>(in.Byte());
    }
  }
  facts.data = ReadDataState(in);
  if (!in.ok()) return std::nullopt;
  return facts;
}

}  // namespace norn::cluster
