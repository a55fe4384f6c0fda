#pragma once
// The SENTINEL command. All subcommands but FAILOVER are answered from a view of the shard, whichever client asks. No I/O.

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/config/options.h"
#include "engine/session/reply.h"
#include "net/services/sentinel/sentinel_view.h"

namespace norn::net {

enum class SentinelOrder : uint8_t {
  kAddress,
  kConfig,
  kFailover,
  kFlushConfig,
  kHelp,
  kId,
  kInfoCache,
  kIsDown,
  kPendingScripts,
  kPrimaries,
  kPrimary,
  kQuorum,
  kReplicas,
  kReset,
  kSentinels,
  kRefused,
};

// Returns the subcommand, or replies the error if it is unknown or its arity is wrong. Requires at least two args.
std::optional<SentinelOrder> ParseSentinelOrder(std::span<const std::string_view> args,
                                                ReplyWriter& reply);

// Replies to the subcommand that was parsed from `args`. Returns false, without a reply, only for a FAILOVER that the view allows.
bool AnswerSentinelOrder(SentinelOrder order, std::span<const std::string_view> args,
                         const SentinelView& view, const config::Options& options,
                         ReplyWriter& reply);

}  // namespace norn::net
