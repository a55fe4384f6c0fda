#include "engine/cluster/file/norn_memory.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "engine/base/number.h"

namespace norn::cluster {
namespace {

// "<letter><value>", parts of the memory word.
constexpr char kReignPart = 'r';
constexpr char kDataPart = 'd';
constexpr char kUncopiedPart = 'u';  // alone, or not at all
constexpr char kEpochPart = 'e';
constexpr char kNodePart = 'n';
constexpr char kLevelPart = 'k';
constexpr char kPromisePart = 'p';  // p<shard>:<ballot>:<candidate>
constexpr char kGrantedPart = 'g';  // g<shard>:<reign>
constexpr char kLeaderPart = 'l';   // l<shard>:<node>
constexpr char kFilesPart = 'f';    // f<KeptFiles>:<node>
constexpr char kSyncSetPart = 's';  // ReadSyncSet
constexpr char kLeasePart = 'm';    // m<the longest lease in nanoseconds>
// The voter table; what is promised and accepted for the next one (rounds with their proposers), and the entries accepted.
constexpr char kTablePart = 't';     // t<version>
constexpr char kRecentPart = 'j';    // alone, or not at all
constexpr char kStruckPart = 'x';    // alone, or not at all
constexpr char kVotesPart = 'v';     // v<node>:<votes>
constexpr char kPromisedPart = 'q';  // q<round>:<proposer>
constexpr char kAcceptedPart = 'a';  // a<round>:<proposer>
constexpr char kNextPart = 'w';      // w<node>:<votes>

bool ReadPromise(std::string_view text, ElectionRecord& record) {
  const std::optional<ClusterShardId> shard = ClusterShardId::Parse(text.substr(0, kNodeIdChars));
  if (!shard || text.size() < 2 * kNodeIdChars + 3 || text[kNodeIdChars] != ':') return false;
  const size_t candidate_at = text.size() - kNodeIdChars;
  const std::optional<NodeId> candidate = NodeId::Parse(text.substr(candidate_at));
  const size_t ballot_at = kNodeIdChars + 1;
  const std::optional<uint64_t> ballot =
      ParseUint64(text.substr(ballot_at, candidate_at - 1 - ballot_at));
  if (!candidate || !ballot || text[candidate_at - 1] != ':') return false;
  record.promises[*shard] = {.ballot = *ballot, .candidate = *candidate};
  return true;
}

bool ReadGranted(std::string_view text, ElectionRecord& record) {
  const std::optional<ClusterShardId> shard = ClusterShardId::Parse(text.substr(0, kNodeIdChars));
  if (!shard || text.size() < kNodeIdChars + 2 || text[kNodeIdChars] != ':') return false;
  const std::optional<uint64_t> reign = ParseUint64(text.substr(kNodeIdChars + 1));
  if (reign) record.reigns[*shard] = *reign;
  return reign.has_value();
}

// "<number>:<node>"
bool ReadProposal(std::string_view text, ProposalNumber& number) {
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos) return false;
  const std::optional<uint64_t> round = ParseUint64(text.substr(0, colon));
  const std::optional<NodeId> proposer = NodeId::Parse(text.substr(colon + 1));
  if (round && proposer) number = {.round = *round, .proposer = *proposer};
  return round && proposer;
}

bool ReadMemberFiles(std::string_view text, NornMemory& memory) {
  ProposalNumber read;
  if (!ReadProposal(text, read)) return false;
  // A later release's kind counts as files.
  const uint64_t kind = std::min<uint64_t>(read.round, static_cast<uint8_t>(KeptFiles::kCurrent));
  memory.member_files[read.proposer] = static_cast<KeptFiles>(kind);
  return true;
}

// "<node>:<votes>"
bool ReadVotes(std::string_view text, std::vector<VoterTable::Entry>& entries) {
  if (text.size() < kNodeIdChars + 2 || text[kNodeIdChars] != ':') return false;
  const std::optional<NodeId> node = NodeId::Parse(text.substr(0, kNodeIdChars));
  const std::optional<uint64_t> votes = ParseUint64(text.substr(kNodeIdChars + 1));
  if (!node || !votes || *votes > UINT32_MAX) return false;
  if (!entries.empty() && entries.back().node >= *node) return false;
  entries.push_back({*node, static_cast<uint32_t>(*votes)});
  return true;
}

bool ReadLeader(std::string_view text, ElectionRecord& record) {
  if (text.size() != 2 * kNodeIdChars + 1 || text[kNodeIdChars] != ':') return false;
  const std::optional<ClusterShardId> shard = ClusterShardId::Parse(text.substr(0, kNodeIdChars));
  const std::optional<NodeId> leader = NodeId::Parse(text.substr(kNodeIdChars + 1));
  if (shard && leader) record.leaders[*shard] = *leader;
  return shard && leader;
}

// Reads "<shard>:<term>:<version>", then ":<node>:<data id>" for each member.
bool ReadSyncSet(std::string_view text, ElectionRecord& record) {
  const auto next = [&text] {
    const std::string_view field = text.substr(0, text.find(':'));
    text.remove_prefix(std::min(field.size() + 1, text.size()));
    return field;
  };
  const std::optional<ClusterShardId> shard = ClusterShardId::Parse(next());
  const std::optional<uint64_t> term = ParseUint64(next());
  const std::optional<uint64_t> version = ParseUint64(next());
  if (!shard || !term || !version) return false;
  SyncSet set{.term = *term, .version = *version};
  while (!text.empty()) {
    const std::optional<NodeId> node = NodeId::Parse(next());
    const std::optional<uint64_t> data_id = ParseUint64(next());
    if (!node || !data_id) return false;
    set.members.push_back({*node, *data_id});
  }
  record.sets[*shard] = std::move(set);
  return true;
}

// nullopt: not one of the voter table's.
std::optional<bool> ReadTablePart(char kind, std::string_view value, TableRecord& voters) {
  switch (kind) {
    case kTablePart: {
      const std::optional<uint64_t> version = ParseUint64(value);
      voters.table.version = version.value_or(0);
      return version.has_value();
    }
    case kRecentPart:
      return voters.recent = true;
    case kStruckPart:
      return voters.struck = true;
    case kVotesPart:
      return ReadVotes(value, voters.table.entries);
    case kPromisedPart:
      return ReadProposal(value, voters.promised);
    case kAcceptedPart:
      return ReadProposal(value, voters.accepted);
    case kNextPart:
      return ReadVotes(value, voters.successor);
    default:
      return std::nullopt;
  }
}

void WriteTable(const TableRecord& voters, std::string& text) {
  const auto out = std::back_inserter(text);
  const auto write = [&](char part, const std::vector<VoterTable::Entry>& entries) {
    for (const VoterTable::Entry& entry : entries) {
      fmt::format_to(out, ",{}{}:{}", part, entry.node.view(), entry.votes);
    }
  };
  if (voters.table.version != 0) fmt::format_to(out, ",{}{}", kTablePart, voters.table.version);
  if (voters.recent) fmt::format_to(out, ",{}", kRecentPart);
  if (voters.struck) fmt::format_to(out, ",{}", kStruckPart);
  write(kVotesPart, voters.table.entries);
  for (const auto& [part, number] :
       {std::pair{kPromisedPart, voters.promised}, std::pair{kAcceptedPart, voters.accepted}}) {
    if (number.round == 0) continue;
    fmt::format_to(out, ",{}{}:{}", part, number.round, number.proposer.view());
  }
  write(kNextPart, voters.successor);
}

bool ReadPart(std::string_view part, NornMemory& memory) {
  if (part.empty()) return false;
  const std::string_view value = part.substr(1);
  if (const auto read = ReadTablePart(part[0], value, memory.record.voters)) return *read;
  if (part[0] == kLeaderPart) return ReadLeader(value, memory.record);
  if (part[0] == kPromisePart) return ReadPromise(value, memory.record);
  if (part[0] == kSyncSetPart) return ReadSyncSet(value, memory.record);
  if (part[0] == kGrantedPart) return ReadGranted(value, memory.record);
  if (part[0] == kFilesPart) return ReadMemberFiles(value, memory);
  if (part[0] == kNodePart) {
    const std::optional<NodeId> id = NodeId::Parse(value);
    if (id) memory.norn_nodes.insert(*id);
    return id.has_value();
  }
  if (part[0] == kUncopiedPart) return memory.uncopied = true;
  if (part[0] == kLevelPart) {
    const std::optional<uint64_t> level = ParseUint64(value);
    if (level)
      memory.norn_level = static_cast<uint16_t>(std::clamp<uint64_t>(*level, 1, UINT16_MAX));
    return level.has_value();
  }
  if (part[0] == kLeasePart) {
    constexpr int64_t kLeaseMaxNs = int64_t{1} << 60;
    const int64_t ns = ParseInt64(value).value_or(0);
    memory.record.longest_lease = Duration::Nanos(ns);
    return ns > 0 && ns <= kLeaseMaxNs;
  }
  uint64_t* to = nullptr;
  if (part[0] == kReignPart) to = &memory.record.reign;
  if (part[0] == kDataPart) to = &memory.data_reign;
  if (part[0] == kEpochPart) to = &memory.config_epoch;
  if (to == nullptr) return true;  // of a later version
  const std::optional<uint64_t> number = ParseUint64(value);
  *to = number.value_or(0);
  return number.has_value();
}

}  // namespace

std::string NornMemoryText(const NornMemory& memory) {
  std::string text = fmt::format("{}{},{}{},{}{}", kReignPart, memory.record.reign, kDataPart,
                                 memory.data_reign, kEpochPart, memory.config_epoch);
  fmt::format_to(std::back_inserter(text), ",{}{}", kLevelPart, memory.norn_level);
  if (memory.uncopied) fmt::format_to(std::back_inserter(text), ",{}", kUncopiedPart);
  for (const auto& [shard, promise] : memory.record.promises) {
    fmt::format_to(std::back_inserter(text), ",{}{}:{}:{}", kPromisePart, shard.view(),
                   promise.ballot, promise.candidate.view());
  }
  for (const auto& [shard, reign] : memory.record.reigns) {
    fmt::format_to(std::back_inserter(text), ",{}{}:{}", kGrantedPart, shard.view(), reign);
  }
  for (const auto& [shard, leader] : memory.record.leaders) {
    fmt::format_to(std::back_inserter(text), ",{}{}:{}", kLeaderPart, shard.view(), leader.view());
  }
  for (const auto& [shard, set] : memory.record.sets) {
    fmt::format_to(std::back_inserter(text), ",{}{}:{}:{}", kSyncSetPart, shard.view(), set.term,
                   set.version);
    for (const SyncMember& member : set.members) {
      fmt::format_to(std::back_inserter(text), ":{}:{}", member.node.view(), member.data_id);
    }
  }
  if (memory.record.longest_lease > Duration())
    fmt::format_to(std::back_inserter(text), ",{}{}", kLeasePart, memory.record.longest_lease.ns);
  WriteTable(memory.record.voters, text);
  for (const auto& [id, files] : memory.member_files) {
    fmt::format_to(std::back_inserter(text), ",{}{}:{}", kFilesPart, static_cast<int>(files),
                   id.view());
  }
  for (const NodeId& id : memory.norn_nodes) {
    fmt::format_to(std::back_inserter(text), ",{}{}", kNodePart, id.view());
  }
  return text;
}

std::optional<NornMemory> ParseNornMemory(std::string_view word) {
  NornMemory memory;
  while (!word.empty()) {
    const size_t end = std::min(word.find(','), word.size());
    if (!ReadPart(word.substr(0, end), memory)) return std::nullopt;
    word.remove_prefix(std::min(end + 1, word.size()));
  }
  return memory;
}

bool HasLiveSet(const NodesFile& file) {
  const std::optional<NornMemory> memory = ParseNornMemory(file.norn);
  return memory && memory->record.SetOf(file.Myself().shard_id).live();
}

}  // namespace norn::cluster
