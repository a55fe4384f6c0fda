#include "engine/cluster/member/handshakes.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn::cluster {
namespace {

constexpr Duration kPatienceMin = Duration::Seconds(1);
// Until a newcomer can have ended its own handshake, wherever in the world it is.
constexpr Duration kNewFor = Duration::Seconds(1);
// A handshake's end is noticed by the next step.
constexpr Duration kSlack = Duration::Millis(500);

}  // namespace

Duration Handshakes::Patience() const {
  return std::max(kPatienceMin, context_.options.topology.node_timeout);
}

bool Handshakes::IsWith(const std::string& ip, uint16_t bus_port, const NodeId& sought) const {
  return std::ranges::any_of(handshakes_, [&](const auto& entry) {
    const Handshake& one = entry.second;
    return one.ip == ip && one.bus_port == bus_port && one.sought == sought;
  });
}

Handshake* Handshakes::Find(const NodeId& provisional) {
  const auto found = handshakes_.find(provisional);
  return found == handshakes_.end() ? nullptr : &found->second;
}

void Handshakes::Begin(const NodeEndpoint& endpoint, bool owes_meet, Instant now,
                       const NodeId& sought) {
  // A name until the real one is known; no generator of ids is needed to be unlike all others.
  NodeId provisional = context_.self().id;
  while (handshakes_.contains(provisional) || context_.view->Find(provisional) != nullptr) {
    provisional = *NodeId::Parse(fmt::format("{:016x}{:016x}{:08x}", context_.random.Next(),
                                             context_.boot, now.ns & 0xffffffff));
  }
  handshakes_[provisional] = {.ip = endpoint.ip,
                              .port = context_.options.tls ? endpoint.tls_port : endpoint.port,
                              .bus_port = endpoint.bus_port,
                              .owes_meet = owes_meet,
                              .began = now,
                              .retry_at = now,
                              .sought = sought};
  Step(now);
}

void Handshakes::Step(Instant now) {
  const Duration patience = Patience();
  for (auto at = handshakes_.begin(); at != handshakes_.end();) {
    const auto current = at++;
    Handshake& handshake = current->second;
    if (now - handshake.began > patience) {
      if (handshake.link) {
        context_.Do(member_action::Close{*handshake.link});
        links_.Take(*handshake.link);
      }
      handshakes_.erase(current);
      continue;
    }
    if (handshake.link || handshake.connecting || now < handshake.retry_at) continue;
    handshake.connecting = true;
    context_.Do(member_action::Connect{current->first, handshake.ip, handshake.bus_port});
  }
}

void Handshakes::RetryLater(Handshake& handshake, Instant now) {
  handshake.connecting = false;
  handshake.link.reset();
  handshake.retry_at = now + kConnectRetry;
}

Handshake Handshakes::End(const NodeId& provisional) {
  const auto found = handshakes_.find(provisional);
  CHECK(found != handshakes_.end());
  Handshake ended = std::move(found->second);
  handshakes_.erase(found);
  return ended;
}

// ---- those that ended well ----

void Handshakes::OnMember(const NodeId& id, Instant now) {
  meet_again_[id] = now + Patience();
  newcomers_[id] = now;
  if (context_.view->nodes().size() > 2) return;
  only_contact_ = id;
  meet_others_at_ = now + Patience();
}

void Handshakes::ForgetOldNewcomers(Instant now) {
  std::erase_if(newcomers_, [now](const auto& one) { return now - one.second > kNewFor; });
}

std::vector<NodeId> Handshakes::Doubtful(Instant now) {
  std::vector<NodeId> doubtful;
  if (NORN_PLANTED("B35")) return doubtful;
  std::erase_if(meet_again_,
                [&](const auto& one) { return context_.view->Find(one.first) == nullptr; });
  for (auto& [id, ask_at] : meet_again_) {
    if (now < ask_at) continue;
    ask_at = now + Patience();
    doubtful.push_back(id);
  }
  if (only_contact_.empty()) return doubtful;
  const bool is_due = now >= meet_others_at_;
  const bool knows_others = context_.view->nodes().size() > 2;
  if (is_due || !knows_others) meet_others_at_ = now + Patience();
  if (!is_due) return doubtful;
  for (const auto& [id, node] : context_.view->nodes()) {
    if (id != context_.self().id && id != only_contact_ && !meet_again_.contains(id))
      doubtful.push_back(id);
  }
  return doubtful;
}

// Whoever only shakes hands gives the link up in time: what lasts longer is a member's. Until then its words put a MEET off.
void Handshakes::OnWord(const Link& link, const BusMessage& message, Instant now) {
  if (!link.outgoing && message.header->sender != only_contact_) only_contact_ = {};
  if (meet_again_.empty()) return;
  const auto doubted = meet_again_.find(message.header->sender);
  if (link.outgoing || doubted == meet_again_.end()) return;
  if (now - link.since > Patience() + kSlack) {
    meet_again_.erase(doubted);
  } else {
    const auto* beat = std::get_if<Heartbeat>(&message.body);
    if (beat != nullptr && beat->kind == Heartbeat::Kind::kMeet) return;
    doubted->second = now + Patience();
  }
}

void Handshakes::OnShortWord(const NodeId& from) {
  if (!meet_again_.empty()) meet_again_.erase(from);
}

}  // namespace norn::cluster
