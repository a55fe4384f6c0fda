#include "scenarios/testbed/workloads/fleet/machines.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/check.h"
#include "scenarios/testbed/operations/steps/data_files.h"

namespace norn::scenarios::workloads {
namespace {

constexpr std::string_view kFleetName = "shop";
constexpr int kProviderPort = 7000;
constexpr Duration kMachineLook = Duration::Millis(50);
// Between SIGTERM and SIGKILL.
constexpr Duration kReleaseGrace = Duration::Seconds(5);
constexpr size_t kGiftNodes = 2;

std::string ZoneName(size_t zone) { return fmt::format("zone-{}", zone); }

}  // namespace

Machines::Machines(Stage& stage, Hooks hooks)
    : stage_(stage),
      site_(stage.site),
      hooks_(std::move(hooks)),
      own_(site_.own_machine()),
      secret_(site_.Option("cluster-secret", "the secret of this fleet")),
      is_asked_(site_.Option("elastic-provider", "local") == "local"),
      tells_zones_(is_asked_ && site_.prng().OneIn(2)),
      machines_(static_cast<size_t>(site_.scenario().fleet.machines)),
      size_(site_.settings().layout.nodes()),
      size_peak_(size_) {}

std::string Machines::NameOf(size_t node) { return fmt::format("{}-{}", kFleetName, node); }

size_t Machines::ZoneOf(size_t node) const {
  return node % static_cast<size_t>(site_.scenario().node.zones);
}

std::vector<size_t> Machines::Neighbours() const {
  std::vector<size_t> neighbours;
  for (size_t node = site_.nodes(); node < site_.settings().hosts.size(); ++node) {
    neighbours.push_back(node);
  }
  return neighbours;
}

// ---- the start ----

void Machines::Begin() {
  Configure();
  RenewSeeds();
  LimitLinks();
  if (is_asked_) Listen();
  for (size_t node = size_; node < count(); ++node) site_.SetPresent(node, false);
  std::vector<size_t> first = site_.PresentNodes();
  for (const size_t node : Neighbours()) first.push_back(node);
  site_.Together(first.size(), [&](size_t i) { site_.Start(first[i]); });
}

void Machines::Configure() {
  for (size_t node = 0; node < site_.settings().hosts.size(); ++node) {
    ServerHost& host = site_.host(node);
    const bool ours = node < site_.nodes();
    const size_t number = ours ? node : node - site_.nodes();
    host.node()->executors().MeasureBusyTime();
    host.SetOption("cluster-secret", secret_);
    host.SetOption("cluster-name", ours ? std::string(kFleetName) : "other");
    host.SetOption("cluster-founders", std::to_string(ours ? site_.founders() : 1));
    host.SetOption("cluster-announce-human-nodename",
                   ours && site_.is_proxy(node) ? fmt::format("proxy{}", node) : NameOf(number));
    if (!ours || !tells_zones_) host.SetOption("availability-zone", ZoneName(ZoneOf(number)));
    host.SetOption("elastic-provider", ours && is_asked_ ? "local" : "none");
    if (!ours) host.SetOption("elastic-shards", "1");
    if (!ours || !is_asked_) continue;
    host.SetOption("elastic-provider-address", fmt::format("{}:{}", own_.ip(), kProviderPort));
  }
}

void Machines::RenewSeeds() {
  const auto ip = [this](size_t node) { return site_.host(node).node()->ip(); };
  const std::vector<size_t> neighbours = Neighbours();
  Words ours;
  for (size_t node = 0; node < site_.founders(); ++node) ours.push_back(ip(node));
  if (!neighbours.empty()) ours.push_back(ip(neighbours[0]));
  for (size_t node = 0; node < site_.nodes(); ++node) {
    site_.host(node).SetOption("cluster-seeds", fmt::format("{}", fmt::join(ours, " ")));
  }
  for (const size_t node : neighbours) {
    site_.host(node).SetOption("cluster-seeds", ip(neighbours[0]) + " " + ip(0));
  }
}

void Machines::LimitLinks() {
  const auto limit = static_cast<uint64_t>(site_.scenario().fleet.link_bytes_per_second);
  if (limit == 0) return;
  site_.Outside([&] {
    sim::Fabric& fabric = site_.world().fabric();
    sim::LinkOptions options = fabric.options().link;
    options.bytes_per_second = limit;
    std::vector<sim::Fabric::LinkSetting> links;
    for (size_t from = 0; from < count(); ++from) {
      for (size_t to = 0; to < count(); ++to) {
        if (from == to) continue;
        links.push_back(
            {site_.host(from).node()->index(), site_.host(to).node()->index(), options});
      }
    }
    fabric.SetLinks(links);
  });
}

// ---- requests ----

void Machines::Listen() {
  net::elastic::FleetServer::Setup setup;
  setup.secret = secret_;
  setup.name = kFleetName;
  setup.size = static_cast<uint32_t>(size_);
  setup.size_max = static_cast<uint32_t>(count());
  setup.resize = [this](uint32_t size) { return Request(size); };
  if (tells_zones_) setup.zone_of = [this](uint32_t node) { return ZoneName(ZoneOf(node)); };
  server_.emplace(own_.env(), std::move(setup));
  CHECK(server_->Start(fmt::format("*:{}", kProviderPort)).ok());
}

bool Machines::Is(const std::string& how) const {
  const auto until = misbehaves_until_.find(how);
  return until != misbehaves_until_.end() && site_.Now() < until->second;
}

absl::Status Machines::Request(size_t size) {
  if (Is("refuses")) return absl::ResourceExhaustedError("the quota is used up");
  in_request_ = true;
  while (Is("slow")) site_.Sleep(kMachineLook);
  in_request_ = false;
  gift_.reset();
  if (Is("generous") && size > size_) gift_ = std::min(size + kGiftNodes, count());
  Resize(size);
  return absl::OkStatus();
}

void Machines::Resize(size_t size) {
  CHECK(size <= count());
  stage_.Tell(fmt::format("the provider goes from {} to {} nodes", size_, size));
  if (size < size_) hooks_.before_release(size);
  for (size_t node = size; node < size_; ++node) Withdraw(node, Doom::kReleased);
  for (size_t node = size_; node < size; ++node) {
    const Duration takes = Duration::Nanos(site_.scenario().fleet.arrival_ns.Draw(site_.prng()));
    machines_[node].due = std::max(machines_[node].due, site_.Now() + takes);
  }
  size_ = size;
  size_peak_ = std::max(size_peak_, size);
  resized_at_ = site_.Now();
}

void Machines::Provide(size_t size) {
  while (in_request_) site_.Sleep(kMachineLook);
  Resize(std::clamp(size, site_.founders(), count()));
  if (server_) server_->SetSize(static_cast<uint32_t>(size_));
}

bool Machines::Misbehave(const std::string& how, Duration lasts) {
  const bool away = how == "away";
  if (Is(how) || (away && !server_)) return false;
  while (away && in_request_) site_.Sleep(kMachineLook);
  misbehaves_until_[how] = site_.Now() + lasts;
  if (away) server_.reset();
  for (const Instant until = site_.Now() + lasts; site_.Now() < until || (gift_ && !away);) {
    site_.Sleep(kMachineLook);
    if (const std::optional<size_t> gift = std::exchange(gift_, std::nullopt)) Provide(*gift);
  }
  if (away && !server_) Listen();
  return true;
}

// ---- machines ----

void Machines::Withdraw(size_t node, Doom doom) {
  if (!site_.is_present(node)) return;
  site_.SetPresent(node, false);
  machines_[node].doom = doom;
  hooks_.gone(node);
}

void Machines::Lose(size_t node, Duration lasts) {
  machines_[node].due = site_.Now() + lasts;
  Withdraw(node, Doom::kLost);
}

void Machines::CloseZone(size_t zone, Instant until) {
  for (size_t node = 0; node < count(); ++node) {
    if (ZoneOf(node) == zone) machines_[node].due = std::max(machines_[node].due, until);
  }
}

void Machines::Destroy(size_t node) {
  ServerHost& host = site_.host(node);
  const bool lost = std::exchange(machines_[node].doom, Doom::kNone) == Doom::kLost;
  if (!lost && host.serving()) {
    const auto answered = std::make_shared<bool>(false);
    site_.Outside([&] { host.Stop([answered](bool) { *answered = true; }); });
    const Instant until = site_.Now() + kReleaseGrace;
    while (!*answered && site_.Now() < until) site_.Sleep(kMachineLook);
  }
  site_.Outside([&] {
    if (lost || host.node()->state() != sim::NodeState::kDown) host.Crash({.host_alive = !lost});
  });
}

void Machines::Arrive(size_t node) {
  ServerHost& host = site_.host(node);
  PrepareEmptyDisk(site_, node);
  stage_.Tell(fmt::format("node{} arrives as {}", node, NameOf(node)));
  stage_.was_replica[node] = false;
  site_.SetPresent(node, true);
  site_.Outside([&host] {
    host.disk().Wipe();
    host.Start();
  });
  while (host.prepares()) site_.Sleep(Duration::Millis(1));
}

void Machines::Run(size_t node) {
  const Machine& machine = machines_[node];
  for (; !ended_; site_.Sleep(kMachineLook)) {
    const bool doomed = machine.doom != Doom::kNone;
    const bool arrives =
        node < size_ && !site_.is_present(node) && site_.Now() >= machine.due && !Is("late");
    if ((!doomed && !arrives) || !stage_.stopped.insert(node).second) continue;
    doomed ? Destroy(node) : Arrive(node);
    stage_.stopped.erase(node);
  }
}

void Machines::End() {
  while (in_request_) site_.Sleep(kMachineLook);
  server_.reset();
  ended_ = true;
}

}  // namespace norn::scenarios::workloads
