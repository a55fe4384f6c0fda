#include "scenarios/tools/explain/entry/log_entry.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/entry/json_input.h"

namespace norn::scenarios {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kMsNs = 1'000'000;
// Nanoseconds since 1970 end in 2262.
constexpr int64_t kYearMin = 1971;
constexpr int64_t kYearMax = 2200;
constexpr int64_t kSecondsMax = 7'000'000'000;

bool IsYear(int64_t year) { return year >= kYearMin && year <= kYearMax; }

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Up to `digits_max` digits, taken off the text.
std::optional<int64_t> TakeNumber(std::string_view& text, size_t digits_max = 15) {
  size_t size = 0;
  int64_t number = 0;
  while (size < text.size() && size < digits_max && IsDigit(text[size])) {
    number = number * 10 + (text[size++] - '0');
  }
  if (size == 0) return std::nullopt;
  text.remove_prefix(size);
  return number;
}

bool Take(std::string_view& text, std::string_view expected) {
  if (!text.starts_with(expected)) return false;
  text.remove_prefix(expected.size());
  return true;
}

// "10:12:14.123", also with other counts of decimals or none.
std::optional<int64_t> TakeTimeOfDay(std::string_view& text) {
  const auto hour = TakeNumber(text, 2);
  if (!hour || !Take(text, ":")) return std::nullopt;
  const auto minute = TakeNumber(text, 2);
  if (!minute || !Take(text, ":")) return std::nullopt;
  const auto second = TakeNumber(text, 2);
  if (!second || *hour > 23 || *minute > 59 || *second > 60) return std::nullopt;
  int64_t ns = (*hour * 3600 + *minute * 60 + *second) * kSecondNs;
  if (!Take(text, ".") && !Take(text, ",")) return ns;
  for (int64_t unit = kSecondNs / 10; !text.empty() && IsDigit(text[0]); unit /= 10) {
    ns += (text[0] - '0') * unit;
    text.remove_prefix(1);
  }
  return ns;
}

// "Z", "+01:00", "-0330"; nothing: not known.
std::optional<int64_t> TakeZone(std::string_view& text) {
  if (Take(text, "Z")) return 0;
  if (text.empty() || (text[0] != '+' && text[0] != '-')) return std::nullopt;
  const int64_t sign = text[0] == '-' ? -1 : 1;
  text.remove_prefix(1);
  const auto hours = TakeNumber(text, 2);
  Take(text, ":");
  const auto minutes = TakeNumber(text, 2);
  return sign * (hours.value_or(0) * 3600 + minutes.value_or(0) * 60);
}

std::optional<LogTime> TakeIsoTime(std::string_view& text, int64_t year) {
  if (!IsYear(year)) return std::nullopt;
  Calendar date{.year = year};
  const auto month = TakeNumber(text, 2);
  if (!month || *month < 1 || *month > 12 || !Take(text, "-")) return std::nullopt;
  const auto day = TakeNumber(text, 2);
  if (!day || (!Take(text, "T") && !Take(text, " "))) return std::nullopt;
  const auto time = TakeTimeOfDay(text);
  if (!time) return std::nullopt;
  date.month = static_cast<int>(*month);
  date.day = static_cast<int>(*day);
  const std::optional<int64_t> zone_s = TakeZone(text);
  return LogTime{(SecondsOf(date) - zone_s.value_or(0)) * kSecondNs + *time, zone_s};
}

// "20 Nov 2026 10:12:14.123", and "20 Nov 10:12:14.123" of Redis 3 and 4.
std::optional<LogTime> TakeLegacyTime(std::string_view& text, int64_t day) {
  Calendar date{.year = kNoYear, .day = static_cast<int>(day)};
  date.month = MonthOf(text.substr(0, 3));
  if (date.month == 0) return std::nullopt;
  text.remove_prefix(3);
  if (!Take(text, " ")) return std::nullopt;
  const bool no_year = text.size() > 2 && text[2] == ':';
  if (!no_year) {
    const auto year = TakeNumber(text, 4);
    if (!year || !IsYear(*year) || !Take(text, " ")) return std::nullopt;
    date.year = *year;
  }
  const auto time = TakeTimeOfDay(text);
  if (!time) return std::nullopt;
  return LogTime{SecondsOf(date) * kSecondNs + *time, std::nullopt, no_year};
}

// ---- what stands before the node's own part ----

std::optional<LogTime> InNoYear(int month, int64_t day, std::string_view& text) {
  if (month < 1 || month > 12 || day < 1 || day > 31) return std::nullopt;
  const auto time = TakeTimeOfDay(text);
  if (!time) return std::nullopt;
  const Calendar date{.year = kNoYear, .month = month, .day = static_cast<int>(day)};
  return LogTime{SecondsOf(date) * kSecondNs + *time, std::nullopt, true};
}

// "Nov 20 10:12:14" of syslog.
std::optional<LogTime> TakeSyslogTime(std::string_view& text) {
  const int month = MonthOf(text.substr(0, 3));
  if (month == 0) return std::nullopt;
  text.remove_prefix(3);
  while (Take(text, " ")) {
  }
  const auto day = TakeNumber(text, 2);
  if (!day || !Take(text, " ")) return std::nullopt;
  return InNoYear(month, *day, text);
}

// "I1120 10:12:14.123456" of glog and klog.
std::optional<LogTime> TakeGlogTime(std::string_view& text) {
  if (text.empty() || std::string_view("IWEF").find(text[0]) == std::string_view::npos) {
    return std::nullopt;
  }
  text.remove_prefix(1);
  const auto month = TakeNumber(text, 2);
  const auto day = TakeNumber(text, 2);
  if (!month || !day || !Take(text, " ")) return std::nullopt;
  return InNoYear(static_cast<int>(*month), *day, text);
}

// A time at the beginning of one of the words; `before`: the prefix without it.
std::optional<LogTime> FindTime(std::string_view prefix, std::string& before) {
  for (size_t at = 0; at < prefix.size(); ++at) {
    if (at > 0 && prefix[at - 1] != ' ' && prefix[at - 1] != '[') continue;
    for (const auto take : {TakeSyslogTime, TakeGlogTime, TakeLogTime}) {
      std::string_view rest = prefix.substr(at);
      const std::optional<LogTime> time = take(rest);
      if (!time) continue;
      before = std::string(prefix.substr(0, at)) + std::string(rest);
      return time;
    }
  }
  before = std::string(prefix);
  return std::nullopt;
}

// A file's path as grep puts it before each line: "7005.log:", "7005.log-" around a hit, "7005.log:12:" with numbers.
std::string GrepStream(std::string_view prefix) {
  if (!prefix.ends_with(':') && !prefix.ends_with('-')) return "";
  prefix.remove_suffix(1);
  const auto is_path = [](std::string_view text) {
    return text.find(' ') == std::string_view::npos &&
           (text.find('/') != std::string_view::npos ||
            text.find(".log") != std::string_view::npos || text.ends_with(".txt") ||
            text.ends_with(".out"));
  };
  const size_t mark = prefix.find_last_of(":-");
  const bool numbered = mark != std::string_view::npos &&
                        prefix.find_first_not_of("0123456789", mark + 1) == std::string_view::npos;
  if (numbered && is_path(prefix.substr(0, mark))) prefix = prefix.substr(0, mark);
  return is_path(prefix) ? std::string(LogNameOf(prefix)) : "";
}

// "redis-0 redis " of stern: a pod and its container. What people write before a line has other words than two names.
std::string SternStream(std::string_view prefix) {
  if (!prefix.ends_with(' ')) return "";
  prefix.remove_suffix(1);
  const size_t space = prefix.find(' ');
  if (space == std::string_view::npos || space == 0) return "";
  const std::string_view pod = prefix.substr(0, space);
  const std::string_view container = prefix.substr(space + 1);
  const auto is_name = [](std::string_view word) {
    return !word.empty() && std::ranges::all_of(word, [](char c) {
      return IsDigit(c) || (c >= 'a' && c <= 'z') || c == '-' || c == '.';
    });
  };
  if (!is_name(pod) || !is_name(container) || container == "stdout") return "";
  // "node 1": of a person.
  const bool number = container.find_first_not_of("0123456789") == std::string_view::npos;
  return std::string(number ? prefix : pod);
}

// "MASTER2 - ", "replica-1: ", "[node-a] ": one word with which a person or a script marked the line.
std::string LabelStream(std::string_view prefix) {
  const size_t end = prefix.find_last_not_of(" -:]>\t");
  if (end == std::string_view::npos || prefix.find_first_of("-:]>", end + 1) == prefix.npos)
    return "";
  const std::string_view label = prefix.substr(0, end + 1).substr(prefix.starts_with('[') ? 1 : 0);
  const bool is_name = !label.empty() && std::isalpha(static_cast<unsigned char>(label[0])) != 0 &&
                       label.find_first_of(" \t:\"{") == std::string_view::npos;
  return is_name ? std::string(label) : "";
}

// Returns the name before a bar: its first word that is no part of a date, as "Tue, 03 Mar 2026 02:10:00 GMT".
std::string BarStream(std::string_view prefix) {
  const bool dated = std::ranges::count(prefix, ':') >= 2 && prefix.find("::") == prefix.npos;
  while (!prefix.empty()) {
    const std::string_view word = prefix.substr(0, prefix.find(' '));
    prefix.remove_prefix(std::min(word.size() + 1, prefix.size()));
    const std::string_view head = word.substr(0, word.find(','));
    const bool of_date =
        word.find_first_not_of("0123456789-+/:.,TZ[]") == word.npos || MonthOf(head) != 0 ||
        (head.size() == 3 &&
         std::string_view("Mon Tue Wed Thu Fri Sat Sun GMT UTC").find(head) != head.npos);
    if (!word.empty() && !(dated && of_date)) return std::string(word);
  }
  return "";
}

// "redis-1  | " of docker compose, "[pod/redis-0/redis] " of kubectl, "Nov 20 10:12:14 host redis[4711]: " of syslog and journald.
std::string StreamOf(std::string_view prefix) {
  const size_t bar = prefix.find('|');
  if (bar != std::string_view::npos) return BarStream(prefix.substr(0, bar));
  if (prefix.starts_with("[pod/")) {
    const std::string_view pod = prefix.substr(5);
    return std::string(pod.substr(0, pod.find_first_of("/]")));
  }
  const size_t end = prefix.rfind("]: ");
  if (end == std::string_view::npos) {
    for (const auto find : {GrepStream, SternStream, LabelStream}) {
      if (std::string stream = find(prefix); !stream.empty()) return stream;
    }
    return "";
  }
  const size_t program = prefix.rfind(' ', end) + 1;
  const size_t host_end = program == 0 ? 0 : program - 1;
  const size_t host = host_end == 0 ? 0 : prefix.rfind(' ', host_end - 1) + 1;
  const size_t pid = prefix.find('[', program);
  return std::string(prefix.substr(host, host_end - host)) +
         std::string(prefix.substr(std::min(pid, end), end + 1 - std::min(pid, end)));
}

// ---- the forms ----

// " * ": the level. Markdown puts a backslash before it, and a terminal or a table more spaces around it.
bool TakeMark(std::string_view& text, bool& warning) {
  const size_t mark = text.find_first_not_of(" \t\\");
  if (mark == 0 || mark == std::string_view::npos || mark + 1 == text.size() ||
      std::string_view(".-*#").find(text[mark]) == std::string_view::npos ||
      (text[mark + 1] != ' ' && text[mark + 1] != '\t')) {
    return false;
  }
  warning = text[mark] == '#';
  text.remove_prefix(mark + 2);
  return true;
}

// "[4711] 20 Nov 10:12:14.123 * Ready": Redis for Windows, and before 3.0.
std::optional<LogEntry> Bracketed(std::string_view line) {
  for (size_t at = line.find('['); at != std::string_view::npos; at = line.find('[', at + 1)) {
    std::string_view rest = line.substr(at + 1);
    const std::optional<int64_t> pid = TakeNumber(rest);
    if (!pid || !Take(rest, "] ")) continue;
    const std::optional<LogTime> time = TakeLogTime(rest);
    bool warning = false;
    if (!time || !TakeMark(rest, warning)) continue;
    return LogEntry{.stream = StreamOf(line.substr(0, at)),
                    .pid = *pid,
                    .at_ns = time->at_ns,
                    .zone_s = time->zone_s,
                    .no_year = time->no_year,
                    .warning = warning,
                    .message = std::string(rest)};
  }
  return std::nullopt;
}

// `at`: of the colon behind the process id.
std::optional<LogEntry> LegacyAt(std::string_view line, size_t at) {
  size_t begin = at;
  while (begin > 0 && IsDigit(line[begin - 1])) --begin;
  if (begin == at) return std::nullopt;
  LogEntry entry;
  std::string_view rest = line.substr(begin);
  entry.pid = TakeNumber(rest).value_or(0);
  if (!Take(rest, ":")) return std::nullopt;
  entry.stream = StreamOf(line.substr(0, begin));
  if (Take(rest, "signal-handler (")) {
    const auto seconds = TakeNumber(rest);
    if (!seconds || *seconds > kSecondsMax || !Take(rest, ") ")) return std::nullopt;
    entry.at_ns = *seconds * kSecondNs;
    entry.zone_s = 0;
    entry.whole_seconds = true;
    entry.message = std::string(rest);
    return entry;
  }
  if (rest.size() < 2 || std::string_view("MSCX").find(rest[0]) == std::string_view::npos ||
      rest[1] != ' ') {
    return std::nullopt;
  }
  entry.role = rest[0];
  rest.remove_prefix(2);
  const std::optional<LogTime> time = TakeLogTime(rest);
  if (!time || !TakeMark(rest, entry.warning)) return std::nullopt;
  entry.at_ns = time->at_ns;
  entry.zone_s = time->zone_s;
  entry.no_year = time->no_year;
  entry.message = std::string(rest);
  return entry;
}

bool IsMark(std::string_view text) {
  return text.size() > 2 && std::string_view(".-*#").find(text[0]) != std::string_view::npos &&
         text[1] == ' ';
}

void TakeTimeOf(std::string_view prefix, LogEntry& entry) {
  std::string before;
  const std::optional<LogTime> time = FindTime(prefix, before);
  entry.stream = StreamOf(before);
  entry.no_time = !time;
  if (!time) return;
  entry.at_ns = time->at_ns;
  entry.zone_s = time->zone_s;
  entry.no_year = time->no_year;
}

// "4711:M Ready", "4711:M * Ready": somebody or something took the time away.
std::optional<LogEntry> Timeless(std::string_view line) {
  for (size_t at = line.find(':'); at != std::string_view::npos; at = line.find(':', at + 1)) {
    size_t begin = at;
    while (begin > 0 && IsDigit(line[begin - 1])) --begin;
    const bool alone = begin == 0 || line[begin - 1] == ' ' || line[begin - 1] == ':';
    std::string_view rest = line.substr(at + 1);
    if (begin == at || !alone || rest.size() < 4 || rest[1] != ' ' ||
        std::string_view("MSCX").find(rest[0]) == std::string_view::npos) {
      continue;
    }
    LogEntry entry;
    std::string_view digits = line.substr(begin, at - begin);
    entry.pid = TakeNumber(digits).value_or(0);
    entry.role = rest[0];
    rest.remove_prefix(2);
    if (IsMark(rest)) rest.remove_prefix(2);
    // A time that is none, or a colon of a text.
    if (IsDigit(rest[0])) continue;
    TakeTimeOf(line.substr(0, begin), entry);
    entry.message = std::string(rest);
    return entry;
  }
  return std::nullopt;
}

// syslog-enabled: "Nov 20 10:12:14 db1 redis[4711]: Ready", without role and level.
std::optional<LogEntry> Syslog(std::string_view line) {
  const size_t end = line.find("]: ");
  const size_t begin = line.substr(0, end).rfind('[');
  if (end == std::string_view::npos || begin == std::string_view::npos) return std::nullopt;
  std::string_view program = line.substr(0, begin);
  program = program.substr(program.rfind(' ') + 1);
  if (!program.starts_with("redis") && !program.starts_with("valkey") &&
      !program.starts_with("norn")) {
    return std::nullopt;
  }
  LogEntry entry;
  std::string_view digits = line.substr(begin + 1, end - begin - 1);
  entry.pid = TakeNumber(digits).value_or(0);
  TakeTimeOf(line.substr(0, end + 3), entry);
  entry.stream = StreamOf(line.substr(0, end + 3));
  if (entry.no_time) return std::nullopt;
  entry.message = std::string(line.substr(end + 3));
  return entry;
}

// "12.000345 node1 Ready" of `norn-sim run --log`: seconds since the world began, and the node.
std::optional<LogEntry> Simulated(std::string_view line) {
  const std::optional<int64_t> seconds = TakeNumber(line, 7);
  if (!seconds || !Take(line, ".") || line.find(' ') != 6) return std::nullopt;
  const std::optional<int64_t> micros = TakeNumber(line, 6);
  const size_t end = line.find(' ', 1);
  if (!micros || !line.starts_with(' ') || end == line.npos) return std::nullopt;
  LogEntry entry{.stream = std::string(line.substr(1, end - 1)),
                 .at_ns = (SecondsOf({.year = kNoYear}) + *seconds) * kSecondNs + *micros * 1000,
                 .zone_s = std::nullopt,
                 .no_year = true,
                 .no_date = true,
                 .message = std::string(line.substr(end + 1))};
  // These lines have no mark of the role. Simulated machines get their addresses in order.
  if (entry.message.find(" begins at offset ") != std::string::npos) entry.role = 'M';
  if (entry.message.starts_with("Connecting to PRIMARY")) entry.role = 'S';
  const std::optional<int64_t> number = Take(line, " node") ? TakeNumber(line, 2) : std::nullopt;
  if (number && line.starts_with(' '))
    entry.address = "10.0.0." + std::to_string(*number + 1) + ":6379";
  return entry;
}

std::optional<LogEntry> Legacy(std::string_view line) {
  for (size_t at = line.find(':'); at != std::string_view::npos; at = line.find(':', at + 1)) {
    if (std::optional<LogEntry> entry = LegacyAt(line, at)) return entry;
  }
  return std::nullopt;
}

char RoleOf(std::string_view word) {
  constexpr std::pair<std::string_view, char> kRoles[] = {
      {"primary", 'M'}, {"master", 'M'}, {"replica", 'S'}, {"RDB/AOF", 'C'}, {"sentinel", 'X'}};
  for (const auto& [name, role] : kRoles) {
    if (word == name) return role;
  }
  return '?';
}

std::optional<LogEntry> OfFields(std::string_view pid, std::string_view role, std::string_view time,
                                 std::string_view level, std::string message) {
  const std::optional<LogTime> at = TakeLogTime(time);
  if (!at || !time.empty()) return std::nullopt;
  LogEntry entry;
  entry.pid = TakeNumber(pid).value_or(0);
  entry.role = RoleOf(role);
  entry.at_ns = at->at_ns;
  entry.zone_s = at->zone_s;
  entry.no_year = at->no_year;
  entry.warning = level == "warning";
  entry.message = std::move(message);
  return entry;
}

// What stands between the two, taken off up to and with `end`.
std::optional<std::string_view> TakeField(std::string_view& text, std::string_view name,
                                          std::string_view end) {
  if (!Take(text, name)) return std::nullopt;
  const size_t at = text.find(end);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view value = text.substr(0, at);
  text.remove_prefix(at + end.size());
  return value;
}

std::optional<LogEntry> Logfmt(std::string_view line) {
  const size_t begin = line.find("pid=");
  if (begin == std::string_view::npos) return std::nullopt;
  std::string_view rest = line.substr(begin);
  const auto pid = TakeField(rest, "pid=", " ");
  const auto role = TakeField(rest, "role=", " ");
  const auto time = TakeField(rest, "timestamp=\"", "\" ");
  const auto level = TakeField(rest, "level=", " ");
  const auto message = TakeField(rest, "message=\"", "\"");
  if (!pid || !role || !time || !level || !message) return std::nullopt;
  std::optional<LogEntry> entry = OfFields(*pid, *role, *time, *level, std::string(*message));
  if (entry) entry->stream = StreamOf(line.substr(0, begin));
  return entry;
}

// norn's own, or an object of a collector with a node's line in it.
std::optional<LogEntry> Json(std::string_view line) {
  const size_t begin = line.find('{');
  if (begin == std::string_view::npos || !line.ends_with("}")) return std::nullopt;
  const std::optional<JsonInput> object = JsonInput::Parse(line.substr(begin));
  if (!object) return std::nullopt;
  const auto field = [&object](const char* name) {
    const std::string path = std::string("/") + name;
    return object->String(path).or_else([&] { return object->NumberAsWritten(path); });
  };
  const auto message = field("message");
  const auto time = field("timestamp");
  const auto pid = field("pid");
  if (message && time && pid) {
    auto entry =
        OfFields(*pid, field("role").value_or(""), *time, field("level").value_or(""), *message);
    if (entry) entry->stream = StreamOf(line.substr(0, begin));
    if (entry) return entry;
  }
  for (const char* name : {"log", "MESSAGE", "message", "msg"}) {
    const auto text = field(name);
    if (!text || text->find('{') == 0) continue;
    std::string_view inner = *text;
    while (inner.ends_with('\n') || inner.ends_with('\r')) inner.remove_suffix(1);
    std::optional<LogEntry> entry = ParseLogLine(inner);
    if (!entry) continue;
    for (const char* who : {"pod_name", "CONTAINER_NAME", "_SYSTEMD_UNIT", "host"}) {
      if (entry->stream.empty()) entry->stream = field(who).value_or("");
    }
    return entry;
  }
  return std::nullopt;
}

constexpr std::string_view kPacked[] = {".gz", ".xz", ".zst", ".bz2"};
constexpr std::string_view kLogs[] = {".log", ".txt", ".json", ".out"};

bool TakeEnd(std::string_view& name, std::string_view end) {
  if (!name.ends_with(end) || name.size() == end.size()) return false;
  name.remove_suffix(end.size());
  return true;
}

bool IsLog(std::string_view name) {
  return std::ranges::any_of(kLogs, [name](std::string_view end) { return name.ends_with(end); });
}

// ".2", ".20261120", "-20261120", "-2026-11-20" behind the end of a log's name.
void TakeRotation(std::string_view& name) {
  if (TakeEnd(name, ".old")) return;
  const size_t end = name.find_last_not_of("0123456789-");
  if (end == std::string_view::npos || end + 1 == name.size()) return;
  const std::string_view before = name.substr(0, name[end] == '.' ? end : end + 1);
  if (IsLog(before)) name = before;
}

// Takes one row off the text. A quoted field may have several lines, which are joined.
std::vector<std::string> TakeCsvRow(std::string_view& text, char separator) {
  std::vector<std::string> fields(1);
  bool spans_lines = false;
  for (bool quoted = false; !text.empty();) {
    const char c = text[0];
    text.remove_prefix(1);
    if (c == '\n') {
      // If the next quote opens a field, or there is none, this field was cut off.
      const size_t quote = quoted && !spans_lines ? text.find('"') : std::string_view::npos;
      if (quote != std::string_view::npos) {
        const char next = quote + 1 < text.size() ? text[quote + 1] : '\n';
        spans_lines = next == '\n' || next == '\r' || next == '"' || next == separator;
      }
      if (!quoted || !spans_lines) break;
    }
    if (c == separator && !quoted) {
      fields.emplace_back();
    } else if (c == '"' && (quoted ? !Take(text, "\"") : fields.back().empty())) {
      quoted = !quoted;
    } else if (c != ' ' || !fields.back().empty()) {
      fields.back() += c == '\n' ? ' ' : c;
    }
  }
  return fields;
}

// Returns the column of the first name that the header has, or SIZE_MAX. "pod" is also "Pod Name" and "kubernetes.pod_name".
size_t ColumnOf(const std::vector<std::string>& header, std::initializer_list<const char*> names) {
  for (const char* const name : names) {
    for (size_t i = 0; i < header.size(); ++i) {
      std::vector<std::string> words = absl::StrSplit(absl::AsciiStrToLower(header[i]),
                                                      absl::ByAnyChar(" ._-@"), absl::SkipEmpty());
      std::erase(words, "name");
      const bool is_sentence = words.size() > 2 && header[i].find(' ') != std::string::npos;
      if (!words.empty() && words.back() == name && !is_sentence) return i;
    }
  }
  return SIZE_MAX;
}

// nullopt: the first row does not name the columns of the node and of the message.
std::optional<std::string> LinesOfRows(std::string_view text, char separator) {
  const std::vector<std::string> header = TakeCsvRow(text, separator);
  const size_t node = ColumnOf(header, {"pod", "podname", "instance", "logstream", "logstreamname",
                                        "host", "hostname", "node", "container"});
  const size_t message = ColumnOf(
      header, {"message", "logmessage", "line", "log", "msg", "content", "textpayload", "raw"});
  const size_t time = ColumnOf(header, {"timestamp", "date", "time"});
  if (node == SIZE_MAX || message == SIZE_MAX) return std::nullopt;
  std::string lines;
  while (!text.empty()) {
    const std::string_view rest = text;
    std::vector<std::string> row = TakeCsvRow(text, separator);
    if (row.size() <= std::max(node, message) || ParseLogLine(row[node])) {
      lines += rest.substr(0, rest.size() - text.size());
      continue;
    }
    // Some exports do not quote the separators in their last column.
    for (size_t i = header.size(); message + 1 == header.size() && i < row.size(); ++i)
      row[message] += (separator == ',' ? ", " : "; ") + row[i];
    absl::StripAsciiWhitespace(&row[node]);
    std::ranges::replace(row[node], ' ', '-');
    lines += row[node] + " | " + (time < row.size() ? row[time] + " * " : "") + row[message] + '\n';
  }
  return lines;
}

}  // namespace

std::optional<std::string> LinesOfCsv(std::string_view text) {
  constexpr int kTitleLinesMax = 10;
  for (int i = 0; i <= kTitleLinesMax && !ParseLogLine(text.substr(0, text.find('\n'))); ++i) {
    for (const char separator : {',', ';', '\t'}) {
      if (std::optional<std::string> lines = LinesOfRows(text, separator)) return lines;
    }
    text.remove_prefix(text.find('\n') + 1);  // nothing, at the last line
  }
  return std::nullopt;
}

std::optional<LogTime> TakeLogTime(std::string_view& text) {
  const size_t digits = text.find_first_not_of("0123456789");
  const size_t count = std::min(digits, text.size());
  const auto number = TakeNumber(text);
  if (!number) return std::nullopt;
  if (count == 4 && Take(text, "-")) return TakeIsoTime(text, *number);
  if (count <= 2 && Take(text, " ")) return TakeLegacyTime(text, *number);
  if (count >= 12 && *number <= kSecondsMax * 1000) return LogTime{*number * kMsNs, 0};
  return std::nullopt;
}

std::optional<LogEntry> ParseLogLine(std::string_view line) {
  if (std::optional<LogEntry> entry = Logfmt(line)) return entry;
  // An object may hold a legacy line whose escapes have to go first.
  if (std::optional<LogEntry> entry = Json(line)) return entry;
  if (std::optional<LogEntry> entry = Legacy(line)) return entry;
  if (std::optional<LogEntry> entry = Bracketed(line)) return entry;
  if (std::optional<LogEntry> entry = Timeless(line)) return entry;
  if (std::optional<LogEntry> entry = Simulated(line)) return entry;
  return Syslog(line);
}

LogEntry EntryOfParts(std::string_view prefix, std::string_view message) {
  LogEntry entry;
  entry.message = std::string(message);
  TakeTimeOf(prefix, entry);
  // Without the node's own part, only a bar sets a name apart from what is left of it.
  if (prefix.find('|') == std::string_view::npos) entry.stream.clear();
  for (size_t at = 0; at < prefix.size(); ++at) {
    if (at > 0 && prefix[at - 1] != ' ' && prefix[at - 1] != '[') continue;
    std::string_view rest = prefix.substr(at);
    const std::optional<int64_t> time = entry.no_time ? TakeTimeOfDay(rest) : std::nullopt;
    if (time) {
      entry.at_ns = SecondsOf({.year = kNoYear, .month = 1, .day = 1}) * kSecondNs + *time;
      entry.no_time = false;
      entry.no_date = entry.no_year = true;
    }
    rest = prefix.substr(at);
    const std::optional<int64_t> pid = TakeNumber(rest);
    if (pid && at > 0 && rest.starts_with(']')) entry.pid = *pid;
    if (!pid || rest.size() < 3 || rest[0] != ':' || rest[2] != ' ' ||
        std::string_view("MSX").find(rest[1]) == std::string_view::npos) {
      continue;
    }
    entry.pid = *pid;
    entry.role = rest[1];
  }
  return entry;
}

std::string WithoutColours(std::string_view line) {
  std::string plain;
  for (size_t at = 0; at < line.size();) {
    const size_t bracket = at + (line[at] == '\x1b' ? 1 : 0);
    if (bracket < line.size() && line[bracket] == '[') {
      const size_t end = line.find_first_not_of("0123456789;", bracket + 1);
      const bool code = end != std::string_view::npos && end - bracket < 12 &&
                        (line[end] == 'm' || (line[end] == 'K' && bracket > at)) &&
                        (end > bracket + 1 || bracket > at);
      if (code) {
        at = end + 1;
        continue;
      }
    }
    plain += line[at++];
  }
  return plain;
}

std::string_view LogNameOf(std::string_view path) {
  const size_t folder = path.rfind('/') + 1;  // 0: none
  std::string_view name = path.substr(folder);
  for (const std::string_view end : kPacked) {
    if (TakeEnd(name, end)) break;
  }
  TakeRotation(name);
  for (const std::string_view end : kLogs) {
    if (TakeEnd(name, end)) break;
  }
  return path.substr(0, folder + name.size());
}

}  // namespace norn::scenarios
