#include "engine/families/tdigest/centroids.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <numbers>

namespace norn {
namespace {

constexpr double kNan = std::numeric_limits<double>::quiet_NaN();

// The natural logarithm for x >= 1, from operations that round alike everywhere: libraries differ in the last bit, which decides now
// and then whether two centroids are joined, and a replica must decide as its primary did.
double Ln(double x) {
  int exponent = 0;
  const double mantissa = std::frexp(x, &exponent);  // from 0.5 to 1
  const double y = (mantissa - 1) / (mantissa + 1);  // ln(mantissa) is 2 * artanh(y)
  double sum = 0;
  double power = y;
  for (int n = 1; n < 40; n += 2) {
    sum += power / n;
    power *= y * y;
  }
  return exponent * std::numbers::ln2 + 2 * sum;
}

Centroid Join(const Centroid& a, const Centroid& b) {
  const double weight = a.weight + b.weight;
  double mean = a.mean + (b.mean - a.mean) * b.weight / weight;
  if (!std::isfinite(mean)) mean = std::lerp(a.mean, b.mean, b.weight / weight);
  return {std::clamp(mean, a.mean, b.mean), weight};
}

// Between the middles of two centroids, so far from each. A single value lies where it is, and is not spread out.
double Between(const Centroid& left, double from_left, const Centroid& right, double from_right) {
  if (left.weight == 1) {
    if (from_left < 0.5) return left.mean;
    from_left -= 0.5;
  }
  if (right.weight == 1) {
    if (from_right <= 0.5) return right.mean;
    from_right -= 0.5;
  }
  return std::lerp(left.mean, right.mean, from_left / (from_left + from_right));
}

// Returns where `value` lies between `from` (0) and `to` (1), also if their difference overflows.
double InverseLerp(double from, double to, double value) {
  if (std::isinf(to - from)) return (value / 2 - from / 2) / (to / 2 - from / 2);
  return (value - from) / (to - from);
}

// Returns how many values lie between `end`, the minimum or maximum, and `value`. `next` is the centroid nearest to that end.
double TailBelow(double end, double value, const Centroid& next) {
  return value == end ? 0.5 : 1 + InverseLerp(end, next.mean, value) * (next.weight / 2 - 1);
}

}  // namespace

void MergeNeighbours(double compression, std::vector<Centroid>* centroids) {
  std::vector<Centroid>& all = *centroids;
  std::sort(all.begin(), all.end());
  double total = 0;
  for (const Centroid& centroid : all) total += centroid.weight;
  if (total <= 1) return;
  const double scale = compression / (2 * std::numbers::pi * total * Ln(total));
  const auto room = [total](double below) { return below / total * (1 - below / total); };
  double below = 0;  // the weight of those that are complete
  size_t last = 0;
  for (size_t i = 1; i < all.size(); ++i) {
    const Centroid joined = Join(all[last], all[i]);
    if (joined.weight * scale <= std::min(room(below), room(below + joined.weight))) {
      all[last] = joined;
    } else {
      below += all[last].weight;
      all[++last] = all[i];
    }
  }
  all.resize(last + 1);
}

double Distribution::Quantile(double part) const {
  if (centroids.empty()) return kNan;
  if (centroids.size() == 1) return centroids[0].mean;
  const double index = part * weight;
  if (index < 1) return min;
  if (index > weight - 1) return max;
  double middle = centroids[0].weight / 2;
  for (size_t i = 1; i < centroids.size(); ++i) {
    const Centroid& left = centroids[i - 1];
    const Centroid& right = centroids[i];
    const double next = middle + (left.weight + right.weight) / 2;
    if (index < next) return Between(left, std::max(0.0, index - middle), right, next - index);
    middle = next;
  }
  return max;
}

double Distribution::CountBelow(double value) const {
  if (value < min) return 0;
  if (value > max) return weight;
  const Centroid& first = centroids.front();
  const Centroid& last = centroids.back();
  if (centroids.size() == 1) return weight / 2;
  if (value < first.mean) return TailBelow(min, value, first);
  if (value > last.mean) return weight - TailBelow(max, value, last);
  double below = 0;
  size_t at = 0;
  while (centroids[at].mean < value) below += centroids[at++].weight;
  if (centroids[at].mean == value) {
    double equal = 0;
    for (; at < centroids.size() && centroids[at].mean == value; ++at) {
      equal += centroids[at].weight;
    }
    return below + equal / 2;
  }
  const Centroid& left = centroids[at - 1];
  const Centroid& right = centroids[at];
  const double from = below - (left.weight == 1 ? 0 : left.weight / 2);
  const double to = below + (right.weight == 1 ? 0 : right.weight / 2);
  return std::lerp(from, to, InverseLerp(left.mean, right.mean, value));
}

double Distribution::TrimmedMean(double low, double high) const {
  if (centroids.empty()) return kNan;
  if (centroids.size() == 1) return centroids[0].mean;
  const double from = std::floor(weight * low);
  const double to = std::ceil(weight * high);
  double below = 0, sum = 0, count = 0;
  for (const Centroid& centroid : centroids) {
    const double end = below + centroid.weight;
    const double within = std::max(0.0, std::min(end, to) - std::max(below, from));
    sum += centroid.mean * within;
    count += within;
    below = end;
  }
  return sum / count;
}

}  // namespace norn
