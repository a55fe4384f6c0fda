#include "net/replication/library_copy.h"

#include <set>
#include <string_view>

#include "engine/keyspace/effect_log.h"

namespace norn::net {
namespace {

// Returns the value of `field` in a list of fields and values, or a null reply.
const Reply& ListedField(const Reply& pairs, std::string_view field) {
  static const Reply kAbsent;
  for (size_t i = 0; i + 1 < pairs.elements.size(); i += 2) {
    if (pairs.elements[i].text == field) return pairs.elements[i + 1];
  }
  return kAbsent;
}

// Returns the names of the libraries in `source` that cannot be loaded beside this one of the target.
std::set<std::string> ConflictsWith(const Reply& listed, const LibrarySet& source) {
  std::set<std::string> names;
  if (const LibraryPtr namesake = source.Find(ListedField(listed, "library_name").text)) {
    if (namesake->code == ListedField(listed, "library_code").text) return names;
    names.insert(namesake->name);
  }
  for (const Reply& function : ListedField(listed, "functions").elements) {
    const LibraryPtr other = source.FindFunction(ListedField(function, "name").text).library;
    if (other != nullptr) names.insert(other->name);
  }
  return names;
}

}  // namespace

LibraryCopy LibraryCopy::Plan(const Inputs& in) {
  LibraryCopy copy;
  std::set<std::string> kept;  // by the target
  std::set<std::string> conflicts;
  for (const Reply& listed : in.target_list.elements) {
    const std::string& name = ListedField(listed, "library_name").text;
    std::set<std::string> found = ConflictsWith(listed, in.source);
    const bool deleted = in.source_before.Find(name) != nullptr && in.source.Find(name) == nullptr;
    if (!in.target_has_slots && (deleted || !found.empty())) {  // L2
      const std::string_view erase[] = {"FUNCTION", "DELETE", name};
      AppendCommand(&copy.commands, erase);
      continue;
    }
    kept.insert(name);
    conflicts.merge(found);
  }
  for (const auto& [name, library] : in.source.libraries()) {
    if (kept.contains(name) || conflicts.contains(name)) continue;
    std::vector<std::string_view> load = {"FUNCTION", "LOAD", library->code};  // L1
    if (!in.target_has_slots) load.insert(load.begin() + 2, "REPLACE");
    AppendCommand(&copy.commands, load);
    copy.sent.push_back(name);
  }
  copy.conflicts.assign(conflicts.begin(), conflicts.end());
  return copy;
}

}  // namespace norn::net
