#include "scenarios/testbed/checkers/resume_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

namespace norn::scenarios {
namespace {

constexpr Duration kSamplePeriod = Duration::Micros(250);
constexpr Duration kComparisonPeriod = Duration::Millis(500);
// A new primary has a moment without a command this soon.
constexpr Duration kPromotionSettles = Duration::Micros(300);
// Larger datasets are not hashed.
constexpr uint64_t kSampledBytesMax = uint64_t{1} << 20;
constexpr uint64_t kComparedBytesMax = uint64_t{4} << 20;
constexpr int64_t kStreamTailBytes = 16384;

double WorldSeconds(Instant instant) { return static_cast<double>(instant.ns) / 1e9; }

}  // namespace

std::unique_ptr<Checker> MakeResumeChecker(const CheckerContext& context) {
  return std::make_unique<ResumeChecker>(context);
}

void ResumeChecker::OnStep() {
  const Instant now = context_.world.now();
  const uint64_t promotions = context_.observer.promotions();
  if (std::exchange(promotions_, promotions) != promotions) promoted_at_ = now;
  const Duration period = context_.scenario.resume.samples ? kSamplePeriod : kComparisonPeriod;
  if (IsDue(period) || promoted_at_ >= now - kPromotionSettles) RecordAll(kSampledBytesMax);
}

void ResumeChecker::OnLogLine(size_t node, std::string_view line) {
  ServerHost& host = *context_.hosts[node];
  if (line.starts_with("Replication can resume from ")) {
    RecordAll(kComparedBytesMax, &host);
    Compare(host, kComparedBytesMax, "starts");
    CheckOffset(host);
  } else if (line.starts_with("Successful partial resynchronization")) {
    resumed_since_end_ |= node_ended_;
    RecordAll(kComparedBytesMax, &host);
    Compare(host, kComparedBytesMax, "resumes");
  } else if (line.starts_with("Primary replication ID changed to ")) {
    CheckBytes(host);
    Compare(host, kComparedBytesMax, "resumes");
  } else if (line.starts_with("Starting a full synchronization") && node_ended_ &&
             full_sync_.empty()) {
    full_sync_ = fmt::format("at {:.6f} s {} starts a full sync",
                             WorldSeconds(context_.world.now()), host.node()->name());
  }
}

void ResumeChecker::OnNodeEnd(size_t node) {
  const ServerHost& host = *context_.hosts[node];
  node_ended_ = true;
  RecordAll(kComparedBytesMax);
  sampled_.erase(host.node()->name());
  const std::optional<StreamState> state = StateOf(host);
  if (!state) return;
  tails_.emplace(state->id, Tail{.end = state->offset,
                                 .bytes = host.server()->StreamBytes(
                                     state->offset - kStreamTailBytes, state->offset)});
}

void ResumeChecker::AtEnd() {
  RecordAll(kComparedBytesMax);
  if (!context_.scenario.resume.forbids_full_syncs) return;
  if (full_sync_.empty() && !resumed_since_end_)
    full_sync_ = "no replica resumed after a node ended";
  if (!full_sync_.empty()) At(context_.tallies, CheckId::kBoundedFullSyncs).Fail(full_sync_);
}

// Nullopt: there is nothing to check.
std::optional<StreamState> ResumeChecker::StateOf(const ServerHost& host) {
  if (host.server() == nullptr) return std::nullopt;
  std::optional<StreamState> state = host.server()->stream_state();
  if (!state) return state;
  if (host.Unreliable() || state->diverged || unchecked_.contains(state->previous_id))
    unchecked_.insert(state->id);
  if (unchecked_.contains(state->id)) return std::nullopt;
  // A process that has ended has dropped what it had posted.
  const bool is_down = host.node()->state() == sim::NodeState::kDown;
  if (!state->following &&
      (is_down || (host.serving() && host.node()->executors().HasPendingTasks())))
    state->settled = false;
  return state;
}

void ResumeChecker::RecordAll(uint64_t bytes_max, const ServerHost* except) {
  for (ServerHost* host : context_.hosts) {
    const std::optional<StreamState> state = StateOf(*host);
    if (host == except || !state || !state->settled) continue;
    if (!state->following && !host->serving()) continue;
    const Place place(state->id, state->offset);
    if (std::exchange(sampled_[host->node()->name()], place) == place) continue;
    Compare(*host, bytes_max, "is");
  }
}

void ResumeChecker::Compare(ServerHost& host, uint64_t bytes_max, std::string_view event) {
  const std::optional<StreamState> state = StateOf(host);
  if (!state || !state->settled) return;
  const std::optional<uint64_t> digest = host.server()->DataDigest(bytes_max);
  if (!digest) return;
  // Until its first write, a new history has the data of the one that it continues.
  const std::string& id = state->offset == state->previous_end ? state->previous_id : state->id;
  const auto [record, is_new] = records_.try_emplace(
      Place(id, state->offset),
      Record{.digest = *digest, .node = host.node()->name(), .at = context_.world.now()});
  if (record->second.digest != *digest) {
    Fail(host, fmt::format("{} at offset {} of {}, with other data than {} had there at {:.6f} s",
                           event, state->offset, state->id, record->second.node,
                           WorldSeconds(record->second.at)));
  }
  if (!is_new) context_.Examine(CheckId::kContinueAlongHistory, "");
}

void ResumeChecker::CheckOffset(ServerHost& host) {
  const std::optional<StreamState> state = StateOf(host);
  if (!state) return;
  const std::string before = BytesBefore({state->id, state->offset}, &host);
  const std::string with_next = BytesBefore({state->id, state->offset + 1}, &host);
  const bool after_command = before.empty() || before.ends_with('\n');
  const bool before_command = with_next.empty() || with_next.ends_with('*');
  if (after_command && before_command) return;
  Fail(host, fmt::format("starts at offset {} of {}, inside a command", state->offset, state->id));
}

void ResumeChecker::CheckBytes(ServerHost& host) {
  const std::optional<StreamState> state = StateOf(host);
  if (!state) return;
  std::string own = host.server()->StreamBytes(state->offset - kStreamTailBytes, state->offset);
  if (own.empty()) own = BytesBefore({state->previous_id, state->offset}, &host);
  const std::string theirs = BytesBefore({state->id, state->offset}, &host);
  if (own.ends_with(theirs) || theirs.ends_with(own)) return;
  Fail(host,
       fmt::format("resumes at offset {} of {}, and has received other bytes before it, as {}",
                   state->offset, state->id, state->previous_id));
}

std::string ResumeChecker::BytesBefore(const Place& place, const ServerHost* except) {
  const auto& [id, offset] = place;
  std::string longest;
  for (ServerHost* host : context_.hosts) {
    const std::optional<StreamState> state = StateOf(*host);
    if (host == except || !state || state->id != id) continue;
    std::string bytes = host->server()->StreamBytes(offset - kStreamTailBytes, offset);
    if (bytes.size() > longest.size()) longest = std::move(bytes);
  }
  for (auto [entry, end] = tails_.equal_range(id); entry != end; ++entry) {
    const Tail& tail = entry->second;
    const int64_t size = std::ssize(tail.bytes) - (tail.end - offset);
    if (offset > tail.end || size <= std::ssize(longest)) continue;
    longest = tail.bytes.substr(0, static_cast<size_t>(size));
  }
  return longest;
}

void ResumeChecker::Fail(const ServerHost& host, const std::string& what) {
  context_.Examine(CheckId::kContinueAlongHistory, fmt::format("{} {}", host.node()->name(), what));
}

}  // namespace norn::scenarios
