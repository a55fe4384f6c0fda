// The rules of a sweep: where its faults go, how failures are named and grouped, and which are accepted.

#include "scenarios/tools/serve/sweep_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "scenarios/tools/serve/sweep_plan.h"

namespace norn::scenarios::suite {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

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
      {"FAILED test_a.py::test_b - assert 2 == 1\n1 failed\n", "AssertionError"},
      {"a.py:9: ResponseError: UNCOMMITTED\nFAILED a.py::b - ResponseError: UN...\n",
       "UNCOMMITTED"},
      {"redis-cli: Connection refused\n", "connection error"},
      {"ValueError: expected 22\n", "exit code 7"},
  };
  for (const auto& [output, name] : cases)
    EXPECT_EQ(ReadProgramError(output, 7, "ValueError: expected 1\n").name, name) << output;
}

TEST(ProgramError, FailedAssertionsOfOtherRunnersAreRecognized) {
  const char* const outputs[] = {
      "  1) a lock\n     Uncaught AssertionError: two holders\n      at f (a.js:1:1)\n",
      "Uncaught AssertionError [ERR_ASSERTION]: 2 == 1\nError: Timeout of 2000ms\n  at f (a:1)\n",
      "error: Uncaught (in promise) AssertionError: Values are not equal.\n",
      "[AssertionError: two holders] {\n  actual: 2\n}\n",
      "  ● a lock\n    expect(jest.fn()).toHaveBeenCalledTimes(expected)\n",
      "  ● a lock\n    assert.strictEqual(received, expected)\n",
      "    Error: expect(received).toBe(expected)\n    at a.js:1\n",
      "error: expect(received).toBe(expected)\n",
      "  Message:\n    Expected 2 to be 1.\n",
      "not ok 1 holders\n  ---\n    operator: deepEqual\n",
      "--- FAIL: TestLock (0.00s)\n    lock_test.go:12: got 2, want 1\nFAIL\n",
      "    lock_test.go:12:\n    \tError Trace:\tlock_test.go:12\n    \tError:  \tNot equal:\n",
      "thread 'lock' panicked at src/lib.rs:9:5:\nassertion `left == right` failed\n",
      "thread 'lock' panicked at src/lib.rs:9:5:\ntwo holders\n",
      "Exception in thread \"main\" java.lang.AssertionError: two holders\n\tat A.main(A.java:3)\n",
      "LockTest > holders FAILED\n    java.lang.AssertionError at LockTest.java:12\n",
      "[ERROR]   LockTest.holders:12 expected: <1> but was: <2>\n",
      "     Failure/Error: expect(holders).to eq(1)\n\n       expected: 1\n            got: 2\n",
      "  1) Failure:\nLockTest#test_holders [lock_test.rb:5]:\nExpected: 1\n",
      "1) LockTest::testHolders\nFailed asserting that 2 is identical to 1.\n",
      "  Error Message:\n   Assert.Equal() Failure: Values differ\n",
      "  Expected: 1\n  But was:  2\n",
      "     Assertion with == failed\n     code:  assert holders == 1\n",
      "lock: lock.c:9: main: Assertion `holders == 1' failed.\n",
      // A wrong result stays one if its message or the log mentions an error.
      "Uncaught AssertionError: two holders after a connection reset\n",
      "    lock_test.go:12: after connection reset: got 2, want 1\n",
      "AssertionError: lock still held after connection reset: expected 'bob' to be null\n",
      "expect(received).toBeNull()\nReceived: \"bob\"\n  11 | // ECONNRESET\n> 12 | check()\n",
      "expect(received).toBeNull()\nReceived: \"bob\"\n> 12 | check('ECONNRESET')\n",
      "E   assert get() is None\n_____ test_b _____\nE   ConnectionError: closed\n",
      "E   assert get() is None\n--- Captured log ---\nConnectionError: retrying\n",
      "Uncaught Error: read ECONNRESET\n  at f (a.js:1)\nUncaught AssertionError: two holders\n",
  };
  for (const char* const output : outputs)
    EXPECT_EQ(ReadProgramError(output, 1, "").name, "AssertionError") << output;
}

TEST(ProgramError, OtherErrorsOfOtherRunnersAreNamed) {
  const std::pair<const char*, const char*> cases[] = {
      {"  Uncaught TypeError: unlock is not a function\n", "TypeError"},
      {"  Error: Timeout of 2000ms exceeded.\n   at f (a.js:1)\n", "timeout"},
      {"  Uncaught AssertionError: expected AbortError {\n  code: 'UNCERTAIN_STATE'\n} to "
       "not exist\n"
       "  at f (a.js:1)\n  Error: Timeout of 2000ms exceeded.\n   at f (a.js:1)\n",
       "connection error"},
      {"AssertionError [ERR_ASSERTION]: ifError got unwanted exception: read ECONNRESET\n"
       "    at f (a.js:1) {\n  code: 'ERR_ASSERTION',\n}\n",
       "connection error"},
      {"  error: 'ifError got unwanted exception: Socket closed'\n  code: 'ERR_ASSERTION'\n"
       "  name: 'AssertionError'\n",
       "connection error"},
      {"  ● a lock\n    Connection is closed.\n      at f (a.js:1)\nTests: 1 failed\n",
       "connection error"},
      {"--- FAIL: TestLock\n    lock_test.go:12: EOF\nFAIL\n", "connection error"},
      {"    lock_test.go:12: read tcp: i/o timeout\nFAIL\n", "timeout"},
      {"  a_test.go:9:\n  Error Trace: a_test.go:9\n  Error: Received unexpected error:\n  "
       "EOF\nFAIL\n",
       "connection error"},
      {"thread 'a' panicked at a.rs:9:5:\ncalled `Result::unwrap()` on an `Err` value: Broken "
       "pipe\nFAILED\n",
       "connection error"},
      {"thread 'a' panicked at a.rs:9:5:\ncalled `Option::unwrap()` on a `None` value\n", "panic"},
      {"Exception in thread \"main\" java.lang.IllegalStateException: no job\n",
       "IllegalStateException"},
      {"     Failure/Error: redis.get(1)\n     Redis::CannotConnectError:\n       no\n",
       "connection error"},
      {"a.rb:3:in `fetch': key not found (KeyError)\n\tfrom a.rb:9\n", "KeyError"},
      {"PHP Fatal error:  Uncaught App\\LockException: busy\n#0 {main}\n", "LockException"},
      {"   StackExchange.Redis.RedisTimeoutException : no reply\nFailed!\n",
       "RedisTimeoutException"},
      {"     ** (Redix.ConnectionError) closed\n1 failure\n", "connection error"},
  };
  for (const auto& [output, name] : cases)
    EXPECT_EQ(ReadProgramError(output, 1, "").name, name) << output;
}

TEST(ProgramError, HasTheNameAndTheMessageOfTheTestOfEachRunner) {
  // clang-format off
  const std::pair<const char*, const char*> cases[] = {
      {"_____ Lock.test_one _____\n>   helper(2)\n_ _ _ _ _ _\nE   AssertionError: two holders\nE   assert 2 == 1\na.py:2: AssertionError\n",
       "Lock.test_one: AssertionError: two holders assert 2 == 1"},
      {"/a.py:2: AssertionError: two holders\n/a.py:8: KeyError: 'job'\n=== short ===\nFAILED a.py::other - KeyError: 'job'\nFAILED a.py::one - AssertionError: two...\n",
       "a.py::one: /a.py:2: AssertionError: two holders"},
      {"FAILED a.py::one - assert 2 == 1\n1 failed\n", "a.py::one: assert 2 == 1"},
      {"FAIL: test_one (a.Lock.test_one)\n---\nTraceback:\n  File \"a.py\"\nAssertionError: two holders\n---\n", "test_one: AssertionError: two holders"},
      {"not ok 1 - one\n  ---\n  error: 'two holders'\n  code: 'ERR_ASSERTION'\n  name: 'AssertionError'\n", "one: two holders"},
      {"  not ok 1 - one\n    ---\n    error: |-\n      two holders\n      2 !== 1\n    code: 'ERR_ASSERTION'\nnot ok 1 - suite\n", "one: two holders 2 !== 1"},
      {"not ok 1 - one\n  ---\n  error: 'no job'\n  code: 'ERR_TEST_FAILURE'\n  ...\n# fail 1\n", "one: no job"},
      {"✖ one (5.4ms)\n  Error: no job\n      at f (a.js:1:1)\n", "one: Error: no job"},
      {"  1) locks\n       one:\n      AssertionError: two holders\n      at f (a.js:1:1)\n", "locks one: AssertionError: two holders"},
      {"  ● locks › one\n    expect(received).toBe(expected)\n    Expected: 1\n    > 1 | f()\n", "locks › one: expect(received).toBe(expected) Expected: 1"},
      {"  ● one\n    no job\n    > 1 | f()\nTests: 1 failed\n", "one: no job"},
      {" FAIL  a.js > one\nAssertionError: two holders\n ❯ a.js:1:7\n", "a.js > one: AssertionError: two holders"},
      {"1) locks one\n  Message:\n    Expected 2 to be 1.\n  Stack:\n", "locks one: Expected 2 to be 1."},
      {"  ✘ [fail]: one two holders\n  a.js:2\n  Difference (- actual, + expected):\n  - 2\n  › a.js\n", "one two holders: Difference (- actual, + expected): - 2"},
      {"# one\nok 1 fine\nnot ok 2 two holders\n  ---\n    operator: equal\n    at: f\n", "one: not ok 2 two holders operator: equal"},
      {"error: expect(received).toBe(expected)\n  at a.js:1\n(fail) one [0.2ms]\n", "one: error: expect(received).toBe(expected)"},
      {"one => ./a_test.ts:1:6\nerror: AssertionError: two holders\n  at f (a.ts:1)\n", "one: error: AssertionError: two holders"},
      {"  1) a.js:3:5 › one ────\n    Error: expect(a).toBe(b)\n    at a.js:1\n", "a.js:3:5 › one: Error: expect(a).toBe(b)"},
      {"--- FAIL: TestOne (0.00s)\n    a_test.go:12: two holders\nFAIL\n", "TestOne: a_test.go:12: two holders"},
      {"=== RUN   TestOne\n    a_test.go:12: two holders\n--- FAIL: TestOne (0.00s)\n", "TestOne: a_test.go:12: two holders"},
      {"--- FAIL: TestOne (0.00s)\n    a_test.go:12:\n        \tError Trace:\ta_test.go:12\n        \tError: Not equal:\n        \texpected: 1\n        \tactual: 2\n        \tTest: TestOne\n        \tMessages: two holders\nFAIL\n",
       "TestOne: a_test.go:12: Error: Not equal: expected: 1 actual: 2 Messages: two holders"},
      {"thread 'one' (16) panicked at a.rs:2:18:\ntwo holders\nnote: run with `RUST_BACKTRACE=1`\n", "one: two holders"},
      {"[ERROR] Lock.one -- Time elapsed: 0.1 s <<< FAILURE!\njava.lang.AssertionError: two holders\n\tat A.f(A.java:3)\n", "Lock.one: java.lang.AssertionError: two holders"},
      {"[ERROR]   Lock.one:12 expected: <1> but was: <2>\n[INFO]\n", "Lock.one: expected: <1> but was: <2>"},
      {"Lock > one() FAILED\n    java.lang.AssertionError at Lock.java:12\n1 test completed\n", "Lock > one(): java.lang.AssertionError at Lock.java:12"},
      {"  1) Lock one\n     Failure/Error: expect(n).to eq(1)\n       expected: 1\n     # ./a_spec.rb:3\n", "Lock one: Failure/Error: expect(n).to eq(1) expected: 1"},
      {"  1) Failure:\nLock#test_one [a.rb:5]:\ntwo holders\n1 runs, 1 assertions\n", "Lock#test_one: two holders"},
      {"1) Lock::testOne\ntwo holders\nFailed asserting that 2 is 1.\n/a.php:9\n", "Lock::testOne: two holders Failed asserting that 2 is 1."},
      {"  Failed One [12 ms]\n  Error Message:\n     two holders\n  Expected: 1\n  But was:  2\n  Stack Trace:\n", "One: two holders Expected: 1 But was: 2"},
      {"  1) test one (Lock)\n     a.exs:4\n     Assertion with == failed\n     stacktrace:\n", "test one (Lock): a.exs:4 Assertion with == failed"},
      {"[ RUN      ] Lock.One\na.cc:9: Failure\ntwo holders\n[  FAILED  ] Lock.One\n", "Lock.One: a.cc:9: Failure two holders"},
      {"------------------------\none\n------------------------\na.cc:3\na.cc:4: FAILED:\n  CHECK( n == 1 )\n=====\n", "one: a.cc:4: FAILED: CHECK( n == 1 )"},
      {"#   Failed test 'one'\n#   at a.t line 1.\n#          got: '2'\n1..1\n", "one: at a.t line 1. got: '2'"},
      // A program without a runner has no name, and its last line may be no message.
      {"Traceback:\n  File \"a.py\"\nKeyError: 'job'\nclosing\n", "KeyError: 'job'"},
      {"closing\n", ""},
  };
  // clang-format on
  for (const auto& [output, test] : cases)
    EXPECT_EQ(ReadProgramError(output, 1, "").failed_test, test) << output;
}

TEST(ProgramError, AStackDoesNotDisplaceTheMessage) {
  std::string output = "start\n1) a lock\nUncaught AssertionError: two holders\n";
  for (int i = 0; i < 20; ++i) output += "  at f (a.js:" + std::to_string(i) + ")\n";
  const ProgramError error = ReadProgramError(output + "end\n", 1, "");
  EXPECT_EQ(error.excerpt,
            "start\n1) a lock\nUncaught AssertionError: two holders\n  at f (a.js:0)\nend\n");
  EXPECT_EQ(error.ShortExcerpt(1, 1),
            "1) a lock\nUncaught AssertionError: two holders\n  at f (a.js:0)\n");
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

std::string SummaryOf(const SweepReport& report) {
  return report.Summary([] { return "all.txt"; });
}

TEST(SweepReport, WrongResultsComeFirstAndSurfacedErrorsAreOneLine) {
  SweepReport report({}, &FaultPoint::Text);
  report.Add(FailedAt("1:drop-reply", "GET a", "connection error"));
  report.Add(FailedAt("1:outage", "GET a", "timeout"));
  report.Add(FailedAt("2:lose-write", "SET b", "KeyError"));
  report.Add(FailedAt("3:drop-reply", "INCR n", "AssertionError"));
  report.Add(FailedAt("4:lose-write", "SET lock", "AssertionError"));
  const std::string summary = SummaryOf(report);
  EXPECT_TRUE(summary.starts_with("FAILS at command 4")) << summary;
  EXPECT_LT(summary.find("INCR n"), summary.find("SET b"));
  EXPECT_THAT(summary, HasSubstr("accept: lost write | SET b | KeyError\n"));
  EXPECT_THAT(summary, HasSubstr(": 2 runs (connection error: 1, timeout: 1)\nDetails: all.txt\n"));
  EXPECT_THAT(summary, Not(HasSubstr("GET a")));
  EXPECT_THAT(report.Text(), HasSubstr("accept: outage | GET a | timeout\n"));
  EXPECT_EQ(report.NewFindings().size(), 5);
}

TEST(SweepReport, TheSummaryFitsAScreenAndCountsTheRest) {
  SweepReport report({}, &FaultPoint::Text);
  for (int count = 1; count <= 40; ++count) {
    FaultRun run =
        FailedAt("1:lose-write", ("SET " + std::to_string(count)).c_str(), "AssertionError");
    for (int i = 0; i < 13; ++i) run.error.excerpt += "more\n";
    report.Add(run);
    EXPECT_LE(std::ranges::count(SummaryOf(report), '\n'), SweepReport::kScreenLines) << count;
  }
  EXPECT_THAT(SummaryOf(report),
              HasSubstr("Not shown: 35 more causes, 35 with a failed assertion\n"));
  EXPECT_THAT(report.Text(), HasSubstr("accept: lost write | SET 40 | AssertionError\n"));
}

TEST(SweepReport, TheSummaryNamesTheTestOfEachCause) {
  SweepReport report({}, &FaultPoint::Text);
  for (const std::string key : {"a", "b", "c", "d"}) {
    FaultRun run = FailedAt("1:lose-write", key.c_str(), "AssertionError");
    run.error.failed_test = "test_" + key + ": it is gone";
    report.Add(run);
  }
  for (const std::string key : {"a", "b", "c", "d"})
    EXPECT_THAT(SummaryOf(report), HasSubstr("  failed: test_" + key + ": it is gone\n"));
}

TEST(SweepReport, ACompleteSummaryNeedsNoDetails) {
  SweepReport report({}, &FaultPoint::Text);
  report.Add(FailedAt("1:drop-reply", "GET a", "connection error"));
  EXPECT_EQ(SummaryOf(report), report.Text());
}

FaultRun FailedWithOutput(const char* output) {
  FaultRun run = FailedAt("1:drop-reply", "SET lock", "");
  run.error = ReadProgramError(output, 1, "");
  return run;
}

TEST(FaultRun, ALineForAnotherErrorAcceptsNoAssertion) {
  const char* const outputs[] = {
      "AssertionError: ifError got unwanted exception: read ECONNRESET\n",
      "Uncaught AssertionError: ifError got unwanted exception: read ECONNRESET\n",
      "Uncaught AssertionError: expected EOFError to not exist\nUncaught TypeError: x\nend\n",
      "Uncaught AssertionError: two holders\n",
      "  lock_test.go:12: two holders after a connection reset\n",
  };
  for (const char* const output : outputs) {
    const FaultRun run = FailedWithOutput((std::string(output) + "1 failing\n").c_str());
    EXPECT_TRUE(run.IsAcceptedBy(run.key())) << output;
    for (const char* const name : {"connection error", "TypeError", "exit code 1"})
      EXPECT_FALSE(run.IsAcceptedBy({"any", "any", name})) << output;
  }
  EXPECT_EQ(FailedWithOutput(outputs[0]).key().error, "surfaced");
  EXPECT_TRUE(FailedWithOutput(outputs[0]).ErrorSurfaced());
}

TEST(SweepReport, TheWordSurfacedAcceptsNoWrongResult) {
  const auto report_for = [](const char* error) {
    SweepReport report({{"any", "any", error}}, &FaultPoint::Text);
    report.Add(FailedWithOutput("Error: read ECONNRESET\n  at f (a.js:1)\n"));
    for (int i = 0; i < 2; ++i) {
      report.Add(FailedWithOutput(
          "Error: read ECONNRESET\n  at f (a.js:1)\nUncaught AssertionError: two holders\n"));
    }
    return report;
  };
  EXPECT_THAT(report_for("surfaced").NewFindings(),
              ElementsAre("lost reply | SET lock | AssertionError"));
  EXPECT_THAT(report_for("connection error").NewFindings(),
              ElementsAre("lost reply | SET lock | AssertionError"));
}

TEST(SweepReport, ManyUnusedLinesAreCountedInTheSummary) {
  std::vector<FindingKey> accepted;
  for (int count = 1; count <= 30; ++count) {
    accepted.push_back({"any", "any", "exit code " + std::to_string(count)});
    SweepReport report(accepted, &FaultPoint::Text);
    for (int i = 0; i < 20; ++i)
      report.Add(FailedAt("1:lose-write", std::to_string(i).c_str(), "KeyError"));
    EXPECT_THAT(report.Text(), Not(HasSubstr("not found")));
    report.ShowUnusedAccepted();
    const std::string last = "not found: " + accepted.back().Text(), summary = SummaryOf(report);
    EXPECT_LE(std::ranges::count(summary, '\n'), SweepReport::kScreenLines) << count;
    EXPECT_THAT(summary, HasSubstr(count <= 2 ? last : std::to_string(count) + " lines\n"));
    EXPECT_THAT(report.Text(), HasSubstr(last));
  }
}

TEST(AcceptedFindings, ABadLineIsNamed) {
  for (const char* bad : {"\n3:drop-reply", "\noutage | | any", "\nboom | any | any"})
    EXPECT_THAT(ParseAcceptedFindings(bad).status().ToString(), HasSubstr("line 2: "));
}

}  // namespace
}  // namespace norn::scenarios::suite
