// The workload `dead_links`: connections between the nodes of one shard stay silent after the network works again, because TCP waits for
// its next retransmission or the primary has another address. Endpoints, subscriptions and replication must soon work again, and a
// blocked pop must lose no element. A link that is silent only because the primary is busy must keep its requests.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/operations/steps/caller.h"
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/run/run.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

// What the first second of this cut has lost is sent again at 25 s.
constexpr Duration kLongCut = Duration::Seconds(14);
// The bus makes new links after this cut, and TCP has sent everything again at 3 s.
constexpr Duration kShortCut = Duration::Millis(1700);
constexpr Duration kLinksWorkWithin = Duration::Seconds(4);
constexpr Duration kAttemptTimeout = Duration::Millis(300);
constexpr Duration kSettlesWithin = Duration::Seconds(40);
// Enough for one on each thread of an endpoint.
constexpr size_t kEndpointClients = 6;

class DeadLinksDrill {
 public:
  explicit DeadLinksDrill(Site& site) : site_(site) {}

  void Run() {
    constexpr std::array kCases = {&DeadLinksDrill::CutNetwork, &DeadLinksDrill::LoseAcks,
                                   &DeadLinksDrill::CutBlockedPop, &DeadLinksDrill::MovePrimary,
                                   &DeadLinksDrill::KeepPrimaryBusy};
    const size_t first = site_.prng().Below(kCases.size());
    for (size_t i = 0; i < kCases.size(); ++i) {
      Settle();
      (this->*kCases[(first + i) % kCases.size()])();
    }
  }

 private:
  // ---- the cases ----

  void CutNetwork() {
    Wire before = EndpointWire(endpoint_);
    Call(before, {"SSUBSCRIBE", "news"}, kSettlesWithin);
    CutAll(true);
    Caller(site_, kAttemptTimeout).Ask(primary_, "INCR during");
    site_.Sleep(kLongCut);
    CutAll(false);
    site_.Together(3, [&](size_t part) {
      if (part == 0) return AwaitEndpoint("after a cut of the network");
      if (part == 1) return AwaitAcks("after a cut of the network");
      site_.Sleep(kLinksWorkWithin);
      site_.Judge(CheckId::kOptionsHold,
                  Call(before, {"PING"}, kAttemptTimeout)
                      ? "after a cut of the network, a subscriber is still connected"
                      : "");
      Wire listener = EndpointWire(endpoint_);
      Call(listener, {"SSUBSCRIBE", "news"}, kAttemptTimeout);
      Caller(site_, kAttemptTimeout).Ask(primary_, "SPUBLISH news late");
      const std::optional<Reply> first = Call(listener, {"PING"}, kAttemptTimeout);
      const std::optional<Reply> second = Call(listener, {"PING"}, kAttemptTimeout);
      const bool heard = first && second &&
                         (FlatText(*first) + FlatText(*second)).find("late") != std::string::npos;
      site_.Judge(CheckId::kOptionsHold,
                  heard ? "" : "after a cut of the network, a subscriber gets no message");
    });
  }

  // The other replica keeps the primary's lease, and the stream still reaches this one.
  void LoseAcks() {
    site_.Block(endpoint_, primary_, true);
    site_.Sleep(kLongCut);
    site_.Block(endpoint_, primary_, false);
    AwaitAcks("after a cut of one direction");
  }

  void CutBlockedPop() {
    Wire client = EndpointWire(endpoint_);
    std::optional<Reply> popped;
    site_.Together(2, [&](size_t part) {
      if (part == 0) {
        popped =
            Call(client, {"BLPOP", "jobs", "0"}, kAttemptTimeout + kLongCut + kLinksWorkWithin);
        return;
      }
      site_.Sleep(kAttemptTimeout);
      Cut(endpoint_, primary_, true);
      site_.Sleep(kLongCut / 2);
      Link(site_, primary_).Call("RPUSH jobs job");
      site_.Sleep(kLongCut / 2);
      Cut(endpoint_, primary_, false);
    });
    if (!popped) site_.Abort(CheckId::kOptionsHold, "after a cut, a blocked pop gets no outcome");
    const bool is_left = Link(site_, primary_).Call("DEL jobs").text == "1";
    site_.Judge(CheckId::kRepliesTrue,
                is_left == popped->IsError()
                    ? ""
                    : fmt::format("BLPOP replies {:?}, and the element is {}", FlatText(*popped),
                                  is_left ? "left" : "gone"));
  }

  // The old address is silent, as that of a pod that was moved.
  void MovePrimary() {
    site_.Outside([this] {
      site_.host(primary_).Crash({.host_alive = false, .unsynced = sim::UnsyncedFate::kAll});
      site_.world().Readdress(site_.host(primary_).node(), "10.9.0.1");
    });
    site_.Start(primary_);
    AwaitWriter();
    AwaitEndpoint("after the primary has moved");
  }

  void KeepPrimaryBusy() {
    std::vector<std::optional<Reply>> replies(kEndpointClients);
    site_.Together(kEndpointClients + 1, [&](size_t i) {
      if (i < kEndpointClients) {
        site_.Sleep(kAttemptTimeout);
        Wire client = EndpointWire(endpoint_);
        replies[i] = Call(client, {"INCR", "busy"}, kSettlesWithin);
        return;
      }
      BlockOtherExecutors(true);
      Cut(endpoint_, primary_, true);
      site_.Sleep(kShortCut);
      Cut(endpoint_, primary_, false);
      site_.Sleep(kLinksWorkWithin * 2);
      BlockOtherExecutors(false);
    });
    for (const std::optional<Reply>& reply : replies) {
      site_.Judge(CheckId::kRepliesTrue, reply && !reply->IsError()
                                             ? ""
                                             : "a write that waits for a busy primary gets " +
                                                   (reply ? reply->text : "no reply"));
    }
  }

  // ---- the state ----

  void AwaitWriter() {
    site_.Await(CheckId::kSlotsServed, kSettlesWithin, [this] {
      for (size_t node = 0; node < site_.nodes(); ++node) {
        if (!site_.host(node).TakesWrites() || !RunningView(site_, node)->self().owns_slots())
          continue;
        primary_ = node;
        endpoint_ = (node + 1) % site_.nodes();
        return "";
      }
      return "no node takes writes";
    });
  }

  // Lets the last case end, and gives each thread of the endpoint its link.
  void Settle() {
    site_.Sleep(kLongCut);
    AwaitWriter();
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (node != primary_) AwaitReplica(site_, primary_, node);
    }
    AwaitEndpoint("at rest");
  }

  void AwaitEndpoint(std::string_view when) {
    site_.Together(kEndpointClients, [&](size_t) {
      site_.Await(CheckId::kOptionsHold, kLinksWorkWithin, [&] {
        Wire client = EndpointWire(endpoint_);
        const std::optional<Reply> reply = Call(client, {"INCR", "n"}, kAttemptTimeout);
        return reply && !reply->IsError() ? ""
                                          : fmt::format("{}, the endpoint takes no write", when);
      });
    });
  }

  void AwaitAcks(std::string_view when) {
    const std::string replicas = std::to_string(site_.nodes() - 1);
    site_.Await(CheckId::kOptionsHold, kLinksWorkWithin, [&] {
      const Answer answer =
          Caller(site_, kAttemptTimeout).Ask(primary_, {{"INCR", "n"}, {"WAIT", replicas, "100"}});
      return answer.error().empty() && answer.text() == replicas
                 ? ""
                 : fmt::format("{}, not every replica acknowledges a write", when);
    });
  }

  // ---- faults and clients ----

  void Cut(size_t one, size_t other, bool cut) {
    site_.Block(one, other, cut);
    site_.Block(other, one, cut);
  }

  void CutAll(bool cut) {
    for (size_t one = 0; one < site_.nodes(); ++one) {
      for (size_t other = 0; other < one; ++other) Cut(one, other, cut);
    }
  }

  // Executor 0 and the spare one go on, so the bus sees nothing of it.
  void BlockOtherExecutors(bool blocked) {
    site_.Outside([&] {
      sim::ExecutorSet& executors = site_.host(primary_).node()->executors();
      for (size_t i = 1; i < executors.Count(); ++i) executors.SetBlocked(i, blocked);
    });
  }

  Wire EndpointWire(size_t node) const {
    return Wire(
        fmt::format("{}:{}", site_.host(node).node()->ip(), site_.Option("endpoint-port", "")));
  }

  std::optional<Reply> Call(Wire& wire, const Words& command, Duration timeout) {
    if (!wire.Connect(site_.env(), timeout)) return std::nullopt;
    std::optional<std::vector<Reply>> replies = wire.Call(site_.env(), {command}, timeout);
    if (!replies) return std::nullopt;
    site_.CountCommand();
    return std::move(replies->front());
  }

  Site& site_;
  size_t primary_ = 0;
  size_t endpoint_ = 1;  // a replica, whose endpoint the clients use
};

}  // namespace

void DeadLinks(Site& site) { DeadLinksDrill(site).Run(); }

}  // namespace norn::scenarios::workloads
