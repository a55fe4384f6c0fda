#include "server/env/turn_pace.h"

#include <algorithm>

namespace norn::server {
namespace {

// Sockets are counted over so long.
constexpr Duration kCountingWindow = Duration::Millis(2);
constexpr int64_t kSocketsMin = 16;
constexpr Duration kPacedTurnMax = Duration::Micros(250);

}  // namespace

void TurnPace::BeginTurn(Instant now) {
  favored_ = false;
  turn_began_ = now;
  const Duration counted = now - window_began_;
  if (counted < kCountingWindow) return;
  // A window that lasted much longer had a silence in it, or a loop that was never idle.
  const bool crowded = sockets_ >= kSocketsMin && counted.ns < 4 * kCountingWindow.ns;
  turn_ = crowded ? std::min(Duration{counted.ns * sockets_ / (4 * arrivals_)}, kPacedTurnMax)
                  : Duration{};
  window_began_ = now;
  ++window_;
  sockets_ = arrivals_ = 0;
}

}  // namespace norn::server
