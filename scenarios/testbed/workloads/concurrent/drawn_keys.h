#pragma once
// The keys that the writers of a scenario with `clients.varied` write beside the tags' lists (clients/drawn_key.h), and their check.
//
// The lists stay plain and in database 0, because the checkers look into the nodes of every release for them.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/clients/drawn_key.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"

namespace norn::scenarios::workloads {

// Returns database 0 or one of the last. Other clients flush the databases between those.
int64_t DrawKeptDatabase(Site& site);

class DrawnKeys {
 public:
  explicit DrawnKeys(Stage& stage);

  // Returns the index of a key of that tag, which may be a new one.
  size_t DrawKey(size_t tag);
  // Begins a write to that key. The caller sends it, and tells `stage.lists` its fate.
  ListWrite BeginWrite(size_t index, DrawnKey::Form form);
  DrawnKey::Form DrawForm();
  // Gives each tag some keys, before any other write. Parks.
  void WriteInitial();

  // These read keys at their primary. Each must have its type, TTLs and whole value, and no write that was refused. They differ in which
  // acknowledged writes it must have. Requires: no client writes the keys, and their slot is not open. They park.

  // All writes.
  void CheckAfterStep(size_t tag, std::string_view step_name);
  // The writes of WriteInitial. The message of a failure contains `label`.
  void CheckInitial(size_t tag, std::string_view label);
  // Each write whose loss the checker of writes cannot explain, in all tags.
  void CheckAtEnd();

 private:
  // Tells whether a read may lack that acknowledged write.
  using MayLack = std::function<bool(WriteId, const ListRead&)>;

  struct Entry {
    DrawnKey key;
    size_t tag = 0;
    KeyNumber number = 0;  // in the history
    int64_t database = 0;
    std::vector<WriteId> writes = {};
  };

  size_t AddKey(size_t tag);
  void Check(size_t tag, std::string_view occasion, const MayLack& may_lack);
  std::string WhatIsWrong(const Entry& entry, std::span<const Reply> replies, const ListRead& read,
                          const MayLack& may_lack);

  Stage& stage_;
  Site& site_;
  KeyChoices choices_;
  std::deque<Entry> entries_;
  WriteId last_initial_write_ = 0;
};

}  // namespace norn::scenarios::workloads
