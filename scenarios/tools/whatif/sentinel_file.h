#pragma once
// What a sentinel.conf says about one primary. Passwords are not kept, and no error quotes a line.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "scenarios/tools/whatif/site.h"

namespace norn::scenarios {

struct SentinelSet {
  std::string name;
  int64_t down_after_ms = 30'000;  // Sentinel's default
  // The primary first. Replicas and other Sentinels are only in a file that a running Sentinel has rewritten.
  Site::Shard nodes;
  std::vector<SiteNode> sentinels;
};

// Tells whether a line begins with the word `sentinel`.
bool IsSentinelFile(std::string_view bytes);

// `name` may be empty if the file monitors one primary. InvalidArgument: the line or the names, and what is wrong.
absl::StatusOr<SentinelSet> ReadSentinelFile(std::string_view bytes, const std::string& name);

}  // namespace norn::scenarios
