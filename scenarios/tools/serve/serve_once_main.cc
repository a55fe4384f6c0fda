#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <functional>
#include <numeric>
#include <utility>

#include "absl/strings/ascii.h"
#include "engine/base/status.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/trace/page/json_text.h"
#include "scenarios/tools/serve/doors.h"
#include "scenarios/tools/serve/pace.h"
#include "scenarios/tools/serve/serve_once.h"

namespace norn::scenarios::suite {
namespace {

constexpr uint16_t kControlAfter = 100;  // ports after the first node's
constexpr int kPortMax = 65535;
// While nobody asks for anything the world moves that often.
constexpr int kTickMs = 2;
// In stepped time, so often it looks whether to end.
constexpr int kIdleMs = 20;
// In stepped time, so much of the real time that has passed is kept for a client that blocks later.
constexpr Duration kSavedMax = Duration::Millis(50);
// A client that has just asked is answered before its time has come outside, as far as that.
constexpr Duration kAhead = Duration::Millis(20);
constexpr Duration kAnswer = Duration::Millis(1);

volatile std::sig_atomic_t g_told_to_end = 0;
void TellToEnd(int /*signal*/) { g_told_to_end = 1; }

Instant RealNow() {
  return {std::chrono::duration_cast<std::chrono::nanoseconds>(
              std::chrono::steady_clock::now().time_since_epoch())
              .count()};
}

WallTime RealDate() {
  return {std::chrono::duration_cast<std::chrono::microseconds>(
              std::chrono::system_clock::now().time_since_epoch())
              .count()};
}

// Returns the cluster's sockets in its order, and then that of the control port.
absl::StatusOr<std::vector<Socket>> ReservePorts(const ServeSetup& setup) {
  const size_t count = setup.form.PortCount(Draw(setup.scenario, setup.seed).layout().nodes());
  const size_t first = setup.port;
  if (first != 0 && first + std::max<size_t>(count, kControlAfter) > kPortMax) {
    return absl::InvalidArgumentError(
        fmt::format("--port {}: there are not enough ports after it", first));
  }
  std::vector<uint16_t> ports(count);
  if (setup.form.offer == Offer::kShard) {
    ports.back() = setup.port;  // the one that clients use; the nodes take free ones
  } else if (first != 0) {
    std::iota(ports.begin(), ports.end(), setup.port);
  }
  ports.push_back(setup.control.value_or(first == 0 ? 0 : first + kControlAfter));
  std::vector<Socket> sockets;
  for (const uint16_t port : ports) {
    if (sockets.emplace_back(Reserve(port))) continue;
    return absl::InvalidArgumentError(
        fmt::format("port {}: {}{}", port, std::strerror(errno),
                    errno == EADDRINUSE ? "; --port 0 takes free ones" : ""));
  }
  return sockets;
}

std::string RedisUrl(const std::string& password, uint16_t port) {
  std::string login;
  for (const char c : password) {
    login += absl::ascii_isalnum(c) ? std::string(1, c)
                                    : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return fmt::format("redis://{}127.0.0.1:{}", login.empty() ? "" : "default:" + login + "@", port);
}

// Returns where the cluster listens, and prints that if it is wanted.
Addresses Announce(const ServeSetup& setup, const RunSetup& run, const ServedCluster& cluster,
                   uint16_t control) {
  const Offer offer = setup.form.offer;
  std::vector<uint16_t> nodes, endpoints, sentinels;
  std::vector<uint16_t>& others = offer == Offer::kSentinel ? sentinels : endpoints;
  for (size_t i = 0; i < setup.form.PortCount(cluster.size()); ++i)
    (i < cluster.size() ? nodes : others).push_back(cluster.port(i));
  std::vector<uint16_t> endpoint_only;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    if (cluster.host(i).Option("endpoint-only") == "yes") endpoint_only.push_back(endpoints[i]);
  }
  if (!endpoint_only.empty()) endpoints = endpoint_only;
  const uint16_t first = endpoints.empty() ? nodes[0] : endpoints[0];
  const std::string url = RedisUrl(cluster.password(), first);
  JsonMembers members = {{"host", "127.0.0.1"},
                         {"ports", JsonArray(nodes)},
                         {"endpoints", JsonArray(endpoints)},
                         {"sentinels", JsonArray(sentinels)},
                         {"control", control},
                         {"pid", ::getpid()},
                         {"seed", setup.seed}};
  if (run.fault) members.emplace_back("fault", run.fault->Text());
  if (run.limit) members.emplace_back("timeout_s", JsonFixed(run.limit->seconds(), 3));
  const std::string json = JsonObject(members).text();
  if (setup.prints_json) {
    fmt::print("{}\n", json);
  } else if (run.program == nullptr) {
    fmt::print("Nodes on {}:  redis-cli {}-p {}\n", fmt::join(nodes, ","),
               offer == Offer::kCluster ? "-c " : "", first);
    if (setup.form.ports_of_node() > 1)
      fmt::print("Their {} ports: {}\n", OfferName(offer), fmt::join(others, ","));
    fmt::print("What may happen to them:  redis-cli -p {} orders\n", control);
  }
  std::fflush(stdout);
  return {{fmt::format("NORN_PORT={}", run.separates_ports ? nodes[0] : first),
           fmt::format("NORN_PORTS={}", fmt::join(nodes, ",")),
           fmt::format("NORN_SENTINELS={}", fmt::join(sentinels, ",")),
           fmt::format("NORN_CONTROL={}", control), "REDIS_URL=" + url, "VALKEY_URL=" + url,
           "REDIS_HOST=127.0.0.1", fmt::format("REDIS_PORT={}", first)},
          json};
}

// Each serves until `over`.
void ServeInRealTime(ServedCluster& cluster, const Orders& orders, Doors& doors,
                     const std::function<bool()>& over) {
  Pace pace(RealNow(), cluster.now(), orders.speed());
  bool answered = false;
  while (!over()) {
    doors.Take(answered ? 0 : kTickMs);
    const Instant wanted = pace.At(RealNow(), cluster.now(), orders.speed());
    cluster.AdvanceTo(wanted);
    const bool asked = doors.TakeActivity();
    const Instant ahead =
        asked ? std::min(cluster.now() + kAnswer, wanted + kAhead) : wanted + kAnswer;
    if (asked || answered) cluster.AdvanceToNews(ahead);
    answered = doors.Give();
  }
}

// No socket is read while time moves, so the moment at which a client sends, or gives up, changes nothing. But a client that is blocked
// waits for the others, which work in real time: for it, time moves no faster than that.
void ServeStepped(ServedCluster& cluster, Doors& doors, const std::function<bool()>& over) {
  Instant real = RealNow();
  Duration saved = {};
  bool moved = false;
  while (!over()) {
    doors.Take(moved ? kTickMs : kIdleMs);
    const Instant before = std::exchange(real, RealNow());
    const Instant began = cluster.now();
    const Instant blocked_until = began + std::min(saved + (real - before), kSavedMax);
    do {
      doors.Give();
    } while (g_told_to_end == 0 && cluster.Step(doors.OrderWaits(), blocked_until));
    doors.Give();
    moved = cluster.now() > began;
    cluster.PassIdle(std::min(real - before, kSavedMax) - (cluster.now() - began));
    doors.Give();
    saved = std::max(blocked_until - cluster.now(), Duration{});
  }
}

ServedRun ResultOf(ServedCluster& cluster, const Orders& orders, const RunSetup& run,
                   ProgramEnd end, Duration took) {
  const Relay& relay = cluster.relay();
  const bool began_at_node = relay.seen().first_door.value_or(SIZE_MAX) < cluster.size();
  const auto is_fault = [](const Trap& trap) { return trap.number != 0; };
  return {.end = std::move(end),
          .took = took,
          .commands = relay.commands(),
          .idle_traps = relay.TrapFailures(),
          .clock_hint = cluster.ClockHint(),
          .connected = relay.seen().first_door.has_value(),
          .asked_for_slots = relay.seen().cluster_command,
          .uses_simulator = orders.any_given() || (run.separates_ports && began_at_node),
          .replies_await_replicas = cluster.RepliesAwaitReplicas(),
          .fault_began = relay.seen().fault,
          .fault_waits = std::ranges::any_of(relay.traps(), is_fault)};
}

}  // namespace

void StopServingOnSignals() {
  std::signal(SIGTERM, TellToEnd);
  std::signal(SIGINT, TellToEnd);
}

int ReportServeError(const absl::Status& status) {
  fmt::print(stderr, "norn-sim serve: {}\n", MessageOf(status));
  return absl::IsInvalidArgument(status) ? 2 : 1;
}

absl::StatusOr<ServedRun> ServeOnce(const ServeSetup& setup, const RunSetup& run) {
  const pid_t parent = ::getppid();
  absl::StatusOr<std::vector<Socket>> sockets = ReservePorts(setup);
  if (!sockets.ok()) return sockets.status();
  Socket control = std::move(sockets->back());
  sockets->pop_back();
  const uint16_t control_port = PortOf(control);
  std::vector<uint16_t> ports;
  for (const Socket& socket : *sockets) ports.push_back(PortOf(socket));

  ServedCluster cluster(setup.scenario, setup.seed, ports, ServersOfAllReleases(), setup.form);
  if (absl::Status status =
          cluster.Form(setup.form.stepped ? std::nullopt : std::optional(RealDate()));
      !status.ok())
    return status;
  if (setup.form.real_clock) cluster.FollowDate(RealDate);
  Orders orders(cluster, setup.speed);
  Doors doors(cluster, orders, *std::move(sockets), std::move(control));
  if (run.fault) orders.command_faults().Set(*run.fault);
  const Addresses addresses = Announce(setup, run, cluster, control_port);
  Program* const program = run.program;
  if (program != nullptr) {
    if (absl::Status status = program->Start(addresses); !status.ok()) return status;
  }

  const Instant began = RealNow();
  const bool limited = run.limit && program != nullptr && !program->limits_itself();
  std::optional<ProgramEnd> end;
  const auto over = [&] {
    if (program != nullptr) end = program->Poll();
    if (setup.ends_with_parent && ::getppid() != parent) g_told_to_end = 1;
    const bool extended = run.cluster_client_limit && cluster.relay().seen().cluster_command;
    const std::optional<Duration>& limit = extended ? run.cluster_client_limit : run.limit;
    return end || g_told_to_end != 0 || (limited && RealNow() - began > *limit);
  };
  setup.form.stepped ? ServeStepped(cluster, doors, over)
                     : ServeInRealTime(cluster, orders, doors, over);
  if (!end) {
    end = program != nullptr ? program->Stop() : ProgramEnd{};
    if (g_told_to_end != 0) return absl::CancelledError("interrupted");
    end->timed_out = true;
  }
  return ResultOf(cluster, orders, run, *std::move(end), RealNow() - began);
}

}  // namespace norn::scenarios::suite
