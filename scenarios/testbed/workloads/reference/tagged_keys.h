#pragma once
// The keys of one round of a concurrent workload, all under one drawn hash tag, and in one database. Each round has new names, so a command without a reply
// cannot change the keys of a later round.

#include <cstdint>
#include <string>
#include "scenarios/testbed/workloads/reference/loss_window.h"

namespace norn::scenarios::workloads {

class TaggedKeys {
 public:
  // `names`: the arguments that stand for keys in the commands below.
  TaggedKeys(Stage& stage, const std::string& round, Words names);

  // Repeats the commands a few times while the last one is redirected or refused.
  Answer Ask(TagClient& tag_client, Commands commands) const;
  // One attempt.
  Answer ReadAtPrimary(TagClient& tag_client, Words read) const;
  // A key that cannot be reached stays.
  void Delete(TagClient& tag_client) const;
  // Limits MayBeLost to the writes that have been acknowledged by now.
  void EndWrites() { window_.EndWrites(); }
  // Tells whether an allowance excuses a lost write or a stale read since the round began.
  bool MayBeLost() const;

 private:
  void PrefixNames(Words& command) const;

  Stage& stage_;
  const size_t tag_;
  const std::string prefix_;
  const Words names_;
  const int64_t database_;
  LossWindow window_;
};

}  // namespace norn::scenarios::workloads
