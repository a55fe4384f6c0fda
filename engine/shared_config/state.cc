#include "engine/shared_config/state.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/base/versioned_records.h"

namespace norn::shared_config {
namespace {

bool IsTombstone(const Record& record) { return !record.value; }

bool MergeTable(Table& own, const Table& other) {
  bool changed = other.floor > own.floor;
  if (changed) {
    own.floor = other.floor;
    std::erase_if(own.records, [&](const auto& mine) { return mine.second.version <= own.floor; });
  }
  for (const auto& [name, record] : other.records) {
    if (other.floor < own.floor && record.version <= own.floor) continue;
    changed |= TakeIfWinner(own.records, name, record);
  }
  return changed;
}

// Returns the table without its older tombstones; an empty one if it has few.
Table WithoutOldTombstones(const Table& table, size_t tombstones_max) {
  if (OldTombstones(table.records, tombstones_max, IsTombstone).empty()) return {};
  Table pruned = table;
  const uint64_t last = OldTombstones(table.records, tombstones_max / 2, IsTombstone).back().first;
  pruned.floor = std::max(last, table.floor + 1);
  std::erase_if(pruned.records, [&](const auto& entry) {
    return IsTombstone(entry.second) && entry.second.version <= pruned.floor;
  });
  return pruned;
}

}  // namespace

std::string_view NameOf(Kind kind) {
  constexpr std::array<std::string_view, kKinds.size()> kNames = {"users", "options", "libraries",
                                                                  "scripts"};
  return kNames.at(static_cast<size_t>(kind));
}

bool Record::WinsOver(const Record& other) const {
  return std::tie(version, origin, value) > std::tie(other.version, other.origin, other.value);
}

const Record* State::Find(Kind kind, std::string_view name) const {
  const auto found = table(kind).records.find(name);
  return found == table(kind).records.end() ? nullptr : &found->second;
}

uint64_t State::LastVersion() const {
  uint64_t last = 0;
  for (const Table& one : tables_) last = std::max({last, one.floor, LastVersionOf(one.records)});
  return last;
}

size_t State::LiveCount(Kind kind) const {
  return static_cast<size_t>(std::ranges::count_if(
      table(kind).records, [](const auto& entry) { return !IsTombstone(entry.second); }));
}

size_t State::LiveBytes(Kind kind) const {
  size_t bytes = 0;
  for (const auto& [name, record] : table(kind).records) {
    if (record.value) bytes += name.size() + record.value->size();
  }
  return bytes;
}

bool State::Merge(const State& other) {
  bool changed = false;
  for (const Kind kind : kKinds) changed |= MergeTable(table(kind), other.table(kind));
  return changed;
}

absl::Status State::CheckLimits(const Change& change) const {
  const size_t count_before = LiveCount(change.kind);
  const size_t bytes_before = LiveBytes(change.kind);
  size_t count = count_before;
  size_t bytes = bytes_before;
  for (const auto& [name, value] : change.values) {
    if (name.size() > kNameBytesMax) {
      return absl::InvalidArgumentError(
          fmt::format("a name that all nodes share has at most {} bytes", kNameBytesMax));
    }
    if (const Record* old = Find(change.kind, name); old != nullptr && old->value) {
      --count;
      bytes -= name.size() + old->value->size();
    }
    if (!value) continue;
    ++count;
    bytes += name.size() + value->size();
  }
  if (count <= std::max(count_before, kLiveRecordsMax) &&
      bytes <= std::max(bytes_before, kLiveBytesMax)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      fmt::format("a cluster shares at most {} {}, of {} bytes in all", kLiveRecordsMax,
                  NameOf(change.kind), kLiveBytesMax));
}

State State::Delta(const Change& change, uint64_t version, std::string_view origin,
                   size_t tombstones_max) const {
  CHECK(version > LastVersion());
  State delta;
  Table& changed = delta.table(change.kind);
  changed = change.clears ? Table{.floor = version}
                          : WithoutOldTombstones(table(change.kind), tombstones_max);
  for (const auto& [name, value] : change.values) {
    changed.records[name] = {.version = version, .origin = std::string(origin), .value = value};
  }
  return delta;
}

}  // namespace norn::shared_config
