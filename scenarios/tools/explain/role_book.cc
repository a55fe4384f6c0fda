#include "scenarios/tools/explain/role_book.h"

#include <algorithm>
#include <utility>

namespace norn::scenarios {

namespace {

using Kind = Incident::Kind;

// A change of role reaches all nodes within this time.
constexpr int64_t kNewsNs = 1'000'000'000;

}  // namespace

RoleBook::RoleBook(const Incident& incident) : logs_(incident.nodes.size()) {
  for (const Incident::Node& node : incident.nodes) {
    const bool follows = node.primary != Incident::kNoNode;
    nodes_.push_back(
        {{.role = follows ? Role::kReplica : Role::kUnknown, .primary = node.primary}});
  }
  for (const Incident::Event& event : incident.events) {
    if (event.IsLineOf(event.node)) AddLine(event);
    AddOwn(event);
    if (event.about != Incident::kNoNode) AddAboutOther(event);
  }
}

void RoleBook::AddLine(const Incident::Event& event) {
  Log& log = logs_[event.node];
  log.first_ns = std::min(log.first_ns, event.at_ns);
  log.last_ns = event.at_ns;
  AddDuty(event, log);
  if (event.kind == Kind::kStarted) log.started_ns = event.at_ns;
  if (event.is_victory() && event.epoch != 0) log.victories[event.epoch] = event.kind;
}

// A line that names a node without data also holds for the time before it, back to the last process that was in a shard.
void RoleBook::AddDuty(const Incident::Event& event, Log& log) {
  WithoutData* open = !log.without_data.empty() && log.without_data.back().to_ns == INT64_MAX
                          ? &log.without_data.back()
                          : nullptr;
  const bool has_data =
      event.is_victory() || event.is_connection() ||
      event.Is({Kind::kFollows, Kind::kServesSlots, Kind::kServesReplica, Kind::kHasWrites});
  if (has_data) log.data_ns = event.at_ns;
  // A spare node may have got slots without a line, so it says again at each start that it has none.
  if (open != nullptr && (has_data || (event.kind == Kind::kStarted && !open->is_witness)))
    open->to_ns = event.at_ns;
  if (!event.Is({Kind::kIsWitness, Kind::kHasNoSlots})) return;
  if (open == nullptr) {
    open = &log.without_data.emplace_back();
    if (log.data_ns != INT64_MIN)
      open->from_ns = log.started_ns > log.data_ns ? log.started_ns : event.at_ns;
  }
  open->is_witness = event.kind == Kind::kIsWitness;
}

void RoleBook::AddOwn(const Incident::Event& event) {
  if (event.is_connection()) {
    Since now = nodes_[event.node].back();
    now.at_ns = event.at_ns;
    now.unnamed = event.amount == Incident::kUnnamedPrimary;
    return nodes_[event.node].push_back(std::move(now));
  }
  const bool seizes = event.kind == Kind::kAskedToTakeOver && event.details == "TAKEOVER";
  if (event.kind != Kind::kIsPrimary && event.kind != Kind::kWinsElection && !seizes &&
      event.kind != Kind::kIsReplica && event.kind != Kind::kFollows) {
    return;
  }
  Since now = nodes_[event.node].back();
  now.at_ns = event.at_ns;
  const bool marked = event.kind == Kind::kIsPrimary || event.kind == Kind::kIsReplica;
  const bool logs_as_primary = marked ? event.kind == Kind::kIsPrimary : now.logs_as_primary;
  if (event.kind == Kind::kFollows) {
    now = {event.at_ns, Role::kReplica, event.about, event.details, event.at_ns};
  } else if (event.kind == Kind::kIsReplica) {
    now.role = Role::kReplica;
  } else {
    now = {.at_ns = event.at_ns, .role = Role::kPrimary};
  }
  now.own = true;
  now.logs_as_primary = logs_as_primary;
  nodes_[event.node].push_back(std::move(now));
}

void RoleBook::AddAboutOther(const Incident::Event& event) {
  std::vector<Since>& known = nodes_[event.about];
  const Since now = known.back();
  // The recording of a node that is killed lacks its last second, in which it may have got slots.
  std::vector<WithoutData>& spans = logs_[event.about].without_data;
  if (event.kind == Kind::kFollows && !spans.empty() && !spans.back().is_witness)
    spans.back().to_ns = std::min(spans.back().to_ns, event.at_ns);
  if (event.kind == Kind::kSeesReplica) {
    if (!now.own || (now.role != Role::kPrimary && now.primary == Incident::kNoNode)) {
      known.push_back({event.at_ns, Role::kReplica, event.from, "", event.at_ns, now.own});
    } else if (now.primary != event.from && now.named_ns < event.at_ns - kNewsNs) {
      // Its own log knows better, unless a line is missing in it.
      known.push_back(now);
      known.back().at_ns = event.at_ns;
      known.back().unnamed = true;
    }
  } else if (event.kind == Kind::kServesReplica) {
    // A primary that stood still answers a request of long ago, so a line of the replica may be missing or this one is late.
    // A replica that starts logs as a primary until it has named its own.
    const bool starts =
        now.role == Role::kPrimary && logs_[event.about].started_ns + kNewsNs > event.at_ns;
    if (!starts && (now.primary == Incident::kNoNode || now.primary == event.node)) return;
    known.push_back(
        {.at_ns = event.at_ns, .role = starts ? Role::kUnknown : now.role, .own = now.own});
  } else if (event.kind == Kind::kSeesPrimary && !now.own) {
    known.push_back({.at_ns = event.at_ns, .role = Role::kPrimary});
  }
  known.back().logs_as_primary = now.logs_as_primary;
}

const RoleBook::Since& RoleBook::At(size_t node, int64_t at_ns) const {
  const std::vector<Since>& known = nodes_[node];
  const auto after =
      std::upper_bound(known.begin() + 1, known.end(), at_ns,
                       [](int64_t at, const Since& since) { return at < since.at_ns; });
  return *(after - 1);
}

RoleBook::Role RoleBook::RoleOf(size_t node, int64_t at_ns) const {
  const auto holds = [at_ns](const WithoutData& span) {
    return span.from_ns <= at_ns && (at_ns < span.to_ns || span.to_ns == INT64_MAX);
  };
  return std::ranges::any_of(logs_[node].without_data, holds) ? Role::kWithoutData
                                                              : At(node, at_ns).role;
}

size_t RoleBook::PrimaryOf(size_t node, int64_t at_ns) const { return At(node, at_ns).primary; }

const std::string& RoleBook::AddressOf(size_t node, int64_t at_ns) const {
  return At(node, at_ns).address;
}

bool RoleBook::HasOwnPrimary(size_t node, int64_t at_ns) const {
  constexpr int64_t kChangeNs = 100'000'000;
  const Since& before = At(node, at_ns - kChangeNs);
  const Since& now = At(node, at_ns);
  const bool moved = !before.address.empty() && before.address != now.address;
  return now.role != Role::kPrimary && before.role != Role::kPrimary && !moved;
}

int64_t RoleBook::FollowsSince(size_t node, int64_t at_ns) const {
  return At(node, at_ns).named_ns;
}

bool RoleBook::MayHaveMoved(size_t node, int64_t at_ns) const {
  const Since& now = At(node, at_ns);
  const bool ended = LastLineOf(node) != INT64_MIN && LastLineOf(node) < at_ns - kNewsNs;
  return now.primary != Incident::kNoNode && now.named_ns != INT64_MIN && (now.unnamed || ended);
}

std::optional<Kind> RoleBook::VictoryIn(size_t node, uint64_t epoch) const {
  const auto found = logs_[node].victories.find(epoch);
  if (found == logs_[node].victories.end()) return std::nullopt;
  return found->second;
}

}  // namespace norn::scenarios
