// Reads what StudyJson wrote.

#include <rapidjson/document.h>
#include <rapidjson/pointer.h>

#include <cmath>
#include <optional>
#include <string>

#include "engine/base/plain_text.h"
#include "scenarios/tools/whatif/study.h"

namespace norn::scenarios {
namespace {

// Above any figure, and safe to take a percentage of.
constexpr double kFigureMax = 1e12;

std::optional<int64_t> FigureAt(const rapidjson::Value& in, const std::string& path, double scale) {
  const rapidjson::Value* const value = rapidjson::Pointer(path.c_str()).Get(in);
  if (value == nullptr || !value->IsNumber()) return std::nullopt;
  if (value->GetDouble() < 0 || value->GetDouble() > kFigureMax) return std::nullopt;
  return std::llround(value->GetDouble() * scale);
}

// By Measure.
std::optional<std::array<int64_t, 2>> FiguresAt(const rapidjson::Value& row,
                                                const std::string& rank) {
  const auto outage_ms = FigureAt(row, "/outage/" + rank + "/seconds", 1000);
  std::optional<int64_t> lost = FigureAt(row, "/lost/" + rank + "/writes", 1);
  if (!outage_ms || !lost) return std::nullopt;
  const rapidjson::Value* const shard =
      rapidjson::Pointer(("/lost/" + rank + "/shard").c_str()).Get(row);
  if (shard != nullptr && shard->IsString())
    lost = shard->GetString() == ValueText(kLostAllData, Measure::kLost) ? kLostAllData
                                                                         : kLostSinceSnapshot;
  const rapidjson::Value* const ended =
      rapidjson::Pointer(("/outage/" + rank + "/ended").c_str()).Get(row);
  return std::array{ended != nullptr && ended->IsFalse() ? kUnended : *outage_ms, *lost};
}

}  // namespace

absl::StatusOr<Baseline> ReadBaseline(std::string_view bytes, std::string_view server) {
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return text.status();
  const absl::Status wrong =
      absl::InvalidArgumentError("is not what `norn-sim whatif --json` prints");
  rapidjson::Document whole;
  if (whole.Parse<rapidjson::kParseIterativeFlag>(text->data(), text->size()).HasParseError())
    return wrong;
  const std::string part = "/servers/" + std::string(server);
  const rapidjson::Value* const of_both = rapidjson::Pointer(part.c_str()).Get(whole);
  const rapidjson::Value& json = of_both != nullptr ? *of_both : whole;
  const auto first = FigureAt(json, "/first_seed", 1), last = FigureAt(json, "/last_seed", 1);
  const auto rate = FigureAt(json, "/writes_per_second", 1);
  const rapidjson::Value* const rows = rapidjson::Pointer("/faults").Get(json);
  if (!first || !last || !rate || rows == nullptr || !rows->IsArray()) return wrong;
  Baseline baseline{static_cast<uint64_t>(*first), static_cast<uint64_t>(*last), *rate, {}};
  const rapidjson::Value* const played = rapidjson::Pointer("/server").Get(json);
  baseline.knows_return = played != nullptr;
  if (server != (played != nullptr && played->IsString() ? played->GetString() : "norn"))
    return absl::InvalidArgumentError("has no figures of --server " + std::string(server));
  for (const rapidjson::Value& row : rows->GetArray()) {
    const rapidjson::Value* const name = rapidjson::Pointer("/name").Get(row);
    if (name == nullptr || !name->IsString()) return wrong;
    const auto p50 = FiguresAt(row, "p50"), worst = FiguresAt(row, "worst");
    const bool knows_shard_loss = rapidjson::Pointer("/lost/worst/shard").Get(row) != nullptr;
    if (p50 && worst) baseline.rows.push_back({name->GetString(), *p50, *worst, knows_shard_loss});
  }
  return baseline;
}

}  // namespace norn::scenarios
