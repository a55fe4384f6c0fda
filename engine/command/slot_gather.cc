#include "engine/command/slot_gather.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"

namespace norn {
namespace {

constexpr Duration kGatherPauseMin = Duration::Millis(1);
constexpr Duration kGatherPauseMax = Duration::Millis(50);

class SlotGather {
 public:
  SlotGather(env::Env& env, OwnerLinks& links, SlotQuestion& question, const GatherLimits& limits)
      : env_(env), links_(links), question_(question), limits_(limits) {
    if (limits.slots != nullptr) pending_ = *limits.slots;
  }

  absl::StatusOr<std::string> Run() {
    Instant progressed_at = Now();
    for (;;) {
      const uint32_t pending_before = pending_.count();
      const bool followed_keys = !targets_.empty();
      if (absl::Status status = AskOnce(); !status.ok()) return status;
      if (pending_.count() < pending_before) progressed_at = Now();
      const Instant end = std::min(limits_.deadline, progressed_at + limits_.patience);
      if (pending_.empty() || Now() >= end) return Finish();
      // Targets are asked at once, but not round after round.
      if (followed_keys || targets_.empty()) Pause();
      question_.OnRepeat();
    }
  }

 private:
  Instant Now() { return env_.clock().Now(); }

  void Pause() {
    const Instant until = std::min(Now() + pause_, limits_.deadline);
    while (Now() < until) env_.executor().Park(until);
    pause_ = std::min(pause_ + pause_, kGatherPauseMax);
  }

  // Returns what to ask of each node. No slot is in two requests (G1).
  std::map<std::string, SlotRequest> Plan() {
    std::map<std::string, SlotRequest> requests;
    SlotSet left = pending_;
    for (const auto& [slot, node] : std::exchange(targets_, {})) {
      CHECK(left.Contains(slot));  // G1
      left.Clear(slot);
      requests[node].slots.Set(slot);
      requests[node].invited.Set(slot);  // G2
    }
    for (const auto& [node, slots] : links_.Owners()) {
      if (slots.Intersects(left)) requests[node].slots |= slots & left;
      left -= slots;
    }
    if (!left.empty()) Fail(left, "some slots have no owner");
    return requests;
  }

  absl::Status AskOnce() {
    const std::map<std::string, SlotRequest> requests = Plan();
    std::vector<PeerLinks::Call> calls;
    calls.reserve(requests.size());
    for (const auto& [node, request] : requests) calls.push_back(question_.CallFor(node, request));
    for (PeerLinks::Call& call : calls) call.is_wanted = [this] { return question_.IsWanted(); };
    const auto replies = links_.Send(std::move(calls), limits_.deadline);
    if (!question_.IsWanted()) return absl::CancelledError("The client has gone");
    CHECK(replies.size() == requests.size());
    size_t at = 0;
    for (const auto& [node, request] : requests) {
      if (absl::Status status = Take(node, request, replies[at++]); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status Take(const std::string& node, const SlotRequest& request,
                    const absl::StatusOr<std::string>& reply) {
    if (!reply.ok()) {
      Fail(request.slots, MessageOf(reply.status()));
      return absl::OkStatus();
    }
    const absl::StatusOr<SlotCoverage> coverage = question_.Take(node, request, *reply);
    if (coverage.ok()) Cover(request, *coverage);
    return coverage.status();
  }

  void Cover(const SlotRequest& request, const SlotCoverage& coverage) {
    if (!coverage.failure.empty()) return Fail(request.slots, coverage.failure);
    pending_ -= coverage.finished & request.slots;  // G1
    for (const auto& [slot, target] : coverage.targets) {
      if (request.slots.Contains(slot) && pending_.Contains(slot)) targets_[slot] = target;
    }
  }

  void Fail(const SlotSet& slots, std::string_view reason) {
    question_.OnFailure();
    // A call that the deadline has cut short says less than the failure before it, such as a refused login.
    if (!std::exchange(has_failed_, true) || Now() < limits_.deadline) reason_ = reason;
    if (NORN_PLANTED("search-unanswered")) pending_ -= slots;
    if (!limits_.may_be_partial) return;
    left_out_ += slots.count();
    pending_ -= slots;
  }

  absl::StatusOr<std::string> Finish() const {
    const uint32_t missing = left_out_ + pending_.count();
    if (missing == 0) return std::string();
    std::string warning =
        fmt::format("No answer for {} of {} slots: {}", missing, kSlotCount, reason_);
    if (!limits_.may_be_partial) return absl::UnavailableError(warning);
    return warning;
  }

  env::Env& env_;
  OwnerLinks& links_;
  SlotQuestion& question_;
  const GatherLimits limits_;
  SlotSet pending_ = SlotSet::All();
  uint32_t left_out_ = 0;                  // slots that are neither finished nor pending
  std::map<SlotId, std::string> targets_;  // of pending slots whose source has answered
  Duration pause_ = kGatherPauseMin;
  bool has_failed_ = false;
  std::string reason_ = "their primary does not serve them now";
};

}  // namespace

absl::StatusOr<std::string> GatherSlots(env::Env& env, OwnerLinks& links, SlotQuestion& question,
                                        const GatherLimits& limits) {
  CHECK(limits.patience > Duration());
  // A set of slots takes 2 KiB, and a fiber's stack is small.
  return std::make_unique<SlotGather>(env, links, question, limits)->Run();
}

}  // namespace norn
