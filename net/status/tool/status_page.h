#pragma once
// A status as an HTML page without outside resources. Pure.

#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include "net/status/tool/cluster_status.h"

namespace norn::net::status {

// What a series of surveys has shown.
struct Timeline {
  static constexpr size_t kKeptMax = 120;  // of each
  struct Sample {
    int64_t unix_ms = 0;
    int64_t ops_per_second = 0;  // of all nodes
    int64_t lag_bytes = 0;       // the greatest
  };

  // Notes the figures, and each change of the verdict or of a node's state.
  void Add(const ClusterStatus& status);

  std::deque<Sample> samples;
  std::deque<std::pair<int64_t, std::string>> events;  // with their Unix milliseconds
  std::map<std::string, std::string_view> states;      // the last ones, by subject
};

// With a timeline the page is live: it loads kRefreshScript from kRefreshPath, which fetches the page again and again.
std::string StatusPage(const ClusterStatus& status, const Timeline* timeline = nullptr);

inline constexpr std::string_view kRefreshPath = "/refresh.js";
inline constexpr std::string_view kRefreshScript = R"(async function refresh() {
  try {
    const response = await fetch('/', {signal: AbortSignal.timeout(5000)});
    const page = new DOMParser().parseFromString(await response.text(), 'text/html');
    const parts = [...page.querySelector('main').children];
    // A command that is being copied keeps its selection.
    if (getSelection().isCollapsed) document.querySelector('main').replaceChildren(...parts);
    document.title = page.title;
    document.body.className = getSelection().isCollapsed ? '' : 'held';
  } catch {
    document.body.className = 'stale';
  }
  setTimeout(refresh, 1000);
}
setTimeout(refresh, 1000);
)";

}  // namespace norn::net::status
