#include "net/services/elastic/status.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "engine/base/one_line.h"
#include "engine/base/words.h"

namespace norn::net::elastic {
namespace {

template <typename Value>
void AddStatusLine(std::string& text, std::string_view field, const Value& value) {
  text += fmt::format("{}:{}\r\n", field, OnOneLine(fmt::format("{}", value)));
}

int HotSlotOf(const norn::elastic::Figures& figures) {
  return figures.hot_slot ? figures.hot_slot->value : -1;
}

}  // namespace

std::string StatusText(std::string_view state, std::string_view reason) {
  std::string text;
  AddStatusLine(text, "state", state);
  AddStatusLine(text, "reason", reason);
  return text;
}

std::string StatusText(const Standing& standing, Instant now) {
  const norn::elastic::Figures& figures = standing.figures;
  std::string text = StatusText(NameOf(standing.state), standing.reason);
  const auto add = [&](std::string_view field, const auto& value) {
    AddStatusLine(text, field, value);
  };
  add("controller", standing.controller);
  add("controller_id", standing.controller_id);
  add("shards", figures.shards);
  add("shards_wanted", figures.shards_wanted);
  add("shards_least", standing.goals.least);
  add("shards_most", standing.goals.most);
  add("replicas_missing", figures.replicas_missing);
  add("nodes", figures.nodes);
  add("nodes_wanted", figures.nodes_wanted);
  add("nodes_spare", figures.nodes_spare);
  add("provider", standing.provider);
  add("provider_size", standing.provider_size ? int64_t{*standing.provider_size} : -1);
  add("provider_error", standing.provider_error);
  add("memory_percent", figures.memory_percent);
  add("busy_percent", figures.busy_percent);
  add("capacity_percent", figures.capacity_percent);
  add("slots_moving", figures.slots_moving);
  add("slots_copied", figures.slots_copied);
  add("draining", fmt::format("{}", fmt::join(figures.draining, " ")));
  add("hot_slot", HotSlotOf(figures));
  std::vector<std::string> keys;
  keys.reserve(figures.hot_keys.size());
  for (const std::string& key : figures.hot_keys) keys.push_back(QuoteWord(key));
  add("hot_keys", fmt::format("{}", fmt::join(keys, " ")));
  add("steps", standing.steps);
  add("steps_failed", standing.steps_failed);
  add("slots_moved", standing.slots_moved);
  for (size_t i = 0; i < standing.deeds.size(); ++i) {
    const Standing::Deed& deed = standing.deeds[i];
    add(fmt::format("step{}", i),
        fmt::format("{} s ago: {}", (now - deed.at).millis() / 1000, deed.text));
  }
  return text;
}

std::string InfoText(const Standing& standing) {
  const norn::elastic::Figures& figures = standing.figures;
  std::string text;
  const auto add = [&](std::string_view field, const auto& value) {
    AddStatusLine(text, field, value);
  };
  add("elastic_state", NameOf(standing.state));
  add("elastic_shards", figures.shards);
  add("elastic_shards_wanted", figures.shards_wanted);
  add("elastic_shards_most", standing.goals.most);
  add("elastic_nodes", figures.nodes);
  add("elastic_nodes_wanted", figures.nodes_wanted);
  add("elastic_replicas_missing", figures.replicas_missing);
  add("elastic_capacity_percent", figures.capacity_percent);
  add("elastic_hot_slot", HotSlotOf(figures));
  add("elastic_provider_failing", standing.provider_error.empty() ? 0 : 1);
  add("elastic_steps", standing.steps);
  add("elastic_steps_failed", standing.steps_failed);
  add("elastic_slots_moved", standing.slots_moved);
  return text;
}

}  // namespace norn::net::elastic
