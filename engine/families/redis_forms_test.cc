#include "engine/families/redis_forms.h"

#include <gtest/gtest.h>

#include "engine/base/words.h"

namespace norn {
namespace {

// Returns the rewritten command, "=" if it runs as it came, "refused" or "clock".
std::string RedisFormText(std::string_view line, RedisRelease release = RedisRelease::k8_2) {
  std::vector<std::string> texts;
  EXPECT_TRUE(SplitWords(line, &texts));
  const RedisForm form =
      ReadRedisForm(std::vector<std::string_view>(texts.begin(), texts.end()), release);
  if (!form.refusal.empty()) return "refused";
  if (form.uses_local_clock) return "clock";
  std::string text;
  for (const std::string& arg : form.args) text += (text.empty() ? "" : " ") + arg;
  return text.empty() ? "=" : text;
}

TEST(RedisForms, AreRewrittenOnlyWhereNornLacksThem) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"SET k v", "="},
      {"JSON.SET k $ 1 NX", "="},
      {"JSON.SET k $ 1 FPHA FP16 FORMAT JSON XX", "JSON.SET k $ 1 XX FPHA FP16"},
      {"JSON.SET k $ 1 FORMAT BSON", "refused"},
      {"JSON.ARRPOP k FORMAT", "="},
      {"JSON.ARRPOP k FORMAT EXPAND", "JSON.ARRPOP k"},
      {"JSON.DEL k $.a $.b", "JSON.DEL k $.a"},
      {"FT._CREATEIFNX i SCHEMA t TEXT", "FT.CREATE i SCHEMA t TEXT"},
      {"_FT._DROPINDEXIFX i _FORCEKEEPDOCS", "FT.DROPINDEX i"},
      {"FT._DROPIFX i", "="},
      {"_FT.SYNUPDATE i g a", "FT.SYNUPDATE i g a"},
      {"ft.synupdate i g a", "="},
      {"BF.INSERT k CAPACITY 9 NONSCALING ITEMS n", "="},
      {"BF.INSERT k NONSCALING EXPANSION 4 ITEMS n", "BF.INSERT k expansion 4 nonscaling items n"},
      {"BF.INSERT k ERR 0.1 CAP 9 NOC I e", "BF.INSERT k error 0.1 capacity 9 nocreate items e"},
      {"CF.INSERTNX k N ITEM a", "CF.INSERTNX k nocreate items a"},
      {"BF.RESERVE nonscaling 0.1 9", "refused"},
      {"BF.RESERVE k 0.5 9", "="},
      {"TS.INCRBY k 1 TIMESTAMP 5", "="},
      {"TS.INCRBY k 1 TIMESTAMP *", "clock"},
      {"TS.DECRBY k 1", "clock"}};
  for (const auto& [line, form] : cases) EXPECT_EQ(RedisFormText(line), form) << line;
  EXPECT_EQ(RedisFormText("BF.RESERVE k 0.5 9", RedisRelease::k8_0), "refused");
}

}  // namespace
}  // namespace norn
