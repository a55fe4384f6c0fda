#pragma once
// Reads a simulated node's keys between two steps, without changing anything. Compiled with the headers of each release.

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "engine/keyspace/cold_values.h"
#include "engine/types/value_types.h"
#include "net/node_host.h"

namespace norn::net {

// Calls `visit` with the entry and its value, if there is an entry. A cold value stays cold.
inline void PeekValue(NodeHost& host, const EntryRef& entry, ValueVisitor::Visit visit) {
  if (!entry) return;
  ValueVisitor values(host.node().state(0).keyspaces[0]->cold_store(), visit);
  values(*entry);
  values.Finish();
}

// Also returns a key that has expired. The entry may be cold.
inline EntryRef PeekEntry(NodeHost& host, int64_t db, std::string_view name) {
  const KeyspaceView keys = host.node().state(0).view();
  const Key key = keys.MakeKey(name);
  const Db* const found =
      std::as_const(keys.ShardFor(key)).FindDb(DbIndex{static_cast<uint32_t>(db)});
  return found == nullptr ? EntryRef() : found->Peek(key);
}

// Calls `visit` with each element of a list in database 0, or with a string as one element. Other types have none.
template <typename Visit>
void PeekElements(NodeHost& host, std::string_view name, const Visit& visit) {
  const EntryRef entry = PeekEntry(host, 0, name);
  if (!entry || (entry->type() != ValueType::kList && entry->type() != ValueType::kString)) return;
  // Each command is RPUSH or SET, the key, and some elements.
  PeekValue(host, entry, [&visit](const Entry& whole) {
    EmitRebuild(whole, [&visit](std::span<const std::string_view> arguments) {
      for (const std::string_view element : arguments.subspan(2)) visit(element);
    });
  });
}

}  // namespace norn::net
