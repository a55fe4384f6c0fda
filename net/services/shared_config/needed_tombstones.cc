#include "net/services/shared_config/needed_tombstones.h"

#include <optional>
#include <set>
#include <string_view>

#include "absl/strings/str_split.h"
#include "engine/config/path.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/persist/file_source.h"
#include "engine/shared_config/user_record.h"

namespace norn::net {
namespace {

using ConfiguredNames = std::set<std::string, std::less<>>;

// Returns the users and roles that the node has read, and every word that its files have now: ACL SAVE, CONFIG REWRITE or an editor may
// have added some. Returns nullopt if a file cannot be read.
std::optional<ConfiguredNames> ReadConfiguredNames(Node& node) {
  const config::Options& options = node.state(0).options();
  const std::string acl_file =
      options.aclfile.empty() ? "" : config::PathFrom(options.dir, options.aclfile);
  ConfiguredNames names;
  for (const std::string& path : {acl_file, node.state(0).config.file}) {
    if (path.empty()) continue;
    const absl::StatusOr<std::string> text = persist::ReadWhole(node.env().disk(), path);
    if (!text.ok()) return std::nullopt;
    for (const auto word : absl::StrSplit(*text, absl::ByAnyChar(" \t\r\n\"'")))
      names.emplace(word);
  }
  LockSet token(node.env().executor(), node.state(0).partitions);
  token.Collect({0});
  for (const auto& [name, user] : node.access().configured()) names.insert(name);
  for (const auto& [name, role] : node.access().configured_roles()) names.insert(name);
  return names;
}

}  // namespace

std::vector<std::string> NeededTombstones(Node& node, const shared_config::State& state,
                                          const shared_config::State& delta) {
  using shared_config::Kind;
  const Kind kind = delta.table(Kind::kUser).floor > 0 ? Kind::kUser : Kind::kOption;
  if (delta.table(kind).floor == 0) return {};
  const std::optional<ConfiguredNames> configured = ReadConfiguredNames(node);
  std::vector<std::string> needed;
  for (const auto& [key, record] : state.table(kind).records) {
    if (record.value || delta.Find(kind, key) != nullptr) continue;
    const std::string_view name =
        kind == Kind::kUser ? key : shared_config::RoleOfRecordName(key).value_or(key);
    if (!configured || configured->contains(name)) needed.push_back(key);
  }
  return needed;
}

}  // namespace norn::net
