#include "scenarios/testbed/spec/scenario_file.h"

// Some bad headers ("[: x") run toml++ 3.3 into an assertion: an error of the file like any other. Under NDEBUG it would
// be undefined behaviour instead.
#undef NDEBUG
struct AssertionOfToml {};
constexpr void RequireOfToml(bool condition) {
  if (!condition) throw AssertionOfToml();
}
#define TOML_ASSERT(condition) RequireOfToml(static_cast<bool>(condition))
#define TOML_ENABLE_FORMATTERS 0
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <toml++/toml.h>

#include <algorithm>
#include <functional>
#include <optional>

#include "engine/base/number.h"
#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/drill_rows.h"
#include "scenarios/testbed/spec/idle_keys.h"
#include "scenarios/testbed/spec/names.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/spec/vocabulary.h"

namespace norn::scenarios {
namespace {

constexpr size_t kTextBytesMax = 1024 * 1024;  // plans are long
constexpr size_t kDotsInLineMax = 24;
constexpr std::string_view kExampleStory = R"(
An example; `norn-sim whatif --report DIR` writes such files for your own valkey.conf:

    name = "zone_lost"
    duration = "12s"
    checks = "all"
    [node.options]
    appendonly = true
    cluster-node-timeout = 3000
    [cluster]
    layout = "a b c, b c a, c a b"
    seed_config = true
    [clients]
    count = 4
    think_time = "20ms"
    [workload]
    read = 1
    write = 1
    [[plan]]
    at = "2s"
    kind = "zone"
    target = 0
    lasts = "8s"

All keys:
)";

std::string CheckNames() {
  std::string names;
  for (const CheckRow& check : kChecks) {
    names += (names.empty() ? "" : ", ") + std::string(check.name);
  }
  return names;
}

bool IsCheck(std::string_view name) {
  return std::any_of(kChecks.begin(), kChecks.end(),
                     [name](const CheckRow& check) { return check.name == name; });
}

std::string FaultNames() {
  std::string names = "there are ";
  for (const FaultRow& row : kFaultRows) {
    names += (row.kind == FaultKind{} ? "" : ", ") + std::string(row.name);
  }
  return names;
}

// What a key takes, for messages and help.
std::string Allowed(const Row& row) {
  switch (row.form) {
    case Form::kText:
      return "text in quotes";
    case Form::kFlag:
      return "true or false";
    case Form::kEnding:
      return "\"heal_all\", \"heal_quorum\" or \"slo\"";
    case Form::kLines:
      return "a list of texts in quotes";
    case Form::kChecks:
      return "\"all\", or a list of " + CheckNames();
    case Form::kExceptions:
      return "a table of check = \"reason\"";
    case Form::kOptions:
      return "a table of option = value or option = [values]";
    case Form::kPlan:
      return "tables of at, kind, target (a node's number, from 0, modulo as many as there are), "
             "role "
             "(\"primary\" or \"replica\": the node that is that in the target's shard by then), "
             "other "
             "(the second form of a kind) and what the kind has of lasts, latency and its number";
    default:
      break;
  }
  const std::string bounds =
      IsTime(row.form)
          ? fmt::format("a time such as \"1.5s\", \"20ms\", \"300us\" from \"{}\" to \"{}\"",
                        FormatDuration(row.low), FormatDuration(row.high))
          : fmt::format("a whole number from {} to {}", row.low, row.high);
  return IsRange(row.form) ? bounds + ", or [low, high] of such" : bounds;
}

// Some characters beyond ASCII are undefined behaviour in toml++ 3.3, so it never sees one: each of their bytes is written as
// two hexadecimal digits behind a word that the file does not hold.
class AsciiForm {
 public:
  explicit AsciiForm(std::string_view text) {
    for (int i = 0; text.find(escape_) != std::string_view::npos; ++i) {
      escape_ = fmt::format("_x{}_", i);
    }
    for (const char c : text) {
      const auto byte = static_cast<unsigned char>(c);
      byte < 0x80 ? text_ += c : text_ += fmt::format("{}{:02x}", escape_, byte);
    }
  }

  const std::string& text() const { return text_; }

  // A part of the text as it stands in the file.
  std::string Original(std::string part) const {
    for (size_t at = 0; (at = part.find(escape_, at)) != std::string::npos; ++at) {
      const std::string digits = part.substr(at + escape_.size(), 2);
      part.replace(at, escape_.size() + 2, 1, static_cast<char>(std::stoi(digits, nullptr, 16)));
    }
    return part;
  }

 private:
  std::string escape_ = "_x_";
  std::string text_;
};

class Reader {
 public:
  Reader(std::string_view path, const std::vector<Row>& rows, const AsciiForm& ascii)
      : path_(path), rows_(rows), ascii_(ascii) {}

  bool ReadTable(const toml::table& table, const std::string& section, Scenario* scenario) {
    for (const auto& [key, node] : table) {
      const std::string name(key.str());
      const std::string inner = section.empty() ? name : section + "." + name;
      const Row* row = FindRow(section, name);
      if (row != nullptr) {
        lines_.keys[inner] = node.source().begin.line;
        if (!ReadValue(*row, node, scenario)) return false;
      } else if (IsSection(inner)) {
        if (!node.is_table()) return Fail(node, inner, "must be a table, [" + inner + "]");
        if (!ReadTable(*node.as_table(), inner, scenario)) return false;
      } else {
        return Fail(node, inner, "no such key; " + KeysOf(section));
      }
    }
    return true;
  }

  bool Fail(const toml::node& node, std::string_view key, std::string_view what) {
    error_ = fmt::format("{}:{}: {}: {}", path_, node.source().begin.line, key, what);
    return false;
  }
  std::string error() const { return ascii_.Original(error_); }
  const KeyLines& lines() const { return lines_; }

 private:
  const Row* FindRow(std::string_view section, std::string_view key) const {
    for (const Row& row : rows_) {
      if (row.section == section && row.key == key) return &row;
    }
    return nullptr;
  }
  bool IsSection(const std::string& name) const {
    return std::any_of(rows_.begin(), rows_.end(), [&](const Row& row) {
      return row.section == name || row.section.starts_with(name + ".");
    });
  }

  std::string KeysOf(const std::string& section) const {
    std::vector<std::string> names;
    for (const Row& row : rows_) {
      std::string name;
      if (row.section == section) {
        name = row.key;
      } else if (section.empty() || row.section.starts_with(section + ".")) {
        const size_t from = section.empty() ? 0 : section.size() + 1;
        name = "[" + row.section.substr(from, row.section.find('.', from) - from) + "]";
      }
      if (!name.empty() && std::find(names.begin(), names.end(), name) == names.end()) {
        names.push_back(name);
      }
    }
    return fmt::format("{} has {}", section.empty() ? "the top" : "[" + section + "]",
                       fmt::join(names, ", "));
  }

  bool Wrong(const Row& row, const toml::node& node, std::string_view what) {
    const std::string key = row.section.empty() ? row.key : row.section + "." + row.key;
    return Fail(node, key, fmt::format("{}; allowed: {}", what, Allowed(row)));
  }

  bool ReadValue(const Row& row, const toml::node& node, Scenario* scenario) {
    Value value;
    if (!ReadForm(row, node, &value)) return false;
    row.set(*scenario, value);
    return true;
  }

  bool ReadForm(const Row& row, const toml::node& node, Value* value) {
    switch (row.form) {
      case Form::kText:
        if (!node.is_string()) return Wrong(row, node, "is not text");
        value->text = ascii_.Original(node.as_string()->get());
        return true;
      case Form::kFlag:
        if (!node.is_boolean()) return Wrong(row, node, "is neither true nor false");
        value->flag = node.as_boolean()->get();
        return true;
      case Form::kEnding:
        for (size_t i = 0; i < std::size(kEndingNames); ++i) {
          value->ending = static_cast<Ending>(i);
          if (node.value_or(std::string_view()) == kEndingNames[i]) return true;
        }
        return Wrong(row, node, "is no ending");
      case Form::kLines:
        return ReadLines(row, node, value);
      case Form::kChecks:
        return ReadChecks(row, node, value);
      case Form::kExceptions:
        return ReadExceptions(row, node, value);
      case Form::kOptions:
        return ReadOptions(row, node, value);
      case Form::kPlan:
        return ReadPlan(row, node, value);
      default:
        return ReadRange(row, node, &value->range);
    }
  }

  bool ReadRange(const Row& row, const toml::node& node, Range* range) {
    const toml::array* pair = node.as_array();
    if (pair == nullptr) {
      if (!ReadNumber(row, node, &range->low)) return false;
      range->high = range->low;
      return true;
    }
    if (!IsRange(row.form) || pair->size() != 2) return Wrong(row, node, "is not of that form");
    if (!ReadNumber(row, *pair->get(0), &range->low)) return false;
    if (!ReadNumber(row, *pair->get(1), &range->high)) return false;
    if (range->low > range->high) return Wrong(row, node, "is a range from high to low");
    return true;
  }

  bool ReadNumber(const Row& row, const toml::node& node, int64_t* number) {
    if (IsTime(row.form)) {
      if (!node.is_string() || !ParseDuration(node.as_string()->get(), number)) {
        return Wrong(row, node, "is not a time");
      }
    } else {
      if (!node.is_integer()) return Wrong(row, node, "is not a whole number");
      *number = node.as_integer()->get();
    }
    if (*number < row.low || *number > row.high) return Wrong(row, node, "is out of range");
    return true;
  }

  bool ReadChecks(const Row& row, const toml::node& node, Value* value) {
    value->flag = node.value_or(std::string_view()) == "all";
    if (value->flag) return true;
    const toml::array* list = node.as_array();
    if (list == nullptr) return Wrong(row, node, "is not a list");
    for (const toml::node& element : *list) {
      if (!element.is_string()) return Wrong(row, element, "holds what is not text");
      const std::string name = element.as_string()->get();
      if (!IsCheck(name)) return Wrong(row, element, "no such check: " + name);
      value->words.push_back(name);
    }
    return true;
  }

  bool ReadLines(const Row& row, const toml::node& node, Value* value) {
    const toml::array* list = node.as_array();
    if (list == nullptr) return Wrong(row, node, "is not a list");
    for (const toml::node& element : *list) {
      if (!element.is_string()) return Wrong(row, element, "holds what is not text");
      value->words.push_back(ascii_.Original(element.as_string()->get()));
      const absl::Status line = CheckDrillLine(row.key, value->words.back());
      if (!line.ok()) return Fail(element, fmt::format("drill.{}", row.key), MessageOf(line));
    }
    return true;
  }

  bool ReadExceptions(const Row& row, const toml::node& node, Value* value) {
    const toml::table* table = node.as_table();
    if (table == nullptr) return Wrong(row, node, "is not a table");
    for (const auto& [key, entry] : *table) {
      const std::string name(key.str());
      if (!IsCheck(name)) return Wrong(row, entry, "no such check: " + name);
      const std::string reason = ascii_.Original(entry.value_or(std::string()));
      if (reason.empty()) return Wrong(row, entry, name + " has no reason");
      value->exceptions.push_back({name, reason});
    }
    return true;
  }

  bool ReadPlan(const Row& row, const toml::node& node, Value* value) {
    const toml::array* list = node.as_array();
    if (list == nullptr) return Wrong(row, node, "is not a list of tables");
    std::vector<std::pair<faults::PlannedFault, uint32_t>> plan;
    for (const toml::node& element : *list) {
      faults::PlannedFault fault;
      if (!element.is_table()) return Wrong(row, element, "holds what is not a table");
      if (!ReadPlanned(element, &fault)) return false;
      plan.emplace_back(fault, (*element.as_table())["at"].node()->source().begin.line);
    }
    std::stable_sort(plan.begin(), plan.end(),
                     [](const auto& a, const auto& b) { return a.first.at < b.first.at; });
    value->plan.emplace();
    for (const auto& [fault, line] : plan) {
      value->plan->push_back(fault);
      lines_.plan.push_back(line);
    }
    return true;
  }

  bool ReadPlanned(const toml::node& node, faults::PlannedFault* fault) {
    const toml::table& table = *node.as_table();
    const auto kind_name = table["kind"].value<std::string_view>();
    const auto* const kind =
        std::find_if(kFaultRows.begin(), kFaultRows.end(),
                     [&](const FaultRow& fault_row) { return fault_row.name == kind_name; });
    if (!table.contains("kind")) return Fail(node, "plan", "`kind` is missing; " + FaultNames());
    if (kind == kFaultRows.end()) {
      return Fail(
          *table["kind"].node(), "plan.kind",
          fmt::format("no such fault: {}; {}", kind_name.value_or("(no text)"), FaultNames()));
    }
    if (!table.contains("at")) return Fail(node, "plan", "`at` is missing");
    fault->kind = kind->kind;
    for (const auto& [key, entry] : table) {
      if (!ReadPlannedKey(*kind, std::string(key.str()), entry, fault)) return false;
    }
    return true;
  }

  bool ReadPlannedKey(const FaultRow& kind, const std::string& key, const toml::node& entry,
                      faults::PlannedFault* fault) {
    const auto number = [&](Form form, int64_t high, int64_t* to) {
      const Row row{"plan", key, form, 0, high, nullptr, nullptr, ""};
      return ReadNumber(row, entry, to);
    };
    if (key == "kind") return true;
    if (key == "at") return number(Form::kDuration, kDay, &fault->at.ns);
    if (key == "lasts" && kind.lasts) return number(Form::kDuration, kDay, &fault->lasts.ns);
    if (key == "latency" && kind.latency) {
      return number(Form::kDuration, 3600 * kSecond, &fault->latency.ns);
    }
    if (key == kind.amount_key) return number(Form::kNumber, kind.amount_max, &fault->amount);
    if (key == "target") {
      int64_t target = 0;
      if (!number(Form::kNumber, faults::kTargets - 1, &target)) return false;
      fault->target = static_cast<uint32_t>(target);
      return true;
    }
    if (key == "role") {
      const auto* const role = std::ranges::find(kRoleNames, entry.value_or(std::string_view()));
      fault->role = static_cast<faults::AimedRole>(role - kRoleNames);
      return role != std::end(kRoleNames) ||
             Fail(entry, "plan.role", "is neither \"primary\" nor \"replica\"");
    }
    if (key != "other") return Fail(entry, "plan." + key, fmt::format("not of {}", kind.name));
    if (!entry.is_boolean()) return Fail(entry, "plan.other", "is neither true nor false");
    fault->other = entry.as_boolean()->get();
    return true;
  }

  bool ReadOptions(const Row& row, const toml::node& node, Value* value) {
    const toml::table* table = node.as_table();
    if (table == nullptr) return Wrong(row, node, "is not a table");
    for (const auto& [key, entry] : *table) {
      OptionChoice choice{std::string(key.str()), {}, entry.source().begin.line};
      if (const toml::array* list = entry.as_array(); list != nullptr) {
        for (const toml::node& element : *list) {
          if (!ReadOptionValue(row, element, &choice)) return false;
        }
      } else if (!ReadOptionValue(row, entry, &choice)) {
        return false;
      }
      if (choice.values.empty()) return Wrong(row, entry, "has no value for " + choice.name);
      value->options.push_back(std::move(choice));
    }
    return true;
  }

  bool ReadOptionValue(const Row& row, const toml::node& node, OptionChoice* choice) {
    if (node.is_string()) {
      choice->values.push_back(ascii_.Original(node.as_string()->get()));
    } else if (node.is_integer()) {
      choice->values.push_back(std::to_string(node.as_integer()->get()));
    } else if (node.is_boolean()) {
      choice->values.emplace_back(node.as_boolean()->get() ? "yes" : "no");
    } else {
      return Wrong(row, node, choice->name + " is neither text nor a whole number");
    }
    return true;
  }

  const std::string path_;
  const std::vector<Row>& rows_;
  const AsciiForm& ascii_;
  KeyLines lines_;
  std::string error_;
};

std::string WorkloadContradiction(const Scenario& scenario) {
  constexpr Family kKnown[] = {Family::kRead,        Family::kWrite,  Family::kCounter,
                               Family::kTransaction, Family::kTyped,  Family::kScript,
                               Family::kPast,        Family::kPublish};
  for (const FamilyRow& row : kFamilyRows) {
    const bool known =
        std::find(std::begin(kKnown), std::end(kKnown), row.family) != std::end(kKnown);
    if (known || scenario.weights[static_cast<size_t>(row.family)] == 0) continue;
    return fmt::format("workload: {} is not for a cluster", row.name);
  }
  return "";
}

// A cluster is played by other clients and judged by other checks.
std::string ClusterContradiction(const Scenario& scenario) {
  for (const CheckRow& row : kChecks) {
    if (!scenario.Checks(std::string(row.name)) || row.AppliesTo(ScopeOf(scenario))) continue;
    if (!row.AppliesTo(scope::kStandalone | scope::kCluster))
      return fmt::format("checks: {} is only for a drill", row.name);
    return fmt::format("checks: {} is {} a cluster", row.name,
                       scenario.cluster.enabled() ? "not for" : "only for");
  }
  if (!scenario.cluster.enabled()) {
    return scenario.upgrade.enabled()
               ? "upgrade: is for a cluster; other nodes have node.options.release"
               : "";
  }
  constexpr CheckId kOfPeace[] = {CheckId::kSameHistorySameData,
                                  CheckId::kBoundedFullSyncs,
                                  CheckId::kReplicasConverge,
                                  CheckId::kSlotsServed,
                                  CheckId::kViewsConverge,
                                  CheckId::kRedirectsReach,
                                  CheckId::kOneHolder};
  for (const CheckId id : kOfPeace) {
    const std::string check(kChecks[static_cast<size_t>(id)].name);
    if (scenario.ending.kind != Ending::kSlo || !scenario.Checks(check)) continue;
    return fmt::format(
        "checks: {} examines what has healed, with ending.kind = \"slo\" nothing does", check);
  }
  if (scenario.cluster.shards.low == 0)
    return "cluster: shards is 0 or above in one file, not both";
  return WorkloadContradiction(scenario);
}

std::string ReplicationContradiction(const Scenario& scenario) {
  const ReplicationSection& replication = scenario.replication;
  const std::string_view loss = replication.primary_ends ? "primary_ends" : "primary_dies";
  const bool is_lost = replication.primary_is_lost();
  if (replication.primary_ends && replication.primary_dies) {
    return "replication: of primary_dies and primary_ends one can happen";
  }
  if (is_lost && scenario.node.replicas.low < 1) {
    return fmt::format("replication: {} needs node.replicas of at least 1", loss);
  }
  if (is_lost && scenario.weights[static_cast<size_t>(Family::kFlush)] > 0) {
    return fmt::format("replication: {} counts what replicas hold, workload.flush empties them",
                       loss);
  }
  if (is_lost && scenario.Checks("durable_prefix")) {
    return fmt::format(
        "checks: durable_prefix reads the first node back, which {} may end for good", loss);
  }
  if (scenario.Checks("wait_never_over_reports") && !is_lost) {
    return "checks: wait_never_over_reports needs replication.primary_dies or primary_ends";
  }
  if (scenario.Checks("end_keeps_all") && !replication.primary_ends) {
    return "checks: end_keeps_all needs replication.primary_ends";
  }
  if (scenario.Checks("end_keeps_all") && replication.chained_percent > 0) {
    return "checks: end_keeps_all asks the primary's own replicas, chained_percent must be 0";
  }
  if (scenario.Checks("roles_survive") && !replication.rewrites) {
    return "checks: roles_survive needs replication.rewrites";
  }
  return "";
}

std::string LayoutContradiction(const Scenario& scenario) {
  constexpr size_t kShardNodesMax = 6;
  const ShardZones shards = ParseShardZones(scenario.cluster.layout);
  if (scenario.drill.enabled()) return "cluster.layout: is not for a drill";
  if (scenario.cluster.shards.high > std::ssize(shards)) {
    return fmt::format("cluster.layout: has {} shards, fewer than cluster.shards", shards.size());
  }
  const auto odd = [](const auto& zones) { return zones.empty() || zones.size() > kShardNodesMax; };
  if (shards.empty() || std::ranges::any_of(shards, odd))
    return "cluster.layout: a shard has 1 to 6 nodes";
  for (const LayoutEntry& node : LayoutEntries(scenario.cluster.layout, shards.size())) {
    if (node.zone.empty()) return "cluster.layout: a role needs a zone, as in witness:c";
    if (!HoldsData(node.shard) && !scenario.cluster.seed_config)
      return "cluster.layout: witnesses and endpoints need cluster.seed_config = true";
  }
  return "";
}

// What no single key can say.
std::string Contradiction(const Scenario& scenario) {
  if (scenario.name.empty()) return "name: is missing";
  const std::string layout = scenario.cluster.layout.empty() ? "" : LayoutContradiction(scenario);
  if (!layout.empty()) return layout;
  for (const FaultRule& fault : scenario.faults) {
    if (fault.enabled() && fault.every_ns.low <= 0) return "faults: `every` must be above \"0s\"";
  }
  if (scenario.drill.enabled()) {
    const std::string wrong = DrillContradiction(scenario);
    return wrong.empty() && scenario.cluster.enabled() ? WorkloadContradiction(scenario) : wrong;
  }
  if (scenario.fleet.enabled()) return "fleet: is for the drill script in a cluster";
  const bool any_weight = std::any_of(std::begin(scenario.weights), std::end(scenario.weights),
                                      [](int64_t weight) { return weight > 0; });
  if (scenario.clients.count.high > 0 && !any_weight) {
    return "workload: clients need at least one weight above 0";
  }
  const bool any_fault = FirstFaultOutside(kNoFaults, scenario) != nullptr;
  if (scenario.weights[static_cast<size_t>(Family::kTyped)] > 0 ||
      scenario.weights[static_cast<size_t>(Family::kScript)] > 0) {
    for (const char* check : {"linearizability", "model_equality"}) {
      if (scenario.Checks(check)) {
        return fmt::format(
            "checks: {} knows strings only, workload.typed and workload.script write other types",
            check);
      }
    }
  }
  const std::string calm = std::string(kChecks[static_cast<size_t>(CheckId::kConnection)].name);
  if (scenario.Checks("durable_prefix")) {
    for (const char* other : {"linearizability", "model_equality"}) {
      if (scenario.Checks(other)) {
        return fmt::format("checks: {} is for a node that restarts empty, durable_prefix is not",
                           other);
      }
    }

    if (scenario.weights[static_cast<size_t>(Family::kLedger)] == 0) {
      return "checks: durable_prefix needs workload.ledger above 0";
    }
  }
  const std::string lost = ReplicationContradiction(scenario);
  if (!lost.empty()) return lost;
  for (const CheckRow& row : kChecks) {
    const FaultRow* const fault = FirstFaultOutside(row.tolerates, scenario);
    if (fault != nullptr && scenario.Checks(std::string(row.name)))
      return fmt::format("checks: {} does not tolerate the fault {}", row.name, fault->name);
  }
  const bool clocks_lie = FirstFaultOutside(~kClockFaults, scenario) != nullptr;
  const bool expiry = scenario.weights[static_cast<size_t>(Family::kExpiry)] > 0;
  if (clocks_lie && expiry && scenario.Checks("linearizability")) {
    return "checks: linearizability judges workload.expiry by the clocks, which clock faults make "
           "wrong";
  }
  const std::string mixed = ClusterContradiction(scenario);
  if (!mixed.empty()) return mixed;
  if (scenario.Checks(calm) && any_fault) return "checks: connection allows no faults";
  return "";
}

// Fills `checks` in where the file asks for all of them. What is wrong with its exceptions, or "".
std::string ChooseChecks(Scenario* scenario) {
  if (!scenario->judges_all) {
    return scenario->except.empty() ? "" : "except: is for checks = \"all\"";
  }
  std::vector<std::string> chosen;
  for (const CheckRow& row : kChecks) {
    scenario->checks = {std::string(row.name)};
    if (CanJudge(row.id, *scenario) && Contradiction(*scenario).empty()) {
      chosen.emplace_back(row.name);
    }
  }
  for (const CheckException& exception : scenario->except) {
    if (std::erase(chosen, exception.check) > 0) continue;
    scenario->checks.clear();
    // What is wrong with the whole scenario comes first: then no check applies.
    const std::string contradiction = Contradiction(*scenario);
    if (!contradiction.empty()) return contradiction;
    return fmt::format("except: {} does not judge such a scenario anyway", exception.check);
  }
  scenario->checks = std::move(chosen);
  return "";
}

// What no scenario holds, and dotted keys that nest without bound: toml++ 3.3 does not survive those (destroying the tables
// recurses).
std::string Unreadable(std::string_view text) {
  if (text.size() > kTextBytesMax) return "1: longer than 1 MiB";
  size_t line = 1;
  size_t dots = 0;
  size_t line_at = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto c = static_cast<unsigned char>(text[i]);
    const bool control = (c < ' ' && c != '\t' && c != '\n') || c == 0x7f;
    if (control) return fmt::format("{}: holds a byte that is no text", line);
    if (c == '\n' && !IsUtf8(text.substr(line_at, i - line_at))) break;
    if (c == '\n') line_at = i + 1;
    if (c == '\n') ++line;
    if (c == '\n') dots = 0;
    if (c == '.' && ++dots > kDotsInLineMax) {
      return fmt::format("{}: more than {} dots in a line", line, kDotsInLineMax);
    }
  }
  if (IsUtf8(text.substr(line_at))) return "";
  return fmt::format("{}: is in an old code page, not in UTF-8: save the file as UTF-8", line);
}

// Names the first character beyond ASCII that stands outside of quotes and comments in that line; "": there is none.
std::string StrayCharacter(std::string_view text, size_t line) {
  for (; line > 1 && text.find('\n') != text.npos; --line) text.remove_prefix(text.find('\n') + 1);
  char quote = 0;
  for (size_t i = 0; i < text.size() && text[i] != '\n' && (quote != 0 || text[i] != '#'); ++i) {
    const char c = text[i];
    if (quote == '"' && c == '\\') ++i;
    if (c == quote || (quote == 0 && (c == '"' || c == '\''))) quote = quote == 0 ? c : '\0';
    if (quote != 0 || static_cast<unsigned char>(c) < 0x80) continue;
    const std::string_view character = text.substr(i, Utf8CharacterBytes(text.substr(i)));
    return fmt::format(
        "{} stands outside of quotes; TOML has only the plain quotes, space and minus of ASCII",
        character == "\u00a0" ? "a no-break space" : fmt::format("the character {}", character));
  }
  return "";
}

struct Unit {
  std::string_view name;
  int64_t ns;
};
constexpr Unit kUnits[] = {
    {"ns", 1}, {"us", 1000}, {"ms", 1'000'000}, {"s", kSecond}, {"m", 60 * kSecond}};

// One number with its unit.
bool ParseDurationPart(std::string_view text, int64_t* ns) {
  const size_t unit_at = text.find_first_not_of("0123456789.");
  if (unit_at == std::string_view::npos || unit_at == 0) return false;
  const auto* unit = std::find_if(std::begin(kUnits), std::end(kUnits),
                                  [&](const Unit& u) { return u.name == text.substr(unit_at); });
  if (unit == std::end(kUnits)) return false;
  const std::string_view number = text.substr(0, unit_at);
  const size_t point = number.find('.');
  const std::optional<int64_t> whole = ParseInt64(number.substr(0, point));
  if (!whole || *whole > kDay / unit->ns) return false;
  *ns = *whole * unit->ns;
  if (point != std::string_view::npos) {
    int64_t digit_ns = unit->ns;
    for (const char digit : number.substr(point + 1)) {
      if (digit == '.' || digit_ns % 10 != 0) return false;
      digit_ns /= 10;
      *ns += (digit - '0') * digit_ns;
    }
  }
  return *ns <= kDay;
}

}  // namespace

absl::StatusOr<Scenario> ParseScenario(std::string_view bytes, std::string_view path) {
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) {
    return absl::InvalidArgumentError(fmt::format("{}:1: {}", path, MessageOf(text.status())));
  }
  const std::string unreadable = Unreadable(*text);
  if (!unreadable.empty()) {
    return absl::InvalidArgumentError(fmt::format("{}:{}", path, unreadable));
  }
  const AsciiForm ascii(*text);
  toml::table parsed;
  try {
    parsed = toml::parse(ascii.text(), path);
  } catch (const toml::parse_error& error) {
    std::string why = StrayCharacter(*text, error.source().begin.line);
    if (why.empty()) why = ascii.Original(std::string(error.description()));
    return absl::InvalidArgumentError(
        fmt::format("{}:{}: {}", path, error.source().begin.line, why));
  } catch (const AssertionOfToml&) {
    return absl::InvalidArgumentError(fmt::format("{}:1: is not TOML", path));
  }
  Scenario scenario;
  const std::vector<Row> rows = Vocabulary();
  Reader reader(path, rows, ascii);
  if (!reader.ReadTable(parsed, "", &scenario)) {
    return absl::InvalidArgumentError(reader.error());
  }
  if (!scenario.cluster.layout.empty() && !reader.lines().Has("cluster.shards")) {
    const int64_t shards = std::ssize(ParseShardZones(scenario.cluster.layout));
    scenario.cluster.shards = {shards, shards};
  }
  CompleteScript(&scenario);
  std::string contradiction = ChooseChecks(&scenario);
  if (contradiction.empty()) contradiction = Contradiction(scenario);
  if (!contradiction.empty()) {
    return absl::InvalidArgumentError(fmt::format("{}:1: {}", path, contradiction));
  }
  if (const std::optional<IdleKey> idle = FindIdleKey(scenario, reader.lines())) {
    return absl::InvalidArgumentError(
        fmt::format("{}:{}: {}: {}", path, idle->line, idle->key, idle->reason));
  }
  return scenario;
}

std::string ScenarioHelp() {
  const Scenario defaults;
  std::string help =
      "A scenario file is TOML. Times are text: \"1.5s\", \"20ms\", \"300us\", \"7ns\", \"2m\". "
      "Where [low, high]\nis allowed, each seed draws its own value.\n";
  help += kExampleStory;
  std::string section = "-";
  for (const Row& row : Vocabulary()) {
    if (row.section != section) {
      section = row.section;
      help += section.empty() ? "\n" : "\n[" + section + "]\n";
    }
    help += fmt::format("  {:<15} {}\n{:18}{}", row.key, row.doc, "", Allowed(row));
    if (IsTime(row.form) || row.form == Form::kNumber || row.form == Form::kNumberRange) {
      const Range range = row.get(defaults).range;
      const auto show = [&](int64_t value) {
        return IsTime(row.form) ? FormatDuration(value) : std::to_string(value);
      };
      help += "; default " + show(range.low);
      if (range.high != range.low) help += " to " + show(range.high);
    }
    help += "\n";
  }
  help += "\nChecks:\n";
  for (const CheckRow& check : kChecks) {
    help += fmt::format("  {:<16} {} (for {})\n", check.name, check.doc, ScopeText(check.scope));
  }
  return help;
}

bool ParseDuration(std::string_view text, int64_t* ns) {
  std::string packed;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool in_number = i > 0 && i + 1 < text.size() && text[i - 1] <= '9' && text[i + 1] <= '9';
    if (text[i] != ' ' || in_number) packed += text[i];
  }
  *ns = 0;
  std::string_view rest = packed;
  do {
    const size_t end = rest.find_first_of("0123456789", rest.find_first_not_of("0123456789."));
    int64_t part_ns = 0;
    if (!ParseDurationPart(rest.substr(0, end), &part_ns) || (*ns += part_ns) > kDay) return false;
    rest.remove_prefix(std::min(end, rest.size()));
  } while (!rest.empty());
  return true;
}

std::string FormatDuration(int64_t ns) {
  for (size_t i = 4; i > 0; --i) {
    const Unit& unit = kUnits[i - 1];
    if (ns != 0 && ns % unit.ns == 0) return std::to_string(ns / unit.ns) + std::string(unit.name);
  }
  return ns == 0 ? "0s" : std::to_string(ns) + "ns";
}

}  // namespace norn::scenarios
