// KEYS, a snapshot, eviction, expiry and freeing, each of more than a node may do between two yields. `short_turns` judges that they
// give way; the drill judges that they come to their end, and that KEYS shows one moment all the same.

#include <algorithm>
#include <set>

#include "absl/functional/function_ref.h"
#include "engine/base/number.h"
#include "engine/base/work.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/workloads/models/copies.h"

namespace norn::scenarios::workloads {
namespace {

constexpr auto kManyElements = static_cast<int64_t>(kWorkPerTurnMax * 6 / 5);
// Deleting one costs several units.
constexpr int64_t kManyDeadlines = kManyElements / 4;
constexpr int64_t kElementsPerCommand = 5000;
constexpr Duration kHousekeepingMax = Duration::Seconds(10);

class HousekeepingDrill {
 public:
  explicit HousekeepingDrill(Site& site) : site_(site), link_(site, 0) {}

  void Round() {
    Add("MSET", "", "v", kManyElements);
    ListWhileRenamed();
    HalveMemory();
    AddLargeValue();
    link_.Call("BGSAVE");
    AwaitFiles(link_, site_);
    FreeLargeValue();
    ExpireAtOnce();
  }

 private:
  int64_t Figure(std::string_view section, std::string_view field) {
    return ParseInt64(link_.Info(section, field)).value_or(-1);
  }

  // `before` and `after` stand around each element.
  void Add(std::string_view begin, std::string_view before, std::string_view after, int64_t count) {
    for (int64_t first = 0; first < count; first += kElementsPerCommand) {
      Words command = SplitArgs(begin);
      for (int64_t i = first; i < std::min(count, first + kElementsPerCommand); ++i) {
        if (!before.empty()) command.emplace_back(before);
        command.push_back(fmt::format("e{}", i));
        if (!after.empty()) command.emplace_back(after);
      }
      link_.Call(command);
    }
  }

  // Each transaction renames all marks to the next generation.
  void ListWhileRenamed() {
    constexpr size_t kMarks = 8;
    for (size_t i = 0; i < kMarks; ++i) link_.Call(Args("SET mark:0:{} v", i));
    bool listed = false;
    site_.Together(4, [&](size_t fiber) {
      if (fiber > 0) return KeepRenaming(fiber - 1, kMarks, [&] { return listed; });
      for (int listing = 0; listing < 12; ++listing) JudgeMarks(link_.Call("KEYS mark:*"), kMarks);
      listed = true;
    });
  }

  void KeepRenaming(size_t writer, size_t marks, absl::FunctionRef<bool()> is_listed) {
    Link link(site_, 0);
    for (int64_t generation = 0; !is_listed(); ++generation) {
      // The others write keys that do not match.
      if (writer > 0) {
        link.Call(Args("SET e{} w", generation));
        continue;
      }
      Commands commands = {{"MULTI"}};
      for (size_t i = 0; i < marks; ++i) {
        commands.push_back(Args("RENAME mark:{}:{} mark:{}:{}", generation, i, generation + 1, i));
      }
      commands.push_back({"EXEC"});
      link.Pipeline(commands);
    }
  }

  void JudgeMarks(const Reply& reply, size_t marks) {
    std::set<std::string> keys;
    std::set<std::string> generations;
    for (const Reply& key : reply.elements) {
      keys.insert(key.text);
      generations.insert(key.text.substr(0, key.text.rfind(':')));
    }
    const bool whole =
        reply.elements.size() == marks && keys.size() == marks && generations.size() == 1;
    site_.Judge(CheckId::kRepliesTrue,
                whole ? "" : "KEYS shows no single moment: " + FlatText(reply));
  }

  // Meanwhile clients send pipelines, and commands that take every shard.
  void HalveMemory() {
    const int64_t keys = ParseInt64(link_.Call("DBSIZE").text).value_or(0);
    const int64_t limit_bytes = Figure("memory", "used_memory_dataset") / 2;
    link_.Call(Args("CONFIG SET maxmemory {}", limit_bytes));
    link_.Pipeline(
        Commands(64, site_.Pick<Words>({{"SET", "e0", "v"}, {"GET", "e0"}, {"DBSIZE"}})));
    AwaitFigure("stats", "evicted_keys", evicted_ += keys / 3, INT64_MAX);
    AwaitFigure("memory", "used_memory_dataset", 0, limit_bytes);
    link_.Call("CONFIG SET maxmemory 0");
    link_.Call("FLUSHALL");
  }

  void AddLargeValue() {
    switch (site_.prng().Below(3)) {
      case 0:
        return Add("ZADD large", "1", "", kManyElements);
      case 1:
        return Add("SADD large", "", "", kManyElements);
      default:
        return Add("HSET large", "", "v", kManyElements);
    }
  }

  void FreeLargeValue() {
    const std::string_view how =
        site_.Pick({"DEL large", "SET large v", "PEXPIRE large 1", "FLUSHALL ASYNC",
                    "FLUSHALL SYNC", "FLUSHDB SYNC", "evict"});
    const int64_t bytes = Figure("memory", "used_memory_dataset");
    link_.Call(how == "evict" ? "CONFIG SET maxmemory 1mb" : how);
    if (how.ends_with(" SYNC")) {
      const bool freed = Figure("memory", "used_memory_dataset") <= bytes / 10;
      site_.Judge(CheckId::kOptionsHold,
                  freed ? "" : fmt::format("{} replies before memory is free", how));
    }
    AwaitFigure("memory", "used_memory_dataset", 0, bytes / 10);
    AwaitFigure("memory", "lazyfree_pending_objects", 0, 0);
    link_.Call("CONFIG SET maxmemory 0");
    link_.Call("DEL large");
  }

  void ExpireAtOnce() {
    link_.Call("DEBUG SET-ACTIVE-EXPIRE 0");
    const bool fields = site_.prng().OneIn(2);
    if (fields) {
      Add(fmt::format("HSETEX timed PX 1 FIELDS {}", kElementsPerCommand), "", "v", kManyDeadlines);
    } else {
      Commands commands;
      for (int64_t i = 0; i < kManyDeadlines; ++i) commands.push_back(Args("SET e{} v PX 1", i));
      link_.Pipeline(commands);
    }
    site_.Sleep(Duration::Millis(5));
    if (!fields && site_.prng().OneIn(3)) {
      const std::string drawn = link_.Call("RANDOMKEY").text;
      site_.Judge(CheckId::kRepliesTrue,
                  drawn.empty() ? "" : "RANDOMKEY shows the expired key " + drawn);
    }
    link_.Call("DEBUG SET-ACTIVE-EXPIRE 1");
    site_.Await(CheckId::kOptionsHold, kHousekeepingMax, [this] {
      const std::string keys = link_.Call("DBSIZE").text;
      return keys == "0" ? "" : keys + " keys that have expired are still there";
    });
  }

  void AwaitFigure(std::string_view section, std::string_view field, int64_t least, int64_t most) {
    site_.Await(CheckId::kOptionsHold, kHousekeepingMax, [&] {
      const int64_t figure = Figure(section, field);
      return figure >= least && figure <= most
                 ? ""
                 : fmt::format("{} is {}, and not from {} to {}", field, figure, least, most);
    });
  }

  Site& site_;
  Link link_;
  int64_t evicted_ = 0;  // at least, in all rounds
};

}  // namespace

void Housekeeping(Site& site) {
  HousekeepingDrill drill(site);
  for (int64_t round = 0; round < site.settings().rounds; ++round) drill.Round();
}

}  // namespace norn::scenarios::workloads
