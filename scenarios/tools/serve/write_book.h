#pragma once
// What became of the writes of real clients: which were acknowledged and are lost, and which ran twice.
//
// It knows no command's meaning. It looks at each key before and after a write, and so has the key's trail of values. When another
// process holds the key (a failover, a restart), that one's value is a place in the trail: the writes behind it are lost. A write that
// changed nothing is forgotten. Writes of one key that are under way together may share a value, and are then lost together.
//
// Pure, but for `look`.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/testbed/nodes/server.h"

namespace norn::scenarios {

class WriteBook {
 public:
  using Id = uint64_t;                              // 0: not watched
  using KeyName = std::pair<int64_t, std::string>;  // database, key
  static constexpr size_t kWritesMax = 1'000'000;

  // A key at its primary.
  struct Sight {
    uint64_t holder = 0;  // names one life of one node
    KeyState state;
    int64_t now_ms = 0;  // the holder's date
  };
  // `last_holder`: of the last sight, or 0. Nullopt: no primary shows the key now.
  using Look = std::function<std::optional<Sight>(const KeyName& key, uint64_t last_holder)>;

  enum class End : uint8_t {
    kAcknowledged,
    kReplyLost,  // the node replied, and the client did not get it
    kUnanswered,
    kRefused,
  };

  struct Entry {
    std::string command;
    double at_s = 0;   // when it was first sent
    size_t times = 1;  // that it ran
  };
  struct Fates {
    std::vector<Entry> lost;
    // A command that changed data, whose reply the client did not get, and that changed data again when the client repeated it.
    std::vector<Entry> twice;
    // Other commands that changed data, and whose reply the client got neither then nor from a repetition.
    std::vector<Entry> unanswered;
    uint64_t acknowledged = 0;  // that changed data
    // Writes of which it cannot tell: no key is named or shown, or a new primary has a value that was never seen.
    uint64_t unknown = 0;
  };

  explicit WriteBook(Look look) : look_(std::move(look)) {}

  // Before the node gets it. `hash`: of all its words.
  Id Sent(Entry entry, uint64_t hash, const std::vector<KeyName>& keys, uint64_t connection);
  // `reply`: the node's, if there is one.
  void Ended(Id id, End end, std::string_view reply = {});
  // Before a node may lose its data or its role, and after keys were deleted without their names.
  void LookAtAll();
  Fates Judge();
  void Forget();
  // Whether a key that a client wrote had a TTL.
  bool has_seen_ttl() const { return has_seen_ttl_; }

 private:
  struct Write {
    Entry entry;
    uint64_t hash = 0;
    uint64_t connection = 0;
    Id last_at_end = 0;  // the latest write of all when this one ended
    std::vector<KeyName> keys;
    std::optional<End> end;
    size_t reply_hash = 0;
    bool answered = false;  // its client has that reply, perhaps from a repetition
    bool ran = false;       // a key changed while it was under way
    bool alone = false;     // ... in more than its deadline, and no other write can be the cause
    bool lost = false;
    bool unknown = false;
  };
  struct UnderWay {
    Id id = 0;
    uint64_t holder = 0;
    size_t values = 0;  // of the trail, when it was sent
  };
  struct Value {
    KeyState state;
    std::vector<Id> writes;  // that led to it
  };
  struct Trail {
    uint64_t holder = 0;
    std::vector<Value> values;
    std::vector<UnderWay> under_way;
  };

  // `replied`: the write that a change is due to; 0: the oldest under way. False: the key cannot be seen.
  bool LookAt(const KeyName& key, Trail& trail, Id replied);
  void ChangeHolder(Trail& trail, const Sight& sight);
  void Mark(std::span<const Value> values, bool Write::*fate);
  // A repetition that is acknowledged and changes nothing acknowledges the write whose reply the client did not get.
  void NoteRepetition(Id id, const Write& write);
  void Credit(Value& value, Id id, bool alone);

  const Look look_;
  std::map<Id, Write> writes_;
  std::map<KeyName, Trail> trails_;
  std::map<uint64_t, Id> unanswered_;  // by hash: it ran, and the client does not know
  Id last_id_ = 0;
  uint64_t unwatched_ = 0;
  bool has_seen_ttl_ = false;
};

}  // namespace norn::scenarios
