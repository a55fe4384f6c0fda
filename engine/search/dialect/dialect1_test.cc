#include "engine/search/dialect/dialect1.h"

#include <gtest/gtest.h>

namespace norn::search {
namespace {

TEST(Dialect1, IsTranslated) {
  // clang-format off
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"*", "*"}, {"a b", "a b"}, {"@name:James Brown", "@name:(James Brown)"}, {"-hello world", "-(hello world)"}, {"~a b", "~(a b)"},
      {"hello world | \"goodbye\" moon", "(hello world | \"goodbye\") moon"}, {"@x:a b @y:c", "@x:(a b) @y:c"},
      {"@x|y:a|b c", "@x|y:a | @x|y:(b c)"}, {"@x:a | @y:b | c", "@x:a | @y:b | @y:c"}, {"@x:a | (@y:b)", "@x:a | (@y:b)"},
      {"(@x:'parrots green')", "(@x:(parrots green))"}, {"(-@x:'parr*')", "(-@x:parr*)"}, {"@x:'don't \\'go\\''", "@x:(don't \\'go\\')"},
      {"@t:{a b|c\\}} @n:[(1 +inf] | @g:[1 2 3 km]", "@t:{a b|c\\}} (@n:[(1 +inf] | @g:[1 2 3 km])"}, {"@x:%%a%%", "@x:%%a%%"},
      {"a b=>{$weight: 2}", "(a b)=>{$weight: 2}"}, {"a=b", "a=b"}, {"wi-fi", "wi -fi"}};
  // clang-format on
  for (const auto& [query, expected] : cases) {
    EXPECT_EQ(Dialect1AsDialect2(query).value_or("none"), expected) << query;
  }
}

TEST(Dialect1, LeavesOtherQueriesToDialect2) {
  for (const char* const query :
       {"", "a |", "(a", "a)", "\"a", "$p", "a $p", "*=>[KNN 1 @v $q]", "@v:[VECTOR_RANGE 1 $q]",
        "@n>=3 @x:a", "@n:[3]", "@n:[ 3 ]", "w'a?'", "ismissing(@x)", "@x:'' b", "@t:{a-b}",
        "@t:{$p}", "@t:({a}|{b})", "@x:@x:a"}) {
    EXPECT_EQ(Dialect1AsDialect2(query), std::nullopt) << query;
  }
  EXPECT_EQ(Dialect1AsDialect2(std::string(100'000, '(')), std::nullopt);
}

}  // namespace
}  // namespace norn::search
