#include "engine/node/storage/staged_dataset.h"

#include <fmt/format.h>

#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/command/table.h"
#include "engine/compression/value_compressor.h"
#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/exec/admit/routing.h"
#include "engine/exec/group/command_group.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/script_home.h"
#include "engine/families/bloom/bloom_value.h"
#include "engine/families/hashes/field_expiry.h"
#include "engine/families/json/redis_writes.h"
#include "engine/families/redis_forms.h"
#include "engine/families/search/dictionary_guard.h"
#include "engine/fiber/gather.h"
#include "engine/keyspace/defragmenter.h"
#include "engine/node/storage/index_records.h"
#include "engine/persist/foreign_types.h"
#include "engine/persist/rdb_stream.h"

namespace norn {
namespace {

// Commands or reads between two looks whether others want the executor.
constexpr Knob kAppliedAtOnce("load-turn-commands", 256);
// So many slow commands could keep a liveness probe waiting until the node is killed, at every start.
constexpr Duration kLoadTurnMax = Duration::Millis(20);
// Of a node that reads a log, whatever `databases` is today.
constexpr int64_t kLoggedDatabases = 1024;

// Between two measurements of the process, while a log is read.
constexpr uint64_t kCheckedLogBytes = uint64_t{64} * 1024;
// A compaction that leaves less room would have to be repeated at once.
constexpr uint64_t kCompactedRoomBytesMin = uint64_t{512} * 1024;
constexpr int kRecompressionsMax = 2;
constexpr uint64_t kLoadMarginBytesMax = uint64_t{16} << 20;

// Lets other fibers run every so many bytes, and ends the reading when memory runs out.
class YieldingSource : public persist::ByteSource {
 public:
  using Check = std::function<absl::Status(uint64_t more_bytes)>;
  YieldingSource(persist::ByteSource& source, env::Executor& executor, Check check)
      : source_(source), executor_(executor), check_(std::move(check)) {}

  absl::StatusOr<size_t> Read(std::span<char> buf) override {
    executor_.Yield();
    absl::StatusOr<size_t> read =
        source_.Read(buf.first(std::min(buf.size(), kBytesAtOnce.value())));
    if (absl::Status fits = check_(0); !fits.ok()) return fits;
    return read;
  }
  absl::Status Expands(size_t bytes) override {
    const absl::Status status = source_.Expands(bytes);
    return status.ok() ? check_(bytes) : status;
  }

 private:
  static constexpr Knob kBytesAtOnce{"copy-read-bytes", size_t{64} * 1024};

  persist::ByteSource& source_;
  env::Executor& executor_;
  const Check check_;
};

uint64_t PlainBytesOf(std::span<Keyspace* const> keyspaces) {
  uint64_t bytes = 0;
  for (const Keyspace* const keyspace : keyspaces)
    bytes +=
        keyspace->UsedBytes() + keyspace->Compressed().SavedBytes() + keyspace->Cold().cold_bytes;
  return bytes;
}

enum class Strings : uint8_t { kPlain, kAll };

// Stores the strings again, with the dictionaries that were learned since. That includes those which were changed in place or have grown
// beyond the usual limit: their writer may have compressed them for lack of memory. Parks.
void Recompress(Keyspace& keyspace, Strings which, env::Executor& executor) {
  constexpr size_t kKeysAtOnce = 64;
  compression::CompressionPolicy policy = keyspace.compression().ForShortage();
  // Unless the load would fail, leave room to grow: a string that exceeds the limit cannot be compressed again after a change.
  if (which == Strings::kPlain) policy.plain_bytes_max /= 2;
  keyspace.set_compression(policy);
  for (uint32_t index = 0; index < keyspace.databases_used(); ++index) {
    Db* const db = keyspace.FindDb(DbIndex{index});
    if (db == nullptr) continue;
    uint64_t cursor = 0;
    do {
      std::vector<std::string> names;
      cursor = db->Scan(cursor, kKeysAtOnce, [&](const Entry& entry) {
        if (entry.IsCold() || (which == Strings::kPlain && entry.IsCompressed())) return;
        const size_t length = entry.IsString() ? entry.StringLength() : 0;
        if (length >= policy.bytes_min && length <= policy.plain_bytes_max)
          names.emplace_back(entry.key());
      });
      for (const std::string& name : names) {
        const Key key = keyspace.MakeKey(name);
        const EntryRef found = db->FindAny(key);
        if (which == Strings::kPlain) {
          db->CompressAgain(key);
        } else {
          db->Load(key, db->Copy(found), found->deadline_ms(), Db::OnDuplicate::kReplace);
        }
      }
      executor.Yield();
    } while (cursor != 0);
  }
}

void Recompress(std::span<Keyspace* const> keyspaces, Strings which, env::Executor& executor) {
  for (Keyspace* keyspace : keyspaces) Recompress(*keyspace, which, executor);
}

absl::Status IndexOutsideDatabases(DbIndex db, uint32_t count) {
  return persist::LackOfDatabasesError(
      fmt::format("the data has a search index in database {}, this server has {} databases; "
                  "raise the option `databases`",
                  db.value, count));
}

absl::Status UnrepeatableInRedis(std::string_view command, std::string_view why) {
  return absl::UnimplementedError(
      fmt::format("'{}' of Redis cannot be repeated: {}. The AOF is intact: let Redis load it and "
                  "run BGREWRITEAOF, and start norn on the result",
                  command, why));
}

// A repair removes the commands that fail with InvalidArgument, so sound ones must not.
absl::Status FailureOf(std::string_view command, std::string_view error) {
  if (error.starts_with(kUnknownInRedis)) {
    return UnrepeatableInRedis(command, error.substr(kUnknownInRedis.size()));
  }
  const std::string text = fmt::format("'{}' failed: {}", command, error);
  const bool is_too_new = error.ends_with(persist::kTooNew) || error == kBloomBadVersion;
  return is_too_new ? absl::UnimplementedError(text) : absl::InvalidArgumentError(text);
}

}  // namespace

StagedDataset::StagedDataset(ExecutorState* const* states, Takes takes) : states_(states) {
  ExecutorState& node = *states[0];
  const int64_t databases = takes == Takes::kLog
                                ? std::max(node.options().databases, kLoggedDatabases)
                                : node.options().databases;
  for (uint32_t i = 0; i < node.shard_count; ++i) {
    keyspaces_.push_back(
        std::make_unique<Keyspace>(KeyspaceOptions{.hash_seed = node.key_map.hash_seed,
                                                   .prng_seed = node.env.entropy().Next(),
                                                   .databases = static_cast<uint32_t>(databases),
                                                   .slots = node.key_map.slots,
                                                   .shard_index = i,
                                                   .shard_count = node.shard_count,
                                                   .cold_store = node.keyspaces[i]->cold_store()}));
    keyspaces_.back()->set_access_policy(node.keyspaces[i]->access_policy());
    keyspaces_.back()->set_compression(node.keyspaces[i]->compression());
    keyspaces_.back()->set_groups(node.groups);  // so that the caps hold from the first command on
    pointers_.push_back(keyspaces_.back().get());
  }
  if (node.tier != nullptr) mover_.emplace(node, pointers_);
  state_ = std::make_unique<ExecutorState>(node.env, node.node, 0, node.config, nullptr,
                                           pointers_.data(), node.key_map);
  state_->config.options.maxmemory = 0;  // what was there once fits, or the next write will evict
  state_->config.options.databases = databases;
  indexes_.emplace(*state_);
  runner_.emplace(*state_);
  session_.LogIn(NORN_PLANTED("load-as-default") ? acl::Find(*node.users, acl::kDefaultUser)
                                                 : nullptr);
  session_.from_primary = true;
}

persist::RdbReadOptions ReadOptionsOf(const config::Options& options, std::string name) {
  return {.name = std::move(name),
          .verify_checksum = options.rdbchecksum,
          .relaxed_version = options.rdb_version_check == config::RdbVersionCheck::kRelaxed,
          .rules = {.options = options}};
}

absl::StatusOr<StagedDataset::Loaded> StagedDataset::ReadSnapshot(
    persist::ByteSource& source, const persist::RdbReadOptions& read,
    const persist::RdbLoadOptions& load) {
  persist::RdbLoadOptions with_functions = load;
  with_functions.on_function = [this](std::string_view code) { return LoadLibrary(code); };
  with_functions.executor = &state_->env.executor();
  IndexRecordLoader loader(pointers_, with_functions, *indexes_);
  int recompressions = kRecompressionsMax;
  const uint64_t maxmemory = states_[0]->options().maxmemory;
  env::Allocator* const allocator = env::Allocator::Of(state_->env);
  bool watches_maxmemory = compresses() && maxmemory != 0 && allocator != nullptr;
  YieldingSource yielding(source, state_->env.executor(), [&](uint64_t bytes) {
    if (states_[0]->tier != nullptr) {
      loader.Settle();
      MoveToTier();
      if (const std::optional<uint64_t> data_bytes = loader.info().data_bytes)
        NoteProgress(PlainBytesOf(pointers_), *data_bytes);
    }
    if (watches_maxmemory && allocator->ResidentBytes() > maxmemory) {
      watches_maxmemory = false;
      loader.Settle();
      Recompress(pointers_, Strings::kPlain, state_->env.executor());
    }
    absl::Status fits = CheckMemory(bytes);
    if (fits.ok() || (!compresses() && states_[0]->tier == nullptr)) return fits;
    // Entry pools have taken over the dirty pages of values that were compressed or moved.
    loader.Settle();
    while (!(fits = MakeRoom(bytes)).ok() && compresses() && recompressions-- > 0) {
      states_[0]->log.Notice("Memory is short: compressing the loaded values again");
      Recompress(pointers_, Strings::kAll, state_->env.executor());
    }
    return fits;
  });
  persist::RdbReadOptions options = read;
  options.decompress = true;
  options.rules.hash_seed = pointers_[0]->hash_seed();
  persist::RdbReader reader(yielding, options);
  reader.set_pace({persist::kDecodePieceBytes.value(), [this] { state_->env.executor().Yield(); }});
  if (absl::Status status = reader.Read(loader); !status.ok()) {
    loader.Settle();
    return status;
  }
  if (loader.graphs_skipped() > 0) {
    states_[0]->log.Warning(
        "Skipped {} stored pieces of vector graphs, which are damaged or of another version: the "
        "rebuild takes longer",
        loader.graphs_skipped());
  }
  for (const std::string& record : loader.records()) {
    if (absl::Status status = DefineIndex(record); !status.ok()) return status;
  }
  base_release_ = loader.info().redis;
  return Loaded{.info = loader.info(),
                .keys = loader.keys_loaded(),
                .expired = loader.keys_expired(),
                .bytes = reader.consumed_bytes(),
                .unread = std::string(reader.unread())};
}

void StagedDataset::MoveToTier() {
  const uint64_t maxmemory = states_[0]->options().maxmemory;
  if (mover_ && maxmemory != 0) mover_->MoveDownTo(std::min(maxmemory / 20 * 19, tier_from_bytes_));
}

void StagedDataset::NoteProgress(uint64_t done_bytes, uint64_t total_bytes) {
  if (done_bytes == 0) return;
  loaded_part_ =
      static_cast<double>(done_bytes) / static_cast<double>(std::max(done_bytes, total_bytes));
}

absl::Status StagedDataset::MakeRoom(uint64_t more_bytes) {
  for (;;) {
    const uint64_t used_bytes = UsedBytes();
    tier_from_bytes_ = std::min(tier_from_bytes_, used_bytes / 8 * 7);
    MoveToTier();
    const bool has_moved = UsedBytes() < used_bytes;
    Compact();
    absl::Status fits = CheckMemory(more_bytes + kCompactedRoomBytesMin);
    if (fits.ok() || !has_moved) return fits;
  }
}

// The next command is read before it is checked, so freed pages must not take the room for that.
uint64_t StagedDataset::ReleasePagesNearLimit(env::Allocator& allocator) {
  const uint64_t limit = config::MemoryLimit(states_[0]->options());
  uint64_t resident = allocator.ResidentBytes();
  released_at_bytes_ = std::min(released_at_bytes_, resident);
  if (limit != 0 && resident > std::max(limit / 4 * 3, released_at_bytes_ + limit / 64)) {
    allocator.ReleaseFreedPages();
    resident = released_at_bytes_ = allocator.ResidentBytes();
  }
  return resident;
}

absl::Status StagedDataset::CheckMemory(uint64_t more_bytes) {
  const config::Options& options = states_[0]->options();
  env::Allocator* const allocator = env::Allocator::Of(state_->env);
  const uint64_t resident = allocator == nullptr ? 0 : ReleasePagesNearLimit(*allocator);
  // The moves that make room may first have to read a page of the file.
  if (states_[0]->tier != nullptr) more_bytes += states_[0]->tier->store().file().page_bytes();
  uint64_t limit = config::MemoryLimit(options);
  uint64_t bytes_max = config::ThresholdsOf(options).load_bytes;
  // Without maxmemory nothing has kept the data below memory-limit, so only the kernel's limit stops a load.
  const bool keeps_to_option = options.memory_limit != 0 && options.maxmemory != 0;
  if (options.maxmemory == 0) {
    limit = options.usable_memory_bytes;
    bytes_max = limit - std::min(limit / 128, kLoadMarginBytesMax);
  }
  if (resident == 0 || resident + more_bytes <= bytes_max / 8 * 7) return absl::OkStatus();
  const auto fits = [&] {
    const uint64_t kernel =
        options.memory_limit == 0 ? allocator->ReadKernelMemory().other_bytes : 0;
    return allocator->ResidentBytes() + kernel + more_bytes <= bytes_max;
  };
  if (fits()) return absl::OkStatus();
  if (!keeps_to_option) {  // a limit at which the kernel only throttles or swaps stops no load
    const uint64_t kill_bytes = allocator->ReadLimit().kill_bytes;
    if (kill_bytes == 0) return absl::OkStatus();
    bytes_max = SaturatingSub(kill_bytes, limit - bytes_max);
    limit = kill_bytes;
    if (fits()) return absl::OkStatus();
  }
  allocator->ReleaseFreedPages();
  if (fits()) return absl::OkStatus();
  // Other executors have cached the blocks of the values that they compressed or moved.
  if (compresses() || states_[0]->tier != nullptr) {
    env::Executor& executor = state_->env.executor();
    OnEveryExecutor(executor, static_cast<uint32_t>(executor.Count()),
                    [allocator](uint32_t) { allocator->ReleaseFreedPages(); });
    if (fits()) return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(fmt::format(
      "the data does not fit this node's memory limit of {} bytes. No file was changed: {}", limit,
      mover_ ? mover_->Advice(loaded_part_)
      : compresses()
          ? "raise the limit, or set tier-dir if the data was written with it"
          : "raise the limit, or set value-compression yes or tier-dir if the data was written "
            "with it"));
}

void StagedDataset::Compact() {
  constexpr size_t kFreedAtOnce = 1000;
  env::Allocator& allocator = *env::Allocator::Of(state_->env);
  BlockMover mover(allocator);
  for (Keyspace* keyspace : pointers_) {
    while (!keyspace->ReclaimSome(kFreedAtOnce)) state_->env.executor().Yield();
  }
  allocator.ReleaseFreedPages();
  const config::ProcessThresholds thresholds = config::ThresholdsOf(states_[0]->options());
  if (allocator.ResidentBytes() <= thresholds.high_bytes) return;
  env::Clock& clock = state_->env.clock();
  Instant turn_ends = clock.Now() + kLoadTurnMax;
  allocator.BeginMoves();
  for (Keyspace* keyspace : pointers_) {
    Defragmenter walk(*keyspace, mover);
    while (keyspace->databases_used() != 0 && !walk.Step()) {
      if (clock.Now() < turn_ends) continue;
      allocator.EndMoves();
      allocator.ReleaseFreedPages();
      state_->env.executor().Yield();
      turn_ends = clock.Now() + kLoadTurnMax;
      allocator.BeginMoves();
    }
  }
  allocator.EndMoves();
}

absl::Status StagedDataset::LoadLibrary(std::string_view code) {
  ScriptHome& scripts = *state_->scripts;
  LibrarySet libraries = scripts.libraries();
  const absl::StatusOr<LibraryPtr> loaded =
      scripts.LoadLibrary(&libraries, code, /*replace=*/false);
  if (!loaded.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("a library of functions: {}", MessageOf(loaded.status())));
  }
  scripts.PublishLibraries(libraries);
  return absl::OkStatus();
}

absl::Status StagedDataset::DefineIndex(std::string_view record) {
  const absl::StatusOr<IndexService::Command> command = ParseIndexRecord(record);
  if (!command.ok()) return command.status();
  const uint32_t count = pointers_[0]->database_count();
  if (command->db.value >= count) return IndexOutsideDatabases(command->db, count);
  const DbIndex selected = std::exchange(session_.db, command->db);
  const absl::Status status =
      Apply(std::vector<std::string_view>(command->args.begin(), command->args.end()));
  session_.db = selected;
  return status;
}

// Logs of servers up to Redis 6 repeat scripts, and not what they did.
void StagedDataset::RunScript(const CommandRef& command, ReplyWriter& reply) {
  LockSet none(state_->env.executor(), nullptr);
  std::vector<uint32_t> shards = EveryPartition(state_->shard_count);
  CommandGroup group(*state_, *runner_, none, shards, session_);
  group.Begin();
  group.Run(command, reply);
  group.End();
}

// Earlier releases and other servers wrote the name that the client used, which rename-command may have made.
Resolved StagedDataset::Resolve(std::span<const std::string_view> words) const {
  const Resolved resolved = ResolveCommand(words);
  return resolved.spec == nullptr ? states_[0]->names.Resolve(words) : resolved;
}

absl::Status StagedDataset::CheckDatabases() const {
  const auto count = static_cast<uint32_t>(states_[0]->options().databases);
  for (const IndexService::Command& command : indexes_->DefiningCommands()) {
    if (command.db.value >= count) return IndexOutsideDatabases(command.db, count);
  }
  for (const Keyspace* keyspace : pointers_) {
    for (uint32_t at = count; at < keyspace->database_count(); ++at) {
      const Db* db = keyspace->FindDb(DbIndex{at});
      if (db == nullptr || db->Size() == 0) continue;
      return persist::LackOfDatabasesError(
          fmt::format("the data has keys in database {}, this server has {} databases; "
                      "raise the option `{}`",
                      at, count, state_->slot_rules ? "cluster-databases" : "databases"));
    }
  }
  return absl::OkStatus();
}

void StagedDataset::SetLogWriter(persist::AofWriter writer) {
  using persist::AofWriter;
  const bool is_redis6 = writer == AofWriter::kRedis6;
  redis_.release = base_release_.value_or(is_redis6 ? RedisRelease::kUnknown : RedisRelease::kNone);
  const bool is_redis = writer != AofWriter::kNorn && redis_.release != RedisRelease::kNone;
  session_.redis = is_redis ? &redis_ : nullptr;
  // Without a preamble, Valkey and Redis 7 write the same files. Their commands get Valkey's meaning, and Apply warns.
  if (writer == AofWriter::kOther && !base_release_) redis_.release = RedisRelease::kUnknown;
}

absl::Status StagedDataset::Apply(std::span<const std::string_view> words) {
  if (session_.redis == nullptr) {
    const bool may_warn =
        !base_release_ && redis_.release == RedisRelease::kUnknown && redis_.translated.empty();
    if (may_warn && json::MayDifferInRedis(words)) {
      redis_.translated = words[0];
      states_[0]->log.Warning(
          "The AOF does not name its writer, so '{}' and all other JSON writes get Valkey's "
          "meaning. If Redis wrote this AOF, documents may differ: let Redis load it and run "
          "BGREWRITEAOF with aof-use-rdb-preamble yes, and start norn on the result.",
          words[0]);
    }
    return Run(words);
  }
  const RedisForm form = ReadRedisForm(words, redis_.release);
  if (!form.refusal.empty()) return UnrepeatableInRedis(words[0], form.refusal);
  if (form.uses_local_clock && !std::exchange(redis_.has_warned_of_clock, true)) {
    states_[0]->log.Warning("{}", kLocalClockWarning);
  }
  const std::vector<std::string_view> rewritten(form.args.begin(), form.args.end());
  if (!rewritten.empty()) words = rewritten;
  if (!DictionaryGuard(redis_).Allows(words))
    return UnrepeatableInRedis(words[0], kKeyIsDictionary);
  return Run(words);
}

absl::Status StagedDataset::Run(std::span<const std::string_view> words) {
  const Resolved resolved = Resolve(words);
  if (resolved.spec == nullptr || resolved.unknown_subcommand) {
    const std::string why = persist::WhyForeignWrite(words);
    if (!why.empty())
      return absl::InvalidArgumentError(fmt::format("unknown command '{}': {}", words[0], why));
    return absl::InvalidArgumentError(fmt::format("unknown command '{}'", words[0]));
  }
  const CommandSpec& spec = *resolved.spec;
  const int count = static_cast<int>(words.size());
  if ((spec.arity > 0 && count != spec.arity) || count < -spec.arity ||
      (spec.handler == nullptr && spec.placement != Placement::kScript)) {
    return absl::InvalidArgumentError(fmt::format("'{}' with {} words", words[0], count));
  }
  // Such a command (CONFIG SET, SHUTDOWN) is about the server, which is not there yet.
  if (spec.Has(kAdmin) && !spec.Has(kWrite)) {
    return absl::InvalidArgumentError(
        fmt::format("'{}' changes no data and does not belong in a log", spec.full_name));
  }
  // A question about the cluster changes no data, and would wait for the end of this load.
  if (spec.group == "cluster" && !spec.Has(kWrite)) return absl::OkStatus();
  for (const std::string_view word : words) unchecked_bytes_ += word.size();
  if (std::max(unchecked_bytes_, grown_bytes_) >= kCheckedLogBytes) {
    grown_bytes_ = 0;
    states_[0]->compressor->FreeUnused();  // no housekeeping runs before the start has loaded
    MoveToTier();
    const uint64_t bytes = std::exchange(unchecked_bytes_, 0);
    if (!CheckMemory(bytes).ok()) {
      if (absl::Status fits = MakeRoom(bytes); !fits.ok()) return fits;
    }
  }
  CommandRef command{
      .spec = &spec, .words = words.data(), .word_count = static_cast<uint32_t>(words.size())};
  const bool has_one_shard = RouteToOnePartition(command, state_->view());
  const uint64_t used_bytes = has_one_shard ? pointers_[command.partition]->UsedBytes() : 0;
  if (applied_++ % kAppliedAtOnce.value() == 0 || state_->env.clock().Now() >= turn_ends_) {
    state_->env.executor().Yield();
    turn_ends_ = state_->env.clock().Now() + kLoadTurnMax;
    runner_.emplace(*state_);  // reads the clock
  }
  replies_.Clear();
  ReplyWriter reply(replies_, Resp::k2);
  if (spec.placement == Placement::kScript) {
    RunScript(command, reply);
  } else {
    runner_->Run(command, session_, reply);
  }
  // A short command can add much: SETBIT, COPY, a filter.
  grown_bytes_ += has_one_shard
                      ? SaturatingSub(pointers_[command.partition]->UsedBytes(), used_bytes)
                      : kCheckedLogBytes / 4;
  const bool lacks_function =
      spec.Has(kCallsFunction) &&
      state_->scripts->libraries().FindFunction(words[1]).function == nullptr;
  // Servers up to Redis 6 log a script also where it failed after its first writes: it does so again.
  const bool failed_before = spec.placement == Placement::kScript &&
                             !replies_.view().starts_with("-NOSCRIPT") && !lacks_function;
  if (replies_.view().starts_with('-') && !failed_before) {
    // What follows would change another database. An arg that is no number is damage, which no option mends.
    if (spec.Has(kSelectsDb) && ParseInt64(words[1]).has_value()) {
      return absl::FailedPreconditionError(
          fmt::format("'{} {}' failed; raise the option `databases`", words[0], words[1]));
    }
    return FailureOf(words[0], replies_.view().substr(1, replies_.view().find('\r') - 1));
  }
  return absl::OkStatus();
}

absl::Status StagedDataset::ApplyFromStream(std::span<const std::string_view> words) {
  const CommandSpec* const spec = Resolve(words).spec;
  if (spec == nullptr || spec->Has(kWrite) || spec->Has(kSelectsDb)) return Apply(words);
  // Scripts, and PFCOUNT, which stores its result in the value.
  const bool may_write = spec->Has(kMayReplicate) && !spec->Has(kPubSub) && !spec->Has(kAdmin);
  return may_write ? Apply(words) : absl::OkStatus();
}

absl::Status StagedDataset::Save(const SlotSet& slots, persist::ByteSink& sink) {
  constexpr size_t kScanEntries = 256;
  persist::RdbEncoder encoder({.compress = false});
  persist::RdbStream stream(sink, /*checksum=*/true);
  ByteBuffer bytes;
  encoder.Header(bytes, std::ranges::any_of(pointers_, [](const Keyspace* keyspace) {
                   return FindTimedHash(*keyspace) != nullptr;
                 }));
  for (const auto& [name, library] : state_->scripts->libraries().libraries()) {
    encoder.Function(library->code, bytes);
  }
  for (const IndexService::Command& command : indexes_->DefiningCommands()) {
    encoder.Aux(kIndexRecordName, IndexRecord(command), bytes);
  }
  for (const Keyspace* keyspace : pointers_) {
    for (uint32_t index = 0; index < keyspace->database_count(); ++index) {
      const Db* const db = keyspace->FindDb(DbIndex{index});
      if (db == nullptr || db->Size() == 0) continue;
      encoder.SelectDb(DbIndex{index}, bytes);
      uint64_t cursor = 0;
      const auto add = [&](const Entry& entry) { encoder.AddEntry(entry, bytes); };
      ValueVisitor values(db->cold_store(), add);
      do {
        cursor = db->Scan(cursor, kScanEntries, [&](const Entry& entry) {
          if (slots.Contains(KeySlot(entry.key()))) values(entry);
        });
        if (cursor == 0) values.Finish();
        if (absl::Status status = stream.Write(bytes.view()); !status.ok()) return status;
        bytes.Clear();
      } while (cursor != 0);
    }
  }
  if (absl::Status status = stream.Write(bytes.view()); !status.ok()) return status;
  return stream.Finish();
}

void StagedDataset::Adopt(const std::function<void()>& at_swap) {
  const uint64_t maxmemory = states_[0]->options().maxmemory;
  // A log's changes in place leave strings plain.
  if (applied_ != 0 && compresses() && maxmemory != 0 && UsedBytes() > maxmemory) {
    Recompress(pointers_, Strings::kPlain, state_->env.executor());
  }
  LockSet tokens(state_->env.executor(), states_[0]->partitions);
  tokens.Collect(EveryPartition(static_cast<uint32_t>(pointers_.size())));
  Swap();
  at_swap();
}

void StagedDataset::AdoptUnlessChanged(uint64_t changes) {
  LockSet tokens(state_->env.executor(), states_[0]->partitions);
  tokens.Collect(EveryPartition(static_cast<uint32_t>(pointers_.size())));
  if (ChangesOf(*states_[0]) == changes) Swap();
}

uint64_t ChangesOf(const ExecutorState& state) {
  uint64_t changes = 0;
  for (uint32_t i = 0; i < state.shard_count; ++i) changes += state.keyspaces[i]->stats().changes;
  return changes;
}

uint64_t DataBytesOf(const ExecutorState& state) {
  uint64_t bytes = state.indexes->UsedBytes();
  for (uint32_t i = 0; i < state.shard_count; ++i) bytes += state.keyspaces[i]->UsedBytes();
  return bytes;
}

CompressedSums CompressedSumsOf(const ExecutorState& state) {
  CompressedSums sums;
  for (uint32_t i = 0; i < state.shard_count; ++i) sums += state.keyspaces[i]->Compressed();
  return sums;
}

uint64_t ColdBytesOf(const ExecutorState& state) {
  uint64_t bytes = 0;
  for (uint32_t i = 0; i < state.shard_count; ++i) bytes += state.keyspaces[i]->Cold().cold_bytes;
  return bytes;
}

uint64_t PlainDataBytesOf(const ExecutorState& state) {
  return state.indexes->UsedBytes() + PlainBytesOf({state.keyspaces, state.shard_count});
}

absl::Status CheckRoomForSecondDataset(ExecutorState* const* states) {
  ExecutorState& state = *states[0];
  if (state.tier != nullptr && state.tier->HasColdValues() &&
      state.tier->UsageOf(state).AllRecordBytes() >
          tier::RecordBytesMax(state.tier->store().file().size_bytes()) / 2)
    return absl::ResourceExhaustedError("a second copy of the data does not fit tier-size");
  if (!state.budget.on()) return absl::OkStatus();
  const uint64_t bytes = state.memory->NodeBytes(state.env.executor());
  const uint64_t capacity = config::CapacityForTwoDatasets(state.options());
  if (bytes > capacity / 2)
    return absl::ResourceExhaustedError("a second copy of the data does not fit the memory limit");
  if (state.options().value_compression || !state.compressor->WasUsed()) return absl::OkStatus();
  LockSet tokens(state.env.executor(), state.partitions);
  tokens.Collect(EveryPartition(state.shard_count));
  const uint64_t plain_bytes = bytes + CompressedSumsOf(state).SavedBytes();
  if (bytes + plain_bytes <= capacity) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      fmt::format("a second copy of the data does not fit the memory limit: it takes {} bytes now, "
                  "and {} without value-compression",
                  bytes, plain_bytes));
}

void StagedDataset::Swap() {
  for (size_t i = 0; i < pointers_.size(); ++i) states_[0]->partitions[i]->local_keys().Clear();
  for (size_t i = 0; i < pointers_.size(); ++i) states_[0]->keyspaces[i]->Adopt(*pointers_[i]);
  states_[0]->scripts->PublishLibraries(state_->scripts->libraries());
  states_[0]->indexes->Adopt(*indexes_);
  CountAnew(*states_[0]);
}

uint64_t StagedDataset::UsedBytes() const {
  uint64_t bytes = 0;
  for (const Keyspace* keyspace : pointers_) bytes += keyspace->UsedBytes();
  return bytes;
}

uint64_t StagedDataset::KeyCount() const {
  uint64_t keys = 0;
  for (const Keyspace* keyspace : pointers_) keys += keyspace->KeyCount();
  return keys;
}

}  // namespace norn
