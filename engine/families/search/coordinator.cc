#include "engine/families/search/coordinator.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/slot_gather.h"
#include "engine/families/search/index_access.h"

namespace norn::search {
namespace {

constexpr Duration kDefinitionsTimeout = Duration::Seconds(2);
// A query gives up on slots for which no node has answered for so long. The failover of a killed process takes less.
constexpr Duration kSlotPatience = Duration::Seconds(2);

PeerLinks& LinksOfNode(NodeControl& node) {
  CHECK(node.peers() != nullptr);
  return *node.peers();
}

}  // namespace

absl::StatusOr<Catalog> CatalogOf(const DefinitionTable& definitions, const Catalog& before) {
  absl::StatusOr<Catalog> catalog;
  OnLargeStack([&] { catalog = definitions.ToCatalog(before); });
  return catalog;
}

Coordinator::Coordinator(NodeControl& node, SearchControl& control, bool durable)
    : env_(node.env()),
      control_(control),
      links_(LinksOfNode(node)),
      durable_(durable),
      catalog_(control.CurrentCatalog(HeldTokens::kNone)) {}

// ---- definitions ----

absl::StatusOr<bool> Coordinator::Learn(std::string_view encoded) {
  if (encoded.empty()) return false;
  const absl::StatusOr<DefinitionTable> theirs = DefinitionTable::Decode(encoded);
  if (!theirs.ok()) return theirs.status();
  const DefinitionTable before = DefinitionTable::Of(*catalog_);
  DefinitionTable merged = before;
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
  const PartRequest request{.stamp = DefinitionTable::Of(*catalog_).Digest()};
  return Exchange(nodes, {"FT._PART", request.Encode()});
}

Coordinator::Statuses Coordinator::Push(const std::vector<std::string>& nodes) {
  return Exchange(nodes, {"FT._DEFINE", DefinitionTable::Of(*catalog_).Encode()});
}

absl::Status Coordinator::NeedMajority(const Statuses& statuses) {
  const std::map<std::string, SlotSet> owners = links_.Owners();
  if (owners.empty()) return absl::UnavailableError("no node owns slots");
  uint32_t owned_slots = 0;
  for (const auto& [node, slots] : owners) owned_slots += slots.count();
  size_t answered = 0;
  uint32_t answered_slots = 0;
  std::string reason = "the shards have changed";
  for (const auto& [node, status] : statuses) {
    if (!owners.contains(node)) continue;
    answered += status.ok() ? 1 : 0;
    answered_slots += status.ok() ? owners.at(node).count() : 0;
    if (!status.ok()) reason = MessageOf(status);
  }
  // Slots without an owner may belong to any number of shards that this node does not know.
  if (owned_slots < kSlotCount && 2 * answered_slots <= kSlotCount) {
    return absl::UnavailableError(
        fmt::format("{} slots have no owner, and the shards that answered own only {}",
                    kSlotCount - owned_slots, answered_slots));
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
  const uint64_t version = std::max(DefinitionTable::Of(*catalog_).LastVersion() + 1, now_ms);
  const DefinitionTable changes = DefinitionTable::Changes(before, changed, version);
  if (absl::Status learned = Learn(changes.Encode()).status(); !learned.ok()) return learned;
  const Statuses statuses = Push(links_.ListMembers().primaries);
  if (DefinitionTable::Of(*catalog_).Overrides(changes)) {
    return absl::AlreadyExistsError("Another command has changed this index at the same time");
  }
  return NeedMajority(statuses);
}

void Coordinator::Spread(uint64_t turn) {
  PeerLinks::Members members = links_.ListMembers();
  if (std::erase(members.primaries, members.self) == 0 || members.primaries.empty()) return;
  const std::string& peer = members.primaries[turn % members.primaries.size()];
  const PartRequest request{.stamp = DefinitionTable::Of(*catalog_).Digest()};
  const auto replies = links_.Send({{peer, {"FT._PART", request.Encode()}}},
                                   env_.clock().Now() + kDefinitionsTimeout);
  if (replies[0].ok() && !replies[0]->empty() && Learn(*replies[0]).ok())
    Push({members.self, peer});
}

// ---- queries ----

class Coordinator::Gathering final : private SlotQuestion {
 public:
  Gathering(Coordinator& coordinator, const Question& question)
      : coordinator_(coordinator), question_(question), stamp_(StampOf(question.entry)) {}

  absl::StatusOr<Gathered> Run() {
    absl::StatusOr<std::string> warning =
        GatherSlots(coordinator_.env_, coordinator_.links_, *this,
                    {question_.deadline, kSlotPatience, question_.may_be_partial, question_.slots});
    if (!warning.ok()) return warning.status();
    Gathered gathered{{}, {}, *std::move(warning), timed_out_};
    for (auto& [first_slot, part] : parts_) {
      gathered.nodes.push_back(std::move(part.node));
      gathered.payloads.push_back(std::move(part.payload));
    }
    return gathered;
  }

 private:
  struct Part {
    std::string node;
    std::string payload;
  };

  PeerLinks::Call CallFor(const std::string& node, const SlotRequest& asked) override {
    PartRequest request{.kind = question_.kind,
                        .db = question_.entry.db.value,
                        .index = std::string(question_.name),
                        .stamp = stamp_,
                        .timeout_ms = PartTimeoutMs(),
                        .slots = asked.slots,
                        .invited = asked.invited,
                        .wants_statistics = question_.wants_statistics,
                        .statistics = std::string(question_.statistics)};
    for (const std::string& key : counted_) {
      if (asked.slots.Contains(KeySlot(key))) request.excluded.push_back(key);
    }
    const bool purges = question_.kind == PartRequest::Kind::kPurge;
    PeerLinks::Call call{node,
                         {purges ? "FT._PURGE" : "FT._PART", request.Encode()},
                         purges ? request.db : 0,
                         coordinator_.durable_};
    for (const std::string_view arg : question_.args) call.args.emplace_back(arg);
    return call;
  }

  // A tenth of the time is left for the way back.
  int64_t PartTimeoutMs() const {
    if (question_.deadline == Instant::Never()) return 0;
    const Duration left = question_.deadline - coordinator_.env_.clock().Now();
    return std::max<int64_t>(left.millis() * 9 / 10, 1);
  }

  absl::StatusOr<SlotCoverage> Take(const std::string& node, const SlotRequest& asked,
                                    const std::string& reply) override {
    std::optional<PartAnswer> answer = PartAnswer::Decode(reply);
    if (!answer) return SlotCoverage::Damaged();
    if (!answer->error.empty()) return absl::InvalidArgumentError(answer->error);
    if (!answer->definitions.empty()) return Reconcile(node, answer->definitions);  // C1
    if (question_.budget != nullptr && !question_.budget->Take(answer->payload.size())) {
      return absl::ResourceExhaustedError(question_.budget->error());
    }
    counted_.insert(answer->counted.begin(), answer->counted.end());
    timed_out_ |= answer->timed_out;
    if (!answer->payload.empty()) {
      parts_.emplace(*asked.slots.begin(), Part{node, std::move(answer->payload)});
    }
    SlotCoverage coverage{answer->finished};
    for (auto& [slot, target] : answer->targets) {
      if (NORN_PLANTED("search-lost")) coverage.finished.Set(SlotId{slot});
      coverage.targets[SlotId{slot}] = std::move(target);
    }
    return coverage;
  }

  // Covers no slot, so the node is asked again.
  absl::StatusOr<SlotCoverage> Reconcile(const std::string& node, std::string_view definitions) {
    const absl::StatusOr<bool> learned = coordinator_.Learn(definitions);
    if (!learned.ok()) return learned.status();
    const absl::Status pushed = coordinator_.Push({node}).begin()->second;
    const CatalogEntry* const entry =
        coordinator_.catalog_->Find(question_.entry.db, question_.name);
    if (entry == nullptr || StampOf(*entry) != stamp_) {
      coordinator_.Push({coordinator_.links_.ListMembers().self});
      return absl::AbortedError("The index has changed");
    }
    if (!pushed.ok()) return SlotCoverage::Failed(std::string(MessageOf(pushed)));
    return SlotCoverage();
  }

  bool IsWanted() override {
    return question_.client == nullptr ||
           !question_.client->HasGone(coordinator_.env_.clock().Now());
  }
  void OnRepeat() override { coordinator_.control_.Count(SearchEvent::kRepeatedPart); }
  void OnFailure() override { coordinator_.control_.Count(SearchEvent::kShardFailure); }

  Coordinator& coordinator_;
  const Question& question_;
  const uint64_t stamp_;
  std::set<std::string> counted_;
  std::multimap<SlotId, Part> parts_;  // by the first slot that was asked for, then as they came
  bool timed_out_ = false;
};

absl::StatusOr<Coordinator::Gathered> Coordinator::Gather(const Question& question) {
  return Gathering(*this, question).Run();
}

}  // namespace norn::search
