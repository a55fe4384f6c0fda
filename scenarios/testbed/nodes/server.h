#pragma once
// What a scenario runs against: the engine (norn_server.h), or in tests of this folder a stand-in with planted mistakes.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <map>
#include "absl/status/status.h"
#include "engine/env/env.h"
#include "scenarios/testbed/nodes/node_view.h"

namespace norn::sim {
class Node;
class World;
}  // namespace norn::sim

namespace norn::scenarios {

// An option beside those of the engine, and its value for the engine of this program (releases.h).
inline constexpr std::string_view kReleaseOption = "release";
inline constexpr std::string_view kThisRelease = "this";

inline constexpr int kServerPort = 6379;

// Where a node's data stands: the replication history that it is part of, and how far in it.
struct DataPlace {
  std::string_view history;  // valid until the next step
  int64_t offset = 0;
  uint64_t id = 0;  // by which in-sync sets name this data; 0: none, or the server cannot tell
};

// What a node of a cluster shows to the inner rules (scenarios/testbed/checkers/inner_rules.h). Valid until the next step.
struct InnerState {
  const cluster::NodeId* id = nullptr;
  const cluster::TableRecord* voters = nullptr;
  bool voters_saved = false;
  // Of synchronous replication.
  uint64_t data_id = 0;  // 0: none
  bool leads = false;
  int64_t applied = 0;         // how far the stream is applied
  int64_t last_write = -1;     // where the latest write in it ends
  int64_t acknowledged = -1;   // by a replica to its primary; by a primary to clients
  bool from_snapshot = false;  // this life began without a log
  bool must_sync = false;      // the data id would outlive a power failure, and the log is on
  uint64_t log_appended = 0;
  uint64_t log_synced = 0;
};

// What a key holds, as far as it takes to tell one value from another.
struct KeyState {
  uint64_t digest = 0;       // 0: there is no such key
  int64_t deadline_ms = -1;  // unix time; -1: none
  bool operator==(const KeyState&) const = default;
};

using KeyDigests = std::map<std::string, uint64_t>;

// Where a node stands in its replication stream, for resume_checker.h.
struct StreamState {
  std::string id;  // PrimaryStream::resume_point
  int64_t offset = 0;
  std::string previous_id;
  int64_t previous_end = -1;  // the last offset that it shares with that history
  bool following = false;
  bool settled =
      false;  // no command is under way; a primary may still have posted some to its stream
  bool diverged = false;  // PrimaryStream::diverged
};

// One life of the node's process. Made and started in the first fiber of an incarnation; destroyed from outside of all
// fibers, after the node is down.
class Server {
 public:
  virtual ~Server() = default;
  // Listens on kServerPort of every address. Parks.
  virtual absl::Status Start() = 0;
  // SIGTERM: begins an orderly end. `refused` is called within a step, when it serves on instead. Called from outside of all fibers.
  // Requires: Start returned Ok.
  virtual void Stop(std::function<void()> refused) { refused(); }
  virtual std::string_view release() const { return kThisRelease; }
  // What this node is in its cluster, to be looked at between steps; null: in none, or not on the bus yet.
  virtual const NodeView* view() { return nullptr; }
  // Likewise, once Start has returned; of a node in no cluster: nothing.
  virtual DataPlace data() { return {}; }
  // Likewise: it is a replica, or its disk or min-replicas-to-write makes it refuse every write. A loaded engine cannot tell.
  virtual bool refuses_writes() { return false; }
  // Likewise; changes nothing, and a key past its deadline is none. Nullopt: a value above 64 KiB, or a loaded engine.
  virtual std::optional<KeyState> Peek(int64_t /*db*/, std::string_view /*key*/) {
    return std::nullopt;
  }
  // Likewise: the elements of a list in database 0, or a string as one element. Empty for other keys, and for a loaded engine.
  virtual std::vector<std::string> PeekList(std::string_view /*key*/) { return {}; }
  // Likewise. A loaded engine shows none.
  virtual std::optional<InnerState> inner() { return std::nullopt; }
  // Likewise: what IndexAudit::Look finds.
  virtual std::optional<std::string> AuditIndexes() { return std::nullopt; }
  // Returns what GroupAudit::Look finds. Requires that Start has returned.
  virtual std::optional<std::string> AuditGroups() { return std::nullopt; }
  // The following may be called at any time, also before Start has returned. Nullopt: it has no stream, or is a loaded engine.
  virtual std::optional<StreamState> stream_state() { return std::nullopt; }
  // What its backlog has of that range. Empty unless that reaches `end`.
  virtual std::string StreamBytes(int64_t /*begin*/, int64_t /*end*/) { return {}; }
  // Of all keys with their values and TTLs. Nullopt: they take more than `bytes_max`.
  virtual std::optional<uint64_t> DataDigest(uint64_t /*bytes_max*/) { return std::nullopt; }
  // The digests of the keys without a TTL in those slots, by "DATABASE KEY". Nullopt: a loaded engine.
  virtual std::optional<KeyDigests> DigestsOfSlots(const cluster::SlotSet& /*slots*/) {
    return std::nullopt;
  }
};

// Options as (name, value); their count of executors is the env's.
using ServerOptions = std::vector<std::pair<std::string, std::string>>;

// Looks at the machines that servers run on, whatever plays the story. Changes nothing. Outlives their world.
class Onlooker {
 public:
  virtual ~Onlooker() = default;
  // A machine for servers is there. They come in the order of their numbers, and before any other machine.
  virtual void Sees(sim::World& world, const sim::Node& machine) = 0;
  virtual void Hears(const sim::Node& machine, std::string_view log_line) = 0;
  // The server's process has ended, one way or another.
  virtual void Ended(const sim::Node& machine) = 0;
};

struct ServerFactory
    : std::function<std::unique_ptr<Server>(env::Env& env, const ServerOptions& options)> {
  using function::function;
  Onlooker* onlooker = nullptr;  // null: none
};

}  // namespace norn::scenarios
