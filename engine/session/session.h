#pragma once
// One client's state, whatever bytes it speaks: who it is, which database, what it queued and watches.
//
// Belongs to the executor of its connection, which also runs its commands.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/key_slot.h"
#include "engine/base/time.h"
#include "engine/keyspace/db.h"
#include "engine/session/replica_facts.h"
#include "engine/session/reply.h"

namespace norn {

namespace acl {
class User;
}
class ClientExtension;
class ClientHandle;
class RestoredValue;
struct CommandSpec;
struct RemoteAnswers;
struct PeerLink;
struct RedisSource;
struct SuspensionOffer;

// A command waiting for EXEC; owns its words.
struct QueuedCommand {
  const CommandSpec* spec = nullptr;
  std::vector<std::string> words;
  size_t bytes = 0;
};

// A watched key and the version that WATCH saw.
struct WatchedKey {
  DbIndex db;
  std::string key;
  uint64_t hash = 0;
  SlotId slot;
  uint64_t version = 0;
};

struct Transaction {
  bool open = false;    // between MULTI and EXEC
  bool broken = false;  // a command was refused while queueing: EXEC answers EXECABORT
  std::vector<QueuedCommand> queue;
  size_t queued_bytes = 0;
  size_t queued_args = 0;  // counts two more for each command, whose entry in `queue` takes as much
};

// CLIENT REPLY. The dispatcher turns kSkipNext into kSkipThis for the command after it.
enum class ReplyMode : uint8_t { kOn, kOff, kSkipNext, kSkipThis };

// What a connection is for: the classes of client-output-buffer-limit.
enum class ClientClass : uint8_t { kNormal, kReplica, kPubSub };

// A call in which the client's fiber is parked (WAIT), for those who end it early. Of the client's executor.
class BlockedCall {
 public:
  enum class End : uint8_t { kTimeout, kError, kClosed, kRoleChange };
  virtual ~BlockedCall() = default;
  virtual void Unblock(End end) = 0;
};

// What a client listens to (engine/pubsub); ordered, because it is told of each when it stops listening to all.
struct Subscriptions {
  using Names = std::set<std::string, std::less<>>;
  Names channels;
  Names patterns;
  Names shard_channels;
  size_t bytes = 0;  // that they take in the whole node

  size_t total() const { return channels.size() + patterns.size() + shard_channels.size(); }
};

// CLIENT TRACKING: what a client keeps in a cache of its own, and how it wants to hear of changes (engine/pubsub/invalidations.h).
struct ClientTracking {
  bool broadcast = false;             // of all keys with `prefixes`, read or not
  std::vector<std::string> prefixes;  // none: every key
  bool opt_in = false;                // only what is read behind CLIENT CACHING yes
  bool opt_out = false;               // not what is read behind CLIENT CACHING no
  bool caching =
      false;  // CLIENT CACHING was said for the next command, or the transaction that it begins
  bool no_loop = false;  // not of its own changes
  ClientId redirect;     // who is told in its place; 0: nobody else
  uint32_t redirect_executor = 0;
  bool redirect_broken = false;    // that client has gone
  std::string redirect_node;       // where that client is; empty: at this node
  bool reads_at_replicas = false;  // the client came by endpoint-read-port
  ClientId stands_for;  // of a forwarded session: the client, whose endpoint keeps the options

  bool stands_in() const { return stands_for.value != 0; }
  bool WantsReads() const { return !broadcast && (opt_in ? caching : !opt_out || !caching); }
};

// SCRIPT DEBUG, for the next script. kApart: its writes stay unseen by others, and are dropped at the end.
enum class ScriptDebug : uint8_t { kNo, kApart, kInPlace };

// What a command costs its user (engine/exec/run/billing.h).
enum class Billing : uint8_t {
  kWhole,
  kPart,  // it is one of the calls that an endpoint makes for a command
  kNone,
};

// Whose module a client expects (engine/command/module_replies.h).
enum class ClientLibrary : uint8_t { kUnnamed, kValkey, kRedis, kNodeRedis };

// What endpoints (net/endpoint) keep in a session.
struct EndpointFields {
  ClientExtension* client = nullptr;  // not null: the client came by an endpoint's port
  bool reads_at_replicas = false;     // that port is endpoint-read-port
  // An endpoint finds the primary for it. With cluster-single-shard it is redirected as in any cluster, and stays connected when
  // the node steps down.
  bool routed = false;
  bool forwarded = false;       // it runs the commands of a client of another node's endpoint
  bool drops_commands = false;  // forwarded: one was returned, and the endpoint has yet to resume
  bool wants_changed = false;   // other nodes may not know its subscriptions yet (pubsub/wants.h)
  std::shared_ptr<RemoteAnswers> remote_answers;  // for its next command (pubsub/remote_answers.h)
  // Without Session::user: the user for whom an endpoint uses all rights.
  std::shared_ptr<const acl::User> payer;
};

struct Session {
  ClientId id;
  DbIndex db;
  Resp resp = Resp::k2;
  // By LogIn and LogOut; for the clients of a changed user also by the node, while every token is held.
  bool authenticated = false;
  bool unrestricted = false;  // authenticated, and nothing is refused to its user
  uint32_t rights = 1;        // another number whenever it may do something else than before
  std::shared_ptr<const acl::User>
      user;  // null: no client of a user (a primary, a log); nothing is refused to it
  Billing billing = Billing::kWhole;
  Duration query_time;  // that the search which runs has had the executor
  bool no_evict = false;
  bool no_touch = false;
  bool import_source = false;      // fills a server in import mode: sees what expired
  bool close_after_reply = false;  // QUIT, protocol errors, CLIENT KILL of oneself
  bool unix_socket = false;
  bool tls = false;  // came by tls-port: it is told the TLS ports of other nodes
  ScriptDebug script_debug = ScriptDebug::kNo;
  bool readonly = false;           // READONLY: reads at a replica are not redirected
  bool monitors = false;           // MONITOR: sees every command
  bool follows_redirects = false;  // CLIENT CAPA redirect: a replica sends it to its primary
  bool asking =
      false;  // ASKING: the next command, or the transaction that it begins, was sent here by -ASK
  bool from_primary =
      false;  // repeats what a primary or a log did: nothing is refused, nothing expires by itself
  bool wrote = false;         // its unsent replies must wait for the log, as those of a write do
  bool wrote_before = false;  // ... and before that, since WAIT last asked how far
  int64_t write_offset = 0;   // of the replication stream, behind what it wrote before that
  ReplyMode reply_mode = ReplyMode::kOn;
  ClientClass client_class = ClientClass::kNormal;
  uint32_t executor = 0;
  bool pinned = false;  // others remember its executor, so it never moves to another
  // The executor of its first CLIENT TRACKING ON. The tracking tables name that one, wherever the client is now.
  std::optional<uint32_t> tracked_at;
  uint32_t ReaderExecutor() const { return tracked_at.value_or(executor); }
  // Tells whether other threads send it messages or invalidations, and must learn of its moves.
  bool IsListener() const { return subscriptions != nullptr || tracked_at.has_value(); }
  std::string name;
  std::string library_name;
  ClientLibrary library = ClientLibrary::kUnnamed;  // by that name, or as an endpoint tells it
  std::string library_version;
  std::string peer_address;  // "127.0.0.1:50123", "[::1]:50123", "/path/sock:0" for unix sockets
  bool came_by_ipv6() const { return peer_address.starts_with('['); }
  std::string local_address;
  Instant created;
  Instant last_interaction;
  const CommandSpec* last_command = nullptr;

  Transaction transaction;
  bool executing = false;                // EXEC runs its queue: commands must not block
  bool in_script = false;                // so does a script, which acts on their replies
  BlockedCall* blocked_call = nullptr;   // while `blocked`
  std::shared_ptr<ReplicaSide> replica;  // since its first REPLCONF, PSYNC or SYNC
  std::shared_ptr<PeerLink> peer_link;   // since NODEAUTH; ask PeerOf (peer_link.h)
  std::vector<WatchedKey> watched;
  size_t watched_bytes = 0;
  std::shared_ptr<std::multimap<uint64_t, size_t>>
      watched_by_hash;  // positions; null while they are few
  EndpointFields endpoint;
  RedisSource* redis = nullptr;       // not null: from_primary, and Redis has written the command
  RestoredValue* restored = nullptr;  // of the RESTORE that runs, if it was decoded ahead
  ClientHandle* handle = nullptr;     // its connection; null: a client that no message can reach
  std::shared_ptr<Subscriptions> subscriptions;  // since its first subscription
  std::shared_ptr<ClientTracking> tracking;      // null: it does not track

  // While the handler of a WAIT or WAITAOF runs that may be suspended (engine/exec/run/suspended_ack_wait.h).
  SuspensionOffer* suspension_offer = nullptr;

  // Of synchronous replication.
  bool skips_commits = false;  // CLIENT DURABILITY ASYNC
  uint64_t held_message = 0;   // its latest that waited for a commit, as its executor counts them

  // It acts as `as` from here on, which has shown its password or needs none.
  void LogIn(std::shared_ptr<const acl::User> as);
  // It has to show a password before it may do anything.
  void LogOut(std::shared_ptr<const acl::User> as);
  std::string_view user_name() const;

  // Of this machine: whom the value "local" of an option lets in.
  bool is_local() const {
    return unix_socket || peer_address.starts_with("127.") || peer_address.starts_with("[::1]:");
  }

  // Speaks RESP2 and listens to channels: what it is sent could be a reply or a message, so it may ask little else.
  bool in_subscriber_mode() const {
    return client_class == ClientClass::kPubSub && resp == Resp::k2;
  }

  // For CLIENT LIST, kept by the connection.
  uint64_t commands_processed = 0;
  uint64_t commands_in_scripts = 0;
  uint64_t net_input_bytes = 0;
  uint64_t net_output_bytes = 0;
  size_t query_buffer_bytes = 0;
  size_t query_buffer_free_bytes = 0;
  size_t output_pending_bytes = 0;
  size_t output_buffer_bytes = 0;       // room of the output buffer
  size_t output_buffer_peak_bytes = 0;  // most of it in use at once
  size_t memory_bytes = 0;
  int file_descriptor = -1;
  // The name of what its command waits for (engine/exec/wait/wait_reasons.h), or null.
  const char* wait_reason = nullptr;
  bool paused = false;  // that wait counts as one for CLIENT PAUSE
  bool blocked = false;
};

}  // namespace norn
