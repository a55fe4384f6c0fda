// The string commands that come from Redis 8, and what other servers are told of them. The replies are those of Redis 8.8.0.

#include "engine/command/effect_testing.h"

namespace norn {
namespace {

TEST_F(EffectTest, ACounterIsPropagatedAsItsValue) {
  Repeat({{"INCREX c LBOUND 5", ""},
          {"INCREX c BYINT 9 PX 100 ENX", "SET c 9 PXAT {now+100}"},
          {"INCREX c PX 200 ENX", "SET c 10 KEEPTTL"},
          {"INCREX c BYINT 9 UBOUND 12 PX 300", ""},
          {"INCREX c BYFLOAT 9 UBOUND 12.5 SATURATE PERSIST", "SET c 12.5"},
          {"INCREX c BYFLOAT 1 PXAT 1", "UNLINK c"}});
}

TEST_F(EffectTest, ACounterStopsAtTheLimitsOfItsType) {
  Run("SET c 9223372036854775806");
  EXPECT_THAT(Run("INCREX c BYINT 5"), IsArray(IsInt(INT64_MAX - 1), IsInt(0)));
  EXPECT_THAT(Run("INCREX c BYINT 5 SATURATE"), IsArray(IsInt(INT64_MAX), IsInt(1)));
  EXPECT_THAT(Run("INCREX c UBOUND -9 SATURATE"), IsError("ERR applied increment would overflow"));
  EXPECT_THAT(Run("INCREX c BYFLOAT inf"), IsError("ERR BYFLOAT increment cannot be Infinity"));
  EXPECT_THAT(Run("INCREX c LBOUND 2 UBOUND 1"),
              IsError("ERR LBOUND can't be greater than UBOUND"));
  EXPECT_THAT(Run("INCREX c ENX"), IsError("ERR ENX flag requires an expiration"));
  EXPECT_THAT(Run("INCREX c PERSIST ENX"), IsError("ERR syntax error"));
}

TEST_F(EffectTest, ComparisonsAreNotPropagated) {
  Repeat({{"SET k v IFNE a", "SET k v"}, {"SET k w IFNE v", ""}});
  EXPECT_THAT(Run("DIGEST k"), IsBulk("f7042be43fb80714"));
  EXPECT_THAT(Run("SET k w IFDNE 12 GET"),
              IsError("ERR must be exactly 16 hexadecimal characters"));
  Repeat({{"SET k w IFDNE f7042be43fb80714", ""},
          {"SET k w IFDEQ F7042BE43FB80714", "SET k w"},
          {"DELEX k IFEQ v", ""},
          {"DELEX k IFNE v", "DEL k"}});
}

TEST_F(EffectTest, ResultsOfNewOperatorsArePropagatedAsValues) {
  for (const char* line : {"MSET a c b a", "ZADD y 5 m 6 n", "ZADD z 7 m"}) Run(line);
  TakeEffects();
  Repeat(
      {{"BITOP ANDOR x a b", "SET x a"},
       {"BITOP ONE x no no", "DEL x"},
       {"ZUNIONSTORE u 2 y z WEIGHTS 2 3 AGGREGATE COUNT", "MULTI; DEL u; ZADD u 2 n 5 m; EXEC"}});
}

TEST_F(EffectTest, OptionsMayStandBehindFields) {
  Repeat({{"HSETEX h FNX FIELDS 1 f v PX 100", "HSETEX h PXAT {now+100} FIELDS 1 f v"},
          {"HPEXPIRE h 50 FIELDS 1 f GT", ""},
          {"HPEXPIRE h 50 FIELDS 1 f LT", "HPEXPIREAT h {now+50} FIELDS 1 f"},
          {"HGETEX h FIELDS 1 f PERSIST", "HPERSIST h FIELDS 1 f"},
          {"HSETEX h FIELDS 1 f v PX FIELDS", ""}});
}

}  // namespace
}  // namespace norn
