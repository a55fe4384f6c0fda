#pragma once
// Dialect 1, as a translation into dialect 2. So there is one parser, and nodes of every release understand the query that they are sent.
//
//   dialect 1        dialect 2
//   @f:a b           @f:(a b)          plain words in a row are one operand
//   -a b             -(a b)
//   a b | "c" d      (a b | "c") d     a union binds tighter than an intersection
//   @f:a | b         @f:a | @f:b
//   'a b'            a b               single quotes are punctuation

#include <optional>
#include <string>
#include <string_view>

namespace norn::search {

// Returns nullopt if the query is not of dialect 1: it is malformed, or has a parameter, a vector, a comparison, a range of one number,
// a wildcard pattern, ismissing, an empty text, or a tag with an unescaped " - @ or $.
std::optional<std::string> Dialect1AsDialect2(std::string_view query);

}  // namespace norn::search
