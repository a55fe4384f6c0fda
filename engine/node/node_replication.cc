#include "engine/node/node_replication.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/script_home.h"
#include "engine/exec/upkeep.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "engine/node/apply/stream_applier.h"
#include "engine/persist/rdb_format.h"

namespace norn {
namespace {

constexpr Duration kSnapshotEndMax = Duration::Seconds(5);

// The source has an end of its own (a length, a mark), which must be reached: the stream begins behind it.
absl::Status ReadToEnd(persist::ByteSource& source, std::string_view unread) {
  char byte;
  const auto more = source.Read({&byte, 1});
  if (!more.ok()) return more.status();
  if (*more == 0 && unread.empty()) return absl::OkStatus();
  return absl::DataLossError("unexpected data after the end of the snapshot");
}

std::optional<RedisSpans> RedisSpansOf(const persist::RdbInfo& info) {
  if (!info.redis_spans.empty()) {
    return RedisSpans::Parse(info.redis_spans).value_or(RedisSpans(RedisRelease::kUnknown));
  }
  return info.redis ? std::optional(RedisSpans(*info.redis)) : std::nullopt;
}

}  // namespace

NodeReplication::NodeReplication(ExecutorState* const* states, SnapshotWriter& snapshots,
                                 Journal& journal, Persistence& persistence, Hooks hooks)
    : states_(states),
      snapshots_(snapshots),
      journal_(journal),
      persistence_(persistence),
      hooks_(std::move(hooks)),
      positions_(*states[0], persistence),
      applier_(std::make_unique<StreamApplier>(states)),
      apply_turn_(states[0]->env.executor()) {
  journal.Listen(this);
  snapshots.SetGate(this);
}

NodeReplication::~NodeReplication() = default;

void NodeReplication::Attach(PrimaryStream& stream, std::function<void()> on_log_synced) {
  stream_ = &stream;
  positions_.Attach(stream);
  on_log_synced_ = std::move(on_log_synced);
}

// ---- the start ----

absl::StatusOr<ResumePoint> NodeReplication::LoadedResumePoint() {
  const int64_t databases = states_[0]->options().databases;
  if (loaded_snapshot_) return ResumePointOfSnapshot(*loaded_snapshot_, databases);
  return ResumePointOfLog(log().loaded_end().value_or(persist::AofEnd()), databases);
}

void NodeReplication::RestoreHistory() {
  if (stream_ == nullptr) return;
  // A replica expires no key and takes no write, also before its link is set up.
  gates_.following = starts_as_replica_ || !states_[0]->options().replicaof.host.empty();
  if (!found_data()) return;
  const std::string_view source = loaded_snapshot_ ? "snapshot" : "append-only log";
  const absl::StatusOr<ResumePoint> point = LoadedResumePoint();
  if (!point.ok()) {
    if (loaded_snapshot_) {
      const persist::RdbInfo& info = *loaded_snapshot_;
      stream_->StartAt(std::max<StreamOffset>(
          info.replication_offset.value_or(info.terms_offset.value_or(0)), 0));
    }
    return states_[0]->log.Notice(
        "Replication cannot resume from the {}: {}. {}", source, MessageOf(point.status()),
        gates_.following ? "This replica needs a full sync." : "Any replica needs a full sync.");
  }
  if (gates_.following) {
    stream_->RestoreAsReplica(*point);
  } else {
    stream_->RestoreAsPrimary(*point);
  }
  states_[0]->log.Notice("Replication can resume from the {}, at offset {} of replication ID {}.",
                         source, point->offset, point->id);
  SetJournaling(true);  // the first key that expires belongs to the stream
}

void NodeReplication::StartLogPositions() {
  if (stream_ == nullptr) return;
  log().SetPositionSource([this] {
    if (!LogMatchesStream()) return true;
    positions_.NoteCurrent();
    return false;
  });
  if (term_hooks_.of_files) RestoreTerms();
  const std::optional<persist::AofEnd>& end = log().loaded_end();
  if (!states_[0]->options().cluster_enabled || !end) return;
  if (!end->position || !end->position->term) {
    return states_[0]->log.Notice("The append-only log does not tell its replication offset.");
  }
  const persist::AofPosition& at = *end->position;
  states_[0]->log.Notice("The append-only log ends {} offset {} of replication ID {}, in term {}.",
                         end->exact ? "at" : "after", at.offset, at.replication_id, *at.term);
}

LoadedFiles NodeReplication::DescribeLoadedFiles() {
  LoadedFiles files{.has_keys = persistence_.found_keys()};
  if (loaded_snapshot_) {
    const persist::RdbInfo& info = *loaded_snapshot_;
    files.offset = info.replication_offset ? info.replication_offset : info.terms_offset;
    if (info.diverged == persist::kDivergedByRepair || files.offset < 0) files.offset.reset();
    files.history = info.terms;
    files.shard = info.cluster_shard;
    files.term = info.cluster_reign;
  } else if (const auto& end = log().loaded_end(); end && end->position && end->position->term) {
    files.offset = end->position->offset;
    files.history = end->position->terms;
    files.term = end->position->term;
  }
  return files;
}

void NodeReplication::RestoreTerms() {
  const LoadedFiles files = DescribeLoadedFiles();
  if (files.offset && !stream_->active()) stream_->StartAt(*files.offset);
  TermHistory terms = term_hooks_.of_files(files);
  if (!gates_.following) terms.Seal(files.offset.value_or(stream_->offset()));
  stream_->SetTerms(std::move(terms));
  positions_.KeepLoaded();
}

// ---- the stream ----

void NodeReplication::OnEffects(DbIndex db, std::string_view resp) {
  if (stream_ == nullptr) return;
  stream_->Append(db, resp);
  positions_.OnEffects();
}

void NodeReplication::RecordLogPosition() {
  if (persistence_.loading() || !persistence_.logs_writes()) return;
  if (LogMatchesStream()) positions_.NoteIfChanged();
  log().AppendPosition();
}

void NodeReplication::SyncLogPosition(Instant deadline) {
  if (persistence_.loading() || !persistence_.logs_writes() || !log().ok()) return;
  env::Env& env = states_[0]->env;
  while (!LogMatchesStream() && env.clock().Now() < deadline) {
    env.executor().Park(env.clock().Now() + Duration::Millis(1));
  }
  RecordLogPosition();
  SyncLog(deadline);
}

std::optional<uint64_t> NodeReplication::SyncLog(Instant deadline) {
  journal_.Settle();
  if (!LogIsOn()) return std::nullopt;
  persist::AofLog& log = persistence_.log();
  const uint64_t end = log.appended();
  if (!log.Flush(deadline).ok() || !LogIsOn() || log.synced() < end) return std::nullopt;
  return end;
}

void NodeReplication::OnLogSynced() {
  if (on_log_synced_) on_log_synced_();
}

StreamOffset NodeReplication::WriteOffsetOf(Session& session) {
  if (session.wrote || session.wrote_before) {
    StreamOffset now = 0;
    OnExecutor(states_[0]->env.executor(), 0, [&] { now = stream_->offset(); });
    session.write_offset = now;
    session.wrote_before = false;
  }
  return session.write_offset;
}

SnapshotFields NodeReplication::HistoryFields() {
  SnapshotFields fields;
  if (stream_ != nullptr && stream_->active()) {
    const ResumePoint point = stream_->CutSnapshot();
    const bool selected = stream_->stream_db() || point.db != DbIndex{0};
    fields = {{"repl-stream-db", selected ? std::to_string(point.db.value) : "-1"},
              {"repl-id", point.id},
              {"repl-offset", std::to_string(point.offset)}};
    if (stream_->diverged()) {
      fields.emplace_back(persist::kDivergedField, persist::kDivergedByWrites);
    }
  }
  AddTermFields(fields);
  return fields;
}

void NodeReplication::AddTermFields(SnapshotFields& fields) const {
  if (!term_hooks_.of_files) return;
  fields.emplace_back("norn-terms", stream_->terms().text());
  fields.emplace_back("norn-offset", std::to_string(stream_->offset()));
}

void NodeReplication::NoteUnreplicatedChange() {
  if (NORN_PLANTED("resume-local-writes")) return;
  if (stream_ == nullptr) return;
  env::Executor& executor = states_[0]->env.executor();
  const auto mark = [this] {
    stream_->MarkDiverged();
    if (persistence_.logs_writes()) log().MarkDiverged();
  };
  if (executor.Current() == 0) return mark();
  PostCall(executor, 0, mark);  // it arrives before the effects (J1)
}

// ---- what clients may do ----

void NodeReplication::SetGates(const ReplicationGates& gates) {
  const bool settle = gates.following && !gates_.following;
  gates_ = gates;
  hooks_.publish_condition(settle);
}

// ---- copies ----

absl::Status NodeReplication::WriteSnapshot(
    int rdb_version, CopyContent content, const std::function<SnapshotPlace()>& at_cut,
    const std::function<absl::Status(const std::string&)>& at_timed_hash, persist::ByteSink& sink) {
  persist::RdbEncodeOptions encode = persistence_.EncodeOptions();
  encode.version = rdb_version;
  const bool for_redis6 = rdb_version < persist::kRdbVersionListpacks;
  if (for_redis6 && !states_[0]->scripts->libraries().libraries().empty()) {
    states_[0]->log.Warning("The replica gets no functions: RDB version {} has none", rdb_version);
  }
  const SnapshotRequest request{
      .encode = encode,
      .checksum = states_[0]->options().rdbchecksum,
      .format = SnapshotFormat::kRdb,
      .at_cut =
          [&] {
            journal_.Settle();
            const SnapshotPlace place = at_cut();
            SnapshotFields fields = SnapshotAux(states_[0]->env, false);
            fields.emplace_back("norn-data-bytes", std::to_string(PlainDataBytesOf(*states_[0])));
            fields.emplace_back("repl-stream-db", std::to_string(place.stream_db));
            fields.emplace_back("repl-id", place.id);
            fields.emplace_back("repl-offset", std::to_string(place.offset));
            if (const Lineage& lineage = stream_->lineage(); lineage.second_end() >= 0) {
              fields.emplace_back("norn-previous-id", lineage.id2());
              fields.emplace_back("norn-previous-end", std::to_string(lineage.second_end()));
            }
            if (const RedisSpans& spans = stream_->redis_spans();
                spans.HasRedisFrom(place.offset)) {
              fields.emplace_back(persist::kRedisSpansField, spans.Text());
            }
            // A tool may store it where a node starts from it.
            if (content != CopyContent::kAll || (stream_->following() && stream_->diverged())) {
              fields.emplace_back(persist::kDivergedField, persist::kDivergedByWrites);
            }
            if (content == CopyContent::kAll) AddTermFields(fields);
            return fields;
          },
      .content = content,
      .without_functions = for_redis6,
      .at_timed_hash = at_timed_hash,
  };
  return snapshots_.Write(request, sink);
}

// Finds room for one full sync, and passes its bytes on. The primary's figure decides before the first key. That may be wrong for
// another server's data, so resident memory is watched too.
class NodeReplication::FullSyncRoom final : public persist::ByteSource {
 public:
  FullSyncRoom(NodeReplication& host, persist::ByteSource& source, const StagedDataset& dataset)
      : host_(host), state_(*host.states_[0]), source_(source), compresses_(dataset.compresses()) {
    host_.staged_ = &dataset;
  }
  ~FullSyncRoom() override { host_.staged_ = nullptr; }
  FullSyncRoom(const FullSyncRoom&) = delete;
  FullSyncRoom& operator=(const FullSyncRoom&) = delete;

  absl::Status BeforeKeys(const persist::RdbInfo& info) {
    info_ = info;
    const config::Options& options = state_.options();
    if (absl::Status current = CheckCompression(); !current.ok()) return current;
    if (absl::Status fits = CheckSize(info); !fits.ok()) return fits;
    const uint64_t old_bytes = MeasureOldData();
    const uint64_t used_bytes = info.used_memory_bytes.value_or(0);
    const uint64_t plain_bytes = info.data_bytes.value_or(used_bytes != 0 ? used_bytes : old_bytes);
    const uint64_t cold_bytes =
        std::min(SaturatingSub(plain_bytes, options.maxmemory), TierBytes());
    const uint64_t new_bytes = std::min(
        SaturatingSub(plain_bytes,
                      std::max(cold_bytes, compresses_ ? info.compressed.SavedBytes() : 0)),
        config::MemoryLimit(options));
    const bool both_fit = old_bytes + new_bytes <= config::CapacityForTwoDatasets(options) &&
                          old_cold_bytes_ + cold_bytes <= TierBytes();
    absl::Status status;
    if (options.repl_diskless_load == config::DisklessLoad::kFlushBeforeLoad) {
      status = DropOldData("repl-diskless-load is flush-before-load");
    } else if (!both_fit) {
      status = DropOldData(fmt::format("its {} bytes and the primary's {} do not both fit",
                                       old_bytes + old_cold_bytes_, new_bytes + cold_bytes));
    }
    SetBuffer(state_, BufferKind::kFullSync, new_bytes);
    return status;
  }

  absl::StatusOr<size_t> Read(std::span<char> buf) override {
    const absl::StatusOr<size_t> read = source_.Read(buf);
    unchecked_bytes_ += read.value_or(0);
    if (!info_ || unchecked_bytes_ < kCheckedBytes) return read;
    unchecked_bytes_ = 0;
    if (absl::Status current = CheckCompression(); !current.ok()) return current;
    if (absl::Status status = Expands(0); !status.ok()) return status;
    return read;
  }

  // Without old data, StagedDataset ends a load that does not fit.
  absl::Status Expands(size_t bytes) override {
    if (!info_ || !IsNearLimit(bytes) || !has_old_keys_) return absl::OkStatus();
    return DropOldData("resident memory is close to the limit");
  }

  // Runs TermHooks::before_swap, which must see the old data, once.
  absl::Status BeforeOldDataGoes(const persist::RdbInfo& info) {
    if (std::exchange(told_hooks_, true) || !host_.term_hooks_.before_swap) return absl::OkStatus();
    return host_.term_hooks_.before_swap(info);
  }

 private:
  static constexpr uint64_t kCheckedBytes = uint64_t{32} * 1024;

  uint64_t MeasureOldData() {
    LockSet tokens(state_.env.executor(), state_.partitions);
    tokens.Collect(EveryPartition(state_.shard_count));
    for (uint32_t i = 0; i < state_.shard_count; ++i) {
      has_old_keys_ |= state_.keyspaces[i]->KeyCount() != 0;
    }
    old_cold_bytes_ = ColdBytesOf(state_);
    return DataBytesOf(state_);
  }

  // Returns the bytes of values that this node's tier-dir takes. A replica does not evict, so it
  // fills as much of the file as it can.
  uint64_t TierBytes() const {
    if (state_.tier == nullptr || state_.options().maxmemory == 0) return 0;
    return tier::RecordBytesMax(state_.tier->store().file().size_bytes());
  }

  bool IsNearLimit(uint64_t more_bytes) {
    env::Allocator* const allocator = env::Allocator::Of(state_.env);
    const uint64_t bytes_max =
        SaturatingSub(config::ThresholdsOf(state_.options()).high_bytes, more_bytes);
    if (allocator == nullptr || allocator->ResidentBytes() <= bytes_max) return false;
    FreeAllDeleted(state_);
    allocator->ReleaseFreedPages();
    return allocator->ResidentBytes() > bytes_max;
  }

  absl::Status DropOldData(std::string_view why) {
    if (!std::exchange(has_old_keys_, false)) {
      FreeAllDeleted(state_);
      return absl::OkStatus();
    }
    if (absl::Status kept = BeforeOldDataGoes(*info_); !kept.ok()) return kept;
    host_.asks_to_drop_ = true;
    const bool may_drop = host_.drop_hooks_.may_drop();
    host_.asks_to_drop_ = false;  // nothing parks until the persistence says so
    if (!may_drop) return absl::AbortedError("this node is changing its role, and keeps its data");
    state_.log.Warning(
        "Dropping this replica's data from memory before the full sync: {}. Its files stay. It "
        "serves no keys and cannot be promoted until the full sync is loaded.",
        why);
    host_.DropData();
    return absl::OkStatus();
  }

  // A new node may get the cluster's shared options after its first full sync has begun.
  absl::Status CheckCompression() const {
    if (compresses_ || !state_.options().value_compression || !info_ ||
        info_->compressed.SavedBytes() == 0)
      return absl::OkStatus();
    return absl::AbortedError("value-compression was switched on, so the full sync starts again");
  }

  absl::Status CheckSize(const persist::RdbInfo& info) const {
    const config::Options& options = state_.options();
    // Only the load shows how far the primary's plain values shrink here.
    const uint64_t bytes_min = SaturatingSub(
        compresses_ ? info.compressed.stored_bytes : info.data_bytes.value_or(0), TierBytes());
    const bool grows = !compresses_ && info.compressed.SavedBytes() > 0;
    std::string cause;
    if (state_.tier != nullptr) {
      cause = fmt::format(" and its tier-size: raise tier-size to {}mb",
                          (tier::SizeBytesFor(info.data_bytes.value_or(0)) >> 20) + 1);
    }
    if (grows && state_.tier == nullptr) {
      cause = fmt::format(": it takes {} bytes there and {} here, where value-compression is off",
                          SaturatingSub(bytes_min, info.compressed.SavedBytes()), bytes_min);
    }
    const bool exceeds_machine =
        options.usable_memory_bytes != 0 && bytes_min > options.usable_memory_bytes;
    if (state_.budget.on() ? bytes_min > config::ThresholdsOf(options).max_bytes
                           : grows && exceeds_machine) {
      return absl::ResourceExhaustedError(
          fmt::format("the primary's data does not fit this node's memory limit of {} bytes{}",
                      config::MemoryLimit(options), cause));
    }
    if (grows && options.maxmemory != 0 && bytes_min > options.maxmemory) {
      state_.log.Warning(
          "The primary's data exceeds this node's maxmemory of {} bytes{}. After a promotion it "
          "would evict keys or refuse writes.",
          options.maxmemory, cause);
    }
    return absl::OkStatus();
  }

  NodeReplication& host_;
  ExecutorState& state_;
  persist::ByteSource& source_;
  const bool compresses_;
  uint64_t old_cold_bytes_ = 0;
  std::optional<persist::RdbInfo> info_;  // from BeforeKeys on
  uint64_t unchecked_bytes_ = 0;
  bool has_old_keys_ = false;
  bool told_hooks_ = false;
};

void NodeReplication::DropData() {
  NORN_COVER("copy_drops_old_data");
  ExecutorState& state = *states_[0];
  persistence_.BeforeDrop();
  // Only once the log has stopped: it must end in the history that it belongs to.
  drop_hooks_.on_drop();
  hooks_.publish_condition(false);
  StagedDataset(states_).Adopt([this] { positions_.Reset(); });
  // A snapshot for this node's own replicas, which are gone, keeps the data until it has noticed.
  const Instant deadline = state.env.clock().Now() + kSnapshotEndMax;
  while (snapshots_.progress().running && state.env.clock().Now() < deadline) {
    state.env.executor().Park(state.env.clock().Now() + Duration::Millis(1));
  }
  FreeAllDeleted(state);
  // Other threads will allocate the new data, and cannot use the pages that these have freed.
  if (env::Allocator* const allocator = env::Allocator::Of(state.env)) {
    allocator->ReleaseFreedPages();
  }
}

void NodeReplication::AbandonDroppedData() {
  if (!data_dropped()) return;
  states_[0]->log.Warning("This node goes on without the data that it dropped for a full sync");
  StagedDataset(states_).Adopt([this] { persistence_.AtSwap(); });
  persistence_.AfterSwap();
  hooks_.publish_condition(false);
}

// Valkey: with repl-diskless-load disabled the old data goes before the new is there. Here it is kept until the new is verified
// if both fit, so a copy that breaks off costs nothing but time.
absl::StatusOr<LoadedSnapshot> NodeReplication::LoadSnapshot(
    persist::ByteSource& source, const std::function<void(const LoadedSnapshot&)>& at_swap) {
  StagedDataset dataset(states_);
  FullSyncRoom room(*this, source, dataset);
  const absl::Cleanup uncount = [this] { SetBuffer(*states_[0], BufferKind::kFullSync, 0); };
  auto read = dataset.ReadSnapshot(
      room, ReadOptionsOf(states_[0]->options(), "copy from the primary"),
      {.now_ms = states_[0]->env.clock().Wall().unix_ms(),
       .drop_expired = false,
       .keep_unfinished_imports = true,
       .before_keys = [&room](const persist::RdbInfo& info) { return room.BeforeKeys(info); },
       .warn = [this](std::string_view text) { states_[0]->log.Warning("{}", text); }});
  if (!read.ok()) return read.status();
  if (absl::Status end = ReadToEnd(source, read->unread); !end.ok()) return end;
  const LoadedSnapshot loaded{.open_slots = read->info.open_slots,
                              .stream_db = read->info.replication_db.value_or(-1),
                              .keys = read->keys,
                              .redis_spans = RedisSpansOf(read->info)};
  if (absl::Status kept = room.BeforeOldDataGoes(read->info); !kept.ok()) return kept;
  const bool was_dropped = data_dropped();
  persistence_.BeforeSwap();
  dataset.Adopt([&] {
    at_swap(loaded);
    if (term_hooks_.of_copy) stream_->SetTerms(term_hooks_.of_copy(read->info));
    if (stream_ != nullptr && !read->info.diverged.empty()) stream_->MarkDiverged();
    positions_.OnFullSync();
    persistence_.AtSwap();
  });

  persistence_.AfterSwap();
  if (was_dropped) hooks_.publish_condition(false);
  return loaded;
}

// ---- the primary's commands ----

void NodeReplication::ResetPrimarySession(DbIndex db) { applier_->ResetSession(db); }

// A snapshot tells at which offset of the stream it stands. What Apply runs counts there only when Apply returned, so a cut in
// between would hold more than it says, and whoever resumes from it would do some of it twice.
void NodeReplication::Close() {
  while (cutting_) apply_turn_.Wait(Instant::Never());
  cutting_ = true;
  while (applying()) apply_turn_.Wait(Instant::Never());
}

void NodeReplication::Open() {
  cutting_ = false;
  apply_turn_.WakeAll();
}

std::optional<MissedWrite> NodeReplication::Apply(std::span<const StreamCommand> commands,
                                                  absl::FunctionRef<void()> meanwhile) {
  while (cutting_) apply_turn_.Wait(Instant::Never());
  ++applying_;
  std::optional<MissedWrite> missed = applier_->Run(commands, meanwhile);
  // The caller moves the offset before it parks.
  --applying_;
  apply_turn_.WakeAll();
  return missed;
}

}  // namespace norn
