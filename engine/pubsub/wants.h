#pragma once
// What the clients of this node's endpoint want to hear from other nodes, counted. net/endpoint/push tells each node, whose feeds (feeds.h)
// then send it.
//
// Never parks.

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/env/executor.h"
#include "engine/pubsub/channel_kind.h"
#include "engine/session/session.h"

namespace norn {

enum class WantKind : uint8_t {
  kChannel,
  kPattern,
  kShardChannel,
  kPrefix,         // changes of keys at a primary (BCAST)
  kReplicaPrefix,  // the same at a replica
  kReaders,        // changes of keys that clients have read; the name is the tag of their ids
};
inline constexpr size_t kWantKinds = 6;

std::string_view NameOf(WantKind kind);
std::optional<WantKind> ParseWantKind(std::string_view name);

struct Want {
  WantKind kind;
  std::string name;
  auto operator<=>(const Want&) const = default;
};

WantKind WantKindOf(ChannelKind kind);

class Wants {
 public:
  using Counts = std::map<Want, uint64_t>;  // none is 0

  explicit Wants(env::Executor& executor) : executor_(executor) {}

  // ---- the client's executor; `change` is 1 or -1; both ignore clients of the normal port ----
  void Count(Session& session, Want want, int change);
  void CountSubscription(Session& session, ChannelKind kind, std::string_view name, int change);

  // ---- executor 0 ----
  const Counts& counts() const { return counts_; }
  // Is called when a want begins or ends, and for a subscription at each change of its count.
  void set_listener(std::function<void(const Want&)> listener) { listener_ = std::move(listener); }

 private:
  void Apply(const Want& want, int change);

  env::Executor& executor_;
  Counts counts_;
  std::function<void(const Want&)> listener_;
};

}  // namespace norn
