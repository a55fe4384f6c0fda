#include "net/backup/tool/manifest.h"

#include <gtest/gtest.h>

#include <string>

#include "engine/base/sha256.h"

namespace norn::net::backup {
namespace {

Manifest TwoShardManifest() {
  SlotSet low = SlotSet::OfRange({SlotId{0}, SlotId{99}});
  low.Set(SlotId{200});
  return {.taken_unix_ms = 17,
          .version = "0.4.0",
          .shards = {{"shard-0.rdb", 10, "ab", 3, low, {}},
                     {"shard-1.rdb", 20, "cd", 4, SlotSet::All() - low,
                      SlotSet::OfRange({SlotId{7}, SlotId{7}})}}};
}

TEST(BackupManifest, HasTheFormOfVersionOne) {
  const std::string lines =
      "norn-backup 1\ntaken 17 by 0.4.0\n"
      "file shard-0.rdb bytes 10 sha256 ab keys 3 slots 0-99,200 importing none\n"
      "file shard-1.rdb bytes 20 sha256 cd keys 4 slots 100-199,201-16383 importing 7\n";
  const std::string text = lines + "end " + Sha256Hex(lines) + "\n";
  EXPECT_EQ(TwoShardManifest().Format(), text);
  EXPECT_EQ(Manifest::Parse(text).value_or(Manifest()), TwoShardManifest());
}

TEST(BackupManifest, IsReadWithOtherLineEndsAndAByteOrderMark) {
  std::string text = "\xef\xbb\xbf";
  for (const char c : TwoShardManifest().Format()) text += c == '\n' ? "\r\n" : std::string(1, c);
  EXPECT_EQ(Manifest::Parse(text + "\r\n").value_or(Manifest()), TwoShardManifest());
}

TEST(BackupManifest, IsRefusedWhenCutOffOrChanged) {
  const std::string text = TwoShardManifest().Format();
  for (size_t at = 0; at + 1 < text.size(); ++at) {
    EXPECT_FALSE(Manifest::Parse(text.substr(0, at)).ok()) << at;
    std::string changed = text;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    EXPECT_FALSE(Manifest::Parse(changed).ok()) << at;
  }
  EXPECT_TRUE(absl::IsUnimplemented(Manifest::Parse("norn-backup 2\n").status()));
}

TEST(BackupManifest, IsRefusedWithAPathOrASlotInTwoFiles) {
  Manifest path = TwoShardManifest();
  path.shards[0].name = "../dump.rdb";
  EXPECT_TRUE(absl::IsDataLoss(Manifest::Parse(path.Format()).status()));
  Manifest twice = TwoShardManifest();
  twice.shards[1].slots.Set(SlotId{0});
  EXPECT_TRUE(absl::IsDataLoss(Manifest::Parse(twice.Format()).status()));
}

}  // namespace
}  // namespace norn::net::backup
