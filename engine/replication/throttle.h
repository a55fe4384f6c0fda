#pragma once
// Decides when a primary slows its writers for a replica (repl-throttling-enabled). No I/O.
//
// A primary writes on all its threads, so even an equal replica can fall behind without bound, and a failover loses all that it lacks.
//
//   H1  Only one replica counts: the most advanced of those that may be promoted, and report (ApplyReport).
//   H2  It counts only while it is limited by applying and makes progress. Waits for the network, the disk or its readers slow no writer.
//   H3  The limit is on the time that write commands take, in threads. For a replica it is never below one thread.

#include <map>
#include <optional>
#include "engine/replication/replica.h"

namespace norn {

// A replica's side: measures the share of time in which its link does not wait.
class ApplyLoad {
 public:
  static constexpr Duration kPeriod = Duration::Millis(50);

  explicit ApplyLoad(Instant now) : began_(now) {}

  void NoteWait(Duration span) { waited_ = waited_ + span; }
  // `in_commands`: the part of `took` that the link's own thread spent in them. If that is small, it has waited for readers' tokens.
  void NoteApply(Duration took, Duration in_commands);
  // Call it after each batch. Returns true if the primary should get a report now.
  bool EndBatch(Instant now);
  bool IsLimited(Instant now) const;

 private:
  Instant began_;  // the current period
  Duration waited_;
  bool limited_ = false;  // in the last period
};

// The primary's side.
class ThrottlePolicy {
 public:
  explicit ThrottlePolicy(size_t threads) : threads_(static_cast<double>(threads)) {}

  // For each acknowledgement of an online replica. `end` is the primary's offset.
  void OnAck(ClientId id, const Ack& ack, StreamOffset end, Instant now);
  void OnLeave(ClientId id);
  // A slot migration needs this limit to finish. It lapses soon unless it is renewed.
  void LimitForMove(double threads, Instant now);

  // Returns how many threads' time writes may take; nullopt: all.
  std::optional<double> Limit(Instant now) const;

 private:
  struct Sample {
    StreamOffset applied = 0;
    StreamOffset end = 0;
    Instant at;

    StreamOffset lag() const { return end - applied; }
  };

  double ReplicaLimit(Instant now) const { return now < limited_until_ ? limit_ : threads_; }
  bool IsMostAdvanced(const Sample& sample) const;
  void Adjust(const Sample& before, const Sample& sample);

  const double threads_;
  std::map<uint64_t, Sample> samples_;  // by replica
  double limit_ = threads_;
  Instant limited_until_ = Instant::Past();
  ClientId limited_for_;
  double move_limit_ = threads_;
  Instant move_limited_until_ = Instant::Past();
};

}  // namespace norn
