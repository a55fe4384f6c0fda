#include "scenarios/tools/explore/settings.h"
#include <algorithm>
#include <utility>
#include "absl/strings/str_split.h"
#include "engine/base/check.h"
#include "engine/base/number.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/vocabulary.h"

namespace norn::scenarios {
namespace {

int64_t NumberOfSetting(const Row& row, const std::string& text) {
  if (!IsTime(row.form)) return ParseInt64(text).value();
  int64_t ns = 0;
  CHECK(ParseDuration(text, &ns));
  return ns;
}

void SetKey(const Row& row, const std::string& text, Scenario* scenario) {
  Value value = row.get(*scenario);
  value.flag = text == "true";
  value.text = text;
  if (row.form == Form::kLines) value.words.push_back(text);
  if (row.form == Form::kEnding)
    value.ending = static_cast<Ending>(
        std::find(std::begin(kEndingNames), std::end(kEndingNames), text) - kEndingNames);
  if (IsTime(row.form) || IsRange(row.form) || row.form == Form::kNumber) {
    const std::vector<std::string> ends = absl::StrSplit(text, "..");
    value.range = {NumberOfSetting(row, ends.front()), NumberOfSetting(row, ends.back())};
  }
  row.set(*scenario, value);
}

void ApplySetting(const std::string& name, const std::string& value, Scenario* scenario) {
  static const std::vector<Row> kRows = Vocabulary();
  const size_t dot = name.rfind('.');
  const std::string section = dot == std::string::npos ? "" : name.substr(0, dot);
  const std::string key = name.substr(dot + 1);
  for (const Row& row : kRows) {
    if (row.section == section && row.key == key) return SetKey(row, value, scenario);
  }
  if (section == "except") {
    std::erase_if(scenario->except, [&key](const CheckException& one) { return one.check == key; });
    return scenario->except.push_back({key, value});
  }
  if (section == "replica") return SetOption(key, value, &scenario->node.replica_options);
  SetOption(name, value, &scenario->node.options);
}

}  // namespace

void ApplySettings(std::string_view settings, Prng& prng, Scenario* scenario) {
  const std::vector<std::string> groups = absl::StrSplit(std::string(settings), " ; ");
  const std::vector<std::string> group =
      absl::StrSplit(groups[prng.Below(groups.size())], ' ', absl::SkipEmpty());
  for (const std::string& setting : group) {
    const size_t equals = setting.find('=');
    CHECK(equals != std::string::npos);
    const std::vector<std::string> values = absl::StrSplit(setting.substr(equals + 1), '|');
    std::string value = values[prng.Below(values.size())];
    std::ranges::replace(value, '~', ' ');
    if (!value.empty()) ApplySetting(setting.substr(0, equals), value, scenario);
  }
}

void SetOption(std::string name, std::string value, std::vector<OptionChoice>* options) {
  std::erase_if(*options, [&name](const OptionChoice& set) { return set.name == name; });
  options->push_back({std::move(name), {std::move(value)}, 0});
  std::ranges::sort(*options, {}, &OptionChoice::name);
}

std::string OptionOf(const Scenario& scenario, std::string_view name) {
  const auto option = std::ranges::find(scenario.node.options, name, &OptionChoice::name);
  return option == scenario.node.options.end() ? "" : option->values[0];
}

Duration DrawSpan(Prng& prng, Duration least, Duration most) {
  Duration top = most;
  while (top > least * 4 && prng.Below(5) < 2) top = top / 4;
  return Duration::Micros(prng.Between(least.ns / 1000, top.ns / 1000));
}

const WorkloadRow* DrawWorkload(Prng& prng, const std::function<bool(const WorkloadRow&)>& fits) {
  const WorkloadRow* drawn = nullptr;
  int64_t total = 0;
  for (const WorkloadRow& row : WorkloadTable()) {
    if (row.weight == 0 || !fits(row)) continue;
    total += row.weight;
    if (prng.Between(1, total) <= row.weight) drawn = &row;
  }
  return drawn;
}

}  // namespace norn::scenarios
