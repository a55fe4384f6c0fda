#include "engine/pubsub/wants.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

// By WantKind. They are sent, so they never change.
constexpr std::array<std::string_view, kWantKinds> kWantNames = {
    "channel", "pattern", "shard-channel", "prefix", "replica-prefix", "readers"};

}  // namespace

std::string_view NameOf(WantKind kind) { return kWantNames.at(static_cast<size_t>(kind)); }

std::optional<WantKind> ParseWantKind(std::string_view name) {
  const auto found = std::ranges::find(kWantNames, name);
  if (found == kWantNames.end()) return std::nullopt;
  return static_cast<WantKind>(found - kWantNames.begin());
}

WantKind WantKindOf(ChannelKind kind) {
  if (kind == ChannelKind::kShardChannel) return WantKind::kShardChannel;
  return kind == ChannelKind::kPattern ? WantKind::kPattern : WantKind::kChannel;
}

void Wants::Count(Session& session, Want want, int change) {
  if (!IsEndpointClient(session)) return;
  session.endpoint.wants_changed = true;
  PostCall(executor_, 0, [this, want = std::move(want), change] { Apply(want, change); });
}

void Wants::CountSubscription(Session& session, ChannelKind kind, std::string_view name,
                              int change) {
  if (!IsEndpointClient(session)) return;
  Count(session, {WantKindOf(kind), std::string(name)}, change);
}

void Wants::Apply(const Want& want, int change) {
  const auto row = counts_.try_emplace(want).first;
  const uint64_t before = row->second;
  CHECK(change == 1 || (change == -1 && before > 0));
  const uint64_t after = row->second = change == 1 ? before + 1 : before - 1;
  if (after == 0) counts_.erase(row);
  const bool is_subscription = want.kind <= WantKind::kShardChannel;
  const bool matters = before == 0 || after == 0 || is_subscription;
  if (matters && listener_) listener_(want);
}

}  // namespace norn
