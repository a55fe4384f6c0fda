#pragma once
// The recordings of a node on a disk: its folder `flight`, found from that or from the node's own folder.

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/trace/recordings/replay.h"

namespace norn::scenarios {

struct RecordedFolder {
  std::string name;  // of the node's folder, for people: "7001" of /var/lib/norn/7001/flight
  std::string path;  // where the files are
};

// nullopt: there are none, in `path` or in its folder `flight`.
std::optional<RecordedFolder> FindRecordings(const std::string& path);
// In the order of their names. NotFound: the folder or a file of it cannot be read, or there are none.
absl::StatusOr<std::vector<RecordedFile>> LoadRecordings(const std::string& path);

}  // namespace norn::scenarios
