#pragma once
// A semaphore for requests: a limited number of places, and a FIFO queue for them.

#include <cstddef>
#include <list>

#include "absl/functional/function_ref.h"
#include "engine/env/executor.h"
#include "net/services/prometheus/call.h"

namespace norn::net {

class Turns {
 public:
  explicit Turns(size_t places) : places_(places) {}

  size_t taken() const { return taken_; }
  bool IsFull() const { return taken_ == places_ || !queue_.empty(); }

 private:
  friend class Turn;

  const size_t places_;
  size_t taken_ = 0;
  std::list<env::FiberId> queue_;
};

// One request's claim to a place. The destructor releases the place.
class Turn {
 public:
  Turn(Turns& turns, HttpCall& call) : turns_(turns), call_(call) {}
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;
  ~Turn() { Release(); }

  // Parks until it has a place, and throws as HttpCall::Check does. Requires that it has none.
  void Take();
  // The same, but returns false without a place once `gives_up` holds.
  bool TakeUnless(absl::FunctionRef<bool()> gives_up);
  void Release();
  bool held() const { return held_; }
  // Requires held().
  Instant taken_at() const { return taken_at_; }

 private:
  void WakeNext();

  Turns& turns_;
  HttpCall& call_;
  bool held_ = false;
  Instant taken_at_ = {};
};

}  // namespace norn::net
