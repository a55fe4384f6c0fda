#pragma once
// Holds replies back until their writes would survive the process: the append-only log has them, as appendfsync promises, and so
// do the sockets of the replicas that are caught up. One question serves all who wait at an executor, as one write to the log or to
// a socket serves all who ask.
//
//   executor i    replies wait ──► question ──┐                                         ┌──► replies leave
//   executor 0            where do the log and the stream end now? ──► logged ──► sent ─┘
//
//   G1  A question is posted behind the effects that it is about, and posts keep the order of cause and effect (executor.h O1):
//       where it arrives, the log and the stream end behind these effects.
//   G2  Who comes while a question is under way belongs to the next one.
//   G3  The gate knows the replicas only by one offset (SetSent), so any executor may write to their sockets.

#include <cstdint>
#include <limits>
#include <memory>
#include <vector>

#include "engine/env/executor.h"
#include "engine/fiber/wait_queue.h"
#include "engine/node/storage/persistence.h"
#include "engine/replication/offset.h"

namespace norn {

class PrimaryStream;

class AnswerGate {
 public:
  // What a caller waits for.
  struct Needs {
    bool log = false;
    bool replicas = false;
  };
  // For SetSent: no replica is caught up, so no reply waits for one.
  static constexpr StreamOffset kAllSent = std::numeric_limits<StreamOffset>::max();

  // Executor 0. `persistence` outlives it.
  AnswerGate(env::Executor& executor, Persistence& persistence);
  ~AnswerGate();

  // Executor 0, once, before the first Await.
  void Start();

  // Parks until what ran at this executor so far has reached what `needs` names. Any executor. An error of the log ends the
  // process, or the next write is refused.
  void Await(Needs needs);
  // Tells whether replies must ask for Needs::replicas. Requires: `executor` is the current one.
  bool has_replicas(size_t executor) const { return has_replicas_[executor] != 0; }

  // ---- executor 0 ----
  // Sets the stream that replicas receive; null: there are none. Never parks.
  void SetStream(const PrimaryStream* stream);
  // The sockets of all replicas that are caught up have the stream up to `offset`. It may move back when another replica has
  // caught up. Never parks.
  void SetSent(StreamOffset offset);
  // Tells whether a fiber of any executor is in Await for the replicas. Parks.
  bool HoldsReplies();

 private:
  struct Place;  // what an executor knows

  void Ask(Place& place);
  void Judge(Place& place);
  void AnswerWhenSent(Place& place);
  void Answer(Place& place);
  void Run();
  StreamOffset StreamEnd() const;

  env::Executor& executor_;
  Persistence& persistence_;
  std::vector<std::unique_ptr<Place>> places_;
  std::vector<char> has_replicas_;  // by executor, each touched there

  // ---- executor 0's own ----
  std::vector<Place*> waiting_;  // for the log; first come, first served
  WaitQueue work_;
  const PrimaryStream* stream_ = nullptr;
  StreamOffset sent_ = kAllSent;
  std::vector<Place*> unsent_;  // wait for sent_
};

}  // namespace norn
