#include "server/tools/status_tool.h"

#include <fmt/format.h>
#include <sys/resource.h>
#include <algorithm>
#include <cerrno>
#include <fstream>
#include <string_view>
#include <utility>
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

absl::Status StatusUsage() {
  return absl::InvalidArgumentError(
      "usage: norn-server --status HOST:PORT [--json] [--html FILE] [--bundle DIR] [CONFIG] "
      "[options]\n"
      "   or: norn-server --status HOST:PORT --web PORT [CONFIG] [options]");
}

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

int ReportStatus(env::Env& env, const StatusRequest& request, const net::status::Target& target) {
  if (request.web_port) {
    const auto listener = env.network().Listen("127.0.0.1:" + *request.web_port, {});
    if (!listener.ok()) return FailStatusTool(listener.status());
    PrintLine(fmt::format("The status of {} is at http://{}/ until you press ctrl-C.",
                          target.address, (*listener)->LocalAddress()));
    net::status::ServeStatusPage(env, target, **listener);
  }
  const auto reports = net::status::SurveyNodes(env, target);
  const net::status::ClusterStatus status =
      net::status::StatusOf(target, reports, env.clock().Wall());
  std::fputs((request.json ? StatusJson(status) : StatusText(status)).c_str(), stdout);
  std::fflush(stdout);
  if (request.html_file) {
    std::ofstream file(*request.html_file, std::ios::binary);
    if (!(file << StatusPage(status) << std::flush))
      return FailStatusTool(ErrnoStatus(errno, *request.html_file));
  }
  if (request.bundle_directory && status.verdict != Verdict::kUnreachable) {
    const auto tell = [](const std::string& line) { fmt::print(stderr, "{}\n", line); };
    const absl::Status written = WriteBundle(env, target, status, *request.bundle_directory, tell);
    if (!written.ok())
      return FailStatusTool({written.code(), fmt::format("--bundle: {}", MessageOf(written))});
    tell("The bundle is written. Next: norn-sim explain " + *request.bundle_directory);
  }
  return static_cast<int>(std::min(status.verdict, Verdict::kDown));
}

}  // namespace

absl::StatusOr<std::optional<StatusRequest>> TakeStatusRequest(std::vector<std::string>* args) {
  const auto flag = std::ranges::find(*args, "--status");
  if (flag == args->end()) return std::optional<StatusRequest>();
  if (flag + 1 == args->end() || flag[1].find(':') == std::string::npos) return StatusUsage();
  StatusRequest request{.address = flag[1]};
  if (!request.address.starts_with("unix:") &&
      !IsPortNumber(request.address.substr(request.address.rfind(':') + 1)))
    return StatusUsage();
  args->erase(flag, flag + 2);
  request.json = std::erase(*args, "--json") > 0;
  for (const auto& [name, value] :
       {std::pair("--web", &request.web_port), std::pair("--html", &request.html_file),
        std::pair("--bundle", &request.bundle_directory)}) {
    const auto at = std::ranges::find(*args, name);
    if (at == args->end()) continue;
    if (at + 1 == args->end() || at[1].empty() || at[1].starts_with("--")) return StatusUsage();
    *value = at[1];
    args->erase(at, at + 2);
  }
  const bool has_output = request.json || request.html_file || request.bundle_directory;
  if (request.web_port && (has_output || !IsPortNumber(*request.web_port))) return StatusUsage();
  return std::optional(std::move(request));
}

int RunStatusTool(const StatusRequest& request, const config::Config& config,
                  const ToolLogin& login) {
  IgnoreNuisanceSignals();
  RaiseOpenFilesLimit();
  return RunWithIdleNode(config, [&](Node& node) {
    ToolDialer dialer(node.env(), config, login);
    if (absl::Status status = dialer.Prepare(); !status.ok()) return FailStatusTool(status);
    const net::status::Target target{request.address, dialer.ForLinks(), dialer.nodes_use_tls()};
    return ReportStatus(node.env(), request, target);
  });
}

}  // namespace norn::server
