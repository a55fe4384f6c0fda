#include "net/status/tool/bundle.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <utility>
#include <vector>
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/config/config.h"
#include "engine/config/words.h"
#include "net/cluster/flight_recorder.h"
#include "net/peer/rpc.h"
#include "net/status/tool/status_page.h"
#include "net/status/tool/status_text.h"

namespace norn::net::status {
namespace {

constexpr size_t kCollectedAtOnce = 8;
// A node writes its recording once a second.
constexpr Duration kRecorderDelay = Duration::Millis(1100);

// Returns the options that differ from their defaults. One that norn does not know may be a secret, as may a URL with a user.
std::string SettingsText(const Reply& pairs) {
  std::map<std::string_view, std::string> lines;
  for (size_t i = 0; i + 1 < pairs.elements.size(); i += 2) {
    const config::Row* const row = config::FindOption(pairs.elements[i].text);
    const std::string& value = pairs.elements[i + 1].text;
    if (row == nullptr || row->Has(config::kSensitive) || row->name.starts_with("s3-") ||
        value.find('@') != std::string::npos)
      continue;
    if (value == config::Format(*row, config::Defaults())) continue;
    config::Options options = config::Defaults();
    const std::vector<std::string> words = row->Has(config::kMulti) && !value.empty()
                                               ? config::SplitAtBlanks(value)
                                               : std::vector{value};
    // The role is in the layout, and a cluster refuses it here.
    const bool loads = row->name != "replicaof" && config::Assign(*row, words, options).empty();
    std::string line = fmt::format("{}{}", loads ? "" : "# ", row->name);
    for (const std::string& word : words) line += " " + QuoteWord(word);
    lines[row->name] = line + "\n";
  }
  std::string text;
  for (const auto& [name, line] : lines) text += line;
  return text;
}

std::string ListingText(const ClusterStatus& status) {
  std::string text;
  for (const LayoutNode& node : status.layout.nodes) {
    cluster::AppendNodeLine(node.line, cluster::NodeLineForm::kFile, text);
    text += '\n';
  }
  return text;
}

class NodeCollector {
 public:
  NodeCollector(env::Disk& disk, ServerLink& link, std::string directory)
      : disk_(disk), link_(link), directory_(std::move(directory)) {}

  // Returns what it has collected, in words.
  absl::StatusOr<std::string> Run(const NodeReport& report) {
    status_.Update(disk_.MakeDir(directory_));
    std::string info;
    for (const auto& [name, value] : report.fields) info += fmt::format("{}:{}\n", name, value);
    Write("info.txt", info);
    if (const Reply pairs = link_.Ask({"CONFIG", "GET", "*"}); Succeeded(pairs))
      Write(kBundleSettingsFile, settings_ = SettingsText(pairs));
    const Reply log = link_.Ask({"NODERECORDS", "LOG"});
    std::string collected =
        "settings only. Copy its log, and any directory flight, to " + directory_;
    if (Succeeded(log)) {
      Write(kBundleLogFile, log.text);
      lacks_earlier_log_ = !log.text.contains(kEarlierLinesRemark);
      collected = fmt::format(
          "settings, log {}{}, and {} bytes of recordings",
          lacks_earlier_log_ ? "of this process alone" : "with the end of the earlier process's",
          log.text.contains(kMissingLinesRemark) ? ", without its middle" : "", CopyRecordings());
    }
    if (!status_.ok()) return status_;
    return collected;
  }

  const std::string& settings() const { return settings_; }
  bool lacks_earlier_log() const { return lacks_earlier_log_; }

 private:
  // A command that a server lacks is no failure of the bundle.
  bool Succeeded(const Reply& reply) {
    if (reply.IsError() && !reply.text.starts_with("ERR unknown command"))
      status_.Update(absl::UnavailableError(QuoteWord(reply.text)));
    return !reply.IsError();
  }

  void Write(std::string_view name, const std::string& text) {
    status_.Update(disk_.Replace(fmt::format("{}/{}", directory_, name), text));
  }

  uint64_t CopyRecordings() {
    const Reply names = link_.Ask({"NODERECORDS", "LIST"});
    if (!Succeeded(names) || names.elements.empty()) return 0;
    const std::string folder = fmt::format("{}/{}", directory_, FlightRecorder::kFolder);
    status_.Update(disk_.MakeDir(folder));
    uint64_t bytes = 0;
    for (const Reply& name : names.elements) {
      if (FlightRecorder::IsFileName(name.text))
        bytes += CopyRecording(name.text, folder + "/" + name.text);
    }
    return bytes;
  }

  uint64_t CopyRecording(const std::string& name, const std::string& path) {
    const auto file = disk_.Open(path, env::OpenMode::kCreateOrTrim);
    absl::Status written = file.status();
    uint64_t offset = 0;
    while (written.ok()) {
      const Reply part = link_.Ask({"NODERECORDS", "READ", name, std::to_string(offset)});
      if (!Succeeded(part) || part.text.empty()) break;
      written = (*file)->Write(offset, part.text);
      offset += part.text.size();
    }
    status_.Update(written);
    if (offset == 0) status_.Update(disk_.Remove(path));
    return offset;
  }

  env::Disk& disk_;
  ServerLink& link_;
  const std::string directory_;
  std::string settings_;
  bool lacks_earlier_log_ = false;
  absl::Status status_;
};

}  // namespace

absl::Status WriteBundle(env::Env& env, const Target& target, const ClusterStatus& status,
                         const std::string& directory,
                         const std::function<void(const std::string&)>& tell) {
  env::Disk& disk = env.disk();
  const auto path = [&directory](std::string_view name) {
    return fmt::format("{}/{}", directory, name);
  };
  if (const auto names = disk.List(directory); names.ok() && !names->empty())
    return absl::AlreadyExistsError(directory + " is not empty");
  absl::Status result = disk.MakeDir(directory);
  result.Update(disk.MakeDir(path(kBundleNodesDirectory)));
  if (!result.ok()) return result;
  ClusterStatus shared = status;
  shared.prefixes.reset();
  shared.prefixes_are_late = false;
  result.Update(disk.Replace(path("status.txt"), StatusText(shared)));
  result.Update(disk.Replace(path("status.html"), StatusPage(shared)));
  result.Update(disk.Replace(path(kBundleStatusFile), StatusJson(shared)));
  if (status.layout.is_cluster)
    result.Update(disk.Replace(path(kBundleLayoutFile), ListingText(status)));
  env.executor().Park(env.clock().Now() + kRecorderDelay);
  const std::vector<NodeRow> rows = NodeRows(status);
  std::map<size_t, std::string> settings;  // by row
  bool lacks_earlier_log = false;
  const auto collect = [&](size_t row) {
    const NodeStatus& node = status.nodes[rows[row].node];
    std::string name = node.name;
    std::ranges::replace_if(
        name,
        [](char c) { return c != '.' && !absl::ascii_isalnum(static_cast<unsigned char>(c)); },
        '_');
    if (!node.has_answered())
      return tell(fmt::format("{}: nothing, as it is {}", name, NameOf(node.state)));
    auto link = ServerLink::Open(env, target.dialer, node.report.at.address);
    absl::StatusOr<std::string> collected = link.ok() ? absl::UnknownError("") : link.status();
    if (link.ok()) {
      NodeCollector collector(disk, *link, path(kBundleNodesDirectory) + "/" + name);
      collected = collector.Run(node.report);
      if (!collector.settings().empty()) settings[row] = collector.settings();
      lacks_earlier_log |= collector.lacks_earlier_log();
    }
    tell(
        fmt::format("{}: {}", name,
                    collected.ok() ? std::string_view(*collected) : MessageOf(collected.status())));
    result.Update(collected.status());
  };
  AskAll(env.executor(), rows.size(), collect, kCollectedAtOnce);
  if (lacks_earlier_log) {
    tell(
        "A node finds the log of its earlier process only in its logfile. If one without it has "
        "restarted since the incident, add that log to its directory as a .log file.");
  }
  if (MessageOf(result).starts_with("\"NOPERM"))
    tell("The user needs +noderecords +config|get. Remove the directory before you try again.");
  if (!settings.empty())
    result.Update(disk.Replace(path(kBundleSettingsFile), settings.begin()->second));
  if (std::ranges::none_of(status.nodes, &NodeStatus::has_answered))
    result.Update(absl::UnavailableError("no node can be reached from here"));
  return result;
}

}  // namespace norn::net::status
