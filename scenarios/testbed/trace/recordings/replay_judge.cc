#include "scenarios/testbed/trace/recordings/replay_judge.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "scenarios/testbed/trace/recordings/replay.h"

namespace norn::scenarios {

void JudgeRecordings(const sim::SimDisk& disk, CheckTally& tally) {
  std::vector<RecordedFile> files;
  for (const std::string& path : disk.FilesIn("flight")) {
    files.push_back({.path = path, .bytes = disk.Contents(path)});
  }
  const NodeReplay replay = Replay(files, nullptr);
  if (!replay.other_builds.empty()) return;  // a node of another release may decide by other rules
  tally.examined += replay.inputs;
  if (!replay.difference) return;
  const ReplayDifference& first = *replay.difference;
  tally.Fail(fmt::format("{} decided on {}: \"{}\"; again: \"{}\"", replay.node.short_name(),
                         first.input, first.then, first.now));
}

}  // namespace norn::scenarios
