#include <set>
#include <string>

#include "engine/command/access.h"
#include "engine/command/acl_category.h"
#include "engine/command/testing.h"

namespace norn {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class AclCommands : public CommandTest {};

TEST_F(AclCommands, TheDefaultUserMayDoEverything) {
  Session({{"ACL WHOAMI", "$default"},
           {"ACL USERS", "[$default]"},
           {"ACL LIST", "[$user default on nopass sanitize-payload ~* &* +@all]"},
           {"ACL GETUSER nobody", "nil"},
           {"ACL SETUSER 'a b'", "-ERR Usernames can't contain spaces or null characters"},
           {"ACL DELUSER bob default", "-ERR The 'default' user cannot be removed"}});
}

TEST_F(AclCommands, UsersComeAndGo) {
  Session(
      {{"ACL SETUSER bob on >pw ~a* %R~b* &c +@read -get (~d +set db=1)", "+OK"},
       {"ACL GETUSER bob",
        "[$flags, [$on, $sanitize-payload], $passwords, "
        "[$30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4], $commands, $-@all "
        "+@read -get, "
        "$keys, $~a* %R~b*, $channels, $&c, $databases, $alldbs, $selectors, "
        "[[$commands, $-@all +set, $keys, $~d, $channels, $, $databases, $db=1]]]"},
       {"ACL USERS", "[$bob, $default]"},
       {"AUTH bob wrong", "-WRONGPASS invalid username-password pair or user is disabled."},
       {"AUTH bob pw", "+OK"},
       {"ACL WHOAMI", "$bob"},
       {"ACL SETUSER bob +nosuch",
        "-ERR Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL"},
       {"AUTH default x", "+OK"},
       {"ACL DELUSER bob nobody", ":1"},
       {"ACL USERS", "[$default]"}});
}

TEST_F(AclCommands, DryRunTellsWhatWouldBeRefused) {
  Session({{"ACL SETUSER bob +get ~a", "+OK"},
           {"ACL DRYRUN bob GET a", "+OK"},
           {"ACL DRYRUN bob GET b", "$User bob has no permissions to access the 'b' key"},
           {"ACL DRYRUN bob SET a b", "$User bob has no permissions to run the 'set' command"},
           {"ACL DRYRUN bob GET", "-ERR wrong number of arguments for 'get' command"},
           {"ACL DRYRUN bob nosuch x", "-ERR Command 'nosuch' not found"},
           {"ACL DRYRUN nobody GET a", "-ERR User 'nobody' not found"}});
}

TEST_F(AclCommands, CategoriesAndTheirCommands) {
  EXPECT_EQ(Run("ACL CAT").items.size(), kAclCategoryNames.size());
  EXPECT_EQ(Show(Run("ACL CAT nosuch")), "-ERR Unknown category 'nosuch'");
  const std::string scripting = Show(Run("ACL CAT connection"));
  EXPECT_THAT(scripting, HasSubstr("$client|kill"));
  EXPECT_THAT(Show(Run("ACL CAT a b")), StartsWith("-ERR unknown subcommand or wrong number"));
}

// COMMAND LIST FILTERBY ACLCAT and ACL CAT agree, and each command is either fast or slow.
TEST_F(AclCommands, EveryCommandIsInItsCategories) {
  const auto names = [this](std::string_view command, std::string_view category) {
    std::set<std::string> found;
    for (const ReplyValue& name : Run(fmt::format("{} {}", command, category)).items) {
      found.insert(name.text);
    }
    return found;
  };
  size_t fast_or_slow = 0;
  for (const std::string_view category : AclCatalog().categories()) {
    const std::set<std::string> commands = names("ACL CAT", category);
    EXPECT_EQ(commands, names("COMMAND LIST FILTERBY ACLCAT", category)) << category;
    if (category == "fast" || category == "slow") fast_or_slow += commands.size();
  }
  EXPECT_EQ(fast_or_slow, CommandIdCount());
}

TEST_F(AclCommands, LogShowsFailedLogins) {
  Run("AUTH bob x");
  Run("AUTH bob y");
  const ReplyValue log = Run("ACL LOG");
  ASSERT_EQ(log.items.size(), 1u);
  EXPECT_THAT(
      Show(log),
      HasSubstr(
          "$count, :2, $reason, $auth, $context, $toplevel, $object, $AUTH, $username, $bob"));
  Session({{"ACL LOG 0", "[]"},
           {"ACL LOG -5", "[]"},
           {"ACL LOG x", "-ERR value is not an integer or out of range"},
           {"ACL LOG RESET", "+OK"},
           {"ACL LOG", "[]"}});
}

TEST_F(AclCommands, FilesNeedAnAclFile) {
  EXPECT_THAT(Show(Run("ACL LOAD")),
              StartsWith("-ERR This instance is not configured to use an ACL file."));
  EXPECT_THAT(Show(Run("ACL SAVE")),
              StartsWith("-ERR This instance is not configured to use an ACL file."));
  options().aclfile = "users.acl";
  EXPECT_THAT(Run("ACL LOAD"), IsOk());
  node().access_value.file_status = absl::InvalidArgumentError("users.acl:1: Syntax error. ");
  EXPECT_EQ(Show(Run("ACL LOAD")), "-ERR users.acl:1: Syntax error. ");
}

TEST_F(AclCommands, SortReachesForeignKeysOnlyForThoseWhoMayReadAll) {
  Session({{"RPUSH l 1", ":1"},
           {"ACL SETUSER default resetkeys ~l", "+OK"},
           {"SORT l", "[$1]"},
           {"SORT l BY nosort", "[$1]"},
           {"SORT l BY w*", "-ERR BY option of SORT denied due to insufficient ACL permissions."},
           {"SORT l GET w*", "-ERR GET option of SORT denied due to insufficient ACL permissions."},
           {"ACL SETUSER default %R~*", "+OK"},
           {"SORT l BY w* GET #", "[$1]"}});
}

TEST_F(AclCommands, ClientsAreFoundByTheirUser) {
  Session({{"CLIENT LIST USER bob", "-ERR No such user 'bob'"},
           {"ACL SETUSER bob", "+OK"},
           {"CLIENT LIST USER bob", "$"}});
}

}  // namespace
}  // namespace norn
