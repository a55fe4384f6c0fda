#include "engine/families/streams/stream_notes.h"

#include <optional>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/families/streams/stream_words.h"

namespace norn {
namespace {

// Each returns whether the note is well formed.

bool TakeLimitsNote(std::span<const std::string_view> args, Stream& stream) {
  if (args.size() != 4) return false;
  const ProducerLimits limits{ParseInt64(args[0]).value_or(0), ParseInt64(args[1]).value_or(0)};
  const std::optional<int64_t> added = ParseInt64(args[2]), duplicates = ParseInt64(args[3]);
  if (!limits.valid() || !added || !duplicates) return false;
  StreamProducers& producers = stream.SetProducerLimits(limits);
  producers.added = static_cast<uint64_t>(*added);
  producers.duplicates = static_cast<uint64_t>(*duplicates);
  return true;
}

bool TakeRecordNote(std::span<const std::string_view> args, const config::DataOptions& options,
                    Stream& stream) {
  const std::optional<StreamId> id = args.size() == 3 ? ParseStreamId(args[2]) : std::nullopt;
  if (!id) return false;
  // Its primary had the limits before an older server passed the stream on without them.
  if (stream.producers() == nullptr) stream.SetProducerLimits(ProducerLimits::Of(options));
  stream.producers()->Add({args[0], args[1], *id});
  return true;
}

bool TakeMaxDeletedNote(std::span<const std::string_view> args, Stream& stream) {
  const std::optional<StreamId> id = args.size() == 1 ? ParseStreamId(args[0]) : std::nullopt;
  if (!id || *id > stream.last_id()) return false;
  stream.SetIds(stream.last_id(), *id, stream.entries_added());
  return true;
}

}  // namespace

void StreamNotes::Release(std::string_view group, StreamId id, const StreamPending& pending) const {
  const StreamIdText id_text(id);
  const Int64Text deliveries(static_cast<int64_t>(pending.deliveries));
  const std::string_view args[] = {"XCLAIM",       key_,   group, "",           "-1",
                                   id_text.view(), "TIME", "0",   "RETRYCOUNT", deliveries.view(),
                                   "JUSTID",       "FORCE"};
  emit_(args);
}

void StreamNotes::Limits(const StreamProducers& producers) const {
  const Int64Text duration(producers.limits().duration_s), records(producers.limits().records_max);
  const Int64Text added(static_cast<int64_t>(producers.added));
  const Int64Text duplicates(static_cast<int64_t>(producers.duplicates));
  const std::string_view args[] = {
      "XACK",          key_,           kNoteGroup,   "LIMITS",
      duration.view(), records.view(), added.view(), duplicates.view()};
  emit_(args);
}

void StreamNotes::Record(const StreamProducers::Record& record) const {
  const StreamIdText id(record.id);
  const std::string_view args[] = {"XACK",          key_,           kNoteGroup, "RECORD",
                                   record.producer, record.message, id.view()};
  emit_(args);
}

void StreamNotes::MaxDeleted(StreamId id) const {
  const StreamIdText text(id);
  const std::string_view args[] = {"XACK", key_, kNoteGroup, "MAXDELETED", text.view()};
  emit_(args);
}

void RecordSentMessage(CommandContext& c, Stream& stream, const StreamProducers::Record& record) {
  const PropagatedNotes notes(c, c.word(1));
  if (stream.producers() == nullptr) {
    notes->Limits(stream.SetProducerLimits(ProducerLimits::Of(c.options)));
  }
  stream.producers()->Add(record);
  if (NORN_PLANTED("producer-record")) return;
  notes->Record(record);
}

void TakeStreamNote(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const std::optional<EntryRef> found = FindOfTypeForWrite(c, key, kStreamType);
  if (!found) return;
  if (!*found) return c.reply.Integer(0);
  KeyPlace place = PlaceOf(c, key, *found, kStreamType);
  const std::string_view kind = c.word(3);
  const std::span<const std::string_view> args = c.words.subspan(4);
  bool well_formed = true;
  place.Change([&](Object& object) {
    Stream& stream = StreamOf(object);
    if (kind == "LIMITS") well_formed = TakeLimitsNote(args, stream);
    if (kind == "RECORD") well_formed = TakeRecordNote(args, c.options, stream);
    if (kind == "MAXDELETED") well_formed = TakeMaxDeletedNote(args, stream);
  });
  if (!well_formed) return c.reply.Error(kSyntaxError);
  place.NoteUnwatchedChanges(1);
  c.reply.Integer(0);
}

}  // namespace norn
