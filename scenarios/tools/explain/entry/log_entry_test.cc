// One message in every form in which people keep logs.

#include "scenarios/tools/explain/entry/log_entry.h"

#include <gtest/gtest.h>

#include "scenarios/tools/explain/entry/calendar.h"

namespace norn::scenarios {
namespace {

constexpr int64_t kAtNs = 1797894757'084'000'000;  // 2026-12-21 23:12:37.084

struct Form {
  const char* what;
  std::string_view line;
  std::string_view stream;
};

constexpr Form kForms[] = {
    {"legacy", "4711:M 21 Dec 2026 23:12:37.084 * Marking node", ""},
    {"ISO 8601, in another zone", "4711:M 2026-12-22T00:42:37.084+01:30 * Marking node", ""},
    {"milliseconds", "4711:M 1797894757084 * Marking node", ""},
    {"logfmt",
     R"(pid=4711 role=primary timestamp="21 Dec 2026 23:12:37.084" level=notice message="Marking node")",
     ""},
    {"JSON of norn",
     R"({"pid":4711,"role":"primary","timestamp":"2026-12-21T23:12:37.084Z","level":"notice","message":"Marking node"})",
     ""},
    {"docker logs -t",
     "2026-12-21T23:12:37.090123456Z 4711:M 21 Dec 2026 23:12:37.084 * Marking node", ""},
    {"docker's file",
     R"({"log":"4711:M 21 Dec 2026 23:12:37.084 * Marking node\n","stream":"stdout","time":"2026-12-21T23:12:37.09Z"})",
     ""},
    {"docker compose", "redis-1  | 4711:M 21 Dec 2026 23:12:37.084 * Marking node", "redis-1"},
    {"a container runtime's file",
     "2026-12-21T23:12:37.090123456Z stdout F 4711:M 21 Dec 2026 23:12:37.084 * Marking node", ""},
    {"kubectl logs --prefix", "[pod/redis-0/redis] 4711:M 21 Dec 2026 23:12:37.084 * Marking node",
     "redis-0"},
    {"syslog, journalctl",
     "Dec 21 23:12:37 db1 redis-server[4711]: 4711:M 21 Dec 2026 23:12:37.084 * Marking node",
     "db1[4711]"},
    {"grep of several files",
     "/var/log/redis/7005.log:4711:M 21 Dec 2026 23:12:37.084 * Marking node",
     "/var/log/redis/7005"},
    {"grep -n", "7005.log:12:4711:M 21 Dec 2026 23:12:37.084 * Marking node", "7005"},
    {"stern", "redis-0 redis 4711:M 21 Dec 2026 23:12:37.084 * Marking node", "redis-0"},
    {"a wrapper with a clock of its own", "2026-12-21T23:12:37.084Z 4711:M * Marking node", ""},
    {"journalctl -o json",
     R"({"_PID":"4711","_SYSTEMD_UNIT":"redis.service","MESSAGE":"4711:M 21 Dec 2026 23:12:37.084 * Marking node"})",
     "redis.service"},
};

TEST(LogEntry, IsFoundInEveryForm) {
  for (const Form& form : kForms) {
    SCOPED_TRACE(form.what);
    const std::optional<LogEntry> entry = ParseLogLine(form.line);
    ASSERT_TRUE(entry.has_value());
    EXPECT_EQ(entry->pid, 4711);
    EXPECT_EQ(entry->role, 'M');
    EXPECT_EQ(entry->at_ns, kAtNs);
    EXPECT_EQ(entry->message, "Marking node");
    EXPECT_EQ(entry->stream, form.stream);
  }
}

TEST(LogEntry, RedisFourHasNoYear) {
  for (const std::string_view line :
       {"4711:M 21 Dec 23:12:37.084 # x",
        "I1221 23:12:37.084000       1 server.go:142] 4711:M 21 Dec 23:12:37.084 # x"}) {
    const std::optional<LogEntry> entry = ParseLogLine(line);
    ASSERT_TRUE(entry.has_value()) << line;
    EXPECT_TRUE(entry->no_year);
    EXPECT_EQ(entry->pid, 4711);
    EXPECT_EQ(entry->message, "x");
    EXPECT_EQ(ShownDateText(entry->at_ns) + " " + TimeOfDayText(entry->at_ns),
              "21 Dec 23:12:37.084");
  }
}

TEST(LogEntry, ColoursAreTakenAway) {
  EXPECT_EQ(WithoutColours("\x1b[36mredis-1  |\x1b[0m 1:M x"), "redis-1  | 1:M x");
  EXPECT_EQ(WithoutColours("[36mredis-1  |[0m 1:M x"), "redis-1  | 1:M x");
  EXPECT_EQ(WithoutColours("[pod/redis-0/redis] 1:M [7] x"), "[pod/redis-0/redis] 1:M [7] x");
}

TEST(LogEntry, SaysWhetherItsZoneIsKnown) {
  EXPECT_EQ(ParseLogLine("1:S 21 Dec 2026 23:12:37.084 # x")->zone_s, std::nullopt);
  EXPECT_EQ(ParseLogLine("1:S 2026-12-22T00:42:37.084+01:30 # x")->zone_s, 5400);
}

TEST(LogEntry, ASignalHandlerKnowsSecondsOnly) {
  const auto entry =
      ParseLogLine("16204:signal-handler (1797894765) Received SIGTERM scheduling shutdown...");
  ASSERT_TRUE(entry.has_value());
  EXPECT_TRUE(entry->whole_seconds);
  EXPECT_EQ(entry->at_ns, 1797894765'000'000'000);
  EXPECT_EQ(entry->message, "Received SIGTERM scheduling shutdown...");
}

TEST(LogEntry, EscapesOfJsonAreUndone) {
  const auto entry = ParseLogLine(
      R"({"pid":1,"role":"replica","timestamp":"1797894757084","level":"notice","message":"a \"b\" \u00e9\ud83d\ude00\n"})");
  ASSERT_TRUE(entry.has_value());
  EXPECT_EQ(entry->message, "a \"b\" \xc3\xa9\xf0\x9f\x98\x80\n");
  EXPECT_EQ(entry->role, 'S');
}

TEST(LogEntry, OtherLinesAreNone) {
  for (const std::string_view line :
       {"", "              _._", "=== REDIS BUG REPORT START ===", "12:30 M", "{",
        "{\"log\":\"x\"}", "1:M 41 Foo 2026 23:12:37.084 * x", "1:M 21 Dec 2026 25:12:37 * x",
        "pid=1 role=primary", "1:signal-handler (x) y", "http://a:M 1",
        "{\"log\":\"{\\\"log\\\":1}\"}"}) {
    EXPECT_EQ(ParseLogLine(line), std::nullopt) << line;
  }
}

}  // namespace
}  // namespace norn::scenarios
