#pragma once
// The controller's status for the operator, as lines of `field:value`. Names, keys and errors from elsewhere cannot insert
// a line break.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "engine/elastic/plan.h"
#include "engine/elastic/survey.h"

namespace norn::net::elastic {

struct Standing {
  struct Deed {
    Instant at;
    std::string text;
  };

  norn::elastic::State state = {};
  std::string reason = {};
  norn::elastic::Figures figures = {};
  norn::elastic::Goals goals = {};
  std::string controller = {};
  std::string controller_id = {};
  std::string_view provider = {};
  std::optional<uint32_t> provider_size = {};
  std::string provider_error = {};

  // What this process has done as the controller.
  std::deque<Deed> deeds = {};  // the latest first
  uint64_t steps = 0;
  uint64_t steps_failed = 0;
  uint64_t slots_moved = 0;
};

std::string StatusText(const Standing& standing, Instant now);
// Returns the short status for when no controller can give details.
std::string StatusText(std::string_view state, std::string_view reason);
std::string InfoText(const Standing& standing);

}  // namespace norn::net::elastic
