#include "engine/script/library.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "absl/strings/ascii.h"
#include "engine/base/text.h"
#include "engine/base/words.h"
#include "engine/script/interpreter.h"

namespace norn {
namespace {

constexpr std::string_view kNameRule =
    " names can only contain letters, numbers, or underscores(_) and must be at least one "
    "character long";

bool IsName(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(),
                                      [](char c) { return absl::ascii_isalnum(c) || c == '_'; });
}

// The name in a shebang line: #!lua name=mylib
absl::StatusOr<std::string> ReadName(std::string_view code) {
  if (!code.starts_with("#!")) return absl::InvalidArgumentError("Missing library metadata");
  const size_t end = code.find('\n');
  std::vector<std::string> words;
  if (end == std::string_view::npos || !SplitWords(code.substr(0, end), &words) || words.empty()) {
    return absl::InvalidArgumentError("Invalid library metadata");
  }
  std::optional<std::string> name;
  for (size_t i = 1; i < words.size(); ++i) {
    constexpr std::string_view kOption = "name=";
    if (!EqualsIgnoreCase(words[i].substr(0, kOption.size()), kOption)) {
      return absl::InvalidArgumentError("Invalid metadata value given: " + words[i]);
    }
    if (name.has_value()) {
      return absl::InvalidArgumentError(
          "Invalid metadata value, name argument was given multiple times");
    }
    name = words[i].substr(kOption.size());
  }
  if (!name.has_value()) return absl::InvalidArgumentError("Library name was not given");
  if (!IsName(*name)) return absl::InvalidArgumentError(fmt::format("Library{}", kNameRule));
  const std::string engine = words[0].substr(2);
  if (!EqualsIgnoreCase(engine, "lua")) {
    return absl::InvalidArgumentError(fmt::format("Engine '{}' not found", engine));
  }
  return *std::move(name);
}

absl::Status CheckFunctions(const std::vector<LibraryFunction>& functions) {
  for (size_t i = 0; i < functions.size(); ++i) {
    if (!IsName(functions[i].name))
      return absl::InvalidArgumentError(fmt::format("Function{}", kNameRule));
    for (size_t j = 0; j < i; ++j) {
      if (EqualsIgnoreCase(functions[i].name, functions[j].name)) {
        return absl::InvalidArgumentError("Function already exists in the library");
      }
    }
  }
  if (functions.empty()) return absl::InvalidArgumentError("No functions registered");
  return absl::OkStatus();
}

size_t BytesOfLibrary(const Library& library) {
  return sizeof(Library) + library.name.size() + library.code.size() +
         library.functions.size() * sizeof(LibraryFunction);
}

}  // namespace

bool LibrarySet::AnyCase::operator()(std::string_view a, std::string_view b) const {
  return std::lexicographical_compare(a.begin(), a.end(), b.begin(), b.end(), [](char x, char y) {
    return absl::ascii_tolower(x) < absl::ascii_tolower(y);
  });
}

absl::StatusOr<LibraryPtr> LibrarySet::Load(Interpreter& interpreter, std::string_view code,
                                            bool replace, ScriptHost& host) {
  const absl::StatusOr<std::string> name = ReadName(code);
  if (!name.ok()) return name.status();
  if (!replace && Find(*name) != nullptr) {
    return absl::InvalidArgumentError(fmt::format("Library '{}' already exists", *name));
  }
  absl::StatusOr<LibraryPtr> library = interpreter.Load(*name, code, host);
  if (!library.ok()) return library;
  absl::Status status = CheckFunctions((*library)->functions);
  if (status.ok()) status = Add(*library, replace);
  if (!status.ok()) return status;
  return library;
}

absl::Status LibrarySet::Add(LibraryPtr library, bool replace) {
  const auto old = libraries_.find(library->name);
  if (old != libraries_.end() && !replace) {
    return absl::InvalidArgumentError(fmt::format("Library {} already exists", library->name));
  }
  for (const LibraryFunction& function : library->functions) {
    const auto same = functions_.find(function.name);
    if (same != functions_.end() &&
        (old == libraries_.end() || same->second.library != old->second)) {
      return absl::InvalidArgumentError(fmt::format("Function {} already exists", function.name));
    }
  }
  Remove(library->name);
  for (const LibraryFunction& function : library->functions) {
    functions_[function.name] = {library, &function};
  }
  used_bytes_ += BytesOfLibrary(*library);
  std::string name = library->name;
  libraries_[std::move(name)] = std::move(library);
  return absl::OkStatus();
}

bool LibrarySet::Remove(std::string_view name) {
  const auto library = libraries_.find(name);
  if (library == libraries_.end()) return false;
  for (const LibraryFunction& function : library->second->functions)
    functions_.erase(function.name);
  used_bytes_ -= BytesOfLibrary(*library->second);
  libraries_.erase(library);
  return true;
}

LibraryPtr LibrarySet::Find(std::string_view name) const {
  const auto library = libraries_.find(name);
  return library == libraries_.end() ? nullptr : library->second;
}

LibrarySet::Found LibrarySet::FindFunction(std::string_view name) const {
  const auto function = functions_.find(name);
  return function == functions_.end() ? Found() : function->second;
}

}  // namespace norn
