#include "engine/cluster/member/clone_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/cover.h"

namespace norn::cluster {

bool CloneGuard::Admits(Link& link, Peer& peer, Instant now) {
  if (link.boot == peer.boot) return true;
  // A ping that is still unanswered has asked the same.
  const Instant asked_at = peer.facts->ping_sent.value_or(now);
  if (link.boot == 0 || !MayStillRun(peer, asked_at, now)) {
    ForgetProcess(peer, now);
    // A probe asks one process. Its successor would answer it, and be refused on its own held links.
    if (auto probe = probes_.extract(peer.node->id)) DropHeldLinks(probe.mapped(), now);
    peer.boot = link.boot;
    return true;
  }
  // Only an answer that is given from now on shows two processes: an earlier one may be of a
  // process that has restarted since. So each held link renews the nonce.
  Probe& probe = probes_.try_emplace(peer.node->id, Probe{.began = asked_at}).first->second;
  probe.nonce = context_.random.Next();
  probe.held.push_back(link.id);
  link.is_held = true;
  Ask(peer, probe);
  return false;
}

void CloneGuard::Step(Instant now) {
  for (auto& [id, probe] : std::exchange(probes_, {})) {
    Peer* const peer = peers_.Find(id);
    if (peer != nullptr && MayStillRun(*peer, probe.began, now)) {
      Ask(*peer, probe);
      probes_.emplace(id, std::move(probe));
      continue;
    }
    NORN_COVER("newcomer_admitted");
    if (peer != nullptr) ForgetProcess(*peer, now);
    DropHeldLinks(probe, now);
  }
}

// The newcomer connects again, and repeats what was not read.
void CloneGuard::DropHeldLinks(const Probe& probe, Instant now) {
  for (const LinkId link : probe.held) peers_.Drop(link, now);
}

void CloneGuard::OnProbe(LinkId link, const NodeId& from, const ProcessProbe& probe, Instant now) {
  if (!probe.is_answer) {
    const ProcessProbe answer{.is_answer = true, .nonce = probe.nonce};
    return speaker_.AnswerNorn(link, from, EncodeNornNews(answer));
  }
  const auto asked = probes_.find(from);
  if (asked == probes_.end() || asked->second.nonce != probe.nonce) return;
  Refuse(from, probes_.extract(asked).mapped(), now);
}

std::vector<LinkId> CloneGuard::LinksOfKnownProcess(const Peer& peer) const {
  std::vector<LinkId> known;
  for (const std::optional<LinkId>& id : {peer.link(), peer.incoming}) {
    const Link* const link = id ? links_.Find(*id) : nullptr;
    const bool is_known = link != nullptr && link->boot != 0 && link->boot == peer.boot;
    if (is_known && std::ranges::count(known, link->id) == 0) known.push_back(link->id);
  }
  return known;
}

bool CloneGuard::MayStillRun(const Peer& peer, Instant asked_at, Instant now) const {
  const Instant silent_since = std::max(asked_at, peer.facts->heard_at.value_or(asked_at));
  return now - silent_since < kPatience && !LinksOfKnownProcess(peer).empty();
}

void CloneGuard::Ask(const Peer& peer, const Probe& probe) {
  for (const LinkId link : LinksOfKnownProcess(peer))
    speaker_.AnswerNorn(link, peer.node->id, EncodeNornNews(ProcessProbe{.nonce = probe.nonce}));
}

void CloneGuard::ForgetProcess(Peer& peer, Instant now) {
  for (const LinkId link : LinksOfKnownProcess(peer)) peers_.Drop(link, now);
  peer.boot = 0;
}

void CloneGuard::Refuse(const NodeId& id, const Probe& probe, Instant now) {
  std::string clone_ip;
  for (const LinkId held : probe.held) {
    const Link* const link = links_.Find(held);
    if (link == nullptr) continue;
    clone_ip = link->facts.peer_ip;
    speaker_.AnswerNorn(held, id, EncodeNornNews(CloneNotice()));
    peers_.Drop(held, now);
  }
  NORN_COVER("clone_refused");
  ++refused_;
  const NodeEndpoint& original = context_.view->Find(id)->endpoint;
  context_.Note(member_action::Log::Level::kWarning,
                fmt::format("Refused a second process with the id of node {}{}{}: the one at {}:{} "
                            "still answers.",
                            id.view(), clone_ip.empty() ? "" : ", from ", clone_ip, original.ip,
                            original.port));
}

}  // namespace norn::cluster
