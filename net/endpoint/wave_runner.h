#pragma once
// WaveRunner: sends a run of commands and whole transactions of a pipeline at once (a wave), and writes their replies in order.
//
// A wave passes over its commands twice. The first pass routes them, and predicts what SELECT and CLIENT CACHING do to the session. The
// second one writes the replies, and runs what belongs to this node.
//
//   E1  No reply leaves while one of the same wave is still held. So no invalidation overtakes the reply that it is about.
//   E2  A command takes effect after all commands before it, and before all after it. So its wave goes to one node, whose stream keeps
//       the order, unless the whole wave only reads. Without endpoint-strict-order, that holds only for transactions and for commands
//       without keys.
//   E3  PUBLISH runs here when its reply is due, so no job follows it in its wave. Without endpoint-strict-order, reads and plain writes
//       do, and may run first.
//   E4  After a write that has failed in an outage, no later write runs that was not sent with it (Client::Halt).
//
// Belongs to one executor, and serves one client at a time.

#include <cstddef>
#include <cstdint>
#include <list>
#include <span>
#include <string_view>
#include <vector>

#include "net/endpoint/pipeline.h"
#include "net/endpoint/plan.h"
#include "net/endpoint/transactions.h"

namespace norn::net::endpoint {

class WaveRunner {
 public:
  explicit WaveRunner(Pipeline& pipeline) : pipeline_(pipeline), forwarder_(pipeline.forwarder()) {}

  // Runs the wave that begins with the current command, which has `plan`, and advances past it. Returns false if that command must run
  // alone. Parks.
  bool Run(Plan plan);

 private:
  // A command or a transaction of a wave.
  struct Item {
    enum class Kind : uint8_t {
      kBySlot,
      kSplit,
      kForward,
      kTransaction,
      kPublish,
      kSetsState,
      kHere
    };

    Kind kind = Kind::kBySlot;
    const CommandSpec* spec = nullptr;
    Hook* hook = nullptr;      // that has claimed it
    PipelineState state = {};  // before it
    size_t commands = 1;
    size_t jobs = 0;
  };
  // What decides whether more may join a wave.
  struct WaveFacts {
    bool one_node = true;
    bool only_reads = true;
    bool ordered = false;  // E2
    bool counted_receivers = false;
  };

  // These add what begins at the cursor to the wave, or return false. None parks.
  bool JoinWave(const Plan& plan);
  bool JoinCommand(const Plan& plan, Item* item);
  bool JoinTransaction(Item* item);
  bool JoinLocalCommand(Item* item);
  // Takes back the last `jobs` jobs if they would break the order of the wave.
  bool KeepJobs(size_t jobs, bool only_reads);
  // Moves the cursor from MULTI to its EXEC. Returns false if the transaction is not whole, or needs the session's queue.
  bool FindExec(QueueFacts* facts);
  void AnswerWave();
  // `items` and `jobs` begin with those of the current command.
  void RunJobsHere(std::span<const Item> items, std::span<Job> jobs);
  void AnswerJob(Job& job);
  void AnswerSplit(const Item& item, std::span<Job> jobs, std::span<Call> calls);
  void AnswerTransaction(const Item& item, Job& job);

  Pipeline& pipeline_;
  Forwarder& forwarder_;
  std::vector<Item> items_;
  std::vector<Call> calls_;
  std::list<std::vector<QueuedCommand>> queues_;
  std::vector<std::string_view> channels_;  // of PUBLISH
  WaveFacts wave_;
};

}  // namespace norn::net::endpoint
