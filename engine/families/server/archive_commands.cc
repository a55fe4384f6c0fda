// ARCHIVE: the commands of the continuous backup (net/backup/archiver).

#include <string>

#include "engine/command/archive_control.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/families/server/server_handlers.h"

namespace norn::handlers {

void ArchiveMark(CommandContext& c) {
  if (c.node.archive() == nullptr) return c.reply.Error(kNoArchive);
  const absl::StatusOr<std::string> time = c.node.archive()->Mark(c.word(2));
  if (!time.ok()) return ReplyFailure(c, "", time.status());
  c.reply.Bulk(*time);
}

void ArchiveHelp(CommandContext& c) {
  ReplyHelp(c, {
                   "MARK <name>",
                   "    Name the present moment of all shards, for norn-server --restore --at.",
               });
}

}  // namespace norn::handlers
