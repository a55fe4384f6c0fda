// INFO through an endpoint. The sections about data are sums over the primaries, and counts of what clients do include the other
// nodes. The remaining sections are this node's, and show one primary.
//
// Clients send INFO when they connect, so it must not wait for a failover. While a shard is away, the sums are left out and a field
// says why. A client that has asked for nothing else gets the error.

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/status.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/info_totals.h"
#include "net/endpoint/whole/key_tally.h"
#include "net/endpoint/whole/raw_replies.h"
#include "net/endpoint/whole/slot_calls.h"
#include "net/endpoint/whole/whole_commands.h"

namespace norn::net::endpoint {
namespace {

constexpr Duration kInfoPatience = Duration::Seconds(2);
// For nodes without slots, whose silence must not delay every new client.
constexpr Duration kOtherNodesPatience = Duration::Millis(500);

absl::StatusOr<std::vector<InfoPage>> InfoOfShards(Request& request, Instant deadline) {
  const ClusterMap& map = request.hub().map();
  if (!map.covers_all_slots()) return absl::AbortedError("CLUSTERDOWN Some slots have no owner");
  std::vector<Call> calls;
  for (const MapNode* shard : map.shards()) {
    const Target to = map.shards().size() == 1 ? Target::PrimaryOf(shard->slots[0].first)
                                               : Target::Node(shard->id);
    calls.push_back(
        {.to = to, .args = {request.args().begin(), request.args().end()}, .repeatable = true});
  }
  request.Ask(calls, deadline);
  std::vector<InfoPage> pages;
  for (const Call& call : calls) {
    const std::optional<std::string_view> text = StringOfReply(call.reply);
    if (!text) {
      return absl::AbortedError(fmt::format("CLUSTERDOWN Node {} did not report its figures: {}",
                                            call.node.short_name(),
                                            ErrorOfReply(call.reply).value_or(kUnexpectedReply)));
    }
    pages.push_back(InfoPage::Parse(*text));
  }
  return pages;
}

// Appends what the nodes without slots have counted; `own` is this node's page. Returns how many of them did not answer.
size_t AddClientFigures(Request& request, const InfoPage& own, const ClusterMap& map,
                        std::vector<InfoPage>* pages) {
  const InfoPage wanted = ClientFigures(own, /*is_replica=*/false);
  if (wanted.sections.empty()) return 0;
  std::vector<std::string_view> args = {"INFO"};
  for (const InfoPage::Section& section : wanted.sections) args.push_back(section.title);
  std::vector<Call> calls;
  for (const MapNode& node : map.nodes()) {
    if (!node.slots.empty() || node.norn_level == 0) continue;
    if (node.id == map.self()) {
      pages->push_back(ClientFigures(own, !node.primary.empty()));
    } else if (node.health == cluster::Health::kUp && !request.hub().IsOlder(node.id)) {
      calls.push_back({.to = Target::Node(node.id), .args = args, .repeatable = true});
    }
  }
  if (calls.empty()) return 0;
  request.Ask(calls, request.hub().state().env.clock().Now() + kOtherNodesPatience);
  size_t missing = 0;
  for (const Call& call : calls) {
    if (const std::optional<std::string_view> text = StringOfReply(call.reply)) {
      const bool is_replica = !map.Find(call.to.node)->primary.empty();
      pages->push_back(ClientFigures(InfoPage::Parse(*text), is_replica));
    } else {
      ++missing;
    }
  }
  return missing;
}

// Replaces the sums of keys by a count in which a moving key counts once. They stay if a primary refuses it, as an older one does.
// Fails while a shard is away: a primary that has restarted without its data answers INFO, but does not count its slots.
absl::Status CountKeysOnce(Request& request, Instant deadline, InfoPage::Section* keyspace) {
  const std::string_view args[] = {"INFO"};
  KeyTally tally;
  const absl::Status status = GatherParts(request, {.args = args, .deadline = deadline},
                                          [&](const SlotRequest& slots, PartAnswer& answer) {
                                            tally.Add(slots, answer.report);
                                            return absl::OkStatus();
                                          });
  if (!status.ok()) {
    const std::string_view error = MessageOf(status);
    if (error.starts_with("ERR") || error.starts_with("NOPERM")) return absl::OkStatus();
    return absl::AbortedError("CLUSTERDOWN A shard did not count its keys");
  }
  std::vector<InfoPage::Field> fields;
  for (const auto& [db, count] : tally.counts()) {
    if (count.keys == 0) continue;
    const std::string name = fmt::format("db{}", db);
    const std::string* const summed = keyspace->Find(name);
    const size_t rest = summed == nullptr ? std::string::npos : summed->find("avg_ttl=");
    fields.push_back(
        {name, fmt::format("keys={},expires={},{}", count.keys, count.deadlines,
                           rest == std::string::npos ? "avg_ttl=0,keys_with_volatile_items=0"
                                                     : summed->substr(rest))});
  }
  keyspace->fields = std::move(fields);
  return absl::OkStatus();
}

// With cluster-single-shard the keys are not counted again, and a primary that has restarted without its data answers INFO. It answers no read.
absl::Status AwaitServingPrimary(Request& request, const MapNode& shard, Instant deadline) {
  Call call{.to = Target::PrimaryOf(shard.slots[0].first), .args = {"DBSIZE"}, .as_node = true};
  request.Ask({&call, 1}, deadline);
  if (call.outcome == Call::Outcome::kAnswered) return absl::OkStatus();
  return absl::AbortedError("CLUSTERDOWN A shard did not count its keys");
}

absl::Status TakeTotals(Request& request, InfoPage* page) {
  Hub& hub = request.hub();
  const Instant deadline = hub.state().env.clock().Now() + kInfoPatience;
  const std::shared_ptr<const ClusterMap> map = hub.shared_map();
  // Keys are counted by slot even if one shard has all slots: its primary's INFO leaves out an import that is not committed yet.
  const bool counts_by_slot = !hub.state().options().cluster_single_shard;
  if (!counts_by_slot && !map->shards().empty() && page->Find("Keyspace") != nullptr) {
    absl::Status serves = AwaitServingPrimary(request, *map->shards().front(), deadline);
    if (!serves.ok()) return serves;
  }
  absl::StatusOr<std::vector<InfoPage>> pages = InfoOfShards(request, deadline);
  if (!pages.ok()) return pages.status();
  const size_t missing = AddClientFigures(request, *page, *map, &*pages);
  if (missing > 0) {
    page->sections.push_back({"Totals", {{"totals_silent_nodes", std::to_string(missing)}}});
  }
  for (InfoPage::Section& total : TotalOfShards(*pages).sections) {
    if (InfoPage::Section* const own = page->Find(total.title)) *own = std::move(total);
  }
  if (InfoPage::Section* const keyspace = page->Find("Keyspace")) {
    std::ranges::sort(keyspace->fields, {}, [](const InfoPage::Field& field) {
      return std::pair(field.name.size(), field.name);
    });
    if (counts_by_slot) return CountKeysOnce(request, deadline, keyspace);
  }
  return absl::OkStatus();
}

void ShowOneServer(Request& request, InfoPage* page) {
  if (InfoPage::Section* const server = page->Find("Server")) {
    const std::string_view address = LocalAddressOf(request);
    for (InfoPage::Field& field : server->fields) {
      if (field.name == "redis_mode" || field.name == "server_mode") field.value = "standalone";
      if (field.name == "tcp_port") field.value = address.substr(address.rfind(':') + 1);
    }
  }
  // Clients would connect to the replicas that it lists.
  if (InfoPage::Section* const replication = page->Find("Replication")) {
    replication->fields = {{"role", "master"},
                           {"connected_slaves", "0"},
                           {"master_failover_state", "no-failover"},
                           {"master_replid", std::string(kVirtualNodeId)},
                           {"master_repl_offset", "0"}};
  }
  // redis-py's cluster client up to 5.0 refuses a server without cluster_enabled:1.
  if (InfoPage::Section* const cluster = page->Find("Cluster")) {
    const bool has_slots = config::HasSlotRules(request.hub().state().options());
    cluster->fields = {{"cluster_enabled", has_slots ? "1" : "0"}};
  }
  if (InfoPage::Section* const state = page->Find("Cluster Info")) {
    const std::string lines = VirtualClusterInfo(request.hub().map());
    *state = InfoPage::Parse("# Cluster Info\r\n" + lines).sections.at(0);
  }
}

}  // namespace

void AnswerInfo(Request& request) {
  Call own{Target::Node(request.hub().map().self()),
           {request.args().begin(), request.args().end()}};
  request.Ask({&own, 1}, Instant::Never());
  const std::optional<std::string_view> text = StringOfReply(own.reply);
  if (!text) return request.reply().Error(ErrorOfReply(own.reply).value_or(kUnexpectedReply));
  InfoPage page = InfoPage::Parse(*text);
  ShowOneServer(request, &page);
  const auto is_total = [](const InfoPage::Section& section) {
    return IsSectionOfShards(section.title);
  };
  const absl::Status status =
      std::ranges::any_of(page.sections, is_total) ? TakeTotals(request, &page) : absl::OkStatus();
  if (!status.ok()) {
    std::erase_if(page.sections, is_total);
    if (page.sections.empty()) return request.reply().Error(MessageOf(status));
    page.sections.push_back({"Totals", {{"totals_missing", std::string(MessageOf(status))}}});
  }
  request.reply().Verbatim("txt", page.Text());
}

}  // namespace norn::net::endpoint
