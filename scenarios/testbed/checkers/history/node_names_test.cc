#include "scenarios/testbed/checkers/history/node_names.h"

#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

constexpr const char* kId = "3fa81c2d00112233445566778899aabbccddeeff";

NodeNames ThreeNodes() {
  NodeNames names;
  names.Add("node0", "10.0.0.1");
  names.Add("node1", "10.0.0.2");
  names.Add("node2", "10.0.0.3");
  names.AddId(1, kId);
  return names;
}

TEST(NodeNames, NumbersIdsAndAddressesAreOneName) {
  const NodeNames names = ThreeNodes();
  EXPECT_EQ(names.In("node 2 wrote it"), "node2 wrote it");
  EXPECT_EQ(names.In("node 1 (3fa81c2d) at 1.5 s: gives slots to 3fa81c2d, a replica"),
            "node1 at 1.5 s: gives slots to node1, a replica");
  EXPECT_EQ(names.In(std::string("Marking node ") + kId + " as failing"),
            "Marking node1 as failing");
  EXPECT_EQ(names.In("Connecting to PRIMARY 10.0.0.3:6379"), "Connecting to PRIMARY node2");
  EXPECT_EQ(names.In("asked node 10.0.0.1:6379: MOVED"), "asked node0: MOVED");
}

TEST(NodeNames, WhatOnlyLooksLikeANodeStays) {
  const NodeNames names = ThreeNodes();
  for (const char* const text :
       {"node 3 is none of them", "node 2nd", "a node 10 s late", "client 2", "3fa81c2e",
        "x3fa81c2d", "10.0.0.30", "110.0.0.3", "0.003 s", "node1"}) {
    EXPECT_EQ(names.In(text), text);
  }
}

}  // namespace
}  // namespace norn::scenarios
