#pragma once
// Finds the values at a path as Redis' module does. The main differences from selector.h:
//
// - A filter tests the members of an object, as it tests the elements of an array.
// - `!=` holds where the types differ or a value is missing.
// - A negative index beyond the array's length means its first element.
// - A path that leads nowhere is no error, and a path that cannot be read always is.
// - A value is found as often as the path leads to it.

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/redis_release.h"
#include "engine/families/json/selector.h"

namespace norn::json {

struct RedisSelectOptions {
  bool wants_places = true;
  bool is_bounded = true;  // work beyond a multiple of the document's size is an error
  RedisRelease release = RedisRelease::k8_10;
  // Patch releases have changed some filters. This asks for the first reading of `release`, instead of the latest of all releases.
  bool as_first_patch = false;
  RequestBudget* memory = nullptr;  // for the matches
};

struct RedisSelection {
  ErrorText error = kNoError;
  bool legacy = false;
  bool is_static = false;  // each step names one member or one index
  bool ends_in_index = false;
  bool is_plain = false;  // static, and selector.h certainly finds the same value
  bool has_escaped_names = false;
  bool depends_on_patch = false;  // as_first_patch may give other matches
  std::vector<Match> matches;
  // The member that a static path names in an object that lacks it. Requires wants_places.
  std::optional<Insertion> insertion;
};

RedisSelection SelectAsRedis(const Document& document, std::string_view path,
                             const RedisSelectOptions& options);

// Tells whether selector.h finds each of `matches` once, nothing else, and the same insertion.
bool IsSameForValkey(const Document& document, std::string_view path, Purpose purpose,
                     std::span<const Match> matches, const std::optional<Insertion>& insertion);

// Returns the places in ascending order, so that each comes directly before those inside it.
std::vector<Place> SortedPlaces(std::span<const Match> matches);
// Tells whether `inner` is `outer` or lies inside it.
bool IsWithin(const Place& inner, const Place& outer);
// Keeps one match of each place that lies inside no other, in ascending order.
void KeepOutermost(std::vector<Match>* matches);

}  // namespace norn::json
