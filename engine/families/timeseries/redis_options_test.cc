#include "engine/families/timeseries/redis_options.h"

#include <string_view>

#include "engine/command/effect_testing.h"
#include "engine/session/redis_source.h"

namespace norn {
namespace {

TEST_F(EffectTest, SeriesWithIgnoreStopsIfTheReleaseOfRedisIsUnknown) {
  RedisSource source;
  source.release = RedisRelease::kUnknown;
  session().from_primary = true;
  session().redis = &source;
  for (const char* line : {"TS.CREATE k IGNORE 1 2", "TS.ADD k 1 1 IGNORE 1 2"}) {
    EXPECT_TRUE(Run(line).text.starts_with(kUnknownInRedis)) << line;
  }
  EXPECT_THAT(Run("TS.CREATE k RETENTION 5"), IsOk());
  source.release = RedisRelease::k8_0;
  EXPECT_THAT(Run("TS.CREATE other IGNORE 1 2"), IsOk());
  session().redis = nullptr;
}

}  // namespace
}  // namespace norn
