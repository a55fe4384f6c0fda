#include "net/sentinel/sentinel_replies.h"

#include "engine/base/check.h"

#include <fmt/format.h>

#include <algorithm>

#include <string_view>
#include <utility>
#include <vector>

namespace norn::net {
namespace {

class EntryFields {
 public:
  // Begins with the fields that every entry has.
  EntryFields(std::string_view kind, std::string_view name, const SentinelEntry& entry,
              const SentinelView& view) {
    const bool failed = entry.failed && kind == "master";
    Add("name", name).Add("ip", entry.host).Add("port", entry.port).Add("runid", entry.id);
    Add("flags", fmt::format("{}{}{}{}", entry.down ? "s_down," : "", failed ? "o_down," : "", kind,
                             entry.connected ? "" : ",disconnected"));
    Add("link-pending-commands", 0).Add("link-refcount", 1).Add("last-ping-sent", 0);
    Add("last-ok-ping-reply", entry.silence_ms).Add("last-ping-reply", entry.silence_ms);
    if (entry.down) Add("s-down-time", entry.silence_ms);
    if (failed) Add("o-down-time", entry.silence_ms);
    Add("down-after-milliseconds", view.down_after_ms);
    if (kind == "sentinel") return;
    Add("info-refresh", entry.silence_ms).Add("role-reported", kind);
    Add("role-reported-time", entry.silence_ms);
  }

  template <typename Value>
  EntryFields& Add(std::string_view name, const Value& value) {
    fields_.emplace_back(name, fmt::format("{}", value));
    return *this;
  }

  void Reply(ReplyWriter& reply) const {
    reply.Map(fields_.size());
    for (const auto& [name, value] : fields_) {
      reply.Bulk(name);
      reply.Bulk(value);
    }
  }

 private:
  std::vector<std::pair<std::string_view, std::string>> fields_;
};

}  // namespace

void ReplyPrimaryEntry(const SentinelView& view, ReplyWriter& reply) {
  CHECK(view.primary.has_value());
  EntryFields("master", view.name, *view.primary, view)
      .Add("config-epoch", view.epoch)
      .Add("num-slaves", view.replicas.size())
      .Add("num-other-sentinels", view.sentinels.size())
      .Add("quorum", view.quorum)
      .Add("failover-timeout", view.failover_timeout_ms)
      .Add("parallel-syncs", 1)
      .Reply(reply);
}

void ReplyReplicaEntries(const SentinelView& view, ReplyWriter& reply) {
  CHECK(view.primary.has_value());
  constexpr int kUsualPriority = 100;
  reply.Array(view.replicas.size());
  for (const SentinelEntry& replica : view.replicas) {
    const bool linked = replica.has_data && !replica.down && !view.primary->down;
    EntryFields("slave", ReplicaName(replica), replica, view)
        .Add("master-link-down-time", 0)
        .Add("master-link-status", linked ? "ok" : "err")
        .Add("master-host", view.primary->host)
        .Add("master-port", view.primary->port)
        .Add("slave-priority", replica.may_lead ? kUsualPriority : 0)
        .Add("slave-repl-offset", replica.offset)
        .Add("replica-announced", 1)
        .Reply(reply);
  }
}

void ReplySentinelEntries(const SentinelView& view, ReplyWriter& reply) {
  reply.Array(view.sentinels.size());
  for (const SentinelEntry& sentinel : view.sentinels) {
    EntryFields("sentinel", sentinel.id, sentinel, view)
        .Add("last-hello-message", sentinel.silence_ms)
        .Add("voted-leader", "?")
        .Add("voted-leader-epoch", 0)
        .Reply(reply);
  }
}

void ReplyQuorum(const SentinelView& view, ReplyWriter& reply) {
  if (view.hears_majority && view.usable_votes >= view.quorum) {
    const auto may_take_over = [](const SentinelEntry& replica) {
      return replica.has_data && replica.may_lead && !replica.down;
    };
    if (!view.follows_outside && std::ranges::none_of(view.replicas, may_take_over)) {
      return reply.Error(fmt::format(
          "NOGOODSLAVE {} usable Sentinels, but no replica can take over", view.usable_votes));
    }
    return reply.Simple(
        fmt::format("OK {} usable Sentinels. Quorum and failover authorization can be reached",
                    view.usable_votes));
  }
  reply.Error(fmt::format("NOQUORUM {} usable Sentinels. A failover needs {} votes",
                          view.usable_votes, view.quorum));
}

std::string SentinelSection(const SentinelView& view) {
  std::string text = fmt::format(
      "# Sentinel\r\nsentinel_masters:{:d}\r\nsentinel_tilt:0\r\nsentinel_tilt_since_seconds:-1\r\n"
      "sentinel_running_scripts:0\r\nsentinel_scripts_queue_length:0\r\n"
      "sentinel_simulate_failure_flags:0\r\n",
      view.primary.has_value());
  if (!view.primary) return text;
  const bool doubted = view.primary->down || !view.hears_majority;
  const std::string_view status = view.primary->failed ? "odown" : doubted ? "sdown" : "ok";
  return text + fmt::format("master0:name={},status={},address={}:{},slaves={},sentinels={}\r\n",
                            view.name, status, view.primary->host, view.primary->port,
                            view.replicas.size(), view.sentinels.size() + 1);
}

}  // namespace norn::net
