// In each round a client pipelines two writes, "data" and then "flag", to different hash tags. Meanwhile another client waits for the
// flag, and then reads the data.

#include "scenarios/testbed/workloads/endpoint/pipeline_order.h"

#include <fmt/format.h>

#include <string>

#include "scenarios/testbed/workloads/reference/loss_window.h"

namespace norn::scenarios::workloads {
namespace {

constexpr int64_t kOrderRoundPauseUs = 30'000;
constexpr Duration kFlagPoll = Duration::Millis(10);

class OrderChecker {
 public:
  OrderChecker(Stage& stage, const Door& door)
      : stage_(stage),
        site_(stage.site),
        name_(fmt::format("order{}", site_.prng().Next())),
        writer_(site_, door, kPatientTimeout),
        reader_(site_, door, kPatientTimeout) {}

  void Round(const std::string& bit) {
    const size_t tag = site_.prng().Below(kScriptTags);
    const size_t other = (tag + 1 + site_.prng().Below(kScriptTags - 1)) % kScriptTags;
    const std::string data = stage_.tags[tag] + name_;
    const std::string flag = stage_.tags[other] + name_;
    // Writes for one node travel together, and so fail or succeed each on its own. TIME separates them.
    const bool separated = site_.prng().OneIn(2);
    Commands commands = {{"SETBIT", data, bit, "1"}, {"SETBIT", flag, bit, "1"}};
    if (separated) commands.insert(commands.begin() + 1, {"TIME"});
    const LossWindow window(stage_);
    Answer answer;
    bool writes = true;
    bool saw_only_flag = false;
    site_.Together(2, [&](size_t client) {
      if (client == 0) {
        answer = writer_.Ask(commands);
        writes = false;
        return;
      }
      while (writes && Read(flag, bit) != "1") site_.Sleep(kFlagPoll);
      saw_only_flag = writes && Read(data, bit) == "0";
    });
    JudgeUndisturbed(stage_, commands, answer);
    if (site_.prng().OneIn(20)) writer_.Close();
    if (!answer.answered()) return;
    const Reply& first = answer.replies.front();
    const bool may_differ = window.MayHaveLostWrites() || window.MayHaveHadTwoWriters();
    Judge(saw_only_flag && !first.IsError() && !may_differ, answer, "is visible before", commands);
    Judge(separated && first.text.starts_with("UNCOMMITTED") && !answer.replies.back().IsError(),
          answer, "ran after the unknown outcome of", commands);
  }

 private:
  std::string Read(const std::string& key, const std::string& bit) {
    return reader_.Ask({{"GETBIT", key, bit}}).text();
  }

  void Judge(bool fails, const Answer& answer, std::string_view how, const Commands& commands) {
    site_.Judge(CheckId::kOneOrder,
                fails
                    ? fmt::format("reordered: in a pipeline through node{}, {} {} {}", answer.node,
                                  Shown(commands.back()), how, Shown(commands.front()))
                    : "");
  }

  Stage& stage_;
  Site& site_;
  const std::string name_;  // a scenario may have several of these watchers
  PortClient writer_;
  PortClient reader_;
};

}  // namespace

void KeepCheckingOrderAcrossSlots(Stage& stage, const Door& door) {
  Site& site = stage.site;
  if (site.Option("endpoint-strict-order", "yes") != "yes" || site.scenario().HasReleases()) return;
  // The endpoint cannot know of a write that reaches it only after it has replied.
  Door whole = door;
  whole.fixed |= connection::kPackets;
  OrderChecker checker(stage, whole);
  for (uint64_t round = 0; !stage.calm; ++round) {
    checker.Round(std::to_string(round));
    site.Sleep(Duration::Micros(site.prng().Between(0, kOrderRoundPauseUs)));
  }
}

}  // namespace norn::scenarios::workloads
