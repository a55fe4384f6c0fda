#pragma once
// Keeps a second shard out of a cluster with cluster-single-shard, and its nodes out of other clusters: such a stranger gets no answer,
// so neither side makes the other a member.
//
// Members may disagree, which lets an operator change the option with one restart at a time.

#include "engine/cluster/member/arrival.h"
#include "engine/cluster/member/member_context.h"

#include <string_view>

namespace norn::cluster {

// Returns why the sender may not become a member; empty: it may, or is one.
std::string_view WhyNotMet(const MemberContext& context, const Arrival& arrival,
                           const BusBody& body);

// Logs that reason, but not for each attempt.
void NoteNotMet(MemberContext& context, std::string_view ip, std::string_view why, Instant now);

}  // namespace norn::cluster
