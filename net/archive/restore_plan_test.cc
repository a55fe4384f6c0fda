#include "net/archive/restore_plan.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "net/archive/retention.h"

namespace norn::net::archive {
namespace {

using ::testing::UnorderedElementsAre;

class MemoryStore final : public store::ObjectStore {
 public:
  absl::Status Put(const std::string& name, std::string_view bytes) override {
    objects[name] = bytes;
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Get(const std::string& name) override {
    if (!objects.contains(name)) return absl::NotFoundError(name);
    return objects[name];
  }
  absl::Status List(const std::string& directory, std::string_view after, Visit visit) override {
    for (const auto& [path, bytes] : std::map(objects)) {
      if (!path.starts_with(directory + "/")) continue;
      const std::string name = path.substr(directory.size() + 1);
      if (name > after && !visit(name)) break;
    }
    return absl::OkStatus();
  }
  absl::Status Remove(const std::string& name) override {
    objects.erase(name);
    return absl::OkStatus();
  }

  std::map<std::string, std::string> objects;
};

SlotRanges SlotsBetween(uint16_t first, uint16_t last) { return {{SlotId{first}, SlotId{last}}}; }

// Histories are named by one hexadecimal digit.
class ArchivePlans : public ::testing::Test {
 protected:
  static std::string Id(char digit) { return HistoryId(std::string(40, digit), 1); }

  void Begin(char history, char parent = 0, StreamOffset fork = 0) {
    store_.objects[HistoryName{Id(history), 0, parent == 0 ? "" : Id(parent), fork}.Path()];
    ends_[history] = fork;
    if (parent == 0) Base(history, 0);
  }
  void Base(char history, StreamOffset offset) {
    store_.objects[BaseName{Id(history), offset}.Path()];
  }
  // Appends a segment with one new sample, and returns its path.
  std::string Log(char history, StreamOffset end, int64_t unix_ms,
                  const Ownership& ownership = {.owned = SlotsBetween(0, 16383)},
                  const std::vector<FlushRecord>& flushes = {}) {
    SegmentHeader header{.silence_max_ms = 100, .flushes = flushes};
    if (last_.contains(history)) {
      header.samples = {{ends_[history], last_[history].first, 0}};
      header.ownerships = {last_[history].second};
    }
    if (header.ownerships != std::vector{ownership}) header.ownerships.push_back(ownership);
    header.samples.push_back({end, unix_ms, header.ownerships.size() - 1});
    const SegmentName name{
        ends_[history], end, ++sequence_, unix_ms, !flushes.empty(), header.ownerships.size() > 1};
    store_.objects[name.Path(Id(history))] =
        EncodeSegment({header, std::string(static_cast<size_t>(end - name.start), 'x')});
    ends_[history] = end;
    last_[history] = {unix_ms, ownership};
    return name.Path(Id(history));
  }

  // "a@0 a-20 b-30: 16384 slots": the base, the end of each link, and the slots.
  static std::vector<std::string> Parts(const absl::StatusOr<RestorePlan>& plan) {
    if (!plan.ok()) return {absl::IsNotFound(plan.status()) ? "refused" : plan.status().ToString()};
    std::vector<std::string> parts;
    for (const PlanPart& part : plan->parts) {
      std::string text = fmt::format("{}@{}", part.chain.base.history[0], part.chain.base.offset);
      for (const Chain::Link& link : part.chain.links) {
        text += fmt::format(" {}-{}", link.history[0], link.to);
      }
      parts.push_back(fmt::format("{}: {}+{}", text, part.slots.count(), part.importing.count()));
    }
    return parts;
  }
  std::vector<std::string> At(int64_t unix_ms) { return Parts(PlanTime(store_, unix_ms)); }
  std::vector<std::string> Latest() {
    return Parts(PlanLatest(store_, Catalog::Load(store_, kEndOfTimeMs).value()));
  }

  MemoryStore store_;
  std::map<char, StreamOffset> ends_;
  std::map<char, std::pair<int64_t, Ownership>> last_;
  int64_t sequence_ = 0;
};

TEST_F(ArchivePlans, ATimeFollowsTheBranchThatLedThen) {
  Begin('a');
  Log('a', 20, 10);
  Log('a', 90, 20);
  Begin('b', 'a', 20);
  Log('b', 30, 40);
  EXPECT_THAT(At(25), UnorderedElementsAre("a@0 a-90: 16384+0"));
  EXPECT_THAT(At(45), UnorderedElementsAre("a@0 a-20 b-30: 16384+0"));
  EXPECT_EQ(Latest(), At(45));
  EXPECT_THAT(At(141), UnorderedElementsAre("refused"));
}

TEST_F(ArchivePlans, BetweenItsOwnersASlotIsAsTheSourceHadItLast) {
  Begin('a');
  Begin('b');
  Log('a', 10, 10);
  Log('b', 10, 10, {});
  Log('a', 20, 20, {.owned = SlotsBetween(100, 16383)});
  Log('a', 30, 30, {.owned = SlotsBetween(100, 16383)});
  Log('b', 20, 40, {.owned = SlotsBetween(0, 99)});
  EXPECT_THAT(At(35), UnorderedElementsAre("a@0 a-30: 16284+0", "a@0 a-10: 100+0"));
  EXPECT_THAT(At(40), UnorderedElementsAre("a@0 a-30: 16284+0", "b@0 b-20: 100+0"));
}

TEST_F(ArchivePlans, TheSourceOfAnOpenSlotIsCutBeforeItsTarget) {
  const Ownership source{.owned = SlotsBetween(0, 16383), .migrating = SlotsBetween(7, 7)};
  Begin('a');
  Begin('b');
  Log('a', 10, 10);
  Log('a', 20, 20, source);
  Log('b', 10, 20, {.importing = SlotsBetween(7, 7)});
  EXPECT_THAT(Latest(), UnorderedElementsAre("a@0 a-20: 16383+0", "a@0 a-10: 1+0"));
  Log('a', 30, 4000, source);
  Log('a', 40, 5000, source);
  Log('b', 20, 5000, {.importing = SlotsBetween(7, 7)});
  EXPECT_THAT(Latest(),
              UnorderedElementsAre("a@0 a-40: 16383+0", "a@0 a-30: 1+0", "b@0 b-20: 0+1"));
}

TEST_F(ArchivePlans, AMissingSegmentIsRefusedUpToTheNextBase) {
  Begin('a');
  Log('a', 10, 10);
  store_.objects.erase(Log('a', 20, 20));
  Log('a', 30, 30);
  EXPECT_THAT(At(30), UnorderedElementsAre("refused"));
  EXPECT_THAT(Latest(), UnorderedElementsAre("a@0 a-10: 16384+0"));
  EXPECT_THAT(PlanLatest(store_, Catalog::Load(store_, kEndOfTimeMs).value())->skipped,
              ::testing::HasSubstr("lacks the segment before offset 20"));
  Base('a', 25);
  EXPECT_THAT(At(30), UnorderedElementsAre("a@25 a-30: 16384+0"));
}

TEST_F(ArchivePlans, EachShardIsCutBeforeItsOwnFlushAndOthersBeforeTheFirst) {
  for (const char history : {'a', 'b', 'c'}) {
    const auto first = static_cast<uint16_t>((history - 'a') * 10);
    const Ownership own{.owned = SlotsBetween(first, history == 'c' ? 16383 : first + 9)};
    Begin(history);
    Log(history, 10, history == 'c' ? 5 : 10, own);
    std::vector<FlushRecord> flushes;
    if (history != 'c') flushes.push_back({history == 'a' ? 13 : 17, true});
    Log(history, 20, history == 'b' ? 900 : 20, own, flushes);
  }
  EXPECT_THAT(Parts(PlanBeforeFlush(store_, kEndOfTimeMs)),
              UnorderedElementsAre("a@0 a-13: 10+0", "b@0 b-17: 10+0", "c@0 c-10: 16364+0"));
}

TEST_F(ArchivePlans, ARepeatedFlushCountsAsOne) {
  const Ownership all{.owned = SlotsBetween(0, 16383)};
  Begin('a');
  Log('a', 10, 10, all, {{5, true}});
  Log('a', 20, 100'000);
  Log('a', 30, 100'010, all, {{25, true}});
  Log('a', 40, 101'000, all, {{35, true}});
  EXPECT_THAT(Parts(PlanBeforeFlush(store_, kEndOfTimeMs)),
              UnorderedElementsAre("a@0 a-25: 16384+0"));
}

TEST_F(ArchivePlans, RetentionKeepsWhatAServerHadBeforeItCameBackEmpty) {
  Begin('a');
  Log('a', 10, 1000);
  Begin('b');
  Log('b', 0, 99'900);
  ASSERT_TRUE(RemoveExpired(store_, {.now_unix_ms = 100'000, .keep_ms = 1000}).ok());
  EXPECT_THAT(At(1000), UnorderedElementsAre("a@0 a-10: 16384+0"));
  ASSERT_TRUE(RemoveExpired(store_, {.now_unix_ms = 200'000, .keep_ms = 1000}).ok());
  EXPECT_THAT(At(1000), UnorderedElementsAre());
}

TEST_F(ArchivePlans, RetentionKeepsTheBaseBeforeTheWindowAndTheLatestMoment) {
  Begin('a');
  const std::string oldest = Log('a', 10, 1000);
  Base('a', 15);
  Log('a', 20, 2000);
  Begin('b', 'a', 20);
  Log('b', 30, 3000);
  Log('b', 40, 9000);
  Base('b', 45);
  Log('b', 50, 9900);
  EXPECT_EQ(RemoveExpired(store_, {.now_unix_ms = 10'000, .keep_ms = 1000}).value(), 2U);
  EXPECT_FALSE(store_.objects.contains(oldest));
  EXPECT_THAT(At(9000), UnorderedElementsAre("a@15 a-20 b-40: 16384+0"));
  ASSERT_TRUE(RemoveExpired(store_, {.now_unix_ms = 1'000'000, .keep_ms = 1000}).ok());
  EXPECT_THAT(Latest(), UnorderedElementsAre("b@45 b-50: 16384+0"));
  EXPECT_EQ(store_.objects.size(), 3U);
}

TEST(FindFlushes, PointsAtTheTransactionAndIgnoresValues) {
  const std::string set = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$8\r\nFLUSHALL\r\n";
  const std::string group = "*1\r\n$5\r\nMULTI\r\n*1\r\n$7\r\nflushdb\r\n*1\r\n$4\r\nEXEC\r\n";
  WorkPace pace;
  const auto group_at = static_cast<StreamOffset>(100 + set.size());
  EXPECT_THAT(FindFlushes(set + group + "*1\r\n$8\r\nFLUSHALL\r\n", 100, pace),
              ::testing::ElementsAre(FlushRecord{group_at, false},
                                     FlushRecord{group_at + std::ssize(group), true}));
}

}  // namespace
}  // namespace norn::net::archive
