#include "scenarios/testbed/trace/cutters.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/testbed/trace/interruption_rows.h"

namespace norn::scenarios {
namespace {

std::string Resp(const std::vector<std::string>& words) {
  std::string text = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    text += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return text;
}

// "name begin-end" of each message; fed in pieces of `piece` bytes.
std::vector<std::string> Cut(Cutter& cutter, const std::string& text, size_t piece) {
  std::vector<CutMessage> messages;
  for (size_t at = 0; at < text.size(); at += piece) {
    cutter.Feed(std::string_view(text).substr(at, piece), &messages);
  }
  std::vector<std::string> names;
  for (const CutMessage& message : messages) {
    names.push_back(std::string(kInterruptionRows[message.row].name) + " " +
                    std::to_string(message.begin) + "-" + std::to_string(message.end));
  }
  return names;
}

TEST(CommandCutter, TellsWhatEachCommandIsForHoweverItComes) {
  const std::string one = Resp({"REPLCONF", "ACK", "17"});
  const std::string two = Resp({"cluster", "SYNCSLOTS", "DATA", "x", "0", std::string(900, 'y')});
  const std::string text = "\n" + one + two + Resp({"GET", "k"});
  const auto end = [](size_t at) { return std::to_string(at); };
  const std::vector<std::string> expected = {
      "replication ack 1-" + end(1 + one.size()),
      "migration data " + end(1 + one.size()) + "-" + end(1 + one.size() + two.size())};
  for (const size_t piece : {size_t{1}, size_t{7}, text.size()}) {
    CommandCutter cutter;
    EXPECT_EQ(Cut(cutter, text, piece), expected) << piece;
    EXPECT_EQ(cutter.Unfinished(), kInterruptionKinds);
  }
  CommandCutter cutter;
  EXPECT_TRUE(Cut(cutter, Resp({"RESTORE-ASKING", "k", "0", "payload"}).substr(0, 40), 40).empty());
  EXPECT_EQ(cutter.Unfinished(), FindInterruption("migration restore"));
}

TEST(AnswerCutter, FollowsAPrimaryThroughCopyAndStream) {
  const std::string mark(40, 'm');
  const std::string copy = "$EOF:" + mark + "\r\nREDIS*1\r\n$4\r\nexec" + mark;
  const std::string write = Resp({"SET", "k", "v"});
  const std::string transaction = Resp({"MULTI"}) + Resp({"SET", "k", "v"}) + Resp({"EXEC"});
  const std::string head = "+OK\r\n+FULLRESYNC id 1\r\n\n";
  const std::string text = head + copy + write + transaction + Resp({"PING"});
  const size_t asked = kInterruptionKinds;
  for (const size_t piece : {size_t{1}, size_t{13}, text.size()}) {
    AnswerCutter cutter(asked);
    size_t at = head.size();
    std::vector<std::string> expected = {"replication fullresync 5-23"};
    for (const auto& [name, bytes] :
         {std::pair<std::string, size_t>{"replication copy", copy.size()},
          {"replication write", write.size()},
          {"replication transaction", transaction.size()},
          {"replication heartbeat", Resp({"PING"}).size()}}) {
      expected.push_back(name + " " + std::to_string(at) + "-" + std::to_string(at + bytes));
      at += bytes;
    }
    EXPECT_EQ(Cut(cutter, text, piece), expected) << piece;
  }
}

TEST(AnswerCutter, AnOpenTransactionIsUnfinished) {
  const size_t asked = kInterruptionKinds;
  AnswerCutter cutter(asked);
  Cut(cutter, "+CONTINUE\r\n" + Resp({"MULTI"}) + Resp({"SET", "k", "v"}), 1000);
  EXPECT_EQ(cutter.Unfinished(), FindInterruption("replication transaction"));
}

TEST(AnswerCutter, LinesAnswerWhatWasAsked) {
  size_t asked = kInterruptionKinds;
  AnswerCutter cutter(asked);
  EXPECT_TRUE(Cut(cutter, "+PONG\r\n", 100).empty());
  asked = FindInterruption("migration restore");
  EXPECT_EQ(Cut(cutter, "+OK\r\n", 100), std::vector<std::string>{"migration answer 7-12"});
}

}  // namespace
}  // namespace norn::scenarios
