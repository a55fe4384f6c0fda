// Whatever has happened to a cluster, the planner brings it to rest in good order. The model checks each step on the way.

#include <gtest/gtest.h>

#include <cstdlib>

#include "engine/base/prng.h"
#include "engine/elastic/model_testing.h"

namespace norn::elastic {
namespace {

void DrawUse(Model& model, Prng& prng) {
  const double scale = static_cast<double>(prng.Below(4) * prng.Below(4)) / 2;
  model.Spread(
      {.bytes = 500 * scale * prng.Below(100) / 99, .load = 0.5 * scale * prng.Below(100) / 99});
  const bool skewed = prng.OneIn(2);
  for (auto& [slot, use] : model.uses) {
    if (skewed) use = use * (2.0 * slot / kSlotCount);
  }
  for (uint64_t hot = prng.OneIn(3) ? 1 + prng.Below(3) : 0; hot > 0; --hot) {
    Use& use = model.uses[static_cast<uint16_t>(prng.Below(kSlotCount))];
    prng.OneIn(2) ? use.load = prng.Below(90) / 100.0 : use.bytes = prng.Below(600);
  }
}

void Disturb(Model& model, Prng& prng) {
  Model::Node& node = std::next(model.nodes.begin(), prng.Below(model.nodes.size()))->second;
  switch (prng.Below(8)) {
    case 0:
      model.goals.least = 1 + prng.Below(4);
      model.goals.most = model.goals.least + prng.Below(6);
      return;
    case 1:
      model.Fail(node);
      return;
    case 2:
      if (node.number < model.size && node.duty != Duty::kRetired) node.down_since.reset();
      return;
    case 3:
      return model.ChangeController();
    case 4:
      model.goals.drain.assign(prng.Below(2), fmt::format("n-{}", node.number));
      return;
    case 5:
      model.goals.replicas = prng.Below(3);
      return;
    default:
      return DrawUse(model, prng);
  }
}

void ExpectGoodOrder(Model& model) {
  const Goals& goals = model.goals;
  const std::vector<Model::Node*> primaries = model.Primaries();
  EXPECT_GE(primaries.size(), goals.least);
  const bool stuck = model.plan.reason.find("fits nowhere else") != std::string::npos;
  EXPECT_TRUE(stuck || primaries.size() <= goals.most);
  EXPECT_TRUE(stuck || model.plan.state == State::kSteady);
  for (const Model::Node* primary : primaries) {
    std::vector<Model::Node*> members = model.ReplicasOf(*primary);
    EXPECT_EQ(members.size(), goals.replicas);
    members.push_back(&model.nodes.at(primary->id));
    for (const Model::Node* node : members) {
      EXPECT_FALSE(node->down_since);
      EXPECT_EQ(std::ranges::count(goals.drain, fmt::format("n-{}", node->number)), 0);
    }
    // Above its mark a shard has a heavy slot, or there are the most shards.
    double heaviest = 0;
    for (const auto& [slot, use] : model.uses) {
      if (primary->slots.Contains(SlotId{slot}))
        heaviest = std::max(heaviest, use.ShareOf({500, 0.5}));
    }
    const double pressure = model.UseOf(*primary).ShareOf({500, 0.5});
    EXPECT_TRUE(pressure <= std::max(1.0, heaviest + 0.11) || primaries.size() >= goals.most)
        << pressure;
  }
  EXPECT_EQ(model.Count(Duty::kWitness), primaries.size() == 1 && goals.replicas == 1);
  EXPECT_EQ(model.Count(Duty::kRetired), 0u);
}

uint64_t SeedCount() {
  const char* const wanted = std::getenv("NORN_ELASTIC_SEEDS");
  return wanted == nullptr ? 120 : std::strtoull(wanted, nullptr, 10);
}

TEST(PlannerProperty, ComesToRestAfterAnyHistory) {
  for (uint64_t seed = 0; seed < SeedCount(); ++seed) {
    Prng prng(seed);
    Model model;
    model.zones = prng.Below(4);
    model.arrival = 1 + prng.Between(0, 9);
    for (int event = 0; event < 12; ++event) {
      Disturb(model, prng);
      model.Wait(prng.Between(0, 25));
    }
    EXPECT_TRUE(model.Rest());
    ExpectGoodOrder(model);
    // A new controller finds nothing to do.
    const size_t done = model.log.size();
    model.ChangeController();
    model.Wait(40);
    EXPECT_EQ(model.log.size(), done);
    ASSERT_FALSE(HasFailure()) << "seed " << seed << "\n" << model.log << model.plan.reason;
  }
}

TEST(PlannerProperty, WithoutFaultsUsesAllZonesAndMovesNoSlotBack) {
  for (uint64_t seed = 0; seed < SeedCount(); ++seed) {
    Prng prng(seed);
    Model model;
    model.goals.replicas = prng.Below(3);
    model.goals.most = 2 + prng.Below(9);
    for (int phase = 0; phase < 3; ++phase) {
      DrawUse(model, prng);
      model.owners.clear();
      EXPECT_TRUE(model.Rest());
      ExpectGoodOrder(model);
      EXPECT_EQ(model.returns, 0u);
      for (const Model::Node* primary : model.Primaries()) {
        std::set<std::string> zones = {model.ZoneOf(*primary)};
        for (const Model::Node* node : model.ReplicasOf(*primary))
          zones.insert(model.ZoneOf(*node));
        EXPECT_EQ(zones.size(), 1 + model.goals.replicas);
      }
      EXPECT_EQ(model.size, model.plan.figures.nodes_wanted);
      ASSERT_FALSE(HasFailure()) << "seed " << seed << "\n" << model.log << model.plan.reason;
    }
  }
}

}  // namespace
}  // namespace norn::elastic
