#include "engine/base/text.h"

#include "absl/strings/str_split.h"

namespace norn {

std::vector<std::string_view> SplitAt(std::string_view text, char separator) {
  if (text.empty()) return {text};  // Abseil finds no piece in a view of null
  std::vector<std::string_view> pieces;
  for (const absl::string_view piece : absl::StrSplit(ToAbsl(text), separator)) {
    pieces.push_back(FromAbsl(piece));
  }
  return pieces;
}

std::vector<std::string_view> SplitTerminated(std::string_view text, char separator) {
  std::vector<std::string_view> pieces = SplitAt(text, separator);
  if (pieces.back().empty()) pieces.pop_back();
  return pieces;
}

}  // namespace norn
