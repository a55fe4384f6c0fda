#include "server/env/log_line.h"

#include <fmt/format.h>

#include <ctime>
#include <iterator>

#include "engine/base/plain_text.h"

namespace norn::server {
namespace {

struct LevelName {
  char sign;
  std::string_view word;
};

LevelName NameOf(env::LogLevel level) {
  switch (level) {
    case env::LogLevel::kDebug:
      return {'.', "debug"};
    case env::LogLevel::kVerbose:
      return {'-', "info"};
    case env::LogLevel::kNotice:
      return {'*', "notice"};
    case env::LogLevel::kWarning:
      return {'#', "warning"};
  }
  return {'#', "warning"};
}

// Month names are English whatever the locale: nobody sets LC_TIME.
std::string LocalTime(const char* form, const std::tm& local) {
  char text[64];
  return {text, std::strftime(text, sizeof(text), form, &local)};
}

std::string TimeText(WallTime at, config::LogTimestamp timestamp) {
  if (timestamp == config::LogTimestamp::kMilliseconds) return fmt::format("{}", at.unix_ms());
  const std::time_t seconds = at.unix_s();
  std::tm local{};
  localtime_r(&seconds, &local);
  const int64_t ms = at.unix_ms() % 1000;
  if (timestamp == config::LogTimestamp::kLegacy) {
    return fmt::format("{}.{:03}", LocalTime("%d %b %Y %H:%M:%S", local), ms);
  }
  const int64_t minutes = local.tm_gmtoff / 60;
  const int64_t away = minutes < 0 ? -minutes : minutes;
  return fmt::format("{}.{:03}{}{:02}:{:02}", LocalTime("%Y-%m-%dT%H:%M:%S", local), ms,
                     minutes < 0 ? '-' : '+', away / 60, away % 60);
}

// As Valkey does it, so that its readers go on: a message ends at the next double quote.
std::string LogfmtText(std::string_view message) {
  std::string text(message);
  for (char& c : text) {
    if (c == '"') c = '\'';
    if (c == '\n' || c == '\r') c = ' ';
  }
  return text;
}

std::string JsonText(std::string_view message) {
  const bool is_utf8 = IsUtf8(message);
  std::string json;
  for (const char c : message) {
    const auto byte = static_cast<uint8_t>(c);
    if (c == '"' || c == '\\') {
      json.append({'\\', c});
    } else if (byte < 0x20 || byte == 0x7f) {
      fmt::format_to(std::back_inserter(json), "\\u{:04x}", byte);
    } else if (byte >= 0x80 && !is_utf8) {
      fmt::format_to(std::back_inserter(json), "\\\\x{:02x}", byte);
    } else {
      json += c;
    }
  }
  return json;
}

}  // namespace

std::string LogLineText(const LogLine& line, LogStyle style) {
  const std::string time = TimeText(line.at, style.timestamp);
  const LevelName level = NameOf(line.level);
  const std::string_view role = line.replica ? "replica" : "primary";
  switch (style.format) {
    case config::LogFormat::kLegacy:
      break;
    case config::LogFormat::kLogfmt:
      return fmt::format("pid={} role={} timestamp=\"{}\" level={} message=\"{}\"\n", line.pid,
                         role, time, level.word, LogfmtText(line.message));
    case config::LogFormat::kJson:
      return fmt::format(R"({{"pid":{},"role":"{}","timestamp":"{}","level":"{}","message":"{}"}})"
                         "\n",
                         line.pid, role, time, level.word, JsonText(line.message));
  }
  return fmt::format("{}:{} {} {} {}\n", line.pid, line.replica ? 'S' : 'M', time, level.sign,
                     line.message);
}

}  // namespace norn::server
