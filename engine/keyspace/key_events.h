#pragma once
// What happened to keys, in order, for those who asked to be told (notify-keyspace-events). Kept while commands run, under
// the tokens of their keys, and told to subscribers by whoever ran them (engine/exec/run/runner.h).
//
// Costs a test of one word where nobody asked. Never parks.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/ids.h"
#include "engine/config/option_values.h"

namespace norn {

struct KeyEvent {
  std::string_view name;  // "set", "expired": a constant
  DbIndex db;
  std::string key;
  // To the cluster as a whole it is no news: a replica repeats its primary, or the key moves to another shard.
  bool is_echo = false;
};

class KeyEvents {
 public:
  // kNotify bits: what is kept. Nothing is unless a kind of channel is asked for as well.
  void set_wanted(uint32_t bits) {
    const bool anybody = (bits & (config::kNotifyKeyspace | config::kNotifyKeyevent)) != 0;
    wanted_ = anybody ? bits : 0;
    if (wanted_ == 0) events_.clear();
  }
  // `name` must be a constant.
  void Add(uint32_t kind, std::string_view name, DbIndex db, std::string_view key) {
    if (__builtin_expect((wanted_ & kind) != 0, 0)) events_.push_back({name, db, std::string(key)});
  }

  bool empty() const { return events_.empty(); }
  // The running command restores or deletes keys in order to move them, if their slot is open.
  void NoteMove() { moves_ = true; }
  bool TakeMove() { return std::exchange(moves_, false); }
  std::vector<KeyEvent> Take() { return std::exchange(events_, {}); }

 private:
  uint32_t wanted_ = 0;
  bool moves_ = false;
  std::vector<KeyEvent> events_;
};

}  // namespace norn
