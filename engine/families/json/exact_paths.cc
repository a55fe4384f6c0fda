#include "engine/families/json/exact_paths.h"

#include <utility>

#include "engine/families/json/path.h"
#include "engine/families/json/printer.h"
#include "engine/families/json/selector.h"

namespace norn::json {
namespace {

// Bytes of keys and paths that a command may propagate, whatever the size of the document.
constexpr size_t kFreePathBytes = 4096;

// A path finds `a~1b` under that name only where it is there already; else it means `a/b` (selector.h). So it is written as `a~01b`.
std::string AsNamed(std::string_view name) {
  std::string text(name);
  if (PointerName(name) == name) return text;
  for (size_t at = 0; (at = text.find('~', at)) != std::string::npos; at += 2) {
    text.insert(at + 1, 1, '0');
  }
  return text;
}

// Appends the step to the member `name` of `object`. Returns false if the step would find another member, or the path is too long.
bool AppendMemberStep(const Document& document, Value object, std::string_view name,
                      std::string* path) {
  if (path->size() + name.size() > kPathBytesMax) return false;
  const std::string written = AsNamed(name);
  if (written != name) {
    const std::optional<uint32_t> other = document.keys().Find(written);
    if (other && FindMember(object, *other)) return false;
  }
  *path += '[';
  PrintString(written, path);
  *path += ']';
  return true;
}

}  // namespace

std::optional<std::string> ExactPath(const Document& document, const Place& place,
                                     std::optional<std::string_view> name) {
  std::string path = "$";
  Value value = document.root();
  for (size_t i = 0; i < place.size(); ++i) {
    const bool keyed = value.kind() == Kind::kObject;
    if (!keyed) {
      path += "[" + std::to_string(place[i]) + "]";
    } else if (!AppendMemberStep(document, value, document.keys().Name(place[i]), &path)) {
      return std::nullopt;
    }
    if (i + 1 == place.size() && !name) break;
    value = keyed ? FindMember(value, place[i]) : FindElement(value, place[i]);
  }
  if (name && !AppendMemberStep(document, value, *name, &path)) return std::nullopt;
  if (!ParsePath(path).error.empty()) return std::nullopt;
  return path;
}

bool PathBudget::Take(const Document& document, std::string_view key, std::string_view path) {
  // The whole document needs the key once too.
  const size_t bytes_max = kFreePathBytes + key.size() + document.UsedBytes();
  taken_bytes_ += key.size() + path.size();
  is_exceeded_ |= taken_bytes_ > bytes_max;
  return !is_exceeded_;
}

bool ExactPaths::Add(const Document& document, std::string_view key, const Place& place,
                     std::optional<std::string_view> name) {
  if (needs_document_) return false;
  std::optional<std::string> path = ExactPath(document, place, name);
  if (!path || !budget_.Take(document, key, *path)) {
    UseDocument();
    return false;
  }
  paths_.push_back(*std::move(path));
  return true;
}

void ExactPaths::UseDocument() {
  needs_document_ = true;
  paths_.clear();
}

}  // namespace norn::json
