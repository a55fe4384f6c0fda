#pragma once
// The handlers of the FT commands.

#include "engine/command/command.h"

namespace norn::handlers {

void FtAggregate(CommandContext& c);
void FtAliasAdd(CommandContext& c);
void FtAliasDel(CommandContext& c);
void FtAliasList(CommandContext& c);
void FtAliasUpdate(CommandContext& c);
void FtAlter(CommandContext& c);
void FtCreate(CommandContext& c);
void FtCursor(CommandContext& c);
void FtDropIndex(CommandContext& c);
void FtExplain(CommandContext& c);
void FtExplainCli(CommandContext& c);
void FtInfo(CommandContext& c);
void FtList(CommandContext& c);
void FtSearch(CommandContext& c);
void FtTagVals(CommandContext& c);

}  // namespace norn::handlers
