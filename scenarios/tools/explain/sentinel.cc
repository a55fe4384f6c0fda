// Redis and Valkey Sentinel: what its events say about the primaries that it watches, and why a failover did not come about.
//
//   +sdown master NAME IP PORT                      one Sentinel does not reach it
//   +odown master NAME IP PORT #quorum 2/2          enough of them do not
//   +switch-master NAME OLD-IP OLD-PORT IP PORT     it was replaced
//   -failover-abort-REASON master NAME IP PORT      an attempt failed

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_split.h"
#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/sentences.h"
#include "scenarios/tools/processes/shell_word.h"

namespace norn::scenarios {
namespace {

using Event = Incident::Event;
using Kind = Incident::Kind;

// All Sentinels report one replacement within this time.
constexpr int64_t kSameNs = 60'000'000'000;

// Every Sentinel since Redis 3.0 writes these alike, the last one since 6.2.
// clang-format off
constexpr std::string_view kEvents[] = {
    "+sdown ", "-sdown ", "+odown master ", "-odown master ", "+slave slave ", "+sentinel sentinel ",
    "+try-failover master ", "+vote-for-leader ", "+elected-leader master ", "+selected-slave ",
    "+promoted-slave ", "+switch-master ", "+convert-to-slave ", "-failover-abort-", "+failover-end ",
    "+failover-end-for-timeout ", "+monitor master ", "-monitor master ", "+reset-master master ",
    "+reboot ", "+tilt", "-tilt", "Next failover delay: ", "Executing user requested FAILOVER of ",
    "Failed to resolve hostname "};
// clang-format on

struct Abort {
  std::string_view event;
  std::string_view why;
  std::string_view helps;
  std::string_view command;  // for the Sentinel; {}: the name of the primary
};
constexpr Abort kAborts[] = {
    {"-failover-abort-not-elected",
     "this Sentinel was not elected: that takes the quorum, and more than half of all known "
     "Sentinels, dead ones included",
     "Start the Sentinels that are down; they try again after twice the failover-timeout. See "
     "whether enough are up:",
     "SENTINEL CKQUORUM {}"},
    {"-failover-abort-no-good-slave",
     "each replica is down, unknown, has replica-priority 0, or was without the primary for too "
     "long",
     "Start a replica, or raise a replica-priority of 0. That can lose the writes that it "
     "lacks. See which applies:",
     "SENTINEL SLAVES {}"},
    {"-failover-abort-slave-timeout",
     "the chosen replica died, or refuses the Sentinels' commands (password, ACL, rename-command)",
     "Look at the log of that replica, and at auth-pass and auth-user in the Sentinels' "
     "configuration.",
     ""},
    {"-failover-abort-master-timeout", "the old primary did not hand over in time",
     "Repeat it, as the old primary still serves. Writes pause meanwhile.",
     "SENTINEL FAILOVER {} COORDINATED"},
};

// "mymaster 192.0.2.1 6379" of an event about a primary.
struct Watched {
  std::string name;
  std::string address;
};

std::vector<std::string> SplitDetails(std::string_view text) {
  return absl::StrSplit(std::string(text), ' ', absl::SkipEmpty());
}

std::string Address(std::string_view ip, std::string_view port) {
  return fmt::format("{}:{}", ip, port);
}

// "EVENT master NAME IP PORT", "EVENT slave X IP PORT @ NAME IP PORT".
std::optional<Watched> WatchedOf(const std::vector<std::string>& words) {
  if (words.size() >= 5 && words[1] == "master") {
    return Watched{words[2], Address(words[3], words[4])};
  }
  const auto at = std::ranges::find(words, "@");
  if (words.end() - at < 2 || at - words.begin() < 5) return std::nullopt;
  // A terminal may have wrapped the line.
  if (words.end() - at < 4) return Watched{at[1], ""};
  return Watched{at[1], Address(at[2], at[3])};
}

class Watching {
 public:
  Watching(const Incident& incident, const RoleBook& roles, Episodes& episodes)
      : incident_(incident), roles_(roles), episodes_(episodes) {
    const size_t before = episodes.size();
    for (const Event& event : incident_.events) {
      if (event.kind == Kind::kSentinel) Take(event);
    }
    for (const auto& [name, state] : states_) Leave(name, state);
    if (episodes.size() == before && !trouble_.empty()) {
      episodes.push_back({trouble_.front()->at_ns,
                          "No Sentinel logs a primary as down (+sdown master), or a failover."});
      AddTrouble(INT64_MIN, episodes.back());
    }
    TellReboots();
    if (incident.IsOfCluster()) return;
    for (const Event& event : incident_.events) {
      if (event.Is({Kind::kToldToFollow, Kind::kToldToLead}) && !promotions_.contains(&event))
        Told(event);
    }
  }

 private:
  static constexpr int64_t kNever = INT64_MAX;

  // What is known of one watched primary since it was last replaced or reachable.
  struct State {
    std::string address;
    size_t sentinel = 0;         // the last one that told of it
    int64_t first_ns = kNever;   // of any sign of trouble
    int64_t down_ns = kNever;    // the first Sentinel misses it
    int64_t agreed_ns = kNever;  // enough do
    int64_t back_ns = kNever;
    int64_t reset_ns = kNever;    // a Sentinel was told to forget what it knew
    int64_t dropped_ns = kNever;  // the last Sentinel that missed it stopped watching it
    int64_t promoted_ns = kNever;
    std::string promoted;           // the replica's address
    std::set<size_t> missing = {};  // the Sentinels that miss it now
    std::vector<std::pair<int64_t, const Abort*>> aborts;
    bool forced = false;
    bool was_never_heard = false;   // set with `dropped_ns`: no line shows an answer since +monitor
    size_t votes = 0;               // of the last Sentinel that was not elected
    std::string selected;           // the replica that is to be promoted
    int64_t converted_ns = kNever;  // another Sentinel made it a replica again
  };

  // A primary has named a replica (+slave).
  struct Answer {
    std::string address;
    int64_t at_ns = 0;
  };

  // The votes for a Sentinel's last attempt.
  struct Ballot {
    std::string candidate_and_epoch;
    std::set<std::string> voters;
  };

  std::string Clock(int64_t at_ns) const { return ClockText(incident_, at_ns); }

  void Take(const Event& event) {
    const std::vector<std::string> words = SplitDetails(event.details);
    if (words[0] == "+switch-master" && words.size() >= 6) return Switched(event, words);
    if (words[0] == "+tilt" || words[0] == "Failed") return trouble_.push_back(&event);
    if (words[0] == "Next") {
      delay_ = &event;
      return;
    }
    if (words[0] == "+vote-for-leader" || (words.size() > 1 && words[1] == "voted"))
      return Voted(event, words);
    if (words[0] == "Executing") {
      const size_t quote = event.details.find('\'');
      const size_t end = event.details.rfind('\'');
      if (end > quote) states_[event.details.substr(quote + 1, end - quote - 1)].forced = true;
      return;
    }
    const std::optional<Watched> watched = WatchedOf(words);
    if (!watched || (watched->address.empty() && !words[0].ends_with("sdown"))) return;
    if (words[0] == "+monitor") unanswered_.try_emplace(watched->name, event.at_ns);
    if (words[0] == "+slave" || words[0] == "+sentinel" || words[0] == "-sdown" ||
        words[1] == "slave")
      unanswered_[watched->name] = kNever;
    if (words[0] == "+slave") answers_[watched->name] = {watched->address, event.at_ns};
    if (words[0] == "+monitor" || words[0] == "-monitor") Retargeted(event, *watched);
    if (words[0] == "+reboot" && words[1] == "master") reboots_.emplace_back(&event, *watched);
    if (words[1] != "master" && words[0].ends_with("sdown")) {
      auto& down = others_down_[{watched->name, words[1]}];
      if (words[0] == "+sdown") {
        down.insert(Address(words[3], words[4]));
      } else {
        down.erase(Address(words[3], words[4]));
      }
      return;
    }
    // One Sentinel may hear of a replacement later than the others.
    const auto replaced = replaced_.find({watched->name, watched->address});
    if (replaced != replaced_.end() && event.at_ns - replaced->second < kSameNs) return;
    Note(event, words, *watched);
  }

  // A Sentinel that is told to forget a primary, or starts with another address for it, no longer misses it.
  void Retargeted(const Event& event, const Watched& watched) {
    State& state = states_[watched.name];
    const bool is_same = state.address == watched.address;
    if (event.details.starts_with('+') == is_same || state.back_ns != kNever) return;
    if (state.missing.erase(event.node) == 0 || !state.missing.empty()) return;
    state.dropped_ns = event.at_ns;
    const auto since = unanswered_.find(watched.name);
    state.was_never_heard = since != unanswered_.end() && since->second <= state.down_ns;
  }

  void Note(const Event& event, const std::vector<std::string>& words, const Watched& watched) {
    State& state = states_[watched.name];
    const std::string_view what = words[0];
    const auto abort = std::ranges::find(kAborts, what, &Abort::event);
    const bool misses = what == "+sdown" || what == "+odown";
    if (misses || abort != std::end(kAborts) || what == "+try-failover" ||
        what == "+promoted-slave") {
      const bool another = state.first_ns != kNever && state.address != watched.address;
      if (another || (misses && state.back_ns != kNever))
        Leave(watched.name, std::exchange(state, {}));
      state.address = watched.address;
      state.sentinel = event.node;
      state.first_ns = std::min(state.first_ns, event.at_ns);
    }
    if (state.address != watched.address) return;
    if (what == "+try-failover") ballots_[event.node] = {};
    if (what == "-failover-abort-not-elected") state.votes = ballots_[event.node].voters.size();
    if (what == "+selected-slave" && words.size() > 4) state.selected = Address(words[3], words[4]);
    if (what == "+convert-to-slave" && words.size() > 4 &&
        (state.promoted.empty() ? state.selected : state.promoted) == Address(words[3], words[4])) {
      state.converted_ns = event.at_ns;
    }
    if (misses) {
      state.down_ns = std::min(state.down_ns, event.at_ns);
      state.missing.insert(event.node);
      state.dropped_ns = kNever;
    }
    if (what == "+odown" || (what == "+try-failover" && !state.forced)) {
      state.agreed_ns = std::min(state.agreed_ns, event.at_ns);
    }
    // -odown says only that too few Sentinels agree now.
    if (what == "-sdown" && state.down_ns != kNever) {
      state.missing.erase(event.node);
      if (state.missing.empty()) state.back_ns = event.at_ns;
    }
    if (what == "+reset-master" || what == "-monitor") state.reset_ns = event.at_ns;
    if (what == "+promoted-slave" && words.size() > 4) {
      state.promoted = Address(words[3], words[4]);
      state.promoted_ns = event.at_ns;
    }
    if (abort != std::end(kAborts)) state.aborts.emplace_back(event.at_ns, &*abort);
  }

  // The first vote after +try-failover is the Sentinel's own, for itself.
  void Voted(const Event& event, const std::vector<std::string>& words) {
    const auto ballot = ballots_.find(event.node);
    if (ballot == ballots_.end() || words.size() < 3) return;
    const std::string vote = fmt::format("{} {}", words[words.size() - 2], words.back());
    std::string& own = ballot->second.candidate_and_epoch;
    if (own.empty() && words[0] == "+vote-for-leader") own = vote;
    if (own == vote) ballot->second.voters.emplace(words[0]);
  }

  // A primary that restarts quickly stays the primary.
  void TellReboots() {
    std::map<std::string, int64_t> told;  // by address
    for (const auto& reboot : reboots_) {
      const int64_t at_ns = reboot.first->at_ns;
      const Watched& watched = reboot.second;
      const auto replaced = replaced_.find({watched.name, watched.address});
      if (replaced != replaced_.end() && std::llabs(replaced->second - at_ns) < kSameNs) continue;
      const auto [last, fresh] = told.try_emplace(watched.address, at_ns);
      if (!fresh && at_ns - std::exchange(last->second, at_ns) < kSameNs) continue;
      const auto starts = [](const Event& event) { return event.kind == Kind::kReady; };
      episodes_.push_back(
          {.at_ns = at_ns,
           .headline = fmt::format(
               "{}: {} was restarted while the Sentinels held it to be the primary (+reboot).",
               watched.name, watched.address),
           .data = "If it came back without its data, its replicas copy the empty dataset: its own "
                   "log says what it loaded.",
           .data_unknown = !incident_.LastUntil(at_ns, starts, at_ns - kSameNs)});
    }
  }

  void Switched(const Event& event, const std::vector<std::string>& words) {
    const std::string name(words[1]);
    const std::string from = Address(words[2], words[3]), to = Address(words[4], words[5]);
    const auto [last, fresh] = replaced_.try_emplace({name, from}, event.at_ns);
    if (!fresh && event.at_ns - last->second < kSameNs) return;
    last->second = event.at_ns;
    replaced_.erase({name, to});
    State state = std::exchange(states_[name], {});
    // What is known is of an earlier failure.
    if (state.first_ns != kNever &&
        (state.address != from ||
         (state.back_ns != kNever && state.back_ns + kSameNs < event.at_ns))) {
      Leave(name, std::exchange(state, {}));
    }
    state.address = from;
    if (state.promoted != to) state.promoted_ns = event.at_ns;
    state.promoted = to;
    TellReplacement(name, state);
  }

  // Returns the line in which the node at that address is made a primary in that time, or null. "": any node.
  const Event* PromotionOf(const std::string& address, int64_t from_ns, int64_t to_ns) const {
    return incident_.LastUntil(
        to_ns,
        [&](const Event& event) {
          const std::string& own = incident_.nodes[event.node].address;
          return event.kind == Kind::kToldToLead && (address.empty() || address.ends_with(own)) &&
                 !promotions_.contains(&event);
        },
        from_ns);
  }

  // Adds the episode that now holds for that name.
  Episode& Add(const std::string& name, Episode episode) {
    const auto [last, fresh] = last_.try_emplace(name, episodes_.size());
    Episode::State* const before =
        fresh ? nullptr : &episodes_[std::exchange(last->second, episodes_.size())].state;
    if (before != nullptr && *before != Episode::State::kDataLost) *before = Episode::State::kPast;
    return episodes_.emplace_back(std::move(episode));
  }

  void TellReplacement(const std::string& name, const State& state) {
    constexpr int64_t kClocksNs = 1'000'000'000;
    const Event* const own =
        PromotionOf(state.promoted, state.promoted_ns - kSameNs, state.promoted_ns + kClocksNs);
    const std::optional<Failover> promotion =
        own ? std::optional(PromotionAt(incident_, roles_, *own)) : std::nullopt;
    std::string after;
    if (promotion && promotion->begin_known &&
        promotion->lost_ns < std::min(state.down_ns, state.promoted_ns)) {
      after = fmt::format(", {} after it had lost its connection with it",
                          SpanText(own->at_ns - promotion->lost_ns));
    } else if (state.down_ns <= state.promoted_ns) {
      after = fmt::format(
          ", {} after a Sentinel first missed it. The outage began down-after-milliseconds before "
          "that",
          SpanText(state.promoted_ns - state.down_ns));
    }
    Episode& episode = Add(
        name,
        {.at_ns = state.promoted_ns,
         .headline = fmt::format("{}: {} replaced {} as its primary{}{}.", name, state.promoted,
                                 state.address, state.forced ? " at a user's request" : "",
                                 incident_.has_times ? after : ""),
         .state = Episode::State::kServed,
         .now = fmt::format("{}: its primary is {}, since {}.", name, state.promoted,
                            Clock(state.promoted_ns)),
         .data = fmt::format("With what data {} took over is not known: only its log would tell.",
                             state.promoted),
         .data_unknown = true});
    promotions_.insert(own);
    if (promotion) AddDataAndCauses(incident_, *promotion, episode);
    if (state.converted_ns != kNever && state.converted_ns > state.promoted_ns) {
      episode.state = state.back_ns == kNever ? Episode::State::kDown : Episode::State::kNotKnown;
      episode.now = fmt::format(
          "{}: a Sentinel made {} a replica again at {} (+convert-to-slave), and no other primary "
          "is logged.",
          name, state.promoted, Clock(state.converted_ns));
      episode.steps = {{"See which node the Sentinels name now:",
                        Command(state, "SENTINEL GET-MASTER-ADDR-BY-NAME {}", name)}};
    }
    AddAborts(name, state, false, episode);
  }

  // `open`: the outage lasts, so it says what helps.
  void AddAborts(const std::string& name, const State& state, bool open, Episode& episode) {
    std::set<const Abort*> said;
    for (const auto& [at_ns, abort] : state.aborts) {
      if (!said.insert(abort).second) continue;
      episode.causes.push_back(
          fmt::format("An attempt failed at {} ({}): {}.", Clock(at_ns), abort->event, abort->why));
      if (abort->event.ends_with("elected") && state.votes > 1) {
        episode.details.push_back(fmt::format(
            "In the last attempt {} votes for it are logged, its own included. If no others came, "
            "the quorum is higher, or it knows at least {} Sentinels: it never forgets one that "
            "was removed or came back with a new id.",
            state.votes, 2 * state.votes));
      }
      if (abort->event.ends_with("slave-timeout") && state.converted_ns != kNever) {
        episode.causes.push_back(fmt::format(
            "A Sentinel made the chosen one, {}, a replica again at {} (+convert-to-slave), "
            "before the leader had seen it as a primary.",
            state.selected, Clock(state.converted_ns)));
      }
      if (!open) continue;
      AddOthersDown(name, abort->event.ends_with("elected") ? "sentinel" : "slave", episode);
      episode.steps.push_back({std::string(abort->helps),
                               abort->command.empty() ? "" : Command(state, abort->command, name)});
    }
  }

  std::string Command(const State& state, std::string_view command, const std::string& name) const {
    return CommandFor(incident_, state.sentinel,
                      fmt::format(fmt::runtime(command), ShellWord(name)));
  }

  void AddOthersDown(const std::string& name, const std::string& kind, Episode& episode) {
    const std::set<std::string>& down = others_down_[{name, kind}];
    if (down.empty()) return;
    episode.causes.push_back(fmt::format("{} that a Sentinel could not reach (+sdown): {}.",
                                         kind == "slave" ? "Replicas" : "Other Sentinels",
                                         ListText({down.begin(), down.end()})));
  }

  // Names what keeps a Sentinel from acting, whichever primary it watches.
  void AddTrouble(int64_t from_ns, Episode& episode) const {
    std::set<std::string> said;
    for (const Event* event : trouble_) {
      const bool tilt = event->details.starts_with("+tilt");
      if (event->last_ns() < from_ns || !said.insert(tilt ? "" : event->details).second) {
        continue;
      }
      const std::string& name = incident_.nodes[event->node].name;
      episode.causes.push_back(
          tilt
              ? fmt::format("{} entered TILT mode at {}: it was blocked for over 2 s, or its clock "
                            "jumped. It starts no failover until 30 s after the last +tilt.",
                            name, Clock(event->at_ns))
              : fmt::format("{} could not resolve {} at {}. Slow lookups block a Sentinel, and the "
                            "name of a stopped container may no longer exist: use IP addresses, or "
                            "names that stay.",
                            name, event->details.substr(event->details.rfind(' ') + 1),
                            Clock(event->at_ns)));
    }
  }

  // A Sentinel learns of replicas and of other Sentinels from the primary. Returns false if any has, or may have.
  bool TellUnanswered(const std::string& name, const State& state) {
    const auto watched = unanswered_.find(name);
    if (watched == unanswered_.end() || state.down_ns == kNever ||
        watched->second > state.down_ns || state.down_ns - watched->second > kSameNs ||
        state.back_ns != kNever)
      return false;
    const Event* const runs = incident_.LastUntil(
        kNever,
        [&](const Event& event) {
          return roles_.RoleOf(event.node, event.at_ns) == RoleBook::Role::kPrimary &&
                 !event.is_end() && state.address.ends_with(incident_.nodes[event.node].address);
        },
        state.down_ns);
    Add(name,
        {.at_ns = state.down_ns,
         .state = runs ? Episode::State::kAtRisk : Episode::State::kNotKnown,
         .now = fmt::format(
             "{}: no Sentinel has had an answer from {}{}, so none can replace it.", name,
             state.address,
             runs ? ", though the log of " + NameOf(incident_, runs->node) + " goes on" : ""),
         .causes = {"+sdown follows +monitor without any +slave or +sentinel: look at auth-pass, "
                    "auth-user, TLS and the address in the Sentinels' configuration."},
         .steps = {{"If the primary has a password, give it to each Sentinel:",
                    Command(state, "SENTINEL SET {} auth-pass PASSWORD", name)}}});
    return true;
  }

  // Tells of an address that no Sentinel watches any more, such as a placeholder with which it was started.
  void TellDropped(const std::string& name, const State& state) {
    Episode& episode = Add(
        name,
        {.at_ns = state.first_ns,
         .headline = fmt::format(
             "{}: {} did not answer, and at {} the Sentinels that missed it stopped watching it.",
             name, state.address, Clock(state.dropped_ns)),
         .state = Episode::State::kNotKnown,
         .now = fmt::format("{}: no line shows an answer of its primary since {}.", name,
                            Clock(state.dropped_ns))});
    const auto answer = answers_.find(name);
    if (answer == answers_.end() || answer->second.at_ns < state.dropped_ns) return;
    episode.state = Episode::State::kServed;
    episode.now = fmt::format("{}: its primary is {}, which answered at {}.", name,
                              answer->second.address, Clock(answer->second.at_ns));
    episode.data_unknown = !state.was_never_heard;
  }

  // Tells of a failure that ends without +switch-master.
  void Leave(const std::string& name, State state) {
    if (state.first_ns == kNever) return;
    if (state.dropped_ns != kNever && state.promoted_ns == kNever) return TellDropped(name, state);
    if (TellUnanswered(name, state)) return;
    const bool back = state.back_ns != kNever;
    // The log of a replica may go on where those of the Sentinels end.
    const Event* const own =
        back || state.promoted_ns != kNever ? nullptr : PromotionOf("", state.first_ns, kNever);
    const std::string followed = own != nullptr ? roles_.AddressOf(own->node, state.first_ns) : "";
    if (own != nullptr && (followed.empty() || followed == state.address)) {
      state.promoted_ns = own->at_ns;
      const Incident::Node& node = incident_.nodes[own->node];
      state.promoted =
          state.selected.ends_with(node.address) && !state.selected.empty()
              ? state.selected
              : node.name + (node.name.ends_with(node.address) ? "" : " at " + node.address);
    }
    if (state.promoted_ns != kNever) return TellReplacement(name, state);
    const bool agreed = state.agreed_ns != kNever || !state.aborts.empty() || state.forced;
    Episode& episode = Add(name, {.at_ns = state.first_ns, .state = Episode::State::kServed});
    if (back) {
      episode.headline =
          fmt::format("{}: {} did not answer, and answered again at {}; no replacement is logged.",
                      name, state.address, Clock(state.back_ns));
      episode.now = fmt::format("{}: its primary is still {}.", name, state.address);
    } else {
      const bool stuck = state.down_ns != kNever && (!state.aborts.empty() || !agreed);
      episode.state = stuck ? Episode::State::kDown : Episode::State::kNotKnown;
      episode.now =
          fmt::format("{}: {} {} at {}, and no replacement is logged by {}.", name, state.address,
                      state.down_ns == kNever ? "was to be replaced" : "did not answer",
                      Clock(state.first_ns), Clock(incident_.end_ns));
    }
    if (!agreed) {
      episode.causes = {
          "No quorum of Sentinels is logged to agree (+odown), and without it none may begin a "
          "failover."};
      AddOthersDown(name, "sentinel", episode);
      if (!back)
        episode.steps = {{"See whether enough of them reach each other:",
                          Command(state, "SENTINEL CKQUORUM {}", name)}};
    } else if (state.aborts.empty() && !back) {
      episode.headline = state.selected.empty()
                             ? "How the failover ended is not known: the log of the Sentinel that "
                               "was elected (+elected-leader) would settle it."
                             : "A Sentinel chose " + state.selected +
                                   ". Its later lines would say whether that succeeded.";
    }
    AddAborts(name, state, !back, episode);
    if (!back && delay_ != nullptr && delay_->at_ns >= state.first_ns) {
      const size_t before = delay_->details.find("before ");
      episode.causes.push_back(fmt::format(
          "{} starts no failover {}: a Sentinel waits twice the failover-timeout after its own "
          "attempt, or after it voted for another Sentinel.",
          incident_.nodes[delay_->node].name,
          before == std::string::npos ? "for now" : delay_->details.substr(before)));
    }
    if (state.reset_ns != kNever) {
      episode.causes.push_back(fmt::format(
          "A Sentinel was reset at {} (SENTINEL RESET or REMOVE). It forgot all replicas, and "
          "learns them again only from a primary that answers.",
          Clock(state.reset_ns)));
    }
    if (!back) AddTrouble(state.first_ns - kSameNs, episode);
  }

  // The log of a node without a cluster.
  void Told(const Event& event) {
    const bool leads = event.kind == Kind::kToldToLead;
    // The episode of a Sentinel tells why the others follow.
    const auto names_it = [&event](const Event& other) {
      std::string address = event.details;
      std::ranges::replace(address, ':', ' ');
      return other.kind == Kind::kSentinel && other.Says(address);
    };
    if (!leads && std::ranges::any_of(
                      incident_.Between(event.at_ns - kSameNs, event.at_ns + kSameNs), names_it))
      return;
    const bool by_sentinel = event.Says("name=sentinel-");
    const std::string_view who =
        by_sentinel ? "A Sentinel" : "A client (a user, a program or a Sentinel)";
    const std::string& name = incident_.nodes[event.node].name;
    Episode& episode = episodes_.emplace_back(Episode{.at_ns = event.at_ns});
    if (by_sentinel) episode.causes = {"The log of that Sentinel says why (+switch-master)."};
    if (leads) {
      episode.headline = event.details.starts_with("failover request")
                             ? name + " took over at the request of its primary (FAILOVER)."
                             : fmt::format("{} made {} a primary: it took over.", who, name);
      return AddDataAndCauses(incident_, PromotionAt(incident_, roles_, event), episode);
    }
    const auto later = incident_.Since(event.at_ns);
    const auto next = std::ranges::find_if(later, [&event](const Event& other) {
      return other.node == event.node &&
             (other.is_connection() || other.Is({Kind::kIsRefused, Kind::kCannotReachPrimary}));
    });
    episode.headline = fmt::format(
        "{} told {} to follow another primary, {}. {}", who, name, event.details,
        next == later.end() ? "Whether that succeeded is not known from these logs."
        : next->is_connection()
            ? "It was in sync at " + Clock(next->at_ns) + "."
            : "The first attempt failed: " + (next->details.empty() ? next->line : next->details));
  }

  const Incident& incident_;
  const RoleBook& roles_;
  Episodes& episodes_;
  std::map<std::string, State> states_;
  std::map<std::string, size_t> last_;  // by name: its last episode
  std::map<std::string, int64_t>
      unanswered_;  // by name: watched since then without an answer, or kNever
  std::map<std::pair<std::string, std::string>, int64_t> replaced_;  // by name and old address
  // Addresses, by name and "slave" or "sentinel".
  std::map<std::pair<std::string, std::string>, std::set<std::string>> others_down_;
  std::map<std::string, Answer> answers_;  // by name: the last one
  std::vector<const Event*> trouble_;
  std::vector<std::pair<const Event*, Watched>> reboots_;
  std::set<const Event*> promotions_;  // the lines of nodes that a Sentinel's episode tells of
  std::map<size_t, Ballot> ballots_;   // by Sentinel
  const Event* delay_ = nullptr;       // the last "Next failover delay"
};

}  // namespace

bool IsSentinelEvent(std::string_view message) {
  // "ID voted for ID EPOCH"
  const size_t space = message.find(' ');
  if (space != std::string_view::npos && message.substr(space).starts_with(" voted for ") &&
      SplitDetails(message).size() == 5) {
    return true;
  }
  return std::ranges::any_of(
      kEvents, [message](std::string_view event) { return message.starts_with(event); });
}

void AddSentinels(const Incident& incident, const RoleBook& roles, Episodes& episodes) {
  const Watching watching(incident, roles, episodes);
}

}  // namespace norn::scenarios
