// The drill `metering`. Only the drill logs in as its users, so it knows what each has consumed.

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "engine/replication/handshake.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/workloads/endpoint/port_client.h"
#include "scenarios/testbed/workloads/models/moving_cluster.h"
#include "sim/fabric.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kMeteredTags = 6;
constexpr Duration kMeteredWithin = Duration::Seconds(30);
constexpr size_t kLongValueUnits = 4;
// A rate is judged over kRateSpan, after the burst of each node is paid for.
constexpr Duration kRateSettles = Duration::Seconds(9);
constexpr Duration kRateSpan = Duration::Seconds(5);
constexpr Duration kUnslowedReplyMax = Duration::Millis(100);
constexpr Duration kStalledReplyMax = Duration::Seconds(1);

struct MeteredForm {
  std::string_view
      lines;  // ';' ends a command, '~' is a blank within an arg, '#' a hash tag and '%' the next one
  uint64_t commands;
};

constexpr auto kMeteredForms = std::to_array<MeteredForm>({
    {"SET #a 1", 1},
    {"GET #a;GET %a;INCR #n", 3},
    {"MGET #a %a #b %b", 1},
    {"DEL #b %b", 1},
    {"MULTI;INCR #n;GET #a;EXEC", 2},
    {"EVAL redis.call('INCR',KEYS[1])~return~redis.call('GET',KEYS[1]) 1 #n", 1},
    {"DBSIZE", 1},
    {"KEYS none*", 1},
    {"INFO keyspace", 1},
    {"PUBLISH news 1;PUBLISH news 2", 2},
    {"SET #a 2;SET %a 2;WAIT 0 0", 3},
    {"BLPOP #none 0.01", 1},
    {"GET #a too many;RENAME #a %a;AUTH ann secret", 0},
});

class MeteringDrill {
 public:
  explicit MeteringDrill(Site& site)
      : site_(site), cluster_(site, kMeteredTags), door_(EndpointDoor(site)) {
    for (const std::string_view user : {"ann", "slow", "quick"}) {
      Administer(Args("ACL SETUSER {} on >secret +@all ~* &*", user));
    }
  }

  void Round() {
    bool moved = false;
    site_.Together(3, [&](size_t fiber) {
      if (fiber > 0) return RunAsAnn(moved);
      cluster_.MoveSlot(site_.prng().Below(kMeteredTags), site_.prng().OneIn(2), [] {});
      cluster_.FailOver(site_.prng().Below(kMeteredTags), /*kills=*/false);
      moved = true;
    });
    JudgeUsage("after a move and a handover");
  }

  void RestartAll() {
    for (size_t node = 0; node < site_.nodes(); ++node) site_.CutPower(node);
    site_.Together(site_.nodes(), [&](size_t node) { site_.Start(node); });
    JudgeUsage("after all nodes lost power");
  }

  // Clients of both users share each endpoint, and so its links.
  void JudgeRate() {
    const int64_t rate = site_.Pick({40, 150});
    Administer(Args("ACL SETUSER slow rate={}", rate));
    const Instant from = site_.Now() + kRateSettles;
    int64_t served = 0;
    site_.Together(4, [&](size_t fiber) {
      if (fiber == 0) return RunAsQuick(from + kRateSpan);
      served += RunAsSlow(fiber, from);
    });
    const int64_t due = rate * kRateSpan.millis() / 1000;
    const bool holds = served > due * 7 / 10 && served < due * 13 / 10;
    site_.Judge(CheckId::kOptionsHold,
                holds ? ""
                      : fmt::format("a user with rate={} ran {} commands in {} ms", rate, served,
                                    kRateSpan.millis()));
  }

 private:
  PortClient ClientOf(const std::string& user) {
    Door door = door_;
    door.greeting = {{"AUTH", user, "secret"}};
    return PortClient(site_, door, kPatientTimeout);
  }

  void Administer(const Words& command) {
    site_.Await(CheckId::kRepliesTrue, kMeteredWithin, [&] {
      const bool done = PortClient(site_, door_, kPatientTimeout).Ask({command}).ok();
      return done ? "" : Shown(command) + " fails";
    });
  }

  Answer Run(PortClient& client, const Commands& commands) {
    Answer answer = client.Ask(commands);
    if (!answer.answered())
      site_.Abort(CheckId::kConnection, Shown(commands[0]) + " gets no reply");
    return answer;
  }

  Commands Fill(std::string_view lines) {
    const size_t tag = site_.prng().Below(kMeteredTags);
    Commands commands = {{""}};
    for (const char c : lines) {
      if (c == ';') {
        commands.push_back({""});
      } else if (c == ' ') {
        commands.back().emplace_back();
      } else {
        commands.back().back() += c == '#'   ? MovingCluster::Tag(tag)
                                  : c == '%' ? MovingCluster::Tag((tag + 1) % kMeteredTags)
                                             : std::string{c == '~' ? ' ' : c};
      }
    }
    return commands;
  }

  void RunAsAnn(const bool& enough) {
    for (size_t round = 0; !enough || round < 2 * kMeteredForms.size(); ++round) {
      PortClient client = ClientOf("ann");
      const MeteredForm& form = kMeteredForms[round % kMeteredForms.size()];
      const Answer answer = Run(client, Fill(form.lines));
      if (form.commands > 0 && !answer.error().empty()) {
        site_.Abort(CheckId::kRepliesTrue, fmt::format("{} gets {}", form.lines, answer.error()));
      }
      commands_ += form.commands;
      units_ += form.commands;
      if (site_.prng().OneIn(4)) SetLongValue(client);
      site_.Sleep(Duration::Millis(20));
    }
  }

  // With its reply, the request has exactly kLongValueUnits kilobytes.
  void SetLongValue(PortClient& client) {
    Commands commands = Fill("SET #long x");
    std::string& value = commands[0][2] = std::string(1000, 'x');
    value.resize(value.size() + kLongValueUnits * 1024 - RespCommand(commands[0]).size() -
                     std::string_view("+OK\r\n").size(),
                 'x');
    Run(client, commands);
    ++commands_;
    units_ += kLongValueUnits;
  }

  void JudgeUsage(std::string_view when) {
    const std::string wanted =
        fmt::format("ann units {} commands {} delayed-ms 0 rate 0", units_, commands_);
    for (size_t node = 0; node < site_.nodes(); ++node) {
      site_.Await(CheckId::kRepliesTrue, kMeteredWithin, [&] {
        std::string told = FlatText(Link(site_, node).Call("ACL USAGE ann"));
        return told.find(wanted) != std::string::npos
                   ? ""
                   : fmt::format("{} node{} tells '{}' for '{}'", when, node, told, wanted);
      });
    }
  }

  // Returns the commands that were answered within kRateSpan after `from`.
  int64_t RunAsSlow(size_t fiber, Instant from) {
    PortClient client = ClientOf("slow");
    int64_t served = 0;
    const Words read = Args("GET {}a", site_.TagOf(fiber % site_.settings().layout.shards));
    while (site_.Now() < from + kRateSpan) {
      const Answer answer = Run(client, {read});
      site_.Judge(CheckId::kOptionsHold, answer.ok() ? "" : "a slowed user gets " + answer.text());
      served += site_.Now() >= from && site_.Now() < from + kRateSpan ? 1 : 0;
    }
    return served;
  }

  void RunAsQuick(Instant until) {
    // With backoff, a new connection whose SYN a fault has dropped waits for the next one.
    const Duration resend =
        site_.scenario().network.backoff ? sim::FabricOptions().syn_retry : Duration();
    const Duration reply_max = HasFaults(site_) ? kStalledReplyMax + resend : kUnslowedReplyMax;
    while (site_.Now() < until) {
      PortClient client = ClientOf("quick");
      const Instant began = site_.Now();
      Run(client, Fill("GET #a;GET %a"));
      const Duration took = site_.Now() - began;
      site_.Judge(
          CheckId::kOptionsHold,
          took < reply_max ? "" : fmt::format("a user without a rate waits {} ms", took.millis()));
      site_.Sleep(Duration::Millis(100));
    }
  }

  Site& site_;
  MovingCluster cluster_;
  const Door door_;
  uint64_t commands_ = 0;  // of ann
  uint64_t units_ = 0;
};

}  // namespace

void Metering(Site& site) {
  MeteringDrill drill(site);
  drill.JudgeRate();
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
  drill.RestartAll();
}

}  // namespace norn::scenarios::workloads
