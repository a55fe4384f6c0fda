#include "net/services/prometheus/write_forwarder.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace norn::net {
namespace {

constexpr Duration kForwardTimeMax = Duration::Seconds(5);
constexpr Duration kForwardSilence = Duration::Seconds(1);
// A node that was silent has this long to show that it is back.
constexpr Duration kForwardTrial = Duration::Millis(100);

}  // namespace

// A node with no request in flight does not count as silent: some request has to try it again.
bool WriteForwarder::Primary::IsSilent(Instant now) const {
  return turns.taken() > 0 && owes_since != Instant::Never() &&
         now - owes_since >= kForwardSilence && now - asked_at >= kForwardTrial;
}

absl::StatusOr<std::vector<LocalClient::Answer>> WriteForwarder::Forward(
    HttpCall& call, const cluster::Redirect& to, uint32_t db,
    std::span<const PeerCommand> commands) {
  const std::optional<PeerNode> node = pool_.directory().FindTarget(to);
  if (!node) return absl::UnavailableError("is no known node");
  Primary& primary = primaries_[node->id];
  Turn turn(primary.turns, call);
  if (!turn.TakeUnless([&] { return primary.IsSilent(call.Now()); })) {
    return absl::UnavailableError("does not answer");
  }
  primary.asked_at = call.Now();
  primary.owes_since = std::min(primary.owes_since, primary.asked_at);
  auto replies = pool_.Ask({.node = node->id, .db = db}, commands,
                           std::min(call.deadline(), call.Now() + kForwardTimeMax));
  if (!replies.ok()) return replies.status();
  primary.owes_since = primary.turns.taken() > 1 ? call.Now() : Instant::Never();
  std::vector<LocalClient::Answer> answers;
  answers.reserve(replies->size());
  for (Reply& reply : *replies) {
    // Another node's redirect is text on the wire.
    auto redirect = reply.IsError() ? cluster::Redirect::FromError(reply.text) : std::nullopt;
    answers.push_back({std::move(reply), std::move(redirect)});
  }
  return answers;
}

}  // namespace norn::net
