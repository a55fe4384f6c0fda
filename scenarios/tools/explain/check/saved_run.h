#pragma once
// A run as bytes, so that it can be judged again without simulating it. Its recordings are saved apart: they are large, and only the
// build that made them replays them.

#include <string>
#include <string_view>

#include "scenarios/tools/explain/check/true_run.h"

namespace norn::scenarios {

enum class RunPart : uint8_t { kLogsAndTruth, kRecordings };

std::string SaveRun(TrueRun run, RunPart part);
// Returns false if the bytes are not such a part. The recordings are loaded after the rest.
bool LoadRun(std::string_view bytes, RunPart part, TrueRun& run);

}  // namespace norn::scenarios
