#include <deque>
#include <set>
#include <string>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/families/core_kinds.h"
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

// Entries that are deleted and still pending for a consumer. XCLAIM takes only an entry that is there, so they are added in their places, and
// deleted once they are claimed.
using DeletedEntries = std::vector<StreamId>;

DeletedEntries FindPendingDeleted(const Stream& stream) {
  std::set<StreamId> ids;
  for (const auto& [name, group] : stream.groups()) {
    for (const auto& [id, pending] : group->pending()) ids.insert(id);
  }
  if (ids.empty()) return {};
  stream.log().Visit(*ids.begin(), *ids.rbegin(), StreamDirection::kUp,
                     [&](const StreamEntry& one) {
                       ids.erase(one.id());
                       return true;
                     });
  return {ids.begin(), ids.end()};
}

// Trims the entries that were trimmed: XDEL would raise max-deleted-entry-id, which XSETID cannot set back to 0-0.
void EmitDeletion(std::string_view key, const Stream& stream, const DeletedEntries& deleted,
                  EmitCommand emit) {
  bool trims = false;
  for (const StreamId id : deleted) {
    if (stream.max_deleted_id() < id && (stream.size() == 0 || id < stream.log().first_id())) {
      trims = true;
      continue;
    }
    const StreamIdText text(id);
    const std::string_view words[] = {"XDEL", key, text.view()};
    emit(words);
  }
  const Int64Text length(static_cast<int64_t>(stream.size()));
  const std::string_view trim[] = {"XTRIM", key, "MAXLEN", length.view()};
  if (trims) emit(trim);
}

void EmitStreamEntries(const Entry& entry, const DeletedEntries& deleted, EmitCommand emit) {
  auto next_deleted = deleted.begin();
  const auto add_deleted_before = [&](StreamId id) {
    for (; next_deleted != deleted.end() && *next_deleted < id; ++next_deleted) {
      const StreamIdText text(*next_deleted);
      const std::string_view words[] = {"XADD", entry.key(), text.view(), "x", "y"};
      emit(words);
    }
  };
  if (StreamOf(entry).size() == 0 && deleted.empty()) {
    // An entry that goes at once leaves an empty stream.
    const std::string_view words[] = {"XADD", entry.key(), "MAXLEN", "0", "0-1", "x", "y"};
    return emit(words);
  }
  StreamOf(entry).log().Visit(
      kStreamIdMin, kStreamIdMax, StreamDirection::kUp, [&](const StreamEntry& one) {
        add_deleted_before(one.id());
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
  add_deleted_before(kStreamIdMax);
}

void EmitStreamConsumer(std::string_view key, std::string_view group_name, const StreamGroup& group,
                        const StreamConsumer& consumer, EmitCommand emit) {
  if (consumer.pending().empty() && !NORN_PLANTED("idle-consumer")) {
    const std::string_view words[] = {"XGROUP", "CREATECONSUMER", key, group_name, consumer.name()};
    return emit(words);
  }
  for (const StreamId id : consumer.pending()) {
    const StreamPending& pending = group.pending().at(id);
    const StreamIdText id_text(id);
    const Int64Text delivered(pending.delivered_ms);
    const Int64Text deliveries(static_cast<int64_t>(pending.deliveries));
    const std::string_view words[] = {
        "XCLAIM",       key,    group_name,       consumer.name(), "0",
        id_text.view(), "TIME", delivered.view(), "RETRYCOUNT",    deliveries.view(),
        "JUSTID",       "FORCE"};
    emit(words);
  }
}

void EmitStream(const Entry& entry, EmitCommand emit) {
  const Stream& stream = StreamOf(entry);
  const DeletedEntries pending_deleted = FindPendingDeleted(stream);
  EmitStreamEntries(entry, pending_deleted, emit);
  const StreamIdText last(stream.last_id()), deleted(stream.max_deleted_id());
  const Int64Text added(static_cast<int64_t>(stream.entries_added()));
  const std::string_view set_ids[] = {"XSETID",     entry.key(),    last.view(),   "ENTRIESADDED",
                                      added.view(), "MAXDELETEDID", deleted.view()};
  if (pending_deleted.empty()) emit(set_ids);
  for (const auto& [name, group] : stream.groups()) {
    const StreamIdText group_last(group->last_id);
    const Int64Text read(group->entries_read);
    const std::string_view create[] = {"XGROUP",          "CREATE",      entry.key(), name,
                                       group_last.view(), "ENTRIESREAD", read.view()};
    emit(create);
    for (const auto& [consumer_name, consumer] : group->consumers()) {
      EmitStreamConsumer(entry.key(), name, *group, *consumer, emit);
    }
  }
  if (pending_deleted.empty()) return;
  EmitDeletion(entry.key(), stream, pending_deleted, emit);
  emit(set_ids);
}

}  // namespace

const ValueKind kStreamKind = {ValueType::kStream, "stream",   StreamEncoding,
                               MixStream,          EmitStream, &persist::kStreamCodec};

}  // namespace norn
