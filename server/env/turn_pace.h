#pragma once
// Spaces the turns of a loop whose replies wait for the append-only log. Each turn pays for a write to the file and for waking the
// thread, whether it serves two requests or twenty. So where many clients take turns, the loop pauses until about a quarter of them
// have sent a request. The others still have replies to work on, and a few clients, who would only wait, get no pause.
//
// Pure: time arrives as an argument.

#include <cstdint>
#include <utility>

#include "engine/base/time.h"

namespace norn::server {

class TurnPace {
 public:
  // Counts bytes that have arrived. `*seen_in` is the socket's own record for this, 0 at first.
  void NoteArrival(uint32_t* seen_in) {
    ++arrivals_;
    if (std::exchange(*seen_in, window_) != window_) ++sockets_;
  }

  // Asks that the turn under way lasts its full time.
  void FavorBatches() { favored_ = true; }

  // Returns when the next turn should begin, if nothing but requests arrives.
  Instant next_turn() const { return favored_ ? turn_began_ + turn_ : Instant::Past(); }

  // The loop was idle, and has looked for requests.
  void BeginTurn(Instant now);

 private:
  Instant turn_began_{};
  Duration turn_{};
  bool favored_ = false;
  Instant window_began_{};
  uint32_t window_ = 1;
  int64_t sockets_ = 0;
  int64_t arrivals_ = 0;
};

}  // namespace norn::server
