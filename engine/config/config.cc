#include "engine/config/config.h"

#include "engine/base/check.h"
#include "engine/base/glob.h"
#include "engine/base/words.h"
#include "engine/config/budget_plan.h"
#include "engine/config/durability.h"
#include "engine/config/node_timeout.h"
#include "engine/config/words.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

namespace norn::config {
namespace {

constexpr int64_t kHzMin = 1;
constexpr int64_t kHzMax = 500;

struct Initializer {
  Options& options;
  void operator()(const BoolKind& kind) const { options.*kind.field = kind.initial; }
  void operator()(const IntKind& kind) const {
    options.*kind.field = kind.initial;
    if (kind.derived != nullptr) options.*kind.derived = {kind.initial};
  }
  void operator()(const UintKind& kind) const { options.*kind.field = kind.initial; }
  void operator()(const TextKind& kind) const { options.*kind.field = kind.initial; }
  void operator()(const EnumKind& kind) const { kind.store(options, kind.initial); }
  void operator()(const SpecialKind& kind) const {
    if (kind.initial.empty()) return;
    const Reason reason = kind.set(options, SplitAtBlanks(kind.initial), false);
    CHECK_MSG(reason.empty(), reason);
  }
};

// One "name value" of a CONFIG SET, found in the table.
struct Request {
  const Row* row;
  std::string name;  // in lower case, an alias where the client used one
  std::string_view value;
};

// What CONFIG SET may not touch now; empty: nothing speaks against it.
std::string_view Forbidden(const Row& row, const Options& options, SetContext context) {
  if (row.Has(kFixed)) return "can't set immutable config";
  if (!row.Has(kProtected)) return {};
  const ProtectedAction who = options.enable_protected_configs;
  const bool allowed =
      who == ProtectedAction::kYes || (who == ProtectedAction::kLocal && context.local_client);
  return allowed ? "" : "can't set protected config";
}

// Valkey: an alias beside its name is not a duplicate; the later one wins.
bool Repeats(const std::vector<Request>& requests, const std::string& name) {
  return std::any_of(requests.begin(), requests.end(),
                     [&](const Request& request) { return request.name == name; });
}

absl::StatusOr<std::vector<Request>> FindAll(const Config& config,
                                             std::span<const std::string_view> pairs,
                                             SetContext context) {
  std::vector<Request> requests;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const std::string_view name = pairs[i];
    const Row* row = FindOption(name);
    if (row == nullptr) {
      return absl::InvalidArgumentError(
          fmt::format("Unknown option or number of arguments for CONFIG SET - '{}'", name));
    }
    const std::string_view forbidden = Forbidden(*row, config.options, context);
    if (!forbidden.empty()) return absl::InvalidArgumentError(SetFailed(name, forbidden));
    if (context.loading && row->Has(kDenyLoading)) {
      return absl::UnavailableError(fmt::format("'{}' cannot be set while loading", name));
    }
    if (Repeats(requests, Lower(name))) {
      return absl::InvalidArgumentError(SetFailed(name, "duplicate parameter"));
    }
    requests.push_back({row, Lower(name), pairs[i + 1]});
  }
  return requests;
}

void NoteEffect(std::vector<PendingEffect>& effects, const Request& request) {
  const Effect effect = request.row->effect;
  if (effect == Effect::kNone) return;
  const bool known = std::any_of(effects.begin(), effects.end(),
                                 [&](const PendingEffect& e) { return e.effect == effect; });
  if (!known) effects.push_back({effect, request.name});
}

std::vector<std::string> ValueWords(const Row& row, std::string_view value) {
  if (row.Has(kMulti)) return SplitAtBlanks(value);
  return {std::string(value)};
}

}  // namespace

Options::Options() {
  for (const Row& row : OptionTable()) std::visit(Initializer{*this}, row.kind);
}

const Options& Defaults() {
  static const Options defaults;
  return defaults;
}

const DataOptions& DataDefaults() { return Defaults(); }

void Settle(Options& options) {
  options.hz = std::clamp(options.hz, kHzMin, kHzMax);
  const bool keeps_databases = options.cluster_single_shard && options.cluster_databases == 1;
  if (options.cluster_enabled && !keeps_databases) options.databases = options.cluster_databases;
  if (options.maxmemory_percent != 0) {
    options.maxmemory = PercentOfMemory(options, options.maxmemory_percent);
  }
  DecideDurability(options);
  if (!IsNodeTimeoutSet(options)) {
    options.cluster_node_timeout =
        HasShortNodeTimeout(options) ? kShortNodeTimeoutMs : kLongNodeTimeoutMs;
    options.cluster_node_timeout_derived = {options.cluster_node_timeout};
  }
  if (options.repl_backlog_size == options.repl_backlog_size_derived.value) {
    const auto usual_bytes = static_cast<uint64_t>(Defaults().repl_backlog_size);
    options.repl_backlog_size = static_cast<int64_t>(BacklogForBudget(options, usual_bytes));
    options.repl_backlog_size_derived = {options.repl_backlog_size};
  }
}

uint64_t PercentOfMemory(const Options& options, int64_t percent) {
  CHECK(percent >= 0 && percent <= 100);
  const uint64_t bytes = MemoryLimit(options);
  const auto share = static_cast<uint64_t>(percent);
  return bytes / 100 * share + bytes % 100 * share / 100;
}

std::vector<std::pair<std::string, std::string>> Get(const Config& config,
                                                     std::span<const std::string_view> patterns) {
  std::vector<std::pair<std::string, std::string>> found;
  std::vector<bool> listed(2 * OptionTable().size());  // each row's name, then its alias
  const auto list = [&](const Row& row, std::string_view name) {
    const size_t at =
        2 * static_cast<size_t>(&row - OptionTable().data()) + !WordIs(name, row.name);
    if (listed.at(at)) return;
    listed[at] = true;
    std::string value = Format(row, config.options);
    if (row.Has(kWriteOnly) && !value.empty()) value = "(redacted)";
    found.emplace_back(name, std::move(value));
  };
  for (const std::string_view pattern : patterns) {
    if (pattern.find_first_of("[*?") == std::string_view::npos) {
      const Row* row = FindOption(pattern);
      if (row != nullptr) list(*row, pattern);
      continue;
    }
    for (const Row& row : OptionTable()) {
      if (row.Has(kHidden)) continue;
      for (const std::string_view name : {row.name, row.alias}) {
        if (!name.empty() && GlobMatch(pattern, name, Case::kIgnore)) list(row, name);
      }
    }
  }
  return found;
}

absl::StatusOr<Change> Set(const Config& config, std::span<const std::string_view> pairs,
                           SetContext context) {
  CHECK(pairs.size() % 2 == 0);
  const absl::StatusOr<std::vector<Request>> requests = FindAll(config, pairs, context);
  if (!requests.ok()) return requests.status();

  Change change{config, {}};
  Options& options = change.after.options;
  for (const Request& request : *requests) {
    const Row& row = *request.row;
    const std::string before = Format(row, options);
    const Reason reason = Assign(row, ValueWords(row, request.value), options);
    if (!reason.empty()) return absl::InvalidArgumentError(SetFailed(request.name, reason));
    if (row.Has(kVolatile) || Format(row, options) != before) NoteEffect(change.effects, request);
  }
  Settle(options);
  // It may have followed from the others.
  if (options.repl_backlog_size != config.options.repl_backlog_size) {
    NoteEffect(change.effects, {FindOption("repl-backlog-size"), "repl-backlog-size", ""});
  }
  return change;
}

std::string SetFailed(std::string_view option, std::string_view reason) {
  return fmt::format("CONFIG SET failed (possibly related to argument '{}') - {}", option, reason);
}

bool IsSensitive(std::string_view name) {
  const Row* row = FindOption(name);
  return row != nullptr && row->Has(kSensitive);
}

std::string UnusedLine(std::string_view option) {
  return fmt::format("option '{}' is accepted for compatibility and has no effect in this version",
                     option);
}

bool IsUnusedButSet(const Row& row, const Options& options) {
  return row.Has(kUnused) && Format(row, options) != Format(row, Defaults());
}

std::vector<std::string_view> UnusedButSet(const Options& options) {
  std::vector<std::string_view> names;
  for (const Row& row : OptionTable()) {
    if (IsUnusedButSet(row, options)) names.push_back(row.name);
  }
  return names;
}

}  // namespace norn::config
