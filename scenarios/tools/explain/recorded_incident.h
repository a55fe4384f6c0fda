#pragma once
// An incident out of what nodes recorded (flight-recorder): each recording is run again, and tells what its node saw and did.

#include <string>
#include <vector>

#include "scenarios/testbed/trace/recordings/message_clocks.h"
#include "scenarios/testbed/trace/recordings/recorded_node.h"
#include "scenarios/testbed/trace/recordings/replay.h"
#include "scenarios/tools/explain/incident.h"
#include "scenarios/tools/explain/log_incident.h"

namespace norn::scenarios {

class RecordedIncident {
 public:
  // What could not be read of it is in the result.
  NodeReplay Add(const std::string& name, const std::vector<RecordedFile>& files);
  // Joins the recordings with these logs, on one clock. Call once. `unread`: as for IncidentFromLogs.
  Incident Finish(const std::vector<LogFile>& logs, std::vector<std::string>* unread);
  const std::vector<RecordedNode>& nodes() const { return nodes_; }
  MessageTimes times() const { return clocks_.Times(); }

 private:
  // What each winner of an election lacked of its primary's writes.
  void AddLosses(Incident& incident) const;

  std::vector<RecordedNode> nodes_;
  MessageClocks clocks_;
  OtherSources sources_;
};

}  // namespace norn::scenarios
