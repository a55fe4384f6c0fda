#pragma once

#include "engine/command/command.h"

namespace norn::handlers {

void Append(CommandContext& c);
void Decr(CommandContext& c);
void DecrBy(CommandContext& c);
void DelEx(CommandContext& c);
uint32_t DelExKeyFlags(std::span<const std::string_view> words);
void DelIfEq(CommandContext& c);
void Digest(CommandContext& c);
void Get(CommandContext& c);
void GetDel(CommandContext& c);
void GetEx(CommandContext& c);
void GetRange(CommandContext& c);
void GetSet(CommandContext& c);
void Incr(CommandContext& c);
void IncrBy(CommandContext& c);
void IncrByFloat(CommandContext& c);
void IncrEx(CommandContext& c);
void Lcs(CommandContext& c);
void MGet(CommandContext& c);
void MSet(CommandContext& c);
void MSetEx(CommandContext& c);
void MSetNx(CommandContext& c);
void PSetEx(CommandContext& c);
void Set(CommandContext& c);
uint32_t SetKeyFlags(std::span<const std::string_view> words);
void SetEx(CommandContext& c);
void SetNx(CommandContext& c);
void SetRange(CommandContext& c);
void StrLen(CommandContext& c);
void SubStr(CommandContext& c);

}  // namespace norn::handlers
