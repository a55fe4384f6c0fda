#pragma once
// Stream: a conversation with another node, as over a connection of its own, but on a link that it shares (frames.h). The node keeps a
// session for it. To a node that knows no frames it is a connection of its own.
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

#include "engine/base/byte_buffer.h"
#include "engine/session/session.h"
#include "net/endpoint/cluster_map.h"
#include "net/endpoint/frames.h"
#include "net/endpoint/outbox.h"
#include "net/endpoint/reply_scanner.h"

namespace norn::net::endpoint {

class Hub;
class Link;
class Stream;

// One command and what became of it.
struct Exchange {
  enum class State : uint8_t {
    kIdle,
    kUnderWay,
    kAnswered,  // `reply` is whole
    kReturned,  // it surely did not run; `returned` says why
    kLost,      // the stream ended, and it may have run
  };

  State state = State::kIdle;
  std::string reply = {};
  std::unique_ptr<Returned> returned = {};

  // ---- the stream's ----
  Exchange* next = nullptr;
  uint64_t turn = 0;     // of the outbox, when it was sent
  uint32_t skipped = 0;  // replies that come before its own
  bool scripted = false;
  uint64_t life = 0;  // Stream::life, when it was answered
};

// Calls come from the fiber of the link, never from within a call of the stream. They must not park, nor destroy a stream.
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
  bool at_primary = false;    // a replica returns it, though it has no keys
  bool after_writes = false;  // for WAIT: it covers all that the node has written so far
  bool scripted = false;      // a script, whose errors say nothing about what ran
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
  bool Send(std::span<const std::string_view> args, Exchange* exchange,
            const SendOptions& options = {});
  // Ends what is under way as kLost, and the stream with it.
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
  // It stays so: make another.
  bool lost() const { return link_ == nullptr; }
  const Link* link() const { return link_.get(); }
  // The node is older, and runs commands as `primaryuser`.
  bool plain() const { return plain_; }
  // Differs for each process of the node that has answered; for a plain stream, for each stream.
  uint64_t life() const { return life_; }

 private:
  friend class Link;

  // ---- from the link ----
  // Returns false if the bytes are no replies.
  bool OnBytes(std::string_view bytes);
  // `sent_turns`: what was sent in a later turn of the outbox has not left.
  void OnEnd(uint64_t sent_turns, Returned::Why why, std::string_view error);

  void OnWhole();
  void OnPlainReply(Exchange& exchange);
  void ReturnAll(Returned returned);
  Exchange& Pop();
  void Write(std::span<const std::string_view> args);
  void WritePrelude(const SendOptions& options, Exchange* exchange);
  void WritePlainPrelude(const SendOptions& options, Exchange* exchange);

  const NodeId node_;
  const Session& session_;
  StreamOwner& owner_;
  std::shared_ptr<Link> link_;  // null: lost
  Lane lane_;
  std::optional<Context> context_;  // as the node has it
  uint32_t rights_ = 0;             // of the session, then
  Exchange* first_ = nullptr;
  Exchange* last_ = nullptr;
  ReplyScanner scanner_;
  char kind_ = 0;        // the first byte of what is arriving
  std::string refusal_;  // of a plain stream: the first error among the skipped replies
  std::string aside_;    // what is arriving, unless it is the reply of `first_`
  uint64_t life_ = 0;
  bool plain_ = false;
  bool stopped_ = false;
  bool unwatches_ = false;  // before the next command
};

}  // namespace norn::net::endpoint
