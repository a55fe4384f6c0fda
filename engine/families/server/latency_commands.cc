// LATENCY: histograms of commands, and events that took longer than latency-monitor-threshold.

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "engine/command/latency.h"
#include "engine/command/node_control.h"
#include "engine/command/replies.h"
#include "engine/command/table.h"
#include "engine/config/config.h"
#include "engine/families/server/server_handlers.h"

namespace norn::handlers {
namespace {

// Replies a command's distribution if it was ever called; returns how many it replied.
size_t ReplyHistogram(CommandContext& c, const CommandSpec& spec, const CommandStats& stats) {
  const std::vector<LatencyStep> steps = LatencySteps(stats);
  if (steps.empty()) return 0;
  c.reply.Bulk(spec.full_name);
  c.reply.Map(2);
  c.reply.Bulk("calls");
  c.reply.Integer(static_cast<int64_t>(steps.back().calls));
  c.reply.Bulk("histogram_usec");
  c.reply.Map(steps.size());
  for (const LatencyStep& step : steps) {
    c.reply.Integer(step.micros);
    c.reply.Integer(static_cast<int64_t>(step.calls));
  }
  return 1;
}

// Visits the commands that LATENCY HISTOGRAM names, or all, each followed by its subcommands.
void ForEachNamedCommand(CommandContext& c, absl::FunctionRef<void(const CommandSpec&)> visit) {
  const auto visit_family = [visit](const CommandSpec& spec) {
    visit(spec);
    std::ranges::for_each(spec.subcommands, visit);
  };
  if (c.count() == 2) std::ranges::for_each(AllCommands(), visit_family);
  for (const std::string_view name : c.words.subspan(2)) {
    if (const CommandSpec* const spec = FindByFullName(name)) visit_family(*spec);
  }
}

}  // namespace

void LatencyHistogram(CommandContext& c) {
  std::vector<uint32_t> ids;
  absl::flat_hash_map<uint32_t, size_t> position_of_id;  // never iterated
  ForEachNamedCommand(c, [&](const CommandSpec& spec) {
    if (position_of_id.try_emplace(spec.id, ids.size()).second) ids.push_back(spec.id);
  });
  const std::vector<CommandStats> stats = c.node.GatherCommandStats(ids);
  const ReplyWriter::Deferred begun = c.reply.BeginDeferred();
  size_t replied = 0;
  ForEachNamedCommand(c, [&](const CommandSpec& spec) {
    replied += ReplyHistogram(c, spec, stats[position_of_id.at(spec.id)]);
  });
  c.reply.EndMap(begun, replied);
}

void LatencyHistory(CommandContext& c) {
  for (const LatencyEvent& event : c.node.performance_log().LatencyEvents()) {
    if (event.name != c.word(2)) continue;
    c.reply.Array(event.samples.size());
    for (const LatencySample& sample : event.samples) {
      c.reply.Array(2);
      c.reply.Integer(sample.unix_s);
      c.reply.Integer(sample.ms);
    }
    return;
  }
  c.reply.Array(0);
}

void LatencyLatest(CommandContext& c) {
  const std::vector<LatencyEvent> events = c.node.performance_log().LatencyEvents();
  c.reply.Array(events.size());
  for (const LatencyEvent& event : events) {
    c.reply.Array(6);
    c.reply.Bulk(event.name);
    c.reply.Integer(event.samples.back().unix_s);
    c.reply.Integer(event.samples.back().ms);
    c.reply.Integer(event.max_ms);
    c.reply.Integer(event.sum_ms);
    c.reply.Integer(event.count);
  }
}

void LatencyDoctor(CommandContext& c) {
  c.reply.Verbatim(
      "txt", LatencyDiagnosis(c.node.performance_log().LatencyEvents(),
                              c.node.config().options.latency_monitor_threshold, c.now.unix_s()));
}

void LatencyGraph(CommandContext& c) {
  for (const LatencyEvent& event : c.node.performance_log().LatencyEvents()) {
    if (event.name != c.word(2)) continue;
    return c.reply.Verbatim("txt", LatencyChart(event, c.now.unix_s()));
  }
  c.reply.Error(fmt::format("ERR No samples available for event '{}'", c.word(2)));
}

void LatencyReset(CommandContext& c) {
  std::vector<std::string> names(c.words.begin() + 2, c.words.end());
  c.reply.Integer(static_cast<int64_t>(c.node.performance_log().ResetLatencyEvents(names)));
}

void LatencyHelp(CommandContext& c) {
  ReplyHelp(c,
            {
                "DOCTOR",
                "    What the recorded latencies say, and what may be done about them.",
                "GRAPH <event>",
                "    The recorded latencies of an event as a chart.",
                "HISTORY <event>",
                "    The recorded latencies of an event.",
                "LATEST",
                "    The latest latency of every event.",
                "RESET [<event> ...]",
                "    Forget the latencies of these events; without names, of all.",
                "HISTOGRAM [COMMAND ...]",
                "    How the latencies of these commands are distributed; without names, of all.",
            });
}

}  // namespace norn::handlers
