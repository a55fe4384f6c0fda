#include "engine/script/script.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

#include "absl/strings/ascii.h"
#include "engine/base/sha1.h"
#include "engine/base/text.h"
#include "engine/base/words.h"

namespace norn {
namespace {

constexpr std::pair<std::string_view, bool ScriptFlags::*> kFlags[] = {
    {"no-writes", &ScriptFlags::no_writes},
    {"allow-oom", &ScriptFlags::allow_oom},
    {"allow-stale", &ScriptFlags::allow_stale},
    {"no-cluster", &ScriptFlags::no_cluster},
    {"allow-cross-slot-keys", &ScriptFlags::allow_cross_slot_keys},
};

constexpr size_t kShaDigits = 40;

// "no-writes,allow-stale", in lower case only, unlike the flags of functions.
absl::Status ReadFlags(std::string_view list, ScriptFlags* flags) {
  for (bool more = !list.empty(); more;) {
    const size_t comma = list.find(',');
    const std::string_view name = list.substr(0, comma);
    const bool is_lower =
        std::all_of(name.begin(), name.end(), [](char c) { return c == absl::ascii_tolower(c); });
    if (!is_lower || !SetFlag(name, flags)) {
      return absl::InvalidArgumentError(fmt::format("Unexpected flag in script shebang: {}", name));
    }
    more = comma != std::string_view::npos;
    if (more) list.remove_prefix(comma + 1);
  }
  return absl::OkStatus();
}

absl::Status ReadShebang(std::string_view line, ScriptFlags* flags) {
  std::vector<std::string> words;
  if (!SplitWords(line, &words) || words.empty()) {
    return absl::InvalidArgumentError("Invalid engine in script shebang");
  }
  if (words[0] != "#!lua") {
    return absl::InvalidArgumentError("Could not find scripting engine '" + words[0].substr(2) +
                                      "'");
  }
  for (size_t i = 1; i < words.size(); ++i) {
    constexpr std::string_view kOption = "flags=";
    if (!words[i].starts_with(kOption)) {
      return absl::InvalidArgumentError("Unknown lua shebang option: " + words[i]);
    }
    absl::Status status = ReadFlags(std::string_view(words[i]).substr(kOption.size()), flags);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<std::string_view> FlagNames(const ScriptFlags& flags) {
  std::vector<std::string_view> names;
  for (const auto& [name, flag] : kFlags) {
    if (flags.*flag) names.push_back(name);
  }
  return names;
}

bool SetFlag(std::string_view name, ScriptFlags* flags) {
  for (const auto& [known, flag] : kFlags) {
    if (!EqualsIgnoreCase(name, known)) continue;
    flags->*flag = true;
    return true;
  }
  return false;
}

ScriptSha ShaOf(std::string_view body) {
  ScriptSha sha;
  char* at = sha.data();
  for (const uint8_t byte : Sha1(body)) {
    *at++ = "0123456789abcdef"[byte >> 4];
    *at++ = "0123456789abcdef"[byte & 15];
  }
  return sha;
}

std::optional<ScriptSha> ShaFrom(std::string_view text) {
  if (text.size() != kShaDigits) return std::nullopt;
  ScriptSha sha;
  std::transform(text.begin(), text.end(), sha.begin(), absl::ascii_tolower);
  return sha;
}

absl::StatusOr<ScriptPtr> ParseScript(std::string_view body) {
  auto parsed = std::make_shared<Script>();
  if (body.starts_with("#!")) {
    const size_t end = body.find('\n');
    if (end == std::string_view::npos) return absl::InvalidArgumentError("Invalid script shebang");
    absl::Status status = ReadShebang(body.substr(0, end), &parsed->flags);
    if (!status.ok()) return status;
    parsed->declares_flags = true;
  }
  parsed->body = body;
  parsed->sha = ShaOf(body);
  return parsed;
}

}  // namespace norn
