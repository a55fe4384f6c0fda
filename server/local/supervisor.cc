#include "server/local/supervisor.h"

#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "server/local/child.h"

namespace norn::server::local {
namespace {

constexpr std::chrono::milliseconds kTendPeriod(50);
constexpr std::chrono::milliseconds kRestartPauseMin(100);
constexpr std::chrono::seconds kRestartPauseMax(10);
// A node that has run for this long is restarted at once.
constexpr std::chrono::seconds kHealthyAfter(30);
constexpr std::chrono::seconds kSameWarningPause(10);
constexpr std::chrono::seconds kStopReportPeriod(5);

std::string LogPathOf(const Folder& folder, uint32_t number) {
  return fmt::format("{}/{}", NodeFolder(folder.dir(), number), kLogFile);
}

// Returns 0 if none comes within a moment.
int AwaitStopSignal() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT}) sigaddset(&signals, signal);
  const timespec moment = {.tv_sec = 0, .tv_nsec = 10'000'000};
  return std::max(::sigtimedwait(&signals, nullptr, &moment), 0);
}

}  // namespace

NodeSupervisor::NodeSupervisor(const Folder& folder, config::Config user, Wiring wiring,
                               KeptPorts first, Log log)
    : folder_(folder), user_(std::move(user)), log_(std::move(log)), wiring_(wiring) {
  children_.push_back({.log = LogTail(LogPathOf(folder, 0)), .ports = std::move(first)});
}

void NodeSupervisor::Start(uint32_t size) {
  CHECK(size > 0);
  orders_.size = orders_.lowest_size = size;
  std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, no child can be waited for
  thread_ = std::thread([this] { Run(); });
}

void NodeSupervisor::Resize(uint32_t size) {
  CHECK(size > 0);
  const std::lock_guard guard(mutex_);
  orders_.size = size;
  orders_.lowest_size = std::min(orders_.lowest_size, size);
  ordered_.notify_one();
}

void NodeSupervisor::NoteFounded() {
  const std::lock_guard guard(mutex_);
  orders_.founded = true;
  ordered_.notify_one();
}

bool NodeSupervisor::Stop() {
  if (!thread_.joinable()) return true;
  {
    const std::lock_guard guard(mutex_);
    orders_.stop = true;
    ordered_.notify_one();
  }
  thread_.join();
  return stopped_cleanly_;
}

NodeSupervisor::Figures NodeSupervisor::figures() const {
  const std::lock_guard guard(mutex_);
  return figures_;
}

// ---- the thread ----

void NodeSupervisor::Run() {
  pthread_setname_np(pthread_self(), "norn/supervisor");
  if (absl::Status deleted = folder_.DeleteReleased(); !deleted.ok()) {
    Warn(fmt::format("Cannot delete the folder of a released node: {}", MessageOf(deleted)));
  }
  for (;;) {
    const Orders orders = AwaitOrders();
    Follow(orders);
    if (orders.stop) return StopAll();
    for (uint32_t number = 0; number < children_.size(); ++number) Poll(number);
  }
}

NodeSupervisor::Orders NodeSupervisor::AwaitOrders() {
  const auto running =
      std::ranges::count_if(children_, [](const Child& child) { return child.pid != 0; });
  std::unique_lock lock(mutex_);
  figures_ = {orders_.size, static_cast<uint32_t>(running), restarts_};
  if (!orders_.stop) ordered_.wait_for(lock, kTendPeriod);
  const Orders orders = orders_;
  orders_.lowest_size = orders_.size;
  return orders;
}

void NodeSupervisor::Follow(const Orders& orders) {
  if (orders.founded && !std::exchange(wiring_.founded, true)) {
    if (absl::Status marked = folder_.MarkFounded(); !marked.ok()) {
      Warn(fmt::format("Cannot note that the cluster is founded: {}", MessageOf(marked)));
    }
  }
  while (children_.size() > orders.lowest_size) ReleaseLast();
  while (children_.size() < orders.size) {
    children_.push_back(
        {.log = LogTail(LogPathOf(folder_, static_cast<uint32_t>(children_.size())))});
  }
}

// N1. It has nothing to save, and would refuse to stop once its directory is gone.
void NodeSupervisor::ReleaseLast() {
  const auto number = static_cast<uint32_t>(children_.size() - 1);
  if (children_.back().pid != 0) KillChild(children_.back().pid);
  RepeatLog(number);
  children_.pop_back();
  absl::Status status = folder_.ReleaseNode(number);
  if (status.ok()) status = folder_.DeleteReleased();
  if (status.ok())
    return Notice(fmt::format("Released {}, and deleted its folder", NodeName(number)));
  Warn(fmt::format("Released {}, but cannot delete its folder: {}", NodeName(number),
                   MessageOf(status)));
}

void NodeSupervisor::Poll(uint32_t number) {
  Child& child = children_[number];
  const std::optional<ChildEnd> end = child.pid != 0 ? PollChild(child.pid) : std::nullopt;
  RepeatLog(number);
  if (end) {
    child.pid = 0;
    ++restarts_;
    if (Clock::now() - child.started_at >= kHealthyAfter) child.pause = {};
    return BackOff(number, end->text);
  }
  if (child.pid != 0 || Clock::now() < child.start_at) return;
  if (const absl::Status launched = Launch(number); !launched.ok()) {
    BackOff(number, fmt::format("cannot be started: {}", MessageOf(launched)));
  }
}

absl::Status NodeSupervisor::Launch(uint32_t number) {
  Child& child = children_[number];
  const std::string folder = NodeFolder(folder_.dir(), number);
  if (absl::Status prepared = folder_.PrepareNode(number); !prepared.ok()) return prepared;
  if (!child.ports) {
    absl::StatusOr<KeptPorts> ports = KeepPortsOf(folder);
    if (!ports.ok()) return ports.status();
    child.ports = *std::move(ports);
  }
  const PortPair ports = child.ports->numbers();
  const absl::StatusOr<pid_t> pid =
      StartChild(folder, NodeConfigText(user_, wiring_, number, ports), LogPathOf(folder_, number),
                 folder_.children_lock());
  if (!pid.ok()) return pid.status();
  child.pid = *pid;
  child.started_at = Clock::now();
  Notice(fmt::format("Started {}: pid {}, {}:{}", NodeName(number), *pid, kLoopback, ports.client));
  return absl::OkStatus();
}

void NodeSupervisor::BackOff(uint32_t number, std::string_view what) {
  Child& child = children_[number];
  child.pause = std::clamp<Clock::duration>(child.pause * 2, kRestartPauseMin, kRestartPauseMax);
  child.start_at = Clock::now() + child.pause;
  Warn(fmt::format("{} {}. It is started again in {:.1f} s; its log is {}", NodeName(number), what,
                   std::chrono::duration<double>(child.pause).count(), LogPathOf(folder_, number)));
}

void NodeSupervisor::RepeatLog(uint32_t number) {
  for (const NodeLine& line : children_[number].log.Read()) {
    if (line.level == env::LogLevel::kWarning) {
      const Clock::time_point now = Clock::now();
      std::erase_if(warned_until_, [now](const auto& entry) { return entry.second <= now; });
      if (!warned_until_.try_emplace(line.message, now + kSameWarningPause).second) continue;
    }
    log_(line.level, fmt::format("{}: {}", NodeName(number), line.message));
  }
}

// N2. A node whose disk fails refuses to stop, and keeps its data. Only the operator may decide against that.
void NodeSupervisor::StopAll() {
  Notice("Stopping all nodes");
  SignalAll(SIGTERM);
  Clock::time_point report_at = Clock::now() + kStopReportPeriod;
  for (std::string left = ReapStopped(); !left.empty(); left = ReapStopped()) {
    if (const int signal = AwaitStopSignal(); signal != 0)
      SignalAll(signal == SIGINT ? SIGKILL : SIGTERM);
    if (Clock::now() < report_at) continue;
    report_at += kStopReportPeriod;
    Warn(fmt::format("Waiting for{} to stop. SIGTERM tells them again, and SIGINT kills them.",
                     left));
  }
  Notice("All nodes have stopped");
}

void NodeSupervisor::SignalAll(int signal) const {
  for (const Child& child : children_) {
    if (child.pid != 0) ::kill(child.pid, signal);
  }
}

std::string NodeSupervisor::ReapStopped() {
  std::string left;
  for (uint32_t number = 0; number < children_.size(); ++number) {
    Child& child = children_[number];
    if (child.pid == 0) continue;
    const std::optional<ChildEnd> end = PollChild(child.pid);
    RepeatLog(number);
    if (!end) {
      left += ' ' + NodeName(number);
      continue;
    }
    child.pid = 0;
    stopped_cleanly_ &= end->clean;
    if (!end->clean) Warn(fmt::format("{} {}", NodeName(number), end->text));
  }
  return left;
}

}  // namespace norn::server::local
