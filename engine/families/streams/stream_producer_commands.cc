// The limits and records of idempotent producers (stream_producers.h), apart from XADD.

#include <fmt/format.h>

#include <optional>

#include "engine/command/arguments.h"
#include "engine/command/command_budget.h"
#include "engine/families/streams/stream_handlers.h"
#include "engine/families/streams/stream_notes.h"
#include "engine/families/streams/stream_words.h"

namespace norn::handlers {
namespace {

struct LimitArg {
  std::string_view lower_name;
  std::string_view name;
  std::string_view unit;
  int64_t max;
  int64_t ProducerLimits::*field;
};

constexpr LimitArg kLimitArgs[] = {
    {"idmp-duration", "IDMP-DURATION", "seconds", ProducerLimits::kDurationMaxS,
     &ProducerLimits::duration_s},
    {"idmp-maxsize", "IDMP-MAXSIZE", "entries", ProducerLimits::kRecordsMax,
     &ProducerLimits::records_max},
};

// The name at `at` and its value. False: the error is replied.
bool ReadLimitArg(CommandContext& c, size_t at, ProducerLimits* given) {
  for (const LimitArg& arg : kLimitArgs) {
    if (!WordIs(c.word(at), arg.lower_name) || at + 1 == c.count()) continue;
    if (given->*arg.field != 0) {
      return c.reply.Error(fmt::format("ERR {} specified multiple times", arg.name)), false;
    }
    const std::optional<int64_t> value = IntegerAt(c, at + 1);
    if (!value) return false;
    given->*arg.field = *value;
    if (*value >= 1 && *value <= arg.max) return true;
    c.reply.Error(fmt::format("ERR {} must be between 1 and {} {}", arg.name, arg.max, arg.unit));
    return false;
  }
  return c.reply.Error(kSyntaxError), false;
}

// The stream of the first arg. nullopt: the error is replied.
std::optional<KeyPlace> PlaceOfExistingStream(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const std::optional<EntryRef> found = FindOfTypeForWrite(c, key, kStreamType);
  if (!found) return std::nullopt;
  if (!*found) return c.reply.Error(kNoSuchKey), std::nullopt;
  return PlaceOf(c, key, *found, kStreamType);
}

}  // namespace

void XCfgSet(CommandContext& c) {
  std::optional<KeyPlace> place = PlaceOfExistingStream(c);
  if (!place) return;
  if (c.count() == 2) return c.reply.Error("ERR At least one parameter must be specified");
  ProducerLimits limits;
  for (size_t i = 2; i < c.count(); i += 2) {
    if (!ReadLimitArg(c, i, &limits)) return;
  }
  place->Change([&](Object& object) {
    Stream& stream = StreamOf(object);
    const ProducerLimits before = stream.producers() == nullptr ? ProducerLimits::Of(c.options)
                                                                : stream.producers()->limits();
    for (const LimitArg& arg : kLimitArgs) {
      if (limits.*arg.field == 0) limits.*arg.field = before.*arg.field;
    }
    PropagatedNotes(c, c.word(1))->Limits(stream.SetProducerLimits(limits));
  });
  place->NoteUnwatchedChanges(1);
  c.reply.Ok();
}

void XIdmpRecord(CommandContext& c) {
  std::optional<KeyPlace> place = PlaceOfExistingStream(c);
  if (!place) return;
  const std::optional<StreamId> id = StreamIdAt(c, 4);
  if (!id) return;
  const StreamProducers::Record record{c.word(2), c.word(3), *id};
  if (record.producer.empty()) return c.reply.Error("ERR producer ID must be non-empty");
  if (record.message.empty()) return c.reply.Error("ERR idempotent ID must be non-empty");
  const size_t record_bytes = record.producer.size() + record.message.size();
  if (!TakeForData(c, record_bytes, 2 * record_bytes)) return;
  // A log of Redis also has records of entries that were trimmed.
  if (!c.session.from_primary) {
    const Stream& stream = StreamOf(*place->found());
    if (!stream.log().Contains(*id)) return c.reply.Error("ERR No such message in stream");
    const std::optional<StreamId> earlier = FindSentMessage(c, stream, record);
    if (earlier == id) return c.reply.Ok();
    if (earlier) {
      return c.reply.Error("ERR IID already exists for this producer with a different stream ID");
    }
  }
  place->Change([&](Object& object) { RecordSentMessage(c, StreamOf(object), record); });
  place->NoteUnwatchedChanges(1);
  c.reply.Ok();
}

}  // namespace norn::handlers
