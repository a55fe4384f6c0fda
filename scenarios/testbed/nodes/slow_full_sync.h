#pragma once
// Makes a replica's full sync take as long as that of a large dataset.

#include <functional>
#include <memory>

#include "engine/env/env.h"

namespace norn::scenarios {

// Wraps a connection that a node has made. If the peer announces a full sync, what follows is held back for `span()`. Meanwhile both ends
// get a line feed each second, as they do while a real snapshot is made and loaded, so neither times out.
std::unique_ptr<env::Stream> WithSlowFullSync(std::unique_ptr<env::Stream> stream,
                                              env::Clock& clock, std::function<Duration()> span);

}  // namespace norn::scenarios
