#pragma once

#include "engine/command/command.h"

namespace norn::handlers {

void ModuleHelp(CommandContext& c);
void ModuleList(CommandContext& c);
void BgRewriteAof(CommandContext& c);
void BgSave(CommandContext& c);
void Command(CommandContext& c);
void Debug(CommandContext& c);
Placement DebugPlacement(std::span<const std::string_view> words);
bool DebugShowsData(std::span<const std::string_view> words);
void Info(CommandContext& c);
void LastSave(CommandContext& c);
void Lolwut(CommandContext& c);
void Save(CommandContext& c);
void Shutdown(CommandContext& c);
void Time(CommandContext& c);
void CommandLogGet(CommandContext& c);
void CommandLogHelp(CommandContext& c);
void CommandLogLen(CommandContext& c);
void CommandLogReset(CommandContext& c);
void CommandCount(CommandContext& c);
void CommandDocs(CommandContext& c);
void CommandGetKeys(CommandContext& c);
void CommandGetKeysAndFlags(CommandContext& c);
void CommandHelp(CommandContext& c);
void CommandInfo(CommandContext& c);
void CommandList(CommandContext& c);
void ConfigGet(CommandContext& c);
void ConfigHelp(CommandContext& c);
void ConfigResetStat(CommandContext& c);
void ConfigRewrite(CommandContext& c);
void ConfigSet(CommandContext& c);
bool IsSecretOfConfigSet(std::span<const std::string_view> words, size_t at);
void HotKeysGet(CommandContext& c);
void HotKeysHelp(CommandContext& c);
void HotKeysReset(CommandContext& c);
void LatencyDoctor(CommandContext& c);
void LatencyGraph(CommandContext& c);
void LatencyHelp(CommandContext& c);
void LatencyHistogram(CommandContext& c);
void LatencyHistory(CommandContext& c);
void LatencyLatest(CommandContext& c);
void LatencyReset(CommandContext& c);
void MemoryDoctor(CommandContext& c);
void MemoryGroups(CommandContext& c);
void MemoryHelp(CommandContext& c);
void MemoryMallocStats(CommandContext& c);
void MemoryPrefixes(CommandContext& c);
void MemoryPurge(CommandContext& c);
void MemoryStats(CommandContext& c);
void Failover(CommandContext& c);
void PSync(CommandContext& c);
void ReplConf(CommandContext& c);
void ReplicaOf(CommandContext& c);
void Role(CommandContext& c);
void ArchiveHelp(CommandContext& c);
void ArchiveMark(CommandContext& c);
void NodeRecords(CommandContext& c);
void NodeStatus(CommandContext& c);
void Snapshot(CommandContext& c);
void Sync(CommandContext& c);
void SlowLogGet(CommandContext& c);
void SlowLogHelp(CommandContext& c);
void SlowLogLen(CommandContext& c);
void SlowLogReset(CommandContext& c);

}  // namespace norn::handlers
