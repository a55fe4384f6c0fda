#include "engine/keyspace/db_contents.h"

#include <algorithm>

#include "engine/keyspace/deleted_string.h"

namespace norn {

namespace {

// A slice has hundreds of entries, so even an object that DEL would free at once is too much for it.
constexpr size_t kEffortWithEntry = 8;

void FreeValueOf(const Entry& entry, std::vector<std::unique_ptr<Object>>* later) {
  if (later != nullptr &&
      DeletedString::IsWorthIt(entry, kEffortWithEntry * DeletedString::kStepBytes)) {
    later->push_back(std::make_unique<DeletedString>(entry.value().block()));
    return;
  }
  const bool waits = later != nullptr && entry.encoding() == Encoding::kObject &&
                     entry.object()->FreeEffort() > kEffortWithEntry;
  if (!waits) return EntryBuilder::FreeOutside(entry.value());
  later->emplace_back(entry.object());
}

}  // namespace

void CompressedSums::Add(const Entry& entry) {
  ++values;
  plain_bytes += StringMemoryBytes(entry.StringLength());
  stored_bytes += StringMemoryBytes(entry.compressed().size());
}

void CompressedSums::Remove(const Entry& entry) {
  --values;
  plain_bytes -= StringMemoryBytes(entry.StringLength());
  stored_bytes -= StringMemoryBytes(entry.compressed().size());
}

void DbContents::AddCompressed(const Entry& entry) {
  compressed.Add(entry);
  dictionaries.Add(entry.compressed());
}

void DbContents::RemoveCompressed(const Entry& entry) {
  compressed.Remove(entry);
  dictionaries.Remove(entry.compressed());
}

void DbContents::AddColdOrMovable(const Entry& entry) {
  cold.movable.Add(cold_store->MovableOutside(entry));
  cold.cold_bytes += entry.ColdBytes();
  if (entry.IsCold()) cold_store->file().AddValue(AddressOf(entry));
}

void DbContents::RemoveColdOrMovable(const Entry& entry) {
  cold.movable.Remove(cold_store->MovableOutside(entry));
  cold.cold_bytes -= entry.ColdBytes();
  if (entry.IsCold()) cold_store->file().RemoveValue(AddressOf(entry));
}

bool DbContents::FreeSome(size_t effort, std::vector<std::unique_ptr<Object>>* later) {
  if (tables.snapshot_running()) tables.EndSnapshot();
  // Without outside values and long keys entries need not be looked at: slabs go whole.
  const bool look = outside_count > 0 || pool.LargeCount() > 0;
  const auto free_one = [this, later](Entry& entry) {
    RemoveOutside(entry);
    if (held == nullptr || !held->Keep(entry)) FreeValueOf(entry, later);
    if (entry.SizeBytes() > EntryPool::kCellBytesMax) EntryBuilder::FreeShell(pool, &entry);
  };
  const size_t segments = look ? std::max<size_t>(effort / 256, 1) : effort;
  const bool cleared = look ? tables.ClearSome(segments, free_one) : tables.ClearSome(segments);
  if (!cleared) return false;
  return pool.DropSome(effort);
}

void DbContents::CheckInvariants(absl::FunctionRef<Key(std::string_view)> make_key) const {
  tables.CheckInvariants();
  pool.CheckInvariants();
  uint64_t entry_bytes = 0, found_outside_bytes = 0, found_outside_count = 0, deadlines = 0,
           timed = 0;
  CompressedSums found_compressed;
  SumsByType found_named_sums;
  ColdSums found_cold;
  MovableSums movable_embedded;
  const auto add = [&](const Entry& entry) {
    if (entry.IsCompressed()) found_compressed.Add(entry);
    entry_bytes += entry.SizeBytes();
    found_outside_bytes += entry.OutsideBytes();
    found_outside_count += entry.encoding() >= Encoding::kOutside ? 1 : 0;
    if (entry.type() == ValueType::kNamed) found_named_sums.Add(SumsOf(entry));
    found_cold.cold_bytes += entry.ColdBytes();
    if (cold_store != nullptr) found_cold.movable.Add(cold_store->MovableOutside(entry));
    movable_embedded.Add(entry.MovableEmbedded());
    const int64_t field_expiry_ms = FieldExpiryOf(entry);
    if (field_expiry_ms == kNoDeadline) return;
    CHECK(field_expiry.Contains({field_expiry_ms, make_key(entry.key())}));
    ++timed;
  };
  tables.ForEach([&](const Entry& entry) {
    add(entry);
    deadlines += entry.has_deadline() ? 1 : 0;
  });
  if (tables.slots() != nullptr) tables.slots()->ForEachDetached(add);
  CHECK(entry_bytes == pool.UsedBytes());
  CHECK(found_outside_bytes == outside_bytes);
  CHECK(found_outside_count == outside_count);
  CHECK(found_named_sums == named_sums);
  CHECK(found_compressed == compressed);
  CHECK(found_cold == cold);
  CHECK(movable_embedded == pool.movable());
  CHECK(deadlines == tables.marked_size());
  CHECK(timed == field_expiry.size());
  field_expiry.CheckInvariants();
  if (groups != nullptr) groups->CheckInvariants();
}

}  // namespace norn
