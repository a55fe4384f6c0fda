#include "net/services/sentinel/sentinel_view.h"

#include "engine/base/check.h"
#include "engine/cluster/member/successors.h"
#include "net/wire/address_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::net {
namespace {

using cluster::ClusterNode;

bool IsReachable(const cluster::Member& member, const ClusterNode& node) {
  return &node == &member.view().self() ||
         (node.health == cluster::Health::kUp && member.AnswersOnLink(node.id));
}

// A former primary counts before it has said that it follows.
bool IsReplicaOf(const ClusterNode& node, const ClusterNode& owner) {
  return &node != &owner && (node.shard == owner.shard || node.primary == owner.id);
}

SentinelEntry EntryOfNode(const cluster::Member& member, const ClusterNode& node,
                          const SentinelAudience& audience, Instant now) {
  const uint16_t port = member.report().ClientPort(node, audience.tls);
  const bool self = &node == &member.view().self();
  const bool ipv6 = audience.local_ip.find(':') != std::string::npos;
  std::string host = node.told.hostname;
  if (host.empty()) host = member.report().ClientIp(node, ipv6);
  if (host.empty() && self) host = audience.local_ip;
  const bool heard = !self && node.offset_at != Instant::Past();
  return {.id = node.id.str(),
          .host = std::move(host),
          .port = port != 0 ? port : member.report().ClientPort(node, !audience.tls),
          .down = node.health != cluster::Health::kUp,
          .failed = node.health == cluster::Health::kFailed,
          .connected = self || member.AnswersOnLink(node.id),
          .silence_ms = heard ? (now - node.offset_at).millis() : 0,
          .has_data = node.history.has_data,
          .may_lead = !node.told.no_failover,
          .link_broken = node.data.link_broken,
          .offset = node.history.offset};
}

// Adds the messages for one of the lists. `again`: each entry is announced, also a known one.
void AddListMessages(std::string_view kind, const std::vector<SentinelEntry>& before,
                     const std::vector<SentinelEntry>& after, const SentinelView& view, bool again,
                     std::vector<SentinelMessage>& messages) {
  for (const SentinelEntry& entry : after) {
    const auto same = [&](const SentinelEntry& other) { return other.HasAddressOf(entry); };
    const auto known = std::ranges::find_if(before, same);
    const bool is_new = again || known == before.end();
    const std::string text =
        fmt::format("{} {} {} {} @ {} {} {}", kind, kind == "slave" ? ReplicaName(entry) : entry.id,
                    entry.host, entry.port, view.name, view.primary->host, view.primary->port);
    if (is_new) messages.push_back({fmt::format("+{}", kind), text});
    const bool was_down = !is_new && known->down;
    if (entry.down != was_down) messages.push_back({entry.down ? "+sdown" : "-sdown", text});
  }
}

}  // namespace

std::string ReplicaName(const SentinelEntry& replica) {
  return AddressText(replica.host, replica.port);
}

SentinelView SentinelViewOf(const cluster::Member& member, std::string_view name,
                            const SentinelAudience& audience, Instant now) {
  const cluster::Topology& topology = member.view();
  SentinelView view;
  view.name = name;
  view.own_id = topology.self().id.str();
  view.hears_majority = topology.self().hears_quorum;
  view.quorum = topology.voters().electorate().quorum();
  view.down_after_ms = member.options().topology.node_timeout.millis();
  view.failover_timeout_ms = member.options().election.manual_timeout.millis();
  const ClusterNode* const owner = topology.OwnerOf(SlotId{0});
  if (owner == nullptr) return view;
  view.epoch = owner->config_epoch;
  const cluster::SentinelFacts& facts = owner->told.sentinel;
  view.follows_outside = !facts.upstream_host.empty();
  view.primary = view.follows_outside ? SentinelEntry{.id = std::string(view.own_id.size(), '0'),
                                                      .host = facts.upstream_host,
                                                      .port = facts.upstream_port}
                                      : EntryOfNode(member, *owner, audience, now);
  for (const auto& [id, node] : topology.nodes()) {
    if (IsReachable(member, node)) view.usable_votes += topology.voters().VotesOf(node);
    SentinelEntry entry = EntryOfNode(member, node, audience, now);
    if (entry.host.empty()) continue;
    if (IsReplicaOf(node, *owner) || (&node == owner && view.follows_outside)) {
      view.replicas.push_back(entry);
    }
    entry.port = audience.tls ? node.told.sentinel.tls_port : node.told.sentinel.port;
    if (entry.port != 0 && &node != &topology.self()) view.sentinels.push_back(std::move(entry));
  }
  return view;
}

std::vector<std::string> Successors(const cluster::Member& member, Instant now) {
  const ClusterNode* const owner = member.view().OwnerOf(SlotId{0});
  if (owner == nullptr) return {};
  // A witness knows the set only as a voter.
  const cluster::SyncSet& set = member.election().record().SetOf(owner->shard);
  const auto zone_of = [&](const ClusterNode& node) { return member.report().ZoneOf(node); };
  std::vector<std::string> ids;
  for (const ClusterNode* replica :
       cluster::RankSuccessors(member.view(), *owner, set, zone_of, now)) {
    const bool fit =
        replica->history.has_data && !replica->told.no_failover && !replica->data.link_broken;
    if (fit && IsReachable(member, *replica)) ids.push_back(replica->id.str());
  }
  return ids;
}

std::vector<SentinelMessage> SentinelMessages(const SentinelView& before,
                                              const SentinelView& after) {
  CHECK(before.reliable());
  CHECK(after.reliable());
  const SentinelEntry& old = *before.primary;
  const SentinelEntry& primary = *after.primary;
  const bool switched = !primary.HasAddressOf(old);
  std::vector<SentinelMessage> messages;
  if (switched) {
    messages.push_back({"+switch-master", fmt::format("{} {} {} {} {}", after.name, old.host,
                                                      old.port, primary.host, primary.port)});
  }
  const std::string text = fmt::format("master {} {} {}", after.name, primary.host, primary.port);
  if (primary.down != (!switched && old.down)) {
    messages.push_back({primary.down ? "+sdown" : "-sdown", text});
  }
  if (primary.failed != (!switched && old.failed)) {
    messages.push_back(primary.failed ? SentinelMessage{"+odown", fmt::format("{0} #quorum {1}/{1}",
                                                                              text, after.quorum)}
                                      : SentinelMessage{"-odown", text});
  }
  AddListMessages("slave", before.replicas, after.replicas, after, switched, messages);
  AddListMessages("sentinel", before.sentinels, after.sentinels, after, false, messages);
  return messages;
}

}  // namespace norn::net
