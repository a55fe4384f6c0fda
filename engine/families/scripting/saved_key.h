#pragma once
// Saves a key and puts it back by running commands, so that the script debugger can undo writes.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"

namespace norn {

struct SavedKey {
  std::string payload;        // as DUMP replies it
  std::string expires_at_ms;  // "0": never
};

// Runs a command, and returns its reply as text, or nullopt for a null reply.
using RunForText = absl::FunctionRef<std::optional<std::string>(std::vector<std::string_view>)>;

// Returns nullopt if the key does not exist.
inline std::optional<SavedKey> SaveKey(std::string_view key, RunForText run) {
  std::optional<std::string> payload = run({"dump", key});
  if (!payload) return std::nullopt;
  std::string at = run({"pexpiretime", key}).value_or("-1");
  if (at.starts_with('-')) at = "0";
  return SavedKey{.payload = *std::move(payload), .expires_at_ms = std::move(at)};
}

// Gives the key the state in which SaveKey found it.
inline void PutKeyBack(std::string_view key, const std::optional<SavedKey>& saved, RunForText run) {
  if (saved) {
    run({"restore", key, saved->expires_at_ms, saved->payload, "replace", "absttl"});
  } else {
    run({"del", key});
  }
}

}  // namespace norn
