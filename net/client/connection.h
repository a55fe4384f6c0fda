#pragma once
// One client's connection: reads bytes, cuts them into commands, has them run, sends the replies. One fiber each, parked
// in a read of no bytes while the client is silent; after a while of that, none (connections.h). Nor does it need one while a
// command is blocked or deferred (connection_suspended.cc).
//
// Runs on one executor at a time, and moves to another between requests (engine/node/balancer.h). Any bytes end in replies, an error and a closed connection, or a closed
// connection; memory stays under client-query-buffer-limit, the output limits and the memory budget.

#include <list>
#include <memory>

#include "engine/env/env.h"
#include "engine/env/quiet_stream.h"
#include "engine/node/node.h"
#include "engine/session/client_login.h"
#include "engine/shard/budget/admission.h"
#include "engine/shard/held_replies.h"
#include "net/client/request_gate.h"
#include "net/replication/replication.h"
#include "net/wire/output.h"
#include "net/wire/placed_args.h"
#include "net/wire/resp_parser.h"
#include "net/wire/work_area.h"

namespace norn::net {

class Connection;

// Who gives a connection that rests a fiber again.
class ConnectionKeeper {
 public:
  // The fiber will call Run. False: there is no memory for its stack now. Never parks.
  virtual bool Attend(Connection& connection) = 0;
  // Serves the frames of another node's endpoint, until the link ends. `first` was read already. Parks.
  virtual void ServeFrames(env::Stream& stream, const Session& link, std::string_view first) = 0;
  RequestGate& gate() { return gate_; }

 protected:
  explicit ConnectionKeeper(ExecutorState& state) : gate_(state) {}
  ~ConnectionKeeper() = default;

 private:
  RequestGate gate_;
};

class Connection : public LoginHandle, private ReplySink {
 public:
  Connection(Node& node, Replication& replication, ExecutorState& state, WorkAreaPool& pool,
             std::unique_ptr<env::Stream> stream, ClientId id);
  ~Connection() override;

  enum class Outcome : uint8_t {
    kOver,
    kRests,  // the client is silent: the keeper is told when it is not, or is to be closed
    kMoves,  // it has left this executor: Arrive is to be called on session().executor
  };
  // Serves the client until it or we end it, or it rests or moves. Parks.
  Outcome Run();
  // Ends a move, and asks its new keeper for a fiber. Never parks.
  void Arrive(ExecutorState& state, WorkAreaPool& pool);

  // In place of Run: an error, and the end. Parks.
  void Refuse(std::string_view error);

  // Before Run; it outlives the connection. Null: the connection never rests.
  void set_keeper(ConnectionKeeper* keeper) { keeper_ = keeper; }
  // While it rests with a suspended command: when the keeper is to call WakeSuspended. Else Never.
  Instant wake_at() const { return wake_at_; }
  void WakeSuspended() override;
  // Before Run: it is a client of the endpoint.
  void Extend(std::unique_ptr<ClientExtension> extension) {
    extension_ = std::move(extension);
    session_.endpoint.client = extension_.get();
  }
  // For the keeper's use.
  using Place = std::list<std::unique_ptr<Connection>>::iterator;
  void set_place(Place place) { place_ = place; }
  Place place() const { return place_; }

  // Tells whether it has read commands that have not ended, and whether one of them is parked in a watched wait.
  bool runs_commands() const { return area_ != nullptr; }
  bool command_waits() const { return command_waits_; }
  bool HasUnsentReplies() const {
    return output_.pending_bytes() > 0 || (area_ != nullptr && area_->replies.whole_bytes() > 0);
  }

  Session& session() override { return session_; }
  ClientLogin& login() override { return login_; }
  void Kill(bool after_reply) override;
  void RefreshSizes() override;
  bool IsSettled() const override;
  bool NeedsPolling() override;
  bool BeginWait() override;
  bool EndWait() override;
  std::vector<std::string> Converse() override;
  // Once a second: closes a client that is over its limits though it sends nothing, and lets one that is silent rest.
  void Tick() override;
  bool AsksForCommits() const override { return durability_ == Durability::kSync; }
  uint64_t ReleasableBytes() override;
  Duration StalledFor() override;
  void CloseForBudget() override;
  void OnReplyGrowth() override;
  bool Push(std::string_view bytes) override;
  bool PushShared(const std::shared_ptr<const ByteBuffer>& bytes) override;
  void FlushPushes() override;
  void TakePushes(ByteBuffer& replies) override;
  StringBlock* GiveBlock(std::string_view arg, StringLender& lender) override;

 private:
  // Posted when a client that rests, is about to, or waits in a command has something to read.
  struct Arrival : env::Task {
    Connection* connection = nullptr;
    bool awaited = false;
  };

  // False: the connection is over, or rests.
  bool AwaitInput();
  // Required whenever IsSettled ends, or a size changes while it holds.
  void NoteChange() { node_.clients().registry(state_->index).NoteChange(*this); }
  void MayRest();
  bool MayMove() const;
  // Begins a move, if one is due and possible.
  bool Departs();
  void Unregister();
  void OnArrival();
  void ShrinkBuffers();
  // In seconds; 0: none.
  int64_t IdleTimeout() const;
  void CloseIfIdle();
  // `was_deferred`: the input may hold whole commands.
  bool ServeInput(bool was_deferred);
  bool ReadOnce(WorkArea& area, bool* more);
  // Returns where the next read goes: into the input, or into the block of a long arg.
  std::span<char> RoomToRead(WorkArea& area);
  bool ShouldPlaceArg(const ByteBuffer& input) const;
  bool HasPlacedArgs() const { return placed_ != nullptr && !placed_->empty(); }
  bool FillsPlacedArg() const { return placed_ != nullptr && placed_->is_filling(); }
  // `more`: another read follows at once.
  bool Process(WorkArea& area, bool more);
  bool MayDeferReplies() const;
  bool RunBatch(WorkArea& area);
  void LimitReplies(WorkArea& area);
  void FailProtocol(WorkArea& area);
  bool WithinQueryLimit(const WorkArea& area);
  bool Drain() override;
  bool Gone() const override { return closing_; }
  // Reads what a client sends behind a command that waits, since the end of the connection shows
  // only after those bytes; closes the connection at that end. Never parks.
  void ReadAhead();
  // Runs what ReadAhead has read.
  bool ProcessAhead(WorkArea& area);
  bool MaySuspend(const std::string_view* args) const override;
  void Suspend(const std::string_view* args, std::unique_ptr<SuspendedCommand> command) override;
  // Lets the connection rest while its suspended command waits. Returns false if it needs its fiber.
  bool RestSuspended();
  // Ends the suspended command, and sends its reply. Returns false if the connection is over. Parks.
  bool ResumeSuspended(WorkArea& area);
  // Tells whether its next request must pass the gate.
  bool IsGated() {
    return keeper_ != nullptr && (keeper_->gate().IsLimiting() || ticket_.held()) && MayDefer();
  }
  bool MayDefer() const;
  // Returns false if the request is deferred. It then stays in the input. Requires IsGated.
  bool Admit(const RequestClass& request);
  bool IsDeferred() const { return deferred_at_ != Instant::Never(); }
  // Returns false if the connection is over, or rests because its command is suspended or deferred.
  bool MayGoOn();
  void RestDeferred();
  // The unread part of a TLS record has left the socket. Tells whether there may be one, and the process is at its limit.
  bool LacksRoomForRecord();
  // Returns false if the connection is over.
  bool EndDeferral();
  // A deferred request keeps its ticket.
  void ReleaseSlot() {
    if (ticket_.held() && !IsDeferred()) keeper_->gate().Release(ticket_);
  }
  // Gives its slot back if its command has blocked with a fiber, which may last forever.
  void ReleaseSlotIfBlocked();
  void CountInput(size_t bytes);
  void OnHttp() override;
  void OnRedirect(const cluster::Redirect& redirect) override;
  HeldReplies* held_replies() override;
  void SetDurability(Durability durability) override;
  // Parks until the replies may leave, or replaces them with errors.
  void AwaitCommit();
  bool SendNow(ByteBuffer& bytes);
  size_t UnsentBytes() const { return output_.pending_bytes() + pushes_.size(); }
  bool IsOverLimit();
  void CloseOverLimit();
  // PSYNC or SYNC was said: the connection is a replica's from here, or goes on when it is refused.
  // So does a login for frames make it an endpoint's link.
  bool WantsFeed() const;
  bool WantsFrames() const;
  bool Feed();
  Outcome RunFeed();
  void Finish();
  void CountMemory();
  size_t NameBytes();
  std::string Describe();

  // ---- the memory budget (connection_budget.cc) ----
  uint64_t BudgetedBytes();
  // Returns whether that has grown. Never parks.
  bool RecountInBudget();
  // Counts. Returns false if the client must be closed: it grows while the process is in danger, and cannot wait. Never parks.
  [[nodiscard]] bool CountInBudget();
  // Returns the memory of the request that is arriving, with its transaction.
  uint64_t InputBytes() const;
  // Before a read: reserves what a long request has announced, and parks until there is room. Returns false if the connection ends.
  bool ReserveInput(WorkArea& area);
  // When the request has arrived.
  void EndReservation();
  // Replaces its part of BufferAccount::running_input. It has none while it waits to be read.
  void SetRunningInput(uint64_t bytes);
  // Sends an error in place of a reply that exceeds the budget, if the client can tell which command it answers. Never parks.
  void RefuseReply();
  // Replies that the request can never fit, and discards its rest. Parks.
  void RefuseInput(WorkArea& area, uint64_t bytes);
  // Closes the client and returns false if it may not hold so much more.
  bool PushFitsBudget(size_t push_bytes);
  // Parks while buffers are scarce and the client is reading its replies, so that it gets no more than it can take.
  void ThrottleReplies();

  Node& node_;
  Replication& replication_;
  ExecutorState* state_;
  WorkAreaPool* pool_;
  const uint32_t home_;     // the executor that accepted it
  uint64_t judged_by_ = 0;  // for Balancer::Judge
  std::unique_ptr<env::Stream> stream_;
  env::QuietStream* const quiet_;  // the same; null: it always needs a fiber
  Session session_;
  ClientLogin login_;
  std::unique_ptr<ClientExtension> extension_;
  std::unique_ptr<ReplicaFeed> feed_;
  RespParser parser_;
  ByteBuffer input_;  // an incomplete command's bytes; while commands run, what was read ahead
  std::unique_ptr<PlacedArgs>
      placed_;               // that command's long args; null while the client rests without any
  uint64_t drained_at_ = 0;  // of net_input_bytes, when replies last left
  uint64_t answered_commands_ = 0;  // of commands_processed, when no reply was last being built
  Output output_;
  OutputLimiter limiter_;
  WorkArea* area_ = nullptr;   // while commands run
  size_t running_bytes_ = 0;   // of them, in the input
  ByteBuffer pushes_;          // messages that have not joined the replies or the output yet
  int64_t counted_bytes_ = 0;  // of maxmemory-clients
  uint64_t budgeted_bytes_ = 0;
  uint64_t running_input_bytes_ = 0;
  uint64_t reserved_input_bytes_ = 0;
  MemoryTurn turn_;
  uint64_t progress_bytes_ = 0;  // read or sent, at progress_at_
  MaybeInstant progress_at_;
  uint64_t stalled_at_ = UINT64_MAX;  // of the bytes sent, when the client was found not to read
  std::unique_ptr<SuspendedCommand> suspended_;
  Instant wake_at_ = Instant::Never();
  RequestGate::Ticket ticket_{*this};
  Instant deferred_at_ = Instant::Never();
  ConnectionKeeper* keeper_ = nullptr;
  Place place_;
  Arrival arrival_;
  env::FiberId waiter_;             // while command_waits_
  bool keeps_alive_ = false;        // since its first tick: a short connection needs none
  bool waits_ = false;              // the fiber is parked for input
  bool command_waits_ = false;      // between BeginWait and EndWait
  bool rests_ = false;              // there is no fiber
  bool unattended_ = false;         // ... and there was no memory for one
  bool unwatched_ = false;          // it rests, and its stream will not wake it
  bool was_authenticated_ = false;  // once at least
  bool closing_ = false;
  bool in_transit_ = false;
  enum class Request : uint8_t { kShort, kLong, kWithLongArg };
  Request last_request_ = Request::kShort;
  Durability durability_ = Durability::kDefault;
  struct Held {
    HeldReplies replies;
    uint64_t generation = 0;  // CommitGate's, before the first of them was made
  };
  std::unique_ptr<Held> held_;  // since its replies first waited for a commit
};

}  // namespace norn::net
