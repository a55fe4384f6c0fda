#include "engine/keyspace/prefix_table.h"

#include <algorithm>
#include <cstring>
#include <tuple>

namespace norn {

void SortByMemory(std::vector<PrefixRow>& rows) {
  std::ranges::sort(rows, [](const PrefixRow& a, const PrefixRow& b) {
    return std::tie(b.sums.bytes, a.db.value, a.prefix) <
           std::tie(a.sums.bytes, b.db.value, b.prefix);
  });
}

void PrefixTable::Add(DbIndex db, std::string_view key, const KeySums& sums) {
  if (!key.starts_with(under_)) return;
  total_ += sums;
  std::string_view level = key.substr(under_.size(), kLevelBytesMax);
  if (const size_t colon = level.find(':'); colon != std::string_view::npos)
    level = level.substr(0, colon + 1);
  name_.assign(reinterpret_cast<const char*>(&db.value), sizeof(db.value)).append(level);
  Counts& counts = rows_[name_];
  counts.sums += sums;
  counts.weight += sums.bytes;
  if (rows_.size() > kRowsMax) DropLightRows();
}

void PrefixTable::DropLightRows() {
  std::vector<uint64_t> weights;
  weights.reserve(rows_.size());
  for (const auto& [name, counts] : rows_) weights.push_back(counts.weight);
  const auto median = weights.begin() + static_cast<ptrdiff_t>(weights.size() / 2);
  std::ranges::nth_element(weights, median);
  absl::erase_if(rows_, [&](const auto& row) { return row.second.weight <= *median; });
  for (auto& [name, counts] : rows_) counts.weight -= *median;
}

std::vector<PrefixRow> PrefixTable::Rows() const {
  std::vector<PrefixRow> rows;
  rows.reserve(rows_.size());
  for (const auto& [name, counts] : rows_) {
    DbIndex db;
    std::memcpy(&db.value, name.data(), sizeof(db.value));
    rows.push_back({.db = db, .prefix = name.substr(sizeof(db.value)), .sums = counts.sums});
  }
  SortByMemory(rows);
  return rows;
}

}  // namespace norn
