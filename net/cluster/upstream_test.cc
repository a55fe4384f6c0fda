#include "net/cluster/upstream.h"

#include <gtest/gtest.h>

namespace norn::net {
namespace {

TEST(ParseUpstream, TakesAHostAndAPortOrNothing) {
  EXPECT_EQ(ParseUpstream("::1 6379"), (config::ReplicaOf{.host = "::1", .port = 6379}));
  EXPECT_EQ(ParseUpstream(""), config::ReplicaOf());
  for (const char* text : {"host", " 1", "host 0", "host 65536", "host 1 2", "a\rb 1", "6379"}) {
    EXPECT_EQ(ParseUpstream(text), std::nullopt) << text;
  }
  EXPECT_EQ(ParseUpstream(std::string(256, 'h') + " 1"), std::nullopt);
}

}  // namespace
}  // namespace norn::net
