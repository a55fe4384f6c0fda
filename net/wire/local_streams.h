#pragma once
// Streams that are made inside a node. They belong to the current executor.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "engine/cluster/names/redirect.h"
#include "engine/env/env.h"

namespace norn::net {

// The redirects among the replies of a connection, by the number of their command. The first command has 1.
using RedirectsByCommand = std::map<uint64_t, cluster::Redirect>;

// Returns the two ends of a connection in memory; a write never parks. Both ends have the addresses of `origin`.
std::pair<std::unique_ptr<env::Stream>, std::unique_ptr<env::Stream>> MakeStreamPair(
    env::Executor& executor, const env::Stream& origin,
    const std::shared_ptr<RedirectsByCommand>& redirects);

// Adds to the redirects of the pair that `stream` is an end of. Does nothing for any other stream.
void PassRedirect(env::Stream& stream, uint64_t command, const cluster::Redirect& redirect);

// Returns `stream` with bytes that were read from it put back.
std::unique_ptr<env::Stream> Unread(std::string bytes, std::shared_ptr<env::Stream> stream);

}  // namespace norn::net
