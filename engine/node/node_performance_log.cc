#include "engine/node/node_performance_log.h"

#include <utility>

#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn {

std::vector<CommandLogEntry> NodePerformanceLog::CommandLog(CommandLogKind kind, int64_t count) {
  std::vector<CommandLogEntry> entries;
  OnExecutor(executor_, 0, [&] { entries = commands_.Newest(kind, count); });
  return entries;
}

size_t NodePerformanceLog::CommandLogLength(CommandLogKind kind) {
  size_t length = 0;
  OnExecutor(executor_, 0, [&] { length = commands_.Length(kind); });
  return length;
}

void NodePerformanceLog::CommandLogReset(CommandLogKind kind) {
  OnExecutor(executor_, 0, [&] { commands_.Reset(kind); });
}

void NodePerformanceLog::LogCommand(CommandLogKind kind, const CommandSpec& spec,
                                    std::span<const std::string_view> words, const Session& session,
                                    WallTime now, int64_t value) {
  CommandLogEntry entry;
  entry.unix_s = now.unix_s();
  entry.value = value;
  entry.words = CommandLogWords(spec, words);
  entry.peer = session.peer_address;
  entry.name = session.name;
  PostCall(executor_, 0, [this, kind, entry = std::move(entry)]() mutable {
    commands_.Push(kind, std::move(entry), states_[0]->options());
  });
}

void NodePerformanceLog::NoteLatency(std::string_view event, Duration took) {
  const int64_t threshold_ms = states_[executor_.Current()]->options().latency_monitor_threshold;
  if (threshold_ms == 0 || took.millis() < threshold_ms) return;
  PostCall(executor_, 0,
           [this, event = std::string(event), took, now = states_[0]->env.clock().Wall()] {
             latency_.Add(event, took, now);
           });
}

std::vector<LatencyEvent> NodePerformanceLog::LatencyEvents() {
  std::vector<LatencyEvent> events;
  OnExecutor(executor_, 0, [&] { events = latency_.Events(); });
  return events;
}

size_t NodePerformanceLog::ResetLatencyEvents(const std::vector<std::string>& names) {
  size_t forgotten = 0;
  OnExecutor(executor_, 0, [&] { forgotten = latency_.Reset(names); });
  return forgotten;
}

}  // namespace norn
