#include "net/endpoint/whole/slot_calls.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/raw_replies.h"

namespace norn::net::endpoint {
namespace {

class PartGather final : private OwnerLinks, private SlotQuestion {
 public:
  PartGather(Request& request, const GatherPlan& plan, TakePart take)
      : request_(request), hub_(request.hub()), plan_(plan), take_(take) {}

  absl::Status Run() {
    const GatherLimits limits{.deadline = plan_.deadline, .patience = hub_.timeout()};
    absl::Status status = GatherSlots(hub_.state().env, *this, *this, limits).status();
    if (!absl::IsUnavailable(status)) return status;
    return absl::AbortedError(fmt::format("CLUSTERDOWN {}", MessageOf(status)));
  }

 private:
  struct Asked {
    std::string request;
    endpoint::Call call = {};
  };

  std::map<std::string, SlotSet> Owners() override {
    std::map<std::string, SlotSet> owners;
    for (const MapNode* shard : hub_.map().shards()) {
      SlotSet& slots = owners[shard->id.str()];
      for (const SlotRange range : shard->slots) slots.SetRange(range);
    }
    return owners;
  }

  OwnerLinks::Call CallFor(const std::string& node, const SlotRequest& slots) override {
    Asked& asked = asked_[node] = {whole::EncodeSlotRequest(slots)};
    asked.call = PartCall(plan_.flushes ? "SLOTS._FLUSH" : "SLOTS._READ", asked.request, slots,
                          node, plan_.args);
    return {node, {}};
  }

  // The replies stay in asked_, where Take also finds their outcomes.
  std::vector<absl::StatusOr<std::string>> Send(std::vector<OwnerLinks::Call> planned,
                                                Instant deadline) override {
    std::vector<endpoint::Call> calls;
    calls.reserve(planned.size());
    for (const OwnerLinks::Call& call : planned) calls.push_back(asked_.at(call.node).call);
    request_.Ask(calls, deadline);
    for (size_t i = 0; i < calls.size(); ++i) asked_.at(planned[i].node).call = std::move(calls[i]);
    return std::vector<absl::StatusOr<std::string>>(planned.size(), std::string());
  }

  absl::StatusOr<SlotCoverage> Take(const std::string& node, const SlotRequest& slots,
                                    const std::string&) override {
    const auto asked = asked_.extract(node);
    const endpoint::Call& call = asked.mapped().call;
    const auto answer = std::make_unique<PartAnswer>();
    absl::Status status = ReadPartAnswer(call, answer.get());
    // A target may have been replaced. A call that follows its slot has waited for that already.
    const bool may_repeat = !plan_.flushes || call.outcome == endpoint::Call::Outcome::kNotRun;
    if (call.outcome != endpoint::Call::Outcome::kAnswered && !slots.invited.empty() &&
        may_repeat) {
      return SlotCoverage::Failed(std::string(MessageOf(status)));
    }
    answer->report.coverage.finished &= slots.slots;
    if (status.ok()) status = take_(slots, *answer);
    if (!status.ok()) return status;
    return std::move(answer->report.coverage);
  }

  Request& request_;
  Hub& hub_;
  const GatherPlan plan_;
  const TakePart take_;
  std::map<std::string, Asked> asked_;  // in this round, by node
};

}  // namespace

Call PartCall(std::string_view wrapper, const std::string& request, const SlotRequest& slots,
              const std::string& node, std::span<const std::string_view> args) {
  CHECK(!slots.slots.empty());
  Call call{.to = slots.invited.empty() ? Target::PrimaryOf(*slots.slots.begin())
                                        : Target::Node(NodeId::Parse(node).value_or(NodeId())),
            .args = {wrapper, request},
            .as_node = true};
  call.args.insert(call.args.end(), args.begin(), args.end());
  return call;
}

absl::Status ReadPartAnswer(const Call& call, PartAnswer* answer) {
  if (call.reply.starts_with("-ERR unknown command")) {
    return absl::AbortedError(fmt::format(
        "ERR Node {} is too old for a command that covers all shards", call.node.short_name()));
  }
  if (const auto error = ErrorOfReply(call.reply)) return absl::AbortedError(std::string(*error));
  const auto halves = ElementsOfReply(call.reply);
  if (halves && halves->size() == 2) {
    auto keys = ElementsOfReply(halves->front());
    const std::optional<std::string_view> report = StringOfReply(halves->back());
    if (keys && report && answer->report.Decode(*report)) {
      answer->node = call.node;
      answer->keys = *std::move(keys);
      return absl::OkStatus();
    }
  }
  return absl::AbortedError(std::string(kUnexpectedReply));
}

absl::Status GatherParts(Request& request, const GatherPlan& plan, TakePart take) {
  return PartGather(request, plan, take).Run();
}

}  // namespace norn::net::endpoint
