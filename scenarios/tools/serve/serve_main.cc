#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/base/words.h"
#include "scenarios/testbed/nodes/load_engine.h"
#include "scenarios/testbed/spec/story_options.h"
#include "scenarios/testbed/trace/page/json_text.h"
#include "scenarios/tools/processes/shell_word.h"
#include "scenarios/tools/serve/command_faults.h"
#include "scenarios/tools/serve/doors.h"
#include "scenarios/tools/serve/pace.h"
#include "scenarios/tools/serve/serve_command.h"

extern char** environ;

namespace norn::scenarios {
namespace {

constexpr int kFailed = 1;
constexpr int kUsage = 2;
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

const std::map<std::string, Offer> kOffers = {{"cluster", Offer::kCluster},
                                              {"single", Offer::kSingle},
                                              {"endpoint", Offer::kEndpoint},
                                              {"sentinel", Offer::kSentinel}};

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

int Usage(const std::string& what) {
  fmt::print(stderr, "norn-sim serve: {}\n", what);
  return kUsage;
}

struct Ports {
  std::vector<Socket> nodes;
  Socket control;
};

// `first` 0: any that are free. None: `why` says which port could not be had.
std::optional<Ports> ReservePorts(uint16_t first, size_t nodes, std::optional<uint16_t> control,
                                  std::string* why) {
  Ports ports;
  const auto reserve = [why](uint16_t port) {
    Socket socket = Reserve(port);
    if (!socket) {
      *why = fmt::format("port {}: {}{}", port, std::strerror(errno),
                         errno == EADDRINUSE ? "; --port 0 takes free ones" : "");
    }
    return socket;
  };
  for (size_t i = 0; i <= nodes; ++i) {
    const bool is_control = i == nodes;
    uint16_t port = first == 0 ? uint16_t{0} : static_cast<uint16_t>(first + i);
    if (is_control) port = control.value_or(first == 0 ? 0 : first + kControlAfter);
    Socket socket = reserve(port);
    if (!socket) return std::nullopt;
    if (is_control) {
      ports.control = std::move(socket);
    } else {
      ports.nodes.push_back(std::move(socket));
    }
  }
  return ports;
}

// The program that the cluster is for: it lives as long as that.
class Guest {
 public:
  // False: it could not be started. `detached`: without input and output, and in a process group of its own.
  bool Start(std::string line, std::vector<std::string> facts, bool detached) {
    std::string shell = "/bin/sh", flag = "-c";
    char* const argv[] = {shell.data(), flag.data(), line.data(), nullptr};
    std::vector<char*> environment;
    for (std::string& fact : facts) environment.push_back(fact.data());
    for (char** variable = environ; *variable != nullptr; ++variable) {
      environment.push_back(*variable);
    }
    environment.push_back(nullptr);
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    ::posix_spawn_file_actions_init(&files);
    ::posix_spawnattr_init(&attributes);
    detached_ = detached;
    if (detached) ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    for (int file = 0; detached && file <= STDERR_FILENO; ++file)
      ::posix_spawn_file_actions_addopen(&files, file, "/dev/null", O_RDWR, 0);
    const int error =
        ::posix_spawn(&pid_, shell.c_str(), &files, &attributes, argv, environment.data());
    ::posix_spawn_file_actions_destroy(&files);
    ::posix_spawnattr_destroy(&attributes);
    return error == 0;
  }

  // Its exit code, as a shell has it, once it has ended.
  std::optional<int> Code() const {
    int status = 0;
    if (pid_ <= 0 || ::waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
    return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
  }

  void End() const {
    if (pid_ <= 0) return;
    detached_ ? ::kill(-pid_, SIGKILL) : ::kill(pid_, SIGTERM);
    ::waitpid(pid_, nullptr, 0);
  }

 private:
  pid_t pid_ = -1;
  bool detached_ = false;
};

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
    saved = std::max(blocked_until - cluster.now(), Duration{});
    moved = cluster.now() > began;
  }
}

}  // namespace

CLI::App* ServeCommand::AddTo(CLI::App& app) {
  CLI::App* serve = app.add_subcommand(
      "serve",
      "serve a simulated cluster on 127.0.0.1; `redis-cli -p CONTROL orders` lists its faults");
  serve->add_option("FILE", file_,
                    "a scenario: its cluster, options, links, and faults, which begin at once");
  serve->add_option("--port", port_,
                    "of the first node, the others follow; 0: free ones (default 7000)");
  serve->add_option("--control", control_, "port for orders (default: 100 after the first node's)");
  serve
      ->add_option(
          "--as", offer_,
          "cluster (default); single: one server; endpoint: each node also serves the whole "
          "cluster on a second port; sentinel: one shard, and Sentinel's ports")
      ->check(CLI::IsMember(kOffers));
  serve->add_option("--zones", zones_, "the nodes lie in so many, a, b ..., and tell them")
      ->check(CLI::Range(1, 26));
  serve->add_option("--shards", shards_, "primaries (default 3)")->check(CLI::Range(1, 100));
  serve->add_option("--replicas", replicas_, "of each (default 1; as sentinel 2)")
      ->check(CLI::Range(0, 5));
  serve->add_option("--node-timeout-ms", timeout_ms_, "cluster-node-timeout (default 500)")
      ->check(CLI::Range(100, 600000));
  serve->add_option("--seed", seed_, "the random seed (default: the file's, or 1)");
  serve->add_option("--set", options_, "an option of the nodes: --set appendonly=yes")
      ->allow_extra_args(false);
  CLI::Option* stepped = serve->add_flag(
      "--stepped", form_.stepped,
      "time moves only on order or while a client waits: the same seed and the same "
      "commands give the same run");
  serve->add_option("--speed", speed_, "speed of simulated time, relative to real time (default 1)")
      ->check(CLI::Range(0.01, 1000.0))
      ->excludes(stepped);
  serve->add_flag("--json", json_, "print the ports as one line of JSON");
  serve->add_flag("--parent", parent_, "end when the process that started this has ended");
  serve->add_option("--run", program_,
                    "a command line: run it with NORN_PORT, NORN_PORTS, NORN_SENTINELS and "
                    "NORN_CONTROL set, and end "
                    "with it and its exit code; with 1 if a trap has not fired");
  AddSweep(*serve);
  return serve;
}

void ServeCommand::AddSweep(CLI::App& serve) {
  verb_ = &serve;
  CLI::Option* sweep = serve
                           .add_flag("--sweep", sweep_,
                                     "in stepped time, run that once, and then again with a fault "
                                     "at each of its commands in turn; list the runs that fail")
                           ->needs("--run")
                           ->excludes("--speed")
                           ->excludes("--json");
  serve
      .add_option("--sweep-timeout", sweep_timeout_s_,
                  "seconds after which such a run has failed (default 30)")
      ->check(CLI::Range(1, 86'400))
      ->needs(sweep);
  serve.add_option("--fault", fault_, "repeat one run of a sweep: 3:drop-reply")->excludes(sweep);
}

// The scenario, with what the command line says.
bool ServeCommand::Settle(const Load& load) {
  scenario_ = ServedByDefault();
  if (!file_.empty()) {
    std::optional<Scenario> loaded = load(file_);
    if (!loaded) return false;
    scenario_ = *std::move(loaded);
    if (!scenario_.cluster.enabled() && !shards_ && offer_ != "single" && offer_ != "sentinel") {
      Usage(file_ + ": has no [cluster]; --shards makes one");
      return false;
    }
  }
  const auto speaks_tls = [](const OptionChoice& option) {
    return option.name.starts_with("tls-");
  };
  if (std::ranges::any_of(scenario_.node.options, speaks_tls)) {
    Usage(file_ + ": its nodes speak TLS, which clients from outside cannot do with them");
    return false;
  }
  std::string wrong = SettleForm();
  if (wrong.empty()) wrong = SettleOptions();
  if (wrong.empty() && !fault_.empty()) wrong = MessageOf(TrapAt(fault_, false).status());
  form_.stepped |= sweep_;
  if (!wrong.empty()) Usage(wrong);
  return wrong.empty();
}

std::string ServeCommand::SettleForm() {
  ClusterSection& cluster = scenario_.cluster;
  form_.offer = kOffers.at(offer_);
  form_.tells_zones = zones_ || !cluster.layout.empty();
  const bool single = form_.offer == Offer::kSingle;
  if (single || form_.offer == Offer::kSentinel) {
    if (shards_.value_or(1) != 1) return fmt::format("--as {} has one shard", offer_);
    if (single && replicas_.value_or(0) != 0)
      return "--as single has no replicas; --as sentinel has";
    shards_ = 1;
    replicas_ = replicas_.value_or(single ? 0 : 2);
  }
  if (shards_ || replicas_ || zones_) cluster.layout.clear();
  if (shards_) cluster.shards = {*shards_, *shards_};
  if (replicas_) cluster.replicas = {*replicas_, *replicas_};
  if (zones_) scenario_.node.zones = *zones_;
  if (timeout_ms_) options_.push_back(fmt::format("{}={}", kNodeTimeoutOption, *timeout_ms_));
  return "";
}

std::string ServeCommand::SettleOptions() {
  constexpr std::string_view kOfOffer[] = {"cluster-enabled", "cluster-single-shard",
                                           "endpoint-port", "sentinel-port"};
  for (const std::string& option : options_) {
    const size_t equals = option.find('=');
    if (equals == std::string::npos) return "--set takes NAME=VALUE: " + option;
    const std::string name = Lower(option.substr(0, equals)), value = option.substr(equals + 1);
    if (const absl::Status status = CheckNodeOption(name, value); !status.ok()) {
      return "--set " + std::string(status.message());
    }
    const bool agrees =
        name == "cluster-enabled" && WordIs(value, form_.offer == Offer::kSingle ? "no" : "yes");
    if (!agrees && std::ranges::find(kOfOffer, name) != std::end(kOfOffer)) {
      return fmt::format("--set {}: --as single, endpoint or sentinel decides that", name);
    }
    if (IsPlaceOption(name, value))
      return fmt::format("--set {}: the nodes are on 127.0.0.1, and --port says where", name);
    std::erase_if(scenario_.node.options, [&](const auto& other) { return other.name == name; });
    scenario_.node.options.push_back({name, {value}});
  }
  return "";
}

std::vector<std::string> ServeCommand::Announce(const std::vector<uint16_t>& ports,
                                                uint16_t control, uint64_t seed) const {
  const auto second =
      ports.begin() + std::ssize(ports) / static_cast<ptrdiff_t>(form_.ports_of_node());
  const std::string nodes = fmt::format("{}", fmt::join(ports.begin(), second, ","));
  const std::string others = fmt::format("{}", fmt::join(second, ports.end(), ","));
  const std::string sentinels = form_.offer == Offer::kSentinel ? others : "";
  const uint16_t first = form_.offer == Offer::kEndpoint ? *second : ports.front();
  if (json_) {
    const auto others_if = [&](Offer offer) {
      return JsonArray(std::vector(form_.offer == offer ? second : ports.end(), ports.end()));
    };
    const JsonText json = JsonObject({{"host", "127.0.0.1"},
                                      {"ports", JsonArray(std::vector(ports.begin(), second))},
                                      {"endpoints", others_if(Offer::kEndpoint)},
                                      {"sentinels", others_if(Offer::kSentinel)},
                                      {"control", control},
                                      {"pid", ::getpid()},
                                      {"seed", seed}});
    fmt::print("{}\n", json.text());
  } else if (program_.empty()) {
    fmt::print("Nodes on {}:  redis-cli {}-p {}\n", nodes,
               form_.offer == Offer::kCluster ? "-c " : "", first);
    if (!others.empty()) fmt::print("Their {} ports: {}\n", offer_, others);
    fmt::print("What may happen to them:  redis-cli -p {} orders\n", control);
  }
  std::fflush(stdout);
  return {fmt::format("NORN_PORT={}", first), "NORN_PORTS=" + nodes, "NORN_SENTINELS=" + sentinels,
          fmt::format("NORN_CONTROL={}", control)};
}

ServeCommand::Outcome ServeCommand::Serve(const std::string& fault, bool repeats) {
  const pid_t parent = ::getppid();
  const uint64_t seed = seed_.value_or(static_cast<uint64_t>(scenario_.seed));
  const size_t count = Draw(scenario_, seed).layout().nodes() * form_.ports_of_node();
  if (port_ != 0 && port_ + std::max<size_t>(count, kControlAfter) > kPortMax) {
    return {Usage(fmt::format("--port {}: there are not enough ports after it", port_))};
  }
  std::string why;
  std::optional<Ports> reserved = ReservePorts(port_, count, control_, &why);
  if (!reserved) return {Usage(why)};
  std::vector<uint16_t> ports;
  for (const Socket& socket : reserved->nodes) ports.push_back(PortOf(socket));
  const uint16_t control = PortOf(reserved->control);

  ServedCluster cluster(scenario_, seed, ports, ServersOfAllReleases(), form_);
  const std::optional<WallTime> date = form_.stepped ? std::nullopt : std::optional(RealDate());
  if (const absl::Status status = cluster.Form(date); !status.ok()) {
    fmt::print(stderr, "norn-sim serve: {}\n", std::string(status.message()));
    return {kFailed};
  }
  Orders orders(cluster, speed_);
  Doors doors(cluster, orders, std::move(reserved->nodes), std::move(reserved->control));
  if (!fault.empty()) cluster.relay().Set(TrapAt(fault, cluster.has_replicas()).value());

  std::vector<std::string> variables = Announce(ports, control, seed);
  Guest guest;
  if (!program_.empty() && !guest.Start(program_, std::move(variables), repeats)) return {kUsage};

  std::optional<int> code;
  const Instant limit =
      repeats ? RealNow() + Duration::Seconds(sweep_timeout_s_) : Instant::Never();
  const auto over = [&] {
    code = guest.Code();
    if (parent_ && ::getppid() != parent) g_told_to_end = 1;
    return code || g_told_to_end != 0 || RealNow() > limit;
  };
  form_.stepped ? ServeStepped(cluster, doors, over)
                : ServeInRealTime(cluster, orders, doors, over);
  if (code) return {*code, false, cluster.relay().commands(), cluster.relay().TrapFailures()};
  guest.End();
  return {.timed_out = g_told_to_end == 0};
}

std::string ServeCommand::RepeatLine(const std::string& fault) const {
  std::string line = "norn-sim serve --stepped --fault " + fault;
  for (const CLI::Option* const option : verb_->get_options()) {
    const std::string name = option->get_name();
    if (name.starts_with("--sweep") || option->get_expected_min() == 0) continue;
    for (const std::string& value : option->results())
      line += fmt::format(" {}{}", option->nonpositional() ? name + " " : "", ShellWord(value));
  }
  return line;
}

int ServeCommand::Sweep() {
  const Outcome first = Serve("", false);
  if (g_told_to_end != 0) return kFailed;
  if (first.code != 0 || !first.idle_traps.empty() || first.commands.empty()) {
    Usage(first.code == 0 && first.commands.empty() ? "--sweep: the program sent no command"
                                                    : "--sweep: the program fails without a fault");
    return first.code != 0 ? first.code : kFailed;
  }
  if (first.commands.size() == Relay::kCommandsMax)
    return Usage(fmt::format("--sweep takes fewer than {} commands", Relay::kCommandsMax));
  size_t failed = 0, missed = 0;
  for (size_t i = 0; i < first.commands.size(); ++i) {
    for (const CommandFault& fault : kCommandFaults) {
      const std::string point = fmt::format("{}:{}", i + 1, fault.name);
      const Outcome run = Serve(point, true);
      if (g_told_to_end != 0) return kFailed;
      if (run.code == 0 && !run.timed_out) {
        const auto is_of_fault = [&point](const std::string& why) {
          return why.find("fault " + point) != std::string::npos;
        };
        missed += std::ranges::any_of(run.idle_traps, is_of_fault) ? 1 : 0;
        continue;
      }
      ++failed;
      fmt::print("FAILS at command {}, {}: {}\n  {}\n  repeat: {}\n", i + 1, fault.doc,
                 i < run.commands.size() ? run.commands[i] : first.commands[i],
                 run.timed_out ? fmt::format("no end within {} s", sweep_timeout_s_)
                               : fmt::format("exit code {}", run.code),
                 RepeatLine(point));
      std::fflush(stdout);
    }
  }
  fmt::print("{} commands, {} runs with a fault: {} failed{}\n", first.commands.size(),
             first.commands.size() * kCommandFaults.size(), failed,
             missed > 0 ? fmt::format(", {} without their fault", missed) : "");
  return failed == 0 ? 0 : kFailed;
}

int ServeCommand::Run(const Load& load) {
  std::signal(SIGTERM, TellToEnd);
  std::signal(SIGINT, TellToEnd);
  if (!Settle(load)) return kUsage;
  if (sweep_) return Sweep();
  const Outcome outcome = Serve(fault_, false);
  if (outcome.code != 0) return outcome.code;
  for (const std::string& why : outcome.idle_traps) fmt::print(stderr, "norn-sim serve: {}\n", why);
  return outcome.idle_traps.empty() ? 0 : kFailed;
}

}  // namespace norn::scenarios
