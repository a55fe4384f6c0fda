#pragma once
// Lets as many executors serve clients as the load needs. Each executor measures its load some times a second, shows it to the others
// in a shared word, and plans where its connections should go (balance_plan.h). A connection asks between two requests, and moves itself.
//
// A new connection begins on an executor that has room. It also has a home: the executor that was the home of the fewest connections.
// Connections go home while io-threads-always-active is set, and when they overload an executor within their first second.
//
// Every call acts for the executor that it names, and must come from there.

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/env/metered_executor.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/node/balance_plan.h"

namespace norn {

class Balancer {
 public:
  explicit Balancer(env::Executor& executor);

  // Measures the load since the last call, and replaces the plan. Must be called every kSamplePeriod, or once in each round of the cron
  // if that is longer. Requires a fiber.
  static constexpr Duration kSamplePeriod = Duration::Millis(100);
  void Sample(const ExecutorState& state, Instant now);

  // Tells whether samples would find nothing new until the executor has work again.
  bool IsIdle(const ExecutorState& state) const;
  // The executor takes no sample before `until`, unless it has work. Others must not take it for overloaded.
  void Rest(const ExecutorState& state, Instant until);

  struct Placement {
    uint32_t executor = 0;
    uint32_t home = 0;
  };
  // Returns the first executor that serves clients. A synchronous replica keeps executor 0 free, so that a slow read delays no
  // acknowledgement.
  uint32_t FirstExecutor(const ExecutorState& state) const {
    const bool is_awaited = state.condition.replica && state.options().target_sync_replicas != 0;
    return is_awaited && lanes_.size() > 1 ? 1 : 0;
  }
  // Chooses the executors for a new connection. Executor 0 only. NoteClosed must follow when that connection ends.
  Placement Place(const ExecutorState& state, bool tls);
  void NoteClosed(uint32_t executor, uint32_t home, Instant created);

  // What a connection keeps for the balancer.
  struct Record {
    uint32_t home = 0;
    uint64_t judged_by = 0;  // the last plan that was applied to it
  };
  bool has_plan(uint32_t executor) const {
    return lanes_[executor].plan.share != 0 || lanes_[executor].last_load >= kOverload;
  }
  // Returns where a connection should move, if it should. A plan judges each connection once.
  std::optional<uint32_t> Judge(uint32_t executor, Instant created, Record* record);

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
    SharedSum expected{
        SharedSum::NeverZero{}};  // ExecutorLoad::expected; only this executor subtracts
    SharedSum residents{SharedSum::NeverZero{}};  // connections whose home it is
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
    uint64_t transfers = 0;  // reads and writes of its clients
    bool had_requests = false;
  };

  bool Balances(const ExecutorState& state) const {
    return meter_ != nullptr && lanes_.size() > 1 && !state.options().io_threads_always_active;
  }
  uint32_t ChooseHome(uint32_t first);
  std::vector<ExecutorLoad> AllLoads(Instant fresh_from);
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
