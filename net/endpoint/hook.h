#pragma once
// How other parts join an endpoint: a hook takes commands of its clients.
//
// Each executor has its own hooks (Hub::AddHook), and calls them in the order in which they were added.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/command.h"
#include "net/endpoint/cluster_map.h"

namespace norn::net::endpoint {

class Hub;

// Where a call runs. It may be this node.
struct Target {
  enum class Kind : uint8_t {
    // The node that serves the slot; on the read port a replica, if the command only reads. Follows redirects.
    kSlot,
    kPrimary,  // the same, but never a replica
    kNode,     // that node, whatever its role. It is not waited for if it is down
  };
  static Target Slot(SlotId slot) { return {.kind = Kind::kSlot, .slot = slot}; }
  // For a shard, name one of its slots. A command without keys is not redirected: the node that it reaches may just have lost the
  // slot, but it is a primary.
  static Target PrimaryOf(SlotId slot) { return {.kind = Kind::kPrimary, .slot = slot}; }
  static Target Node(const NodeId& node) { return {.kind = Kind::kNode, .node = node}; }

  Kind kind = Kind::kSlot;
  SlotId slot = {};
  NodeId node = {};
};

// A command that a hook runs as the client: with its user, database and protocol. No hook sees it again.
struct Call {
  enum class Outcome : uint8_t {
    kAnswered,  // `reply` is the node's, and may be an error
    kNotRun,    // no node took it within endpoint-timeout, or the client has left
    kUnknown,   // it may have run: `reply` is -UNCOMMITTED
  };

  bool failed() const { return reply.starts_with('-'); }

  Target to = {};
  std::vector<std::string_view> args = {};  // see Request::Keep
  // May run twice, though its row does not say kReadonly. Reads are repeated after a lost link anyway.
  bool repeatable = false;
  bool once = false;     // is not repeated after a lost link, though its row says kReadonly
  bool as_node = false;  // with all rights, in place of the user's

  Outcome outcome = Outcome::kNotRun;
  std::string reply = {};  // always one whole reply; an error unless kAnswered
  NodeId node = {};        // that answered
};

// A client's command. It has passed this node's checks of arity, login, ACL and subscriber mode.
class Request {
 public:
  virtual const CommandSpec& spec() const = 0;
  virtual std::span<const std::string_view> args() const = 0;
  virtual Session& session() = 0;
  virtual Hub& hub() = 0;
  // Returns a copy that lives until the command is answered.
  virtual std::string_view Keep(std::string text) = 0;

  // ---- in Merge and Run ----
  // CLIENT REPLY and synchronous replication are taken care of.
  virtual ReplyWriter& reply() = 0;
  // Replies an error, and counts the command as rejected. In MULTI, EXEC will fail.
  virtual void Refuse(std::string_view error) = 0;

  // ---- in Run; all park ----
  // Runs the calls at once; those for one slot or node in their order. A call that surely did not run is repeated. One that is
  // under way at the deadline ends as kUnknown.
  virtual void Ask(std::span<Call> calls, Instant deadline) = 0;
  // Runs the command on this node as the normal port does, and replies.
  virtual void RunHere() = 0;
  // Runs the command there, and replies.
  virtual void Forward(const Target& to) = 0;
  // If the client's next command has arrived, has the same row and may run, this request stands for it from here on. Run then owes one
  // more reply. Earlier args stay valid. Never parks.
  virtual bool TakeNextAlike() = 0;

 protected:
  ~Request() = default;
};

enum class Claim : uint8_t {
  kNone,
  // Split and Merge follow. Its calls travel with the commands around it, and keep their order with those of the same slot.
  kSplit,
  kAtPrimary,  // it runs unchanged at the primary that SlotOfPrimary names, after all earlier commands
  // It publishes on this node as on the normal port, after all earlier commands and after CountReceivers.
  kPublishes,
  kAlone,  // Run follows, once all earlier commands are answered
};

class Hook {
 public:
  virtual ~Hook() = default;

  // Only Run, CountReceivers and AfterWrites may park.
  // Is not asked for a read, write or script whose keys lie in one slot, nor for MULTI, EXEC, DISCARD, WATCH, UNWATCH, WAIT and
  // WAITAOF. It may be asked twice. Between MULTI and EXEC (session().transaction.open), kNone and kSplit queue the command, and the Run
  // of kAlone must call Refuse. A queued command runs on the one node that runs the transaction.
  //
  // Without a claim, a command goes to the slot of its keys, or gets -CROSSSLOT. One without keys runs at one primary if it NeedsData
  // (command_keys.h), and else here.
  virtual Claim Claims(Request&) { return Claim::kNone; }
  // Appends at least one call.
  virtual void Split(Request&, std::vector<Call>*) {}
  virtual void Merge(Request&, std::span<Call>) {}
  virtual void Run(Request&) {}
  virtual SlotId SlotOfPrimary(Request&) { return {}; }
  // Sets the session's remote_answers for these channels.
  virtual void CountReceivers(Session&, std::span<const std::string_view>) {}
  // A command of a client that caches follows a redirect to that node.
  virtual void OnRedirect(const NodeId&) {}
  // These other nodes have answered writes of a client that caches. Its replies leave when this returns.
  virtual void AfterWrites(const Session&, std::span<const NodeId>) {}
};

}  // namespace norn::net::endpoint
