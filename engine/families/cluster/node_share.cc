// NODESHARE piece [piece ...]: a request of another node about shared users and settings (engine/spread/codec.h).

#include <string>

#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/command/spread_control.h"
#include "engine/families/cluster/cluster_handlers.h"
#include "engine/session/peer_link.h"

namespace norn::handlers {

bool IsSecretOfNodeShare(std::span<const std::string_view>, size_t at) { return at >= 1; }

void NodeShare(CommandContext& c) {
  SpreadControl* const spread = c.node.spread();
  if (spread == nullptr) return c.reply.Error("ERR This instance has cluster support disabled");
  const PeerLink* const link = PeerOf(c.session);
  if (link == nullptr || link->kind() != LinkKind::kShared) {
    return c.reply.Error("NOPERM This command is for the nodes of the cluster");
  }
  std::string request;
  for (const std::string_view piece : c.words.subspan(1)) request += piece;
  const absl::StatusOr<std::string> response = spread->Answer(std::string(link->node()), request);
  if (!response.ok()) return ReplyFailure(c, "", response.status());
  c.reply.Bulk(*response);
}

}  // namespace norn::handlers
