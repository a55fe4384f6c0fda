#include "engine/exec/indexes/index_service.h"

#include <algorithm>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/command/access.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/indexes/live_index.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/turn_queue.h"
#include "engine/exec/partition/partition_set.h"
#include "engine/families/search/coordinator.h"
#include "engine/families/search/key_reader.h"
#include "engine/fiber/spawn.h"
#include "engine/search/cursors.h"
#include "engine/search/index_cost.h"

namespace norn {
namespace {

// The number of keys that one backfill step reads under a partition lock. Queries wait while the
// index applies those keys.
constexpr Knob kBackfillStepKeys("index-step-keys", 32);
// The number of keys that FT.CREATE scans itself, so that an index over a small dataset is complete
// when the command replies.
constexpr Knob kKeysScannedAtOnce("index-scan-keys", 1024);
// Limits on the bytes of documents: for one backfill step, and for the initial scan in Begin.
constexpr size_t kBackfillStepBytes = 256 * 1024;
constexpr size_t kBytesScannedAtOnce = 1024 * 1024;
// If a load has this many indexes or more, the initial scan of each index is shortened.
constexpr size_t kIndexesScannedAtOnce = 4;
constexpr size_t kKeysPerLook = 4;
constexpr size_t kWorkPerDocument = 4;
constexpr Duration kWorkerPeriod = Duration::Millis(100);
// The interval between two exchanges of index definitions with another primary.
constexpr Duration kSpreadPeriod = Duration::Seconds(1);

// The fraction of the progress in FT.INFO that the scan accounts for, in a rebuild that also
// restores stored graphs.
constexpr double kShareOfScan = 0.9;

struct ChangedKey {
  DbIndex db;
  std::string key;
  uint64_t place;  // the sequence number of this change on its executor
};

// Keeps only the first change of each key, and sorts the changes in the order in which they were
// made. Documents then get their ids in the order of a transaction's writes, regardless of their
// partitions. That matters because the ids break ties and determine the shape of vector graphs.
void KeepFirstChanges(std::vector<const ChangedKey*>& changes) {
  std::ranges::sort(changes, {},
                    [](const ChangedKey* c) { return std::tie(c->db, c->key, c->place); });
  const auto same = [](const ChangedKey* a, const ChangedKey* b) {
    return a->db == b->db && a->key == b->key;
  };
  changes.erase(std::unique(changes.begin(), changes.end(), same), changes.end());
  std::ranges::stable_sort(changes, {}, &ChangedKey::place);
}

// Builds the index update for one key; `entry` is null if the key does not exist. TTLs are left to
// the queries, which know the current time.
LiveIndex::Update UpdateOf(const search::Definition& definition, std::string_view key,
                           const Entry* entry, int64_t expired_up_to_ms = INT64_MIN) {
  LiveIndex::Update update{std::string(key)};
  if (entry == nullptr) return update;
  const search::KeyReader reader(definition, *entry, expired_up_to_ms);
  if (!reader.IsMember()) return update;
  absl::StatusOr<search::Document> document = reader.Read();
  if (document.ok()) {
    update.document = *std::move(document);
  } else {
    update.failure = std::string(document.status().message());
  }
  return update;
}

// Builds the update from the key's present value, which stays cold if it is. `db` may be null.
LiveIndex::Update UpdateOfKey(const search::Definition& definition, const Db* db, const Key& key,
                              int64_t expired_up_to_ms = INT64_MIN) {
  const EntryRef found = db == nullptr ? EntryRef() : db->Peek(key);
  if (!found || !search::MayBeDocument(*found)) return UpdateOf(definition, key.bytes, nullptr);
  LiveIndex::Update update;
  const auto read = [&](const Entry& entry) {
    update = UpdateOf(definition, key.bytes, &entry, expired_up_to_ms);
  };
  ValueVisitor values(db->cold_store(), read);
  values(*found);
  values.Finish();
  return update;
}

// Returns the completed fraction of a backfill. The result stays below 1 until the backfill ends,
// even if keys were added after it began.
double ShareOf(const LiveIndex::Progress& progress) {
  if (progress.done) return 1;
  return static_cast<double>(progress.keys_seen) /
         static_cast<double>(std::max(progress.keys_total, progress.keys_seen + 1));
}

// Encodes the index's vector graphs in pieces, and calls `take` with each piece until `take`
// returns false. `take` runs without the index's lock, and a piece may be empty. Parks.
void ForEachGraphPiece(const search::CatalogEntry& entry,
                       absl::FunctionRef<bool(std::string_view piece)> take) {
  const search::Definition& definition = *entry.definition;
  if (std::ranges::none_of(definition.fields, search::HasGraph)) return;
  // While the graphs are being restored, the loaded pieces are more complete than the index.
  std::shared_ptr<const search::GraphPieces> loaded;
  entry.live->Read([&](const LiveIndex::State& state) {
    if (state.restorer != nullptr) loaded = state.restorer->pieces();
  });
  if (loaded != nullptr) {
    for (size_t at = 0; at < loaded->size() && take((*loaded)[at]);) ++at;
    return;
  }
  for (size_t field = 0; field < definition.fields.size(); ++field) {
    if (!search::HasGraph(definition.fields[field])) continue;
    // `end` never grows, so that documents added meanwhile cannot keep the loop from ending.
    search::DocId end = UINT32_MAX;
    for (search::DocId next = 0; next < end;) {
      std::string piece;
      const bool there = entry.live->Read([&](const LiveIndex::State& state) {
        search::Pace pace;
        end = std::min(end, state.index.doc_limit());
        piece = search::EncodeGraphPiece(state.index, definition, field, &next, pace);
        NoteWork(pace.steps() / 2);
      });
      if (!there || !take(piece)) return;
    }
  }
}

uint64_t BackfillBytesMax(const config::Options& options) {
  const uint64_t budget = config::BufferBudget(options);
  if (budget == 0) return INT64_MAX;
  const uint64_t backlog = std::min(static_cast<uint64_t>(options.repl_backlog_size), budget / 2);
  return config::DataCapacity(options) + budget / 4 * 3 - backlog;
}

absl::Status IndexDropped() {
  return absl::NotFoundError("Unknown index name: the index was dropped");
}

}  // namespace

// The state that each executor keeps for itself.
struct alignas(64) IndexService::Local {
  std::shared_ptr<const search::Catalog> catalog;
  uint64_t catalog_version = 0;
  // The indexes for which this executor has queued batches since its last CatchUp.
  std::vector<std::shared_ptr<LiveIndex>> behind;
  std::vector<std::unique_ptr<search::WalkScratch>> scratches;
  TurnQueue queries;
  uint64_t changes = 0;  // the number of changes that this executor has made to indexed keys
};

// Collects the keys of one partition that have changed since the last Publish. The partition's lock
// guards the feed.
class IndexService::Feed final : public SearchListener {
 public:
  Feed(IndexService& service, const Keyspace& keyspace) : service_(service), keyspace_(keyspace) {}

  SearchControl& control() override { return service_; }

  void KeyChanged(DbIndex db, std::string_view key) override {
    if (__builtin_expect(!service_.active_, 1)) return;
    if (!keys.empty() && keys.back().db == db && keys.back().key == key) return;
    for (const search::CatalogEntry& entry : service_.catalog_->entries) {
      if (entry.db != db || !entry.definition->Covers(key)) continue;
      keys.push_back({db, std::string(key), service_.Here().changes++});
      return;
    }
  }
  // There is nothing to record: commands that change whole databases also change the catalog.
  void DbChanged(DbIndex) override {}
  // Called while the slot's keys still exist, so they can be listed.
  void SlotCleared(DbIndex db, SlotId slot) override {
    if (!service_.active_) return;
    keyspace_.FindDb(db)->VisitSlot(slot, SIZE_MAX,
                                    [&](const Entry& entry) { KeyChanged(db, entry.key()); });
  }

  std::vector<ChangedKey> keys;
  uint64_t publication = 0;  // the number of the last publication with changes of this partition

 private:
  IndexService& service_;
  const Keyspace& keyspace_;
};

IndexService::IndexService(ExecutorState& first)
    : first_(first),
      executor_(first.env.executor()),
      catalog_(std::make_shared<const search::Catalog>()),
      cursors_(std::make_unique<search::Cursors>()) {
  for (uint32_t partition = 0; partition < first.shard_count; ++partition) {
    feeds_.push_back(std::make_unique<Feed>(*this, *first.keyspaces[partition]));
    first.keyspaces[partition]->set_change_listener(feeds_.back().get());
  }
  for (size_t i = 0; i < executor_.Count(); ++i) {
    locals_.push_back(std::make_unique<Local>());
    locals_.back()->catalog = catalog_;
  }
}

IndexService::~IndexService() {
  for (uint32_t partition = 0; partition < first_.shard_count; ++partition) {
    first_.keyspaces[partition]->set_change_listener(nullptr);
  }
}

IndexService::Local& IndexService::Here() { return *locals_[executor_.Current()]; }

uint64_t IndexService::UsedBytes() { return active_ ? used_bytes_.Load(executor_) : 0; }

uint64_t IndexService::BytesToBeFreed() {
  uint64_t bytes = 0;
  for (const search::CatalogEntry& entry : catalog_->entries) {
    if (entry.live != nullptr) bytes += entry.live->BytesToBeFreed();
  }
  return bytes;
}

void IndexService::WithLock(uint32_t partition, HeldTokens held, absl::FunctionRef<void()> work) {
  if (held == HeldTokens::kAll) return work();
  PartitionLock& lock = first_.partitions[partition]->lock();
  lock.Take(executor_, /*refusable=*/false);
  work();
  lock.Release(executor_);
}

// ---- writes ----

bool IndexService::Publish(std::span<const uint32_t> partitions) {
  const auto has_changes = [this](uint32_t partition) { return !feeds_[partition]->keys.empty(); };
  if (std::none_of(partitions.begin(), partitions.end(), has_changes)) return false;
  std::vector<const ChangedKey*> changes;
  for (const uint32_t partition : partitions) {
    for (const ChangedKey& change : feeds_[partition]->keys) changes.push_back(&change);
  }
  if (changes.size() > 1) KeepFirstChanges(changes);
  for (const search::CatalogEntry& entry : catalog_->entries) {
    LiveIndex::Batch batch{entry.definition};
    for (const ChangedKey* change : changes) {
      if (change->db != entry.db || !entry.definition->Covers(change->key)) continue;
      const Key key = first_.key_map.MakeKey(change->key);
      const Db* const db = &first_.keyspaces[first_.key_map.ShardOf(key)]->db(entry.db);
      batch.updates.push_back(UpdateOfKey(*entry.definition, db, key));
    }
    if (batch.updates.empty()) continue;
    entry.live->Queue(std::move(batch));  // X1
    std::vector<std::shared_ptr<LiveIndex>>& behind = Here().behind;
    if (std::find(behind.begin(), behind.end(), entry.live) == behind.end()) {
      behind.push_back(entry.live);
    }
  }
  // Count the publication only after queueing its batches. A reader that sees the new number is
  // then certain to apply them.
  const uint64_t publication = publications_.Add(executor_, 1);
  for (const uint32_t partition : partitions) {
    Feed& feed = *feeds_[partition];
    if (!feed.keys.empty()) feed.publication = publication;
    feed.keys.clear();
    if (feed.keys.capacity() > kBackfillStepKeys.value()) feed.keys.shrink_to_fit();
  }
  return true;
}

uint64_t IndexService::BytesForWrite(const CommandSpec& spec,
                                     std::span<const std::string_view> args, DbIndex db,
                                     uint64_t small_bytes) const {
  const uint64_t small_input = small_bytes / search::kIndexBytesPerByteMax;
  uint64_t arg_bytes = 0;
  for (const std::string_view arg : args) arg_bytes += arg.size();
  const bool has_long_args = spec.Has(kDenyOom) && arg_bytes > small_input;
  // COPY and RENAME give the value of their first key to their second.
  const bool may_copy = spec.Has(kRenamesKey) || spec.Has(kMayLeaveDb);
  if (!has_long_args && !may_copy) return 0;
  const KeyPositions keys = FindKeysForAccess(spec, args);
  EntryRef source;
  if (may_copy && keys.size() == 2) {
    const Key key = first_.key_map.MakeKey(args[keys[0].word]);
    source = first_.keyspaces[first_.key_map.ShardOf(key)]->db(db).FindAny(key);
  }
  uint64_t bytes = 0;
  for (const search::CatalogEntry& entry : catalog_->entries) {
    const search::Definition& definition = *entry.definition;
    const auto is_covered = [&](KeyPosition key) { return definition.Covers(args[key.word]); };
    if (entry.db != db || std::ranges::none_of(keys, is_covered)) continue;
    if (has_long_args) bytes += search::IndexBytesOfArgs(definition, args);
    if (!source || source->OutsideBytes() <= small_input || !is_covered(keys[1])) continue;
    if (const auto document = UpdateOf(definition, source->key(), &*source).document)
      bytes += search::IndexBytesOfDocument(definition, *document);
  }
  return bytes;
}

void IndexService::CatchUp() {
  for (const std::shared_ptr<LiveIndex>& live : std::exchange(Here().behind, {})) live->CatchUp();
}

// ---- the catalog ----

std::shared_ptr<const search::Catalog> IndexService::CurrentCatalog(HeldTokens held) {
  if (held == HeldTokens::kAll) return catalog_;
  Local& here = Here();
  if (catalog_version_.Load(executor_) != here.catalog_version) {
    WithLock(0, held, [&] {
      here.catalog = catalog_;
      here.catalog_version = catalog_version_.Load(executor_);
    });
  }
  return here.catalog;
}

void IndexService::Install(search::Catalog catalog, bool rebuilds) {
  if (first_.partitions == nullptr) {
    catalog_ = std::make_shared<const search::Catalog>(std::move(catalog));
    return;
  }
  if (!active_ && catalog.entries.empty() && catalog.definitions == catalog_->definitions)
    return;  // X4
  if (!rebuilds) Publish(EveryPartition(first_.shard_count));
  // Has the number of fields of each index that the new catalog has not been found to keep.
  std::unordered_map<const LiveIndex*, size_t> fields_before;
  for (const search::CatalogEntry& before : catalog_->entries) {
    fields_before.emplace(before.live.get(), before.definition->fields.size());
  }
  for (search::CatalogEntry& entry : catalog.entries) {
    const auto before = fields_before.extract(entry.live.get());
    // A definition that has only gained synonyms needs no backfill.
    if (before && before.mapped() == entry.definition->fields.size()) continue;
    Begin(entry, before ? before.mapped() : 0, rebuilds,
          rebuilds ? 1 + catalog.entries.size() / kIndexesScannedAtOnce : 1);
  }
  std::vector<std::shared_ptr<LiveIndex>> dropped;
  for (const search::CatalogEntry& before : catalog_->entries) {
    if (fields_before.contains(before.live.get())) dropped.push_back(before.live);
  }
  for (const std::shared_ptr<LiveIndex>& live : dropped) live->EndRebuild();
  catalog_ = std::make_shared<const search::Catalog>(std::move(catalog));
  active_ = !catalog_->entries.empty();
  catalog_version_.Add(executor_, 1);
  const uint64_t publication = publications_.Add(executor_, 1);
  for (const std::unique_ptr<Feed>& feed : feeds_) {
    feed->keys.clear();
    feed->publication = publication;
  }
  WakeWorker(std::move(dropped));
}

// Creates the index of a new catalog entry, or extends an index of `old_fields` fields to a new
// definition, and starts the backfill. The limits of the initial scan are divided by `sharers`.
// Requires all partition locks.
void IndexService::Begin(search::CatalogEntry& entry, size_t old_fields, bool rebuilds,
                         size_t sharers) {
  const uint32_t shard_count = first_.shard_count;
  if (entry.live == nullptr) {
    const search::Index::Settings settings{
        .by_slot = first_.slot_rules,
        .level_seed = NORN_PLANTED("search-graph") ? first_.key_map.hash_seed : 0,
        .full_vectors = false};
    entry.live =
        std::make_shared<LiveIndex>(executor_, *first_.memory, used_bytes_, *entry.definition,
                                    settings, [&node = first_.node] { node.AwaitMemory(); });
    entry.live->backfill().partition.bits = shard_count;
    if (rebuilds) {
      auto stored = graphs_.extract({entry.db.value, entry.name});
      entry.live->BeginRebuild(
          rebuilding_, *entry.definition,
          stored ? std::make_shared<search::GraphPieces>(std::move(stored.mapped())) : nullptr);
    }
  }
  if (entry.definition->skip_initial_scan && !rebuilds) {
    return entry.live->Queue({entry.definition});
  }
  LiveIndex::Backfill& backfill = entry.live->backfill();
  if (NORN_PLANTED("search-unawaited")) old_fields = rebuilds ? SIZE_MAX : old_fields;
  if (backfill.progress.done && (rebuilds || !entry.live->IsRebuilding())) {
    StoreWord(executor_, &backfill.is_load, rebuilds ? 1 : 0);
    StoreWord(executor_, &backfill.complete_fields, old_fields);
  }
  StoreWord(executor_, &backfill.partition, 0);
  backfill.cursor = 0;
  backfill.progress = {.done = false};
  for (uint32_t partition = 0; partition < shard_count; ++partition) {
    backfill.progress.keys_total += first_.keyspaces[partition]->CountShown(entry.db);
  }
  for (size_t bytes = 0; !backfill.progress.done && bytes < kBytesScannedAtOnce / sharers &&
                         backfill.progress.keys_seen < kKeysScannedAtOnce.value() / sharers;) {
    bytes += ScanSome(entry, static_cast<uint32_t>(LoadWord(executor_, &backfill.partition)));
  }
}

void IndexService::Adopt(IndexService& loaded) {
  graphs_.swap(loaded.graphs_);
  Install(*loaded.catalog_, /*rebuilds=*/true);
  // Return the unused graphs to `loaded`. They belong to indexes that a command in the AOF dropped.
  graphs_.swap(loaded.graphs_);
  for (const search::CatalogEntry& entry : catalog_->entries) {
    first_.log.Notice("Rebuilding the search index {} of database {}; FT.INFO shows the progress",
                      QuoteWord(entry.name), entry.db.value);
  }
}

std::vector<IndexService::Command> IndexService::DefiningCommands() const {
  std::vector<Command> commands;
  for (const search::CatalogEntry& entry : catalog_->entries) {
    commands.push_back({entry.db, entry.definition->args.ToVector()});
    commands.back().args.insert(commands.back().args.begin(), "FT.CREATE");
    for (const std::string& alias : entry.aliases) {
      commands.push_back({entry.db, {"FT.ALIASADD", alias, entry.name}});
    }
  }
  if (catalog_->definitions != nullptr) {
    commands.push_back({DbIndex{0}, {"FT._DEFINE", catalog_->definitions->Encode()}});
  }
  return commands;
}

// ---- backfill ----

// Scans the next keys of the backfill's current partition, and queues their documents. Returns the
// bytes of those documents. Requires that partition's lock.
size_t IndexService::ScanSome(const search::CatalogEntry& entry, uint32_t partition) {
  LiveIndex::Backfill& backfill = entry.live->backfill();
  LiveIndex::Batch batch{entry.definition};
  const Db* const db = first_.keyspaces[partition]->FindDb(entry.db);
  size_t bytes = 0;
  const auto read = [&](const Entry& key) {
    batch.updates.push_back(UpdateOf(*entry.definition, key.key(), &key));
    if (batch.updates.back().document) bytes += batch.updates.back().document->Bytes();
  };
  ValueVisitor values(first_.keyspaces[partition]->cold_store(), read);
  const auto visit = [&](const Entry& key) {
    ++backfill.progress.keys_seen;
    if (!entry.definition->Covers(key.key())) return;
    if (!key.IsCold() || search::MayBeDocument(key)) values(key);
  };
  size_t left = kBackfillStepKeys.value();
  do {
    const size_t count = std::min(left, kKeysPerLook);
    backfill.cursor = db == nullptr ? 0 : db->Scan(backfill.cursor, count, visit);
    values.Finish();
    left -= count;
  } while (backfill.cursor != 0 && left > 0 && bytes < kBackfillStepBytes);
  NoteWork(kBackfillStepKeys.value() - left + batch.updates.size() * kWorkPerDocument +
           bytes / 100);
  const uint32_t next = backfill.cursor == 0 ? partition + 1 : partition;
  backfill.progress.done = next == first_.shard_count;
  batch.progress = backfill.progress;
  entry.live->Queue(std::move(batch));
  StoreWord(executor_, &backfill.partition, next);
  return bytes;
}

// Runs one step of the backfill. Returns false if the backfill was complete or the index was
// dropped. Parks.
bool IndexService::BackfillSome(LiveIndex& live, HeldTokens held) {
  env::SharedWord* const at = &live.backfill().partition;
  const auto partition = static_cast<uint32_t>(LoadWord(executor_, at));
  if (partition == first_.shard_count) return false;
  bool listed = false;
  WithLock(partition, held, [&] {
    for (const search::CatalogEntry& entry : catalog_->entries) {
      if (entry.live.get() != &live) continue;
      listed = true;
      if (LoadWord(executor_, at) == partition) ScanSome(entry, partition);
    }
  });
  live.CatchUp();
  return listed;
}

// Runs one step of restoring the stored graphs, which follows the scan of a rebuild. Returns false
// when there is nothing left to do. Parks.
bool IndexService::RestoreSome(const search::CatalogEntry& entry) {
  if (!entry.live->IsRebuilding()) return false;
  if (const std::optional<LiveIndex::Restored> restored = entry.live->RestoreSome()) {
    PostCall(executor_, 0, [this, name = QuoteWord(entry.name), counts = *restored] {
      first_.log.Notice(
          "The search index {} has its stored graph: {} vectors kept their links, {} were linked "
          "again",
          name, counts.kept, counts.mended);
    });
  }
  return entry.live->IsRebuilding();
}

absl::Status IndexService::AwaitRebuild(const search::CatalogEntry& entry, size_t fields,
                                        HeldTokens held, search::Pace& pace) {
  if (entry.live == nullptr) return absl::OkStatus();
  LiveIndex::Backfill& backfill = entry.live->backfill();
  if (fields <= LoadWord(executor_, &backfill.complete_fields)) return absl::OkStatus();
  const auto is_full = [this] {
    const uint64_t bytes_max = backfill_bytes_max_.Load(executor_);
    return bytes_max != 0 && first_.memory->NodeBytes(executor_) > bytes_max;
  };
  for (;;) {
    if (LoadWord(executor_, &backfill.partition) == first_.shard_count) {
      if (!RestoreSome(entry)) break;
    } else if (LoadWord(executor_, &backfill.paused) != 0 || is_full()) {
      return absl::ResourceExhaustedError(
          "The index is incomplete, and its backfill waits for memory (maxmemory)");
    } else if (!BackfillSome(*entry.live, held)) {
      if (LoadWord(executor_, &backfill.partition) != first_.shard_count) return IndexDropped();
    }
    if (!pace.Step(search::Pace::kStepsPerPause)) break;
  }
  return absl::OkStatus();
}

// Returns true if a backfill must pause for lack of memory. Data from a primary or from a file is
// indexed even beyond maxmemory, as long as the process has room.
bool IndexService::IsOutOfMemory(bool is_load) {
  const config::Options& options = first_.options();
  if (config::DataCapacity(options) == 0) return false;
  const uint64_t bytes = first_.memory->NodeBytes(executor_);
  const bool follows = is_load || (first_.condition.replica && options.replica_ignore_maxmemory);
  if (!follows && options.maxmemory != 0 && bytes > DataLimit(first_)) return true;
  if (bytes > BackfillBytesMax(options)) return true;
  const config::ProcessThresholds thresholds = config::ThresholdsOf(options);
  return MeasureProcess(first_) > (is_load ? thresholds.max_bytes : thresholds.high_bytes);
}

void IndexService::WakeWorker(std::vector<std::shared_ptr<LiveIndex>> dropped) {
  PostCall(executor_, 0, [this, dropped = std::move(dropped)] {
    dropped_.insert(dropped_.end(), dropped.begin(), dropped.end());
    woken_ = true;
    if (!std::exchange(working_, true)) return SpawnFiber(executor_, [this] { Work(); });
    if (worker_.fiber != nullptr) executor_.Wake(worker_);
  });
}

// The body of the worker fiber on executor 0. The worker runs backfills, applies the updates that
// no client waits for (expiry and eviction), and frees dropped indexes. It ends when no index or
// cursor is left.
void IndexService::Work() {
  worker_ = executor_.Self();
  for (;;) {
    woken_ = false;
    const std::shared_ptr<const search::Catalog> catalog = CurrentCatalog(HeldTokens::kNone);
    bool busy = false;
    bool rebuild_paused = false;
    backfill_bytes_max_.Store(executor_, BackfillBytesMax(first_.options()));
    for (const search::CatalogEntry& entry : catalog->entries) {
      LiveIndex::Backfill& backfill = entry.live->backfill();
      const bool paused = IsOutOfMemory(LoadWord(executor_, &backfill.is_load) != 0);
      rebuild_paused |= paused && entry.live->IsRebuilding();
      StoreWord(executor_, &backfill.paused, paused ? 1 : 0);
      const bool worked =
          !paused && (BackfillSome(*entry.live, HeldTokens::kNone) || RestoreSome(entry));
      entry.live->CatchUp();
      if (worked && catalog->entries.size() > 1) executor_.Yield();
      busy |= worked;
    }
    rebuild_paused_.Store(executor_, rebuild_paused ? 1 : 0);
    if (!dropped_.empty()) {
      const std::shared_ptr<LiveIndex> live = dropped_.back();
      if (live->FreeSome()) std::erase(dropped_, live);
      busy = true;
    }
    bool needed = !catalog->entries.empty();
    if (needed && first_.node.peers() != nullptr) SpreadDefinitions();
    UseCursors([&](search::Cursors& cursors) {
      cursors.Expire(first_.env.clock().Now());
      needed |= !cursors.empty();
    });
    if (busy || woken_) {
      executor_.Yield();
    } else if (!needed) {
      break;
    } else {
      executor_.Park(first_.env.clock().Now() + kWorkerPeriod);
    }
  }
  worker_ = {};
  working_ = false;
}

// Starts an exchange of index definitions with another primary, if one is due. The exchange has its
// own fiber, so that an unresponsive node does not delay the backfills.
void IndexService::SpreadDefinitions() {
  if (first_.env.clock().Now() < spread_at_) return;
  spread_at_ = Instant::Never();
  spread_turn_ = spread_turn_ ? *spread_turn_ + 1 : first_.env.entropy().Next() >> 1;
  SpawnFiber(executor_, [this] {
    if (!first_.condition.replica) search::Coordinator(first_.node, *this).Spread(*spread_turn_);
    spread_at_ = first_.env.clock().Now() + kSpreadPeriod;
  });
}

SearchControl::Totals IndexService::Sum() {
  Totals totals{.indexes = catalog_->entries.size(), .used_bytes = UsedBytes()};
  if (catalog_version_.Load(executor_) == 0) return totals;
  for (const search::CatalogEntry& entry : catalog_->entries) {
    LiveIndex::Backfill& backfill = entry.live->backfill();
    const bool rebuilds = entry.live->IsRebuilding();
    totals.rebuilding += rebuilds ? 1 : 0;
    // Unlike backfill.progress, this word may be read under any partition's lock.
    const bool scanned = LoadWord(executor_, &backfill.partition) == first_.shard_count;
    totals.backfilling += scanned && !rebuilds ? 0 : 1;
    totals.paused += scanned ? 0 : LoadWord(executor_, &backfill.paused);
    totals.documents += entry.live->Documents();
    totals.failures += entry.live->Failures();
  }
  for (size_t i = 0; i < kSearchEvents; ++i) totals.events[i] = events_[i].Load(executor_);
  return totals;
}

void IndexService::Count(SearchEvent event) {
  events_[static_cast<size_t>(event)].Add(executor_, 1);
}

// ---- stored graphs ----

bool IndexService::OfferGraph(std::string_view record) {
  CHECK(first_.partitions == nullptr);
  const std::optional<search::GraphRecord> parsed = search::GraphRecord::Parse(record);
  if (parsed) graphs_[{parsed->db.value, std::string(parsed->index)}].emplace_back(parsed->piece);
  return parsed.has_value();
}

absl::Status IndexService::WriteGraphs(
    absl::FunctionRef<absl::Status(std::string_view record)> write) {
  if (catalog_version_.Load(executor_) == 0) return absl::OkStatus();  // X4
  const std::shared_ptr<const search::Catalog> catalog = CurrentCatalog(HeldTokens::kNone);
  absl::Status status;
  for (const search::CatalogEntry& entry : catalog->entries) {
    ForEachGraphPiece(entry, [&](std::string_view piece) {
      if (!piece.empty()) status = write(search::GraphRecord{entry.db, entry.name, piece}.Encode());
      executor_.Yield();
      return status.ok();
    });
    if (!status.ok()) break;
  }
  return status;
}

// ---- compaction ----

bool IndexService::CompactSome(absl::FunctionRef<bool(const void*, size_t)> is_stranded,
                               absl::FunctionRef<void(bool)> set_moving) {
  CHECK(executor_.Current() == 0);
  if (catalog_version_.Load(executor_) == 0) return false;  // X4
  const std::shared_ptr<const search::Catalog> catalog = CurrentCatalog(HeldTokens::kNone);
  if (compacted_entries_ >= catalog->entries.size()) {
    compacted_entries_ = compacted_numbers_ = 0;
    return false;
  }
  if (!catalog->entries[compacted_entries_].live->MoveSome(&compacted_numbers_, is_stranded,
                                                           set_moving)) {
    ++compacted_entries_;
    compacted_numbers_ = 0;
  }
  return true;
}

// ---- queries ----

absl::Status IndexService::Read(const search::CatalogEntry& entry, HeldTokens held,
                                absl::FunctionRef<void(const View&)> read) {
  if (entry.live == nullptr) return absl::UnavailableError("The index is being loaded");
  if (held == HeldTokens::kAll)
    Publish(EveryPartition(first_.shard_count));  // X2, within a transaction
  uint64_t mark = 0;
  auto& scratches = Here().scratches;
  const auto with_view = [&](const LiveIndex::State& state) {
    if (scratches.empty()) scratches.push_back(std::make_unique<search::WalkScratch>());
    std::unique_ptr<search::WalkScratch> scratch = std::move(scratches.back());
    scratches.pop_back();
    const bool backfilling = !state.progress.done || state.restorer != nullptr;
    read({.index = state.index,
          .scratch = *scratch,
          .mark = mark,
          .scanned = ShareOf(state.progress) * (state.restorer == nullptr ? 1 : kShareOfScan),
          .backfilling = backfilling,
          .paused = backfilling && LoadWord(executor_, &entry.live->backfill().paused) != 0,
          .failures = state.failures,
          .last_failure = state.last_failure,
          .last_failed_key = state.last_failed_key});
    scratches.push_back(std::move(scratch));
  };
  bool there = false;
  const auto in_turn = [&] {
    mark = publications_.Load(executor_);
    there = entry.live->Read(with_view);
  };
  held == HeldTokens::kAll ? in_turn() : Here().queries.Run(executor_, first_.env.clock(), in_turn);
  return there ? absl::OkStatus() : IndexDropped();
}

bool IndexService::Review(const search::CatalogEntry& entry, HeldTokens held,
                          std::span<const std::string> keys, int64_t expired_up_to_ms) {
  bool listed = true;
  for (const std::string& name : keys) {
    const Key key = first_.key_map.MakeKey(name);
    const uint32_t partition = first_.key_map.ShardOf(key);
    WithLock(partition, held, [&] {
      const auto current =
          std::ranges::find(catalog_->entries, entry.live, &search::CatalogEntry::live);
      listed = current != catalog_->entries.end();
      if (!listed) return;
      const Db* const db = first_.keyspaces[partition]->FindDb(current->db);
      LiveIndex::Batch batch{current->definition};
      batch.updates.push_back(UpdateOfKey(*current->definition, db, key, expired_up_to_ms));
      current->live->Queue(std::move(batch));  // X1
      NoteWork(kWorkPerDocument);
    });
    if (!listed) break;
  }
  return listed;
}

void IndexService::VisitShard(uint32_t partition, HeldTokens held, uint64_t mark,
                              absl::FunctionRef<void(bool unchanged)> visit) {
  const Feed& feed = *feeds_[partition];
  WithLock(partition, held, [&] { visit(feed.keys.empty() && feed.publication <= mark); });
}

void IndexService::UseCursors(absl::FunctionRef<void(search::Cursors&)> use) {
  cursors_lock_.Take(executor_, /*refusable=*/false);
  use(*cursors_);
  const uint64_t bytes = cursors_->UsedBytes();
  if (bytes != cursors_memory_.counted) {
    used_bytes_.Add(executor_, static_cast<int64_t>(bytes - cursors_memory_.counted));
    first_.memory->Count(executor_, cursors_memory_, bytes);
  }
  cursors_lock_.Release(executor_);
}

}  // namespace norn
