#pragma once
// Makes a replica's full sync take as long as that of a large dataset.

#include <cstdint>
#include <functional>
#include <memory>

#include "engine/env/env.h"

namespace norn::scenarios {

enum class SyncPhase : uint8_t {
  kSnapshot,  // the primary has announced the sync. Both ends get a line feed each second, so neither times out
  kTransfer,  // the replica has the snapshot's header, and loads. It gets one byte each second
};

// Wraps a connection that a node has made. If the peer announces a full sync, each phase lasts as long as `span` returns at its start.
std::unique_ptr<env::Stream> WithSlowFullSync(std::unique_ptr<env::Stream> stream, env::Env& env,
                                              std::function<Duration(SyncPhase)> span);

}  // namespace norn::scenarios
