#include "engine/families/streams/stream_erasure.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/families/streams/stream_notes.h"

namespace norn {

std::optional<References> ParseReferences(std::string_view arg) {
  if (WordIs(arg, "keepref")) return References::kKeep;
  if (WordIs(arg, "delref")) return References::kErase;
  if (WordIs(arg, "acked")) return References::kAcked;
  return std::nullopt;
}

bool StreamErasure::Acknowledge(std::string_view group_name, StreamGroup& group, StreamId id) {
  if (!group.ErasePending(id)) return false;
  ++acknowledged_;
  c_.effect.Instead({"XACK", c_.word(1), group_name, StreamIdText(id).view()});
  return true;
}

bool StreamErasure::EraseEntry(StreamId id) {
  if (!stream_.Erase(id)) return false;
  ++erased_;
  c_.effect.Instead({"XDEL", c_.word(1), StreamIdText(id).view()});
  return true;
}

StreamErasure::Result StreamErasure::Erase(StreamId id, References references) {
  if (references == References::kAcked && stream_.IsAwaited(id)) return Result::kAwaited;
  if (references == References::kErase) {
    for (const auto& [name, group] : stream_.groups()) Acknowledge(name, *group, id);
  }
  return EraseEntry(id) ? Result::kErased : Result::kMissing;
}

StreamErasure::Trimmed StreamErasure::FindTrimmed(const StreamTrim& trim,
                                                  References references) const {
  const bool spares = references == References::kAcked;
  StreamId read_by_all = kStreamIdMax;
  for (const auto& [name, group] : stream_.groups()) {
    if (spares) read_by_all = std::min(read_by_all, group->last_id);
  }
  Trimmed trimmed;
  bool one_stays = false;
  stream_.log().Visit(kStreamIdMin, read_by_all, StreamDirection::kUp, [&](const StreamEntry& one) {
    const uint64_t count = trimmed.front + trimmed.inner.size();
    const bool enough = trim.kind == StreamTrim::Kind::kLength
                            ? stream_.size() - count <= trim.length_max
                            : one.id() >= trim.id_min;
    if (enough || (trim.erased_max > 0 && count == trim.erased_max)) return false;
    if (spares && stream_.IsAwaited(one.id())) {
      one_stays = true;
    } else if (one_stays) {
      trimmed.inner.push_back(one.id());
    } else {
      ++trimmed.front;
      trimmed.front_last = one.id();
    }
    return true;
  });
  return trimmed;
}

// Ids whose entries left earlier stay pending.
void StreamErasure::AcknowledgeUpTo(StreamId last) {
  for (const auto& [name, group] : stream_.groups()) {
    std::vector<StreamId> ids;
    const StreamGroup::Pending& pending = group->pending();
    for (auto at = pending.lower_bound(stream_.log().first_id());
         at != pending.end() && at->first <= last; ++at) {
      if (stream_.log().Contains(at->first)) ids.push_back(at->first);
    }
    for (const StreamId id : ids) Acknowledge(name, *group, id);
  }
}

uint64_t StreamErasure::Trim(const StreamTrim& trim, References references) {
  CHECK(references != References::kKeep);
  const Trimmed trimmed = FindTrimmed(trim, references);
  if (trimmed.front > 0) {
    if (references == References::kErase) AcknowledgeUpTo(trimmed.front_last);
    erased_ += stream_.Trim({.length_max = stream_.size() - trimmed.front});
    const Int64Text length(static_cast<int64_t>(stream_.size()));
    c_.effect.Instead({"XTRIM", c_.word(1), "MAXLEN", length.view()});
  }
  // Every group has read past these, so its lag stays known: they do not count as deleted.
  const StreamId max_deleted_id = stream_.max_deleted_id();
  for (const StreamId id : trimmed.inner) EraseEntry(id);
  if (stream_.max_deleted_id() != max_deleted_id) {
    stream_.SetIds(stream_.last_id(), max_deleted_id, stream_.entries_added());
    PropagatedNotes(c_, c_.word(1))->MaxDeleted(max_deleted_id);
  }
  return trimmed.front + trimmed.inner.size();
}

}  // namespace norn
