#include "scenarios/testbed/workloads/concurrent/exact_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/operations/node_roles.h"
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"

namespace norn::scenarios::workloads {
namespace {

// A pause is at most this part of the time to or from the step. So a step that takes long costs few more writes than a short one.
constexpr int64_t kPauseDivisor = 3;
// The pause before another attempt is this part of the time that the write has waited, which limits the error of the measured delay.
constexpr int64_t kRetryDivisor = 16;
constexpr Duration kRetryPauseMax = Duration::Millis(100);
// A stopping node holds the requests of its endpoint's clients during the final save, and closes their connections after this time.
constexpr Duration kDrainedClientsStay = Duration::Seconds(1);
constexpr uint64_t kExactDrawnWriteOneIn = 4;

class ExactWriter {
 public:
  ExactWriter(Stage& stage, const StepBounds& bounds, size_t number)
      : stage_(stage),
        site_(stage.site),
        bounds_(bounds),
        tag_(number / 2 % kScriptTags),
        endpoint_port_(number % 2 == 1 ? site_.Option("endpoint-port", "") : ""),
        node_(site_.prng().Below(site_.nodes())),
        router_(Settings(), site_.world(), Prng(0)) {}

  void Run() {
    router_.Prefer(Slot(), NextAddress());
    while (!bounds_.is_over) {
      WriteUntilAcknowledged();
      const int64_t distance_ns = std::abs((site_.Now() - bounds_.strikes_at).ns);
      const Duration pause = Duration::Nanos(site_.prng().Between(0, distance_ns / kPauseDivisor));
      site_.Sleep(pause);
      // The option `timeout` closes an idle connection after a second at the earliest.
      if (pause > Duration::Millis(900) && site_.Option("timeout", "0") != "0") router_.Close();
    }
  }

 private:
  bool UsesEndpoint() const { return !endpoint_port_.empty(); }
  SlotId Slot() const { return SlotId{stage_.SlotOf(tag_)}; }

  RouterSettings Settings() {
    // An endpoint confirms a subscription or tracking once all nodes know of it, so these commands wait for a slow load, a final
    // save or a silent host (net/endpoint/push/feed_hub.h). That wait is no delay of a write.
    const NodeSection& node = site_.scenario().node;
    const bool is_slow = node.load_time_ns.high + node.save_time_ns.high > 0;
    const bool awaits_nodes = UsesEndpoint() && (is_slow || bounds_.silences_host);
    // An endpoint closes its subscribers when another node dies, since they may have missed messages.
    const bool loses_feed = UsesEndpoint() && bounds_.stopped_node && !bounds_.stops_in_order;
    RouterSettings settings = site_.RouterSettingsWith(
        kExactReplyTimeout + (bounds_.holds_writes ? bounds_.delay_max : Duration()),
        (awaits_nodes ? connection::kTracking : connection::kNothing) |
            (awaits_nodes || loses_feed ? connection::kSubscription : connection::kNothing));
    settings.draw_node = [this] { return NextAddress(); };
    return settings;
  }

  // Takes the nodes in turn. As behind a load balancer, a stopped node gets no new clients until it leads again.
  std::string NextAddress() {
    const auto is_offered = [this](const ServerHost& host) {
      return (UsesEndpoint() || IsDataHost(host)) &&
             (node_ != bounds_.stopped_node || host.TakesWrites());
    };
    node_ = (node_ + 1) % site_.nodes();
    while (!is_offered(site_.host(node_))) node_ = (node_ + 1) % site_.nodes();
    if (!UsesEndpoint()) return site_.AddressOf(node_);
    return fmt::format("{}:{}", site_.host(node_).node()->ip(), endpoint_port_);
  }

  void WriteUntilAcknowledged() {
    bool is_first = true;
    const bool is_drawn = stage_.drawn_keys != nullptr && site_.prng().OneIn(kExactDrawnWriteOneIn);
    drawn_key_ = is_drawn ? std::optional(stage_.drawn_keys->DrawKey(tag_)) : std::nullopt;
    for (Instant since = site_.Now();;) {
      const Instant sent = site_.Now();
      const Answer answer = Attempt(std::exchange(is_first, false) ? DrawFirst() : PlainWrite());
      since = since + std::min(site_.Now() - sent, HoldOfFinalSave(answer));
      const Duration waited = site_.Now() - since;
      const bool acknowledged = FateOf(answer) == ListRecorder::Fate::kAcknowledged;
      site_.Judge(CheckId::kBoundedOutage,
                  waited <= bounds_.delay_max
                      ? ""
                      : fmt::format("delayed: {} may delay a write by {} ms, but after {} ms {}",
                                    bounds_.name, bounds_.delay_max.millis(), waited.millis(),
                                    Describe(answer)));
      site_.Judge(CheckId::kErrorsJustified,
                  acknowledged || IsAllowed(answer)
                      ? ""
                      : fmt::format("refused: during {} {}", bounds_.name, Describe(answer)));
      if (acknowledged) return;
      site_.Sleep(std::min(waited / kRetryDivisor, kRetryPauseMax));
    }
  }

  // Returns for how long the final save of a stopping node may have held this attempt at its endpoint.
  Duration HoldOfFinalSave(const Answer& answer) const {
    if (!bounds_.stops_in_order || !UsesEndpoint() || answer.answered() ||
        answer.node != bounds_.stopped_node)
      return {};
    return std::min(Duration::Nanos(site_.scenario().node.save_time_ns.high), kDrainedClientsStay);
  }

  ListWrite DrawFirst() {
    if (!drawn_key_) return DrawListWrite(stage_, tag_);
    return stage_.drawn_keys->BeginWrite(*drawn_key_, stage_.drawn_keys->DrawForm());
  }

  // Further attempts search for the primary, so they reach replicas too. A synchronous replica would hold its refusal of a
  // transaction or a script like a read, until the data that it has is committed or replaced.
  ListWrite PlainWrite() {
    if (drawn_key_) return stage_.drawn_keys->BeginWrite(*drawn_key_, DrawnKey::Form::kCommand);
    const size_t number = stage_.lists.Begin(tag_, site_.Now());
    return {{{"RPUSH", stage_.ListOf(tag_), std::to_string(number)}}, {number}};
  }

  Answer Attempt(const ListWrite& write) {
    RouterAttempt attempt = router_.Try(site_.env(), Slot(), {}, write.commands, write.database);
    Answer answer{.node = NodeAtAddress(site_, attempt.node).value_or(0),
                  .sent = attempt.sent,
                  .replies = std::move(attempt.replies)};
    if (answer.answered()) site_.CountCommand();
    for (const size_t number : write.numbers) {
      stage_.lists.End(number, FateOf(answer), UsesEndpoint() ? kUnknownNode : answer.node,
                       site_.Now());
    }
    return answer;
  }

  // Tells whether a client may get this in place of an acknowledgement.
  bool IsAllowed(const Answer& answer) const {
    const std::string_view code = ErrorCode(answer.error());
    if (code == "MOVED" || code == "ASK") return !UsesEndpoint();
    if (bounds_.may_refuse) return true;
    const bool is_plain = site_.is_single_shard() && !UsesEndpoint();
    if (answer.answered()) return is_plain && (code == "READONLY" || code == "REDIRECT");
    return answer.node == bounds_.stopped_node ||
           (is_plain && !site_.host(answer.node).TakesWrites());
  }

  std::string Describe(const Answer& answer) const {
    const std::string node =
        fmt::format("{}node{}", UsesEndpoint() ? "the endpoint of " : "", answer.node);
    if (!answer.answered()) return fmt::format("{} does not answer a write to tag {}", node, tag_);
    return fmt::format("{} answers a write to tag {} with {}", node, tag_,
                       answer.error().empty() ? "success" : answer.error());
  }

  Stage& stage_;
  Site& site_;
  const StepBounds& bounds_;
  const size_t tag_;
  const std::string endpoint_port_;  // "": the writer follows redirects
  size_t node_;                      // the last that NextAddress returned
  Router router_;
  std::optional<size_t> drawn_key_;  // of the present write; nullopt: it goes to the list
};

}  // namespace

void WriteDuringStep(Stage& stage, const StepBounds& bounds, size_t number) {
  ExactWriter(stage, bounds, number).Run();
}

}  // namespace norn::scenarios::workloads
