#include "engine/keyspace/cold_mover.h"

#include <optional>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/work.h"

namespace norn {
namespace {

using tier::ColdAddress;
using Purpose = tier::PageWriter::Purpose;

constexpr size_t kEntriesPerScan = 8;
// The work (engine/base/work.h) between two yields.
constexpr size_t kMoverTurnUnits = 1024;
constexpr size_t kUnitsPerRecord = 4;
// A block is written after this much searching, even if it is short.
constexpr size_t kSearchUnitsMax = 64 * kMoverTurnUnits;
constexpr size_t kPagesCleanedAtOnce = 8;
constexpr size_t kCleanedBlockBytes = size_t{256} * 1024;

// Yields after each turn of work.
class MoverTurn {
 public:
  explicit MoverTurn(MoverDataset& dataset) : dataset_(dataset) {}

  void Spend(size_t units) {
    units_ += units;
    if (units_ < kMoverTurnUnits) return;
    units_ = 0;
    dataset_.GiveWay();
  }

 private:
  MoverDataset& dataset_;
  size_t units_ = 0;
};

// Calls visit(index, key) for the first `count` records.
void ForEachKey(MoverDataset& dataset, std::string_view records, size_t count,
                absl::FunctionRef<void(size_t, const Key&)> visit) {
  MoverTurn turn(dataset);
  for (size_t index = 0; index < count; ++index) {
    const tier::Record record = tier::ParseRecord(records).value();
    records.remove_prefix(record.whole.size());
    visit(index, dataset.MakeKey(record.key));
    NoteWork(kUnitsPerRecord);
    turn.Spend(kUnitsPerRecord);
  }
  dataset.Leave();
}

// Returns the database whose entry refers to the record, with its keyspace entered, or null. Sets
// `was_locked` if the key's partition cannot be entered.
Db* OwnerOf(MoverDataset& dataset, const Key& key, ColdAddress address, bool& was_locked) {
  Keyspace* const keyspace = dataset.Enter(dataset.PartitionOf(key));
  was_locked |= keyspace == nullptr;
  for (uint32_t index = 0; keyspace != nullptr && index < keyspace->databases_used(); ++index) {
    Db* const db = keyspace->FindDb(DbIndex{index});
    if (db != nullptr && db->Refers(key, address)) return db;
  }
  return nullptr;
}

void NextPartition(MoverPass& pass, uint32_t count) {
  pass.db = 0;
  pass.cursor = 0;
  pass.ended = ++pass.partition == count;
}

}  // namespace

absl::Status ColdMover::MoveSome(std::span<MoverDataset* const> datasets, MoverPass& pass,
                                 size_t block_bytes) {
  CHECK(!pass.ended);
  absl::Status cleaned;
  has_pinned_page_ = false;
  for (size_t count = 0; count < kPagesCleanedAtOnce && cleaned.ok(); ++count) {
    const tier::PageWriter::Survey survey = writer_.SurveyPages();
    has_pinned_page_ |= survey.has_pinned_page;
    if (!survey.page_to_clean) break;
    cleaned = Clean(datasets, *survey.page_to_clean);
  }
  MoverDataset& dataset = *datasets[0];
  Block block{.wanted_bytes = block_bytes};
  MoverTurn turn(dataset);
  for (size_t units = 0;
       !pass.ended && block.records.size() < block_bytes && units < kSearchUnitsMax;) {
    const size_t spent = CopySome(dataset, pass, block);
    units += spent;
    turn.Spend(spent);
  }
  dataset.Leave();
  if (block.origins.empty()) return absl::OkStatus();
  std::vector<ColdAddress> written;
  absl::Status status = writer_.Append(block.records, Purpose::kNewValues, &written);
  if (tier::IsNoFreePage(status)) {
    writer_.ForgetAttempts();
    if (has_pinned_page_ || absl::IsAborted(cleaned))
      status = absl::AbortedError("no page of the file is free yet");
  }
  ForEachKey(dataset, block.records, written.size(), [&](size_t index, const Key& key) {
    const Origin& origin = block.origins[index];
    Keyspace* const keyspace = dataset.Enter(origin.partition);
    if (keyspace == nullptr || keyspace->dataset_version() != origin.dataset_version) return;
    if (!keyspace->db(origin.db).MakeCold(key, written[index])) return;
    ++pass.moved_values;
    store_.file().Add(tier::Counter::kMovedBytes,
                      static_cast<int64_t>(written[index].size_bytes()));
  });
  return status;
}

size_t ColdMover::CopySome(MoverDataset& dataset, MoverPass& pass, Block& block) {
  Keyspace* const keyspace = dataset.Enter(pass.partition);
  if (keyspace == nullptr || pass.db >= keyspace->databases_used()) {
    NextPartition(pass, dataset.partition_count());
    return 1;
  }
  // From here on, the mark of a saved entry refers to this block's record.
  keyspace->late_values().Forget();
  const Db* const db = keyspace->FindDb(DbIndex{pass.db});
  const size_t bytes_before = block.records.size();
  size_t entries = 0;
  const auto visit = [&](const Entry& entry) {
    ++entries;
    if (!dataset.Spares(entry) && Copy(*keyspace, entry, pass, block))
      block.origins.push_back({pass.partition, db->index(), keyspace->dataset_version()});
  };
  pass.cursor = db == nullptr ? 0 : db->Scan(pass.cursor, kEntriesPerScan, visit);
  if (pass.cursor == 0) ++pass.db;
  NoteWork(entries);
  return 1 + entries + (block.records.size() - bytes_before) / 100;
}

bool ColdMover::Copy(Keyspace& keyspace, const Entry& entry, MoverPass& pass, Block& block) {
  Movable movable = entry.MovableEmbedded();
  if (pass.takes == MoverPass::Takes::kAll) {
    movable = store_.SizesOf(entry);
  } else if (!movable) {
    movable = store_.MovableOutside(entry);
  }
  if (!movable || movable.gain() > pass.gain_min) return false;
  // The marks are no part of the value, so setting them is no change of the table.
  auto* const marked = const_cast<Entry*>(&entry);
  const bool was_idle = entry.IsIdle();
  EntryBuilder::MarkIdle(marked);
  if (!was_idle && pass.takes == MoverPass::Takes::kIdle) return false;
  // The next pass takes the rest, if one scan has met many large values.
  if (block.records.size() >= 2 * block.wanted_bytes) return false;
  if (keyspace.held().Find(entry) != nullptr) return false;
  store_.AppendRecord(entry, &block.records);
  EntryBuilder::MarkSaved(marked);
  return true;
}

absl::Status ColdMover::Clean(std::span<MoverDataset* const> datasets, size_t page) {
  NORN_COVER("tier_cleans_page");
  absl::Status status;
  bool was_locked = false;
  for (MoverDataset* const dataset : datasets) {
    if (store_.file().ReferencedBytes(page) == 0) break;
    std::string records;
    std::vector<ColdAddress> old;
    const auto write = [&] {
      dataset->Leave();
      std::vector<ColdAddress> written;
      status = writer_.Append(records, Purpose::kCleaning, &written);
      ForEachKey(*dataset, records, written.size(), [&](size_t index, const Key& key) {
        if (Db* const db = OwnerOf(*dataset, key, old[index], was_locked))
          db->Relocate(key, old[index], written[index]);
      });
      records.clear();
      old.clear();
    };
    MoverTurn turn(*dataset);
    writer_.ForEachRecord(page, [&](ColdAddress address, const tier::Record& record) {
      if (!status.ok()) return;
      if (OwnerOf(*dataset, dataset->MakeKey(record.key), address, was_locked) != nullptr) {
        records.append(record.whole);
        old.push_back(address);
      }
      const size_t units = kUnitsPerRecord + record.whole.size() / 400;
      NoteWork(units);
      turn.Spend(units);
      if (records.size() >= kCleanedBlockBytes) write();
    });
    if (!status.ok()) break;
    write();
  }
  for (MoverDataset* const dataset : datasets) dataset->Leave();
  if (!was_locked) return status;
  writer_.CleanAgain(page);  // V7
  return absl::AbortedError("a partition is locked");
}

}  // namespace norn
