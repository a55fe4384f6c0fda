#include "net/status/tool/survey.h"

#include <fmt/format.h>
#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <utility>
#include "absl/strings/str_split.h"
#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "engine/metrics/nameable_prefixes.h"
#include "net/endpoint/whole/whole_commands.h"
#include "net/peer/key_report_replies.h"
#include "net/wire/address_text.h"

namespace norn::net::status {
namespace {

using Outcome = NodeReport::Outcome;

constexpr Duration kNodeAnswersWithin = Duration::Seconds(2);
// Of all views together, which grow with the square of the nodes.
constexpr size_t kViewLinesMax = 10'000;
constexpr size_t kSurveyedMax = 2000;
constexpr size_t kErrorBytesMax = 160;
constexpr Duration kAskAgainAfter = Duration::Millis(100);

bool ClaimsSlots(const NodeReport& report) {
  const LayoutNode* const self = report.view.Self();
  return report.outcome == Outcome::kAnswered && !report.is_endpoint && self != nullptr &&
         !self->line.slots.empty() && !report.is_forgotten();
}

bool TakesWrites(const NodeReport& primary) {
  return primary.Text("role") == "master" && primary.Text("cluster_state") == "ok" &&
         primary.Text("cluster_lease_milliseconds") != "0" &&
         primary.Number("sync_writes_refused") == 0;
}

// Requires that the node has accepted the connection.
Outcome OutcomeOfError(const absl::Status& error) {
  if (absl::IsUnauthenticated(error)) return Outcome::kDenied;
  if (absl::IsResourceExhausted(error)) return Outcome::kFull;
  return absl::IsPermissionDenied(error) ? Outcome::kProtected : Outcome::kSilent;
}

bool HasPrefixesToReport(const NodeReport& report) {
  return report.has_key_reports() && !report.is_endpoint && report.error.empty() &&
         report.Text("role") == "master" && (report.at.id.empty() || ClaimsSlots(report));
}

class Survey {
 public:
  Survey(env::Env& env, const Target& target)
      : env_(env), target_(target), until_(env.clock().Now() + kSurveyTime) {}

  void Add(const NodeAddress& at) {
    if (at.address.empty() || reports_.size() == kSurveyedMax || answered_.contains(at.id)) return;
    if (!asked_.emplace(at.address, at.id).second) return;
    Spawn([this, report = &reports_.emplace_back(NodeReport{.at = at})] { Ask(*report); });
  }

  std::deque<NodeReport> Finish() {
    Await();
    for (NodeReport& report : reports_) {
      const Position goal = positions_[report.Text("master_replid")];
      if (report.Text("master_link_status") == "up" && !report.is_standby() &&
          report.Number("slave_repl_offset") < goal.offset)
        Spawn([this, &report, goal] { report.is_lagging = StaysBehind(report, goal); });
      if (target_.wants_prefixes && HasPrefixesToReport(report))
        Spawn([this, &report] { ReadPrefixes(report); });
    }
    if (!FindRivalPrimaries(reports_).empty()) Spawn([this] { ConfirmRivals(); });
    Await();
    return std::move(reports_);
  }

 private:
  // How far a primary had written.
  struct Position {
    int64_t offset = 0;
    Instant read_at = Instant::Never();
  };

  void Spawn(std::function<void()> work) {
    ++running_;
    SpawnFiber(env_.executor(), [this, work = std::move(work)] {
      work();
      if (--running_ == 0) env_.executor().Wake(waiter_);
    });
  }

  void Await() {
    while (running_ > 0) env_.executor().Park(Instant::Never());
  }

  // Waits before the next question. Returns false at once if the watch has reached its `end`.
  bool Pause(Instant end) {
    if (env_.clock().Now() >= end) return false;
    env_.executor().Park(env_.clock().Now() + kAskAgainAfter);
    return true;
  }

  // While the replica does not answer, its last answer stands.
  bool StaysBehind(const NodeReport& replica, const Position& goal) {
    const Instant began = env_.clock().Now();
    Instant behind_at = goal.read_at;
    auto link = ServerLink::Open(env_, target_.dialer, replica.at.address, until_);
    do {
      if (!link.ok() || !link->status().ok())
        link = ServerLink::Open(env_, target_.dialer, replica.at.address, until_);
      if (!link.ok()) continue;
      const Instant asked_at = env_.clock().Now();
      const NodeReport now{.at = {},
                           .fields = ParseInfoFields(link->Ask({"INFO", "replication"}).text)};
      if (now.Text("role") == "master" || now.Number("slave_repl_offset") >= goal.offset)
        return false;
      if (now.fields.contains("role")) behind_at = asked_at;
    } while (Pause(std::min(goal.read_at + kLastsAfter, until_ - kAskAgainAfter)));
    return behind_at >= goal.read_at + kLagWatchedMin ||
           env_.clock().Now() >= began + kLagWatchedMin;
  }

  // Renews the reports of rival primaries. In a failover or a slot move, the old owner may have answered just before the new one.
  void ConfirmRivals() {
    do {
      std::set<const NodeReport*> rivals;
      for (const RivalPrimaries& pair : FindRivalPrimaries(reports_))
        rivals.insert({pair.older, pair.newer});
      if (rivals.empty()) return;
      view_lines_ = 0;
      // Ask may add reports, so this loop uses no iterators.
      for (size_t i = 0, count = reports_.size(); i < count; ++i) {
        if (!rivals.contains(&reports_[i])) continue;
        NodeReport again{.at = reports_[i].at};
        Ask(again);
        if (again.fields.contains("role")) reports_[i] = std::move(again);
      }
    } while (Pause(lasts_at_));
  }

  void Ask(NodeReport& report) {
    Dialer dialer = target_.dialer;
    dialer.rights_probe = {"NODESTATUS", "SELF"};  // INFO waits for a busy thread
    dialer.connect = [&](std::string_view address, Instant deadline) {
      auto stream = target_.dialer.connect(address, deadline);
      if (stream.ok()) report.outcome = Outcome::kSilent;
      return stream;
    };
    auto link = ServerLink::Open(env_, dialer, report.at.address,
                                 std::min(until_, env_.clock().Now() + kNodeAnswersWithin));
    if (!link.ok()) {
      report.error = MessageOf(link.status());
      if (report.outcome == Outcome::kSilent) report.outcome = OutcomeOfError(link.status());
      if (report.outcome == Outcome::kSilent)
        report.error =
            "it accepts connections and does not answer. Ask another node, or give --tls for a TLS "
            "port";
      return;
    }
    report.outcome = Outcome::kAnswered;
    ReadView(*link, report);
    FollowView(report);
    if (report.outcome == Outcome::kAnswered && !report.is_endpoint) ReadInfo(*link, report);
  }

  void ReadView(ServerLink& link, NodeReport& report) {
    report.lists_all = view_lines_ < kViewLinesMax;
    view_lines_ += reports_.size();
    ServerLink::Command command = {"NODESTATUS"};
    if (!report.lists_all) command.emplace_back("SELF");
    const std::vector<Reply> replies = link.AskAll({{"PING"}, command});
    report.ping = replies[0].text.substr(0, kErrorBytesMax);
    std::string nodes;
    if (const std::vector<Reply>& parts = replies[1].elements; parts.size() >= 3) {
      report.fields = ParseInfoFields(parts[0].text);
      report.is_endpoint = report.Number("status_endpoint") == 1;
      report.failovers = ParseFailovers(parts[2].text);
      nodes = parts[1].text;
    }
    report.has_votes = !nodes.empty();
    if (nodes.empty() && !report.is_endpoint && report.lists_all &&
        report.Text("cluster_enabled") != "0") {
      if (Reply listing = link.Ask({"CLUSTER", "NODES"}); !listing.IsError())
        nodes = std::move(listing.text);
    }
    if (auto parsed = ParseLayoutNodes(nodes, target_.tls); parsed.ok())
      report.view.nodes = *std::move(parsed);
    // To a user without NODESTATUS, an endpoint shows one virtual node, which is always well.
    if (report.view.nodes.size() == 1 &&
        report.view.nodes[0].line.id.view() == endpoint::kVirtualNodeId) {
      report.is_endpoint = true;
      report.view.nodes.clear();
    }
    report.view.electorate = {.norn_rules = report.Number("status_norn_rules") == 1,
                              .size = static_cast<uint32_t>(report.Number("cluster_votes")),
                              .table = static_cast<uint64_t>(report.Number("status_voter_table"))};
    report.lists_all &= report.view.Self() != nullptr;
  }

  void FollowView(NodeReport& report) {
    const LayoutNode* const self = report.view.Self();
    if (self == nullptr) return;
    if (!report.at.id.empty() && report.at.id != self->line.id) {
      report.outcome = Outcome::kOtherNode;
      return;
    }
    report.at.id = self->line.id;
    if (!report.is_endpoint) answered_.insert(report.at.id);
    for (LayoutNode& node : report.view.nodes) {
      if (&node == self && node.host.empty()) node.host = HostOfAddress(report.at.address);
      Add({ClientAddress(node, target_.tls), node.line.id});
    }
  }

  void ReadInfo(ServerLink& link, NodeReport& report) {
    const bool in_cluster = !report.at.id.empty();
    const Reply state = in_cluster ? link.Ask({"CLUSTER", "INFO"}) : Reply();
    const Reply info = link.Ask({"INFO"});
    for (const Reply* reply : {&state, &info}) {
      if (reply->IsError() && report.error.empty())
        report.error = reply->text.substr(0, kErrorBytesMax);
      if (!reply->IsError()) report.fields.merge(ParseInfoFields(reply->text));
    }
    if (report.Text("role") == "master") {
      positions_.try_emplace(report.Text("master_replid"),
                             Position{report.Number("master_repl_offset"), env_.clock().Now()});
    }
    // The error of a replicated command may repeat its arguments.
    const std::string link_error = report.Text("master_link_error");
    if (const size_t at = link_error.find(" at offset "); at != std::string::npos)
      report.fields["master_link_error"] = link_error.substr(0, link_error.find(':', at));
    report.is_endpoint |= report.Text("master_replid") == endpoint::kVirtualNodeId;
    const bool is_busy = report.error.starts_with("BUSY") || report.error.starts_with("LOADING") ||
                         !link.status().ok();
    if (!report.error.empty() && !is_busy) report.outcome = Outcome::kDenied;
    if (!in_cluster && report.Text("cluster_enabled") != "1") FollowReplication(report);
    if (!report.error.empty()) return;
    ServerLink::Command get = {"CONFIG", "GET"};
    std::ranges::copy(kComparedSettings, std::back_inserter(get));
    const std::vector<Reply> pairs = link.Ask(get).elements;
    for (size_t i = 0; i + 1 < pairs.size(); i += 2)
      report.settings[pairs[i].text] = pairs[i + 1].text;
    if (!report.has_key_reports()) return;
    report.key_groups = report.has_key_groups() ? ParseGroupsReply(link.Ask({"MEMORY", "GROUPS"}))
                                                : std::vector<GroupReport>();
  }

  // The walk of the keys may outlast the survey, so it has its own link, and begins once all else was read.
  void ReadPrefixes(NodeReport& report) {
    auto link = ServerLink::Open(env_, target_.dialer, report.at.address,
                                 std::min(until_, env_.clock().Now() + kNodeAnswersWithin));
    if (!link.ok()) return;
    const std::string count = std::to_string(kRowsForNaming);
    std::optional<PrefixesReply> reply =
        ParsePrefixesReply(link->Ask({"MEMORY", "PREFIXES", "COUNT", count}));
    if (reply) report.prefixes = std::move(reply->report);
    report.prefixes_are_late = !link->status().ok();
  }

  // A standby's source is another deployment, with a status of its own.
  void FollowReplication(const NodeReport& report) {
    if (!report.Text("master_host").empty() && !report.is_standby())
      Add({AddressText(report.Text("master_host"), report.Number("master_port"))});
    for (InfoFields& replica : report.NumberedLines("slave")) {
      // redis-cli --rdb has no port.
      if (const int64_t port = ParseInt64(replica["port"]).value_or(0); port > 0)
        Add({AddressText(replica["ip"], port)});
    }
  }

  env::Env& env_;
  const Target& target_;
  const Instant until_;
  const Instant lasts_at_ = env_.clock().Now() + kLastsAfter;
  const env::FiberId waiter_ = env_.executor().Self();
  std::deque<NodeReport> reports_;
  std::set<std::pair<std::string, cluster::NodeId>> asked_;
  std::set<cluster::NodeId> answered_;
  std::map<std::string, Position> positions_;  // by replication id
  size_t running_ = 0;
  size_t view_lines_ = 0;
};

}  // namespace

std::string NodeReport::Text(std::string_view field) const {
  const auto found = fields.find(field);
  return found == fields.end() ? std::string() : found->second;
}

int64_t NodeReport::Number(std::string_view field) const {
  constexpr int64_t kSummableMax = int64_t{1} << 52;
  return std::clamp<int64_t>(ParseInt64(Text(field)).value_or(0), 0, kSummableMax);
}

std::vector<InfoFields> NodeReport::NumberedLines(std::string_view prefix) const {
  std::vector<InfoFields> lines;
  for (;;) {
    const auto line = fields.find(fmt::format("{}{}", prefix, lines.size()));
    if (line == fields.end()) return lines;
    const std::map<std::string, std::string> parts =
        absl::StrSplit(line->second, absl::ByAnyChar(",="));
    lines.emplace_back(parts.begin(), parts.end());
  }
}

std::string NodeReport::ShortError() const {
  if (outcome == Outcome::kSilent) return "it accepts connections";
  return error.starts_with(at.address + ": ") ? error.substr(at.address.size() + 2) : error;
}

std::optional<int64_t> NodeReport::Keys() const {
  if (!fields.contains("role")) return std::nullopt;
  int64_t keys = 0;
  for (const auto& [name, value] : fields) {
    constexpr std::string_view kKeys = "keys=";
    if (!name.starts_with("db") || !value.starts_with(kKeys)) continue;
    const std::string count = value.substr(kKeys.size(), value.find(',') - kKeys.size());
    keys += std::clamp<int64_t>(ParseInt64(count).value_or(0), 0, int64_t{1} << 40);
  }
  return keys;
}

std::vector<RivalPrimaries> FindRivalPrimaries(const std::deque<NodeReport>& reports) {
  std::vector<RivalPrimaries> rivals;
  std::map<cluster::NodeId, const NodeReport*> owners;  // a node can be asked under two addresses
  SlotSet taken;
  for (const NodeReport& report : reports) {
    if (!ClaimsSlots(report) || owners.contains(report.at.id)) continue;
    const cluster::NodeLine& line = report.view.Self()->line;
    const auto shared_with = [&line](const SlotSet& others) {
      SlotSet own = line.slots;
      own -= others;
      SlotSet shared = line.slots;
      shared -= own;
      return shared;
    };
    const bool has_rival = !shared_with(taken).empty();
    for (auto other = owners.begin(); has_rival && other != owners.end(); ++other) {
      const cluster::NodeLine& other_line = other->second->view.Self()->line;
      RivalPrimaries pair{&report, other->second, shared_with(other_line.slots)};
      pair.is_tie = line.config_epoch == other_line.config_epoch;
      if (pair.is_tie ? !TakesWrites(report) : line.config_epoch > other_line.config_epoch)
        std::swap(pair.older, pair.newer);
      pair.both_write = TakesWrites(*pair.newer);
      if (!pair.slots.empty() && TakesWrites(*pair.older)) rivals.push_back(pair);
    }
    owners[report.at.id] = &report;
    taken |= line.slots;
  }
  return rivals;
}

std::string ClientAddress(const LayoutNode& node, bool tls) {
  const cluster::NodeLine& line = node.line;
  const std::string& host = line.client_ipv4.empty() ? node.host : line.client_ipv4;
  const uint16_t announced = tls ? line.client_tls_port : line.client_tcp_port;
  const uint16_t own = tls ? line.tls_port : line.tcp_port;
  const uint16_t port = announced != 0 ? announced : own;
  return host.empty() || port == 0 ? std::string() : AddressText(host, port);
}

std::deque<NodeReport> SurveyNodes(env::Env& env, const Target& target,
                                   std::span<const NodeAddress> known) {
  CHECK(!target.address.empty());
  Survey survey(env, target);
  survey.Add({target.address});
  for (const NodeAddress& at : known) survey.Add(at);
  return survey.Finish();
}

}  // namespace norn::net::status
