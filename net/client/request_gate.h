#pragma once
// Bounds the stacks and work areas of one executor's waiting clients, whatever they wait for.
//
// While the process has room, every request begins at once. Otherwise each class of requests gets a few more slots, and a request
// without one is deferred: its connection gives up its fiber, and most of its bytes stay in the socket.
//
//   G1  A request waits only for those of its own class, in order of arrival. So reads go on while writes are paused, and a command that
//       ends a wait never queues behind the waiters.
//   G2  Endpoints' clients and forwarded sessions have classes of their own, so two nodes cannot wait for each other's slots.
//   G3  Their blocking commands may keep a slot forever. Those deferred behind them are refused once the class makes no progress.
//   G4  A client gives its slot back after a part of a long pipeline.
//
// Belongs to its executor. Nothing here parks.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>

#include "engine/shard/command_service.h"
#include "engine/shard/state/executor_state.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

struct RequestClass {
  // A pipeline has the highest kind of its commands.
  enum class Kind : uint8_t {
    kResumed,  // a suspended command that is due
    kControl,  // CONFIG, CLIENT UNPAUSE, SCRIPT KILL, AUTH
    kLocal,    // PING, and others that need no token
    kStatus,   // INFO, and others that need tokens but no data
    kRead,
    kDeletion,
    kWrite,
    kBlocking,  // G3
  };
  enum class Origin : uint8_t { kDirect, kEndpoint, kForwarded };

  static RequestClass OfBatch(const CommandBatch& batch, const Session& session,
                              ExecutorState& state);
  // `input` is the start of a request whose rest has not been read.
  static RequestClass OfStart(std::string_view input, const Session& session, ExecutorState& state);
  auto operator<=>(const RequestClass&) const = default;

  Kind kind = Kind::kResumed;
  Origin origin = Origin::kDirect;
  bool is_long = false;  // it may also wait for room for its bytes
  std::string user;      // only where users have rates to wait for
};

class RequestGate {
 public:
  class Ticket;

 private:
  struct Queue {
    size_t admitted = 0;
    std::list<Ticket*> deferred;
    Instant progress_at;
  };
  using Queues = std::map<RequestClass, Queue>;

 public:
  // A connection's slot, or its place in a queue. It must be released unless the node stops.
  class Ticket {
   public:
    // `owner` gets WakeSuspended when the ticket is no longer deferred.
    explicit Ticket(ReplySink& owner) : owner_(owner) {}

    bool held() const { return state_ != State::kNone; }
    bool deferred() const { return state_ == State::kDeferred; }
    bool refused() const { return state_ == State::kRefused; }
    // Requires that it is held and not refused.
    RequestClass::Kind kind() const { return queue_->first.kind; }

   private:
    friend class RequestGate;
    enum class State : uint8_t { kNone, kDeferred, kAdmitted, kRefused };

    ReplySink& owner_;
    State state_ = State::kNone;
    Queues::iterator queue_;
    std::list<Ticket*>::iterator place_;
  };

  explicit RequestGate(ExecutorState& state) : state_(state) {}

  // Bracket the time in which a connection has a work area.
  void BeginService() { ++serving_; }
  void EndService() { --serving_; }
  // Tells whether requests must be admitted.
  bool IsLimiting() { return serving_ > kSlotsMin && LacksRoom(); }

  // Returns false if the request is deferred. A slot that the ticket holds also covers lower kinds.
  bool Admit(Ticket& ticket, const RequestClass& request);
  void Release(Ticket& ticket);
  // Requires that it is deferred. Its owner is not woken.
  void Refuse(Ticket& ticket);

  // Admits deferred requests for which there is room by now, and applies G3. Must be called at poll_at.
  void Poll();
  Instant poll_at() const { return poll_at_; }

 private:
  static constexpr size_t kSlotsMin = 4;

  size_t SlotsPerClass() const;
  bool LacksRoom();
  bool HasRoomFor(RequestClass::Kind kind) const;
  bool MayExceedSlots(RequestClass::Kind kind, const Queue& queue) const;
  void WakeFirst(Queue& queue, Ticket::State state);

  ExecutorState& state_;
  size_t serving_ = 0;
  size_t measured_serving_ = 0;  // the lowest that was seen since the process was measured
  Queues queues_;
  Instant poll_at_ = Instant::Never();
};

}  // namespace norn::net
