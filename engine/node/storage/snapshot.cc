#include "engine/node/storage/snapshot.h"

#include <algorithm>
#include <deque>
#include <optional>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/version.h"
#include "engine/base/work.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/script_home.h"
#include "engine/families/hashes/field_expiry.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/compressed_copy.h"
#include "engine/node/storage/cold_read_turns.h"
#include "engine/node/storage/index_records.h"
#include "engine/node/storage/library_records.h"
#include "engine/node/storage/staged_dataset.h"
#include "engine/node/writes/event_barrier.h"
#include "engine/persist/paced_commands.h"
#include "engine/persist/rdb_stream.h"
#include "engine/types/value_types.h"

namespace norn {
namespace {

constexpr Knob kHandedBytes("snapshot-piece-bytes", 64 * 1024);
constexpr Knob kUnwrittenBytesMax("snapshot-queue-bytes", 1024 * 1024);
constexpr size_t kLinesAtOnce = 4;
constexpr uint64_t kCountedAtOnceBytes = uint64_t{8} * 1024;
// Of a buffer that writes have filled while the walker waited.
constexpr size_t kWrittenAtOnceBytes = 1024 * 1024;
// While a client encodes the value that the walker is at.
constexpr Duration kHeldPoll = Duration::Millis(1);
constexpr Duration kSlice = Duration::Micros(200);
// While commands fill an executor, a snapshot gets one such part of its time, and in proportion more while they do not. Writes show
// what they are about to change at once and without asking; the walker waits until that is made up for.
constexpr int64_t kPartOfTime = 10;
constexpr Duration kRestTurn = Duration::Millis(2);
constexpr int64_t kIdlePart = 10;  // commands fill less than such a part of the time: it is idle
constexpr Duration kShowTime = Duration::Nanos(150);  // roughly: an entry that a write shows
constexpr Duration kCommandTime =
    Duration::Micros(5);  // roughly, with its part of the system calls

}  // namespace

// Cold values that were shown, and are not read yet.
struct SnapshotWriter::NotedValues {
  explicit NotedValues(ColdStore* store) : batch(store) {}
  void TakeFrom(NotedValues& other) {
    batch.TakeFrom(other.batch);
    counted_bytes += std::exchange(other.counted_bytes, 0);
  }

  ColdBatch batch;
  uint64_t counted_bytes = 0;  // S5
};

// One shard's part. Touched under the shard's token.
struct SnapshotWriter::Part {
  Part(const SnapshotRequest& request, ColdStore* store)
      : format(request.format),
        has_keys(request.content == CopyContent::kAll),
        encode(request.encode),
        cold(store) {}

  void Add(DbIndex db, const Entry& entry, HeldValues& values, persist::RdbEncoder& encoder) {
    if (!has_keys) return;
    if (entry.IsCold()) return cold.batch.Add(db, entry);
    if (HeldValues::IsLarge(entry)) {
      held_bytes.push_back(0);
      return held.push_back(values.Hold(entry, EncoderOf(db)));
    }
    // One command can delete thousands of entries, whose plain bytes may exceed all of the node's memory.
    if (entry.IsCompressed() && entry.StringLength() >= kHandedBytes.value() / 16) {
      NoteWork(1 + entry.OutsideBytes() / 100);
      return deferred.push_back({db, CompressedCopy(entry)});
    }
    Encode(db, entry, encoder);
  }

  // Expands about one piece.
  void EncodeDeferred(persist::RdbEncoder& encoder) {
    for (size_t bytes = 0; !deferred.empty() && bytes < kHandedBytes.value();
         deferred.pop_front()) {
      const Deferred& next = deferred.front();
      next.copy.Visit([&](const Entry& entry) {
        bytes += entry.StringLength();
        Encode(next.db, entry, encoder);
      });
      counted_bytes += next.counted_bytes;
    }
  }

  // Cold values wait until there are enough to find neighbours in the file, or S5 counts them.
  bool HasColdBatch() const {
    return !cold.batch.empty() && (is_walked || cold.batch.IsFull() || cold.counted_bytes != 0);
  }
  bool HasUnencoded() const { return !held.empty() || !deferred.empty() || HasColdBatch(); }

  void Encode(DbIndex db, const Entry& entry, persist::RdbEncoder& encoder) {
    const bool is_object = entry.encoding() == Encoding::kObject;
    NoteWork(1 + (is_object ? entry.object()->FreeEffort() : entry.PlainOutsideBytes() / 100));
    const bool select = !selected || selected_db != db;
    selected = true;
    selected_db = db;
    ++keys;
    ++shown;
    if (format == SnapshotFormat::kCommands) {
      if (select) AppendWords({"SELECT", Int64Text(db.value).view()});
      return AppendAsCommands(entry);
    }
    if (select) encoder.SelectDb(db, buffer);
    encoder.AddEntry(entry, buffer);
  }

  // S5: for an entry that a command shows. Returns the bytes to count now. A held value may come to cost about half its size; a writer
  // copies none above `copied_bytes_max`.
  uint64_t AddForCommand(DbIndex db, const Entry& entry, HeldValues& values,
                         persist::RdbEncoder& encoder, uint64_t copied_bytes_max) {
    // One buffer that kept doubling would take up to three times its contents.
    if (buffer.size() >= 3 * kHandedBytes.value()) {
      full.emplace_back(std::exchange(buffer, ByteBuffer()), std::exchange(counted_bytes, 0));
      selected = false;
    }
    const size_t bytes_before = buffer.size();
    const size_t held_before = held.size();
    const size_t deferred_before = deferred.size();
    Add(db, entry, values, encoder);
    if (entry.IsCold() && has_keys) {
      cold_uncounted_bytes += 2 * sizeof(ColdValue);  // a vector grows by doubling
      if (cold_uncounted_bytes < kCountedAtOnceBytes) return 0;
      cold.counted_bytes += cold_uncounted_bytes;
      return std::exchange(cold_uncounted_bytes, 0);
    }
    if (deferred.size() > deferred_before)
      return deferred.back().counted_bytes = deferred.back().copy.UsedBytes();
    if (held.size() > held_before) {
      return held_bytes.back() = std::min<uint64_t>(
                 entry.OutsideBytes() / (entry.IsString() ? 1 : 2), copied_bytes_max);
    }
    uncounted_bytes += buffer.size() - bytes_before;
    if (uncounted_bytes < kCountedAtOnceBytes) return 0;
    counted_bytes += uncounted_bytes;
    return std::exchange(uncounted_bytes, 0);
  }

  bool HasPiece() const { return !full.empty() || buffer.size() >= kHandedBytes.value(); }

  // Its pieces may stand anywhere, as a buffer may. It may outlive the part.
  HeldValue::Encode EncoderOf(DbIndex db) const {
    return [db, as = format, options = encode](const Entry& entry, ByteBuffer& out,
                                               HeldValue::Step cut) {
      if (as == SnapshotFormat::kRdb) {
        persist::RdbEncoder own(options);
        own.SelectDb(db, out);
        return own.AddEntry(entry, out, WorkPace(kHandedBytes.value(), cut));
      }
      const Int64Text number(db.value);
      const std::string_view select[] = {"SELECT", number.view()};
      AppendCommand(&out, select);
      persist::AppendPacedCommands(entry, kHandedBytes.value(), out, cut);
    };
  }

  void AppendWords(std::initializer_list<std::string_view> words) {
    AppendCommand(&buffer, std::span<const std::string_view>(words.begin(), words.size()));
  }
  void AppendAsCommands(const Entry& entry) {
    EmitRebuild(entry,
                [this](std::span<const std::string_view> words) { AppendCommand(&buffer, words); });
    if (entry.has_deadline()) {
      AppendWords({"PEXPIREAT", entry.key(), Int64Text(entry.deadline_ms()).view()});
    }
  }

  struct Deferred {
    DbIndex db;
    CompressedCopy copy;
    uint64_t counted_bytes = 0;  // S5
  };

  const SnapshotFormat format;
  const bool has_keys;
  const persist::RdbEncodeOptions encode;

  std::deque<std::pair<ByteBuffer, uint64_t>> full;  // earlier buffers, with their counted bytes
  ByteBuffer buffer;
  std::deque<Deferred> deferred;                // shown, and still compressed
  std::deque<std::shared_ptr<HeldValue>> held;  // shown, and not handed on yet
  std::deque<uint64_t> held_bytes;              // S5: of each of those
  uint64_t counted_bytes = 0;                   // S5: of the buffer
  uint64_t uncounted_bytes = 0;
  NotedValues cold;
  uint64_t cold_uncounted_bytes = 0;
  bool is_walked = false;  // every entry was shown
  bool walking = false;    // the walker shows entries, not a command
  DbIndex selected_db;
  bool selected = false;
  uint64_t keys = 0;   // since the last handing-over
  uint64_t shown = 0;  // in all
};

// Shows what no command changes, of all shards that its executor keeps. Its executor's only.
struct SnapshotWriter::Walker {
  std::vector<uint32_t> left;  // shards; the last is the one it is at
  uint64_t unwritten_bytes = 0;
  env::FiberId fiber;
  bool stop = false;
  bool in_value = false;          // S4: it hands on nothing else
  bool reads_pinned = false;      // S8
  uint64_t pin_reports_seen = 0;  // of TierAccount::PinReports
  uint64_t commands_seen = 0;
  uint64_t shown_seen = 0;  // of the shard that it is at
  Instant looked;           // at those two
  Instant rest_until = Instant::Past();
};

// What all parts and the writer share; lives as long as any of them.
struct SnapshotWriter::Run {
  explicit Run(env::Executor& executor) : arrived(executor) {}

  std::vector<std::unique_ptr<Part>> parts;  // by shard
  std::vector<std::unique_ptr<Part>>
      cold_parts;               // by executor: for the values that its walker reads
  std::vector<Walker> walkers;  // by executor
  // By executor, not by shard: each has a compression table, which the memory budget does not count.
  std::deque<persist::RdbEncoder> encoders;
  BufferKind kind = BufferKind::kSavedSnapshot;
  ColdReadTurns cold_reads;
  // ---- executor 0 only ----
  struct Handed {
    uint32_t executor;
    ByteBuffer bytes;
    uint64_t keys;
    bool last;
    bool continues = false;      // S4: its executor's next one has more of the same value
    uint64_t counted_bytes = 0;  // S5
  };
  std::deque<LibraryPtr> libraries;   // as of the cut, and not written yet
  size_t bytes_before_libraries = 0;  // of the head
  persist::RemoteSink* remote_sink = nullptr;
  uint64_t stored_bytes = 0;  // of the data, at the cut
  uint64_t plain_bytes = 0;   // PlainDataBytesOf, at the cut
  // The keys so far predict the length, because a JSON document's text can be several times its memory.
  uint64_t ExpansionBytes() const {
    const bool predicts = progress.keys_done > progress.keys_total / 16;
    const uint64_t bytes =
        predicts ? progress.bytes_written / progress.keys_done * progress.keys_total : 0;
    return SaturatingSub(std::max(bytes, plain_bytes), stored_bytes);
  }
  // Requires the walker's executor.
  static void Post(const std::shared_ptr<Run>& run, ExecutorState& state, Handed handed) {
    run->walkers[state.index].unwritten_bytes += handed.bytes.size();
    PostCall(state.env.executor(), 0, [run, handed = std::move(handed)]() mutable {
      run->queue.push_back(std::move(handed));
      run->arrived.WakeAll();
    });
  }
  // Returns the next one that may be written.
  std::optional<Handed> Take() {
    const auto next = std::ranges::find_if(queue, [this](const Handed& handed) {
      return !continuing || handed.executor == *continuing;
    });
    if (next == queue.end()) return std::nullopt;
    std::optional<Handed> handed = std::move(*next);
    queue.erase(next);
    continuing = handed->continues ? std::optional(handed->executor) : std::nullopt;
    return handed;
  }
  std::optional<uint32_t> continuing;  // an executor
  std::deque<Handed> queue;
  WaitQueue arrived;
  SnapshotProgress progress;
};

SnapshotWriter::SnapshotWriter(ExecutorState* const* states)
    : states_(states), shards_(states[0]->shard_count), turn_(states[0]->env.executor()) {
  states[0]->memory->buffers().holders.emplace_back(
      [this](std::vector<HeldBuffer>* held) { ListHeld(held); });
}

SnapshotWriter::~SnapshotWriter() = default;

SnapshotProgress SnapshotWriter::progress() const {
  return run_ == nullptr ? SnapshotProgress() : run_->progress;
}

uint64_t SnapshotWriter::StoredBytes() const {
  ExecutorState& state = *states_[0];
  return state.memory->NodeBytes(state.env.executor()) +
         (state.tier == nullptr ? 0 : state.tier->ColdBytes());
}

uint64_t SnapshotWriter::EstimateBytes() const { return StoredBytes() + expansion_bytes_; }

uint64_t SnapshotWriter::BufferedBytesAtRest() const {
  if (run_ == nullptr) return 0;
  uint64_t bytes = 0;
  for (const std::unique_ptr<Part>& part : run_->parts) {
    bytes += part->buffer.size();
    for (const Part::Deferred& deferred : part->deferred) bytes += deferred.copy.UsedBytes();
    for (const auto& [buffer, counted_bytes] : part->full) bytes += buffer.size();
  }
  for (const Run::Handed& handed : run_->queue) bytes += handed.bytes.size();
  return bytes;
}

void SnapshotWriter::ListHeld(std::vector<HeldBuffer>* held) {
  if (run_ == nullptr || run_->remote_sink == nullptr) return;
  ExecutorState& state = *states_[0];
  held->push_back({.kind = run_->kind,
                   .bytes = state.memory->buffers().sum(run_->kind).Load(state.env.executor()),
                   .reader = "snapshot " + std::to_string(runs_),
                   .taken_bytes = run_->progress.bytes_written,
                   .holds_values = true,
                   .release = [sink = run_->remote_sink] { return sink->DropSlowestReader(); }});
}

void SnapshotWriter::AskCancelled() {
  turn_.WakeAll();
  if (run_ != nullptr) run_->arrived.WakeAll();
}

absl::Status SnapshotWriter::Write(const SnapshotRequest& request, persist::ByteSink& sink) {
  const auto cancelled = [&] { return request.cancelled != nullptr && request.cancelled(); };
  while (run_ != nullptr && !cancelled()) turn_.Wait(Instant::Never());
  if (cancelled()) {
    if (run_ == nullptr) turn_.WakeOne();  // whoever woke us meant the next in turn
    return absl::CancelledError("cancelled");
  }
  run_ = std::make_shared<Run>(states_[0]->env.executor());
  run_->progress.running = true;
  ++runs_;
  run_->remote_sink = dynamic_cast<persist::RemoteSink*>(&sink);
  if (run_->remote_sink != nullptr) run_->kind = BufferKind::kSentSnapshot;
  absl::Status status = request.at_turn != nullptr ? request.at_turn() : absl::OkStatus();
  if (status.ok()) status = WriteParts(*run_, request, sink);
  SetBuffer(*states_[0], run_->kind, 0);
  run_ = nullptr;
  turn_.WakeOne();
  return status;
}

const Entry* SnapshotWriter::FindTimedHashAnywhere() const {
  for (uint32_t i = 0; i < shards_; ++i) {
    const Entry* hash = FindTimedHash(*states_[0]->keyspaces[i]);
    if (hash != nullptr) return hash;
  }
  return nullptr;
}

absl::Status SnapshotWriter::BeginParts(const std::shared_ptr<Run>& run,
                                        const SnapshotRequest& request, ByteBuffer* head) {
  for (uint32_t i = 0; i < shards_; ++i) {
    run->parts.push_back(std::make_unique<Part>(request, states_[0]->keyspaces[i]->cold_store()));
  }
  while (run->encoders.size() < states_[0]->env.executor().Count()) {
    run->encoders.emplace_back(request.encode);
    run->cold_parts.push_back(std::make_unique<Part>(request, nullptr));
  }
  LockSet tokens(states_[0]->env.executor(), states_[0]->partitions);
  tokens.Collect(EveryPartition(shards_));
  const persist::RdbEncoder& encoder = run->encoders[0];
  const Entry* const timed_hash = FindTimedHashAnywhere();
  if (timed_hash != nullptr && request.at_timed_hash != nullptr) {
    const std::string key(timed_hash->key());
    if (absl::Status status = request.at_timed_hash(key); !status.ok()) return status;
  }
  encoder.Header(*head, timed_hash != nullptr);
  for (const auto& [key, value] : request.at_cut()) encoder.Aux(key, value, *head);
  if (const CompressedSums sums = CompressedSumsOf(*states_[0]);
      sums.values > 0 && request.content == CopyContent::kAll) {
    encoder.Aux(persist::kCompressedPlainField, std::to_string(sums.plain_bytes), *head);
    encoder.Aux(persist::kCompressedStoredField, std::to_string(sums.stored_bytes), *head);
  }
  if (request.content != CopyContent::kNothing && !request.without_functions) {
    for (const auto& [name, library] : states_[0]->scripts->libraries().libraries())
      run->libraries.push_back(library);
  }
  run->bytes_before_libraries = head->size();
  if (request.content == CopyContent::kAll) {
    const bool rdb = request.format == SnapshotFormat::kRdb;
    for (const IndexService::Command& command : states_[0]->indexes->DefiningCommands()) {
      if (rdb) encoder.Aux(kIndexRecordName, IndexRecord(command), *head);
      if (!rdb) AppendIndexCommand(command, &run->parts[0]->buffer);
    }
  }
  if (request.content == CopyContent::kAll) Describe(*run, head);
  run->stored_bytes = StoredBytes();
  run->plain_bytes = PlainDataBytesOf(*states_[0]);
  expansion_bytes_ = run->ExpansionBytes();
  for (uint32_t i = 0; i < shards_; ++i) {
    Keyspace* const keyspace = states_[0]->keyspaces[i];
    keyspace->BeginSnapshot(
        [this, run, keyspace, part = run->parts[i].get()](DbIndex db, const Entry& entry) {
          ExecutorState& here = *states_[states_[0]->env.executor().Current()];
          persist::RdbEncoder& own = run->encoders[here.index];
          if (part->walking) return part->Add(db, entry, keyspace->held(), own);
          const uint64_t bytes =
              part->AddForCommand(db, entry, keyspace->held(), own, CopiedValueBytesMax(here));
          if (bytes == 0) return;
          CountBuffer(here, run->kind, static_cast<int64_t>(bytes));
        });
  }
  return absl::OkStatus();
}

// How many keys each database has: a hint for whoever reads, and the total for our own progress.
void SnapshotWriter::Describe(Run& run, ByteBuffer* head) {
  const auto databases = states_[0]->keyspaces[0]->database_count();
  for (uint32_t at = 0; at < databases; ++at) {
    uint64_t keys = 0, deadlines = 0;
    for (uint32_t shard = 0; shard < shards_; ++shard) {
      const Db* db = states_[0]->keyspaces[shard]->FindDb(DbIndex{at});
      keys += db == nullptr ? 0 : db->Size();
      deadlines += db == nullptr ? 0 : db->DeadlineCount();
    }
    if (keys == 0) continue;
    run.encoders[0].SelectDb(DbIndex{at}, *head);
    run.encoders[0].Sizes(keys, deadlines, *head);
    run.progress.keys_total += keys;
  }
}

void SnapshotWriter::BeginWalkers() {
  env::Executor& executor = states_[0]->env.executor();
  run_->walkers.resize(executor.Count());
  for (uint32_t i = 0; i < run_->walkers.size(); ++i) {
    PostCall(executor, i, [shared = run_, state = states_[i]] {
      SpawnFiber(state->env.executor(), [shared, state] { Walk(shared, *state); });
    });
  }
}

void SnapshotWriter::StopWalkers() {
  for (uint32_t i = 0; i < run_->walkers.size(); ++i) {
    PostCall(states_[0]->env.executor(), i, [shared = run_, state = states_[i]] {
      Walker& walker = shared->walkers[state->index];
      walker.stop = true;
      if (walker.fiber.fiber != nullptr) state->env.executor().Wake(walker.fiber);
    });
  }
}

// The walker may have so many bytes more under way.
void SnapshotWriter::Credit(uint32_t executor, uint64_t bytes) {
  PostCall(states_[0]->env.executor(), executor, [shared = run_, bytes, state = states_[executor]] {
    Walker& walker = shared->walkers[state->index];
    walker.unwritten_bytes -= bytes;
    if (walker.fiber.fiber != nullptr) state->env.executor().Wake(walker.fiber);
  });
}

absl::Status SnapshotWriter::WriteHead(Run& run, SnapshotFormat format, std::string_view head,
                                       absl::FunctionRef<absl::Status(std::string_view)> write) {
  std::deque<LibraryPtr> libraries = std::move(run.libraries);
  if (format != SnapshotFormat::kRdb) return WriteLibraries(libraries, nullptr, write);
  if (libraries.empty()) return write(head);
  absl::Status status = write(head.substr(0, run.bytes_before_libraries));
  if (status.ok()) status = WriteLibraries(libraries, &run.encoders[0], write);
  return status.ok() ? write(head.substr(run.bytes_before_libraries)) : status;
}

absl::Status SnapshotWriter::WriteParts(Run& run, const SnapshotRequest& request,
                                        persist::ByteSink& sink) {
  const bool rdb = request.format == SnapshotFormat::kRdb;
  persist::RdbStream stream(sink, request.checksum);
  const auto write = [&](std::string_view bytes) {
    run.progress.bytes_written += bytes.size();
    return rdb ? stream.Write(bytes) : sink.Write(bytes);
  };
  ByteBuffer head;
  // While the gate is closed the primary's stream stands still here: not for as long as a script runs.
  if (gate_ != nullptr) EventBarrier::Pass(*states_[0], EveryPartition(shards_));
  if (gate_ != nullptr) gate_->Close();
  const absl::Status begun = BeginParts(run_, request, &head);
  if (gate_ != nullptr) gate_->Open();
  if (!begun.ok()) return begun;
  BeginWalkers();
  absl::Status status = WriteHead(run, request.format, head.view(), write);
  bool stopped = false;
  for (uint32_t walking = shards_; walking > 0;) {
    if (status.ok() && request.cancelled && request.cancelled())
      status = absl::CancelledError("cancelled");
    if (!status.ok() && !stopped) {
      StopWalkers();
      stopped = true;
    }
    const std::optional<Run::Handed> handed = run.Take();
    if (!handed) {
      run.arrived.Wait(Instant::Never());
      continue;
    }
    // A log takes whole commands only.
    const size_t part_bytes = rdb ? kWrittenAtOnceBytes : handed->bytes.size();
    for (size_t at = 0; status.ok() && at < handed->bytes.size(); at += part_bytes) {
      if (at > 0) states_[0]->env.executor().Yield();
      status = write(handed->bytes.view().substr(at, part_bytes));
    }
    CountBuffer(*states_[0], run.kind, -static_cast<int64_t>(handed->counted_bytes));
    run.progress.keys_done += handed->keys;
    expansion_bytes_ = run.ExpansionBytes();
    walking -= handed->last ? 1 : 0;
    Credit(handed->executor, handed->bytes.size());
  }
  if (status.ok() && rdb && request.content == CopyContent::kAll) {
    status = WriteGraphRecords(*states_[0]->indexes, run.encoders[0], [&](auto bytes) {
      return request.cancelled && request.cancelled() ? absl::CancelledError("cancelled")
                                                      : write(bytes);
    });
  }
  if (status.ok() && rdb) status = stream.Finish();
  return status;
}

// Runs under the token. True: every entry of the shard was shown.
bool SnapshotWriter::WalkSlice(const Part& part, Keyspace& keyspace, env::Clock& clock) {
  const Instant until = clock.Now() + kSlice;
  while (part.buffer.size() < kHandedBytes.value() && !part.HasUnencoded()) {
    if (keyspace.SaveSome(kLinesAtOnce)) return true;
    if (clock.Now() >= until) return false;
  }
  return false;
}

// Until when a walker leaves the executor to the commands, after a slice of `walked`; meanwhile writes have shown so many entries.
Instant SnapshotWriter::RestAfter(Walker& walker, const ExecutorState& state, Duration walked,
                                  uint64_t by_writes, Instant now) {
  const uint64_t commands = state.stats.commands_processed - walker.commands_seen;
  const int64_t elapsed_ns = std::max<int64_t>((now - walker.looked).ns, 1);
  const int64_t wanted_ns = std::min(static_cast<int64_t>(commands) * kCommandTime.ns, elapsed_ns);
  const Duration work = walked + kShowTime * static_cast<int64_t>(by_writes);
  const int64_t permille = wanted_ns * 1000 / elapsed_ns;
  walker.rest_until =
      std::max(walker.rest_until, walker.looked) + work * kPartOfTime * permille / 1000;
  walker.commands_seen = state.stats.commands_processed;
  walker.looked = now;
  return walker.rest_until;
}

// Requires the token, if the part is a shard's.
void SnapshotWriter::Hand(const std::shared_ptr<Run>& run, Part& part, ExecutorState& state,
                          bool last) {
  for (auto& [bytes, counted_bytes] : std::exchange(part.full, {})) {
    Run::Post(run, state, {state.index, std::move(bytes), 0, false, false, counted_bytes});
  }
  Run::Handed handed{state.index, std::move(part.buffer), part.keys, last};
  handed.counted_bytes = std::exchange(part.counted_bytes, 0);
  part.uncounted_bytes = 0;
  part.buffer = ByteBuffer();
  part.keys = 0;
  part.selected = false;  // a buffer may stand anywhere: each names its database
  Run::Post(run, state, std::move(handed));
}

// S5, S8: tells whether writes wait for the walker, or soon will.
bool SnapshotWriter::IsAwaited(const Walker& walker, ExecutorState& state) {
  return state.budget.snapshot_is_behind || walker.reads_pinned ||
         (state.tier != nullptr && state.tier->PinReports() != walker.pin_reports_seen);
}

// Meanwhile what writes show is handed on. Ends early when the commands have gone: nobody is left to rest for.
void SnapshotWriter::Rest(const std::shared_ptr<Run>& run, ExecutorState& state, Instant until) {
  Walker& walker = run->walkers[state.index];
  env::Executor& executor = state.env.executor();
  Instant turn = state.env.clock().Now();
  uint64_t commands = state.stats.commands_processed;
  for (Instant now = turn; now < until && !walker.stop && !IsAwaited(walker, state);
       now = state.env.clock().Now()) {
    if (now - turn >= kRestTurn) {
      const uint64_t came = state.stats.commands_processed - commands;
      if (kCommandTime * static_cast<int64_t>(came) * kIdlePart < now - turn) break;
      turn = now;
      commands = state.stats.commands_processed;
    }
    executor.Park(std::min(until, turn + kRestTurn));
    if (walker.in_value) continue;
    for (const uint32_t shard : walker.left) {
      LockSet token(executor, state.partitions);
      if (!token.TryTake(shard)) continue;  // the next turn finds it
      if (run->parts[shard]->HasPiece()) Hand(run, *run->parts[shard], state, false);
    }
  }
  walker.rest_until = std::min(walker.rest_until, state.env.clock().Now());
}

void SnapshotWriter::Walk(const std::shared_ptr<Run>& run, ExecutorState& state) {
  Walker& walker = run->walkers[state.index];
  walker.fiber = state.env.executor().Self();
  walker.commands_seen = state.stats.commands_processed;
  walker.looked = state.env.clock().Now();
  walker.left = state.KeptPartitions();
  while (!walker.left.empty()) {
    walker.shown_seen = 0;
    while (!WalkSome(run, state)) {
    }
    walker.left.pop_back();
  }
  walker.fiber = {};
}

void SnapshotWriter::AwaitCredit(Walker& walker, ExecutorState& state) {
  constexpr uint64_t kStepsUnwritten = 8;  // all walkers together: an eighth of the memory budget
  const BudgetView& budget = state.budget;
  const uint64_t bytes_max = std::min<uint64_t>(
      kUnwrittenBytesMax.value(), budget.on() ? budget.step_bytes * kStepsUnwritten : UINT64_MAX);
  while (walker.unwritten_bytes > bytes_max && !walker.stop) {
    state.env.executor().Park(Instant::Never());
  }
}

// S5. Returns true if it has handed something on. It also turns to a shard with a held or deferred value, if there is one.
bool SnapshotWriter::HandShown(const std::shared_ptr<Run>& run, ExecutorState& state) {
  Walker& walker = run->walkers[state.index];
  if (!state.budget.on() || walker.stop) return false;
  if (BufferBytes(state, run->kind) < state.budget.budget_bytes / 32) return false;
  bool has_handed = false;
  uint32_t* with_held = nullptr;
  for (uint32_t& shard : walker.left) {
    LockSet token(state.env.executor(), state.partitions);
    if (!token.TryTake(shard)) continue;
    const Part& part = *run->parts[shard];
    if (part.HasUnencoded()) {
      with_held = &shard;
      walker.shown_seen = part.shown;
    }
    if (part.counted_bytes == 0 && part.full.empty()) continue;
    Hand(run, *run->parts[shard], state, false);
    has_handed = true;
  }
  if (with_held != nullptr) std::swap(*with_held, walker.left.back());
  return has_handed;
}

// After a slice that began at `begin`. Requires no token.
void SnapshotWriter::GiveWay(const std::shared_ptr<Run>& run, ExecutorState& state, Instant begin,
                             uint64_t by_writes) {
  const Instant now = state.env.clock().Now();
  const Instant until = RestAfter(run->walkers[state.index], state, now - begin, by_writes, now);
  until > now && !IsAwaited(run->walkers[state.index], state) ? Rest(run, state, until)
                                                              : state.env.executor().Yield();
}

// Hands on the first held value of the shard that it is at. Holds `token` before and after, and gives it back in between.
void SnapshotWriter::WalkHeld(const std::shared_ptr<Run>& run, ExecutorState& state,
                              LockSet& token) {
  Walker& walker = run->walkers[state.index];
  env::Executor& executor = state.env.executor();
  const uint32_t shard = walker.left.back();
  const std::shared_ptr<HeldValue> value = run->parts[shard]->held.front();
  Instant begin = state.env.clock().Now();
  walker.in_value = true;
  const auto hand_piece_and_pause = [&] {
    const bool has_piece = value->piece_count() > 0;
    if (has_piece) Run::Post(run, state, {state.index, value->TakePiece(), 0, false, true});
    token.Release();
    if (has_piece) GiveWay(run, state, begin, 0);
    if (!has_piece) executor.Park(state.env.clock().Now() + kHeldPoll);
    AwaitCredit(walker, state);
    token.Collect({shard});
    begin = state.env.clock().Now();
    if (walker.stop) value->Abandon();
  };
  if (!value->writer_reads()) value->Read(hand_piece_and_pause);
  while (!walker.stop && (!value->ended() || value->piece_count() > 1)) hand_piece_and_pause();
  value->Abandon();
  Part& part = *run->parts[shard];
  Run::Post(run, state,
            {state.index, walker.stop ? ByteBuffer() : value->TakePiece(), 1, false, false,
             part.held_bytes.front()});
  walker.in_value = false;
  part.held.pop_front();
  part.held_bytes.pop_front();
}

// Reads the values and hands them on. Requires no token.
void SnapshotWriter::WalkCold(const std::shared_ptr<Run>& run, ExecutorState& state,
                              NotedValues noted) {
  Walker& walker = run->walkers[state.index];
  Part& own = *run->cold_parts[state.index];
  env::Clock& clock = state.env.clock();
  const uint64_t reading_bytes = noted.batch.ReadingBytes();
  run->cold_reads.Begin(state, reading_bytes);
  Instant begin = clock.Now();
  noted.batch.ReadEntries(tier::Reading::kParks, [&](DbIndex db, const Entry& entry) {
    if (walker.stop) return;
    if (HeldValues::IsLarge(entry)) return WalkLargeCold(run, state, db, entry);
    own.Encode(db, entry, run->encoders[state.index]);
    if (!own.HasPiece()) return;
    Hand(run, own, state, false);
    GiveWay(run, state, std::max(begin, clock.Now() - kSlice), 0);  // the disk's time is no work
    AwaitCredit(walker, state);
    begin = clock.Now();
  });
  run->cold_reads.End(state, reading_bytes);
  own.counted_bytes = noted.counted_bytes;
  Hand(run, own, state, false);
}

// S4: hands on a value that was read, in pieces. Its encoding can be far longer than its record.
void SnapshotWriter::WalkLargeCold(const std::shared_ptr<Run>& run, ExecutorState& state,
                                   DbIndex db, const Entry& entry) {
  Walker& walker = run->walkers[state.index];
  ByteBuffer piece;
  Instant begin = state.env.clock().Now();
  const auto hand_piece = [&](bool continues) {
    Run::Post(
        run, state,
        {state.index, std::exchange(piece, ByteBuffer()), continues ? 0U : 1U, false, continues});
    walker.in_value = continues;
    GiveWay(run, state, begin, 0);
    AwaitCredit(walker, state);
    begin = state.env.clock().Now();
  };
  run->cold_parts[state.index]->EncoderOf(db)(entry, piece, [&] { hand_piece(true); });
  hand_piece(false);
}

// S8. A shard that is locked is left to the next report. Requires no token.
void SnapshotWriter::WalkPinned(const std::shared_ptr<Run>& run, ExecutorState& state) {
  Walker& walker = run->walkers[state.index];
  const uint64_t reports = state.tier->PinReports();
  if (reports == std::exchange(walker.pin_reports_seen, reports)) return;
  NotedValues noted(&state.tier->store());
  for (const uint32_t shard : walker.left) {
    LockSet token(state.env.executor(), state.partitions);
    token.KeepCopies();
    if (token.TryTake(shard)) noted.TakeFrom(run->parts[shard]->cold);
  }
  if (noted.batch.empty()) return;
  walker.reads_pinned = true;
  WalkCold(run, state, std::move(noted));
  walker.reads_pinned = false;
}

// True: the shard that it is at is done.
bool SnapshotWriter::WalkSome(const std::shared_ptr<Run>& run, ExecutorState& state) {
  Walker& walker = run->walkers[state.index];
  env::Clock& clock = state.env.clock();
  AwaitCredit(walker, state);
  if (HandShown(run, state)) AwaitCredit(walker, state);
  if (state.tier != nullptr && !walker.stop) WalkPinned(run, state);
  const uint32_t shard = walker.left.back();
  Part& part = *run->parts[shard];
  LockSet token(state.env.executor(), state.partitions);
  token.Collect({shard});
  const Instant begin = clock.Now();
  if (!part.held.empty() && !walker.stop) {
    WalkHeld(run, state, token);
    token.Release();
    GiveWay(run, state, std::max(begin, clock.Now() - kSlice), 0);  // only its last slice is new
    return false;
  }
  if (part.HasColdBatch() && !walker.stop) {
    NotedValues noted(&state.tier->store());
    noted.TakeFrom(part.cold);
    token.Release();
    WalkCold(run, state, std::move(noted));
    return false;
  }
  // Writes fall on all shards alike; those that were walked through show no more.
  const uint64_t by_writes = (part.shown - walker.shown_seen) * walker.left.size();
  Keyspace& keyspace = *state.keyspaces[shard];
  if (!walker.stop) part.EncodeDeferred(run->encoders[state.index]);
  part.walking = true;
  part.is_walked |= !walker.stop && WalkSlice(part, keyspace, clock);
  const bool done = walker.stop || (part.is_walked && !part.HasUnencoded());
  part.walking = false;
  walker.shown_seen = part.shown;
  if (done) {
    keyspace.EndSnapshot();
    for (const std::shared_ptr<HeldValue>& value : part.held) value->Abandon();
    part.cold = NotedValues(nullptr);
  }
  if (done || part.HasPiece()) Hand(run, *run->parts[shard], state, done);
  if (done) return true;
  token.Release();
  GiveWay(run, state, begin, by_writes);
  return false;
}

SnapshotFields SnapshotAux(env::Env& env, bool aof_base) {
  return {{"valkey-ver", std::string(kRedisVersion)},
          {"norn-ver", std::string(kVersion)},
          {"redis-bits", "64"},
          {"ctime", std::to_string(env.clock().Wall().unix_s())},
          {"used-mem", std::to_string(env.Stats().allocated_bytes)},
          {"aof-base", aof_base ? "1" : "0"}};
}

}  // namespace norn
