#pragma once
// Which stories run which source files: reads build/reached.tsv, which ci/stages/reached.py measures.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace norn::scenarios {

struct ReachedFiles {
  uint64_t lines = 0;  // with code, of all the files together
  struct Story {
    std::string path;
    uint64_t lines = 0;  // of these, that one seed of it passes
  };
  std::vector<Story> stories;        // that pass any, the most first
  std::vector<std::string> unknown;  // files that the table does not name
};

// `files`: paths from the root, or their ends ("voter.cc"). nullopt: the text is no such table.
std::optional<ReachedFiles> FindReached(std::string_view table,
                                        const std::vector<std::string>& files);

}  // namespace norn::scenarios
