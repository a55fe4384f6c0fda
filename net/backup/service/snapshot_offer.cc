#include "net/backup/service/snapshot_offer.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/slot_set.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "engine/command/shared_config_control.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/wait_queue.h"
#include "net/wire/zero.h"

namespace norn::net::backup {
namespace {

constexpr size_t kChunkBytesMin = size_t{64} * 1024;
constexpr size_t kChunkBytesMax = size_t{1024} * 1024;
// The maximum time that a step waits before it replies.
constexpr Duration kStepWait = Duration::Seconds(1);
constexpr Duration kSilenceBeforeCut = Duration::Seconds(5);
constexpr Duration kSilenceAfterCut = Duration::Seconds(30);
// From then on the offer asks whether its client is still connected.
constexpr Duration kSilenceBeforeCheck = Duration::Seconds(1);
constexpr Duration kOfferLook = Duration::Millis(100);

// A chunk is copied several times on its way to the client, and those copies are not counted in the memory budget.
size_t ChunkBytesFor(const BudgetView& budget) {
  constexpr uint64_t kChunksInBudget = 128;
  if (!budget.on()) return kChunkBytesMax;
  return std::clamp<size_t>(budget.budget_bytes / kChunksInBudget, kChunkBytesMin, kChunkBytesMax);
}

SlotSet SlotsOfRoute(const cluster::SlotRoutes& routes, cluster::RouteIndex index) {
  SlotSet slots;
  for (size_t slot = 0; slot < routes.owners.size() && index != cluster::kNoRoute; ++slot) {
    if (routes.owners[slot] == index) slots.Set(SlotId{static_cast<uint16_t>(slot)});
  }
  return slots;
}

}  // namespace

struct SnapshotOffer::Answer {
  enum class Kind : uint8_t { kError, kOk, kBulk, kNull, kSlots, kNumber };
  Kind kind = Kind::kOk;
  std::string text = {};  // of an error, a bulk, or the owned slots
  std::string importing = {};
  std::string migrating = {};
  int64_t number = 0;
};

// One snapshot, written by a fiber of its own into a buffer that READ empties. Executor 0.
class SnapshotOffer::Offer final : public persist::RemoteSink {
 public:
  Offer(Node& node, Replication& replication, ClientId client)
      : node_(node), replication_(replication), client_(client), changed_(node.env().executor()) {
    Touch();
  }

  ClientId client() const { return client_; }
  // It has its turn or waits for it, or has bytes that its client may yet fetch.
  bool InUse() {
    Judge();
    return phase_ != Phase::kOver || (error_.empty() && !chunk_.empty());
  }

  void Produce() {
    const SnapshotRequest request{.encode = node_.SnapshotEncodeOptions(),
                                  .at_cut = [this] { return AtCut(); },
                                  .at_turn = [this] { return AtTurn(); },
                                  .cancelled = [this] { return !error_.empty(); }};
    const absl::Status status = node_.snapshots().Write(request, *this);
    if (!status.ok()) Fail(fmt::format("ERR the snapshot failed: {}", MessageOf(status)));
    if (error_.empty()) {
      node_.state(0).log.Notice("Snapshot for a backup written: {} bytes", bytes_);
    } else if (bytes_ > 0) {
      node_.state(0).log.Warning("Snapshot for a backup given up: {}", error_);
    }
    Enter(Phase::kOver);
  }

  Answer AwaitTurn() {
    if (!Await([this] { return phase_ == Phase::kReady; }, Now() + kStepWait)) {
      Fail("BUSY another snapshot is being written");
    }
    const size_t migrating = node_.state(0).routes.migrating.size();
    return OrError({.kind = Answer::Kind::kNumber, .number = static_cast<int64_t>(migrating)});
  }

  Answer Hold() {
    if (phase_ != Phase::kReady) Fail("ERR HOLD must follow PREPARE");
    if (!error_.empty()) return OrError({});
    held_until_ = Now() + kHoldMax;
    const Instant until = held_until_;
    Enter(Phase::kHeld);
    node_.write_holds().Hold(WriteHold::kBackup, true);
    if (!node_.write_holds().AwaitWrites(until))
      Fail("TRYAGAIN a write that had begun did not end in time");
    return OrError({});
  }

  Answer Cut() {
    if (phase_ != Phase::kHeld) Fail("ERR CUT must follow HOLD");
    if (error_.empty()) Enter(Phase::kCutting);
    Await([this] { return phase_ >= Phase::kCut; }, Instant::Never());  // O2 ends the wait
    if (error_.empty() && !replication_.sync().AwaitCommitted(Now() + kStepWait)) {
      Fail("TRYAGAIN the in-sync set has not confirmed the last writes");
    }
    return OrError(
        {Answer::Kind::kSlots, slots_.ToBytes(), importing_.ToBytes(), migrating_.ToBytes()});
  }

  Answer Read() {
    if (phase_ < Phase::kCut) Fail("ERR READ must follow CUT");
    Await([this] { return chunk_.size() >= chunk_bytes_ || phase_ == Phase::kOver; },
          Now() + kStepWait);
    if (chunk_.empty() && phase_ == Phase::kOver) return OrError({Answer::Kind::kNull});
    changed_.WakeAll();
    return OrError({Answer::Kind::kBulk, std::exchange(chunk_, {})});
  }

  void Drop() {
    Fail("ERR the client dropped the snapshot");
    while (phase_ != Phase::kOver) changed_.Wait(Instant::Never());
  }

  // Parks.
  void FailIfClientLeft() {
    if (!error_.empty() || Now() - heard_at_ < kSilenceBeforeCheck) return;
    if (!node_.clients().Pin(client_)) Fail("ERR the client has left");
  }

  void Touch() { heard_at_ = Now(); }

  absl::Status Write(std::string_view bytes) override {
    while (!bytes.empty() &&
           Await([this] { return chunk_.size() < chunk_bytes_; }, Instant::Never())) {
      const std::string_view piece = bytes.substr(0, chunk_bytes_ - chunk_.size());
      chunk_.append(piece);
      bytes.remove_prefix(piece.size());
      bytes_ += piece.size();
      if (chunk_.size() >= chunk_bytes_) changed_.WakeAll();
    }
    return error_.empty() ? absl::OkStatus() : absl::CancelledError("cancelled");
  }

  std::string DropSlowestReader() override {
    if (!error_.empty()) return "";
    Fail("TRYAGAIN the backup is too far behind the writes for the node's memory budget");
    return fmt::format("the backup of client id={}", client_.value);
  }

  // O2. Runs beside Produce, which may wait for tokens or for its walkers.
  void Watch() {
    while (phase_ != Phase::kOver || held_until_ != Instant::Never()) {
      Judge();
      const bool releases = !error_.empty() || phase_ >= Phase::kCut;
      if (releases && std::exchange(held_until_, Instant::Never()) != Instant::Never()) {
        node_.write_holds().Hold(WriteHold::kBackup, false);
        continue;
      }
      changed_.Wait(std::min(held_until_, Now() + kOfferLook));
      if (phase_ == Phase::kCut && held_until_ == Instant::Never()) FailIfClientLeft();
    }
  }

 private:
  enum class Phase : uint8_t { kQueued, kReady, kHeld, kCutting, kCut, kOver };

  Instant Now() { return node_.env().clock().Now(); }

  void Enter(Phase phase) {
    phase_ = phase;
    changed_.WakeAll();
  }

  void Fail(std::string_view error) {
    if (!error_.empty()) return;
    error_ = error;
    chunk_ = {};
    node_.snapshots().AskCancelled();
    changed_.WakeAll();
  }

  void Judge() {
    const Duration silence = phase_ < Phase::kCut ? kSilenceBeforeCut : kSilenceAfterCut;
    if (Now() - heard_at_ > silence) Fail("TRYAGAIN the client was silent for too long");
    if (phase_ < Phase::kCut && Now() >= held_until_) Fail("TRYAGAIN writes were held too long");
    if (node_.IsShuttingDown()) Fail("TRYAGAIN the node is shutting down");
  }

  // Returns false if the offer has failed, or the deadline has passed.
  bool Await(absl::FunctionRef<bool()> condition, Instant deadline) {
    while (error_.empty() && !condition()) {
      if (Now() >= deadline) return false;
      changed_.Wait(deadline);
    }
    return error_.empty();
  }

  Answer OrError(Answer answer) const {
    if (error_.empty()) return answer;
    return {Answer::Kind::kError, error_};
  }

  absl::Status AtTurn() {
    Enter(Phase::kReady);
    const bool cuts = Await([this] { return phase_ == Phase::kCutting; }, Instant::Never());
    return cuts ? absl::OkStatus() : absl::CancelledError("cancelled");
  }

  SnapshotFields AtCut() {
    const ExecutorState& state = node_.state(0);
    const bool in_cluster = state.options().cluster_enabled;
    const bool copies = state.follows_outside && state.routes.is_primary;
    if (in_cluster && !copies && !state.Leads(Now()))
      Fail("TRYAGAIN this node does not lead its shard now");
    node_.journal().Settle();
    slots_ = in_cluster ? SlotsOfRoute(state.routes, state.routes.self) : SlotSet::All();
    for (const auto& [slot, source] : state.routes.importing) importing_.Set(slot);
    for (const auto& [slot, target] : state.routes.migrating) migrating_.Set(slot);
    importing_ -= slots_;
    Enter(Phase::kCut);
    return SnapshotAux(node_.env(), false);
  }

  Node& node_;
  Replication& replication_;
  const ClientId client_;
  const size_t chunk_bytes_ = ChunkBytesFor(node_.state(0).budget);
  WaitQueue changed_;
  Phase phase_ = Phase::kQueued;
  std::string error_;  // the first; empty: none
  Instant heard_at_;
  Instant held_until_ = Instant::Never();  // Never: writes are not held
  SlotSet slots_;
  SlotSet importing_;
  SlotSet migrating_;
  std::string chunk_;
  uint64_t bytes_ = 0;
};

void SnapshotOffer::Run(std::string_view verb, const Session& session, ReplyWriter& reply) {
  if (WordIs(verb, "sources")) return ListSources(session, reply);
  Answer answer;
  OnFiberAtZero(node_.env().executor(), [&] { answer = Step(verb, session.id); });
  switch (answer.kind) {
    case Answer::Kind::kError:
      return reply.Error(answer.text);
    case Answer::Kind::kOk:
      return reply.Ok();
    case Answer::Kind::kBulk:
      return reply.Bulk(answer.text);
    case Answer::Kind::kNull:
      return reply.Null();
    case Answer::Kind::kNumber:
      return reply.Integer(answer.number);
    case Answer::Kind::kSlots:
      reply.Array(3);
      reply.Bulk(answer.text);
      reply.Bulk(answer.importing);
      return reply.Bulk(answer.migrating);
  }
}

// Owners of slots, and the nodes to which this one moves keys.
// [what the client has reached: server, node or endpoint; [id, ip, port, TLS port, slots, 1 for this node] ...]
void SnapshotOffer::ListSources(const Session& session, ReplyWriter& reply) {
  const auto executor = static_cast<uint32_t>(node_.env().executor().Current());
  const cluster::SlotRoutes routes = node_.state(executor).routes;  // Find may park
  std::vector<std::pair<PeerNode, cluster::RouteIndex>> owners;
  for (size_t i = 0; i < routes.nodes.size() && peers_ != nullptr; ++i) {
    const auto index = static_cast<cluster::RouteIndex>(i);
    const auto takes = [index](const auto& open) { return open.second == index; };
    const bool owns = std::ranges::find(routes.owners, index) != routes.owners.end();
    if (!owns && std::ranges::none_of(routes.migrating, takes)) continue;
    const std::string id = routes.nodes[i].id.str();
    owners.emplace_back(peers_->Find(id).value_or(PeerNode{.id = id}), index);
  }
  reply.Array(owners.size() + 1);
  const std::string_view door = session.endpoint.client != nullptr ? "endpoint" : "node";
  reply.Bulk(peers_ == nullptr ? "server" : door);
  for (const auto& [peer, index] : owners) {
    reply.Array(6);
    reply.Bulk(peer.id);
    reply.Bulk(peer.ip);
    reply.Integer(peer.port);
    reply.Integer(peer.tls_port);
    reply.Bulk(SlotsOfRoute(routes, index).ToBytes());
    reply.Integer(index == routes.self ? 1 : 0);
  }
}

SnapshotOffer::Answer SnapshotOffer::Step(std::string_view verb, ClientId client) {
  if (WordIs(verb, "prepare")) return MakeOffer(client);
  if (WordIs(verb, "persist")) return Persist(client);
  if (WordIs(verb, "settings")) return Settings();
  const std::shared_ptr<Offer> offer = offer_ && offer_->client() == client ? offer_ : nullptr;
  if (WordIs(verb, "drop")) {
    if (offer) offer->Drop();
    return {};
  }
  const bool known = WordIs(verb, "hold") || WordIs(verb, "cut") || WordIs(verb, "read");
  if (!known) return {Answer::Kind::kError, std::string(kSyntaxError)};
  if (!offer) return {Answer::Kind::kError, "TRYAGAIN this client has prepared no snapshot"};
  offer->Touch();
  if (WordIs(verb, "hold")) return offer->Hold();
  return WordIs(verb, "cut") ? offer->Cut() : offer->Read();
}

SnapshotOffer::Answer SnapshotOffer::Persist(ClientId client) {
  const absl::StatusOr<bool> durable = node_.replication_host().persistence().PollDurable(
      client, Persistence::DurableScope::kAll, node_.env().clock().Now() + kOfferLook);
  if (durable.ok()) return {.kind = Answer::Kind::kNumber, .number = *durable ? 1 : 0};
  return {Answer::Kind::kError, fmt::format("IOERR cannot save: {}", MessageOf(durable.status()))};
}

SnapshotOffer::Answer SnapshotOffer::Settings() {
  SharedConfigControl* const shared = node_.shared_config();
  if (shared == nullptr) return {Answer::Kind::kBulk};
  if (shared->MayLackUsers()) return {Answer::Kind::kError, std::string(kNotCurrent)};
  return {Answer::Kind::kBulk, shared->ExportSettings()};
}

SnapshotOffer::Answer SnapshotOffer::MakeOffer(ClientId client) {
  if (const std::shared_ptr<Offer> last = offer_; last && last->InUse()) last->FailIfClientLeft();
  if (offer_ && offer_->InUse()) return {Answer::Kind::kError, "BUSY another backup is under way"};
  const auto offer = offer_ = std::make_shared<Offer>(node_, replication_, client);
  SpawnFiber(node_.env().executor(), [offer] { offer->Produce(); });
  SpawnFiber(node_.env().executor(), [offer] { offer->Watch(); });
  return offer->AwaitTurn();
}

}  // namespace norn::net::backup
