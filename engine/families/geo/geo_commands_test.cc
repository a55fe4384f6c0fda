#include <string>

#include "engine/command/testing.h"

namespace norn {
namespace {

class GeoCommands : public CommandTest {
 protected:
  GeoCommands() : CommandTest(2) {
    Run("GEOADD Sicily 13.361389 38.115556 Palermo 15.087269 37.502669 Catania");
    TakeEffects();
  }
};

TEST_F(GeoCommands, Add) {
  Session({{"GEOADD g 1 2 a", ":1"},
           {"GEOADD g 1 2 a", ":0"},
           {"GEOADD g CH 1 3 a", ":1"},
           {"GEOADD g NX 5 5 a 5 5 b", ":1"},
           {"GEOADD g XX CH 6 6 b 6 6 c", ":1"},
           {"ZCARD g", ":2"},
           {"ZSCORE Sicily Palermo", "$3479099956230698"},
           {"GEOADD g 181 0 a", "-ERR invalid longitude,latitude pair 181.000000,0.000000"},
           {"GEOADD g 0 -85.06 a", "-ERR invalid longitude,latitude pair 0.000000,-85.060000"},
           {"GEOADD g x 0 a", "-ERR value is not a valid float"},
           {"GEOADD g 1 2 a 3", "-ERR syntax error"},
           {"GEOADD g NX XX 1 2 a", "-ERR syntax error"},
           {"GEOADD g NX CH XX", "-ERR syntax error"},
           {"GEOADD g CH CH CH", "-ERR syntax error"}});
}

TEST_F(GeoCommands, AddIsRepeatedAsZadd) {
  Run("GEOADD g CH 13.361389 38.115556 Palermo");
  EXPECT_EQ(TakeEffects(), "ZADD g CH 3479099956230698 Palermo");
  Run("GEOADD g 13.361389 38.115556 Palermo");
  EXPECT_EQ(TakeEffects(), "");
}

TEST_F(GeoCommands, WhereMembersAre) {
  Session({{"GEOPOS Sicily Palermo none", "[[$13.36138933897018433, $38.11555639549629859], nil]"},
           {"GEOHASH Sicily Palermo Catania none", "[$sqc8b49rny0, $sqdtr74hyu0, nil]"},
           {"GEOPOS none a", "[nil]"},
           {"GEOHASH none", "[]"},
           {"GEODIST Sicily Palermo Catania", "$166274.1516"},
           {"GEODIST Sicily Palermo Catania km", "$166.2742"},
           {"GEODIST Sicily Palermo Catania MI", "$103.3182"},
           {"GEODIST Sicily Palermo none", "nil"},
           {"GEODIST Sicily Palermo Palermo", "$0.0000"},
           {"GEODIST none a b", "nil"},
           {"GEODIST Sicily Palermo Catania yd",
            "-ERR unsupported unit provided. please use M, KM, FT, MI"}});
}

TEST_F(GeoCommands, Search) {
  Run("GEOADD Sicily 12.758489 38.788135 edge1 17.241510 38.788135 edge2");
  Session({{"GEOSEARCH Sicily FROMLONLAT 15 37 BYRADIUS 200 km ASC", "[$Catania, $Palermo]"},
           {"GEOSEARCH Sicily FROMLONLAT 15 37 BYRADIUS 200 km DESC COUNT 1", "[$Palermo]"},
           {"GEOSEARCH Sicily FROMLONLAT 15 37 BYBOX 400 400 km ASC WITHCOORD WITHDIST WITHHASH "
            "COUNT 1",
            "[[$Catania, $56.4413, :3479447370796909, [$15.08726745843887329, "
            "$37.50266842333162032]]]"},
           {"GEOSEARCH Sicily FROMMEMBER Catania BYBOX 400 400 km DESC",
            "[$edge2, $Palermo, $Catania]"},
           {"GEORADIUS Sicily 15 37 200 km WITHDIST DESC",
            "[[$Palermo, $190.4424], [$Catania, $56.4413]]"},
           {"GEORADIUSBYMEMBER Sicily Palermo 10 m", "[$Palermo]"},
           {"GEORADIUS_RO none 15 37 200 km", "[]"},
           {"GEORADIUSBYMEMBER_RO none a x y", "[]"},
           {"GEOSEARCH Sicily FROMMEMBER none BYRADIUS 1 m", "-ERR member none does not exist"},
           {"GEOSEARCH Sicily FROMLONLAT 15 37 BYRADIUS -1 m", "-ERR radius cannot be negative"},
           {"GEOSEARCH Sicily FROMLONLAT 15 37 ASC DESC ANY",
            "-ERR exactly one of BYRADIUS, BYBOX and BYPOLYGON can be specified for GEOSEARCH"},
           {"GEOSEARCH Sicily FROMLONLAT 1 1 FROMMEMBER a BYRADIUS 1 m", "-ERR syntax error"},
           {"GEOSEARCH Sicily BYRADIUS 1 m ASC ASC ASC",
            "-ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for GEOSEARCH"},
           {"GEORADIUS_RO Sicily 15 37 200 km STORE d", "-ERR syntax error"},
           {"GEORADIUS Sicily 15 37 200 km COUNT 0", "-ERR COUNT must be > 0"},
           {"GEORADIUS Sicily 15 37 200 km ANY", "-ERR the ANY argument requires COUNT argument"}});
}

// Towns by a polygon of Sydney's streets, as Valkey 9 finds them, and in its order.
TEST_F(GeoCommands, SearchByPolygon) {
  Run("GEOADD s 151.20932132005692 -33.877723137822436 elizabeth 151.2119820713997 "
      "-33.87697539508043 connaught 151.2119820713997 -33.87156123068408 james 151.2229523062706 "
      "-33.883973760201364 oxford 151.22852593660355 -33.88116782387797 goodhope "
      "151.2224105000496 -33.87544442350019 kings 151.22953444719315 -33.874838625143106 oval");
  const std::string polygon =
      " BYPOLYGON 11 151.21619137411474 -33.869643764947696 151.20408853981647 -33.87845382042545 "
      "151.2123775086366 -33.87864711938855 151.21046943124387 -33.87588862400425 "
      "151.21701035939626 -33.874286511854834 151.2239557405701 -33.8735722632175 "
      "151.22495056246407 -33.87893571656996 151.2274447496748 -33.882307713036354 "
      "151.23212935868654 -33.88136096120022 151.23097291274465 -33.87456240592362 "
      "151.22475424781445 -33.87099633192101 ";
  Session({{"GEOSEARCH s" + polygon, "[$goodhope, $oval, $elizabeth]"},
           {"GEOSEARCH s" + polygon + "WITHDIST DESC",
            "[[$elizabeth, $1035.7735], [$goodhope, $929.4979], [$oval, $858.3013]]"},
           {"GEOSEARCHSTORE d s" + polygon + "ASC STOREDIST COUNT 2", ":2"},
           {"ZRANGE d 0 -1", "[$oval, $goodhope]"},
           {"GEOSEARCH s BYPOLYGON 2 1 1 2 2",
            "-ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"},
           {"GEOSEARCH s BYPOLYGON 3 1 1 2 2",
            "-ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"},
           {"GEOSEARCH s BYPOLYGON 4 1 1 2 2 3 3", "-ERR syntax error"},
           {"GEOSEARCH s BYPOLYGON x 1 1 2 2 3 3", "-ERR value is not an integer or out of range"},
           {"GEOSEARCH s BYPOLYGON 3 1 1 2 2 3 90",
            "-ERR invalid longitude,latitude pair 3.000000,90.000000"},
           {"GEOSEARCH s" + polygon + "BYBOX 400 400 km", "-ERR syntax error"},
           {"GEOSEARCH s" + polygon + "FROMMEMBER oval", "-ERR syntax error"},
           {"GEOSEARCH s FROMLONLAT 1 1" + polygon, "-ERR syntax error"},
           {"GEOSEARCH s BYRADIUS 5 km" + polygon, "-ERR syntax error"},
           {"GEOSEARCH none" + polygon, "[]"}});
}

// The middle of its corners lies north of the map.
TEST_F(GeoCommands, APolygonAroundThePole) {
  Session({{"GEOADD world 2.443 -0.249 a -10 -84 b", ":2"},
           {"GEOSEARCH world BYPOLYGON 3 -170 -80 2.395 48.146 175 60.881", "[$a]"}});
}

TEST_F(GeoCommands, Store) {
  Session(
      {{"GEOSEARCHSTORE d Sicily FROMLONLAT 15 37 BYRADIUS 200 km", ":2"},
       {"ZRANGE d 0 -1 WITHSCORES", "[$Palermo, $3479099956230698, $Catania, $3479447370796909]"},
       {"GEORADIUS Sicily 15 37 200 km COUNT 1 STOREDIST d", ":1"},
       {"ZRANGE d 0 -1", "[$Catania]"},
       {"GEORADIUS Sicily 15 37 1 km STORE d", ":0"},
       {"EXISTS d", ":0"},
       {"GEORADIUSBYMEMBER Sicily Catania 1 km STORE Sicily", ":1"},
       {"ZRANGE Sicily 0 -1", "[$Catania]"},
       {"GEORADIUS none 15 37 1 km STORE Sicily", ":0"},
       {"EXISTS Sicily", ":0"},
       {"GEORADIUS none 15 37 1 km STORE Sicily WITHDIST",
        "-ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and "
        "WITHCOORD options"}});
}

// Opposite ends of the earth, where rounding passes the longest distance there is.
TEST_F(GeoCommands, DistancesAreNumbersEverywhere) {
  for (int i = -90; i < 90; ++i) {
    const std::string place = std::to_string(i) + " 41.7";
    const std::string opposite = std::to_string(i + (i < 0 ? 180 : -180)) + " -41.7";
    Run("GEOADD g " + place + " a " + opposite + " b");
    EXPECT_EQ(Run("GEODIST g a b km").text.substr(0, 5), "20020") << place;
  }
}

}  // namespace
}  // namespace norn
