#include "scenarios/testbed/workloads/reference/request_draw.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {
namespace {

constexpr uint64_t kStringKeysOfTag = 3;

bool ChangesOptions(const Scenario& scenario) {
  return std::ranges::any_of(scenario.drill.steps, [](const std::string& line) {
    const ScriptStep step = ParseStep(line).value();
    return step.act == Act::kSet || step.act == Act::kSetAll ||
           (step.act == Act::kFault && step.fault == FaultKind::kMemoryPressure);
  });
}

}  // namespace

// Other clients use the databases that these name. A script's undeclared keys fail while their slot moves key by key. The lock script
// sets a TTL that ends within the run, and sooner on one of the two servers. Each Bloom filter has a random seed, and so its own false
// positives.
bool IsComparable(const DrawnForm& form) {
  return !form.text.starts_with("MOVE ") && !form.text.starts_with("BF.") &&
         form.text.find(" DB ") == std::string_view::npos &&
         form.text.find("undeclared") == std::string_view::npos &&
         form.text.find("lock-script") == std::string_view::npos;
}

RequestDrawer::RequestDrawer(Stage& stage, std::string infix, bool own_database)
    : stage_(stage),
      prng_(stage.site.prng()),
      infix_(std::move(infix)),
      own_database_(own_database),
      only_strings_(ChangesOptions(stage.site.scenario())) {
  for (size_t tag = 0; tag < kScriptTags; ++tag) {
    RandomCommandSettings settings{
        .prefix = KeyPrefix(tag),
        .keys_of_type = 2,
        .modules = true,
        .short_lives = false,
        .without = static_cast<uint8_t>(kByChance | kByClock | stage.site.scenario().NotedForms())};
    families_.emplace_back(settings, prng_.Fork());
    settings.only_scripts = true;
    scripts_.emplace_back(settings, prng_.Fork());
  }
}

std::string RequestDrawer::Key(size_t tag) {
  return StringKeyPrefix(tag) + std::to_string(prng_.Below(kStringKeysOfTag));
}

DrawnRequest RequestDrawer::Next() {
  const size_t tag = prng_.Below(kScriptTags);
  const uint64_t kind = prng_.Below(10);
  if (kind < 2) return Transaction(tag);
  DrawnRequest request = kind < 5   ? DrawnRequest{{Split()}}
                         : kind < 6 ? OfAllShards()
                                    : OfOneSlot(tag);
  // Most commands are then malformed, and the errors must be equal too.
  Words& command = request.commands[0];
  if (command.size() > 1 && prng_.OneIn(12)) command.pop_back();
  return request;
}

DrawnRequest RequestDrawer::OfOneSlot(size_t tag) {
  // Nothing arrives while these wait. An endpoint that repeats one must keep its position and its timeout.
  if (prng_.OneIn(12)) {
    const std::string key = fmt::format("{}{}events", stage_.tags[tag], infix_);
    if (prng_.OneIn(3)) return {{{"XADD", key, "MAXLEN", "2", "1-*", "f", "v"}}};
    if (prng_.OneIn(3)) return {{{"BLPOP", key + ":none", "0.002"}}};
    return {{{"XREAD", "BLOCK", "2", "STREAMS", key, prng_.OneIn(2) ? "$" : "+"}}};
  }
  if (only_strings_) {
    Words command =
        DrawForm(prng_.OneIn(2) ? "GET|INCR|GETDEL|STRLEN|TYPE #" : "APPEND|GETSET # 7", prng_, 1);
    command[1] = Key(tag);
    return {{command}};
  }
  RandomCommands& source = prng_.OneIn(10) ? scripts_[tag] : families_[tag];
  Words command = source.Next();
  while (!IsComparable(source.form())) command = source.Next();
  return {{command}, (source.form().flags & kUnordered) != 0};
}

DrawnRequest RequestDrawer::Transaction(size_t tag) {
  DrawnRequest request{{{"MULTI"}}};
  for (int64_t count = prng_.Between(0, 3); count > 0; --count) {
    const DrawnRequest queued = OfOneSlot(tag);
    request.commands.push_back(queued.commands[0]);
    request.unordered |= queued.unordered;
  }
  if (prng_.OneIn(4)) request.commands.push_back({"MGET", Key(tag), Key(tag)});
  if (prng_.OneIn(4)) {
    request.commands.push_back(DrawForm("PING|UNWATCH|GET|NOSUCHCOMMAND", prng_, 1));
  }
  request.commands.push_back({prng_.OneIn(8) ? "DISCARD" : "EXEC"});
  return request;
}

Words RequestDrawer::Split() {
  Words command = DrawForm("MGET|MGET|MSET|MSET|MSET|DEL|UNLINK|EXISTS|TOUCH", prng_, 1);
  const bool has_one_slot = command[0] == "MSET" && !may_mset_across_slots();
  const size_t first_tag = prng_.Below(kScriptTags);
  for (int64_t keys = prng_.Between(2, 6); keys > 0; --keys) {
    command.push_back(Key(has_one_slot ? first_tag : prng_.Below(kScriptTags)));
    if (command[0] == "MSET") command.push_back(std::to_string(prng_.Below(1000)));
  }
  return command;
}

DrawnRequest RequestDrawer::OfAllShards() {
  if (prng_.OneIn(6)) return {{DrawForm("PING|ECHO|EXEC|DISCARD|UNWATCH|KEYS |x", prng_, 1)}};
  if (!own_database_ || prng_.OneIn(3)) return {{{"KEYS", pattern()}}, true};
  // A flush leaves little to compare, and aborts CLUSTER MIGRATESLOTS, which an exact run must finish.
  const bool flushes = prng_.OneIn(12) && !IsExactRun(stage_.site.scenario());
  return {{flushes ? DrawForm("FLUSHDB |SYNC|ASYNC|x", prng_, 1) : Words{"DBSIZE"}}};
}

}  // namespace norn::scenarios::workloads
