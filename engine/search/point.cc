#include "engine/search/point.h"

#include <algorithm>
#include <cmath>
#include <numbers>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/search/letters.h"

namespace norn::search {
namespace {

constexpr double kEarthRadiusM = 6372797.560856;
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

}  // namespace

bool Point::IsValid() const { return std::fabs(longitude) <= 180 && std::fabs(latitude) <= 90; }

std::optional<Point> ParsePoint(std::string_view text) {
  text = Trimmed(text);
  const size_t cut = text.find(',') != std::string_view::npos ? text.find(',') : text.find(' ');
  if (cut == std::string_view::npos) return std::nullopt;
  const std::optional<double> longitude = ParseDouble(Trimmed(text.substr(0, cut)));
  const std::optional<double> latitude = ParseDouble(Trimmed(text.substr(cut + 1)));
  if (!longitude || !latitude || !Point{*longitude, *latitude}.IsValid()) return std::nullopt;
  return Point{*longitude, *latitude};
}

double MetersBetween(Point a, Point b) {
  const double north = std::sin((b.latitude - a.latitude) * kRadiansPerDegree / 2);
  const double east = std::sin((b.longitude - a.longitude) * kRadiansPerDegree / 2);
  const double haversine = north * north + std::cos(a.latitude * kRadiansPerDegree) *
                                               std::cos(b.latitude * kRadiansPerDegree) * east *
                                               east;
  return 2 * kEarthRadiusM * std::asin(std::sqrt(std::min(haversine, 1.0)));
}

Range LatitudesAround(Point center, double radius_m) {
  constexpr double kRoundingDegrees = 1e-9;
  const double degrees = radius_m / kEarthRadiusM / kRadiansPerDegree + kRoundingDegrees;
  return {center.latitude - degrees, center.latitude + degrees};
}

std::optional<double> MetersPer(std::string_view unit) {
  if (WordIs(unit, "m")) return 1;
  if (WordIs(unit, "km")) return 1000;
  if (WordIs(unit, "mi")) return 1609.34;
  if (WordIs(unit, "ft")) return 0.3048;
  return std::nullopt;
}

}  // namespace norn::search
