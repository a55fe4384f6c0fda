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

bool MayMatchKeyEvents(std::string_view pattern) {
  const std::string_view literal = pattern.substr(0, pattern.find_first_of("*?[\\"));
  return IsKeyEventChannel(literal) || kKeyspacePrefix.starts_with(literal) ||
         kKeyeventPrefix.starts_with(literal);
}

void Wants::Count(Session& session, Want want, int change) {
  if (!IsEndpointClient(session)) return;
  session.endpoint.wants_changed = true;
  PostCall(executor_, 0, [this, want = std::move(want), change] { Apply(want, change); });
}

void Wants::CountSubscription(Session& session, ChannelKind kind, std::string_view name,
                              int change) {
  if (!IsEndpointClient(session)) return;
  if (kind == ChannelKind::kShardChannel) {
    Count(session, {WantKind::kShardChannel, std::string(name)}, change);
  } else if (kind == ChannelKind::kPattern && MayMatchKeyEvents(name)) {
    Count(session, {WantKind::kEventPattern, std::string(name)}, change);
  } else if (kind == ChannelKind::kChannel && IsKeyEventChannel(name)) {
    Count(session, {WantKind::kEventChannel, std::string(name)}, change);
  }
}

void Wants::Apply(const Want& want, int change) {
  const auto row = counts_.try_emplace(want).first;
  const uint64_t before = row->second;
  CHECK(change == 1 || (change == -1 && before > 0));
  const uint64_t after = row->second = change == 1 ? before + 1 : before - 1;
  if (after == 0) counts_.erase(row);
  const bool matters = before == 0 || after == 0 || want.kind == WantKind::kShardChannel;
  if (matters && listener_) listener_(want);
}

}  // namespace norn
