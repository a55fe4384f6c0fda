#include "server/scaling/prediction.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <tuple>
#include <vector>
#include "engine/base/check.h"
#include "engine/fiber/spawn.h"
#include "server/scaling/core_model.h"

namespace norn::server {
namespace {

constexpr uint32_t kNodeThreadsMin = 16;
// Costs do not depend on whether a key exists, but only existing keys are copied.
constexpr size_t kFilledKeys = 2000;
constexpr double kCopyReadNs = 30;

class ModelRun final : private JournalListener {
 public:
  ModelRun(const Row& row, const KeySequence& keys, const ModelInput& input)
      : row_(row),
        keys_(keys),
        input_(input),
        model_(std::max(input.busy_threads, kNodeThreadsMin)) {}

  Prediction Run() {
    model_.Run([this] {
      StartNode();
      main_ = executor().Self();
      Prng prng(2);
      for (size_t i = 0; i < input_.busy_threads * kClientsPerThread; ++i) {
        PostCall(executor(), i % input_.busy_threads, [this, at = prng.Below(keys_.size())] {
          SpawnFiber(executor(), [this, at] { RunClient(at); });
        });
      }
      while (clients_ > 0) executor().Park(Instant::Never());
    });
    CHECK(samples_.size() == 2);
    const auto& [first, last] = std::tie(samples_[0], samples_[1]);
    const double operations = static_cast<double>(last.commands - first.commands) / row_.commands;
    return {.rate = operations / (last.at - first.at).seconds(),
            .parks = static_cast<double>(last.parks - first.parks) / operations,
            .copy_hits = static_cast<double>(last.copy_hits - first.copy_hits) / operations};
  }

 private:
  struct Sample {
    Instant at;
    uint64_t commands = 0;
    uint64_t parks = 0;
    uint64_t copy_hits = 0;
  };

  env::Executor& executor() { return model_.executor(); }
  static Duration Nanos(double ns) { return Duration::Nanos(static_cast<int64_t>(ns)); }
  double HeldNs() const { return static_cast<double>(input_.cost.ns) * row_.held_share; }

  void StartNode() {
    node_ = std::make_unique<Node>(
        model_, ConfigFor(static_cast<uint32_t>(executor().Count()), "/", false), HostFacts{});
    for (uint32_t i = 0; i < node_->executor_count(); ++i)
      node_->state(i).condition.loading = false;
    Client client(*node_);
    client.Fill(kFilledKeys);
    node_->write_throttle().SetLimit(input_.write_limit);
    if (input_.journal_cost > Duration()) {
      node_->journal().Listen(this);
      node_->journal_switch().Set(JournalSwitch::Reader::kStream, true);
      client.Run(Requests(row_, keys_, 0).Next());
      node_->journal().Settle();
      if (journal_bytes_ > 0)
        journal_ns_per_byte_ = static_cast<double>(input_.journal_cost.ns) * kPipeline /
                               static_cast<double>(journal_bytes_);
    }
    // A command is counted while its tokens are held, so that is when its cost falls due.
    model_.SetWork([this](size_t executor) {
      const ExecutorStats& stats = node_->state(static_cast<uint32_t>(executor)).stats;
      return Nanos(static_cast<double>(stats.commands_processed) * HeldNs() / row_.commands -
                   static_cast<double>(stats.hot_copy_hits) *
                       std::max(HeldNs() / row_.keys - kCopyReadNs, 0.0));
    });
  }

  void OnEffects(DbIndex /*db*/, std::string_view resp) override {
    journal_bytes_ += resp.size();
    model_.Spend(Nanos(journal_ns_per_byte_ * static_cast<double>(resp.size())));
  }
  bool repeats_messages() const override { return false; }

  void RunClient(size_t at) {
    Client client(*node_);
    Requests requests(row_, keys_, at);
    const size_t warm_up = input_.busy_threads * input_.operations / kPipeline / 2;
    while (samples_.size() < 2) {
      model_.Spend((input_.cost - Nanos(HeldNs())) * kPipeline);
      client.Run(requests.Next());
      ++pipelines_;
      if (pipelines_ == warm_up || pipelines_ == 3 * warm_up) TakeSample();
      if (journal_bytes_ > 0) node_->answer_gate().Await({.replicas = true});
      node_->write_throttle().Pace(node_->state(static_cast<uint32_t>(executor().Current())),
                                   client.session());
      executor().Yield();
    }
    if (--clients_ == 0) PostCall(executor(), 0, [this] { executor().Wake(main_); });
  }

  void TakeSample() {
    Sample sample{.at = model_.clock().Now(), .parks = ParksOf(*node_)};
    for (uint32_t i = 0; i < node_->executor_count(); ++i) {
      sample.commands += node_->state(i).stats.commands_processed;
      sample.copy_hits += node_->state(i).stats.hot_copy_hits;
    }
    samples_.push_back(sample);
  }

  const Row& row_;
  const KeySequence& keys_;
  const ModelInput input_;
  CoreModel model_;
  std::unique_ptr<Node> node_;
  size_t journal_bytes_ = 0;
  double journal_ns_per_byte_ = 0;
  env::FiberId main_;
  size_t clients_ = input_.busy_threads * kClientsPerThread;  // that run
  size_t pipelines_ = 0;
  std::vector<Sample> samples_;
};

}  // namespace

Prediction Predict(const Row& row, const KeySequence& keys, const ModelInput& input) {
  return std::make_unique<ModelRun>(row, keys, input)->Run();
}

}  // namespace norn::server
