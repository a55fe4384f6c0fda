#pragma once
// Clients of nodes that have `requirepass`.

#include <functional>
#include <string>

#include "engine/env/env.h"

namespace norn::scenarios {

// A client's first fiber, each of whose connections begins with AUTH. Without a password: `body`.
std::function<void(env::Env&)> LoggedIn(const std::string& password,
                                        std::function<void(env::Env&)> body);

}  // namespace norn::scenarios
