#pragma once
// Who was what, and followed whom, at each time of an incident, as far as its events say, and which time each node's log covers.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

class RoleBook {
 public:
  // kWithoutData: a witness, a proxy or a spare node. Its lines are marked as a primary's.
  enum class Role : uint8_t { kUnknown, kPrimary, kReplica, kWithoutData };

  // Requires: the events are in order.
  explicit RoleBook(const Incident& incident);

  Role RoleOf(size_t node, int64_t at_ns) const;
  bool MayOwnSlots(size_t node, int64_t at_ns) const {
    return RoleOf(node, at_ns) < Role::kReplica;
  }
  // Incident::kNoNode: none, or not known.
  size_t PrimaryOf(size_t node, int64_t at_ns) const;
  // Returns the address of that primary, or "".
  const std::string& AddressOf(size_t node, int64_t at_ns) const;
  // Tells whether a connection that the node loses at that time was one with its present primary. A node that takes over, or changes
  // its primary, closes the old connection itself.
  bool HasOwnPrimary(size_t node, int64_t at_ns) const;
  // Returns the time of the last line that named that primary.
  int64_t FollowsSince(size_t node, int64_t at_ns) const;
  // Tells whether a line that names another primary may be missing: the node has connected without one since, or its log
  // has ended.
  bool MayHaveMoved(size_t node, int64_t at_ns) const;
  // Tells whether its last line by then is marked as a primary's. A line that names a primary may be marked so too.
  bool LogsAsPrimary(size_t node, int64_t at_ns) const { return At(node, at_ns).logs_as_primary; }

  // The times of its first and last line. Without a log: INT64_MAX and INT64_MIN.
  int64_t FirstLineOf(size_t node) const { return logs_[node].first_ns; }
  int64_t LastLineOf(size_t node) const { return logs_[node].last_ns; }
  // Returns kWinsElection or kConfirmed if its log says that it won that epoch.
  std::optional<Incident::Kind> VictoryIn(size_t node, uint64_t epoch) const;

 private:
  struct Since {
    int64_t at_ns = INT64_MIN;
    Role role = Role::kUnknown;
    size_t primary = Incident::kNoNode;
    std::string address = {};
    int64_t named_ns = INT64_MIN;
    bool own = false;      // its own log has begun
    bool unnamed = false;  // it connected to a primary that no line names
    bool logs_as_primary = false;
  };
  struct WithoutData {
    int64_t from_ns = INT64_MIN;
    int64_t to_ns = INT64_MAX;
    bool is_witness = false;
  };
  struct Log {
    std::vector<WithoutData> without_data = {};
    int64_t data_ns = INT64_MIN;  // its last line as a member of a shard
    int64_t first_ns = INT64_MAX;
    int64_t last_ns = INT64_MIN;
    int64_t started_ns = INT64_MIN;                     // its last start
    std::map<uint64_t, Incident::Kind> victories = {};  // by epoch
  };
  void AddLine(const Incident::Event& event);
  static void AddDuty(const Incident::Event& event, Log& log);
  void AddOwn(const Incident::Event& event);
  void AddAboutOther(const Incident::Event& event);
  const Since& At(size_t node, int64_t at_ns) const;

  std::vector<std::vector<Since>> nodes_;
  std::vector<Log> logs_;
};

}  // namespace norn::scenarios
