#include "engine/shared_config/file_changes.h"

#include <gtest/gtest.h>

#include "engine/acl/testing.h"
#include "engine/shared_config/user_record.h"

namespace norn::shared_config {
namespace {

class FileChangesTest : public ::testing::Test {
 protected:
  FileChangesTest() { config_.options = config::Defaults(); }

  FileChanges::Context Now() const { return {state_, config_, acl::SomeRules()}; }

  void Start(const std::string& password) {
    files_ = FileChanges::Decode(stored_).value();
    FileValues values;
    const acl::Users users = {{"default", std::make_shared<const acl::User>(
                                              acl::OpenDefaultUser(acl::SomeRules(), password))}};
    AddUserValues(users, {}, acl::SomeRules(), &values);
    files_.NoteStart(values, Now());
    stored_ = files_.Encode();
  }

  void SetAtEndpoint(const std::string& password) {
    const std::string rules =
        *RulesOfUser(acl::OpenDefaultUser(acl::SomeRules(), password), acl::SomeRules());
    const uint64_t version = state_.LastVersion() + 1;
    const State delta = state_.Delta({.values = {{"default", rules}}}, version, "a");
    files_.NoteCommit(delta, version, Now());
    state_.Merge(delta);
    stored_ = files_.Encode();
  }

  void Publish() {
    state_.Merge(files_.Delta({Kind::kUser, "default"}, state_.LastVersion() + 1, "b", Now()));
    files_.DropFinished(Now());
    EXPECT_TRUE(files_.empty());
    stored_ = files_.Encode();
  }

  bool Accepts(std::string_view password) const {
    const State overrides = files_.Overrides(Now());
    const Record* record = overrides.Find(Kind::kUser, "default");
    if (record == nullptr) record = state_.Find(Kind::kUser, "default");
    return (*UserOfRules("default", *record->value, acl::SomeRules()))->Accepts(password);
  }

  State state_;
  config::Config config_;
  FileChanges files_;
  std::string stored_;
};

TEST_F(FileChangesTest, AChangeOutlastsRestartsUntilACommandEndsIt) {
  Start("first");
  SetAtEndpoint("leaked");
  for (int start = 0; start < 2; ++start) {
    Start("new");
    EXPECT_TRUE(Accepts("new"));
    EXPECT_FALSE(Accepts("leaked"));
  }
  SetAtEndpoint("later");
  Start("new");
  EXPECT_TRUE(Accepts("later"));
  EXPECT_FALSE(Accepts("new"));
}

TEST_F(FileChangesTest, AFileCanReturnToAFormerPassword) {
  Start("one");
  SetAtEndpoint("shared");
  for (const char* password : {"two", "one", "two"}) {
    Start(password);
    Publish();
    EXPECT_TRUE(Accepts(password));
  }
}

TEST_F(FileChangesTest, AFileWithoutAPasswordOpensNothing) {
  Start("first");
  SetAtEndpoint("shared");
  Start("");
  EXPECT_FALSE(Accepts("any"));
}

TEST_F(FileChangesTest, AnyDamageOfTheFileIsNoticed) {
  Start("first");
  for (size_t at = 0; at < stored_.size(); ++at) {
    std::string flipped = stored_;
    flipped[at] ^= 1;
    EXPECT_FALSE(FileChanges::Decode(flipped).has_value()) << at;
  }
}

}  // namespace
}  // namespace norn::shared_config
