#pragma once
// Redirect: which node a client must ask for a slot. It is text only on a connection: "MOVED 3999 10.0.0.2:6379".
//
// Source: the cluster specification's section on redirection. Runs anywhere; never parks.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/cluster/names/key_slot.h"

namespace norn::cluster {

struct Redirect {
  enum class Kind : uint8_t {
    kMoved,  // that node serves the slot
    kAsk,    // it serves this one command, after ASKING
  };

  // Reads an error reply, without its dash. Returns nullopt if it is no redirect.
  static std::optional<Redirect> FromError(std::string_view error);
  std::string ErrorText() const;

  // The parts of `endpoint`. The port is 0 if there is none.
  std::string_view host() const;
  uint16_t port() const;

  bool operator==(const Redirect&) const = default;

  Kind kind = Kind::kMoved;
  SlotId slot = {};
  std::string endpoint = {};  // "host:port"; an IPv6 address has no brackets
};

}  // namespace norn::cluster
