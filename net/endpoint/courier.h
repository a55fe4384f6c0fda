#pragma once
// Courier: takes commands of one client to the nodes that serve them, this one among them, and repeats those that are returned.
//
// All jobs of a round are placed by one map and sent at once. Those that did not run are then finished one by one, in their order.
//
//   K1  A job that may have run is repeated only if it is `repeatable`.
//   K2  Jobs of one slot take effect in their order. They share a stream, which stops at a return (S2 of stream.h), and nothing is
//       under way while a job is repeated. A lost read is not repeated behind a later write that may have run.
//   K3  No redirect, TRYAGAIN or error of a node's role reaches the client.
//   K4  A command that is repeated means what it meant at first: it has the rest of its timeout, and reads from the same position.
//
// Belongs to one executor, and serves one client at a time.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "net/endpoint/client.h"
#include "net/endpoint/command_keys.h"
#include "net/endpoint/hook.h"
#include "net/endpoint/local_runner.h"

namespace norn::net::endpoint {

// What is to run, and where.
struct Errand {
  RawCommand command = {};
  const CommandSpec* spec = nullptr;  // null: unknown here
  Target to = {};
  SendOptions options = {};
  bool repeatable = false;
  bool once = false;  // not even a return makes it go again
  bool blocks = false;
  // Its reply is wanted in the exchange even if it runs here. Otherwise that goes straight to the client.
  bool apart = false;
  // Of a command that blocks: the args to repeat it with (read_position.h). Empty: the same.
  std::span<const std::string> repeat_args = {};
};

struct Job : Errand {
  enum class Place : uint8_t { kNowhere, kHere, kThere };

  Place place = Place::kNowhere;
  NodeId node;
  Exchange exchange;
  std::optional<Call::Outcome>
      outcome;  // once it is finished; exchange.reply is then what the client is still to get
  bool uncommitted = false;  // it ran here apart, and awaits LocalRunner::AwaitCommit
};

class Courier {
 public:
  Courier(Hub& hub, LocalRunner& local) : hub_(hub), local_(local) {}

  // For a batch of the client's commands.
  void Begin(Client& client) {
    client_ = &client;
    troubled_since_.reset();
  }

  // ---- a round ----
  // Places a job. References to earlier ones die. Never parks, and nothing may park between the first Add and Send.
  Job& Add(const Errand& errand);
  void DropLast() { --count_; }
  std::span<Job> jobs() { return {jobs_.data(), count_}; }
  // Sends those that are placed elsewhere. `deadline` holds for the whole round. Never parks.
  void Send(Instant deadline);
  // Parks until none is under way.
  void Await();
  // Runs jobs that are placed here and `apart`, up to one that is returned. Parks.
  void RunApart(std::span<Job> jobs);
  // Runs jobs that are placed here and not `apart`, which are `commands`. Returns how many are finished; for the next, call Finish. Parks.
  size_t RunHere(std::span<Job> jobs, std::span<const RawCommand> commands);
  // Gives the job its outcome. Requires: Await has returned, and all earlier jobs have theirs. Parks.
  void Finish(Job& job) {
    if (job.outcome) return;
    if (job.exchange.state != Exchange::State::kAnswered) Repeat(job);
    if (!job.outcome) NoteAnswer(job);
  }
  void EndRound();

  // All of that, for the jobs that were added. Parks.
  void RunRound(Instant deadline);

 private:
  // Of one job that is repeated.
  struct Tries {
    int hops = 0;  // since the last pause
    int losses = 0;
    Duration pause = Duration::Millis(1);
    std::vector<std::string> args;  // in place of the client's
    std::vector<std::string_view> views;
    std::string timeout;  // as the client gave it
  };

  void Place(Job& job);
  void PlaceAt(Job& job, const MapNode* node);
  void SendOne(Job& job);
  // `first` is the only job under way, or blocks if any does.
  void AwaitFrom(Job& first);
  void RunOneHere(Job& job);
  void Repeat(Job& job);
  // These three return false if the job has got its outcome.
  bool OutlastsStop(Job& job);
  bool AfterLoss(Job& job, Tries& tries);
  bool AfterReturn(Job& job, Tries& tries);
  bool FollowsRedirect(Job& job, const Returned& returned);
  bool Waits(Job& job, const Returned& returned, Tries& tries);
  Instant EndOfOutageWait(const Job& job, const Returned& returned, Duration patience);
  void ShortenTimeout(Job& job, Tries& tries);
  void NoteAnswer(Job& job);
  void GiveUp(Job& job, const Returned& returned);
  void CountError(const Job& job);
  Instant Now() const { return hub_.state().env.clock().Now(); }

  Hub& hub_;
  LocalRunner& local_;
  Client* client_ = nullptr;
  std::vector<Job> jobs_;  // those from count_ on only keep their memory
  size_t count_ = 0;
  Instant deadline_ = Instant::Never();
  Instant blocked_since_;
  // Since when the client waits for a node. One wait counts for all commands of its batch.
  std::optional<Instant> troubled_since_;
};

}  // namespace norn::net::endpoint
