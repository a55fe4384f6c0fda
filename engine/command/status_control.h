#pragma once
// What NODESTATUS and NODERECORDS ask of a node (net/status/service), and what that needs of the process.

#include <span>
#include <string>
#include <string_view>
#include "engine/command/node_control.h"
#include "engine/env/env.h"
#include "engine/session/session.h"

namespace norn {

// Calls come from a fiber of any executor that holds no token. They park, and write exactly one reply.
class StatusControl {
 public:
  virtual void ReplyStatus(bool only_self, const Session& session, ReplyWriter& reply) = 0;
  // `args`: those after the command's name.
  virtual void ReplyRecords(std::span<const std::string_view> args, ReplyWriter& reply) = 0;

 protected:
  ~StatusControl() = default;
};

// A log that also keeps some of its lines in memory. Any executor; never parks.
class RetainingLog {
 public:
  virtual std::string RetainedLines() = 0;
  virtual void WriteWithoutRetaining(env::LogLevel level, WallTime now, std::string_view line) = 0;

 protected:
  ~RetainingLog() = default;
};

// Logs a line that may hold values or other text of a client. NODERECORDS does not return it.
inline void LogUserData(NodeControl& node, env::LogLevel level, std::string_view line) {
  RetainingLog* const log = node.host().log;
  if (log == nullptr) return node.env().Log(level, line);
  log->WriteWithoutRetaining(level, node.env().clock().Wall(), line);
}

}  // namespace norn
