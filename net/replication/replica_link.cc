#include "net/replication/replica_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/cover.h"
#include "engine/base/knob.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/version.h"
#include "engine/command/status_control.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/run/runner.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/rdb_loader.h"
#include "net/peer/link_monitor.h"
#include "net/wire/address_text.h"

namespace norn::net {
namespace {

// A standby cannot resume once it has missed two failovers, which a rolling restart makes in quick succession.
constexpr Duration kStandbyHurryTime = Duration::Seconds(3);
constexpr Duration kStandbyRetry = Duration::Millis(100);
constexpr Duration kProgressEvery = Duration::Seconds(5);
// How long the gathering of the stream may take to notice that the copy is loaded.
constexpr Duration kGatherTurn = Duration::Millis(50);
// A link that is stopped waits this long for bytes that are under way. It reads no longer in all, since its primary may write on.
constexpr Duration kDrainTurn = Duration::Millis(1);
constexpr Duration kDrainTimeMax = Duration::Millis(20);

}  // namespace

ReplicaLink::ReplicaLink(Node& node, ReplicationHost& host, PrimaryStream& stream,
                         SyncReplication& sync, TlsEndpoint& tls, Standby& standby,
                         LinkOwner& owner)
    : node_(node),
      host_(host),
      stream_(stream),
      sync_(sync),
      tls_(tls),
      standby_(standby),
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
  resume_target_ = 0;
  SpawnFiber(node_.env().executor(), [this, generation = generation_] { Run(generation); });
}

void ReplicaLink::Stop() {
  ++generation_;
  pause_.WakeAll();
  // This executor may have been busy, so that the link has not heard yet of the bytes in its socket.
  for (int idle_turns = 0; idle_turns < 2 && link_ != nullptr && acks_.has_connection();) {
    ended_.Wait(Now() + kDrainTurn);
    idle_turns += awaits_stream_ ? 1 : 0;
  }
  if (copy_link_ != nullptr) copy_link_->Interrupt();
  if (link_ != nullptr) link_->Interrupt();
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
    const bool hurries = standby_.is_active() && !course.copied && status_.was_up &&
                         now - status_.down_since < kStandbyHurryTime;
    const Duration delay = hurries ? std::min(policy_.delay(), kStandbyRetry) : policy_.delay();
    const Instant again = course.had_taken_over ? now : now + delay;
    while (!Stopped(generation) && Now() < again && !retries_soon_) pause_.Wait(again);
    while (!Stopped(generation) && waits_for_order_) pause_.Wait(Instant::Never());
  }
}

void ReplicaLink::RunOnce(uint64_t generation, Course* course) {
  status_.state = LinkState::kConnecting;
  log().Notice("Connecting to PRIMARY {}:{}", status_.host, status_.port);
  std::unique_ptr<env::Stream> stream = Connect(Channel::kMain);
  if (stream == nullptr || Stopped(generation)) return;
  // Registered until it is closed and silent: Stop waits for that.
  PrimaryConnection link(node_.env(), std::move(stream), received_bytes_);
  link_ = &link;
  link_generation_ = generation;
  Serve(link, course);
  ahead_.EndStream();
  link.Close();
  if (course->stream_since != Instant::Never()) {
    host_.ResetPrimarySession(
        DbIndex{0});  // a MULTI that stays open would take the cluster's orders
    owner_.OnLinkUp(false);
  }
  acks_.SetConnection(nullptr);
  link_ = nullptr;
  ended_.WakeAll();
}

std::unique_ptr<env::Stream> ReplicaLink::Connect(Channel channel) {
  const Instant deadline = Now() + Duration::Seconds(options().repl_timeout);
  const uint64_t generation = generation_;
  const PeerRoute route{.node = std::string(expected_id()),
                        .ip = status_.host,
                        .address = AddressText(status_.host, status_.port),
                        .purpose = TlsEndpoint::Purpose::kReplication};
  const SilenceHooks hooks{
      .expects_input = std::bind_front(&ReplicaLink::ExpectsInput, this, channel),
      .on_closed = [this] { retries_soon_ = true; }};
  auto stream = expected_ ? ConnectToPeer(tls_, *expected_->directory, route, hooks, deadline)
                          : tls_.Connect(route.address, route.purpose, deadline);
  if (Stopped(generation)) return nullptr;
  if (stream.ok()) return *std::move(stream);
  log().Warning("Error condition on connection to PRIMARY {}:{}: {}", status_.host, status_.port,
                MessageOf(stream.status()));
  return nullptr;
}

// TCP retransmits at the latest after as long again as the silence has lasted. A new link must cost less than that wait.
bool ReplicaLink::ExpectsInput(Channel channel, const BusNews& news) {
  if (channel == Channel::kMain && copy_link_ != nullptr) return false;
  if (status_.state == LinkState::kTransfer)
    return Now() - status_.last_io >= status_.last_io - transfer_began_;
  if (status_.state != LinkState::kConnected) return true;
  // Beyond the backlog, whose size is assumed to be this node's, only the present link avoids a full sync.
  const StreamOffset missing = news.node.offset - status_.read_offset;
  return missing != 0 && missing <= static_cast<StreamOffset>(stream_.backlog().limit_bytes());
}

// Stop waits for the fiber of the main link and cannot end an attempt to connect, so another fiber makes it.
std::unique_ptr<env::Stream> ReplicaLink::ConnectBesideLink() {
  const uint64_t generation = link_generation_;
  const auto made = std::make_shared<std::optional<std::unique_ptr<env::Stream>>>();
  SpawnFiber(node_.env().executor(), [this, generation, made] {
    if (Stopped(generation)) return;
    *made = Connect(Channel::kSnapshot);
    pause_.WakeAll();
  });
  while (!made->has_value() && !Stopped(generation)) pause_.Wait(Instant::Never());
  if (Stopped(generation)) return nullptr;
  return std::move(*made).value_or(nullptr);
}

bool ReplicaLink::Drop() {
  if (link_ == nullptr) return false;
  link_->Interrupt();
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

void ReplicaLink::Serve(PrimaryConnection& link, Course* course) {
  link.reader().SetSilenceMax(Duration::Seconds(options().repl_timeout));
  status_.state = LinkState::kHandshake;
  using Verdict = Handshake::Verdict;
  const Handshake::Action action = Talk(link, Handshake(Facts()));
  if (failover_ && !JudgeFailover(action, course)) return;
  told_spans_ = action.redis_spans;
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
      if (!link.Send("SYNC\r\n") || !LoadCopy(link, "", 0)) return;
      break;
    case Verdict::kLater:
      if (action.text.empty()) return;  // Standby has logged why
      if (action.text == kCannotResume) return standby_.OnCannotResume();
      log().Notice("Primary is currently unable to PSYNC but should be in the future: {}",
                   action.text);
      return;
    default:
      log().Warning("Handshake with the primary failed: {}", action.text);
      return;
  }
  if (!expected_) standby_.OnStreamBegan();
  course->stream_since = Now();
  ApplyStream(link, course);
}

bool ReplicaLink::Resume(const std::string& primary_id) {
  if (told_ && told_->id != primary_id) return false;
  if (!expected_ && !standby_.OnResumed(primary_id)) return false;
  if (told_) stream_.SetTerms(told_->history);
  resume_target_ = told_ ? told_->offset : 0;
  log().Notice("Successful partial resynchronization with primary.");
  if (applier_.in_transaction()) NORN_COVER("resume_in_transaction");
  const bool new_id = stream_.AdoptContinue(primary_id);
  if (new_id) {
    log().Notice("Primary replication ID changed to {}", primary_id);
    owner_.OnHistoryChanged();
  }
  // A primary that refuses INFO has told its release only in the snapshot of this history.
  const bool knew_release = !new_id && told_spans_ == RedisSpans(RedisRelease::kUnknown) &&
                            stream_.redis_spans().HasRedisFrom(stream_.offset());
  if (!knew_release && stream_.ContinueRedisSpans(told_spans_)) owner_.OnHistoryChanged();
  if (expected_) owner_.OnResumed(new_id);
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

Handshake::Action ReplicaLink::Talk(PrimaryConnection& link, Handshake handshake) {
  Handshake::Action action = handshake.Begin();
  bool answered = false;
  // A primary that is starting may not answer yet, and its host may fail meanwhile.
  constexpr Duration kFirstReplyMax = Duration::Seconds(10);
  const Duration silence_max = Duration::Seconds(options().repl_timeout);
  link.reader().SetSilenceMax(std::min(silence_max, kFirstReplyMax));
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
    const bool is_outside = !expected_ && !failover_;
    if (action.verdict == Handshake::Verdict::kSend && handshake.is_at_psync() && is_outside) {
      action = AskOutside(link, handshake);
      if (action.verdict != Handshake::Verdict::kSend) return action;
    }
    if (action.verdict == Handshake::Verdict::kSend && !link.Send(action.text)) {
      return {Handshake::Verdict::kFailed, "the connection was lost", -1};
    }
    awaits_reply_since_ = Now();
    const std::optional<std::string> line = link.reader().ReadLine();
    awaits_reply_since_ = Instant::Never();
    if (!line) return {Handshake::Verdict::kFailed, link.reader().error(), -1};
    link.reader().SetSilenceMax(silence_max);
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

std::optional<std::string> ReplicaLink::LogInAs(PrimaryConnection& link, Credentials credentials) {
  Login login{
      .credentials = std::move(credentials), .node = expected_, .kind = LinkKind::kReplication};
  if (login.node) login.node->ip = status_.host;
  const absl::Status status = link.LogIn(login);
  if (status.ok()) return std::nullopt;
  if (absl::IsUnauthenticated(status)) {
    return fmt::format("Unable to AUTH to PRIMARY: -{}", MessageOf(status));
  }
  if (!absl::IsUnavailable(status)) {
    return fmt::format("at {}:{}, {}", status_.host, status_.port, MessageOf(status));
  }
  return link.reader().error().empty() ? "the connection was lost" : link.reader().error();
}

bool ReplicaLink::LearnUpstream(PrimaryConnection& link) {
  if (!on_upstream_ || !expected_ || &link != link_) return true;
  const std::string self = expected_->directory->Keys().id;
  if (self.empty() || !link.Send(RespCommand({"REPLCONF", "UPSTREAM", self}))) return false;
  const std::optional<std::string> line = link.reader().ReadLine();
  // An earlier release copies no outside server.
  if (line && line->starts_with("-ERR Unrecognized REPLCONF option")) return on_upstream_("");
  return line && line->starts_with('+') && on_upstream_(std::string_view(*line).substr(1));
}

// A full sync carries the term history, and the stream does not.
bool ReplicaLink::LearnTerms(PrimaryConnection& link) {
  told_.reset();
  if (!expected_) return true;
  if (!link.Send(RespCommand({"REPLCONF", "TERMS", "?"}))) return false;
  const std::optional<std::string> line = link.reader().ReadLine();
  if (!line) return false;
  // Earlier releases and other servers refuse it.
  if (line->starts_with('+')) told_ = ToldTerms::Parse(std::string_view(*line).substr(1));
  return true;
}

Handshake::Action ReplicaLink::AskOutside(PrimaryConnection& link, const Handshake& handshake) {
  using Verdict = Handshake::Verdict;
  Standby::Source source{.is_endpoint = handshake.primary_is_endpoint()};
  std::string questions = RespCommand({"REPLCONF", "TERMS", "?"});
  if (source.is_endpoint) {
    const std::string id = standby_.OnEndpoint() ? owner_.StandbyId() : "";
    if (id.empty()) return {Verdict::kLater, "this node cannot become a standby yet"};
    questions += RespCommand({"REPLCONF", "STANDBY", id});
  }
  if (handshake.primary_is_norn()) {
    source.asked_at = Now();
    const std::optional<std::string> line =
        link.Send(questions) ? link.reader().ReadLine() : std::nullopt;
    if (!line || (source.is_endpoint && !link.reader().ReadLine())) {
      return {Verdict::kFailed, "the connection was lost"};
    }
    if (line->starts_with('+')) source.terms = ToldTerms::Parse(std::string_view(*line).substr(1));
    const ToldTerms::Role role = source.terms ? source.terms->role : ToldTerms::Role::kUntold;
    if (source.is_endpoint && role == ToldTerms::Role::kUntold) {
      return {Verdict::kLater, source.terms ? "the shard's primary runs norn 0.7.0" : *line};
    }
    if (role == ToldTerms::Role::kWrites) owner_.OnSourceWrites(source.terms->history.shard());
  }
  const std::optional<PsyncMode> mode = standby_.Plan(std::move(source));
  return mode ? Handshake::Action{Verdict::kSend, handshake.Psync(*mode)}
              : Handshake::Action{Verdict::kLater};
}

// ---- full sync ----

// Counts what is read, for INFO and the log.
class ReplicaLink::WatchedSource : public persist::ByteSource {
 public:
  WatchedSource(CopySource source, ReplicaLink& link)
      : source_(std::move(source)), link_(link), begun_(link.Now()), said_(begun_) {
    link_.status_.transfer_total_bytes = source_.total_bytes();
    link_.status_.transfer_read_bytes = 0;
  }

  absl::StatusOr<size_t> Read(std::span<char> buf) override {
    auto read = source_.Read(buf);
    const Instant now = link_.Now();
    link_.status_.transfer_read_bytes = source_.read_bytes();
    link_.status_.last_io = now;
    if (now - said_ >= kProgressEvery) {
      said_ = now;
      link_.log().Notice("PRIMARY <-> REPLICA sync: {}", Progress(now));
    }
    return read;
  }

  std::string Progress(Instant now) const {
    return DescribeTransfer(source_.read_bytes(), source_.total_bytes(), now - begun_);
  }

 private:
  CopySource source_;
  ReplicaLink& link_;
  Instant begun_;
  Instant said_;
};

bool ReplicaLink::LoadCopy(PrimaryConnection& link, std::string primary_id, StreamOffset offset) {
  log().Notice("Full resync from primary: {}:{}", primary_id, offset);
  return LoadFrom(link, primary_id, offset, -1);
}

bool ReplicaLink::LoadFrom(PrimaryConnection& link, const std::string& primary_id,
                           StreamOffset offset, int64_t stream_db) {
  status_.state = LinkState::kTransfer;
  transfer_began_ = Now();
  std::optional<std::string> header;
  do {
    header = link.reader().ReadLine();
    status_.last_io = Now();
  } while (header && header->empty());
  if (!header) {
    log().Warning("I/O error reading the copy's header from PRIMARY: {}", link.reader().error());
    return false;
  }
  auto source = CopySource::FromHeader(link.reader(), *header);
  if (!source.ok()) {
    log().Warning("Bad protocol from PRIMARY: {}", MessageOf(source.status()));
    return false;
  }
  WatchedSource watched(*std::move(source), *this);
  const auto at_swap = [&](const LoadedSnapshot& loaded) {
    owner_.OnHistoryChanged();
    owner_.OnFullSync(loaded);
    const int64_t db = stream_db >= 0 ? stream_db : std::max<int64_t>(loaded.stream_db, 0);
    const DbIndex selected{static_cast<uint32_t>(db)};
    if (NORN_PLANTED("B45") && &link == copy_link_) {
      return stream_.AdoptFullCopy(stream_.lineage().id(), stream_.offset(), selected);
    }
    stream_.AdoptFullCopy(primary_id, offset, selected);
    stream_.ContinueRedisSpans(loaded.redis_spans.value_or(told_spans_));
    resume_target_ = 0;
    sync_.OnOtherData();
  };
  if (NORN_PLANTED("emptied-early")) {
    const std::string_view words[] = {"FLUSHALL"};
    const StreamCommand flush[] = {{.words = words}};
    host_.Apply(flush, [] {});
  }
  const auto loaded = host_.LoadSnapshot(watched, at_swap);
  if (!loaded.ok()) {
    NORN_COVER("copy_not_loaded");
    log().Warning("Failed trying to load the PRIMARY synchronization DB, the old data stays{}: {}",
                  node_.replication_host().data_dropped() ? " on disk only" : "",
                  MessageOf(loaded.status()));
    // A type that this node lacks, or too many databases: the next copy would cost the primary as much, and fail alike.
    if (absl::IsUnimplemented(loaded.status()) || persist::IsLackOfDatabases(loaded.status())) {
      status_.error = fmt::format("the copy: {}", MessageOf(loaded.status()));
      waits_for_order_ = true;
      log().Warning(
          "No copy of this primary can be read here as long as it holds that: the link stays down "
          "until REPLICAOF (in a cluster CLUSTER REPLICATE) names the primary again.");
    }
    return false;
  }
  host_.OnLineageChanged();
  log().Notice("PRIMARY <-> REPLICA sync: finished with success, {} keys, {}", loaded->keys,
               watched.Progress(Now()));
  return true;
}

// Valkey's dual channel sync: the snapshot comes over a connection of its own, while the stream is buffered here.
bool ReplicaLink::LoadDualChannel(PrimaryConnection& link) {
  log().Notice("The primary sends the snapshot over a separate connection");
  std::unique_ptr<env::Stream> transport = ConnectBesideLink();
  if (transport == nullptr) return false;
  PrimaryConnection copy(node_.env(), std::move(transport), received_bytes_);
  copy.reader().SetSilenceMax(Duration::Seconds(options().repl_timeout));
  copy_link_ = &copy;
  std::string line;
  bool ok = OpenCopyChannel(copy, &line);
  // "$ENDOFF:<offset> <id> <db> <client>"
  std::vector<std::string> words;
  if (ok) {
    words.resize(4);
    size_t at = std::string_view("$ENDOFF:").size();
    for (std::string& word : words) {
      const size_t blank = std::min(line.find(' ', at), line.size());
      word = line.substr(at, blank - at);
      at = std::min(blank + 1, line.size());
    }
  }
  const auto offset = ok ? ParseInt64(words[0]) : std::nullopt;
  const auto db = ok ? ParseInt64(words[2]) : std::nullopt;
  ok = offset && db && words[1].size() == kReplicationIdChars;
  ok = ok && link.AskForStream(words[3], words[1], *offset);
  if (ok) {
    bool gathering = true;
    bool gathered = false;
    SpawnFiber(node_.env().executor(), [this, &link, &gathering, &gathered] {
      GatherStream(link, gathering);
      gathered = true;
      ended_.WakeAll();
    });
    ok = LoadFrom(copy, words[1], *offset, *db);
    gathering = false;
    while (!gathered) ended_.Wait(Instant::Never());
    status_.stream_buffer_bytes = 0;
  }
  copy.Close();
  copy_link_ = nullptr;
  return ok;
}

// The stream that arrives while the copy is loaded is read into the main reader's input. What is beyond the limit stays at the primary,
// which has limits of its own.
void ReplicaLink::GatherStream(PrimaryConnection& link, const bool& gathering) {
  bool full = false;
  while (gathering) {
    const size_t limit = StreamBufferBytesMax(node_.state(0));
    const size_t held = link.reader().input().size();
    status_.stream_buffer_bytes = held;
    status_.stream_buffer_peak_bytes = std::max(status_.stream_buffer_peak_bytes, held);
    const bool was_full = std::exchange(full, limit > 0 && held >= limit);
    if (full && !was_full) {
      NORN_COVER("copy_stream_held_back");
      log().Notice(
          "Pausing the replication stream: {} bytes are buffered until the snapshot is loaded",
          held);
    }
    if (full) {
      ended_.Wait(Now() + kGatherTurn);
    } else if (!link.reader().Poll(kGatherTurn)) {
      return;
    }
  }
}

bool ReplicaLink::OpenCopyChannel(PrimaryConnection& copy, std::string* end_offset_line) {
  Credentials credentials = NodeCredentials(options());
  if (NORN_PLANTED("channel-user")) credentials.user.clear();
  if (const std::optional<std::string> why = LogInAs(copy, std::move(credentials))) {
    log().Warning("The snapshot connection is not used: {}", *why);
    return false;
  }
  std::vector<std::vector<std::string>> commands;
  commands.push_back({"REPLCONF", "capa", "eof", "rdb-only", "1", "rdb-channel", "1",
                      "listening-port", std::to_string(Facts().listening_port)});
  // Told on this connection too: the primary chooses the copy's format by it (B47).
  if (!NORN_PLANTED("B47")) {
    commands.push_back({"REPLCONF", "version", std::string(kReplicaVersion)});
  }
  for (size_t i = 0; i < commands.size(); ++i) {
    if (!copy.Send(RespCommand(commands[i]))) return false;
    const auto reply = copy.reader().ReadLine();
    if (!reply) return false;
    const bool version = commands[i][1] == "version";
    if (reply->starts_with('-') && !version) {
      log().Warning("The primary refused the snapshot connection: {}", *reply);
      return false;
    }
  }
  if (!copy.Send(RespCommand({"SYNC"}))) return false;
  status_.state = LinkState::kTransfer;
  transfer_began_ = Now();
  for (;;) {
    const auto line = copy.reader().ReadLine();
    if (!line) return false;
    status_.last_io = Now();
    if (line->empty()) continue;
    *end_offset_line = *line;
    return line->starts_with("$ENDOFF:");
  }
}

// ---- the stream ----

void ReplicaLink::SetPaused(bool paused) {
  paused_ = paused;
  pause_.WakeAll();
}

void ReplicaLink::ApplyStream(PrimaryConnection& link, Course* course) {
  applier_.BeginStream();
  acks_.SetConnection(&link);
  status_.state = LinkState::kConnected;
  status_.read_offset = stream_.offset();
  status_.last_io = Now();
  status_.error.clear();
  course->stream_since = Now();
  owner_.OnLinkUp(true);
  acks_.BeginStream();
  ByteBuffer& input = link.reader().input();
  StreamParser batches(input, node_.state(0));
  const RespParser& parser = batches.parser();
  Duration drain_time = kDrainTimeMax;
  for (Instant applied_at = Now();;) {
    while (paused_ && !Stopped(link_generation_) && !ahead_.IsAhead())
      pause_.Wait(Instant::Never());
    acks_.load().NoteWait(Now() - applied_at);
    const auto& [batch, consumed, outcome] = batches.Next();
    if (sync_.on() && !paused_ && !applier_.in_transaction()) ahead_.BeginBatch(link.reader());
    if (!batch.empty() && !AwaitMemory(batch, consumed)) return;
    if (!batch.empty() && !ApplyBatch(batch, input.view().substr(0, consumed), batches)) return;
    ahead_.EndBatch();
    if (batch.empty() && consumed > 0) return LeaveDamagedStream("empty commands");
    input.Consume(consumed);
    if (node_.state(0).budget.tight && !batches.is_ahead()) {
      ReleaseLongBuffers(input, consumed);
      CompactForInput(applier_.open_bytes() + input.size() + parser.BytesWanted(input.size()));
    }
    if (outcome == RespParser::Outcome::kError) return LeaveDamagedStream(parser.error());
    applied_at = Now();
    if (acks_.load().EndBatch(applied_at)) acks_.Acknowledge();
    // While it catches up, clients, the journal and the memory budget need their turns on this executor.
    constexpr size_t kLongBatchBytes = size_t{16} * 1024;
    if (consumed >= kLongBatchBytes) {
      node_.env().executor().Yield();
      applied_at = Now();
    }
    if (outcome == RespParser::Outcome::kFull) continue;
    link.reader().SetSilenceMax(Duration::Seconds(options().repl_timeout));
    const size_t before = input.size();
    if (!ReadStream(link.reader(), &drain_time)) break;
    status_.last_io = link.reader().last_io();
    status_.read_offset += static_cast<StreamOffset>(input.size() - before);
  }
  log().Warning("Connection with primary lost: {}",
                Stopped(link_generation_) ? "the connection was lost" : link.reader().error());
}

bool ReplicaLink::ReadStream(LinkReader& reader, Duration* drain_time) {
  if (ahead_.HandOver(reader.input())) return true;
  if (!Stopped(link_generation_)) {
    awaits_stream_ = true;
    const bool has_read = reader.Fill();
    awaits_stream_ = false;
    return has_read;
  }
  if (paused_ || *drain_time <= Duration()) return false;
  const size_t known_bytes = reader.input().size();
  const Instant began = Now();
  reader.Poll(kDrainTurn);
  *drain_time = *drain_time - (Now() - began);
  return reader.input().size() > known_bytes;
}

void ReplicaLink::CompactForInput(size_t bytes) {
  compacted_for_bytes_ = std::min(compacted_for_bytes_, bytes);
  if (bytes <= compacted_for_bytes_ + compacted_for_bytes_ / 2) return;
  compacted_for_bytes_ = bytes;
  ExecutorState& state = node_.state(0);
  Runner(state).CompactFor(bytes + RequestCost(state, bytes, 0));
}

// After a long command both buffers would keep several times its size.
void ReplicaLink::ReleaseLongBuffers(ByteBuffer& input, size_t consumed_bytes) {
  const size_t kept_bytes = node_.state(0).budget.budget_bytes / 8;
  applier_.ShrinkBuffer(kept_bytes);
  if (consumed_bytes == 0 || input.capacity() <= kept_bytes || input.size() > kept_bytes / 2)
    return;
  ByteBuffer fitting;
  fitting.Append(input.view());
  input.Swap(fitting);
}

bool ReplicaLink::AwaitMemory(std::span<const StreamCommand> batch, size_t batch_bytes) {
  ExecutorState& state = node_.state(0);
  unbudgeted_bytes_ += batch_bytes;
  if (unbudgeted_bytes_ >= state.budget.step_bytes) {
    unbudgeted_bytes_ = 0;
    RefreshBudget(state);
  }
  if (!state.budget.writes_wait && !state.budget.exhausted) return true;
  uint64_t flags = 0;
  for (const StreamCommand& command : batch) {
    if (command.spec != nullptr) flags |= command.spec->flags;
  }
  if ((flags & (kWrite | kMayReplicate)) == 0) return true;
  const bool grows =
      (flags & (kDenyOom | (state.tier != nullptr ? uint64_t{kTimesFields} : 0))) != 0;
  const auto must_wait = [&] {
    return paused_ || (grows ? state.budget.writes_wait : state.budget.drain_is_behind);
  };
  if (must_wait()) {
    const Instant began = Now();
    for (; must_wait() && !Stopped(link_generation_); RefreshBudget(state))
      pause_.Wait(Now() + Duration::Millis(2));
    CountMemoryWait(state, began);
    acks_.load().NoteWait(Now() - began);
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

bool ReplicaLink::ApplyBatch(std::span<const StreamCommand> batch, std::string_view raw,
                             StreamParser& batches) {
  // While memory is short, the input must be free to shrink after each batch.
  const BatchApplier::Result result = applier_.Apply(batch, raw, [&] {
    if (!node_.state(0).budget.tight) batches.ParseAhead(/*finds_slots=*/sync_.enabled());
  });
  if (result.damaged) LeaveDamagedStream("unexpected bytes between commands");
  if (result.missed) Miss(*result.missed);
  return result.ok();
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
  acks_.Tick();
  // So that a primary does not take a replica that loads for a dead one.
  if (status_.state == LinkState::kTransfer && copy_link_ == nullptr) link_->Send("\n");
  // A host that has restarted resets the connection only when it receives something.
  const bool waits = link_ != nullptr && awaits_reply_since_ <= Now() - Duration::Seconds(1);
  if (waits) link_->Send("\n");
}

}  // namespace norn::net
