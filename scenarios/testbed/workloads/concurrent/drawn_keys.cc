#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kDrawnKeysOfTagMax = 8;
constexpr size_t kInitialDrawnKeysOfTag = 4;
constexpr uint64_t kNewKeyOneIn = 5;
constexpr int64_t kJsonDepthMin =
    2;  // of json.max-path-limit: a drawn document is an object of strings
// A writer tries so often to give a key its size. Later writes are small, so that an outage costs little work.
constexpr size_t kFillAttemptsMax = 3;
// MIGRATE sends a relative TTL, so the expiry shifts by the time on the way and by the difference of the two clocks.
constexpr int64_t kMigratedExpirySlackMs = 86'400'000;

}  // namespace

int64_t DrawKeptDatabase(Site& site) {
  std::string option = site.Option("cluster-databases", "1");
  const bool uses_single_shard =
      site.scenario().clients.varied && site.is_single_shard() && option == "1";
  if (!site.is_cluster() || uses_single_shard) option = site.Option("databases", "16");
  const int64_t count = ParseInt64(option).value_or(1);
  if (count < 2 + kKeptDatabases) return 0;
  return (count - site.prng().Between(0, kKeptDatabases)) % count;
}

DrawnKeys::DrawnKeys(Stage& stage) : stage_(stage), site_(stage.site) {
  const Scenario& scenario = site_.scenario();
  CHECK(scenario.clients.varied);
  choices_.now_unix_ms = site_.env().clock().Wall().unix_ms();
  // A step may set the policy too, so the whole text is searched.
  choices_.ttl = ScenarioText(scenario).find("volatile-") == std::string::npos;
  // Knobs cut values into pieces of a few bytes, and make small values take the paths of large ones.
  choices_.large_values =
      scenario.drill.knobs.empty() && !scenario.fleet.enabled() && site_.prng().OneIn(4);
  // A limit on documents would refuse the writes to a JSON key.
  choices_.recent_types =
      ParseInt64(site_.Option("json.max-path-limit", "128")) >= kJsonDepthMin &&
      ScenarioText(scenario).find("json.max-document-size") == std::string::npos;
}

size_t DrawnKeys::AddKey(size_t tag) {
  DrawnKey key(fmt::format("{}drawn{}:", stage_.tags[tag], entries_.size()), choices_,
               site_.prng());
  const KeyNumber number = stage_.record.AddKey(key.name(), false);
  const int64_t database = choices_.recent_types ? DrawKeptDatabase(site_) : 0;
  stage_.record.history.keys[number].database = database;
  entries_.push_back({.key = std::move(key), .tag = tag, .number = number, .database = database});
  return entries_.size() - 1;
}

size_t DrawnKeys::DrawKey(size_t tag) {
  std::vector<size_t> indexes;
  for (size_t i = 0; i < entries_.size(); ++i) {
    if (entries_[i].tag == tag) indexes.push_back(i);
  }
  if (indexes.empty() || (indexes.size() < kDrawnKeysOfTagMax && site_.prng().OneIn(kNewKeyOneIn)))
    return AddKey(tag);
  return indexes[site_.prng().Below(indexes.size())];
}

DrawnKey::Form DrawnKeys::DrawForm() {
  using enum DrawnKey::Form;
  return site_.Pick({kCommand, kCommand, kTransaction, kTransaction, kScript});
}

ListWrite DrawnKeys::BeginWrite(size_t index, DrawnKey::Form form) {
  Entry& entry = entries_[index];
  const auto is_acknowledged = [this](WriteId id) {
    return stage_.record.history.Write(id).outcome == Outcome::kAcked;
  };
  const bool fills =
      entry.writes.size() < kFillAttemptsMax && std::ranges::none_of(entry.writes, is_acknowledged);
  const auto id = static_cast<WriteId>(stage_.lists.Begin(entry.number, site_.Now()));
  entry.writes.push_back(id);
  return {
      .commands = entry.key.Write(id, form, fills), .numbers = {id}, .database = entry.database};
}

void DrawnKeys::WriteInitial() {
  site_.Together(kScriptTags, [this](size_t tag) {
    TagClient tag_client(site_, kOrderTimeout);
    for (size_t count = 0; count < kInitialDrawnKeysOfTag; ++count) {
      const size_t key = AddKey(tag);
      site_.Await(CheckId::kOptionsHold, kRecoveredWithin, [&] {
        const ListWrite write = BeginWrite(key, DrawnKey::Form::kTransaction);
        const Answer answer = tag_client.Try(tag, write.commands, write.database);
        stage_.lists.End(write.numbers[0], FateOf(answer), answer.node, site_.Now());
        if (FateOf(answer) == ListRecorder::Fate::kAcknowledged) return std::string();
        return fmt::format("initial: node{} replies \"{}\"", answer.node, answer.error());
      });
    }
  });
  last_initial_write_ = static_cast<WriteId>(stage_.record.history.writes.size());
}

std::string DrawnKeys::WhatIsWrong(const Entry& entry, std::span<const Reply> replies,
                                   const ListRead& read, const MayLack& may_lack) {
  const int64_t slack_ms = site_.moves_of(entry.tag) > 0 ? kMigratedExpirySlackMs : 0;
  const DrawnKey::Content content = entry.key.Verify(replies, slack_ms);
  const std::string key =
      fmt::format("{} in database {} of node{}", entry.key.Describe(), entry.database, read.node);
  // A flipped bit can change only a key that has come through the damaged files, and those may also lack its first write.
  if (!content.wrong.empty() && stage_.writes.MayBeCorrupt(entry.number) && !entry.writes.empty() &&
      may_lack(entry.writes.front(), read))
    return "";
  if (!content.wrong.empty()) return fmt::format("changed: {} {}", key, content.wrong);
  for (const WriteId id : entry.writes) {
    const auto& write = stage_.record.history.Write(id);
    if (content.writes.contains(id)) {
      if (write.outcome != Outcome::kRefused) continue;
      return fmt::format("refused: {} has write {}, which was refused", key, id);
    }
    if (write.outcome != Outcome::kAcked || may_lack(id, read)) continue;
    return fmt::format("lost: {} lacks write {}, which was acknowledged at {:.6f} s", key, id,
                       Duration::Nanos(write.complete_ns).seconds());
  }
  return "";
}

void DrawnKeys::Check(size_t tag, std::string_view occasion, const MayLack& may_lack) {
  std::map<int64_t, std::vector<const Entry*>> by_database;
  for (const Entry& entry : entries_) {
    if (entry.tag == tag) by_database[entry.database].push_back(&entry);
  }
  TagClient tag_client(site_, kOrderTimeout);
  for (const auto& of_database : by_database) {
    // Only a primary runs the transaction.
    Commands commands = {{"MULTI"}, {"DEL", stage_.tags[tag] + "none"}};
    for (const Entry* const entry : of_database.second)
      std::ranges::move(entry->key.Reads(), std::back_inserter(commands));
    commands.push_back({"EXEC"});
    Answer answer;
    ListRead read;
    site_.Await(CheckId::kSlotsServed, kRecoveredWithin, [&] {
      read.invoke_ns = site_.Now().ns;
      answer = tag_client.Try(tag, commands, of_database.first);
      if (answer.ok() && answer.replies.back().elements.size() == commands.size() - 2)
        return std::string();
      return fmt::format("unread: node{} replies \"{}\" for the drawn keys of tag {}", answer.node,
                         answer.error(), tag);
    });
    read.node = static_cast<NodeNumber>(answer.node);
    read.complete_ns = site_.Now().ns;
    std::span<const Reply> rest = std::span(answer.replies.back().elements).subspan(1);
    for (const Entry* const entry : of_database.second) {
      const size_t count = entry->key.Reads().size();
      read.key = entry->number;
      const std::string wrong = WhatIsWrong(*entry, rest.first(count), read, may_lack);
      site_.Judge(CheckId::kKeyspaceModel,
                  wrong.empty() ? "" : fmt::format("{} ({})", wrong, occasion));
      rest = rest.subspan(count);
    }
  }
}

void DrawnKeys::CheckAfterStep(size_t tag, std::string_view step_name) {
  Check(tag, fmt::format("after {}", step_name), [](WriteId, const ListRead&) { return false; });
}

void DrawnKeys::CheckInitial(size_t tag, std::string_view label) {
  Check(tag, label, [this](WriteId id, const ListRead&) { return id > last_initial_write_; });
}

void DrawnKeys::CheckAtEnd() {
  site_.Together(kScriptTags, [this](size_t tag) {
    Check(tag, "at the end", [this](WriteId id, const ListRead& read) {
      return !stage_.writes.WhyMissing(id, read).empty();
    });
  });
}

}  // namespace norn::scenarios::workloads
