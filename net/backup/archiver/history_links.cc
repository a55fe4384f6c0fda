#include "net/backup/archiver/history_links.h"

#include <algorithm>

#include "net/backup/archive/owners.h"

namespace norn::net::archive {
namespace {

constexpr size_t kNotedPredecessorsMax = 16;

absl::Status FindParent(store::ObjectStore& store, Catalog& catalog,
                        const std::vector<Ancestor>& ancestors, StreamOffset backlog_begin,
                        HistoryLinks* links) {
  for (const Ancestor& ancestor : ancestors) {
    Histories candidates;
    for (const auto& [id, history] : catalog.histories()) {
      if (id.starts_with(ancestor.replication_id)) candidates.push_back(&history);
    }
    std::ranges::reverse(candidates);
    for (const ArchivedHistory* history : candidates) {
      links->has_ancestor = true;
      if (absl::Status s = catalog.LoadLog(store, history->name.id, backlog_begin); !s.ok())
        return s;
      for (const ArchivedHistory::Run& run : history->runs) {
        const StreamOffset fork = std::min(run.last.end, ancestor.end);
        if (fork < std::max(run.first.start, backlog_begin)) continue;
        *links = {history->name.id, fork, history->end_unix_ms(), true};
      }
      if (!links->parent.empty()) return absl::OkStatus();
    }
  }
  return absl::OkStatus();
}

// Returns the last history of the nearest ancestor that has one, or null.
const ArchivedHistory* HistoryOfAncestors(const Catalog& catalog, const Owners& owners,
                                          const std::vector<Ancestor>& ancestors) {
  for (const Ancestor& ancestor : ancestors) {
    const ArchivedHistory* last = nullptr;
    for (const auto& [id, history] : catalog.histories()) {
      const bool matches = id.starts_with(ancestor.replication_id) ||
                           history.Has(Note::Kind::kStream, ancestor.replication_id);
      if (matches && (last == nullptr || owners.Rank(id) > owners.Rank(last->name.id)))
        last = &history;
    }
    if (last != nullptr) return last;
  }
  return nullptr;
}

// Returns the histories of that shard that no other is known to follow, and `source`, which may be null.
Histories LastOfShard(const Owners& owners, const std::string& shard,
                      const ArchivedHistory* source) {
  Histories last;
  for (const Owner& owner : owners.all()) {
    if (source == nullptr ? shard.empty() : owners.Of(source->name.id) != &owner) continue;
    for (const ArchivedHistory* history : owner.histories) {
      const bool is_last = history->Value(Note::Kind::kShard) == shard &&
                           owners.Successors(history->name.id).empty();
      if (is_last && history != source) last.push_back(history);
    }
  }
  std::ranges::reverse(last);
  last.resize(std::min(last.size(), kNotedPredecessorsMax));
  if (source != nullptr) last.push_back(source);
  return last;
}

}  // namespace

absl::StatusOr<HistoryLinks> FindLinks(store::ObjectStore& store, const std::string& id,
                                       const HistoryOrigin& origin, StreamOffset backlog_begin) {
  absl::StatusOr<Catalog> catalog = Catalog::LoadHeads(store);
  if (!catalog.ok()) return catalog.status();
  const Owners owners(*catalog);
  HistoryLinks links;
  if (origin.may_continue) {
    const absl::Status status =
        FindParent(store, *catalog, origin.ancestors, backlog_begin, &links);
    if (!status.ok()) return status;
  }
  // A server keeps its owner also when it is given the files of another.
  const ArchivedHistory* const ancestor = HistoryOfAncestors(*catalog, owners, origin.ancestors);
  const ArchivedHistory* source = catalog->Find(origin.previous);
  const bool has_followed = origin.began == kBeganPromoted && ancestor != nullptr;
  const bool was_replica =
      ancestor != nullptr && source != nullptr && source->Has(Note::Kind::kEnded, kEndedDeposed);
  if (source == nullptr || has_followed || was_replica) source = ancestor;
  if (has_followed && !origin.shard.empty() &&
      (ancestor->is_legacy() || ancestor->Has(Note::Kind::kShard, origin.shard))) {
    links.notes.insert({id, Note::Kind::kWith, ancestor->name.id});
  }
  const Histories last = LastOfShard(owners, origin.shard, source);
  const absl::Status listed =
      catalog->LoadTails(store, kEndOfTimeMs, [&](const ArchivedHistory& history) {
        return history.runs.empty() && std::ranges::count(last, &history) > 0;
      });
  if (!listed.ok()) return listed;
  for (const ArchivedHistory* history : last) {
    links.notes.insert({id, Note::Kind::kAfter, history->name.id, history->segments});
    if (origin.began == kBeganEmpty && history->may_have_data()) {
      links.notes.insert({history->name.id, Note::Kind::kLost, "", history->segments});
      links.lost = history->name.id;
    }
  }
  if (source == nullptr) return links;
  const bool has_forked = origin.may_continue && !origin.ancestors.empty();
  StreamOffset common_end = has_forked ? origin.ancestors.front().end : origin.offset;
  if (origin.began == kBeganFromFiles && common_end != source->end_offset()) {
    // The offsets of another server's files say nothing about this history.
    const bool is_related =
        ancestor != nullptr && owners.Of(ancestor->name.id) == owners.Of(source->name.id);
    if (has_forked && !is_related) common_end = 0;
    if (HasWrites(store, {source->name.id, common_end, source->end_offset()}).value_or(false))
      links.lost = source->name.id;
    if (has_forked && !is_related && links.lost == source->name.id)
      links.notes.insert({source->name.id, Note::Kind::kLost, "", source->segments});
  }
  links.notes.insert({id, Note::Kind::kFrom, source->name.id, common_end});
  return links;
}

absl::Status StoreNotes(SealedStore& store, std::set<Note>* notes) {
  const std::vector<Note> all(notes->begin(), notes->end());
  return store.ForEach(all.size(), [&](size_t i) {
    absl::Status status = store.unsealed().Put(all[i].Path(), "");
    if (status.ok()) notes->erase(all[i]);
    return status;
  });
}

}  // namespace norn::net::archive
