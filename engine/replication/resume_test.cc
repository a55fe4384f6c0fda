#include "engine/replication/resume.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "engine/persist/aof/aof_position.h"
#include "engine/persist/rdb_loader.h"
#include "engine/replication/primary.h"

namespace norn {
namespace {

using ::testing::HasSubstr;

class ResumeTest : public ::testing::Test {
 protected:
  ResumeTest() {
    snapshot_.replication_id = point_.id;
    snapshot_.replication_offset = point_.offset;
    snapshot_.replication_db = point_.db.value;
  }
  std::string WhyNotLog() { return std::string(ResumePointOfLog(end_, 16).status().message()); }
  std::string WhyNotSnapshot() {
    return std::string(ResumePointOfSnapshot(snapshot_, 16).status().message());
  }
  bool Continues(StreamOffset at) {
    return stream_.Answer({true, point_.id, at}, {}).kind == SyncAnswer::Kind::kContinue;
  }

  const ResumePoint point_{.id = std::string(40, 'a'), .offset = 500, .db = DbIndex{3}};
  persist::AofEnd end_{
      .position = persist::AofPosition{.replication_id = point_.id, .offset = 500, .db = 3},
      .exact = true,
      .intact = true};
  persist::RdbInfo snapshot_;
  PrimaryStream stream_{1000, Prng(7)};
};

TEST_F(ResumeTest, ALogResumesOnlyFromAnExactAndIntactPosition) {
  EXPECT_EQ(ResumePointOfLog(end_, 16).value(), point_);
  end_.intact = false;
  EXPECT_THAT(WhyNotLog(), HasSubstr("replaced, repaired or edited"));
  end_.exact = false;
  EXPECT_THAT(WhyNotLog(), HasSubstr("writes behind its last replication offset, 500"));
  end_.position->replication_id = persist::AofPosition::kDiverged;
  EXPECT_THAT(WhyNotLog(), HasSubstr("replication did not carry"));
  end_.position.reset();
  EXPECT_THAT(WhyNotLog(), HasSubstr("no replication offset"));
}

TEST_F(ResumeTest, ASnapshotResumesOnlyWithValidFieldsAndUnchangedData) {
  EXPECT_EQ(ResumePointOfSnapshot(snapshot_, 16).value(), point_);
  snapshot_.replication_db = 16;
  EXPECT_THAT(WhyNotSnapshot(), HasSubstr("database 16"));
  snapshot_.replication_id = "short";
  EXPECT_THAT(WhyNotSnapshot(), HasSubstr("malformed"));
  snapshot_.diverged = persist::kDivergedByRepair;
  EXPECT_THAT(WhyNotSnapshot(), HasSubstr("repaired"));
}

TEST_F(ResumeTest, ARestoredPrimaryContinuesOnlyReplicasAtItsOffset) {
  stream_.RestoreAsPrimary(point_);
  stream_.AppendPing();
  EXPECT_NE(stream_.lineage().id(), point_.id);
  EXPECT_TRUE(Continues(500));
  EXPECT_FALSE(Continues(499));
  EXPECT_THAT(stream_.WhyNoResume({true, point_.id, 499}), HasSubstr("begins at 500"));
  EXPECT_FALSE(Continues(514));
  EXPECT_THAT(stream_.WhyNoResume({true, point_.id, 514}), HasSubstr("only up to 500"));
}

TEST_F(ResumeTest, ARestoredPrimaryThatIsDemotedAsksForTheLoadedHistory) {
  stream_.RestoreAsPrimary(point_);
  EXPECT_EQ(stream_.resume_point(), point_);
  stream_.Demote();
  EXPECT_EQ(stream_.lineage().id(), point_.id);
  EXPECT_EQ(stream_.stream_db(), point_.db);
}

TEST_F(ResumeTest, ARestoredPrimaryKeepsItsNewIdOnceItHasWritten) {
  stream_.RestoreAsPrimary(point_);
  stream_.AppendPing();
  stream_.Demote();
  EXPECT_NE(stream_.resume_point().id, point_.id);
}

TEST_F(ResumeTest, ARestoredPrimaryKeepsItsNewIdOnceAReplicaKnowsIt) {
  stream_.RestoreAsPrimary(point_);
  stream_.StartFeed(ClientId{1}, 500);
  stream_.Demote();
  EXPECT_NE(stream_.resume_point().id, point_.id);
}

TEST_F(ResumeTest, DivergedDataStaysSoUntilAFullSync) {
  stream_.RestoreAsReplica(point_);
  stream_.MarkDiverged();
  stream_.AdoptContinue(std::string(40, 'b'));
  stream_.Promote();
  stream_.Demote();
  EXPECT_TRUE(stream_.diverged());
  stream_.AdoptFullCopy(point_.id, 900, DbIndex{0});
  EXPECT_FALSE(stream_.diverged());
}

}  // namespace
}  // namespace norn
