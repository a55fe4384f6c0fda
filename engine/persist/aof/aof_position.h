#pragma once
// Where the log stands in the replication stream. The stream has bytes that the log lacks (PING, REPLCONF, PUBLISH), so no offset may
// be derived from the log's length (B42). The node writes it down, in annotations that all other readers skip:
//
//   #S:<offset>:<db>:<replication id>:[<term>]:<check>[:<terms>]\r\n   the commands before this line are the stream up to that offset
//   #S:<offset>:<db>\r\n                                               likewise, with the id and terms of the line before
//
// <check> ties the line to all that precedes it (AofContent), so that a load notices a base that was replaced, a file that is missing,
// and a repair or an edit of what an earlier process wrote.
//
// The first line of each file, of each process and behind each new base has the long form. A line lies inside a block (aof_block.h), behind the commands
// that it speaks of, so a log that loses its end loses those lines too. Its characters are those that R4 of command_reader.h knows.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/hash.h"
#include "engine/base/number.h"

namespace norn::persist {

// A summary of a log up to some place, which the process that writes there and a later load compute alike. Writing hashes no command:
// the blocks' checksums cover those of the process itself.
struct AofContent {
  uint64_t base = 0;  // FingerprintOfBase; 0: there is none
  uint64_t inherited =
      0;  // a hash of the commands that the process loaded; 0 if it began the files
  uint64_t command_bytes = 0;  // in all incremental files

  uint64_t Check() const {
    return HashBytes(fmt::format("{} {} {}", base, inherited, command_bytes), 0);
  }
};

struct AofPosition {
  static constexpr std::string_view kPrefix = "#S:";
  // In place of a replication id, where the offset serves only to compare copies.
  static constexpr std::string_view kNoHistory = "0";  // the node has no replication backlog
  static constexpr std::string_view kDiverged =
      "d";  // PrimaryStream::diverged, AofLog::MarkDiverged

  std::string replication_id;
  int64_t offset = 0;
  uint32_t db = 0;                     // that the stream has selected there
  std::optional<uint64_t> term = {};   // in a cluster: History::reign of engine/cluster
  std::optional<uint64_t> check = {};  // AofContent::Check; only the long form has it
  std::string terms = {};              // in a cluster: TermHistory::text

  static bool HasLongForm(std::string_view line) { return std::ranges::count(line, ':') > 2; }
  // `previous`, here and below: the last one that this process wrote to the same file.
  bool NeedsLongForm(const std::optional<AofPosition>& previous) const {
    return !previous || previous->replication_id != replication_id || previous->term != term ||
           previous->terms != terms;
  }
  // Returns the line, with its end.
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
  // All that precedes it is what its writer had. If not, replication must not resume from it either.
  bool intact = false;
};

inline std::string AofPosition::Format(const std::optional<AofPosition>& previous) const {
  if (!NeedsLongForm(previous)) return fmt::format("{}{}:{}\r\n", kPrefix, offset, db);
  const auto text = [](std::optional<uint64_t> n) { return n ? std::to_string(*n) : ""; };
  return fmt::format("{}{}:{}:{}:{}:{}{}{}\r\n", kPrefix, offset, db, replication_id, text(term),
                     text(check), terms.empty() ? "" : ":", terms);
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
  if (const std::string_view term = take(); !term.empty()) {
    position->term = ParseUint64(term);
    if (!position->term) return std::nullopt;
  }
  position->check = ParseUint64(take());
  if (!line.empty()) position->terms = line;
  position->offset = *offset;
  position->db = static_cast<uint32_t>(*db);
  return position;
}

}  // namespace norn::persist
