#include "scenarios/testbed/nodes/norn_server.h"

#include <fmt/format.h>

#include <cstring>

#include <optional>
#include <utility>

#include "engine/cluster/flight/recorded_member.h"
#include "engine/config/config.h"
#include "engine/config/file.h"
#include "engine/config/table.h"
#include "engine/config/words.h"
#include "engine/exec/partition/command_names.h"
#include "engine/fiber/spawn.h"
#include "engine/node/config_files.h"
#include "engine/persist/file_source.h"
#include "engine/tls/materials.h"
#include "engine/types/dataset_digest.h"
#include "engine/types/value_types.h"
#include "net/module/peek.h"
#include "net/module/simulated_options.h"
#include "net/node_host.h"
#include "scenarios/testbed/nodes/group_audit.h"
#include "scenarios/testbed/nodes/index_audit.h"
#include "scenarios/testbed/nodes/memory_limit.h"
#include "scenarios/testbed/nodes/stream_probe.h"
#include "scenarios/testbed/nodes/tls_room.h"

namespace norn::scenarios {
namespace {

// Beside the options of the table.
constexpr std::string_view kConfigFile = "config-file";
constexpr std::string_view kRemovedCommand = "rename-command";
constexpr Duration kRenewEvery = Duration::Seconds(3);

absl::Status SetOption(const std::string& name, const std::string& value, config::Config* to) {
  if (name == kConfigFile) {
    to->file = value;
    return absl::OkStatus();
  }
  if (name == kRemovedCommand) {  // as "rename-command NAME ''" in a file
    if (!value.empty()) to->renames.push_back({{name, value, ""}, "", 0, ""});
    return CommandNames::Check(to->renames);
  }
  return net::SetOption(name, value, to->options);
}

// A peek comes with every write, and reads the whole value.
bool IsTooLargeToPeek(const Entry& entry) {
  constexpr size_t kBytesMax = 64 * 1024;
  if (entry.IsString()) return entry.StringLength() > kBytesMax;
  return entry.encoding() == Encoding::kObject && entry.object()->UsedBytes() > kBytesMax;
}

// Never 0.
uint64_t PeekDigest(const Entry& entry) {
  uint64_t number = 0;
  // These have one order on every node and thousands of elements, for each of which DatasetDigest takes a SHA-1.
  if (entry.type() == ValueType::kList || entry.type() == ValueType::kStream) {
    EmitRebuild(entry, [&number](std::span<const std::string_view> words) {
      for (const std::string_view word : words)
        number = number * 1'000'003 + std::hash<std::string_view>()(word);
    });
    return number | 1;
  }
  DatasetDigest digest;
  digest.MixValue(entry);
  std::memcpy(&number, digest.bytes().data(), sizeof number);
  return number | 1;
}

class NornServer : public Server {
 public:
  NornServer(env::Env& env, const ServerOptions& options) : env_(env), options_(options) {}

  absl::Status Start() override {
    config::Config config;
    if (absl::Status s = net::SetSimulatedDefaults(config.options); !s.ok()) return s;
    for (const auto& [name, value] : options_) {
      if (absl::Status s = SetOption(name, value, &config); !s.ok()) return s;
    }
    if (absl::Status s = ReadFile(&config); !s.ok()) return s;
    if (tls::IsWanted(config.options)) RenewIdentity();
    net::SettleSimulated(env_, config.options);
    host_ = std::make_unique<net::NodeHost>(env_, std::move(config));
    const absl::Status status = host_->Start();
    if (status.ok()) EnforceMemoryLimit(env_, *host_);
    if (status.ok() && host_->cluster() != nullptr) view_.emplace(*host_->cluster()->member());
    return status;
  }

  void Stop(std::function<void()> refused) override {
    PostCall(env_.executor(), 0, [this, refused = std::move(refused)] {
      SpawnFiber(env_.executor(), [this, refused] {
        if (!host_->Stop(net::NodeHost::StopSignal::kTerminate)) refused();
      });
    });
  }

  const NodeView* view() override {
    if (view_) return &*view_;
    net::ClusterView* const cluster = host_ != nullptr ? host_->cluster() : nullptr;
    if (cluster == nullptr || cluster->member() == nullptr) return nullptr;
    return &loading_view_.emplace(*cluster->member());
  }

  DataPlace data() override {
    if (!view_) return {};
    const PrimaryStream& stream = host_->replication().stream();
    return {stream.lineage().id(), stream.offset(), host_->replication().sync().data_id().value()};
  }

  bool refuses_writes() override {
    return !host_->node().state(0).condition.usual() || host_->replication().sync().lagging();
  }

  std::optional<KeyState> Peek(int64_t db, std::string_view name) override {
    const EntryRef entry = net::PeekEntry(*host_, db, name);
    if (!entry || entry->ExpiredAt(env_.clock().Wall().us / 1000)) return KeyState{};
    std::optional<KeyState> state;
    net::PeekValue(*host_, entry, [&state](const Entry& whole) {
      if (!IsTooLargeToPeek(whole))
        state = KeyState{.digest = PeekDigest(whole), .deadline_ms = whole.deadline_ms()};
    });
    return state;
  }

  std::vector<std::string> PeekList(std::string_view name) override {
    std::vector<std::string> elements;
    net::PeekElements(*host_, name,
                      [&elements](std::string_view element) { elements.emplace_back(element); });
    return elements;
  }

  std::optional<InnerState> inner() override {
    if (!view_) return std::nullopt;
    InnerState state{.id = &view_->self().id,
                     .voters = &host_->cluster()->member()->election().record().voters,
                     .voters_saved = view_->saved_version() >= view_->file_version()};
    net::Replication& replication = host_->replication();
    net::SyncReplication& sync = replication.sync();
    if (!sync.enabled()) return state;
    NodeReplication& files = host_->node().replication_host();
    state.data_id = sync.data_id().value();
    state.leads = !replication.stream().following();
    state.applied = replication.stream().offset();
    state.last_write = sync.gate().latest();
    state.acknowledged = state.leads ? sync.gate().committed() : Acknowledged(replication);
    state.from_snapshot = !files.log().loaded_end();
    state.must_sync = sync.data_id().needs_sync() && files.LogIsOn();
    state.log_appended = files.log().appended();
    state.log_synced = files.log().synced();
    return state;
  }

  std::optional<std::string> AuditIndexes() override {
    return index_audit_.Look(host_->node().state(0));
  }

  std::optional<std::string> AuditGroups() override {
    return group_audit_.Look(host_->node().state(0));
  }

  std::optional<StreamState> stream_state() override {
    if (host_ == nullptr) return std::nullopt;
    return StreamStateOf(*host_);
  }

  std::string StreamBytes(int64_t begin, int64_t end) override {
    return BacklogBytesOf(*host_, begin, end);
  }

  std::optional<uint64_t> DataDigest(uint64_t bytes_max) override {
    return DataDigestOf(*host_, bytes_max);
  }
  std::optional<KeyDigests> DigestsOfSlots(const cluster::SlotSet& slots) override {
    return DigestsOfSlotsOf(*host_, slots);
  }

 private:
  // A replica that is about to end, or is not eligible, signs no acknowledgement.
  StreamOffset Acknowledged(net::Replication& replication) {
    const StreamOffset safe = replication.link().safe_offset();
    if (std::exchange(safe_, safe) == safe) return acknowledged_;
    Ack ack;
    replication.sync().Sign(ack, safe);
    return acknowledged_ = ack.data_id != 0 ? safe : -1;
  }

  // As an operator's tool would, again and again. Whoever reads the files between two writes finds a key that does not fit.
  void RenewIdentity() {
    WriteIdentity(env_.disk(), TlsIdentity::kFirst);
    SpawnFiber(env_.executor(), [this] {
      for (bool first = false;; first = !first) {
        const Instant until = env_.clock().Now() + kRenewEvery;
        while (env_.clock().Now() < until) env_.executor().Park(until);
        WriteIdentity(env_.disk(), first ? TlsIdentity::kFirst : TlsIdentity::kSecond);
      }
    });
  }

  // An earlier life's file says everything by itself.
  absl::Status ReadFile(config::Config* config) {
    if (config->file.empty()) return absl::OkStatus();
    const absl::Status there = persist::ReadWhole(env_.disk(), config->file).status();
    if (absl::IsNotFound(there)) return absl::OkStatus();
    config::CommandLine line;
    line.file = config->file;
    auto loaded = config::Load(line, "", ConfigFiles(env_.disk(), ""));
    if (loaded.ok()) *config = *std::move(loaded);
    return loaded.status();
  }

  env::Env& env_;
  const ServerOptions options_;
  std::unique_ptr<net::NodeHost> host_;
  IndexAudit index_audit_;
  GroupAudit group_audit_;
  StreamOffset safe_ = -1;  // at the last look
  StreamOffset acknowledged_ = -1;
  std::optional<MemberView> view_;          // once it is started, in a cluster
  std::optional<MemberView> loading_view_;  // before that
};

}  // namespace

ServerFactory NornServerFactory() {
  return [](env::Env& env, const ServerOptions& options) {
    return std::make_unique<NornServer>(env, options);
  };
}

absl::Status CheckServerOption(const std::string& name, const std::string& value) {
  config::Config config;
  return SetOption(name, value, &config);
}

}  // namespace norn::scenarios
