#pragma once
// Decides where connections should move, from the load of all executors. A thread that wakes for single requests costs more for each
// than one that finds several, so connections gather on as few executors as keep up, and spread again when one does not.
//
// Every executor computes its own part from nearly the same figures; the parts fit together without messages:
//
//   P1  No executor is given connections by two overloaded ones at once.
//   P2  Connections gather towards lower indexes only, and never on an executor that gives its own away.
//   P3  What gathers on an executor fits, together with its own load, into its room().

#include <cstdint>
#include <span>

namespace norn {

// Loads and shares are in thousandths.
inline constexpr uint32_t kPermille = 1000;
inline constexpr uint32_t kOverload = 900;

struct ExecutorLoad {
  uint32_t now = 0;       // of one processor: the lower of the last two periods
  uint32_t recent = 0;    // an average that rises quickly and falls slowly
  bool steady = false;    // its clients have sent requests or got messages in both periods
  bool wary = false;      // connections that it took have overloaded it lately
  uint32_t expected = 0;  // of new connections, which no measurement shows yet

  // Most load shrinks by a quarter when it gathers. Pipelines do not, which shows only afterwards.
  uint32_t room() const { return wary ? kPermille * 3 / 4 : kPermille; }
};

struct MovePlan {
  uint32_t to = 0;
  uint32_t share = 0;  // of the connections; 0: all stay
};

// Returns what executor `self` should do.
MovePlan PlanMoves(std::span<const ExecutorLoad> loads, uint32_t self);

// Returns the executor for a new connection: the first one below kPlacementLoadMax that is awake anyway, else the first one below that
// load, else the least loaded.
inline constexpr uint32_t kPlacementLoadMax = 700;
uint32_t PlanPlacement(std::span<const ExecutorLoad> loads);

}  // namespace norn
