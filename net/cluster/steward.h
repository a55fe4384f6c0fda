#pragma once
// What a cluster tells the part of its node that gives orders in an operator's place (net/services/elastic), and how such orders are given.
//
// Executor 0.

#include <span>
#include <string>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "engine/command/cluster_control.h"
#include "engine/config/options.h"
#include "engine/session/reply.h"

namespace norn::net {

class Steward {
 public:
  // CLUSTER ELASTIC: exactly one reply. Parks.
  virtual void Run(std::span<const std::string_view> args, Session& session,
                   ReplyWriter& reply) = 0;
  // Returns lines of INFO cluster. Never parks.
  virtual std::string Info() = 0;
  // These options are about to be in force. Never parks.
  virtual void OnOptions(const config::Options& options) = 0;
  // A client's order has been carried out here. Parks only for RESET.
  virtual void OnOperatorsOrder(ClusterOrder order) = 0;

 protected:
  ~Steward() = default;
};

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
