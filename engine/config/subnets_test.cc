#include "engine/config/subnets.h"

#include <gtest/gtest.h>

namespace norn::config {
namespace {

TEST(Subnets, APeerIsInThoseWhosePrefixItHas) {
  constexpr std::string_view kList = "10.0.0.0/9, 192.0.2.7 2001:db8::/32";
  for (const char* peer : {"10.127.255.255:1", "192.0.2.7:1", "[2001:db8:ffff::1]:1"}) {
    EXPECT_TRUE(IsPeerInSubnets(peer, kList)) << peer;
  }
  for (const char* peer : {"10.128.0.0:1", "192.0.2.6:1", "[2001:db9::1]:1", "/run/norn:0", ""}) {
    EXPECT_FALSE(IsPeerInSubnets(peer, kList)) << peer;
  }
  EXPECT_FALSE(IsPeerInSubnets("[::1]:1", "0.0.0.0/0"));
}

TEST(Subnets, WhatIsNoRangeIsRefused) {
  EXPECT_TRUE(ParseSubnets(""));
  for (const char* list : {"10.0.0.0/33", "::/129", "10.0.0/8", "10.0.0.0/", "host", "::1 x"}) {
    EXPECT_FALSE(ParseSubnets(list)) << list;
  }
}

}  // namespace
}  // namespace norn::config
