#pragma once
// How far each command reaches when a client sends it to an endpoint, which presents a cluster as one server.
//
// A command with keys goes to their slot. Every other command has a row in reach.cc, and a test fails if one is missing.

#include <cstdint>
#include <string>

#include "engine/command/command.h"
#include "engine/config/options.h"

namespace norn {

enum class Reach : uint8_t {
  kUndecided,
  kKeys,        // the node of its keys
  kSplit,       // the same, but keys of several slots may be sent apart
  kAnywhere,    // any node gives the same reply
  kConnection,  // the client's own node, which has its connection
  kPrimary,     // any one primary, which asks the others if it must
  kSlots,       // all slots; with cluster-single-shard, the primary
  kNodes,       // several nodes, or one that its args name
  kVirtual,     // no node: it describes the one server that the client sees
  kOneShard,    // the primary, with cluster-single-shard; otherwise it is refused
  kRefused,
  kTransaction,  // wherever the client's transaction or writes are
  kListening,    // all nodes that have messages or listeners
  kSpread,       // all nodes, also those that join later
};

Reach ReachOf(const CommandSpec& spec);

// Tells whether the client came by an endpoint, of this node or of another.
inline bool ServesEndpoint(const Session& session) {
  return session.endpoint.client != nullptr || session.endpoint.forwarded;
}

// Returns the error of a server without a cluster if the client is to take a single shard for one (cluster-single-shard-mode), and
// this subcommand of CLUSTER would show it a cluster. Otherwise empty.
std::string_view StandaloneRefusal(std::string_view subcommand, const Session& session,
                                   const config::Options& options);

// Returns the error with which an endpoint refuses the command; empty: it does not. `in_group`: in a transaction or script, which runs
// on one node.
std::string EndpointRefusal(const CommandSpec& spec, const config::DataOptions& options,
                            bool in_group);

}  // namespace norn
