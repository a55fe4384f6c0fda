#pragma once
// What a simulator and an engine that it loads from a shared object say to each other. They may be of different releases, so
// nothing here is a type of either: functions and plain structs as C has them.
//
// A world is an Env as functions (world_calls.h), which the engine makes an Env of again (called_env.h). An engine is a node as
// functions (net/module/engine_module.cc). Objects are passed as pointers that only their maker looks into.
//
// Never changed, but replaced as a whole by one with the next kAbiVersion; ci/checks/check_abi.py holds this. Exceptions pass through: a
// killed fiber unwinds by one.

#include <cstdint>

namespace norn::abi {

inline constexpr uint32_t kAbiVersion = 1;

extern "C" {

struct Text {
  const char* data;
  uint64_t size;
};

// Where a call puts text that it returns.
struct TextSink {
  void* to;
  void (*put)(void* to, Text text);
};

// env::Task, byte for byte.
struct Task {
  void (*run)(Task* task);
  void (*drop)(Task* task);
  Task* next;
};

struct ListenOptions {
  int32_t backlog;
  int32_t unix_mode;
  Text unix_group;
  uint32_t packet_mark;
};

struct Stats {
  uint64_t resident_bytes, allocated_bytes, active_bytes, mapped_bytes, total_memory_bytes;
  int64_t cpu_user_us, cpu_system_us, pid;
};

// The calls of env::Env with the same names, and their contracts. A status is 0 or an absl::StatusCode, its message in `why`;
// then nothing was returned.
struct World {
  void* self;  // the first argument of what has no other

  int64_t (*now_ns)(void* self);
  int64_t (*wall_us)(void* self);
  uint64_t (*random)(void* self);

  uint64_t (*executor_count)(void* self);
  uint64_t (*executor_current)(void* self);
  void (*post)(void* self, uint64_t to, Task* task);
  void (*spawn)(void* self, void (*body)(void* argument), void (*drop)(void* argument),
                void* argument);
  void* (*fiber)(void* self);
  int32_t (*park)(void* self, int64_t deadline_ns);
  void (*wake)(void* self, void* fiber);
  void (*yield)(void* self);
  uint64_t (*compare_and_swap)(void* self, uint64_t* word, uint64_t expected, uint64_t desired);

  int32_t (*listen)(void* self, Text address, const ListenOptions* options, void** listener,
                    TextSink why);
  int32_t (*connect)(void* self, Text address, int64_t deadline_ns, void** stream, TextSink why);
  int32_t (*accept)(void* listener, void** stream, TextSink why);
  void (*listener_close)(void* listener);
  void (*listener_address)(void* listener, TextSink address);
  void (*listener_free)(void* listener);
  int32_t (*read)(void* stream, char* to, uint64_t size, int64_t deadline_ns, uint64_t* bytes);
  int32_t (*write)(void* stream, const char* from, uint64_t size, int64_t deadline_ns,
                   uint64_t* bytes);
  int32_t (*write_parts)(void* stream, const Text* parts, uint64_t count, int64_t deadline_ns,
                         uint64_t* bytes);
  void (*shutdown_write)(void* stream);
  void (*close)(void* stream);
  void (*peer_address)(void* stream, TextSink address);
  void (*local_address)(void* stream, TextSink address);
  void (*set_keep_alive)(void* stream, int32_t idle_s);
  int32_t (*stream_number)(void* stream);
  void (*stream_free)(void* stream);

  int32_t (*open)(void* self, Text path, int32_t mode, void** file, TextSink why);
  int32_t (*rename)(void* self, Text from, Text to, TextSink why);
  int32_t (*remove)(void* self, Text path, TextSink why);
  int32_t (*make_dir)(void* self, Text path, TextSink why);
  int32_t (*sync_dir)(void* self, Text path, TextSink why);
  int32_t (*list)(void* self, Text path, TextSink name, TextSink why);  // `name` takes each
  int32_t (*lock)(void* self, Text path, TextSink why);
  int32_t (*replace)(void* self, Text path, Text data, TextSink why);
  int32_t (*file_read)(void* file, uint64_t offset, char* to, uint64_t size, uint64_t* bytes,
                       TextSink why);
  int32_t (*file_write)(void* file, uint64_t offset, Text data, TextSink why);
  int32_t (*file_sync)(void* file, TextSink why);
  int32_t (*file_truncate)(void* file, uint64_t size, TextSink why);
  int32_t (*file_size)(void* file, uint64_t* size, TextSink why);
  void (*file_free)(void* file);

  void (*log)(void* self, int32_t level, Text line);
  void (*exit)(void* self, int32_t code);
  void (*stats)(void* self, Stats* stats);
};

struct Option {
  Text name;
  Text value;
};

// What may change with every step, of a node that serves.
struct Glance {
  uint64_t file_version;  // these two: cluster::Member's; both 0: the node is in no cluster
  uint64_t routes_version;
  int64_t writable_until_ns;
  uint8_t ok;      // cluster_state, but for
  uint8_t serves;  // the leave of a primary to write
  uint8_t paused;  // for a failover by hand
  uint8_t needs_term;
  Text history;  // replication id, and the offset in it
  int64_t offset;
};

// A node as another one, or itself, sees it. Names have 40 characters or none.
struct Seen {
  Text id;
  Text shard;
  Text primary;  // empty: it is a primary
  uint64_t config_epoch;
  uint64_t reign;  // of its data
  int64_t offset;
  uint32_t votes;
  uint16_t norn_level;
  uint8_t health;  // cluster::Health
  uint8_t hears_quorum;
  uint8_t no_failover;
  uint8_t has_data;
  const uint16_t* slots;  // the first and last of each range
  uint64_t slot_ranges;
};

struct Promise {
  Text shard;
  Text candidate;
  uint64_t ballot;
};

struct Reign {
  Text shard;
  uint64_t reign;
};

struct SlotNode {
  uint16_t slot;
  Text node;
};

struct View {
  Text self;
  uint64_t membership_version;
  uint64_t current_epoch;
  int64_t node_timeout_ns;
  int64_t forget_ttl_ns;
  uint8_t norn_rules;  // these four: cluster::Electorate
  uint32_t votes;
  uint32_t votes_most;
  uint64_t voter_table;
  const Seen* nodes;
  uint64_t node_count;
  const Promise* promises;
  uint64_t promise_count;
  const Reign* reigns;
  uint64_t reign_count;
  const SlotNode* migrating;
  uint64_t migrating_count;
  const SlotNode* importing;
  uint64_t importing_count;
  const uint16_t* held;  // as Seen::slots
  uint64_t held_ranges;
  const Text* linked_to;
  uint64_t link_count;
};

struct Engine {
  Text release;  // "0.1.0"
  // `world` outlives the node; `options` are read at once. Null: `why` says which option it does not take.
  void* (*make)(const World* world, const Option* options, uint64_t count, TextSink why);
  // As net::NodeHost::Start. Called in a fiber, on executor 0.
  int32_t (*start)(void* node, TextSink why);
  // SIGTERM. `refused` is called within a step, when it serves on instead. Called from outside of all fibers.
  void (*stop)(void* node, void (*refused)(void* argument), void* argument);
  // Between steps; what it points to is valid until the next.
  void (*glance)(void* node, Glance* glance);
  const View* (*view)(void* node);  // requires: it is in a cluster
  // After its end, from outside of all fibers.
  void (*free)(void* node);
};

}  // extern "C"

// The one name that a shared object shows. Null: it does not speak that version.
using EngineOf = const Engine* (*)(uint32_t abi_version);
inline constexpr char kEngineOf[] = "norn_engine";

}  // namespace norn::abi
