#pragma once
// Where the log stands in the replication stream. The stream has bytes that the log lacks (PING, REPLCONF, PUBLISH), so no offset may
// be derived from the log's length (B42). The node writes it down, in annotations that all other readers skip:
//
//   #S:<offset>:<db>:<replication id>[:<term>]\r\n     the commands before this line are the stream up to that offset
//   #S:<offset>:<db>\r\n                               likewise, with the id and term of the line before
//
// The first line of each file and of each process has the long form. A line lies inside a block (aof_block.h), behind the commands
// that it speaks of, so a log that loses its end loses those lines too. Its characters are those that R4 of command_reader.h knows.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/number.h"

namespace norn::persist {

struct AofPosition {
  static constexpr std::string_view kPrefix = "#S:";

  std::string replication_id;
  int64_t offset = 0;
  uint32_t db = 0;                    // that the stream has selected there
  std::optional<uint64_t> term = {};  // in a cluster: History::reign of engine/cluster

  // Returns the line, with its end. `previous`: the last one that this process wrote to the same file.
  std::string Format(const std::optional<AofPosition>& previous) const;
  // `line`: without its end. nullopt: it is malformed, or has the short form and there is no `previous`.
  static std::optional<AofPosition> Parse(std::string_view line,
                                          const std::optional<AofPosition>& previous);

  bool operator==(const AofPosition&) const = default;
};

// The last position of a log that was loaded.
struct AofEnd {
  // nullopt: the log has none, or another server, an earlier release, a repair or an editor has changed the log since.
  std::optional<AofPosition> position;
  // No command follows it. If one does, the position is a lower bound, and replication must not resume from it.
  bool exact = false;
};

inline std::string AofPosition::Format(const std::optional<AofPosition>& previous) const {
  if (previous && previous->replication_id == replication_id && previous->term == term) {
    return fmt::format("{}{}:{}\r\n", kPrefix, offset, db);
  }
  if (!term) return fmt::format("{}{}:{}:{}\r\n", kPrefix, offset, db, replication_id);
  return fmt::format("{}{}:{}:{}:{}\r\n", kPrefix, offset, db, replication_id, *term);
}

inline std::optional<AofPosition> AofPosition::Parse(std::string_view line,
                                                     const std::optional<AofPosition>& previous) {
  if (!line.starts_with(kPrefix)) return std::nullopt;
  line.remove_prefix(kPrefix.size());
  const auto take = [&line] {
    const std::string_view field = line.substr(0, line.find(':'));
    line.remove_prefix(std::min(field.size() + 1, line.size()));
    return field;
  };
  const std::optional<int64_t> offset = ParseInt64(take());
  const std::optional<uint64_t> db = ParseUint64(take());
  if (!offset || *offset < 0 || !db || *db > UINT32_MAX) return std::nullopt;
  std::optional<AofPosition> position = previous;
  if (!line.empty()) position = AofPosition{.replication_id = std::string(take())};
  if (!position || position->replication_id.empty()) return std::nullopt;
  if (!line.empty()) {
    position->term = ParseUint64(take());  // later releases may add fields
    if (!position->term) return std::nullopt;
  }
  position->offset = *offset;
  position->db = static_cast<uint32_t>(*db);
  return position;
}

}  // namespace norn::persist
