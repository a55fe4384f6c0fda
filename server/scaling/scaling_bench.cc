// How far one node scales with its threads. Clients are fibers that parse pipelines and run them on a real node, without sockets, so
// every busy core serves commands.
//
//   build/release/scaling_bench [--threads 16] [--keys 1000000] [--turn-ms 120] [--zipf 0,0.99,1.4] [--outputs none,apart]
//                               [--only ROW,...] [--model 2,16]
//
// --outputs lists where writes go: none, log, replica or both. `apart` is both, with the feed and the log's writes off executor 0, as
// when many threads are busy. For each row, Zipf exponent and output it prints:
//
//   ns1, ns2   CPU time of an operation with one and with two busy threads
//   rate2      millions of operations a second with two
//   ratio      that rate over the rate of one busy thread; it needs two free cores
//   parks      for tokens and the script lock, per operation, with two
//   journal    the share of all CPU time that executor 0 has to supply for ordering writes, measured with one other busy thread
//   m2, m16    the ratio that the model (core_model.h) predicts for so many cores, from ns1 and journal alone
//
// A real server also spends time on sockets, in parallel, so its serial share is smaller.

#include <fmt/format.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include <string_view>
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "engine/base/check.h"
#include "engine/base/prng.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "net/node_host.h"
#include "server/env/real_env.h"
#include "server/scaling/core_model.h"
#include "server/scaling/prediction.h"

namespace norn::server {
namespace {

constexpr size_t kTurns = 3;

struct Settings {
  uint32_t threads = 16;
  size_t keys = 1'000'000;
  Duration turn = Duration::Millis(120);
  std::vector<std::string> outputs = {"none", "apart"};
  std::vector<std::string> only;
  std::vector<double> exponents = {0, 0.99, 1.4};
  std::vector<uint32_t> modelled_cores = {2, 16};
};

// ---- instruments ----

double Seconds(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

// Asks for the replication stream and discards it, on a thread of its own. Its CPU time is not counted.
class DiscardingReplica {
 public:
  explicit DiscardingReplica(const std::string& socket_path)
      : fd_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    socket_path.copy(address.sun_path, sizeof(address.sun_path) - 1);
    CHECK(connect(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0);
    // For a replica without a version, executor 0 would parse the stream again.
    const std::string psync = Encode({{"REPLCONF", "version", "9.1.0"}, {"PSYNC", "?", "-1"}});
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

struct Figures {
  double ns_one = 0;
  double ns_two = 0;
  double rate_two = 0;
  double ratio = 0;
  double parks = 0;
  double journal_share = 0;
};

// Runs on a fiber of executor 0.
class Benchmark {
 public:
  Benchmark(Node& node, const Settings& settings)
      : node_(node), executor_(node.env().executor()), settings_(settings), admin_(node) {}

  void AttachReplica(const std::string& socket_path) {
    replica_ = std::make_unique<DiscardingReplica>(socket_path);
    while (!HasReplica()) executor_.Park(node_.env().clock().Now() + Duration::Millis(10));
  }

  void Load() { admin_.Fill(settings_.keys); }

  Figures Measure(const Row& row, const KeySequence& keys) {
    std::vector<Figures> turns;
    for (size_t i = 0; i < kTurns; ++i) {
      // The threads of the last turn still know where it had contention.
      const Turn one =
          RunTurn(row, keys, {settings_.threads > 2 && !Journals() ? 2U : 0U}, settings_.turn);
      const uint64_t parks = ParksOf(node_);
      const Turn two = RunTurn(row, keys, {0, 1}, settings_.turn);
      turns.push_back({.ns_one = one.cpu_seconds / one.operations * 1e9,
                       .ns_two = two.cpu_seconds / two.operations * 1e9,
                       .rate_two = two.operations / two.seconds,
                       .ratio = two.operations / two.seconds / (one.operations / one.seconds),
                       .parks = static_cast<double>(ParksOf(node_) - parks) / two.operations});
    }
    Figures medians;
    for (const auto figure : {&Figures::ns_one, &Figures::ns_two, &Figures::rate_two,
                              &Figures::ratio, &Figures::parks}) {
      std::ranges::sort(turns, {}, figure);
      medians.*figure = turns[kTurns / 2].*figure;
    }
    if (Journals()) MeasureJournal(row, keys, &medians);
    CHECK(replica_ == nullptr || HasReplica());
    return medians;
  }

 private:
  bool Journals() { return node_.state(0).effect_sink != nullptr; }

  bool HasReplica() {
    return admin_.Run(Encode({{"INFO", "replication"}})).find("state=online") != std::string::npos;
  }

  double CpuSeconds() const {
    return Seconds(CLOCK_PROCESS_CPUTIME_ID) - (replica_ != nullptr ? replica_->cpu_seconds() : 0);
  }

  // Returns the number of operations. `at`: where it starts in `keys`.
  size_t RunClient(const Row& row, const KeySequence& keys, size_t at, Instant until) {
    Requests requests(row, keys, at);
    std::vector<std::unique_ptr<Client>>& idle = idle_clients_[executor_.Current()];
    if (idle.empty()) {
      idle.push_back(std::make_unique<Client>(node_));
    }
    std::unique_ptr<Client> client = std::move(idle.back());
    idle.pop_back();
    size_t operations = 0;
    for (; node_.env().clock().Now() < until; operations += kPipeline) {
      if (counts_pipelines_) ++pipelines_;
      client->Run(requests.Next());
      executor_.Yield();
    }
    idle.push_back(std::move(client));
    return operations;
  }

  // Runs clients on the executors `busy`. Calls `wait` until they are done; by default it parks.
  Turn RunTurn(const Row& row, const KeySequence& keys, const std::vector<uint32_t>& busy,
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
      const size_t at = prng_.Below(keys.size());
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

  // Only executor 1 has clients. Executor 0 would sleep and be woken for every few writes, which a saturated one never is. So it
  // naps outside its event loop until each client has sent a pipeline, and the CPU time of the naps is not counted.
  void MeasureJournal(const Row& row, const KeySequence& keys, Figures* figures) {
    constexpr useconds_t kNapUs = 250;
    constexpr int kNapsMax = 20;
    double nap_seconds = 0;
    const auto nap = [&] {
      nap_seconds -= Seconds(CLOCK_THREAD_CPUTIME_ID);
      const size_t enough = pipelines_ + kClientsPerThread;
      for (int i = 0; i < kNapsMax && pipelines_ < enough; ++i) usleep(kNapUs);
      nap_seconds += Seconds(CLOCK_THREAD_CPUTIME_ID);
      for (int i = 0; i < 3; ++i) executor_.Yield();  // posts, the log's fiber, the answers
    };
    const double before = Seconds(CLOCK_THREAD_CPUTIME_ID);
    counts_pipelines_ = true;
    const Turn turn = RunTurn(row, keys, {1}, settings_.turn * 4, nap);
    counts_pipelines_ = false;
    const double own_seconds = Seconds(CLOCK_THREAD_CPUTIME_ID) - before - nap_seconds;
    figures->journal_share = own_seconds / (turn.cpu_seconds - nap_seconds);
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

void PrintModelled(const Row& row, const KeySequence& keys, const Figures& figures,
                   const Settings& settings) {
  if (settings.modelled_cores.empty()) return;
  ModelInput input{
      .cost = Duration::Nanos(static_cast<int64_t>(figures.ns_one * (1 - figures.journal_share))),
      .journal_cost =
          Duration::Nanos(static_cast<int64_t>(figures.ns_one * figures.journal_share))};
  const double rate_one = Predict(row, keys, input).rate;
  for (const uint32_t cores : settings.modelled_cores) {
    input.busy_threads = cores;
    fmt::print("{:7.2f}", Predict(row, keys, input).rate / rate_one);
  }
}

void PrintRow(Benchmark& benchmark, const Row& row, double exponent, std::string_view output,
              const Settings& settings) {
  const KeySequence keys = DrawKeys(settings.keys, exponent, size_t{1} << 20);
  const Figures figures = benchmark.Measure(row, keys);
  fmt::print("{:<11}{:<6}{:<8}{:7.0f}{:7.0f}{:7.2f}{:7.2f}{:7.3f}{:9.3f}", row.name, exponent,
             output, figures.ns_one, figures.ns_two, figures.rate_two / 1e6, figures.ratio,
             figures.parks, figures.journal_share);
  // The model has fibers of its own.
  std::thread([&] { PrintModelled(row, keys, figures, settings); }).join();
  fmt::print("\n");
  std::fflush(stdout);
}

// Starts a node in a temporary directory, and prints its rows.
void MeasureNode(const Settings& settings, std::string_view output) {
  std::string dir = (std::filesystem::temp_directory_path() / "norn-scaling-XXXXXX").string();
  CHECK(mkdtemp(dir.data()) != nullptr);
  std::filesystem::current_path(dir);
  config::Config config = ConfigFor(settings.threads, dir, output != "none" && output != "replica");
  config.options.io_threads_always_active = output == "apart";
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
    env::MeteredExecutor::Of(world.executor())->SetOffloadsWrites(output == "apart");
    if (output != "none" && output != "log") benchmark.AttachReplica(config.options.unixsocket);
    benchmark.Load();
    for (const Row& row : Rows()) {
      if (!settings.only.empty() && std::ranges::count(settings.only, row.name) == 0) continue;
      const bool has_keys = row.pipeline.find('#') != std::string::npos;
      for (const double exponent : has_keys ? settings.exponents : std::vector<double>{0})
        PrintRow(benchmark, row, exponent, output, settings);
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
    const std::vector<std::string> list = absl::StrSplit(args[1], ',', absl::SkipEmpty());
    if (name == "--threads" && number >= 2) {
      settings->threads = static_cast<uint32_t>(number);
    } else if (name == "--keys" && number > 0) {
      settings->keys = static_cast<size_t>(number);
    } else if (name == "--turn-ms" && number > 0) {
      settings->turn = Duration::Millis(number);
    } else if (name == "--outputs") {
      settings->outputs = list;
    } else if (name == "--zipf") {
      settings->exponents.clear();
      for (const std::string& item : list) {
        if (!absl::SimpleAtod(item, &settings->exponents.emplace_back())) return false;
      }
    } else if (name == "--model") {
      settings->modelled_cores.clear();
      for (const std::string& item : list) {
        uint32_t& cores = settings->modelled_cores.emplace_back();
        if (!absl::SimpleAtoi(item, &cores) || cores == 0 || cores > CoreModel::kCoresMax)
          return false;
      }
    } else if (name == "--only") {
      settings->only = list;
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
        "[--outputs none,log,replica,both,apart] [--zipf EXPONENT,...] [--only ROW,...] [--model "
        "CORES,...]\n",
        stderr);
    return 2;
  }
  std::signal(SIGPIPE, SIG_IGN);
  fmt::print("{:<11}{:<6}{:<8}{:>7}{:>7}{:>7}{:>7}{:>7}{:>9}", "row", "zipf", "output", "ns1",
             "ns2", "rate2", "ratio", "parks", "journal");
  for (const uint32_t cores : settings.modelled_cores)
    fmt::print("{:>7}", fmt::format("m{}", cores));
  fmt::print("\n");
  for (const char* output : {"none", "log", "replica", "both", "apart"}) {
    if (std::ranges::count(settings.outputs, output) != 0) MeasureNode(settings, output);
  }
  return 0;
}

}  // namespace
}  // namespace norn::server

int main(int argc, char** argv) {
  return norn::server::Main({argv + 1, static_cast<size_t>(argc - 1)});
}
