#include "scenarios/testbed/clients/drawn_key.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace norn::scenarios {
namespace {

using testing::HasSubstr;

net::Reply ScalarReply(std::string text) {
  return {.type = net::ReplyType::kBulk, .text = std::move(text), .elements = {}};
}

// A list with a TTL and one write of several elements, and the replies of a server that has it.
class DrawnListKey : public testing::Test {
 protected:
  static DrawnKey FirstListWithTtl() {
    for (Prng prng(1);;) {
      const DrawnKey key("{t}", {}, prng);
      const std::vector<Words> write = DrawnKey(key).Write(7, DrawnKey::Form::kTransaction, true);
      if (write.size() == 4 && write[1][0] == "RPUSH" && write[1].size() > 3) return key;
    }
  }

  DrawnListKey() {
    const std::vector<Words> write = key_.Write(7, DrawnKey::Form::kTransaction, true);
    replies_ = {ScalarReply("list"), {}, ScalarReply(write[2][2])};
    replies_[1].type = net::ReplyType::kArray;
    for (size_t i = 2; i < write[1].size(); ++i) Elements().push_back(ScalarReply(write[1][i]));
  }

  std::vector<net::Reply>& Elements() { return replies_[1].elements; }
  std::string Wrong(int64_t slack_ms = 0) const { return key_.Verify(replies_, slack_ms).wrong; }

  DrawnKey key_ = FirstListWithTtl();
  std::vector<net::Reply> replies_;
};

TEST_F(DrawnListKey, ShowsWhichWritesItHas) {
  key_.Write(8, DrawnKey::Form::kCommand, false);
  EXPECT_EQ(Wrong(), "");
  EXPECT_EQ(key_.Verify(replies_, 0).writes, std::set<WriteId>{7});
}

TEST_F(DrawnListKey, HasNoWriteIfItIsAbsent) {
  replies_[0].text = "none";
  EXPECT_EQ(Wrong(), "");
  EXPECT_TRUE(key_.Verify(replies_, 0).writes.empty());
}

TEST_F(DrawnListKey, IsWrongWithAnotherType) {
  replies_[0].text = "set";
  EXPECT_EQ(Wrong(), "has the type set");
}

TEST_F(DrawnListKey, IsWrongWithAPartOfAWrite) {
  Elements().pop_back();
  EXPECT_THAT(Wrong(), HasSubstr("elements of write 7"));
}

TEST_F(DrawnListKey, IsWrongInAnotherOrder) {
  std::swap(Elements()[0], Elements()[1]);
  EXPECT_THAT(Wrong(), HasSubstr("another order"));
}

TEST_F(DrawnListKey, IsWrongWithARepeatedOrForeignElement) {
  Elements().push_back(Elements()[0]);
  EXPECT_EQ(Wrong(), "has an element twice");
  Elements().back().text = "other";
  EXPECT_THAT(Wrong(), HasSubstr("no write has added"));
}

TEST_F(DrawnListKey, IsWrongWithoutItsTtlOrWithOneBeyondTheSlack) {
  replies_[2].text = std::to_string(std::stoll(replies_[2].text) + 5);
  EXPECT_EQ(Wrong(5), "");
  EXPECT_THAT(Wrong(4), HasSubstr("has the expiry"));
  replies_[2].text = "-1";
  EXPECT_THAT(Wrong(5), HasSubstr("has the expiry -1"));
}

}  // namespace
}  // namespace norn::scenarios
