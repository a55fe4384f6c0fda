// norn-sim explore --exhaustive: the search, its processes and its output.
//
// A Member cannot be copied, so each branch of the search is a fork. Sequences then share the work of their common beginning, and a
// crash costs one branch.

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <functional>
#include <new>
#include <thread>

#include "engine/base/check.h"
#include "scenarios/tools/exhaustive/exhaustive_command.h"
#include "scenarios/tools/exhaustive/shard_world.h"

namespace norn::scenarios {
namespace exhaustive {
namespace {

// At the same moment; during or just after a failover; after the bounded waits.
constexpr auto kDelaysMs = std::to_array<int64_t>({0, 700, 12000});
constexpr size_t kDepthWithRareFaults = 2;
constexpr size_t kRandomDepthMin = 3;
constexpr uint64_t kFailuresShown = 5;  // of each configuration

size_t DepthOf(const ExhaustiveCommand& command) {
  return command.depth != 0 ? command.depth : command.random != 0 ? 8 : 2;
}

// Shared by all processes of a search.
struct SearchCounts {
  std::atomic<uint64_t> served = 0;
  std::atomic<uint64_t> down = 0;  // as shard_recovers allows
  std::atomic<uint64_t> failed = 0;
};

// Leaves out each step without which the same check fails.
std::vector<FaultStep> ShortenFailure(const ShardWorld& failed, Violation& violation) {
  std::vector<FaultStep> steps = failed.played();
  for (size_t at = steps.size(); at > 0; --at) {
    ShardWorld world(failed.config());
    for (size_t i = 0; i < steps.size() && !world.violation(); ++i) {
      if (i != at - 1) world.Play(steps[i]);
    }
    world.Finish();
    if (!world.violation() || world.violation()->check != violation.check) continue;
    steps = world.played();
    violation = *world.violation();
    at = steps.size() + 1;
  }
  return steps;
}

// The sequences of one configuration.
class SequenceSearch {
 public:
  SequenceSearch(const ExhaustiveCommand& command, const ShardConfig& config)
      : command_(command),
        world_(config),
        jobs_(command.jobs != 0 ? command.jobs
                                : std::max(1U, std::thread::hardware_concurrency())) {
    void* const shared = mmap(nullptr, sizeof(SearchCounts), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    CHECK(shared != MAP_FAILED);
    counts_ = new (shared) SearchCounts;
    SetCrashNote(PrintCrash, this);
    std::signal(SIGSEGV, [](int) {
      PrintCrashNote();
      _exit(1);
    });
  }
  ~SequenceSearch() {
    SetCrashNote(nullptr, nullptr);
    munmap(counts_, sizeof(SearchCounts));
  }
  SequenceSearch(const SequenceSearch&) = delete;
  SequenceSearch& operator=(const SequenceSearch&) = delete;

  const SearchCounts& counts() const { return *counts_; }

  // Plays every continuation of the steps so far, including the empty one.
  void Enumerate() {
    for (FaultStep step : NextFaults()) {
      for (const int64_t delay_ms : kDelaysMs) {
        step.wait = delay_ms;
        Fork([&] {
          world_.Play(step);
          Enumerate();
        });
      }
    }
    AwaitChildren(0);
    Finish();
  }

  void Draw(uint64_t sequences, Prng& seeds) {
    for (uint64_t i = 0; i < sequences; ++i) {
      Prng random = seeds.Fork();
      Fork([&] {
        const size_t depth_min = std::min(kRandomDepthMin, DepthOf(command_));
        const size_t depth = depth_min + random.Below(DepthOf(command_) - depth_min + 1);
        while (world_.played().size() < depth && !world_.violation())
          world_.Play(DrawFaultStep(world_.PossibleFaults(), random));
        Finish();
      });
    }
    AwaitChildren(0);
  }

 private:
  std::vector<FaultStep> NextFaults() const {
    const std::vector<FaultStep>& played = world_.played();
    if (world_.violation() || played.size() == DepthOf(command_)) return {};
    std::vector<FaultStep> faults = world_.PossibleFaults();
    if (command_.all_faults || played.size() < kDepthWithRareFaults) return faults;
    if (std::ranges::any_of(played, &FaultStep::is_rare)) return {};
    std::erase_if(faults, std::mem_fn(&FaultStep::is_rare));
    return faults;
  }

  bool IsStopped() const { return command_.first_failure && counts_->failed > 0; }

  void Fork(const std::function<void()>& branch) {
    AwaitChildren(jobs_ - 1);
    if (IsStopped()) return;
    std::fflush(stdout);
    const pid_t child = fork();
    CHECK(child >= 0);
    ++children_;
    if (child != 0) return;
    children_ = 0;
    jobs_ = 1;  // only the first branches run in parallel
    branch();
    _exit(0);
  }

  void AwaitChildren(uint64_t running_max) {
    for (; children_ > running_max; --children_) {
      int status = 0;
      CHECK(wait(&status) > 0);
      if (status == 0) continue;
      ++counts_->failed;
      if (WIFSIGNALED(status))
        fmt::print(stderr, "norn-sim: a branch ended with signal {}\n", WTERMSIG(status));
    }
  }

  void Finish() {
    if (IsStopped()) return;
    const bool serves = world_.Finish();
    if (!world_.violation()) {
      ++(serves ? counts_->served : counts_->down);
    } else if (++counts_->failed <= kFailuresShown) {
      Violation violation = *world_.violation();
      const std::vector<FaultStep> steps = ShortenFailure(world_, violation);
      Print(violation, steps);
    }
  }

  void Print(const Violation& violation, std::span<const FaultStep> steps) const {
    fmt::print(
        "FAIL {0}: {1}\n  replay: {2} explore --exhaustive {3} --seeds {4}..{4}{5} --play '{6}'\n",
        violation.check, violation.detail, command_.program, world_.config().Text(), command_.seed,
        command_.plant.empty() ? "" : " --plant " + command_.plant, SequenceText(steps));
    std::fflush(stdout);
  }

  static void PrintCrash(void* context) {
    const auto& search = *static_cast<const SequenceSearch*>(context);
    search.Print({"crash", "the process has crashed"}, search.world_.played());
  }

  const ExhaustiveCommand& command_;
  ShardWorld world_;
  SearchCounts* counts_ = nullptr;
  uint64_t jobs_;
  uint64_t children_ = 0;
};

std::vector<ShardConfig> ChosenConfigs(const ExhaustiveCommand& command) {
  const auto allows = [](const std::vector<std::string>& names, std::string_view name) {
    return names.empty() || std::ranges::count(names, name) > 0;
  };
  std::vector<ShardConfig> configs;
  for (const std::string& layout : command.layouts) {
    for (size_t storage = 0; storage < kStorageNames.size(); ++storage) {
      for (const bool sync : {false, true}) {
        if (allows(command.persistence, kStorageNames[storage]) &&
            allows(command.replication, sync ? "sync" : "async"))
          configs.push_back({layout, static_cast<Storage>(storage), sync, command.seed});
      }
    }
  }
  return configs;
}

void PrintScope(const ExhaustiveCommand& command) {
  const std::span<const std::string_view> names = kFaultNames;
  const bool has_all =
      command.random != 0 || command.all_faults || DepthOf(command) <= kDepthWithRareFaults;
  const size_t common = has_all ? names.size() : static_cast<size_t>(kFirstRareFault);
  if (command.random != 0) {
    fmt::print(
        "Drawn: {} sequences of up to {} faults on one shard, each followed by a delay or some "
        "protocol steps.\n",
        command.random, DepthOf(command));
  } else {
    fmt::print(
        "Enumerated: every sequence of up to {} faults on one shard, each followed by {} ms.\n",
        DepthOf(command), fmt::join(kDelaysMs, " or "));
  }
  fmt::print("Faults: {}.\n", fmt::join(names.first(common), ", "));
  if (!has_all)
    fmt::print("Only in sequences of up to {} (see --all-faults): {}.\n", kDepthWithRareFaults,
               fmt::join(names.subspan(common), ", "));
  fmt::print(
      "Not enumerated: other delays, and orders of messages (one for each sequence and seed).\n"
      "Not modelled: keys, slot moves, partial partitions, clock faults, forced failovers, "
      "other releases.\n");
}

int RefuseToPlay(std::string_view why) {
  fmt::print(stderr, "norn-sim: --play: {}\n", why);
  return 2;
}

int PlaySequence(std::string_view text, std::span<const ShardConfig> configs) {
  const std::optional<std::vector<FaultStep>> steps = ParseSequence(text);
  if (!steps)
    return RefuseToPlay(fmt::format("a step is like kill0+700 or kill0@3, with one of: {}",
                                    fmt::join(kFaultNames, ", ")));
  if (configs.size() != 1)
    return RefuseToPlay("give one --layout, --persistence and --replication");
  ShardWorld world(configs.front(), [](const std::string& line) {
    fmt::print("{}\n", line);
    std::fflush(stdout);  // the run may crash
  });
  if (!world.Replay(*steps))
    return RefuseToPlay(SequenceText({&steps->at(world.played().size()), 1}) +
                        " cannot happen at that point");
  fmt::print("{}\n",
             world.violation() ? fmt::format("FAIL {}", world.violation()->check) : "passed");
  return world.violation() ? 1 : 0;
}

}  // namespace
}  // namespace exhaustive

int ExhaustiveCommand::Run() const {
  const std::vector<exhaustive::ShardConfig> configs = exhaustive::ChosenConfigs(*this);
  if (!play.empty()) return exhaustive::PlaySequence(play, configs);
  exhaustive::PrintScope(*this);
  Prng seeds(seed);
  uint64_t passed = 0;
  uint64_t failed = 0;
  for (size_t i = 0; i < configs.size() && !(first_failure && failed > 0); ++i) {
    exhaustive::SequenceSearch search(*this, configs[i]);
    random != 0 ? search.Draw((random + i) / configs.size(), seeds) : search.Enumerate();
    const exhaustive::SearchCounts& counts = search.counts();
    fmt::print("{}: {} serve again, {} wait as they may, {} fail\n", configs[i].Text(),
               counts.served.load(), counts.down.load(), counts.failed.load());
    passed += counts.served + counts.down;
    failed += counts.failed;
  }
  fmt::print("{} passed, {} failed\n", passed, failed);
  return failed == 0 ? 0 : 1;
}

}  // namespace norn::scenarios
