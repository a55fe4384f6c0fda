#include "net/status/service/status_service.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <utility>
#include <vector>
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/base/words.h"
#include "engine/command/errors.h"
#include "net/cluster/flight_recorder.h"
#include "net/endpoint/hub.h"
#include "net/status/model/survival.h"
#include "net/wire/zero.h"

namespace norn::net::status {
namespace {

constexpr Duration kObserveEvery = Duration::Millis(90);  // so with each step of the member
constexpr Duration kMinorityWarnedAfter = Duration::Seconds(1);
constexpr Duration kMinorityWarnedEvery = Duration::Seconds(60);
constexpr size_t kRecordingPartBytes = 256 << 10;

int64_t MinReplicasOf(const config::Options& options) {
  return options.min_replicas_max_lag > 0 ? options.min_replicas_to_write : 0;
}

}  // namespace

StatusService::StatusService(const ServiceContext& context)
    : node_(context.node), cluster_(context.cluster) {
  node_.parts().status = this;
}

void StatusService::OnMemberInput() {
  const cluster::Member* const member = cluster_->started_member();
  if (member == nullptr) return;
  const Instant now = node_.env().clock().Now();
  const bool has_changed =
      std::exchange(routes_seen_, member->routes_version()) != member->routes_version();
  if (!has_changed && now < observe_at_ && !member->election().manual_running()) return;
  observe_at_ = now + kObserveEvery;
  info_.clear();
  for (const Failover& failover : history_.Observe(*member, now, node_.env().clock().Wall())) {
    if (failover.cause != FailoverCause::kPlanned && failover.duration_ms >= 0)
      node_.state(0).log.Notice("{}", FailoverLogLine(failover));
  }
  LogMajority(member->view(), now);
}

void StatusService::LogMajority(const cluster::Topology& view, Instant now) {
  const cluster::Electorate& electorate = view.voters().electorate();
  uint32_t votes = 0;
  size_t missing = 0;
  for (const auto& [id, node] : view.nodes()) {
    const bool is_up = node.health == cluster::Health::kUp;
    votes += is_up ? view.voters().VotesOf(node) : 0;
    missing += !is_up && view.voters().IsVoter(node) ? 1 : 0;
  }
  env::Logger& log = node_.state(0).log;
  if (electorate.size == 0 || votes >= electorate.quorum()) {
    warn_at_ = Instant::Never();
    if (std::exchange(has_warned_, false) && votes > 0)
      log.Notice("This node reaches a majority again: {} of {} votes.", votes, electorate.size);
    return;
  }
  if (warn_at_ == Instant::Never()) warn_at_ = now + kMinorityWarnedAfter;
  if (now < warn_at_) return;
  warn_at_ = now + kMinorityWarnedEvery;
  has_warned_ = true;
  log.Warning(
      "This node reaches no majority: {} of {} votes, and an election needs {}. Voters that do not "
      "answer: {}; votes of a primary: {}. "
      "See norn-server --status.",
      votes, electorate.size, electorate.quorum(), missing, electorate.most);
}

Layout StatusService::CurrentLayout(const cluster::Member& member) const {
  return LayoutOf(member, MinReplicasOf(node_.state(0).options()));
}

std::string StatusService::ClusterInfoLines() {
  if (!info_.empty()) return info_;
  const Layout layout = CurrentLayout(*cluster_->started_member());
  std::map<LossKind, size_t> fatal;
  for (const Loss& loss : SingleLosses(layout)) {
    if (loss.is_fatal() && (!loss.is_everything || loss.kind == LossKind::kNode))
      ++fatal[loss.kind];
  }
  const cluster::Electorate& electorate = layout.electorate;
  return info_ = fmt::format(
             "cluster_votes:{}\r\ncluster_votes_needed:{}\r\ncluster_votes_reachable:{}\r\n"
             "cluster_my_votes:{}\r\ncluster_fatal_nodes:{}\r\ncluster_fatal_hosts:{}\r\n"
             "cluster_fatal_zones:{}\r\n",
             electorate.size, electorate.size == 0 ? 0 : electorate.quorum(),
             layout.ReachableVotes(), layout.Self()->votes, fatal[LossKind::kNode],
             fatal[LossKind::kHost], fatal[LossKind::kZone]);
}

// Only a node with an endpoint has this field. It lists the owners of slots to which the endpoint has no working link.
std::string StatusService::EndpointFields() {
  const config::Options& options = node_.state(0).options();
  if (options.endpoint_port == 0 && options.endpoint_read_port == 0) return "";
  std::vector<std::string_view> ids;
  for (const endpoint::MapNode* const owner : hub_->map().shards()) {
    if (hub_->outages().SilentSince(owner->id)) ids.push_back(owner->id.view());
  }
  return fmt::format("status_unreached:{}\r\n", fmt::join(ids, ","));
}

void StatusService::ReplyStatus(bool only_self, const Session& session, ReplyWriter& reply) {
  std::string fields =
      fmt::format("status_endpoint:{:d}\r\nserver_time_usec:{}\r\n",
                  session.endpoint.client != nullptr, node_.env().clock().Wall().us);
  std::string nodes;
  std::string failovers;
  AtZero(node_.env().executor(), [&] {
    const config::Options& options = node_.state(0).options();
    fields += fmt::format("norn_version:{}\r\ncluster_enabled:{:d}\r\nmin_replicas_to_write:{}\r\n",
                          kVersion, cluster_ != nullptr, MinReplicasOf(options));
    fields += fmt::format("status_key_groups:{}\r\nstatus_shutting_down:{:d}\r\n",
                          options.key_groups.size(), node_.IsShuttingDown());
    const cluster::Member* const member =
        cluster_ == nullptr ? nullptr : cluster_->started_member();
    if (member == nullptr) return;
    const Layout layout = CurrentLayout(*member);
    fields +=
        fmt::format("cluster_votes:{}\r\nstatus_voter_table:{}\r\nstatus_norn_rules:{:d}\r\n",
                    layout.electorate.size, layout.electorate.table, layout.electorate.norn_rules);
    fields += EndpointFields();
    nodes = only_self ? LayoutNodesText({layout.Self(), 1}) : LayoutNodesText(layout.nodes);
    failovers = FailoversText(history_.failovers());
  });
  reply.Array(3);
  reply.Bulk(fields);
  reply.Bulk(nodes);
  reply.Bulk(failovers);
}

void StatusService::ReplyRecords(std::span<const std::string_view> args, ReplyWriter& reply) {
  if (args.size() == 1 && WordIs(args[0], "log")) {
    RetainingLog* const log = node_.host().log;
    return reply.Bulk(log == nullptr ? std::string() : log->RetainedLines());
  }
  if (args.size() == 1 && WordIs(args[0], "list")) return ListRecordings(reply);
  const bool reads =
      args.size() == 3 && WordIs(args[0], "read") && FlightRecorder::IsFileName(args[1]);
  const int64_t offset = reads ? ParseInt64(args[2]).value_or(-1) : -1;
  if (offset < 0) return reply.Error(kSyntaxError);
  ReadRecording(args[1], static_cast<uint64_t>(offset), reply);
}

void StatusService::ListRecordings(ReplyWriter& reply) {
  auto names = node_.env().disk().List(FlightRecorder::kFolder);
  if (absl::IsNotFound(names.status())) return reply.Array(0);
  if (!names.ok()) return reply.Error(fmt::format("ERR {}", MessageOf(names.status())));
  std::erase_if(*names, [](const std::string& name) { return !FlightRecorder::IsFileName(name); });
  reply.Array(names->size());
  for (const std::string& name : *names) reply.Bulk(name);
}

void StatusService::ReadRecording(std::string_view name, uint64_t offset, ReplyWriter& reply) {
  const auto file = node_.env().disk().Open(fmt::format("{}/{}", FlightRecorder::kFolder, name),
                                            env::OpenMode::kRead);
  std::string bytes(kRecordingPartBytes, '\0');
  const absl::StatusOr<size_t> size = file.ok() ? (*file)->Read(offset, bytes) : file.status();
  if (!size.ok()) return reply.Error(fmt::format("ERR {}", MessageOf(size.status())));
  reply.Bulk(std::string_view(bytes).substr(0, *size));
}

}  // namespace norn::net::status
