#pragma once
// Draws the requests whose replies are compared: commands of all families, split and cluster-wide commands, and transactions.

#include <cstddef>
#include <string>
#include <vector>

#include "engine/families/drawn/random_commands.h"
#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// One command, or one transaction.
struct DrawnRequest {
  Commands commands;
  bool unordered = false;  // the order within its replies is free
};

// Tells whether a cluster replies to commands of this form as one server does, apart from chance and clocks.
bool IsComparable(const DrawnForm& form);

class RequestDrawer {
 public:
  // Each key has a hash tag and then `infix`. `own_database`: no other client uses the selected database.
  RequestDrawer(Stage& stage, std::string infix, bool own_database);

  DrawnRequest Next();
  // Returns a string key of that tag.
  std::string Key(size_t tag);
  // These return the beginning of all its keys of that tag, and of those that Key returns.
  std::string KeyPrefix(size_t tag) const { return stage_.tags[tag] + infix_; }
  std::string StringKeyPrefix(size_t tag) const { return KeyPrefix(tag) + "k"; }
  // Matches all of its keys, and no others.
  std::string pattern() const { return "*" + infix_ + "*"; }
  bool may_mset_across_slots() const {
    return stage_.site.is_single_shard() ||
           stage_.site.Option("endpoint-split-commands", "") == "yes";
  }

 private:
  DrawnRequest OfOneSlot(size_t tag);
  DrawnRequest Transaction(size_t tag);
  Words Split();
  DrawnRequest OfAllShards();

  Stage& stage_;
  Prng& prng_;
  const std::string infix_;
  const bool own_database_;
  // Nodes whose options differ reply differently to many commands, and may evict keys with a TTL.
  const bool only_strings_;
  std::vector<RandomCommands> families_;  // by tag
  std::vector<RandomCommands> scripts_;   // by tag
};

}  // namespace norn::scenarios::workloads
