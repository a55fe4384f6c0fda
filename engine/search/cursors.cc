#include "engine/search/cursors.h"

#include <utility>

namespace norn::search {
namespace {

size_t BytesOfRow(const NamedValues& row) {
  size_t bytes = sizeof(NamedValues);
  for (const auto& [name, value] : row)
    bytes += sizeof(std::string) + name.size() + value.UsedBytes();
  return bytes;
}

}  // namespace

std::optional<uint64_t> Cursors::Open(Cursor cursor, uint64_t random) {
  if (open_.size() >= kCountMax) return std::nullopt;
  uint64_t id = 1 + (random >> 12);  // exact as a double, which some clients make of it
  while (open_.contains(id)) ++id;
  for (const NamedValues& row : cursor.rows) used_bytes_ += BytesOfRow(row);
  open_.emplace(id, std::move(cursor));
  return id;
}

std::optional<Cursors::Batch> Cursors::Read(uint64_t id, const Owner& owner, size_t count,
                                            Instant now) {
  Expire(now);
  const auto found = open_.find(id);
  if (found == open_.end() || found->second.owner != owner) return std::nullopt;
  Cursor& cursor = found->second;
  cursor.used = now;
  if (count > 0) cursor.count = count;
  Batch batch;
  for (; !cursor.rows.empty() && batch.rows.size() < cursor.count; cursor.rows.pop_front()) {
    used_bytes_ -= BytesOfRow(cursor.rows.front());
    batch.rows.push_back(std::move(cursor.rows.front()));
  }
  batch.more = !cursor.rows.empty();
  if (!batch.more) Erase(found);
  return batch;
}

bool Cursors::Close(uint64_t id, const Owner& owner) {
  const auto found = open_.find(id);
  if (found == open_.end() || found->second.owner != owner) return false;
  Erase(found);
  return true;
}

void Cursors::Expire(Instant now) {
  for (auto cursor = open_.begin(); cursor != open_.end();) {
    cursor =
        now - cursor->second.used > cursor->second.idle_max ? Erase(cursor) : std::next(cursor);
  }
}

Cursors::ById::iterator Cursors::Erase(ById::iterator cursor) {
  for (const NamedValues& row : cursor->second.rows) used_bytes_ -= BytesOfRow(row);
  return open_.erase(cursor);
}

}  // namespace norn::search
