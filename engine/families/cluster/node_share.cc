// Requests of other nodes. NODESHARE piece [piece ...] is about shared users and settings (engine/shared_config/codec.h), and NODEUSAGE
// request about what users have consumed (engine/meter/usage_table.h). NODEARCHIVE request is a step of a mark
// (net/backup/archiver/mark_protocol.h).

#include <string>

#include "engine/command/archive_control.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/command/shared_config_control.h"
#include "engine/command/usage_control.h"
#include "engine/families/cluster/cluster_handlers.h"
#include "engine/session/peer_link.h"

namespace norn::handlers {
namespace {

template <typename Control>
void AnswerSharingNode(CommandContext& c, Control* control) {
  if (control == nullptr || c.node.cluster() == nullptr) {
    return c.reply.Error("ERR This instance has cluster support disabled");
  }
  const PeerLink* const link = PeerOf(c.session);
  if (link == nullptr || link->kind() != LinkKind::kShared) {
    return c.reply.Error("NOPERM This command is for the nodes of the cluster");
  }
  std::string request;
  for (const std::string_view piece : c.words.subspan(1)) request += piece;
  const absl::StatusOr<std::string> response = control->Answer(std::string(link->node()), request);
  if (!response.ok()) return ReplyFailure(c, "", response.status());
  c.reply.Bulk(*response);
}

}  // namespace

bool IsSecretOfNodeShare(std::span<const std::string_view>, size_t at) { return at >= 1; }

void NodeShare(CommandContext& c) { AnswerSharingNode(c, c.node.shared_config()); }

void NodeArchive(CommandContext& c) {
  if (c.node.archive() == nullptr) return c.reply.Error(kNoArchive);
  AnswerSharingNode(c, c.node.archive());
}

void NodeUsage(CommandContext& c) { AnswerSharingNode(c, c.node.usage()); }

}  // namespace norn::handlers
