// JSON.CLEAR, JSON.NUMINCRBY, JSON.NUMMULTBY, JSON.STRAPPEND, JSON.TOGGLE.

#include <cinttypes>
#include <cmath>
#include <cstdio>

#include "engine/base/number.h"
#include "engine/command/module_replies.h"
#include "engine/families/json/json_access.h"
#include "engine/families/json/json_handlers.h"
#include "engine/families/json/printer.h"
#include "engine/families/json/redis_writes.h"

namespace norn::json {
namespace {

// Valkey: prints a computed number with 17 digits.
std::string DoubleText(double value) {
  char text[32];
  const int size = std::snprintf(text, sizeof(text), "%.17g", value);
  return {text, static_cast<size_t>(size)};
}

struct Number {
  bool is_integer = false;
  int64_t integer = 0;
  double value = 0;  // in any case
};

Number NumberOf(Value value) {
  if (value.kind() == Kind::kInteger) return {true, value.Integer(), value.Double()};
  return {false, 0, value.Double()};
}

// nullopt: `text` is no JSON number.
std::optional<Number> ReadNumber(std::string_view text) {
  Heap heap;
  KeyTable keys;
  Packer packer(heap, keys);
  if (Parse(text, 0, packer) != ParseResult::kOk) return std::nullopt;
  const std::string packed = packer.Take();
  const Value value(packed.data());
  const std::optional<Number> number =
      value.IsNumber() ? std::optional(NumberOf(value)) : std::nullopt;
  FreeWithin(heap, packed);
  return number;
}

// Returns the text with which a computed number is stored. In Redis, a double keeps its fraction.
std::string StoredText(const Number& number, bool as_redis) {
  if (number.is_integer) return std::to_string(number.integer);
  if (!as_redis) return DoubleText(number.value);
  std::string text;
  PrintDouble(number.value, &text);
  return text;
}

// Valkey: replies -0 for a product of 0 and a negative number, although it stores 0.
std::string RepliedText(const Number& number, bool as_redis) {
  return !as_redis && number.value == 0 ? DoubleText(number.value) : StoredText(number, as_redis);
}

// Packs the number as the parser does, so that a save and a load do not change its type.
std::string Pack(std::string_view text) {
  std::string packed;
  if (const std::optional<int64_t> integer = ParseInt64(text)) {
    AppendInteger(&packed, *integer);
  } else {
    AppendNumber(&packed, text);
  }
  return packed;
}

Number Sum(const Number& a, const Number& b) {
  Number sum = {.value = a.value + b.value};
  sum.is_integer =
      a.is_integer && b.is_integer && !__builtin_add_overflow(a.integer, b.integer, &sum.integer);
  if (sum.is_integer) sum.value = static_cast<double>(sum.integer);
  return sum;
}

Number Product(const Number& a, const Number& b) {
  constexpr double kIntegerEnd = 9223372036854775808.0;
  Number product = {.value = a.value * b.value};
  product.is_integer = std::trunc(product.value) == product.value &&
                       product.value >= -kIntegerEnd && product.value < kIntegerEnd;
  if (product.is_integer) product.integer = static_cast<int64_t>(product.value);
  return product;
}

struct Operation {
  // Computes as valkey-json does. Replicas and the AOF repeat a command with this function.
  Number (*as_valkey)(const Number& a, const Number& b);
  // Computes with integers. Returns true after an overflow.
  bool (*overflows)(int64_t a, int64_t b, int64_t* result);
  ErrorText overflow_error;
  std::string_view event;
};

constexpr Operation kAddition = {
    Sum, [](int64_t a, int64_t b, int64_t* sum) { return __builtin_add_overflow(a, b, sum); },
    kAdditionOverflow, "json.numincrby"};
constexpr Operation kMultiplication = {
    Product,
    [](int64_t a, int64_t b, int64_t* product) { return __builtin_mul_overflow(a, b, product); },
    kMultiplicationOverflow, "json.nummultby"};

// Returns the result for this session, or nullopt after an overflow. For a client, two integers give
// the exact integer. Beyond 64 bits, Redis fails and valkey-json gives a double.
std::optional<Number> Compute(const CommandContext& c, const Operation& operation, const Number& a,
                              const Number& b) {
  Number result = operation.as_valkey(a, b);
  if (std::isinf(result.value)) return std::nullopt;
  if (c.session.from_primary) return result;
  const bool are_integers = a.is_integer && b.is_integer;
  if (int64_t exact = 0; are_integers && !operation.overflows(a.integer, b.integer, &exact)) {
    return Number{true, exact, result.value};
  }
  if (!WritesAsRedis(c)) return result;
  if (are_integers) return std::nullopt;
  result.is_integer = false;
  return result;
}

// Propagates the stored numbers in place of a command that would give a replica other numbers.
void PropagateNumbers(CommandContext& c, const Targets& targets,
                      const std::vector<Number>& numbers) {
  const Key& key = targets.key.key;
  const Document& document = *kDocuments.Find(c.DbFor(key).FindAny(key));
  ExactPaths paths;
  std::vector<std::string> texts;
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (!targets.wanted[i]) continue;
    // JSON.SET of the root would remove the key's TTL.
    if (targets.places[i].empty() || !paths.Add(document, c.word(1), targets.places[i])) {
      return PropagateDocument(c, key);
    }
    texts.push_back(StoredText(numbers[i], WritesAsRedis(c)));
  }
  for (size_t i = 0; i < texts.size(); ++i) {
    c.effect.Instead({"JSON.SET", c.word(1), paths.paths()[i], texts[i]});
  }
}

void ReplyNumberArray(CommandContext& c, const Targets& targets,
                      const std::vector<Number>& numbers) {
  c.reply.Array(numbers.size());
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (!targets.wanted[i]) {
      c.reply.Null();
    } else {
      numbers[i].is_integer ? c.reply.Integer(numbers[i].integer)
                            : c.reply.Double(numbers[i].value);
    }
  }
}

// Replies what came out: the last number of a legacy path, an array as JSON text otherwise.
void ReplyNumbers(CommandContext& c, const Targets& targets, const std::vector<Number>& numbers) {
  if (WantsRedisResp3(c)) return ReplyNumberArray(c, targets, numbers);
  const bool as_redis = WritesAsRedis(c);
  std::string text;
  for (size_t i = 0; i < numbers.size(); ++i) {
    if (targets.legacy) {
      if (targets.wanted[i]) text = RepliedText(numbers[i], as_redis);
      continue;
    }
    text += i == 0 ? "" : ",";
    text += targets.wanted[i] ? RepliedText(numbers[i], as_redis) : "null";
  }
  c.reply.Bulk(targets.legacy ? text : "[" + text + "]");
}

void ChangeNumbers(CommandContext& c, const Operation& operation) {
  if (RanAsInRedis(c)) return;
  const std::optional<Number> operand = ReadNumber(c.word(3));
  if (!operand) return c.reply.Error(kValueNotNumber);
  const std::optional<Targets> targets = FindTargets(c, c.word(2), kWantedNumber);
  if (!targets) return;
  const bool as_redis = WritesAsRedis(c);
  std::vector<Number> numbers;
  bool is_repeatable = true;
  for (size_t i = 0; i < targets->places.size(); ++i) {
    numbers.emplace_back();
    if (!targets->wanted[i]) continue;
    const Number old = NumberOf(targets->key.document->Find(targets->places[i]));
    const std::optional<Number> number = Compute(c, operation, old, *operand);
    if (!number) return c.reply.Error(operation.overflow_error);
    numbers.back() = *number;
    is_repeatable &=
        StoredText(*number, as_redis) == StoredText(operation.as_valkey(old, *operand), false);
  }
  Change(c, targets->key, operation.event, [&](Document& document) {
    bool changed = false;
    for (size_t i = 0; i < numbers.size(); ++i) {
      if (!targets->wanted[i]) continue;
      document.Replace(targets->places[i], Pack(StoredText(numbers[i], as_redis)));
      changed = true;
    }
    return changed;
  });
  if (is_repeatable) {
    PropagateAtExactPaths(c, *targets);
  } else if (c.effect.wanted()) {
    PropagateNumbers(c, *targets, numbers);
  }
  ReplyNumbers(c, *targets, numbers);
}

// What JSON.CLEAR leaves; nothing: the value is empty already.
std::string Cleared(Value value) {
  std::string packed;
  switch (value.kind()) {
    case Kind::kArray:
    case Kind::kObject:
      if (CountItems(value) > 0) AppendHead(&packed, value.kind());
      break;
    case Kind::kTrue:
      packed.push_back(static_cast<char>(kFalseToken));
      break;
    case Kind::kString:
      if (!value.String().empty()) AppendString(&packed, "");
      break;
    case Kind::kInteger:
      if (value.Integer() != 0) AppendInteger(&packed, 0);
      break;
    case Kind::kNumber:
      if (value.Double() != 0) AppendNumber(&packed, "0.0");
      break;
    default:
      break;
  }
  return packed;
}

}  // namespace

namespace handlers {

void NumIncrBy(CommandContext& c) { ChangeNumbers(c, kAddition); }

void NumMultBy(CommandContext& c) { ChangeNumbers(c, kMultiplication); }

void Toggle(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  if (c.count() > 3) return ReplyWrongArity(c);
  const std::optional<Targets> targets =
      FindTargets(c, c.count() == 3 ? c.word(2) : ".", kWantedBool);
  if (!targets) return;
  std::vector<int64_t> now(targets->places.size());
  Change(c, targets->key, "json.toggle", [&](Document& document) {
    bool changed = false;
    for (size_t i = 0; i < now.size(); ++i) {
      if (!targets->wanted[i]) continue;
      now[i] = document.Find(targets->places[i]).kind() == Kind::kFalse;
      const char packed = static_cast<char>(now[i] != 0 ? kTrueToken : kFalseToken);
      document.Replace(targets->places[i], {&packed, 1});
      changed = true;
    }
    return changed;
  });
  PropagateAtExactPaths(c, *targets);
  if (!targets->legacy) return ReplyIntegers(c, *targets, now, LegacyReply::kFirst);
  const auto first = std::find(targets->wanted.begin(), targets->wanted.end(), true);
  c.reply.Bulk(now[static_cast<size_t>(first - targets->wanted.begin())] != 0 ? "true" : "false");
}

void StrAppend(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  if (c.count() > 4) return ReplyWrongArity(c);
  const std::optional<Targets> targets =
      FindTargets(c, c.count() == 4 ? c.word(2) : ".", kWantedString);
  if (!targets) return;
  std::vector<int64_t> lengths(targets->places.size());
  ErrorText error;
  Change(c, targets->key, "json.strappend", [&](Document& document) {
    const std::string_view json = c.word(c.count() - 1);
    Packed packed;
    if (document.Parse(json, kAnyDepth, &packed) != ParseResult::kOk) {
      error = kNotJson;
      return false;
    }
    const Value more(packed.bytes.data());
    if (IsTooLarge(c, document.UsedBytes() + json.size())) error = kDocumentTooLarge;
    const auto strings = static_cast<size_t>(std::ranges::count(targets->wanted, true));
    if (AreTooManyCopies(c, strings, json.size())) error = kTooManyCopies;
    if (more.kind() != Kind::kString) error = kValueNotString;
    bool changed = false;
    for (size_t i = 0; error.empty() && i < lengths.size(); ++i) {
      if (!targets->wanted[i]) continue;
      lengths[i] = static_cast<int64_t>(document.AppendToString(targets->places[i], more.String()));
      changed = true;
    }
    document.Drop(packed.bytes);
    return changed;
  });
  if (!error.empty()) return c.reply.Error(error);
  PropagateAtExactPaths(c, *targets);
  ReplyIntegers(c, *targets, lengths, LegacyReply::kLast);
}

void Clear(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  if (c.count() > 3) return ReplyWrongArity(c);
  const std::optional<DocumentKey> key = FindDocumentForWrite(c, 1);
  if (!key) return;
  if (key->document == nullptr) return c.reply.Error(kKeyNotThere);
  const std::optional<Targets> targets =
      FindTargets(c, c.count() == 3 ? c.word(2) : ".", kWantedAny);
  if (!targets) return;
  int64_t cleared = 0;
  bool has_left_some = false;
  const bool wants_paths = WritesAsRedis(c) && c.effect.wanted();
  ExactPaths cleared_paths;
  Change(c, targets->key, "json.clear", [&](Document& document) {
    for (const Place& place : targets->places) {
      const Value value = document.Find(place);
      if (!value) continue;  // within one that was cleared
      const std::string packed = Cleared(value);
      if (packed.empty()) continue;
      if ((value.kind() == Kind::kString || value.IsBool()) && WritesAsRedis(c)) {
        has_left_some = true;
        continue;
      }
      if (wants_paths) cleared_paths.Add(document, c.word(1), place);
      document.Replace(place, packed);
      ++cleared;
    }
    return cleared > 0;
  });
  if (has_left_some || !targets->exact_paths.empty()) {
    if (cleared_paths.needs_document()) PropagateDocument(c, key->key);
    for (const std::string& path : cleared_paths.paths()) {
      c.effect.Instead({"JSON.CLEAR", c.word(1), path});
    }
  }
  c.reply.Integer(cleared);
}

}  // namespace handlers
}  // namespace norn::json
