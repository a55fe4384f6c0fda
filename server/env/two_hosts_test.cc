// The real world passes the contract of failing networks and machines. Each host is a network
// namespace, a veth pair joins them, and nftables gives the verdicts. That needs root.

#include <arpa/inet.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/check.h"
#include "engine/env/env_contract_hosts.h"
#include "server/env/real_env.h"

namespace {
std::atomic<int64_t> suspended_s{0};
}  // namespace

// Stands in for a suspend of this machine, which every clock counts but the monotonic ones.
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {  // NOLINT
  static const auto kNext =
      reinterpret_cast<int (*)(clockid_t, timespec*)>(dlsym(RTLD_NEXT, "clock_gettime"));
  const int result = kNext(clock, time);
  if (clock == CLOCK_BOOTTIME || clock == CLOCK_REALTIME) time->tv_sec += suspended_s;
  return result;
}

namespace norn::server {
namespace {

using env::Blockage;
using env::Packets;

constexpr uint16_t kEchoPort = 7;

bool RunShell(const std::string& line) {
  return std::system(("PATH=$PATH:/usr/sbin:/sbin; " + line).c_str()) == 0;  // NOLINT
}

// Makes only system calls, as the child of a process that may have threads must.
[[noreturn]] void ServeEcho(int listener) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (;;) {
    const int fd = accept(listener, nullptr, nullptr);
    for (char byte = 0; read(fd, &byte, 1) == 1 && send(fd, &byte, 1, MSG_NOSIGNAL) == 1;) {
    }
    close(fd);
  }
}

class RealHosts : public env::TwoHosts {
 public:
  explicit RealHosts(bool uses_ring) : uses_ring_(uses_ring) {}
  ~RealHosts() override {
    if (echo_ > 0) RealHosts::KillEcho();
    if (far_ >= 0) CHECK(setns(home_, CLONE_NEWNET) == 0);
    close(far_);
    close(home_);
    suspended_s = 0;
  }
  RealHosts(const RealHosts&) = delete;
  RealHosts& operator=(const RealHosts&) = delete;

  std::string Lacks() override {
    if (!RunShell("for program in ip nft nsenter; do command -v $program || exit; done >/dev/null"))
      return "needs ip, nft and nsenter";
    return RunShell("unshare -n true 2>/dev/null") ? "" : "needs the right to make a namespace";
  }

  int Run(std::function<void(env::Env&)> start) override {
    CHECK(unshare(CLONE_NEWNET) == 0);
    far_ = OpenNamespace();
    StartEcho();
    CHECK(unshare(CLONE_NEWNET) == 0);
    Near(fmt::format("ip link add near type veth peer name far netns {}", echo_));
    Far("ip addr add 10.0.0.2/24 dev far && ip link set far up");
    Near("ip link set lo up && ip addr add 10.0.0.1/24 dev near && ip link set near up");
    Near("ip ntable change name arp_cache dev near retrans 100");
    RealEnvOptions options;
    options.stack_bytes = size_t{256} * 1024;
    options.ring = {.allowed = uses_ring_ && SocketRing::Probe().ok(), .after_short_reads = 1};
    return RealEnv(options).Run(std::move(start));
  }

  std::string EchoAddress() override { return fmt::format("10.0.0.2:{}", kEchoPort); }
  std::string ClosedAddress() override { return "10.0.0.2:9"; }

  void Block(Packets packets, Blockage blockage) override {
    if (blockage == Blockage::kInterfaceDown) return Near("ip link set near down");
    if (blockage == Blockage::kNoRoute) return Near("ip route del 10.0.0.0/24");
    if (blockage == Blockage::kNoArpReply) {
      Far("ip link set far arp off");
      return Near("ip neigh flush dev near");
    }
    // By Blockage.
    constexpr auto kVerdicts = std::to_array<std::string_view>(
        {"drop", "reject with tcp reset", "reject", "reject with icmp type host-unreachable"});
    const std::string rule = fmt::format(
        "nft 'table ip t {{ chain c {{ type filter hook input priority 0; ip protocol tcp {}; }}; "
        "}}'",
        kVerdicts.at(static_cast<size_t>(blockage)));
    packets == Packets::kOutbound ? Far(rule) : Near(rule);
  }
  void Heal() override {
    Far("nft flush ruleset && ip link set far arp on");
    Near("nft flush ruleset && ip link set near up && ip route replace 10.0.0.0/24 dev near");
  }

  void PauseEcho() override { SignalEcho(SIGSTOP, WUNTRACED); }
  void ResumeEcho() override { SignalEcho(SIGCONT, WCONTINUED); }
  void KillEcho() override {
    SignalEcho(SIGKILL, 0);
    echo_ = 0;
  }
  void Stop(Duration span) override {
    Near(fmt::format("kill -STOP {0}; sleep {1}; kill -CONT {0}", getpid(), span.seconds()));
  }
  void Suspend(Duration span) override { suspended_s += span.millis() / 1000; }

 private:
  static int OpenNamespace() { return open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC); }
  static void Near(const std::string& line) { EXPECT_TRUE(RunShell(line)) << line; }
  void Far(const std::string& line) const {
    Near(fmt::format("nsenter --net=/proc/{}/fd/{} sh <<'END'\n{}\nEND", getpid(), far_, line));
  }

  void StartEcho() {
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in any = {};
    any.sin_family = AF_INET;
    any.sin_port = htons(kEchoPort);
    CHECK(bind(listener, reinterpret_cast<const sockaddr*>(&any), sizeof(any)) == 0);
    CHECK(listen(listener, SOMAXCONN) == 0);
    echo_ = fork();
    if (echo_ == 0) ServeEcho(listener);
    close(listener);
  }
  void SignalEcho(int signal, int awaited) const {
    CHECK(echo_ > 0 && kill(echo_, signal) == 0);
    CHECK(waitpid(echo_, nullptr, awaited) == echo_);
  }

  const bool uses_ring_;
  const int home_ = OpenNamespace();
  int far_ = -1;
  pid_t echo_ = 0;
};

template <bool kUsesRing>
std::unique_ptr<env::TwoHosts> MakeRealHosts() {
  return std::make_unique<RealHosts>(kUsesRing);
}

}  // namespace
}  // namespace norn::server

namespace norn::env {

INSTANTIATE_TEST_SUITE_P(Real, HostsContract,
                         ::testing::Values(&server::MakeRealHosts<false>,
                                           &server::MakeRealHosts<true>));

}  // namespace norn::env
