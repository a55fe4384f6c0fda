#pragma once
// Link: an endpoint's connection to one node, shared by the streams of one executor. It takes commands while it still connects. Once it
// has ended it stays so, and the hub makes another.
//
// A plain link goes to a node that knows no frames, and has one stream.
//
// Belongs to one executor. Nothing here parks.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "net/endpoint/cluster_map.h"
#include "net/endpoint/frames.h"
#include "net/endpoint/outbox.h"
#include "net/wire/resp_client.h"

namespace norn::net::endpoint {

class Hub;
class Stream;

inline constexpr Duration kLinkTick = Duration::Millis(250);

class Link : public std::enable_shared_from_this<Link> {
 public:
  // With `plain`: the state that its connection is given before any command.
  Link(Hub& hub, const NodeId& node, std::optional<Context> plain);

  // Connects on a fiber of its own, not before `not_before`.
  void Start(Instant not_before);
  // Ends it soon.
  void Close();
  // Once each kLinkTick. `node` is null if the cluster has forgotten it.
  void Tick(const MapNode* node);

  // Returns the stream's number.
  uint32_t Attach(Stream& stream, std::string_view peer_address);
  void Detach(Lane& lane);
  // As CLIENT UNBLOCK, for the command of a plain link, over a connection of its own. Closes the link if the node refuses that.
  void UnblockPlain(bool with_error);

  const NodeId& node() const { return node_; }
  Outbox& outbox() { return outbox_; }
  bool plain() const { return plain_.has_value(); }
  // The node has answered.
  bool up() const { return status_.has_value() && !ended_; }
  // It is up, and no answer to a ping is overdue.
  bool answers() const;
  bool ended() const { return ended_; }
  // Requires that it has been up.
  const OwnerStatus& status() const { return *status_; }

 private:
  // These four park.
  void Run(Instant not_before);
  absl::StatusOr<std::unique_ptr<env::Stream>> Dial();
  absl::StatusOr<RespClient> LogIn(Instant deadline);
  bool AskToUnblock(bool with_error);

  bool Take(std::string_view* input);
  bool OnFrame(const Frame& frame);
  void FailToConnect(const absl::Status& why);
  void End(Returned::Why why, std::string_view error);

  Hub& hub_;
  const NodeId node_;
  const std::optional<Context> plain_;
  Outbox outbox_;
  env::Stream* connection_ = nullptr;  // its fiber owns it
  std::optional<OwnerStatus> status_;
  uint32_t status_flags_ = 0;
  std::string plain_client_id_;  // at the node; empty: it does not tell
  absl::flat_hash_map<uint32_t, Stream*> streams_;
  uint32_t last_stream_ = 0;
  int64_t ticks_ = 0;
  int64_t silent_ticks_ = 0;
  bool unblocking_ = false;
  bool closed_ = false;
  bool ended_ = false;
};

}  // namespace norn::net::endpoint
