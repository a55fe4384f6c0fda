#include "server/process/earlier_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ranges>
#include <vector>

#include "engine/base/glob.h"
#include "net/status/tool/bundle.h"

namespace norn::server {
namespace {

constexpr uint64_t kEarlierLogReadBytes = 1 << 20;
constexpr size_t kEarlierLinesBytesMax = 32 << 10;
constexpr size_t kEarlierLineBytesMax = 2048;

// Globs for whole messages. They cover what `norn-sim explain` reads of a norn log (scenarios/tools/explain/log_lines.cc).
// clang-format off
constexpr std::string_view kKnownMessages[] = {
    // The start.
    "norn is starting: version=*, just started", "Running mode=*, port=*, PID: *", "Node configuration loaded, I'm *",
    "No cluster configuration found, I'm *", "Done loading RDB, keys loaded: *.", "DB loaded from * seconds, * keys",
    "Ready to accept connections ???", "Ready to accept connections unix", "This node is a witness: it only votes.",
    "This node is only an endpoint: it holds no data and does not vote.", "This node has no slots, and follows no primary.",
    "This primary starts without its data, which its * can take over", "*.rdb: Can't handle RDB format version *",
    // The end.
    "Received SIG* scheduling shutdown...", "You insist... exiting now.", "User requested shutdown...", "User requested shutdown... (*)",
    "Waiting * before shutting down.", "Saving the final RDB snapshot before exiting.", "Errors trying to shut down the server: *",
    "Shutdown manually aborted.", "norn is now ready to exit, bye bye...",
    // Trouble of the machine.
    "This node stood still for * milliseconds: it was paused*", "Error writing to the AOF file: *", "Error saving the snapshot: *",
    "Background saving error: *", "Can't persist the append-only log under *", "A value cannot be read from tier-dir: *",
    "Could not save the cluster config file: *", "The disk of the cluster config file takes *", "Asynchronous AOF fsync is taking too long*",
    // The cluster.
    "Cluster state changed: ok", "Cluster state changed: fail", "NODE * possibly failing.", "Marking node * as failing (quorum reached).*",
    "FAIL message received about *", "Clear FAIL state for node *: is reachable again.", "This node reaches * majority*votes*",
    "Address updated for node *, now *", "Node hard reset, now I'm *", "Cluster reset (user request).",
    "Configuration change detected. Reconfiguring myself as a replica of *", "Migrating to orphaned primary *",
    // Elections.
    "Currently unable to failover: *", "Failover auth granted to * for epoch *",
    "Ballot * denied by *; it promised *", "Failover election won, epoch *", "Confirmed as primary, epoch *",
    "Manual failover user request accepted.", "Forced failover user request accepted.",
    "Manual failover requested by *.", "Manual failover timed out.", "Taking over the primary (user request).",
    "All primary replication stream processed, manual failover can start.", "The dataset belongs to another shard: *",
    "Node * replaced node * in epoch * The outage lasted * milliseconds, counted from *",
    // Replication.
    "REPLICAOF * enabled (user request from *)", "PRIMARY MODE enabled (*)", "Connecting to PRIMARY *", "Connection with primary lost: *",
    "Error condition on connection to PRIMARY *", "Handshake with the primary failed: *", "Primary replied to PING, replication can continue...",
    "Primary is currently unable to PSYNC but should be in the future: *", "Full resync from primary: *",
    "PRIMARY <-> REPLICA sync: finished with success, *", "Successful partial resynchronization with primary.",
    "Replica * asks for synchronization: a full resynchronization is needed", "Partial resynchronization of replica * accepted, *",
    "Replica * cannot resume: it is at offset *", "Synchronization with replica * succeeded", "Connection with replica * lost.",
    "Disconnecting timedout replica (*", "Replica * scheduled to be closed ASAP for overcoming of output buffer limits.",
    // What a failover has lost.
    "Term * of shard * begins at offset *", "Term * of shard * has writes up to offset *", "No longer the primary of shard *: its acknowledged *",
    "The old primary's stream was last heard * milliseconds ago.", "Discarding * bytes of * that the new primary lacks: *",
    // Synchronous replication.
    "In-sync set * of term * is agreed: *", "Synchronous replication of this shard has ended*", "Synchronous replication needs every node *",
    "Fewer synchronous replicas answer *", "Enough synchronous replicas answer again*", "Writes are not committed after offset *",
    "Writes are committed again, up to offset *", "This primary may lack acknowledged writes: *", "A voter denied this replica's election: *",
    "This node leads by an operator's order *", "This node leads as the furthest copy*", "The shard started again without this node's keys. *",
    "Uncommitted writes are replaced by the new primary's data: *",
};

// Globs for the lines of a crash report (server/env/crash_report.cc), which have no prefix.
constexpr std::string_view kCrashReportLines[] = {
    "=== NORN CRASH REPORT: process [0-9]* crashed by signal: [0-9]*", "*stack overflow: the address lies in the guard page of *",
    "stack of thread [0-9]*:", "  at 0x[0-9a-f]* *", "  #[0-9]* 0x[0-9a-f]* *", "=== END OF NORN CRASH REPORT",
};

// The text around the message in each form of server/env/log_line.h. `head` is a glob for the text before `opens`.
struct MessageFrame {
  std::string_view head, opens, closes;
};
constexpr MessageFrame kMessageFrames[] = {
    {"[0-9]*:[MS] *[0-9]", " * ", ""},
    {"[0-9]*:[MS] *[0-9]", " # ", ""},
    {"[0-9]*:signal-handler (*[0-9]", ") ", ""},
    {"pid=*", " message=\"", "\""},
    {"{\"pid\":*", ",\"message\":\"", "\"}"},
};
// clang-format on

// Returns the message of a line of the log, or "" if the line has none of the log's forms.
std::string_view MessageOfLogLine(std::string_view line) {
  for (const auto& [head, opens, closes] : kMessageFrames) {
    const size_t at = line.find(opens);
    // The marks of levels end a legacy line's prefix, so a later mark is part of the message.
    if (at == std::string_view::npos || line.find_first_of("*#") < at ||
        !GlobMatch(head, line.substr(0, at)))
      continue;
    const std::string_view rest = line.substr(at + opens.size());
    if (rest.ends_with(closes)) return rest.substr(0, rest.size() - closes.size());
  }
  return {};
}

bool IsKnownLogLine(std::string_view line) {
  if (line.size() > kEarlierLineBytesMax) return false;
  const std::string_view message = MessageOfLogLine(line);
  const auto matches = [text = message.empty() ? line : message](std::string_view glob) {
    return GlobMatch(glob, text);
  };
  return message.empty() ? std::ranges::any_of(kCrashReportLines, matches)
                         : std::ranges::any_of(kKnownMessages, matches);
}

// Returns the last whole lines of a regular file. Reading a pipe or a terminal would take another reader's input, or block.
std::string ReadEndOfLog(const std::string& path) {
  std::error_code error;
  const uint64_t size = std::filesystem::file_size(path, error);
  if (error) return {};
  std::string text(std::min(size, kEarlierLogReadBytes), '\0');
  std::ifstream in(path, std::ios::binary);
  in.seekg(static_cast<std::streamoff>(size - text.size()));
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!in) return {};
  return text.size() == size ? text : text.substr(std::min(text.find('\n'), text.size()));
}

}  // namespace

std::string KnownLogLines(std::string_view text) {
  std::vector<std::string_view> lines;
  for (const auto line : std::views::split(text, '\n')) {
    if (!line.empty()) lines.emplace_back(line);
  }
  std::vector<std::string_view> known;  // the last first
  size_t bytes = 0;
  size_t others = 0;
  for (const std::string_view line : lines | std::views::reverse) {
    if (!IsKnownLogLine(line)) {
      ++others;
      continue;
    }
    bytes += line.size() + 1;
    if (bytes > kEarlierLinesBytesMax) break;
    known.push_back(line);
  }
  if (known.empty()) return {};
  std::string result;
  for (const std::string_view line : known | std::views::reverse) result.append(line).append("\n");
  return fmt::format("{}{} {} others are left out, as they may hold clients' data.\n", result,
                     net::status::kEarlierLinesRemark, others);
}

LogWithEarlierLines::LogWithEarlierLines(LogFile& log)
    : log_(log), earlier_lines_(KnownLogLines(ReadEndOfLog(log.path()))) {}

}  // namespace norn::server
