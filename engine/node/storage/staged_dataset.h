#pragma once
// A dataset that is being read, beside the one that is served: keyspaces that nobody else knows, filled from a snapshot, a log
// or a primary, and then put in the place of the old ones all at once. Until then nothing needs a token, INFO and the old data
// can be served, and what turns out damaged leaves no trace.
//
// Executor 0.

#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/slot_set.h"
#include "engine/command/table.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/run/runner.h"
#include "engine/node/storage/load_mover.h"
#include "engine/persist/aof/aof_writer.h"
#include "engine/persist/byte_sink.h"
#include "engine/persist/byte_source.h"
#include "engine/persist/rdb_loader.h"
#include "engine/persist/rdb_reader.h"
#include "engine/session/redis_source.h"

namespace norn {

// How a snapshot is read, as the configuration says; `name` is for messages.
persist::RdbReadOptions ReadOptionsOf(const config::Options& options, std::string name);

class StagedDataset {
 public:
  // For a snapshot, or also for a log, which may have commands for databases that this node no longer has.
  enum class Takes : uint8_t { kSnapshot, kLog };

  // Of the same shape as the node that `states` belong to.
  explicit StagedDataset(ExecutorState* const* states, Takes takes = Takes::kSnapshot);

  struct Loaded {
    persist::RdbInfo info;
    uint64_t keys = 0;
    uint64_t expired = 0;
    uint64_t bytes = 0;
    std::string unread;  // taken from the source beyond the end
  };
  // Adds what a snapshot says. `progress` is told the bytes read, now and then. Parks; yields to other fibers.
  absl::StatusOr<Loaded> ReadSnapshot(persist::ByteSource& source,
                                      const persist::RdbReadOptions& read,
                                      const persist::RdbLoadOptions& load);

  // Runs a command of a log: no limit of today's configuration refuses it, and nothing expires. InvalidArgument: there is no such
  // command, it failed, or it is none that changes data. Unimplemented: the command is sound, but this release cannot repeat it.
  absl::Status Apply(std::span<const std::string_view> words);
  // The same for a replication stream, whose commands that change no data are skipped. MULTI and EXEC are among them, so the caller
  // must end between transactions.
  absl::Status ApplyFromStream(std::span<const std::string_view> words);
  // Tells how much of its files the load has read, so that an error can say what all of it needs.
  void NoteProgress(uint64_t done_bytes, uint64_t total_bytes);
  // Tells who has written the next commands of a log. Until the first call that is norn.
  void SetLogWriter(persist::AofWriter writer);

  // Writes a snapshot of the libraries, the definitions of indexes, and the keys of `slots`, expired or not. Parks.
  absl::Status Save(const SlotSet& slots, persist::ByteSink& sink);

  // FailedPrecondition: there are keys in a database that this node does not have. Before Adopt, after the last command of a log.
  absl::Status CheckDatabases() const;

  // Puts the data in the place of the node's. `at_swap` is called while every token is held. Parks.
  void Adopt(const std::function<void()>& at_swap);
  // Likewise, unless the node's data has had more than so many changes (KeyspaceStats::changes): those would be lost. Parks.
  void AdoptUnlessChanged(uint64_t changes);

  // As the options were when it was made.
  bool compresses() const { return pointers_[0]->compression().on(); }
  uint64_t KeyCount() const;
  // Requires that no other executor is adding keys.
  uint64_t UsedBytes() const;

 private:
  void Swap();  // requires every token
  // Returns the resident bytes that remain.
  uint64_t ReleasePagesNearLimit(env::Allocator& allocator);
  // ResourceExhausted: with so much more, the process would be too close to its limit.
  absl::Status CheckMemory(uint64_t more_bytes);
  // Frees what the commands of a log have deleted, and closes the holes. Parks.
  void Compact();
  // Moves values to tier-dir, if the node has one, while the dataset is close to maxmemory, or above tier_from_bytes_. Parks.
  void MoveToTier();
  // For when CheckMemory has failed: moves further values to tier-dir and compacts, until that passes or no value moves. Parks.
  absl::Status MakeRoom(uint64_t more_bytes);

  ExecutorState* const* states_;
  std::vector<std::unique_ptr<Keyspace>> keyspaces_;
  std::vector<Keyspace*> pointers_;
  std::optional<LoadMover> mover_;         // of a node with tier-dir
  double loaded_part_ = 1;                 // 1 also if that is not known
  uint64_t tier_from_bytes_ = UINT64_MAX;  // MoveToTier's threshold, which MakeRoom lowers
  // An executor's state of its own, so that commands run on these keyspaces and count nowhere.
  std::unique_ptr<ExecutorState> state_;
  std::optional<IndexService> indexes_;
  std::optional<Runner> runner_;
  Session session_;
  std::optional<RedisRelease> base_release_;  // nullopt: no snapshot has named its writer
  RedisSource redis_;
  ByteBuffer replies_;
  // Apply for a command that is in norn's form.
  absl::Status Run(std::span<const std::string_view> words);
  Resolved Resolve(std::span<const std::string_view> words) const;
  absl::Status LoadLibrary(std::string_view code);
  absl::Status DefineIndex(std::string_view record);
  void RunScript(const CommandRef& command, ReplyWriter& reply);

  uint64_t applied_ = 0;
  uint64_t unchecked_bytes_ = 0;    // of commands, since the last CheckMemory
  uint64_t released_at_bytes_ = 0;  // the lowest resident size since pages were last released
  uint64_t grown_bytes_ = 0;        // of the data, likewise
  Instant turn_ends_ = Instant::Never();
};

// Summed over the shards. Requires every token.
uint64_t ChangesOf(const ExecutorState& state);
// Returns the memory of the keys and search indexes. Requires every token.
uint64_t DataBytesOf(const ExecutorState& state);
// Summed over the shards. Requires every token.
CompressedSums CompressedSumsOf(const ExecutorState& state);
// Returns the bytes of the records of cold values. Requires every lock.
uint64_t ColdBytesOf(const ExecutorState& state);
// Returns the bytes that the data would take without compression and without a tier. Requires every lock.
uint64_t PlainDataBytesOf(const ExecutorState& state);
// ResourceExhausted: under a memory budget, a copy of the node's data would not fit beside it. Requires that no token is held. May park.
absl::Status CheckRoomForSecondDataset(ExecutorState* const* states);

}  // namespace norn
