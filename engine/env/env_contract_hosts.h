#pragma once
// The contract of an Env whose network or machine fails: which errors it reports, what a stream
// shows, and how its clocks go on. Leases rely on each of these claims (engine/cluster/vote/lease.h).
//
// A world has two hosts. The claims run on the near one. The far one has an echo server.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "engine/env/env_contract_fixture.h"

namespace norn::env {

// The first four are verdicts of a firewall. The others lie at the near host, and block both ways.
enum class Blockage : uint8_t {
  kDrop,
  kReset,
  kPortUnreachable,
  kHostUnreachable,
  kInterfaceDown,
  kNoRoute,
  kNoArpReply,
};
enum class Packets : uint8_t { kOutbound, kInbound };

// Made afresh for every test. All calls but the first two come from the claim, and may park.
class TwoHosts {
 public:
  virtual ~TwoHosts() = default;

  // Returns what this machine lacks for the world, or "".
  virtual std::string Lacks() { return ""; }
  // As ContractWorld::Run, with one executor.
  virtual int Run(std::function<void(Env&)> start) = 0;

  virtual std::string EchoAddress() = 0;
  // Returns an address of the far host at which nothing listens.
  virtual std::string ClosedAddress() = 0;
  virtual void Block(Packets packets, Blockage blockage) = 0;
  virtual void Heal() = 0;
  // The echo server gets SIGSTOP, SIGCONT or SIGKILL.
  virtual void PauseEcho() = 0;
  virtual void ResumeEcho() = 0;
  virtual void KillEcho() = 0;
  // The near process is stopped, or its machine suspended, for at least that long.
  virtual void Stop(Duration span) = 0;
  virtual void Suspend(Duration span) = 0;
};

class HostsContract : public ::testing::TestWithParam<std::unique_ptr<TwoHosts> (*)()> {
 protected:
  // Bounds a wait for something that comes, and one for something that must not.
  static constexpr Duration kArrivesWithin = Duration::Seconds(30);
  static constexpr Duration kSilence = Duration::Millis(150);
  static constexpr std::array kSilentVerdicts = {Blockage::kDrop, Blockage::kPortUnreachable,
                                                 Blockage::kHostUnreachable};

  void SetUp() override {
    // reason: real hosts are network namespaces, which an unprivileged container may forbid.
    // owner: engine/env
    if (const std::string lacks = hosts_->Lacks(); !lacks.empty()) GTEST_SKIP() << lacks;
  }
  void Run(const std::function<void()>& claim) {
    const auto start = [&](Env& env) {
      env_ = &env;
      claim();
      env.Exit(0);
    };
    EXPECT_EQ(hosts_->Run(start), 0);
  }

  Instant In(Duration span) { return env_->clock().Now() + span; }
  absl::StatusCode ConnectCode(const std::string& address, Duration within = kArrivesWithin) {
    return env_->network().Connect(address, In(within)).status().code();
  }
  // Returns a stream on which the server has echoed a byte.
  std::unique_ptr<Stream> Echoed() {
    auto stream = env_->network().Connect(hosts_->EchoAddress(), In(kArrivesWithin)).value();
    EXPECT_EQ(Exchange(*stream), IoCode::kOk);
    return stream;
  }
  IoCode ReadByte(Stream& stream, Duration within = kArrivesWithin) {
    std::array<char, 1> byte = {};
    return stream.Read(byte, In(within)).code;
  }
  IoCode Exchange(Stream& stream, Duration within = kArrivesWithin) {
    const IoCode written = WriteAll(stream, "x");
    return written == IoCode::kOk ? ReadByte(stream, within) : written;
  }

  std::unique_ptr<TwoHosts> hosts_ = GetParam()();
  Env* env_ = nullptr;
};

// ---- Connect ----

TEST_P(HostsContract, AClosedPortAResetAndAnUnreachablePortAreRefusals) {
  Run([&] {
    EXPECT_EQ(ConnectCode(hosts_->ClosedAddress()), absl::StatusCode::kUnavailable);
    for (const Blockage blockage : {Blockage::kReset, Blockage::kPortUnreachable}) {
      hosts_->Block(Packets::kOutbound, blockage);
      EXPECT_EQ(ConnectCode(hosts_->EchoAddress()), absl::StatusCode::kUnavailable);
      hosts_->Heal();
    }
    EXPECT_EQ(ConnectCode(hosts_->EchoAddress()), absl::StatusCode::kOk);
  });
}

TEST_P(HostsContract, AnUnreachableHostIsNoRefusal) {
  Run([&] {
    for (const Blockage blockage : {Blockage::kHostUnreachable, Blockage::kInterfaceDown,
                                    Blockage::kNoRoute, Blockage::kNoArpReply}) {
      hosts_->Block(Packets::kOutbound, blockage);
      EXPECT_EQ(ConnectCode(hosts_->EchoAddress()), absl::StatusCode::kNotFound)
          << static_cast<int>(blockage);
      hosts_->Heal();
    }
  });
}

TEST_P(HostsContract, AConnectTimesOutIfItsPacketOrTheAnswerIsLost) {
  Run([&] {
    hosts_->Block(Packets::kOutbound, Blockage::kDrop);
    EXPECT_EQ(ConnectCode(hosts_->EchoAddress(), kSilence), absl::StatusCode::kDeadlineExceeded);
    for (const Blockage blockage :
         {Blockage::kDrop, Blockage::kReset, Blockage::kPortUnreachable}) {
      hosts_->Heal();
      hosts_->Block(Packets::kInbound, blockage);
      EXPECT_EQ(ConnectCode(hosts_->EchoAddress(), kSilence), absl::StatusCode::kDeadlineExceeded);
    }
  });
}

// ---- an open stream ----

TEST_P(HostsContract, AKilledPeerEndsTheStreamInOrder) {
  Run([&] {
    const auto stream = Echoed();
    hosts_->KillEcho();
    EXPECT_EQ(ReadByte(*stream), IoCode::kEof);
    EXPECT_EQ(ConnectCode(hosts_->EchoAddress()), absl::StatusCode::kUnavailable);
  });
}

TEST_P(HostsContract, AnOrderlyEndIsReadAlthoughALaterWriteWasReset) {
  Run([&] {
    const auto stream = Echoed();
    hosts_->KillEcho();
    Sleep(*env_, kSilence);
    EXPECT_EQ(WriteAll(*stream, "x"), IoCode::kOk);
    Sleep(*env_, kSilence);
    EXPECT_EQ(ReadByte(*stream), IoCode::kEof);
  });
}

TEST_P(HostsContract, AKilledPeerWithUnreadBytesResetsTheStream) {
  Run([&] {
    const auto stream = Echoed();
    hosts_->PauseEcho();
    EXPECT_EQ(Exchange(*stream, kSilence), IoCode::kDeadline);
    hosts_->KillEcho();
    EXPECT_EQ(ReadByte(*stream), IoCode::kReset);
  });
}

TEST_P(HostsContract, AStreamIsSilentBehindADropOrIcmpAndGoesOnAfterwards) {
  Run([&] {
    for (const Packets packets : {Packets::kOutbound, Packets::kInbound}) {
      for (const Blockage blockage : kSilentVerdicts) {
        const auto stream = Echoed();
        hosts_->Block(packets, blockage);
        EXPECT_EQ(Exchange(*stream, kSilence), IoCode::kDeadline) << static_cast<int>(blockage);
        hosts_->Heal();
        EXPECT_EQ(ReadByte(*stream), IoCode::kOk) << static_cast<int>(blockage);
      }
    }
  });
}

TEST_P(HostsContract, AResettingFirewallResetsTheEndThatWrites) {
  Run([&] {
    const auto stream = Echoed();
    hosts_->Block(Packets::kOutbound, Blockage::kReset);
    EXPECT_EQ(Exchange(*stream), IoCode::kReset);
  });
}

TEST_P(HostsContract, AResettingFirewallResetsTheEndThatOnlyAcknowledges) {
  Run([&] {
    const auto stream = Echoed();
    hosts_->PauseEcho();
    EXPECT_EQ(Exchange(*stream, kSilence), IoCode::kDeadline);
    hosts_->Block(Packets::kOutbound, Blockage::kReset);
    hosts_->ResumeEcho();
    IoCode code = ReadByte(*stream);
    if (code == IoCode::kOk) code = ReadByte(*stream);
    EXPECT_EQ(code, IoCode::kReset);
  });
}

TEST_P(HostsContract, TheOtherEndOfAResetStreamSeesNoEndUntilTheFirewallIsGone) {
  Run([&] {
    const auto stream = Echoed();
    hosts_->Block(Packets::kInbound, Blockage::kReset);
    EXPECT_EQ(Exchange(*stream, kSilence), IoCode::kDeadline);
    hosts_->Heal();
    EXPECT_EQ(Exchange(*stream), IoCode::kReset);
  });
}

// ---- clocks ----

TEST_P(HostsContract, BothClocksCountAStopAndASuspend) {
  Run([&] {
    const auto expect_counted = [&](void (TwoHosts::*interrupt)(Duration), Duration span) {
      const Instant before = env_->clock().Now();
      const WallTime wall_before = env_->clock().Wall();
      ((*hosts_).*interrupt)(span);
      EXPECT_GE(env_->clock().Now() - before, span);
      EXPECT_GE(env_->clock().Wall().us - wall_before.us, span.micros());
    };
    expect_counted(&TwoHosts::Stop, Duration::Millis(200));
    expect_counted(&TwoHosts::Suspend, Duration::Seconds(600));
  });
}

}  // namespace norn::env
