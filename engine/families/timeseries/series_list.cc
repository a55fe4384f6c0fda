#include "engine/families/timeseries/series_list.h"

#include <algorithm>

namespace norn::timeseries {

void AppendListed(std::string_view key, uint64_t samples, const LabelSet& labels,
                  VarintEncoder& list) {
  std::vector<Label> sorted;
  for (const Label label : labels) sorted.push_back(label);
  const auto by_name = [](const Label& a, const Label& b) { return a.name < b.name; };
  if (!std::is_sorted(sorted.begin(), sorted.end(), by_name)) {
    std::stable_sort(sorted.begin(), sorted.end(), by_name);
  }
  VarintEncoder texts;
  for (size_t i = 0; i < sorted.size(); ++i) {
    if (i > 0 && sorted[i].name == sorted[i - 1].name) continue;
    texts.Text(sorted[i].name);
    texts.Text(sorted[i].value);
  }
  list.Text(key);
  list.Uint(samples);
  list.Text(texts.Take());
}

ListedSeries ReadListed(VarintDecoder& list) {
  const std::string_view key = list.Text();
  const uint64_t samples = list.Uint();
  return {key, samples, list.Text()};
}

std::vector<Label> LabelsOfListed(const ListedSeries& series) {
  std::vector<Label> labels;
  for (VarintDecoder in(series.labels); !in.done();) {
    const std::string_view name = in.Text();
    labels.push_back({name, in.Text()});
  }
  return labels;
}

bool ListedBefore(const ListedSeries& a, const ListedSeries& b) {
  VarintDecoder of_a(a.labels), of_b(b.labels);
  while (!of_a.done() && !of_b.done()) {
    const std::string_view text = of_a.Text();
    if (const int order = text.compare(of_b.Text()); order != 0) return order < 0;
  }
  return of_a.done() && of_b.done() ? a.key < b.key : of_a.done();
}

}  // namespace norn::timeseries
