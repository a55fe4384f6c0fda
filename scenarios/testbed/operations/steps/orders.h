#pragma once
// The commands and options that a script may have beside those that the families draw (engine/families/drawn), with their costs. A
// test fails for a command or a mutable option that is neither drawn nor listed with a reason.
//
// In a form, "A|B" is one of these words, and an empty one is none; $id, $ip, $slot and $tag get a number (Stage::Expand).

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"
#include "engine/config/fwd.h"
#include "scenarios/testbed/checkers/cluster/disruption.h"
#include "scenarios/testbed/checkers/history/history.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

enum class OrderPlace : uint8_t { kAnywhere, kCluster, kNoCluster };

// An operator's command.
struct OrderForm {
  std::string_view text;
  OrderPlace place = OrderPlace::kAnywhere;
  int weight = 1;
};

struct Undrawn {
  std::string_view name;
  std::string_view reason;
};

std::span<const OrderForm> OrderForms();
// Commands that cost nothing: clients send them at any time.
std::span<const std::string_view> ChatterForms();
// Commands that the drill sends by itself, or cannot send.
std::span<const Undrawn> UndrawnCommands();

Words DrawForm(std::string_view form, Prng& prng, size_t nodes);
Words DrawChatter(Prng& prng, size_t nodes);
// Of a command that was not refused.
Costs CostOfOrder(const Words& command);
// Slot moves, manual failovers, and changes of the secret or a user, which no client of an endpoint may notice.
bool IsPlanned(const ScriptStep& step);

// The values that an option may be given; none: it is not drawn.
std::vector<std::string> ValuesOf(const config::Row& option);
// "": it is drawn.
std::string_view WhyUndrawn(const config::Row& option);
Costs CostOfOption(std::string_view name);

}  // namespace norn::scenarios::workloads
