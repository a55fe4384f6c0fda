#pragma once
// One line of a node's log, out of whatever it was saved in. The node's own part is found anywhere in the line, so that it does not
// matter what journald, Docker, Kubernetes or syslog put before it:
//
//   4711:M 20 Nov 2026 10:12:14.123 * Ready to accept connections          legacy, of Redis since 5.0, Valkey and norn
//   4711:M 20 Nov 10:12:14.123 * Ready to accept connections               Redis 3 and 4
//   I1120 10:12:14.123456  1 *142] 4711:M Ready to accept connections      a wrapper took the time away and left its own
//   [4711] 20 Nov 10:12:14.123 * Ready to accept connections               Redis for Windows
//   Nov 20 10:12:14 db1 redis[4711]: Ready to accept connections           syslog-enabled
//   12.000345 node1 Ready to accept connections                            norn-sim run --log
//   pid=4711 role=primary timestamp="20 Nov 2026 10:12:14.123" level=notice message="Ready ..."       logfmt, Valkey 8.1 and norn
//   {"pid":4711,"role":"primary","timestamp":"...","level":"notice","message":"Ready ..."}            json, norn
//   {"log":"4711:M 20 Nov ... Ready ...\n","stream":"stdout","time":"..."}                            Docker's files
//
// Timestamps are legacy, ISO 8601 or milliseconds since 1970. Where only what stands before the node's part has a time, that is taken.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace norn::scenarios {

struct LogEntry {
  std::string
      stream;  // which of several nodes in one file, as the prefix tells: "redis-1", "host[4711]"
  int64_t pid = 0;
  char role = '?';  // M primary, S replica, C a child that saves, X sentinel, ? not told
  int64_t at_ns = 0;
  std::optional<int64_t>
      zone_s;  // how much local time is ahead of UTC; nullopt: at_ns is local time of an unknown zone
  bool whole_seconds = false;  // a signal handler has no finer clock
  bool no_year = false;        // at_ns is in kNoYear (calendar.h)
  bool no_date = false;        // at_ns is on the first day of kNoYear
  bool no_time = false;        // at_ns is not known
  bool warning = false;        // its level, where that is told
  std::string message;
  std::string address = {};  // of the node, where the form of the line implies it
  bool operator==(const LogEntry&) const = default;
};

// nullopt: it is no such line.
std::optional<LogEntry> ParseLogLine(std::string_view line);

// Reads a line whose beginning was cut or rewritten: `prefix` is what stands before the message, perhaps with a time and a process id.
LogEntry EntryOfParts(std::string_view prefix, std::string_view message);

// "20 Nov 2026 10:12:14.123", "2026-11-20T10:12:14.123+01:00", "1795169534123" at the beginning of the text, taken off it.
struct LogTime {
  int64_t at_ns = 0;
  std::optional<int64_t> zone_s;
  bool no_year = false;
};
std::optional<LogTime> TakeLogTime(std::string_view& text);

// Without the codes that colour a terminal, also where a paste lost their first character ("[36m").
std::string WithoutColours(std::string_view line);

// The path without what they add: "a/redis.log.2.gz" -> "a/redis". A number elsewhere tells nodes apart: "192.0.2.1.log", "redis.7001.log".
std::string_view LogNameOf(std::string_view path);

// Returns the rows of a log viewer's export as lines "NODE | TIME MESSAGE". nullopt: no header at its top names such columns.
std::optional<std::string> LinesOfCsv(std::string_view text);

}  // namespace norn::scenarios
