#include "scenarios/testbed/workloads/endpoint/expiry_events.h"

#include <fmt/format.h>

#include <set>
#include <string>

#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kExpiringKeysPause = Duration::Millis(20);
constexpr int64_t kExpiringTtlMsMax = 200;

class ExpiryChecker {
 public:
  ExpiryChecker(Stage& stage, const Door& door)
      : stage_(stage),
        site_(stage.site),
        name_(fmt::format("expiring{}:", site_.prng().Next())),
        subscriber_(site_, door.With({{"HELLO", "3"}}), kPatientTimeout),
        writer_(site_, door, kPatientTimeout) {}

  void Run() {
    if (!subscriber_.Subscribe({"PSUBSCRIBE", fmt::format("__keyspace@0__:*{}*", name_)})) return;
    for (; !stage_.calm && stage_.only_planned; site_.Sleep(kExpiringKeysPause)) {
      Write();
      Receive();
    }
    site_.Await(CheckId::kRepliesTrue, kRecoveredWithin, [this] {
      if (stage_.only_planned) Receive();
      return due_.empty() || !stage_.only_planned
                 ? ""
                 : fmt::format("messages: no event tells that {} has expired", *due_.begin());
    });
  }

 private:
  void Write() {
    Commands commands;
    for (size_t tag = 0; tag < kScriptTags; ++tag) {
      const std::string key = fmt::format("{}{}{}", stage_.tags[tag], name_, ++keys_);
      // A TTL that is over within its command gives other events.
      const std::string ttl_ms = std::to_string(site_.prng().Between(10, kExpiringTtlMsMax));
      commands.push_back(site_.prng().OneIn(3)
                             ? Words{"HSETEX", key, "PX", ttl_ms, "FIELDS", "1", "field", "value"}
                             : Words{"SET", key, "value", "PX", ttl_ms});
      due_.insert(key);
    }
    JudgeUndisturbed(stage_, commands, writer_.Ask(commands));
  }

  void Receive() {
    const Commands ping = {{"PING"}};
    JudgeUndisturbed(stage_, ping, subscriber_.Ask(ping));
    for (const Reply& push : subscriber_.TakePushes()) {
      if (push.elements.size() < 4 || push.elements[0].text != "pmessage") continue;
      const std::string& event = push.elements[3].text;
      if (!event.ends_with("expired") && event != "evicted") continue;
      const std::string& channel = push.elements[2].text;
      const std::string key = channel.substr(channel.find(':') + 1);
      const bool is_first = due_.erase(key) > 0;
      site_.Judge(CheckId::kRepliesTrue,
                  is_first || !stage_.only_planned
                      ? ""
                      : fmt::format("messages: {} has {} twice", key, event));
    }
  }

  Stage& stage_;
  Site& site_;
  const std::string name_;  // a scenario may have several of these watchers
  PortClient subscriber_;
  PortClient writer_;
  std::set<std::string> due_;  // keys whose event has not come
  uint64_t keys_ = 0;
};

}  // namespace

void CheckExpiryEvents(Stage& stage, const Door& door) { ExpiryChecker(stage, door).Run(); }

}  // namespace norn::scenarios::workloads
