#pragma once
// How commands about sorted sets are drawn at random; engine/command/drawn_form.h tells the notation.

#include <string>

#include "engine/command/drawn_form.h"

namespace norn {

std::string DrawScoreBound(WordSource& source);
std::string DrawLexBound(WordSource& source);

// clang-format off
inline constexpr DrawnForm kZsetForms[] = {
    {"ZADD <lex-zset> (0 <element>)+ (0 <element>)+"},
    {"ZADD <zset> (<float> <element>)+"},
    {"ZADD <zset> [NX|XX] [CH] (<float> <element>)+ (<float> <element>)+"},
    {"ZADD <zset> GT|LT [CH] (<float> <element>)+"},
    {"ZADD <zset> [XX] INCR <float> <element>"},
    {"ZCARD <zset>"},
    {"ZCOUNT <zset> <score-bound> <score-bound>"},
    {"ZDIFF #<zset> [WITHSCORES]"},
    {"ZDIFFSTORE <zset> #<zset>"},
    {"ZINCRBY <zset> <float> <element>"},
    {"ZINTER #<zset> [AGGREGATE SUM|MIN|MAX] [WITHSCORES]"},
    {"ZINTERCARD #<zset> [LIMIT <count>]"},
    {"ZINTERSTORE <zset> #<zset> [AGGREGATE SUM|MIN|MAX]"},
    {"ZINTERSTORE <zset> #<zset> AGGREGATE COUNT", kOfRedis8},
    {"ZINTERSTORE <zset> 2 <set> <zset> [WEIGHTS 2 <positive>]"},
    {"ZLEXCOUNT <lex-zset> <lex-bound> <lex-bound>"},
    {"ZMPOP #<zset> MIN|MAX [COUNT <positive>]"},
    {"ZMSCORE <zset> (<element>)+"},
    {"ZPOPMAX <zset> [<count>]"},
    {"ZPOPMIN <zset> [<count>]"},
    {"ZRANDMEMBER <zset> [<integer>]", kByChance},
    {"ZRANGE <zset> <index> <index> [REV] [WITHSCORES]"},
    {"ZRANGE <zset> 0 -1 WITHSCORES"},
    {"ZRANGE <zset> <score-bound> <score-bound> BYSCORE [LIMIT <count> <integer>] [WITHSCORES]"},
    {"ZRANGE <zset> <score-bound> <score-bound> BYSCORE REV [LIMIT <count> <integer>]"},
    {"ZRANGE <lex-zset> <lex-bound> <lex-bound> BYLEX [REV]"},
    {"ZRANGEBYLEX <lex-zset> <lex-bound> <lex-bound> [LIMIT <count> <integer>]"},
    {"ZRANGEBYSCORE <zset> <score-bound> <score-bound> [WITHSCORES] [LIMIT <count> <integer>]"},
    {"ZRANGESTORE <zset> <zset> <index> <index>"},
    {"ZRANGESTORE <zset> <zset> <score-bound> <score-bound> BYSCORE [LIMIT <count> <integer>]"},
    {"ZRANK <zset> <element>"},
    {"ZREM <zset> (<element>)+"},
    {"ZREMRANGEBYLEX <lex-zset> <lex-bound> <lex-bound>"},
    {"ZREMRANGEBYRANK <zset> <index> <index>"},
    {"ZREMRANGEBYSCORE <zset> <score-bound> <score-bound>"},
    {"ZREVRANGE <zset> <index> <index> [WITHSCORES]"},
    {"ZREVRANGEBYLEX <lex-zset> <lex-bound> <lex-bound>"},
    {"ZREVRANGEBYSCORE <zset> <score-bound> <score-bound> [WITHSCORES] [LIMIT <count> <integer>]"},
    {"ZREVRANK <zset> <element>"},
    {"ZSCORE <zset> <element>"},
    {"ZUNION #<zset> [AGGREGATE SUM|MIN|MAX] [WITHSCORES]"},
    {"ZUNIONSTORE <zset> #<zset> [AGGREGATE SUM|MIN|MAX]"},
    {"ZUNION #<zset> AGGREGATE COUNT WITHSCORES", kOfRedis8},
    {"ZUNIONSTORE <zset> #<zset> AGGREGATE COUNT", kOfRedis8},
    {"ZUNIONSTORE <zset> 2 <set> <zset> [WEIGHTS 2 <positive>]"},
    {"BZMPOP <moment> #<zset> MIN|MAX [COUNT <positive>]"},
    {"BZPOPMAX (<zset>)+ <moment>"},
    {"BZPOPMIN (<zset>)+ <moment>"},
};
// clang-format on

inline constexpr DrawnWord kZsetWords[] = {
    // With equal scores, without which ranges of bytes mean nothing.
    {.name = "lex-zset", .key = "y"},
    {.name = "score-bound", .draw = DrawScoreBound},
    {.name = "lex-bound", .draw = DrawLexBound},
};

}  // namespace norn
