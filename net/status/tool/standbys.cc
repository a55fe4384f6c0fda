#include "net/status/tool/standbys.h"

#include <fmt/format.h>
#include <utility>
#include "engine/base/number.h"
#include "net/status/tool/status_text.h"
#include "net/wire/address_text.h"

namespace norn::net::status {
namespace {

// A node reports -1 for a lag that it does not know.
std::optional<int64_t> KnownLag(const std::string& text) {
  const std::optional<int64_t> lag = ParseInt64(text);
  return lag >= 0 ? lag : std::nullopt;
}

std::string StandbyLine(const ClusterStatus& status, const StandbyLink& link) {
  const std::string& own = status.nodes[link.node].name;
  std::string lag = link.lag_s ? fmt::format("{} s behind", *link.lag_s) : "its lag is unknown";
  // A standby without a link cannot know what its source has written since.
  if (link.lag_bytes > 0 && (link.is_source || link.state == "streaming"))
    lag += fmt::format(" ({})", BytesText(*link.lag_bytes));
  return fmt::format("The standby {} of {} is {}, and {}.", link.is_source ? link.peer : own,
                     link.is_source ? own : link.peer, link.state, lag);
}

std::vector<Step> StandbySteps(const StandbyLink& link) {
  if (link.is_source) {
    return {
        {"Ask the standby for its status. One that was removed stays listed for "
         "repl-backlog-ttl."}};
  }
  if (link.state == "blocked") {
    return {{"Check that the address leads to the right source, and that the source has its data. "
             "The standby refuses a full sync that would lose writes."},
            {"If the source's data is the one to keep, repeat REPLICAOF with FORCE.",
             {},
             "the writes that only the standby has. A node with files saves them aside"}};
  }
  return {{"Ask the source for its status, and repair the network to it. The standby serves reads "
           "meanwhile."},
          {"If the source is lost, make sure that no client reaches it, and send the standby "
           "REPLICAOF NO ONE FORCE.",
           {},
           "the writes that the standby has not received"}};
}

}  // namespace

std::vector<StandbyLink> StandbyLinks(const ClusterStatus& status) {
  std::vector<StandbyLink> links;
  for (size_t i = 0; i < status.nodes.size(); ++i) {
    const NodeReport& report = status.nodes[i].report;
    if (report.is_standby()) {
      links.push_back(
          {.node = i,
           .peer = AddressText(report.Text("master_host"), report.Number("master_port")),
           .state = report.Text("standby_state"),
           .lag_s = KnownLag(report.Text("standby_lag_seconds")),
           .lag_bytes = KnownLag(report.Text("standby_lag_bytes"))});
    }
    for (InfoFields& standby : report.NumberedLines("standby")) {
      links.push_back({.node = i,
                       .is_source = true,
                       .peer = standby["id"],
                       .state = standby["state"],
                       .lag_s = KnownLag(standby["lag_seconds"]),
                       .lag_bytes = KnownLag(standby["lag_bytes"])});
    }
  }
  return links;
}

std::vector<std::string> StandbyLines(const ClusterStatus& status) {
  std::vector<std::string> lines;
  for (const StandbyLink& link : StandbyLinks(status)) lines.push_back(StandbyLine(status, link));
  return lines;
}

void FindStandbyProblems(ClusterStatus& status) {
  for (const StandbyLink& link : StandbyLinks(status)) {
    if (link.state != "down" && link.state != "blocked") continue;
    std::string text = StandbyLine(status, link);
    const std::string error = status.nodes[link.node].report.Text("master_link_error");
    if (!link.is_source && !error.empty()) text += fmt::format(" (master_link_error: {})", error);
    status.problems.push_back({Problem::Severity::kDegraded,
                               link.state == "down" ? "standby-down" : "standby-blocked",
                               std::move(text), StandbySteps(link)});
  }
}

}  // namespace norn::net::status
