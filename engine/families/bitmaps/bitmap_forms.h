#pragma once
// How commands about bitmaps are drawn at random; engine/command/drawn_form.h tells the notation.

#include <string>

#include "engine/command/drawn_form.h"

namespace norn {

std::string DrawBit(WordSource& source);

// clang-format off
inline constexpr DrawnForm kBitmapForms[] = {
    {"BITCOUNT <bitmap> [<index> <index> [BYTE|BIT]]"},
    {"BITFIELD <bitmap> GET u8|i5|i64 0|#1|7|100"},
    {"BITFIELD <bitmap> INCRBY u8|i5|u1 0|#1|7|40 <integer> SET i8 24|#2 <integer>"},
    {"BITFIELD <bitmap> OVERFLOW WRAP|SAT|FAIL INCRBY u2|i4|i64 0|#3|9 <integer> GET u16 3"},
    {"BITFIELD <bitmap> SET u8|i5|i64|u63 0|#1|7|100 <count>"},
    {"BITFIELD_RO <bitmap> GET u8|i16|u1 0|#2|13"},
    {"BITOP AND|OR|XOR <bitmap> (<bitmap>)+"},
    {"BITOP NOT <bitmap> <bitmap>"},
    {"BITOP DIFF|DIFF1|ANDOR|ONE <bitmap> <bitmap> (<bitmap>)+", kOfRedis8},
    {"BITOP OR <bitmap> <bitmap> <string>"},
    {"BITPOS <bitmap> 0|1 [<index> [<index> [BYTE|BIT]]]"},
    {"GETBIT <bitmap> <bit>"},
    {"SETBIT <string> 1|6|9 0|1"},
    {"SETBIT <bitmap> <bit> 0|1"},
    {"SETBIT <bitmap> <bit> 1"},
};
// clang-format on

inline constexpr DrawnWord kBitmapWords[] = {
    {.name = "bit", .draw = DrawBit},
};

}  // namespace norn
