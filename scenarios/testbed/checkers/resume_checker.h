#pragma once
// Checks a partial resync at the moment when it happens, before later writes or a full sync can hide a wrong one.
//
//   data    A node that starts or resumes at an offset of a replication id has the data that any node had there before.
//   offset  That offset lies between two commands of the stream.
//   bytes   A replica that resumes under a new id has received the bytes that this history has before its offset.
//
// The data of all nodes is recorded whenever one starts, resumes or ends, and with `samples` four times a millisecond. Nodes of
// earlier releases show nothing. The checks end when a node has a change that replication does not carry, or a disk has lied.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/testbed/nodes/server_host.h"

namespace norn::scenarios {

class ResumeChecker {
 public:
  struct Options {
    bool samples = false;
    bool forbids_full_syncs = false;  // from the first end of a node on
  };

  explicit ResumeChecker(const Options& options) : options_(options) {}

  // Both outlive all other calls but for the results.
  void Add(sim::World& world, ServerHost& host);
  void OnLogLine(ServerHost& host, std::string_view line);
  // The process has ended, and its server can still be read.
  void OnEnd(ServerHost& host);

  // The first failure of each kind; empty: none.
  const std::string& wrong_resume() const { return wrong_resume_; }
  std::string NeedlessFullSync() const;
  // How often a node's data was compared with a record at a start or a resume.
  uint64_t compared() const { return compared_; }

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

  void Sample();
  std::optional<StreamState> StateOf(const ServerHost& host);
  void RecordAll(uint64_t bytes_max, const ServerHost* except = nullptr);
  // Returns whether there was a record to compare with. `event`: what the node does, for the message.
  bool Compare(ServerHost& host, uint64_t bytes_max, std::string_view event);
  void CheckOffset(ServerHost& host);
  void CheckBytes(ServerHost& host);
  // Returns the longest known piece of a history that ends at the place, up to a limit.
  std::string BytesBefore(const Place& place, const ServerHost* except);
  void Fail(const ServerHost& host, const std::string& what);

  const Options options_;
  sim::World* world_ = nullptr;
  std::vector<ServerHost*> hosts_;
  std::map<Place, Record> records_;
  std::map<std::string, Place> sampled_;  // by node
  std::multimap<std::string, Tail> tails_;
  bool excused_ = false;
  bool node_ended_ = false;
  bool resumed_since_end_ = false;
  uint64_t compared_ = 0;
  std::string wrong_resume_;
  std::string full_sync_;
};

}  // namespace norn::scenarios
