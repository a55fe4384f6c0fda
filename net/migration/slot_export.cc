// The source's side of slot migrations: a fiber for each.

#include "net/migration/slot_export.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/key_slot.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/script_home.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/effect_log.h"
#include "engine/node/writes/event_barrier.h"
#include "net/migration/move_durability.h"
#include "net/migration/slot_fit.h"
#include "net/replication/library_copy.h"

namespace norn::net {

using cluster::ClusterNode;
using cluster::MigrationRow;
using cluster::MigrationState;
using cluster::NodeId;
using cluster::SlotExport;
using cluster::SlotSet;

namespace {

constexpr Knob kQueuedBytesMax("move-queue-bytes", 1024 * 1024);
constexpr Duration kAskEvery = Duration::Millis(100);
constexpr Duration kTakeMax = Duration::Seconds(5);
constexpr Duration kAskMax = Duration::Seconds(1);
constexpr Duration kTellMax = Duration::Seconds(2);
constexpr Duration kReportAfter = Duration::Seconds(1);
constexpr Duration kReportEvery = Duration::Seconds(5);

// The greatest epoch that was known when the slots were given up, from what TAKE tells; 0: it is not known.
uint64_t GrantedAt(uint64_t epoch_max) {
  return epoch_max == 0 ? 0 : epoch_max - cluster::kTakeEpochRoom;
}

// G6 of slot_migration.h: a primary that gives its slots to its successor has no lease, and needs none.
bool IsOfOwnShard(const cluster::Topology& view, const NodeId& target) {
  const ClusterNode* const node = view.Find(target);
  return node != nullptr && node->shard == view.self().shard;
}

}  // namespace

// Slots that were given up earlier need no copy.
SlotExports::Export::Export(SlotExport initial, MigrationContext& context, TlsEndpoint& tls)
    : machine(std::move(initial)),
      copier(context.node, queue, machine.granted() ? SlotSet() : machine.row().slots),
      link(context, tls, machine) {}

SlotExports::SlotExports(MigrationContext& context, TlsEndpoint& tls)
    : context_(context), tls_(tls) {
  context.node.state(0).memory->buffers().holders.emplace_back(
      [this](std::vector<HeldBuffer>* held) { ListHeld(held); });
}

// From the grant on, nothing is queued and nothing can be aborted.
void SlotExports::ListHeld(std::vector<HeldBuffer>* held) {
  for (const std::unique_ptr<Export>& job : exports_) {
    if (job->queue.empty() || job->machine.granted()) continue;
    const auto release = [&machine = job->machine]() -> std::string {
      if (machine.row().ended() || machine.next() == SlotExport::Step::kWithdraw) return "";
      machine.Abort("the target is too far behind the writes for the memory budget", false);
      return "slot migration " + machine.row().name;
    };
    held->push_back({.bytes = job->queue.CommandBytes(),
                     .reader = "migration " + job->machine.row().name,
                     .taken_bytes = job->link.taken_bytes(),
                     .holds_values = true,
                     .release = release});
  }
}

SlotExports::Export& SlotExports::Begin(SlotExport machine) {
  machine.row().created_unix_s = machine.row().updated_unix_s = context_.UnixSeconds();
  exports_.push_front(std::make_unique<Export>(std::move(machine), context_, tls_));
  Export* const job = exports_.front().get();
  job->report_at = context_.Now() + kReportAfter;
  SpawnFiber(context_.node.env().executor(), [this, job] { RunExport(*job); });
  return *job;
}

void SlotExports::BeginAsking(const SlotSet& slots, const NodeId& target, uint64_t epoch) {
  MigrationRow row{
      .name = NodeId::Random(context_.node.env().entropy()).str(), .exports = true, .slots = slots};
  row.source = context_.view().self().id;
  row.target = target;
  row.message = "given up before; asking for the outcome";
  Export& job = Begin(SlotExport::OfGivenUp(std::move(row)));
  if (epoch != 0) job.epoch_max = epoch + cluster::kTakeEpochRoom;
}

void SlotExports::RunExport(Export& job) {
  const MigrationRow& row = job.machine.row();
  context_.log().Notice("Slot migration {}: exporting slots {} to {}", row.name,
                        cluster::RangesText(row.slots), row.target.view());
  context_.list.WatchJournal();
  if (job.machine.granted()) SetHidden(job, true);
  while (job.machine.next() != SlotExport::Step::kNone && !context_.ended) {
    CopyLibraries(job);
    Advance(job);
    Report(job);
  }
  // Also where it ends without an outcome: this node may lead again, and get these slots back.
  if (!context_.ended) SetHidden(job, false);
  if (job.holds && !context_.ended) Release(job);
  if (context_.ended) return;
  context_.CountEnded(row);
  job.link.Close();
  const std::deque<ExportQueue::Piece> unsent = job.queue.TakeAll();
  context_.log().Notice("Slot migration {}: {}; {} bytes sent{}{}", row.name,
                        cluster::MigrationStateName(row.state), job.link.sent_bytes(),
                        row.message.empty() ? "" : ": ", row.message);
  context_.list.WatchJournal();
  context_.list.TrimLog();
  Abandon(unsent);  // parks, and the job may be gone
}

void SlotExports::Advance(Export& job) {
  using Step = SlotExport::Step;
  const std::string lost = WhyLost(job);
  if (!lost.empty()) job.machine.Abort(lost, false);
  job.machine.row().updated_unix_s = context_.UnixSeconds();
  switch (job.machine.next()) {
    case Step::kEstablish:
      return Establish(job);
    case Step::kCopy:
      return CopySome(job);
    case Step::kSend:
      return SendSome(job);
    case Step::kPause:
      return Pause(job);
    case Step::kGrant:
      return Grant(job);
    case Step::kTake:
      return Take(job);
    case Step::kAsk:
      return Ask(job);
    case Step::kTakeBack:
      return TakeBack(job);
    case Step::kDelete:
      return Delete(job);
    case Step::kWithdraw:
      return Withdraw(job);
    case Step::kNone:
      return;
  }
}

// Before the grant: why it cannot go on.
std::string SlotExports::WhyLost(Export& job) {
  if (job.machine.granted()) return {};
  const MigrationRow& row = job.machine.row();
  const cluster::Topology& view = context_.member()->view();
  if (!context_.Leads()) return "this node is no longer a primary";
  const ClusterNode* target = view.Find(row.target);
  if (target == nullptr || !target->is_primary()) return "the target is no longer a primary";
  SlotSet strange = row.slots;
  strange -= cluster::ToSet(view.self().slots);
  if (!strange.empty()) return "slots have another owner now";
  for (const auto& [slot, to] : context_.member()->slots().migrating()) {
    if (row.slots.Contains(slot)) return "a slot was opened by CLUSTER SETSLOT";
  }
  if (context_.Now() > job.pause_until) return "the target did not catch up while clients waited";
  return {};
}

void SlotExports::Establish(Export& job) {
  const MigrationRow& row = job.machine.row();
  const std::string why = WhySlotsDoNotFit(context_, row, job.link);
  if (!why.empty()) return job.machine.Abort(why, false);
  std::vector<std::string> room;
  std::vector<std::string_view> words = SlotOrder("ESTABLISH", row.slots, row.name, room);
  words.insert(words.begin() + 4, row.source.view());
  const auto reply = job.link.RequestTarget(words, kTakeMax);
  if (!reply && !job.link.login_error().empty())
    return job.machine.Abort(job.link.login_error(), false);
  if (!reply) return job.machine.Abort("the target cannot be reached", false);
  if (reply->IsError()) {
    return job.machine.Abort(fmt::format("the target refuses: {}", reply->text), false);
  }
  job.established = true;
  job.machine.OnEstablished();
}

// ---- the copy and the stream ----

void SlotExports::CopySome(Export& job) {
  if (job.queue.bytes() >= kQueuedBytesMax.value() || job.copier.uncopied().empty())
    return SendSome(job);
  job.copier.CopySome();
}

// False: it was ended by that.
bool SlotExports::SendMessage(Export& job) {
  if (job.queue.NextValue() != nullptr) return SendHeld(job);
  const std::string message = job.queue.TakeMessage(job.lag.message_bytes());
  const uint64_t queued_before = job.queue.bytes();
  const Instant began = context_.Now();
  if (!job.link.SendData(message)) return false;
  job.lag.OnMessage({.sent_bytes = message.size(),
                     .arrived_bytes = job.queue.bytes() - queued_before,
                     .took = context_.Now() - began});
  const std::optional<double> limit = job.lag.WriteLimit();
  if (limit && job.queue.bytes() > ExportLag::kMessageBytes)
    context_.replication.ThrottleForMove(*limit);
  return true;
}

void SlotExports::SendSome(Export& job) {
  if (!SendMessage(job)) return;
  job.machine.OnSent(job.copier.uncopied().empty(), job.queue.bytes(), PauseBytesOf(job));
}

uint64_t SlotExports::PauseBytesOf(const Export& job) const {
  const int64_t most = context_.options().slot_migration_max_failover_repl_bytes;
  return most < 0 ? UINT64_MAX : std::max(static_cast<uint64_t>(most), job.lag.pause_bytes());
}

// Sends all of the value that comes first. False: the job has ended meanwhile.
bool SlotExports::SendHeld(Export& job) {
  constexpr Duration kPoll = Duration::Millis(1);
  const ExportQueue::Piece first = *job.queue.NextValue();
  HeldValue& value = *first.value;
  env::Executor& executor = context_.node.env().executor();
  const auto step = job.machine.next();
  const Int64Text number(first.db.value);
  const std::string_view select[] = {"SELECT", number.view()};
  bool goes_on = true;
  LockSet token(executor, context_.node.state(0).partitions);
  token.Collect({first.shard});
  const auto send_piece = [&] {
    ByteBuffer message;
    const bool has_piece = value.piece_count() > 0;
    const ByteBuffer piece = has_piece ? value.TakePiece() : ByteBuffer();
    token.Release();
    // Without a piece, a client that wants to change the value is making them.
    if (!has_piece) executor.Park(context_.Now() + kPoll);
    if (has_piece && piece.empty()) executor.Yield();
    if (!piece.empty()) AppendCommand(&message, select);
    goes_on = job.link.SendInParts(message, piece.view()) && !context_.ended;
    if (const std::string lost = goes_on ? WhyLost(job) : ""; !lost.empty()) {
      job.machine.Abort(lost, false);
    }
    goes_on = goes_on && job.machine.next() == step;
    token.Collect({first.shard});
    if (!goes_on) value.Abandon();
  };
  if (!value.writer_reads()) value.Read(send_piece);
  while (goes_on && (!value.ended() || value.piece_count() > 0)) send_piece();
  job.queue.PopValue();
  return goes_on;
}

void SlotExports::Abandon(const std::deque<ExportQueue::Piece>& unsent) {
  for (const ExportQueue::Piece& piece : unsent) {
    if (piece.value == nullptr) continue;
    LockSet token(context_.node.env().executor(), context_.node.state(0).partitions);
    token.Collect({piece.shard});
    piece.value->Abandon();
  }
}

// Sends the function libraries before the first key, and again if they change before the slots are given up.
void SlotExports::CopyLibraries(Export& job) {
  constexpr Duration kListMax = Duration::Seconds(5);
  const bool copies = job.established && !job.machine.granted() &&
                      job.machine.next() != cluster::SlotExport::Step::kWithdraw;
  const LibrarySet& own = context_.node.state(0).scripts->libraries();
  if (!copies || own.libraries() == job.libraries.libraries()) return;
  const cluster::MigrationRow& row = job.machine.row();
  const cluster::ClusterNode* const target = context_.view().Find(row.target);
  // A successor in this shard has later libraries than this node.
  if (target == nullptr || target->shard == context_.view().self().shard) return;
  const bool has_slots = target->owns_slots();
  const LibrarySet before = std::exchange(job.libraries, own);
  const std::string_view list[] = {"FUNCTION", "LIST", "WITHCODE"};
  const std::optional<Reply> listed = job.link.Request(target, list, kListMax);
  if (!listed) return void(job.link.AbortIfFailed(listed));
  const LibraryCopy copy = LibraryCopy::Plan({.source = job.libraries,
                                              .source_before = before,
                                              .target_list = *listed,
                                              .target_has_slots = has_slots});
  if (!copy.conflicts.empty()) {
    context_.log().Warning(
        "Slot migration {}: the target keeps its own function libraries, which conflict with {}",
        row.name, fmt::join(copy.conflicts, ", "));
  }
  if (!job.link.SendData(copy.commands.view()) || copy.sent.empty()) return;
  context_.log().Notice("Slot migration {}: sent the function libraries {}", row.name,
                        fmt::join(copy.sent, ", "));
}

// ---- the hand-over ----

// V1 of move_durability.h. False: the job has ended meanwhile.
bool SlotExports::AwaitTargetSaved(Export& job) {
  // A snapshot that this node cuts meanwhile has later writes than the target's. With frequent save points there is always one.
  constexpr int kSaveRoundsMax = 3;
  const Persistence& persistence = context_.persistence();
  for (int round = 0; round < kSaveRoundsMax; ++round) {
    const uint64_t saves = persistence.saves_cut();
    // The target's save must have all that this node's last snapshot has, so the request may not overtake what is queued. The bound
    // allows for the SELECTs between the pieces, and ends the loop under steady writes.
    context_.node.journal().Settle();
    const uint64_t sent_bytes_max = job.link.sent_bytes() + 3 * job.queue.bytes();
    while (!job.queue.empty() && job.link.sent_bytes() <= sent_bytes_max) {
      if (!SendMessage(job)) return false;
    }
    if (!SendWhileTargetSaves(job)) return false;
    if (persistence.saves_cut() == saves || !persistence.restarts_from_snapshot()) break;
  }
  return true;
}

// Also sends what was queued meanwhile, so that the pause stays short.
bool SlotExports::SendWhileTargetSaves(Export& job) {
  constexpr Duration kPollTimeout = Duration::Seconds(5);
  constexpr Duration kSendBetweenPolls = Duration::Millis(200);
  const cluster::MigrationRow& row = job.machine.row();
  const auto step = job.machine.next();
  const auto lags = [&] { return job.queue.bytes() > PauseBytesOf(job); };
  PersistRequest request(context_, tls_, row.target, row.name);
  for (absl::StatusOr<bool> saved = false; !*saved || lags();) {
    if (!*saved) saved = request.Poll(kPollTimeout);
    if (!saved.ok()) {
      job.machine.Abort(fmt::format("the target has not saved: {}", MessageOf(saved.status())),
                        false);
      return false;
    }
    // The target drops an import whose source is silent, also while only its replicas are saving.
    if (!*saved && job.queue.bytes() == 0 && !job.link.SendKeepAlive()) return false;
    const Instant until = context_.Now() + kSendBetweenPolls;
    while ((*saved ? lags() : job.queue.bytes() > 0) && context_.Now() < until) {
      if (!SendMessage(job)) return false;
    }
    if (const std::string lost = WhyLost(job); !lost.empty()) job.machine.Abort(lost, false);
    if (context_.ended || job.machine.next() != step) return false;
    Report(job);
  }
  return true;
}

void SlotExports::HoldAll() {
  SlotSet held;
  for (const auto& job : exports_) {
    if (job->holds) held |= job->machine.row().slots;
  }
  context_.member().Do(cluster::input::Hold{.slots = held});
}

void SlotExports::Release(Export& job) {
  job.holds = false;
  HoldAll();
  context_.host.CarryOut();
}

void SlotExports::SetHidden(Export& job, bool hides) {
  if (!context_.node.state(0).slot_rules || std::exchange(job.hides, hides) == hides) return;
  context_.leaving = {};
  for (const auto& other : exports_) {
    if (other->hides) context_.leaving |= other->machine.row().slots;
  }
  hides ? context_.list.HideKeysOf(job.machine.row().slots) : context_.list.HideKeys();
}

void SlotExports::Pause(Export& job) {
  if (!AwaitTargetSaved(job)) return;
  // What the target's replicas and disk lag behind is caught up with before anybody waits.
  const MigrationRow& row = job.machine.row();
  const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "READY", row.name};
  const auto ready = job.link.RequestTarget(words, kTakeMax);
  if (!ready || ready->IsError()) {
    return job.machine.Abort("the target's replicas or disk do not keep up", false);
  }
  if (!WhyLost(job).empty()) return;
  job.holds = true;
  job.held_since = context_.Now();
  job.pause_until =
      context_.Now() + Duration::Millis(context_.options().cluster_manual_failover_timeout);
  HoldAll();
  context_.host.CarryOut();
  SetHidden(job, true);  // a deletion from here on might not reach the target
  AwaitStragglers(job);
  job.machine.OnPaused();
}

// Every executor has the routes that were sent to it, and what it let pass before has run and is in the journal. Scripts that keep to
// shards of other slots are none of its business.
void SlotExports::AwaitStragglers(const Export& job) {
  OnEveryExecutor(context_.node.env().executor(), context_.node.executor_count(), [](uint32_t) {});
  ExecutorState& state = context_.node.state(0);
  std::set<uint32_t> shards;
  for (const SlotId slot : job.machine.row().slots) shards.insert(state.key_map.ShardOfSlot(slot));
  EventBarrier::PassScript(state);
  EventBarrier::Pass(state, {shards.begin(), shards.end()});
  context_.node.journal().Settle();
}

// Slots are given away by who may write them, and where whoever could lead this shard next hears of it. A primary that was cut off
// may have been replaced: then they are written elsewhere, and what it has of them is old.
std::string SlotExports::WhyNotGrant(const NodeId& target) {
  if (IsOfOwnShard(context_.view(), target)) return {};
  if (!context_.MayWrite()) return "this node may have been replaced";
  return context_.LacksReplica() ? "a replica of this node is not linked" : "";
}

// On this disk and at the replicas, side by side; nothing is asked of the target before both are done. A command that came past
// the gates before the pause, and had to wait for its tokens until now, is the last that may still have run: behind the routes
// that say so nothing runs any more, and what did is sent.
void SlotExports::Grant(Export& job) {
  const std::string why_not = WhyNotGrant(job.machine.row().target);
  if (!why_not.empty()) return job.machine.Abort(why_not, false);
  const MigrationRow& row = job.machine.row();
  job.pause_until = Instant::Never();
  job.epoch_max = context_.member()->view().GreatestEpoch() + cluster::kTakeEpochRoom;
  job.machine.OnGranted();
  for (const SlotId slot : row.slots) context_.granted_at[slot] = GrantedAt(job.epoch_max);
  context_.member().Do(
      cluster::input::GiveUp{.slots = row.slots, .to = row.target, .now = context_.Now()});
  context_.host.Pump();
  std::vector<std::string> room;
  std::vector<std::string_view> words = SlotOrder("GRANT", row.slots, row.target.view(), room);
  const std::string epoch = fmt::format("{}", GrantedAt(job.epoch_max));
  words.insert(words.begin() + 4, epoch);
  // A replaced primary commits nothing, and its replicas go over to its successor.
  const auto told = IsOfOwnShard(context_.view(), row.target)
                        ? Replication::Told::kNobodyThere
                        : context_.replication.TellReplicas(words, kTellMax);
  context_.host.CarryOut();
  AwaitStragglers(job);
  bool sent = true;
  while (sent && job.queue.bytes() > 0) sent = SendMessage(job);
  // One that could lead this shard next would serve them, or the target lacks something: it will be told that nothing comes of it.
  if (Replication::Missed(told) || !sent) job.machine.OnAnswer(SlotExport::Answer::kNone);
}

void SlotExports::Take(Export& job) {
  const MigrationRow& row = job.machine.row();
  const std::string end = fmt::format("{}", job.link.sent_bytes());
  const std::string epoch_max = fmt::format("{}", job.epoch_max);
  const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "TAKE", row.name, end, epoch_max};
  const auto reply = job.link.RequestTarget(words, kTakeMax);
  const bool taken = reply && reply->text == "TAKEN";
  // The answer may have been on its way while the target was replaced: then its successor is asked.
  const ClusterNode* const leader = LeaderFor(row.target);
  const bool leads = leader != nullptr && leader->id == row.target;
  const bool dropped = (reply && reply->text.starts_with("DROPPED") && leads) ||
                       (NORN_PLANTED("B58") && !reply.has_value());
  job.machine.OnAnswer(taken     ? SlotExport::Answer::kTaken
                       : dropped ? SlotExport::Answer::kDropped
                                 : SlotExport::Answer::kNone);
}

// Who would have the slots now, had the target taken them.
const ClusterNode* SlotExports::LeaderFor(const NodeId& target) {
  const cluster::Topology& view = context_.member()->view();
  const ClusterNode* node = view.Find(target);
  if (node == nullptr) return nullptr;
  const ClusterNode* leader = view.PrimaryOfShard(node->shard);
  if (leader == nullptr) leader = node->is_primary() ? node : view.Find(node->primary);
  // The successor of a new shard's primary has no slots.
  for (const ClusterNode* member : view.MembersOf(node->shard)) {
    if (!member->is_primary()) continue;
    if (leader == nullptr || member->term() > leader->term()) leader = member;
  }
  return leader;
}

// Empty: none.
std::string SlotExports::AskLeader(Export& job, const ClusterNode* leader) {
  const MigrationRow& row = job.machine.row();
  // The target has become a replica of this node.
  if (leader == &context_.view().self()) {
    return std::string(context_.OutcomeOf(row.slots, leader, GrantedAt(job.epoch_max)));
  }
  const auto reply = RequestOutcome(job, leader);
  return reply ? reply->text : std::string();
}

std::optional<Reply> SlotExports::RequestOutcome(Export& job, const ClusterNode* node) {
  const MigrationRow& row = job.machine.row();
  std::vector<std::string> room;
  std::vector<std::string_view> words = SlotOrder("DROP", row.slots, row.name, room);
  const std::string epoch = fmt::format("{}", GrantedAt(job.epoch_max));
  words.insert(words.begin() + 4, {row.source.view(), epoch});
  return job.link.Request(node, words, kAskMax);
}

void SlotExports::Ask(Export& job) {
  const MigrationRow& row = job.machine.row();
  // A replica of this shard asks again when it leads it.
  if (!context_.Leads()) {
    job.machine.row().message = "this node is no longer the primary of its shard";
    return job.machine.OnTakenBack();
  }
  // If its shard has another member, that one is asked next (TakeUpGivenUp).
  if (context_.view().Find(row.target) == nullptr) {
    job.machine.row().message = "the target was forgotten";
    return job.machine.OnTakenBack();
  }
  // Replaced without knowing it, this node has nothing to take back: its claim would only confuse others.
  if (!context_.MayWrite() && !IsOfOwnShard(context_.view(), row.target)) {
    context_.node.env().executor().Park(context_.Now() + kAskEvery);
    return;
  }
  const std::string answer = AskLeader(job, LeaderFor(row.target));
  if (answer == kSlotsTaken) return job.machine.OnAnswer(SlotExport::Answer::kTaken);
  if (answer == kSlotsDropped) return job.machine.OnAnswer(SlotExport::Answer::kDropped);
  if (answer.starts_with(kSlotsMixed) && row.slots.count() > 1) return AskInHalves(job);
  job.link.Close();
  context_.node.env().executor().Park(context_.Now() + kAskEvery);
}

// The slots are those of several migrations, of which some were taken.
void SlotExports::AskInHalves(Export& job) {
  MigrationRow& row = job.machine.row();
  SlotSet lower;
  for (const SlotId slot : row.slots) {
    if (lower.count() < row.slots.count() / 2) lower.Set(slot);
  }
  row.message = "parts of it have gone; asking for each half";
  job.machine.OnTakenBack();
  BeginAsking(lower, row.target, GrantedAt(job.epoch_max));
  BeginAsking(row.slots - lower, row.target, GrantedAt(job.epoch_max));
}

void SlotExports::TakeBack(Export& job) {
  const MigrationRow& row = job.machine.row();
  SetHidden(job, false);
  // The answer may have been on its way while this node was cut off and replaced. Its claim is one of all its slots: those that its
  // successor gave to others since would be taken from them.
  if (context_.Leads() && !context_.MayWrite() && !IsOfOwnShard(context_.view(), row.target)) {
    context_.node.env().executor().Park(context_.Now() + kAskEvery);
    return;
  }
  if (context_.Leads()) {
    const uint64_t above = context_.member()->view().GreatestEpoch() + cluster::kTakeEpochRoom;
    context_.member().Do(cluster::input::TakeBack{
        .slots = row.slots, .above_epoch = std::max(job.epoch_max, above), .now = context_.Now()});
    std::vector<std::string> room;
    context_.replication.AppendOrder(SlotOrder("KEEP", row.slots, row.source.view(), room));
  }
  Release(job);
  job.machine.OnTakenBack();
}

void SlotExports::Delete(Export& job) {
  const MigrationRow& row = job.machine.row();
  if (job.held_since != Instant::Never()) {
    context_.totals.last_wait_ms = (context_.Now() - job.held_since).millis();
    job.machine.row().message = fmt::format("clients waited {} ms", context_.totals.last_wait_ms);
  }
  context_.member().Do(cluster::input::LetGo{.slots = row.slots});
  Release(job);
  // The stream stands still during a handover. If that succeeds, the successor deletes the keys.
  while (context_.Leads() && context_.member()->election().paused())
    context_.node.env().executor().Park(context_.Now() + Duration::Millis(5));
  if (context_.Leads()) {
    std::vector<std::string> room;
    context_.replication.AppendOrder(SlotOrder("GONE", row.slots, row.target.view(), room));
    context_.host.DropSlots(row.slots);
  }
  SetHidden(job, false);
  const ClusterNode* leader = LeaderFor(row.target);
  // Slots that were given up to another target may yet come back.
  const bool empty = context_.Leads() && !context_.view().self().owns_slots() &&
                     context_.member()->slots().GivenUp().empty();
  if (empty && leader != nullptr && leader->is_primary() &&
      context_.member()->options().allow_replica_migration) {
    context_.member().Do(cluster::input::Replicate{.primary = leader->id, .now = context_.Now()});
    context_.host.CarryOut();
  }
  job.machine.OnDeleted();
}

void SlotExports::Withdraw(Export& job) {
  const MigrationRow& row = job.machine.row();
  SetHidden(job, false);
  Release(job);
  if (job.established) RequestOutcome(job, context_.member()->view().Find(row.target));
  job.machine.OnWithdrawn();
}

void SlotExports::OnEffect(DbIndex db, Words words, std::span<const size_t> keys, bool leaves_db,
                           std::string_view raw) {
  const SlotId slot = KeySlot(words[keys.front()]);
  for (const auto& job : exports_) {
    if (job->machine.row().ended() || !job->copier.IsLive(slot)) continue;
    // An export that withdraws sends no more data.
    if (job->machine.next() != SlotExport::Step::kWithdraw) job->queue.Append(db, raw);
    job->copier.OnEffect(slot, words, keys, leaves_db);
  }
}

void SlotExports::Report(Export& job) {
  if (context_.Now() < job.report_at) return;
  job.report_at = context_.Now() + kReportEvery;
  const MigrationRow& row = job.machine.row();
  context_.log().Notice("Slot migration {}: {}, {} of {} slots copied, {} bytes sent, {} waiting",
                        row.name, cluster::MigrationStateName(row.state),
                        row.slots.count() - job.copier.uncopied().count(), row.slots.count(),
                        job.link.sent_bytes(), job.queue.bytes());
}

}  // namespace norn::net
