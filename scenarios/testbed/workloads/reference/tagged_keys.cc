#include "scenarios/testbed/workloads/reference/tagged_keys.h"

#include <algorithm>
#include <utility>
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"

namespace norn::scenarios::workloads {

TaggedKeys::TaggedKeys(Stage& stage, const std::string& round, Words names)
    : stage_(stage),
      tag_(stage.site.prng().Below(kScriptTags)),
      prefix_(stage.tags[tag_] + round + ":"),
      names_(std::move(names)),
      database_(stage.site.scenario().clients.varied ? DrawKeptDatabase(stage.site) : 0),
      window_(stage, tag_) {}

void TaggedKeys::PrefixNames(Words& command) const {
  for (std::string& arg : command) {
    if (std::ranges::count(names_, arg) > 0) arg.insert(0, prefix_);
  }
}

Answer TaggedKeys::Ask(TagClient& tag_client, Commands commands) const {
  constexpr int kAttemptsMax = 4;
  for (Words& command : commands) PrefixNames(command);
  for (int attempt = 1;; ++attempt) {
    Answer answer = tag_client.Try(tag_, commands, database_);
    if (FateOf(answer) != ListRecorder::Fate::kRefused || attempt == kAttemptsMax) return answer;
  }
}

Answer TaggedKeys::ReadAtPrimary(TagClient& tag_client, Words read) const {
  PrefixNames(read);
  return tag_client.ReadAtPrimary(tag_, read, database_);
}

void TaggedKeys::Delete(TagClient& tag_client) const {
  Words command = names_;
  command.insert(command.begin(), "UNLINK");
  Ask(tag_client, {command});
}

bool TaggedKeys::MayBeLost() const {
  return window_.MayHaveLostWrites() || window_.MayHaveHadTwoWriters();
}

}  // namespace norn::scenarios::workloads
