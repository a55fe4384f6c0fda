#include "net/status/tool/status_web.h"

#include <array>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include "engine/base/check.h"
#include "engine/base/words.h"
#include "engine/fiber/spawn.h"
#include "net/status/tool/status_page.h"
#include "net/wire/accept_loop.h"
#include "net/wire/address_text.h"
#include "net/wire/http.h"
#include "net/wire/http_head.h"
#include "net/wire/write_all.h"

namespace norn::net::status {
namespace {

constexpr Duration kSurveyPause = Duration::Seconds(1);
constexpr Duration kBrowserTime = Duration::Seconds(5);
constexpr size_t kBrowsersMax = 128;
constexpr std::string_view kPageHeaders =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; connect-src 'self'; "
    "style-src 'unsafe-inline'; img-src data:; frame-ancestors 'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n";

// Any other name may be that of a site which has pointed it here (DNS rebinding). A tunnel may change the port.
bool NamesLoopback(std::string_view header) {
  const std::string host = Lower(HostOfAddress(header));
  return host == "127.0.0.1" || host == "localhost" || host == "::1";
}

HttpResponse PageResponse(std::string_view head, const std::string& page) {
  if (head.size() >= kHttpHeadBytesMax)
    return {.status = 431, .body = "the head of the request is too long\n"};
  const std::optional<HttpRequest> request = HttpRequest::Parse(head);
  if (!request) return {.status = 400, .body = "not an HTTP request\n"};
  if (!NamesLoopback(request->Header("host")))
    return {.status = 403, .body = "open this page as 127.0.0.1 or localhost\n"};
  if (request->method != "GET" && request->method != "HEAD")
    return {.status = 405, .body = "GET only\n"};
  if (request->path == kRefreshPath)
    return {.type = "text/javascript", .body = std::string(kRefreshScript)};
  if (request->path != "/") return {.status = 404, .body = "not found\n"};
  return {.type = "text/html; charset=utf-8", .body = page, .more_headers = kPageHeaders};
}

void ServeBrowser(std::unique_ptr<env::Stream> stream, const std::string& page, Instant until) {
  std::string head;
  if (!ReadHttpHead(stream, until, head)) return;
  const HttpResponse response = PageResponse(head, page);
  if (!WriteAll(*stream, response.Head() + (head.starts_with("HEAD ") ? "" : response.body), until))
    return;
  stream->ShutdownWrite();
  // Waits for the browser to close, so that unread input does not reset the connection.
  std::array<char, kHttpHeadBytesMax> rest;
  stream->Read(rest, until);
}

}  // namespace

void ServeStatusPage(env::Env& env, const Target& target, env::Listener& listener) {
  CHECK(NamesLoopback(listener.LocalAddress()));
  CHECK(!target.wants_prefixes);  // the page has no login
  Timeline timeline;
  std::vector<NodeAddress> known;
  std::string page;
  size_t browsers = 0;
  const auto survey = [&] {
    const std::deque<NodeReport> reports = SurveyNodes(env, target, known);
    const ClusterStatus status = StatusOf(target, reports, env.clock().Wall());
    timeline.Add(status);
    page = StatusPage(status, &timeline);
    if (!status.nodes.empty()) known.clear();
    for (const NodeStatus& node : status.nodes) {
      // The target may be a load balancer, with another node behind it each time.
      if (node.has_answered() && node.report.at.address != target.address)
        known.push_back(node.report.at);
    }
  };
  const auto accept = [&](std::unique_ptr<env::Stream> accepted) {
    if (browsers == kBrowsersMax) return;
    ++browsers;
    SpawnFiber(env.executor(), [&, stream = std::move(accepted)]() mutable {
      ServeBrowser(std::move(stream), page, env.clock().Now() + kBrowserTime);
      --browsers;
    });
  };
  survey();
  SpawnFiber(env.executor(), [&] { RunAcceptLoop(env, listener, accept); });
  for (;;) {
    env.executor().Park(env.clock().Now() + kSurveyPause);
    survey();
  }
}

}  // namespace norn::net::status
