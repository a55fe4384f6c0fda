#pragma once
// Serves the live page. It surveys the nodes at its own pace, so requests cause no load on them.

#include "net/status/tool/survey.h"

namespace norn::net::status {

// `listener` must be on loopback. Parks until the process ends.
[[noreturn]] void ServeStatusPage(env::Env& env, const Target& target, env::Listener& listener);

}  // namespace norn::net::status
