#include "server/env/bind_names.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace norn::server {
namespace {

// Returns a resolver that gives these addresses for every name.
NameResolver::LookUp Answering(std::vector<std::string> addresses) {
  return [addresses = std::move(addresses)](const std::string&) -> ResolvedAddresses {
    if (addresses.empty()) return absl::DeadlineExceededError("no answer");
    std::vector<SocketAddress> parsed;
    parsed.reserve(addresses.size());
    for (const std::string& one : addresses) parsed.push_back(*ParseSocketAddress(one + ":0"));
    return parsed;
  };
}

TEST(BindNames, ANameIsAnAddressOfThisMachineWithIpv4First) {
  BindNames names;
  names.Resolve("db:0", Answering({"[::1]", "192.0.2.1", "127.0.0.2", "127.0.0.3"}));
  EXPECT_EQ(names.Parse("db:6379")->ToString(), "127.0.0.2:6379");
}

TEST(BindNames, ANameIsLookedUpUntilItHasAnAddressOfThisMachine) {
  BindNames names;
  names.Resolve("db:0", Answering({}));
  EXPECT_EQ(names.Parse("db:1").status(), absl::NotFoundError("no answer"));
  names.Resolve("db:0", Answering({"[2001:db8::1]"}));
  EXPECT_EQ(names.Parse("db:1")->ToString(), "[2001:db8::1]:1");
  names.Resolve("db:0", Answering({"127.0.0.2"}));
  names.Resolve("db:0", Answering({"127.0.0.3"}));
  EXPECT_EQ(names.Parse("db:1")->ToString(), "127.0.0.2:1");
}

TEST(BindNames, OnlyANameIsLookedUp) {
  BindNames names;
  for (const std::string address : {"10.0.0.256:1", "a,b:1", "[ab]:1", ":1"}) {
    names.Resolve(address, Answering({"127.0.0.1"}));
    EXPECT_TRUE(absl::IsInvalidArgument(names.Parse(address).status())) << address;
  }
}

}  // namespace
}  // namespace norn::server
