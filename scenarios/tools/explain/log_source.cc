#include "scenarios/tools/explain/log_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <span>
#include <utility>

#include "absl/strings/str_replace.h"
#include "engine/base/words.h"
#include "net/status/tool/bundle.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/entry/log_entry.h"
#include "scenarios/tools/explain/own_ids.h"

namespace norn::scenarios {
namespace {

using Fact = LogMeaning::Fact;

constexpr int64_t kSecondNs = 1'000'000'000;
// Clocks are set back by less.
constexpr int64_t kBackNs = kSecondNs;
// A winner logs its victory and changes its role within this time.
constexpr int64_t kPromotionNs = kSecondNs / 50;
// In containers every process has the id 1, or the same small one under a wrapper.
constexpr int64_t kWrappedPidMax = 32;
constexpr int64_t kDayNs = 86'400 * kSecondNs;
constexpr int64_t kHalfYearNs = 183 * 86'400 * kSecondNs;
constexpr int64_t kYearNs = 366 * 86'400 * kSecondNs;

std::string_view BaseName(std::string_view path) {
  return path.substr(std::min(path.rfind('/') + 1, path.size()));
}

// nodes.conf, or what CLUSTER NODES answers.
std::optional<cluster::NodeLine> NodeLineOf(std::string_view text) {
  std::vector<std::string> words;
  cluster::NodeLine line;
  if (text.find("connected") == std::string_view::npos || !SplitWords(text, &words) ||
      words.size() < 8) {
    return std::nullopt;
  }
  for (const size_t id : {0, 3}) words[id] = PaddedId(words[id]);
  if (!cluster::ParseNodeLine(words, false, line).ok()) return std::nullopt;
  return line;
}

bool IsWholeId(std::string_view word) {
  return word.size() == cluster::kNodeIdChars &&
         word.find_first_not_of("0123456789abcdef") == word.npos;
}

// "==> 7001.log <==" of tail, "db1 | CHANGED | rc=0 >>" of ansible, "[db1]# grep ..." of a shell. nullopt: no such line.
std::optional<std::string> SectionOf(std::string_view line) {
  if (line.starts_with("==> ") && line.ends_with(" <==")) {
    return std::string(LogNameOf(line.substr(4, line.size() - 8)));
  }
  // "## NODE ID" of a person.
  const std::string_view id = line.substr(line.rfind(' ') + 1);
  if (IsWholeId(id) && std::ranges::count(line, ' ') <= 2) return std::string(id);
  const size_t bar = line.find(" | ");
  if (bar != std::string_view::npos && line.ends_with(">>"))
    return std::string(line.substr(0, bar));
  const size_t end = line.find(']');
  const bool prompt = line.starts_with('[') && end != std::string_view::npos &&
                      end + 1 < line.size() && (line[end + 1] == '#' || line[end + 1] == '$');
  if (!prompt) return std::nullopt;
  const std::string_view host = line.substr(1, end - 1);
  // "root@localhost folder" does not tell nodes apart.
  return host.find_first_of("@ ") == std::string_view::npos ? std::string(host) : "";
}

// A server's logo, the stack of a crash report, and what people leave empty.
bool IsOrnament(std::string_view line) {
  return line.empty() || line.front() == ' ' || line.front() == '\t' ||
         line.find_first_not_of("-=_*#. ") == std::string_view::npos;
}

// What a line says of the node that wrote it; false: it says something else.
bool LearnOwn(const LogMeaning& meaning, LogSource& source) {
  const size_t colon = source.address.rfind(':');
  const std::string host = colon == std::string::npos ? "" : source.address.substr(0, colon);
  const std::string port = colon == std::string::npos ? "" : source.address.substr(colon);
  switch (meaning.fact) {
    case Fact::kOwnId:
      source.id = meaning.about.id;
      return true;
    case Fact::kOwnPort:
      source.address = host + ":" + meaning.details;
      return true;
    case Fact::kOwnIp:
      source.address = meaning.details + port;
      return true;
    case Fact::kPrimaryAddress:
    case Fact::kAddressOfOther:
    case Fact::kEvent:
      return false;
  }
  return false;
}

// Tells whether the last line with a meaning is a start that contains `mark`, and was over a moment ago. norn loads its data before
// it names itself, however long that takes.
bool StartedBefore(const LogSource& source, int64_t at_ns, std::string_view mark) {
  int64_t last_ns = LogSource::kNeverNs;
  for (auto line = source.lines.rbegin(); line != source.lines.rend(); ++line) {
    if (!line->meaning) continue;
    if (line->meaning->fact != Fact::kEvent) return false;
    last_ns = std::max(last_ns, line->at_ns);
    using enum Incident::Kind;
    if (std::ranges::count(std::array{kLoaded, kReady, kBeginsTerm, kIsWitness, kHasNoSlots},
                           line->meaning->kind))
      continue;
    const bool loads = line->at_ns < last_ns && line->text.starts_with("norn");
    return line->meaning->kind == Incident::Kind::kStarted &&
           (loads ? last_ns : line->at_ns) + 10 * kSecondNs > at_ns &&
           line->text.find(mark) != std::string::npos;
  }
  return false;
}

// Takes what a line says of its own node out of the meaning. A node names itself when it starts, so that line stands for a start
// whose own line is missing.
void TakeOwn(std::string_view message, int64_t at_ns, std::optional<LogMeaning>& meaning,
             LogSource& source) {
  const bool resets = message.starts_with("Node hard reset");
  const bool names_itself = meaning->fact == Fact::kOwnId && !resets;
  if (meaning->fact == Fact::kOwnId) {
    if (source.id != meaning->about.id) {
      source.former_id = source.id;
      source.id_ns = at_ns;
    }
    source.last_id_ns = at_ns;
  }
  if (LearnOwn(*meaning, source)) meaning.reset();
  if (resets) {
    meaning = LogMeaning{.kind = Incident::Kind::kReset};
  } else if (names_itself && !StartedBefore(source, at_ns, "")) {
    meaning = LogMeaning{.kind = Incident::Kind::kStarted};
  } else if (meaning && meaning->kind == Incident::Kind::kStarted &&
             message.starts_with("Server started") && StartedBefore(source, at_ns, "I'm ")) {
    meaning.reset();  // Redis 3 logs the two in this order
  }
}

// Tells whether the line shows a start, and the few before it are of that start too, as where `tail` has cut into it.
bool IsFirstStart(const LogMeaning& meaning, const LogEntry& entry, const LogSource& source) {
  const bool starts = meaning.fact == Fact::kOwnId ||
                      (meaning.fact == Fact::kEvent && meaning.kind == Incident::Kind::kStarted);
  return starts && source.id.empty() && !entry.no_time && !entry.no_date && !source.lines.empty() &&
         source.lines.front().at_ns + 10 * kSecondNs > entry.at_ns &&
         std::ranges::all_of(source.lines, [](const LogSource::Line& line) {
           return line.role != 'S' &&
                  (!line.meaning || line.meaning->kind == Incident::Kind::kLoaded ||
                   line.meaning->kind == Incident::Kind::kBeginsTerm);
         });
}

// Returns the time of the line in its log, and moves the log's end there. `unsure`: how many lines at the end still need a time.
int64_t Advance(LogSource& source, const LogEntry& entry, size_t& unsure) {
  int64_t at_ns = entry.at_ns;
  if (entry.no_time) {
    // One after the other, so that their order counts.
    at_ns = source.last_ns == LogSource::kNeverNs ? 0 : source.last_ns + 1;
    source.last_ns = at_ns;
  } else if (entry.whole_seconds) {  // what comes next was logged within a tenth of a second
    at_ns = source.last_ns == LogSource::kNeverNs ? at_ns : source.last_ns;
    ++unsure;
  } else {
    for (; unsure > 0; --unsure) {
      if (unsure <= source.lines.size()) {
        source.lines[source.lines.size() - unsure].at_ns = at_ns;
      }
    }
    if (entry.no_date && source.last_ns > kDayNs) {
      at_ns += (source.last_ns - at_ns + kDayNs / 2) / kDayNs * kDayNs;
    } else {
      source.zone_s = entry.zone_s;
      source.no_year = entry.no_year;
      source.no_date = entry.no_date;
    }
    // New Year's Eve.
    if (entry.no_year && source.last_ns != LogSource::kNeverNs &&
        source.last_ns - at_ns > kHalfYearNs)
      at_ns += kYearNs;
    source.last_ns = std::max(source.last_ns, at_ns);
    source.only_warnings = source.only_warnings.value_or(true) && entry.warning;
  }
  return at_ns;
}

// Returns when it happened. A pause is logged when it is over, and norn's crash report has no time.
int64_t TimeOfEvent(const LogEntry& entry, int64_t logged_ns, LogMeaning& meaning) {
  using Kind = Incident::Kind;
  if (meaning.fact != Fact::kEvent || logged_ns < kDayNs) return logged_ns;
  if (entry.no_time && (meaning.kind == Kind::kCrashed || meaning.kind == Kind::kStopped)) {
    meaning.amount = Incident::kUndated;
  }
  if (meaning.kind != Kind::kStoodStill || entry.no_time) return logged_ns;
  return logged_ns - std::min(meaning.amount * 1'000'000, kDayNs);
}

// Tells whether the node worked during the pause of which its last line tells. Then it was a jump of its clock.
bool RanDuring(const LogSource& source, int64_t paused_ns) {
  constexpr size_t kLinesMax = 20;
  constexpr int64_t kEdgeNs = kSecondNs / 5;
  const auto lines = std::span(source.lines).last(std::min(source.lines.size(), kLinesMax));
  return std::ranges::any_of(lines, [&](const LogSource::Line& line) {
    if (!line.meaning || line.at_ns <= paused_ns + kEdgeNs) return false;
    if (line.meaning->fact == Fact::kEvent && line.meaning->kind == Incident::Kind::kStarted)
      return true;
    // Other threads tell of trouble while the first one is blocked.
    return line.at_ns < source.last_ns - kEdgeNs &&
           line.meaning->kind < Incident::Kind::kOutOfMemory;
  });
}

// "(user request from 'id=7 addr=192.0.2.1:4 laddr=192.0.2.2:6379 ...')": a client's connection names this node's own address.
void LearnAddress(std::string_view message, LogSource& source) {
  constexpr std::string_view kName = " laddr=";
  const size_t at = message.find(kName);
  if (at == std::string_view::npos) return;
  const std::string_view rest = message.substr(at + kName.size());
  const std::string_view address = rest.substr(0, rest.find(' '));
  if (source.address.empty() && !address.starts_with("127.") && address.size() < 64) {
    source.address = std::string(address);
  }
}

// Returns the address, or "replica", "primary-4711" and the like.
std::string MadeUpName(const LogSource& source, char role, int64_t pid) {
  if (source.address.find(':') != std::string::npos && !source.address.ends_with(":6379") &&
      !source.address.ends_with(":26379"))
    return source.address.substr(source.address.starts_with(':') ? 1 : 0);
  const std::string name = role == 'M'   ? "primary"
                           : role == 'S' ? "replica"
                           : role == 'X' ? "sentinel"
                                         : "node";
  return pid > kWrappedPidMax ? fmt::format("{}-{}", name, pid) : name;
}

// Names of files are short; where that does not tell them apart, the folder does. A process id ("db[4711]") says less than a port.
void NameSources(std::vector<LogSource>& sources) {
  for (LogSource& source : sources) {
    const size_t colon = source.address.rfind(':');
    if (!source.name.ends_with(']') || colon == std::string::npos) continue;
    source.name = source.name.substr(0, source.name.rfind('[')) + source.address.substr(colon);
  }
  std::map<std::string, size_t> count;
  for (const LogSource& source : sources) ++count[std::string(BaseName(source.name))];
  for (LogSource& source : sources) {
    const std::string base(BaseName(source.name));
    const std::string_view folder =
        std::string_view(source.name).substr(0, source.name.size() - base.size());
    const std::string_view parent = BaseName(folder.substr(0, folder.rfind('/')));
    source.name = count[base] > 1 && !parent.empty() ? std::string(parent) : base;
  }
}

template <typename Change>
void ChangeTimes(LogSource& source, Change change) {
  const auto put = [&change](int64_t& at_ns) {
    at_ns = at_ns == LogSource::kNeverNs ? at_ns : change(at_ns);
  };
  for (LogSource::Line& line : source.lines) {
    put(line.at_ns);
    put(line.before_ns);
  }
  for (int64_t* at_ns : {&source.id_ns, &source.last_id_ns, &source.last_ns}) put(*at_ns);
}

// Puts logs that have times of day only on the day of the others, and those without a year into their year.
void AddDates(std::vector<LogSource>& sources) {
  const auto dated = std::ranges::find_if(
      sources, [](const LogSource& source) { return !source.no_date && source.last_ns > kDayNs; });
  for (LogSource& source : sources) {
    if (!source.no_date || dated == sources.end()) continue;
    const int64_t days = (dated->last_ns - source.last_ns + kDayNs / 2 + kYearNs) / kDayNs;
    ChangeTimes(source, [days](int64_t at_ns) { return at_ns + days * kDayNs - kYearNs; });
    source.no_date = false;
    source.no_year = dated->no_year;
  }
  const auto whole = std::ranges::find_if(sources, [](const LogSource& source) {
    return !source.no_year && source.last_ns != LogSource::kNeverNs;
  });
  for (LogSource& source : sources) {
    if (!source.no_year || whole == sources.end()) continue;
    ChangeTimes(source, [year = CalendarOf(whole->last_ns / kSecondNs).year](int64_t at_ns) {
      Calendar date = CalendarOf(at_ns / kSecondNs);
      date.year += year - kNoYear;
      return SecondsOf(date) * kSecondNs + at_ns % kSecondNs;
    });
  }
}

// Returns the line without what a browser, a chat or a table export adds.
std::string Cleaned(std::string_view raw) {
  std::string line = WithoutColours(raw);
  if (line.find_first_of("&\xc2\xe2") != std::string::npos)
    absl::StrReplaceAll(
        {{"\xc2\xa0", " "}, {"\xe2\x80\x99", "'"}, {"&lt;", "<"}, {"&gt;", ">"}, {"&#39;", "'"}},
        &line);
  // Markdown's bold print.
  if (line.size() > 4 && line.starts_with("**") && line.ends_with("**")) {
    line = line.substr(2, line.size() - 4);
  }
  // The end of an HTML element, or of a table's row.
  line.erase(std::min(line.find("</"), line.size()));
  line.erase(line.find_last_not_of(" \t,`|") + 1);
  return line;
}

// Finds a known message in a line whose beginning is cut or rewritten: "06:14:31.284 # Starting a failover election".
std::optional<LogEntry> CutEntry(std::string_view line) {
  constexpr size_t kPrefixMax = 160;
  for (size_t at = 1; at < std::min(line.size(), kPrefixMax); ++at) {
    // After a level, a colon, a bar or a time; a sentence that quotes a message is a remark.
    const size_t before = line.find_last_not_of(" \t", at - 1);
    if (line[at] == ' ' || before == at - 1 ||
        (before != line.npos &&
         std::string_view("#*-:|]>0123456789").find(line[before]) == line.npos)) {
      continue;
    }
    const std::optional<LogMeaning> meaning = MeaningOf(line.substr(at));
    if (!meaning) continue;
    LogEntry entry = EntryOfParts(line.substr(0, at), line.substr(at));
    if (!entry.no_time || !MeaningOf(line)) return entry;
  }
  if (!MeaningOf(line)) return std::nullopt;
  return EntryOfParts("", line);
}

// Tells whether a process logged `entry` before the line of its start, as it does some warnings. That is no sign of the process before.
bool PrecedesStart(const LogEntry& entry, const LogEntry& start) {
  constexpr int64_t kChecksNs = 5 * kSecondNs;  // of the system, on a busy machine
  return start.message.starts_with("oO0OoO0OoO0Oo") && entry.pid == start.pid && !entry.no_time &&
         entry.at_ns <= start.at_ns && start.at_ns < entry.at_ns + kChecksNs &&
         entry.message.starts_with("WARNING");
}

// Returns "sentinel-2" of "# sentinel-2" and "replica" of "replica log:". "": the remark is no name.
std::string HeadingOf(std::string_view remark) {
  constexpr size_t kHeadingMax = 32;
  constexpr std::string_view kMarks = " #*-=:`[]";
  remark.remove_prefix(std::min(remark.find_first_not_of(kMarks), remark.size()));
  for (const std::string_view end : {"", " logs", " log"}) {
    if (remark.ends_with(end)) remark.remove_suffix(end.size());
    remark = remark.substr(0, remark.find_last_not_of(kMarks) + 1);
  }
  const bool is_name = remark.size() <= kHeadingMax && std::ranges::count(remark, ' ') <= 1;
  return is_name ? std::string(remark) : "";
}

}  // namespace

std::vector<LogSources::Pasted> LogSources::Parse(std::string_view path, std::string_view text) {
  std::vector<Pasted> lines;
  std::string section(path == "-" ? "stdin" : LogNameOf(path)), heading;
  bool remark = false;
  const std::optional<std::string> rows = LinesOfCsv(text);
  if (rows) text = *rows;
  for (size_t at = 0; at < text.size();) {
    const size_t end = std::min(text.find('\n', at), text.size());
    const std::string line = Cleaned(text.substr(at, end - at));
    at = end + 1;
    if (std::optional<cluster::NodeLine> node = NodeLineOf(line)) {
      nodes_.push_back(*std::move(node));
      remark = true;
      continue;
    }
    std::optional<LogEntry> entry = ParseLogLine(line);
    if (!entry) entry = CutEntry(line);
    if (entry) {
      std::string key = entry->stream.empty() ? section : entry->stream;
      // A child that saves is no node. Only its errors count, as those of the last process that logged.
      if ((entry->role == 'C' && !entry->message.starts_with("oO0OoO0OoO0Oo")) ||
          entry->message.find(" in child") != std::string::npos) {
        if (lines.empty() || !MeaningOf(entry->message)) continue;
        entry->pid = 0;
        if (key.ends_with(']')) key = lines.back().key;
      }
      while (!lines.empty() && lines.back().key == key &&
             PrecedesStart(lines.back().entry, *entry)) {
        remark |= lines.back().after_remark;
        if (heading.empty()) heading = lines.back().heading;
        lines.pop_back();
      }
      lines.push_back({*std::move(entry), std::move(key), std::exchange(remark, false),
                       std::exchange(heading, "")});
      continue;
    }
    has_gaps_ |= line == net::status::kMissingLinesRemark;
    if (IsOrnament(line)) continue;
    remark = true;
    if (const std::optional<std::string> name = SectionOf(line)) {
      if (!name->empty()) section = *name;
    } else if (!line.starts_with("vars ")) {  // the end of nodes.conf
      ++skipped_;
      heading = HeadingOf(line);
    }
  }
  return lines;
}

bool LogSources::Read(std::string_view path, std::string_view text) {
  const size_t nodes = nodes_.size();
  std::vector<Pasted> lines = Parse(path, text);
  // Log viewers show the newest line first.
  size_t later = 0, earlier = 0;
  for (size_t i = 1; i < lines.size(); ++i) {
    const LogEntry& before = lines[i - 1].entry;
    const LogEntry& entry = lines[i].entry;
    if (lines[i].after_remark || lines[i].key != lines[i - 1].key || before.no_time ||
        entry.no_time || before.whole_seconds || entry.whole_seconds) {
      continue;
    }
    later += entry.at_ns > before.at_ns ? 1 : 0;
    earlier += entry.at_ns < before.at_ns ? 1 : 0;
  }
  if (earlier > 2 * later + 1) std::ranges::reverse(lines);
  lines_left_.clear();
  for (const Pasted& line : lines) ++lines_left_[{line.key, line.entry.pid}];
  for (const Pasted& line : lines) {
    --lines_left_[{line.key, line.entry.pid}];
    Take(path, line);
  }
  return !lines.empty() || nodes_.size() > nodes;
}

LogSources::Growing& LogSources::PartOf(Parts& parts, const Pasted& pasted,
                                        const std::optional<LogMeaning>& meaning) {
  const LogEntry& entry = pasted.entry;
  const bool sentinel = entry.role == 'X';
  const auto begin_part = [&]() -> Growing& {
    return parts.emplace_back(
        Growing{.source = {}, .pid = entry.pid, .sentinel = sentinel, .heading = pasted.heading});
  };
  const bool starts =
      meaning && meaning->fact == Fact::kEvent && meaning->kind == Incident::Kind::kStarted;
  const auto follows = [&entry](const Growing& part) {
    return entry.no_time || entry.whole_seconds || entry.at_ns + kBackNs >= part.source.last_ns;
  };
  const auto fits = [&](const Growing& part) {
    return entry.role == '?' || part.sentinel == sentinel;
  };
  for (auto part = parts.rbegin(); part != parts.rend(); ++part) {
    if (part->pid != entry.pid || !fits(*part)) continue;
    const bool other_role = (entry.role == 'M' || entry.role == 'S') && part->role != '?' &&
                            entry.role != part->role && !starts;
    const bool other = entry.pid <= 1 ? !follows(*part) || other_role
                                      : entry.pid <= kWrappedPidMax && !follows(*part);
    if (!pasted.after_remark || !other) return *part;
    return begin_part();
  }
  if (parts.empty() || !fits(parts.back())) return begin_part();
  Growing& last = parts.back();
  // A line of a child that saves, or without a prefix, has no process id.
  if (entry.pid == 0 || last.pid == 0) return last;
  const bool ended = lines_left_[{pasted.key, last.pid}] == 0;
  // Without a start, a process that logs in the same second as the last one is another node.
  const bool restarted = starts || (!pasted.after_remark && parts.size() == 1 &&
                                    entry.at_ns >= last.source.last_ns + kSecondNs);
  if (!follows(last) || !restarted || (!ended && !starts)) return begin_part();
  last.pid = entry.pid;
  last.life = last.source.lines.size();
  return last;
}

LogSources::Growing& LogSources::Split(Parts& parts, Growing& growing) {
  Growing other{.source = {}, .pid = growing.pid, .role = growing.role};
  auto& lines = growing.source.lines;
  // A life has one id, so the line of the last start may be missing.
  const bool started =
      growing.life < lines.size() && lines[growing.life].at_ns > growing.source.last_id_ns;
  const auto from =
      started ? lines.begin() + static_cast<std::ptrdiff_t>(growing.life) : lines.end();
  other.source.lines.assign(std::make_move_iterator(from), std::make_move_iterator(lines.end()));
  lines.erase(from, lines.end());
  other.source.last_ns = std::exchange(growing.source.last_ns,
                                       lines.empty() ? LogSource::kNeverNs : lines.back().at_ns);
  other.source.paths = growing.source.paths;
  other.source.zone_s = growing.source.zone_s;
  other.source.no_year = growing.source.no_year;
  growing.pid = -1;  // its process has ended
  return parts.emplace_back(std::move(other));
}

void LogSources::Take(std::string_view path, const Pasted& pasted) {
  const std::string& key = pasted.key;
  const LogEntry& entry = pasted.entry;
  std::optional<LogMeaning> meaning = MeaningOf(entry.message);
  Parts& parts = sources_[key];
  Growing* part = &PartOf(parts, pasted, meaning);
  const bool other_id = meaning && meaning->fact == Fact::kOwnId && !part->source.id.empty() &&
                        part->source.id != meaning->about.id;
  if (other_id && !entry.message.starts_with("Node hard reset")) part = &Split(parts, *part);
  Growing& growing = *part;
  LogSource& source = growing.source;
  source.name = key;
  if (source.paths.empty() || source.paths.back() != path) source.paths.emplace_back(path);
  LearnAddress(entry.message, source);
  if (!entry.address.empty()) source.address = entry.address;
  if (growing.life == 0 && meaning && IsFirstStart(*meaning, entry, source)) {
    source.lines.clear();
    source.last_ns = LogSource::kNeverNs;
    growing.role = '?';
  }
  // The lines of a victory still have the role S. If later ones have it too, the node has lost its slots again.
  const bool fell_back = entry.role == 'S' && entry.at_ns - kPromotionNs > growing.won_ns;
  const bool new_role =
      fell_back || ((entry.role == 'M' || entry.role == 'S') && entry.role != growing.role);
  if (growing.first_role == '?' && entry.role != 'C') growing.first_role = entry.role;
  if (new_role) {
    growing.role = entry.role;
    growing.won_ns = INT64_MAX;
  }
  if (meaning && entry.role == 'S' &&
      (meaning->kind == Incident::Kind::kWinsElection ||
       meaning->kind == Incident::Kind::kTakesEpoch)) {
    growing.won_ns = entry.at_ns;
  }
  if (meaning && meaning->fact == Fact::kEvent && meaning->kind == Incident::Kind::kStarted) {
    growing.life = source.lines.size();
  }
  // A process writes other lines before it names itself.
  if (entry.at_ns - kSecondNs > source.last_ns) growing.paused_ns = source.last_ns;
  const bool names_itself = meaning && meaning->fact == Fact::kOwnId && entry.role == '?';
  const int64_t before_ns = names_itself ? growing.paused_ns : source.last_ns;
  int64_t at_ns = Advance(source, entry, growing.unsure);
  if (meaning) TakeOwn(entry.message, at_ns, meaning, source);
  if (meaning && meaning->kind == Incident::Kind::kStoodStill) {
    const int64_t paused_ns = TimeOfEvent(entry, at_ns, *meaning);
    // The role is that of the time after the pause.
    if (!RanDuring(source, paused_ns)) {
      source.lines.push_back({paused_ns, '?', meaning, entry.message, before_ns});
    }
    meaning.reset();
  }
  if (meaning) at_ns = TimeOfEvent(entry, at_ns, *meaning);
  if (!meaning && !new_role && !entry.whole_seconds) return;
  source.lines.push_back(
      {at_ns, new_role ? entry.role : '?', std::move(meaning), entry.message, before_ns});
}

std::vector<LogSource> LogSources::Finish() {
  std::vector<LogSource> sources;
  for (auto& [name, parts] : sources_) {
    for (Growing& growing : parts) {
      LogSource& source = growing.source;
      std::ranges::stable_sort(source.lines, {}, &LogSource::Line::at_ns);
      // Pastes overlap.
      std::set<std::pair<int64_t, std::string>> known;
      std::erase_if(source.lines, [&known](const LogSource::Line& line) {
        return line.at_ns > kDayNs && !known.emplace(line.at_ns, line.text).second;
      });
      if (IsWholeId(source.name)) {
        if (source.id.empty()) source.id = source.name;
        source.name.resize(8);
      } else if ((parts.size() > 1 && growing.pid <= 1) && !growing.heading.empty()) {
        source.name = growing.heading;
      } else if ((parts.size() > 1 && growing.pid > 1) || name == "stdin") {
        source.unnamed = true;
        source.name = MadeUpName(source, growing.first_role, parts.size() > 1 ? growing.pid : 0);
      }
      sources.push_back(std::move(source));
    }
  }
  sources_.clear();
  AddDates(sources);
  NameSources(sources);
  return sources;
}

}  // namespace norn::scenarios
