// What becomes of entries that a consumer is done with: XDELEX and XACKDEL delete them as far as the groups allow, and XNACK gives
// them back to the group.

#include <fmt/format.h>

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/number.h"
#include "engine/command/arguments.h"
#include "engine/families/streams/stream_erasure.h"
#include "engine/families/streams/stream_handlers.h"
#include "engine/families/streams/stream_notes.h"
#include "engine/families/streams/stream_repeat.h"
#include "engine/families/streams/stream_words.h"

namespace norn::handlers {
namespace {

struct IdListErrors {
  ErrorText count;
  ErrorText mismatch;
};

// IDS at `*at`, which then stands on the last id. Empty: the error is replied.
std::span<const std::string_view> ReadIdList(CommandContext& c, size_t* at,
                                             const IdListErrors& errors) {
  const std::optional<int64_t> count = ParseInt64(c.word(++*at));
  if (!count || *count < 1) {
    c.reply.Error(errors.count);
    return {};
  }
  const std::span<const std::string_view> rest = c.words.subspan(*at + 1);
  if (static_cast<uint64_t>(*count) > rest.size()) {
    c.reply.Error(errors.mismatch);
    return {};
  }
  *at += static_cast<size_t>(*count);
  return rest.first(static_cast<size_t>(*count));
}

// Empty: the error is replied.
std::vector<StreamId> ParseIdList(CommandContext& c, std::span<const std::string_view> args) {
  std::vector<StreamId> ids;
  for (const std::string_view arg : args) {
    const std::optional<StreamId> id = ParseStreamId(arg);
    if (!id) {
      ReplyBadStreamId(c);
      return {};
    }
    ids.push_back(*id);
  }
  return ids;
}

constexpr ErrorText kNoIdList = "ERR syntax error, expected IDS keyword";

// ---- XDELEX and XACKDEL ----

struct DeleteArgs {
  std::optional<References> references;
  std::span<const std::string_view> ids;
};

// nullopt: the error is replied.
std::optional<DeleteArgs> ReadDeleteArgs(CommandContext& c, size_t first) {
  constexpr IdListErrors kErrors = {
      "ERR Number of IDs must be a positive integer",
      "ERR The `numids` parameter must match the number of arguments"};
  DeleteArgs args;
  for (size_t i = first; i < c.count(); ++i) {
    const std::optional<References> references = ParseReferences(c.word(i));
    if (references && !args.references) {
      args.references = references;
    } else if (WordIs(c.word(i), "ids") && i + 1 < c.count()) {
      args.ids = ReadIdList(c, &i, kErrors);
      if (args.ids.empty()) return std::nullopt;
    } else {
      return c.reply.Error(kSyntaxError), std::nullopt;
    }
  }
  if (args.ids.empty()) return c.reply.Error(kNoIdList), std::nullopt;
  return args;
}

// With `acknowledges`, only entries that are pending in the group of the second arg.
void DeleteListed(CommandContext& c, bool acknowledges) {
  using Result = StreamErasure::Result;
  const Key key = c.KeyAt(1);
  const std::optional<FoundGroup> found = FindStreamGroup(c, key, c.word(2), true);
  if (!found) return;
  const std::optional<DeleteArgs> args = ReadDeleteArgs(c, acknowledges ? 3 : 2);
  if (!args) return;
  if (!found->entry || (acknowledges && found->group == nullptr)) {
    c.reply.Array(args->ids.size());
    for (size_t i = 0; i < args->ids.size(); ++i)
      c.reply.Integer(static_cast<int>(Result::kMissing));
    return;
  }
  const std::vector<StreamId> ids = ParseIdList(c, args->ids);
  if (ids.empty()) return;
  KeyPlace place = PlaceOf(c, key, found->entry, kStreamType);
  size_t erased = 0, acknowledged = 0;
  c.reply.Array(ids.size());
  place.Change([&](Object& object) {
    StreamErasure erasure(c, StreamOf(object));
    StreamGroup* const group = acknowledges ? StreamOf(object).FindGroup(c.word(2)) : nullptr;
    for (const StreamId id : ids) {
      Result result = Result::kMissing;
      if (group == nullptr || erasure.Acknowledge(c.word(2), *group, id)) {
        result = erasure.Erase(id, args->references.value_or(References::kKeep));
        if (acknowledges && result == Result::kMissing) result = Result::kErased;
      }
      c.reply.Integer(static_cast<int>(result));
    }
    erased = erasure.erased();
    acknowledged = erasure.acknowledged();
  });
  if (acknowledged > 0) place.NoteUnwatchedChanges(acknowledged);
  if (erased == 0) return;
  place.NoteChanges(erased);
  c.Notify(config::kNotifyStream, "xdel", key.bytes);
}

// ---- XNACK ----

struct NackArgs {
  // What becomes of the count of deliveries: one less, the same, the highest.
  enum class Mode : uint8_t { kSilent, kFail, kFatal };
  Mode mode = Mode::kFail;
  std::optional<uint64_t> deliveries;
  bool force = false;
  std::vector<StreamId> ids;

  uint64_t DeliveriesAfter(uint64_t before) const {
    if (deliveries) return *deliveries;
    if (mode == Mode::kFatal) return StreamPending::kDeliveriesMax;
    return mode == Mode::kSilent && before > 0 ? before - 1 : before;
  }
};

// nullopt: the error is replied.
std::optional<NackArgs> ReadNackArgs(CommandContext& c) {
  constexpr IdListErrors kErrors = {"ERR numids must be a positive integer",
                                    "ERR number of IDs doesn't match numids"};
  NackArgs args;
  if (WordIs(c.word(3), "silent")) {
    args.mode = NackArgs::Mode::kSilent;
  } else if (WordIs(c.word(3), "fatal")) {
    args.mode = NackArgs::Mode::kFatal;
  } else if (!WordIs(c.word(3), "fail")) {
    return c.reply.Error("ERR mode must be SILENT, FAIL, or FATAL"), std::nullopt;
  }
  std::span<const std::string_view> ids;
  for (size_t i = 4; i < c.count(); ++i) {
    const bool more = i + 1 < c.count();
    if (WordIs(c.word(i), "force")) {
      args.force = true;
    } else if (more && WordIs(c.word(i), "ids")) {
      ids = ReadIdList(c, &i, kErrors);
      if (ids.empty()) return std::nullopt;
    } else if (more && WordIs(c.word(i), "retrycount")) {
      const std::optional<int64_t> count = IntegerAt(c, ++i);
      if (!count) return std::nullopt;
      if (*count < 0) {
        return c.reply.Error("ERR Invalid RETRYCOUNT value, must be >= 0"), std::nullopt;
      }
      args.deliveries = static_cast<uint64_t>(*count);
    } else {
      c.reply.Error(fmt::format("ERR Unrecognized XNACK option '{}'", UpToNul(c.word(i))));
      return std::nullopt;
    }
  }
  if (ids.empty()) return c.reply.Error(kNoIdList), std::nullopt;
  args.ids = ParseIdList(c, ids);
  if (args.ids.empty()) return std::nullopt;
  return args;
}

}  // namespace

void XDelEx(CommandContext& c) { DeleteListed(c, false); }
void XAckDel(CommandContext& c) { DeleteListed(c, true); }

void XNack(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const std::optional<FoundGroup> found = FindStreamGroup(c, key, c.word(2), true);
  if (!found) return;
  if (found->group == nullptr) return ReplyNoSuchGroup(c, key.bytes, c.word(2));
  const std::optional<NackArgs> args = ReadNackArgs(c);
  if (!args || !TakeForClaims(c, args->ids.size(), key.bytes.size() + c.word(2).size())) return;
  KeyPlace place = PlaceOf(c, key, found->entry, kStreamType);
  const PropagatedNotes notes(c, key.bytes);
  size_t released = 0;
  place.Change([&](Object& object) {
    Stream& stream = StreamOf(object);
    StreamGroup& group = *stream.FindGroup(c.word(2));
    for (const StreamId id : args->ids) {
      if (!group.pending().contains(id) && !(args->force && stream.log().Contains(id))) continue;
      StreamPending& pending = group.Release(id);
      pending.deliveries = args->DeliveriesAfter(pending.deliveries);
      notes->Release(c.word(2), id, pending);
      ++released;
    }
  });
  if (released > 0) place.NoteUnwatchedChanges(released);
  c.reply.Integer(static_cast<int64_t>(released));
}

}  // namespace norn::handlers
