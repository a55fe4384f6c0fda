#pragma once
// Rows of results as replies. In RESP3, clients of Redis' module get maps, and the others the arrays of RESP2.

#include <string_view>
#include <vector>

#include "engine/command/command.h"
#include "engine/search/pipeline.h"

namespace norn::search {

void ReplyResultFields(ReplyWriter& reply, const NamedValues& fields, bool as_map);
// Begins the map of a RESP3 reply. `count` results follow.
void BeginResultMap(ReplyWriter& reply, size_t total, size_t count, std::string_view warning);
// The reply of FT.AGGREGATE.
void ReplyRows(CommandContext& c, size_t total, const std::vector<NamedValues>& rows,
               std::string_view warning);

}  // namespace norn::search
