// Nothing can be forgotten: what the tables have is drawn, or has a reason why not.

#include "scenarios/testbed/operations/steps/orders.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "engine/command/table.h"
#include "engine/config/table.h"
#include "engine/families/drawn/random_commands.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {
namespace {

std::set<const CommandSpec*> CommandsThatAreDrawn() {
  std::vector<std::string_view> forms(ChatterForms().begin(), ChatterForms().end());
  for (const OrderForm& form : OrderForms()) forms.push_back(form.text);
  std::set<const CommandSpec*> drawn;
  Prng prng(1);
  for (const std::string_view form : forms) {
    for (int draw = 0; draw < 200; ++draw) {
      const Words words = DrawForm(form, prng, 3);
      const std::vector<std::string_view> views(words.begin(), words.end());
      const Resolved resolved = ResolveCommand(views);
      EXPECT_TRUE(resolved.spec != nullptr && !resolved.unknown_subcommand) << Shown(words);
      drawn.insert({resolved.spec, FindCommand(words[0])});
    }
  }
  for (const DrawnForm* form : DrawnForms()) {
    drawn.insert({&SpecOf(*form), FindCommand(form->text.substr(0, form->text.find(' ')))});
  }
  return drawn;
}

TEST(ScriptOrders, EveryCommandIsDrawnOrHasAReason) {
  std::set<const CommandSpec*> covered = CommandsThatAreDrawn();
  for (const Undrawn& undrawn : UndrawnCommands()) {
    const CommandSpec* const spec = FindByFullName(undrawn.name);
    ASSERT_NE(spec, nullptr) << undrawn.name;
    EXPECT_TRUE(covered.insert(spec).second) << undrawn.name << " is drawn";
  }
  std::vector<std::string_view> forgotten;
  for (uint32_t id = 0; id < CommandIdCount(); ++id) {
    if (!covered.contains(&CommandById(id))) forgotten.push_back(CommandById(id).name);
  }
  EXPECT_THAT(forgotten, ::testing::IsEmpty());
}

TEST(ScriptOrders, EveryOptionIsDrawnWithValuesThatItTakesOrHasAReason) {
  for (const config::Row& option : config::OptionTable()) {
    const std::vector<std::string> values = ValuesOf(option);
    EXPECT_NE(values.empty(), WhyUndrawn(option).empty()) << option.name;
    for (std::string value : values) {
      std::ranges::replace(value, '~', ' ');
      EXPECT_EQ(CheckServerOption(std::string(option.name), value), absl::OkStatus())
          << option.name << " " << value;
    }
  }
}

TEST(ScriptOrders, OnlyMovesHandOversAndNewSecretsArePlanned) {
  for (const auto* line : {"1s move 1 0 5ms", "1s send 1 CLUSTER FAILOVER", "1s rekey 0 1s"}) {
    EXPECT_TRUE(IsPlanned(ParseStep(line).value())) << line;
  }
  for (const auto* line : {"1s term 1 5ms", "1s send 1 CLUSTER FAILOVER FORCE", "1s send 0 SAVE"}) {
    EXPECT_FALSE(IsPlanned(ParseStep(line).value())) << line;
  }
}

TEST(ScriptOrders, AnOrderCostsWhatItsFormDoes) {
  EXPECT_EQ(CostOfOrder({"CLUSTER", "FAILOVER"}), cost::kHandOver);
  EXPECT_EQ(CostOfOrder({"cluster", "Failover", "force"}), cost::kOutage | cost::kOverrules);
  EXPECT_EQ(CostOfOption("min-slaves-to-write"), cost::kOutage);
  EXPECT_EQ(CostOfOption("requirepass"), cost::kRuin);
}

}  // namespace
}  // namespace norn::scenarios::workloads
