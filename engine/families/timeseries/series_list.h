#pragma once
// The reply of TS._FETCH ... LIST: which series have samples in a range, in one text. Pure.
//
//   list     { key  samples  labels }...       a text follows its length; numbers are varints
//   labels   { name  value }...                sorted by name, each name once

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/base/varint_codec.h"
#include "engine/keyspace/label_index.h"

namespace norn::timeseries {

// The error, behind "ERR TSDB: ", if the series take more bytes than LIST allows.
inline constexpr std::string_view kListTooLong = "the list of series is too long";

// Returns what a series counts against that limit: about its size in a Selection.
inline size_t ListedBytes(std::string_view key, const LabelSet& labels) {
  return 200 + key.size() + labels.bytes();
}

// Views of a list.
struct ListedSeries {
  std::string_view key;
  uint64_t samples;
  std::string_view labels;
};

void AppendListed(std::string_view key, uint64_t samples, const LabelSet& labels,
                  VarintEncoder& list);
ListedSeries ReadListed(VarintDecoder& list);

std::vector<Label> LabelsOfListed(const ListedSeries& series);
// The order of Prometheus: label by label, each by name and then by value. The key breaks a tie.
bool ListedBefore(const ListedSeries& a, const ListedSeries& b);

}  // namespace norn::timeseries
