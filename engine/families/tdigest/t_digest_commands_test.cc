#include "engine/command/testing.h"

namespace norn {
namespace {

using namespace std::string_literals;

class TDigestCommands : public CommandTest {};

TEST_F(TDigestCommands, TellsHowValuesAreDistributed) {
  Session({{"TDIGEST.CREATE k", "+OK"},
           {"TDIGEST.ADD k 1 2 3 4 5", "+OK"},
           {"TDIGEST.MIN k", "$1"},
           {"TDIGEST.MAX k", "$5"},
           {"TDIGEST.QUANTILE k 0 0.5 0.8 1", "[$1, $3, $5, $5]"},
           {"TDIGEST.CDF k 0 1 3 9", "[$0, $0.1, $0.5, $1]"},
           {"TDIGEST.TRIMMED_MEAN k 0.2 0.8", "$3"},
           {"TDIGEST.RANK k 0 1 3 5 9", "[:-1, :0, :2, :4, :5]"},
           {"TDIGEST.REVRANK k 0 1 3 5 9", "[:5, :4, :2, :0, :-1]"},
           {"TDIGEST.BYRANK k 0 1 4 5", "[$1, $2, $5, $inf]"},
           {"TDIGEST.BYREVRANK k 0 1 4 5", "[$5, $4, $1, $-inf]"},
           {"TYPE k", "+TDIS-TYPE"}});
}

TEST_F(TDigestCommands, RanksBetweenValuesWhoseDifferenceOverflows) {
  Session({{"TDIGEST.CREATE k", "+OK"},
           {"TDIGEST.ADD k -1.7e308 1.7e308", "+OK"},
           {"TDIGEST.RANK k 1e308", "[:1]"},
           {"TDIGEST.REVRANK k 1e308", "[:1]"},
           {"TDIGEST.CDF k 1e308", "[$0.5]"}});
}

TEST_F(TDigestCommands, AnEmptyOneHasNoNumbers) {
  Session({{"TDIGEST.CREATE k COMPRESSION 500", "+OK"},
           {"TDIGEST.MIN k", "$nan"},
           {"TDIGEST.MAX k", "$nan"},
           {"TDIGEST.QUANTILE k 0.5", "[$nan]"},
           {"TDIGEST.CDF k 1", "[$nan]"},
           {"TDIGEST.TRIMMED_MEAN k 0 1", "$nan"},
           {"TDIGEST.RANK k 1", "[:-2]"},
           {"TDIGEST.REVRANK k 1", "[:-2]"},
           {"TDIGEST.BYRANK k 0", "[$nan]"},
           {"TDIGEST.BYREVRANK k 0", "[$nan]"}});
}

TEST_F(TDigestCommands, NumbersOfTheirOwnInResp3) {
  session().resp = Resp::k3;
  Run("TDIGEST.CREATE k");
  Session({{"TDIGEST.MIN k", ",nan"},
           {"TDIGEST.ADD k 1.5", "+OK"},
           {"TDIGEST.QUANTILE k 0.5", "[,1.5]"},
           {"TDIGEST.BYRANK k 1", "[,inf]"},
           {"TDIGEST.BYREVRANK k 1", "[,-inf]"},
           {"TDIGEST.RANK k 1.5", "[:0]"}});
}

TEST_F(TDigestCommands, SaysHowLargeItIs) {
  Run("TDIGEST.CREATE k COMPRESSION 10");
  Run("TDIGEST.ADD k 1 2 3");
  const ReplyValue info = Run("TDIGEST.INFO k");
  ASSERT_EQ(info.items.size(), 18u);
  const std::string shown = Show(info);
  EXPECT_TRUE(
      shown.starts_with("[+Compression, :10, +Capacity, :70, +Merged nodes, :0, "
                        "+Unmerged nodes, :3, +Merged weight, :0, +Unmerged weight, :3, "
                        "+Observations, :3, +Total compressions, :0, +Memory usage, :"))
      << shown;
  Run("TDIGEST.RESET k");
  EXPECT_EQ(Run("TDIGEST.INFO k").items[13].integer, 0);
  EXPECT_EQ(Run("TDIGEST.INFO k").items[1].integer, 10);
}

TEST_F(TDigestCommands, Merges) {
  Run("TDIGEST.CREATE a COMPRESSION 20");
  Run("TDIGEST.CREATE b COMPRESSION 30");
  Run("TDIGEST.ADD a 1 2");
  Run("TDIGEST.ADD b 8 9");
  const auto compression = [&](const std::string& key) {
    return Run("TDIGEST.INFO " + key).items[1].integer;
  };
  Session({{"TDIGEST.MERGE new 2 a b", "+OK"}, {"TDIGEST.BYRANK new 0 1 2 3", "[$1, $2, $8, $9]"}});
  EXPECT_EQ(compression("new"), 30);
  Session({{"TDIGEST.MERGE a 2 b a", "+OK"}, {"TDIGEST.BYRANK a 0 2 4 5", "[$1, $2, $8, $9]"}});
  EXPECT_EQ(compression("a"), 20);
  Session({{"TDIGEST.MERGE a 1 b OVERRIDE", "+OK"}, {"TDIGEST.BYRANK a 0 1 2", "[$8, $9, $inf]"}});
  EXPECT_EQ(compression("a"), 30);
  Session({{"TDIGEST.MERGE a 1 b COMPRESSION 7 OVERRIDE", "+OK"}});
  EXPECT_EQ(compression("a"), 7);
}

TEST_F(TDigestCommands, Mistakes) {
  const std::string wrong_type =
      "-WRONGTYPE Operation against a key holding the wrong kind of value";
  const auto arity = [](const std::string& command) {
    return "-ERR wrong number of arguments for '" + command + "' command";
  };
  Run("SET s v");
  Run("TDIGEST.CREATE k");
  Session({{"TDIGEST.CREATE k", "-ERR T-Digest: key already exists"},
           {"TDIGEST.CREATE s", wrong_type},
           {"TDIGEST.CREATE x COMPRESSION", arity("tdigest.create")},
           {"TDIGEST.CREATE x SIZE 5", "-ERR T-Digest: wrong keyword"},
           {"TDIGEST.CREATE x COMPRESSION y", "-ERR T-Digest: error parsing compression parameter"},
           {"TDIGEST.CREATE x COMPRESSION 0",
            "-ERR T-Digest: compression parameter needs to be a positive integer"},
           {"TDIGEST.CREATE x COMPRESSION 1000000000", "-ERR T-Digest: allocation failed"},
           {"TDIGEST.ADD none 1", "-ERR T-Digest: key does not exist"},
           {"TDIGEST.ADD s 1", wrong_type},
           {"TDIGEST.ADD k 1 x", "-ERR T-Digest: error parsing val parameter"},
           {"TDIGEST.ADD k 1 inf", "-ERR T-Digest: val parameter needs to be a finite number"},
           {"TDIGEST.MIN k", "$nan"}});
  Session({{"TDIGEST.QUANTILE k x", "-ERR T-Digest: error parsing quantile"},
           {"TDIGEST.QUANTILE k 1.1", "-ERR T-Digest: quantile should be in [0,1]"},
           {"TDIGEST.CDF k x", "-ERR T-Digest: error parsing cdf"},
           {"TDIGEST.RANK k x", "-ERR T-Digest: error parsing value"},
           {"TDIGEST.BYRANK k 1.5", "-ERR T-Digest: error parsing rank"},
           {"TDIGEST.BYRANK k -1", "-ERR T-Digest: rank needs to be non negative"},
           {"TDIGEST.TRIMMED_MEAN k x 1", "-ERR T-Digest: error parsing low_cut_percentile"},
           {"TDIGEST.TRIMMED_MEAN k 0 x", "-ERR T-Digest: error parsing high_cut_percentile"},
           {"TDIGEST.TRIMMED_MEAN k 0 2",
            "-ERR T-Digest: low_cut_percentile and high_cut_percentile should be in [0,1]"},
           {"TDIGEST.TRIMMED_MEAN k 0.5 0.5",
            "-ERR T-Digest: low_cut_percentile should be lower than high_cut_percentile"}});
  Session({{"TDIGEST.MERGE s 1 k", wrong_type},
           {"TDIGEST.MERGE x 1 s", wrong_type},
           {"TDIGEST.MERGE x 2 k none", "-ERR T-Digest: key does not exist"},
           {"TDIGEST.MERGE x 1 x", "-ERR T-Digest: key does not exist"},
           {"TDIGEST.MERGE x y k", "-ERR T-Digest: error parsing numkeys"},
           {"TDIGEST.MERGE x 0 k", "-ERR T-Digest: numkeys needs to be a positive integer"},
           {"TDIGEST.MERGE x 2 k", arity("tdigest.merge")},
           {"TDIGEST.MERGE x 1 k MORE", "-ERR T-Digest: wrong keyword"},
           {"TDIGEST.MERGE x 1 k COMPRESSION", arity("tdigest.merge")},
           {"EXISTS x", ":0"}});
}

TEST_F(TDigestCommands, ComesBackFromItsDump) {
  Run("TDIGEST.CREATE k");
  Run("TDIGEST.ADD k 3 1 2");
  const std::string dump = Run("DUMP k").text;
  EXPECT_THAT(RunWords({"RESTORE", "back", "0", dump}), IsOk());
  Session({{"TDIGEST.BYRANK back 0 1 2", "[$1, $2, $3]"},
           {"TDIGEST.ADD back 4", "+OK"},
           {"TDIGEST.MAX back", "$4"},
           {"TDIGEST.MAX k", "$3"}});
}

// What RedisBloom 8.0.8 stored, as DUMP gives it.
TEST_F(TDigestCommands, ReadsWhatRedisWrote) {
  const std::string three =
      "\7\201L2\22\3716\17\20\0\4\0\0\0\0\0\0$@\4\0\0\0\0\0\0\360\77\4\0\0\0\0\0\0\4@\2@F\2\3"
      "\2\0\2\1\4\0\0\0\0\0\0\10@\4\0\0\0\0\0\0\0\0\4\0\0\0\0\0\0\360\77\4\0\0\0\0\0\0\0@\4\0"
      "\0\0\0\0\0\4@\4\0\0\0\0\0\0\360\77\4\0\0\0\0\0\0\360\77\4\0\0\0\0\0\0\360\77\0\14\0"
      "\204J\253\275\213\25h\273"s;
  EXPECT_THAT(RunWords({"RESTORE", "k", "0", three}), IsOk());
  Session({{"TDIGEST.BYRANK k 0 1 2", "[$1, $2, $2.5]"}, {"TDIGEST.MAX k", "$2.5"}});
  // Its version and checksum aside, it goes back as it came.
  EXPECT_EQ(Run("DUMP k").text.substr(0, three.size() - 10), three.substr(0, three.size() - 10));
  // Redis leaves the only value out, but for the ends.
  const std::string one =
      "\7\201L2\22\3716\17\20\0\4\0\0\0\0\0\0Y@\4\0\0\0\0\0\0\370\77\4\0\0\0\0\0\0\370\77\2Bb"
      "\2\0\2\1\2\0\4\0\0\0\0\0\0\0\0\4\0\0\0\0\0\0\360\77\0\14\0~\77Y\377\320f\201\352"s;
  EXPECT_THAT(RunWords({"RESTORE", "one", "0", one}), IsOk());
  Session({{"TDIGEST.QUANTILE one 0.5", "[$1.5]"},
           {"TDIGEST.ADD one 2", "+OK"},
           {"TDIGEST.BYRANK one 0 1 2", "[$1.5, $2, $inf]"}});
  // There, a 9 was added after a restart.
  const std::string restarted =
      "\7\201L2\22\3716\17\20\0\4\0\0\0\0\0\0Y@\4\0\0\0\0\0\0\34@\4\0\0\0\0\0\0\42@\2Bb\2\2\2"
      "\0\2\1\4\0\0\0\0\0\0\0@\4\0\0\0\0\0\0\0\0\4\0\0\0\0\0\0\0\0\4\0\0\0\0\0\0\42@\4\0\0\0"
      "\0\0\0\0\0\4\0\0\0\0\0\0\360\77\0\14\0\264\312\0001\3\223m\222"s;
  EXPECT_THAT(RunWords({"RESTORE", "restarted", "0", restarted}), IsOk());
  Session({{"TDIGEST.QUANTILE restarted 0.5", "[$9]"},
           {"TDIGEST.MIN restarted", "$7"},
           {"TDIGEST.ADD restarted 11 12", "+OK"},
           {"TDIGEST.BYRANK restarted 1 2", "[$11, $12]"}});
}

}  // namespace
}  // namespace norn
