#include "net/services/shared_config/shared_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "engine/exec/partition/script_home.h"
#include "engine/fiber/gather.h"
#include "engine/shared_config/settings_script.h"
#include "net/peer/rpc.h"
#include "net/services/shared_config/shared_config_hook.h"
#include "net/wire/zero.h"

namespace norn::net {
namespace {

// A node evicts scripts of EVAL beyond this number.
constexpr size_t kRecentScriptsMax = 500;
constexpr size_t kRecentScriptBytesMax = size_t{4} << 20;
constexpr Duration kScriptSendWait = Duration::Seconds(1);
// A node without slots runs no script that writes, and does not answer while it loads or saves at its start and end.
constexpr Duration kScriptSendWaitWithoutSlots = Duration::Millis(50);
// Between attempts to publish a change of the files, each of which writes to every node's disk.
constexpr Duration kPublishPauseMin = Duration::Millis(250);
constexpr Duration kPublishPauseMax = Duration::Seconds(10);

}  // namespace

SharedConfig::SharedConfig(const ServiceContext& service)
    : node_(service.node),
      store_(node_, *service.links),
      exchange_(node_, *service.cluster, *service.peers, store_),
      catch_up_(node_, exchange_, store_, service.peers->directory(),
                [this](const std::string& peer) {
                  DropFlushedScripts();
                  SendScripts({peer}, {recent_scripts_.begin(), recent_scripts_.end()});
                }),
      proposer_(node_, exchange_, store_),
      publisher_(node_.env().executor(), [this] { PublishFileChanges(); }),
      sent_scripts_(node_.executor_count()),
      script_sender_(node_.env().executor(), [this] { SendQueuedScripts(); }) {
  node_.parts().shared_config = this;
}

void SharedConfig::OnEndpoint(endpoint::Hub& hub) {
  hub.AddHook(std::make_unique<SharedConfigHook>());
}

absl::Status SharedConfig::Start() {
  store_.Start(exchange_.self());
  exchange_.Finish(store_.turn().clock());  // an earlier process may have held promises
  exchange_.DropChangesAtJoin();
  started_ = true;
  Wake();
  // The first SENTINEL FAILOVER must not have to wait for the users.
  const config::Options& options = node_.state(0).options();
  if ((options.sentinel_port != 0 || options.sentinel_tls_port != 0) && MayLackUsers())
    catch_up_.Start();
  return absl::OkStatus();
}

bool SharedConfig::ServesEndpoint() {
  const config::Options& options = node_.state(0).options();
  return options.endpoint_port != 0 || options.endpoint_read_port != 0;
}

void SharedConfig::Wake() {
  if (!started_ || !store_.IsSharing()) return;
  catch_up_.Start();
  if (store_.has_file_changes() && publisher_.idle()) publisher_.Order();
}

void SharedConfig::OnAclFileLoaded(const acl::Users& users, const acl::Roles& roles) {
  store_.OnAclFileLoaded(users, roles);
  Wake();
}

void SharedConfig::OnFileWritten(const config::Options* options, const acl::Users& users,
                                 const acl::Roles& roles) {
  store_.OnFileWritten(options, users, roles);
  Wake();
}

void SharedConfig::PublishFileChanges() {
  ExecutorState& here = node_.state(0);
  Duration pause = kPublishPauseMin;
  while (store_.has_file_changes()) {
    catch_up_.AwaitCurrent(Instant::Never());
    absl::Status status;
    for (const shared_config::RecordKey& key : store_.UnpublishedFileChanges()) {
      const bool is_shared = store_.state().Find(key.kind, key.name) != nullptr;
      const absl::Status published = proposer_.Publish(key);
      status.Update(published);
      if (is_shared && published.ok()) {
        here.log.Notice("Of the cluster's shared {}, '{}' has changed in this node's files",
                        NameOf(key.kind), key.name);
      } else if (is_shared && pause == kPublishPauseMax) {
        here.log.Warning("The change of '{}' in this node's files has not reached the others: {}",
                         key.name, MessageOf(published));
      }
    }
    if (status.ok()) continue;
    node_.env().executor().Park(Now() + pause);
    pause = std::min(pause + pause, kPublishPauseMax);
  }
}

bool SharedConfig::AwaitCurrent(Instant deadline) {
  AtZero(node_.env().executor(), [&] { Wake(); });  // CONFIG SET may have opened the port
  return catch_up_.AwaitCurrent(deadline);
}

bool SharedConfig::IsBehind() {
  Wake();
  return ServesEndpoint() && !IsCurrent();
}

bool SharedConfig::MayLackUsers() {
  const bool has_seeds = !node_.state(0).options().cluster_seeds.empty();
  if (!ServesEndpoint() && !has_seeds && store_.empty()) return false;
  if (started_) catch_up_.Start();
  return !IsCurrent();
}

void SharedConfig::Run(const CommandSpec& spec, std::span<const std::string_view> args,
                       const Session& session, ReplyWriter& reply) {
  CHECK(Spreads(spec));
  const SharedCommand command{spec, args, session.id};
  std::string said;
  OnExecutorFiber(node_.env().executor(), 0, [&] {
    said = started_ ? proposer_.Run(command) : ErrorReplyOf(kNotCurrent);
    Wake();  // this may be the first change, and have reached no other node
  });
  if (!said.starts_with('-')) return reply.Raw(said);
  reply.Error(std::string_view(said).substr(1, said.size() - 3));  // which counts it
}

absl::StatusOr<std::string> SharedConfig::Answer(std::string_view node, std::string_view request) {
  const std::optional<shared_config::Request> decoded = shared_config::DecodeRequest(request);
  if (!decoded)
    return absl::InvalidArgumentError("ERR The request is malformed, or of a later release");
  std::optional<shared_config::Response> response;
  OnExecutorFiber(node_.env().executor(), 0, [&] {
    if (started_) exchange_.DropChangesAtJoin();
    if (!started_ || node == exchange_.self() || exchange_.Find(node) == nullptr) return;
    response = exchange_.Respond(std::string(node), *decoded);
    Wake();
  });
  if (response) return shared_config::Encode(*response);
  // An error ends the link, whose login may name an id that its node has dropped since.
  return absl::UnavailableError("TRYAGAIN the sender is not a member here");
}

void SharedConfig::Forget() {
  if (!started_) return;
  catch_up_.Lapse();
  store_.Forget(exchange_.self());
}

std::string SharedConfig::ExportSettings() {
  return shared_config::SettingsScript(store_.state(), *node_.state(0).users);
}

std::string SharedConfig::Info() {
  if (!ServesEndpoint() && store_.empty()) return {};
  std::string info = fmt::format("cluster_shared_current:{:d}\r\ncluster_shared_version:{}\r\n",
                                 IsCurrent(), store_.last_version());
  size_t bytes = 0;
  for (const shared_config::Kind kind : shared_config::kKinds) {
    info += fmt::format("cluster_shared_{}:{}\r\n", NameOf(kind), store_.state().LiveCount(kind));
    bytes += store_.state().LiveBytes(kind);
  }
  return info + fmt::format(
                    "cluster_shared_bytes:{}\r\ncluster_shared_unapplied:{}\r\n"
                    "cluster_shared_last_save_status:{}\r\ncluster_shared_failed_changes:{}\r\n"
                    "cluster_shared_states_sent:{}\r\n",
                    bytes, store_.applier().problem_count(), store_.save_failed() ? "err" : "ok",
                    proposer_.failures(), exchange_.states_sent());
}

// ---- scripts of EVAL ----

// What this node has evicted or flushed, the others probably have too.
bool SharedConfig::IsNewScript(std::string_view body) {
  if (body.size() > kRecentScriptBytesMax) return false;
  const auto executor = static_cast<uint32_t>(node_.env().executor().Current());
  const ScriptHome::Known* const known = node_.state(executor).scripts->FindByText(body);
  return known == nullptr || !sent_scripts_[executor].contains(known->script->sha);
}

void SharedConfig::CacheScript(std::string_view body) {
  const auto executor = static_cast<uint32_t>(node_.env().executor().Current());
  const absl::StatusOr<ScriptPtr> script = node_.state(executor).scripts->FindOrKeep(body);
  if (!script.ok()) return;  // the node that runs it reports the error
  OnExecutorFiber(node_.env().executor(), 0, [&] {
    if (!started_) return;
    QueueScript(body);
    script_sender_.Await(Now() + kScriptSendWait);
  });
  std::set<ScriptSha>& sent = sent_scripts_[executor];
  if (sent.size() >= 2 * kRecentScriptsMax) sent.clear();
  sent.insert((*script)->sha);
}

void SharedConfig::DropFlushedScripts() {
  const uint64_t floor = store_.state().table(shared_config::Kind::kScript).floor;
  if (std::exchange(recent_floor_, floor) == floor) return;
  recent_scripts_.clear();
  recent_bytes_ = 0;
  queued_scripts_.clear();
}

void SharedConfig::QueueScript(std::string_view body) {
  DropFlushedScripts();
  if (std::ranges::find(queued_scripts_, body) != queued_scripts_.end()) return;
  queued_scripts_.emplace_back(body);
  script_sender_.Order();
  if (std::ranges::find(recent_scripts_, body) != recent_scripts_.end()) return;
  recent_bytes_ += recent_scripts_.emplace_back(body).size();
  while (recent_scripts_.size() > kRecentScriptsMax || recent_bytes_ > kRecentScriptBytesMax) {
    recent_bytes_ -= recent_scripts_.front().size();
    recent_scripts_.pop_front();
  }
}

// Clients wait for this, so it does not wait for a node whose process has ended, and only briefly for a node without slots. Such a node
// is asked again in the background, and gets the recent scripts after a restart.
void SharedConfig::SendQueuedScripts() {
  DropFlushedScripts();
  if (queued_scripts_.empty()) return;
  const shared_config::Request request{.step = shared_config::Request::Step::kCache,
                                       .version = recent_floor_,
                                       .scripts = std::exchange(queued_scripts_, {})};
  const std::vector<std::string> nodes = exchange_.NodesUp();
  const Instant began = Now();
  AskAll(node_.env().executor(), nodes.size(), [&](size_t i) {
    const cluster::ClusterNode* const node = exchange_.Find(nodes[i]);
    const bool has_slots = node != nullptr && node->owns_slots();
    const Instant deadline = began + (has_slots ? kScriptSendWait : kScriptSendWaitWithoutSlots);
    const auto is_unanswered = [&] {
      return absl::IsUnavailable(exchange_.Ask(nodes[i], request, deadline).status());
    };
    // The first attempt may take a pooled connection that has broken.
    if (!is_unanswered()) return;
    if (!is_unanswered() || has_slots) return;
    SpawnFiber(node_.env().executor(), [this, id = nodes[i], request] {
      exchange_.AskAll({id}, request, Now() + kScriptSendWait);
    });
  });
}

void SharedConfig::SendScripts(const std::vector<std::string>& nodes,
                               std::vector<std::string> scripts) {
  if (scripts.empty()) return;
  exchange_.AskAll(nodes,
                   {.step = shared_config::Request::Step::kCache,
                    .version = recent_floor_,
                    .scripts = std::move(scripts)},
                   Now() + kScriptSendWait);
}

}  // namespace norn::net
