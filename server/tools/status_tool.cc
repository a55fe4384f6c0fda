#include "server/tools/status_tool.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <algorithm>
#include <cerrno>
#include <fstream>
#include <string_view>
#include "engine/base/number.h"
#include "engine/base/status.h"
#include "net/status/tool/bundle.h"
#include "net/status/tool/status_page.h"
#include "net/status/tool/status_text.h"
#include "net/status/tool/status_web.h"
#include "server/env/errno_status.h"
#include "server/process/signals.h"
#include "server/tools/tool_dialer.h"
#include "server/tools/tool_node.h"

namespace norn::server {
namespace {

using net::status::Verdict;

bool IsPortNumber(std::string_view text) {
  return ParseUint64(text).value_or(UINT64_MAX) <= UINT16_MAX;
}

// There is a connection to every node at once.
void RaiseOpenFilesLimit() {
  rlimit limit = {};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

// Prints the error, and returns the exit code for it.
int FailStatusTool(const absl::Status& error) {
  fmt::print(stderr, "norn-server: {}\n", MessageOf(error));
  return static_cast<int>(Verdict::kDown);
}

int ReportStatus(env::Env& env, const ToolCall& call, const net::status::Target& target) {
  if (call.Has("--web")) {
    const auto listener = env.network().Listen("127.0.0.1:" + call.Value("--web"), {});
    if (!listener.ok()) return FailStatusTool(listener.status());
    PrintLine(fmt::format("The status of {} is at http://{}/ until you press ctrl-C.",
                          target.address, (*listener)->LocalAddress()));
    net::status::ServeStatusPage(env, target, **listener);
  }
  const auto reports = net::status::SurveyNodes(env, target);
  const net::status::ClusterStatus status =
      net::status::StatusOf(target, reports, env.clock().Wall());
  std::fputs((call.Has("--json") ? StatusJson(status) : StatusText(status)).c_str(), stdout);
  std::fflush(stdout);
  if (const std::string path = call.Value("--html"); !path.empty()) {
    std::ofstream file(path, std::ios::binary);
    if (!(file << StatusPage(status) << std::flush))
      return FailStatusTool(ErrnoStatus(errno, path));
  }
  const std::string bundle = call.Value("--bundle");
  if (!bundle.empty() && status.verdict != Verdict::kUnreachable) {
    const auto tell = [](const std::string& line) { fmt::print(stderr, "{}\n", line); };
    const absl::Status written = WriteBundle(env, target, status, bundle, tell);
    if (!written.ok())
      return FailStatusTool({written.code(), fmt::format("--bundle: {}", MessageOf(written))});
    tell("The bundle is written. Next: norn-sim explain " + bundle);
  }
  return static_cast<int>(std::min(status.verdict, Verdict::kDown));
}

absl::Status CheckStatusCall(const ToolCall& call) {
  const std::string& address = call.login.servers.front().address;
  if (!address.starts_with("unix:") && !IsPortNumber(address.substr(address.rfind(':') + 1)))
    return absl::InvalidArgumentError("the address has no valid port");
  for (const std::string_view flag : {"--html", "--bundle"}) {
    if (call.Has(flag) && (call.Value(flag).empty() || call.Value(flag).starts_with("--")))
      return absl::InvalidArgumentError(fmt::format("{} needs a value", flag));
  }
  if (!call.Has("--web")) return absl::OkStatus();
  if (call.Has("--json") || call.Has("--html") || call.Has("--bundle"))
    return absl::InvalidArgumentError("--web does not go with --json, --html or --bundle");
  return IsPortNumber(call.Value("--web")) ? absl::OkStatus()
                                           : absl::InvalidArgumentError("--web needs a port");
}

}  // namespace

absl::StatusOr<int> RunStatus(const ToolCall& call, const config::Config& config) {
  if (absl::Status status = CheckStatusCall(call); !status.ok()) return status;
  IgnoreNuisanceSignals();
  RaiseOpenFilesLimit();
  ::umask(::umask(0) | S_IRWXO);  // the page of --html is as private as a bundle
  return RunWithIdleNode(config, [&](Node& node) {
    ToolDialer dialer(node.env(), config, call.login);
    if (absl::Status status = dialer.Prepare(); !status.ok()) return FailStatusTool(status);
    const net::status::Target target{.address = call.login.servers.front().address,
                                     .dialer = dialer.ForLinks(),
                                     .tls = dialer.nodes_use_tls(),
                                     .wants_prefixes = !call.Has("--web")};
    return ReportStatus(node.env(), call, target);
  });
}

}  // namespace norn::server
