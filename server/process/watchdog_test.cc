#include "server/process/watchdog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "engine/fiber/spawn.h"
#include "server/env/crash_report.h"

namespace norn::server {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;
using testing::Not;

// What a process says while executor 0 hangs for `hang`, after a time in which it was only idle.
std::string SaidWhileHanging(milliseconds period, milliseconds hang) {
  RealEnv env(
      RealEnvOptions{.executors = 1, .stack_bytes = 64 * 1024, .logfile = "", .log_sink = {}});
  InstallStackReport("server_test", "");
  testing::internal::CaptureStderr();
  {
    Watchdog watchdog(env, 1);
    watchdog.SetPeriod(period);
    env.Run([&](env::Env& world) {
      world.executor().Park(world.clock().Now() + Duration::Millis(500));
      std::this_thread::sleep_for(hang);
      world.Exit(0);
    });
  }
  return testing::internal::GetCapturedStderr();
}

TEST(Watchdog, WritesTheStackOfALoopThatHangs) {
  EXPECT_THAT(SaidWhileHanging(milliseconds(200), milliseconds(1500)),
              HasSubstr("--- WATCHDOG TIMER EXPIRED ---"));
}

TEST(Watchdog, LeavesALoopAloneThatSleepsBecauseItHasNothingToDo) {
  EXPECT_THAT(SaidWhileHanging(milliseconds(60'000), milliseconds(0)), Not(HasSubstr("WATCHDOG")));
}

TEST(Watchdog, IsOffWithoutAPeriod) {
  EXPECT_THAT(SaidWhileHanging(milliseconds(0), milliseconds(600)), Not(HasSubstr("WATCHDOG")));
}

}  // namespace
}  // namespace norn::server
