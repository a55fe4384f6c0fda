#pragma once
// The names of an archive's objects. Numbers have a fixed width, so listings are in their order. Times are Unix milliseconds.
//
//   history/ID.TIME[.PARENT.FORK]            ID is a replication id, a dash, and the number of the run
//   log/ID/END.SEQUENCE.START.TIME.FLAGS     the bytes [START, END) of the stream, perhaps none; TIME is that of its last sample
//   part/ID.OFFSET.TIME.NUMBER               a piece of a base
//   base/ID.OFFSET.TIME.BYTES                written after all parts of the base
//   mark/TIME[.NAME]
//   settings/TIME[.ID]                       shared users and options, of the owner of that history
//   note/ID.KIND.VALUE.NUMBER                a fact about a history; the object is empty
//
//   N1  A name fixes its content, so an upload may be repeated, or arrive late. Only the key that seals it may change, and N2.
//   N2  A merged segment has the name of its last part, but for START and FLAGS. Its parts may be listed beside it for a while.
//
// Parse takes a name without its directory, and returns nullopt for a file that is not norn's. Pure.

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/replication/offset.h"

namespace norn::net::archive {

inline constexpr char kHistoryDirectory[] = "history";
inline constexpr char kBaseDirectory[] = "base";
inline constexpr char kPartDirectory[] = "part";
inline constexpr char kMarkDirectory[] = "mark";
inline constexpr char kSettingsDirectory[] = "settings";
inline constexpr char kNoteDirectory[] = "note";

std::string HistoryId(std::string_view replication_id, uint32_t run);
bool IsHistoryId(std::string_view text);
std::string LogDirectory(std::string_view history);

struct HistoryName {
  static std::optional<HistoryName> Parse(std::string_view name);
  std::string Path() const;

  std::string id = {};
  int64_t unix_ms = 0;
  std::string parent = {};  // empty: none
  StreamOffset fork = 0;    // where it leaves the parent, and its first segment starts
};

struct SegmentName {
  bool operator==(const SegmentName&) const = default;
  static std::optional<SegmentName> Parse(std::string_view name);
  // Returns the text after which a listing has exactly the segments that end at or after `offset`.
  static std::string ListFrom(StreamOffset offset);
  std::string Path(std::string_view history) const;

  StreamOffset start = 0;
  StreamOffset end = 0;
  int64_t sequence = 0;
  int64_t unix_ms = 0;
  bool has_flush = false;
  bool changes_slots = false;
};

struct BaseName {
  bool operator==(const BaseName&) const = default;
  static std::optional<BaseName> Parse(std::string_view name);
  // The same for a part. `bytes` is then its number.
  static std::optional<BaseName> ParsePart(std::string_view name) { return Parse(name); }
  std::string Path() const;
  // Returns what PartPath takes.
  std::string PartPrefix() const;

  std::string history = {};
  StreamOffset offset = 0;
  int64_t unix_ms = 0;
  int64_t bytes = 0;
};

std::string PartPath(std::string_view prefix, uint64_t number);

struct MarkName {
  static std::optional<MarkName> Parse(std::string_view name);
  std::string Path() const;

  int64_t unix_ms = 0;
  std::string label = {};  // empty: the mark is automatic
};

// Tells whether a client may call a mark so: up to 64 letters, digits and "._-", the first a letter, and not "latest".
bool IsMarkLabel(std::string_view label);

struct SettingsName {
  static std::optional<SettingsName> Parse(std::string_view name);
  std::string Path() const;

  int64_t unix_ms = 0;
  std::string history = {};  // empty: norn 0.5.0 wrote it
};

// Notes are names, so that one listing tells them all, also to a reader that lacks their writer's key. Histories of 0.5.0 have none.
struct Note {
  enum class Kind : uint8_t {
    kFormat,   // `number` is kArchiveFormat
    kBegan,    // `value` is one of kBegan..., and `number` the writer's archive-keep
    kShard,    // `value` is the id of its shard; only in a cluster
    kCluster,  // `value` is the id of a node of its cluster
    kStream,   // `value` is its replication id, if its own id has another
    kFrom,  // its data descends from the history `value`, and equals it at most up to the offset `number`
    kAfter,  // when it began, the history `value` of the same shard had `number` segments
    kWith,   // its writer was in contact with that of the history `value`, or is the same process
    kOwner,  // its writer has found its owner to be `value`; the greatest `number` counts. It follows the first segment
    kEnded,  // `value` is one of kEnded..., and its log has reached the offset `number`
    kLost,   // its shard came back without data when it had `number` segments
    kAssigned,  // at the time `number`, it got slots that it had not imported
  };

  auto operator<=>(const Note&) const = default;
  // Also nullopt for a kind of a later release.
  static std::optional<Note> Parse(std::string_view name);
  std::string Path() const;

  std::string history = {};
  Kind kind = Kind::kFormat;
  std::string value = {};
  int64_t number = 0;
};

inline constexpr int64_t kArchiveFormat = 2;

// Where the data came from with which a history began.
inline constexpr char kBeganEmpty[] = "empty";
inline constexpr char kBeganFromFiles[] = "files";
inline constexpr char kBeganPromoted[] = "promoted";
inline constexpr char kBeganRunning[] = "running";

inline constexpr char kEndedDeposed[] = "deposed";  // its writer follows another primary
inline constexpr char kEndedStopped[] = "stopped";

}  // namespace norn::net::archive
