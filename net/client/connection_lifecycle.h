#pragma once
// ConnectionLifecycle: the state machine of one connection (connection.h). It records what the
// connection is doing and what will wake it, and checks every transition. It does no I/O.
//
//   kAwaitingInput <------+       +------> kCommandParked
//         | BeginInputWait|       | ParkCommand   |
//         |               |       |               |
//         | EndInputWait  |       | UnparkCommand |
//         +----------->   kRunning   <------------+
//                         |   ^   |
//             GiveUpFiber |   |   | BeginMove
//                         |   |   +------> kMoving
//                         v   | TakeFiber     |
//                         kNoFiber <----------+ EndMove, on the new thread
//
// A connection begins and ends in kRunning. In kNoFiber it needs no stack, and these events make it
// ask for a fiber again:
//
//   reason       waker             event
//   kIdle        kSocket           the client sends or closes
//   kSuspended   kSocket           the client sends or closes; the command is due (WakeSuspended)
//   kDeferred    kSocket           the client sends or closes; the gate decides (WakeSuspended)
//   kDeferred    kGate             the gate decides (WakeSuspended); the connection is killed
//   kDeparting   kMover            the ListenerMover moves the connection, or cancels the move
//   any          kNone             none: the fiber has been requested, and has not run yet
//
//   L1  The stream holds or has posted the connection's task exactly while the waker is kSocket.
//   L2  A connection gives up its fiber only if something will wake it.
//   L3  A connection has no waker when it gets a fiber, begins a wait or moves. So no task is left
//       that could run after the connection has moved or ended.

#include <cstdint>

#include "engine/base/check.h"

namespace norn::net {

class ConnectionLifecycle {
 public:
  enum class Phase : uint8_t {
    kRunning,        // a fiber reads, runs or replies, or a RequestBatch is between two such steps
    kAwaitingInput,  // the fiber is parked until the client sends its next request
    kCommandParked,  // the fiber is parked in a command, and the client's departure ends that wait
    kNoFiber,        // the ConnectionSet holds the connection
    kMoving,         // the connection has left one thread, and has not reached the next
  };
  enum class NoFiberReason : uint8_t {
    kIdle,       // no request is under way
    kSuspended,  // a blocked command waits
    kDeferred,   // a request, or a suspended command that is due, waits at the RequestGate
    kDeparting,  // a subscriber or tracking client waits for its move to another thread
  };
  enum class Waker : uint8_t {
    kNone,
    kSocket,  // the stream posts a task when it is readable; the connection may still have a fiber
    kGate,    // only the RequestGate, because the stream is not watched
    kMover,   // only the ListenerMover
  };

  bool Is(Phase phase) const { return phase_ == phase; }
  bool LacksFiberBecause(NoFiberReason reason) const {
    return Is(Phase::kNoFiber) && reason_ == reason;
  }
  Waker waker() const { return waker_; }

  // ---- phases ----
  void BeginInputWait() { TransitionWithoutWaker(Phase::kRunning, Phase::kAwaitingInput); }
  void EndInputWait() { Transition(Phase::kAwaitingInput, Phase::kRunning); }
  void ParkCommand() { TransitionWithoutWaker(Phase::kRunning, Phase::kCommandParked); }
  void UnparkCommand() { Transition(Phase::kCommandParked, Phase::kRunning); }
  // Requires WatchSocket first if the client is idle or its command is suspended.
  void GiveUpFiber(NoFiberReason reason) {
    Transition(Phase::kRunning, Phase::kNoFiber);
    reason_ = reason;
    if (reason == NoFiberReason::kDeparting) return ReplaceWaker(Waker::kNone, Waker::kMover);
    if (waker_ == Waker::kSocket) return;
    CHECK(reason == NoFiberReason::kDeferred);  // L2
    waker_ = Waker::kGate;
  }
  void TakeFiber() { TransitionWithoutWaker(Phase::kNoFiber, Phase::kRunning); }
  void BeginMove() { TransitionWithoutWaker(Phase::kRunning, Phase::kMoving); }
  // The caller must request a fiber next.
  void EndMove() {
    Transition(Phase::kMoving, Phase::kNoFiber);
    reason_ = NoFiberReason::kIdle;
  }

  // ---- wakers ----
  // Records that the stream has accepted the connection's task. Requires a fiber.
  void WatchSocket() {
    CHECK(!Is(Phase::kNoFiber));
    CHECK(!Is(Phase::kMoving));
    ReplaceWaker(Waker::kNone, Waker::kSocket);  // L1
  }
  // Records that `waker`, which must be the current one, has fired or was cancelled.
  void ClearWaker(Waker waker) { ReplaceWaker(waker, Waker::kNone); }

 private:
  void Transition(Phase from, Phase to) {
    CHECK(phase_ == from);
    phase_ = to;
  }
  void TransitionWithoutWaker(Phase from, Phase to) {
    CHECK(waker_ == Waker::kNone);  // L3
    Transition(from, to);
  }
  void ReplaceWaker(Waker from, Waker to) {
    CHECK(waker_ == from);
    waker_ = to;
  }

  Phase phase_ = Phase::kRunning;
  NoFiberReason reason_ = NoFiberReason::kIdle;  // meaningful only in kNoFiber
  Waker waker_ = Waker::kNone;
};

}  // namespace norn::net
