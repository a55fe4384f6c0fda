#pragma once
// LogTail: reads what a node adds to its log, and picks what the parent repeats: the controller's lines, and warnings.
//
// A node writes to a file and not to a pipe, so it never waits for the parent, and outlives it with its log. Calls block.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/env/env.h"

namespace norn::server::local {

struct NodeLine {
  bool operator==(const NodeLine&) const = default;

  env::LogLevel level;
  std::string message;
};

// `line` is in the legacy form of server/env/log_line.h. Any other is from standard error, and counts as a warning.
std::optional<NodeLine> LineToRepeat(std::string_view line);

class LogTail {
 public:
  // Begins at the file's present end.
  explicit LogTail(std::string path);

  // Moves a file of 16 MB to PATH.1.
  std::vector<NodeLine> Read();

 private:
  void ReadFrom(const std::string& path, std::vector<NodeLine>* lines);

  std::string path_;
  uint64_t offset_ = 0;
};

}  // namespace norn::server::local
