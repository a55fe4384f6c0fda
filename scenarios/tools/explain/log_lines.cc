#include "scenarios/tools/explain/log_lines.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <iterator>
#include <utility>

#include "engine/base/number.h"
#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/sync_lines.h"

namespace norn::scenarios {
namespace {

using Fact = LogMeaning::Fact;
using Kind = Incident::Kind;

// A message, with places for what differs:
//   @  a node: `about`      &  another: `from`     #  a number: the epoch
//   %  a number: `amount`, then `of`               $  master, MASTER, primary or PRIMARY
//   ~  anything             *  anything: details   what stands behind the pattern does not matter
struct Row {
  std::string_view pattern;
  std::string_view releases;  // that write it so: of Redis, of Valkey
  Kind kind;
  Reason reason = Reason::kNone;
  Fact fact = Fact::kEvent;
  std::string_view details = {};  // where the pattern has no place for them
  int64_t amount = 0;
};

constexpr Row Own(std::string_view pattern, std::string_view releases, Fact fact) {
  return {pattern, releases, {}, {}, fact};
}

constexpr Row With(std::string_view pattern, std::string_view releases, Kind kind,
                   std::string_view details, int64_t amount = 0) {
  return {pattern, releases, kind, {}, Fact::kEvent, details, amount};
}

// norn has Valkey's words for most of them.
constexpr std::string_view kAll = "Redis 3.0, Valkey 7.2 and later";
constexpr std::string_view kNorn = "norn 0.1 and later";
constexpr std::string_view kNorn3 = "norn 0.3 and later";
constexpr std::string_view kNorn6 = "norn 0.6 and later";
constexpr std::string_view kNorn8 = "norn 0.8 and later";

// clang-format off
constexpr Row kRows[] = {
    Own("Node configuration loaded, I'm @", kAll, Fact::kOwnId),
    Own("No cluster configuration found, I'm @", kAll, Fact::kOwnId),
    Own("Node hard reset, now I'm @", kAll, Fact::kOwnId),
    Own("Running mode=cluster, port=*, threads", kNorn, Fact::kOwnPort),
    Own("Running mode=~, port=*.", "Redis 4.0, Valkey 7.2 and later", Fact::kOwnPort),
    Own("Redis ~ mode, port *, pid", "Redis 3.0 and 3.2", Fact::kOwnPort),
    Own("Address updated for node @, now *", kAll, Fact::kAddressOfOther),
    Own("IP address for this node updated to *", kAll, Fact::kOwnIp),
    Own("Connecting to $ *", kAll, Fact::kPrimaryAddress),
    Own("Reconnecting to $ * after failure", "Redis 6.2, Valkey 7.2 and later", Fact::kPrimaryAddress),
    Own("Reconnecting to $ *", "Redis 6.2, Valkey 7.2 and later", Fact::kPrimaryAddress),
    {"This node is a witness", "norn 0.4 and later", Kind::kIsWitness},
    {"This node is only an endpoint", "norn 0.5 and later", Kind::kHasNoSlots},
    {"This node has no slots, and follows no primary", kNorn8, Kind::kHasNoSlots},
    // Failure detection.
    {"NODE @ possibly failing", "Valkey 8.0, norn 0.1 and later", Kind::kSuspects},
    {"*** NODE @ possibly failing", "Redis 3.0 and later, Valkey 7.2", Kind::kSuspects},
    {"Marking node @ as failing (quorum reached). Last heard % milliseconds ago", kNorn3, Kind::kDeclaresFailed},
    {"Marking node @ as failing (quorum reached)", kAll, Kind::kDeclaresFailed},
    {"FAIL message received from & about @", kAll, Kind::kHearsFailed},
    {"FAIL message received about @", kNorn, Kind::kHearsFailed},
    With("Clear FAIL state for node @: is reachable again and nobody is serving", kAll, Kind::kSeesAgain, "", Incident::kSeenWithSlots),
    // Redis since 7.2 has no space after the colon.
    With("Clear FAIL state for node @:~without slots is reachable again", kAll, Kind::kSeesAgain, "", Incident::kSeenWithoutSlots),
    With("Clear FAIL state for node @:~replica is reachable again", "Redis 5.0, Valkey 7.2 and later", Kind::kSeesAgain, "", Incident::kSeenAsReplica),
    With("Clear FAIL state for node @: slave is reachable again", "Redis 3.0 to 4.0", Kind::kSeesAgain, "", Incident::kSeenAsReplica),
    {"Clear FAIL state for node @:~is reachable again", kNorn, Kind::kSeesAgain},
    // Elections, the candidate.
    {"Start of election delayed for % milliseconds (*).", kAll, Kind::kPlansElection},
    {"Slave rank updated to *, added % milliseconds of delay", "Redis 3.0 to 4.0", Kind::kPlansElection},
    {"Replica rank updated to *, added % milliseconds of delay", "Redis 5.0, Valkey 7.2 and later", Kind::kPlansElection},
    {"Failed primary rank updated to *, added % milliseconds of delay", "Valkey 8.1 and later", Kind::kPlansElection},
    {"Starting a failover election for epoch #, node config epoch is %", "Valkey 8.0.5 and later", Kind::kCallsElection},
    {"Starting a failover election for epoch #", kAll, Kind::kCallsElection},
    {"Currently unable to failover: Disconnected from", kAll, Kind::kCannotElect, Reason::kDataTooOld},
    {"Currently unable to failover: Waiting the delay", kAll, Kind::kCannotElect, Reason::kWaiting},
    {"Currently unable to failover: Failover attempt expired", kAll, Kind::kCannotElect, Reason::kExpired},
    {"Currently unable to failover: Waiting for votes", kAll, Kind::kCannotElect, Reason::kNoMajority},
    {"Currently unable to failover: Replication offset is 0", "Valkey after 9.1", Kind::kCannotElect, Reason::kNoData},
    {"Currently unable to failover: This replica has no complete copy", kNorn3, Kind::kCannotElect, Reason::kNoData},
    {"Currently unable to failover: This replica does not reach a majority", kNorn3, Kind::kCannotElect, Reason::kMinority},
    {"Currently unable to failover: cluster-replica-no-failover", kNorn3, Kind::kCannotElect, Reason::kForbidden},
    {"Currently unable to failover: Another member of the shard may have more data", kNorn6, Kind::kCannotElect, Reason::kAwaitsMember},
    {"Currently unable to failover: This replica is shutting down", kNorn6, Kind::kCannotElect, Reason::kShutsDown},
    {"The dataset belongs to another shard: not eligible", kNorn, Kind::kCannotElect, Reason::kForeignData},
    {"Needed quorum: %. Number of votes received so far: %", "Redis 7.2, Valkey 7.2 and later", Kind::kCountsVotes},
    {"Failover election for epoch # cannot reach quorum", "Valkey after 9.1", Kind::kCannotElect, Reason::kHopeless},
    {"Failover election in progress for epoch #, but received a claim from node &", "Valkey 8.0.5 and later", Kind::kCannotElect, Reason::kOvertaken},
    {"Failover election won, epoch #", kNorn, Kind::kWinsElection},
    {"Failover election won", kAll, Kind::kWinsElection},
    {"configEpoch set to # after successful failover", kAll, Kind::kTakesEpoch},
    {"Confirmed as primary, epoch #", kNorn, Kind::kConfirmed},
    // Elections, the voter.
    {"Failover auth granted to @ for epoch #", kAll, Kind::kGrantsVote},
    {"Failover auth denied to @: reqEpoch (#) <", kAll, Kind::kDeniesVote, Reason::kOldEpoch},
    {"Failover auth denied to @: already voted for epoch #", kAll, Kind::kDeniesVote, Reason::kAlreadyVoted},
    {"Failover auth denied to @: it is a $", kAll, Kind::kDeniesVote, Reason::kNotAReplica},
    {"Failover auth denied to @: I don't know its $", kAll, Kind::kDeniesVote, Reason::kPrimaryUnknown},
    {"Failover auth denied to @: its $ is up", kAll, Kind::kDeniesVote, Reason::kPrimaryUp},
    {"Failover auth denied to @: can't vote about this $ before % milliseconds", "Redis 3.0 and later, Valkey 7.2 and 8.0", Kind::kDeniesVote, Reason::kVotedLately},
    {"Failover auth denied to @: slot * epoch (~) > reqEpoch (~)", "Redis 3.0 and later, Valkey 7.2 to 8.0.4", Kind::kDeniesVote, Reason::kOldSlots},
    {"Failover auth denied to @: slot * epoch (~) > reqConfigEpoch (~)", "Valkey 8.0.5 and later", Kind::kDeniesVote, Reason::kOldSlots},
    {"Failover auth denied to @: it is not safe to vote", "Valkey 9.1 and later", Kind::kDeniesVote, Reason::kNotReady},
    // By a person, or by the old primary when it shuts down.
    {"Manual failover user request accepted", kAll, Kind::kAskedToTakeOver},
    {"Forced failover user request accepted", kAll, Kind::kAskedToTakeOver},
    {"Forced failover $ request accepted", "Valkey 9.0 and later", Kind::kAskedToTakeOver},
    With("Taking over the $ (user request", kAll, Kind::kAskedToTakeOver, "TAKEOVER"),
    {"All $ replication stream processed, manual failover can start", kAll, Kind::kHasAllData},
    {"Manual failover requested by slave @.", "Redis 3.0 to 4.0", Kind::kHandsOver},
    {"Manual failover requested by replica @.", "Redis 5.0, Valkey 7.2, norn 0.3 and later", Kind::kHandsOver},
    {"Manual failover timed out", kAll, Kind::kHandoverTimedOut},
    // Who follows whom.
    {"Node @ replaced node & in epoch # (*). The outage lasted % milliseconds", kNorn8, Kind::kTimesOutage},
    {"A failover occurred in shard ~; node & lost % slot(s) to node @ with a config epoch of #", "Redis 7.4 and later", Kind::kSeesTakeover},
    {"A failover occurred in shard ~; node & lost % slot(s) and failed over to node @ with a config epoch of #", "Valkey 9.0 and later", Kind::kSeesTakeover},
    {"A failover occurred in shard ~; node & failed over to node @ with a config epoch of #", "Valkey 8.0 and 8.1", Kind::kSeesTakeover},
    With("Configuration change detected. Reconfiguring myself as a replica of node @ in shard", "Valkey 8.0 and later", Kind::kFollows, "", Incident::kAfterSlots),
    With("Configuration change detected. Reconfiguring myself as a replica of @", "Redis 3.0 and later, Valkey 7.2", Kind::kFollows, "", Incident::kAfterSlots),
    {"Slot ~ is migrated from node ~ to node @ in shard", "Valkey 8.0 and later", Kind::kMovesSlots},
    {"Lost my last slot during slot migration. Reconfiguring myself as a replica of @ in shard", "Valkey 8.0 and later", Kind::kFollows},
    {"Node @ is now a replica of node & in shard", "Valkey 8.0 and later", Kind::kSeesReplica},
    {"Reconfiguring node @ as $ for shard", "Valkey 9.0 and later", Kind::kSeesPrimary},
    {"I'm a sub-replica! Reconfiguring myself as a replica of grand~ @", "Redis 7.0 and later, Valkey 7.2", Kind::kFollows},
    {"I'm a sub-replica! Reconfiguring myself as a replica of @ from", "Valkey 8.0 and later", Kind::kFollows},
    With("Migrating to orphaned $ @ in shard", "Valkey 8.0 and later", Kind::kFollows, "", Incident::kToOrphan),
    With("Migrating to orphaned $ @", "Redis 3.0 and later, Valkey 7.2, norn 0.1 and later", Kind::kFollows, "", Incident::kToOrphan),
    {"Setting myself to $ in shard ~ after failover; my old $ is @", "Valkey 8.1 and later", Kind::kReplaces},
    // Also where the end of a line was cut off.
    {"Cluster state changed: o", kAll, Kind::kClusterUp},
    {"Cluster state changed: f", kAll, Kind::kClusterDown},
    With("Cluster is currently down: I am part of a minority", "Valkey 8.1 and later", Kind::kClusterDown, "it reached no majority of the primaries"),
    // Replication.
    {"Connection with $ lost: *", kNorn, Kind::kLosesPrimary},
    {"Connection with $ lost", kAll, Kind::kLosesPrimary},
    {"$ timeout: no data nor PING received", kAll, Kind::kLosesPrimary},
    {"Error condition on socket for SYNC: *", kAll, Kind::kCannotReachPrimary},
    {"Error condition on connection to $ ~: *", kNorn, Kind::kCannotReachPrimary},
    {"Unable to connect to $: *", "Redis 3.0, Valkey 7.2 and later", Kind::kCannotReachPrimary},
    With("Timeout connecting to the $", kAll, Kind::kCannotReachPrimary, "timeout"),
    With("Timeout receiving bulk data from $", kAll, Kind::kCannotReachPrimary, "the full resync timed out"),
    {"I/O error trying to sync with $: *", "Redis 3.0 and later, Valkey 7.2 to 8.1", Kind::kCannotReachPrimary},
    {"Replica bio thread: I/O error trying to sync with $: *", "Valkey 9.0 and later", Kind::kCannotReachPrimary},
    {"I/O error reading bulk count from $: *", kAll, Kind::kCannotReachPrimary},
    With("$ did not respond to command during SYNC handshake", "Redis 7.0.1 and later, Valkey 7.2 to 8.1", Kind::kCannotReachPrimary, "no answer"),
    {"Failed to read response from the server: *", "Redis 7.0.1, Valkey 7.2 and later", Kind::kCannotReachPrimary},
    // Not replies, but errors of the connection.
    {"Error reply to PING from $: '-Reading from $: *'", "Redis 3.0 to 6.2", Kind::kCannotReachPrimary},
    {"Unexpected reply to PSYNC from $: -Reading from $: *", "Redis 3.0 to 6.2", Kind::kCannotReachPrimary},
    {"Unable to AUTH to $: -Reading from $: *", "Redis 3.0 to 6.2", Kind::kCannotReachPrimary},
    {"Error reply to PING from $: *", kAll, Kind::kIsRefused},
    {"Unexpected reply to PSYNC from $: *", kAll, Kind::kIsRefused},
    {"$ is currently unable to PSYNC but should be in the future: *", "Redis 4.0, Valkey 7.2, norn 0.1 and later", Kind::kIsRefused},
    {"Unable to AUTH to $: *", kAll, Kind::kIsRefused},
    {"$ aborted replication with an error: *", kAll, Kind::kIsRefused},
    {"Handshake with the $ failed: Unable to AUTH to $: *", kNorn, Kind::kIsRefused},
    {"Handshake with the $ failed: Error reply to PING from $: *", kNorn, Kind::kIsRefused},
    {"Handshake with the $ failed: *", kNorn, Kind::kCannotReachPrimary},
    {"$ replied to PING", "Redis 3.0, Valkey 7.2, norn 0.3 and later", Kind::kReachesPrimary},
    {"Full resync from $", kAll, Kind::kCopiesAll},
    {"$ <-> SLAVE sync: Finished with success", "Redis 3.0 to 4.0", Kind::kHasCopied},
    {"$ <-> REPLICA sync: Finished with success", "Redis 5.0, Valkey 7.2 and later", Kind::kHasCopied},
    {"$ <-> REPLICA sync: finished with success", kNorn, Kind::kHasCopied},
    {"Successful partial resynchronization with $", kAll, Kind::kResumes},
    {"$ <-> SLAVE sync: $ accepted a Partial Resynchronization", "Redis 3.0 to 4.0", Kind::kResumes},
    {"$ <-> REPLICA sync: $ accepted a Partial Resynchronization", "Redis 5.0, Valkey 7.2 and later", Kind::kResumes},
    {"Slave * asks for synchronization", "Redis 3.0 to 4.0", Kind::kServesReplica},
    {"Replica * asks for synchronization", "Redis 5.0, Valkey 7.2, norn 0.1 and later", Kind::kServesReplica},
    {"Partial resynchronization request from * accepted", kAll, Kind::kServesReplica},
    {"Partial resynchronization of replica * accepted", kNorn, Kind::kServesReplica},
    With("Connection with slave ~ lost", "Redis 3.0 to 4.0", Kind::kDropsReplica, "lost"),
    With("Connection with replica ~ lost", "Redis 5.0, Valkey 7.2, norn 0.1 and later", Kind::kDropsReplica, "lost"),
    {"Disconnecting timedout slave", "Redis 3.0 to 4.0", Kind::kDropsReplica},
    {"Disconnecting timedout replica", "Redis 5.0, Valkey 7.2, norn 0.1 and later", Kind::kDropsReplica},
    {"Client ~ flags=S~ scheduled to be closed ASAP for overcoming of output buffer limits", kAll, Kind::kDropsReplica},
    {"Client ~ flags=S~ closed for overcoming of output buffer limits", "Redis 6.2.4, Valkey 7.2 and later", Kind::kDropsReplica},
    {"Replica ~ scheduled to be closed ASAP for overcoming of output buffer limits", kNorn, Kind::kDropsReplica},
    {"Synchronization with ~ succeeded", kAll, Kind::kReplicaHasCopy},
    {"Can't handle RDB format version", kAll, Kind::kCannotReachPrimary},
    With("Failed trying to load the $ synchronization DB", kAll, Kind::kCannotReachPrimary, Incident::kLoadFailed),
    // What data it has.
    {"Partial resynchronization not possible (no cached", kAll, Kind::kNeedsCopy},
    {"~Flushing old data", kAll, Kind::kFlushes},
    {"Setting secondary replication ID to ~, valid up to offset: %", "Redis 4.0, Valkey 7.2 and later", Kind::kLeadsFrom},
    {"Partial resynchronization not accepted: Requested offset for second ID was %, but I can reply up to %", "Redis 4.0, Valkey 7.2 and later", Kind::kReplicaIsAhead},
    {"Replica ~ cannot resume: it is at offset %, and this node has that history only up to %", "norn 0.5 and later", Kind::kReplicaIsAhead},
    {"Term # of shard * begins at offset % of term %", kNorn6, Kind::kBeginsTerm},
    {"Term # of shard * has writes up to offset %; % of", kNorn6, Kind::kHasWrites},
    {"No longer the primary of shard *: its acknowledged writes end at offset % of term #", kNorn6, Kind::kEndsWrites},
    {"The old primary's stream was last heard % milliseconds", kNorn6, Kind::kHeardStream},
    {"Discarding % bytes of * that the new primary lacks", kNorn6, Kind::kDiscards},
    // Without a cluster.
    {"Ready to accept connections", kAll, Kind::kReady},
    {"SLAVE OF * enabled (user request", "Redis 3.0 to 4.0", Kind::kToldToFollow},
    {"REPLICAOF * enabled (user request", "Redis 5.0, Valkey 7.2 and later", Kind::kToldToFollow},
    {"$ MODE enabled (*", "Redis 3.0, Valkey 7.2 and later", Kind::kToldToLead},
    // The machine, and the end.
    {"Done loading RDB, keys loaded: %", "Redis 7.0, Valkey 7.2, norn 0.1 and later", Kind::kLoaded},
    {"DB loaded from ~ seconds, % keys", kNorn, Kind::kLoaded},
    With("DB loaded from ", kAll, Kind::kLoaded, "", Incident::kSomeKeys),
    {"Out Of Memory *", kAll, Kind::kOutOfMemory},
    {"Can't save in background: fork: *", kAll, Kind::kOutOfMemory},
    {"Asynchronous AOF fsync is taking too long", kAll, Kind::kSlowDisk},
    {"Error writing to the AOF file: *", kAll, Kind::kDiskFails},
    {"Fail to fsync the AOF file: *", "Redis 6.2, Valkey 7.2 and later", Kind::kDiskFails},
    {"Can't persist AOF for ~ error", "Redis 6.2, Valkey 7.2 and later", Kind::kDiskFails},
    {"Can't recover from AOF write error", kAll, Kind::kDiskFails},
    {"Lua slow script detected: still in execution after % milliseconds", "Redis 3.0 to 6.2", Kind::kSlowScript},
    {"Slow script detected: still in execution after % milliseconds", "Redis 7.0, Valkey 7.2 and later", Kind::kSlowScript},
    {"Write error ~ on disk~: *", kAll, Kind::kDiskFails},
    {"Error saving the snapshot: *", kNorn, Kind::kDiskFails},
    {"Background saving error", kAll, Kind::kDiskFails},
    {"Fatal: can't update cluster config file", kAll, Kind::kDiskFails},
    {"This node stood still for % milliseconds", kNorn3, Kind::kStoodStill},
    {"Cluster reset (", "Valkey 8.1, norn 0.3 and later", Kind::kReset},
    {"~ crashed by signal: *", kAll, Kind::kCrashed},
    {"=== ~ASSERTION FAILED", kAll, Kind::kCrashed},
    {"Guru Meditation", kAll, Kind::kCrashed},
    With("Fatal error loading the DB", kAll, Kind::kCrashed, Incident::kCannotStart),
    With("Bad file format reading the append only file", kAll, Kind::kCrashed, Incident::kCannotStart),
    With("Failed listening on port ~, aborting", "Redis 6.2, Valkey 7.2 and later", Kind::kCrashed, Incident::kCannotStart),
    With("~.rdb: Can't handle RDB format version", kNorn6, Kind::kCrashed, Incident::kCannotStart),
    With("Can't persist the append-only log under appendfsync always, exiting", kNorn6, Kind::kCrashed, Incident::kExits),
    With("A value cannot be read from tier-dir: ~Stopping", "norn 0.7 and later", Kind::kCrashed, Incident::kExits),
    {"Received shutdown signal", kAll, Kind::kStopping},
    {"Received SIG~ scheduling shutdown", kAll, Kind::kStopping},
    {"Saving the final ", kAll, Kind::kStopping},
    {"User requested shutdown", kAll, Kind::kStopping},
    {"~ is now ready to exit, bye bye", kAll, Kind::kStopped},
    {"oO0OoO0OoO0Oo ~ is starting", "Redis 4.0, Valkey 7.2 and later", Kind::kStarted},
    {"Server started, Redis version", "Redis 3.0 and 3.2", Kind::kStarted},
    {"norn is starting", kNorn, Kind::kStarted},
};
// clang-format on

constexpr std::string_view kPrimaryWords[] = {"master",  "MASTER", "primary",
                                              "PRIMARY", "Master", "Primary"};

bool Take(std::string_view& text, std::string_view expected) {
  if (!text.starts_with(expected)) return false;
  text.remove_prefix(expected.size());
  return true;
}

bool TakePrimary(std::string_view& text) {
  return std::any_of(std::begin(kPrimaryWords), std::end(kPrimaryWords),
                     [&text](std::string_view word) { return Take(text, word); });
}

std::optional<uint64_t> TakeDigits(std::string_view& text) {
  const size_t size = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::optional<uint64_t> number = ParseUint64(text.substr(0, size));
  if (number) text.remove_prefix(size);
  return number;
}

constexpr std::string_view kEllipses[] = {"...", "\xe2\x80\xa6"};

std::string_view IdPartOf(std::string_view text) {
  size_t end = text.find_first_of(" (");
  for (const std::string_view ellipsis : kEllipses) end = std::min(end, text.find(ellipsis));
  return text.substr(0, end);
}

// "ID", "ID (name)", "ID (name) for epoch 7", "ID name", "ID...(name)".
NamedNode NodeOf(std::string_view text, LogMeaning& meaning) {
  NamedNode node{.id = std::string(IdPartOf(text))};
  text.remove_prefix(node.id.size());
  for (const std::string_view ellipsis : kEllipses) {
    // With the end of the id, if that was kept.
    if (Take(text, ellipsis)) text.remove_prefix(std::min(text.find_first_of(" ("), text.size()));
  }
  constexpr std::string_view kEpoch = " for epoch ";
  if (const size_t at = text.rfind(kEpoch); at != std::string_view::npos) {
    std::string_view digits = text.substr(at + kEpoch.size());
    if (const auto epoch = TakeDigits(digits); epoch && digits.empty()) {
      meaning.epoch = *epoch;
      text = text.substr(0, at);
    }
  }
  while (text.starts_with(' ') || text.starts_with('(')) text.remove_prefix(1);
  text = text.substr(0, text.find(')'));
  while (text.ends_with(' ')) text.remove_suffix(1);
  // Names have no spaces: this is the rest of the message, or a remark.
  if (text.find(' ') == std::string_view::npos) node.name = std::string(text);
  return node;
}

// An id is hexadecimal. People shorten ids, or put "node1" in their place; "xxx" may stand for several nodes, and is none.
bool IsNode(std::string_view text) {
  const std::string_view id = IdPartOf(text);
  if (id.size() >= 4 && id.find_first_not_of("0123456789abcdef") == id.npos) return id.size() <= 40;
  return id.size() < 40 && id.find_first_of("0123456789") != id.npos &&
         std::ranges::all_of(id, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
         });
}

bool Put(char place, std::string_view value, LogMeaning& meaning) {
  if (place == '*') meaning.details = std::string(value);
  if (place != '@' && place != '&') return true;
  if (!IsNode(value)) return false;
  (place == '@' ? meaning.about : meaning.from) = NodeOf(value, meaning);
  return true;
}

bool TakeNumber(char place, std::string_view& text, LogMeaning& meaning, int& amounts) {
  const std::optional<uint64_t> number = TakeDigits(text);
  if (!number) return false;
  if (place == '#') {
    meaning.epoch = *number;
  } else {
    constexpr uint64_t kAmountMax = 1'000'000'000'000;  // of ms, of which people make ns
    const bool is_offset = meaning.kind >= Kind::kLeadsFrom && meaning.kind <= Kind::kEndsWrites;
    const uint64_t most = is_offset ? INT64_MAX : kAmountMax;
    (amounts++ == 0 ? meaning.amount : meaning.of) = static_cast<int64_t>(std::min(*number, most));
  }
  return true;
}

// Returns where `next` follows the value of a place. The name behind an id may hold any character: "ID (192.0.2.1:6379): ...".
size_t EndOfPlace(char place, std::string_view text, std::string_view next) {
  if (next.empty()) return text.size();
  const size_t name = IdPartOf(text).size();
  const bool named = (place == '@' || place == '&') && text.substr(name).starts_with(" (");
  const size_t end = named ? text.find(next, text.find(')', name)) : std::string_view::npos;
  return end == std::string_view::npos ? text.find(next) : end;
}

// Returns the text before the pattern's first place.
constexpr std::string_view LiteralOf(std::string_view pattern) {
  return pattern.substr(0, pattern.starts_with("***") ? 3 : pattern.find_first_of("@&~*#%$"));
}

bool Matches(std::string_view pattern, std::string_view text, LogMeaning& meaning) {
  int amounts = 0;
  while (!pattern.empty()) {
    const char place = pattern[0];
    if (const std::string_view literal = LiteralOf(pattern); !literal.empty()) {
      if (!Take(text, literal)) return false;
      pattern.remove_prefix(literal.size());
      continue;
    }
    pattern.remove_prefix(1);
    if (place == '$') {
      if (!TakePrimary(text)) return false;
    } else if (place == '#' || place == '%') {
      if (!TakeNumber(place, text, meaning, amounts)) return false;
    } else {
      // Up to what comes next in the pattern.
      const size_t end = EndOfPlace(place, text, LiteralOf(pattern));
      if (end == std::string_view::npos || !Put(place, text.substr(0, end), meaning)) return false;
      text.remove_prefix(end);
    }
  }
  return true;
}

// The first literal of each row.
constexpr auto kLiterals = [] {
  std::array<std::string_view, std::size(kRows)> literals;
  for (size_t i = 0; i < literals.size(); ++i) {
    const std::string_view pattern = kRows[i].pattern;
    literals[i] = LiteralOf(pattern.substr(LiteralOf(pattern).empty() ? 1 : 0));
  }
  return literals;
}();

// Rejects most rows before a meaning is built for them.
bool MayMatch(size_t row, std::string_view text) {
  const char first = kRows[row].pattern[0];
  if (first == '~') return text.find(kLiterals[row]) != std::string_view::npos;
  if (first == '$') return TakePrimary(text) && text.starts_with(kLiterals[row]);
  return text.starts_with(first) && text.starts_with(kLiterals[row]);
}

// norn: "Ballot 12 denied by ID: why; it promised 13", written by the candidate.
std::optional<LogMeaning> DeniedBallot(std::string_view message) {
  LogMeaning meaning{.kind = Kind::kDeniesVote, .said_by_about = true};
  if (!Matches("Ballot # denied by @: *;", message, meaning)) return std::nullopt;
  for (const ReasonRow& row : Reasons()) {
    if (!row.norn.empty() && row.norn == meaning.details) meaning.reason = row.reason;
  }
  return meaning;
}

// Valkey after 9.1: "Failover auth NACK [already-voted] from ID (name) for epoch 11 (NACKs 1/7)", written by the candidate.
std::optional<LogMeaning> DeniedVote(std::string_view message) {
  LogMeaning meaning{.kind = Kind::kDeniesVote, .said_by_about = true};
  if (!Matches("Failover auth NACK [*] from @ (NACKs", message, meaning)) return std::nullopt;
  constexpr std::pair<std::string_view, Reason> kReasons[] = {
      {"already", Reason::kAlreadyVoted},   {"safe", Reason::kNotReady},
      {"is-primary", Reason::kNotAReplica}, {"no-primary", Reason::kPrimaryUnknown},
      {"unknown", Reason::kPrimaryUnknown}, {"up", Reason::kPrimaryUp},
      {"config", Reason::kOldSlots},        {"epoch", Reason::kOldEpoch}};
  for (const auto& [word, reason] : kReasons) {
    if (meaning.details.find(word) == std::string::npos) continue;
    meaning.reason = reason;
    break;
  }
  return meaning;
}

}  // namespace

std::optional<LogMeaning> MeaningOf(std::string_view message) {
  if (IsSentinelEvent(message)) {
    return LogMeaning{.kind = Kind::kSentinel, .details = std::string(message)};
  }
  for (size_t i = 0; i < std::size(kRows); ++i) {
    if (!MayMatch(i, message)) continue;
    const Row& row = kRows[i];
    LogMeaning meaning{
        .fact = row.fact, .kind = row.kind, .amount = row.amount, .reason = row.reason};
    if (!Matches(row.pattern, message, meaning)) continue;
    if (!row.details.empty()) meaning.details = row.details;
    // "Needed quorum: 2. Number of votes received so far: 1"
    if (row.kind == Kind::kCountsVotes) std::swap(meaning.amount, meaning.of);
    return meaning;
  }
  if (std::optional<LogMeaning> sync = SyncMeaningOf(message)) return sync;
  // Valkey after 9.1, written by the candidate.
  LogMeaning granted{.kind = Kind::kGrantsVote, .said_by_about = true};
  if (Matches("Failover auth ACK from @ (ACKs", message, granted)) return granted;
  if (std::optional<LogMeaning> denied = DeniedVote(message)) return denied;
  return DeniedBallot(message);
}

std::vector<Wording> Wordings() {
  std::vector<Wording> wordings;
  for (const Row& row : kRows) wordings.push_back({row.pattern, row.releases});
  return wordings;
}

}  // namespace norn::scenarios
