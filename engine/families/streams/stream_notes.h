#pragma once
// State of streams that Valkey and norn 0.3.0 have no command for, said in commands that they accept. A replica or a log of theirs
// then loses that state alone, where an unknown command would stop it, or make it drop the whole transaction.
//
//   XCLAIM key group "" -1 id TIME 0 RETRYCOUNT n JUSTID FORCE
//       The entry is released. Other servers give it to a consumer without a name, idle since 1970. No primary sends -1 otherwise.
//   XACK key kNoteGroup LIMITS duration maxsize added duplicates
//   XACK key kNoteGroup RECORD producer message id
//   XACK key kNoteGroup MAXDELETED id
//       Other servers find no such group, and look no further.
//
// Only a primary or a log is understood so. From a client these are the commands that they seem to be.

#include <optional>
#include <span>
#include <string_view>

#include "engine/command/command.h"
#include "engine/families/streams/stream_value.h"
#include "engine/types/value_types.h"

namespace norn {

inline constexpr std::string_view kNoteGroup = "\x01norn-note";

// Says the notes of one key.
class StreamNotes {
 public:
  // `emit` must outlive the object.
  StreamNotes(std::string_view key, EmitCommand emit) : key_(key), emit_(emit) {}

  void Release(std::string_view group, StreamId id, const StreamPending& pending) const;
  void Limits(const StreamProducers& producers) const;
  void Record(const StreamProducers::Record& record) const;
  void MaxDeleted(StreamId id) const;

 private:
  std::string_view key_;
  EmitCommand emit_;
};

// The notes of a command's key, as its effect.
class PropagatedNotes {
 public:
  PropagatedNotes(CommandContext& c, std::string_view key) : c_(c), notes_(key, *this) {}
  PropagatedNotes(const PropagatedNotes&) = delete;

  const StreamNotes* operator->() const { return &notes_; }
  void operator()(std::span<const std::string_view> args) const { c_.effect.Instead(args); }

 private:
  CommandContext& c_;
  StreamNotes notes_;
};

// Returns the entry that the record's message became before, if the stream remembers it.
inline std::optional<StreamId> FindSentMessage(const CommandContext& c, const Stream& stream,
                                               const StreamProducers::Record& record) {
  if (stream.producers() == nullptr) return std::nullopt;
  return stream.producers()->Find(record.producer, record.message, c.moment.now_ms);
}
// Adds the record to the stream of the first arg, and propagates that. The first record fixes the stream's limits.
void RecordSentMessage(CommandContext& c, Stream& stream, const StreamProducers::Record& record);

// Of an XCLAIM.
inline bool IsReleaseNote(const CommandContext& c) {
  return c.session.from_primary && c.word(3).empty() && c.word(4) == "-1";
}
// Of an XACK.
inline bool IsStreamNote(const CommandContext& c) {
  return c.session.from_primary && c.word(2) == kNoteGroup;
}
// Applies such an XACK, and replies. The note of a later release is passed over.
void TakeStreamNote(CommandContext& c);

}  // namespace norn
