#include "engine/cluster/bus/stop_messages.h"

#include "engine/cluster/bus/norn_words.h"

#include <gtest/gtest.h>

#include <vector>

namespace norn::cluster {
namespace {

std::vector<StopMessage> StopExamples() {
  return {
      StopNotice(), StopNotice{.round = 3, .left = Duration::Seconds(10)},
      StopNotice{.round = 4, .successor = NodeId::Parse(std::string(40, 'a')).value_or(NodeId())},
      StopAnswer{.round = 4, .needed = true, .readiness = Readiness::kNotYet}};
}

TEST(StopMessages, AreReadAsWrittenAlsoWithLaterFields) {
  for (const StopMessage& message : StopExamples()) {
    EXPECT_EQ(DecodeStopMessage(EncodeStopMessage(message)), message);
    EXPECT_EQ(DecodeStopMessage(EncodeStopMessage(message) + "later"), message);
  }
}

TEST(StopMessages, AreRefusedWhenCut) {
  for (const StopMessage& message : StopExamples()) {
    const std::string bytes = EncodeStopMessage(message);
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(DecodeStopMessage(bytes.substr(0, size))) << size;
    }
  }
}

TEST(StopMessages, ShareNoKindWithOtherMessages) {
  for (const StopMessage& message : StopExamples()) {
    const std::string bytes = EncodeStopMessage(message) + std::string(200, '0');
    EXPECT_FALSE(DecodeElectionMessage(bytes));
    EXPECT_FALSE(DecodeNornNews(bytes));
  }
}

}  // namespace
}  // namespace norn::cluster
