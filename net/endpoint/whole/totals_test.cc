#include <gtest/gtest.h>

#include <string>

#include "net/endpoint/whole/info_totals.h"
#include "net/endpoint/whole/key_tally.h"

namespace norn::net::endpoint {
namespace {

std::string TotalOfTwo(std::string_view title, std::string_view first, std::string_view second) {
  const std::string head = "# " + std::string(title) + "\r\n";
  const InfoPage total = TotalOfShards(
      {InfoPage::Parse(head + std::string(first)), InfoPage::Parse(head + std::string(second))});
  return total.Text().substr(head.size());
}

TEST(InfoTotals, AddSizesAndAverageRatios) {
  EXPECT_EQ(TotalOfTwo("Memory", "a:1024\r\na_human:1.00K\r\nr:1.00\r\np:10.00%\r\nmaxmemory:5\r\n",
                       "a:512\r\na_human:512B\r\nr:2.00\r\np:20.00%\r\nmaxmemory:0\r\n"),
            "a:1536\r\na_human:1.50K\r\nr:1.50\r\np:15.00%\r\nmaxmemory:0\r\n");
}

TEST(InfoTotals, AddTheSavingOfCompressionButNotItsSwitch) {
  const std::string_view on = "value_compression:1\r\ncompression_saved_bytes:5\r\n";
  EXPECT_EQ(TotalOfTwo("Memory", on, on), "value_compression:1\r\ncompression_saved_bytes:10\r\n");
  EXPECT_EQ(TotalOfTwo("Memory", on, "value_compression:0\r\n"),
            "value_compression:0\r\ncompression_saved_bytes:5\r\n");
}

TEST(InfoTotals, ShowTheWorstOfPersistence) {
  EXPECT_EQ(TotalOfTwo("Persistence", "loading:1\r\nrdb_last_save_time:9\r\nstatus:ok\r\n",
                       "loading:1\r\nrdb_last_save_time:7\r\nstatus:err\r\n"),
            "loading:1\r\nrdb_last_save_time:7\r\nstatus:err\r\n");
}

TEST(InfoTotals, WeighAverages) {
  EXPECT_EQ(TotalOfTwo("Keyspace", "db0:keys=4,expires=3,avg_ttl=100\r\n",
                       "db0:keys=1,expires=1,avg_ttl=500\r\ndb1:keys=2,expires=0,avg_ttl=0\r\n"),
            "db0:keys=5,expires=4,avg_ttl=200\r\ndb1:keys=2,expires=0,avg_ttl=0\r\n");
  EXPECT_EQ(TotalOfTwo("Commandstats", "c:calls=1,usec=9,usec_per_call=9.00\r\n",
                       "c:calls=3,usec=1,usec_per_call=0.33\r\n"),
            "c:calls=4,usec=10,usec_per_call=2.50\r\n");
}

TEST(InfoTotals, TakeOnlyWhatClientsCauseFromAReplica) {
  const InfoPage page = InfoPage::Parse(
      "# Memory\r\nused_memory:5\r\n# Stats\r\nendpoint_clients:2\r\nexpired_keys:3\r\n"
      "total_commands_processed:9\r\n# Commandstats\r\ncmdstat_get:calls=1\r\n"
      "cmdstat_set:calls=8\r\n");
  EXPECT_EQ(ClientFigures(page, /*is_replica=*/true).Text(),
            "# Stats\r\nendpoint_clients:2\r\n\r\n# Commandstats\r\ncmdstat_get:calls=1\r\n");
}

class KeyTallyTest : public ::testing::Test {
 protected:
  static constexpr SlotId kSlot{7};

  // The source has the keys 2, 4 and 6, and 4 has a deadline.
  KeyTallyTest() {
    request_.slots.Set(kSlot);
    whole::PartReport source;
    source.coverage.targets[kSlot] = "target";
    source.open[kSlot] = {{{0, {3, 1}}}, {{0, {2, 5, 6}}}};
    tally_.Add(request_, source);
    last_.coverage.finished.Set(kSlot);
  }

  SlotRequest request_;
  whole::PartReport last_;
  KeyTally tally_;
};

TEST_F(KeyTallyTest, CountsAKeyOnceThatMovedBetweenTwoAnswers) {
  request_.invited.Set(kSlot);
  last_.open[kSlot] = {{{0, {2, 1}}}, {{0, {5, 8}}}};
  tally_.Add(request_, last_);
  EXPECT_EQ(tally_.counts().at(0), (whole::KeyCount{4, 1}));
}

TEST_F(KeyTallyTest, ForgetsTheSourceOnceTheNewOwnerAnswers) {
  last_.counts[0] = {4, 1};
  tally_.Add(request_, last_);
  EXPECT_EQ(tally_.counts().at(0), (whole::KeyCount{4, 1}));
}

}  // namespace
}  // namespace norn::net::endpoint
