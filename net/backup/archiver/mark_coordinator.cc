#include "net/backup/archiver/mark_coordinator.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/status.h"
#include "net/peer/rpc.h"

namespace norn::net::archive {
namespace {

using MarkStep = MarkRequest::Step;

constexpr RpcMethod<MarkResponse> kMarkMethod{"NODEARCHIVE", DecodeMarkResponse};
constexpr Duration kMarkReplyWithin = MarkResponder::kAwaitMax + Duration::Seconds(1);

}  // namespace

absl::StatusOr<MarkName> MarkCoordinator::Attempt(const std::string& label, int64_t hold_ms,
                                                  StoreSettings store_settings) {
  absl::StatusOr<std::vector<Primary>> primaries = Probe();
  if (!primaries.ok()) return primaries.status();
  MarkName name{.label = label};
  absl::Status status = HoldAndCut(*primaries, primaries->size() > 1 ? hold_ms : 0, &name.unix_ms);
  if (!status.ok()) return absl::AbortedError(status.message());
  std::vector<ShardPosition> cuts;
  for (const Primary& primary : *primaries) cuts.push_back(primary.cut);
  if (const std::string why = WhyNoMark(cuts); !why.empty()) return absl::UnavailableError(why);
  status = ForEach(*primaries, 0, [this](const Primary& primary) {
    return Ask(primary.node, {.step = MarkStep::kAwait, .position = primary.cut}).status();
  });
  const auto leader = std::ranges::find_if(cuts, [](const ShardPosition& cut) {
    return SetOfRanges(cut.ownership.owned).Contains(SlotId{0});
  });
  if (status.ok()) status = store_settings({name.unix_ms, leader->history});
  if (!status.ok()) return status;
  status =
      worker_.Run([&](SealedStore& store) { return store.Put(name.Path(), EncodeMark(cuts)); });
  if (!status.ok()) {
    tracker_.NoteError(status);
    return status;
  }
  ++tracker_.counters().marks;
  return name;
}

// A cut without a hold only takes a sample.
std::string MarkCoordinator::AskHistoryOfLeader() {
  CHECK(cluster_ != nullptr);
  const cluster::ClusterNode* const leader = cluster_->view().OwnerOf(SlotId{0});
  if (leader == nullptr) return "";
  return Ask(leader->id.str(), {.step = MarkStep::kCut}).value_or(MarkResponse()).position.history;
}

// Only its source knows a target that has no slots yet.
absl::StatusOr<std::vector<MarkCoordinator::Primary>> MarkCoordinator::Probe() {
  std::set<std::string> named;
  if (cluster_ == nullptr) {
    named.emplace();
  } else {
    for (const auto& [id, node] : cluster_->view().nodes()) {
      if (node.is_primary() && node.owns_slots()) named.insert(id.str());
    }
  }
  std::vector<Primary> primaries;
  for (size_t asked = 0; asked < named.size(); asked = primaries.size()) {
    for (const std::string& node : named) {
      if (std::ranges::count(primaries, node, &Primary::node) == 0) primaries.push_back({node});
    }
    const absl::Status status = ForEach(primaries, asked, [&](Primary& primary) {
      const absl::StatusOr<MarkResponse> response = Ask(primary.node, {.step = MarkStep::kProbe});
      if (!response.ok()) return response.status();
      primary.is_source = !response->migration_targets.empty();
      named.insert(response->migration_targets.begin(), response->migration_targets.end());
      return absl::OkStatus();
    });
    if (!status.ok()) return status;
  }
  return primaries;
}

absl::Status MarkCoordinator::HoldAndCut(std::vector<Primary>& primaries, int64_t hold_ms,
                                         int64_t* unix_ms) {
  const uint64_t attempt = tracker_.node().env().entropy().Next();
  absl::Status status;
  // A MIGRATE that has begun ends only while its target takes writes, so sources are held first.
  for (const bool sources : {true, false}) {
    if (hold_ms == 0 || !status.ok()) break;
    status = ForEach(primaries, 0, [&](const Primary& primary) {
      if (primary.is_source != sources) return absl::OkStatus();
      return Ask(primary.node, {MarkStep::kHold, attempt, hold_ms}).status();
    });
  }
  *unix_ms = tracker_.WallMs();
  // After an error too, since a cut ends the hold.
  status.Update(ForEach(primaries, 0, [&](Primary& primary) {
    absl::StatusOr<MarkResponse> response = Ask(primary.node, {MarkStep::kCut, attempt, hold_ms});
    if (response.ok()) primary.cut = std::move(response->position);
    return response.status();
  }));
  return status;
}

absl::Status MarkCoordinator::ForEach(std::vector<Primary>& primaries, size_t from,
                                      absl::FunctionRef<absl::Status(Primary&)> ask) {
  absl::Status status;
  AskAll(tracker_.node().env().executor(), primaries.size() - from, [&](size_t i) {
    const absl::Status asked = ask(primaries[from + i]);
    status.Update(asked);
  });
  return status;
}

absl::StatusOr<MarkResponse> MarkCoordinator::Ask(const std::string& node,
                                                  const MarkRequest& request) {
  const bool is_self = cluster_ == nullptr || node == cluster_->view().self().id.str();
  absl::StatusOr<MarkResponse> response =
      is_self ? own_.Respond(request)
              : CallPeer(*peers_, node, kMarkMethod, EncodeMarkRequest(request),
                         tracker_.Now() + kMarkReplyWithin);
  if (response.ok() && response->refusal.empty()) return response;
  return absl::UnavailableError(
      fmt::format("{} {}", is_self ? "this node" : "node " + node,
                  response.ok() ? response->refusal : MessageOf(response.status())));
}

}  // namespace norn::net::archive
