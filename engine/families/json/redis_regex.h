#pragma once
// The regular expressions of Redis' paths, run by RE2 in linear time. Redis has Rust's syntax,
// which is nearly the same. But Rust's \d, \s, \w and \b cover all of Unicode, and RE2's only ASCII.
//
// A pattern with one of those escapes therefore runs on a marked text, in which each character
// stands between two copies of an ASCII marker for its class:
//
//   text      é    7    !                 pattern   \w        x       \b
//   marked   _é_  070  -!-                marked    [0_].\C   \Cx\C   \b
//
// The classes then test the marker, and RE2's assertions see the markers of the adjacent
// characters. The translation of a pattern does not depend on the text, so neither does its validity.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace re2 {
class RE2;
}

namespace norn::json {

// Keeps the compiled patterns of one command.
class RedisRegexes {
 public:
  RedisRegexes();
  ~RedisRegexes();

  // Tells whether the pattern matches any part of `text`, or with `whole` all of it. Returns nullopt if the pattern is malformed, too
  // large, or has syntax that RE2 would read with another meaning.
  std::optional<bool> Matches(std::string_view pattern, std::string_view text, bool whole);
  // Counts the patterns that had to be compiled.
  size_t compilations() const { return compilations_; }

 private:
  struct Compiled {
    std::unique_ptr<re2::RE2> regex;  // null: the pattern is not valid
    bool is_marked = false;
  };
  class Marker;

  const Compiled& Compile(std::string_view pattern, bool whole);

  std::map<std::pair<std::string, bool>, Compiled> compiled_;  // by pattern and `whole`
  std::unique_ptr<Marker> marker_;                             // created on first use
  size_t compilations_ = 0;
};

}  // namespace norn::json
