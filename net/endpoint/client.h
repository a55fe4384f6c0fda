#pragma once
// Client: what an endpoint keeps of one of its clients besides the session: a stream to each node that it uses, and where it watches and
// has written.
//
// Belongs to the executor of its connection. Only Await, AwaitStop and Pause park.

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/exec/admit/command_service.h"
#include "engine/session/client_registry.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/stream.h"

namespace norn::net::endpoint {

// The errors of a halted pipeline's writes. Cluster clients repeat a command after CLUSTERDOWN, which is right only if they repeat the
// earlier write too.
inline constexpr std::string_view kAfterUnknownWrite =
    "NOTRUN An earlier write of this pipeline has an unknown outcome (endpoint-strict-order)";
inline constexpr std::string_view kAfterUnservedWrite =
    "CLUSTERDOWN No node has served an earlier write of this pipeline (endpoint-strict-order)";

// If the session's command waits for keys on this node, ends that wait, so that the command is returned unless it is served already.
// Returns whether it waits. Requires that a LocalRunner runs the command. Never parks.
bool ReturnBlockedCommand(Session& session);

class Client final : public ClientExtension, private StreamOwner, private BlockedCall {
 public:
  // Where its keys are watched.
  struct Watch {
    SlotId slot;
    NodeId node;
    bool asking = false;
    bool broken = false;  // no node can tell any more whether they changed
    std::set<std::string> keys = {};
  };
  // A node that has the client's writes.
  struct Written {
    NodeId node;
    std::optional<uint64_t>
        life;  // Exchange::life at the first write since it was `confirmed`; nullopt: any
    bool confirmed = false;  // by a WAIT since the last write
  };
  // Whether writes that no WAIT confirmed may be gone. Once a WAIT has told so, the next write ends that.
  enum class Loss : uint8_t { kNone, kUntold, kTold };

  // `hubs`: by executor. They and the session outlive the client.
  Client(std::span<const std::unique_ptr<Hub>> hubs, Session& session, bool reads_at_replicas)
      : hubs_(hubs), session_(session) {
    session.endpoint.reads_at_replicas = reads_at_replicas;
  }

  // Returns null unless the session is of an endpoint's client.
  static Client* Of(const Session& session) {
    return static_cast<Client*>(session.endpoint.client);
  }

  Session& session() const { return session_; }
  Hub& hub() const { return *hubs_[session_.executor]; }
  // It came by endpoint-read-port.
  bool reads_at_replicas() const { return session_.endpoint.reads_at_replicas; }
  bool gone() const { return gone_; }

  // Tells whether its login may still be pending (ClientLogin), which is true once.
  bool TakeIsNew() { return std::exchange(is_new_, false); }
  bool is_new() const { return is_new_; }

  // Tells whether plain commands on this node's keys may run as on the normal port.
  bool MayRunOwnKeys() const {
    return !reads_at_replicas() && halt_.empty() && hub().state().routes.self != cluster::kNoRoute;
  }
  // Must follow such commands.
  void NoteOwnWrites() {
    if (session_.wrote || session_.wrote_before) NoteWrite(hub().map().self(), hub().own_life());
  }

  std::optional<Watch>& watch() { return watch_; }
  // Forgets the watch, and ends it at another node.
  void Unwatch();
  std::vector<Written>& written() { return written_; }
  Loss& loss() { return loss_; }
  void NoteWrite(const NodeId& node, uint64_t life);
  // For Hook::AfterWrites.
  std::vector<NodeId>& written_while_caching() { return written_while_caching_; }

  bool has_streams() const { return !streams_.empty(); }
  // Opens it if there is none. It stays valid until the fiber parks.
  Stream& StreamTo(const NodeId& node);
  // Returns null if there is none, or it is spent.
  Stream* FindStream(const NodeId& node) const;
  // Lets all its streams run commands again. Requires that none is under way.
  void ResumeStreams();
  void Send(Stream& stream, std::span<const std::string_view> args, Exchange* exchange,
            const SendOptions& options) {
    if (stream.Send(args, exchange, options)) ++under_way_;
  }
  // With the last two, the client counts as blocked.
  enum class Wait : uint8_t { kReplies, kBlockedRead, kBlockedWrite };
  // Parks until all that was sent has ended. What is under way at the deadline, or when the client leaves, is lost. Returns whether a
  // stop of this node has asked the owner to unblock the command with an error.
  bool Await(Wait wait, Instant deadline);
  // Parks until the map changes, at most until `until`.
  void Pause(Instant until);
  // The replies that it held are in the connection's output now.
  void ReleaseReplies() { held_bytes_ = 0; }

  // ---- a write that has failed (endpoint-strict-order) ----
  // From now on the writes of the pipeline are refused with `error`, a constant.
  void Halt(std::string_view error);
  // Returns that error; empty if writes may run.
  std::string_view halt() const { return halt_; }
  // Call before the last replies so far leave. A client that has sent nothing behind `ran` learns of the failure before its next write,
  // so the halt ends. No one can tell where a longer pipeline ends, so its connection is closed once all that has arrived is answered.
  // Requires a halt. Other fibers may run meanwhile.
  void EndHaltIfAnswered(std::span<const RawCommand> ran);

  // ---- a planned stop of this node ----
  // Whether it has commands that have begun and are not answered.
  void set_running(bool running) { running_ = running; }
  // Parks until the stop is called off or the client has left. Requires that no reply is held.
  void AwaitStop();
  // Cancels a blocked write, and in StopPhase::kDrained gives up what is under way. Returns whether a command is in flight that may
  // have an effect.
  bool PollStop();

  // ---- ClientExtension ----
  size_t held_bytes() const override { return held_bytes_; }
  size_t memory_bytes() const override;
  void Tick() override;
  void OnKill() override;
  void OnUncommittedWrite() override;
  bool RelayFeed(env::Stream& replica) override;
  bool MayMove() const override;
  void Leave() override { streams_.clear(); }

 private:
  // ---- StreamOwner ----
  void OnEnded() override;
  void OnGrowth(size_t bytes) override;
  // ---- BlockedCall ----
  void Unblock(End end) override;

  bool waits() const { return under_way_ > 0 && !gone_; }
  void AwaitWatched(bool blocks, Instant deadline);
  void AbandonStreams();
  void Wake();

  const std::span<const std::unique_ptr<Hub>> hubs_;
  Session& session_;
  std::vector<std::unique_ptr<Stream>> streams_;
  std::optional<Watch> watch_;
  std::vector<Written> written_;
  std::vector<NodeId> written_while_caching_;
  size_t under_way_ = 0;
  size_t held_bytes_ = 0;
  std::optional<env::FiberId> waiter_;
  std::optional<End> unblocked_;
  std::string_view halt_;
  bool halt_closes_ = false;
  Loss loss_ = Loss::kNone;
  Wait wait_ = Wait::kReplies;
  bool waits_long_ = false;
  bool running_ = false;
  bool cancelled_ = false;  // by PollStop, during this Await
  bool is_new_ = true;
  bool gone_ = false;
};

}  // namespace norn::net::endpoint
