#pragma once
// How commands about streams are drawn at random; engine/command/drawn_form.h tells the notation.

#include <string>

#include "engine/command/drawn_form.h"

namespace norn {

std::string DrawNewId(WordSource& source);
std::string DrawWholeNewId(WordSource& source);
std::string DrawLateId(WordSource& source);
std::string DrawIdBound(WordSource& source);
std::string DrawGroup(WordSource& source);
std::string DrawConsumer(WordSource& source);

// clang-format off
inline constexpr DrawnForm kStreamForms[] = {
    {"XREAD BLOCK 1 STREAMS <stream> <late-id>"},
    {"XREADGROUP GROUP <group> <consumer> BLOCK 1 STREAMS <stream> >"},
    {"XACK <stream> <group> (<late-id>)+"},
    {"XACKDEL <stream> <group> [KEEPREF|DELREF|ACKED] IDS #<late-id>", kOfRedis8},
    {"XADD <stream> <new-id> (<field> <value>)+"},
    {"XADD <stream> <new-id> (<field> <value>)+"},
    {"XADD <stream> * (<field> <value>)+", kByClock},
    {"XADD <stream> MAXLEN [=] <count> <new-id> <field> <value>"},
    {"XADD <stream> MINID <late-id> <new-id> <field> <value>"},
    {"XADD <stream> MAXLEN ~ <count> [LIMIT <positive>] <new-id> <field> <value>"},
    {"XADD <stream> MINID ~ <late-id> [LIMIT <positive>] <new-id> <field> <value>"},
    {"XADD <stream> NOMKSTREAM <new-id> <field> <value>"},
    {"XADD <stream> KEEPREF|DELREF MAXLEN <count> <new-id> <field> <value>", kOfRedis8},
    {"XADD <stream> ACKED MAXLEN <count> <new-id> <field> <value>", kOfRedis8 | kNoted},
    {"XADD <stream> IDMP p0|p1 m0|m1|m2 * <field> <value>", kOfRedis8 | kNoted | kByClock},
    {"XADD <stream> IDMPAUTO p0|p1 * f0|f1 v0|v1", kOfRedis8 | kNoted | kByClock},
    {"XAUTOCLAIM <stream> <group> <consumer> 0 <late-id> [COUNT <positive>] [JUSTID]"},
    {"XAUTOCLAIM <stream> <group> <consumer> 0 0 [COUNT <positive>] [JUSTID]"},
    {"XAUTOCLAIM <stream> <group> <consumer> <ms> 0", kByClock},
    {"XCFGSET <stream> IDMP-DURATION 86400 IDMP-MAXSIZE 1|2|100", kOfRedis8 | kNoted},
    {"XCLAIM <stream> <group> <consumer> 0 (<late-id>)+ [IDLE <ms>/TIME <unix-ms>] [RETRYCOUNT <count>] [FORCE] [JUSTID] [LASTID <late-id>]"},
    {"XCLAIM <stream> <group> <consumer> <ms> (<late-id>)+", kByClock},
    {"XDEL <stream> (<late-id>)+"},
    {"XDELEX <stream> [KEEPREF|DELREF|ACKED] IDS #<late-id>", kOfRedis8},
    {"XGROUP CREATE <stream> <group> 0|$ MKSTREAM"},
    {"XGROUP CREATE <stream> <group> <late-id> [MKSTREAM] [ENTRIESREAD <count>]"},
    {"XGROUP CREATECONSUMER <stream> <group> <consumer>"},
    {"XGROUP DELCONSUMER <stream> <group> <consumer>"},
    {"XGROUP DESTROY <stream> <group>"},
    {"XGROUP SETID <stream> <group> <late-id> [ENTRIESREAD <count>]"},
    {"XGROUP SETID <stream> <group> 0|$"},
    {"XINFO CONSUMERS <stream> <group>", kNewer | kByClock},
    {"XINFO GROUPS <stream>", kNewer},
    {"XINFO STREAM <stream>", kNewer},
    {"XINFO STREAM <stream> FULL [COUNT <count>]", kNewer | kByClock},
    {"XLEN <stream>"},
    {"XNACK <stream> <group> SILENT|FAIL|FATAL IDS #<late-id> [RETRYCOUNT <count>] [FORCE]", kOfRedis8 | kNoted},
    {"XPENDING <stream> <group>"},
    {"XPENDING <stream> <group> - + 10 [<consumer>]", kByClock},
    {"XRANGE <stream> <id-bound> <id-bound> [COUNT <positive>]"},
    {"XREAD [COUNT <positive>] STREAMS <stream> <late-id>"},
    {"XREAD STREAMS <stream> <stream> 0 <late-id>"},
    {"XREADGROUP GROUP <group> <consumer> [COUNT <positive>] STREAMS <stream> 0"},
    {"XREADGROUP GROUP <group> <consumer> STREAMS <stream> <late-id>"},
    {"XREADGROUP GROUP <group> <consumer> [COUNT <positive>] [NOACK] STREAMS <stream> >"},
    {"XREADGROUP GROUP <group> <consumer> [COUNT <positive>] STREAMS <stream> >"},
    {"XREADGROUP GROUP <group> <consumer> STREAMS <stream> <stream> > 0"},
    {"XREADGROUP GROUP <group> <consumer> [COUNT <positive>] CLAIM 0|10|1000000 [NOACK] STREAMS <stream> >", kOfRedis8 | kByClock},
    {"XREVRANGE <stream> <id-bound> <id-bound> [COUNT <positive>]"},
    {"XSETID <stream> <whole-new-id> [ENTRIESADDED 1000 MAXDELETEDID <late-id>]", kNewer},
    {"XTRIM <stream> MAXLEN ~ <count> [LIMIT <positive>]"},
    {"XTRIM <stream> MINID ~ <late-id> [LIMIT <positive>]"},
    {"XTRIM <stream> MAXLEN [=] <count>"},
    {"XTRIM <stream> MINID <late-id>"},
    {"XTRIM <stream> MINID <late-id> KEEPREF|DELREF", kOfRedis8},
    {"XTRIM <stream> MINID <late-id> ACKED", kOfRedis8 | kNoted},
};

inline constexpr UndrawnCommand kStreamUndrawn[] = {
    {"xidmprecord", "drawn ids are of 1970, so its records would have expired; XADD IDMP makes the same ones"},
};
// clang-format on

inline constexpr DrawnWord kStreamWords[] = {
    {.name = "new-id", .draw = DrawNewId},   {.name = "whole-new-id", .draw = DrawWholeNewId},
    {.name = "late-id", .draw = DrawLateId}, {.name = "id-bound", .draw = DrawIdBound},
    {.name = "group", .draw = DrawGroup},    {.name = "consumer", .draw = DrawConsumer},
};

}  // namespace norn
