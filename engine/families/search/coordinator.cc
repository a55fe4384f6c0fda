#include "engine/families/search/coordinator.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/families/search/index_access.h"

namespace norn::search {
namespace {

constexpr Duration kDefinitionsTimeout = Duration::Seconds(2);
// A query gives up on slots for which no node has answered for so long. The failover of a killed process takes less.
constexpr Duration kSlotPatience = Duration::Seconds(2);
constexpr Duration kFirstPause = Duration::Millis(1);
constexpr Duration kPauseMax = Duration::Millis(50);

PeerLinks& LinksOfNode(NodeControl& node) {
  CHECK(node.peers() != nullptr);
  return *node.peers();
}

}  // namespace

absl::StatusOr<Catalog> CatalogOf(const Ledger& ledger, const Catalog& before) {
  absl::StatusOr<Catalog> catalog;
  OnLargeStack([&] { catalog = ledger.ToCatalog(before); });
  return catalog;
}

Coordinator::Coordinator(NodeControl& node, SearchControl& control, bool durable)
    : env_(node.env()),
      control_(control),
      links_(LinksOfNode(node)),
      durable_(durable),
      catalog_(control.CurrentCatalog(HeldTokens::kNone)) {}

// ---- definitions ----

absl::StatusOr<bool> Coordinator::Learn(std::string_view ledger_bytes) {
  if (ledger_bytes.empty()) return false;
  const absl::StatusOr<Ledger> theirs = Ledger::Decode(ledger_bytes);
  if (!theirs.ok()) return theirs.status();
  const Ledger before = Ledger::Of(*catalog_);
  Ledger merged = before;
  merged.Merge(*theirs);
  if (merged == before) return false;
  absl::StatusOr<Catalog> catalog = CatalogOf(merged, *catalog_);
  if (!catalog.ok()) return catalog.status();
  catalog_ = std::make_shared<const Catalog>(*std::move(catalog));
  return true;
}

Coordinator::Statuses Coordinator::Exchange(const std::vector<std::string>& nodes,
                                            const std::vector<std::string>& args) {
  std::vector<PeerLinks::Call> calls;
  calls.reserve(nodes.size());
  for (const std::string& node : nodes) calls.push_back({node, args, 0, durable_});
  const auto replies = links_.Send(std::move(calls), env_.clock().Now() + kDefinitionsTimeout);
  Statuses statuses;
  for (size_t i = 0; i < nodes.size(); ++i) {
    statuses[nodes[i]] = replies[i].ok() ? Learn(*replies[i]).status() : replies[i].status();
  }
  return statuses;
}

Coordinator::Statuses Coordinator::Pull(const std::vector<std::string>& nodes) {
  const PartRequest request{.stamp = Ledger::Of(*catalog_).Digest()};
  return Exchange(nodes, {"FT._PART", request.Encode()});
}

Coordinator::Statuses Coordinator::Push(const std::vector<std::string>& nodes) {
  return Exchange(nodes, {"FT._DEFINE", Ledger::Of(*catalog_).Encode()});
}

absl::Status Coordinator::NeedMajority(const Statuses& statuses) {
  const std::map<std::string, SlotSet> owners = links_.Owners();
  if (owners.empty()) return absl::UnavailableError("no node owns slots");
  size_t answered = 0;
  std::string reason = "the shards have changed";
  for (const auto& [node, status] : statuses) {
    if (!owners.contains(node)) continue;
    answered += status.ok() ? 1 : 0;
    if (!status.ok()) reason = MessageOf(status);
  }
  if (2 * answered > owners.size()) return absl::OkStatus();
  return absl::UnavailableError(
      fmt::format("only {} of {} shards answered: {}", answered, owners.size(), reason));
}

absl::Status Coordinator::Refresh() {
  const PeerLinks::Members members = links_.ListMembers();
  const std::shared_ptr<const Catalog> before = catalog_;
  const Statuses statuses = Pull(members.primaries);
  if (catalog_ != before && statuses.contains(members.self)) Push({members.self});
  return NeedMajority(statuses);
}

absl::Status Coordinator::Commit(const Catalog& before, const Catalog& changed) {
  // The clock only orders changes whose nodes could not know of each other.
  const auto now_ms = static_cast<uint64_t>(std::max<int64_t>(env_.clock().Wall().unix_ms(), 0));
  const uint64_t version = std::max(Ledger::Of(*catalog_).LastVersion() + 1, now_ms);
  const Ledger changes = Ledger::Changes(before, changed, version);
  if (absl::Status learned = Learn(changes.Encode()).status(); !learned.ok()) return learned;
  const Statuses statuses = Push(links_.ListMembers().primaries);
  if (Ledger::Of(*catalog_).Overrides(changes)) {
    return absl::AlreadyExistsError("Another command has changed this index at the same time");
  }
  return NeedMajority(statuses);
}

void Coordinator::Spread(uint64_t turn) {
  PeerLinks::Members members = links_.ListMembers();
  if (std::erase(members.primaries, members.self) == 0 || members.primaries.empty()) return;
  const std::string& peer = members.primaries[turn % members.primaries.size()];
  const PartRequest request{.stamp = Ledger::Of(*catalog_).Digest()};
  const auto replies = links_.Send({{peer, {"FT._PART", request.Encode()}}},
                                   env_.clock().Now() + kDefinitionsTimeout);
  if (replies[0].ok() && !replies[0]->empty() && Learn(*replies[0]).ok())
    Push({members.self, peer});
}

// ---- queries ----

class Coordinator::Gathering {
 public:
  Gathering(Coordinator& coordinator, const Question& question)
      : coordinator_(coordinator), question_(question), stamp_(StampOf(question.entry)) {
    pending_ = SlotSet::All();
  }

  absl::StatusOr<Gathered> Run() {
    Instant progressed_at = Now();
    Duration pause = kFirstPause;
    for (bool first = true; !pending_.empty(); first = false) {
      const size_t pending_before = pending_.count();
      const bool follows_keys = !targets_.empty();
      if (!first) coordinator_.control_.Count(SearchEvent::kRepeatedPart);
      if (absl::Status status = AskOnce(); !status.ok()) return status;
      if (pending_.count() < pending_before) progressed_at = Now();
      if (Now() >= question_.deadline || Now() >= progressed_at + kSlotPatience) break;
      if (pending_.empty() || (!follows_keys && !targets_.empty())) continue;
      const Instant until = std::min(Now() + pause, question_.deadline);
      while (Now() < until) coordinator_.env_.executor().Park(until);
      pause = std::min(pause + pause, kPauseMax);
    }
    return Finish();
  }

 private:
  struct Part {
    SlotSet asked;
    std::string node;
    std::string payload;
  };

  Instant Now() { return coordinator_.env_.clock().Now(); }

  // Returns what to ask of each node.
  std::map<std::string, PartRequest> Plan() {
    std::map<std::string, PartRequest> requests;
    SlotSet left = pending_;
    for (const auto& [slot, node] : std::exchange(targets_, {})) {
      PartRequest& request = requests[node];
      request.slots.Set(SlotId{slot});
      request.invited.Set(SlotId{slot});
      left.Clear(SlotId{slot});
    }
    for (const auto& [node, slots] : coordinator_.links_.Owners()) {
      if (slots.Intersects(left)) requests[node].slots |= slots & left;
      left -= slots;
    }
    if (!left.empty()) Fail(left, "some slots have no owner");
    for (auto& [node, request] : requests) {
      request.kind = question_.kind;
      request.db = question_.entry.db.value;
      request.index = question_.name;
      request.stamp = stamp_;
      request.wants_statistics = question_.wants_statistics;
      request.statistics = question_.statistics;
      // A tenth of the time is left for the way back.
      request.timeout_ms =
          question_.deadline == Instant::Never()
              ? 0
              : std::max<int64_t>((question_.deadline - Now()).millis() * 9 / 10, 1);
      for (const std::string& key : counted_) {
        if (request.slots.Contains(KeySlot(key))) request.excluded.push_back(key);
      }
    }
    return requests;
  }

  absl::Status AskOnce() {
    const std::map<std::string, PartRequest> requests = Plan();
    const bool purges = question_.kind == PartRequest::Kind::kPurge;
    std::vector<PeerLinks::Call> calls;
    for (const auto& [node, request] : requests) {
      calls.push_back({node,
                       {purges ? "FT._PURGE" : "FT._PART", request.Encode()},
                       purges ? request.db : 0,
                       coordinator_.durable_});
      for (const std::string_view arg : question_.args) calls.back().args.emplace_back(arg);
    }
    const auto replies = coordinator_.links_.Send(std::move(calls), question_.deadline);
    size_t at = 0;
    for (const auto& [node, request] : requests) {
      const absl::StatusOr<std::string>& reply = replies[at++];
      std::optional<PartAnswer> answer = reply.ok() ? PartAnswer::Decode(*reply) : std::nullopt;
      if (!answer) {
        Fail(request.slots,
             reply.ok() ? "a node sent a damaged answer" : MessageOf(reply.status()));
      } else if (absl::Status status = Take(node, request, *std::move(answer)); !status.ok()) {
        return status;
      }
    }
    return absl::OkStatus();
  }

  // A query that may be partial does not wait for a node to come back.
  void Fail(const SlotSet& slots, std::string_view reason) {
    coordinator_.control_.Count(SearchEvent::kShardFailure);
    reason_ = reason;
    if (NORN_PLANTED("search-unanswered")) pending_ -= slots;
    if (!question_.may_be_partial) return;
    missing_ |= slots;
    pending_ -= slots;
  }

  absl::Status Take(const std::string& node, const PartRequest& request, PartAnswer answer) {
    if (!answer.error.empty()) return absl::InvalidArgumentError(answer.error);
    if (!answer.ledger.empty()) return Reconcile(node, request, answer.ledger);  // C2
    pending_ -= answer.finished & request.slots;                                 // C1
    counted_.insert(answer.counted.begin(), answer.counted.end());
    for (const auto& [slot, target] : answer.targets) {
      if (NORN_PLANTED("search-lost")) pending_.Clear(SlotId{slot});
      if (request.slots.Contains(SlotId{slot}) && pending_.Contains(SlotId{slot}))
        targets_[slot] = target;
    }
    timed_out_ |= answer.timed_out;
    if (!answer.payload.empty()) parts_.push_back({request.slots, node, std::move(answer.payload)});
    return absl::OkStatus();
  }

  absl::Status Reconcile(const std::string& node, const PartRequest& request,
                         std::string_view ledger) {
    const absl::StatusOr<bool> learned = coordinator_.Learn(ledger);
    if (!learned.ok()) return learned.status();
    const absl::Status pushed = coordinator_.Push({node}).begin()->second;
    const CatalogEntry* const entry =
        coordinator_.catalog_->Find(question_.entry.db, question_.name);
    if (entry == nullptr || StampOf(*entry) != stamp_) {
      coordinator_.Push({coordinator_.links_.ListMembers().self});
      return absl::AbortedError("The index has changed");
    }
    if (!pushed.ok()) Fail(request.slots, MessageOf(pushed));
    return absl::OkStatus();
  }

  absl::StatusOr<Gathered> Finish() {
    missing_ |= pending_;
    Gathered gathered;
    gathered.timed_out = timed_out_;
    if (!missing_.empty()) {
      gathered.warning =
          fmt::format("No answer for {} of {} slots: {}", missing_.count(), kSlotCount, reason_);
      if (!question_.may_be_partial) return absl::UnavailableError(gathered.warning);
    }
    std::vector<std::pair<size_t, size_t>> order;
    for (const Part& part : parts_) order.emplace_back((*part.asked.begin()).value, order.size());
    std::sort(order.begin(), order.end());
    for (const auto& [slot, at] : order) {
      gathered.nodes.push_back(std::move(parts_[at].node));
      gathered.payloads.push_back(std::move(parts_[at].payload));
    }
    return gathered;
  }

  Coordinator& coordinator_;
  const Question& question_;
  const uint64_t stamp_;
  SlotSet pending_;
  SlotSet missing_;
  std::map<uint16_t, std::string> targets_;  // of pending slots whose source has answered
  std::set<std::string> counted_;
  std::vector<Part> parts_;
  std::string reason_ = "their primary does not serve them now";
  bool timed_out_ = false;
};

absl::StatusOr<Coordinator::Gathered> Coordinator::Gather(const Question& question) {
  return std::make_unique<Gathering>(*this, question)->Run();
}

}  // namespace norn::search
