// SCAN over all slots (engine/families/whole/slot_scan.h). One call goes from primary to primary until it has visited COUNT keys, so
// empty slots and shards cost the client no round trip.

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/status.h"
#include "engine/command/collection_scan.h"
#include "engine/families/whole/slot_scan.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/raw_replies.h"
#include "net/endpoint/whole/slot_calls.h"
#include "net/endpoint/whole/whole_commands.h"

namespace norn::net::endpoint {
namespace {

using whole::ScanCursor;

// After a node that does not hold the slot, the map is given so long to change.
constexpr Duration kScanPause = Duration::Millis(10);

class ClusterScan {
 public:
  ClusterScan(Request& request, ScanCursor from, size_t count)
      : request_(request),
        hub_(request.hub()),
        budget_(hub_.state().node.NewBudget()),
        count_(count),
        at_(from) {}

  void Run() {
    Instant patient_until = Now() + hub_.timeout();
    while (at_ && visited_ < count_) {
      const ScanCursor before = *at_;
      const bool asks_target = !target_.empty();
      if (const absl::Status status = AskOnce(); !status.ok()) {
        return request_.reply().Error(MessageOf(status));
      }
      if (at_ != before) patient_until = Now() + hub_.timeout();
      if (at_ != before || (!asks_target && !target_.empty())) continue;
      if (Now() >= patient_until) {
        return request_.reply().Error(
            fmt::format("CLUSTERDOWN No node serves slot {} now", before.slot.value));
      }
      hub_.AwaitMap(request_.session().close_after_reply, Now() + kScanPause);
    }
    ReplyWriter& reply = request_.reply();
    reply.Array(2);
    reply.BulkInteger(at_ ? static_cast<int64_t>(at_->ToNumber()) : 0);
    reply.Array(listed_);
    reply.Raw(keys_);
  }

 private:
  Instant Now() const { return hub_.state().env.clock().Now(); }

  absl::Status AskOnce() {
    const std::string target = std::exchange(target_, {});
    slots_.slots.ClearAll();
    slots_.slots.Set(at_->slot);
    slots_.invited.ClearAll();
    if (!target.empty()) slots_.invited.Set(at_->slot);
    const std::string slots = whole::EncodeSlotRequest(slots_);
    const std::string cursor = std::to_string(at_->ToNumber());
    const std::string count = std::to_string(count_ - visited_);
    std::vector<std::string_view> args = {"SCAN", cursor};
    args.insert(args.end(), request_.args().begin() + 2, request_.args().end());
    args.insert(args.end(), {"COUNT", count});
    Call call = PartCall("SLOTS._READ", slots, slots_, target, args);
    request_.Ask({&call, 1}, Instant::Never());
    // The owner will name the target's successor.
    if (!target.empty() && call.outcome != Call::Outcome::kAnswered) return absl::OkStatus();
    const auto answer = std::make_unique<PartAnswer>();
    absl::Status status = ReadPartAnswer(call, answer.get());
    if (!status.ok()) return status;
    if (!budget_->Take(call.reply.size())) return absl::AbortedError(budget_->error());
    Take(*answer);
    return absl::OkStatus();
  }

  void Take(const PartAnswer& answer) {
    const whole::PartReport& report = answer.report;
    for (const std::string_view key : answer.keys) keys_ += key;
    listed_ += answer.keys.size();
    visited_ += report.visited;
    finished_ |= report.coverage.finished;
    if (report.cursor) {
      at_ = ScanCursor::FromNumber(*report.cursor).value_or(*at_);
      const auto target = report.coverage.targets.find(at_->slot);
      if (target != report.coverage.targets.end()) target_ = target->second;
      // A slot that begins again must not end the call: 0 would end the whole scan.
      if (at_->ToNumber() == 0) visited_ = std::min(visited_, count_ - 1);
    } else if (finished_.Contains(at_->slot)) {
      const std::optional<SlotId> next = finished_.NextGapFrom(at_->slot.value);
      at_ = next ? std::optional(ScanCursor{*next}) : std::nullopt;
    }
  }

  Request& request_;
  Hub& hub_;
  const std::unique_ptr<RequestBudget> budget_;
  const size_t count_;
  std::optional<ScanCursor> at_;  // nullopt: the end
  std::string target_;            // to be asked next; empty: the owner
  SlotRequest slots_;
  SlotSet finished_;
  size_t visited_ = 0;
  size_t listed_ = 0;
  std::string keys_;
};

}  // namespace

void AnswerScan(Request& request) {
  const std::optional<uint64_t> number = ParseScanCursor(request.args()[1]);
  const std::optional<ScanCursor> from = number ? ScanCursor::FromNumber(*number) : std::nullopt;
  if (!from) return request.reply().Error("ERR invalid cursor");
  const std::optional<ScanOptions> options = ReadScanOptions(request.args(), request.reply());
  // Sets of slots are large for a fiber's stack.
  if (options) std::make_unique<ClusterScan>(request, *from, options->count)->Run();
}

}  // namespace norn::net::endpoint
