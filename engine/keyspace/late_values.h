#pragma once
// LateValues: the values of one keyspace that late reads have brought into memory during the
// running command. Each keeps its record, so it can become cold again without a write (V9 of
// engine/tier/rules.md).
//
// Runs under the partition's lock; never parks.

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/ids.h"
#include "engine/tier/tier_file.h"

namespace norn {

class Keyspace;

class LateValues {
 public:
  // `recount` adds the keyspace's present size to the node's memory, and returns whether the node
  // is within its limit. Without it, all values stay.
  void set_recount(std::function<bool()> recount) { recount_ = std::move(recount); }

  void Add(DbIndex db, std::string_view key, tier::ColdRef ref) {
    values_.push_back({db, std::string(key), std::move(ref)});
  }

  // Lets the values stay if the node has room, and otherwise makes the unchanged ones cold again.
  // Like a write, this ends the life of references to their entries.
  void Settle(Keyspace& keyspace) {
    if (!values_.empty()) SettleAll(keyspace);
  }
  // Lets the values stay.
  void Forget() { values_ = std::vector<Value>(); }

 private:
  struct Value {
    DbIndex db;
    std::string key;
    tier::ColdRef ref;
  };

  void SettleAll(Keyspace& keyspace);

  std::vector<Value> values_;
  std::function<bool()> recount_;
};

}  // namespace norn
