#pragma once
// Logs of three nodes that a test writes line by line.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/failovers.h"
#include "scenarios/tools/explain/log_incident.h"
#include "scenarios/tools/explain/telling.h"

namespace norn::scenarios {

// Node `a` is the primary of `b`, and `c` votes.
class FewLines : public ::testing::Test {
 protected:
  FewLines() {
    for (const char node : {'a', 'b', 'c'}) {
      Say(node, node == 'b' ? 'S' : 'M', 0, "Node configuration loaded, I'm " + Id(node));
    }
    Say('b', 'S', 0,
        "Configuration change detected. Reconfiguring myself as a replica of " + Id('a'));
    Connect(100);
  }

  static std::string Id(char node) { return std::string(40, node); }
  void Say(char node, char role, int ms, const std::string& message, char level = '*') {
    logs_[node].emplace(ms, fmt::format("7:{} 21 Dec 2026 10:{:02}:{:02}.{:03} {} {}\n", role,
                                        ms / 60'000, ms / 1000 % 60, ms % 1000, level, message));
  }
  void Retry(int ms) { Say('b', 'S', ms, "Connecting to MASTER 192.0.2.1:6379"); }
  void Connect(int ms) {
    Retry(ms);
    Resume(ms);
  }
  void Resume(int ms) { Say('b', 'S', ms, "Successful partial resynchronization with master."); }
  void Lose(int ms) {
    Say('b', 'S', ms, "Connection with master lost.");
    Retry(ms);
  }
  void Declare(int ms, char failed = 'a') {
    Say('c', 'M', ms, "Marking node " + Id(failed) + " as failing (quorum reached).");
  }
  void Vote(int ms, int epoch) {
    Say('c', 'M', ms, fmt::format("Failover auth granted to {} for epoch {}", Id('b'), epoch));
  }
  void Elect(int ms) {
    Say('b', 'S', ms, "Starting a failover election for epoch 9.");
    Vote(ms, 9);
    Say('b', 'S', ms, "Failover election won: I'm the new master.");
  }
  void SeeAgain(int ms, char node, const std::string& as) {
    Say('c', 'M', ms, "Clear FAIL state for node " + Id(node) + ": " + as);
  }

  void Read(std::string_view nodes) {
    std::vector<LogFile> files;
    for (const char node : nodes) {
      files.push_back({std::string(1, node), ""});
      for (const auto& [ms, line] : logs_[node]) files.back().text += line;
    }
    std::vector<std::string> unread;
    incident_ = IncidentFromLogs(files, &unread);
  }
  std::string Told(std::string_view nodes = "abc") {
    Read(nodes);
    return Telling(incident_, {.width = 1000}).Text();
  }
  // Returns the last failover in the logs of these nodes.
  Failover Last(std::string_view nodes = "abc") {
    Read(nodes);
    const std::vector<Failover> failovers = FindFailovers(incident_);
    EXPECT_FALSE(failovers.empty());
    return failovers.empty() ? Failover{} : failovers.back();
  }
  std::string Headline(std::string_view nodes = "abc") {
    const Failover last = Last(nodes);
    return HeadlineOf(incident_, last);
  }

  static constexpr char kWithSlots[] =
      "is reachable again and nobody is serving its slots after some time.";
  std::map<char, std::multimap<int, std::string>> logs_;
  Incident incident_;
};

}  // namespace norn::scenarios
