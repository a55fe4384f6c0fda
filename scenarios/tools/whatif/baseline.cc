// Reads what StudyJson wrote.

#include <cmath>
#include <optional>
#include <string>

#include "engine/base/number.h"
#include "engine/base/plain_text.h"
#include "scenarios/tools/explain/entry/json_input.h"
#include "scenarios/tools/whatif/study.h"

namespace norn::scenarios {
namespace {

// Above any figure, and safe to take a percentage of.
constexpr double kFigureMax = 1e12;

std::optional<int64_t> FigureAt(const JsonInput& json, const std::string& path, double scale) {
  const std::optional<double> value = ParseDouble(json.NumberAsWritten(path).value_or(""));
  if (!value || *value < 0 || *value > kFigureMax) return std::nullopt;
  return std::llround(*value * scale);
}

// By Measure. `row` is the path of a fault.
std::optional<std::array<int64_t, 2>> FiguresAt(const JsonInput& json, const std::string& row,
                                                const std::string& rank) {
  const auto outage_ms = FigureAt(json, row + "/outage/" + rank + "/seconds", 1000);
  std::optional<int64_t> lost = FigureAt(json, row + "/lost/" + rank + "/writes", 1);
  if (!outage_ms || !lost) return std::nullopt;
  if (const std::optional<std::string> shard = json.String(row + "/lost/" + rank + "/shard"))
    lost = shard == ValueText(kLostAllData, Measure::kLost) ? kLostAllData : kLostSinceSnapshot;
  return std::array{json.IsFalse(row + "/outage/" + rank + "/ended") ? kUnended : *outage_ms,
                    *lost};
}

}  // namespace

absl::StatusOr<Baseline> ReadBaseline(std::string_view bytes, std::string_view server) {
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return text.status();
  const absl::Status wrong =
      absl::InvalidArgumentError("is not what `norn-sim whatif --json` prints");
  const std::optional<JsonInput> json = JsonInput::Parse(*text);
  if (!json) return wrong;
  const std::string of_both = "/servers/" + std::string(server);
  const std::string top = json->Has(of_both) ? of_both : "";
  const auto first = FigureAt(*json, top + "/first_seed", 1);
  const auto last = FigureAt(*json, top + "/last_seed", 1);
  const auto rate = FigureAt(*json, top + "/writes_per_second", 1);
  const std::optional<size_t> rows = json->ArraySize(top + "/faults");
  if (!first || !last || !rate || !rows) return wrong;
  Baseline baseline{static_cast<uint64_t>(*first), static_cast<uint64_t>(*last), *rate, {}};
  baseline.knows_return = json->Has(top + "/server");
  if (server != json->String(top + "/server").value_or("norn"))
    return absl::InvalidArgumentError("has no figures of --server " + std::string(server));
  for (size_t index = 0; index < *rows; ++index) {
    const std::string row = top + "/faults/" + std::to_string(index);
    const std::optional<std::string> name = json->String(row + "/name");
    if (!name) return wrong;
    const auto p50 = FiguresAt(*json, row, "p50"), worst = FiguresAt(*json, row, "worst");
    const bool knows_shard_loss = json->Has(row + "/lost/worst/shard");
    if (p50 && worst) baseline.rows.push_back({*name, *p50, *worst, knows_shard_loss});
  }
  return baseline;
}

}  // namespace norn::scenarios
