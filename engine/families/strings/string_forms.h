#pragma once
// How commands about strings are drawn at random; engine/command/drawn_form.h tells the notation.

#include "engine/command/drawn_form.h"

namespace norn {

// The digest is that of "1".
// clang-format off
inline constexpr DrawnForm kStringForms[] = {
    {"APPEND <string> <value>"},
    {"DECR <string>"},
    {"DECRBY <string> <integer>"},
    {"DELEX <string> [IFEQ|IFNE <value>/IFDEQ|IFDNE 65cd25028f98f158]", kOfRedis8},
    {"DELIFEQ <string> <value>", kNewer},
    {"DIGEST <string>", kOfRedis8},
    {"GET <string>"},
    {"GETDEL <string>"},
    {"GETEX <string> [PX <ms>/PERSIST]"},
    {"GETRANGE <string> <index> <index>"},
    {"GETSET <string> <value>"},
    {"INCR <string>"},
    {"INCRBY <string> <integer>"},
    {"INCRBYFLOAT <string> <float>"},
    {"INCREX <string> [BYINT <integer>/BYFLOAT <float>] [LBOUND -3] [UBOUND <positive>] [SATURATE] [PX <ms>/PX <ms> ENX/PERSIST]", kOfRedis8},
    {"MGET (<string>)+"},
    {"MSET (<string> <value>)+"},
    {"MSETEX 1 <string> <value> [NX|XX] [PX <ms>/KEEPTTL]", kNewer},
    {"MSETNX (<string> <value>)+"},
    {"PSETEX <string> <ms> <value>"},
    {"SET <string> <value>"},
    {"SET <string> <value> [NX|XX] [GET] [PX <ms>/EX <seconds>/PXAT <unix-ms>/KEEPTTL]"},
    {"SET <string> <value> [IFNE <value>/IFDEQ|IFDNE 65cd25028f98f158] [GET] [PX <ms>/KEEPTTL]", kOfRedis8},
    {"SETEX <string> <seconds> <value>"},
    {"SETNX <string> <value>"},
    {"SETRANGE <string> <count> <value>"},
    {"STRLEN <string>"},
};
// clang-format on

}  // namespace norn
