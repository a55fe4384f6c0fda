#include "scenarios/testbed/nodes/server_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_source.h"
#include "scenarios/testbed/clients/wire.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/nodes/slow_full_sync.h"
#include "scenarios/testbed/nodes/valkey_bus_link.h"
#include "scenarios/testbed/nodes/wrapped_env.h"

namespace norn::scenarios {
namespace {

// Says that the node has run before, and whether it ended in order.
constexpr std::string_view kLastRunFile = "simulated-last-run";
constexpr std::string_view kEndedInOrder = "stopped";
constexpr Duration kValkeyAckEvery = Duration::Seconds(1);
// Valkey looks this often whether a shutdown can finish.
constexpr Duration kValkeyCronEvery = Duration::Millis(100);
// Valkey counts this from the end of the load, and the engine from its own start.
constexpr Duration kValkeyWritableDelay = Duration::Seconds(2);

struct ServerModel {
  bool valkey = false;
  DataModel data;
  bool logs = false;
  bool saves = false;
  bool fails_over = false;  // Valkey, at SIGTERM
  ValkeyPings pings = {};

  Duration save_time() const { return saves ? data.load_time() : Duration{}; }
};

absl::Status SetModelOption(const std::string& name, const std::string& value, ServerModel& model) {
  if (name == kServerOption) {
    model.valkey = value == "valkey";
    if (model.valkey || value == "norn") return absl::OkStatus();
    return absl::InvalidArgumentError(name + " is norn or valkey");
  }
  if (name == kClientsOption) {
    if (value == "cluster" || value == "endpoint") return absl::OkStatus();
    return absl::InvalidArgumentError(name + " is cluster or endpoint");
  }
  uint64_t* const figure = name == kDataSizeOption    ? &model.data.bytes
                           : name == kBandwidthOption ? &model.data.link_bytes_per_second
                           : name == kLoadSpeedOption ? &model.data.load_bytes_per_second
                                                      : nullptr;
  if (figure == nullptr) return absl::InvalidArgumentError("no such option: " + name);
  *figure = ParseMemory(value).value_or(0);
  if (*figure > 0) return absl::OkStatus();
  return absl::InvalidArgumentError(name + " takes bytes, more than 0, as 500mb");
}

// Parks.
ValkeyPings ReadValkeyPings(env::Disk& disk, const ServerOptions& options) {
  int64_t timeout_ms = 0;
  int64_t interval_ms = 0;
  for (const auto& [name, value] : options) {
    if (name == "cluster-node-timeout") timeout_ms = ParseInt64(value).value_or(0);
    if (name == "cluster-ping-interval") interval_ms = ParseInt64(value).value_or(0);
  }
  if (interval_ms <= 0 || interval_ms > timeout_ms / 2) interval_ms = timeout_ms / 2;
  const absl::StatusOr<cluster::NodesFile> file = cluster::LoadNodesFile(disk, "nodes.conf", false);
  return ValkeyPings::Of(file.ok() ? file->nodes.size() : 1, Duration::Millis(interval_ms));
}

void SleepUntil(env::Env& env, Instant until) {
  while (env.clock().Now() < until) env.executor().Park(until);
}

// Accepts no connection before that time.
class LateListener final : public env::Listener {
 public:
  LateListener(std::unique_ptr<env::Listener> listener, env::Env& env, Instant opens_at)
      : listener_(std::move(listener)), env_(env), opens_at_(opens_at) {}

  absl::StatusOr<std::unique_ptr<env::Stream>> Accept() override {
    SleepUntil(env_, opens_at_);
    return listener_->Accept();
  }
  void Close() override { listener_->Close(); }
  std::string LocalAddress() const override { return listener_->LocalAddress(); }

 private:
  const std::unique_ptr<env::Listener> listener_;
  env::Env& env_;
  const Instant opens_at_;
};

// The world of one run of the process.
class ModelEnv final : public WrappedEnv {
 public:
  ModelEnv(env::Env& plain, const ServerModel& model) : WrappedEnv(plain), model_(model) {}

  // Spends the time that passes before the process answers on the bus. Parks.
  absl::Status Boot() {
    const absl::StatusOr<std::string> last = persist::ReadWhole(disk(), std::string(kLastRunFile));
    formed_ = last.ok();
    if (absl::Status s = disk().Replace(kLastRunFile, std::string_view("running")); !s.ok())
      return s;
    const Duration load =
        formed_ && (model_.logs || model_.saves) ? model_.data.load_time() : Duration{};
    Duration silent = model_.valkey ? Duration{} : load;
    if (formed_ && *last == kEndedInOrder && !model_.fails_over)
      silent = silent + model_.save_time();
    SleepUntil(plain_, clock().Now() + silent);
    if (!model_.valkey) return absl::OkStatus();
    if (load > Duration{}) opens_at_ = clock().Now() + load + kValkeyWritableDelay;  // V3
    return ForgetNorn();
  }

  void AwaitLoad() { SleepUntil(plain_, opens_at_); }

  // V2. Parks.
  void PauseWrites(const std::string& own_ip) {
    const uint64_t wait_ns = entropy().Next() % static_cast<uint64_t>(kValkeyAckEvery.ns);
    const Duration pause = Duration::Nanos(static_cast<int64_t>(wait_ns)) + kValkeyCronEvery +
                           (model_.fails_over ? model_.save_time() : Duration{});
    const Instant until = clock().Now() + pause;
    Wire wire(fmt::format("{}:{}", own_ip, kServerPort));
    // The engine's own pause takes over before this one ends.
    const std::string pause_ms = std::to_string((pause + kValkeyCronEvery).millis());
    if (wire.Connect(plain_, pause))
      wire.Call(plain_, {{"CLIENT", "PAUSE", pause_ms, "WRITE"}}, pause);
    wire.Close();
    SleepUntil(plain_, until);
  }

  bool is_valkey() const { return model_.valkey; }

  void Exit(int code) override {
    if (code == 0) disk().Replace(kLastRunFile, kEndedInOrder).IgnoreError();
    plain_.Exit(code);
  }

 private:
  static bool IsClientPort(std::string_view address) {
    return address.ends_with(fmt::format(":{}", kServerPort));
  }

  // V1
  absl::Status ForgetNorn() {
    const cluster::NodesFileName name{"nodes.conf", "nodes.conf.tmp"};
    absl::StatusOr<cluster::NodesFile> file = cluster::LoadNodesFile(disk(), name.path, false);
    if (!file.ok()) return absl::OkStatus();  // the engine says what is wrong with it
    file->norn.clear();
    return cluster::SaveNodesFile(disk(), name, cluster::NodesFileText(*file));
  }

  absl::StatusOr<std::unique_ptr<env::Listener>> Listen(
      std::string_view address, const env::ListenOptions& options) override {
    auto listener = plain_.network().Listen(address, options);
    if (!listener.ok() || !IsClientPort(address)) return listener;
    return std::make_unique<LateListener>(*std::move(listener), plain_, opens_at_);
  }

  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address,
                                                       Instant deadline) override {
    auto stream = plain_.network().Connect(address, deadline);
    if (stream.ok() && model_.valkey && address.ends_with(fmt::format(":{}", kBusPort)))
      return AsValkeyBusLink(*std::move(stream), plain_, model_.pings);  // V4
    if (!stream.ok() || !IsClientPort(address) || model_.data.bytes == 0) return stream;
    return WithSlowFullSync(*std::move(stream), plain_, [this](SyncPhase phase) {
      if (phase == SyncPhase::kTransfer) return Duration{};
      return std::exchange(formed_, true) ? model_.data.full_sync_time() : Duration{};
    });
  }

  const ServerModel model_;
  bool formed_ = false;  // the node has run before, or has had its first full sync
  Instant opens_at_ = Instant::Past();
};

class ModelServer final : public Server {
 public:
  ModelServer(env::Env& env, const ServerModel& model, const ServerFactory& plain,
              const ServerOptions& options)
      : env_(env, model), server_(plain(env_, options)) {}

  absl::Status Start() override {
    if (absl::Status booted = env_.Boot(); !booted.ok()) return booted;
    const absl::Status started = server_->Start();
    if (started.ok()) env_.AwaitLoad();
    return started;
  }

  void Stop(std::function<void()> refused) override {
    if (!env_.is_valkey() || !HasReplicas()) return server_->Stop(std::move(refused));
    paused_ = true;
    PostCall(env_.executor(), 0, [this, refused = std::move(refused)] {
      SpawnFiber(env_.executor(), [this, refused] {
        env_.PauseWrites(view()->self().endpoint.ip);
        server_->Stop([this, refused] {
          paused_ = false;
          refused();
        });
      });
    });
  }

  std::string_view release() const override { return server_->release(); }
  const NodeView* view() override { return server_->view(); }
  DataPlace data() override { return server_->data(); }
  bool refuses_writes() override { return paused_ || server_->refuses_writes(); }
  std::optional<KeyState> Peek(int64_t db, std::string_view key) override {
    return server_->Peek(db, key);
  }
  std::vector<std::string> PeekList(std::string_view key) override {
    return server_->PeekList(key);
  }
  std::optional<InnerState> inner() override { return server_->inner(); }
  std::optional<std::string> AuditIndexes() override { return server_->AuditIndexes(); }
  std::optional<std::string> AuditGroups() override { return server_->AuditGroups(); }
  std::optional<StreamState> stream_state() override { return server_->stream_state(); }
  std::string StreamBytes(int64_t begin, int64_t end) override {
    return server_->StreamBytes(begin, end);
  }
  std::optional<uint64_t> DataDigest(uint64_t bytes_max) override {
    return server_->DataDigest(bytes_max);
  }

 private:
  bool HasReplicas() {
    const NodeView* const own = view();
    return own != nullptr && std::ranges::any_of(own->nodes(), [own](const auto& node) {
             return node.second.primary == own->self().id;
           });
  }

  ModelEnv env_;
  const std::unique_ptr<Server> server_;
  bool paused_ = false;  // V2
};

}  // namespace

Duration DataModel::TimeAt(uint64_t bytes_per_second) const {
  constexpr uint64_t kMillisMax = 86'400'000;  // no scenario is longer
  const auto millis = static_cast<unsigned __int128>(bytes) * 1000 / bytes_per_second;
  return Duration::Millis(static_cast<int64_t>(millis < kMillisMax ? millis : kMillisMax));
}

absl::Status CheckModelOption(const std::string& name, const std::string& value) {
  ServerModel model;
  return SetModelOption(name, value, model);
}

ServerFactory WithModels(ServerFactory plain) {
  return [plain = std::move(plain)](env::Env& env,
                                    const ServerOptions& options) -> std::unique_ptr<Server> {
    ServerModel model;
    ServerOptions others;
    for (const auto& [name, value] : options) {
      if (name == "appendonly") model.logs = value == "yes";
      if (name == "save") model.saves = !value.empty();
      if (name == "shutdown-on-sigterm")
        model.fails_over = Lower(value).find("failover") != std::string::npos;
      // One that is wrong is left to the engine, which refuses to start.
      if (!IsModelOption(name) || !SetModelOption(name, value, model).ok())
        others.emplace_back(name, value);
    }
    if (!model.valkey && model.data.bytes == 0) return plain(env, others);
    model.fails_over = model.fails_over && model.valkey;
    if (model.valkey) {
      model.pings = ReadValkeyPings(env.disk(), options);
      others.emplace_back("cluster-old-bus", "yes");
      others.emplace_back("cluster-ping-interval", std::to_string(model.pings.news_every.millis()));
    }
    return std::make_unique<ModelServer>(env, model, plain, others);
  };
}

}  // namespace norn::scenarios
