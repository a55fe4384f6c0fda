// The commands and formats of streams that come from Redis 8. The replies are those of Redis 8.8.0.

#include "engine/base/hex.h"
#include "engine/command/effect_testing.h"
#include "engine/families/streams/stream_notes.h"

namespace norn {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class SettledStreams : public EffectTest {
 protected:
  SettledStreams() { CompareWhatIsPropagated(); }

  // Entries 1 to 5, of which the consumer c of g has the first four.
  void Fill() {
    for (int i = 1; i <= 5; ++i) Run(fmt::format("XADD s {} f v", i));
    Run("XGROUP CREATE s g 0");
    Run("XREADGROUP GROUP g c COUNT 4 STREAMS s >");
    TakeEffects();
  }
  std::string Said(std::string_view line) { return Show(Run(line)); }
  static std::string Note(std::string_view text) {
    return fmt::format("XACK s {} {}", kNoteGroup, text);
  }
  void Restore(std::string_view key, const char* hex) {
    ASSERT_THAT(RunWords({"RESTORE", key, "0", DecodeHexDigits(hex)}), IsOk());
  }
};

TEST_F(SettledStreams, AnEntryLeavesWhenTheLastGroupHasAcknowledgedIt) {
  Fill();
  Run("XGROUP CREATE s h 0");
  Run("XREADGROUP GROUP h c COUNT 2 STREAMS s >");
  EXPECT_EQ(Said("XACKDEL s g ACKED IDS 3 1 3 5"), "[:2, :2, :-1]");
  TakeEffects();
  Repeat({{"XACKDEL s h ACKED IDS 1 1", "MULTI; XACK s h 1-0; XDEL s 1-0; EXEC"},
          {"XDELEX s ACKED IDS 2 2 5", ""},
          {"XDELEX s IDS 1 4", "XDEL s 4-0"},
          {"XDELEX s DELREF IDS 1 4", "XACK s g 4-0"},
          {"XDELEX s DELREF IDS 1 2", "MULTI; XACK s g 2-0; XACK s h 2-0; XDEL s 2-0; EXEC"}});
  EXPECT_EQ(Said("XDELEX nosuch IDS 2 1 2"), "[:-1, :-1]");
  EXPECT_THAT(Run("XDELEX s IDS 2 1"),
              IsError("ERR The `numids` parameter must match the number of arguments"));
}

TEST_F(SettledStreams, ATrimPassesEntriesThatArePendingAndKeepsTheLagKnown) {
  Fill();
  Run("XACK s g 1 3 4");
  TakeEffects();
  Repeat({{"XTRIM s MAXLEN 0 ACKED",
           "MULTI; XTRIM s MAXLEN 4; XDEL s 3-0; XDEL s 4-0; " + Note("MAXDELETED 0-0; EXEC")}});
  EXPECT_THAT(Said("XINFO GROUPS s"), HasSubstr("$lag, :1"));
  Repeat({{"XADD s DELREF MAXLEN ~ 2 6 f v",
           "MULTI; XADD s 6-0 f v; XACK s g 2-0; XTRIM s MAXLEN 2; EXEC"},
          {"XADD s KEEPREF 7 f v", "XADD s 7-0 f v"}});
}

TEST_F(SettledStreams, ReleasedEntriesAreClaimedFirstInTheirOrder) {
  Fill();
  Repeat({{"XNACK s g FAIL IDS 1 3", "XCLAIM s g  -1 3-0 TIME 0 RETRYCOUNT 1 JUSTID FORCE"}});
  EXPECT_THAT(Run("XNACK s g SILENT IDS 2 1 9"), IsInt(1));
  EXPECT_EQ(Said("XPENDING s g IDLE 99999 - + 9"), "[[$1-0, $, :-1, :0], [$3-0, $, :-1, :1]]");
  Advance(Duration::Millis(7));
  EXPECT_EQ(Said("XREADGROUP GROUP g d CLAIM 7 COUNT 3 STREAMS s >"),
            fmt::format("[[$s, [[$3-0, [$f, $v], :{0}, :1], [$1-0, [$f, $v], :{0}, :0], [$2-0, "
                        "[$f, $v], :7, :1]]]]",
                        now_ms()));
  EXPECT_EQ(Said("XREADGROUP GROUP g d CLAIM 8 STREAMS s >"), "[[$s, [[$5-0, [$f, $v], :0, :0]]]]");
}

TEST_F(SettledStreams, AMessageIsAddedOnceWhileItIsRemembered) {
  Repeat({{"XADD s IDMP p m * f v", "MULTI; XADD s {now+0}-0 f v; " + Note("LIMITS 100 100 0 0; ") +
                                        Note("RECORD p m {now+0}-0; EXEC")}});
  const std::string first = WithTimes("${now+0}-0");
  Advance(Duration::Millis(99'999));
  EXPECT_EQ(Said("XADD s IDMP p m * f other"), first);
  EXPECT_NE(Said("XADD s IDMP q m * f v"), first);
  Advance(Duration::Millis(1));
  EXPECT_THAT(
      Said("XINFO STREAM s"),
      HasSubstr("$pids-tracked, :1, $iids-tracked, :1, $iids-added, :2, $iids-duplicates, :1"));
  EXPECT_NE(Said("XADD s IDMP p m * f v"), first);
  const std::string by_fields = Said("XADD s IDMPAUTO p * a b c d");
  EXPECT_EQ(Said("XADD s IDMPAUTO p * c d a b"), by_fields);
  EXPECT_NE(Said("XADD s IDMPAUTO p * a d c b"), by_fields);
}

TEST_F(SettledStreams, OtherLimitsDropTheRecords) {
  Run("XADD s * f v");
  TakeEffects();
  Repeat({{"XCFGSET s IDMP-MAXSIZE 1", Note("LIMITS 100 1 0 0")},
          {"XIDMPRECORD s p m {now+0}-0", Note("RECORD p m {now+0}-0")},
          {"XIDMPRECORD s p m {now+0}-0", ""},
          {"XIDMPRECORD s p n 1-1", ""},
          {"XCFGSET s IDMP-MAXSIZE 1", Note("LIMITS 100 1 1 0")}});
  EXPECT_THAT(Said("XINFO STREAM s"), HasSubstr("$iids-tracked, :1"));
  Repeat(
      {{"XCFGSET s IDMP-DURATION 5", Note("LIMITS 5 1 1 0")}, {"XCFGSET s IDMP-DURATION 0", ""}});
  EXPECT_THAT(Said("XINFO STREAM s"), HasSubstr("$iids-tracked, :0"));
}

TEST_F(SettledStreams, RecordsOfSilentProducersLeaveAsEntriesCome) {
  for (int i = 0; i < 100; ++i) Run(fmt::format("XADD s MAXLEN 1 IDMP p{} m * f v", i));
  const int64_t before = Run("MEMORY USAGE s").integer;
  Advance(Duration::Seconds(100));
  for (int i = 0; i < 10; ++i) Run("XADD s MAXLEN 1 * f v");
  EXPECT_LT(Run("MEMORY USAGE s").integer, before / 4);
}

TEST_F(SettledStreams, APrimaryDecidesWhatIsADuplicate) {
  session().from_primary = true;
  Run("XADD s IDMP p m 5-0 f v");
  Run("XADD s IDMP p m * f v");  // has expired here
  EXPECT_THAT(Run("XLEN s"), IsInt(1));
  Run("XADD s IDMP p m 9999999999999-0 f v");
  Run("XADD s IDMP p m 9999999999999-1 f v");  // has not
  EXPECT_THAT(Run("XLEN s"), IsInt(3));
}

TEST_F(SettledStreams, NotesOfClientsAreOrdinaryCommands) {
  Fill();
  EXPECT_THAT(RunWords({"XACK", "s", kNoteGroup, "LIMITS", "5", "5", "0", "0"}), IsInt(0));
  RunWords({"XCLAIM", "s", "g", "", "-1", "1-0", "TIME", "0"});
  EXPECT_THAT(Said("XINFO STREAM s FULL"),
              Not(::testing::AnyOf(HasSubstr("idmp"), HasSubstr("nacked"))));
}

// Of Redis 8.8.0: entries 3 and 1 were released; the producer p has sent i twice.
TEST_F(SettledStreams, APayloadOfRedis88IsKeptWholeThroughEveryVersion) {
  Restore("s",
          "1b011000000000000000010000000000000000c339404611460000001900040100010101816102000102200a"
          "05000181620204200a0001e0010a4017a01509f4ff3f9452a303000009203320280101ff0481000003a35294"
          "4000010100000004010167030003030000000000000001000000000000000000000000000000000100000000"
          "0000000200000000000000002870c1c1a2010000010000000000000003000000000000000000000000000000"
          "00010101632870c1c1a20100002870c1c1a20100000100000000000000020000000000000000020000000000"
          "00000300000000000000000000000000000001000000000000000080000151800501017001016981000003a3"
          "529440000101010e00a40fa8a9f4d46616");
  const std::string whole = Said("XINFO STREAM s FULL");
  EXPECT_THAT(whole, HasSubstr("$idmp-duration, :86400, $idmp-maxsize, :5, $pids-tracked, :1, "
                               "$iids-tracked, :1, $iids-added, :1, $iids-duplicates, :1"));
  EXPECT_THAT(whole, HasSubstr("$nacked-count, :2"));
  for (const int version : {11, 12, 10, 9}) {
    options().rdb_write_version = version;
    const std::string payload = Run("DUMP s").text;
    EXPECT_LE(payload[0], 21);
    ASSERT_THAT(RunWords({"RESTORE", "copy", "0", payload, "REPLACE"}), IsOk());
    if (version >= 11) {
      EXPECT_EQ(Said("XINFO STREAM copy FULL"), whole);
    }
    EXPECT_THAT(Run("XADD copy IDMP p i * f v"), IsBulk("4000000000000-1"));
    EXPECT_THAT(Said("XREADGROUP GROUP g d CLAIM 99999999999999 COUNT 1 STREAMS copy >"),
                HasSubstr("$3-0"));
  }
}

TEST_F(SettledStreams, APayloadOfRedis86IsRead) {
  Restore("s",
          "1a01100000000000000001000000000000000030300000000f00020100010101816102000102010001000181"
          "620204010201f42470c1c1a20100000900018162020401ff0281000001a2c1c1702500010000000201016701"
          "000101000000000000000100000000000000002570c1c1a2010000010101632570c1c1a20100002570c1c1a2"
          "01000001000000000000000100000000000000004064406401017001016981000001a2c1c170250001000d00"
          "8fef3c2954a53896");
  EXPECT_THAT(Said("XINFO STREAM s FULL"), HasSubstr("$iids-added, :1"));
  EXPECT_THAT(Said("XPENDING s g"), HasSubstr("[$c, $1]"));
}

TEST_F(SettledStreams, AConsumerWithoutANameKeepsItsOwnEntries) {
  Fill();
  RunWords({"XCLAIM", "s", "g", "", "0", "2-0", "TIME", "0"});
  Run("XNACK s g FATAL IDS 1 1");
  ASSERT_THAT(RunWords({"RESTORE", "copy", "0", Run("DUMP s").text}), IsOk());
  EXPECT_EQ(Said("XINFO STREAM copy FULL"), Said("XINFO STREAM s FULL"));
}

}  // namespace
}  // namespace norn
