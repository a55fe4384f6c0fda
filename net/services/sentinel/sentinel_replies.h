#pragma once
// The replies of SENTINEL and INFO that only describe a view. Every value of an entry is a string.

#include "engine/session/reply.h"
#include "net/services/sentinel/sentinel_view.h"

#include <string>

namespace norn::net {

// These require view.primary.
void ReplyPrimaryEntry(const SentinelView& view, ReplyWriter& reply);
void ReplyReplicaEntries(const SentinelView& view, ReplyWriter& reply);
void ReplySentinelEntries(const SentinelView& view, ReplyWriter& reply);

// INFO-CACHE, for the primary's name. It has the fields of INFO replication that the cluster bus carries.
void ReplyInfoCache(const SentinelView& view, ReplyWriter& reply);

// CKQUORUM
void ReplyQuorum(const SentinelView& view, ReplyWriter& reply);

// The section of INFO, with its title.
std::string SentinelSection(const SentinelView& view);

}  // namespace norn::net
