#include "scenarios/testbed/workloads/sync/sync_shard.h"

#include <algorithm>
#include <set>

#include "engine/base/key_slot.h"
#include "scenarios/testbed/run/site_faults.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kSetWithin = Duration::Seconds(20);

}  // namespace

std::string FlatReply(const Reply& reply) {
  if (reply.IsNull()) return "(nil)";
  if (reply.IsError()) return "-" + reply.text;
  const bool aggregate = reply.type == net::ReplyType::kArray || !reply.elements.empty();
  if (!aggregate) return reply.text;
  std::string text;
  for (const Reply& element : reply.elements)
    text += (text.empty() ? "" : " ") + FlatReply(element);
  return "[" + text + "]";
}

std::string WithTag(std::string_view text, const std::string& tag) {
  std::string tagged;
  for (const char c : text) tagged += c == '#' ? tag : std::string(1, c);
  return tagged;
}

Commands CommandsWithTag(std::string_view lines, const std::string& tag) {
  Commands commands;
  for (size_t at = 0; at < lines.size();) {
    const size_t end = std::min(lines.find(';', at), lines.size());
    commands.push_back(SplitArgs(WithTag(lines.substr(at, end - at), tag)));
    at = end + 1;
  }
  return commands;
}

SyncShard::SyncShard(Site& site) : site_(site), key_(site.TagOf(0) + "list") {
  const ClusterLayout& layout = site.settings().layout;
  for (size_t node = 0; node < site.nodes(); ++node) {
    links_.push_back(Connect(node));
    if (node != 0 && layout.ShardOf(static_cast<NodeNumber>(node)) == 0) replicas_.push_back(node);
  }
  for (const size_t node : replicas_) AwaitField(node, "master_link_status", "up");
  site.Sleep(site.settings().node_timeout);  // voters that just started do not vote yet
}

std::string SyncShard::Field(size_t node, std::string_view name) {
  return links_[node].Info("replication", name);
}

void SyncShard::Configure(size_t node, const std::string& option, const std::string& value) {
  site_.host(node).SetOption(option, value);
  const Reply reply = Call(node, fmt::format("CONFIG SET {} {}", option, value));
  site_.Judge(CheckId::kOptionsHold, reply.IsError() ? reply.text : "");
}

std::vector<std::string> SyncShard::Tags(size_t count) const {
  const uint16_t last = site_.settings().layout.SlotsOf(0).last.value;
  std::set<uint16_t> taken = {KeySlot(key_).value};
  std::vector<std::string> tags;
  for (int i = 0; tags.size() < count; ++i) {
    const std::string tag = fmt::format("{{s{}}}", i);
    const uint16_t slot = KeySlot(tag).value;
    if (slot <= last && taken.insert(slot).second) tags.push_back(tag);
  }
  return tags;
}

void SyncShard::AwaitField(size_t node, std::string_view name, std::string_view value) {
  site_.Await(CheckId::kOptionsHold, kSetWithin, [&] {
    const std::string found = Field(node, name);
    if (found == value) return std::string();
    return fmt::format("node{} has {}:{}, not {}: {}", node, name, found, value,
                       site_.host(node).LastWords());
  });
}

size_t SyncShard::SetSize(size_t node) {
  const std::string members = Field(node, "sync_set");
  return members.empty() ? 0 : static_cast<size_t>(std::ranges::count(members, ',')) + 1;
}

void SyncShard::AwaitSet(size_t primary, size_t replicas) {
  site_.Await(CheckId::kOptionsHold, kSetWithin, [&] {
    const size_t size = SetSize(primary);
    if (size == replicas + 1) return std::string();
    return fmt::format("node{} has an in-sync set of {} nodes, not {}: {}", primary, size,
                       replicas + 1, site_.host(primary).LastWords());
  });
  AwaitField(primary, "sync_state", "ok");
}

void SyncShard::HandOver(size_t node) {
  AwaitField(node, "master_link_status", "up");
  site_.Await(CheckId::kOptionsHold, kSetWithin, [&] {
    const std::string reply = FlatReply(Call(node, "CLUSTER FAILOVER"));
    site_.Sleep(Duration::Millis(300));
    return Field(node, "role") == "master" ? "" : "CLUSTER FAILOVER has no effect: " + reply;
  });
}

// ---- links ----

void SyncShard::Cut(size_t a, size_t b, bool cut) {
  Block(a, b, cut);
  Block(b, a, cut);
}

void SyncShard::Isolate(size_t node, bool cut) {
  for (size_t other = 0; other < site_.nodes(); ++other) {
    if (other != node) Cut(node, other, cut);
  }
}

void SyncShard::Throttle(size_t from, size_t to, uint64_t bytes_per_second) {
  site_.ChangeLink(from, to,
                   [&](sim::LinkOptions& link) { link.bytes_per_second = bytes_per_second; });
}

void SyncShard::Heal() {
  for (size_t a = 0; a < site_.nodes(); ++a) {
    for (size_t b = 0; b < a; ++b) {
      if (site_.host(a).serving() && site_.host(b).serving()) Cut(a, b, false);
    }
  }
}

// ---- the list ----

bool SyncShard::TryAppend(size_t node, Duration within, size_t padding) {
  const std::string element = std::to_string(++appended_) + std::string(padding, '.');
  Link link = Connect(node);
  link.Send({{"RPUSH", key_, element}});
  const std::optional<Reply> reply = link.TryRead(within);
  if (!reply || reply->IsError()) return false;
  acknowledged_.push_back(element);
  return true;
}

void SyncShard::Append(size_t node, size_t padding) {
  // Faults may keep the voters from agreeing on a smaller set until the write is UNCOMMITTED.
  const Instant retries_end = site_.Now() + FaultDelayMax(site_);
  bool acknowledged = TryAppend(node, kSetWithin, padding);
  while (!acknowledged && site_.Now() < retries_end) {
    site_.Sleep(Duration::Millis(100));
    acknowledged = TryAppend(node, kSetWithin, padding);
  }
  site_.Judge(CheckId::kOptionsHold, acknowledged ? ""
                                                  : fmt::format("node{} takes no write: {}", node,
                                                                site_.host(node).LastWords()));
}

bool SyncShard::Audit() {
  bool answered = false;
  for (size_t node = 0; node < site_.nodes(); ++node) {
    if (!site_.host(node).serving()) continue;
    const Reply list = Call(node, fmt::format("LRANGE {} 0 -1", key_));
    if (list.IsError()) continue;
    answered = true;
    for (const std::string& element : acknowledged_) {
      const bool there =
          std::ranges::find(list.elements, element, &Reply::text) != list.elements.end();
      site_.Judge(
          CheckId::kRepliesTrue,
          there ? ""
                : fmt::format("node{} serves without the acknowledged write {:.9}", node, element));
    }
  }
  return answered;
}

void SyncShard::Recover() {
  Heal();
  const Instant until = site_.Now() + site_.settings().node_timeout * 2 + Duration::Seconds(1);
  while (!Audit() && site_.Now() < until) site_.Sleep(Duration::Millis(100));
  for (size_t node = 0; node < site_.nodes(); ++node) {
    if (!site_.host(node).serving()) site_.Start(node);
  }
  Heal();
  site_.Await(CheckId::kOptionsHold, kSetWithin,
              [&] { return Audit() ? "" : "all nodes run, and none serves the shard"; });
}

}  // namespace norn::scenarios::workloads
