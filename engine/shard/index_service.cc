#include "engine/shard/index_service.h"

#include <algorithm>
#include <utility>

#include "engine/families/search/key_reader.h"
#include "engine/fiber/spawn.h"
#include "engine/search/cursors.h"
#include "engine/shard/executor_state.h"
#include "engine/shard/live_index.h"
#include "engine/shard/routing.h"

namespace norn {
namespace {

// Keys that one step of a backfill reads under a token. Queries wait while the index takes them.
constexpr size_t kBackfillStepKeys = 32;
// Keys that FT.CREATE reads itself, so that an index over little data is complete when it replies.
constexpr size_t kKeysScannedAtOnce = 1024;
constexpr Duration kWorkerPeriod = Duration::Millis(100);

// Reads a key for an index. Deadlines are left to the queries, which know the time.
LiveIndex::Update UpdateOf(const search::Definition& definition, std::string_view key,
                           const Entry* entry) {
  LiveIndex::Update update{std::string(key)};
  if (entry == nullptr) return update;
  const search::KeyReader reader(definition, *entry, INT64_MIN);
  if (!reader.IsMember()) return update;
  absl::StatusOr<search::Document> document = reader.Read();
  if (document.ok()) {
    update.document = *std::move(document);
  } else {
    update.failure = std::string(document.status().message());
  }
  return update;
}

// Stays below 1 until the end, although keys may have come since the backfill began.
double ShareOf(const LiveIndex::Progress& progress) {
  if (progress.done) return 1;
  return static_cast<double>(progress.keys_seen) /
         static_cast<double>(std::max(progress.keys_total, progress.keys_seen + 1));
}

}  // namespace

// One shard's changes since they were last published. Under its token.
class IndexService::Feed final : public SearchListener {
 public:
  explicit Feed(IndexService& service) : service_(service) {}

  SearchControl& control() override { return service_; }

  void KeyChanged(DbIndex db, std::string_view key) override {
    if (__builtin_expect(!service_.active_, 1)) return;
    if (!keys.empty() && keys.back().first == db && keys.back().second == key) return;
    for (const search::CatalogEntry& entry : service_.catalog_->entries) {
      if (entry.db != db || !entry.definition->Covers(key)) continue;
      keys.emplace_back(db, key);
      return;
    }
  }
  // The commands that change whole databases change the catalog as well.
  void DbChanged(DbIndex) override {}
  // Only in a cluster, where no query runs.
  void SlotCleared(DbIndex, SlotId) override {}

  std::vector<std::pair<DbIndex, std::string>> keys;
  uint64_t publication = 0;  // the last one that had changes of this shard

 private:
  IndexService& service_;
};

struct alignas(64) IndexService::Local {
  std::shared_ptr<const search::Catalog> catalog;
  uint64_t catalog_version = 0;
  std::vector<std::shared_ptr<LiveIndex>> behind;  // have batches from this executor
  std::vector<std::unique_ptr<search::WalkScratch>> scratches;
};

IndexService::IndexService(ExecutorState& first)
    : first_(first),
      executor_(first.env.executor()),
      catalog_(std::make_shared<const search::Catalog>()),
      cursors_(std::make_unique<search::Cursors>()) {
  for (uint32_t shard = 0; shard < first.shard_count; ++shard) {
    feeds_.push_back(std::make_unique<Feed>(*this));
    first.keyspaces[shard]->set_change_listener(feeds_.back().get());
  }
  for (size_t i = 0; i < executor_.Count(); ++i) {
    locals_.push_back(std::make_unique<Local>());
    locals_.back()->catalog = catalog_;
  }
}

IndexService::~IndexService() {
  for (uint32_t shard = 0; shard < first_.shard_count; ++shard) {
    first_.keyspaces[shard]->set_change_listener(nullptr);
  }
}

IndexService::Local& IndexService::Here() { return *locals_[executor_.Current()]; }

uint64_t IndexService::UsedBytes() { return active_ ? used_bytes_.Load(executor_) : 0; }

void IndexService::WithToken(uint32_t shard, HeldTokens held, absl::FunctionRef<void()> work) {
  if (held == HeldTokens::kAll) return work();
  Token& token = first_.shards[shard]->token();
  token.Take(executor_, /*refusable=*/false);
  work();
  token.Release(executor_);
}

// ---- writes ----

bool IndexService::Publish(std::span<const uint32_t> shards) {
  const auto has_changes = [this](uint32_t shard) { return !feeds_[shard]->keys.empty(); };
  if (std::none_of(shards.begin(), shards.end(), has_changes)) return false;
  for (const uint32_t shard : shards) {
    auto& keys = feeds_[shard]->keys;
    std::sort(keys.begin(), keys.end());
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  }
  for (const search::CatalogEntry& entry : catalog_->entries) {
    LiveIndex::Batch batch{entry.definition};
    for (const uint32_t shard : shards) {
      Keyspace& keyspace = *first_.keyspaces[shard];
      for (const auto& [db, key] : feeds_[shard]->keys) {
        if (db != entry.db || !entry.definition->Covers(key)) continue;
        const EntryRef found = keyspace.db(db).FindAny(keyspace.MakeKey(key));
        batch.updates.push_back(UpdateOf(*entry.definition, key, found ? &*found : nullptr));
      }
    }
    if (batch.updates.empty()) continue;
    entry.live->Queue(std::move(batch));  // X1
    std::vector<std::shared_ptr<LiveIndex>>& behind = Here().behind;
    if (std::find(behind.begin(), behind.end(), entry.live) == behind.end()) {
      behind.push_back(entry.live);
    }
  }
  // Counted after the queues have it: a reader that has seen this number then applies it.
  const uint64_t publication = publications_.Add(executor_, 1);
  for (const uint32_t shard : shards) {
    Feed& feed = *feeds_[shard];
    if (!feed.keys.empty()) feed.publication = publication;
    feed.keys.clear();
    if (feed.keys.capacity() > kBackfillStepKeys) feed.keys.shrink_to_fit();
  }
  return true;
}

void IndexService::CatchUp() {
  for (const std::shared_ptr<LiveIndex>& live : std::exchange(Here().behind, {})) live->CatchUp();
}

// ---- the catalog ----

std::shared_ptr<const search::Catalog> IndexService::CurrentCatalog(HeldTokens held) {
  if (held == HeldTokens::kAll) return catalog_;
  Local& here = Here();
  if (catalog_version_.Load(executor_) != here.catalog_version) {
    WithToken(0, held, [&] {
      here.catalog = catalog_;
      here.catalog_version = catalog_version_.Load(executor_);
    });
  }
  return here.catalog;
}

void IndexService::Install(search::Catalog catalog, bool rebuilds) {
  if (first_.shards == nullptr) {
    catalog_ = std::make_shared<const search::Catalog>(std::move(catalog));
    return;
  }
  if (!active_ && catalog.entries.empty()) return;  // X4
  if (!rebuilds) Publish(EveryShard(first_.shard_count));
  std::vector<std::shared_ptr<LiveIndex>> dropped;
  for (const search::CatalogEntry& before : catalog_->entries) dropped.push_back(before.live);
  for (search::CatalogEntry& entry : catalog.entries) {
    std::erase(dropped, entry.live);
    const auto unchanged = [&](const search::CatalogEntry& before) {
      return before.live == entry.live && before.definition == entry.definition;
    };
    if (std::none_of(catalog_->entries.begin(), catalog_->entries.end(), unchanged)) {
      Begin(entry, rebuilds);
    }
  }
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

// Makes the index of a new entry, or extends it by a new definition, and begins its backfill. Requires every token.
void IndexService::Begin(search::CatalogEntry& entry, bool rebuilds) {
  const uint32_t shard_count = first_.shard_count;
  if (entry.live == nullptr) {
    entry.live =
        std::make_shared<LiveIndex>(executor_, *first_.memory, used_bytes_, *entry.definition);
    entry.live->backfill().shard.bits = shard_count;
  }
  if (entry.definition->skip_initial_scan && !rebuilds) {
    return entry.live->Queue({entry.definition});
  }
  LiveIndex::Backfill& backfill = entry.live->backfill();
  if (backfill.progress.done) StoreWord(executor_, &backfill.rebuilds, rebuilds ? 1 : 0);
  StoreWord(executor_, &backfill.shard, 0);
  backfill.cursor = 0;
  backfill.progress = {.done = false};
  for (uint32_t shard = 0; shard < shard_count; ++shard) {
    backfill.progress.keys_total += first_.keyspaces[shard]->CountShown(entry.db);
  }
  while (!backfill.progress.done && backfill.progress.keys_seen < kKeysScannedAtOnce) {
    ScanSome(entry, static_cast<uint32_t>(LoadWord(executor_, &backfill.shard)));
  }
}

void IndexService::Adopt(const IndexService& loaded) {
  Install(*loaded.catalog_, /*rebuilds=*/true);
  for (const search::CatalogEntry& entry : catalog_->entries) {
    first_.log.Notice("Rebuilding the search index {} of database {}; FT.INFO shows the progress",
                      QuoteWord(entry.name), entry.db.value);
  }
}

std::vector<IndexService::Command> IndexService::DefiningCommands() const {
  std::vector<Command> commands;
  for (const search::CatalogEntry& entry : catalog_->entries) {
    commands.push_back({entry.db, entry.definition->args});
    commands.back().args.insert(commands.back().args.begin(), "FT.CREATE");
    for (const std::string& alias : entry.aliases) {
      commands.push_back({entry.db, {"FT.ALIASADD", alias, entry.name}});
    }
  }
  return commands;
}

// ---- backfill ----

// Queues the next keys of the shard at which the backfill stands. Requires that shard's token.
void IndexService::ScanSome(const search::CatalogEntry& entry, uint32_t shard) {
  LiveIndex::Backfill& backfill = entry.live->backfill();
  LiveIndex::Batch batch{entry.definition};
  const Db* const db = first_.keyspaces[shard]->FindDb(entry.db);
  const auto visit = [&](const Entry& key) {
    ++backfill.progress.keys_seen;
    if (!entry.definition->Covers(key.key())) return;
    batch.updates.push_back(UpdateOf(*entry.definition, key.key(), &key));
  };
  backfill.cursor = db == nullptr ? 0 : db->Scan(backfill.cursor, kBackfillStepKeys, visit);
  const uint32_t next = backfill.cursor == 0 ? shard + 1 : shard;
  backfill.progress.done = next == first_.shard_count;
  batch.progress = backfill.progress;
  entry.live->Queue(std::move(batch));
  StoreWord(executor_, &backfill.shard, next);
}

// Returns false when there is nothing left to do. Parks.
bool IndexService::BackfillSome(LiveIndex& live, HeldTokens held) {
  env::SharedWord* const at = &live.backfill().shard;
  const auto shard = static_cast<uint32_t>(LoadWord(executor_, at));
  if (shard == first_.shard_count) return false;
  bool listed = false;
  WithToken(shard, held, [&] {
    for (const search::CatalogEntry& entry : catalog_->entries) {
      if (entry.live.get() != &live) continue;
      listed = true;
      if (LoadWord(executor_, at) == shard) ScanSome(entry, shard);
    }
  });
  live.CatchUp();
  return listed;
}

void IndexService::AwaitRebuild(const search::CatalogEntry& entry, HeldTokens held,
                                search::Pace& pace) {
  if (entry.live == nullptr || LoadWord(executor_, &entry.live->backfill().rebuilds) == 0) return;
  while (BackfillSome(*entry.live, held) && pace.Step(search::Pace::kStepsPerPause)) {
  }
}

bool IndexService::IsOutOfMemory() {
  const config::Options& options = first_.options();
  if (options.maxmemory == 0) return false;
  if (first_.condition.replica && options.replica_ignore_maxmemory) return false;
  MemoryShare none;
  return first_.memory->Count(executor_, none, 0) > options.maxmemory;
}

void IndexService::WakeWorker(std::vector<std::shared_ptr<LiveIndex>> dropped) {
  PostCall(executor_, 0, [this, dropped = std::move(dropped)] {
    dropped_.insert(dropped_.end(), dropped.begin(), dropped.end());
    woken_ = true;
    if (!std::exchange(working_, true)) return SpawnFiber(executor_, [this] { Work(); });
    if (worker_.fiber != nullptr) executor_.Wake(worker_);
  });
}

// Backfills, applies what no client waits for (expiry, eviction), and frees. Ends when no index or cursor is left.
void IndexService::Work() {
  worker_ = executor_.Self();
  for (;;) {
    woken_ = false;
    const std::shared_ptr<const search::Catalog> catalog = CurrentCatalog(HeldTokens::kNone);
    bool busy = false;
    for (const search::CatalogEntry& entry : catalog->entries) {
      LiveIndex::Backfill& backfill = entry.live->backfill();
      // What was loaded had its room before.
      const bool paused = LoadWord(executor_, &backfill.rebuilds) == 0 && IsOutOfMemory();
      StoreWord(executor_, &backfill.paused, paused ? 1 : 0);
      if (!paused) busy |= BackfillSome(*entry.live, HeldTokens::kNone);
      entry.live->CatchUp();
    }
    if (!dropped_.empty()) {
      const std::shared_ptr<LiveIndex> live = dropped_.back();
      if (live->FreeSome()) std::erase(dropped_, live);
      busy = true;
    }
    bool needed = !catalog->entries.empty();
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

// ---- queries ----

absl::Status IndexService::Read(const search::CatalogEntry& entry, HeldTokens held,
                                absl::FunctionRef<void(const View&)> read) {
  if (entry.live == nullptr) return absl::UnavailableError("The index is being loaded");
  if (held == HeldTokens::kAll)
    Publish(EveryShard(first_.shard_count));  // X2, within a transaction
  const uint64_t mark = publications_.Load(executor_);
  auto& scratches = Here().scratches;
  const bool there = entry.live->Read([&](const LiveIndex::State& state) {
    if (scratches.empty()) scratches.push_back(std::make_unique<search::WalkScratch>());
    std::unique_ptr<search::WalkScratch> scratch = std::move(scratches.back());
    scratches.pop_back();
    const bool backfilling = !state.progress.done;
    read({.index = state.index,
          .scratch = *scratch,
          .mark = mark,
          .scanned = ShareOf(state.progress),
          .backfilling = backfilling,
          .paused = backfilling && LoadWord(executor_, &entry.live->backfill().paused) != 0,
          .failures = state.failures,
          .last_failure = state.last_failure,
          .last_failed_key = state.last_failed_key});
    scratches.push_back(std::move(scratch));
  });
  return there ? absl::OkStatus()
               : absl::NotFoundError("Unknown index name: the index was dropped");
}

void IndexService::VisitShard(uint32_t shard, HeldTokens held, uint64_t mark,
                              absl::FunctionRef<void(bool unchanged)> visit) {
  const Feed& feed = *feeds_[shard];
  WithToken(shard, held, [&] { visit(feed.keys.empty() && feed.publication <= mark); });
}

void IndexService::UseCursors(absl::FunctionRef<void(search::Cursors&)> use) {
  cursors_token_.Take(executor_, /*refusable=*/false);
  use(*cursors_);
  const uint64_t bytes = cursors_->UsedBytes();
  if (bytes != cursors_memory_.counted) {
    used_bytes_.Add(executor_, static_cast<int64_t>(bytes - cursors_memory_.counted));
    first_.memory->Count(executor_, cursors_memory_, bytes);
  }
  cursors_token_.Release(executor_);
}

}  // namespace norn
