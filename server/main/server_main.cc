// norn-server: from a command line to a running node, and back to an exit code.

#include <fmt/format.h>
#include <glob.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sstream>
#include <thread>

#include <memory>
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/cluster/flight/sources.h"
#include "engine/config/durability.h"
#include "engine/config/file.h"
#include "engine/config/help.h"
#include "engine/config/load_report.h"
#include "engine/families/acl/configured_users.h"
#include "engine/fiber/spawn.h"
#include "engine/node/storage/log_lock.h"
#include "net/backup/archiver/store_worker.h"
#include "net/backup/store/location.h"
#include "net/node_host.h"
#include "net/wire/address_text.h"
#include "server/env/container.h"
#include "server/env/crash_report.h"
#include "server/env/data_modes.h"
#include "server/env/log_file.h"
#include "server/env/real_disk.h"
#include "server/env/real_env.h"
#include "server/local/local_cluster.h"
#include "server/local/node_configs.h"
#include "server/process/earlier_log.h"
#include "server/process/leftovers.h"
#include "server/process/oom_score.h"
#include "server/process/process.h"
#include "server/process/secret_arguments.h"
#include "server/process/signals.h"
#include "server/process/system_check.h"
#include "server/process/watchdog.h"
#include "server/tools/config_check.h"
#include "server/tools/tool_command.h"
#include "server/tools/tool_node.h"

// jemalloc reads it before main: freed pages go back after a second, from a thread of its own. With the default ten
// seconds a node that has just loaded its data holds a tenth more than it uses.
extern "C" const char* const malloc_conf =
    "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,"
    // A slab's 128 bytes of metadata are never freed: with slabs of one page, that is 3% of the peak.
    "slab_sizes:16-16:2|32-32:4|64-64:8|128-128:8|256-256:8|512-512:8|1024-1024:8|2048-2048:8|"
    "4096-4096:8|48-48:6|96-96:9|192-192:9|384-384:9|768-768:9|1536-1536:9|3072-3072:9";

namespace norn::server {
namespace {

absl::StatusOr<std::string> ReadFile(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return absl::NotFoundError(fmt::format("{}: {}", path, std::strerror(errno)));
  // A folder opens like a file and only then refuses to be read.
  if (in.peek() == std::ifstream::traits_type::eof() && in.bad()) {
    return absl::DataLossError(fmt::format("{}: {}", path, std::strerror(errno)));
  }
  std::ostringstream text;
  text << in.rdbuf();
  if (in.bad()) return absl::DataLossError(fmt::format("{}: cannot be read", path));
  return text.str();
}

std::vector<std::string> Glob(const std::string& pattern) {
  glob_t found = {};
  std::vector<std::string> paths;
  if (::glob(pattern.c_str(), 0, nullptr, &found) == 0) {
    paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  }
  ::globfree(&found);
  return paths;
}

std::string WorkingDirectory() {
  char path[4096];
  return ::getcwd(path, sizeof(path)) == nullptr ? "/" : path;
}

std::string ReadStandardInput() {
  return {std::istreambuf_iterator<char>(std::cin), std::istreambuf_iterator<char>()};
}

// Says why the event loop is not io_uring, unless it is.
absl::Status RingUse(const config::Options& options) {
  if (options.event_loop != config::EventLoopKind::kEpoll) return SocketRing::Probe();
  return absl::CancelledError("option event-loop");
}

HostFacts FactsOfHost(Supervisor supervisor, bool uses_ring, RetainingLog& log) {
  HostFacts facts;
  facts.log = &log;
  facts.event_loop = uses_ring ? "io_uring" : "epoll";
  facts.sources = cluster::flight::DecisionSources();
  if (supervisor == Supervisor::kUpstart) facts.supervisor = "upstart";
  if (supervisor == Supervisor::kSystemd) facts.supervisor = "systemd";
  utsname names = {};
  if (::uname(&names) == 0) {
    facts.os = fmt::format("{} {} {}", names.sysname, names.release, names.machine);
  }
  char path[4096];
  const ssize_t bytes = ::readlink("/proc/self/exe", path, sizeof(path));
  if (bytes > 0) facts.executable.assign(path, static_cast<size_t>(bytes));
  return facts;
}

int Fail(const std::string& message) {
  std::fprintf(stderr, "%s\n", message.c_str());
  return 1;
}

size_t ThreadCount(const config::Options& options) {
  if (options.threads > 0) return static_cast<size_t>(options.threads);
  return UsableCpus();
}

// An archive in a directory that hangs must leave threads for the append-only log.
size_t DiskThreadCount(const config::Options& options) {
  const bool to_directory =
      !options.archive_url.empty() && !net::store::IsS3Url(options.archive_url);
  return RealEnvOptions().io_threads + (to_directory ? net::archive::kStoreWorkers : 0);
}

// The lines that tools (and Valkey's own test harness) wait for.
void LogStart(env::Logger& log, const config::Config& config, size_t threads,
              const absl::Status& ring) {
  log.Notice("norn is starting: version={}, bits=64, pid={}, just started", kVersion, ::getpid());
  if (config.file.empty() && config.options.elastic_provider_address.empty()) {
    log.Warning(
        "no config file specified, using the default config. In order to specify a config "
        "file use norn-server /path/to/norn.conf");
  } else if (!config.file.empty()) {
    log.Notice("Configuration loaded from {}", config.file);
  }
  log.Notice("Running mode={}, port={}, threads={}, PID: {}",
             config.options.cluster_enabled ? "cluster" : "standalone",
             config.options.port != 0 ? config.options.port : config.options.tls_port, threads,
             ::getpid());
  std::error_code unknown;
  log.Notice("Data directory: {}", std::filesystem::current_path(unknown).string());
  log.Notice("Event loop: {}", ring.ok() ? "io_uring" : fmt::format("epoll ({})", MessageOf(ring)));
  for (const std::string_view name : config::UnusedButSet(config.options)) {
    log.Notice("{}", config::UnusedLine(name));
  }
  for (const std::string& notice : config.notices) log.Notice("{}", notice);
  for (const std::string& remark : config.remarks) log.Warning("{}", remark);
  for (const std::string& warning : StartWarnings(config.options)) log.Warning("{}", warning);
}

// States the settings that decide what a crash loses, and what happens when memory is full.
void LogSettings(env::Logger& log, const config::Options& options) {
  const auto setting = [&options](std::string_view name) {
    const std::string value = config::Format(*config::FindOption(name), options);
    return fmt::format("{} {}", name, name == "save" ? fmt::format("\"{}\"", value) : value);
  };
  log.Notice("Persistence: {}{}, {}. {}", setting("appendonly"),
             options.appendonly ? ", " + setting("appendfsync") : "", setting("save"),
             config::DescribeCrashLoss(options));
  if (options.cluster_enabled) {
    log.Notice("Replication: {}, {}. {}", setting("target-sync-replicas"),
               setting("min-sync-replicas"), config::DescribeFailoverLoss(options));
  }
  const std::string limit =
      options.maxmemory == 0
          ? "no limit"
          : fmt::format("{:.1f} MiB", static_cast<double>(options.maxmemory) / (1024 * 1024));
  log.Notice("Memory: maxmemory {} ({}), {}", options.maxmemory, limit,
             setting("maxmemory-policy"));
}

// Returns the option that has opened the address, or "" if none names its port.
std::string_view OptionOfAddress(std::string_view address, const config::Options& options) {
  if (address.starts_with("unix:")) return "unixsocket";
  constexpr int64_t kBusPortOffset = 10000;
  const std::pair<int64_t, std::string_view> ports[] = {
      {options.port, "port"},
      {options.tls_port, "tls-port"},
      {options.endpoint_port, "endpoint-port"},
      {options.endpoint_read_port, "endpoint-read-port"},
      {options.metrics_port, "metrics-port"},
      {options.sentinel_port, "sentinel-port"},
      {options.sentinel_tls_port, "sentinel-tls-port"},
      {options.cluster_port, "cluster-port"},
      {options.port + kBusPortOffset, "cluster-port"},
      {options.tls_port + kBusPortOffset, "cluster-port"}};
  for (const auto& [port, name] : ports) {
    if (address.ends_with(fmt::format(":{}", port))) return name;
  }
  return {};
}

void LogReady(env::Logger& log, const config::Options& options, RealNetwork& network) {
  for (const std::string& address : network.ListeningAddresses()) {
    const std::string_view option = OptionOfAddress(address, options);
    log.Notice("Listening on {}{}", address, option.empty() ? "" : fmt::format(" ({})", option));
  }
  log.Notice("Server initialized");
  if (options.port != 0) log.Notice("Ready to accept connections tcp");
  if (!options.unixsocket.empty()) log.Notice("Ready to accept connections unix");
  if (options.tls_port != 0) log.Notice("Ready to accept connections tls");
}

// What CONFIG SET changes about the process.
class ProcessOptions {
 public:
  ProcessOptions(RealEnv& env, const char* program, size_t threads)
      : env_(env), program_(program), threads_(threads), watchdog_(env, threads) {}

  // As Apply, but a score that the kernel does not take is no reason not to serve.
  absl::Status Start(const config::Options& options) {
    env_.log_file().SetStyle({options.log_format, options.log_timestamp_format});
    const absl::Status score = oom_score_.Start(options);
    if (!score.ok()) {
      env_.Log(env::LogLevel::kWarning,
               fmt::format("oom-score-adj has no effect: {}", MessageOf(score)));
    }
    InstallReports(options);
    ResolveBindNames(options);
    return env_.real_network().SetSource(options.bind_source_addr);
  }

  void SetReplica(bool replica) {
    env_.log_file().SetReplica(replica);
    const absl::Status score = oom_score_.SetReplica(replica);
    if (!score.ok()) env_.Log(env::LogLevel::kWarning, MessageOf(score));
  }

  absl::Status Apply(config::Effect effect, const config::Options& after) {
    if (effect == config::Effect::kMaxClients) return MakeRoom(after);
    if (effect == config::Effect::kLog) {
      env_.log_file().SetStyle({after.log_format, after.log_timestamp_format});
      return absl::OkStatus();
    }
    if (effect == config::Effect::kListeners || effect == config::Effect::kMetrics ||
        effect == config::Effect::kProcess) {
      ResolveBindNames(after);
    }
    if (effect != config::Effect::kProcess) return absl::OkStatus();
    if (absl::Status source = env_.real_network().SetSource(after.bind_source_addr); !source.ok()) {
      return source;
    }
    if (absl::Status score = oom_score_.Apply(after); !score.ok()) {
      env_.Log(env::LogLevel::kWarning, MessageOf(score));
      return absl::FailedPreconditionError(
          "Failed to set current oom_score_adj. Check server logs.");
    }
    InstallReports(after);
    return absl::OkStatus();
  }

 private:
  void ResolveBindNames(const config::Options& options) {
    for (const std::vector<std::string>& words :
         {options.bind, options.endpoint_bind, options.metrics_bind, {options.bind_source_addr}}) {
      for (const std::string& word : words) {
        env_.real_network().ResolveBindName(net::ParseBind(word, 0).address);
      }
    }
  }

  void InstallReports(const config::Options& options) {
    options.crash_log_enabled ? InstallCrashReport(program_, options.logfile) : RemoveCrashReport();
    if (options.watchdog_period > 0) InstallStackReport(program_, options.logfile);
    watchdog_.SetPeriod(std::chrono::milliseconds(options.watchdog_period));
  }

  absl::Status MakeRoom(const config::Options& after) const {
    const auto wanted = static_cast<uint64_t>(after.maxclients);
    const OpenFilesLimit limit =
        MakeRoomForClients(wanted, threads_, static_cast<size_t>(after.fiber_stack_size));
    if (limit.maxclients >= wanted) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        fmt::format("The operating system is not able to handle the specified number of clients, "
                    "try with {}",
                    limit.maxclients));
  }

  RealEnv& env_;
  const char* const program_;
  const size_t threads_;
  OomScore oom_score_;
  Watchdog watchdog_;
};

Supervisor MeetSupervisor(const config::Options& options, env::Logger& log) {
  const Supervisor supervisor = DetectSupervisor();
  const bool upstart = options.supervised == config::Supervised::kUpstart;
  const bool systemd = options.supervised == config::Supervised::kSystemd;
  if ((upstart && supervisor != Supervisor::kUpstart) ||
      (systemd && supervisor != Supervisor::kSystemd)) {
    log.Warning("{} supervision requested, but {} not found", upstart ? "upstart" : "systemd",
                upstart ? "UPSTART_JOB" : "NOTIFY_SOCKET");
  }
  if (options.supervised != config::Supervised::kNo) AnnounceToUpstart(supervisor);
  return supervisor;
}

constexpr std::string_view kReadyStatus = "STATUS=Ready to accept connections";

// `nodes`: of elastic-provider local, or null. Parks.
absl::Status StartHost(net::NodeHost& host, net::ProcessHooks hooks, local::LocalCluster* nodes) {
  LogSettings(host.node().state(0).log, host.node().config().options);
  if (nodes != nullptr) nodes->AddHooks(host, &hooks);
  host.SetProcessHooks(std::move(hooks));
  const absl::Status started = host.Start();
  return started.ok() && nodes != nullptr ? nodes->Start(host) : started;
}

// Lowers maxclients to what the limits of the process allow. Returns false if no client fits.
bool FitMaxClients(env::Env& env, size_t threads, config::Options& options) {
  const OpenFilesLimit limit =
      MakeRoomForClients(static_cast<uint64_t>(options.maxclients), threads,
                         static_cast<size_t>(options.fiber_stack_size));
  for (const OpenFilesLimit::Line& line : limit.lines) env.Log(line.level, line.text);
  options.maxclients = static_cast<int64_t>(limit.maxclients);
  return limit.enough;
}

// Runs the node until it ends; the process's exit code.
int Serve(const char* program, config::Config config, local::LocalCluster* nodes) {
  const config::Options options = config.options;
  const size_t threads = ThreadCount(options);
  if (absl::Status log = LogFile(options.logfile).Check(); !log.ok()) {
    return Fail(std::string(MessageOf(log)));
  }
  const absl::Status ring = RingUse(options);
  if (!ring.ok() && options.event_loop == config::EventLoopKind::kIoUring) {
    return Fail(fmt::format("event-loop io_uring is not possible here: {}", MessageOf(ring)));
  }
  RealEnv env(RealEnvOptions{.executors = threads,
                             .stack_bytes = static_cast<size_t>(options.fiber_stack_size),
                             .io_threads = DiskThreadCount(options),
                             .ring = {.allowed = ring.ok()},
                             .logfile = options.logfile,
                             .log_sink = {},
                             .has_spare_executor = options.cluster_enabled});
  LogWithEarlierLines retained_log(env.log_file());
  ProcessOptions process(env, program, threads);
  if (options.syslog_enabled) {
    env.log_file().OpenSyslog(options.syslog_ident, options.syslog_facility);
  }
  if (absl::Status s = process.Start(options); !s.ok()) return Fail(std::string(MessageOf(s)));
  env::Logger log(env, LogMinimum(options));
  const auto set_role = [&process](bool replica) { process.SetReplica(replica); };
  set_role(!options.replicaof.host.empty());
  LogStart(log, config, threads, ring);
  RemoveLeftovers(options, log);

  if (!FitMaxClients(env, threads, config.options)) {
    return Fail(
        "no room for a single client: raise the limits that the log names (ulimit -n) and "
        "start again");
  }

  const Supervisor supervisor = MeetSupervisor(options, log);
  std::unique_ptr<net::NodeHost> host;
  ShutdownSignals signals(env, [&](int signal, bool again) {
    SpawnFiber(env.executor(), [&, signal, again] {
      if (host == nullptr) return env.Exit(0);  // told to stop before it began
      NotifySystemd(supervisor, "STATUS=Shutting down: replicas and the disk get what they lack");
      const auto kind = signal == SIGINT ? net::NodeHost::StopSignal::kInterrupt
                                         : net::NodeHost::StopSignal::kTerminate;
      if (host->Stop(kind, again)) return;
      signals.CallOff();
      NotifySystemd(supervisor, kReadyStatus);
    });
  });
  const int code = env.Run([&](env::Env& world) {
    host = std::make_unique<net::NodeHost>(world, config,
                                           FactsOfHost(supervisor, ring.ok(), retained_log));
    const net::ProcessHooks hooks(
        {.apply_effect = [&](config::Effect effect,
                             const config::Options& after) { return process.Apply(effect, after); },
         .on_role = set_role,
         .on_end = [&] { NotifySystemd(supervisor, "STOPPING=1\nSTATUS=Exiting"); }});
    NotifySystemd(supervisor, "STATUS=Loading the data");
    if (absl::Status status = StartHost(*host, hooks, nodes); !status.ok()) {
      env.Log(env::LogLevel::kWarning, MessageOf(status));
      std::fprintf(stderr, "norn-server: %s\n", std::string(MessageOf(status)).c_str());
      return env.Exit(1);
    }
    LogReady(log, options, env.real_network());
    NotifySystemd(supervisor, fmt::format("READY=1\n{}", kReadyStatus));
  });
  // No fiber writes any more, and the client that sent SHUTDOWN may be starting the next server.
  UnlockFiles();
  return code;
}

// Returns the server's arguments. As the entrypoint of the image, it does not return if they name another program that can be run.
absl::StatusOr<std::vector<std::string>> ServerArgs(int argc, char** argv,
                                                    const config::Variables& variables) {
  std::vector<std::string> args(argv + 1, argv + argc);
  if (!std::string_view(argv[0]).ends_with(config::kEntrypointName)) return args;
  absl::StatusOr<config::Entry> entry = config::ParseEntry(std::move(args), variables);
  if (!entry.ok()) return entry.status();
  if (entry->serves) return std::move(entry->args);
  ::execvp(argv[1], argv + 1);
  return absl::NotFoundError(
      fmt::format("{}: {} (give flags, a .conf file or a program of the image)", argv[1],
                  std::strerror(errno)));
}

// Enters `dir` and locks the append-only log there. A second server is refused before it touches the first one's pid file, socket or
// temporary files. The node reports any other trouble with the lock.
absl::Status EnterDir(const config::Options& options) {
  if (::chdir(options.dir.c_str()) != 0) {
    return absl::NotFoundError(fmt::format("cannot enter directory '{}' (option dir): {}",
                                           options.dir, std::strerror(errno)));
  }
  const auto exists = [](std::string_view name) {
    return ::access(std::string(name).c_str(), F_OK) == 0;
  };
  if (options.elastic_provider != config::ElasticProvider::kLocal && exists(local::kSecretFile) &&
      exists(local::NodeName(0)) && options.cluster_secret_file.empty()) {
    return absl::FailedPreconditionError(fmt::format(
        "'{}' (option dir) holds a local cluster: start it with elastic-provider local and "
        "elastic-shards, or choose another directory",
        options.dir));
  }
  if (!options.appendonly) return absl::OkStatus();
  const persist::AofNames names{options.dir, options.appenddirname, options.appendfilename};
  const std::string lock_path = LogLockPath({".", names.dir_name, names.prefix});
  ::mkdir(options.appenddirname.c_str(), kDataDirMode);
  constexpr int64_t kRetryMs = 10;
  for (int64_t waited_ms = 0; waited_ms < kFileLockPatience.millis(); waited_ms += kRetryMs) {
    if (!absl::IsFailedPrecondition(LockFile(lock_path))) return absl::OkStatus();
    std::this_thread::sleep_for(std::chrono::milliseconds(kRetryMs));
  }
  return LogInUseError(names);
}

// Carries out an action that needs no configuration, and returns its exit code.
std::optional<int> PrintOnly(config::Action action) {
  switch (action) {
    case config::Action::kHelp:
      std::fputs(config::HelpText().c_str(), stdout);
      return 0;
    case config::Action::kVersion:
      fmt::print("norn-server v={} bits=64\n", kVersion);
      return 0;
    case config::Action::kPrintConfig:
      std::fputs(config::DefaultFile().c_str(), stdout);
      return 0;
    case config::Action::kCheckSystem: {
      std::string findings;
      const bool fine = PrintFindings(CheckSystem(), &findings);
      std::fputs(findings.c_str(), stdout);
      return fine ? 0 : 1;
    }
    case config::Action::kServe:
      break;
  }
  return std::nullopt;
}

// Reports a wrong command line, and returns the tool's exit code for that.
int FailCommand(const Tool* tool, std::string_view message) {
  const bool is_usage = message.starts_with("usage:");
  fmt::print(stderr, "{}{}\nSee norn-server {}--help\n", is_usage ? "" : "norn-server: ", message,
             tool == nullptr ? "" : fmt::format("{} ", tool->name));
  return tool != nullptr && tool->name == "--status" ? 2 : 1;
}

int CheckConfigFile(const Tool& tool, const ToolCall& call, config::CommandLine command_line,
                    const config::Variables& variables) {
  const std::string& path = call.places.front();
  if (tool.name == "--repair") {
    PrintLine(path +
              ": a configuration file is not repaired, and is left unchanged. "
              "norn-server --check lists its errors.");
    return 2;
  }
  if (command_line.file) return FailCommand(&tool, "--check takes one configuration file");
  command_line.from_stdin |= path == "-";
  if (path != "-") command_line.file = path;
  return RunConfigCheck(command_line, command_line.from_stdin ? ReadStandardInput() : "",
                        {ReadFile, Glob, WorkingDirectory()}, variables,
                        {local::IsParent, local::CheckParentOptions}, call.login);
}

absl::Status CheckRenamesAndUsers(const config::Config& config) {
  const absl::Status renames = CommandNames::Check(config.renames);
  return renames.ok() ? ConfiguredUsers(config).status() : renames;
}

// After a login flag, a word that names no file may be a misplaced password, so the error does not repeat it.
std::string ToolConfigError(const config::CommandLine& command_line, const ToolLogin& login,
                            const std::string& error) {
  const bool has_login = !login.user.empty() || login.password.has_value();
  if (!has_login || !command_line.file || !error.starts_with("can't open config file") ||
      ::access(command_line.file->c_str(), F_OK) == 0) {
    return error;
  }
  return "an extra argument names no configuration file. It is not shown, because it may be a "
         "password: give a password with -a or VALKEYCLI_AUTH";
}

// Runs a tool in place of the server, and returns its exit code. `command_line` has the arguments that are not the tool's own.
int RunTool(const Tool& tool, const ToolCall& call, const config::CommandLine& command_line,
            const config::Variables& variables) {
  if ((tool.name == "--check" || tool.name == "--repair") && IsConfigFile(call.places.front())) {
    return CheckConfigFile(tool, call, command_line, variables);
  }
  if (tool.may_add_address && !call.login.servers.empty())
    return FailCommand(&tool, "an address may follow only a configuration file that exists");
  if (tool.run == nullptr)
    return FailCommand(&tool, fmt::format("usage: norn-server {}", tool.name));
  const config::LoadReport loaded =
      config::LoadWithReport(command_line, command_line.from_stdin ? ReadStandardInput() : "",
                             {ReadFile, Glob, WorkingDirectory()}, variables);
  if (!loaded.errors.empty()) {
    return FailCommand(&tool, ToolConfigError(command_line, call.login, loaded.errors.front()));
  }
  // The status needs no users, and its exit code 1 has another meaning.
  if (tool.name != "--status") {
    if (absl::Status s = CheckRenamesAndUsers(loaded.config); !s.ok())
      return Fail(std::string(s.message()));
  }
  const absl::StatusOr<int> code = tool.run(call, loaded.config);
  return code.ok() ? *code : FailCommand(&tool, MessageOf(code.status()));
}

int Main(int argc, char** argv) {
  const config::Variables variables = config::VariablesOf(environ);
  absl::StatusOr<std::vector<std::string>> given = ServerArgs(argc, argv, variables);
  if (!given.ok()) return Fail(std::string(MessageOf(given.status())));
  HideSecretArguments({argv + 1, argv + argc});
  std::vector<std::string> args = *std::move(given);
  const ToolCommand command = TakeToolCommand(&args);
  if (!command.error.ok()) return FailCommand(command.tool, MessageOf(command.error));
  if (command.tool != nullptr && command.wants_help) {
    std::fputs(HelpOf(*command.tool).c_str(), stdout);
    return 0;
  }
  const config::CommandLine command_line = config::ParseCommandLine(args);
  if (const std::optional<int> code = PrintOnly(command_line.action)) return *code;
  if (command.tool != nullptr) return RunTool(*command.tool, command.call, command_line, variables);
  const config::FileAccess files{ReadFile, Glob, WorkingDirectory()};
  auto config = config::Load(command_line, command_line.from_stdin ? ReadStandardInput() : "",
                             files, variables);
  if (!config.ok()) return Fail(std::string(config.status().message()));
  if (absl::Status status = CheckRenamesAndUsers(*config); !status.ok()) {
    return Fail(std::string(status.message()));
  }
  config::Options& options = config->options;
  const auto nodes = local::IsParent(options) ? local::LocalCluster::Prepare(&*config)
                                              : std::unique_ptr<local::LocalCluster>();
  if (!nodes.ok()) return Fail(fmt::format("norn-server: {}", MessageOf(nodes.status())));
  if (absl::Status entered = EnterDir(options); !entered.ok()) {
    return Fail(fmt::format("norn-server: {}", MessageOf(entered)));
  }
  if (options.daemonize) {
    if (absl::Status status = Daemonize(); !status.ok()) return Fail(std::string(status.message()));
  }
  if (options.daemonize && options.pidfile.empty()) options.pidfile = "/var/run/norn.pid";
  if (!options.pidfile.empty()) {
    if (absl::Status status = WritePidFile(options.pidfile); !status.ok()) {
      std::fprintf(stderr, "norn-server: %s\n", std::string(MessageOf(status)).c_str());
    }
  }
  if (options.disable_thp) ::prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
  IgnoreNuisanceSignals();
  BlockShutdownSignals();
  const std::string pidfile = options.pidfile;
  int code = Serve(argv[0], *std::move(config), nodes->get());
  if (*nodes != nullptr && !(*nodes)->Stop()) code = 1;
  if (!pidfile.empty()) RemovePidFile(pidfile);
  return code;
}

}  // namespace
}  // namespace norn::server

int main(int argc, char** argv) { return norn::server::Main(argc, argv); }
