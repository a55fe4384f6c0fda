// The source's side of slot migrations: a fiber for each.

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/key_slot.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/node/writes/event_barrier.h"
#include "net/migration/slot_export.h"
#include "net/peer/login.h"

namespace norn::net {

using cluster::ClusterNode;
using cluster::MigrationRow;
using cluster::MigrationState;
using cluster::NodeId;
using cluster::SlotExport;
using cluster::SlotSet;

namespace {

constexpr Knob kPieceBytes("move-piece-bytes", 64 * 1024);
constexpr Knob kPartBytes("move-part-bytes", 256 * 1024);
constexpr Duration kAskEvery = Duration::Millis(100);
constexpr Duration kTakeMax = Duration::Seconds(5);
constexpr Duration kAskMax = Duration::Seconds(1);
constexpr Duration kLoginMax = Duration::Seconds(2);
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

SlotExports::SlotExports(MigrationContext& context, TlsEndpoint& tls)
    : context_(context), tls_(tls) {
  context.node.state(0).memory->buffers().holders.emplace_back(
      [this](std::vector<HeldBuffer>* held) { ListHeld(held); });
}

// A held value costs no memory while it waits. From the grant on, nothing is queued and nothing can be aborted.
void SlotExports::ListHeld(std::vector<HeldBuffer>* held) {
  for (const std::unique_ptr<Export>& job : exports_) {
    if (job->pieces.empty() || job->machine.granted()) continue;
    uint64_t bytes = 0;
    for (const Piece& piece : job->pieces) bytes += piece.bytes.size();
    const auto release = [&machine = job->machine]() -> std::string {
      if (machine.row().ended() || machine.next() == SlotExport::Step::kWithdraw) return "";
      machine.Abort("the target is too far behind the writes for the memory budget", false);
      return "slot migration " + machine.row().name;
    };
    held->push_back({.bytes = bytes,
                     .reader = "migration " + job->machine.row().name,
                     .taken_bytes = job->taken_bytes,
                     .holds_values = true,
                     .release = release});
  }
}

SlotExports::Export& SlotExports::Begin(SlotExport machine) {
  machine.row().created_unix_s = machine.row().updated_unix_s = context_.UnixSeconds();
  exports_.push_front(std::make_unique<Export>(std::move(machine), context_.node.env().executor()));
  Export* const job = exports_.front().get();
  // What was given up before this life began has no copy to be made.
  if (!job->machine.granted()) job->uncopied = job->machine.row().slots;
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
  while (job.machine.next() != SlotExport::Step::kNone && !context_.ended) {
    CopyLibraries(job);
    Advance(job);
    Report(job);
  }
  // Also where it ends without an outcome: this node may lead again, and get these slots back.
  if (job.holds && !context_.ended) Release(job);
  if (context_.ended) return;
  context_.CountEnded(row);
  job.client.Close();
  const std::deque<Piece> unsent = std::exchange(job.pieces, {});
  job.queued_bytes = 0;
  context_.log().Notice("Slot migration {}: {}; {} bytes sent{}{}", row.name,
                        cluster::MigrationStateName(row.state), job.sent_bytes,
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

// ---- talking ----

bool SlotExports::Connect(Export& job, const ClusterNode& node) {
  if (job.client.connected() && job.connected_to == node.id) return true;
  job.client.Close();
  const NodeId id = node.id;
  const std::optional<PeerNode> peer = context_.peers.Find(id.view());
  if (!peer) return false;
  Login login{.credentials = NodeCredentials(context_.options()),
              .kind = LinkKind::kSlots,
              .durable = context_.options().target_sync_replicas != 0};
  if (NORN_PLANTED("migration-user")) login.credentials.user.clear();
  auto client = DialPeer(tls_, context_.peers, *peer, std::move(login), context_.Now() + kLoginMax);
  if (client.ok()) {
    job.client = *std::move(client);
    job.connected_to = id;
    return true;
  }
  if (absl::IsUnavailable(client.status())) return false;
  job.login_error = MessageOf(client.status());
  if (absl::IsUnauthenticated(client.status())) {
    job.login_error =
        fmt::format("the target refuses AUTH: {} (primaryuser, primaryauth)", job.login_error);
  }
  context_.peers.Warn(
      fmt::format("Slot migration {}: {}", job.machine.row().name, job.login_error));
  return false;
}

// nullopt: nobody knows whether it was heard.
std::optional<Reply> SlotExports::Request(Export& job, const ClusterNode* node, Words words,
                                          Duration timeout) {
  if (node == nullptr || !Connect(job, *node)) return std::nullopt;
  return AskPeer(job.client, words, context_.Now() + timeout);
}

void SlotExports::Establish(Export& job) {
  if (const std::string why = WhyNoRoom(job); !why.empty()) return job.machine.Abort(why, false);
  const MigrationRow& row = job.machine.row();
  std::vector<std::string> room;
  std::vector<std::string_view> words = SlotOrder("ESTABLISH", row.slots, row.name, room);
  words.insert(words.begin() + 4, row.source.view());
  const auto reply = Request(job, context_.member()->view().Find(row.target), words, kTakeMax);
  if (!reply && !job.login_error.empty()) return job.machine.Abort(job.login_error, false);
  if (!reply) return job.machine.Abort("the target cannot be reached", false);
  if (reply->IsError()) {
    return job.machine.Abort(fmt::format("the target refuses: {}", reply->text), false);
  }
  job.established = true;
  job.machine.OnEstablished();
}

// ---- the copy and the stream ----

// Whole commands; each message selects its databases itself.
std::string SlotExports::ComposeMessage(Export& job) {
  ByteBuffer out;
  std::optional<DbIndex> selected;
  while (!job.pieces.empty() && job.pieces.front().value == nullptr &&
         out.size() < job.lag.message_bytes()) {
    const Piece& piece = job.pieces.front();
    if (selected != piece.db) {
      const Int64Text number(piece.db.value);
      const std::string_view select[] = {"SELECT", number.view()};
      AppendCommand(&out, select);
      selected = piece.db;
    }
    out.Append(piece.bytes);
    job.queued_bytes -= piece.bytes.size();
    job.pieces.pop_front();
  }
  return std::string(out.view());
}

// False: it was ended by that.
bool SlotExports::SendMessage(Export& job) {
  if (!job.pieces.empty() && job.pieces.front().value != nullptr) return SendHeld(job);
  const std::string message = ComposeMessage(job);
  const uint64_t queued_before = job.queued_bytes;
  const Instant began = context_.Now();
  if (!SendData(job, message)) return false;
  job.lag.OnMessage({.sent_bytes = message.size(),
                     .arrived_bytes = job.queued_bytes - queued_before,
                     .took = context_.Now() - began});
  const std::optional<double> limit = job.lag.WriteLimit();
  if (limit && job.queued_bytes > ExportLag::kMessageBytes)
    context_.replication.ThrottleForMove(*limit);
  return true;
}

// Returns true, and aborts the job, unless the target has taken what was sent.
bool SlotExports::EndsBy(Export& job, const std::optional<Reply>& reply) {
  if (reply && !reply->IsError()) return false;
  job.machine.Abort(reply ? fmt::format("the target stopped: {}", reply->text)
                          : "the connection to the target broke",
                    false);
  return true;
}

// Sends `message` and `more` as one message, which neither side then copies at once. Targets before 0.4.0 take it whole only.
bool SlotExports::SendInParts(Export& job, ByteBuffer& message, std::string_view more) {
  const MigrationRow& row = job.machine.row();
  const std::string total = fmt::format("{}", message.size() + more.size());
  size_t sent_bytes = 0;
  while (job.takes_parts && more.size() > kPartBytes.value()) {
    message.Append(more.substr(0, kPartBytes.value()));
    more.remove_prefix(kPartBytes.value());
    const std::string position = fmt::format("{}", sent_bytes);
    const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "PART",        row.name,
                                      position,  total,       message.view()};
    const auto reply = Request(job, context_.member()->view().Find(row.target), words, kTakeMax);
    if (reply && reply->IsError() && sent_bytes == 0) {
      job.takes_parts = false;
      break;
    }
    if (EndsBy(job, reply)) return false;
    sent_bytes += message.size();
    job.taken_bytes += message.size();
    message.Clear();
  }
  message.Append(more);
  return SendData(job, message.view(), sent_bytes);
}

// `in_parts_bytes` of the message have gone before.
bool SlotExports::SendData(Export& job, std::string_view message, size_t in_parts_bytes) {
  if (message.empty()) return true;
  const MigrationRow& row = job.machine.row();
  const std::string offset = fmt::format("{}", job.sent_bytes);
  const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "DATA", row.name, offset, message};
  const auto reply = Request(job, context_.member()->view().Find(row.target), words, kTakeMax);
  if (EndsBy(job, reply)) return false;
  job.sent_bytes += in_parts_bytes + message.size();
  job.taken_bytes += message.size();
  context_.totals.sent_bytes += in_parts_bytes + message.size();
  job.machine.row().acked_unix_s = context_.UnixSeconds();
  return true;
}

void SlotExports::SendSome(Export& job) {
  if (!SendMessage(job)) return;
  job.machine.OnSent(job.uncopied.empty(), job.queued_bytes, PauseBytesOf(job));
}

uint64_t SlotExports::PauseBytesOf(const Export& job) const {
  const int64_t most = context_.options().slot_migration_max_failover_repl_bytes;
  return most < 0 ? UINT64_MAX : std::max(static_cast<uint64_t>(most), job.lag.pause_bytes());
}

// ---- the hand-over ----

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

void SlotExports::Pause(Export& job) {
  if (!AwaitTargetSaved(job)) return;
  // What the target's replicas and disk lag behind is caught up with before anybody waits.
  const MigrationRow& row = job.machine.row();
  const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "READY", row.name};
  const auto ready = Request(job, context_.member()->view().Find(row.target), words, kTakeMax);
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
  while (sent && job.queued_bytes > 0) sent = SendMessage(job);
  // One that could lead this shard next would serve them, or the target lacks something: it will be told that nothing comes of it.
  if (Replication::Missed(told) || !sent) job.machine.OnAnswer(SlotExport::Answer::kNone);
}

void SlotExports::Take(Export& job) {
  const MigrationRow& row = job.machine.row();
  const std::string end = fmt::format("{}", job.sent_bytes);
  const std::string epoch_max = fmt::format("{}", job.epoch_max);
  const std::string_view words[] = {"CLUSTER", "SYNCSLOTS", "TAKE", row.name, end, epoch_max};
  const auto reply = Request(job, context_.member()->view().Find(row.target), words, kTakeMax);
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
  return Request(job, node, words, kAskMax);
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
  job.client.Close();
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
  Release(job);
  if (job.established) RequestOutcome(job, context_.member()->view().Find(row.target));
  job.machine.OnWithdrawn();
}

void SlotExports::OnEffect(DbIndex db, Words words, std::span<const size_t> keys, bool leaves_db,
                           std::string_view raw) {
  const SlotId slot = KeySlot(words[keys.front()]);
  for (const auto& job : exports_) {
    if (job->machine.row().ended() || !job->live.Contains(slot)) continue;
    Queue(*job, db, raw);
    if (!job->part || job->part->slot != slot) continue;
    // MOVE names one key, and means it in two databases.
    const bool two_places = keys.size() > 1 || (leaves_db && !NORN_PLANTED("slot-other-db"));
    if (!two_places || NORN_PLANTED("slot-again")) continue;
    for (const size_t key : keys) job->part->again.emplace(words[key]);
  }
}

// A piece is no longer than a message, but for its last command.
void SlotExports::Queue(Export& job, DbIndex db, std::string_view command) {
  if (job.machine.next() == SlotExport::Step::kWithdraw) return;  // it will not be sent
  const bool next = job.pieces.empty() || job.pieces.back().db != db ||
                    job.pieces.back().value != nullptr ||
                    job.pieces.back().bytes.size() >= kPieceBytes.value();
  if (next) job.pieces.push_back({db, {}});
  job.pieces.back().bytes += command;
  job.queued_bytes += command.size();
}

void SlotExports::Report(Export& job) {
  if (context_.Now() < job.report_at) return;
  job.report_at = context_.Now() + kReportEvery;
  const MigrationRow& row = job.machine.row();
  context_.log().Notice("Slot migration {}: {}, {} of {} slots copied, {} bytes sent, {} waiting",
                        row.name, cluster::MigrationStateName(row.state),
                        row.slots.count() - job.uncopied.count(), row.slots.count(), job.sent_bytes,
                        job.queued_bytes);
}

}  // namespace norn::net
