#include "server/env/log_file.h"

#include <fcntl.h>
#include <syslog.h>
#include <unistd.h>

#include <fmt/format.h>

#include <cerrno>
#include <ctime>

#include "net/status/tool/bundle.h"
#include "server/env/data_modes.h"
#include "server/env/errno_status.h"

namespace norn::server {
namespace {

constexpr size_t kRetainedLineBytesMax = 2048;
constexpr size_t kFirstLinesBytes = 8 << 10;
constexpr size_t kLastLinesBytes = 64 << 10;

int PriorityOf(env::LogLevel level) {
  switch (level) {
    case env::LogLevel::kDebug:
      return LOG_DEBUG;
    case env::LogLevel::kVerbose:
      return LOG_INFO;
    case env::LogLevel::kNotice:
      return LOG_NOTICE;
    case env::LogLevel::kWarning:
      return LOG_WARNING;
  }
  return LOG_WARNING;
}

int NumberOf(config::SyslogFacility facility) {
  if (facility == config::SyslogFacility::kUser) return LOG_USER;
  constexpr int kLocal[] = {LOG_LOCAL0, LOG_LOCAL1, LOG_LOCAL2, LOG_LOCAL3,
                            LOG_LOCAL4, LOG_LOCAL5, LOG_LOCAL6, LOG_LOCAL7};
  return kLocal[static_cast<int>(facility) - static_cast<int>(config::SyslogFacility::kLocal0)];
}

void WriteWhole(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t n = write(fd, text.data(), text.size());
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return;
    text.remove_prefix(static_cast<size_t>(n));
  }
}

}  // namespace

int LogFile::Open() const {
  if (path_.empty()) return STDOUT_FILENO;
  return open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, kDataFileMode);
}

absl::Status LogFile::Check() const {
  const int fd = Open();
  if (fd < 0) return ErrnoStatus(errno, "Can't open the log file " + path_);
  if (!path_.empty()) close(fd);
  return absl::OkStatus();
}

void LogFile::OpenSyslog(const std::string& ident, config::SyslogFacility facility) {
  syslog_ident_ = ident;
  openlog(syslog_ident_.c_str(), LOG_PID | LOG_NDELAY | LOG_NOWAIT, NumberOf(facility));
  syslog_ = true;
}

std::string LogFile::TextOf(env::LogLevel level, WallTime now, std::string_view line) const {
  const LogLine whole{getpid(), replica_.load(std::memory_order_relaxed), now, level, line};
  return LogLineText(whole, style_.load(std::memory_order_relaxed));
}

void LogFile::Write(env::LogLevel level, WallTime now, std::string_view line) {
  if (level >= env::LogLevel::kNotice)
    Retain(TextOf(level, now, line.substr(0, kRetainedLineBytesMax)));
  WriteWithoutRetaining(level, now, line);
}

void LogFile::WriteWithoutRetaining(env::LogLevel level, WallTime now, std::string_view line) {
  WriteText(TextOf(level, now, line));
  if (syslog_) syslog(PriorityOf(level), "%.*s", static_cast<int>(line.size()), line.data());
}

void LogFile::Retain(std::string_view text) {
  const std::lock_guard lock(retained_mutex_);
  (first_lines_.size() < kFirstLinesBytes ? first_lines_ : last_lines_) += text;
  if (last_lines_.size() < 2 * kLastLinesBytes) return;
  last_lines_.replace(0, last_lines_.rfind('\n', last_lines_.size() - kLastLinesBytes),
                      net::status::kMissingLinesRemark);
}

std::string LogFile::RetainedLines() {
  const std::lock_guard lock(retained_mutex_);
  return first_lines_ + last_lines_;
}

void LogFile::WriteText(std::string_view text) const {
  const int fd = Open();
  if (fd < 0) return;
  WriteWhole(fd, text);
  if (!path_.empty()) close(fd);
}

void LogFile::WriteOfSignal(std::string_view line) const {
  const std::time_t now = std::time(nullptr);
  const LogStyle style = style_.load(std::memory_order_relaxed);
  const LogLine whole{getpid(), replica_.load(std::memory_order_relaxed), WallTime{now * 1000000},
                      env::LogLevel::kWarning, line};
  WriteText(style.format == config::LogFormat::kLegacy
                ? fmt::format("{}:signal-handler ({}) {}\n", getpid(), now, line)
                : LogLineText(whole, style));
}

}  // namespace norn::server
