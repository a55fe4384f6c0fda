#include "net/migration/key_moves.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/subscriptions.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "net/wire/zero.h"

namespace norn::net {
namespace {

constexpr size_t kDiscardKeys = 1000;
constexpr Duration kSettlePatience = Duration::Seconds(2);
constexpr Duration kSettlePauseMin = Duration::Millis(5);
constexpr Duration kSettlePauseMax = Duration::Millis(200);
constexpr Duration kSettleWarnAfter = Duration::Seconds(5);

// M4: retrying does not help.
bool CannotTakePart(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || absl::IsUnimplemented(status);
}

// Returns the slots whose new keys are created in this node's shard.
SlotSet SlotsOfNewKeys(const cluster::SlotRoutes& routes) {
  SlotSet slots;
  const cluster::RouteIndex primary = routes.is_primary ? routes.self : routes.primary;
  const auto begin = routes.owners.begin();
  const auto end = primary == cluster::kNoRoute ? begin : routes.owners.end();
  const auto slot_at = [begin](auto at) { return SlotId{static_cast<uint16_t>(at - begin)}; };
  for (auto first = std::find(begin, end, primary); first != end;) {
    const auto gap = std::find_if(first, end, [primary](auto owner) { return owner != primary; });
    slots.SetRange({slot_at(first), slot_at(gap - 1)});
    first = std::find(gap, end, primary);
  }
  for (const auto& [slot, source] : routes.importing) slots.Set(slot);
  for (const auto& [slot, target] : routes.migrating) {
    if (target != cluster::kNoRoute && routes.ShardServes(slot)) slots.Clear(slot);
  }
  return slots;
}

}  // namespace

// One try to settle a slot.
struct KeyMoves::Attempt {
  SlotId slot;
  bool holds_token = false;
  Duration patience = {};
  std::vector<Credentials> credentials = {};  // in the order in which they are tried
  Doubts doubts = {};                         // as they were when it began
  uint64_t inheritance = 0;
  std::string source = {};
  PeerNode target = {};
  RespClient client = {};
};

KeyMoves::KeyMoves(MigrationContext& context, TlsEndpoint& tls)
    : context_(context),
      tls_(tls),
      doubts_(context.node.state(0).shard_count),
      settler_(context.node.env().executor()) {}

// ---- what is in doubt ----

void KeyMoves::OnRoutes(cluster::SlotRoutes& routes) {
  if (Here().slot_rules) InvalidateLeavingSlots(routes);
  std::erase_if(inherited_, [&](const auto& old) { return !routes.migrating.contains(old.first); });
  const bool starts = !std::exchange(has_routes_, true);
  if (starts || !routes.is_primary || context_.replication.following()) {
    ++inheritances_;
    for (const auto& [slot, target] : routes.migrating) inherited_[slot] = inheritances_;
  }
  routes.inherited = inherited_;
  if (!routes.is_primary) return;
  for (const auto& [slot, number] : inherited_) {
    if (routes.ShardServes(slot)) Watch(slot);
  }
}

ExecutorState& KeyMoves::Here() {
  return context_.node.state(static_cast<uint32_t>(context_.node.env().executor().Current()));
}

KeyMoves::Doubts& KeyMoves::DoubtsOf(SlotId slot) {
  return doubts_[Here().key_map.ShardOfSlot(slot)][slot];
}

std::string KeyMoves::TargetOf(SlotId slot) {
  const cluster::SlotRoutes& routes = Here().routes;
  const auto target = routes.migrating.find(slot);
  if (target == routes.migrating.end() || !routes.is_primary || !routes.ShardServes(slot))
    return {};
  return routes.nodes[target->second].id.str();
}

bool KeyMoves::Leads() { return Here().Leads(context_.Now()); }

bool KeyMoves::MayBeReplaced() {
  if (Leads()) return false;
  bool alone = false;
  AtZero(context_.node.env().executor(), [&] {
    alone = context_.Leads() && context_.view().ReplicasOf(context_.view().self().id).empty();
  });
  return !alone;
}

uint64_t KeyMoves::OpenInheritance(SlotId slot) {
  const auto& inherited = Here().routes.inherited;
  const auto found = inherited.find(slot);
  if (found == inherited.end()) return 0;
  return found->second > DoubtsOf(slot).settled_inheritance ? found->second : 0;
}

bool KeyMoves::IsInDoubt(SlotId slot, std::string_view key) {
  return OpenInheritance(slot) != 0 || DoubtsOf(slot).keys.contains(key);
}

void KeyMoves::Doubt(SlotId slot, const std::vector<std::string_view>& keys,
                     Credentials credentials) {
  Doubts& doubts = DoubtsOf(slot);
  for (const std::string_view key : keys) doubts.keys.emplace(key);
  doubts.credentials = std::move(credentials);
  ++doubts.version;
  PostCall(context_.node.env().executor(), 0, [this, slot] { Watch(slot); });
}

// ---- settling ----

absl::Status KeyMoves::SettleNow(SlotId slot, const Credentials& credentials, Duration patience) {
  const auto settle = [&] {
    Attempt attempt{
        .slot = slot, .holds_token = true, .patience = patience, .credentials = {credentials}};
    return Settle(attempt);
  };
  // The settler's fence may overtake this one, but only once: its next step needs the token.
  const absl::Status status = settle();
  return absl::IsAborted(status) ? settle() : status;
}

void KeyMoves::UnderToken(const Attempt& attempt, absl::FunctionRef<void()> work) {
  LockSet tokens(context_.node.env().executor(), Here().partitions);
  if (!attempt.holds_token) tokens.Collect({Here().key_map.ShardOfSlot(attempt.slot)});
  work();
}

absl::Status KeyMoves::Settle(Attempt& attempt) {
  const SlotId slot = attempt.slot;
  UnderToken(attempt, [&] {
    attempt.target.id = TargetOf(slot);
    if (attempt.target.id.empty()) DoubtsOf(slot).keys.clear();
    attempt.doubts = DoubtsOf(slot);
    attempt.inheritance = attempt.target.id.empty() ? 0 : OpenInheritance(slot);
  });
  if (attempt.inheritance == 0 && attempt.doubts.keys.empty()) return absl::OkStatus();
  absl::Status status = Begin(attempt);
  const uint32_t databases = Here().keyspaces[Here().key_map.ShardOfSlot(slot)]->database_count();
  for (uint32_t db = 0; db < databases && status.ok(); ++db) {
    status = DiscardDatabase(attempt, DbIndex{db});
  }
  if (CannotTakePart(status)) {
    context_.peers.Warn(fmt::format(
        "Node {} cannot be told to drop its copies of keys whose move broke off ({}). Complete the "
        "move of slot {} with MIGRATE ... REPLACE: a key that is deleted before that may return.",
        attempt.target.id, MessageOf(status), slot.value));
  } else if (!status.ok()) {
    return status;
  }
  UnderToken(attempt, [&] {
    Doubts& doubts = DoubtsOf(slot);
    if (doubts.version != attempt.doubts.version)
      return;  // that MIGRATE has the slot watched again
    doubts = {.settled_inheritance = std::max(doubts.settled_inheritance, attempt.inheritance),
              .version = doubts.version};
  });
  return absl::OkStatus();
}

absl::Status KeyMoves::Begin(Attempt& attempt) {
  const std::optional<PeerNode> target = context_.peers.Find(attempt.target.id);
  if (!target) return absl::UnavailableError("it is not known");
  if (!target->norn) return absl::UnimplementedError("it is not a norn node");
  attempt.target = *target;
  // M2: another member may have the deletion of a key that this node still has, until it has followed this node.
  bool committed = true;
  OnFiberAtZero(context_.node.env().executor(), [&] {
    attempt.source = context_.view().self().id.str();
    if (attempt.inheritance == 0) return;
    committed = context_.Leads() &&
                context_.replication.sync().AwaitCommitted(context_.Now() + attempt.patience);
  });
  if (!committed || !Leads()) return absl::UnavailableError("this node cannot write");
  attempt.credentials.push_back(attempt.doubts.credentials);
  std::erase_if(attempt.credentials, [](const Credentials& one) { return one.password.empty(); });
  attempt.credentials.push_back(NodeCredentials(Here().options()));
  absl::Status status;
  for (const Credentials& credentials : attempt.credentials) {
    status = Fence(attempt, credentials);
    if (!absl::IsUnauthenticated(status)) break;
  }
  return status;
}

absl::Status KeyMoves::Fence(Attempt& attempt, const Credentials& credentials) {
  auto client = DialPeer(tls_, context_.peers, attempt.target,
                         {.credentials = credentials, .kind = LinkKind::kKeys},
                         context_.Now() + attempt.patience);
  if (!client.ok()) return client.status();
  attempt.client = *std::move(client);
  return Order(attempt, "FENCE", {}).status();
}

absl::Status KeyMoves::DiscardDatabase(Attempt& attempt, DbIndex db) {
  uint64_t cursor = 0;
  do {
    std::vector<std::string> args;
    UnderToken(attempt, [&] { args = ListSome(attempt, db, &cursor); });
    if (args.empty()) continue;
    args.insert(args.begin(), std::to_string(db.value));
    const absl::StatusOr<Reply> kept = Order(attempt, "RECONCILE", args);
    if (!kept.ok()) return kept.status();
    if (absl::Status status = DropOlder(attempt, db, *kept); !status.ok()) return status;
  } while (cursor != 0);
  return absl::OkStatus();
}

// M5
absl::Status KeyMoves::DropOlder(const Attempt& attempt, DbIndex db, const Reply& kept) {
  if (kept.elements.empty()) return absl::OkStatus();
  // That MIGRATE has serialized its keys already. The settler is also running.
  if (attempt.holds_token) return absl::UnavailableError("it has newer copies of some");
  std::vector<std::string_view> names;
  for (const Reply& key : kept.elements) {
    if (KeySlot(key.text) == attempt.slot) names.emplace_back(key.text);
  }
  std::optional<size_t> dropped;
  UnderToken(attempt, [&] {
    // The slot may have been closed meanwhile, and clients have written these keys here.
    const bool current = TargetOf(attempt.slot) == attempt.target.id &&
                         OpenInheritance(attempt.slot) == attempt.inheritance;
    if (!current || !context_.MayWrite() || Here().write_holds != 0) return;
    dropped = context_.DropKeys(attempt.slot, db, names);
  });
  if (!dropped) return absl::UnavailableError("this node cannot write");
  context_.log().Notice(
      "Deleted {} keys of slot {} that had moved: clients have written them at node {}.", *dropped,
      attempt.slot.value, attempt.target.id);
  return absl::OkStatus();
}

// `cursor` is 0 before the first keys and after the last.
std::vector<std::string> KeyMoves::ListSome(const Attempt& attempt, DbIndex db, uint64_t* cursor) {
  const SlotId slot = attempt.slot;
  const Keyspace& keyspace = *Here().keyspaces[Here().key_map.ShardOfSlot(slot)];
  const Db* const found = keyspace.FindDb(db);
  const uint64_t from = std::exchange(*cursor, 0);
  std::vector<std::string> keys;
  if (found == nullptr || found->CountInSlot(slot) == 0) return keys;
  if (attempt.inheritance == 0) {
    for (const std::string& key : attempt.doubts.keys) {
      if (found->Peek(keyspace.MakeKey(key))) keys.push_back(key);
    }
    return keys;
  }
  constexpr uint64_t kPositions = uint64_t{1} << Db::kScanCursorBits;
  const uint64_t next =
      found->Scan(slot.value * kPositions + from, kDiscardKeys, [&](const Entry& entry) {
        if (KeySlot(entry.key()) == slot) keys.emplace_back(entry.key());
      });
  if (next / kPositions == slot.value) *cursor = next % kPositions;
  return keys;
}

absl::StatusOr<Reply> KeyMoves::Order(Attempt& attempt, std::string_view verb,
                                      const std::vector<std::string>& rest) {
  if (!Leads()) return absl::UnavailableError("this node cannot write");
  const std::string slot = std::to_string(attempt.slot.value);
  std::vector<std::string_view> args = {"CLUSTER", "SYNCSLOTS", verb, attempt.source, slot};
  args.insert(args.end(), rest.begin(), rest.end());
  std::optional<Reply> reply = AskPeer(attempt.client, args, context_.Now() + attempt.patience);
  if (!reply) return absl::UnavailableError("it does not answer");
  if (!reply->IsError()) return *std::move(reply);
  if (reply->text == kMoveOvertaken) return absl::AbortedError("a later attempt has overtaken it");
  if (reply->text.starts_with("NOPERM")) return absl::UnauthenticatedError(reply->text);
  if (reply->text.starts_with("ERR syntax") || reply->text.starts_with("ERR unknown")) {
    return absl::UnimplementedError("it does not know the command");
  }
  return absl::UnavailableError(reply->text);
}

// ---- the end of a move ----

bool KeyMoves::Run(const cluster::ClusterCall& call) {
  // CLUSTER SYNCSLOTS REMAINING target slot
  const bool remaining = call.order == ClusterOrder::kSyncSlots && call.words.size() == 5 &&
                         WordIs(call.words[2], "remaining");
  const bool names_slot = call.order == ClusterOrder::kGetKeysInSlot ||
                          call.order == ClusterOrder::kCountKeysInSlot ||
                          call.order == ClusterOrder::kSetSlot;
  if (!remaining && !names_slot) return false;
  const std::optional<uint64_t> number = ParseUint64(call.words[remaining ? 4 : 2]);
  if (!number || *number >= kSlotCount) return false;
  const SlotId slot{static_cast<uint16_t>(*number)};
  if (remaining) {
    ReplyRemaining(call, slot);
    return true;
  }
  if (TargetOf(slot).empty() || !WouldEndMove(call, slot) || !MayBeReplaced()) return false;
  call.reply.Error(kMayBeReplaced);  // M6
  return true;
}

bool KeyMoves::WouldEndMove(const cluster::ClusterCall& call, SlotId slot) {
  if (call.order != ClusterOrder::kSetSlot) return call.keys.KeysInSlot(slot, call.session.db) == 0;
  return !call.session.from_primary && call.words.size() > 4 && WordIs(call.words[3], "node") &&
         call.words[4] != context_.view().self().id.view();
}

// Replies how many keys of the slot this shard has, in all databases.
void KeyMoves::ReplyRemaining(const cluster::ClusterCall& call, SlotId slot) {
  LockSet tokens(context_.node.env().executor(), Here().partitions);
  tokens.Collect(EveryPartition(Here().shard_count));
  const cluster::Topology& view = context_.view();
  const cluster::ClusterNode* const owner = view.OwnerOf(slot);
  if (owner == &view.self()) {
    if (MayBeReplaced()) return call.reply.Error(kMayBeReplaced);
    return call.reply.Integer(static_cast<int64_t>(call.keys.KeysInSlot(slot, std::nullopt)));
  }
  const cluster::ClusterNode* const target =
      view.Find(cluster::NodeId::Parse(call.words[3]).value_or(cluster::NodeId()));
  const bool given = owner == nullptr || (target != nullptr && owner->shard == target->shard);
  given ? call.reply.Integer(0) : call.reply.Error("ERR the slot has another owner");
}

// ---- slots whose new keys are created elsewhere ----

void KeyMoves::InvalidateLeavingSlots(cluster::SlotRoutes& routes) {
  const SlotSet before = std::exchange(creates_keys_, SlotsOfNewKeys(routes));
  if (const SlotSet leaving = before - creates_keys_; !leaving.empty()) {
    const auto opening = opening_.emplace(opening_.end());
    for (const auto& [slot, target] : routes.migrating) {
      if (routes.is_primary && leaving.Contains(slot) && routes.ShardServes(slot)) {
        opening->Set(slot);
      }
    }
    SpawnFiber(context_.node.env().executor(), [this, leaving, opening] {
      OnEveryExecutor(context_.node.env().executor(), context_.node.executor_count(),
                      [](uint32_t) {});
      InvalidateSlots(Here(), leaving);
      const bool held = !opening->empty();
      opening_.erase(opening);
      if (held) PublishHeldSlots();
    });
  }
  held_by_member_ = routes.held;
  if (!opening_.empty()) routes.held = HeldSlots();
}

SlotSet KeyMoves::HeldSlots() const {
  SlotSet held = held_by_member_;
  for (const SlotSet& slots : opening_) held |= slots;
  return held;
}

// As the cluster publishes routes, so that the two keep their order.
void KeyMoves::PublishHeldSlots() {
  for (uint32_t i = 0; i < context_.node.executor_count(); ++i) {
    const auto adopt = [&state = context_.node.state(i), held = HeldSlots()] {
      cluster::SlotRoutes routes = state.routes;
      routes.held = held;
      state.AdoptRoutes(std::move(routes));
    };
    i == 0 ? adopt() : PostCall(context_.node.env().executor(), i, adopt);
  }
}

// ---- the settler ----

void KeyMoves::Watch(SlotId slot) {
  watched_.insert(slot);
  settler_.WakeAll();
  if (std::exchange(settling_, true)) return;
  SpawnFiber(context_.node.env().executor(), [this] { RunSettler(); });
}

void KeyMoves::RunSettler() {
  const Instant warn_at = context_.Now() + kSettleWarnAfter;
  for (Duration pause = kSettlePauseMin; !watched_.empty() && !context_.ended;
       pause = std::min(pause + pause, kSettlePauseMax)) {
    for (const SlotId slot : std::exchange(watched_, {})) {
      Attempt attempt{.slot = slot, .patience = kSettlePatience};
      const absl::Status status = Settle(attempt);
      if (status.ok()) continue;
      watched_.insert(slot);
      if (context_.Now() < warn_at) continue;
      context_.peers.Warn(
          fmt::format("Keys of slot {} whose move broke off are refused with TRYAGAIN until node "
                      "{} has dropped "
                      "its copies: {}",
                      slot.value, attempt.target.id, MessageOf(status)));
    }
    if (!watched_.empty()) settler_.Wait(context_.Now() + pause);
  }
  settling_ = false;
}

}  // namespace norn::net
