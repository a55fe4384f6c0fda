// The simulated world passes the contract of failing networks and machines, as Linux does.

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "engine/env/env_contract_hosts.h"
#include "sim/world.h"

namespace norn::sim {
namespace {

using env::Blockage;
using env::Packets;

void ServeEcho(env::Env& env) {
  const auto listener = env.network().Listen("0.0.0.0:7", {}).value();
  for (;;) {
    const auto stream = listener->Accept().value();
    while (env::WriteAll(*stream, env::ReadUpTo(*stream, 1)) == env::IoCode::kOk &&
           stream->Read({}, Instant::Never()).ok()) {
    }
  }
}

class SimHosts : public env::TwoHosts {
 public:
  explicit SimHosts(uint64_t seed) : world_({.seed = seed}) {
    NodeOptions options;
    options.executors.stack_bytes = size_t{512} * 1024;
    near_ = world_.AddNode(options);
    far_ = world_.AddNode(options);
  }

  int Run(std::function<void(env::Env&)> start) override {
    world_.Start(far_, ServeEcho);
    world_.RunFor(Duration::Millis(1));
    world_.Start(near_, std::move(start));
    world_.RunUntil([&] { return near_->state() == NodeState::kDown; },
                    Instant{0} + Duration::Seconds(3600));
    return near_->exit_code().value_or(-1);
  }

  std::string EchoAddress() override { return far_->ip() + ":7"; }
  std::string ClosedAddress() override { return far_->ip() + ":9"; }

  void Block(Packets packets, Blockage blockage) override {
    constexpr std::array kVerdicts = {Verdict::kDrop, Verdict::kReset, Verdict::kReject};
    const auto row = static_cast<size_t>(blockage);
    const LinkOptions blocked{
        .blocked = true,
        .verdict = row < kVerdicts.size() ? kVerdicts[row] : Verdict::kUnreachable};
    const bool is_outbound = packets == Packets::kOutbound;
    SetLinks(is_outbound ? blocked : LinkOptions(), is_outbound ? LinkOptions() : blocked);
  }
  void Heal() override { SetLinks({}, {}); }

  void PauseEcho() override {
    Outside([this] { world_.Pause(far_); });
  }
  void ResumeEcho() override {
    Outside([this] { world_.Resume(far_); });
  }
  void KillEcho() override {
    Outside([this] { world_.Crash(far_); });
  }
  void Stop(Duration span) override {
    Outside([this, span] {
      world_.Pause(near_);
      world_.After(span, [this] { world_.Resume(near_); });
    });
  }
  // The step `suspend` of a scenario adds only the silence of the links.
  void Suspend(Duration span) override { Stop(span); }

 private:
  void Outside(std::function<void()> call) {
    world_.After(Duration(), std::move(call));
    env::Sleep(*near_, Duration::Millis(1));
  }
  void SetLinks(const LinkOptions& outbound, const LinkOptions& inbound) {
    Outside([&] {
      world_.fabric().SetLink(near_->index(), far_->index(), outbound);
      world_.fabric().SetLink(far_->index(), near_->index(), inbound);
    });
  }

  World world_;
  Node* near_ = nullptr;
  Node* far_ = nullptr;
};

template <uint64_t kSeed>
std::unique_ptr<env::TwoHosts> MakeSimHosts() {
  return std::make_unique<SimHosts>(kSeed);
}

}  // namespace
}  // namespace norn::sim

namespace norn::env {

INSTANTIATE_TEST_SUITE_P(Sim, HostsContract,
                         ::testing::Values(&sim::MakeSimHosts<1>, &sim::MakeSimHosts<2>,
                                           &sim::MakeSimHosts<3>));

}  // namespace norn::env
