#include "scenarios/testbed/workloads/reference/typed_draw.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "engine/command/family.h"
#include "engine/command/table.h"
#include "scenarios/testbed/clients/connection_profile.h"

namespace norn::scenarios::workloads {
namespace {

const CommandSpec* SpecOfCommand(const Words& command) {
  return ResolveCommand(std::vector<std::string_view>(command.begin(), command.end())).spec;
}

// Returns the commands that 200 runs send.
std::set<const CommandSpec*> DrawnCommands(const TypedChoices& choices, Forms forms) {
  std::set<const CommandSpec*> drawn;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    TypedDraw draw(choices, Prng(seed));
    for (int i = 0; i < 100; ++i) {
      std::vector<DrawnRequest> requests = draw.Next("{t}", forms);
      requests.push_back(draw.NextRead("{t}"));
      for (const DrawnRequest& request : requests) {
        for (const Words& command : request.commands) drawn.insert(SpecOfCommand(command));
      }
    }
  }
  return drawn;
}

TEST(TypedDraw, EveryTypeIsWrittenAndRead) {
  const std::set<const CommandSpec*> all = DrawnCommands({}, Forms::kAll);
  const std::set<const CommandSpec*> compared = DrawnCommands({}, Forms::kComparable);
  for (const norn::Family* const family : Families()) {
    if (family->value == nullptr && family->types.empty()) continue;
    // Each Bloom filter has a random seed, so only its replicas can be compared with it.
    const bool is_random = family->name == "bloom";
    bool is_written = false;
    bool is_read = false;
    for (const CommandSpec* const spec : is_random ? all : compared) {
      if (std::ranges::count(family->commands, spec->name, &CommandSpec::name) == 0) continue;
      (spec->Has(kWrite) ? is_written : is_read) = true;
    }
    EXPECT_TRUE(is_written) << family->name;
    EXPECT_TRUE(is_read) << family->name;
  }
}

TEST(TypedDraw, ComparedKeysGetNoTtlWhereTheyMayBeEvicted) {
  for (const CommandSpec* const spec : DrawnCommands({.ttls = false}, Forms::kComparable)) {
    EXPECT_EQ(spec->name.find("expire"), std::string_view::npos) << spec->name;
  }
}

TEST(TypedDraw, EverySettingOfAConnectionIsDrawnOrHasAReason) {
  std::map<std::string_view, std::string_view> known = {
      {"caching", "it applies to one command"},
      {"durability", "ASYNC gives up the guarantee that the checks assume"},
      {"import-source", "it shows expired keys"},
      {"reply", "the client would have no replies to check"},
  };
  for (const char* const name : {"getname", "getredir", "help", "id", "info", "kill", "list",
                                 "pause", "trackinginfo", "unblock", "unpause"}) {
    known[name] = "it is no setting";
  }
  Scenario scenario;
  scenario.clients.varied = true;
  Prng prng(1);
  for (int i = 0; i < 200; ++i) {
    const ConnectionProfile profile(scenario, connection::kNothing, prng);
    for (const Words& command : profile.greeting()) known[SpecOfCommand(command)->name] = "drawn";
  }
  size_t subcommands = 0;
  for (const norn::Family* const family : Families()) {
    for (const CommandSpec& row : family->subcommands) {
      if (!row.name.starts_with("client|")) continue;
      ++subcommands;
      EXPECT_TRUE(known.contains(row.name.substr(row.name.find('|') + 1))) << row.name;
    }
  }
  EXPECT_GT(subcommands, 0U);
}

}  // namespace
}  // namespace norn::scenarios::workloads
