#include "engine/config/file.h"

#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/base/suggestion.h"
#include "engine/base/version.h"
#include "engine/config/foreign.h"
#include "engine/config/load_report.h"
#include "engine/config/path.h"
#include "engine/config/words.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

namespace norn::config {
namespace {

constexpr char kUnbalanced[] = "Unbalanced quotes in configuration line";
constexpr char kCommandLine[] = "the command line";
constexpr char kStdin[] = "standard input";

std::string FatalHeader() {
  return fmt::format("\n*** FATAL CONFIG FILE ERROR (norn {}) ***\n", kVersion);
}

constexpr std::string_view kOtherDirectives[] = {"include", "loadmodule", "rename-command", "role",
                                                 "user"};

std::string_view ClosestDirective(std::string_view word, bool is_flag) {
  std::vector<std::string_view> names(std::begin(kOtherDirectives), std::end(kOtherDirectives));
  if (is_flag) {
    names.insert(names.end(), {"backup", "check", "check-system", "compare", "help", "partial",
                               "print-config", "repair", "restore", "version"});
  }
  for (const Row& row : OptionTable()) {
    names.push_back(row.name);
    if (!row.alias.empty()) names.push_back(row.alias);
  }
  return ClosestName(word, names);
}

// Whether the values after `name` are known to hold no secret. Those of an unknown name may: it
// can be a mistyped `requirepass`.
bool HasPublicValues(std::string_view name) {
  const Row* const row = FindOption(name);
  return row != nullptr ? !row->Has(kSensitive) : Lower(name) == "include";
}

// Returns a refused line up to where a secret may begin. The line may have unbalanced quotes, and
// further options that were taken for values, as in `port "1" "-requirepass" "x"`.
std::string WithoutSecrets(std::string_view line) {
  for (size_t begin = 0; begin < line.size();) {
    const size_t end = std::min(line.find_first_of(" \t=", begin), line.size());
    const std::string_view word = line.substr(begin, end - begin);
    std::string_view name = word.substr(std::min(word.find_first_not_of("\"'-"), word.size()));
    const bool is_flag = !name.empty() &&
                         absl::ascii_isalpha(static_cast<unsigned char>(name[0])) &&
                         word.find('-') < word.size() - name.size();
    name = name.substr(0, name.find_first_of("\"'"));
    const bool is_name = begin == 0 || is_flag || FindOption(name) != nullptr;
    if (is_name && !HasPublicValues(name)) {
      // A quote within the word begins a value, as in `requirepass"x"`.
      const size_t quote = word.find_first_of("\"'");
      const size_t shown = quote != 0 && quote != word.npos ? begin + quote : end;
      if (shown == line.size()) break;
      return fmt::format("{}{}(redacted)", line.substr(0, shown), line[shown] == '=' ? '=' : ' ');
    }
    begin = end + 1;
  }
  return std::string(line);
}

// Hides the login of each URL. A password may have any character, so the last '@' ends what is hidden.
std::string WithoutUrlLogins(std::string_view text) {
  const size_t scheme_end = text.find("://");
  const size_t at = text.rfind('@');
  if (at == text.npos || at < scheme_end) return std::string(text);
  return fmt::format("{}://(redacted){}", text.substr(0, scheme_end), text.substr(at));
}

// A word that is alone on its line, and resembles no option, may be the password of the line before.
bool MayBeStrayPassword(const Directive& where) {
  const std::string_view text = Trim(where.text);
  if (where.file == kCommandLine || text.empty()) return false;
  if (where.words.size() != 1 && text.find_first_of(" \t") != std::string_view::npos) return false;
  const std::string name = Lower(text.substr(0, text.find_first_of("=\"'")));
  if (name == "sentinel" || std::ranges::count(kOtherDirectives, name) > 0) return false;
  return name.empty() || (FindOption(name) == nullptr && ClosestDirective(name, false).empty());
}

bool HasWildcard(std::string_view path) {
  return path.find_first_of("*?[") != std::string_view::npos;
}

// Reads lines into a Config. Every level of include is one call deeper, up to kIncludeDepthMax.
class Loader {
 public:
  // `contents`: told where options come from, and then wrong lines are passed over; null: they are
  // errors.
  Loader(const FileAccess& files, Config& config, FileContents* contents = nullptr)
      : files_(files), config_(config), contents_(contents) {}
  // Adds each error to `report`, and continues.
  Loader(const FileAccess& files, LoadReport& report)
      : files_(files), config_(report.config), contents_(nullptr), report_(&report) {}

  // Returns the error, or adds it to the report and returns OK. `header` begins the message of a returned error.
  absl::Status Error(const std::string& header, std::string_view text) {
    const std::string message = WithoutUrlLogins(text);
    if (report_ == nullptr) return absl::InvalidArgumentError(header + message);
    report_->errors.push_back(including_ == nullptr ? message : ErrorLine(*including_, message));
    return absl::OkStatus();
  }

  // `shown` is the path as errors name it.
  absl::Status File(const std::string& path, const std::string& shown, int depth) {
    // Names may hold brackets: a file that is there is meant, and the main one must be there.
    if (!HasWildcard(path) || files_.read_file(path).ok()) return OneFile(path, shown, depth);
    const std::vector<std::string> matches = files_.glob(path);
    if (matches.empty() && depth == 0) return OneFile(path, shown, depth);
    for (const std::string& match : matches) {
      if (absl::Status status = OneFile(match, match, depth); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status Text(std::string_view text, const std::string& source, int depth) {
    int line = 0;
    while (!text.empty()) {
      const size_t end = text.find('\n');
      const std::string_view raw = text.substr(0, end);
      text = end == std::string_view::npos ? std::string_view() : text.substr(end + 1);
      Directive where{{}, source, ++line, std::string(Trim(raw))};
      absl::Status status = Line(where, depth);
      if (!status.ok() && contents_ == nullptr) return status;
    }
    return absl::OkStatus();
  }

  const std::set<std::string_view>& options_set() const { return set_before_; }

  // `databases` as a line said it: without effect in a cluster.
  void RemarkOnDatabases() {
    const Options& options = config_.options;
    if (!HasSlotRules(options) || set_before_.count("databases") == 0) return;
    if (options.databases <= options.cluster_databases) return;
    config_.remarks.push_back(
        fmt::format("databases is {}, and {} is used: in a cluster, cluster-databases says it",
                    options.databases, options.cluster_databases));
  }

  // After all sources: an option of a module says nothing where no module is loaded, and is a mistake then.
  absl::Status Finish() {
    for (const Directive& where : of_modules_) {
      if (loads_module_) {
        Remark(where, "is passed over: norn loads no modules");
      } else if (absl::Status status = Fail(where, UnknownReason(where)); !status.ok()) {
        return status;
      }
    }
    return absl::OkStatus();
  }

  // A file or standard input, in any encoding that PlainText knows.
  absl::Status Bytes(std::string_view bytes, const std::string& source, int depth) {
    const absl::StatusOr<std::string> text = PlainText(bytes);
    if (text.ok()) return Text(*text, source, depth);
    return Error(FatalHeader(), fmt::format("Reading {}: {}", source, MessageOf(text.status())));
  }

 private:
  absl::Status OneFile(const std::string& path, const std::string& shown, int depth) {
    if (++files_read_ > kIncludeFilesMax) {
      // Even a report ends here, because files that include each other could branch without limit.
      return absl::InvalidArgumentError(
          fmt::format("Fatal error, can't open config file '{}': too many included files", shown));
    }
    const absl::StatusOr<std::string> text = files_.read_file(path);
    if (!text.ok()) {
      return Error("Fatal error, ",
                   fmt::format("can't open config file '{}': {}", shown, MessageOf(text.status())));
    }
    return Bytes(*text, path, depth);
  }

  absl::Status Line(Directive& where, int depth) {
    if (where.text.empty() || where.text[0] == '#') return absl::OkStatus();
    std::optional<std::vector<std::string>> words = SplitWords(where.text);
    if (!words) return Fail(where, kUnbalanced);
    if (words->empty()) return absl::OkStatus();
    where.words = std::move(*words);
    where.words[0] = Lower(where.words[0]);
    if (!IsUtf8(where.text)) {
      Remark(
          where,
          "is not valid UTF-8 (the file may be in an old code page): its bytes are used unchanged");
    }
    if (const Row* row = FindOption(where.words[0])) {
      const absl::Status status = Option(*row, where);
      if (contents_ != nullptr) Note(*row, status.ok(), depth);
      return status;
    }
    if (where.words[0] == "include" && where.words.size() == 2) return Include(where, depth);
    return Keep(where);
  }

  void Note(const Row& row, bool taken, int depth) {
    if (!taken) contents_->wrong.insert(row.name);
    if (taken && depth > 0) contents_->included.insert(row.name);
  }

  absl::Status Option(const Row& row, const Directive& where) {
    const bool append = !set_before_.insert(row.name).second;
    std::vector<std::string> values(where.words.begin() + 1, where.words.end());
    // "bind '127.0.0.1 ::1'": one word that holds several.
    if (row.Has(kMulti) && values.size() == 1 && !values[0].empty()) {
      std::optional<std::vector<std::string>> split = SplitWords(values[0]);
      if (!split) return Fail(where, kUnbalanced);
      values = std::move(*split);
    }
    const Reason reason = Assign(row, values, config_.options, append);
    if (contents_ != nullptr && reason.empty() && row.name == "dir") {
      contents_->relative_dir = values[0][0] != '/';
    }
    if (report_ != nullptr && reason.empty()) report_->lines[row.name] = where;
    return reason.empty() ? absl::OkStatus() : Fail(where, reason);
  }

  absl::Status Include(const Directive& where, int depth) {
    if (depth == kIncludeDepthMax) return Fail(where, "includes are nested too deeply");
    const std::string& path = where.words[1];
    const Directive* const outer = std::exchange(including_, &where);
    absl::Status status = File(PathFrom(config_.options.dir, path), path, depth + 1);
    including_ = outer;
    return status;
  }

  // What other rungs must judge, and what other servers know.
  absl::Status Keep(Directive& where) {
    const std::string& name = where.words[0];
    const size_t count = where.words.size();
    const std::optional<ForeignVerdict> foreign =
        count == 2 ? JudgeForeign(name, where.words[1]) : std::nullopt;
    if (foreign) {
      if (!foreign->remark.empty()) Remark(where, foreign->remark);
      return foreign->refusal.empty() ? absl::OkStatus() : Fail(where, foreign->refusal);
    }
    if (count >= 2 && IsOfModule(name)) {
      of_modules_.push_back(std::move(where));
    } else if (name == "rename-command" && count == 3) {
      config_.renames.push_back(std::move(where));
    } else if ((name == "user" || name == "role") && count >= 2) {
      config_.users.push_back(std::move(where));
    } else if (name == "loadmodule" && count >= 2) {
      Remark(where, IsTimeSeriesModule(where.words[1])
                        ? "loads nothing: time series are built in, and use its arguments"
                        : "is passed over: norn loads no modules");
      loads_module_ = true;
      config_.modules.push_back(std::move(where));
    } else if (name == "sentinel") {
      return Fail(
          where, "norn has no sentinel mode: use sentinel-port, redis-sentinel or valkey-sentinel");
    } else {
      return Fail(where, UnknownReason(where));
    }
    return absl::OkStatus();
  }

  static Reason UnknownReason(const Directive& where) {
    if (MayBeStrayPassword(where)) return "Bad directive or wrong number of arguments";
    const std::string& name = where.words[0];
    Reason reason =
        fmt::format("Bad directive or wrong number of arguments: '{}'", WithoutSecrets(name));
    const size_t equals = name.find('=');
    const std::string_view dashes = where.file == kCommandLine ? "--" : "";
    if (equals == std::string::npos) {
      const std::string_view meant = ClosestDirective(name, where.file == kCommandLine);
      return meant.empty() ? reason
                           : fmt::format("{} (did you mean '{}{}'?)", reason, dashes, meant);
    }
    const std::string_view flag = std::string_view(name).substr(0, equals);
    if (FindOption(flag) == nullptr) return reason;
    const std::string_view value =
        HasPublicValues(flag) ? std::string_view(name).substr(equals + 1) : "VALUE";
    return fmt::format("{} (write '{}{} {}', without '=')", reason, dashes, flag, value);
  }

  // Never shows a value: it may be a password.
  void Remark(const Directive& where, std::string_view what) {
    const std::string place = where.file == kCommandLine
                                  ? fmt::format("on {}", kCommandLine)
                                  : fmt::format("at line {} of {}", where.line, where.file);
    config_.remarks.push_back(fmt::format("'{}' {} {}", where.words[0], place, what));
  }

  absl::Status Fail(const Directive& where, std::string_view reason) {
    if (report_ == nullptr) return absl::InvalidArgumentError(FatalFileError(where, reason));
    report_->errors.push_back(ErrorLine(where, reason));
    return absl::OkStatus();
  }

  const FileAccess& files_;
  Config& config_;
  FileContents* const contents_;
  LoadReport* const report_ = nullptr;
  const Directive* including_ = nullptr;   // the include line whose file is being read
  std::set<std::string_view> set_before_;  // names of rows that a line has set
  std::vector<Directive> of_modules_;
  bool loads_module_ = false;
  int files_read_ = 0;
};

std::string ShownLine(const Directive& where) {
  return MayBeStrayPassword(where) ? "(redacted)" : WithoutSecrets(WithoutUrlLogins(where.text));
}

struct Conflict {
  std::string_view option;
  std::string reason;
};

std::vector<Conflict> ConflictsOf(const Options& options) {
  std::vector<Conflict> conflicts;
  if (options.cluster_bus_port_protected_mode && options.cluster_enabled && !options.tls_cluster) {
    conflicts.push_back({"cluster-bus-port-protected-mode",
                         "cluster-bus-port-protected-mode needs tls-cluster: whoever reaches the "
                         "bus port could change the cluster"});
  }
  if (options.cluster_enabled && !options.replicaof.host.empty()) {
    conflicts.push_back({"replicaof", "replicaof directive not allowed in cluster mode"});
  }
  return conflicts;
}

// Reads the file, standard input, the flags and the variables into `config`, which is the loader's.
absl::Status ReadSources(const CommandLine& command_line, std::string_view stdin_text,
                         const FileAccess& files, const Variables& variables, Loader& loader,
                         Config& config) {
  config.options.dir = config.working_dir = files.working_dir;
  if (command_line.file) {
    config.file = PathFrom(files.working_dir, *command_line.file);
    if (absl::Status status = loader.File(config.file, config.file, 0); !status.ok()) return status;
  }
  if (command_line.from_stdin) {
    if (absl::Status status = loader.Bytes(stdin_text, kStdin, 0); !status.ok()) return status;
  }
  if (absl::Status status = loader.Text(command_line.options, kCommandLine, 0); !status.ok()) {
    return status;
  }
  if (absl::Status status = loader.Finish(); !status.ok()) return status;
  if (absl::Status status = ApplyVariables(variables, loader.options_set(), files, config);
      !status.ok()) {
    return loader.Error(FatalHeader(), std::string(MessageOf(status)));
  }
  loader.RemarkOnDatabases();
  return absl::OkStatus();
}

}  // namespace

std::string FatalFileError(const Directive& where, std::string_view reason) {
  const std::string place = where.file == kCommandLine
                                ? kCommandLine
                                : fmt::format("the configuration file, at line {}{}", where.line,
                                              where.file.empty() ? "" : " of " + where.file);
  return fmt::format("{}Reading {}\n>>> '{}'\n{}", FatalHeader(), place, ShownLine(where),
                     WithoutUrlLogins(reason));
}

std::string ErrorLine(const Directive& where, std::string_view reason) {
  const std::string place =
      where.file == kCommandLine ? kCommandLine : fmt::format("{}:{}", where.file, where.line);
  return fmt::format("{}: '{}': {}", place, ShownLine(where), WithoutUrlLogins(reason));
}

bool HasDirective(std::string_view text) {
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = Trim(text.substr(0, end));
    const std::string name = Lower(line.substr(0, line.find_first_of(" \t")));
    const bool is_known =
        FindOption(name) != nullptr || std::ranges::count(kOtherDirectives, name) > 0;
    if (is_known && name.size() < line.size()) return true;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return false;
}

absl::StatusOr<Config> Load(const CommandLine& command_line, std::string_view stdin_text,
                            const FileAccess& files, const Variables& variables) {
  Config config;
  Loader loader(files, config);
  const absl::Status read = ReadSources(command_line, stdin_text, files, variables, loader, config);
  if (!read.ok()) return read;
  if (const std::vector<Conflict> conflicts = ConflictsOf(config.options); !conflicts.empty()) {
    return absl::InvalidArgumentError(FatalHeader() + conflicts.front().reason);
  }
  Settle(config.options);
  return config;
}

LoadReport LoadWithReport(const CommandLine& command_line, std::string_view stdin_text,
                          const FileAccess& files, const Variables& variables) {
  LoadReport report;
  Loader loader(files, report);
  const absl::Status read =
      ReadSources(command_line, stdin_text, files, variables, loader, report.config);
  if (!read.ok()) report.errors.emplace_back(MessageOf(read));
  for (const Conflict& conflict : ConflictsOf(report.config.options)) {
    const auto line = report.lines.find(conflict.option);
    report.errors.push_back(line == report.lines.end() ? conflict.reason
                                                       : ErrorLine(line->second, conflict.reason));
  }
  Settle(report.config.options);
  return report;
}

FileContents ReadContents(std::string_view text, const FileAccess& files) {
  FileContents contents;
  Config config;
  config.options.dir = files.working_dir;
  Loader(files, config, &contents).Text(text, "", 0).IgnoreError();
  Settle(config.options);
  contents.options = std::move(config.options);
  contents.users = std::move(config.users);
  return contents;
}

std::vector<Directive> UsersOfNextStart(std::string_view text, const Config& config,
                                        const FileAccess& files) {
  std::vector<Directive> users = ReadContents(text, files).users;
  for (Directive& line : users) {
    if (line.file.empty()) line.file = config.file;
  }
  for (const Directive& line : config.users) {
    if (line.file == kCommandLine || line.file == kStdin) users.push_back(line);
  }
  return users;
}

}  // namespace norn::config
