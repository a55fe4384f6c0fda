#include "scenarios/testbed/workloads/standby/balancer.h"

#include <fmt/format.h>

#include <array>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"

namespace norn::scenarios::workloads {

struct Balancer::State : std::enable_shared_from_this<State> {
  struct Pair {
    std::unique_ptr<env::Stream> client;
    std::unique_ptr<env::Stream> target;
    bool is_feed = false;
    bool is_closed = false;

    void Close() {
      is_closed = true;
      client->Close();
      if (target != nullptr) target->Close();
    }
  };

  State(Site& on, Targets first) : site(on), targets(std::move(first)) {}

  void CloseAll() {
    for (const std::weak_ptr<Pair>& known : std::exchange(pairs, {})) {
      if (const std::shared_ptr<Pair> pair = known.lock()) pair->Close();
    }
  }

  void Accept() {
    for (auto client = listener->Accept(); client.ok(); client = listener->Accept()) {
      const auto pair = std::make_shared<Pair>(Pair{.client = *std::move(client), .target = {}});
      pairs.push_back(pair);
      SpawnFiber(site.env().executor(), [self = shared_from_this(), pair] { self->Serve(pair); });
    }
  }

  void Serve(const std::shared_ptr<Pair>& pair) {
    constexpr Duration kConnectTimeout = Duration::Millis(500);
    const std::vector<std::string> among = is_cut ? std::vector<std::string>() : targets();
    if (among.empty()) return;
    auto target = site.env().network().Connect(among[site.prng().Below(among.size())],
                                               site.Now() + kConnectTimeout);
    if (!target.ok() || pair->is_closed) return;
    pair->target = *std::move(target);
    SpawnFiber(site.env().executor(), [self = shared_from_this(), pair] {
      self->Copy(*pair, *pair->target, *pair->client);
    });
    Copy(*pair, *pair->client, *pair->target);
  }

  void Copy(Pair& pair, env::Stream& from, env::Stream& to) {
    constexpr size_t kKeptBytes = 4;  // of the last read, since a read may split a word
    const bool is_request = &from == pair.client.get();
    std::array<char, 8192> buffer{};
    std::string requests;
    for (;;) {
      const env::IoResult read = from.Read(buffer, Instant::Never());
      if (read.code == env::IoCode::kEof) return to.ShutdownWrite();
      if (!read.ok()) return pair.Close();
      std::string_view bytes(buffer.data(), read.bytes);
      if (is_request && !pair.is_feed) {
        requests = requests.substr(requests.size() - std::min(requests.size(), kKeptBytes));
        pair.is_feed = requests.append(bytes).contains("PSYNC");
      }
      while (!is_request && pair.is_feed && stalls_feeds && !pair.is_closed)
        site.Sleep(Duration::Millis(20));
      while (!bytes.empty()) {
        const env::IoResult written = to.Write({bytes.data(), bytes.size()}, Instant::Never());
        if (!written.ok()) return pair.Close();
        bytes.remove_prefix(written.bytes);
      }
    }
  }

  Site& site;
  Targets targets;
  std::unique_ptr<env::Listener> listener;
  std::vector<std::weak_ptr<Pair>> pairs;
  bool is_cut = false;
  bool stalls_feeds = false;
};

Balancer::Targets Balancer::EndpointsOf(std::vector<const ServerHost*> hosts, std::string port) {
  return [hosts = std::move(hosts), port = std::move(port)] {
    std::vector<std::string> addresses;
    for (const ServerHost* const host : hosts) {
      if (host->serving() && host->node()->state() == sim::NodeState::kRunning)
        addresses.push_back(fmt::format("{}:{}", host->node()->ip(), port));
    }
    return addresses;
  };
}

Balancer::Balancer(Site& site, uint16_t port, Targets targets)
    : ip_(site.own_machine().ip()),
      port_(std::to_string(port)),
      state_(std::make_shared<State>(site, std::move(targets))) {
  auto listener = site.env().network().Listen(address(), {});
  CHECK(listener.ok());
  state_->listener = *std::move(listener);
  SpawnFiber(site.env().executor(), [state = state_] { state->Accept(); });
}

Balancer::~Balancer() {
  state_->listener->Close();
  state_->CloseAll();
}

void Balancer::SetTargets(Targets targets) {
  state_->targets = std::move(targets);
  state_->CloseAll();
}

void Balancer::SetCut(bool is_cut) {
  state_->is_cut = is_cut;
  state_->CloseAll();
}

void Balancer::StallFeeds(bool stalls) { state_->stalls_feeds = stalls; }

}  // namespace norn::scenarios::workloads
