#pragma once
// Forwarder: sends the commands of one client to the nodes that serve them, including this one, and retries those that a node returns
// (refuses before they have any effect).
//
// All jobs of a round are routed by the same map and sent at once. Those that did not run are then finished one by one, in order.
//
//   K1  A job that may have run is retried only if it is `repeatable`.
//   K2  Jobs of one slot take effect in their order. They share a stream, which stops at a return (S2 of stream.h), and nothing is in
//       flight while a job is retried. A lost read is not retried after a later write that may have run.
//   K3  No redirect, TRYAGAIN or error about a node's role reaches the client.
//   K4  A retried command keeps its meaning: it gets the rest of its timeout, and reads from the same position.
//   K5  An `ordered` write is not sent or retried once the client is halted (Client::Halt).
//
// Belongs to one executor, and serves one client at a time.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "net/client/command_keys.h"
#include "net/endpoint/client.h"
#include "net/endpoint/hook.h"
#include "net/endpoint/local_runner.h"

namespace norn::net::endpoint {

// The part of a session that may differ between the jobs of a round.
struct PipelineState {
  static PipelineState Of(const Session& session) {
    return {session.db, session.tracking != nullptr && session.tracking->caching};
  }
  void ApplyTo(Session& session) const {
    session.db = db;
    if (session.tracking != nullptr) session.tracking->caching = caching;
  }
  bool operator==(const PipelineState&) const = default;

  DbIndex db;
  bool caching = false;
};

// A command to run, and where to run it.
struct ForwardRequest {
  RawCommand command = {};
  const CommandSpec* spec = nullptr;  // null: unknown here
  Target to = {};
  SendOptions options = {};
  bool repeatable = false;
  bool once = false;  // never retried, even after a redirect
  bool blocks = false;
  bool ordered = false;  // K2 holds between it and the jobs of all slots
  // Store the reply in the exchange even if the command runs on this node. Otherwise a local reply goes straight to the client.
  bool apart = false;
  // For a blocking command: the arguments to retry it with (read_position.h). Empty: the original ones.
  std::span<const std::string> repeat_args = {};
};

struct Job : ForwardRequest {
  enum class Place : uint8_t { kNowhere, kHere, kThere };

  Place place = Place::kNowhere;
  NodeId node;
  PipelineState state;  // at Add, for Send. For all later steps the caller sets the session
  bool primary_is_away = false;  // so a replica may serve the read without its link
  Exchange exchange;
  std::optional<Call::Outcome>
      outcome;  // set when finished; exchange.reply then holds what the client has yet to receive
  bool uncommitted = false;  // it ran locally with `apart`, and awaits LocalRunner::AwaitCommit
};

// Moves the results of finished jobs into the calls that they stand for.
void TellOutcomes(std::span<Job> jobs, std::span<Call> calls);

class Forwarder {
 public:
  Forwarder(Hub& hub, LocalRunner& local) : hub_(hub), local_(local) {}

  // Starts a batch of the client's commands.
  void Begin(Client& client) {
    client_ = &client;
    troubled_since_.reset();
  }

  // ---- a round ----
  // Adds and routes a job. Invalidates references to earlier jobs. Never parks, and nothing may park between the first Add and Send.
  Job& Add(const ForwardRequest& request);
  void DropLast(size_t jobs) { count_ -= jobs; }
  std::span<Job> jobs() { return {jobs_.data(), count_}; }
  // Sends the jobs that are routed to other nodes. `deadline` applies to the whole round. Never parks.
  void Send(Instant deadline);
  // Parks until no job is in flight.
  void Await();
  // Runs the jobs that are routed to this node and are `apart`, up to the first that is returned. Parks.
  void RunApart(std::span<Job> jobs);
  // Runs jobs that are routed to this node and are not `apart`, which are `commands`. Returns how many are finished; for the next, call
  // Finish. Parks.
  size_t RunHere(std::span<Job> jobs, std::span<const RawCommand> commands);
  // Sets the job's outcome. Requires: Await has returned, and all earlier jobs have an outcome. Parks.
  void Finish(Job& job) {
    if (job.options.at_replica) ReturnUnconfirmedRead(job);
    if (job.outcome) return;
    if (job.exchange.state != Exchange::State::kAnswered) Repeat(job);
    if (!job.outcome) NoteAnswer(job);
  }
  // K5: gives the writes among `jobs` that have not run the client's error. Requires a halted client.
  void RefuseWrites(std::span<Job> jobs);
  void EndRound();

  // Runs all of the steps above for the jobs that were added. Parks.
  void RunRound(Instant deadline);

 private:
  // The retry state of one job.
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
  // Requires: `first` is the only job in flight, or it is a blocking command if any of them is.
  void AwaitFrom(Job& first);
  void RunOneHere(Job& job);
  static void ReturnUnconfirmedRead(Job& job);
  void Repeat(Job& job);
  // These four return false if the job now has an outcome.
  bool AwaitsOwnWrites(Job& job);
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
  std::vector<Job> jobs_;  // entries from count_ on are kept only to reuse their memory
  size_t count_ = 0;
  Instant deadline_ = Instant::Never();
  Instant blocked_since_;
  // When the client began to wait for a node. One wait counts for all commands of its batch.
  std::optional<Instant> troubled_since_;
};

}  // namespace norn::net::endpoint
