#pragma once
// Lets as many executors serve clients as the load needs. Each executor measures its load some times a second, shows it to the others
// in a shared word, and plans where its connections should go (balance_plan.h). A connection asks between two requests, and moves itself.
//
// Every call acts for the executor that it names, and must come from there.

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/env/metered_executor.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/node/balance_plan.h"

namespace norn {

class Balancer {
 public:
  explicit Balancer(env::Executor& executor);

  // Measures the load since the last call, and replaces the plan. `period`: how often it is called. Requires a fiber.
  void Sample(const ExecutorState& state, Instant now, Duration period);

  // Tells whether samples would find nothing new until the executor has work again.
  bool IsIdle(const ExecutorState& state) const;
  // The executor takes no sample before `until`, unless it has work. Others must not take it for overloaded.
  void Rest(const ExecutorState& state, Instant until);

  bool has_plan(uint32_t executor) const { return lanes_[executor].plan.share != 0; }
  // Returns where a connection should move, if it should. Each is judged once by a plan: `*judged_by` is the connection's record of that.
  std::optional<uint32_t> Judge(uint32_t executor, uint64_t* judged_by);

  void NoteArrival(uint32_t executor) { lanes_[executor].took_at = lanes_[executor].sampled_at; }

  // Asks for larger batches of requests, as env::MeteredExecutor::FavorBatches does. Not where latency comes first, and not under
  // synchronous replication, whose acknowledgements would wait too.
  void FavorBatches(const ExecutorState& state);

  // Returns where a replica's connection belongs. Replies wait for its feed, so that stays on executor 0 while clients gather there and
  // no other thread has to be woken. Once the node keeps several threads busy, executor 0 limits it, and the feed leaves.
  uint32_t FeedExecutor(const ExecutorState& state, ClientId replica);

  // Tells whether its clients kept it working lately.
  bool is_active(uint32_t executor) const { return lanes_[executor].load.steady; }

 private:
  struct Lane {
    alignas(64) env::SharedWord shown;  // the load, and when it was measured
    alignas(64) MovePlan plan;
    uint64_t plan_id = 0;
    uint32_t credit = 0;  // a connection moves whenever the shares add up to a whole
    ExecutorLoad load;
    uint64_t shown_bits = 0;
    Instant sampled_at = Instant::Past();
    Instant took_at = Instant::Past();  // a connection, last
    Instant wary_until = Instant::Past();
    uint32_t last_load = 0;
    Duration busy;
    uint64_t reads = 0;
    bool had_requests = false;
  };

  void Measure(Lane& lane, Instant now);
  void Show(Lane& lane, Instant now);
  void DecideOffload(Instant fresh_from);
  ExecutorLoad LoadOf(Lane& lane, Instant fresh_from);

  env::Executor& executor_;
  env::MeteredExecutor* const meter_;  // null: connections stay where they are
  std::vector<Lane> lanes_;
  // Whether feeds and the log's writes stay off executor 0, which decides that.
  static constexpr uint64_t kInline = 1;
  static constexpr uint64_t kOffloaded = 2;
  env::SharedWord offload_{kInline};
};

}  // namespace norn
