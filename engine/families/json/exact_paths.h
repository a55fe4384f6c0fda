#pragma once
// Decides how a write is propagated when replicas and the AOF cannot repeat its own arguments. The write goes to an exact path for each
// changed value, such as $["name"][3], if both of these hold:
//
//   1. Each path is one that path.h accepts, and with which selector.h finds that value and no other. Release 0.6.0 reads paths alike.
//   2. The keys and paths together are not much larger than the document.
//
// Otherwise the whole document is propagated.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/families/json/document.h"

namespace norn::json {

// Returns the exact path of `place`, or of the member `name` of the object there. Returns nullopt if no path meets rule 1.
// The last step may lead to no value, but the container around it must exist.
std::optional<std::string> ExactPath(const Document& document, const Place& place,
                                     std::optional<std::string_view> name = std::nullopt);

// Counts the keys and paths that one command propagates for one document, for rule 2.
class PathBudget {
 public:
  // Returns false if this path or an earlier one has exceeded the budget.
  bool Take(const Document& document, std::string_view key, std::string_view path);
  bool is_exceeded() const { return is_exceeded_; }

 private:
  size_t taken_bytes_ = 0;
  bool is_exceeded_ = false;
};

// Collects the exact paths of one command in one document, until a rule is broken.
class ExactPaths {
 public:
  // Adds the path that ExactPath returns. Returns false if the whole document must be propagated.
  bool Add(const Document& document, std::string_view key, const Place& place,
           std::optional<std::string_view> name = std::nullopt);
  // Drops all paths in favor of the whole document.
  void UseDocument();

  bool needs_document() const { return needs_document_; }
  // Tells whether nothing has been added.
  bool empty() const { return paths_.empty() && !needs_document_; }
  // Returns the paths in the order of their addition; none if needs_document().
  const std::vector<std::string>& paths() const { return paths_; }

 private:
  std::vector<std::string> paths_;
  PathBudget budget_;
  bool needs_document_ = false;
};

}  // namespace norn::json
