#include "scenarios/testbed/checkers/cluster/stored_writes.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "scenarios/testbed/nodes/server_host.h"

namespace norn::scenarios {
namespace {

constexpr Duration kAofWrittenWithin = Duration::Millis(500);
// A sync a second, and one that is under way.
constexpr Duration kAofSyncedWithin = Duration::Millis(2500);

}  // namespace

AofPromise AofPromiseOf(const ServerHost& host) {
  const sim::DiskCounters& disk = host.disk().counters();
  if (host.Option("appendonly") != "yes" || disk.errors + disk.full > 0)
    return AofPromise::kNothing;
  const std::string fsync = host.Option("appendfsync");
  if (fsync == "no" || host.Option("no-appendfsync-on-rewrite") == "yes")
    return AofPromise::kWritten;
  return fsync == "always" ? AofPromise::kSyncedAlways : AofPromise::kSyncedEverySecond;
}

void StoredWrites::NoteHeld(NodeNumber node, WriteId id, Instant asked) {
  Node& record = nodes_[node];
  if (asked <= record.data_since) return;
  if (record.held_since.size() <= id) record.held_since.resize(size_t{id} + 1, Instant::Never());
  record.held_since[id] = std::min(record.held_since[id], now_);
}

// Never(): the node is not known to have had the write since its start or last full sync.
Instant StoredWrites::HeldSince(NodeNumber node, WriteId id) const {
  const Node& record = nodes_[node];
  const ListWrite& write = history_.Write(id);
  if (write.outcome == Outcome::kAcked && write.node == node &&
      Instant{write.invoke_ns} > record.data_since)
    return Instant{write.complete_ns};
  return id < record.held_since.size() ? record.held_since[id] : Instant::Never();
}

void StoredWrites::BeginSave(NodeNumber node) {
  Node& record = nodes_[node];
  record.in_save.clear();
  for (WriteId id = 1; id <= history_.writes.size(); ++id) {
    if (HeldSince(node, id) != Instant::Never()) record.in_save.push_back(id);
  }
  // The rewrite that a full sync needs cannot be told from another one.
  record.awaits_rewrite = record.has_synced;
}

void StoredWrites::CompleteSave(NodeNumber node) {
  Node& record = nodes_[node];
  record.files.resize(history_.writes.size() + 1);
  for (const WriteId id : record.in_save) record.files[id] = Place::kSnapshot;
  record.awaits_rewrite = false;
}

void StoredWrites::BeginFullSync(NodeNumber node) {
  Replace(node, now_, {});
  nodes_[node].has_synced = nodes_[node].awaits_rewrite = true;
}

// F2
StoredWrites::Files StoredWrites::WithAof(NodeNumber node, Instant at, AofPromise promise) const {
  Files files = nodes_[node].files;
  if (promise == AofPromise::kNothing || nodes_[node].awaits_rewrite) return files;
  files.resize(history_.writes.size() + 1);
  Disruptions own;
  std::ranges::copy_if(disruptions_, std::back_inserter(own),
                       [node](const Disruption& one) { return one.node == node; });
  for (WriteId id = 1; id < files.size(); ++id) {
    const Instant since = HeldSince(node, id);
    if (since == Instant::Never() || files[id] != Place::kNowhere) continue;
    const auto is_past = [&](Duration wait) {
      return since + wait <= at && !HappenedAt(own, node, cost::kOutage, since, since + wait);
    };
    // A changed option may have switched the AOF or its syncs off.
    const auto is_changed = [&](Duration wait) {
      return HappenedAt(own, node, cost::kFiles, Instant::Past(), since + wait);
    };
    const ListWrite& write = history_.Write(id);
    const bool acked = write.outcome == Outcome::kAcked && write.node == node &&
                       since == Instant{write.complete_ns};
    if (is_changed(kAofWrittenWithin) || !(acked || is_past(kAofWrittenWithin))) continue;
    const bool synced = (acked && promise == AofPromise::kSyncedAlways) ||
                        (promise != AofPromise::kWritten && is_past(kAofSyncedWithin));
    files[id] = synced && !is_changed(kAofSyncedWithin) ? Place::kSyncedAof : Place::kAof;
  }
  return files;
}

void StoredWrites::NoteEnd(NodeNumber node, Instant at, AofPromise promise, bool lost_power) {
  Files files = WithAof(node, at, promise);
  if (lost_power) std::ranges::replace(files, Place::kAof, Place::kNowhere);
  Replace(node, at, std::move(files));
}

StoredWrites::Files StoredWrites::Backup(NodeNumber node, AofPromise promise) const {
  return WithAof(node, now_, promise);
}

void StoredWrites::Restore(NodeNumber node, Files files) { Replace(node, now_, std::move(files)); }

void StoredWrites::CutAof(NodeNumber node) {
  Files files = nodes_[node].files;
  std::ranges::replace_if(
      files, [](Place place) { return place != Place::kSnapshot; }, Place::kNowhere);
  Restore(node, std::move(files));
}

void StoredWrites::Replace(NodeNumber node, Instant at, Files files) {
  Node& record = nodes_[node];
  record.endings.push_back({at, files});
  record.files = std::move(files);
  record.data_since = at;
  record.held_since.clear();
  record.in_save.clear();
  record.has_synced = record.awaits_rewrite = false;
}

Instant StoredWrites::LastEnd(NodeNumber node) const {
  return nodes_[node].endings.empty() ? Instant::Past() : nodes_[node].data_since;
}

bool StoredWrites::Has(NodeNumber node, WriteId id, Instant at) const {
  const std::vector<Ending>& endings = nodes_[node].endings;
  const auto later = std::ranges::upper_bound(endings, at, {}, &Ending::at);
  if (later == endings.begin()) return false;
  const Files& files = std::prev(later)->files;
  return id < files.size() && files[id] != Place::kNowhere &&
         !HappenedAt(disruptions_, node, cost::kCopy, Instant{history_.Write(id).invoke_ns}, at) &&
         !HappenedAt(disruptions_, node, cost::kRuin, Instant::Past(), at);
}

}  // namespace norn::scenarios
