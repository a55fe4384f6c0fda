#pragma once
// A line of the log, in the forms that `log-format` and `log-timestamp-format` choose. The first two are Valkey's:
//
//   legacy  4711:M 20 Nov 2026 10:12:14.123 * Ready to accept connections tcp
//           process id, role (M primary, S replica), local time, level (. debug, - verbose, * notice, # warning), message
//   logfmt  pid=4711 role=primary timestamp="20 Nov 2026 10:12:14.123" level=notice message="Ready to accept connections tcp"
//   json    the same fields as an object; a message that is no UTF-8 shows its bytes beyond ASCII as \xNN

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/config/options.h"
#include "engine/env/env.h"

namespace norn::server {

struct LogStyle {
  config::LogFormat format = config::LogFormat::kLegacy;
  config::LogTimestamp timestamp = config::LogTimestamp::kLegacy;
};

struct LogLine {
  int64_t pid;
  bool replica;
  WallTime at;
  env::LogLevel level;
  std::string_view message;
};

// With the line's end.
std::string LogLineText(const LogLine& line, LogStyle style);

}  // namespace norn::server
