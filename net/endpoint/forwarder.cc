#include "net/endpoint/forwarder.h"

#include <algorithm>
#include <utility>

#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/cluster/names/redirect.h"

namespace norn::net::endpoint {
namespace {

using Why = Returned::Why;
using State = Exchange::State;

constexpr std::string_view kLostWithLink =
    "-UNCOMMITTED The node that serves this command did not answer: a write may or may not take "
    "effect\r\n";
constexpr std::string_view kNotServed = "CLUSTERDOWN No node has served this command in time";
constexpr std::string_view kSlotUnbound = "CLUSTERDOWN Hash slot not served";
constexpr std::string_view kRightsUnchecked =
    "NOPERM The node that serves this command is too old to check the rights of this user";

// The number of redirects that are followed without a pause. More than that means that nodes redirect to each other.
constexpr int kHopsAtOnce = 4;
// A read that closes its stream each time, for example by an output limit, is not retried forever.
constexpr int kLossesMax = 3;
constexpr Duration kPauseMax = Duration::Millis(100);
// The wait for errors that a failover does not fix (a slot without an owner, a user that has not reached a node), and while
// this node stops.
constexpr Duration kShortPatience = Duration::Seconds(1);
constexpr size_t kKeptJobs = 256;
constexpr size_t kKeptReplyBytes = 1024;

// Only the node that runs these knows which keys and commands they reach.
bool ReachesUnnamedKeys(const CommandSpec& spec) {
  return spec.placement == Placement::kScript || spec.name.starts_with("sort") ||
         spec.Has(kAsksCluster) || spec.group == "search";
}

bool NeedsOwnersCheck(const Job& job) {
  if (job.spec == nullptr || ReachesUnnamedKeys(*job.spec)) return true;
  return job.options.queue != nullptr &&
         std::ranges::any_of(*job.options.queue, [](const QueuedCommand& queued) {
           return ReachesUnnamedKeys(*queued.spec);
         });
}

bool MayWrite(const Job& job) {
  return !job.repeatable && job.spec != nullptr &&
         ((job.spec->flags & (kWrite | kMayReplicate | kRunsMulti)) != 0 ||
          job.spec->placement == Placement::kScript);
}

// Its cursor is valid at only one node, and the client's next call may use a connection that reads from another replica.
bool ScansCollection(const CommandSpec& spec) {
  return spec.name == "hscan" || spec.name == "sscan" || spec.name == "zscan";
}

// Tells whether the refusal is about the node or its shard, and not about the command's keys or user.
bool IsOutageError(std::string_view error) {
  return error.starts_with("CLUSTERDOWN") || error.starts_with("LOADING") ||
         error.starts_with("MASTERDOWN");
}

// Sets up the session as the job needs it on this node, for the scope of this object.
class LocalGuise {
 public:
  LocalGuise(Session& session, const SendOptions& options)
      : session_(session),
        readonly_(std::exchange(session.readonly, options.at_replica)),
        caching_(session.tracking != nullptr && session.tracking->caching) {
    session.asking = options.asking;
    session.billing = options.billing;
  }
  LocalGuise(const LocalGuise&) = delete;
  LocalGuise& operator=(const LocalGuise&) = delete;
  ~LocalGuise() {
    session_.readonly = readonly_;
    session_.asking = false;
    session_.billing = Billing::kWhole;
    if (session_.tracking != nullptr) session_.tracking->caching = caching_;
  }

 private:
  Session& session_;
  const bool readonly_;
  const bool caching_;
};

Session NodeSessionFor(const Session& client) {
  Session session;
  session.LogIn(nullptr);
  session.endpoint.payer = client.user;
  session.id = client.id;
  session.db = client.db;
  session.resp = client.resp;
  session.executor = client.executor;
  session.peer_address = client.peer_address;
  session.skips_commits = client.skips_commits;
  session.endpoint.routed = session.endpoint.forwarded = true;
  return session;
}

}  // namespace

void TellOutcomes(std::span<Job> jobs, std::span<Call> calls) {
  for (size_t i = 0; i < calls.size(); ++i) {
    calls[i].outcome = *jobs[i].outcome;
    calls[i].node = jobs[i].node;
    calls[i].reply = std::move(jobs[i].exchange.reply);
  }
}

Job& Forwarder::Add(const ForwardRequest& request) {
  if (count_ == jobs_.size()) jobs_.emplace_back();
  Job& job = jobs_[count_++];
  static_cast<ForwardRequest&>(job) = request;
  job.outcome.reset();
  job.uncommitted = job.primary_is_away = false;
  job.state = PipelineState::Of(client_->session());
  Place(job);
  return job;
}

void Forwarder::Place(Job& job) {
  const ClusterMap& map = hub_.map();
  if (job.to.kind == Target::Kind::kNode) return PlaceAt(job, map.Find(job.to.node));
  const MapNode* node = map.OwnerOf(job.to.slot);
  job.options.asking = job.options.at_replica = false;
  if (client_->reads_at_replicas() && node != nullptr && job.to.kind == Target::Kind::kSlot &&
      job.spec != nullptr && job.spec->Has(kReadonly) && !ScansCollection(*job.spec) &&
      !client_->watch()) {
    const MapNode& reader = hub_.ReaderOf(*node, client_->session().id.value, job.primary_is_away);
    job.options.at_replica = &reader != node;
    // A reply that has gone to the connection cannot be taken back by ReturnUnconfirmedRead.
    job.apart |= job.options.at_replica && reader.id == map.self() &&
                 hub_.state().options().target_sync_replicas != 0;
    node = &reader;
  }
  PlaceAt(job, node);
}

void Forwarder::PlaceAt(Job& job, const MapNode* node) {
  job.exchange.state = State::kIdle;
  job.exchange.life = 0;
  job.place = Job::Place::kNowhere;
  job.node = node == nullptr ? NodeId() : node->id;
  if (node == nullptr) {
    return job.exchange.Return({.why = Why::kRefused, .error = std::string(kSlotUnbound)});
  }
  if (node->id == hub_.map().self()) {
    job.place = Job::Place::kHere;
    job.exchange.life = hub_.own_life();
  } else if (hub_.IsDown(*node)) {
    job.exchange.Return({.why = Why::kUnreachable});
  } else {
    job.place = Job::Place::kThere;
  }
}

void Forwarder::Send(Instant deadline) {
  deadline_ = deadline;
  if (count_ > 0 && jobs_[0].blocks) blocked_since_ = Now();
  client_->ResumeStreams();
  const PipelineState state = PipelineState::Of(client_->session());
  for (Job& job : jobs()) {
    if (job.place != Job::Place::kThere) continue;
    job.state.ApplyTo(client_->session());
    SendOne(job);
  }
  state.ApplyTo(client_->session());
}

void Forwarder::SendOne(Job& job) {
  Stream& stream = client_->StreamTo(job.node);
  if (stream.plain() && !client_->session().unrestricted && !job.options.as_node &&
      NeedsOwnersCheck(job)) {
    job.exchange.Return({.why = Why::kRefused, .error = std::string(kRightsUnchecked)});
    return GiveUp(job, *job.exchange.returned);
  }
  ++hub_.state().stats.endpoint.forwarded_commands;
  client_->Send(stream, {job.command.words, job.command.word_count}, &job.exchange, job.options);
}

void Forwarder::AwaitFrom(Job& first) {
  using Wait = Client::Wait;
  const Wait blocked = MayWrite(first) ? Wait::kBlockedWrite : Wait::kBlockedRead;
  const bool cancelled = client_->Await(first.blocks ? blocked : Wait::kReplies, deadline_);
  if (cancelled && first.exchange.state == State::kAnswered &&
      first.exchange.reply.starts_with("-UNBLOCKED")) {
    first.exchange.Return({.why = Why::kLater});
  }
}

void Forwarder::Await() {
  if (count_ == 0) return;
  AwaitFrom(jobs_[0]);
  if (NORN_PLANTED("endpoint-reorders")) Finish(jobs_[count_ - 1]);
}

size_t Forwarder::RunHere(std::span<Job> jobs, std::span<const RawCommand> commands) {
  size_t ran = 0;
  {
    const LocalGuise guise(client_->session(), jobs[0].options);
    ran = local_.Run(commands, count_ == jobs.size() && jobs.data() == jobs_.data()
                                   ? LocalRunner::Leave::kAnyTime
                                   : LocalRunner::Leave::kLater);
  }
  for (Job& job : jobs.first(ran)) {
    job.exchange.reply.clear();
    NoteAnswer(job);
  }
  if (std::unique_ptr<Returned> returned = local_.TakeReturned()) {
    jobs[ran].exchange.Return(std::move(*returned));
  }
  return ran;
}

void Forwarder::RunOneHere(Job& job) {
  Session& session = client_->session();
  if (job.options.at_primary && !local_.Leads()) return job.exchange.Return({.why = Why::kLater});
  // The dispatcher drops the queue of an EXEC that it refuses.
  if (job.options.queue != nullptr)
    session.transaction = {.open = true, .queue = *job.options.queue};
  if (!job.apart) {
    RunHere({&job, 1}, {&job.command, 1});
    return;
  }
  std::optional<Session> of_node;
  if (job.options.as_node) of_node = NodeSessionFor(session);
  {
    Session& as = of_node ? *of_node : session;
    const LocalGuise guise(as, job.options);
    job.uncommitted = local_.RunApart(job.command, as, &job.exchange.reply);
    session.wrote |= as.wrote;
  }
  if (!job.uncommitted) return job.exchange.Return(std::move(*local_.TakeReturned()));
  // A script or transaction whose writes are lost has no reply, and ends its connection.
  job.exchange.state = job.exchange.reply.empty() ? State::kLost : State::kAnswered;
}

void Forwarder::RunApart(std::span<Job> jobs) {
  bool ran = false;
  for (Job& job : jobs) {
    if (job.place != Job::Place::kHere || !job.apart || job.exchange.state != State::kIdle)
      continue;
    if (client_->gone()) break;
    RunOneHere(job);
    ran = true;
    if (job.exchange.state != State::kAnswered) break;
  }
  if (!ran) return;
  const bool committed = local_.AwaitCommit();
  for (Job& job : jobs) {
    if (!std::exchange(job.uncommitted, false) || committed) continue;
    job.exchange.reply = kUncommitted;
    job.outcome = Call::Outcome::kUnknown;
  }
}

// A replica that has lost its link never learns that its last writes were committed. Its primary knows.
void Forwarder::ReturnUnconfirmedRead(Job& job) {
  if (job.exchange.state != State::kAnswered || job.exchange.reply != kUncommitted) return;
  NORN_COVER("endpoint_read_unconfirmed");
  job.outcome.reset();
  job.exchange.Return({.why = Why::kLater});
}

void Forwarder::Repeat(Job& job) {
  Tries tries;
  tries.args.assign(job.repeat_args.begin(), job.repeat_args.end());  // K4
  const RawCommand command = job.command;
  bool troubled = false;
  while (!job.outcome && job.exchange.state != State::kAnswered) {
    if (hub_.stopping() && job.exchange.state == State::kReturned && !OutlastsStop(job)) break;
    const Instant began = Now();
    if (job.exchange.state != State::kIdle) {
      const bool lost = job.exchange.state == State::kLost;
      if (!(lost ? AfterLoss(job, tries) : AfterReturn(job, tries))) break;
      troubled = true;
      ++hub_.state().stats.endpoint.repeated_commands;
      ShortenTimeout(job, tries);
    } else if (client_->gone()) {
      GiveUp(job, {});
    } else if (job.place == Job::Place::kThere) {
      if (!AwaitsOwnWrites(job)) break;
      client_->ResumeStreams();
      SendOne(job);
      AwaitFrom(job);
    } else {
      job.apart ? RunApart({&job, 1}) : RunOneHere(job);
    }
    if (job.options.at_replica) ReturnUnconfirmedRead(job);
    // A command that was blocked meanwhile had found its node.
    const bool was_returned = job.exchange.state == State::kReturned;
    const bool reached = !was_returned || job.exchange.returned->why != Why::kUnreachable;
    if (job.blocks && reached && Now() - began > kShortPatience) {
      troubled_since_.reset();
      tries.losses = 0;
    }
  }
  job.command = command;
  if (troubled && job.outcome.value_or(Call::Outcome::kAnswered) == Call::Outcome::kAnswered) {
    troubled_since_.reset();
  }
}

// Earlier jobs of the round may have run here, and this write must not overtake their commit.
bool Forwarder::AwaitsOwnWrites(Job& job) {
  if (!job.ordered || job.repeatable || !hub_.state().options().endpoint_strict_order) return true;
  if (!local_.ConfirmWrites()) {
    GiveUp(job, {});
  } else if (!client_->halt().empty()) {
    RefuseWrites({&job, 1});
  }
  return !job.outcome;
}

void Forwarder::RefuseWrites(std::span<Job> jobs) {
  CHECK(!client_->halt().empty());
  for (Job& job : jobs) {
    const bool has_not_run =
        job.exchange.state == State::kIdle || job.exchange.state == State::kReturned;
    if (job.outcome || !job.ordered || job.repeatable || !has_not_run) continue;
    NORN_COVER("endpoint_refuses_later_write");
    job.exchange.Return({.why = Why::kRefused, .error = std::string(client_->halt())});
    GiveUp(job, *job.exchange.returned);
  }
}

bool Forwarder::OutlastsStop(Job& job) {
  if (job.blocks && job.spec->key_spec_count > 0) {
    client_->AwaitStop();
    troubled_since_.reset();
    if (!client_->gone()) return true;
  } else if (hub_.stop_phase() == StopPhase::kDraining) {
    return true;
  }
  GiveUp(job, *job.exchange.returned);
  return false;
}

bool Forwarder::AfterLoss(Job& job, Tries& tries) {
  const bool overtaken = std::any_of(&job + 1, jobs_.data() + count_, [&](const Job& later) {
    return !later.repeatable && later.exchange.state == State::kLost &&
           (later.to.slot == job.to.slot || later.ordered || job.ordered);
  });
  bool repeats = job.repeatable && !overtaken;  // K1, K2
  if (NORN_PLANTED("endpoint-repeats-unknown")) repeats = true;
  if (repeats && ++tries.losses <= kLossesMax && !client_->gone() && Now() < deadline_) {
    NORN_COVER("endpoint_repeats_read");
    if (job.options.at_replica) job.to.kind = Target::Kind::kPrimary;
    Place(job);
    return true;
  }
  NORN_COVER("endpoint_outcome_unknown");
  job.exchange.reply = kLostWithLink;
  job.outcome = Call::Outcome::kUnknown;
  CountError(job);
  return false;
}

bool Forwarder::AfterReturn(Job& job, Tries& tries) {
  Returned returned = std::move(*job.exchange.returned);
  if (returned.args.size() == job.command.word_count) tries.args = std::move(returned.args);
  if (job.once) {
    GiveUp(job, returned);
    return false;
  }
  job.primary_is_away |= returned.why == Why::kUnreachable || IsOutageError(returned.error);
  const bool at_once = ++tries.hops <= kHopsAtOnce;
  if (job.options.at_replica && returned.why != Why::kBehind) {
    job.to.kind = Target::Kind::kPrimary;
  } else if (at_once && FollowsRedirect(job, returned)) {
    return true;
  } else if (!(at_once && returned.why == Why::kBehind) && !Waits(job, returned, tries)) {
    GiveUp(job, returned);
    return false;
  }
  Place(job);
  return true;
}

bool Forwarder::FollowsRedirect(Job& job, const Returned& returned) {
  if (job.to.kind == Target::Kind::kNode) return false;
  if (returned.why != Why::kMoved && returned.why != Why::kAsk) return false;
  NodeId to = returned.node;
  if (to.empty()) {  // an older node tells only the address
    const std::optional<cluster::Redirect> redirect = cluster::Redirect::FromError(returned.error);
    if (!redirect) return false;
    const auto peer = hub_.around().directory.FindAt(redirect->host(), redirect->port());
    if (peer) to = NodeId::Parse(peer->id).value_or(NodeId());
  }
  const MapNode* const node = hub_.map().Find(to);
  if (node == nullptr) return false;
  job.options.asking = returned.why == Why::kAsk;
  if (client_->session().tracking != nullptr && node->slots.empty()) {
    for (const std::unique_ptr<Hook>& hook : hub_.hooks()) hook->OnRedirect(to);
  }
  PlaceAt(job, node);
  return true;
}

// Returns false if the deadline has passed.
bool Forwarder::Waits(Job& job, const Returned& returned, Tries& tries) {
  if (job.to.kind == Target::Kind::kNode && returned.why != Why::kRefused) return false;
  if (job.to.kind == Target::Kind::kNode && job.node.empty()) return false;
  const Instant now = Now();
  const bool is_short = returned.why == Why::kRefused || hub_.stopping();
  const Duration patience = is_short ? std::min(kShortPatience, hub_.timeout()) : hub_.timeout();
  const Instant until = std::min({troubled_since_.value_or(now) + patience, deadline_,
                                  EndOfOutageWait(job, returned, patience)});
  if (now >= until) return false;
  if (!troubled_since_) troubled_since_ = now;
  client_->Pause(std::min(now + tries.pause, until));
  tries.pause = std::min(tries.pause + tries.pause, kPauseMax);
  tries.hops = 0;
  return !client_->gone();
}

Instant Forwarder::EndOfOutageWait(const Job& job, const Returned& returned, Duration patience) {
  Outages& outages = hub_.outages();
  if (returned.why == Why::kUnreachable) {
    return outages.WaitUntil(hub_.map(), job.node, hub_.timeout());
  }
  if (!IsOutageError(returned.error)) return Instant::Never();
  return outages.OnRefused(job.node, MayWrite(job), Now(), hub_.timeout()) + patience;
}

void Forwarder::ShortenTimeout(Job& job, Tries& tries) {
  const std::span<const std::string_view> args(job.command.words, job.command.word_count);
  if (!job.blocks) return;
  // The views may point into memory that AfterReturn has replaced.
  if (tries.args.empty()) tries.args.assign(args.begin(), args.end());
  tries.views.assign(tries.args.begin(), tries.args.end());
  const bool is_wait = job.spec->key_spec_count == 0;  // WAIT or WAITAOF
  if (const std::optional<TimeoutArg> arg =
          is_wait ? TimeoutArg{tries.views.size() - 1} : FindTimeout(*job.spec, tries.views)) {
    if (tries.timeout.empty()) tries.timeout = tries.args[arg->at];
    tries.args[arg->at] = RestOfTimeout(tries.timeout, arg->in_seconds, Now() - blocked_since_);
    tries.views[arg->at] = tries.args[arg->at];
  }
  job.command.words = tries.views.data();
}

void Forwarder::NoteAnswer(Job& job) {
  job.exchange.state = State::kAnswered;
  job.outcome = Call::Outcome::kAnswered;
  if (MayWrite(job)) client_->NoteWrite(job.node, job.exchange.life);
  // A node that refuses clients' keys still answers the endpoint's own calls.
  if (hub_.outages().has_refusals() && job.to.kind != Target::Kind::kNode) {
    hub_.outages().OnServed(job.node, MayWrite(job));
  }
}

void Forwarder::GiveUp(Job& job, const Returned& returned) {
  const bool tells = returned.why == Why::kRefused || returned.error.starts_with("CLUSTERDOWN");
  ByteBuffer error;
  ReplyWriter(error, Resp::k2).Error(tells ? returned.error : kNotServed);  // K3
  job.exchange.reply = error.view();
  job.outcome = Call::Outcome::kNotRun;
  CountError(job);
}

// A call to one node is the endpoint's own: the client's command may succeed without it.
void Forwarder::CountError(const Job& job) {
  const bool unknown = job.outcome == Call::Outcome::kUnknown;
  if (client_->gone() || (job.to.kind == Target::Kind::kNode && (!unknown || job.repeatable))) {
    return;
  }
  ExecutorStats& stats = hub_.state().stats;
  ++(unknown ? stats.endpoint.unknown_outcomes : stats.endpoint.timeouts);
  if (job.apart || (job.once && !unknown)) return;  // the client gets another reply
  const std::string_view error = std::string_view(job.exchange.reply).substr(1);
  ++stats.total_errors;
  ++stats.errors[std::string(error.substr(0, error.find_first_of(" \r")))];
}

void Forwarder::RunRound(Instant deadline) {
  Send(deadline);
  RunApart(jobs());
  Await();
  for (Job& job : jobs()) Finish(job);
}

void Forwarder::EndRound() {
  for (Job& job : jobs()) {
    if (job.exchange.reply.capacity() > kKeptReplyBytes) std::string().swap(job.exchange.reply);
  }
  count_ = 0;
  if (jobs_.size() > kKeptJobs) jobs_ = std::vector<Job>();
}

}  // namespace norn::net::endpoint
