// The rules of a sweep: where its faults go, how failures are named and grouped, and which are accepted.

#include "scenarios/tools/serve/sweep_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/tools/serve/sweep_plan.h"

namespace norn::scenarios::suite {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

SentCommand WriteOf(const std::string& name, const std::string& key) {
  return {name + " " + key, name, key, true};
}

TEST(CommandPatterns, AreTheSameInEachRun) {
  const struct {
    const char *first, *second, *pattern;
  } cases[] = {
      {"cart:{ann}", "cart:{ann}", "SET cart:{ann}"},
      {"user:17:visits", "user:17:visits", "SET user:*:visits"},
      {"stock1", "stock1", "SET stock*"},
      {"job:4f8d1504-041c-11f2:lock", "job:abcdefab-face-9b40:lock", "SET job:*:lock"},
      {"test_qwerty_queue", "test_as-dfg_queue", "SET test_*_queue"},
      {"s:-Uakgb_J", "s:VStGXR_", "SET s:*"},
      {"a|b\n\xff", "a|b\n\xff", "SET a*b*"},
  };
  for (const auto& one : cases) {
    const SentCommand first[] = {WriteOf("set", one.first)},
                      second[] = {WriteOf("set", one.second)};
    const CommandPatterns patterns(first, second);
    EXPECT_EQ(patterns.Of(first[0]), one.pattern);
    EXPECT_EQ(patterns.Of(second[0]), one.pattern);
  }
}

std::string PlannedText(const PointFilter& filter) {
  const SentCommand commands[] = {WriteOf("flushdb", ""),
                                  WriteOf("set", "k:1"),
                                  {"get k:1", "get", "k:1", false, true},
                                  WriteOf("set", "k:2"),
                                  WriteOf("flushall", "")};
  std::string text;
  for (const FaultPoint& point : PlanPoints(commands, {commands, commands}, filter).points)
    text += point.Text() + " ";
  return text;
}

TEST(PlanPoints, LeavesOutSetUpAndFaultsThatCannotMatter) {
  EXPECT_EQ(PlannedText({.faults = {"outage"}}), "2:outage 3:outage 4:outage ");
  EXPECT_EQ(PlannedText({.faults = {"lose-write", "lose-later", "stale-read"}}),
            "2:lose-write 4:lose-write 2:lose-later 2:stale-read ");
  EXPECT_EQ(PlannedText({.faults = {"outage"}, .skip = {"GET", "* k:2"}}), "2:outage ");
  EXPECT_EQ(PlannedText({.faults = {"outage"}, .sample = 1}), "2:outage 3:outage ");
  EXPECT_EQ(PlannedText({.faults = {"outage"}, .range = {3, 3}}), "3:outage ");
}

TEST(ProgramError, IsNamedByItsException) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "exit code 7"},
      {"    except ConnectionError:\nE       assert 2 == 1\n1 failed\n", "AssertionError"},
      {"E   redis.exceptions.ConnectionError: closed\n1 failed\n", "connection error"},
      {"ConnectionError: retrying\nredis.LockNotOwnedError: no\n", "LockNotOwnedError"},
      {"\x1b[31mAssertionError [ERR_ASSERTION]: 2\x1b[0m\r\nEOFError\r\n", "AssertionError"},
      {"  name: 'TypeError'\n# fail 1\n", "TypeError"},
      {"Error: Connection is closed.\n    at close (x.js:1)\n", "connection error"},
      {"Error: Server closed the connection\ntwo holders\n", "exit code 7"},
      {"redis.ResponseError: UNCOMMITTED The command ran\n", "UNCOMMITTED"},
      {"E       Failed: DID NOT RAISE <class 'Busy'>\n1 failed\n", "AssertionError"},
      {"/src/test_a.py:12: assert 2 == 1\n1 failed\n", "AssertionError"},
      {"/lib/io.py:9: redis.ConnectionError: closed\n1 failed\n", "connection error"},
      {"FAILED test_a.py::test_b - KeyError: 'a'\n1 failed\n", "KeyError"},
      {"ValueError: expected 22\n", "exit code 7"},
  };
  for (const auto& [output, name] : cases)
    EXPECT_EQ(ReadProgramError(output, 7, "ValueError: expected 1\n").name, name) << output;
}

FaultRun FailedAt(const char* point, const char* pattern, const char* error) {
  return {*FaultPoint::Parse(point),
          FaultRun::Result::kFailed,
          pattern,
          pattern,
          {error, "<out>\n"},
          "exit code 1"};
}

SweepReport ReportAccepting(std::string_view file) {
  SweepReport report(ParseAcceptedFindings(file).value(), &FaultPoint::Text);
  report.Add(FailedAt("1:drop-reply", "INCR n", "AssertionError"));
  report.Add(FailedAt("5:kill-after", "INCR n", "AssertionError"));
  report.Add(FailedAt("1:lose-write", "INCR n", "AssertionError"));
  report.Add(FailedAt("1:outage", "INCR n", "connection error"));
  report.Add(FailedAt("2:outage", "GET n", "connection error"));
  return report;
}

TEST(SweepReport, GroupsByCause) {
  const std::string text = ReportAccepting("").Text();
  EXPECT_THAT(text, HasSubstr("  | <out>\n  the same in 1 more: 5:kill-after\n"));
  EXPECT_THAT(text, HasSubstr("5 failed, 3 causes\n"));
}

TEST(SweepReport, AnErrorThatTheClientDoesNotRetryIsOneCause) {
  SweepReport report({}, &FaultPoint::Text);
  report.Add(FailedAt("1:late-reply", "INCR n", "TimeoutError"));
  report.Add(FailedAt("2:late-reply", "SET a", "TimeoutError"));
  report.Add(FailedAt("1:uncommitted", "INCR n", "UNCOMMITTED"));
  report.Add(FailedAt("2:uncommitted", "SET a", "UNCOMMITTED"));
  EXPECT_THAT(report.Text(), HasSubstr("4 failed, 2 causes\n"));
}

TEST(SweepReport, AcceptsAFindingOnlyWithItsError) {
  const SweepReport report = ReportAccepting(
      "\xef\xbb\xbf# why\r\nLost Reply|incr n|assertionerror\r\n\r\noutage | any | any\r\n"
      "late reply | any | any\nlost write | INCR n | connection error");
  EXPECT_THAT(report.NewFindings(), ElementsAre("lost write | INCR n | AssertionError"));
  EXPECT_THAT(report.UnusedAccepted(), ElementsAre("lost write | INCR n | connection error"));
  EXPECT_THAT(report.Junit(), HasSubstr(R"(tests="5" failures="1" skipped="3")"));
  EXPECT_THAT(report.Junit(), HasSubstr("&lt;out&gt;"));
}

TEST(AcceptedFindings, ABadLineIsNamed) {
  for (const char* bad : {"\n3:drop-reply", "\noutage | | any", "\nboom | any | any"})
    EXPECT_THAT(ParseAcceptedFindings(bad).status().ToString(), HasSubstr("line 2: "));
}

}  // namespace
}  // namespace norn::scenarios::suite
