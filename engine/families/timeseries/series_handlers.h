#pragma once
// The handlers of the TS commands.

#include "engine/command/command.h"

namespace norn::handlers {

// series_write_commands.cc
void TsAdd(CommandContext& c);
void TsAlter(CommandContext& c);
void TsCreate(CommandContext& c);
void TsCreateRule(CommandContext& c);
void TsDecrBy(CommandContext& c);
void TsDel(CommandContext& c);
void TsDeleteRule(CommandContext& c);
void TsIncrBy(CommandContext& c);
void TsMAdd(CommandContext& c);
void TsPut(CommandContext& c);

// series_read_commands.cc
void TsGet(CommandContext& c);
void TsInfo(CommandContext& c);
void TsNRange(CommandContext& c);
void TsNRevRange(CommandContext& c);
void TsRange(CommandContext& c);
void TsRead(CommandContext& c);
void TsRevRange(CommandContext& c);

// label_commands.cc
void TsFetch(CommandContext& c);
void TsMGet(CommandContext& c);
void TsMRange(CommandContext& c);  // and TS.MREVRANGE
void TsQueryIndex(CommandContext& c);
void TsQueryLabels(CommandContext& c);

// cluster_selection.cc
void TsPart(CommandContext& c);
void TsRefreshCluster(CommandContext& c);

}  // namespace norn::handlers
