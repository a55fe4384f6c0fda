#pragma once
// The members of a plain struct, without a list of their names.

#include <cstddef>
#include <type_traits>

namespace norn::cluster::flight {

// Initialises a member of any type. Only named, never run.
struct AnyMember {
  template <typename T>
  operator T() const;
};

// Returns how many members the aggregate has: the most values that initialise it.
template <typename T, typename... Values>
consteval size_t MemberCount() {
  if constexpr (requires { T{Values{}..., AnyMember{}}; }) {
    return MemberCount<T, Values..., AnyMember>();
  } else {
    return sizeof...(Values);
  }
}

// Calls `visit` once, with all members in the order of their declaration. A struct with a base class, an array or too many members
// does not compile.
template <typename T, typename Visit>
requires std::is_aggregate_v<T>
void VisitMembers(T& value, Visit& visit) {
  constexpr size_t kCount = MemberCount<T>();
  static_assert(kCount <= 22, "add a row below");
#define NORN_MEMBERS(count, ...)     \
  if constexpr (kCount == (count)) { \
    auto& [__VA_ARGS__] = value;     \
    visit(__VA_ARGS__);              \
  }
  // clang-format off
  if constexpr (kCount == 0) {
    static_assert(std::is_empty_v<T>);
    visit();
  }
  NORN_MEMBERS(1, a)
  NORN_MEMBERS(2, a, b)
  NORN_MEMBERS(3, a, b, c)
  NORN_MEMBERS(4, a, b, c, d)
  NORN_MEMBERS(5, a, b, c, d, e)
  NORN_MEMBERS(6, a, b, c, d, e, f)
  NORN_MEMBERS(7, a, b, c, d, e, f, g)
  NORN_MEMBERS(8, a, b, c, d, e, f, g, h)
  NORN_MEMBERS(9, a, b, c, d, e, f, g, h, i)
  NORN_MEMBERS(10, a, b, c, d, e, f, g, h, i, j)
  NORN_MEMBERS(11, a, b, c, d, e, f, g, h, i, j, k)
  NORN_MEMBERS(12, a, b, c, d, e, f, g, h, i, j, k, l)
  NORN_MEMBERS(13, a, b, c, d, e, f, g, h, i, j, k, l, m)
  NORN_MEMBERS(14, a, b, c, d, e, f, g, h, i, j, k, l, m, n)
  NORN_MEMBERS(15, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o)
  NORN_MEMBERS(16, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p)
  NORN_MEMBERS(17, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q)
  NORN_MEMBERS(18, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r)
  NORN_MEMBERS(19, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s)
  NORN_MEMBERS(20, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t)
  NORN_MEMBERS(21, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u)
  NORN_MEMBERS(22, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v)
  // clang-format on
#undef NORN_MEMBERS
}

}  // namespace norn::cluster::flight
