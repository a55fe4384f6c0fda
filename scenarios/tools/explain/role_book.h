#pragma once
// Who was what, and followed whom, at each time of an incident, as far as its events say.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {

class RoleBook {
 public:
  enum class Role : uint8_t { kUnknown, kPrimary, kReplica };

  // Requires: the events are in order.
  explicit RoleBook(const Incident& incident);

  Role RoleOf(size_t node, int64_t at_ns) const;
  // Incident::kNoNode: none, or not known.
  size_t PrimaryOf(size_t node, int64_t at_ns) const;
  // Returns the address of that primary, or "".
  const std::string& AddressOf(size_t node, int64_t at_ns) const;
  // Tells whether a connection that the node loses at that time was one with its present primary. A node that takes over, or changes
  // its primary, closes the old connection itself.
  bool HasOwnPrimary(size_t node, int64_t at_ns) const;
  // Returns the time of the last line that named that primary.
  int64_t FollowsSince(size_t node, int64_t at_ns) const;
  // Returns the time from which the lines prove that this primary is the node at that address.
  int64_t PlacedSince(size_t node, int64_t at_ns) const;
  // Tells whether a line that names another primary may be missing: the node has connected without one since, or its log
  // has ended.
  bool MayHaveMoved(size_t node, int64_t at_ns) const;

 private:
  struct Since {
    int64_t at_ns = INT64_MIN;
    Role role = Role::kUnknown;
    size_t primary = Incident::kNoNode;
    std::string address = {};
    int64_t named_ns = INT64_MIN;
    int64_t placed_ns = 0;
    bool own = false;      // its own log has begun
    bool unnamed = false;  // it connected to a primary that no line names
  };
  void AddOwn(const Incident::Event& event);
  void AddHearsay(const Incident::Event& event);
  const Since& At(size_t node, int64_t at_ns) const;

  std::vector<std::vector<Since>> nodes_;
  std::vector<int64_t> last_ns_;  // of each node's log
};

}  // namespace norn::scenarios
