#pragma once

#include "engine/command/command.h"

namespace norn::handlers {

void Copy(CommandContext& c);
void Del(CommandContext& c);
void Dump(CommandContext& c);
void Exists(CommandContext& c);
void Expire(CommandContext& c);
void ExpireAt(CommandContext& c);
void ExpireTime(CommandContext& c);
void Keys(CommandContext& c);
void Move(CommandContext& c);
void Persist(CommandContext& c);
void PExpire(CommandContext& c);
void PExpireAt(CommandContext& c);
void PExpireTime(CommandContext& c);
void PTtl(CommandContext& c);
void RandomKey(CommandContext& c);
void Rename(CommandContext& c);
void RenameNx(CommandContext& c);
void Migrate(CommandContext& c);
bool IsSecretOfMigrate(std::span<const std::string_view> words, size_t at);
void Restore(CommandContext& c);
void Scan(CommandContext& c);
void Touch(CommandContext& c);
void Ttl(CommandContext& c);
void Type(CommandContext& c);
void Unlink(CommandContext& c);
void Wait(CommandContext& c);
void WaitAof(CommandContext& c);
void DbSize(CommandContext& c);
void FlushAll(CommandContext& c);
void FlushDb(CommandContext& c);
void SwapDb(CommandContext& c);
void ObjectEncoding(CommandContext& c);
void ObjectFreq(CommandContext& c);
void ObjectHelp(CommandContext& c);
void ObjectIdleTime(CommandContext& c);
void ObjectRefCount(CommandContext& c);
void MemoryUsage(CommandContext& c);
void DebugDigest(CommandContext& c);
void DebugDigestValue(CommandContext& c);
void DebugListpack(CommandContext& c);
void DebugObject(CommandContext& c);
void DebugQuicklist(CommandContext& c);
void DebugHtStats(CommandContext& c);
void DebugHtStatsKey(CommandContext& c);
void DebugPopulate(CommandContext& c);

}  // namespace norn::handlers
