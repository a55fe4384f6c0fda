#pragma once
// Points on the earth, in degrees.

#include <optional>
#include <string_view>

#include "engine/search/number_index.h"

namespace norn::search {

struct Point {
  double longitude = 0;
  double latitude = 0;

  bool IsValid() const;
};

// Parses "longitude,latitude"; a blank may stand for the comma.
std::optional<Point> ParsePoint(std::string_view text);
// Returns the great-circle distance on the sphere that GEODIST uses.
double MetersBetween(Point a, Point b);
// Returns the latitudes that a circle may touch.
Range LatitudesAround(Point center, double radius_m);
// Returns the meters in one m, km, mi or ft.
std::optional<double> MetersPer(std::string_view unit);

}  // namespace norn::search
