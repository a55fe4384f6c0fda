#pragma once
// FeedLink: one connection on which this node tells another what its endpoint's clients want, and reads what that node pushes
// (engine/pubsub/feeds.h). It is never connected again: a new link tells all wants anew.
//
//   K1  A command leaves behind all changes of the wants that came before it. So its reply proves that the node knows them.
//   K2  Pushes are handed to the clients' executors as they are read. No client can make the link wait.
//
// Belongs to executor 0. Its two fibers keep it alive until it is closed. No call parks.

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>

#include "absl/status/status.h"
#include "engine/fiber/wait_queue.h"
#include "engine/pubsub/wants.h"
#include "net/endpoint/hub.h"
#include "net/peer/link_monitor.h"
#include "net/wire/reply_parser.h"

namespace norn::net::endpoint {

// Its reply follows the pushes of all that has happened at the node.
inline constexpr std::array<std::string_view, 2> kFeedPing = {"PUBSUB._RELAY", "PING"};

class FeedLink : public std::enable_shared_from_this<FeedLink> {
 public:
  // Null: the link was closed first. It may send and close, and must not park.
  using OnReply = std::function<void(Reply*)>;

  // `around` outlives it.
  FeedLink(const Surroundings& around, const NodeId& node);

  // Connects. Commands may be sent at once. `on_change` is called when it becomes ready, and when it closes.
  void Start(std::function<void()> on_change);
  void Close(const absl::Status& why);

  // The want has begun, ended or has another count.
  void Mark(const Want& want);
  void Send(std::span<const std::string_view> args, OnReply on_reply);
  void Ping();

  // The node has confirmed the wants that there were at the start.
  bool ready() const { return ready_ && !closed(); }
  bool closed() const { return !why_closed_.ok(); }
  // Pushes may have been lost with it: it was ready, and the node has not said goodbye.
  bool broke() const { return ready_ && closed() && !got_goodbye_; }
  const absl::Status& why_closed() const { return why_closed_; }
  // Returns how long the oldest command has waited for its reply; zero if none does.
  Duration Lag(Instant now) const {
    return awaited_.empty() ? Duration() : now - awaited_.front().sent;
  }
  bool idle() const { return awaited_.empty(); }
  Instant heard_at() const { return heard_at_; }
  bool uses_tls() const { return uses_tls_; }

 private:
  struct Awaited {
    Instant sent;
    OnReply on_reply;
  };

  Instant Now() const { return around_.node.env().clock().Now(); }
  void Append(std::span<const std::string_view> args, OnReply on_reply);
  void AppendWants();
  // These park.
  absl::Status Connect();
  absl::Status Read();
  void Write();

  absl::Status Take(std::string_view bytes);

  const Surroundings& around_;
  const NodeId node_;
  const bool uses_tls_;
  std::function<void()> on_change_;
  std::unique_ptr<env::Stream> stream_;
  std::optional<LinkWatch> watch_;  // once it is connected
  std::set<Want> marked_;
  ByteBuffer unsent_;
  std::deque<Awaited> awaited_;
  WaitQueue has_work_;  // for Write
  Instant heard_at_;
  bool ready_ = false;
  bool got_goodbye_ = false;
  absl::Status why_closed_;
};

}  // namespace norn::net::endpoint
