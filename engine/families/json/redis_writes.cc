#include "engine/families/json/redis_writes.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/command/table.h"
#include "engine/families/json/exact_paths.h"
#include "engine/families/json/float_arrays.h"
#include "engine/families/json/json_access.h"
#include "engine/families/json/printer.h"
#include "engine/families/json/redis_selector.h"
#include "engine/families/redis_forms.h"
#include "engine/session/redis_source.h"

namespace norn::json {
namespace {

constexpr std::string_view kDependsOnPatch = "patch releases of Redis differ in ";

// A place as Redis remembers it: names, and indexes in decimal. Unlike a Place, it stays meaningful when values around it are replaced.
using Location = std::vector<std::string>;

Location LocationOf(const Document& document, const Place& place) {
  Location location;
  Value value = document.root();
  for (const uint32_t step : place) {
    const bool keyed = value.kind() == Kind::kObject;
    location.push_back(keyed ? std::string(document.keys().Name(step)) : std::to_string(step));
    value = keyed ? FindMember(value, step) : FindElement(value, step);
  }
  return location;
}

std::vector<Location> LocationsOf(const Document& document, std::span<const Match> matches) {
  std::vector<Location> locations;
  locations.reserve(matches.size());
  for (const Match& match : matches) locations.push_back(LocationOf(document, match.place));
  return locations;
}

// Tells whether the locations of `matches` would need far more memory than the document, which keeps each name once.
bool AreLocationsTooLarge(const Document& document, std::span<const Match> matches) {
  constexpr size_t kFreeBytes = size_t{16} << 20;
  constexpr size_t kBytesPerDocumentByte = 64;
  if (matches.size() < 2) return false;
  const size_t bytes_max = kFreeBytes + kBytesPerDocumentByte * document.UsedBytes();
  size_t bytes = 0;
  return std::ranges::any_of(matches, [&](const Match& match) {
    for (const std::string& step : LocationOf(document, match.place)) bytes += step.size();
    return bytes > bytes_max;
  });
}

// Returns an empty value if the document has nothing there.
Match MatchAt(const Document& document, const Location& location) {
  Match match = {document.root(), {}};
  for (const std::string& step : location) {
    const bool keyed = match.value.kind() == Kind::kObject;
    const std::optional<uint64_t> number =
        keyed ? std::optional<uint64_t>(document.keys().Find(step)) : ParseUint64(step);
    if (!number || !match.value.IsContainer()) return {};
    if (!keyed && *number >= CountItems(match.value)) return {};
    match.place.push_back(static_cast<uint32_t>(*number));
    match.value = keyed ? FindMember(match.value, match.place.back())
                        : FindElement(match.value, match.place.back());
    if (!match.value) return {};
  }
  return match;
}

bool HasNestedPlaces(std::span<const Match> matches) {
  const std::vector<Place> places = SortedPlaces(matches);
  return std::ranges::adjacent_find(places, [](const Place& outer, const Place& inner) {
           return inner != outer && IsWithin(inner, outer);
         }) != places.end();
}

// Before 8.4, some patches took `a,10` to lie inside `a,1`, and left it out. Requires KeepOutermost.
bool HasSpellingPrefixes(const Document& document, std::span<const Match> matches) {
  if (matches.size() < 2) return false;
  std::vector<std::string> spellings;
  for (const Match& match : matches) {
    std::string& spelling = spellings.emplace_back();
    for (const std::string& step : LocationOf(document, match.place)) spelling += "," + step;
  }
  std::ranges::sort(spellings);
  return std::ranges::adjacent_find(spellings, [](const std::string& a, const std::string& b) {
           return b.starts_with(a);
         }) != spellings.end();
}

// The text of a number that Redis has computed.
struct RedisNumber {
  std::string text = {};
  bool is_as_own = false;  // norn's command stores the same text
  std::string_view unknown = {};
};

bool IsBeyondInt64(Value number) {
  NumberScratch scratch;
  return number.kind() == Kind::kNumber &&
         number.NumberText(scratch).find_first_of(".eE") == std::string_view::npos;
}

// Returns for each number the narrowest type in which Redis may keep it.
std::vector<FloatType> ArrayTypesOf(const Document& document, std::span<const Match> numbers) {
  std::map<Place, FloatType> by_parent;
  std::vector<FloatType> types;
  for (const Match& number : numbers) {
    Place place = number.place;
    if (!place.empty()) place.pop_back();
    const auto [known, is_new] = by_parent.emplace(place, FloatType::kFp64);
    const Value parent = is_new ? document.Find(place) : Value();
    if (parent && parent.kind() == Kind::kArray) known->second = NarrowestTypeOf(parent);
    types.push_back(known->second);
  }
  return types;
}

// `sign` is '+', '*' or kRedisPowerSign.
RedisNumber CalculateIntegers(char sign, int64_t a, int64_t b) {
  constexpr int64_t kExactInDouble = int64_t{1} << 53;
  int64_t result = 1;
  bool overflows = false;
  if (sign == '+') {
    overflows = __builtin_add_overflow(a, b, &result);
  } else if (sign == '*') {
    overflows = __builtin_mul_overflow(a, b, &result);
  } else {
    overflows = b < 0 || b > UINT32_MAX;
    // The powers of 0, 1 and -1 repeat, and all others overflow within 64 steps.
    for (int64_t i = b > 64 ? 64 + b % 2 : b; i > 0 && !overflows; --i) {
      overflows = __builtin_mul_overflow(result, a, &result);
    }
  }
  if (overflows) return {.unknown = "releases of Redis differ in an overflow of integers"};
  const bool is_exact = result > -kExactInDouble && result < kExactInDouble;
  return {.text = std::to_string(result), .is_as_own = sign == '+' || (sign == '*' && is_exact)};
}

// `array_type` is the narrowest type in which Redis may keep `old`.
RedisNumber Calculate(char sign, Value old, Value operand, FloatType array_type) {
  if (old.kind() == Kind::kInteger && operand.kind() == Kind::kInteger) {
    return CalculateIntegers(sign, old.Integer(), operand.Integer());
  }
  if (IsBeyondInt64(old) || IsBeyondInt64(operand)) {
    return {.unknown = "releases of Redis differ in integers of more than 63 bits"};
  }
  const double a = old.Double();
  const double b = operand.Double();
  const double result = sign == '+' ? a + b : sign == '*' ? a * b : std::pow(a, b);
  if (!std::isfinite(result)) return {.unknown = "the result is not finite"};
  if (RoundTo(array_type, result) != result) {
    return {.unknown = "Redis may have rounded the result to the type of its array"};
  }
  RedisNumber number;
  PrintDouble(result, &number.text);
  number.is_as_own = sign != kRedisPowerSign && number.text == fmt::format("{:.17g}", result);
  return number;
}

// Each function that returns a bool returns false to leave the command to its own handler. None does so after a change.
class RedisWrite {
 public:
  explicit RedisWrite(CommandContext& c)
      : c_(c), source_(*c.session.redis), reply_begin_(c.reply.out().size()) {}

  bool Translate();
  // Propagates the documents whose changes had too many bytes of paths. To be called after Translate.
  void PropagateDocuments();

 private:
  // What JSON.SET writes to.
  struct SetTargets {
    std::vector<Location> locations = {};
    std::optional<std::string> member = {};  // to be added to the object at the one location
    bool is_as_own = false;
  };
  // A key that has changed, and the paths that were propagated for it.
  struct ChangedKey {
    Key key;
    PathBudget budget = {};
  };
  // Whether a second match of a value changes it again.
  enum class Repeats : uint8_t { kCount, kDoNothing };

  bool Set();
  bool MSet();
  bool Merge();
  bool Delete();
  bool Clear();
  bool ChangeNumbers(char sign);
  bool ChangeEach(const Wanted& wanted, std::string_view path);
  bool ShiftElements(bool trims);

  // Returns no matches after a failure.
  RedisSelection Select(const Document& document, std::string_view path, Repeats repeats);
  bool IsAsOwn(const Document& document, std::string_view path, Purpose purpose,
               const RedisSelection& selection) const;
  SetTargets FindSetTargets(const DocumentKey& key, std::string_view path);
  void DropNestedAsRedis(const Document& document, std::vector<Match>* matches);

  // Returns the result of ExactPath. Fails if there is none, because norn's commands could not make the change.
  std::string PathTo(const Document& document, const Place& place,
                     std::optional<std::string_view> name = std::nullopt);
  // Runs one of norn's commands, and propagates it or leaves that to PropagateDocuments.
  void RunOwn(std::span<const std::string_view> args);
  void RunOwn(std::initializer_list<std::string_view> args) { RunOwn({args.begin(), args.size()}); }
  void SetTo(size_t key_at, const SetTargets& targets, std::string_view text);
  void SetAt(size_t key_at, const Place& place, std::string_view text);
  // Requires that the key in that argument is a document.
  const Document& DocumentAt(size_t key_at) { return *FindDocument(c_, key_at)->document; }

  // Replies the error, unless there is one already.
  bool Fail(std::string_view why, std::string_view more = "");
  bool Finish();

  CommandContext& c_;
  RedisSource& source_;
  const size_t reply_begin_;
  DocumentKey key_;  // in argument 1, before any change
  std::map<std::string_view, ChangedKey> changed_keys_;
  bool failed_ = false;
  bool is_mset_ = false;
};

bool RedisWrite::Translate() {
  const std::optional<DocumentKey> key = FindDocumentForWrite(c_, 1);
  if (!key) return true;
  key_ = *key;
  const std::string verb = Lower(c_.spec->name.substr(c_.spec->name.find('.') + 1));
  is_mset_ = verb == "mset";
  if (is_mset_) return MSet();
  if (verb == "set") return Set();
  if (verb == "merge") return Merge();
  if (key_.document == nullptr) return false;
  if (verb == "del" || verb == "forget") return Delete();
  if (verb == "clear") return Clear();
  if (verb == "numincrby") return ChangeNumbers('+');
  if (verb == "nummultby") {
    return ChangeNumbers(c_.word(3).starts_with(kRedisPowerSign) ? kRedisPowerSign : '*');
  }
  // Without a path, these commands change the root as norn's do.
  if (c_.count() < (verb == "strappend" ? 4U : 3U)) return false;
  if (verb == "toggle") return ChangeEach(kWantedBool, c_.word(2));
  if (verb == "strappend") return ChangeEach(kWantedString, c_.word(2));
  if (verb == "arrappend") return ChangeEach(kWantedArray, c_.word(2));
  return ShiftElements(verb == "arrtrim");
}

// ---- finding values ----

RedisSelection RedisWrite::Select(const Document& document, std::string_view path,
                                  Repeats repeats) {
  RedisSelectOptions options = {.is_bounded = false, .release = source_.release};
  RedisSelection latest = SelectAsRedis(document, path, options);
  if (!latest.error.empty()) {
    Fail("norn cannot follow the path: ", latest.error);
    return {};
  }
  if (latest.has_escaped_names && source_.release < RedisRelease::k8_6) {
    Fail(kDependsOnPatch, "names with quotes or backslashes");
    return {};
  }
  if (AreLocationsTooLarge(document, latest.matches)) {
    Fail("the paths of the values that it changes are too long together");
    return {};
  }
  if (!latest.depends_on_patch) return latest;
  options.as_first_patch = true;
  RedisSelection first = SelectAsRedis(document, path, options);
  const auto places = [repeats](const RedisSelection& selection) {
    std::vector<Place> all = SortedPlaces(selection.matches);
    if (repeats == Repeats::kDoNothing) all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
  };
  if (places(first) == places(latest)) return latest;
  // Redis propagates only what has found a value, except for JSON.MSET.
  if (!is_mset_ && first.matches.empty()) return latest;
  if (!is_mset_ && latest.matches.empty()) return first;
  Fail(kDependsOnPatch, "what this filter finds");
  return {};
}

bool RedisWrite::IsAsOwn(const Document& document, std::string_view path, Purpose purpose,
                         const RedisSelection& selection) const {
  const std::optional<Insertion> insertion =
      purpose == Purpose::kSet ? selection.insertion : std::nullopt;
  // Where nothing is found, norn's command may fail.
  if (failed_ || (selection.matches.empty() && !insertion)) return false;
  return selection.is_plain ||
         IsSameForValkey(document, path, purpose, selection.matches, insertion);
}

void RedisWrite::DropNestedAsRedis(const Document& document, std::vector<Match>* matches) {
  KeepOutermost(matches);
  if (source_.release < RedisRelease::k8_4 && HasSpellingPrefixes(document, *matches)) {
    Fail(kDependsOnPatch, "a path that finds a name or index, and another that begins with it");
  }
}

RedisWrite::SetTargets RedisWrite::FindSetTargets(const DocumentKey& key, std::string_view path) {
  // In Redis, a new root keeps the key's TTL.
  if (IsRootText(path)) {
    return {.locations = {Location()}, .is_as_own = !key.entry || !key.entry->has_deadline()};
  }
  if (key.document == nullptr) return {.is_as_own = true};
  RedisSelection selection = Select(*key.document, path, Repeats::kDoNothing);
  DropNestedAsRedis(*key.document, &selection.matches);
  SetTargets targets = {.is_as_own = IsAsOwn(*key.document, path, Purpose::kSet, selection)};
  targets.locations = LocationsOf(*key.document, selection.matches);
  if (selection.insertion) {
    targets.locations = {LocationOf(*key.document, selection.insertion->object)};
    targets.member = selection.insertion->name;
  }
  return targets;
}

// ---- the commands ----

bool RedisWrite::Set() {
  const SetTargets targets = FindSetTargets(key_, c_.word(2));
  const bool has_type = c_.count() > 5 && WordIs(c_.word(c_.count() - 2), "fpha");
  if (targets.is_as_own && (!has_type || targets.locations.empty())) return false;
  const bool is_new = key_.document == nullptr || targets.member;
  if (c_.count() > 4 && WordIs(c_.word(4), is_new ? "xx" : "nx")) return Finish();
  if (!has_type) return SetTo(1, targets, c_.word(3)), Finish();
  const std::optional<FloatType> type = ParseFloatType(c_.words.back());
  ParseResult result;
  const std::unique_ptr<Document> value = Document::Of(c_.word(3), kAnyDepth, &result);
  if (!type || value == nullptr) return failed_;
  const std::optional<std::string> text = TextWithFloatArrays(*value, *type);
  if (!text) return Fail("a number does not fit the type of FPHA");
  SetTo(1, targets, *text);
  return Finish();
}

// Redis follows all paths before it sets the first value.
bool RedisWrite::MSet() {
  if (c_.count() % 3 != 1) return false;
  std::vector<SetTargets> all;
  std::set<std::string_view> keys;
  bool is_as_own = true;
  for (size_t at = 1; at < c_.count() && !failed_; at += 3) {
    const std::optional<DocumentKey> key = FindDocumentForWrite(c_, at);
    if (!key) return true;
    if (key->document == nullptr && !IsRootText(c_.word(at + 1))) return false;
    all.push_back(FindSetTargets(*key, c_.word(at + 1)));
    is_as_own &= keys.insert(c_.word(at)).second && all.back().is_as_own;
  }
  if (is_as_own && !failed_) return false;
  for (size_t i = 0; i < all.size(); ++i) SetTo(1 + 3 * i, all[i], c_.word(3 + 3 * i));
  return Finish();
}

// In Redis, a patch of null sets null, and a patch for a new key or member is stored with its nulls.
bool RedisWrite::Merge() {
  const std::string_view path = c_.word(2);
  const std::string_view patch = c_.word(3);
  if (key_.document == nullptr) {
    if (!IsRootText(path)) return false;
    RunOwn({"JSON.SET", c_.word(1), "$", patch});
    return Finish();
  }
  const RedisSelection selection = Select(*key_.document, path, Repeats::kDoNothing);
  if (selection.insertion) return SetTo(1, FindSetTargets(key_, path), patch), Finish();
  const std::vector<Location> locations = LocationsOf(*key_.document, selection.matches);
  const size_t first = patch.find_first_not_of(" \t\r\n");
  const bool is_object = first != std::string_view::npos && patch[first] == '{';
  for (const Location& location : locations) {
    const Match match = MatchAt(DocumentAt(1), location);
    if (!match.value) continue;
    if (is_object) {
      RunOwn({"JSON.MERGE", c_.word(1), PathTo(DocumentAt(1), match.place), patch});
    } else {
      SetAt(1, match.place, patch);
    }
  }
  return Finish();
}

// Since Redis 8.0, the key goes with the last item of its root.
bool RedisWrite::Delete() {
  if (c_.count() < 3 || IsRootText(c_.word(2))) return false;
  const Document& document = *key_.document;
  RedisSelection selection = Select(document, c_.word(2), Repeats::kDoNothing);
  const bool is_as_own = IsAsOwn(document, c_.word(2), Purpose::kErase, selection);
  std::vector<Match>& matches = selection.matches;
  DropNestedAsRedis(document, &matches);
  if (failed_ || matches.empty()) return Finish();
  const auto is_in_root = [](const Match& match) { return match.place.size() == 1; };
  const bool empties =
      std::ranges::all_of(matches, is_in_root) && matches.size() == CountItems(document.root());
  if (empties && source_.release < RedisRelease::k7_0) {
    return Fail(kDependsOnPatch, "whether they delete a document that has become empty");
  }
  if (empties && source_.release >= RedisRelease::k8_0) {
    return RunOwn({"JSON.DEL", c_.word(1)}), Finish();
  }
  if (is_as_own) return false;
  // From the end, so that no deletion moves a later one. A deletion may renumber the keys of the document.
  std::vector<std::string> paths;
  for (const Match& match : matches) paths.push_back(PathTo(document, match.place));
  for (size_t i = paths.size(); i-- > 0;) RunOwn({"JSON.DEL", c_.word(1), paths[i]});
  return Finish();
}

// Redis leaves strings and booleans, and makes the integer 0 of every number.
bool RedisWrite::Clear() {
  const std::string_view path = c_.count() > 2 ? c_.word(2) : ".";
  RedisSelection selection = Select(*key_.document, path, Repeats::kDoNothing);
  const auto is_cleared_alike = [](const Match& match) {
    return match.value.IsContainer() || match.value.kind() == Kind::kInteger;
  };
  if (std::ranges::all_of(selection.matches, is_cleared_alike) &&
      IsAsOwn(*key_.document, path, Purpose::kChange, selection)) {
    return false;
  }
  KeepOutermost(&selection.matches);
  std::vector<std::pair<Location, std::string_view>> changes;
  for (const auto& [value, place] : selection.matches) {
    if (value.IsNumber() ? value.Double() == 0 : !value.IsContainer()) continue;
    changes.emplace_back(LocationOf(*key_.document, place), value.IsNumber()               ? "0"
                                                            : value.kind() == Kind::kArray ? "[]"
                                                                                           : "{}");
  }
  for (const auto& [location, text] : changes) SetTo(1, {.locations = {location}}, text);
  return Finish();
}

bool RedisWrite::ChangeNumbers(char sign) {
  ParseResult result;
  const std::unique_ptr<Document> operand =
      Document::Of(c_.word(3).substr(sign == kRedisPowerSign ? 1 : 0), 0, &result);
  if (operand == nullptr || !operand->root().IsNumber()) return false;
  const auto calculate = [&](Value old, FloatType array_type) {
    RedisNumber number = Calculate(sign, old, operand->root(), array_type);
    if (!number.unknown.empty()) Fail(number.unknown);
    return number;
  };
  RedisSelection selection = Select(*key_.document, c_.word(2), Repeats::kCount);
  bool is_as_own = IsAsOwn(*key_.document, c_.word(2), Purpose::kChange, selection);
  std::vector<Match>& numbers = selection.matches;
  std::erase_if(numbers, [](const Match& match) { return !match.value.IsNumber(); });
  std::vector<FloatType> types(numbers.size(), FloatType::kFp64);
  if (source_.release >= RedisRelease::k8_4 || source_.release == RedisRelease::kUnknown) {
    types = ArrayTypesOf(*key_.document, numbers);
  }
  for (size_t i = 0; i < numbers.size(); ++i) {
    is_as_own &= calculate(numbers[i].value, types[i]).is_as_own;
  }
  if (failed_ || is_as_own) return failed_;
  const std::vector<Location> locations = LocationsOf(*key_.document, numbers);
  for (size_t i = 0; i < locations.size(); ++i) {
    const Match match = MatchAt(DocumentAt(1), locations[i]);
    SetAt(1, match.place, calculate(match.value, types[i]).text);
  }
  return Finish();
}

// For commands that change a value as norn's do, and move no other.
bool RedisWrite::ChangeEach(const Wanted& wanted, std::string_view path) {
  const RedisSelection selection = Select(*key_.document, path, Repeats::kCount);
  if (IsAsOwn(*key_.document, path, Purpose::kChange, selection)) return false;
  std::vector<std::string> paths;
  for (const Match& match : selection.matches) {
    if (wanted.is(match.value)) paths.push_back(PathTo(*key_.document, match.place));
  }
  std::vector<std::string_view> args(c_.words.begin(), c_.words.end());
  args[0] = c_.spec->name;
  for (const std::string& exact : paths) {
    args[2] = exact;
    RunOwn(args);
  }
  return Finish();
}

// JSON.ARRINSERT, JSON.ARRPOP and JSON.ARRTRIM. In Redis, negative bounds of a trim count from the end, and stop at the first element.
bool RedisWrite::ShiftElements(bool trims) {
  const std::optional<int64_t> first = trims ? ParseInt64(c_.word(3)) : 0;
  const std::optional<int64_t> last = trims ? ParseInt64(c_.word(4)) : 0;
  if (!first || !last) return false;
  RedisSelection selection = Select(*key_.document, c_.word(2), Repeats::kCount);
  const bool is_as_own = IsAsOwn(*key_.document, c_.word(2), Purpose::kChange, selection);
  std::vector<Match>& arrays = selection.matches;
  std::erase_if(arrays, [](const Match& match) { return match.value.kind() != Kind::kArray; });
  if (source_.release < RedisRelease::k8_8 && HasNestedPlaces(arrays)) {
    return Fail(kDependsOnPatch, "the order in which they change arrays inside one another");
  }
  if (is_as_own && *first >= 0 && *last >= 0) return false;
  std::ranges::sort(arrays, std::greater(), &Match::place);  // the inner ones first
  const std::vector<Location> locations = LocationsOf(*key_.document, arrays);
  std::vector<std::string_view> args(c_.words.begin(), c_.words.end());
  args[0] = c_.spec->name;
  for (const Location& location : locations) {
    const Match array = MatchAt(DocumentAt(1), location);
    const std::string exact = PathTo(DocumentAt(1), array.place);
    const auto size = static_cast<int64_t>(CountItems(array.value));
    const auto bound = [size](int64_t at) {
      return std::to_string(at < 0 ? std::max<int64_t>(at + size, 0) : at);
    };
    args[2] = exact;
    trims ? RunOwn({args[0], args[1], exact, bound(*first), bound(*last)}) : RunOwn(args);
  }
  return Finish();
}

// ---- changes and replies ----

std::string RedisWrite::PathTo(const Document& document, const Place& place,
                               std::optional<std::string_view> name) {
  std::optional<std::string> path = ExactPath(document, place, name);
  if (!path) Fail("norn has no path that finds only the value that it changes");
  return std::move(path).value_or("");
}

void RedisWrite::RunOwn(std::span<const std::string_view> args) {
  if (failed_) return;
  CommandContext own = c_;
  own.words = args;
  own.spec = FindCommand(args[0]);
  own.has_first_key_hash = false;
  c_.session.redis = nullptr;
  const absl::Cleanup restore = [this] { c_.session.redis = &source_; };
  const uint32_t errors = c_.reply.errors();
  own.spec->handler(own);
  failed_ = c_.reply.errors() != errors;
  if (failed_) return;
  c_.reply.out().Truncate(reply_begin_);
  // JSON.MERGE propagates its own changes.
  if (args[0] == "JSON.MERGE") return;
  const Key key = own.KeyAt(1);
  if (const EntryRef entry = c_.DbFor(key).FindAny(key); entry && args.size() > 2) {
    ChangedKey& changed = changed_keys_.try_emplace(key.bytes, ChangedKey{key}).first->second;
    if (!changed.budget.Take(*kDocuments.Find(entry), key.bytes, args[2])) return;
  }
  c_.effect.Instead(args);
}

void RedisWrite::PropagateDocuments() {
  for (const auto& [name, changed] : changed_keys_) {
    if (changed.budget.is_exceeded()) PropagateDocument(c_, changed.key);
  }
}

void RedisWrite::SetTo(size_t key_at, const SetTargets& targets, std::string_view text) {
  for (const Location& location : targets.locations) {
    if (failed_) return;
    const Document* const document = FindDocument(c_, key_at)->document;
    if (document == nullptr) return RunOwn({"JSON.SET", c_.word(key_at), "$", text});
    const Match match = MatchAt(*document, location);
    if (!match.value) continue;
    if (!targets.member) {
      SetAt(key_at, match.place, text);
    } else if (match.value.kind() == Kind::kObject) {
      const std::string path = PathTo(*document, match.place, *targets.member);
      RunOwn({"JSON.SET", c_.word(key_at), path, text, "NX"});
    }
  }
}

void RedisWrite::SetAt(size_t key_at, const Place& place, std::string_view text) {
  if (failed_) return;
  const DocumentKey key = *FindDocumentForWrite(c_, key_at);
  if (!place.empty() || !key.entry->has_deadline()) {
    return RunOwn({"JSON.SET", key.key.bytes, PathTo(*key.document, place), text});
  }
  const Int64Text deadline_ms(key.entry->deadline_ms());
  failed_ = !Change(c_, key, "json.set", [&](Document& document) {
    Packed packed;
    if (document.Parse(text, kAnyDepth, &packed) != ParseResult::kOk) return false;
    document.Replace({}, packed.bytes);
    return true;
  });
  if (failed_) return c_.reply.Error(kNotJson);
  c_.effect.Instead({"JSON.SET", key.key.bytes, "$", text});
  c_.effect.Instead({"PEXPIREAT", key.key.bytes, deadline_ms.view()});
}

bool RedisWrite::Fail(std::string_view why, std::string_view more) {
  if (!std::exchange(failed_, true)) {
    c_.reply.Error(fmt::format("{}{}{}", kUnknownInRedis, why, more));
  }
  return true;
}

bool RedisWrite::Finish() {
  if (failed_) return true;
  source_.translated = c_.word(0);
  c_.effect.Nothing();
  c_.reply.Ok();
  return true;
}

}  // namespace

bool TranslateRedisWrite(CommandContext& c) {
  RedisWrite write(c);
  const bool has_run = write.Translate();
  write.PropagateDocuments();
  return has_run;
}

bool MayDifferInRedis(std::span<const std::string_view> args) {
  if (args.size() < 2 || !WordIs(args[0].substr(0, 5), "json.")) return false;
  const std::string verb = Lower(args[0].substr(5));
  if (verb == "clear" || verb == "merge") return true;
  if (args.size() < 3) return false;
  if (verb == "del" || verb == "forget") return !IsRootText(args[2]);
  if (verb == "arrtrim" && args.size() > 4 &&
      (args[3].starts_with('-') || args[4].starts_with('-'))) {
    return true;
  }
  for (size_t at = 2; at < args.size(); at += 3) {
    if (args[at].find_first_of("?*,~") != std::string_view::npos) return true;
    if (args[at].find("..") != std::string_view::npos) return true;
    if (verb != "mset") break;
  }
  return false;
}

}  // namespace norn::json
