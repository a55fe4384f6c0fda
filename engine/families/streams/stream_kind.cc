#include <deque>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/families/core_kinds.h"
#include "engine/families/streams/stream_notes.h"
#include "engine/families/streams/stream_value.h"

namespace norn {
namespace {

std::string_view StreamEncoding(const Entry&) { return "stream"; }

void MixStream(const Entry& entry, DatasetDigest& digest) {
  StreamOf(entry).log().Visit(
      kStreamIdMin, kStreamIdMax, StreamDirection::kUp, [&](const StreamEntry& one) {
        digest.Mix(StreamIdText(one.id(), '.').view());
        one.ForEachField([&](const PackedValue& field, const PackedValue& value) {
          PackedScratch scratch;
          digest.Mix(field.View(scratch));
          digest.Mix(value.View(scratch));
        });
        return true;
      });
}

// Returns the ids that are pending for a consumer and whose entries are deleted.
std::set<StreamId> FindPendingDeleted(const Stream& stream) {
  std::set<StreamId> ids;
  for (const auto& [name, group] : stream.groups()) {
    for (const auto& [id, pending] : group->pending()) {
      if (!pending.is_released()) ids.insert(id);
    }
  }
  // Long runs of entries that are not pending are skipped: no command is made here, so a copy cannot pause.
  constexpr size_t kPassedMax = 100;
  auto next = ids.begin();
  for (bool skips = true; skips && next != ids.end();) {
    size_t passed = 0;
    skips = false;
    stream.log().Visit(*next, kStreamIdMax, StreamDirection::kUp, [&](const StreamEntry& one) {
      while (next != ids.end() && *next < one.id()) ++next;
      if (next != ids.end() && *next == one.id()) {
        next = ids.erase(next);
        passed = 0;
      }
      skips = next == ids.end() || ++passed > kPassedMax;
      return !skips;
    });
  }
  return ids;
}

void EmitStreamEntries(const Entry& entry, EmitCommand emit) {
  if (StreamOf(entry).size() == 0) {
    // An entry that goes at once leaves an empty stream.
    const std::string_view words[] = {"XADD", entry.key(), "MAXLEN", "0", "0-1", "x", "y"};
    return emit(words);
  }
  StreamOf(entry).log().Visit(
      kStreamIdMin, kStreamIdMax, StreamDirection::kUp, [&](const StreamEntry& one) {
        const StreamIdText id(one.id());
        std::deque<std::string> integers;
        std::vector<std::string_view> words = {"XADD", entry.key(), id.view()};
        const auto add = [&](const PackedValue& value) {
          words.push_back(value.is_integer() ? integers.emplace_back(value.ToString())
                                             : value.text());
        };
        one.ForEachField([&](const PackedValue& field, const PackedValue& value) {
          add(field);
          add(value);
        });
        emit(words);
        return true;
      });
}

// Creates the groups, and the consumers that no claim will create.
void EmitStreamGroups(const Entry& entry, EmitCommand emit) {
  for (const auto& [name, group] : StreamOf(entry).groups()) {
    const StreamIdText last(group->last_id);
    const Int64Text read(group->entries_read);
    const std::string_view create[] = {"XGROUP",    "CREATE",      entry.key(), name,
                                       last.view(), "ENTRIESREAD", read.view()};
    emit(create);
    for (const auto& [consumer_name, consumer] : group->consumers()) {
      if (!consumer->pending().empty() || NORN_PLANTED("idle-consumer")) continue;
      const std::string_view words[] = {"XGROUP", "CREATECONSUMER", entry.key(), name,
                                        consumer->name()};
      emit(words);
    }
  }
}

void EmitStreamClaims(const Entry& entry, absl::FunctionRef<bool(StreamId)> wanted,
                      EmitCommand emit) {
  for (const auto& [name, group] : StreamOf(entry).groups()) {
    for (const auto& [consumer_name, consumer] : group->consumers()) {
      for (const StreamId id : consumer->pending()) {
        if (!wanted(id)) continue;
        const StreamPending& pending = group->pending().at(id);
        const StreamIdText id_text(id);
        const Int64Text delivered(pending.delivered_ms());
        const Int64Text deliveries(static_cast<int64_t>(pending.deliveries));
        const std::string_view words[] = {
            "XCLAIM", entry.key(),      name,         consumer->name(),  "0",      id_text.view(),
            "TIME",   delivered.view(), "RETRYCOUNT", deliveries.view(), "JUSTID", "FORCE"};
        emit(words);
      }
    }
  }
}

// XCLAIM takes only an entry that is there. So deleted ones are added to the empty stream, claimed and trimmed, before the others come.
// XDEL would raise max-deleted-entry-id, which XSETID cannot set back.
void EmitPendingDeleted(const Entry& entry, const std::set<StreamId>& deleted, EmitCommand emit) {
  for (const StreamId id : deleted) {
    const StreamIdText text(id);
    const std::string_view words[] = {"XADD", entry.key(), text.view(), "x", "y"};
    emit(words);
  }
  EmitStreamGroups(entry, emit);
  EmitStreamClaims(
      entry, [&](StreamId id) { return deleted.contains(id); }, emit);
  const std::string_view trim[] = {"XTRIM", entry.key(), "MAXLEN", "0"};
  emit(trim);
  const std::string_view rewind[] = {"XSETID", entry.key(), "0-0"};
  emit(rewind);
}

void EmitStreamNotes(const Entry& entry, EmitCommand emit) {
  const Stream& stream = StreamOf(entry);
  const StreamNotes notes(entry.key(), emit);
  for (const auto& group : stream.groups()) {
    group.second->VisitReleased([&](StreamId id, const StreamPending& pending) {
      notes.Release(group.first, id, pending);
    });
  }
  const StreamProducers* const producers = stream.producers();
  if (producers == nullptr) return;
  notes.Limits(*producers);
  producers->ForEach([&](const StreamProducers::Record& record, size_t) { notes.Record(record); });
  if (producers->record_count() > 0) notes.Limits(*producers);  // each record was counted again
}

void EmitStream(const Entry& entry, EmitCommand emit) {
  const Stream& stream = StreamOf(entry);
  const std::set<StreamId> pending_deleted = FindPendingDeleted(stream);
  if (!pending_deleted.empty()) EmitPendingDeleted(entry, pending_deleted, emit);
  EmitStreamEntries(entry, emit);
  const StreamIdText last(stream.last_id()), deleted(stream.max_deleted_id());
  const Int64Text added(static_cast<int64_t>(stream.entries_added()));
  const std::string_view set_ids[] = {"XSETID",     entry.key(),    last.view(),   "ENTRIESADDED",
                                      added.view(), "MAXDELETEDID", deleted.view()};
  emit(set_ids);
  if (pending_deleted.empty()) EmitStreamGroups(entry, emit);
  EmitStreamClaims(
      entry, [&](StreamId id) { return !pending_deleted.contains(id); }, emit);
  EmitStreamNotes(entry, emit);
}

}  // namespace

const ValueKind kStreamKind = {ValueType::kStream, "stream",   StreamEncoding,
                               MixStream,          EmitStream, &persist::kStreamCodec};

}  // namespace norn
