#include "net/replication/replica_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/cover.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/command/status_control.h"
#include "engine/config/budget_plan.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/foreign_types.h"
#include "engine/shard/budget/admission.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/indexes/index_service.h"
#include "net/wire/address_text.h"

namespace norn::net {
ReplicaLink::ReplicaLink(Node& node, ReplicationHost& host, PrimaryStream& stream,
                         SyncReplication& sync, TlsEndpoint& tls, LinkOwner& owner)
    : node_(node),
      host_(host),
      stream_(stream),
      sync_(sync),
      tls_(tls),
      owner_(owner),
      pause_(node.env().executor()),
      ended_(node.env().executor()) {}

// ---- beginning and end ----

void ReplicaLink::Follow(std::string host, int64_t port, bool failover) {
  ++generation_;
  status_ = LinkStatus{.state = LinkState::kConnect, .host = std::move(host), .port = port};
  policy_ = ReconnectPolicy();
  missed_policy_ = MissedWritePolicy();
  waits_for_order_ = false;
  failover_ = failover;
  SpawnFiber(node_.env().executor(), [this, generation = generation_] { Run(generation); });
}

void ReplicaLink::Stop() {
  ++generation_;
  pause_.WakeAll();
  if (copy_link_ != nullptr) copy_link_->stream->Close();
  if (link_ != nullptr) link_->stream->Close();
  while (link_ != nullptr) ended_.Wait(Instant::Never());
  status_ = LinkStatus();
}

void ReplicaLink::Run(uint64_t generation) {
  while (!Stopped(generation)) {
    retries_soon_ = false;
    Course course;
    RunOnce(generation, &course);
    if (Stopped(generation)) return;
    const Instant now = Now();
    const bool streamed = course.stream_since != Instant::Never();
    policy_.OnEnd(streamed, course.copied, streamed ? now - course.stream_since : Duration{});
    if (streamed) {
      status_.was_up = true;
      status_.down_since = now;
    }
    status_.state = LinkState::kConnect;
    const Instant again = course.had_taken_over ? now : now + policy_.delay();
    while (!Stopped(generation) && Now() < again && !retries_soon_) pause_.Wait(again);
    while (!Stopped(generation) && waits_for_order_) pause_.Wait(Instant::Never());
  }
}

void ReplicaLink::RunOnce(uint64_t generation, Course* course) {
  status_.state = LinkState::kConnecting;
  status_.last_io = Now();
  log().Notice("Connecting to PRIMARY {}:{}", status_.host, status_.port);
  std::unique_ptr<env::Stream> stream = Connect();
  if (stream == nullptr || Stopped(generation)) return;
  // Registered until it is closed and silent: Stop waits for that.
  Link link(node_.env(), std::move(stream), received_bytes_);
  link_ = &link;
  link_generation_ = generation;
  Serve(link, course);
  CloseLink(link);
  if (course->stream_since != Instant::Never()) {
    host_.ResetPrimarySession(
        DbIndex{0});  // a MULTI that stays open would take the cluster's orders
    owner_.OnLinkUp(false);
  }
  link_ = nullptr;
  ended_.WakeAll();
}

std::unique_ptr<env::Stream> ReplicaLink::Connect() {
  const Instant deadline = Now() + Duration::Seconds(options().repl_timeout);
  const uint64_t generation = generation_;
  auto stream = tls_.Connect(AddressText(status_.host, status_.port),
                             TlsEndpoint::Purpose::kReplication, deadline);
  if (Stopped(generation)) return nullptr;
  if (stream.ok()) return *std::move(stream);
  log().Warning("Error condition on connection to PRIMARY {}:{}: {}", status_.host, status_.port,
                MessageOf(stream.status()));
  return nullptr;
}

// Stop waits for the fiber of the main link and cannot end an attempt to connect, so another fiber makes it.
std::unique_ptr<env::Stream> ReplicaLink::ConnectBesideLink() {
  const uint64_t generation = link_generation_;
  const auto made = std::make_shared<std::optional<std::unique_ptr<env::Stream>>>();
  SpawnFiber(node_.env().executor(), [this, generation, made] {
    if (Stopped(generation)) return;
    *made = Connect();
    pause_.WakeAll();
  });
  while (!made->has_value() && !Stopped(generation)) pause_.Wait(Instant::Never());
  if (Stopped(generation)) return nullptr;
  return std::move(*made).value_or(nullptr);
}

void ReplicaLink::CloseLink(Link& link) {
  link.stream->Close();
  link.output.AwaitEnd();
}

bool ReplicaLink::Drop() {
  if (link_ == nullptr) return false;
  link_->stream->Close();
  return true;
}

bool ReplicaLink::TryAgain() {
  if (!waits_for_order_) return false;
  waits_for_order_ = false;
  pause_.WakeAll();
  return true;
}

void ReplicaLink::RetrySoon() {
  if (status_.state >= LinkState::kTransfer) return;
  retries_soon_ = true;
  pause_.WakeAll();
}

// ---- handshake ----

void ReplicaLink::Serve(Link& link, Course* course) {
  link.reader.SetSilenceMax(Duration::Seconds(options().repl_timeout));
  status_.state = LinkState::kHandshake;
  using Verdict = Handshake::Verdict;
  const Handshake::Action action = Talk(link, Handshake(Facts()));
  if (failover_ && !JudgeFailover(action, course)) return;
  switch (action.verdict) {
    case Verdict::kContinue:
      if (!Resume(action.text)) return RetrySoon();
      break;
    case Verdict::kFull:
      course->copied = true;
      if (!LoadCopy(link, action.text, action.offset)) return;
      break;
    case Verdict::kDualChannel:
      course->copied = true;
      if (!LoadDualChannel(link)) return;
      break;
    case Verdict::kSync:
      log().Notice("Primary does not support PSYNC or is in error state (reply: {}); using SYNC",
                   action.text);
      course->copied = true;
      if (!Send(link, "SYNC\r\n") || !LoadCopy(link, "", 0)) return;
      break;
    case Verdict::kLater:
      log().Notice("Primary is currently unable to PSYNC but should be in the future: {}",
                   action.text);
      return;
    default:
      log().Warning("Handshake with the primary failed: {}", action.text);
      return;
  }
  course->stream_since = Now();
  ApplyStream(link, course);
}

bool ReplicaLink::Resume(const std::string& primary_id) {
  if (told_terms_ && told_id_ != primary_id) return false;
  if (told_terms_) stream_.SetTerms(*told_terms_);
  log().Notice("Successful partial resynchronization with primary.");
  if (progress_.in_transaction()) NORN_COVER("resume_in_transaction");
  const bool new_id = stream_.AdoptContinue(primary_id);
  if (new_id) {
    log().Notice("Primary replication ID changed to {}", primary_id);
    owner_.OnHistoryChanged();
  }
  if (on_resume_ && expected_) on_resume_(new_id);
  return true;
}

bool ReplicaLink::JudgeFailover(const Handshake::Action& action, Course* course) {
  using Verdict = Handshake::Verdict;
  const bool took_over = action.verdict == Verdict::kContinue || action.verdict == Verdict::kFull ||
                         action.verdict == Verdict::kDualChannel;
  // The link may break behind the request and before its answer: then the target is a primary by now, and this node must not
  // become one again beside it.
  course->had_taken_over = action.text.find("can't be sent to a master") != std::string::npos;
  const bool answered = took_over || action.text.starts_with('-');
  if (!answered) {
    log().Notice("No answer to the failover request yet: {}", action.text);
    return false;
  }
  failover_ = false;
  owner_.OnFailoverAnswer(took_over || course->had_taken_over ? "" : action.text);
  return took_over;
}

HandshakeFacts ReplicaLink::Facts() {
  const config::Options& o = options();
  HandshakeFacts facts;
  // The port on which this node would serve replicas of its own.
  const bool tls = o.tls_replication && o.tls_port != 0;
  facts.listening_port = o.replica_announce_port != 0 ? o.replica_announce_port
                         : tls                        ? o.tls_port
                                                      : o.port;
  facts.announce_ip = o.replica_announce_ip;
  facts.dual_channel = o.dual_channel_replication_enabled;
  facts.resume_id = stream_.lineage().id();
  facts.resume_at = stream_.offset();
  facts.failover = failover_;
  return facts;
}

Handshake::Action ReplicaLink::Talk(Link& link, Handshake handshake) {
  Handshake::Action action = handshake.Begin();
  bool answered = false;
  // A primary that is starting may not answer yet, and its host may fail meanwhile.
  constexpr Duration kFirstReplyMax = Duration::Seconds(10);
  const Duration silence_max = Duration::Seconds(options().repl_timeout);
  link.reader.SetSilenceMax(std::min(silence_max, kFirstReplyMax));
  for (;;) {
    if (action.verdict == Handshake::Verdict::kSend && handshake.needs_login()) {
      if (const auto why = LogInAs(link, NodeCredentials(options()))) {
        return {Handshake::Verdict::kFailed, *why, -1};
      }
      if (!LearnUpstream(link)) {
        return {Handshake::Verdict::kFailed, "could not learn which server the shard copies", -1};
      }
      if (!LearnTerms(link)) return {Handshake::Verdict::kFailed, "the connection was lost", -1};
    }
    if (action.verdict == Handshake::Verdict::kSend && !Send(link, action.text)) {
      return {Handshake::Verdict::kFailed, "the connection was lost", -1};
    }
    link.awaits_reply_since = Now();
    const std::optional<std::string> line = link.reader.ReadLine();
    link.awaits_reply_since = Instant::Never();
    if (!line) return {Handshake::Verdict::kFailed, link.reader.error(), -1};
    link.reader.SetSilenceMax(silence_max);
    status_.last_io = Now();
    action = handshake.OnLine(*line);
    const bool goes_on =
        action.verdict == Handshake::Verdict::kSend || action.verdict == Handshake::Verdict::kWait;
    if (!goes_on) return action;
    // The next line may take as long as the primary delays a full synchronization.
    if (action.verdict == Handshake::Verdict::kSend && !std::exchange(answered, true)) {
      log().Notice("Primary replied to PING, replication can continue...");
    }
  }
}

std::optional<std::string> ReplicaLink::LogInAs(Link& link, Credentials credentials) {
  Login login{
      .credentials = std::move(credentials), .node = expected_, .kind = LinkKind::kReplication};
  if (login.node) login.node->ip = status_.host;
  const auto exchange = [&](std::span<const std::string_view> args) -> std::optional<Reply> {
    if (!Send(link, RespCommand({args.begin(), args.end()}))) return std::nullopt;
    std::optional<std::string> line = link.reader.ReadLine();
    const bool bulk = line && line->starts_with('$');
    if (bulk) line = link.reader.ReadLine();
    if (!line) return std::nullopt;
    Reply reply;
    reply.type = !bulk && line->starts_with('-') ? ReplyType::kError : ReplyType::kSimple;
    reply.text = line->substr(bulk || line->empty() ? 0 : 1);
    return reply;
  };
  const absl::Status status = LogIn(login, exchange);
  if (status.ok()) return std::nullopt;
  if (absl::IsUnauthenticated(status)) {
    return fmt::format("Unable to AUTH to PRIMARY: -{}", MessageOf(status));
  }
  if (!absl::IsUnavailable(status)) {
    return fmt::format("at {}:{}, {}", status_.host, status_.port, MessageOf(status));
  }
  return link.reader.error().empty() ? "the connection was lost" : link.reader.error();
}

bool ReplicaLink::LearnUpstream(Link& link) {
  if (!on_upstream_ || !expected_ || &link != link_) return true;
  if (!Send(link, RespCommand({"REPLCONF", "UPSTREAM", "?"}))) return false;
  const std::optional<std::string> line = link.reader.ReadLine();
  // An earlier release copies no outside server.
  if (line && line->starts_with("-ERR Unrecognized REPLCONF option")) return on_upstream_("");
  return line && line->starts_with('+') && on_upstream_(std::string_view(*line).substr(1));
}

// A full sync carries the term history, and the stream does not.
bool ReplicaLink::LearnTerms(Link& link) {
  told_terms_.reset();
  if (!expected_) return true;
  if (!Send(link, RespCommand({"REPLCONF", "TERMS", "?"}))) return false;
  const std::optional<std::string> line = link.reader.ReadLine();
  if (!line) return false;
  // Earlier releases and other servers refuse it.
  if (!line->starts_with('+') || line->size() < kReplicationIdChars + 2) return true;
  told_id_ = line->substr(1, kReplicationIdChars);
  told_terms_ = TermHistory::Parse(std::string_view(*line).substr(kReplicationIdChars + 2));
  return true;
}

// ---- the stream ----

void ReplicaLink::SetPaused(bool paused) {
  paused_ = paused;
  pause_.WakeAll();
}

void ReplicaLink::ApplyStream(Link& link, Course* course) {
  const DbIndex db = stream_.stream_db().value_or(DbIndex{0});
  host_.ResetPrimarySession(db);
  progress_ = StreamProgress(db);
  uncounted_.Release();
  status_.state = LinkState::kConnected;
  status_.read_offset = stream_.offset();
  status_.last_io = Now();
  status_.error.clear();
  course->stream_since = Now();
  owner_.OnLinkUp(true);
  ++streams_;
  logged_offset_ = stream_.offset();
  safe_offset_ = -1;
  load_ = ApplyLoad(Now());
  SendAck(link);
  if (sync_.on()) Acknowledge();
  RespParser parser;
  CommandBatch batch;
  ByteBuffer& input = link.reader.input();
  constexpr Knob kCommandsAtOnce("link-batch-commands", 4096);
  const ParseLimits limits{.bulk_bytes_max = int64_t{1} << 40, .arrays_only = true};
  for (Instant applied_at = Now();;) {
    while (paused_ && !Stopped(link_generation_)) pause_.Wait(Instant::Never());
    load_.NoteWait(Now() - applied_at);
    batch.Clear();
    size_t consumed = 0;
    const auto outcome =
        parser.Parse(input.view(), limits, kCommandsAtOnce.value(), batch, &consumed);
    if (!batch.commands.empty() && !AwaitMemory(batch, consumed)) return;
    if (!batch.commands.empty() && !ApplyAroundCommits(batch, input.view().substr(0, consumed))) {
      return;
    }
    if (batch.commands.empty() && consumed > 0) return LeaveDamagedStream("empty commands");
    input.Consume(consumed);
    if (node_.state(0).budget.tight) ReleaseLongBuffers(input, consumed);
    if (outcome == RespParser::Outcome::kError) return LeaveDamagedStream(parser.error());
    applied_at = Now();
    if (load_.EndBatch(applied_at)) Acknowledge();
    // While it catches up, clients, the journal and the memory budget need their turns on this executor.
    constexpr size_t kLongBatchBytes = size_t{16} * 1024;
    if (consumed >= kLongBatchBytes) {
      node_.env().executor().Yield();
      applied_at = Now();
    }
    if (outcome == RespParser::Outcome::kFull) continue;
    link.reader.SetSilenceMax(Duration::Seconds(options().repl_timeout));
    const size_t before = input.size();
    if (!link.reader.Fill()) break;
    status_.last_io = link.reader.last_io();
    status_.read_offset += static_cast<StreamOffset>(input.size() - before);
  }
  log().Warning("Connection with primary lost: {}", link.reader.error());
}

// After a long command both buffers would keep several times its size.
void ReplicaLink::ReleaseLongBuffers(ByteBuffer& input, size_t consumed_bytes) {
  const size_t kept_bytes = node_.state(0).budget.budget_bytes / 8;
  if (uncounted_.empty()) uncounted_.Release(kept_bytes);
  if (consumed_bytes == 0 || input.capacity() <= kept_bytes || input.size() > kept_bytes / 2)
    return;
  ByteBuffer fitting;
  fitting.Append(input.view());
  input.Swap(fitting);
}

bool ReplicaLink::AwaitMemory(const CommandBatch& batch, size_t batch_bytes) {
  ExecutorState& state = node_.state(0);
  unbudgeted_bytes_ += batch_bytes;
  if (unbudgeted_bytes_ >= state.budget.step_bytes) {
    unbudgeted_bytes_ = 0;
    RefreshBudget(state);
  }
  if (!state.budget.writes_wait && !state.budget.exhausted) return true;
  uint64_t flags = 0;
  for (const ParsedCommand& parsed : batch.commands) {
    const CommandSpec* const spec =
        state.names.Resolve({&batch.words[parsed.first_word], parsed.word_count}).spec;
    if (spec != nullptr) flags |= spec->flags;
  }
  if ((flags & (kWrite | kMayReplicate)) == 0) return true;
  const bool grows = (flags & kDenyOom) != 0;
  const auto must_wait = [&] {
    return paused_ || (grows ? state.budget.writes_wait : state.budget.drain_is_behind);
  };
  if (must_wait()) {
    const Instant began = Now();
    for (; must_wait() && !Stopped(link_generation_); RefreshBudget(state))
      pause_.Wait(Now() + Duration::Millis(2));
    CountMemoryWait(state, began);
    load_.NoteWait(Now() - began);
    if (Stopped(link_generation_)) return false;
  }
  if (!grows || !state.budget.exhausted) return true;
  ++state.stats.memory_budget_disconnections;
  status_.error =
      fmt::format("the primary's data does not fit this node's memory limit of {} bytes{}",
                  config::MemoryLimit(options()),
                  options().value_compression ? "" : " (value-compression is off here)");
  log().Warning("Disconnecting from the primary: {}", status_.error);
  return false;
}

void ReplicaLink::LeaveDamagedStream(std::string_view why) {
  log().Warning(
      "The replication stream is damaged or has slipped, at offset {}: {}. Closing the connection "
      "with the primary; a new copy is fetched.",
      stream_.offset(), why);
  LeaveHistory();
}

void ReplicaLink::LeaveHistory() {
  owner_.OnHistoryChanged();
  stream_.LeaveHistory();
  owner_.OnDataMissed();
}

bool ReplicaLink::ApplyAroundCommits(const CommandBatch& batch, std::string_view raw) {
  std::span<const ParsedCommand> rest = batch.commands;
  size_t bytes = 0;
  for (size_t at = 0; sync_.enabled() && at < rest.size();) {
    const ParsedCommand& parsed = rest[at];
    const std::optional<StreamOffset> commit =
        ReadCommit({&batch.words[parsed.first_word], parsed.word_count});
    if (!commit) {
      bytes += parsed.request_bytes;
      ++at;
      continue;
    }
    if (at > 0 && !ApplyBatch(batch, rest.first(at), raw.substr(0, bytes))) return false;
    sync_.OnCommit(*commit);
    status_.read_offset -= static_cast<StreamOffset>(parsed.request_bytes);
    raw.remove_prefix(bytes + parsed.request_bytes);
    rest = rest.subspan(at + 1);
    at = bytes = 0;
  }
  return raw.empty() || ApplyBatch(batch, rest, raw);
}

bool ReplicaLink::ApplyBatch(const CommandBatch& batch, std::span<const ParsedCommand> part,
                             std::string_view raw) {
  std::vector<StreamCommand> commands;
  commands.reserve(part.size());
  size_t counted = 0;
  bool wants_ack = false;
  std::optional<MissedWrite> missed;
  const StreamOffset begin = stream_.offset() + static_cast<StreamOffset>(uncounted_.size());
  for (const ParsedCommand& parsed : part) {
    const std::span<const std::string_view> words(&batch.words[parsed.first_word],
                                                  parsed.word_count);
    MissedWrite why;
    const bool known = Judge(words, &why);
    if (!known && !NORN_PLANTED("B42-missed")) {
      missed = std::move(why);
      break;  // what stands before it, and before its MULTI, is applied and counts
    }
    counted += parsed.request_bytes;
    progress_.OnCommand(words, parsed.request_bytes);
    if (IsGetAck(words)) {
      wants_ack = true;
    } else if (known) {
      commands.push_back({words, parsed.request_bytes});
      if (sync_.enabled()) sync_.Mark(words, begin + static_cast<StreamOffset>(counted));
    }
  }
  if (!missed && counted != raw.size()) {
    LeaveDamagedStream("unexpected bytes between commands");
    return false;
  }
  if (!commands.empty()) {
    const Instant began = Now();
    const Duration write_time = node_.state(0).write_time;
    const std::optional<MissedWrite> failed = host_.Apply(commands);
    load_.NoteApply(Now() - began, node_.state(0).write_time - write_time);
    if (failed && !NORN_PLANTED("B42-missed")) {
      Miss(*failed);  // before anything parks: a snapshot now must not say the old history
      return false;
    }
  }
  uncounted_.Append(raw.substr(0, counted));
  const size_t applied = progress_.applied_bytes();
  if (applied > 0) {
    stream_.AppendFromPrimary(uncounted_.view().substr(0, applied), progress_.applied_db());
    uncounted_.Consume(applied);
    progress_.TakeApplied();
    node_.replication_host().OnStreamApplied();
  }
  if (missed) {
    Miss(*missed);
    return false;
  }
  if (wants_ack || sync_.on()) Acknowledge();
  return true;
}

bool ReplicaLink::Judge(std::span<const std::string_view> words, MissedWrite* missed) {
  const Resolved resolved = node_.state(0).names.Resolve(words);
  if (resolved.spec != nullptr && !resolved.unknown_subcommand) {
    if (!resolved.spec->Has(kSelectsDb) || words.size() != 2) return true;
    const std::optional<int64_t> db = ParseInt64(words[1]);
    if (!db || *db < options().databases) return true;
    *missed = {.command = fmt::format("SELECT {}", *db),
               .reason = fmt::format("this node has {} databases", options().databases),
               .lasting = true};
    return false;
  }
  constexpr size_t kShownBytesMax = 64;
  const std::string why = persist::WhyForeignWrite(words);
  *missed = {.command = QuoteWord(words[0].substr(0, kShownBytesMax)),
             .reason = why.empty() ? "this node has no such command" : why,
             .lasting = true};
  return false;
}

void ReplicaLink::Miss(const MissedWrite& missed) {
  using Next = MissedWritePolicy::Next;
  const Next next = missed_policy_.Judge(missed, options().propagation_error_behavior, Now());
  status_.error =
      fmt::format("{} at offset {}: {}", missed.command, stream_.offset(), missed.reason);
  LeaveHistory();
  ++node_.state(0).stats.unexpected_errors;
  std::string_view what_next = "A new copy is fetched, which has what it did.";
  if (next == Next::kExit) what_next = "The process ends, as propagation-error-behavior says.";
  if (next == Next::kWait) {
    what_next =
        "The link stays down, and this node does not stand in for its primary, until REPLICAOF (in "
        "a cluster CLUSTER REPLICATE) names the primary again: a new copy has what the command "
        "did. Before that, keep the primary from sending such commands.";
  }
  // An error may repeat the command's arguments.
  if (log().Wants(env::LogLevel::kWarning)) {
    LogUserData(
        node_, env::LogLevel::kWarning,
        fmt::format(
            "== CRITICAL == A write command from the primary failed on this replica: {}. {}",
            status_.error, what_next));
  }
  waits_for_order_ = next == Next::kWait;
  if (next == Next::kExit) node_.env().Exit(1);
}

void ReplicaLink::Tick() {
  if (link_ == nullptr) return;
  if (status_.state == LinkState::kConnected) {
    if (acknowledging_) SendAck(*link_);  // a disk that is stuck is no dead link
    Acknowledge();
  }
  // So that a primary does not take a replica that loads for a dead one.
  if (status_.state == LinkState::kTransfer && copy_link_ == nullptr) Send(*link_, "\n");
  // A host that has restarted resets the connection only when it receives something.
  const bool waits = link_ != nullptr && link_->awaits_reply_since <= Now() - Duration::Seconds(1);
  if (waits) Send(*link_, "\n");
}

void ReplicaLink::ReportRebuilt() {
  if (!told_rebuilding_ || link_ == nullptr || status_.state != LinkState::kConnected) return;
  if (!node_.state(0).indexes->Rebuilding()) Acknowledge();
}

void ReplicaLink::AskCommit(StreamOffset offset) {
  if (link_ == nullptr || status_.state != LinkState::kConnected) return;
  Send(*link_, RespCommand({"REPLCONF", "GETCOMMIT", std::to_string(offset)}));
}

void ReplicaLink::Acknowledge() {
  // Clients wait for a synchronous replica. With no disk to wait for, it answers before it applies the next batch.
  if (sync_.on() && !acknowledging_ && !options().appendonly && !sync_.data_id().needs_log()) {
    logged_offset_ = safe_offset_ = stream_.offset();
    return SendAck(*link_);
  }
  ack_due_ = true;
  if (std::exchange(acknowledging_, true)) return;
  SpawnFiber(node_.env().executor(), [this] {
    while (std::exchange(ack_due_, false)) {
      const uint64_t stream = streams_;
      const StreamOffset offset = stream_.offset();
      node_.AwaitAnswerable();
      const bool safe = sync_.on() && sync_.data_id().AwaitSafe();
      if (link_ == nullptr || status_.state != LinkState::kConnected || streams_ != stream)
        continue;
      logged_offset_ = offset;
      if (safe) safe_offset_ = offset;
      if (NORN_PLANTED("sync-ack-unsynced")) safe_offset_ = safe ? stream_.offset() : safe_offset_;
      SendAck(*link_);
      if (safe || !sync_.on()) continue;
      // The log is being rewritten after a copy, and the in-sync set waits for that.
      constexpr Duration kLogLook = Duration::Millis(50);
      node_.env().executor().Park(Now() + kLogLook);
      ack_due_ = true;
    }
    acknowledging_ = false;
  });
}

void ReplicaLink::SendAck(Link& link) {
  Ack ack{.applied = logged_offset_, .on_disk = host_.LogSyncedOffset()};
  ack.rebuilding = told_rebuilding_ = node_.state(0).indexes->Rebuilding();
  const bool is_outside = !expected_ && node_.state(0).single_server;
  if (!is_outside) sync_.Sign(ack, safe_offset_);
  const bool stands = expected_ ? options().cluster_replica_no_failover != config::NoFailover::kYes
                                : options().replica_priority != 0;
  if (stands) ack.report = load_.IsLimited(Now()) ? ApplyReport::kLimited : ApplyReport::kKeepsUp;
  Send(link, AckCommand(ack));
}

bool ReplicaLink::Send(Link& link, std::string_view bytes) {
  ByteBuffer buffer;
  buffer.Append(bytes);
  return link.output.Send(buffer);
}

}  // namespace norn::net
