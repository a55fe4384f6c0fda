#include "scenarios/testbed/workloads/concurrent/typed_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/fault_set.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"
#include "scenarios/testbed/workloads/endpoint/typed_connection.h"
#include "scenarios/testbed/workloads/reference/key_states.h"
#include "scenarios/testbed/workloads/reference/loss_window.h"
#include "scenarios/testbed/workloads/reference/reference_server.h"
#include "scenarios/testbed/workloads/reference/typed_draw.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kLargeBytesOfRun = 400'000;
constexpr size_t kShownTypedBytes = 300;
// More than the faults of a run move a clock, and less than the step between two drawn TTLs.
constexpr int64_t kClockErrorMaxMs = 300'000;
constexpr int kReplicaAttemptsMax = 3;
// The longest pause is so long at first, and grows with each request. A long run then costs little more than a short one.
constexpr Duration kFirstPauseMax = Duration::Millis(20);
constexpr Duration kPausePerRequest = Duration::Millis(1);
// A replica is read again after an expiry that comes so soon.
constexpr int64_t kAwaitedExpiryMs = 100;
// Each node deletes an expired field within this time.
constexpr Duration kExpiryCycle = Duration::Millis(300);

// A TTL that ends during the run.
struct NearExpiry {
  int64_t unix_ms = 0;
  uint64_t moves = 0;  // Site::moves_of, when it was set
};

// A request that may have run in the cluster, and has not run on the reference server.
struct UncertainRequest {
  Commands commands;
  std::optional<Process> receiver;
  bool is_forwarded = false;  // by an endpoint, to a node that the client does not know

  bool MayStillRun(const Site& site) const {
    return is_forwarded || (receiver && receiver->Runs(site));
  }
};

// Keys of one hash tag, with one history.
struct KeySet {
  size_t tag = 0;
  Forms forms = Forms::kComparable;  // kAll: the reference server does not have these keys
  std::string prefix;
  LossWindow window;  // since the keys were last known to be equal to the reference's
  NamedKeys named = {};
  std::deque<DrawnRequest> queue = {};
  std::optional<UncertainRequest> uncertain = std::nullopt;
  std::optional<NearExpiry> expiry = std::nullopt;
  Words expiry_read = {};     // shows the key or the field of the latest expiry
  bool is_abandoned = false;  // its state is no longer known

  bool is_compared() const { return forms == Forms::kComparable; }
};

bool MentionsText(const Scenario& scenario, std::string_view text) {
  return ScenarioText(scenario).find(text) != std::string::npos;
}

bool HasClockFaults(const Scenario& scenario) {
  for (size_t kind = 0; kind < faults::kFaultKinds; ++kind) {
    const auto fault = static_cast<faults::FaultKind>(kind);
    if (HasKind(kClockFaults, fault) && scenario.HasFault(fault)) return true;
  }
  return std::ranges::any_of(scenario.drill.steps, [](const std::string& line) {
    const ScriptStep step = ParseStep(line).value();
    return step.act == Act::kFault && HasKind(kClockFaults, step.fault);
  });
}

TypedChoices ChoicesOf(Site& site, size_t number) {
  const Scenario& scenario = site.scenario();
  // Knobs make small values take the paths of large ones, and a fleet grows with its data.
  const bool has_large_values = number == 0 && scenario.drill.knobs.empty() &&
                                !scenario.fleet.enabled() && site.prng().OneIn(6);
  TypedChoices choices{.ttls = !MentionsText(scenario, "volatile-"),
                       .mixes_releases = scenario.HasReleases(),
                       .large_bytes = has_large_values ? kLargeBytesOfRun : 0,
                       .replicas_serve_reads = !site.is_cluster() || site.is_single_shard()};
  for (const OptionChoice& option : scenario.node.replica_options) {
    choices.unsteady_options.insert(option.name);
  }
  for (const std::string& line : scenario.drill.steps) {
    const ScriptStep step = ParseStep(line).value();
    if (step.act == Act::kSet || step.act == Act::kSetAll)
      choices.unsteady_options.insert(step.words[0]);
  }
  return choices;
}

// Returns the tags whose slots the steps name, or else a drawn one.
std::vector<size_t> DrawBusyTags(Site& site) {
  std::vector<size_t> tags;
  for (const std::string& line : site.scenario().drill.steps) {
    const ScriptStep step = ParseStep(line).value();
    if (step.act == Act::kMove) tags.push_back(step.other % kScriptTags);
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      if (std::ranges::count(step.words, fmt::format("$slot({})", tag)) > 0) tags.push_back(tag);
    }
  }
  if (tags.empty()) tags.push_back(site.prng().Below(kScriptTags));
  return tags;
}

Door DrawDoor(Site& site) {
  const Door endpoints = EndpointDoor(site);
  return !endpoints.nodes.empty() && site.prng().OneIn(3) ? endpoints : NormalDoor(site);
}

std::string DrawKeyInfix(Prng& prng) {
  std::string infix = prng.OneIn(4) ? std::string(20 + prng.Below(300), 'n') : "";
  if (prng.OneIn(3)) infix += std::string_view("\0\r\n\xff *", 6);
  return infix;
}

Commands InTransaction(const Words& first, const Commands& rest) {
  Commands commands = {{"MULTI"}, first};
  commands.insert(commands.end(), rest.begin(), rest.end());
  commands.push_back({"EXEC"});
  return commands;
}

// Returns the results of an InTransaction, without that of its first command.
std::span<const Reply> ResultsOf(const std::vector<Reply>& replies) {
  return std::span(replies.back().elements).subspan(1);
}

std::string ReplyDifference(const DrawnRequest& request, const Reply& got, const Reply& expected) {
  const std::string got_text = ComparableText(got, request.unordered);
  const std::string expected_text = ComparableText(expected, request.unordered);
  if (got_text == expected_text) return "";
  std::string shown;
  for (const Words& command : request.commands)
    shown += (shown.empty() ? "" : " / ") + Shown(command);
  return fmt::format("{:?} gets {:?} instead of {:?}", shown, got_text.substr(0, kShownTypedBytes),
                     expected_text.substr(0, kShownTypedBytes));
}

class TypedClient {
 public:
  TypedClient(Stage& stage, size_t number)
      : stage_(stage),
        site_(stage.site),
        number_(number),
        choices_(ChoicesOf(site_, number)),
        evicts_any_key_(MentionsText(site_.scenario(), "allkeys-")),
        has_near_expiries_(choices_.ttls && !HasClockFaults(site_.scenario())),
        draw_(choices_, site_.prng().Fork()),
        database_(DrawKeptDatabase(site_)),
        settings_(site_.RouterSettingsWith(Duration::Millis(site_.Pick({100, 400, 1500})))),
        door_(DrawDoor(site_)),
        requests_(site_, door_, settings_, database_),
        primaries_(site_, NormalDoor(site_), settings_, database_),
        replicas_(site_, NormalDoor(site_), settings_, database_) {
    // The reference server has no certificate, and evicts nothing.
    if (number == 0 && !site_.settings().tls && !evicts_any_key_) {
      reference_.emplace(site_);
      if (settings_.profile.is_resp3()) reference_->AskOne({"HELLO", "3"});
      reference_->SetLibrary(settings_.profile.library());
      for (size_t tag = 0; tag < kScriptTags; ++tag)
        sets_.push_back(NewSet(tag, Forms::kComparable));
    }
    sets_.push_back(NewSet(site_.prng().Below(kScriptTags), Forms::kAll));
  }

  void Run() {
    for (KeySet& set : sets_) Burst(set);
    for (; !stage_.calm; Pause()) {
      for (KeySet& set : sets_) NoteExpiry(set);
      Burst(DrawSet());
    }
    if (!AwaitHealing(stage_)) return;
    // Later checks compare digests, which include the expired fields that a node still has.
    site_.Sleep(Duration::Millis(last_expiry_ms_ - ClocksMs().first) + kExpiryCycle);
    settings_.timeout = kOrderTimeout;
    TypedConnection patient(site_, NormalDoor(site_), settings_, database_);
    std::ranges::move(sets_, std::back_inserter(retired_));
    for (KeySet& set : retired_) {
      site_.Await(CheckId::kSlotsServed, kRecoveredWithin, [&] {
        const bool is_done = set.is_abandoned || !set.is_compared() || CheckState(set, patient);
        return is_done ? "" : fmt::format("unread: no primary shows the keys {:?}", set.prefix);
      });
      if (!set.is_abandoned && !set.uncertain) CheckReplica(set, true);
    }
  }

 private:
  KeySet NewSet(size_t tag, Forms forms) {
    KeySet set{.tag = tag,
               .forms = forms,
               .prefix = fmt::format("{}typed{}.{}{}:", stage_.tags[tag], number_, sets_made_++,
                                     DrawKeyInfix(site_.prng())),
               .window = LossWindow(stage_, tag)};
    std::ranges::move(draw_.Fill(set.prefix), std::back_inserter(set.queue));
    return set;
  }

  // Half of the bursts go to the busy tags, so that their keys get long histories.
  KeySet& DrawSet() {
    if (!reference_ || site_.prng().OneIn(2)) return sets_[site_.prng().Below(sets_.size())];
    return site_.prng().OneIn(4) ? sets_.back()
                                 : sets_[busy_tags_[site_.prng().Below(busy_tags_.size())]];
  }

  Duration RoundTrip() const {
    const sim::LinkOptions& link = site_.world().fabric().options().link;
    return link.latency * 2 + link.jitter;
  }

  // Ends early when a step is about to strike, or a node logs a line: a sync, a slot move or an election may have begun.
  void Pause() {
    const auto activity = [this] {
      uint64_t count = stage_.steps_begun + (stage_.calm ? 1 : 0);
      for (size_t node = 0; node < site_.nodes(); ++node) count += site_.host(node).lines_logged();
      return count;
    };
    const uint64_t before = activity();
    const Instant began = site_.Now();
    Duration pause =
        Duration::Nanos(site_.prng().Between(0, (kFirstPauseMax + kPausePerRequest * sent_).ns));
    const Duration rest = pause / 32;
    if (const std::optional<Duration> step = stage_.NextStepWithin(pause))
      pause = *step - Duration::Nanos(site_.prng().Between(0, RoundTrip().ns * 3));
    site_.Sleep(std::min(rest, pause));
    site_.AwaitStep(began + pause, [&] { return activity() != before; });
  }

  void Burst(KeySet& set) {
    if (!set.is_abandoned && set.is_compared() && (set.uncertain || HasNewOwner(set)) &&
        !CheckState(set, primaries_))
      return;
    // A request that may still run could come after any later one, so those go to new keys.
    if (set.is_abandoned || set.uncertain)
      retired_.push_back(std::exchange(set, NewSet(set.tag, set.forms)));
    for (int64_t count = site_.prng().Between(1, 6); count > 0; --count) {
      if (!Send(set)) return;
    }
    if (site_.prng().OneIn(set.is_compared() && !set.expiry ? 4 : 2)) CheckReplica(set, false);
  }

  // ---- losses ----

  bool HasCauseOfLoss(const LossWindow& window) const {
    return window.MayHaveLostWrites() || window.MayHaveHadTwoWriters();
  }

  bool IsStable(const LossWindow& window) const {
    return !HasCauseOfLoss(window) && !(site_.is_cluster() && window.OwnersChanged());
  }

  bool HasNewOwner(const KeySet& set) const {
    return !set.expiry && !IsStable(set.window) && IsStable(LossWindow(stage_, set.tag));
  }

  // Abandons the set if `difference` has an excuse. Returns whether there is none.
  bool Expect(KeySet& set, std::string_view kind, size_t node, const std::string& difference) {
    set.is_abandoned = !difference.empty();
    if (set.is_abandoned && !IsExactRun(site_.scenario()) && HasCauseOfLoss(set.window)) {
      ++site_.script_counts().excuses["typed-loss"];
      return false;
    }
    site_.Judge(CheckId::kRepliesTrue, difference.empty()
                                           ? ""
                                           : fmt::format("{}: in database {} of node{}, {}", kind,
                                                         database_, node, difference));
    return difference.empty();
  }

  // ---- TTLs that end during the run ----

  // Returns the earliest and the latest clock. The reference server's clock is the client's.
  std::pair<int64_t, int64_t> ClocksMs() const {
    std::vector<int64_t> clocks = {site_.env().clock().Wall().unix_ms()};
    for (size_t node = 0; has_near_expiries_ && node < site_.nodes(); ++node) {
      clocks.push_back(site_.host(node).node()->clock().Wall().unix_ms());
    }
    return {std::ranges::min(clocks), std::ranges::max(clocks)};
  }

  // A pipeline that begins so long before an expiry has usually run on both servers by then.
  int64_t ExpiryMarginMs() const { return RoundTrip().millis() * 4 + 5; }

  DrawnRequest DrawNearExpiry(KeySet& set) {
    const int64_t unix_ms = ClocksMs().second + ExpiryMarginMs() * 2 +
                            site_.prng().Between(1, site_.Pick({10, 100, 1500}));
    set.expiry = {unix_ms, site_.moves_of(set.tag)};
    last_expiry_ms_ = std::max(last_expiry_ms_, unix_ms);
    const std::string at = std::to_string(unix_ms);
    if (site_.prng().OneIn(4)) {
      // HLEN and the digest count an expired field until it is deleted, so no other command names this key.
      const std::string key = "fields:" + set.prefix;
      set.expiry_read = {"HGET", key, "f"};
      return {{{"HSETEX", key, "PXAT", at, "FIELDS", "1", "f", at}}};
    }
    const std::string key = draw_.LatestKey(set.prefix);
    set.expiry_read = {site_.Pick<std::string>({"TYPE", "EXISTS", "STRLEN"}), key};
    if (site_.prng().OneIn(4)) return {{{"SET", key, at, "PXAT", at}}};
    return {{{"PEXPIREAT", key, at}}};
  }

  // Forgets an expiry that all clocks have passed. MIGRATE shifts one by an unknown time.
  void NoteExpiry(KeySet& set) {
    if (!set.expiry) return;
    set.is_abandoned |= set.expiry->moves != site_.moves_of(set.tag);
    if (ClocksMs().first > set.expiry->unix_ms) set.expiry.reset();
  }

  // Waits until the set's expiry has passed, if it comes within that time.
  void AwaitExpiry(KeySet& set, int64_t within_ms) {
    for (NoteExpiry(set); set.expiry && ClocksMs().second + within_ms >= set.expiry->unix_ms;
         NoteExpiry(set)) {
      site_.Sleep(Duration::Millis(set.expiry->unix_ms + 1 - ClocksMs().first));
    }
  }

  // Tells whether the commands since AwaitExpiry may have run on either side of the expiry.
  bool MayHaveMetExpiry(const KeySet& set) const {
    return set.expiry && (ClocksMs().second >= set.expiry->unix_ms ||
                          set.expiry->moves != site_.moves_of(set.tag));
  }

  // ---- requests ----

  // Returns a request that may write, and then reads.
  std::vector<DrawnRequest> DrawPipeline(KeySet& set) {
    const bool may_expire = has_near_expiries_ && set.is_compared() && !set.expiry &&
                            !stage_.open_moves.contains(set.tag);
    if (set.queue.empty() && may_expire && site_.prng().OneIn(16))
      set.queue.push_back(DrawNearExpiry(set));
    if (set.queue.empty())
      std::ranges::move(draw_.Next(set.prefix, set.forms), std::back_inserter(set.queue));
    std::vector<DrawnRequest> requests = {std::move(set.queue.front())};
    set.queue.pop_front();
    if (!set.expiry_read.empty() && site_.prng().OneIn(3)) requests.push_back({{set.expiry_read}});
    for (int64_t count = site_.prng().Between(0, 2); count > 0; --count) {
      requests.push_back(draw_.NextRead(set.prefix));
    }
    return requests;
  }

  // Returns whether the set can take another request at once.
  bool Send(KeySet& set) {
    AwaitExpiry(set, ExpiryMarginMs());
    if (set.is_abandoned) return false;
    const std::vector<DrawnRequest> requests = DrawPipeline(set);
    const Commands& lead = requests[0].commands;
    Commands commands;
    for (const DrawnRequest& request : requests) {
      commands.insert(commands.end(), request.commands.begin(), request.commands.end());
    }
    for (const Words& command : lead) set.named.Note(command, set.prefix);
    ++sent_;
    const TypedAnswer answer = requests_.Ask(set.tag, commands, lead.size());
    if (answer.outcome == RequestOutcome::kNotRun) return false;
    if (answer.outcome == RequestOutcome::kUnknown) {
      set.uncertain = {lead, answer.receiver, door_.port != std::to_string(kServerPort)};
      set.is_abandoned = answer.may_be_partial || set.expiry;
      return false;
    }
    if (!set.is_compared()) return true;
    const std::vector<Reply> expected = reference_->Ask(commands);
    set.is_abandoned = MayHaveMetExpiry(set);
    if (set.is_abandoned) return false;
    const size_t last = lead.size() - 1;
    // A replica rejects a malformed write as its primary does, and then answers the reads from older data.
    const size_t compared = answer.replies[last].IsError() ? 1 : requests.size();
    for (size_t i = 0; i < compared; ++i) {
      const Reply& got = answer.replies[last + i];
      if (OutcomeWithRedirects({&got, 1}) != RequestOutcome::kAnswered) continue;
      if (!Expect(set, "differs", answer.node,
                  ReplyDifference(requests[i], got, expected[last + i])))
        return false;
    }
    set.window.EndWrites();
    return true;
  }

  // ---- states ----

  TimeSlack SlackToReference(const KeySet& set) const {
    const int64_t slack_ms = kClockErrorMaxMs + (site_.Now() - began_).millis();
    return {slack_ms, slack_ms, site_.moves_of(set.tag) > 0 ? slack_ms : 0};
  }

  // Compares all keys of the set with the reference's, before and after an uncertain request. Returns whether a primary has answered.
  bool CheckState(KeySet& set, TypedConnection& connection) {
    AwaitExpiry(set, ExpiryMarginMs());
    const Commands reads = set.named.TakeStateReads(true);
    if (set.is_abandoned || reads.empty()) return true;
    const bool may_still_run = set.uncertain && set.uncertain->MayStillRun(site_);
    const LossWindow since_read(stage_, set.tag);
    const Commands commands =
        InTransaction(choices_.replicas_serve_reads ? Words{"DEL", "none"} : reads[0], reads);
    const TypedAnswer answer = connection.Ask(set.tag, commands, commands.size());
    if (answer.outcome != RequestOutcome::kAnswered || !answer.ok()) return false;
    const auto compare = [&] {
      return StateDifference(reads, ResultsOf(answer.replies), ResultsOf(reference_->Ask(commands)),
                             SlackToReference(set));
    };
    std::string difference = compare();
    if (set.uncertain && !difference.empty()) {
      reference_->Ask(std::exchange(set.uncertain, std::nullopt)->commands);
      const std::string after = compare();
      difference = after.empty() ? ""
                                 : fmt::format("{}, and after a request without a known outcome {}",
                                               difference, after);
    }
    if (!may_still_run) set.uncertain.reset();
    if (MayHaveMetExpiry(set)) return false;
    if (!Expect(set, "changed", answer.node, difference)) return true;
    if (!set.expiry && IsStable(since_read)) set.window = since_read;
    set.window.EndWrites();
    return true;
  }

  // Returns the results of `reads` at a replica that has applied the write of that mark; nullopt: it has not, or does not answer.
  std::optional<std::vector<Reply>> ReadReplica(size_t node, const Words& mark,
                                                const Commands& reads) {
    Commands commands = InTransaction({"GET", mark[1]}, reads);
    commands.insert(commands.begin(), {"READONLY"});
    for (int attempts = 0; attempts < kReplicaAttemptsMax; ++attempts) {
      const std::vector<Reply> replies = replicas_.AskNode(node, commands);
      if (replies.empty() || replies.back().elements.empty() ||
          OutcomeWithRedirects({&replies.back(), 1}) != RequestOutcome::kAnswered)
        return std::nullopt;
      if (replies.back().elements[0].text == mark[2])
        return std::vector(ResultsOf(replies).begin(), ResultsOf(replies).end());
      site_.Sleep(RoundTrip());
    }
    return std::nullopt;
  }

  std::optional<size_t> DrawReplica(size_t tag, std::optional<size_t> primary) {
    std::vector<size_t> nodes = site_.PresentNodes();
    std::erase_if(nodes, [&](size_t node) {
      const ServerHost& host = site_.host(node);
      return node == primary || node == stage_.witness || !stage_.lists.IsMember(tag, node) ||
             !host.serving() || (site_.is_cluster() && host.TakesWrites());
    });
    if (nodes.empty()) return std::nullopt;
    return nodes[site_.prng().Below(nodes.size())];
  }

  // The primary writes a mark and shows the keys in one transaction. A replica that has the mark must show the same, whatever was lost.
  void CheckReplica(KeySet& set, bool all_keys) {
    AwaitExpiry(set, ExpiryMarginMs());
    const bool may_be_evicted = evicts_any_key_ || (!choices_.ttls && !set.is_compared());
    if (set.is_abandoned || may_be_evicted || stage_.open_moves.contains(set.tag) ||
        !DrawReplica(set.tag, site_.is_cluster() ? std::nullopt : std::optional<size_t>(0)))
      return;
    const Instant began = site_.Now();
    const LossWindow since_mark(stage_, set.tag);
    const Commands state_reads = set.named.TakeStateReads(all_keys);
    const DrawnRequest read = !set.expiry_read.empty() && (set.expiry || site_.prng().OneIn(3))
                                  ? DrawnRequest{{set.expiry_read}}
                                  : draw_.NextRead(set.prefix);
    Commands reads = state_reads;
    reads.push_back(read.commands[0]);
    const Words mark = {"SET", "mark:" + set.prefix, std::to_string(++marks_)};
    const Commands commands = InTransaction(mark, reads);
    const TypedAnswer answer = primaries_.Ask(set.tag, commands, commands.size());
    const std::optional<size_t> replica = DrawReplica(set.tag, answer.node);
    if (answer.outcome != RequestOutcome::kAnswered || !answer.ok() || !replica) return;
    const auto compare = [&](std::span<const Reply> expected, const TimeSlack& slack) {
      const std::optional<std::vector<Reply>> got = ReadReplica(*replica, mark, reads);
      // A move and a flush delete a slot's keys one by one.
      if (!got || MayHaveMetExpiry(set) || (site_.is_cluster() && since_mark.OwnersChanged()) ||
          stage_.AllowsForTag(cost::kKeys | cost::kRuin, set.tag, began + stage_.recovery))
        return false;
      std::string difference = StateDifference(state_reads, *got, expected, slack);
      if (difference.empty()) difference = ReplyDifference(read, got->back(), expected.back());
      site_.Judge(CheckId::kCopiesEqual,
                  difference.empty()
                      ? ""
                      : fmt::format("replica: in database {} of node{}, which follows node{}, {}",
                                    database_, *replica, answer.node, difference));
      return true;
    };
    if (!compare(ResultsOf(answer.replies), {.delivery_ms = kClockErrorMaxMs}) || !set.expiry)
      return;
    // The replica must hide what has expired, although its primary has hardly deleted it yet.
    AwaitExpiry(set, kAwaitedExpiryMs);
    // A synchronous replica of 0.7.0 never hides an expired key or field.
    if (set.expiry || set.is_abandoned || site_.host(*replica).release() == "0.7.0") return;
    const std::vector<Reply> expected = reference_->Ask(commands);
    if (IsStable(set.window)) compare(ResultsOf(expected), SlackToReference(set));
  }

  Stage& stage_;
  Site& site_;
  const size_t number_;
  const TypedChoices choices_;
  const bool evicts_any_key_;
  const bool has_near_expiries_;
  TypedDraw draw_;
  const int64_t database_;
  RouterSettings settings_;
  const Door door_;
  TypedConnection requests_;
  TypedConnection primaries_;  // for states, always at the normal port
  TypedConnection replicas_;
  std::optional<ReferenceServer> reference_;
  const Instant began_ = site_.Now();
  const std::vector<size_t> busy_tags_ = DrawBusyTags(site_);
  std::vector<KeySet> sets_;  // with a reference one for each tag; the last has Forms::kAll
  std::vector<KeySet> retired_;
  int64_t sent_ = 0;
  uint64_t sets_made_ = 0;
  uint64_t marks_ = 0;
  int64_t last_expiry_ms_ = 0;  // Unix time
};

}  // namespace

void RunTypedClient(Stage& stage, size_t number) { TypedClient(stage, number).Run(); }

}  // namespace norn::scenarios::workloads
