#include "net/compare/compare.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "engine/base/number.h"
#include "engine/base/slot_set.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/cluster/slots/slot_migration.h"
#include "net/compare/compression_estimate.h"
#include "net/compare/differences.h"
#include "net/wire/address_text.h"

namespace norn::net::compare {
namespace {

// A line of CLUSTER NODES.
struct ListedNode {
  std::string id;
  std::string address;
  std::string primary_id;
  bool has_slots = false;
  bool is_away = false;
  SlotSet slots = {};
};

// `asked`: the address of the node that replied, which stands for its own.
std::vector<ListedNode> ParseListedNodes(const std::string& text, const std::string& asked) {
  constexpr size_t kFieldsBeforeSlots = 8;
  std::vector<ListedNode> nodes;
  const std::vector<std::string> lines = absl::StrSplit(text, '\n');
  for (const std::string& line : lines) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ', absl::SkipEmpty());
    if (fields.size() < kFieldsBeforeSlots) continue;
    const std::set<std::string> flags = absl::StrSplit(fields[2], ',');
    const std::string place = fields[1].substr(0, fields[1].find('@'));
    const size_t colon = place.rfind(':');
    const int64_t port = ParseInt64(place.substr(colon + 1)).value_or(0);
    nodes.push_back(
        {.id = fields[0],
         .address = flags.contains("myself") ? asked : AddressText(place.substr(0, colon), port),
         .primary_id = fields[3],
         .has_slots = fields.size() > kFieldsBeforeSlots,
         .is_away = flags.contains("fail") || flags.contains("noaddr")});
    for (size_t i = kFieldsBeforeSlots; i < fields.size(); ++i) {
      if (!fields[i].starts_with('[')) cluster::AddRange(fields[i], nodes.back().slots);
    }
  }
  return nodes;
}

SlotSet SlotsWithoutOwner(const std::vector<ListedNode>& nodes) {
  SlotSet slots = SlotSet::All();
  for (const ListedNode& node : nodes) slots -= node.slots;
  return slots;
}

std::string ServerTitle(const ServerFacts& facts, const std::string& address) {
  for (const auto& [name, field] :
       {std::pair("norn", "norn_version"), std::pair("Valkey", "valkey_version"),
        std::pair("Redis", "redis_version")}) {
    if (facts.info.contains(field))
      return fmt::format("{} {} at {}", name, facts.Info(field), address);
  }
  return "the server at " + address;
}

absl::Status CheckInfoAllowed(ServerLink& link) {
  const Reply reply = link.Ask({"INFO", "server"});
  if (!link.status().ok() || !reply.IsError()) return link.status();
  return absl::PermissionDeniedError(fmt::format(
      "{} refuses INFO to the user {}: {}. Give --masteruser and --masterauth of a user "
      "who may run INFO, CONFIG GET and ACL LIST",
      link.address(), QuoteWord(link.user()), QuoteWord(reply.text.substr(0, 100))));
}

class Comparer {
 public:
  Comparer(env::Env& env, const Dialers& dialers, const Request& given, const Tell& tell)
      : env_(env),
        dialers_(dialers),
        given_(given),
        cluster_dialer_(dialers.for_old),
        tell_(tell) {}

  size_t differences() const { return differences_; }

  absl::Status Run(const Request& request) {
    absl::StatusOr<ServerLink> old = Open(request.old_address);
    if (!old.ok()) return old.status();
    const absl::StatusOr<bool> new_is_norn = IsNorn(request.new_address);
    if (!new_is_norn.ok()) return new_is_norn.status();
    if (!*new_is_norn) {
      return absl::InvalidArgumentError(fmt::format(
          "{} does not say that it is norn: name the old server first", request.new_address));
    }
    if (absl::Status status = ShareLoginsInOneCluster(*old); !status.ok()) return status;
    const absl::StatusOr<std::vector<ListedNode>> listed = ListNodes(*old);
    if (!listed.ok()) return listed.status();
    if (absl::Status status = CompareShards(*listed, request); !status.ok()) return status;
    if (ReportUnownedSlots(*listed, "compared")) ++differences_;
    NoteEstimate(SamplePrimaries(*listed, request));
    return absl::OkStatus();
  }

  absl::Status RunEstimate(const Request& request) {
    absl::StatusOr<ServerLink> old = Open(request.old_address);
    if (!old.ok()) return old.status();
    const absl::StatusOr<std::vector<ListedNode>> listed = ListNodes(*old);
    if (!listed.ok()) return listed.status();
    const absl::StatusOr<ValueSample> sample = SamplePrimaries(*listed, request);
    if (!sample.ok()) return sample.status();
    for (const std::string& line : DescribeEstimate(*sample, EstimateCompression(*sample)))
      tell_(line);
    ReportUnownedSlots(*listed, "sampled");
    ServerFacts facts;
    facts.info = ReadInfo(*old, "stats");
    if (const std::string line = DescribeCrossSlot(facts); !line.empty()) tell_(line);
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<ServerLink> Open(const std::string& address) {
    if (address == given_.old_address) return ServerLink::Open(env_, dialers_.for_old, address);
    return ServerLink::Open(
        env_, address == given_.new_address ? dialers_.for_new : cluster_dialer_, address);
  }

  // If both servers are in one cluster, its other nodes may want the login of either.
  absl::Status ShareLoginsInOneCluster(ServerLink& old) {
    const std::vector<Credentials>& logins = dialers_.for_new.credentials;
    if (logins == cluster_dialer_.credentials) return absl::OkStatus();
    absl::StatusOr<ServerLink> coming = Open(given_.new_address);
    if (!coming.ok()) return coming.status();
    const Reply id = old.Ask({"CLUSTER", "MYID"});
    const std::vector<ListedNode> known =
        ParseListedNodes(coming->Ask({"CLUSTER", "NODES"}).text, coming->address());
    if (!id.IsError() && std::ranges::count(known, id.text, &ListedNode::id) > 0) {
      cluster_dialer_.credentials.insert(cluster_dialer_.credentials.end(), logins.begin(),
                                         logins.end());
    }
    return absl::OkStatus();
  }

  // Returns none outside a cluster.
  absl::StatusOr<std::vector<ListedNode>> ListNodes(ServerLink& link) {
    if (ReadInfo(link, "cluster")["cluster_enabled"] != "1") return std::vector<ListedNode>();
    const Reply nodes = link.Ask({"CLUSTER", "NODES"});
    if (nodes.IsError()) {
      return absl::FailedPreconditionError(
          fmt::format("{} refuses CLUSTER NODES: {}", link.address(), QuoteWord(nodes.text)));
    }
    std::vector<ListedNode> listed = ParseListedNodes(nodes.text, link.address());
    if (absl::Status status = JoinViews(listed); !status.ok()) return status;
    return listed;
  }

  // Returns whether there are any.
  bool ReportUnownedSlots(const std::vector<ListedNode>& nodes, std::string_view omitted) {
    const uint32_t unowned = SlotsWithoutOwner(nodes).count();
    const bool is_unused = nodes.size() <= 1 && unowned == kSlotCount;
    if (unowned == 0 || is_unused) return false;
    tell_(fmt::format("{} slots have no known owner: their shards were not {}", unowned, omitted));
    return true;
  }

  absl::StatusOr<ValueSample> SamplePrimaries(const std::vector<ListedNode>& nodes,
                                              const Request& request) {
    std::vector<std::string> addresses;
    for (const ListedNode& node : nodes) {
      if (node.has_slots) addresses.push_back(node.address);
    }
    if (addresses.empty()) addresses.push_back(request.old_address);
    return SampleValues(env_, cluster_dialer_, addresses, request.compression_bytes_min);
  }

  // The estimate is no difference, and neither is its failure.
  void NoteEstimate(const absl::StatusOr<ValueSample>& sample) {
    if (!sample.ok()) {
      return tell_(
          fmt::format("note: no estimate of value-compression: {}", MessageOf(sample.status())));
    }
    const std::optional<CompressionEstimate> estimate = EstimateCompression(*sample);
    if (!estimate) return;
    std::vector<std::string> lines = DescribeEstimate(*sample, estimate);
    lines.front().insert(0, "note: ");
    for (const std::string& line : lines) tell_(line);
  }

  // While slots have no owner in `nodes`, adds the nodes that the primaries know besides.
  absl::Status JoinViews(std::vector<ListedNode>& nodes) {
    for (size_t i = 0; i < nodes.size() && !SlotsWithoutOwner(nodes).empty(); ++i) {
      if (!nodes[i].has_slots) continue;
      absl::StatusOr<ServerLink> link = Open(nodes[i].address);
      if (!link.ok()) return link.status();
      const Reply view = link->Ask({"CLUSTER", "NODES"});
      if (view.IsError()) continue;
      for (ListedNode& node : ParseListedNodes(view.text, link->address())) {
        const auto known = std::ranges::find(nodes, node.id, &ListedNode::id);
        if (known == nodes.end()) nodes.push_back(std::move(node));
      }
    }
    return absl::OkStatus();
  }

  absl::StatusOr<bool> IsNorn(const std::string& address) {
    absl::StatusOr<ServerLink> link = Open(address);
    if (!link.ok()) return link.status();
    if (absl::Status status = CheckInfoAllowed(*link); !status.ok()) return status;
    const bool is_norn = ReadInfo(*link, "server").contains("norn_version");
    if (!link->status().ok()) return link->status();
    return is_norn;
  }

  absl::Status CompareShards(const std::vector<ListedNode>& nodes, const Request& request) {
    bool compared = false;
    for (const ListedNode& primary : nodes) {
      if (!primary.has_slots) continue;
      const absl::StatusOr<bool> is_replaced = IsNorn(primary.address);
      if (!is_replaced.ok()) return is_replaced.status();
      if (*is_replaced) continue;
      compared = true;
      if (absl::Status status = CompareShard(nodes, primary, request); !status.ok()) return status;
    }
    return compared ? absl::OkStatus() : ComparePair(request);
  }

  absl::Status CompareShard(const std::vector<ListedNode>& nodes, const ListedNode& primary,
                            const Request& request) {
    bool has_successor = false;
    for (const ListedNode& replica : nodes) {
      if (replica.primary_id != primary.id || replica.is_away) continue;
      const absl::StatusOr<bool> is_norn = IsNorn(replica.address);
      if (!is_norn.ok()) return is_norn.status();
      if (!*is_norn) continue;
      has_successor = true;
      if (absl::Status status = ComparePair({primary.address, replica.address}); !status.ok())
        return status;
    }
    return has_successor ? absl::OkStatus() : ComparePair({primary.address, request.new_address});
  }

  absl::Status ComparePair(const Request& pair) {
    absl::StatusOr<ServerLink> old_link = Open(pair.old_address);
    if (!old_link.ok()) return old_link.status();
    absl::StatusOr<ServerLink> new_link = Open(pair.new_address);
    if (!new_link.ok()) return new_link.status();
    ServerFacts old = ReadFacts(*old_link), coming = ReadFacts(*new_link);
    const std::vector<std::string> names = CommandsToLookUp(old);
    FindLackedCommands(*old_link, names, &old);
    FindLackedCommands(*new_link, names, &coming);
    tell_(fmt::format("{} -> {}", ServerTitle(old, pair.old_address),
                      ServerTitle(coming, pair.new_address)));
    if (!HasCopy(old, coming)) FindLackedTypes(*old_link, tell_, &old);
    if (!old_link->status().ok()) return old_link->status();
    if (!new_link->status().ok()) return new_link->status();
    const Findings findings = FindDifferences(old, coming);
    for (const std::string& line : findings.differences) tell_("  " + line);
    for (const std::string& line : findings.notes) tell_("  note: " + line);
    differences_ += findings.differences.size();
    return absl::OkStatus();
  }

  env::Env& env_;
  const Dialers& dialers_;
  const Request& given_;
  Dialer cluster_dialer_;  // for the nodes that the old server lists
  const Tell& tell_;
  size_t differences_ = 0;
};

}  // namespace

absl::StatusOr<size_t> CompareServers(env::Env& env, const Dialers& dialers, const Request& request,
                                      const Tell& tell) {
  Comparer comparer(env, dialers, request, tell);
  if (request.new_address.empty()) {
    if (absl::Status status = comparer.RunEstimate(request); !status.ok()) return status;
    return size_t{0};
  }
  if (absl::Status status = comparer.Run(request); !status.ok()) return status;
  const size_t count = comparer.differences();
  tell(count == 0 ? "No differences found."
                  : fmt::format("{} difference{} found.", count, count == 1 ? "" : "s"));
  return count;
}

}  // namespace norn::net::compare
