#pragma once
// Snapshots without fork: a cut across all shards at one instant, written while the node goes on.
//
// The cut is made under every token: from then on each shard shows each of its entries as it was then exactly once, either to
// the fiber that walks its table or, when a command is about to change it, from inside that command. Each shard encodes its own
// entries into its own buffer; full buffers go to executor 0, which writes them out in the order of their arrival.
//
//     shard 0   walker + commands ──► buffer ──┐
//     shard 1   walker + commands ──► buffer ──┼──► executor 0 ──► RdbStream ──► sink (file, replica)
//     shard 2   walker + commands ──► buffer ──┘
//
//   S1  One snapshot at a time; others wait for their turn.
//   S2  A walker pauses while more than kUnwrittenBytesMax of its bytes wait for the sink, so a slow sink costs memory only for
//       what commands change meanwhile.
//   S3  While commands fill an executor, what a snapshot does there takes a tenth of its time on average, counting the entries that
//       the commands show themselves: the walker waits for that. While they do not, it takes what is free.
//   S4  A large value is held when it is shown (keyspace/held_values.h), and the walker encodes it in pieces. Executor 0 writes
//       nothing else between them.
//   S5  What commands show counts in the memory budget until it is written. While that is much, walkers hand it on before they show
//       more, and writes wait for the sink. A persist::RemoteSink that makes no progress is dropped.
//   S6  A cold value is noted when it is shown, and the walker reads such values in batches, without the token.
//   S7  Walkers read cold values at the same time only while the process has room for that. One of them always proceeds.
//   S8  When noted values keep the tier from freeing a page, walkers read those of all their shards first, and do not rest.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/wait_queue.h"
#include "engine/persist/byte_sink.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/session/replica_facts.h"

namespace norn {

// Aux fields of a snapshot: name and value.
using SnapshotFields = std::vector<std::pair<std::string, std::string>>;

// Those that every snapshot has.
SnapshotFields SnapshotAux(env::Env& env, bool aof_base);

enum class SnapshotFormat : uint8_t {
  kRdb,
  kCommands,  // commands that make the data: a log's base where aof-use-rdb-preamble is off; no fields, no checksum
};

struct SnapshotRequest {
  persist::RdbEncodeOptions encode;
  bool checksum = true;
  SnapshotFormat format = SnapshotFormat::kRdb;
  // Called on executor 0 while every token is held: what is in the journal by then is in the snapshot, and nothing else (J3).
  // Returns aux fields to write. May park.
  std::function<SnapshotFields()> at_cut;
  CopyContent content = CopyContent::kAll;
  // Where its reader has none, and would not go on behind one.
  bool without_functions = false;
  // Called before at_cut, where a hash has fields with deadlines: its key. An error ends the snapshot there. Nothing: any reader
  // will do.
  std::function<absl::Status(const std::string& key)> at_timed_hash = nullptr;
  // Called when it is this snapshot's turn, without a token; the cut follows. An error ends the snapshot there. May park.
  std::function<absl::Status()> at_turn = nullptr;
  // Whether it is wanted no more; asked now and then, and after AskCancelled. Nothing: it always is.
  std::function<bool()> cancelled = nullptr;
};

// Whoever changes data in steps that belong together, without holding all their tokens: a replica that applies a piece of its
// primary's stream on several shards and then moves its offset. No cut may fall between.
class CutGate {
 public:
  virtual ~CutGate() = default;
  // Parks until no such steps are under way; none begin until Open.
  virtual void Close() = 0;
  virtual void Open() = 0;
};

struct SnapshotProgress {
  bool running = false;
  uint64_t keys_done = 0;
  uint64_t keys_total = 0;
  uint64_t bytes_written = 0;
};

// Executor 0.
class SnapshotWriter {
 public:
  // `states`: of every executor of the node, which outlive this.
  explicit SnapshotWriter(ExecutorState* const* states);
  ~SnapshotWriter();

  // Writes one to `sink`. Parks until it is complete. Cancelled: the request is. Else the sink's error.
  absl::Status Write(const SnapshotRequest& request, persist::ByteSink& sink);

  void SetGate(CutGate* gate) { gate_ = gate; }

  // Asks those under way, and those that wait for them, whether they are cancelled.
  void AskCancelled();

  SnapshotProgress progress() const;
  // Returns about how long a snapshot of the present data would be without rdbcompression. Compressed and cold values count as they did
  // in the latest snapshot.
  uint64_t EstimateBytes() const;
  // Returns the encoded bytes that wait for the sink. For a look from outside, while no executor runs.
  uint64_t BufferedBytesAtRest() const;

 private:
  struct NotedValues;
  struct Part;
  struct Walker;
  struct Run;

  absl::Status WriteParts(Run& run, const SnapshotRequest& request, persist::ByteSink& sink);
  uint64_t StoredBytes() const;
  void ListHeld(std::vector<HeldBuffer>* held);
  void BeginWalkers();
  void StopWalkers();
  void Credit(uint32_t executor, uint64_t bytes);
  absl::Status BeginParts(const std::shared_ptr<Run>& run, const SnapshotRequest& request,
                          ByteBuffer* head);
  const Entry* FindTimedHashAnywhere() const;
  static absl::Status WriteHead(Run& run, SnapshotFormat format, std::string_view head,
                                absl::FunctionRef<absl::Status(std::string_view)> write);
  void Describe(Run& run, ByteBuffer* head);
  static void Walk(const std::shared_ptr<Run>& run, ExecutorState& state);
  static bool WalkSome(const std::shared_ptr<Run>& run, ExecutorState& state);
  static void WalkHeld(const std::shared_ptr<Run>& run, ExecutorState& state, LockSet& token);
  static void WalkCold(const std::shared_ptr<Run>& run, ExecutorState& state, NotedValues noted);
  static void WalkLargeCold(const std::shared_ptr<Run>& run, ExecutorState& state, DbIndex db,
                            const Entry& entry);
  static void WalkPinned(const std::shared_ptr<Run>& run, ExecutorState& state);
  static bool IsAwaited(const Walker& walker, ExecutorState& state);
  static bool HandShown(const std::shared_ptr<Run>& run, ExecutorState& state);
  static void AwaitCredit(Walker& walker, ExecutorState& state);
  static void GiveWay(const std::shared_ptr<Run>& run, ExecutorState& state, Instant begin,
                      uint64_t by_writes);
  static bool WalkSlice(const Part& part, Keyspace& keyspace, env::Clock& clock);
  static void Rest(const std::shared_ptr<Run>& run, ExecutorState& state, Instant until);
  static Instant RestAfter(Walker& walker, const ExecutorState& state, Duration walked,
                           uint64_t by_writes, Instant now);
  static void Hand(const std::shared_ptr<Run>& run, Part& part, ExecutorState& state, bool last);

  ExecutorState* const* states_;
  const uint32_t shards_;
  WaitQueue turn_;
  CutGate* gate_ = nullptr;
  uint64_t runs_ = 0;
  uint64_t expansion_bytes_ = 0;  // by which the latest snapshot was longer than its data
  std::shared_ptr<Run> run_;
};

}  // namespace norn
