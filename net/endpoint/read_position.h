#pragma once
// XREAD and TS.READ may name their position by `$` or `+`, which mean "as of now". Sent again after a crash or a redirect, such a
// command would skip all that was added in between. So the endpoint looks up the last entry first, and repeats the command with that.
//
// Pure; runs anywhere, never parks.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/command.h"

namespace norn::net::endpoint {

struct RelativePosition {
  size_t at = 0;                         // in the args
  std::vector<std::string_view> lookup;  // the command that replies the last entry of its key
};

// Requires the command's arity.
std::vector<RelativePosition> FindRelativePositions(const CommandSpec& spec,
                                                    std::span<const std::string_view> args);

// Returns the id or time that `position`, which is `$` or `+`, stands for; nullopt if the lookup has failed.
std::optional<std::string> AbsolutePosition(const CommandSpec& spec, std::string_view position,
                                            std::string_view lookup_reply);

}  // namespace norn::net::endpoint
