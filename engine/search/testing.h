#pragma once
// For tests and fuzz targets: definitions and requests from one line of text.

#include <string>
#include <string_view>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/words.h"
#include "engine/search/definition.h"

namespace norn::search {

// The arguments of a line, quoted as in a config file.
class Line {
 public:
  explicit Line(std::string_view text) {
    CHECK(SplitWords(text, &words_));
    views_.assign(words_.begin(), words_.end());
  }
  Line(const Line&) = delete;
  Line& operator=(const Line&) = delete;

  std::span<const std::string_view> args() const { return views_; }

 private:
  std::vector<std::string> words_;
  std::vector<std::string_view> views_;
};

// A field of each type.
inline Definition SampleDefinition() {
  return ParseDefinition(Line("idx SCHEMA n NUMERIC INDEXMISSING t TAG g GEO "
                              "v VECTOR HNSW 8 TYPE UINT8 DIM 2 DISTANCE_METRIC L2 M 4 x TEXT")
                             .args())
      .value();
}

}  // namespace norn::search
