#pragma once
// A status as an HTML page without outside resources. Pure.

#include <deque>
#include <map>
#include <optional>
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
    // Each is nullopt if a node that counts for it has not answered.
    std::optional<int64_t> ops_per_second = {};  // of all primaries
    std::optional<int64_t> lag_bytes = {};       // the greatest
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
// It changes only what differs, so that a table keeps its scroll position, and a command that is being copied keeps its selection.
inline constexpr std::string_view kRefreshScript = R"(function update(shown, fresh) {
  if (shown.isEqualNode(fresh)) return;
  if (shown.nodeName !== fresh.nodeName) return shown.replaceWith(fresh);
  if (shown.nodeType === Node.TEXT_NODE) return shown.replaceData(0, shown.length, fresh.data);
  for (const name of shown.getAttributeNames()) if (!fresh.hasAttribute(name)) shown.removeAttribute(name);
  for (const {name, value} of fresh.attributes) shown.setAttribute(name, value);
  const old = [...shown.childNodes], wanted = [...fresh.childNodes];
  // The equal children at the end stay, so that a new or removed child before them shifts none.
  let end = null;
  while (old.length && wanted.length && old.at(-1).isEqualNode(wanted.at(-1))) {
    end = old.pop();
    wanted.pop();
  }
  wanted.forEach((child, i) => i < old.length ? update(old[i], child) : shown.insertBefore(child, end));
  for (const child of old.slice(wanted.length)) child.remove();
}
async function refresh() {
  try {
    const response = await fetch('/', {signal: AbortSignal.timeout(5000)});
    const page = new DOMParser().parseFromString(await response.text(), 'text/html');
    update(document.querySelector('main'), page.querySelector('main'));
    document.title = page.title;
    document.body.className = '';
  } catch {
    document.title = 'out of date';
    document.body.className = 'stale';
  }
  setTimeout(refresh, 1000);
}
setTimeout(refresh, 1000);
)";

}  // namespace norn::net::status
