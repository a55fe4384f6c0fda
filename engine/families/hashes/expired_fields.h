#pragma once
// Erases the expired hash fields that a command meets (engine/families/expiry_rule.h). The reply then waits until that is committed.
//
// Both require the token of the key's shard, and do nothing unless ErasesExpired.

#include <span>
#include <string>
#include <string_view>

#include "engine/command/command.h"
#include "engine/families/expiry_rule.h"

namespace norn {

// Erases those of the named fields that have expired. A hash that loses its last field is deleted.
void EraseExpiredFields(CommandContext& c, const Key& key, std::span<const std::string_view> names);
// Erases all expired fields. Takes as long as reading the whole hash.
void EraseAllExpiredFields(CommandContext& c, const Key& key);

}  // namespace norn
