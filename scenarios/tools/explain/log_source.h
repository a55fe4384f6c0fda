#pragma once
// The log of one node as far as it matters here: lines with a meaning, changes of its role, and when it began and ended to speak.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/cluster/file/node_line.h"
#include "scenarios/tools/explain/entry/log_entry.h"
#include "scenarios/tools/explain/log_lines.h"

namespace norn::scenarios {

struct LogSource {
  static constexpr int64_t kNeverNs = INT64_MIN;

  struct Line {
    int64_t at_ns = 0;
    char role = '?';
    std::optional<LogMeaning> meaning;  // nullopt: it shows the role, or that the node was alive
    std::string text;
    int64_t before_ns = kNeverNs;  // of the line before it, whatever that says
  };

  std::string name;
  bool unnamed =
      false;  // nothing names it: `name` is its first role, with its process id if that helps
  std::vector<std::string> paths;
  std::vector<Line> lines;        // in the order of their times once all is read
  std::string id;                 // "": it does not say
  std::string former_id = {};     // until `id_ns`, when CLUSTER RESET HARD gave it the other
  std::string address;            // "host:port", ":port", ""
  std::string primary = {};       // the id of the one that it followed at first, if known
  int64_t id_ns = kNeverNs;       // of the first line that says its id
  int64_t last_id_ns = kNeverNs;  // and of the last one
  std::optional<int64_t> zone_s;
  int64_t last_ns = kNeverNs;
  int64_t log_begin_ns =
      INT64_MAX;         // of the first line that is not from a recording; set by JoinSources
  bool no_year = false;  // times are in kNoYear (calendar.h)
  bool no_date = false;  // and begin on its first day
  std::optional<bool> only_warnings = {};  // of the lines with a time
};

// What people paste: lines of one node or of several, told apart by
//   - the file, or what grep, tail, ansible, a shell's prompt or a collector put before the line or above it
//   - the process id: another one is another node, unless the last one has ended before, as at a restart
//   - "I'm ID"
//   - times that jump back or another role after a remark, where all process ids are 1, or as small as in containers
// Between them may be CLUSTER NODES, and remarks, which are counted. The newest line may come first.
class LogSources {
 public:
  // False: not one line of the text is of a node. Parts of one log come in the order of their times.
  bool Read(std::string_view path, std::string_view text);
  // Lines in order, addresses found. Called once, behind the last Read.
  std::vector<LogSource> Finish();

  // Of nodes.conf and CLUSTER NODES, wherever they stood.
  std::vector<cluster::NodeLine> TakeNodes() { return std::move(nodes_); }
  size_t skipped() const { return skipped_; }
  // Tells whether a remark of a bundle says that lines are left out.
  bool has_gaps() const { return has_gaps_; }

 private:
  struct Growing {
    LogSource source;
    int64_t pid = 0;
    char role = '?';
    size_t unsure = 0;           // lines at the end whose time is only known to the second
    size_t life = 0;             // its first line of this process
    int64_t won_ns = INT64_MAX;  // it won an election, and has not logged as a primary yet
    int64_t paused_ns = LogSource::kNeverNs;  // its last line before a second without any
    bool sentinel = false;
    char first_role = '?';
    std::string heading = {};  // the remark above its first line, if that is a name
  };
  using Parts = std::vector<Growing>;
  // A line of a node in the text that is being read.
  struct Pasted {
    LogEntry entry;
    std::string key;
    bool after_remark = false;
    std::string heading = {};
  };
  std::vector<Pasted> Parse(std::string_view path, std::string_view text);

  void Take(std::string_view path, const Pasted& pasted);
  Growing& PartOf(Parts& parts, const Pasted& pasted, const std::optional<LogMeaning>& meaning);
  // The process that just began is another node than the one before it.
  Growing& Split(Parts& parts, Growing& growing);

  std::map<std::string, Parts> sources_;
  std::vector<cluster::NodeLine> nodes_;
  size_t skipped_ = 0;
  bool has_gaps_ = false;
  std::map<std::pair<std::string, int64_t>, size_t>
      lines_left_;  // of this text, by key and process id
};

}  // namespace norn::scenarios
