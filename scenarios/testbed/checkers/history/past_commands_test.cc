// What the commands with past deadlines do to a norn node, and that the reference keyspace says the same.

#include "scenarios/testbed/checkers/history/past_commands.h"

#include <gtest/gtest.h>

#include <set>

#include "scenarios/testbed/checkers/history/model.h"

namespace norn::scenarios {
namespace {

TEST(PastCommands, TheModelLosesTheKeyWithEach) {
  Prng prng(7);
  std::set<std::string> kinds;
  for (int i = 0; i < 200; ++i) {
    const Words words = PastCommand("k", "v", prng);
    ModelDb db;
    db["k"] = {"old", std::nullopt};
    ApplyCommand(db, words, 2, Window{}, ClockError{});
    EXPECT_TRUE(db.empty()) << words[0];
    kinds.insert(words[0] + (words.size() > 3 ? " " + words[words.size() - 2] : ""));
  }
  EXPECT_EQ(kinds.size(), 7u);
}

}  // namespace
}  // namespace norn::scenarios
