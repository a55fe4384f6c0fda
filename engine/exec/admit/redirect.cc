#include "engine/exec/admit/redirect.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/key_slot.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/command/errors.h"
#include "engine/command/exec_conditions.h"
#include "engine/command/table.h"
#include "engine/config/durability.h"
#include "engine/exec/admit/data_use.h"
#include "engine/exec/admit/gates.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/admit/script_flags.h"
#include "engine/families/linked_keys.h"
#include "engine/families/reach.h"

namespace norn {
namespace {

using cluster::kNoRoute;
using cluster::RouteIndex;
using cluster::SlotRoutes;

constexpr std::string_view kKeyInDoubt =
    "TRYAGAIN The target of the slot has yet to drop its copy of a key whose move broke off";

struct PlacedKey {
  std::string_view key;
  DbIndex db;
  bool follows_links = false;  // the command also needs the keys that its value names
  bool belongs_here = false;   // even if it is absent
};

// Collects the keys of a command or transaction into a SlotQuery.
class KeySurvey {
 public:
  // Adds the slot of a name that is no key: a channel or a cursor.
  void AddSlotOf(std::string_view name) {
    const SlotId slot = KeySlot(name);
    if (!query_) query_.emplace().slot = slot;
    query_->several_slots |= slot != query_->slot;
  }
  void Add(const PlacedKey& placed) {
    AddSlotOf(placed.key);
    keys_.push_back(placed);
    query_->several_keys |= placed.key != keys_[0].key || placed.db != keys_[0].db;
  }
  // Returns nullopt if no name was added.
  std::optional<SlotQuery> Take() { return query_; }
  void MarkSeveralDbs() {
    if (query_) query_->several_dbs = true;
  }
  void MarkByPattern() {
    if (query_) query_->by_pattern = true;
  }
  const std::vector<PlacedKey>& keys() const { return keys_; }

 private:
  std::optional<SlotQuery> query_;
  std::vector<PlacedKey> keys_;
};

// MOVE and COPY ... DB take a key to another database.
bool LeavesItsDb(const CommandSpec& spec, std::span<const std::string_view> words, DbIndex db) {
  for (size_t at = 3; spec.Has(kMayLeaveDb) && at + 1 < words.size(); ++at) {
    if (WordIs(words[at], "db") && ParseInt64(words[at + 1]) != int64_t{db.value}) return true;
  }
  return spec.Has(kLeavesDb);
}

// Tells whether the command names a slot by a cursor, as CLUSTERSCAN does.
bool HasCursor(const CommandSpec& spec) {
  return spec.key_spec_count > 0 && (spec.key_specs[0].flags & kKeyNotKey) != 0 &&
         !spec.Has(kPubSub);
}

void AddKeys(const CommandSpec& spec, std::span<const std::string_view> words, DbIndex db,
             KeySurvey& survey) {
  if (spec.key_spec_count == 0 && !spec.Has(kRunsMulti)) return;
  if (HasCursor(spec) && words[1] == "0") return;  // begins anywhere
  const auto keys = FindKeys(spec, words, /*channels=*/true);
  if (!keys) return;  // Valkey: the handler says what is wrong with the words
  const bool names_keys = !spec.Has(kPubSub) && !HasCursor(spec);
  const bool follows_links = spec.Has(kFollowsLinks) && NeedsLinkedKeys(spec, words);
  for (const KeyPosition& key : *keys) {
    const std::string_view name = words[key.word];
    names_keys ? survey.Add({name, db, follows_links}) : survey.AddSlotOf(name);
  }
  if (LeavesItsDb(spec, words, db)) survey.MarkSeveralDbs();
  if (spec.PlacementOf(words) != spec.placement) survey.MarkByPattern();
}

struct Surveyed {
  SlotQuery query;
  std::vector<PlacedKey> keys;
  bool brings_key = false;               // RESTORE-ASKING
  bool queued = false;                   // it does not run yet
  std::vector<std::string> linked = {};  // the bytes of the keys that AddLinkedKeys has added
};

// Returns the keys of a command, or of the transaction that it executes. Returns nullopt if there
// are none.
std::optional<Surveyed> Survey(const CommandRef& command, const Session& session,
                               const ExecutorState& state) {
  // The shard channels of an endpoint's client are fed from every node (engine/pubsub/feeds.h).
  if (session.endpoint.client != nullptr && command.spec->ChangesSubscriptions())
    return std::nullopt;
  KeySurvey survey;
  const bool exec = command.spec->Has(kRunsMulti);
  if (exec && !ParseExecConditions(command.Words())) return std::nullopt;  // any node refuses it
  bool write = command.spec->Has(kWrite);
  bool scripted = IsWritingScript(*command.spec);
  bool channels = command.spec->Has(kPubSub);
  DbIndex db = session.db;
  if (exec && session.transaction.open) AddKeys(*command.spec, command.Words(), db, survey);
  for (const QueuedCommand& queued : session.transaction.queue) {
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    db = DbAfter(*queued.spec, words, db, state.options().databases);
    if (!exec) continue;
    AddKeys(*queued.spec, words, db, survey);
    write |= queued.spec->Has(kWrite);
    scripted |= IsWritingScript(*queued.spec);
    channels |= queued.spec->Has(kPubSub);
  }
  if (!exec) AddKeys(*command.spec, command.Words(), db, survey);
  std::optional<SlotQuery> query = survey.Take();
  if (!query) return std::nullopt;
  query->write = write;
  query->scripted = scripted;
  query->keyless = survey.keys().empty();
  query->channels = channels && query->keyless;
  query->migrate = command.spec->Has(kMigratesKeys);
  query->asking = session.asking || command.spec->Has(kAsking);
  query->readonly_client = session.readonly;
  return Surveyed{*query, survey.keys(), command.spec->Has(kAsking),
                  session.transaction.open && !exec};
}

// Tells whether the command has one key at a fixed position. Most do, and need no list of keys.
bool HasOneKeyOnly(const CommandRef& command) {
  const CommandSpec& spec = *command.spec;
  return spec.simple_keys && spec.first_key > 0 && spec.first_key == spec.last_key &&
         static_cast<uint32_t>(spec.first_key) < command.word_count;
}

// Returns the node that takes the writes of this node's shard, according to the routes.
RouteIndex MyPrimary(const SlotRoutes& routes) {
  return routes.is_primary ? routes.self : routes.primary;
}

enum class Opening : uint8_t { kClosed, kMigrating, kImporting };

Opening OpeningOf(SlotId slot, const SlotRoutes& routes, bool readonly_client) {
  if (!routes.is_primary && !readonly_client) return Opening::kClosed;
  const RouteIndex owner = routes.OwnerOf(slot);
  if (owner == MyPrimary(routes) && routes.migrating.contains(slot)) return Opening::kMigrating;
  return routes.importing.contains(slot) ? Opening::kImporting : Opening::kClosed;
}

// Applies the rules of a slot that is being moved. Returns nullopt if they make no difference.
std::optional<SlotVerdict> JudgeOpenSlot(const SlotRoutes& routes, const SlotQuery& query,
                                         Opening opening) {
  if (opening == Opening::kClosed) return std::nullopt;
  if (query.migrate && routes.is_primary) return SlotVerdict{SlotAnswer::kServe};
  const bool invited = opening == Opening::kImporting && query.asking;
  // Valkey: of 9.0, as are several databases in a cluster.
  if (query.several_dbs || (query.by_pattern && (opening == Opening::kMigrating || invited))) {
    return SlotVerdict{SlotAnswer::kTryAgain};
  }
  const bool beyond_invitation = invited && (query.several_keys || query.unasked);
  if (!query.keyless && (opening == Opening::kMigrating || beyond_invitation)) {
    if (!query.census) return SlotVerdict{SlotAnswer::kNeedsCensus};
    if (query.census->missing > 0) {
      const bool elsewhere = opening == Opening::kMigrating && query.census->existing == 0;
      if (elsewhere) return SlotVerdict{SlotAnswer::kAsk, routes.migrating.at(query.slot)};
      return SlotVerdict{SlotAnswer::kTryAgain};
    }
  }
  if (invited) return SlotVerdict{SlotAnswer::kServe};
  return std::nullopt;
}

bool IsOpen(SlotId slot, const SlotRoutes& routes) {
  return routes.migrating.contains(slot) || routes.importing.contains(slot);
}

SlotQuery::Census Count(const std::vector<PlacedKey>& keys, ExecutorState& state, Moment moment) {
  moment.touch = false;
  moment.count = false;
  moment.deletes_expired = false;
  if (state.options().target_sync_replicas != 0) moment.expires = false;  // S9 of sync_keeper.h
  SlotQuery::Census census;
  for (const PlacedKey& placed : keys) {
    const Key key = state.view().MakeKey(placed.key);
    const bool here = static_cast<bool>(state.view().DbFor(key, placed.db).Find(key, moment));
    ++(here || placed.belongs_here ? census.existing : census.missing);
  }
  return census;
}

bool Refuses(const SlotVerdict& verdict) {
  return verdict.answer != SlotAnswer::kServe && verdict.answer != SlotAnswer::kNeedsCensus;
}

SlotVerdict Judge(const SlotQuery& query, const ExecutorState& state) {
  return JudgeSlot(state.routes, query,
                   {.reads = state.options().cluster_allow_reads_when_down &&
                             !NORN_PLANTED("no-reads-when-down"),
                    .channels = state.options().cluster_allow_pubsubshard_when_down});
}

}  // namespace

SlotVerdict JudgeSlot(const SlotRoutes& routes, const SlotQuery& query, const WhenDown& when_down) {
  const RouteIndex owner = routes.OwnerOf(query.slot);
  if (owner == kNoRoute) return {SlotAnswer::kUnbound};
  if (query.several_slots) return {SlotAnswer::kCrossSlot};
  if (!routes.state.ok) {
    if (!(query.channels ? when_down.channels : when_down.reads)) return {SlotAnswer::kDown};
    // Valkey: lets EXEC pass here, whose commands were asked when they were queued.
    if (query.write) return {SlotAnswer::kDownForWrites};
  }
  const Opening opening = OpeningOf(query.slot, routes, query.readonly_client);
  if (const auto open = JudgeOpenSlot(routes, query, opening)) return *open;
  if (routes.is_primary && owner == routes.self) return {SlotAnswer::kServe};
  const bool may_read_here =
      !routes.is_primary && (query.readonly_client || query.channels) && !query.write;
  if (may_read_here && owner == routes.primary) return {SlotAnswer::kServe};
  return {SlotAnswer::kMoved, NORN_PLANTED("first-route") ? RouteIndex{0} : owner};
}

cluster::Redirect RedirectOf(const SlotVerdict& verdict, SlotId slot, const SlotRoutes& routes,
                             const Session& session) {
  using Kind = cluster::Redirect::Kind;
  CHECK(verdict.answer == SlotAnswer::kMoved || verdict.answer == SlotAnswer::kAsk);
  return {verdict.answer == SlotAnswer::kAsk ? Kind::kAsk : Kind::kMoved, slot,
          routes.nodes.at(verdict.to).EndpointFor(session.came_by_ipv6(), session.tls)};
}

namespace {

// Returns the error for an answer that refuses and names no other node.
std::string TextOfAnswer(SlotAnswer answer, const SlotRoutes& routes) {
  switch (answer) {
    case SlotAnswer::kTryAgain:
      return "TRYAGAIN Multiple keys request during rehashing of slot";
    case SlotAnswer::kInDoubt:
      return std::string(kKeyInDoubt);
    case SlotAnswer::kCrossSlot:
      return "CROSSSLOT Keys in request don't hash to the same slot";
    case SlotAnswer::kUnbound:
      // A starting node has its data a moment before it knows its slots. Clients retry after
      // LOADING.
      return routes.owners.empty() ? std::string(kStillLoading)
                                   : "CLUSTERDOWN Hash slot not served";
    case SlotAnswer::kDown:
      return "CLUSTERDOWN The cluster is down";
    case SlotAnswer::kDownForWrites:
      return "CLUSTERDOWN The cluster is down and only accepts read commands";
    case SlotAnswer::kMoved:
    case SlotAnswer::kAsk:
    case SlotAnswer::kServe:
    case SlotAnswer::kNeedsCensus:
      break;
  }
  CHECK_MSG(false, "a verdict that refuses nothing has no text");
  return {};
}

}  // namespace

Refusal RefusalOf(const SlotVerdict& verdict, SlotId slot, const SlotRoutes& routes,
                  const Session& session) {
  if (verdict.answer == SlotAnswer::kMoved || verdict.answer == SlotAnswer::kAsk) {
    return Refusal(RedirectOf(verdict, slot, routes, session));
  }
  return Refusal(TextOfAnswer(verdict.answer, routes));
}

// ---- without slot rules ----

namespace {

// Tells whether the command touches exactly one key. SORT's patterns and the rules of time series
// lead to keys that a command does not name.
bool KeepsToOneKey(const CommandRef& command) {
  return HasOneKeyOnly(command) && !command.spec->Has(kFollowsLinks) &&
         command.spec->PlacementOf(command.Words()) == Placement::kKeys;
}

// Returns an empty refusal if this node has the data, and its role allows the command.
Refusal RefusalByRole(const DataUse& use, SlotId slot, const Session& session,
                      const SlotRoutes& routes) {
  const RouteIndex owner = routes.OwnerOf(slot);
  const bool uncovered = routes.is_primary && owner == routes.self &&
                         routes.state.reason == cluster::StateReason::kSlotsUncovered;
  if (owner == kNoRoute || uncovered) return Refusal(TextOfAnswer(SlotAnswer::kUnbound, routes));
  // Only a member without cluster-single-shard can have taken some of the slots.
  if (routes.nodes.size() > 1 && std::ranges::count(routes.owners, owner) != kSlotCount) {
    return Refusal("CLUSTERDOWN cluster-single-shard is set, but one shard does not own all slots");
  }
  const bool has_data = routes.ShardServes(slot);
  if (has_data && routes.is_primary) return {};
  const bool reads_here = has_data && !use.write && session.readonly;
  if (session.follows_redirects && !session.endpoint.routed && !session.executing && !reads_here) {
    return Refusal("REDIRECT " +
                   routes.nodes[owner].EndpointFor(session.came_by_ipv6(), session.tls));
  }
  if (has_data && !use.write && (session.readonly || !session.endpoint.routed)) return {};
  if (session.endpoint.routed) return RefusalOf({SlotAnswer::kMoved, owner}, slot, routes, session);
  if (has_data) return Refusal(std::string(kReadOnlyReplica));
  return Refusal(use.write ? "READONLY This node holds no data"
                           : "CLUSTERDOWN This node holds no data");
}

// Returns the error of a primary that may not serve now. Empty: this node may serve, or is a
// replica.
std::string TextWithoutLease(bool write, const Session& session, const ExecutorState& state,
                             Instant now) {
  if (!state.routes.is_primary) return {};
  std::string fenced = FenceText(write, session, state, now);
  if (!fenced.empty()) return fenced;
  const bool serves = write
                          ? state.routes.state.ok && now < state.fence.until
                          : state.routes.state.ok || state.options().cluster_allow_reads_when_down;
  return serves ? "" : TextOfAnswer(SlotAnswer::kDown, state.routes);
}

Refusal RefusalBeforeLocksOfOneShard(CommandRef& command, const Session& session,
                                     const ExecutorState& state) {
  const DataUse use = DataUseOf(command, session);
  if (!use.any) return {};
  // As in any cluster, an operator may count and flush the keys of a node that serves none.
  if (!use.keys && !session.endpoint.routed) {
    const bool leads = state.routes.is_primary && state.routes.ShardServes(SlotId{0});
    if (leads ? !(use.write || state.fence.reads) : !session.follows_redirects) return {};
  }
  bool one_key = KeepsToOneKey(command);
  if (NORN_PLANTED("single-first-slot")) one_key = use.keys && command.spec->simple_keys;
  const auto first = static_cast<size_t>(command.spec->first_key);
  const SlotId slot = one_key ? KeySlot(command.words[first]) : SlotId{0};
  if (!state.stable_slots.Contains(slot)) {
    Refusal refusal = RefusalByRole(use, slot, session, state.routes);
    if (!refusal.empty()) return refusal;
  }
  command.slot = slot.value;
  command.spans_slots = !one_key;
  return {};
}

}  // namespace

std::string ReasonToWait(const CommandRef& command, const Session& session,
                         const ExecutorState& state) {
  CHECK(state.single_server && command.has_slot());
  if (session.endpoint.routed || !state.routes.is_primary) return {};
  const Instant now = state.env.clock().Now();
  if (ServesAtAGlance(command, state, now)) return {};
  const DataUse use = DataUseOf(command, session);
  if (!RefusalByRole(use, SlotId{command.slot}, session, state.routes).empty()) return {};
  const bool script_writes =
      use.scripted && (FlagsWithScripts(command, session, state) & (kWrite | kMayReplicate)) != 0;
  return TextWithoutLease(use.write || script_writes, session, state, now);
}

bool MayBeReplaced(const ExecutorState& state) {
  return !state.routes.state.ok || state.env.clock().Now() >= state.fence.until;
}

// ---- both kinds of cluster ----

Refusal RedirectBeforeLocks(CommandRef& command, const Session& session,
                            const ExecutorState& state) {
  command.slot = CommandRef::kNoSlot;
  if (session.from_primary) return {};
  if (state.single_server) return RefusalBeforeLocksOfOneShard(command, session, state);
  if (HasOneKeyOnly(command)) {
    const SlotId slot = KeySlot(command.words[command.spec->first_key]);
    command.slot = slot.value;
    if (state.stable_slots.Contains(slot) || state.routes.held.Contains(slot)) return {};
  }
  if (command.spec->key_spec_count == 0 && !command.spec->Has(kRunsMulti)) return {};
  std::optional<Surveyed> surveyed = Survey(command, session, state);
  if (!surveyed) return {};
  if (surveyed->query.scripted && !state.routes.is_primary) {
    surveyed->query.write |= (FlagsWithScripts(command, session, state) & kWrite) != 0;
  }
  if (state.routes.held.Contains(surveyed->query.slot)) {
    command.slot = surveyed->query.slot.value;
    return {};
  }
  const SlotVerdict verdict = Judge(surveyed->query, state);
  if (Refuses(verdict)) return RefusalOf(verdict, surveyed->query.slot, state.routes, session);
  command.slot = surveyed->query.slot.value;
  return {};
}

std::string FenceText(bool write, const Session& session, const ExecutorState& state, Instant now) {
  using Why = cluster::WriteFence::Refusal;
  const cluster::WriteFence& fence = state.fence;
  if (!fence.reads || !state.routes.is_primary) return {};
  if (fence.refusal == Why::kOldNodes) {
    return "CLUSTERDOWN Synchronous replication needs every node to be norn";
  }
  if (fence.refusal == Why::kUnfit) {
    return "CLUSTERDOWN This primary may lack acknowledged writes: see its log";
  }
  if (!write && config::AllowsReadsWithoutLease(state.options())) return {};
  if (now >= fence.until && (write || !NORN_PLANTED("sync-unfenced-read"))) {
    return "CLUSTERDOWN The cluster is down";
  }
  if (!write || fence.refusal == Why::kNone) return {};
  if (fence.refusal == Why::kStalled) {
    return session.skips_commits ? "" : "CLUSTERDOWN A member of the in-sync set does not answer";
  }
  return fence.refusal == Why::kLagging
             ? "CLUSTERDOWN The in-sync set lags by more than durability-max-lag"
             : "CLUSTERDOWN Fewer synchronous replicas than min-sync-replicas";
}

bool HasOpenSlot(const CommandRef& command, const ExecutorState& state) {
  if (!command.has_slot() || state.single_server) return false;
  const SlotId slot{command.slot};
  if (state.routes.held.Contains(slot)) return false;  // EXEC will wait
  return IsOpen(slot, state.routes);
}

namespace {

bool OnlyChannels(const SlotQuery& query) { return query.channels && !query.write; }

// Tells whether a key of the command may exist at both ends of a move, and the verdict would let
// the copies differ or send a client to the target's copy. A script may have written that copy as
// an undeclared key, so with synchronous replication the local copy is not read either.
bool MeetsDoubt(const Surveyed& surveyed, SlotAnswer answer, ExecutorState& state) {
  const SlotQuery& query = surveyed.query;
  if (!state.routes.is_primary || !state.routes.migrating.contains(query.slot)) return false;
  const bool needs_latest = query.write || query.scripted || state.waits_for_commits();
  const bool uses_copy = answer == SlotAnswer::kServe && needs_latest;
  if (query.migrate || query.keyless || !(uses_copy || answer == SlotAnswer::kAsk)) return false;
  return std::ranges::any_of(surveyed.keys, [&](const PlacedKey& placed) {
    return state.node.migration().IsInDoubt(query.slot, placed.key);
  });
}

// Records the command's writes to a slot that is being imported (F4 of
// net/migration/key_discards.h). Requires that the command is served.
void NoteImportedWrites(const Surveyed& surveyed, ExecutorState& state) {
  const SlotQuery& query = surveyed.query;
  if (!query.asking || !query.write || surveyed.queued || surveyed.brings_key) return;
  if (!state.routes.is_primary || !state.routes.importing.contains(query.slot)) return;
  for (const PlacedKey& placed : surveyed.keys) {
    state.node.migration().NoteWritten(query.slot, placed.db, placed.key);
  }
}

// In an open slot, the other ends of compaction rules count as keys of the command.
void AddLinkedKeys(Surveyed& surveyed, ExecutorState& state) {
  SlotQuery& query = surveyed.query;
  if (query.several_slots || !IsOpen(query.slot, state.routes)) return;
  std::vector<DbIndex> dbs;
  for (const PlacedKey& placed : surveyed.keys) {
    const Key key = state.view().MakeKey(placed.key);
    if (!placed.follows_links) continue;
    const EntryRef found = state.view().DbFor(key, placed.db).Peek(key);
    if (!found) continue;
    for (std::string& name : LinkedKeysOf(*found)) {
      if (name.empty() || KeySlot(name) != query.slot) continue;
      surveyed.linked.push_back(std::move(name));
      dbs.push_back(placed.db);
    }
  }
  for (size_t i = 0; i < dbs.size(); ++i) surveyed.keys.push_back({surveyed.linked[i], dbs[i]});
  query.several_keys |= !dbs.empty();
}

std::vector<PlacedKey> WatchedIn(SlotId slot, const Session& session) {
  std::vector<PlacedKey> keys;
  for (const WatchedKey& watched : session.watched) {
    if (watched.slot == slot) keys.push_back({watched.key, watched.db});
  }
  return keys;
}

// At the target of a move: marks the keys that the source is known to lack. The source replies -ASK
// to a command only if it lacks all of the command's keys. A transaction may have been sent here
// for the key that it watches. Only an endpoint is trusted to ask the source before each further
// WATCH.
// Valkey: serves no command with several keys of which one is absent, and ignores WATCH.
void MarkAskedKeys(Surveyed& surveyed, const CommandSpec& spec, const Session& session) {
  if (!session.transaction.open) {
    const bool asked = spec.Has(kBlocking) || (spec.Has(kWatches) && ServesEndpoint(session));
    for (PlacedKey& placed : surveyed.keys) placed.belongs_here = asked;
    return;
  }
  const std::vector<PlacedKey> watched = WatchedIn(surveyed.query.slot, session);
  surveyed.query.unasked = !watched.empty();
  if (watched.size() > 1 && !ServesEndpoint(session)) return;
  for (PlacedKey& placed : surveyed.keys) {
    placed.belongs_here = std::ranges::any_of(watched, [&](const PlacedKey& one) {
      return one.key == placed.key && one.db == placed.db;
    });
  }
}

void MarkKeysOfScript(Surveyed& surveyed, const ScriptSlots& slots) {
  surveyed.query.unasked = true;
  for (PlacedKey& placed : surveyed.keys) {
    placed.belongs_here =
        (placed.db == slots.db && std::ranges::count(slots.declared, placed.key) > 0) ||
        slots.found.contains({placed.db.value, std::string(placed.key)});
  }
}

// Judges a call of a script that has written. Only the location of its keys can refuse such a call.
SlotVerdict JudgeKeysOnly(Surveyed& surveyed, ExecutorState& state, Moment moment) {
  AddLinkedKeys(surveyed, state);
  SlotQuery& query = surveyed.query;
  query.census = Count(surveyed.keys, state, moment);
  const Opening opening = OpeningOf(query.slot, state.routes, query.readonly_client);
  SlotVerdict verdict = JudgeOpenSlot(state.routes, query, opening).value_or(SlotVerdict());
  if (MeetsDoubt(surveyed, verdict.answer, state)) verdict.answer = SlotAnswer::kInDoubt;
  if (!Refuses(verdict)) NoteImportedWrites(surveyed, state);
  return verdict;
}

SlotVerdict JudgeUnderLocks(Surveyed& surveyed, ExecutorState& state, Moment moment, Instant now) {
  AddLinkedKeys(surveyed, state);
  SlotQuery query = surveyed.query;
  SlotVerdict verdict = Judge(query, state);
  if (verdict.answer == SlotAnswer::kNeedsCensus) {
    query.census = Count(surveyed.keys, state, moment);
    verdict = Judge(query, state);
  }
  if (!Refuses(verdict) && query.write && state.routes.is_primary && now >= state.fence.until) {
    verdict.answer = SlotAnswer::kDown;
  }
  if (MeetsDoubt(surveyed, verdict.answer, state)) verdict.answer = SlotAnswer::kInDoubt;
  if (!Refuses(verdict)) NoteImportedWrites(surveyed, state);
  return verdict;
}

// Returns the fence's error if that takes precedence over the verdict.
std::string FenceTextAfter(const SlotVerdict& verdict, bool write, const Session& session,
                           const ExecutorState& state, Instant now) {
  if (Refuses(verdict) && verdict.answer != SlotAnswer::kDown) return {};
  return FenceText(write, session, state, now);
}

std::string TextInScript(SlotAnswer answer, const CommandSpec& spec) {
  switch (answer) {
    case SlotAnswer::kDownForWrites:
      return "ERR Script attempted to execute a write command while the cluster is down and "
             "readonly";
    case SlotAnswer::kDown:
      return "ERR Script attempted to execute a command while the cluster is down";
    case SlotAnswer::kCrossSlot:
      return fmt::format(
          "ERR Command '{}' in script attempted to access keys that don't hash to the same slot",
          spec.full_name);
    case SlotAnswer::kTryAgain:
      return fmt::format(
          "ERR Unable to execute command '{}' in script because undeclared keys were accessed "
          "during "
          "rehashing of the slot",
          spec.full_name);
    case SlotAnswer::kInDoubt:
      return std::string(kKeyInDoubt);
    case SlotAnswer::kUnbound:
      return "ERR Script attempted to access a slot not served";
    default:
      return "ERR Script attempted to access a non local key in a cluster node";
  }
}

// Returns the error with which a script that has not written is refused as a whole, so that its
// client can send it again. Empty: at most this call fails.
// Valkey: always fails only the call, but has neither leases nor endpoints.
std::string TextForWholeScript(const SlotVerdict& verdict, bool write, const Session& session,
                               const ExecutorState& state, Instant now) {
  std::string fenced = FenceTextAfter(verdict, write, session, state, now);
  if (!fenced.empty()) return fenced;
  const bool down =
      verdict.answer == SlotAnswer::kDown || verdict.answer == SlotAnswer::kDownForWrites;
  const bool lacks_lease = state.routes.state.ok;
  return down && (lacks_lease || ServesEndpoint(session))
             ? TextOfAnswer(verdict.answer, state.routes)
             : "";
}

struct SlotRefusal {
  SlotAnswer answer = SlotAnswer::kServe;  // also kServe if only the fence refuses
  Refusal told = {};                       // empty: the command may run
};

Refusal RefusalUnderLocksOfOneShard(const CommandRef& command, const Session& session,
                                    const ExecutorState& state, Instant now) {
  const SlotId slot{command.slot};
  const DataUse use = DataUseOf(command, session);
  Refusal refusal = RefusalByRole(use, slot, session, state.routes);
  if (!refusal.empty()) return refusal;
  return Refusal(TextWithoutLease(use.write, session, state, now));
}

// A script that has written is not refused (R5 of script_run.h).
std::string TextInScriptOfOneShard(const CommandRef& command, const Session& session,
                                   const ExecutorState& state, Instant now, ScriptSlots* slots) {
  const DataUse use = DataUseOf(command, session);
  if (slots->wrote || !use.any) return {};
  const Refusal by_role = RefusalByRole(use, SlotId{0}, session, state.routes);
  if (by_role.redirect) return std::string(kReadOnlyReplica);
  if (!by_role.empty()) return by_role.text;
  std::string text = TextWithoutLease(use.write, session, state, now);
  slots->fenced = !text.empty();
  return text;
}

SlotRefusal SlotRefusalUnderLocks(const CommandRef& command, const Session& session,
                                  ExecutorState& state, Moment moment, Instant now,
                                  OnRedirectedWrite on_ask) {
  std::optional<Surveyed> surveyed = Survey(command, session, state);
  if (!surveyed) return {};
  const SlotQuery& query = surveyed->query;
  if (OpeningOf(query.slot, state.routes, query.readonly_client) == Opening::kImporting) {
    MarkAskedKeys(*surveyed, *command.spec, session);
  }
  SlotVerdict verdict = JudgeUnderLocks(*surveyed, state, moment, now);
  // A transaction cannot run at the target while a key that it watches is here.
  if (verdict.answer == SlotAnswer::kAsk && session.transaction.open &&
      Count(WatchedIn(query.slot, session), state, moment).existing > 0) {
    verdict.answer = SlotAnswer::kTryAgain;
  }
  if (verdict.answer == SlotAnswer::kAsk && (query.write || query.scripted)) {
    for (const PlacedKey& placed : surveyed->keys) on_ask(state, placed.db, placed.key);
  }
  if (!Refuses(verdict) && OnlyChannels(surveyed->query)) return {};
  std::string fenced = FenceTextAfter(verdict, query.write, session, state, now);
  if (!fenced.empty() || !Refuses(verdict)) return {verdict.answer, Refusal(std::move(fenced))};
  return {verdict.answer, RefusalOf(verdict, surveyed->query.slot, state.routes, session)};
}

}  // namespace

Refusal RedirectUnderLocks(const CommandRef& command, const Session& session, ExecutorState& state,
                           Moment moment, Instant now, OnRedirectedWrite on_ask) {
  if (ServesAtAGlance(command, state, now)) return {};
  if (state.single_server) {
    return RefusalUnderLocksOfOneShard(command, session, state, now);
  }
  return SlotRefusalUnderLocks(command, session, state, moment, now, on_ask).told;
}

Refusal RedirectOfQueued(const CommandRef& command, const Session& session, ExecutorState& state,
                         Moment moment, Instant now, OnRedirectedWrite on_ask) {
  if (ServesAtAGlance(command, state, now)) return {};
  SlotRefusal refusal = SlotRefusalUnderLocks(command, session, state, moment, now, on_ask);
  if (refusal.answer == SlotAnswer::kDown && state.fence.Awaits(now)) return {};  // EXEC waits
  if (refusal.answer != SlotAnswer::kAsk) return std::move(refusal.told);
  const SlotId slot{command.slot};
  const Keyspace& keyspace = state.partitions[state.key_map.ShardOfSlot(slot)]->keyspace();
  return keyspace.MayHaveDuplicateIn(slot) ? Refusal() : std::move(refusal.told);
}

std::string RedirectInScript(const CommandRef& command, const Session& session,
                             ExecutorState& state, Moment moment, Instant now, ScriptSlots* slots) {
  if (state.single_server) return TextInScriptOfOneShard(command, session, state, now, slots);
  // The fence's error says that nothing was executed, so it is only for a script that has not
  // written.
  const auto fence_text = [&](const SlotVerdict& verdict) {
    if (slots->wrote) return std::string();
    std::string text = TextForWholeScript(verdict, command.spec->Has(kWrite), session, state, now);
    slots->fenced = !text.empty();
    return text;
  };
  std::optional<Surveyed> surveyed =
      command.spec->key_spec_count == 0 ? std::nullopt : Survey(command, session, state);
  if (!surveyed) return command.spec->Has(kWrite) ? fence_text({SlotAnswer::kServe}) : "";
  const SlotQuery& query = surveyed->query;
  const bool known = std::ranges::find(slots->served, query.slot) != slots->served.end();
  const bool goes_on = slots->wrote && known && !query.several_slots;
  const bool open = IsOpen(query.slot, state.routes);
  if (open) MarkKeysOfScript(*surveyed, *slots);
  if (!goes_on || NORN_PLANTED("half-event")) {
    const SlotVerdict verdict = JudgeUnderLocks(*surveyed, state, moment, now);
    std::string fenced = OnlyChannels(query) ? "" : fence_text(verdict);
    if (!fenced.empty()) return fenced;
    if (Refuses(verdict)) return TextInScript(verdict.answer, *command.spec);
  } else if (open && !state.routes.held.Contains(query.slot)) {  // else it opened during this run
    const SlotVerdict verdict = JudgeKeysOnly(*surveyed, state, moment);
    if (Refuses(verdict)) return TextInScript(verdict.answer, *command.spec);
  }
  for (const PlacedKey& placed : surveyed->keys) {
    if (open && !placed.belongs_here) slots->found.emplace(placed.db.value, placed.key);
  }
  if (known) return {};
  if (slots->one_only && !slots->served.empty()) {
    return "ERR Script attempted to access keys that do not hash to the same slot";
  }
  slots->served.push_back(query.slot);
  return {};
}

bool AwaitLeaveToWrite(Session& session, ExecutorState& state) {
  if (!state.cluster_mode) return true;
  // Routes change at once, but the role changes only after running scripts and transactions. If the
  // two differ, the node was replaced while this one ran.
  if (!state.routes.is_primary) return state.condition.replica;
  while (state.env.clock().Now() >= state.fence.until) {
    if (!state.waits.Wait("lease", session)) return false;
    if (!state.routes.is_primary) return false;
  }
  return true;
}

Refusal RedirectOfBlocked(SlotId slot, bool write, const Session& session,
                          const ExecutorState& state) {
  if (state.single_server && !session.endpoint.routed)
    return {};  // the client is closed if the node steps down
  const SlotRoutes& routes = state.routes;
  // Valkey: also where reads are allowed, because only a write could end the wait.
  if (!routes.state.ok) return RefusalOf({SlotAnswer::kDown}, slot, routes, session);
  const RouteIndex owner = routes.OwnerOf(slot);
  const bool reads_here =
      session.readonly && !write && !routes.is_primary && owner == routes.primary;
  const bool mine = routes.is_primary && owner == routes.self;
  if (owner == kNoRoute) {
    if (routes.importing.contains(slot)) return {};
    return RefusalOf({SlotAnswer::kUnbound}, slot, routes, session);
  }
  if (mine || reads_here || routes.importing.contains(slot)) return {};
  return RefusalOf({SlotAnswer::kMoved, owner}, slot, routes, session);
}

}  // namespace norn
