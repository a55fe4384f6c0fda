#include "scenarios/testbed/nodes/server_host.h"

#include <algorithm>
#include <utility>
#include "scenarios/testbed/nodes/commit_stalls.h"
#include "scenarios/testbed/nodes/data_delays.h"

#include "scenarios/testbed/nodes/durability_options.h"

namespace norn::scenarios {
namespace {

constexpr size_t kLogLinesKept = 12;
constexpr Duration kLookEvery = Duration::Millis(2);

}  // namespace

ServerHost::ServerHost(sim::World& world, sim::Node* node, const ServerFactory& factory,
                       ServerOptions options)
    : world_(world),
      node_(node),
      factory_(factory),
      options_(std::move(options)),
      delays_(std::make_unique<DataDelays>(world, *node)) {
  if (factory_.onlooker != nullptr) factory_.onlooker->Sees(world_, *node_);
}

ServerHost::~ServerHost() = default;

void ServerHost::SetOption(const std::string& name, const std::string& value) {
  std::erase_if(options_, [&](const auto& option) { return option.first == name; });
  if (!value.empty()) options_.emplace_back(name, value);
}

std::string ServerHost::Option(std::string_view name) const {
  const auto option = std::ranges::find(options_, name, &ServerOptions::value_type::first);
  return option == options_.end() ? "" : option->second;
}

std::string ServerHost::NodesFilePath() const {
  const std::string path = Option("cluster-config-file");
  return path.empty() ? "nodes.conf" : path;
}

void ServerHost::Start() {
  disk().MakeDirsAbove(NodesFilePath());
  started_ = false;
  start_error_.clear();
  log_.clear();
  world_.Start(node_, [this](env::Env& env) {
    preparing_ = true;
    if (prepare_) std::exchange(prepare_, nullptr)(env);
    preparing_ = false;
    server_ = factory_(env, OptionsOfProcess(options_));
    if (!release_.empty() && release_ != server_->release()) ++release_changes_;
    release_ = server_->release();
    // Going back needs the manual's step, so a node with the default durability does not do it by chance.
    if (release_ == kThisRelease && Option(kReleaseOption).contains(' ') &&
        LeavesLogToRelease(options_))
      SetOption(std::string(kReleaseOption), release_);
    delays_->SetStarting(true);
    const absl::Status status = server_->Start();
    delays_->SetStarting(false);
    started_ = status.ok();
    if (!status.ok()) start_error_ = std::string(status.message());
  });
}

void ServerHost::Crash(const sim::CrashOptions& options) {
  const sim::DiskCounters before = disk().counters();
  disk().CrashAtOperation(UINT64_MAX, sim::CrashSide::kBefore, {});
  world_.Crash(node_, options);
  NoteDeath(options.unsynced, before);
  server_.reset();
}

void ServerHost::Stop(std::function<void(bool ended)> done) {
  told_ = Told::kToEnd;
  server_->Stop([this] { told_ = Told::kRefused; });
  AwaitEnd(std::move(done));
}

void ServerHost::AwaitEnd(std::function<void(bool ended)> done) {
  world_.After(kLookEvery, [this, done = std::move(done), life = deaths_] {
    if (deaths_ != life) return done(false);
    if (told_ == Told::kRefused) {
      told_ = Told::kNothing;
      return done(false);
    }
    if (node_->state() != sim::NodeState::kDown) return AwaitEnd(done);
    if (failed()) return;
    Bury();
    done(true);
  });
}

void ServerHost::Bury() {
  const sim::DiskCounters before = disk().counters();
  disk().CrashAtOperation(UINT64_MAX, sim::CrashSide::kBefore, {});
  if (node_->state() != sim::NodeState::kDown) world_.Stop(node_);
  NoteDeath(sim::UnsyncedFate::kAll, before);
  server_.reset();
}

void ServerHost::NoteDeath(sim::UnsyncedFate fate, const sim::DiskCounters& before) {
  const bool machine = fate != sim::UnsyncedFate::kAll;
  const sim::DiskCounters& after = disk().counters();
  if (machine && after.lies > 0) lied_to_ = true;
  if (machine && failed_syncs_of_earlier_lives_ > 0) lost_syncs_ = true;
  if (started_) holes_ = false;  // it has read what was there
  const bool odd =
      after.writes_reordered > before.writes_reordered || after.writes_torn > before.writes_torn;
  if (fate == sim::UnsyncedFate::kRandom && odd) holes_ = true;
  failed_syncs_of_earlier_lives_ = after.failed_syncs;
  started_ = false;
  told_ = Told::kNothing;
  start_error_.clear();
  delays_->OnProcessEnd();
  ++deaths_;
  machine_died_ = machine;
  died_at_ = world_.now();
  if (factory_.onlooker != nullptr) factory_.onlooker->Ended(*node_);
}

bool ServerHost::serving() const { return started_ && node_->state() != sim::NodeState::kDown; }

bool ServerHost::TakesWrites() const {
  if (!serving() || node_->state() != sim::NodeState::kRunning) return false;
  if (server_->refuses_writes()) return false;
  const NodeView* const member = view();
  return member == nullptr ||
         (member->ok() && !(member->lacks_replicas() && CommitStalls::RepliesWait(*this)) &&
          node_->sim_clock().Now() < member->writable_until());
}

bool ServerHost::HasCopyFrom(const std::vector<ServerHost*>& hosts) const {
  if (view() == nullptr) return false;
  const cluster::ClusterNode& self = view()->self();
  return self.history.has_data && std::ranges::any_of(hosts, [&](const ServerHost* other) {
           return other->view() != nullptr && other->data().history == data().history &&
                  other->view()->self().id == self.primary;
         });
}

bool ServerHost::EndedUntold() const {
  return server_ != nullptr && (told_ != Told::kToEnd || node_->exit_code() != 0);
}

bool ServerHost::VouchesForWritten() {
  const std::string path = NodesFilePath() + ".data-id";
  // A loaded engine gets no cache ids, so it takes a new id when it finds this line.
  const std::string next_release = Option(kReleaseOption);
  if (!next_release.empty() && next_release != kThisRelease) return false;
  return !MayRefuse() && disk().Exists(path) && disk().Contents(path).starts_with("written");
}

bool ServerHost::Unreliable() const {
  return lied_to_ || lost_syncs_ || disk().counters().bits_flipped > 0;
}

std::string ServerHost::LastWords() const {
  std::string words = start_error_;
  for (const std::string& line : log_) words += (words.empty() ? "" : "\n  ") + line;
  return words;
}

void ServerHost::Hear(env::LogLevel level, std::string_view line) {
  if (factory_.onlooker != nullptr) factory_.onlooker->Hears(*node_, line);

  ++lines_logged_;
  last_line_ = line;
  if (line.starts_with("Elastic: ")) ++controller_lines_;
  if (level < env::LogLevel::kWarning) return;
  log_.emplace_back(line);
  if (log_.size() > kLogLinesKept) log_.pop_front();
}

}  // namespace norn::scenarios
