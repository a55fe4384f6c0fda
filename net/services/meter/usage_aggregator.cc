#include "net/services/meter/usage_aggregator.h"

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"
#include "net/peer/rpc.h"

namespace norn::net {
namespace {

constexpr Duration kUsagePeriod = Duration::Seconds(1);
constexpr Duration kUsagePeriodWithRates = Duration::Millis(250);
// A round tells each node of all others, so rounds get rarer as a cluster grows.
constexpr int64_t kUsagePeriodMsPerNode = 10;
constexpr int64_t kMissedRoundsMax = 4;
constexpr Duration kUsagePatience = Duration::Seconds(1);
constexpr Duration kUsageSavePeriod = Duration::Seconds(10);
// For a node that refuses the command.
constexpr Duration kUsageRefusedPause = Duration::Seconds(10);
// Far below the lowest proto-max-bulk-len.
constexpr size_t kUsageNoteBytes = size_t{256} << 10;
constexpr RpcMethod<meter::Note> kUsageMethod = {"NODEUSAGE", meter::Note::Decode};

}  // namespace

UsageAggregator::UsageAggregator(const ServiceContext& service)
    : node_(service.node),
      cluster_(service.cluster),
      pool_(service.peers),
      stored_(node_.env().disk(), node_.state(0).options(), ".usage"),
      asked_to_share_(node_.executor_count()),
      file_(node_.env().executor(), [this] { Save(); }) {
  node_.parts().usage = this;
}

absl::Status UsageAggregator::Start() {
  if (cluster_ == nullptr) return absl::OkStatus();
  const auto bytes = stored_.Read();
  const bool has_file = !bytes.ok() || bytes->has_value();
  if (has_file && !(bytes.ok() && table_.MergeFile(**bytes))) {
    node_.state(0).log.Warning("Cannot read {}: {}. This node gets the usage from the others.",
                               stored_.path(),
                               bytes.ok() ? "it is damaged" : MessageOf(bytes.status()));
  }
  if (NORN_PLANTED("meter-forgets")) table_ = {};
  started_ = true;
  if (wanted_ || has_file || node_.state(0).options().elastic_shards.on()) BeginSharing();
  return absl::OkStatus();
}

void UsageAggregator::Flush() {
  if (cluster_ == nullptr) return;
  OnExecutorFiber(node_.env().executor(), 0, [this] {
    if (!sharing_) return;
    CountOwn();
    AwaitSaved();
  });
}

// ---- UsageControl ----

void UsageAggregator::Share() {
  env::Executor& executor = node_.env().executor();
  if (cluster_ == nullptr || std::exchange(asked_to_share_[executor.Current()], 1) != 0) return;
  PostCall(executor, 0, [this] { BeginSharing(); });
}

meter::UsageByUser UsageAggregator::Gather() {
  if (cluster_ == nullptr) return OwnUsage();
  meter::UsageByUser sums;
  OnExecutorFiber(node_.env().executor(), 0, [&] {
    BeginSharing();
    if (sharing_) {
      CountOwn();
      ExchangeWithAll();
    }
    sums = table_.Sums();
    if (sharing_) AwaitSaved();  // so that no later reply is lower, even after all nodes crash
  });
  return sums;
}

absl::StatusOr<std::string> UsageAggregator::Answer(std::string_view node,
                                                    std::string_view request) {
  const std::optional<meter::Note> asked = meter::Note::Decode(request);
  if (!asked) return absl::InvalidArgumentError("ERR The request is malformed");
  absl::StatusOr<std::string> reply = absl::UnavailableError("TRYAGAIN This node is starting");
  OnExecutorFiber(node_.env().executor(), 0, [&] {
    if (!started_) return;
    // Ignores a node that has been forgotten.
    const std::optional<cluster::NodeId> id = cluster::NodeId::Parse(node);
    if (!id || cluster_->view().Find(*id) == nullptr) {
      reply = absl::UnavailableError("TRYAGAIN This node does not know the sender");
      return;
    }
    BeginSharing();
    table_.Merge(asked->cells);
    if (asked->shares && node < SelfId()) {
      led_until_ = Now() + Period() * kMissedRoundsMax;
      AdoptShares(*asked->shares);
    }
    CountOwn();
    const bool same_run = asked->run == node_.run_id();
    meter::Note note = table_.ChangesSince(same_run ? asked->version : 0, kUsageNoteBytes);
    note.run = node_.run_id();
    reply = note.Encode();
  });
  return reply;
}

std::optional<meter::UsageByUser> UsageAggregator::KnownSums(
    const meter::UsageByUser& since_start) {
  if (cluster_ == nullptr) return since_start;
  if (!sharing_) return std::nullopt;
  Count(since_start);
  return table_.Sums();
}

// ---- rounds ----

void UsageAggregator::BeginSharing() {
  wanted_ = true;
  if (!started_ || std::exchange(sharing_, true)) return;
  SpawnFiber(node_.env().executor(), [this] {
    for (;;) {
      RunRound();
      const Instant until = Now() + Period();
      while (Now() < until) node_.env().executor().Park(until);
    }
  });
}

void UsageAggregator::RunRound() {
  CountOwn();
  if (Now() >= save_at_ && saved_version_ != table_.version()) {
    save_at_ = Now() + kUsageSavePeriod;
    file_.Order();
  }
  if (Now() < led_until_) return sharers_.clear();
  AdoptShares(ShareRates());
  const std::vector<std::string> up = NodesUp();
  std::erase_if(peers_, [&](const auto& entry) {
    return !entry.second.busy && !std::ranges::binary_search(up, entry.first);
  });
  for (const std::string& node : up) {
    Peer& peer = peers_[node];
    if (Now() < peer.again_at || std::exchange(peer.busy, true)) continue;
    SpawnFiber(node_.env().executor(), [this, node] {
      ExchangeWith(node, shares_, Now() + kUsagePatience);
      peers_[node].busy = false;
    });
  }
}

Duration UsageAggregator::Period() {
  const auto nodes = static_cast<int64_t>(cluster_->view().nodes().size());
  return std::max(HasRates() ? kUsagePeriodWithRates : kUsagePeriod,
                  Duration::Millis(nodes * kUsagePeriodMsPerNode));
}

bool UsageAggregator::HasRates() { return node_.state(0).meter.HasRates(node_.state(0).users); }

meter::UsageByUser UsageAggregator::OwnUsage() {
  std::vector<meter::UsageByUser> parts(node_.executor_count());
  OnEveryExecutor(node_.env().executor(), node_.executor_count(),
                  [&](uint32_t i) { node_.state(i).meter.AddTo(&parts[i]); });
  meter::UsageByUser sums;
  for (const meter::UsageByUser& part : parts) {
    for (const auto& [user, usage] : part) sums[user].Add(usage);
  }
  return sums;
}

void UsageAggregator::Count(const meter::UsageByUser& since_start) {
  table_.Count(SelfId(), since_start);
}

meter::RateShares UsageAggregator::ShareRates() {
  meter::RateShares shares;
  std::map<std::string, meter::RateSharer> sharers;
  for (const auto& [name, user] : *node_.state(0).users) {
    if (user->rate() == 0) continue;
    meter::RateSharer& sharer = sharers[name] = std::move(sharers_[name]);
    const uint32_t share = sharer.Step(table_.CellsOf(name), user->rate(), Now());
    if (share != meter::kWholeRate) shares[name] = share;
  }
  sharers_ = std::move(sharers);
  return shares;
}

void UsageAggregator::AdoptShares(const meter::RateShares& shares) {
  if (NORN_PLANTED("meter-rate-per-node")) return;
  if (shares == shares_) return;
  shares_ = shares;
  for (uint32_t i = 0; i < node_.executor_count(); ++i) {
    PostCall(node_.env().executor(), i,
             [this, i, shares] { node_.state(i).meter.SetShares(shares); });
  }
}

std::vector<std::string> UsageAggregator::NodesUp() const {
  const cluster::Topology& view = cluster_->view();
  std::vector<std::string> up;
  for (const auto& [id, node] : view.nodes()) {
    const bool answers = node.health == cluster::Health::kUp && !node.address_lost;
    if (answers && node.told.norn_level > 0 && id != view.self().id) up.push_back(id.str());
  }
  std::ranges::sort(up);
  return up;
}

void UsageAggregator::ExchangeWith(const std::string& node,
                                   const std::optional<meter::RateShares>& shares,
                                   Instant deadline) {
  for (bool more = true; more && Now() < deadline;) {
    const Peer before = peers_[node];
    meter::Note note = table_.ChangesSince(before.given, kUsageNoteBytes);
    const uint64_t given = std::exchange(note.version, before.taken);
    note.run = before.run;
    note.shares = shares;
    const auto answer = CallPeer(*pool_, node, kUsageMethod, note.Encode(), deadline);
    Peer& peer = peers_[node];
    if (!answer.ok()) {
      const PeerError error = PeerErrorOf(answer.status());
      const bool lasts = error == PeerError::kTooOld || error == PeerError::kRefused;
      if (lasts) peer.again_at = Now() + kUsageRefusedPause;
      return;
    }
    table_.Merge(answer->cells);
    // A process that has restarted may have lost what it was given.
    const bool has_all_before = answer->run == before.run || before.given == 0;
    peer.run = answer->run;
    peer.taken = answer->version;
    peer.given = has_all_before ? given : 0;
    more = note.more || answer->more || !has_all_before;
  }
}

void UsageAggregator::ExchangeWithAll() {
  const std::vector<std::string> up = NodesUp();
  const Instant deadline = Now() + kUsagePatience;
  AskAll(node_.env().executor(), up.size(),
         [&](size_t i) { ExchangeWith(up[i], std::nullopt, deadline); });
}

// ---- the file ----

void UsageAggregator::Save() {
  const uint64_t version = table_.version();
  if (saved_version_ == version) return;
  const absl::Status status = stored_.Write(table_.FileBytes());
  if (status.ok()) saved_version_ = version;
  if (!std::exchange(save_failed_, !status.ok()) && !status.ok()) {
    node_.state(0).log.Warning("Cannot store the users' usage: {}", MessageOf(status));
  }
}

void UsageAggregator::AwaitSaved() {
  file_.Order();
  file_.Await(Now() + kUsagePatience);
}

}  // namespace norn::net
