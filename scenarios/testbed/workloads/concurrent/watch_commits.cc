// A key is deleted on one connection and read on another. Whichever reply shows that it is gone, the primary's commit point must
// then lie past the offset at which the key was still there.

#include <array>
#include <optional>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/workloads/concurrent/watchers.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kCommitTimeout = Duration::Seconds(1);
constexpr Duration kCommitPause = Duration::Millis(40);
constexpr int kReadsMax = 4;

// '#' is the key.
constexpr auto kDeletions = std::to_array<std::string_view>({
    "DEL|UNLINK|GETDEL #",
    "PEXPIREAT # 1",
    "RENAME # #x",
    "EVAL return~redis.call('DEL',KEYS[1]) 1 #",
});
constexpr std::string_view kDeletionOfAll = "FLUSHDB SYNC|ASYNC";
constexpr auto kSightings = std::to_array<std::string_view>({
    "GET|EXISTS|TYPE|TTL|STRLEN|MGET|DUMP|KEYS #",
    "GET|EXISTS|TYPE|TTL|STRLEN|MGET|DUMP|LLEN #",
    "EVAL_RO return~redis.call('GET',KEYS[1]) 1 #",
});

// Without slot rules: the first key is of a slot that no write touches.
constexpr std::string_view kSightingOverSlots = "MGET|EXISTS elsewhere #";

class CommitWatch {
 public:
  explicit CommitWatch(Stage& stage)
      : stage_(stage),
        site_(stage.site),
        own_database_(site_.Option("cluster-databases", "1") != "1"),
        select_{"SELECT", own_database_ ? "1" : "0"},
        tag_client_(site_, kCommitTimeout),
        writer_(site_, kCommitTimeout),
        reader_(site_, kCommitTimeout) {}

  void Round(uint64_t number) {
    key_ = fmt::format("{}commit{}", stage_.tags[kWatchedTag], number);
    const Answer set = tag_client_.Try(kWatchedTag, {select_, {"SET", key_, "there"}});
    if (!set.ok()) return;
    const bool over_slots = site_.is_single_shard() && site_.prng().OneIn(2);
    const Words read =
        Draw(over_slots ? kSightingOverSlots : kSightings[site_.prng().Below(kSightings.size())]);
    const Answer before = reader_.Ask(set.node, {select_, Info(), read, {"EXISTS", key_}});
    if (before.text() != "1") return;
    // A flush cancels a slot move, which must succeed in an exact run.
    const bool all = own_database_ && site_.prng().OneIn(3) && !IsExactRun(site_.scenario());
    const Words write =
        Draw(all ? kDeletionOfAll : kDeletions[site_.prng().Below(kDeletions.size())]);
    site_.Together(2, [&](size_t i) {
      if (i == 1) return ReadUntilGone(before, read, write);
      if (writer_.Ask(set.node, {select_, write}).ok()) Judge(writer_, before, write, write);
    });
  }

 private:
  static Words Info() { return {"INFO", "server", "replication"}; }

  Words Draw(std::string_view form) {
    Words words = stage_.Expand(DrawForm(form, site_.prng(), site_.nodes()));
    for (std::string& word : words) {
      if (word.starts_with('#')) word.replace(0, 1, key_);
    }
    return words;
  }

  void ReadUntilGone(const Answer& before, const Words& read, const Words& write) {
    for (int reads = 0; reads < kReadsMax; ++reads) {
      site_.Sleep(Duration::Micros(site_.prng().Between(0, 100)));
      const Answer answer = reader_.Ask(before.node, {select_, read});
      if (!answer.ok()) return;
      if (FlatText(answer.replies[1]) == FlatText(before.replies[2])) continue;
      return Judge(reader_, before, read, write);
    }
  }

  void Judge(Caller& caller, const Answer& before, const Words& shown_by, const Words& write) {
    const std::string& then = before.replies[1].text;
    const std::string now = caller.Ask(before.node, Commands{Info()}).text();
    for (const std::string_view field : {"run_id", "role", "master_replid"}) {
      if (InfoField(now, field) != InfoField(then, field)) return;
    }
    const std::optional<int64_t> committed = ParseInt64(InfoField(now, "sync_committed_offset"));
    const std::optional<int64_t> there = ParseInt64(InfoField(then, "master_repl_offset"));
    if (!committed || !there ||
        stage_.AllowsForTag(cost::kPromise | cost::kRuin, kWatchedTag, site_.Now()))
      return;
    site_.Judge(
        CheckId::kRepliesTrue,
        *committed > *there
            ? ""
            : fmt::format("uncommitted: the reply of node{} to {} shows {}, which lies past "
                          "offset {}, and only {} is committed",
                          before.node, shown_by[0], write[0], *there, *committed));
  }

  Stage& stage_;
  Site& site_;
  const bool own_database_;  // which may be flushed
  const Words select_;
  TagClient tag_client_;
  Caller writer_;
  Caller reader_;
  std::string key_;
};

}  // namespace

void WatchCommits(Stage& stage) {
  CommitWatch watch(stage);
  for (uint64_t round = 0; stage.promised && !stage.calm; ++round) {
    watch.Round(round);
    stage.site.Sleep(kCommitPause);
  }
}

}  // namespace norn::scenarios::workloads
