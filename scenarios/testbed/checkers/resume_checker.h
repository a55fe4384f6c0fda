#pragma once
// `continue_along_history`: copies at an equal position are equal. It checks a partial resync and a promotion at the moment when they
// happen, before later writes or a full sync can hide a wrong one.
//
//   data    A node at an offset of a replication id has the data that any node had there before.
//   offset  That offset lies between two commands of the stream.
//   bytes   A replica that resumes under a new id has received the bytes that this history has before its offset.
//
// The data of all nodes is recorded whenever one starts, resumes, takes over or ends, twice a second, and with `resume.samples` four times
// a millisecond. Nodes of earlier releases show nothing. A history is no longer checked once one of its nodes has a change that
// replication does not carry, or a disk that has lied; nor are the histories that continue it.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <set>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/nodes/server_host.h"

namespace norn::scenarios {

class ResumeChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override;
  void OnLogLine(size_t node, std::string_view line) override;
  void OnNodeEnd(size_t node) override;
  void AtEnd() override;

 private:
  using Place = std::pair<std::string, int64_t>;  // a replication id and an offset
  struct Record {
    uint64_t digest = 0;
    std::string node;
    Instant at;
  };
  // The last bytes that a node had of a history when it ended.
  struct Tail {
    int64_t end = 0;
    std::string bytes;
  };

  std::optional<StreamState> StateOf(const ServerHost& host);
  void RecordAll(uint64_t bytes_max, const ServerHost* except = nullptr);
  // `event`: what the node does, for the message.
  void Compare(ServerHost& host, uint64_t bytes_max, std::string_view event);
  void CheckOffset(ServerHost& host);
  void CheckBytes(ServerHost& host);
  // Returns the longest known piece of a history that ends at the place, up to a limit.
  std::string BytesBefore(const Place& place, const ServerHost* except);
  void Fail(const ServerHost& host, const std::string& what);

  std::map<Place, Record> records_;
  std::map<std::string, Place> sampled_;  // by node
  std::multimap<std::string, Tail> tails_;
  std::set<std::string> unchecked_;  // replication ids
  uint64_t promotions_ = 0;
  Instant promoted_at_ = Instant::Past();
  bool node_ended_ = false;
  bool resumed_since_end_ = false;

  std::string full_sync_;
};

}  // namespace norn::scenarios
