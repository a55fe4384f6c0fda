#pragma once
// Reads a simulated node's keys between two steps, without changing anything. Compiled with the headers of each release since 0.6.0.

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "engine/types/value_types.h"
#include "net/node_host.h"

namespace norn::net {

// Also returns a key that has expired.
inline EntryRef PeekEntry(NodeHost& host, int64_t db, std::string_view name) {
  const KeyspaceView keys = host.node().state(0).view();
  const Key key = keys.MakeKey(name);
  const Db* const found =
      std::as_const(keys.ShardFor(key)).FindDb(DbIndex{static_cast<uint32_t>(db)});
  return found == nullptr ? EntryRef() : found->FindAny(key);
}

// Calls `visit` with each element of a list, or with a string as one element. Other types have none.
template <typename Visit>
void PeekElements(const EntryRef& entry, const Visit& visit) {
  if (!entry || (entry->type() != ValueType::kList && entry->type() != ValueType::kString)) return;
  // Each command is RPUSH or SET, the key, and some elements.
  EmitRebuild(*entry, [&visit](std::span<const std::string_view> arguments) {
    for (const std::string_view element : arguments.subspan(2)) visit(element);
  });
}

}  // namespace norn::net
