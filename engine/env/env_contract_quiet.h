#pragma once
// Claims about streams that can be without a fiber (quiet_stream.h).

#include "engine/env/env_contract_stream.h"
#include "engine/env/quiet_stream.h"

namespace norn::env {

struct CountingTask : Task {
  CountingTask() {
    run = [](Task* task) { ++static_cast<CountingTask*>(task)->ran; };
  }
  int ran = 0;
};

TEST_P(EnvContract, ATaskTellsOfBytesAndOfTheEndWhenNoFiberReads) {
  Run(1, [&](Env& env) {
    StreamPair pair = Connected(env);
    ASSERT_TRUE(pair.client && pair.server);
    QuietStream* const quiet = QuietStream::Of(*pair.server);
    if (quiet == nullptr) return;  // a world of another release
    CountingTask task;
    ASSERT_TRUE(quiet->PostWhenReadable(&task));
    Sleep(env, Duration::Millis(5));
    EXPECT_EQ(task.ran, 0);
    EXPECT_EQ(WriteAll(*pair.client, "abc"), IoCode::kOk);
    while (task.ran == 0) Sleep(env, Duration::Millis(1));
    EXPECT_FALSE(quiet->PostWhenReadable(&task)) << "it can be read now";
    EXPECT_EQ(ReadUpTo(*pair.server, 3), "abc");
    EXPECT_EQ(ReadSome(*pair.server, Instant::Past()).code, IoCode::kDeadline);
    ASSERT_TRUE(quiet->PostWhenReadable(&task));
    pair.server->Close();
    while (task.ran == 1) Sleep(env, Duration::Millis(1));
    Sleep(env, Duration::Millis(5));
    EXPECT_EQ(task.ran, 2);
  });
}

TEST_P(EnvContract, ATaskThatWasTakenBackIsNotPosted) {
  Run(1, [&](Env& env) {
    StreamPair pair = Connected(env);
    ASSERT_TRUE(pair.client && pair.server);
    QuietStream* const quiet = QuietStream::Of(*pair.server);
    if (quiet == nullptr) return;  // a world of another release
    CountingTask task;
    ASSERT_TRUE(quiet->PostWhenReadable(&task));
    EXPECT_TRUE(quiet->CancelPost());
    EXPECT_FALSE(quiet->CancelPost());
    EXPECT_EQ(WriteAll(*pair.client, "abc"), IoCode::kOk);
    EXPECT_EQ(ReadUpTo(*pair.server, 3), "abc");
    Sleep(env, Duration::Millis(5));
    EXPECT_EQ(task.ran, 0);
  });
}

TEST_P(EnvContract, AFiberThatWaitsForBytesMakesWayForATask) {
  Run(1, [&](Env& env) {
    StreamPair pair = Connected(env);
    ASSERT_TRUE(pair.client && pair.server);
    QuietStream* const quiet = QuietStream::Of(*pair.server);
    if (quiet == nullptr) return;
    CountingTask task;
    Countdown ended(env.executor(), 1);
    Go(env.executor(), [&] {
      EXPECT_EQ(pair.server->Read({}, Instant::Never()).code, IoCode::kDeadline);
      ended.Done();
    });
    Sleep(env, Duration::Millis(2));
    EXPECT_TRUE(quiet->PostWhenReadable(&task));
    ended.Wait();
    pair.client->Close();
    while (task.ran == 0) Sleep(env, Duration::Millis(1));
    EXPECT_THAT(ReadSome(*pair.server, Instant::Past()).code, AnyOf(IoCode::kEof, IoCode::kReset));
  });
}

TEST_P(EnvContract, AStreamLosesNoByteWhenItChangesItsExecutor) {
  Run(2, [&](Env& env) {
    StreamPair pair = Connected(env);
    ASSERT_TRUE(pair.client && pair.server);
    QuietStream* const quiet = QuietStream::Of(*pair.server);
    if (quiet == nullptr) return;
    EXPECT_EQ(WriteAll(*pair.client, "early"), IoCode::kOk);
    EXPECT_EQ(ReadUpTo(*pair.server, 2), "ea");
    EXPECT_EQ(WriteAll(*pair.server, "before"), IoCode::kOk);
    ASSERT_TRUE(quiet->Detach());
    EXPECT_EQ(WriteAll(*pair.client, " between"), IoCode::kOk);
    Countdown ended(env.executor(), 1);
    GoOn(env.executor(), 1, [&] {
      quiet->Attach();
      EXPECT_EQ(ReadUpTo(*pair.server, 11), "rly between");
      EXPECT_EQ(WriteAll(*pair.server, " after"), IoCode::kOk);
      EXPECT_EQ(ReadUpTo(*pair.server, 4), "late");
      pair.server.reset();
      ended.Done();
    });
    EXPECT_EQ(ReadUpTo(*pair.client, 12), "before after");
    EXPECT_EQ(WriteAll(*pair.client, "late"), IoCode::kOk);
    ended.Wait();
  });
}

}  // namespace norn::env
