#include "net/services/sentinel/sentinel_replies.h"

#include "engine/base/check.h"
#include "engine/base/one_line.h"
#include "engine/cluster/member/link_watch.h"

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

constexpr int kUsualPriority = 100;

bool IsLinked(const SentinelEntry& replica, const SentinelView& view) {
  return replica.has_data && !replica.link_broken && !replica.down && !view.primary->down;
}

}  // namespace

void ReplyInfoCache(const SentinelView& view, ReplyWriter& reply) {
  CHECK(view.primary.has_value());
  const auto add = [&](const SentinelEntry& server, const std::string& lines) {
    reply.Array(2);
    reply.Integer(server.silence_ms);
    reply.Bulk(fmt::format("# Server\r\nrun_id:{}\r\ntcp_port:{}\r\n\r\n# Replication\r\n{}",
                           server.id, server.port, lines));
  };
  reply.Array(2);
  reply.Bulk(view.name);
  reply.Array(1 + view.replicas.size());
  const auto linked = std::ranges::count_if(
      view.replicas, [&](const SentinelEntry& one) { return IsLinked(one, view); });
  add(*view.primary, fmt::format("role:master\r\nconnected_slaves:{}\r\nmaster_repl_offset:{}\r\n",
                                 linked, view.primary->offset));
  for (const SentinelEntry& replica : view.replicas) {
    add(replica,
        fmt::format("role:slave\r\nmaster_host:{}\r\nmaster_port:{}\r\n"
                    "master_link_status:{}\r\nslave_repl_offset:{}\r\nslave_priority:{}\r\n",
                    OnOneLine(view.primary->host), view.primary->port,
                    IsLinked(replica, view) ? "up" : "down", replica.offset,
                    replica.may_lead ? kUsualPriority : 0));
  }
}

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
  reply.Array(view.replicas.size());
  for (const SentinelEntry& replica : view.replicas) {
    // A lower bound: the bus does not tell when the link broke.
    const int64_t down_ms =
        replica.link_broken ? cluster::LinkWatch::kDownMin.millis() + replica.silence_ms : 0;
    EntryFields("slave", ReplicaName(replica), replica, view)
        .Add("master-link-down-time", down_ms)
        .Add("master-link-status", IsLinked(replica, view) ? "ok" : "err")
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
    const auto may_take_over = [&](const SentinelEntry& replica) {
      const bool falls_behind =
          replica.link_broken && view.primary->connected && !view.primary->down;
      return replica.has_data && replica.may_lead && !replica.down && !falls_behind;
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
                            OnOneLine(view.name), status, OnOneLine(view.primary->host),
                            view.primary->port, view.replicas.size(), view.sentinels.size() + 1);
}

}  // namespace norn::net
