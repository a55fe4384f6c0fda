// Which replies are those that an operation must have.

#include "scenarios/testbed/checkers/history/history.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace norn::scenarios {
namespace {

constexpr const char* kLoading = "-LOADING norn is loading the dataset in memory\r\n";

Operation Discarded(std::string reply) {
  Operation operation;
  operation.kind = OperationKind::kDiscarded;
  operation.expected_reply = "+OK\r\n+QUEUED\r\n+QUEUED\r\n+OK\r\n";
  operation.reply = std::move(reply);
  return operation;
}

TEST(ExpectedReply, OfADiscardedTransactionIsThatEachCommandWasQueued) {
  EXPECT_TRUE(IsAsExpected(Discarded("+OK\r\n+QUEUED\r\n+QUEUED\r\n+OK\r\n")));
  EXPECT_FALSE(IsAsExpected(Discarded("+OK\r\n+QUEUED\r\n:1\r\n+OK\r\n")));
  EXPECT_FALSE(IsAsExpected(Discarded("+OK\r\n+QUEUED\r\n+OK\r\n+QUEUED\r\n")));
  EXPECT_FALSE(IsAsExpected(Discarded("+OK\r\n+QUEUED\r\n+QUEUED\r\n")));
}

TEST(ExpectedReply, ANodeThatLoadsMayRefuseWhatWouldBeQueued) {
  const std::string loading = kLoading;
  EXPECT_TRUE(IsAsExpected(Discarded("+OK\r\n" + loading + loading + "+OK\r\n")));
  EXPECT_TRUE(IsAsExpected(Discarded("+OK\r\n" + loading + "+QUEUED\r\n+OK\r\n")));
  // MULTI and DISCARD are answered meanwhile, and in their place.
  EXPECT_FALSE(IsAsExpected(Discarded(loading + "+QUEUED\r\n+QUEUED\r\n+OK\r\n")));
  EXPECT_FALSE(IsAsExpected(Discarded("+OK\r\n+QUEUED\r\n+QUEUED\r\n" + loading)));
  EXPECT_FALSE(IsAsExpected(Discarded("+OK\r\n-ERR unknown command\r\n+QUEUED\r\n+OK\r\n")));
}

TEST(ExpectedReply, ATokenComesBackAsItWas) {
  Operation operation;
  operation.kind = OperationKind::kToken;
  operation.expected_reply = "$2\r\nt1\r\n";
  operation.reply = "$2\r\nt2\r\n";
  EXPECT_FALSE(IsAsExpected(operation));
  operation.reply = operation.expected_reply;
  EXPECT_TRUE(IsAsExpected(operation));
}

}  // namespace
}  // namespace norn::scenarios
