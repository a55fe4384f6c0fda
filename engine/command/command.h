#pragma once
// What a command is: one static row (table.cc) and a handler. And what a handler is given: one CommandContext.
//
// A handler is written as if the server had one thread: the tokens of every shard it touches are held around it. It parses
// its words, calls operations on Db, writes exactly one reply. Data handlers (Placement::kKeys, kScan, kAllShards) never
// park; handlers of Placement::kHome run on the connection's fiber and may. A few that need every shard and the other
// executors as well (INFO, MEMORY STATS, DEBUG SLEEP) are kAllShards and park with the tokens held. kHome handlers ask for
// no token: inside EXEC the transaction's are held already.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/request_budget.h"
#include "engine/base/time.h"
#include "engine/base/words.h"
#include "engine/command/effect.h"
#include "engine/config/data_options.h"
#include "engine/keyspace/key_events.h"
#include "engine/keyspace/key_map.h"
#include "engine/keyspace/keyspace.h"
#include "engine/session/reply.h"
#include "engine/session/session.h"
#include "engine/types/type_rules.h"

namespace norn {

class NodeControl;
class ScriptControl;
struct CommandContext;

using Handler = void (*)(CommandContext& c);

// As COMMAND INFO names them (lower case there).
enum CommandFlag : uint64_t {
  kWrite = 1u << 0,
  kReadonly = 1u << 1,
  kDenyOom = 1u << 2,
  kAdmin = 1u << 3,
  kPubSub = 1u << 4,
  kNoScript = 1u << 5,
  kBlocking = 1u << 6,
  kLoading = 1u << 7,
  kStale = 1u << 8,
  kSkipMonitor = 1u << 9,
  kSkipCommandLog = 1u << 10,
  kAsking = 1u << 11,
  kFast = 1u << 12,
  kNoAuth = 1u << 13,
  kMayReplicate = 1u << 14,
  kSentinel = 1u << 15,
  kOnlySentinel = 1u << 16,
  kNoMandatoryKeys = 1u << 17,
  kProtected = 1u << 18,
  kNoAsyncLoading = 1u << 19,
  kNoMulti = 1u << 20,
  kAllowBusy = 1u << 21,
  kTouchesArbitraryKeys = 1u << 22,

  // norn's own: what the dispatcher has to know of a command, so that no code asks for its name.
  kOnlyDeletes = 1u << 23,      // frees memory, so a shortage of memory hardly delays it
  kRenamesKey = 1u << 24,       // of kFollowsLinks: moves a value, and never creates a link
  kRetriedAfterOom = 1u << 25,  // runs again if other requests held the memory that it lacked
  kImportsSlots = 1u << 26,     // carries the data of a slot migration
  kHealthCheck = 1u << 27,      // fails while the node cannot write to its disk
  kGetsString = 1u << 28,       // replies the string of one key, so a hot copy can answer it
  kGetsStrings = 1u << 29,      // as kGetsString, for several keys
  kBlockIsOptional = 1u << 30,  // of kBlocking: blocks only if BLOCK precedes STREAMS
  kIgnoresValues = 1u << 31,    // reads no value of its keys, unless ReadsValues says otherwise
  kInSteps = 1ull << 32,        // a read that may go on in a further step (NextStep)
  kNotQueued = 1ull << 33,      // runs at once while a transaction is open
  kOpensMulti = 1ull << 34,     // MULTI
  kRunsMulti = 1ull << 35,      // EXEC
  kDropsMulti = 1ull << 36,     // DISCARD
  kWatches = 1ull << 37,        // WATCH
  kEverywhere = 1ull << 38,     // taken from clients that listen to channels in RESP2, too
  kTakesTokens =
      1ull << 39,            // may wait for every token: a transaction gives its own back meanwhile
  kSelectsDb = 1ull << 40,   // what follows on the connection runs in another database
  kLeavesDb = 1ull << 41,    // takes its key to another database
  kMayLeaveDb = 1ull << 42,  // the same, where its words say DB
  kMigratesKeys = 1ull << 43,   // served at both sides of an open slot
  kAsksForNext = 1ull << 44,    // ASKING: for the next command
  kForDevelopers = 1ull << 45,  // "syscmd" in COMMAND DOCS
  kHearsPatterns = 1ull << 46,  // PSUBSCRIBE
  kSwapsDbs = 1ull << 47,       // SWAPDB
  kEveryDb = 1ull << 48,        // touches all databases
  kCallsFunction = 1ull << 49,  // FCALL and FCALL_RO; of Placement::kScript
  kNamesScript = 1ull << 50,    // EVALSHA and EVALSHA_RO, likewise
  kWholeDbs = 1ull << 51,       // FLUSHALL, FLUSHDB, SWAPDB: no key is named, and any may change
  kKeepsCaching = 1ull << 52,   // CLIENT: what CLIENT CACHING said is not for this command
  // A read whose reply may be long, and which gives its keys back in between (exec/run/long_read.h): of one key, or of many.
  kPausesInKey = 1ull << 53,
  kPausesBetweenKeys = 1ull << 54,
  kTimesFields = 1ull << 55,   // gives deadlines to fields of a hash
  kTakesPayload = 1ull << 56,  // RESTORE and its kin: word 3 is a value as DUMP writes it
  // A value may name keys in other shards. The command first runs with the shards of its own keys and a NextStep, by which it can ask to
  // run again under every token. In a transaction or script it has them all.
  kFollowsLinks = 1ull << 57,
  kAsksCluster = 1ull << 58,  // in a cluster it waits for other nodes, with a NextStep and no token
  kRepliesAtTimeout = 1ull << 59,  // when its wait times out, it runs once more and may not wait
  kSetsDurability = 1ull << 60,    // CLIENT DURABILITY; of Placement::kDispatcher
  kResetsClient = 1ull << 61,      // RESET: also what the connection keeps outside its session
  kShowsData = 1ull << 62,         // tells of keys or functions, though it is not kReadonly
  // Of Placement::kKeys: its work does not depend on the data, so its user is billed for no time.
  kConstantTime = 1ull << 63,
};

// Where a command runs, beside what its key specs say.
enum class Placement : uint8_t {
  kHome,  // no shard: on the connection's executor, may park (CLIENT, CONFIG, INFO, PING ...)
  kKeys,  // the shards of its keys
  kScan,  // the shard in the cursor, word 1, and those behind it (SCAN)
  kChannel,  // the shard of the channel in word 1 (PUBLISH, SPUBLISH); runs there, as a command with a key does
  kChannels,  // on the client's executor, under the tokens of the channels from word 1 on (SUBSCRIBE, SSUBSCRIBE)
  kAllShards,  // every shard (FLUSHALL, KEYS, DBSIZE, RANDOMKEY, SWAPDB ...)
  kScript,  // the shards of its keys, or all (EVAL, FCALL ...); engine/exec/group/script_run.h runs it, no handler
  kDispatcher,  // the dispatcher itself (MULTI, EXEC, DISCARD, WATCH, UNWATCH); no handler
};

// The partitions that a command of Placement::kAllShards needs outside of a transaction or script.
enum class FewPartitions : uint8_t {
  kAll,
  // These three are answered from the node's summary.
  kKeyCount,
  kRandomKey,
  kFigures,
  kAnyOne,
  kOfEndedChannels,       // the channels that the command unsubscribes from
  kOfEndedShardChannels,  // the same for shard channels
  kOfCountedChannels,     // the channels from word 2 on
  kOfSlot,                // the slot in word 2
  kOfPattern,   // the slot that the pattern in word 1 fixes, if any; also in a transaction
  kOccupied,    // all, but the handler visits only those of NextStep::occupied
  kOfTracking,  // all if the client tracks prefixes, else any one
};

// Where the keys stand among the words (the fields of COMMAND INFO's key specifications).
struct KeySpec {
  enum class Begin : uint8_t { kIndex, kKeyword, kUnknown };
  enum class Find : uint8_t { kRange, kKeyNum, kUnknown };
  Begin begin = Begin::kIndex;
  Find find = Find::kRange;
  int index = 0;  // kIndex: position; kKeyword: start of the search (negative: from the end)
  std::string_view keyword;
  int last = 0;  // kRange: relative to the first; -1: to the end, -2: but one
  int step = 1;
  int limit = 0;
  int keynum_index = 0;  // kKeyNum: all relative to the begin
  int first_key = 0;
  uint32_t flags = 0;  // KeyFlag
};

enum KeyFlag : uint32_t {
  kKeyRo = 1u << 0,
  kKeyRw = 1u << 1,
  kKeyOw = 1u << 2,
  kKeyRm = 1u << 3,
  kKeyAccess = 1u << 4,
  kKeyUpdate = 1u << 5,
  kKeyInsert = 1u << 6,
  kKeyDelete = 1u << 7,
  kKeyNotKey = 1u << 8,
  kKeyIncomplete = 1u << 9,
  kKeyVariableFlags = 1u << 10,
};

struct CommandSpec {
  // ---- written in the table ----
  std::string_view name;  // lower case; a subcommand's row says "client|kill", its spec "kill"
  int arity;              // words including the name; negative: at least
  uint64_t flags;         // CommandFlag
  std::string_view
      acl;  // categories beyond those that the flags imply: "string", "keyspace,dangerous"
  std::string_view keys;  // "idx:1>range:0:1:0(RW,UPDATE) ; ..."
  Placement placement;
  Handler handler;         // null: a container of subcommands, or the dispatcher's own
  std::string_view group;  // "string", "generic", ...
  std::string_view since;
  std::string_view complexity;
  std::string_view summary;
  std::string_view arguments;  // COMMAND DOCS arguments in the notation of docs.h
  std::string_view tips = {};  // "request_policy:all_shards,nondeterministic_output"
  std::string_view deprecated_since = {};
  std::string_view replaced_by = {};
  // For a command that is placed by its words; what it does not place at home is placed as `placement` says.
  Placement (*place)(std::span<const std::string_view> words) = nullptr;
  // KeyFlags of a key specification with VARIABLE_FLAGS, by the words.
  uint32_t (*key_flags)(std::span<const std::string_view> words) = nullptr;
  // Whether words[at] is a secret that no log may show.
  bool (*is_secret)(std::span<const std::string_view> words, size_t at) = nullptr;
  // For a command whose words decide what kShowsData says.
  bool (*shows_data)(std::span<const std::string_view> words) = nullptr;
  FewPartitions few_partitions = FewPartitions::kAll;

  // ---- filled in when the table is built (at compile time) ----
  std::string_view full_name = {};  // "client|kill"; `name` is then "kill"
  const CommandSpec* parent = nullptr;
  std::span<const CommandSpec> subcommands = {};
  uint32_t id = 0;        // dense; statistics are arrays over it
  uint32_t acl_bits = 0;  // acl_category.h
  uint8_t key_spec_count = 0;
  KeySpec key_specs[4] = {};
  // The legacy triple of COMMAND INFO; first 0: no keys. `simple_keys`: all keys are first..last by step, no other spec.
  int first_key = 0;
  int last_key = 0;
  int key_step = 0;
  bool simple_keys = false;
  bool movable_keys =
      false;  // the triple does not tell all keys; COMMAND INFO's flag "movablekeys"
  bool several_keys = false;  // a call can have more than one key

  bool Has(CommandFlag flag) const { return (flags & flag) != 0; }
  // SUBSCRIBE and its kin: the only ones of their family that scripts may not call.
  bool ChangesSubscriptions() const { return Has(kPubSub) && Has(kNoScript); }
  Placement PlacementOf(std::span<const std::string_view> words) const {
    return place == nullptr ? placement : place(words);
  }
};

// The shards whose tokens are held, as one keyspace.
class KeyspaceView {
 public:
  KeyspaceView(Keyspace* const* shards, const KeyMap& map) : shards_(shards), map_(map) {}

  uint32_t shard_count() const { return map_.shard_count; }
  const KeyMap& map() const { return map_; }
  Key MakeKey(std::string_view bytes) const { return map_.MakeKey(bytes); }
  uint32_t ShardOf(const Key& key) const { return map_.ShardOf(key); }
  Keyspace& shard(uint32_t index) const { return *shards_[index]; }
  std::span<const Keyspace* const> shards() const { return {shards_, map_.shard_count}; }
  Keyspace& ShardFor(const Key& key) const {
    return *shards_[map_.shard_count == 1 ? 0 : map_.ShardOf(key)];
  }
  Db& DbFor(const Key& key, DbIndex db) const { return ShardFor(key).db(db); }

 private:
  Keyspace* const* shards_;
  KeyMap map_;
};

// By which a handler says that its command has to wait until one of its keys is filled (blocking.h).
struct KeyWait {
  std::vector<std::string_view> keys = {};  // in the order of the words
  ValueType type = ValueType::kList;        // of a value that may end the wait
  bool on_any_change = false;               // so may the deletion of a key, or another type
  int64_t timeout_ms = 0;                   // 0: none
  int64_t retry_ms = 0;  // the command runs again after so long, though no key changed; 0: never
  bool null_is_bulk = false;  // the reply where it may not wait; else the null array
  // Words, by their number, as they are to be read when the command runs again.
  std::vector<std::pair<size_t, std::string>> reread = {};
  bool asked = false;
};

// By which a handler says that its reply is not complete yet: its command runs again, from the same words, when others had their
// turn. For reads whose length the client chooses, and for those that go from shard to shard.
struct NextStep {
  bool asked = false;
  uint32_t shard =
      0;  // whose token the next step needs; its own as long as the handler does not change it
  // The handler's own, as it left them.
  bool begun = false;
  uint64_t position = 0;
  size_t done = 0;
  size_t listed = 0;
  ByteBuffer kept;
  bool awaits_freeing = false;   // of a flush: the reply leaves when what it deleted is freed
  bool met_empty_shard = false;  // of SCAN: the next one may be empty too
  // The dispatcher's, for DBSIZE and RANDOMKEY: the keys of the database in all shards. Only the token of `shard` is held.
  uint64_t key_count = 0;
  // The partitions that a command of FewPartitions::kOccupied must visit, in ascending order. If the
  // span is empty, the command must visit every partition.
  std::span<const uint32_t> occupied;
  // The runner's: what the steps so far have cost.
  Duration took;
  size_t reply_bytes = 0;
};

// Of a read with kPausesBetweenKeys that may give way to others.
class KeyByKey {
 public:
  // What a key held when it was written to.
  struct Past {
    bool is_string = false;
    std::string_view text;
  };

  // Before a key is looked up. May park: what was looked up before is no longer good.
  virtual void NextKey() = 0;
  // As the key was when the command began, if it was written to since then.
  virtual std::optional<Past> PastOf(const Key& key) const = 0;

  // For a read without keys, which goes from shard to shard. All three may park.
  // Gives its tokens back, lets others run if `yields`, and takes that of `shard`. May start the command again.
  virtual void HoldOnly(uint32_t shard, bool yields) = 0;
  // Takes every token again. Required before the handler returns.
  virtual void HoldAll() = 0;
  // Leaves the handler under every token; its reply is thrown away, and it runs again.
  [[noreturn]] virtual void StartAgain() = 0;

 protected:
  ~KeyByKey() = default;
};

struct CommandContext {
  std::span<const std::string_view>
      words;  // words[0] is the name as the client wrote it; views die with the handler
  const CommandSpec* spec;
  ReplyWriter& reply;
  Session& session;
  KeyspaceView keys;
  Moment moment;                       // unix ms, touch; one reading a command
  WallTime now;                        // the same reading in microseconds
  Instant instant;                     // the monotonic clock at the same time
  const config::DataOptions& options;  // node.config() has the others
  NodeControl& node;
  ScriptControl* scripts = nullptr;  // script_control.h
  Effect& effect;         // what is to be repeated elsewhere; the words themselves when left alone
  RequestBudget& memory;  // the command's permit (command_budget.h)
  KeyEvents* events = nullptr;  // by Notify; null: nobody wants to hear of any
  KeyWait* wait = nullptr;      // where it says that it waits; null: it may not (EXEC)
  NextStep* next =
      nullptr;  // where it says that it goes on; null: all shards that it may need are held, and it ends
  KeyByKey* by_key = nullptr;  // null: nobody writes meanwhile
  // The hash and the slot of the first key, when the dispatcher computed them already.
  uint64_t first_key_hash = 0;
  SlotId first_key_slot = {};
  bool has_first_key_hash = false;
  // The bytes that AskForData is asking for, or was refused.
  uint64_t data_bytes = 0;

  TypeRules rules() const { return {options, keys.map().hash_seed}; }
  std::string_view word(size_t at) const { return words[at]; }
  size_t count() const { return words.size(); }
  Key KeyAt(size_t at) const {
    if (has_first_key_hash && static_cast<int>(at) == spec->first_key) {
      return Key{words[at], first_key_hash, first_key_slot};
    }
    return keys.MakeKey(words[at]);
  }
  Db& DbFor(const Key& key) const { return keys.DbFor(key, session.db); }

  // Something happened to a key of the session's database; `kind` is one kNotify bit. To be called after it happened.
  void Notify(uint32_t kind, std::string_view event, std::string_view key) const {
    NotifyIn(session.db, kind, event, key);
  }
  void NotifyIn(DbIndex db, uint32_t kind, std::string_view event, std::string_view key) const {
    if (__builtin_expect(events != nullptr, 0)) events->Add(kind, event, db, key);
  }
};

}  // namespace norn
