#pragma once
// StandbyTable: the standbys of a source's primary. Their feeds are kept apart from PrimaryStream::replicas, so that nothing which
// counts replicas or waits for them sees a standby. A standby stays listed for a while after its last feed has ended, so that a broken
// link shows at the source too.
//
// Plain data of executor 0.

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/replication/lag_meter.h"
#include "engine/replication/replica_table.h"

namespace norn {

class StandbyTable {
 public:
  // Beyond this many, the disconnected standby that was seen first is forgotten.
  static constexpr size_t kListedMax = 64;

  // A standby may have several feeds, while one that it has given up lingers.
  ReplicaTable& feeds() { return feeds_; }
  const ReplicaTable& feeds() const { return feeds_; }
  // Returns the latest feed of that standby if it has acknowledged the stream, or else null.
  const Replica* FindStreaming(std::string_view id) const;

  // Lists a standby that has asked to sync. `is_blocked`: it cannot resume, and wants no full sync.
  void OnRequest(const std::string& id, bool is_blocked, Instant now);
  // Call it after a feed's acknowledgement is recorded.
  void OnAck(const Replica& feed);
  // Samples the stream's end, and forgets standbys that have been away for `kept` (zero: never). Call it once a second.
  void Sample(StreamOffset end, Duration kept, Instant now);
  // The stream goes on in another history.
  void DropSamples();
  void Forget(std::string_view id);
  void ForgetAll() { listed_.clear(); }

  // Returns "standby0:id=a1b2,state=streaming,lag_seconds=0,lag_bytes=0\r\n" and so on.
  std::string InfoLines(StreamOffset end, Instant now) const;

 private:
  struct Listed {
    LagMeter meter;
    StreamOffset acked = -1;
    Instant seen_at;
    bool is_blocked = false;
  };

  const Replica* FindFeed(std::string_view id) const;

  ReplicaTable feeds_;
  std::map<std::string, Listed, std::less<>> listed_;
};

}  // namespace norn
