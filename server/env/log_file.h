#pragma once
// Where the lines of the log go: a file or standard output, and syslog if asked for. log_line.h has their forms.

#include "engine/base/time.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "server/env/log_line.h"

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include <mutex>
#include "absl/status/status.h"
#include "engine/command/status_control.h"

namespace norn::server {

class LogFile final : public RetainingLog {
 public:
  // "": standard output. The file is opened for every line, so that it may be moved away or
  // truncated at any time.
  explicit LogFile(std::string path) : path_(std::move(path)) {}

  // Can it be written? Said once at the start; later failures lose the line.
  absl::Status Check() const;

  // One line in one write. Any thread.
  void Write(env::LogLevel level, WallTime now, std::string_view line);

  // The first and the latest lines of this process, from notices up. Any thread.
  std::string RetainedLines() override;
  void WriteWithoutRetaining(env::LogLevel level, WallTime now, std::string_view line) override;

  // What a signal asked for. Any thread. The legacy form has another beginning for it, as in Valkey:
  // "4711:signal-handler (1795169534) Received SIGTERM scheduling shutdown...".
  void WriteOfSignal(std::string_view line) const;

  // Any thread.
  void SetReplica(bool replica) { replica_.store(replica, std::memory_order_relaxed); }
  void SetStyle(LogStyle style) { style_.store(style, std::memory_order_relaxed); }

  // From now on each line goes to syslog too, without what syslog adds itself. Before any thread is started.
  void OpenSyslog(const std::string& ident, config::SyslogFacility facility);

  const std::string& path() const { return path_; }

 private:
  std::string TextOf(env::LogLevel level, WallTime now, std::string_view line) const;
  void Retain(std::string_view text);
  void WriteText(std::string_view text) const;
  int Open() const;

  const std::string path_;
  std::string syslog_ident_;  // which syslog goes on reading
  bool syslog_ = false;
  std::atomic<bool> replica_{false};
  std::atomic<LogStyle> style_{LogStyle()};
  std::mutex retained_mutex_;
  std::string first_lines_;  // they name the node and its version
  std::string last_lines_;
};

}  // namespace norn::server
