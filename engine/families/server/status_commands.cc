// The commands behind norn-server --status (net/status/service).

#include <string_view>
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "engine/command/status_control.h"
#include "engine/families/server/server_handlers.h"

namespace norn::handlers {
namespace {

constexpr std::string_view kNoStatus = "ERR this node reports no status";

}  // namespace

void NodeStatus(CommandContext& c) {
  const bool only_self = c.count() == 2 && WordIs(c.word(1), "self");
  if (c.count() > 1 && !only_self) return c.reply.Error(kSyntaxError);
  if (c.node.status_service() == nullptr) return c.reply.Error(kNoStatus);
  c.node.status_service()->ReplyStatus(only_self, c.session, c.reply);
}

void NodeRecords(CommandContext& c) {
  if (c.node.status_service() == nullptr) return c.reply.Error(kNoStatus);
  c.node.status_service()->ReplyRecords(c.words.subspan(1), c.reply);
}

}  // namespace norn::handlers
