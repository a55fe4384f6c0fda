// How far one node scales with its threads. Clients are fibers that parse pipelines and run them on a real node, without sockets, so
// every busy core serves commands.
//
//   build/release/scaling_bench [--threads 16] [--keys 1000000] [--turn-ms 120] [--outputs none,both] [--only ROW]
//
// --outputs lists where writes go: none, log, replica or both. For each row, key distribution and output it prints:
//
//   ns1, ns2   CPU time of an operation with one and with two busy threads
//   ratio      the rate of two busy threads over that of one; it needs two free cores
//   journal    the share of all CPU time that one executor has to supply: ordering writes, and feeding the log and the replica
//   disk       the share of the I/O threads, which write the log in sequence
//   token      the share during which the most wanted token, or the script lock, is held
//   x16, x64   a projection from the largest share s: Amdahl's law, and the upper bound min(cores, 1 / s)
//
// The shares are measured with one busy thread. They leave out the cost of cache lines that many cores contend for. A real server also
// spends time on sockets, in parallel, so its shares are smaller.

#include <fmt/format.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/prng.h"
#include "engine/base/status.h"
#include "engine/config/file.h"
#include "engine/keyspace/effect_log.h"
#include "engine/script/script.h"
#include "engine/shard/gather.h"
#include "net/node_host.h"
#include "net/wire/resp_parser.h"
#include "server/real_env.h"

namespace norn::server {
namespace {

constexpr size_t kClientsPerThread = 32;
constexpr size_t kPipeline = 16;  // operations
constexpr size_t kTurns = 3;
constexpr double kZipfExponent = 0.99;  // as in YCSB
constexpr Duration kSamplePeriod = Duration::Micros(200);

constexpr std::string_view kKey = "key:########";  // a client replaces the digits
constexpr std::string_view kValue = "0123456789abcdef";
constexpr std::string_view kDeclaredScript =
    "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) return old";
constexpr std::string_view kUndeclaredScript =
    "local old = redis.call('GET', ARGV[2]) redis.call('SET', ARGV[2], ARGV[1]) return old";

using Digits = std::array<char, 8>;
using Command = std::vector<std::string_view>;

struct Settings {
  uint32_t threads = 16;
  size_t keys = 1'000'000;
  Duration turn = Duration::Millis(120);
  std::string outputs = "none,both";
  std::string only;
};

// ---- requests ----

std::string Encode(const std::vector<Command>& commands, size_t times = 1) {
  ByteBuffer out;
  for (size_t i = 0; i < times; ++i) {
    for (const Command& command : commands) AppendCommand(&out, command);
  }
  return std::string(out.view());
}

struct Row {
  std::string_view name;
  std::string pipeline;
  bool takes_script_lock = false;
};

std::vector<Row> Rows() {
  constexpr size_t kMgetKeys = 10;
  Command mget(1 + kMgetKeys, kKey);
  mget[0] = "MGET";
  const Command set = {"SET", kKey, kValue};
  const ScriptSha declared = ShaOf(kDeclaredScript);
  const ScriptSha undeclared = ShaOf(kUndeclaredScript);
  return {
      {"get", Encode({{"GET", kKey}}, kPipeline)},
      {"set", Encode({set}, kPipeline)},
      {"mget", Encode({mget}, kPipeline)},
      {"multi", Encode({{"MULTI"}, set, set, {"EXEC"}}, kPipeline)},
      {"script", Encode({{"EVALSHA", View(declared), "1", kKey, kValue}}, kPipeline)},
      {"undeclared", Encode({{"EVALSHA", View(undeclared), "0", kValue, kKey}}, kPipeline), true},
  };
}

Digits DigitsOf(size_t key) {
  Digits digits{};
  fmt::format_to_n(digits.data(), digits.size(), "{:08}", key);
  return digits;
}

// A long sequence of keys, drawn in advance. Key 0 is the most frequent.
struct Distribution {
  std::string_view name;
  std::vector<Digits> keys;
};

Distribution Draw(std::string_view name, size_t keys, double exponent) {
  constexpr size_t kDraws = 1 << 20;
  std::vector<double> cumulative(keys);
  double sum = 0;
  for (size_t i = 0; i < keys; ++i) {
    sum += std::pow(static_cast<double>(i + 1), -exponent);
    cumulative[i] = sum;
  }
  Prng prng(1);
  Distribution drawn{.name = name, .keys = std::vector<Digits>(kDraws)};
  for (Digits& key : drawn.keys) {
    const auto at = std::ranges::lower_bound(cumulative, prng.Unit() * sum);
    key = DigitsOf(static_cast<size_t>(at - cumulative.begin()));
  }
  return drawn;
}

// Does for one client what a connection does, except for the socket. It belongs to the executor that creates it.
class Client final : private ReplySink {
 public:
  Client(Node& node, uint32_t executor) : node_(node), dispatcher_(node.state(executor)) {
    session_.LogIn(nullptr);
    session_.executor = executor;
  }

  // Parks. The replies are valid until the next call.
  std::string_view Run(std::string_view requests) {
    batch_.Clear();
    size_t consumed = 0;
    parser_.Parse(requests, {}, SIZE_MAX, batch_, &consumed);
    CHECK(consumed == requests.size());
    commands_.clear();
    for (const net::ParsedCommand& parsed : batch_.commands) {
      commands_.push_back(
          {&batch_.words[parsed.first_word], parsed.word_count, parsed.request_bytes});
    }
    replies_.Clear();
    ReplyWriter reply(replies_, session_.resp);
    dispatcher_.Run(commands_, session_, reply, *this);
    CHECK_MSG(dispatcher_.errors() == 0, std::string(replies_.view()));
    node_.AwaitAnswerable();
    return replies_.view();
  }

 private:
  bool Drain() override { return true; }

  Node& node_;
  Dispatcher dispatcher_;
  Session session_;
  net::RespParser parser_;
  net::CommandBatch batch_;
  std::vector<RawCommand> commands_;
  ByteBuffer replies_;
};

// ---- instruments ----

double Seconds(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

// Estimates how long a token is held, from a timer's signals to the thread that creates it. One at a time.
class TokenSampler {
 public:
  explicit TokenSampler(const Token& token) {
    token_ = &token;
    held_ = 0;
    struct sigaction action {};
    action.sa_handler = [](int) { held_ += token_.load()->IsFreeAtRest() ? 0 : 1; };
    action.sa_flags = SA_RESTART;
    CHECK(sigaction(SIGPROF, &action, nullptr) == 0);
    sigevent event{};
    event.sigev_notify = SIGEV_THREAD_ID;
    event.sigev_signo = SIGPROF;
    event._sigev_un._tid = gettid();
    CHECK(timer_create(CLOCK_MONOTONIC, &event, &timer_) == 0);
    const itimerspec period{{0, kSamplePeriod.ns}, {0, kSamplePeriod.ns}};
    CHECK(timer_settime(timer_, 0, &period, nullptr) == 0);
  }
  TokenSampler(const TokenSampler&) = delete;
  TokenSampler& operator=(const TokenSampler&) = delete;
  ~TokenSampler() { timer_delete(timer_); }

  // Signals do not queue while the thread is descheduled, so this is CPU time.
  static double held_seconds() { return held_ * kSamplePeriod.seconds(); }

 private:
  static inline std::atomic<const Token*> token_;
  static inline std::atomic<int> held_;
  timer_t timer_{};
};

// Asks for the replication stream and discards it, on a thread of its own. Its CPU time is not counted.
class DiscardingReplica {
 public:
  explicit DiscardingReplica(const std::string& socket_path)
      : fd_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    socket_path.copy(address.sun_path, sizeof(address.sun_path) - 1);
    CHECK(connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0);
    const std::string psync = Encode({{"PSYNC", "?", "-1"}});
    CHECK(write(fd_, psync.data(), psync.size()) == static_cast<ssize_t>(psync.size()));
    thread_ = std::thread([this] {
      std::vector<char> buffer(size_t{256} * 1024);
      while (read(fd_, buffer.data(), buffer.size()) > 0) {
      }
    });
    CHECK(pthread_getcpuclockid(thread_.native_handle(), &clock_) == 0);
  }
  DiscardingReplica(const DiscardingReplica&) = delete;
  DiscardingReplica& operator=(const DiscardingReplica&) = delete;
  ~DiscardingReplica() {
    shutdown(fd_, SHUT_RDWR);
    thread_.join();
    close(fd_);
  }

  double cpu_seconds() const { return Seconds(clock_); }

 private:
  const int fd_;
  std::thread thread_;
  clockid_t clock_{};
};

// ---- measurements ----

struct Turn {
  double operations = 0;
  double seconds = 0;
  double cpu_seconds = 0;
};

struct Shares {
  double journal = 0;
  double disk = 0;
  double token = 0;
};

double Median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

std::string Projection(double share, double cores) {
  return fmt::format("{:.1f}..{:.1f}", 1 / (share + (1 - share) / cores),
                     1 / std::max(share, 1 / cores));
}

// Runs on a fiber of executor 0.
class Benchmark {
 public:
  Benchmark(Node& node, const Settings& settings)
      : node_(node), executor_(node.env().executor()), settings_(settings), admin_(node, 0) {}

  void AttachReplica(const std::string& socket_path) {
    replica_ = std::make_unique<DiscardingReplica>(socket_path);
    while (!HasReplica()) executor_.Park(node_.env().clock().Now() + Duration::Millis(10));
  }

  void Load() {
    constexpr size_t kKeysAtOnce = 500;
    admin_.Run(
        Encode({{"SCRIPT", "LOAD", kDeclaredScript}, {"SCRIPT", "LOAD", kUndeclaredScript}}));
    ByteBuffer requests;
    for (size_t key = 0; key < settings_.keys; ++key) {
      AppendCommand(&requests, Command{"SET", fmt::format("key:{:08}", key), kValue});
      if ((key + 1) % kKeysAtOnce != 0 && key + 1 != settings_.keys) continue;
      admin_.Run(requests.view());
      requests.Clear();
      executor_.Yield();
    }
  }

  void PrintRow(const Row& row, const Distribution& keys, std::string_view output) {
    std::vector<double> ns_one;
    std::vector<double> ns_two;
    std::vector<double> ratios;
    for (size_t i = 0; i < kTurns; ++i) {
      const Turn one = RunTurn(row, keys, {0}, settings_.turn);
      const Turn two = RunTurn(row, keys, {0, 1}, settings_.turn);
      ns_one.push_back(one.cpu_seconds / one.operations * 1e9);
      ns_two.push_back(two.cpu_seconds / two.operations * 1e9);
      ratios.push_back(two.operations / two.seconds / (one.operations / one.seconds));
    }
    const Shares shares = MeasureShares(row, keys);
    const double serial = std::max({shares.journal, shares.disk, shares.token});
    fmt::print("{:<11}{:<8}{:<8}{:7.0f}{:7.0f}{:7.2f}{:9.3f}{:7.3f}{:7.3f}{:>12}{:>12}\n", row.name,
               keys.name, output, Median(ns_one), Median(ns_two), Median(ratios), shares.journal,
               shares.disk, shares.token, Projection(serial, 16), Projection(serial, 64));
    std::fflush(stdout);
    CHECK(replica_ == nullptr || HasReplica());
  }

 private:
  bool HasReplica() {
    return admin_.Run(Encode({{"INFO", "replication"}})).find("state=online") != std::string::npos;
  }

  double CpuSeconds() const {
    return Seconds(CLOCK_PROCESS_CPUTIME_ID) - (replica_ != nullptr ? replica_->cpu_seconds() : 0);
  }

  std::vector<double> ExecutorSeconds() {
    std::vector<double> seconds(settings_.threads);
    OnEveryExecutor(executor_, settings_.threads,
                    [&](uint32_t i) { seconds[i] = Seconds(CLOCK_THREAD_CPUTIME_ID); });
    return seconds;
  }

  // Returns the number of operations. `at`: where it starts in `keys`.
  size_t RunClient(const Row& row, const Distribution& keys, size_t at, Instant until) {
    std::string requests = row.pipeline;
    std::vector<char*> places;
    for (size_t i = requests.find(kKey); i != std::string::npos; i = requests.find(kKey, i + 1)) {
      places.push_back(&requests[i + kKey.size() - sizeof(Digits)]);
    }
    std::vector<std::unique_ptr<Client>>& idle = idle_clients_[executor_.Current()];
    if (idle.empty()) {
      idle.push_back(std::make_unique<Client>(node_, static_cast<uint32_t>(executor_.Current())));
    }
    std::unique_ptr<Client> client = std::move(idle.back());
    idle.pop_back();
    size_t operations = 0;
    for (; node_.env().clock().Now() < until; operations += kPipeline) {
      if (at + places.size() > keys.keys.size()) at = 0;
      for (char* place : places) std::memcpy(place, keys.keys[at++].data(), sizeof(Digits));
      if (counts_pipelines_) ++pipelines_;
      client->Run(requests);
      executor_.Yield();
    }
    idle.push_back(std::move(client));
    return operations;
  }

  // Runs clients on the executors `busy`. Calls `wait` until they are done; by default it parks.
  Turn RunTurn(const Row& row, const Distribution& keys, const std::vector<uint32_t>& busy,
               Duration span, const std::function<void()>& wait = {}) {
    Turn turn{.seconds = -Seconds(CLOCK_MONOTONIC), .cpu_seconds = -CpuSeconds()};
    const Instant until = node_.env().clock().Now() + span;
    const env::FiberId self = executor_.Self();
    size_t running = busy.size() * kClientsPerThread;
    const auto run_client = [&](size_t at) {
      const size_t operations = RunClient(row, keys, at, until);
      PostCall(executor_, 0, [&, operations] {
        turn.operations += static_cast<double>(operations);
        if (--running == 0) executor_.Wake(self);
      });
    };
    for (size_t i = 0; i < running; ++i) {
      const size_t at = prng_.Below(keys.keys.size());
      PostCall(executor_, busy[i % busy.size()],
               [&, at] { SpawnFiber(executor_, [&, at] { run_client(at); }); });
    }
    while (running > 0) {
      if (wait) {
        wait();
      } else {
        executor_.Park(Instant::Never());
      }
    }
    turn.seconds += Seconds(CLOCK_MONOTONIC);
    turn.cpu_seconds += CpuSeconds();
    return turn;
  }

  const Token& MostWantedToken(const Row& row) {
    const ExecutorState& state = node_.state(0);
    if (row.takes_script_lock) return state.shards[0]->script_lock()->token();
    return state.shards[state.key_map.ShardOf(state.key_map.MakeKey("key:00000000"))]->token();
  }

  // Only the last executor has clients. Executor 0 would sleep and be woken for every few writes, which a saturated one never is. So it
  // naps outside its event loop until each client has sent a pipeline, and the CPU time of the naps is not counted.
  Shares MeasureShares(const Row& row, const Distribution& keys) {
    constexpr useconds_t kNapUs = 250;
    constexpr int kNapsMax = 20;
    const uint32_t worker = settings_.threads - 1;
    double nap_seconds = 0;
    const auto nap = [&] {
      nap_seconds -= Seconds(CLOCK_THREAD_CPUTIME_ID);
      const size_t enough = pipelines_ + kClientsPerThread;
      for (int i = 0; i < kNapsMax && pipelines_ < enough; ++i) usleep(kNapUs);
      nap_seconds += Seconds(CLOCK_THREAD_CPUTIME_ID);
      for (int i = 0; i < 3; ++i) executor_.Yield();  // posts, the log's fiber, the answers
    };
    std::unique_ptr<TokenSampler> sampler;
    OnExecutor(executor_, worker,
               [&] { sampler = std::make_unique<TokenSampler>(MostWantedToken(row)); });
    const std::vector<double> before = ExecutorSeconds();
    counts_pipelines_ = true;
    const Turn turn = RunTurn(row, keys, {worker}, settings_.turn * 4, nap);
    counts_pipelines_ = false;
    const std::vector<double> after = ExecutorSeconds();
    sampler.reset();
    const double total = turn.cpu_seconds - nap_seconds;
    Shares shares{.disk = 1, .token = TokenSampler::held_seconds() / total};
    for (uint32_t i = 0; i < settings_.threads; ++i) {
      const double share = (after[i] - before[i] - (i == 0 ? nap_seconds : 0)) / total;
      shares.disk -= share;
      if (i != worker) shares.journal = std::max(shares.journal, share);
    }
    shares.disk = std::max(shares.disk, 0.0);
    return shares;
  }

  Node& node_;
  env::Executor& executor_;
  const Settings& settings_;
  Client admin_;
  // By executor. Clients outlive a turn, as the dispatchers of a server do.
  std::vector<std::vector<std::unique_ptr<Client>>> idle_clients_{settings_.threads};
  std::unique_ptr<DiscardingReplica> replica_;
  Prng prng_{2};
  // Pipelines begun, for executor 0's naps. Two busy threads would contend for the counter.
  bool counts_pipelines_ = false;
  std::atomic<size_t> pipelines_ = 0;
};

config::Config ConfigFor(const Settings& settings, const std::string& dir, bool logs) {
  const std::map<std::string, std::string> options = {
      {"threads", std::to_string(settings.threads)},
      {"port", "0"},
      {"unixsocket", dir + "/socket"},
      {"dir", dir},
      {"save", ""},
      {"appendonly", logs ? "yes" : "no"},
      {"auto-aof-rewrite-percentage", "0"},
      {"repl-timeout", "3600"},  // the replica acknowledges nothing
  };
  std::vector<std::string> args;
  for (const auto& [name, value] : options) args.insert(args.end(), {"--" + name, value});
  auto config = config::Load(config::ParseCommandLine(args), "",
                             {.read_file = {}, .glob = {}, .working_dir = dir});
  CHECK_MSG(config.ok(), std::string(MessageOf(config.status())));
  return *std::move(config);
}

// Starts a node in a temporary directory, and prints its rows.
void MeasureNode(const Settings& settings, std::string_view output,
                 const std::vector<Distribution>& distributions) {
  std::string dir = (std::filesystem::temp_directory_path() / "norn-scaling-XXXXXX").string();
  CHECK(mkdtemp(dir.data()) != nullptr);
  std::filesystem::current_path(dir);
  const config::Config config = ConfigFor(settings, dir, output == "log" || output == "both");
  RealEnv env(RealEnvOptions{.executors = settings.threads,
                             .stack_bytes = static_cast<size_t>(config.options.fiber_stack_size),
                             .logfile = "",
                             .log_sink = [](env::LogLevel, std::string_view) {}});
  std::unique_ptr<net::NodeHost> host;
  env.Run([&](env::Env& world) {
    host = std::make_unique<net::NodeHost>(world, config);
    const absl::Status started = host->Start();
    CHECK_MSG(started.ok(), std::string(MessageOf(started)));
    Benchmark benchmark(host->node(), settings);
    if (output == "replica" || output == "both") benchmark.AttachReplica(config.options.unixsocket);
    benchmark.Load();
    for (const Row& row : Rows()) {
      if (!settings.only.empty() && row.name != settings.only) continue;
      for (const Distribution& keys : distributions) benchmark.PrintRow(row, keys, output);
    }
    world.Exit(0);
  });
  std::filesystem::current_path(std::filesystem::temp_directory_path());
  std::filesystem::remove_all(dir);
}

bool ParseFlags(std::span<char*> args, Settings* settings) {
  for (; args.size() >= 2; args = args.subspan(2)) {
    const std::string_view name = args[0];
    const int64_t number = std::max<int64_t>(std::strtoll(args[1], nullptr, 10), 0);
    if (name == "--threads" && number >= 2) {
      settings->threads = static_cast<uint32_t>(number);
    } else if (name == "--keys" && number > 0) {
      settings->keys = static_cast<size_t>(number);
    } else if (name == "--turn-ms" && number > 0) {
      settings->turn = Duration::Millis(number);
    } else if (name == "--outputs") {
      settings->outputs = args[1];
    } else if (name == "--only") {
      settings->only = args[1];
    } else {
      return false;
    }
  }
  return args.empty();
}

int Main(std::span<char*> args) {
  Settings settings;
  if (!ParseFlags(args, &settings)) {
    std::fputs(
        "usage: scaling_bench [--threads N] [--keys N] [--turn-ms N] "
        "[--outputs none,log,replica,both] [--only ROW]\n",
        stderr);
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  const std::vector<Distribution> distributions = {Draw("uniform", settings.keys, 0),
                                                   Draw("zipf", settings.keys, kZipfExponent)};
  fmt::print("{:<11}{:<8}{:<8}{:>7}{:>7}{:>7}{:>9}{:>7}{:>7}{:>12}{:>12}\n", "row", "keys",
             "output", "ns1", "ns2", "ratio", "journal", "disk", "token", "x16", "x64");
  for (const char* output : {"none", "log", "replica", "both"}) {
    if (settings.outputs.find(output) != std::string::npos) {
      MeasureNode(settings, output, distributions);
    }
  }
  return 0;
}

}  // namespace
}  // namespace norn::server

int main(int argc, char** argv) {
  return norn::server::Main({argv + 1, static_cast<size_t>(argc - 1)});
}
