// HOTKEYS: the keys that clients access most (engine/command/hot_keys.h).

#include "engine/command/hot_keys.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/families/server/server_handlers.h"

namespace norn::handlers {

void HotKeysGet(CommandContext& c) { ReplyHotKeys(c.node.GatherHotKeys().keys, c.reply); }

void HotKeysReset(CommandContext& c) {
  c.node.ResetHotKeys();
  c.reply.Ok();
}

void HotKeysHelp(CommandContext& c) {
  ReplyHelp(c, {
                   "GET",
                   "    The most accessed keys of the last whole window; see hotkeys-top-k.",
                   "RESET",
                   "    Discard what was counted.",
               });
}

}  // namespace norn::handlers
