#include "engine/meter/usage_table.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/hash.h"
#include "engine/base/varint_codec.h"

namespace norn::meter {
namespace {

constexpr std::string_view kUsageTableMagic = "norn-usage 1 ";
constexpr size_t kCellNumberBytesMax = 40;

std::string UsageFileHead(std::string_view body) {
  return fmt::format("{}{:016x}\n", kUsageTableMagic, HashBytes(body, 0));
}

Usage Greater(const Usage& a, const Usage& b) {
  return {std::max(a.commands, b.commands), std::max(a.extra_parts, b.extra_parts),
          std::max(a.delayed_us, b.delayed_us)};
}

}  // namespace

std::string Note::Encode() const {
  VarintEncoder out;
  out.Text(run);
  out.Uint(version);
  out.Uint(more ? 1 : 0);
  out.Uint(cells.size());
  for (const Cell& cell : cells) {
    out.Text(cell.user);
    out.Text(cell.node);
    out.Uint(cell.usage.commands);
    out.Uint(cell.usage.extra_parts);
    out.Uint(cell.usage.delayed_us);
  }
  out.Uint(shares ? 1 : 0);
  if (!shares) return out.Take();
  out.Uint(shares->size());
  for (const auto& [user, share] : *shares) {
    out.Text(user);
    out.Uint(share);
  }
  return out.Take();
}

// Bytes after the last field are a later release's.
std::optional<Note> Note::Decode(std::string_view bytes) {
  VarintDecoder in(bytes);
  Note note;
  note.run = in.Text();
  note.version = in.Uint();
  note.more = in.Uint(1) != 0;
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    Cell& cell = note.cells.emplace_back();
    cell.user = in.Text();
    cell.node = in.Text();
    cell.usage.commands = in.Uint();
    cell.usage.extra_parts = in.Uint();
    cell.usage.delayed_us = in.Uint();
  }
  if (in.Uint(1) != 0) note.shares.emplace();
  for (size_t left = note.shares ? in.Count() : 0; left > 0 && in.ok(); --left) {
    const std::string user(in.Text());
    const auto share = static_cast<uint32_t>(in.Uint(kWholeRate));
    if (share == 0) in.Fail();
    (*note.shares)[user] = share;
  }
  if (!in.ok()) return std::nullopt;
  return note;
}

void UsageTable::Count(const std::string& node, const UsageByUser& since_start) {
  for (const auto& [user, now] : since_start) {
    Usage& counted = counted_[user];
    const Usage later = Greater(counted, now);  // two gathers may end in the other order
    if (later == counted) continue;
    Usage sum{later.commands - counted.commands, later.extra_parts - counted.extra_parts,
              later.delayed_us - counted.delayed_us};
    counted = later;
    const Key key{user, node};
    if (const auto found = entries_.find(key); found != entries_.end())
      sum.Add(found->second.usage);
    Raise(key, sum);
  }
}

void UsageTable::Merge(const std::vector<Cell>& cells) {
  for (const Cell& cell : cells) Raise({cell.user, cell.node}, cell.usage);
}

void UsageTable::Raise(const Key& key, const Usage& usage) {
  const auto [at, is_new] = entries_.try_emplace(key);
  Entry& entry = at->second;
  const Usage greater = Greater(entry.usage, usage);  // M1
  if (!is_new && greater == entry.usage) return;
  by_version_.erase(entry.version);
  entry = {greater, ++version_};
  by_version_.emplace(version_, at);
}

Note UsageTable::ChangesSince(uint64_t since, size_t bytes_max) const {
  Note note{.version = version_};
  size_t bytes = 0;
  for (auto at = by_version_.upper_bound(since); at != by_version_.end(); ++at) {
    if (bytes >= bytes_max) {
      note.version = at->first - 1;
      note.more = true;
      break;
    }
    const auto& [key, entry] = *at->second;
    note.cells.push_back({key.first, key.second, entry.usage});
    bytes += key.first.size() + key.second.size() + kCellNumberBytesMax;
  }
  return note;
}

UsageByUser UsageTable::Sums() const {
  UsageByUser sums;
  for (const auto& [key, entry] : entries_) sums[key.first].Add(entry.usage);
  return sums;
}

std::map<std::string, Usage> UsageTable::CellsOf(const std::string& user) const {
  std::map<std::string, Usage> cells;
  for (auto at = entries_.lower_bound({user, ""}); at != entries_.end() && at->first.first == user;
       ++at) {
    cells.emplace(at->first.second, at->second.usage);
  }
  return cells;
}

std::string UsageTable::FileBytes() const {
  const std::string body = ChangesSince(0, SIZE_MAX).Encode();
  return UsageFileHead(body) + body;
}

bool UsageTable::MergeFile(std::string_view bytes) {
  const std::string_view body = bytes.substr(std::min(bytes.size(), UsageFileHead("").size()));
  if (!bytes.starts_with(UsageFileHead(body))) return false;
  const std::optional<Note> note = Note::Decode(body);
  if (note) Merge(note->cells);
  return note.has_value();
}

}  // namespace norn::meter
