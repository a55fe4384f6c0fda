#pragma once
// The handlers of the FT commands.

#include "engine/command/command.h"

namespace norn::handlers {

void FtAggregate(CommandContext& c);
void FtAliasAdd(CommandContext& c);
void FtAliasDel(CommandContext& c);
void FtAliasList(CommandContext& c);
void FtAllAliases(CommandContext& c);
void FtAliasUpdate(CommandContext& c);
void FtAlter(CommandContext& c);
void FtConfig(CommandContext& c);
void FtCreate(CommandContext& c);
void FtCursor(CommandContext& c);
void FtDefine(CommandContext& c);
void FtDictAdd(CommandContext& c);
void FtDictDel(CommandContext& c);
void FtDictDump(CommandContext& c);
void FtDropIndex(CommandContext& c);
void FtExplain(CommandContext& c);
void FtExplainCli(CommandContext& c);
void FtHybrid(CommandContext& c);
void FtInfo(CommandContext& c);
void FtList(CommandContext& c);
void FtPart(CommandContext& c);
void FtProfile(CommandContext& c);
void FtPurge(CommandContext& c);
void FtSearch(CommandContext& c);
void FtSpellCheck(CommandContext& c);
void FtSugAdd(CommandContext& c);
void FtSugDel(CommandContext& c);
void FtSugGet(CommandContext& c);
void FtSugLen(CommandContext& c);
void FtSynDump(CommandContext& c);
void FtSynUpdate(CommandContext& c);
void FtTagVals(CommandContext& c);

}  // namespace norn::handlers
