#pragma once
// Client: what an endpoint keeps of one of its clients besides the session: a stream to each node that it uses, and where it watches and
// has written.
//
// Belongs to the executor of its connection. Only Await and Pause park.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/session/client_registry.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/stream.h"

namespace norn::net::endpoint {

class Client final : public ClientExtension, private StreamOwner, private BlockedCall {
 public:
  // `hubs`: by executor. It and the session outlive the client.
  Client(std::span<const std::unique_ptr<Hub>> hubs, Session& session, bool reads_at_replicas);
  ~Client() override;

  // Returns null unless the session is of an endpoint's client.
  static Client* Of(const Session& session) { return static_cast<Client*>(session.endpoint); }

  Session& session() const { return session_; }
  Hub& hub() const { return *hubs_[session_.executor]; }
  // It came by endpoint-read-port.
  bool reads_at_replicas() const { return reads_at_replicas_; }

  // Where its keys are watched.
  struct Watch {
    SlotId slot;
    NodeId node;
    bool asking = false;
    bool broken = false;  // the node no longer tells whether they changed
  };
  std::optional<Watch> watch;
  // Ends the watch at another node.
  void Unwatch();

  // A node that has answered a write.
  struct Written {
    NodeId node;
    uint64_t life = 0;     // Stream::life
    bool awaited = false;  // by a WAIT since
  };
  std::vector<Written> written;
  void NoteWrite(const NodeId& node, uint64_t life);

  // Opens it if there is none. It stays valid until the fiber parks.
  Stream& StreamTo(const NodeId& node);
  // Returns null if there is none, or it is lost.
  Stream* FindStream(const NodeId& node) const;
  void Send(Stream& stream, std::span<const std::string_view> args, Exchange* exchange,
            const SendOptions& options);
  // Parks until all that was sent has ended. What is under way at the deadline, or when the client leaves, is lost. `blocks`: the
  // client counts as blocked meanwhile.
  void Await(bool blocks, Instant deadline);

  // The replies that it held are in the connection's output now.
  void ReleaseReplies() { held_bytes_ = 0; }
  bool gone() const { return gone_; }
  // Returns false if the client has left. Parks until the map changes, at most until `until`.
  bool Pause(Instant until);

  // ---- ClientExtension ----
  size_t held_bytes() const override { return held_bytes_; }
  size_t memory_bytes() const override;
  void Tick() override;
  void OnKill() override;
  bool MayMove() const override;
  void Leave() override;

 private:
  // ---- StreamOwner ----
  void OnEnded() override;
  void OnGrowth(size_t bytes) override;
  // ---- BlockedCall ----
  void Unblock(End end) override;

  void AwaitWatched(bool blocks, Instant deadline);
  void Wake();

  const std::span<const std::unique_ptr<Hub>> hubs_;
  Session& session_;
  const bool reads_at_replicas_;
  std::vector<std::unique_ptr<Stream>> streams_;
  size_t under_way_ = 0;
  size_t held_bytes_ = 0;
  std::optional<env::FiberId> waiter_;
  std::optional<End> unblocked_;
  bool waits_long_ = false;
  bool gone_ = false;
};

}  // namespace norn::net::endpoint
