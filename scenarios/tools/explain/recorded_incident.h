#pragma once
// An incident out of what nodes recorded (flight-recorder): each recording is run again, and tells what its node saw and did.
//
//   RecordedIncident recorded;
//   for (node) recorded.Add(name, files);
//   Incident incident = IncidentFromLogs(logs, &unread, recorded.TakeSources());
//   recorded.AddMessages(incident);
//   AlignClocks(incident);
//   recorded.AddLosses(incident);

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
  OtherSources TakeSources() { return std::move(sources_); }
  // For AlignClocks.
  void AddMessages(Incident& incident) const;
  // What each winner of an election lacked of its primary's writes. Requires: clocks are aligned.
  void AddLosses(Incident& incident) const;

 private:
  std::vector<RecordedNode> nodes_;
  MessageClocks clocks_;
  OtherSources sources_;
};

}  // namespace norn::scenarios
