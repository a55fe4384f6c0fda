#include "scenarios/testbed/checkers/resume_checker.h"

#include <fmt/format.h>

#include <algorithm>

namespace norn::scenarios {
namespace {

constexpr Duration kSamplePeriod = Duration::Micros(250);
// Larger datasets are not hashed.
constexpr uint64_t kSampledBytesMax = uint64_t{1} << 20;
constexpr uint64_t kComparedBytesMax = uint64_t{4} << 20;
constexpr int64_t kStreamTailBytes = 16384;

double WorldSeconds(Instant instant) { return static_cast<double>(instant.ns) / 1e9; }

}  // namespace

void ResumeChecker::Add(sim::World& world, ServerHost& host) {
  hosts_.push_back(&host);
  if (std::exchange(world_, &world) == nullptr && options_.samples) Sample();
}

void ResumeChecker::Sample() {
  RecordAll(kSampledBytesMax);
  world_->After(kSamplePeriod, [this] { Sample(); });
}

void ResumeChecker::OnLogLine(ServerHost& host, std::string_view line) {
  if (line.starts_with("Replication can resume from ")) {
    RecordAll(kComparedBytesMax, &host);
    if (Compare(host, kComparedBytesMax, "starts")) ++compared_;
    CheckOffset(host);
  } else if (line.starts_with("Successful partial resynchronization")) {
    resumed_since_end_ |= node_ended_;
    RecordAll(kComparedBytesMax, &host);
    if (Compare(host, kComparedBytesMax, "resumes")) ++compared_;
  } else if (line.starts_with("Primary replication ID changed to ")) {
    CheckBytes(host);
    if (Compare(host, kComparedBytesMax, "resumes")) ++compared_;
  } else if (line.starts_with("Starting a full synchronization") && node_ended_ &&
             full_sync_.empty()) {
    full_sync_ = fmt::format("at {:.6f} s {} starts a full sync", WorldSeconds(world_->now()),
                             host.node()->name());
  }
}

void ResumeChecker::OnEnd(ServerHost& host) {
  node_ended_ = true;
  RecordAll(kComparedBytesMax);
  sampled_.erase(host.node()->name());
  const std::optional<StreamState> state = StateOf(host);
  if (!state) return;
  tails_.emplace(state->id, Tail{.end = state->offset,
                                 .bytes = host.server()->StreamBytes(
                                     state->offset - kStreamTailBytes, state->offset)});
}

std::string ResumeChecker::NeedlessFullSync() const {
  if (!options_.forbids_full_syncs) return "";
  if (full_sync_.empty() && !resumed_since_end_) return "no replica resumed after a node ended";
  return full_sync_;
}

// Nullopt: there is nothing to check.
std::optional<StreamState> ResumeChecker::StateOf(const ServerHost& host) {
  if (host.server() == nullptr) return std::nullopt;
  std::optional<StreamState> state = host.server()->stream_state();
  excused_ |= host.Unreliable() || (state && state->diverged);
  return excused_ ? std::nullopt : state;
}

void ResumeChecker::RecordAll(uint64_t bytes_max, const ServerHost* except) {
  for (ServerHost* host : hosts_) {
    const std::optional<StreamState> state = StateOf(*host);
    if (host == except || !state || !state->settled) continue;
    const Place place(state->id, state->offset);
    if (std::exchange(sampled_[host->node()->name()], place) == place) continue;
    Compare(*host, bytes_max, "is");
  }
}

bool ResumeChecker::Compare(ServerHost& host, uint64_t bytes_max, std::string_view event) {
  const std::optional<StreamState> state = StateOf(host);
  if (!state || !state->settled) return false;
  const std::optional<uint64_t> digest = host.server()->DataDigest(bytes_max);
  if (!digest) return false;
  const auto [record, is_new] = records_.try_emplace(
      Place(state->id, state->offset),
      Record{.digest = *digest, .node = host.node()->name(), .at = world_->now()});
  if (record->second.digest != *digest) {
    Fail(host, fmt::format("{} at offset {} of {}, with other data than {} had there at {:.6f} s",
                           event, state->offset, state->id, record->second.node,
                           WorldSeconds(record->second.at)));
  }
  return !is_new;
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
  for (ServerHost* host : hosts_) {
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
  if (!wrong_resume_.empty()) return;
  wrong_resume_ =
      fmt::format("at {:.6f} s {} {}", WorldSeconds(world_->now()), host.node()->name(), what);
}

}  // namespace norn::scenarios
