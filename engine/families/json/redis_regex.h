#pragma once
// The regular expressions of Redis' paths, run by RE2 in linear time. Redis has Rust's syntax, which is nearly the same. Its classes \d, \s
// and \w cover all of Unicode, so they are spelled out for texts that are not ASCII.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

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
  std::map<std::string, std::unique_ptr<re2::RE2>> compiled_;
  size_t compilations_ = 0;
};

}  // namespace norn::json
