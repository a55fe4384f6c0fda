#pragma once
// The commands that an endpoint answers from several nodes. Each writes one reply, and may park.

#include <string_view>

#include "net/endpoint/hook.h"

namespace norn::net::endpoint {

// The id of the one node that clients see, in every cluster.
inline constexpr std::string_view kVirtualNodeId = "6e6f726e00000000000000000000000000000001";

// Returns the address at which the client's connection arrived, as "ip:port".
std::string_view LocalAddressOf(Request& request);

// Returns the lines of CLUSTER INFO as an endpoint tells them.
std::string VirtualClusterInfo(const ClusterMap& map);

// These require slot rules (config::HasSlotRules).
void AnswerDbSize(Request& request);
void AnswerFlush(Request& request);
void AnswerKeys(Request& request);
void AnswerRandomKey(Request& request);
void AnswerScan(Request& request);

void AnswerInfo(Request& request);
// Is true of exactly the commands of Reach::kNodes, which AnswerFromNodes requires.
bool IsAnsweredFromNodes(const CommandSpec& spec);
void AnswerFromNodes(Request& request);
// Requires Reach::kVirtual.
void AnswerAsVirtualNode(Request& request);

}  // namespace norn::net::endpoint
