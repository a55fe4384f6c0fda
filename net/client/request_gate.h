#pragma once
// RequestGate: bounds the stacks and work areas of one thread's waiting clients, whatever they wait
// for.
//
// While the process has free memory, every request begins at once. Otherwise each class of requests
// gets a few slots. A request without a slot is deferred: its connection gives up its fiber, and
// most of the request's bytes stay in the socket.
//
//   G1  A request waits only for requests of its own class, in order of arrival. So reads continue
//       while writes are paused, and a command that ends a wait never queues behind the waiters.
//   G2  Clients of the endpoint and forwarded sessions have their own classes, so two nodes cannot
//       wait for each other's slots.
//   G3  A blocking command of such a client may keep its slot forever. The requests that are
//       deferred behind it are refused once their class has stopped making progress.
//   G4  A client gives its slot back after each part of a long pipeline.
//
// Used only on its own thread. Never parks.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>

#include "engine/exec/admit/command_service.h"
#include "engine/exec/partition/executor_state.h"
#include "net/wire/resp_parser.h"

namespace norn::net {

// Returns the name of the command at the start of `input`: the third line of a RESP array, or the
// first word of an inline command.
std::string_view NameAtStart(std::string_view input);

struct RequestClass {
  // The kinds are ordered. A pipeline has the highest kind of its commands.
  enum class Kind : uint8_t {
    kResumed,  // a suspended command that is due
    kControl,  // CONFIG, CLIENT UNPAUSE, SCRIPT KILL, AUTH
    kLocal,    // PING, and other commands that take no lock
    kStatus,   // INFO, and other commands that take locks but read no keys
    kRead,
    kDeletion,
    kWrite,
    kBlocking,  // a blocking command of an endpoint's client or a forwarded session (G3)
  };
  enum class Origin : uint8_t { kDirect, kEndpoint, kForwarded };

  static RequestClass OfBatch(const CommandBatch& batch, const Session& session,
                              ExecutorState& state);
  // Classifies a request by its first bytes, `input`, before the rest has been read.
  static RequestClass OfStart(std::string_view input, const Session& session, ExecutorState& state);
  auto operator<=>(const RequestClass&) const = default;

  Kind kind = Kind::kResumed;
  Origin origin = Origin::kDirect;
  bool is_long = false;  // the request may also wait for memory for its bytes
  std::string user;      // set only if some user has a rate limit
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
  // A connection's slot, or its place in the queue for one. A held ticket must be released, unless
  // the node stops.
  class Ticket {
   public:
    // The gate calls owner.WakeSuspended when it admits or refuses the deferred ticket.
    explicit Ticket(ReplySink& owner) : owner_(owner) {}

    bool held() const { return state_ != State::kNone; }
    bool deferred() const { return state_ == State::kDeferred; }
    bool refused() const { return state_ == State::kRefused; }
    // Requires that the ticket is held and not refused.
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

  // A connection calls these two when it takes a work area and when it returns the area.
  void BeginService() { ++serving_; }
  void EndService() { --serving_; }
  // Returns true if memory is short enough that requests must call Admit.
  bool IsLimiting() { return serving_ > kSlotsMin && LacksRoom(); }

  // Gives the ticket a slot, or queues the ticket and returns false. A slot that the ticket already
  // holds also covers requests of a lower kind.
  bool Admit(Ticket& ticket, const RequestClass& request);
  void Release(Ticket& ticket);
  // Refuses a deferred ticket, without waking its owner.
  void Refuse(Ticket& ticket);

  // Admits the deferred requests for which there is room by now, and applies G3. Must be called at
  // poll_at().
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
  size_t measured_serving_ = 0;  // the minimum of serving_ since memory was last measured
  Queues queues_;
  Instant poll_at_ = Instant::Never();
};

}  // namespace norn::net
