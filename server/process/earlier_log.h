#pragma once
// Adds the end of the previous process's log to the lines that NODERECORDS returns, because those say why that process ended.
//
// A log file also has the lines that scripts and clients chose, which may hold values, and nothing marks them. So only known messages
// about the node's life, its cluster and its replication are taken from the file.

#include <string>
#include <string_view>

#include "engine/command/status_control.h"
#include "server/env/log_file.h"

namespace norn::server {

// Returns the last of the known lines in `text`, followed by a remark that counts the others. Returns "" if no line is known.
std::string KnownLogLines(std::string_view text);

class LogWithEarlierLines final : public RetainingLog {
 public:
  // Reads the end of the log's file, if that is a regular file. Requires: this process has not logged yet, and `log` outlives this.
  explicit LogWithEarlierLines(LogFile& log);

  std::string RetainedLines() override { return earlier_lines_ + log_.RetainedLines(); }
  void WriteWithoutRetaining(env::LogLevel level, WallTime now, std::string_view line) override {
    log_.WriteWithoutRetaining(level, now, line);
  }

 private:
  LogFile& log_;
  const std::string earlier_lines_;
};

}  // namespace norn::server
