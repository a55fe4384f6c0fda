#include "net/peer/rpc.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <memory>

#include "engine/base/check.h"
#include "engine/fiber/fan_out.h"

namespace norn::net {

absl::StatusOr<std::string> CallPeerRaw(PeerPool& pool, const std::string& node,
                                        std::string_view command, size_t arg_bytes_max,
                                        std::string_view request, Instant deadline) {
  CHECK(arg_bytes_max > 0);
  PeerCommand args = absl::StrSplit(std::string(command), ' ');
  do {
    args.emplace_back(request.substr(0, arg_bytes_max));
    request.remove_prefix(args.back().size());
  } while (!request.empty());
  auto replies = pool.Ask({.node = node, .kind = LinkKind::kShared}, {&args, 1}, deadline);
  if (!replies.ok()) return replies.status();
  if (replies->front().IsError()) return RefusalOfPeer(replies->front().text);
  return std::move(replies->front().text);
}

void AskAll(env::Executor& executor, size_t count, std::function<void(size_t)> ask,
            size_t fibers_max) {
  FanOut(executor, count, std::move(ask), fibers_max);
}

}  // namespace norn::net
