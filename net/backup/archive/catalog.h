#pragma once
// Catalog: what the names in an archive say. It reads no object.
//
// A week may have 600,000 segments for each shard, so only the landmarks among them are kept: both ends of each run, those with a flush
// or a change of slots, and the first that ends after the time of interest.
//
// Functions that take a store park.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "net/backup/archive/log_reader.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/archive/records.h"
#include "net/backup/store/object_store.h"

namespace norn::net::archive {

inline constexpr int64_t kEndOfTimeMs = INT64_MAX;
// Clocks that differ by no more count as equal.
inline constexpr int64_t kClockAllowanceMs = 1000;
// A live history gets a segment within this time, unless its archive-interval is longer.
inline constexpr int64_t kUsualSilenceMaxMs = 12'000;

struct ArchivedHistory {
  // Segments without a missing byte between them.
  struct Run {
    SegmentName first;
    SegmentName last;
  };
  struct Unreadable {
    SegmentName segment;
    std::string why;
  };

  // Returns the note of that kind with the greatest number, or null.
  const Note* Find(Note::Kind kind) const;
  // Returns its value, or "".
  std::string Value(Note::Kind kind) const;
  bool Has(Note::Kind kind, std::string_view value) const;
  // Its owner is neither restored nor removed.
  bool has_later_format() const {
    const Note* const format = Find(Note::Kind::kFormat);
    return format != nullptr && format->number > kArchiveFormat;
  }
  // Written by norn 0.5.0.
  bool is_legacy() const {
    return Find(Note::Kind::kFormat) == nullptr && Find(Note::Kind::kBegan) == nullptr;
  }

  // These go by what is listed, and by the history's own clock.
  int64_t begin_unix_ms() const;
  int64_t end_unix_ms() const;
  StreamOffset end_offset() const { return runs.empty() ? name.fork : runs.back().last.end; }
  bool may_have_data() const { return end_offset() > 0 || !Has(Note::Kind::kBegan, kBeganEmpty); }
  // Its shard came back empty, and it has not gone on since.
  bool is_lost() const {
    const Note* const lost = Find(Note::Kind::kLost);
    return lost != nullptr && segments <= lost->number + 1;
  }

  HistoryName name;
  bool has_record = true;  // without it, `name` has only the id and an estimated time
  std::vector<Note> notes = {};
  std::vector<BaseName> bases = {};         // ascending, as are the next two
  std::vector<Run> runs = {};               // empty until its log is listed
  std::vector<SegmentName> landmarks = {};  // likewise
  std::vector<Unreadable> unreadable = {};  // they count as missing
  int64_t segments = 0;                     // that its writer has uploaded
  std::optional<StreamOffset> listed_from = {};
  int64_t listed_for_unix_ms = kEndOfTimeMs;  // the time of interest
};

// How the data at one offset is rebuilt.
struct Chain {
  using Link = LogRange;

  bool operator==(const Chain&) const = default;

  BaseName base;
  std::vector<Link> links;  // in the order of the stream; the first is of the base's history
};

class Catalog {
 public:
  using Filter = absl::FunctionRef<bool(const ArchivedHistory&)>;

  // Lists the histories with their notes and bases.
  static absl::StatusOr<Catalog> LoadHeads(store::ObjectStore& store);
  // Adds the histories that have a log, but no record.
  absl::Status FindUnrecorded(store::ObjectStore& store);
  // Lists all logs in full, unless they are.
  absl::Status LoadLogs(store::ObjectStore& store, int64_t of_interest_unix_ms = kEndOfTimeMs);
  // Lists each log from its last base before that time.
  absl::Status LoadTails(store::ObjectStore& store, int64_t of_interest_unix_ms = kEndOfTimeMs);
  absl::Status LoadTails(store::ObjectStore& store, int64_t of_interest_unix_ms, Filter filter);
  // Lists the segments of a history that end at or after `from`, in place of those known. Requires that Find has it.
  absl::Status LoadLog(store::ObjectStore& store, const std::string& id, StreamOffset from,
                       int64_t of_interest_unix_ms = kEndOfTimeMs);
  // ChainTo, after listing what the chain needs and is not listed yet. NotFound is of ChainTo alone.
  absl::StatusOr<Chain> LoadChainTo(store::ObjectStore& store, const std::string& id,
                                    StreamOffset offset);

  // From now on, these count as missing. Both require that Find has the history.
  void Exclude(const BaseName& base);
  absl::Status Exclude(store::ObjectStore& store, const std::string& id,
                       ArchivedHistory::Unreadable segment);

  const std::map<std::string, ArchivedHistory>& histories() const { return histories_; }
  const ArchivedHistory* Find(const std::string& id) const;
  // What is listed of histories without a record, whose writers may be about to store it.
  const std::map<std::string, ArchivedHistory>& unrecorded() const { return unrecorded_; }
  // Returns the time before which some segments are not listed; 0 if all are.
  int64_t complete_from_unix_ms() const;

  // Returns the chain from the newest possible base. NotFound: there is none, and the message says what is missing.
  absl::StatusOr<Chain> ChainTo(const std::string& id, StreamOffset offset) const;

 private:
  std::map<std::string, ArchivedHistory> histories_;
  std::map<std::string, ArchivedHistory> unrecorded_;
};

// Returns the names of a directory that `Name` can parse, ascending.
template <typename Name>
absl::StatusOr<std::vector<Name>> ListNames(store::ObjectStore& store, const char* directory) {
  std::vector<Name> names;
  const absl::Status status = store.List(directory, "", [&](std::string_view text) {
    if (std::optional<Name> name = Name::Parse(text)) names.push_back(*std::move(name));
    return true;
  });
  if (!status.ok()) return status;
  return names;
}

inline absl::StatusOr<std::vector<MarkName>> ListMarks(store::ObjectStore& store) {
  return ListNames<MarkName>(store, kMarkDirectory);
}
inline absl::StatusOr<std::vector<SettingsName>> ListSettings(store::ObjectStore& store) {
  return ListNames<SettingsName>(store, kSettingsDirectory);
}

// DataLoss: the object is missing or malformed.
absl::StatusOr<BaseRecord> ReadBase(store::ObjectStore& store, const BaseName& name);
// The first position is that of the shard with slot 0.
absl::StatusOr<std::vector<ShardPosition>> ReadMark(store::ObjectStore& store,
                                                    const MarkName& name);

}  // namespace norn::net::archive
