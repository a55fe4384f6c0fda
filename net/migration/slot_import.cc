// The target's side of slot migrations, and what replicas of both sides are told.

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/archive_control.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "engine/replication/reply_errors.h"
#include "net/migration/slot_import.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

using cluster::ClusterCall;
using cluster::ClusterNode;
using cluster::MigrationRow;
using cluster::MigrationState;
using cluster::NodeId;
using cluster::SlotImport;
using cluster::SlotSet;

namespace {

// Between two looks at whether this node may still run them.
constexpr Knob kCommandsAtOnce("move-batch-commands", 64);
constexpr Duration kTellMax = Duration::Seconds(2);
// Below the silence after which either side gives up.
constexpr Duration kArchiveWaitMax = Duration::Millis(900);
constexpr Duration kReportAfter = Duration::Seconds(1);
constexpr Duration kReportEvery = Duration::Seconds(5);
// Between what is known of epochs and what a claim takes (Member::ClaimAbove), and as much again.
constexpr uint64_t kEpochRoom = 64;

// For Keyspace::set_hidden_slots.
std::vector<bool> FlagsBySlot(const SlotSet& slots) {
  std::vector<bool> by_slot(slots.empty() ? 0 : kSlotCount);
  for (const SlotId slot : slots) by_slot[slot.value] = true;
  return by_slot;
}

// Ranges from word `at` on. nullopt: they are none.
std::optional<SlotSet> SlotsFrom(const ClusterCall& call, size_t at) {
  SlotSet slots;
  for (; at < call.words.size(); ++at) {
    if (!cluster::AddRange(call.words[at], slots)) return std::nullopt;
  }
  return slots.empty() ? std::nullopt : std::optional(slots);
}

// CLAIM tells the grant's epoch in the form of a node id, as 0.7.0 does.
std::string EpochAsId(uint64_t epoch) { return fmt::format("{:040}", epoch); }

// 0: it is a real id.
uint64_t EpochOfId(std::string_view id) {
  const size_t zeros = std::min(id.find_first_not_of('0'), id.size());
  return ParseUint64(id.substr(zeros)).value_or(0);
}

}  // namespace

std::shared_ptr<SlotImports::Import> SlotImports::FindImport(std::string_view name) {
  for (const auto& job : imports_) {
    if (job->machine.row().name == name) return job;
  }
  return nullptr;
}

void SlotImports::Tick(Duration silence) {
  const bool primary = context_.view().self().is_primary();
  bool due = false;
  for (const auto& job : imports_) {
    if (!primary) job->machine.Lose();
    if (context_.Now() - job->heard > silence) job->machine.Drop("the source went silent");
    due |= job->hidden && !job->machine.active() && !job->cleaning;
  }
  if (due) SpawnFiber(context_.node.env().executor(), [this] { CleanUpAll(); });
  OutbidGrant();
  durability_.Tick();
}

// The ballot that elected a replica which ran CLAIM may be older than the grant (slot_migration.h, G4).
void SlotImports::OutbidGrant() {
  if (claimed_after_ == 0 || !context_.MayWrite()) return;
  const uint64_t granted_at = std::exchange(claimed_after_, 0);
  if (context_.view().self().config_epoch > granted_at) return;
  context_.member().Do(cluster::input::ClaimAbove{.epoch = granted_at});
  context_.member().Do(cluster::input::TellAll{.now = context_.Now()});
}

SlotSet SlotImports::importing() const {
  SlotSet slots;
  for (const auto& job : imports_) {
    if (job->machine.active()) slots |= job->machine.row().slots;
  }
  return slots;
}

// SYNCSLOTS verb ...
void SlotImports::OnSync(const ClusterCall& call) {
  const std::string_view verb = call.words[2];
  const size_t count = call.words.size();
  const bool order = WordIs(verb, "grant") || WordIs(verb, "keep") || WordIs(verb, "claim") ||
                     WordIs(verb, "gone");
  if (order && count >= 5 && call.session.from_primary) return OnOrder(call);
  // A primary of Redis 8 tells how far its slot moves are. The keys come as ordinary writes.
  if (WordIs(verb, "conf") && call.session.from_primary) return call.reply.Ok();
  if (WordIs(verb, "persist") && count == 6) return OnPersist(call);
  // These write to the stream, whose end a replica has been told for a manual failover.
  constexpr Duration kHandoverLook = Duration::Millis(2);
  const bool writes =
      (WordIs(verb, "establish") || WordIs(verb, "data")) && !call.session.executing;
  while (writes && context_.Leads() && context_.member()->election().paused())
    context_.node.env().executor().Park(context_.Now() + kHandoverLook);
  if (!context_.Leads()) return call.reply.Error(kTargetNotPrimary);
  // The final snapshot would lack the keys, and their slots would be down with this node.
  if ((writes || WordIs(verb, "ready")) && context_.node.IsShuttingDown())
    return call.reply.Error("ERR the target is shutting down");
  if (WordIs(verb, "synclog") && count == 3) return durability_.OnSyncLog(call);
  if (WordIs(verb, "syncreplicas") && count == 3) return durability_.OnSyncReplicas(call);
  if (WordIs(verb, "establish") && count >= 6) return OnEstablish(call);
  if (WordIs(verb, "part") && count == 7) return OnPart(call);
  if (WordIs(verb, "data") && count == 6) return OnData(call);
  if (WordIs(verb, "ready") && count == 4) return OnReady(call);
  if (WordIs(verb, "take") && count == 6) return OnTake(call);
  if (WordIs(verb, "drop") && count >= 7) return OnDrop(call);
  call.reply.Error("ERR syntax error");
}

// Of this node's primary, about slots that it gives up, keeps after all, or gets: GRANT target epoch range ..., CLAIM epoch
// range ..., the others verb node range ...
void SlotImports::OnOrder(const ClusterCall& call) {
  const bool grant = WordIs(call.words[2], "grant");
  const std::optional<SlotSet> slots = SlotsFrom(call, grant ? 5 : 4);
  const std::optional<NodeId> other = NodeId::Parse(call.words[3]);
  const std::optional<uint64_t> epoch = grant ? ParseUint64(call.words[4]) : 0;
  if (!slots || !other || !epoch) return call.reply.Error("ERR syntax error");
  if (grant) {
    for (const SlotId slot : *slots) context_.granted_at[slot] = *epoch;
    context_.member().Do(cluster::input::GiveUp{.slots = *slots, .to = *other, .now = call.now});
  } else if (WordIs(call.words[2], "gone")) {
    // Elected a moment ago, this node has spared the keys, and the deletions may never arrive: it asks for the outcome itself.
    const bool elected = context_.view().self().is_primary();
    if (!elected) context_.member().Do(cluster::input::LetGo{.slots = *slots});
  } else {
    context_.member().Do(
        cluster::input::TakeBack{.slots = *slots, .above_epoch = 0, .now = call.now});
    if (WordIs(call.words[2], "claim")) {
      claimed_after_ = std::max(claimed_after_, EpochOfId(call.words[3]));
      context_.persistence().RequestSave();
    }
  }
  call.reply.Ok();
}

// ---- the import ----

namespace {

// The source is the primary that this node replaced. It had completed imports by key that are still open here. This node has their keys,
// and perhaps later writes, so it claims the slots. Under norn rules the member has done so already, if it knew the source's term.
void CloseImportsOfPredecessor(MigrationContext& context, const NodeId& source,
                               const SlotSet& slots) {
  const cluster::Topology& view = context.member()->view();
  SlotSet open;
  for (const auto& [slot, from] : context.member()->slots().importing()) {
    const ClusterNode* const owner = view.OwnerOf(slot);
    if (owner == nullptr || owner->id != source || owner->shard != view.self().shard) continue;
    if (slots.Contains(slot)) open.Set(slot);
  }
  if (open.empty() || !view.self().is_primary()) return;
  const Instant now = context.Now();
  context.member().Do(cluster::input::SetOwner{.slots = open, .owner = view.self().id, .now = now});
  context.member().Do(cluster::input::ClaimAbove{.epoch = 0});
  context.member().Do(cluster::input::TellAll{.now = now});
}

// A replica that has missed CLAIM drops the keys if it is elected, and the source deletes its own after TAKEN. So this node goes on only
// when it has not been replaced, and what it told is committed. Returns early if it leads no more.
void AwaitLeaseAndCommit(MigrationContext& context) {
  constexpr Duration kLookEvery = Duration::Millis(50);
  while (context.Leads() && !context.ended) {
    const Instant next = context.Now() + kLookEvery;
    if (context.replication.sync().AwaitCommitted(next) && context.MayWrite()) return;
    context.node.env().executor().Park(next);
  }
}

}  // namespace

// ESTABLISH name source range ...
void SlotImports::OnEstablish(const ClusterCall& call) {
  const std::string_view name = call.words[3];
  const std::optional<NodeId> source = NodeId::Parse(call.words[4]);
  const std::optional<SlotSet> slots = SlotsFrom(call, 5);
  if (!NodeId::Parse(name) || !source || !slots) return call.reply.Error("ERR syntax error");
  const cluster::Topology& view = context_.member()->view();
  const std::string_view refusal = cluster::RefusalOfData(view.self());
  if (!refusal.empty()) return call.reply.Error(refusal);
  CloseImportsOfPredecessor(context_, *source, *slots);
  for (const SlotId slot : *slots) {
    const ClusterNode* owner = view.OwnerOf(slot);
    if (owner == nullptr || owner->id != *source) {
      return call.reply.Error(
          fmt::format("ERR slot {} is not owned by the source node", slot.value));
    }
    if (context_.member()->slots().importing().contains(slot) ||
        context_.member()->slots().migrating().contains(slot)) {
      return call.reply.Error(fmt::format("ERR slot {} is open (CLUSTER SETSLOT)", slot.value));
    }
  }
  if (context_.list.Busy(*slots))
    return call.reply.Error("ERR one of these slots is being migrated");
  MigrationRow row{.name = std::string(name), .slots = *slots};
  row.source = *source;
  row.target = view.self().id;
  row.created_unix_s = row.updated_unix_s = context_.UnixSeconds();
  imports_.push_front(std::make_shared<Import>(SlotImport(std::move(row))));
  const std::shared_ptr<Import> held = imports_.front();
  Import& job = *held;
  job.heard = context_.Now();
  job.report_at = context_.Now() + kReportAfter;
  job.session.LogIn(nullptr);
  job.session.from_primary = true;
  context_.log().Notice("Slot migration {}: importing slots {} from {}", name,
                        cluster::RangesText(*slots), source->view());
  context_.list.WatchJournal();
  HideKeys();
  if (context_.replication.sync().enabled())
    context_.host.Pump();           // from now on writes need a commit
  context_.host.DropSlots(*slots);  // what an attempt before left
  job.heard = context_.Now();
  call.reply.Ok();
}

// By the name in word 3. Null: the error is replied.
std::shared_ptr<SlotImports::Import> SlotImports::FindActive(const ClusterCall& call) {
  std::shared_ptr<Import> job = FindImport(call.words[3]);
  if (job != nullptr && job->machine.active()) return job;
  call.reply.Error(job == nullptr ? "ERR no such slot migration"
                                  : "ERR " + job->machine.row().message);
  return nullptr;
}

// PART name position total bytes: of the commands of the next DATA, which brings their end.
void SlotImports::OnPart(const ClusterCall& call) {
  const std::shared_ptr<Import> job = FindActive(call);
  if (job == nullptr) return;
  const std::string_view bytes = call.words[6];
  const uint64_t total = ParseUint64(call.words[5]).value_or(0);
  if (ParseUint64(call.words[4]) != job->parts.size()) {
    return call.reply.Error(fmt::format("ERR expected position {}", job->parts.size()));
  }
  if (total <= job->parts.size() + bytes.size()) return call.reply.Error("ERR syntax error");
  if (total > static_cast<uint64_t>(context_.options().proto_max_bulk_len)) {
    return call.reply.Error("ERR a command is longer than proto-max-bulk-len");
  }
  job->parts.reserve(total);
  job->parts.append(bytes);
  job->heard = context_.Now();
  call.reply.Ok();
}

// DATA name offset commands
void SlotImports::OnData(const ClusterCall& call) {
  const std::shared_ptr<Import> job = FindActive(call);
  if (job == nullptr) return;
  const std::optional<uint64_t> offset = ParseUint64(call.words[4]);
  if (!offset || !job->machine.IsNext(*offset)) {
    return call.reply.Error(fmt::format("ERR expected offset {}", job->machine.applied()));
  }
  job->heard = context_.Now();
  // Once the source has asked for a save, its clients may be waiting for the hand-over.
  if (ArchiveControl* const archive = context_.node.archive(); archive && !job->saved_bytes) {
    archive->AwaitRoom(context_.Now() + kArchiveWaitMax);
    job->heard = context_.Now();
    if (!job->machine.IsNext(*offset)) return call.reply.Error("ERR " + job->machine.row().message);
  }
  std::string parts = std::exchange(job->parts, {});
  const std::string_view commands = parts.empty() ? call.words[5] : parts.append(call.words[5]);
  while (running_) context_.turn.Wait(Instant::Never());
  running_ = true;
  const std::string error = RunCommands(*job, commands);
  running_ = false;
  context_.turn.WakeAll();  // others wait there for other things
  if (error.empty() && job->machine.IsNext(*offset)) {
    job->machine.OnApplied(commands.size());
    context_.totals.received_bytes += commands.size();
    job->heard = context_.Now();
    Report(*job);
    job->machine.row().updated_unix_s = job->machine.row().acked_unix_s = context_.UnixSeconds();
    return call.reply.Integer(static_cast<int64_t>(job->machine.applied()));
  }
  job->machine.Drop(error);
  call.reply.Error("ERR " + job->machine.row().message);
}

// Empty: all ran.
std::string SlotImports::RunCommands(Import& job, std::string_view bytes) {
  constexpr ParseLimits kLimits{.arrays_only = true};
  RespParser parser;
  size_t at = 0;
  job.session.db = DbIndex{0};
  while (at < bytes.size()) {
    CommandBatch batch;
    size_t consumed = 0;
    const auto outcome =
        parser.Parse(bytes.substr(at), kLimits, kCommandsAtOnce.value(), batch, &consumed);
    at += consumed;
    if (outcome == RespParser::Outcome::kError || consumed == 0) return "malformed commands";
    std::vector<RawCommand> raw;
    for (const ParsedCommand& command : batch.commands) {
      raw.push_back({&batch.words[command.first_word], command.word_count, command.request_bytes});
    }
    if (!context_.Leads()) return "this node is no longer a primary";
    if (!job.machine.active()) return job.machine.row().message;
    refusal_.clear();
    ReplyWriter reply(replies_, Resp::k2);
    dispatcher_.Run(raw, job.session, reply, *this);
    JudgeReplies();
    if (job.session.close_after_reply) return "this node is no longer a primary";
    if (refusal_.starts_with("OOM ")) return "out of memory";
    if (!refusal_.empty()) return "a write failed here: " + refusal_;
  }
  return {};
}

// A write may meet a key that has not come yet; its error is mended when the key comes (slot_export.h). These errors have no such
// cause: this node cannot hold the data, so the source must keep its slots.
void SlotImports::JudgeReplies() {
  for (std::string_view replies = replies_.view(); !replies.empty();) {
    const std::string_view error = TakeReply(&replies).text;
    for (const std::string_view lasting : {"OOM ", "ERR unknown command", "ERR DUMP payload",
                                           "ERR Bad data format", "ERR DB index"}) {
      if (refusal_.empty() && error.starts_with(lasting)) refusal_ = error;
    }
  }
  replies_.Clear();
}

// Those that are on their way here. A replica is not told of migrations, and need not be: what it holds of another shard's slots
// is on its way to its primary, or from there, be it from the stream, a copy or its own disk.
SlotSet SlotImports::HiddenSlots() {
  SlotSet hidden = context_.leaving;
  for (const auto& job : imports_) {
    if (job->hidden) hidden |= job->machine.row().slots;
  }
  if (!hides_foreign_) return hidden;
  const ClusterNode& self = context_.member()->view().self();
  SlotSet foreign;
  for (const auto& [id, node] : context_.member()->view().nodes()) {
    // Old nodes do not tell their shard.
    if (id != self.primary && node.shard != self.shard) foreign |= cluster::ToSet(node.slots);
  }
  for (const auto& [slot, from] : context_.member()->slots().importing()) foreign.Clear(slot);
  for (const auto& [slot, to] : context_.member()->slots().migrating()) foreign.Clear(slot);
  hidden |= foreign;
  return hidden;
}

// Their keys are not listed, counted, expired or evicted.
void SlotImports::HideKeys() {
  LockSet tokens(context_.node.env().executor(), context_.node.state(0).partitions);
  tokens.Collect(EveryPartition(context_.node.state(0).shard_count));
  hide_due_ = false;
  const SlotSet hidden = HiddenSlots();
  if (hidden == hidden_) return;
  hidden_ = hidden;
  const std::vector<bool> by_slot = FlagsBySlot(hidden);
  context_.node.OnEveryShard(
      [&](uint32_t, Keyspace& keyspace) { keyspace.set_hidden_slots(by_slot); });
}

void SlotImports::HideKeysOf(const SlotSet& slots) {
  ExecutorState& state = context_.node.state(0);
  std::set<uint32_t> partitions;
  for (const SlotId slot : slots) partitions.insert(state.key_map.ShardOfSlot(slot));
  LockSet tokens(context_.node.env().executor(), state.partitions);
  tokens.Collect({partitions.begin(), partitions.end()});
  hidden_ |= slots;
  const std::vector<bool> by_slot = FlagsBySlot(hidden_);
  for (const uint32_t partition : partitions) state.keyspaces[partition]->set_hidden_slots(by_slot);
}

void SlotImports::OnRoutes() {
  durability_.OnRoutes();
  // Who was promoted deletes what is another shard's; until then it shows none of it, as before.
  if (!context_.member()->view().self().is_primary()) {
    hides_foreign_ = true;
  } else if (!context_.host.acting()) {
    hides_foreign_ = false;
  }
  if (context_.ended || hide_due_ || HiddenSlots() == hidden_) return;
  hide_due_ = true;
  SpawnFiber(context_.node.env().executor(), [this] {
    if (!context_.ended) HideKeys();
  });
}

// Of one that failed.
void SlotImports::CleanUp(Import& job) {
  if (job.cleaning || !job.hidden || job.machine.active()) return;
  job.cleaning = true;
  std::string().swap(job.parts);
  context_.CountEnded(job.machine.row());
  context_.log().Notice("Slot migration {}: dropped: {}", job.machine.row().name,
                        job.machine.row().message);
  // Commands that were under way when it failed.
  while (running_) context_.turn.Wait(Instant::Never());
  if (context_.Leads() && !NORN_PLANTED("import-stays")) {
    context_.host.DropSlots(job.machine.row().slots);
  }
  job.hidden = false;
  HideKeys();
  context_.list.WatchJournal();
}

// ---- the hand-over ----

// PERSIST scope ... (move_durability.h)
void SlotImports::OnPersist(const ClusterCall& call) {
  const std::shared_ptr<Import> job = FindImport(call.words[3]);
  if (job != nullptr) {
    job->heard = context_.Now();
    if (!job->saved_bytes) job->saved_bytes = job->machine.applied();
  }
  durability_.OnPersist(call, !importing().empty());
}

// READY name: once replicas and disk have what came so far.
void SlotImports::OnReady(const ClusterCall& call) {
  const std::shared_ptr<Import> job = FindImport(call.words[3]);
  if (job == nullptr || !job->machine.active())
    return call.reply.Error("ERR no such slot migration");
  const std::string_view ping[] = {"PING"};
  const auto told = context_.replication.TellReplicas(ping, kTellMax);
  context_.node.AwaitAnswerable();
  job->heard = context_.Now();
  if (Replication::Missed(told) || context_.LacksReplica())
    return call.reply.Error("ERR replicas do not answer");
  call.reply.Ok();
}

// TAKE name offset greatest-epoch
void SlotImports::OnTake(const ClusterCall& call) {
  const std::shared_ptr<Import> job = FindImport(call.words[3]);
  if (job != nullptr && job->machine.row().state == MigrationState::kSuccess)
    return call.reply.Simple("TAKEN");
  const std::optional<uint64_t> end = ParseUint64(call.words[4]);
  const std::optional<uint64_t> epoch_max = ParseUint64(call.words[5]);
  if (job == nullptr || !end || !epoch_max || *epoch_max < cluster::kTakeEpochRoom)
    return call.reply.Error("DROPPED no such slot migration");
  if (job->machine.row().state == MigrationState::kTaking)
    return call.reply.Error("ERR it is being taken over");
  if (!job->machine.active()) return call.reply.Error("DROPPED " + job->machine.row().message);
  const std::string_view refusal = TakeOver(*job, *end, *epoch_max);
  if (refusal.empty()) return call.reply.Simple("TAKEN");
  call.reply.Error(refusal);
}

// Empty: the slots are this node's, and whoever may lead its shard next knows.
std::string_view SlotImports::TakeOver(Import& job, uint64_t end, uint64_t epoch_max) {
  constexpr std::string_view kGaveUp = "DROPPED the target gave up";
  constexpr std::string_view kUnclear = kTargetNotPrimary;
  const auto drop = [&](std::string why) {
    job.machine.Drop(std::move(why));
    return kGaveUp;
  };
  if (context_.member()->view().GreatestEpoch() + kEpochRoom > epoch_max)
    return drop("epochs went on");
  // Before anybody is told that the slots are this shard's, its replicas have what came.
  const std::string_view ping[] = {"PING"};
  if (Replication::Missed(context_.replication.TellReplicas(ping, kTellMax)) ||
      context_.LacksReplica()) {
    return drop("replicas do not answer");
  }
  if (!context_.Leads()) return kUnclear;
  if (!context_.MayWrite()) return drop("the target may have been replaced");
  if (!job.machine.BeginTaking(end)) return drop("it stands elsewhere in the stream");
  context_.node.AwaitAnswerable();
  // V1 of move_durability.h
  context_.node.replication_host().SyncLog(Instant::Never());
  if (job.saved_bytes != end) context_.persistence().RequestSave();
  const SlotSet& slots = job.machine.row().slots;
  std::vector<std::string> room;
  const std::string granted_at = EpochAsId(epoch_max - cluster::kTakeEpochRoom);
  if (context_.replication.TellReplicas(SlotOrder("CLAIM", slots, granted_at, room), kTellMax) !=
      Replication::Told::kAll) {
    AwaitLeaseAndCommit(context_);
  }
  if (!context_.Leads() || context_.ended) return kUnclear;
  job.hidden = false;
  HideKeys();
  if (!context_.Leads()) return kUnclear;
  job.machine.OnTaken();
  job.machine.row().updated_unix_s = context_.UnixSeconds();
  // Before this fiber parks: INFO would tell of a migration that is neither under way nor done.
  context_.CountEnded(job.machine.row());
  // Above all that the source knew, too: what it said of them before may come later than this claim (slot_migration.h, G4).
  context_.member().Do(cluster::input::TakeBack{
      .slots = slots, .above_epoch = epoch_max - cluster::kTakeEpochRoom, .now = context_.Now()});
  context_.host.CarryOut();
  context_.log().Notice(
      "Slot migration {}: slots {} are now served by this node, {} bytes received",
      job.machine.row().name, cluster::RangesText(slots), job.machine.applied());
  context_.list.WatchJournal();
  context_.list.TrimLog();
  return {};
}

// DROP name source epoch range ...: what became of it (slot_migration.h, G3)? `epoch`: the greatest that was known where the slots were given up; 0: that
// is not known any more.
void SlotImports::OnDrop(const ClusterCall& call) {
  const std::optional<NodeId> source = NodeId::Parse(call.words[4]);
  const std::optional<uint64_t> epoch = ParseUint64(call.words[5]);
  const std::optional<SlotSet> slots = SlotsFrom(call, 6);
  if (!source || !epoch || !slots) return call.reply.Error("ERR syntax error");
  const std::shared_ptr<Import> named = FindImport(call.words[3]);
  const bool taken = named != nullptr && named->machine.row().state == MigrationState::kSuccess;
  if (taken) return call.reply.Simple("TAKEN");
  // Not taken, and not to be: whoever else seems to own the slots does so by an old claim that came late.
  if (named != nullptr && named->machine.row().state == MigrationState::kImporting) {
    named->machine.Drop("the source gave it up");
    CleanUp(*named);
    return call.reply.Simple("DROPPED");
  }
  // What this node believes of slots says what became of them only while nobody else can lead this shard: it may have been cut off
  // since before the source had them.
  if (!context_.MayWrite()) return call.reply.Error(kTargetMayBeReplaced);
  // A source that was promoted, or came back, does not know the name.
  std::vector<std::shared_ptr<Import>> active;
  for (const auto& job : imports_) {
    if (!job->machine.active() || !job->machine.row().slots.Intersects(*slots)) continue;
    if (job->machine.row().state == MigrationState::kTaking) {
      return call.reply.Error("ERR it is being taken over");
    }
    active.push_back(job);
  }
  OutbidGrant();
  const std::string_view outcome =
      context_.OutcomeOf(*slots, context_.view().Find(*source), *epoch);
  if (outcome.empty()) return call.reply.Error("ERR their new owner has yet to claim them");
  if (outcome == kSlotsMixed)
    return call.reply.Error(fmt::format("{} some of them were taken", kSlotsMixed));
  if (outcome == kSlotsDropped) {
    for (const auto& job : active) job->machine.Drop("the source gave it up");
    for (const auto& job : active) CleanUp(*job);
  }
  call.reply.Simple(outcome);
}

void SlotImports::CleanUpAll() {
  const std::vector<std::shared_ptr<Import>> all(imports_.begin(), imports_.end());
  for (const auto& job : all) CleanUp(*job);
}

void SlotImports::Report(Import& job) {
  if (context_.Now() < job.report_at) return;
  job.report_at = context_.Now() + kReportEvery;
  const MigrationRow& row = job.machine.row();
  context_.log().Notice("Slot migration {}: {}, {} bytes received", row.name,
                        cluster::MigrationStateName(row.state), job.machine.applied());
}

}  // namespace norn::net
