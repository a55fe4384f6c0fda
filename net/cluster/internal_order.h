#pragma once
// Subcommands of CLUSTER that a node gives to itself, in an operator's place.
//
// Executor 0.

#include <span>
#include <string>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "engine/command/cluster_control.h"
#include "engine/session/reply.h"

namespace norn::net {

// Returns the text of an error reply; empty: the reply is none.
inline std::string ErrorIn(std::string_view reply) {
  return reply.starts_with('-') ? std::string(reply.substr(1, reply.find('\r') - 1)) : "";
}

// Runs a subcommand of CLUSTER that no client has sent. Returns its error reply; empty: there was none. Parks.
inline std::string GiveOrder(ClusterControl& cluster, ClusterOrder order,
                             std::span<const std::string_view> args) {
  Session session;
  session.LogIn(nullptr);
  ByteBuffer bytes;
  ReplyWriter reply(bytes, Resp::k2);
  cluster.Run(order, args, session, reply);
  return ErrorIn(bytes.view());
}

}  // namespace norn::net
