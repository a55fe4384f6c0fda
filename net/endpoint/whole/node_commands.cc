// The commands that an endpoint sends to several nodes, or to the one that their args name, and how their replies become one.
//
// A command that lists, counts or closes leaves out the nodes that are down. One that changes every node fails for such a node, after
// it has run on the others. So does one that needs every node or every primary while a slot has no owner: this node may have forgotten
// that primary, or not have met it yet.

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/access.h"
#include "engine/command/errors.h"
#include "engine/command/hot_keys.h"
#include "engine/command/key_reports.h"
#include "engine/session/endpoint_ids.h"
#include "net/endpoint/hub.h"
#include "net/endpoint/whole/raw_replies.h"
#include "net/endpoint/whole/whole_commands.h"
#include "net/peer/key_report_replies.h"

namespace norn::net::endpoint {
namespace {

using NodeArgs = std::vector<std::string_view>;
using NodeCalls = std::vector<Call>;

enum class Rights : uint8_t { kOfUser, kOfNode };

NodeArgs ArgsOfRequest(Request& request) { return {request.args().begin(), request.args().end()}; }

bool IsUpInMap(Request& request, const NodeId& id) {
  const MapNode* const node = request.hub().map().Find(id);
  return node != nullptr && node->health == cluster::Health::kUp;
}

// This node is asked last and comes first: the command may close or pause the client, and its error is the one to reply.
NodeCalls AskEveryNode(Request& request, const NodeArgs& args, Rights rights = Rights::kOfUser) {
  const ClusterMap& map = request.hub().map();
  NodeCalls calls = {{Target::Node(map.self()), args}};
  for (const MapNode& node : map.nodes()) {
    if (node.id != map.self()) calls.push_back({Target::Node(node.id), args});
  }
  for (Call& call : calls) call.as_node = rights == Rights::kOfNode;
  if (calls.size() > 1) request.Ask(std::span(calls).subspan(1), Instant::Never());
  request.Ask(std::span(calls).first(1), Instant::Never());
  return calls;
}

NodeCalls AskLivingNodes(Request& request, const NodeArgs& args, Rights rights = Rights::kOfUser) {
  NodeCalls calls = AskEveryNode(request, args, rights);
  const auto is_down = [&](const Call& call) {
    return call.outcome != Call::Outcome::kAnswered && !IsUpInMap(request, call.to.node);
  };
  calls.erase(std::remove_if(calls.begin() + 1, calls.end(), is_down), calls.end());
  return calls;
}

// Returns a failed call in place of the unknown owners, or none if every slot has an owner.
NodeCalls CallsOfUnknownOwners(Request& request) {
  if (request.hub().map().covers_all_slots()) return {};
  return {
      {.reply =
           "-CLUSTERDOWN Some slots have no owner: the command reached only the known nodes\r\n"}};
}

enum class Repeats : uint8_t { kByRow, kFreely };

NodeCalls AskEveryPrimary(Request& request, const NodeArgs& args, Repeats repeats) {
  const NodeCalls unknown = CallsOfUnknownOwners(request);
  NodeCalls calls;
  for (const MapNode* shard : request.hub().map().shards()) {
    calls.push_back({.to = Target::PrimaryOf(shard->slots.front().first),
                     .args = args,
                     .repeatable = repeats == Repeats::kFreely});
  }
  if (!calls.empty()) request.Ask(calls, Instant::Never());
  calls.insert(calls.end(), unknown.begin(), unknown.end());
  return calls;
}

NodeCalls AskEveryPrimary(Request& request) {
  return AskEveryPrimary(request, ArgsOfRequest(request), Repeats::kByRow);
}

// Returns false if no call has failed. The error names the node, unless all have failed alike.
bool ReplyErrorOfNode(Request& request, const NodeCalls& calls) {
  const auto failed = std::ranges::find_if(calls, &Call::failed);
  if (failed == calls.end()) return false;
  const std::string_view error = ErrorOfReply(failed->reply).value_or(kUnexpectedReply);
  const NodeId& node = failed->node.empty() ? failed->to.node : failed->node;
  const bool alike =
      std::ranges::all_of(calls, [&](const Call& call) { return call.reply == failed->reply; });
  request.reply().Error(alike || node.empty()
                            ? std::string(error)
                            : fmt::format("{} (at node {})", error, node.short_name()));
  return true;
}

void ReplyIfAllSucceeded(Request& request, const NodeCalls& calls) {
  if (!ReplyErrorOfNode(request, calls)) request.reply().Raw(calls.front().reply);
}

int64_t SumOfCalls(const NodeCalls& calls) {
  int64_t sum = 0;
  for (const Call& call : calls) sum += IntegerOfReply(call.reply).value_or(0);
  return sum;
}

void ChangeEveryNode(Request& request) {
  const NodeCalls unknown = CallsOfUnknownOwners(request);
  NodeCalls calls = AskEveryNode(request, ArgsOfRequest(request));
  calls.insert(calls.end(), unknown.begin(), unknown.end());
  ReplyIfAllSucceeded(request, calls);
}

void SumOverNodes(Request& request) {
  const NodeCalls calls = AskLivingNodes(request, ArgsOfRequest(request));
  if (!ReplyErrorOfNode(request, calls)) request.reply().Integer(SumOfCalls(calls));
}

// ---- persistence and scripts ----

void SaveEveryShard(Request& request) { ReplyIfAllSucceeded(request, AskEveryPrimary(request)); }

void OldestSave(Request& request) {
  const NodeCalls calls = AskEveryPrimary(request);
  if (ReplyErrorOfNode(request, calls)) return;
  const auto time_of = [](const Call& call) { return IntegerOfReply(call.reply).value_or(0); };
  request.reply().Raw(std::ranges::min_element(calls, {}, time_of)->reply);
}

void KillScripts(Request& request) {
  NodeCalls calls = AskLivingNodes(request, ArgsOfRequest(request));
  if (!std::ranges::all_of(calls, &Call::failed)) return request.reply().Ok();
  const auto is_idle = [](const Call& call) { return call.reply.starts_with("-NOTBUSY"); };
  if (!std::ranges::all_of(calls, is_idle)) std::erase_if(calls, is_idle);
  ReplyErrorOfNode(request, calls);
}

// Prefers a primary that runs a function.
void StatsOfFunctions(Request& request) {
  const NodeCalls calls = AskEveryPrimary(request);
  if (ReplyErrorOfNode(request, calls)) return;
  const auto runs = [](const Call& call) {
    return ElementsOfReply(FieldOfReply(call.reply, "running_script").value_or("")).has_value();
  };
  request.reply().Raw(std::ranges::max_element(calls, {}, runs)->reply);
}

// ---- logs ----

using LogEntries = std::vector<std::string_view>;

// Returns the entries of all replies. nullopt: a call has failed, and the error is replied.
std::optional<LogEntries> EntriesOfCalls(Request& request, const NodeCalls& calls) {
  if (ReplyErrorOfNode(request, calls)) return std::nullopt;
  LogEntries entries;
  for (const Call& call : calls) {
    const auto elements = ElementsOfReply(call.reply);
    if (!elements) return request.reply().Error(kUnexpectedReply), std::nullopt;
    entries.insert(entries.end(), elements->begin(), elements->end());
  }
  return entries;
}

// Replies the newest entries. The request's third argument has their count.
void ReplyNewest(Request& request, const LogEntries& entries,
                 int64_t (*time_of)(std::string_view entry)) {
  constexpr int64_t kUsualCount = 10;
  std::vector<std::pair<int64_t, std::string_view>> timed;
  timed.reserve(entries.size());
  for (const std::string_view entry : entries) timed.emplace_back(time_of(entry), entry);
  std::stable_sort(timed.begin(), timed.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  const int64_t count =
      request.args().size() > 2 ? ParseInt64(request.args()[2]).value_or(0) : kUsualCount;
  if (count >= 0) timed.resize(std::min(timed.size(), static_cast<size_t>(count)));
  request.reply().Array(timed.size());
  for (const auto& entry : timed) request.reply().Raw(entry.second);
}

// Returns a field of an entry of COMMANDLOG GET, or "".
std::string_view FieldOfLogEntry(std::string_view entry, size_t at) {
  const auto fields = ElementsOfReply(entry);
  return fields && at < fields->size() ? (*fields)[at] : "";
}

// A replica logs the writes that it applies, without a client's address. The primary has the client's entry.
void DropReplicatedEntries(LogEntries& entries) {
  constexpr size_t kAddressField = 4;
  std::erase_if(entries, [](std::string_view entry) {
    return StringOfReply(FieldOfLogEntry(entry, kAddressField)).value_or("").empty();
  });
}

void MergeCommandLogs(Request& request) {
  NodeArgs args = ArgsOfRequest(request);
  // A single shard leaves out replicated entries, so each node is asked for all. A wrong count stays, for its error.
  const bool filters = request.hub().state().single_server;
  if (filters && args.size() == 2) args.emplace_back("-1");
  if (filters && ParseInt64(args[2]).value_or(0) > 0) args[2] = "-1";
  const NodeCalls calls = AskLivingNodes(request, args);
  std::optional<LogEntries> entries = EntriesOfCalls(request, calls);
  if (!entries) return;
  if (filters) DropReplicatedEntries(*entries);
  ReplyNewest(request, *entries, [](std::string_view entry) {
    return IntegerOfReply(FieldOfLogEntry(entry, 1)).value_or(0);
  });
}

// The user may have the right to LEN, but not to GET.
void CountCommandLogs(Request& request) {
  if (!request.hub().state().single_server) return SumOverNodes(request);
  NodeArgs args = ArgsOfRequest(request);
  args[1] = "GET";
  args.insert(args.begin() + 2, "-1");
  const NodeCalls calls = AskLivingNodes(request, args, Rights::kOfNode);
  std::optional<LogEntries> entries = EntriesOfCalls(request, calls);
  if (!entries) return;
  DropReplicatedEntries(*entries);
  request.reply().Integer(static_cast<int64_t>(entries->size()));
}

void MergeDenialLogs(Request& request) {
  if (request.args().size() == 3 && WordIs(request.args()[2], "reset")) {
    return ChangeEveryNode(request);
  }
  const NodeCalls calls = AskLivingNodes(request, ArgsOfRequest(request));
  const std::optional<LogEntries> entries = EntriesOfCalls(request, calls);
  if (!entries) return;
  ReplyNewest(request, *entries, [](std::string_view entry) {
    return IntegerOfReply(FieldOfReply(entry, "timestamp-last-updated").value_or("")).value_or(0);
  });
}

// ---- hot keys ----

// Older nodes lack the command.
NodeCalls AskAboutHotKeys(Request& request) {
  NodeCalls calls = AskLivingNodes(request, ArgsOfRequest(request));
  const auto is_older = [](const Call& call) {
    return call.reply.starts_with("-ERR unknown command");
  };
  calls.erase(std::remove_if(calls.begin() + 1, calls.end(), is_older), calls.end());
  return calls;
}

std::optional<HotKey> HotKeyOfReply(std::string_view entry) {
  const auto key = StringOfReply(FieldOfReply(entry, "key").value_or(""));
  const auto db = IntegerOfReply(FieldOfReply(entry, "db").value_or(""));
  const auto rate = IntegerOfReply(FieldOfReply(entry, "qps").value_or(""));
  if (!key || !db || !rate) return std::nullopt;
  return HotKey{std::string(*key), static_cast<uint32_t>(*db), static_cast<uint64_t>(*rate)};
}

// A key's reads at replicas add to the accesses at its primary.
void MergeHotKeys(Request& request) {
  const NodeCalls calls = AskAboutHotKeys(request);
  if (ReplyErrorOfNode(request, calls)) return;
  auto count = static_cast<size_t>(request.hub().state().options().hotkeys_top_k);
  std::vector<HotKey> keys;
  for (const Call& call : calls) {
    const auto entries = ElementsOfReply(call.reply);
    if (!entries) return request.reply().Error(kUnexpectedReply);
    count = std::max(count, entries->size());
    for (const std::string_view entry : *entries) {
      std::optional<HotKey> hot = HotKeyOfReply(entry);
      if (!hot) return request.reply().Error(kUnexpectedReply);
      keys.push_back(*std::move(hot));
    }
  }
  ReplyHotKeys(HottestKeys(std::move(keys), count), request.reply());
}

void ResetHotKeys(Request& request) { ReplyIfAllSucceeded(request, AskAboutHotKeys(request)); }

// ---- key groups and prefixes ----

// Returns each primary's reply, parsed by `parse`. A sum that lacks a primary would pass for the whole, so one failure fails the command.
// nullopt: the error is replied.
template <typename Report>
std::optional<std::vector<Report>> AskForKeyReports(Request& request, const NodeArgs& args,
                                                    std::optional<Report> (*parse)(const Reply&)) {
  NodeCalls calls = AskEveryPrimary(request, args, Repeats::kFreely);
  for (Call& call : calls) {
    if (call.reply.starts_with("-ERR unknown subcommand"))
      call.reply = "-ERR This report needs norn 0.8.0 or later at every primary\r\n";
  }
  if (ReplyErrorOfNode(request, calls)) return std::nullopt;
  std::vector<Report> reports;
  for (const Call& call : calls) {
    const std::optional<Reply> reply = ParseReply(call.reply);
    std::optional<Report> report = reply ? parse(*reply) : std::nullopt;
    if (!report) return request.reply().Error(kUnexpectedReply), std::nullopt;
    reports.push_back(*std::move(report));
  }
  return reports;
}

void SumKeyGroups(Request& request) {
  const auto reports = AskForKeyReports(request, ArgsOfRequest(request), ParseGroupsReply);
  if (!reports) return;
  std::vector<GroupReport> groups;
  for (const std::vector<GroupReport>& report : *reports) AddGroupReports(report, groups);
  ReplyGroups(groups, request.reply());
}

// A prefix can be large in the cluster without being among the largest of any node, so each node is asked for all its rows.
void SumKeyPrefixes(Request& request) {
  const Session& session = request.session();
  const auto databases = static_cast<uint32_t>(request.hub().state().options().databases);
  const bool may_read =
      session.unrestricted ||
      MayReadEveryKey(*session.user, {request.spec(), request.args(), session.db.value, databases});
  PrefixesRequest wanted;
  if (!may_read || !ParsePrefixesRequest(request.args(), &wanted).empty())
    return request.RunHere();  // for its error
  NodeArgs args = ArgsOfRequest(request);
  args.insert(args.end(), {"COUNT", request.Keep(std::to_string(PrefixTable::kRowsMax))});
  auto replies = AskForKeyReports(request, args, ParsePrefixesReply);
  if (!replies) return;
  std::vector<PrefixReport> reports;
  std::vector<GroupReport> groups;
  Duration age;
  for (PrefixesReply& reply : *replies) {
    reports.push_back(std::move(reply.report));
    AddGroupReports(reply.groups, groups);
    age = std::max(age, reply.age);
  }
  wanted.under = {};  // the nodes' rows begin with it
  ReplyPrefixes(wanted, SumPrefixReports(reports), age, groups, request.reply());
}

// ---- clients ----

// `args` end with a filter. Older nodes have no endpoint, and refuse the option that says so.
NodeCalls AskAboutEndpointClients(Request& request, NodeArgs args) {
  args.insert(args.begin() + 2, {"ENDPOINT", "yes"});
  NodeCalls calls = AskLivingNodes(request, args);
  const auto is_older = [](const Call& call) { return call.reply.starts_with("-ERR syntax"); };
  if (!is_older(calls.front())) std::erase_if(calls, is_older);
  return calls;
}

void ListClients(Request& request) {
  if (request.args().size() == 3) return request.RunHere();  // for its error
  const NodeCalls calls = AskAboutEndpointClients(request, ArgsOfRequest(request));
  if (ReplyErrorOfNode(request, calls)) return;
  std::string lines;
  for (const Call& call : calls) lines += StringOfReply(call.reply).value_or("");
  request.reply().Verbatim("txt", lines);
}

void KillClients(Request& request) {
  NodeArgs args = ArgsOfRequest(request);
  const bool by_address_alone = args.size() == 3;
  if (by_address_alone) args = {args[0], args[1], "ADDR", args[2], "SKIPME", "no"};
  const NodeCalls calls = AskAboutEndpointClients(request, std::move(args));
  if (ReplyErrorOfNode(request, calls)) return;
  const int64_t killed = SumOfCalls(calls);
  if (!by_address_alone) return request.reply().Integer(killed);
  killed > 0 ? request.reply().Ok() : request.reply().Error("ERR No such client");
}

// Asks each node that may have made the id in the arg at `id_at`. If there is none, this one is asked about the id 0, which nothing
// has, for its reply or its error.
NodeCalls AskMakersOfId(Request& request, size_t id_at) {
  NodeArgs args = ArgsOfRequest(request);
  const std::optional<uint64_t> id = ParseUint64(args[id_at]);
  const ClusterMap& map = request.hub().map();
  NodeCalls calls;
  for (const MapNode& node : map.nodes()) {
    if (id && TagOfNode(node.id.view()) == TagOfId(*id)) {
      calls.push_back({Target::Node(node.id), args});
    }
  }
  if (calls.empty()) {
    if (id) args[id_at] = "0";
    calls.push_back({Target::Node(map.self()), args});
  }
  for (Call& call : calls) call.once = true;  // a second FT.CURSOR READ would skip rows
  request.Ask(calls, Instant::Never());
  return calls;
}

void UnblockClient(Request& request) {
  const NodeCalls calls = AskMakersOfId(request, 2);
  if (!ReplyErrorOfNode(request, calls)) request.reply().Integer(SumOfCalls(calls));
}

// ---- search and slots ----

// The primary of a single shard has all cursors, and their ids name no node.
NodeCalls AskHoldersOfCursor(Request& request) {
  if (request.hub().state().slot_rules) return AskMakersOfId(request, 3);
  NodeCalls calls = {
      {.to = Target::PrimaryOf(SlotId{0}), .args = ArgsOfRequest(request), .once = true}};
  request.Ask(calls, Instant::Never());
  return calls;
}

void UseCursor(Request& request) {
  const NodeCalls calls = AskHoldersOfCursor(request);
  const auto found = std::ranges::find_if_not(calls, &Call::failed);
  if (found != calls.end()) return request.reply().Raw(found->reply);
  ReplyErrorOfNode(request, calls);
}

void ConfigureSearch(Request& request) {
  WordIs(request.args()[1], "set") ? ChangeEveryNode(request) : request.RunHere();
}

void AskOwnerOfSlot(Request& request) {
  const std::optional<uint64_t> slot = ParseUint64(request.args()[2]);
  if (!slot || *slot >= kSlotCount) return request.RunHere();  // for its error
  request.Forward(Target::PrimaryOf(SlotId{static_cast<uint16_t>(*slot)}));
}

struct NodeCommand {
  std::string_view name;
  void (*run)(Request&);
};

constexpr NodeCommand kNodeCommands[] = {
    {"acl|log", MergeDenialLogs},
    {"acl|save", ChangeEveryNode},
    {"bgrewriteaof", SaveEveryShard},
    {"bgsave", SaveEveryShard},
    {"client|kill", KillClients},
    {"client|list", ListClients},
    {"client|pause", ChangeEveryNode},
    {"client|unblock", UnblockClient},
    {"client|unpause", ChangeEveryNode},
    {"cluster|countkeysinslot", AskOwnerOfSlot},
    {"cluster|getkeysinslot", AskOwnerOfSlot},
    {"commandlog|get", MergeCommandLogs},
    {"commandlog|len", CountCommandLogs},
    {"commandlog|reset", ChangeEveryNode},
    {"config|resetstat", ChangeEveryNode},
    {"config|rewrite", ChangeEveryNode},
    {"ft.config", ConfigureSearch},
    {"ft.cursor", UseCursor},
    {"function|kill", KillScripts},
    {"function|stats", StatsOfFunctions},
    {"hotkeys|get", MergeHotKeys},
    {"hotkeys|reset", ResetHotKeys},
    {"lastsave", OldestSave},
    {"latency|reset", SumOverNodes},
    {"memory|groups", SumKeyGroups},
    {"memory|prefixes", SumKeyPrefixes},
    {"memory|purge", ChangeEveryNode},
    {"save", SaveEveryShard},
    {"script|kill", KillScripts},
    {"slowlog|get", MergeCommandLogs},
    {"slowlog|len", CountCommandLogs},
    {"slowlog|reset", ChangeEveryNode},
};

const NodeCommand* FindNodeCommand(const CommandSpec& spec) {
  const auto* const found = std::ranges::find(kNodeCommands, spec.full_name, &NodeCommand::name);
  return found == std::end(kNodeCommands) ? nullptr : found;
}

}  // namespace

bool IsAnsweredFromNodes(const CommandSpec& spec) { return FindNodeCommand(spec) != nullptr; }

void AnswerFromNodes(Request& request) {
  CHECK(IsAnsweredFromNodes(request.spec()));
  FindNodeCommand(request.spec())->run(request);
}

}  // namespace norn::net::endpoint
