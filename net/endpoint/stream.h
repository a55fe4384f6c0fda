#pragma once
// Stream: a client's conversation with another node, as over a connection of its own, but on a link that it shares (frames.h). The node
// keeps a session for it. To a node that knows no frames it is a connection of its own, with one command at a time.
//
//   S1  Commands run in the order of Send, and each exchange ends exactly once, unless the stream is destroyed first.
//   S2  After a command that was returned, no later one runs until Resume.
//
// Belongs to one executor. Nothing here parks.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/session/session.h"
#include "net/endpoint/cluster_map.h"
#include "net/endpoint/frames.h"
#include "net/endpoint/outbox.h"
#include "net/endpoint/reply_scanner.h"

namespace norn::net::endpoint {

class Hub;
class Link;

// One command and what became of it.
struct Exchange {
  enum class State : uint8_t {
    kIdle,
    kUnderWay,
    kAnswered,  // `reply` is whole
    kReturned,  // it surely did not run; `returned` says why
    kLost,      // it may have run
  };

  void Return(Returned why) {
    state = State::kReturned;
    returned = std::make_unique<Returned>(std::move(why));
  }

  State state = State::kIdle;
  std::string reply = {};
  std::unique_ptr<Returned> returned = {};
  uint64_t life = 0;  // OwnerStatus::life; on a plain link it differs for each link

  // ---- the stream's ----
  Exchange* next = nullptr;
  uint64_t turn = 0;   // of the outbox, when it was sent
  size_t skipped = 0;  // replies that come before its own
  bool scripted = false;
};

// Calls come from the fiber of the link, or from Abandon. They must not park, nor destroy a stream.
class StreamOwner {
 public:
  virtual void OnEnded() = 0;
  // So many more bytes of replies are held.
  virtual void OnGrowth(size_t bytes) = 0;

 protected:
  ~StreamOwner() = default;
};

struct SendOptions {
  bool asking = false;
  bool as_node = false;       // with all rights
  bool at_replica = false;    // as after READONLY
  bool at_primary = false;    // a replica returns it, though it has no keys
  bool after_writes = false;  // for WAIT: it covers all that the node has written so far
  bool scripted = false;      // a script, whose errors say nothing about what ran
  Billing billing = Billing::kWhole;
  // Commands to queue before it; it is EXEC then.
  const std::vector<QueuedCommand>* queue = nullptr;
};

class Stream {
 public:
  // Acts as `session`, which outlives it, and follows its user, database, protocol and name. Requires another node than this one. The
  // link is made if there is none.
  Stream(Hub& hub, const NodeId& node, const Session& session, StreamOwner& owner);
  // The node ends its session: watches and a blocked command with it.
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // `exchange` stays in place until it has ended. Returns false if it has ended at once, as kReturned and without OnEnded.
  bool Send(std::span<const std::string_view> args, Exchange* exchange, const SendOptions& options);
  // Ends the stream, and what is under way with it.
  void Abandon();
  // Lets commands run again (S2). Requires idle().
  void Resume();
  void Unwatch();
  // As CLIENT UNBLOCK.
  void Unblock(bool with_error);
  // Commands may have changed the session at the node.
  void ForgetContext() { context_.reset(); }

  const NodeId& node() const { return node_; }
  bool idle() const { return first_ == nullptr; }
  // It cannot send for the session any more: make another.
  bool spent() const;
  // The node is older, and runs commands as `primaryuser`.
  bool plain() const { return plain_; }
  size_t memory_bytes() const { return sizeof(*this) + lane_.backlog.capacity(); }

 private:
  friend class Link;

  // ---- from the link ----
  // Returns false if the bytes are not the replies that are due.
  bool OnBytes(std::string_view bytes);
  // What has not left is returned, and the rest is lost, unless the node has said that none of it ran.
  void OnEnd(Returned::Why why, std::string_view error, bool none_ran = false);

  bool OnWhole();
  void JudgePlainReply(Exchange& exchange);
  Exchange& Pop();
  void Write(std::initializer_list<std::string_view> args);
  void WriteContext(const SendOptions& options);
  void WritePrelude(const SendOptions& options);
  size_t WritePlainPrelude(const SendOptions& options);

  const NodeId node_;
  const Session& session_;
  StreamOwner& owner_;
  std::shared_ptr<Link> link_;  // null: it has ended
  Lane lane_;
  std::optional<Context> context_;  // as the node has it
  uint32_t rights_ = 0;             // of the session, then
  Exchange* first_ = nullptr;
  Exchange* last_ = nullptr;
  ReplyScanner scanner_;
  char kind_ = 0;        // the first byte of what is arriving
  std::string aside_;    // what is arriving, unless it is the reply of `first_`
  std::string refusal_;  // the first error among the skipped replies
  bool plain_ = false;
  bool stopped_ = false;
};

}  // namespace norn::net::endpoint
