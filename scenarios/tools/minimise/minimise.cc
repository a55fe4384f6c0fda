#include "scenarios/tools/minimise/minimise.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>
#include <vector>

#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/spec/ignored_keys.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

// Lengths of time are tried no finer than this.
constexpr int64_t kTimeStepNs = 50'000'000;
// At first in so many parts of the whole.
constexpr int64_t kCoarseSteps = 16;
// As many faults as a person looks through; with more than that left, other seeds are tried.
constexpr size_t kFewFaults = 5;
constexpr int64_t kOtherSeeds = 4;

// Makes a scenario smaller in one way; false: there is nothing to take away.
using Change = std::function<bool(Scenario&)>;
using Changes = std::vector<Change>;
using SelectRange = Range& (*)(Scenario&);

struct RangeRow {
  std::string_view what;
  SelectRange select;
};
// In the order in which they are tried, so that what costs most goes first.
constexpr RangeRow kRanges[] = {
    {"clients", [](Scenario& s) -> Range& { return s.clients.count; }},
    {"shards", [](Scenario& s) -> Range& { return s.cluster.shards; }},
    {"replicas of shards", [](Scenario& s) -> Range& { return s.cluster.replicas; }},
    {"replicas", [](Scenario& s) -> Range& { return s.node.replicas; }},
    {"old nodes", [](Scenario& s) -> Range& { return s.cluster.old_nodes; }},
    {"threads", [](Scenario& s) -> Range& { return s.node.threads; }},
    {"pipelines", [](Scenario& s) -> Range& { return s.clients.pipeline; }},
    {"databases", [](Scenario& s) -> Range& { return s.clients.databases; }},
    {"groups of keys", [](Scenario& s) -> Range& { return s.clients.groups; }},
    {"keys", [](Scenario& s) -> Range& { return s.clients.keys_per_group; }},
    {"length of values", [](Scenario& s) -> Range& { return s.clients.value_bytes; }},
    {"witnesses", [](Scenario& s) -> Range& { return s.replication.witnesses; }},
    {"proxies", [](Scenario& s) -> Range& { return s.drill.proxies; }},
};

class Minimiser {
 public:
  Minimiser(const Scenario& scenario, uint64_t runs_max, CandidatePlayer& player,
            const std::function<bool(const MinimiseProgress&)>& progress)
      : best_(scenario), runs_max_(runs_max), player_(player), progress_(progress) {}

  MinimiseResult Run() {
    best_.plan = Draw(best_, static_cast<uint64_t>(best_.seed)).plan;
    best_.swarm = false;
    best_.faults = {};
    best_.budget = {};
    trying_ = "the run as it is";
    check_ = PlayWhole();
    confirmed_ = best_;
    if (check_.empty()) return {check_, best_, runs_};
    ReduceSteps();
    ReduceDuration(std::max(kTimeStepNs, best_.duration_ns / kCoarseSteps));
    ReduceRange(kRanges[0]);
    ReduceFaults();
    Confirm();
    // One thing that goes may make others superfluous.
    while (Round() && MayGoOn()) {
    }
    return {check_, confirmed_, runs_};
  }

 private:
  // True if anything became smaller.
  bool Round() {
    const uint64_t before = successes_;
    ReduceSteps();
    ReduceFaults();
    ReduceVictims();
    ReduceOptions(&NodeSection::options, "options");
    ReduceOptions(&NodeSection::replica_options, "options of replicas");
    ReduceFamilies();
    ReduceOrders();
    for (const RangeRow& row : kRanges) ReduceRange(row);
    ReduceDuration(kTimeStepNs);
    Confirm();
    return successes_ > before;
  }

  // ---- playing ----

  // One run is kept for what is not confirmed yet.
  bool MayGoOn() const {
    const uint64_t kept = successes_ > confirmed_successes_ ? 1 : 0;
    return runs_ + kept < runs_max_ && !stopped_;
  }

  void Count() {
    ++runs_;
    stopped_ |= !progress_({runs_, trying_, best_});
  }

  std::string PlayWhole() {
    Count();
    player_.Begin(0, best_, "");
    return player_.Await(0);
  }

  // Runs that end with the wanted check may have failed another one, which would have been named, a moment later. What is left must
  // fail it when it is played to its end; if not, it is begun again from where it did, and every run is played to its end.
  void Confirm() {
    if (whole_ || successes_ == confirmed_successes_ || PlayWhole() == check_) {
      confirmed_ = best_;
    } else {
      best_ = confirmed_;
      whole_ = true;
    }
    confirmed_successes_ = successes_;
  }

  struct Attempt {
    size_t change = 0;
    size_t slot = 0;
    Scenario candidate;
  };

  // Tries each in turn on what the ones before it left.
  void TryAll(std::string_view what, const Changes& changes) {
    trying_ = what;
    std::deque<Attempt> ahead;
    for (size_t next = 0;;) {
      while (next < changes.size() && ahead.size() < player_.slots() && MayGoOn()) {
        Attempt attempt{.change = next, .candidate = best_};
        if (!changes[next++](attempt.candidate)) continue;
        if (tried_.contains(ScenarioText(attempt.candidate))) continue;
        attempt.slot =
            begun_++ % player_.slots();  // they become free in the order of their numbers
        player_.Begin(attempt.slot, attempt.candidate, whole_ ? "" : check_);
        ahead.push_back(std::move(attempt));
      }
      if (ahead.empty()) return;
      Attempt attempt = std::move(ahead.front());
      ahead.pop_front();
      Count();
      if (player_.Await(attempt.slot) != check_) {
        tried_.insert(ScenarioText(attempt.candidate));
        continue;
      }
      best_ = std::move(attempt.candidate);
      ++successes_;
      next = attempt.change + 1;
      for (const Attempt& late : ahead) player_.Drop(late.slot);
      ahead.clear();
    }
  }

  bool Try(std::string_view what, const Change& change) {
    const uint64_t before = successes_;
    TryAll(what, {change});
    return successes_ > before;
  }

  // ---- faults ----

  static Change WithoutPiece(size_t begin, size_t end) {
    return [begin, end](Scenario& s) {
      const size_t last = std::min(end, s.plan->size());
      if (begin >= last) return false;
      s.plan->erase(s.plan->begin() + static_cast<std::ptrdiff_t>(begin),
                    s.plan->begin() + static_cast<std::ptrdiff_t>(last));
      return true;
    };
  }

  // From the back: what is left happens early, and the places of the others stay.
  bool ReducePieces(size_t piece) {
    const uint64_t before = successes_;
    Changes changes;
    for (size_t end = best_.plan->size(); end > 0;) {
      const size_t begin = end > piece ? end - piece : 0;
      changes.push_back(WithoutPiece(begin, end));
      end = begin;
    }
    TryAll("faults", changes);
    return successes_ > before;
  }

  void ReduceFaults() {
    ReduceFaultsOfSeed();
    while (best_.plan->size() > kFewFaults && MayGoOn() && ReduceFaultsWithOtherSeeds()) {
      ReduceFaultsOfSeed();
    }
  }

  // What is left may be there by luck: a fault that goes changes all that the seed decides behind it, and a failure that needs two
  // of them does not come back. With some other seed it does.
  bool ReduceFaultsWithOtherSeeds() {
    const uint64_t before = successes_;
    for (size_t piece = (best_.plan->size() + 1) / 2; piece > 0; piece /= 2) {
      Changes changes;
      for (int64_t other = 1; other <= kOtherSeeds; ++other) {
        for (size_t end = best_.plan->size(); end > 0; end -= std::min(end, piece)) {
          const Change without = WithoutPiece(end - std::min(end, piece), end);
          changes.push_back([without, other](Scenario& s) {
            s.seed += other;
            return without(s);
          });
        }
      }
      TryAll("faults, with other seeds", changes);
      if (successes_ > before) return true;
    }
    return false;
  }

  void ReduceFaultsOfSeed() {
    if (best_.plan->empty() || Try("faults", WithoutPiece(0, SIZE_MAX))) return;
    while (best_.plan->size() > 1 && ReducePieces((best_.plan->size() + 1) / 2)) {
    }
    Changes kinds;
    for (const FaultRow& row : kFaultRows) {
      kinds.push_back([kind = row.kind](Scenario& s) {
        return std::erase_if(*s.plan, [kind](const auto& fault) { return fault.kind == kind; }) > 0;
      });
    }
    TryAll("kinds of faults", kinds);
    for (size_t piece = best_.plan->size() / 4; piece > 1 && MayGoOn(); piece /= 2) {
      ReducePieces(piece);
      piece = std::min(piece, best_.plan->size());
    }
    while (ReducePieces(1) && MayGoOn()) {
    }
  }

  // Of a script, which has few. From the back, so that the places of the others stay.
  void ReduceSteps() {
    Changes changes;
    for (const auto list : {&DrillSection::steps, &DrillSection::watchers, &DrillSection::knobs}) {
      for (size_t place = (best_.drill.*list).size(); place-- > 0;) {
        changes.push_back([list, place](Scenario& s) {
          std::vector<std::string>& lines = s.drill.*list;
          lines.erase(lines.begin() + static_cast<std::ptrdiff_t>(place));
          return true;
        });
      }
    }
    TryAll("steps", changes);
  }

  // Of faults that strike several at once.
  void ReduceVictims() {
    for (size_t i = 0; i < best_.plan->size(); ++i) {
      const auto one_less = [i](Scenario& s) {
        faults::PlannedFault& fault = (*s.plan)[i];
        const bool several =
            fault.kind == FaultKind::kKPrimaries || fault.kind == FaultKind::kSwizzle;
        if (!several || fault.amount <= 1) return false;
        --fault.amount;
        return true;
      };
      while (Try("victims", one_less)) {
      }
    }
  }

  // ---- the rest ----

  // Away with each; or else it is named with the one value that it has.
  void ReduceOptions(std::vector<OptionChoice> NodeSection::*options, std::string_view what) {
    const std::vector<OptionChoice> before = best_.node.*options;
    const Drawn drawn = Draw(best_, static_cast<uint64_t>(best_.seed));
    const bool replicas = options == &NodeSection::replica_options;
    const ServerOptions& all = replicas ? drawn.replica_options : drawn.options;
    Changes without, named;
    for (const OptionChoice& choice : before) {
      without.push_back([options, name = choice.name](Scenario& s) {
        return std::erase_if(s.node.*options,
                             [&name](const auto& option) { return option.name == name; }) > 0;
      });
      std::string value;
      for (const auto& [name, drawn_value] : all) {  // the last of a name counts
        if (name == choice.name) value = drawn_value;
      }
      named.push_back([options, name = choice.name, value](Scenario& s) {
        for (OptionChoice& option : s.node.*options) {
          if (option.name != name || option.values.size() < 2) continue;
          option.values = {value};
          return true;
        }
        return false;
      });
    }
    TryAll(what, without);
    TryAll(what, named);
  }

  void ReduceFamilies() {
    Changes changes;
    for (size_t i = 0; i < kFamilies; ++i) {
      changes.push_back([i](Scenario& s) {
        if (s.weights[i] == 0) return false;
        s.weights[i] = 0;
        return std::any_of(std::begin(s.weights), std::end(s.weights),
                           [](int64_t weight) { return weight > 0; });
      });
    }
    TryAll("kinds of commands", changes);
  }

  // Of a cluster's operator and clients: away with each kind.
  void ReduceOrders() {
    Changes changes;
    using Orders = Range ClusterSection::*;
    for (const Orders orders :
         {&ClusterSection::failover_every_ns, &ClusterSection::membership_every_ns,
          &ClusterSection::move_every_ns, &ClusterSection::bump_every_ns,
          &ClusterSection::reshard_every_ns, &ClusterSection::migrate_slots_every_ns}) {
      changes.push_back([orders](Scenario& s) {
        return std::exchange(s.cluster.*orders, Range{0, 0}).high > 0;
      });
    }
    using Share = int64_t ClusterSection::*;
    for (const Share share : {&ClusterSection::replica_reads_percent, &ClusterSection::wait_percent,
                              &ClusterSection::takeover_percent}) {
      changes.push_back([share](Scenario& s) { return std::exchange(s.cluster.*share, 0) > 0; });
    }
    TryAll("orders", changes);
  }

  // The lowest single value, found by halving; a range stays one only if no value of its own will do.
  void ReduceRange(const RangeRow& row) {
    const Range range = row.select(best_);
    if (range.low == range.high && range.low <= 1) return;
    const auto attempt = [&](int64_t value) {
      return Try(row.what, [&row, value](Scenario& s) {
        const size_t ignored = FindIgnoredKeys(s).size();
        row.select(s) = {value, value};
        // Setting a key that the run ignores only adds a warning. Fewer shards than the layout has do make the run smaller.
        return &row.select(s) == &s.cluster.shards || FindIgnoredKeys(s).size() <= ignored;
      });
    };
    const int64_t lowest = std::min<int64_t>(range.low, 1);
    if (attempt(lowest)) return;
    int64_t fails_not = lowest;
    int64_t fails = range.high;
    if (range.low < range.high && !attempt(fails)) return;
    while (fails - fails_not > 1 && MayGoOn()) {
      const int64_t middle = fails_not + (fails - fails_not) / 2;
      (attempt(middle) ? fails : fails_not) = middle;
    }
  }

  // Faults behind the end of the busy time would never happen.
  void ReduceDuration(int64_t step_ns) {
    int64_t fails_not = 0;
    while (best_.duration_ns - fails_not > step_ns && MayGoOn()) {
      const int64_t middle = fails_not + (best_.duration_ns - fails_not) / 2;
      const int64_t length = std::max<int64_t>(middle / kTimeStepNs * kTimeStepNs, kTimeStepNs);
      if (length >= best_.duration_ns) return;
      const bool fails = Try("time", [length](Scenario& s) {
        s.duration_ns = length;
        std::erase_if(*s.plan, [&](const auto& fault) { return fault.at.ns >= length; });
        return true;
      });
      if (!fails) fails_not = middle;
    }
  }

  Scenario best_;
  Scenario confirmed_;  // the best that failed when it was played to its end
  const uint64_t runs_max_;
  CandidatePlayer& player_;
  const std::function<bool(const MinimiseProgress&)>& progress_;
  std::string check_;
  std::string_view trying_;
  std::set<std::string> tried_;  // texts of those that do not fail so
  uint64_t runs_ = 0;
  size_t begun_ = 0;
  uint64_t successes_ = 0;
  uint64_t confirmed_successes_ = 0;
  bool whole_ = false;  // runs do not end with the wanted check
  bool stopped_ = false;
};

}  // namespace

MinimiseResult Minimise(const Scenario& scenario, uint64_t runs_max, CandidatePlayer& player,
                        const std::function<bool(const MinimiseProgress&)>& progress) {
  return Minimiser(scenario, runs_max, player, progress).Run();
}

}  // namespace norn::scenarios
