#pragma once
// Holds replies until the writes that they depend on are committed (S8 of engine/cluster/vote/sync_keeper.h), on a primary and on
// a replica alike.
//
// Each hash slot has the stream offset of its latest write. A request names slots, and is released when the commit point has reached
// the greatest of their offsets. So a read of a slot without recent writes does not wait for replicas. With several executors it
// does not even travel to executor 0 (clean_slots.h).
//
//   C1  A request is posted behind the effects that it is about (G1 of engine/node/answer_gate.h), so they are marked when it arrives.
//       A replica marks a command before it runs it.
//   C2  Offsets mean something only within one dataset. When a full copy replaces the dataset, a new generation begins; if the old
//       one had uncommitted writes, the requests of commands that ran on it fail, also those that arrive later.
//
// Executor 0, except where a function says otherwise.

#include "engine/base/time.h"
#include "engine/env/env.h"
#include "engine/replication/offset.h"
#include "engine/session/session.h"
#include "net/replication/clean_slots.h"
#include "net/replication/written_slots.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <vector>

namespace norn::net {

class CommitGate {
 public:
  enum class Outcome : uint8_t {
    kCommitted,
    kUnconfirmed,  // not in time; it may be committed later
    kLost,         // C2
  };
  struct Request {
    std::span<const uint16_t> slots = {};
    bool whole_keyspace = false;
    uint64_t generation = 0;  // as it was before the commands ran
    Session* client =
        nullptr;  // whose replies wait: if it leaves, the request ends as kUnconfirmed
    // A trial stands for the requests of several clients. It ends as kUnconfirmed after a short time,
    // which counts as no failure: each client then makes its own request.
    bool is_trial = false;
    bool follows_trial = false;  // so it was promised a commit, whatever the mode is now
  };
  enum class Mode : uint8_t {
    kHolds,
    kRefuses,  // nothing can be committed now, so a request that would wait fails at once
    kPasses,   // nothing is promised here
  };

  // `on_wait`: a request begins to wait. It must not park.
  CommitGate(env::Env& env, std::function<void()> on_wait);

  // Any executor.
  uint64_t generation() const { return generations_[env_.executor().Current()]; }
  // Parks until the request is decided. Any executor.
  Outcome Await(const Request& request);

  // Begins a generation whose data, up to `offset`, is not known to be committed.
  void Restart(StreamOffset offset);
  // Notes writes that end at `offset`. Requires: Restart was called.
  void Mark(std::span<const uint16_t> slots, bool all, StreamOffset offset);
  // Shows the same writes to other executors, once they are marked or posted to be (K1 of clean_slots.h). Any executor.
  void Stamp(const WrittenSlots& written);
  // Forgets marks past the end of the stream: those of a transaction that a lost primary never finished.
  void CutAt(StreamOffset end);
  // Returns true if the commit point advanced.
  bool Commit(StreamOffset offset);
  void SetMode(Mode mode);
  // Fails the requests that have waited longer than `patience`.
  void Expire(Duration patience);

  Mode mode() const { return mode_; }
  StreamOffset committed() const { return committed_; }
  // The end of the latest write.
  StreamOffset latest() const { return latest_; }
  size_t waiting() const { return waiting_.size(); }
  uint64_t failed() const { return failed_; }

 private:
  struct Ticket;
  // The batches of writes up to `batch` end at or before `end`.
  struct BatchEnd {
    uint64_t batch = 0;
    StreamOffset end = 0;
  };

  void AwaitForClient(Ticket& ticket, Session& client);
  void AwaitTrial(Ticket& ticket);
  // Decides the ticket as kUnconfirmed, unless it is decided already. Parks.
  void Withdraw(Ticket& ticket);
  void NoteBatch(uint64_t batch);
  void Judge(Ticket& ticket);
  void Decide(Ticket& ticket, Outcome outcome);
  template <typename Predicate>
  void DecideIf(Outcome outcome, Predicate is_decided);

  env::Env& env_;
  const std::function<void()> on_wait_;
  std::vector<uint64_t>
      generations_;  // by executor, each touched there; never ahead of generation_
  uint64_t generation_ = 0;
  uint64_t first_valid_generation_ = 0;
  std::vector<StreamOffset> slot_ends_;
  StreamOffset all_end_ = -1;  // of the latest write to every slot
  StreamOffset latest_ = -1;
  StreamOffset committed_ = -1;
  Mode mode_ = Mode::kHolds;
  std::vector<Ticket*> waiting_;
  uint64_t failed_ = 0;
  CleanSlots clean_;
  std::deque<BatchEnd> batch_ends_;  // uncommitted, ascending
};

}  // namespace norn::net
