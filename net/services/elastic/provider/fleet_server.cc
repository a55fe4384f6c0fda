#include "net/services/elastic/provider/fleet_server.h"

#include <fmt/format.h>

#include <utility>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"
#include "engine/fiber/wait_queue.h"
#include "net/services/elastic/provider/fleet_protocol.h"
#include "net/wire/accept_loop.h"

namespace norn::net::elastic {
namespace {

constexpr Duration kFleetCallerPatience = Duration::Seconds(2);
constexpr size_t kFleetCallersMax = 64;

}  // namespace

struct FleetServer::State {
  State(env::Env& env, Setup setup)
      : env(env), setup(std::move(setup)), life(env.entropy().Next()), turn(env.executor()) {}

  void Serve(env::Stream& stream);
  absl::StatusOr<Fleet> Answer(const FleetRequest& request);
  absl::Status Resize(const FleetRequest& request);
  std::string Version() const { return fmt::format("{:016x}-{}", life, changes); }
  Instant Deadline() const { return env.clock().Now() + kFleetCallerPatience; }

  env::Env& env;
  Setup setup;          // with the present size
  const uint64_t life;  // so that no version from an earlier process matches
  uint64_t changes = 0;
  std::weak_ptr<env::Listener> listener;  // its fiber owns it
  std::string address;
  size_t callers = 0;
  bool resizing = false;
  bool stopped = false;
  WaitQueue turn;
};

void FleetServer::State::Serve(env::Stream& stream) {
  const Instant deadline = Deadline();
  const std::string nonce = NewLoginNonce(env.entropy());
  if (!WriteFleetFrame(stream, nonce, deadline)) return;
  const std::optional<std::string> frame = ReadFleetFrame(stream, kFleetRequestBytesMax, deadline);
  if (!frame || frame->size() < kLoginNonceBytes || stopped) return;
  const std::string_view bytes = *frame;
  const FleetSeal seal{setup.secret, nonce, bytes.substr(0, kLoginNonceBytes)};
  const auto message = seal.Open(LoginSide::kConnects, bytes.substr(kLoginNonceBytes));
  const std::optional<FleetRequest> request = message ? DecodeFleetRequest(*message) : std::nullopt;
  if (!request) return;
  const std::string response = EncodeFleetResponse(Answer(*request));
  WriteFleetFrame(stream, seal.Close(LoginSide::kAccepts, response), Deadline());
}

absl::StatusOr<Fleet> FleetServer::State::Answer(const FleetRequest& request) {
  if (request.size) {
    if (absl::Status resized = Resize(request); !resized.ok()) return resized;
  }
  Fleet fleet{.size = setup.size, .version = Version(), .name = setup.name, .zones = {}};
  for (uint32_t number = 0; setup.zone_of && !stopped && number < fleet.size; ++number) {
    std::string zone = setup.zone_of(number);
    if (!zone.empty()) fleet.zones[number] = std::move(zone);
  }
  return fleet;
}

absl::Status FleetServer::State::Resize(const FleetRequest& request) {
  while (resizing) turn.Wait(Instant::Never());
  if (stopped) return absl::UnavailableError("the provider is stopping");
  if (request.version != Version()) return absl::AbortedError("the size has changed meanwhile");
  if (*request.size > setup.size_max) {
    return absl::OutOfRangeError(fmt::format("the provider has room for {} nodes", setup.size_max));
  }
  resizing = true;
  absl::Status resized = setup.resize(*request.size);
  resizing = false;
  turn.WakeAll();
  if (!resized.ok()) return resized;
  setup.size = *request.size;
  ++changes;
  return resized;
}

FleetServer::FleetServer(env::Env& env, Setup setup)
    : state_(std::make_shared<State>(env, std::move(setup))) {
  CHECK(!state_->setup.secret.empty());
  CHECK(state_->setup.size_max <= kFleetSizeMax);
}

FleetServer::~FleetServer() { Stop(); }

absl::Status FleetServer::Start(std::string_view address) {
  auto listening = state_->env.network().Listen(address, {});
  if (!listening.ok()) return listening.status();
  const std::shared_ptr<env::Listener> listener = *std::move(listening);
  state_->listener = listener;
  state_->address = listener->LocalAddress();
  SpawnFiber(state_->env.executor(), [state = state_, listener] {
    RunAcceptLoop(state->env, *listener, [&state](const std::shared_ptr<env::Stream>& stream) {
      if (state->callers == kFleetCallersMax) return;
      ++state->callers;
      SpawnFiber(state->env.executor(), [state, stream] {
        state->Serve(*stream);
        --state->callers;
      });
    });
  });
  return absl::OkStatus();
}

void FleetServer::Stop() {
  state_->stopped = true;
  if (const std::shared_ptr<env::Listener> listener = state_->listener.lock()) listener->Close();
}

std::string FleetServer::address() const {
  CHECK(!state_->address.empty());
  return state_->address;
}

uint32_t FleetServer::size() const { return state_->setup.size; }

void FleetServer::SetSize(uint32_t size) {
  state_->setup.size = size;
  ++state_->changes;
}

}  // namespace norn::net::elastic
