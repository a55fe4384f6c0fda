#include "net/backup/archive/restore_plan.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>

#include "net/backup/archive/retention.h"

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
    const std::string prefix = directory + "/";
    for (std::string path = prefix + std::string(after);;) {
      const auto next = objects.upper_bound(path);
      if (next == objects.end() || !next->first.starts_with(prefix)) break;
      path = next->first;
      if (!visit(path.substr(prefix.size()))) break;
    }
    return absl::OkStatus();
  }
  absl::Status Remove(const std::string& name) override {
    if (name == locked) return absl::PermissionDeniedError(name);
    objects.erase(name);
    return absl::OkStatus();
  }
  size_t parallelism() const override { return 8; }

  std::map<std::string, std::string> objects;
  std::string locked;
};

SlotRanges SlotsBetween(uint16_t first, uint16_t last) { return {{SlotId{first}, SlotId{last}}}; }

// Histories are named by one hexadecimal digit.
class ArchivePlans : public ::testing::Test {
 protected:
  static std::string Id(char digit) { return HistoryId(std::string(40, digit), 1); }

  // As norn 0.5.0 does.
  void Begin(char history, char parent = 0, StreamOffset fork = 0, int64_t unix_ms = 0) {
    store_.objects[HistoryName{Id(history), unix_ms, parent == 0 ? "" : Id(parent), fork}.Path()];
    ends_[history] = fork;
    if (parent == 0) Base(history, 0);
  }
  void Add(char history, Note::Kind kind, const std::string& value, int64_t number = 0) {
    store_.objects[Note{Id(history), kind, value, number}.Path()];
  }
  // With notes: empty, or from the files of `parent` at its present end.
  void Start(char history, int64_t unix_ms, char parent = 0, int64_t keep_s = 1) {
    Begin(history, parent, ends_[parent], unix_ms);
    Add(history, Note::Kind::kBegan, parent == 0 ? kBeganEmpty : kBeganFromFiles, keep_s);
    if (parent == 0) return;
    Add(history, Note::Kind::kFrom, Id(parent), ends_[parent]);
    Add(history, Note::Kind::kAfter, Id(parent), segments_[parent]);
  }
  void Base(char history, StreamOffset offset) {
    store_.objects[BaseName{Id(history), offset}.Path()] = EncodeBase({});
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
    const SegmentName name{ends_[history],       end,
                           segments_[history]++, unix_ms,
                           !flushes.empty(),     header.ownerships.size() > 1};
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
  PlanScope Scope(size_t owner = 0) {
    catalog_ = Catalog::LoadHeads(store_).value();
    EXPECT_TRUE(catalog_.LoadTails(store_).ok());
    owners_ = std::make_unique<Owners>(catalog_);
    return {store_, catalog_, *owners_, owners_->all().at(owner).histories};
  }
  std::vector<std::string> At(int64_t unix_ms) {
    const absl::StatusOr<RestorePlan> plan = PlanTime(Scope(), unix_ms);
    return plan.ok() && !plan->shortfalls.empty() ? std::vector<std::string>{"refused"}
                                                  : Parts(plan);
  }
  std::vector<std::string> Latest(size_t owner = 0) {
    return Parts(PlanTime(Scope(owner), kEndOfTimeMs));
  }
  // "ab c": the histories of each owner.
  std::string OwnersText() {
    std::string text;
    for (const Owner& owner : Scope().owners.all()) {
      if (!text.empty()) text += ' ';
      for (const ArchivedHistory* history : owner.histories) text += history->name.id[0];
    }
    return text;
  }
  RetentionResult Expire(char history, int64_t unix_ms) {
    return RemoveExpired(
        store_, {Id(history), unix_ms, Instant() + Duration::Millis(unix_ms), 1000}, &retention_);
  }

  MemoryStore store_;
  std::map<char, StreamOffset> ends_;
  std::map<char, std::pair<int64_t, Ownership>> last_;
  std::map<char, int64_t> segments_;
  Catalog catalog_;
  std::unique_ptr<Owners> owners_;
  RetentionState retention_;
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
  EXPECT_THAT(PlanTime(Scope(), kEndOfTimeMs)->shortfalls.at(0),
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
  EXPECT_THAT(Parts(PlanBeforeFlush(Scope(), kEndOfTimeMs)),
              UnorderedElementsAre("a@0 a-13: 10+0", "b@0 b-17: 10+0", "c@0 c-10: 16364+0"));
}

TEST_F(ArchivePlans, ARepeatedFlushCountsAsOne) {
  const Ownership all{.owned = SlotsBetween(0, 16383)};
  Begin('a');
  Log('a', 10, 10, all, {{5, true}});
  Log('a', 20, 100'000);
  Log('a', 30, 100'010, all, {{25, true}});
  Log('a', 40, 101'000, all, {{35, true}});
  EXPECT_THAT(Parts(PlanBeforeFlush(Scope(), kEndOfTimeMs)),
              UnorderedElementsAre("a@0 a-25: 16384+0"));
}

TEST_F(ArchivePlans, RetentionKeepsWhatAServerHadBeforeItCameBackEmpty) {
  Begin('a');
  Log('a', 10, 1000);
  Begin('b');
  Log('b', 0, 99'900);
  ASSERT_TRUE(Expire('b', 100'000).status.ok());
  EXPECT_THAT(At(1000), UnorderedElementsAre("a@0 a-10: 16384+0"));
  ASSERT_TRUE(Expire('b', 200'000).status.ok());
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
  EXPECT_EQ(Expire('b', 10'000).removed, 2U);
  EXPECT_FALSE(store_.objects.contains(oldest));
  EXPECT_THAT(At(9000), UnorderedElementsAre("a@15 a-20 b-40: 16384+0"));
  ASSERT_TRUE(Expire('b', 1'000'000).status.ok());
  EXPECT_THAT(Latest(), UnorderedElementsAre("b@45 b-50: 16384+0"));
  EXPECT_EQ(store_.objects.size(), 3U);
}

TEST_F(ArchivePlans, ACloneIsAnotherOwnerOnceItsSourceGoesOnUnlessThatIsDeposed) {
  Start('a', 0);
  Log('a', 10, 10);
  Start('b', 100, 'a');
  Log('b', 20, 110);
  Log('a', 15, 90);  // it was on its way
  EXPECT_EQ(OwnersText(), "ab");
  Log('a', 30, 5000);
  EXPECT_EQ(OwnersText(), "a b");
  EXPECT_THAT(Latest(), UnorderedElementsAre("a@0 a-30: 16384+0"));
  Add('b', Note::Kind::kBegan, kBeganPromoted);
  Add('a', Note::Kind::kEnded, kEndedDeposed);
  EXPECT_THAT(Latest(), UnorderedElementsAre("a@0 a-10 b-20: 16384+0"));
}

TEST_F(ArchivePlans, TheShardsOfAClonedClusterAreOneOwner) {
  for (const auto& [history, clone] : {std::pair('a', 'c'), std::pair('b', 'd')}) {
    Start(history, history);
    Log(history, 10, 200);
    Start(clone, 1000 + clone, history);
    for (const char one : {history, clone}) {
      Add(one, Note::Kind::kCluster, "node");
      Add(one, Note::Kind::kShard, {history});
      Log(one, 20, 5000);
    }
  }
  EXPECT_EQ(OwnersText(), "ab cd");
  Start('e', 6000);
  Add('e', Note::Kind::kShard, "new");
  Add('e', Note::Kind::kWith, Id('c'));
  EXPECT_EQ(OwnersText(), "ab cde");
}

TEST_F(ArchivePlans, AWrongClockChangesNeitherTheOrderNorTheAges) {
  Start('a', 50'000);
  const std::string first = Log('a', 10, 50'010);
  Base('a', 15);
  Log('a', 20, 50'020);
  Start('b', 9'000'000, 'a');
  Log('b', 30, 9'000'010);
  EXPECT_EQ(Expire('b', 9'000'020).removed, 0U);
  Start('c', 100, 'b');
  Log('c', 40, 110);
  EXPECT_THAT(Latest(), UnorderedElementsAre("a@15 a-20 b-30 c-40: 16384+0"));
  Start('d', 50'100, 'c');
  Log('d', 50, 50'110);
  EXPECT_THAT(At(50'015), UnorderedElementsAre("a@0 a-10: 16384+0"));
  EXPECT_THAT(At(50'110), UnorderedElementsAre("a@15 a-20 b-30 c-40 d-50: 16384+0"));
  ASSERT_TRUE(Expire('d', 60'000).status.ok());
  EXPECT_FALSE(store_.objects.contains(first));
}

TEST_F(ArchivePlans, AnotherOwnerExpiresOnlyAfterItsEndAndByItsOwnRetention) {
  Start('a', 0, 0, 100);
  const std::string first = Log('a', 10, 10);
  Base('a', 15);
  const std::string second = Log('a', 20, 20);
  Start('b', 30);
  Log('b', 10, 40);
  for (const int64_t unix_ms : {200'000, 400'000}) {
    Log('a', unix_ms, unix_ms);
    EXPECT_EQ(Expire('b', unix_ms).removed, 0U);
  }
  Base('a', 400'000);
  ASSERT_TRUE(Expire('b', 420'000).status.ok());
  EXPECT_FALSE(store_.objects.contains(first));
  EXPECT_TRUE(store_.objects.contains(second));
  ASSERT_TRUE(Expire('b', 9'000'000).status.ok());
  EXPECT_FALSE(store_.objects.contains(second));
  EXPECT_THAT(Latest(), UnorderedElementsAre("a@400000 a-400000: 16384+0"));
  ASSERT_TRUE(ForgetOwner(store_, owners_->all()[0].name).status.ok());
  EXPECT_EQ(OwnersText(), "b");
}

TEST_F(ArchivePlans, APreviousOwnerKeepsAnOlderBaseIfItsLastIsDamaged) {
  Start('a', 0);
  Log('a', 10, 10);
  store_.objects[BaseName{Id('a'), 15}.Path()] = EncodeBase({.parts = 1});
  Log('a', 20, 20);
  Start('b', 30);
  Log('b', 10, 40);
  for (const int64_t unix_ms : {100'000, 200'000}) EXPECT_EQ(Expire('b', unix_ms).removed, 0U);
}

TEST_F(ArchivePlans, AnObjectThatCannotBeRemovedKeepsNoOther) {
  Start('a', 0);
  store_.locked = Log('a', 10, 10);
  const std::string next = Log('a', 20, 20);
  Base('a', 25);
  Log('a', 30, 30);
  const RetentionResult result = Expire('a', 10'000);
  EXPECT_FALSE(result.status.ok());
  EXPECT_EQ(result.oldest_segment_age_ms, 9990);
  EXPECT_FALSE(store_.objects.contains(next));
}

TEST_F(ArchivePlans, AMergedSegmentServesBesideAnyOfItsParts) {
  Start('a', 0);
  for (const StreamOffset end : {10, 20, 20, 30, 40, 50}) Log('a', end, 10 * segments_['a']);
  const auto names = ListNames<SegmentName>(store_, LogDirectory(Id('a')).c_str()).value();
  Segment merged = ReadSegment(store_, Id('a'), names[1]).value();
  for (const size_t i : {2, 3, 4})
    ASSERT_TRUE(AppendSegment(ReadSegment(store_, Id('a'), names[i]).value(), &merged));
  SegmentName name = names[4];
  name.start = 10;
  store_.objects[name.Path(Id('a'))] = EncodeSegment(merged);
  const auto all = store_.objects;
  for (unsigned removed = 0; removed < 16; ++removed) {
    store_.objects = all;
    for (size_t i = 0; i < 4; ++i) {
      if ((removed >> i & 1) != 0) store_.objects.erase(names[i + 1].Path(Id('a')));
    }
    EXPECT_THAT(At(35), UnorderedElementsAre("a@0 a-30: 16384+0")) << removed;
    EXPECT_EQ(catalog_.Find(Id('a'))->runs.size(), 1U) << removed;
    EXPECT_THAT(SegmentsOf(store_, {Id('a'), 0, 50}).value(),
                ::testing::ElementsAre(names[0], name, names[5]));
    EXPECT_EQ(ReadSegment(store_, Id('a'), names[1]).value().Between(10, 20).size(), 10U);
  }
}

TEST_F(ArchivePlans, AListingInRangesHasEachSegmentOnceWhateverTheirSizes) {
  SegmentName name;
  for (const StreamOffset bytes : {1'000'000, 0, 1, 1, 1, 1, 1, 70'000}) {
    for (int i = 0; i < 3000; ++i) {
      name = {.start = name.end, .end = name.end + bytes, .sequence = name.sequence + 1};
      store_.objects[name.Path(Id('a'))];
    }
  }
  int64_t seen = 0;
  EXPECT_TRUE(ListSegments(store_, Id('a'), 0, [&](const SegmentName& one) {
                return one.sequence == ++seen;
              }).ok());
  EXPECT_EQ(seen, name.sequence);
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
