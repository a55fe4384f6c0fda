// INCREX: a counter with bounds and a time to live, of integers or of floats.

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/arguments.h"
#include "engine/command/past_deadline.h"
#include "engine/families/strings/string_handlers.h"
#include "engine/families/strings/string_options.h"

namespace norn::handlers {
namespace {

struct CounterArgs {
  std::optional<std::string_view> by, lower, upper;
  Condition condition = Condition::kNone;  // NX or XX
  bool of_floats = false;
  bool saturates = false;
  bool persists = false;
  bool keeps_deadline = false;  // ENX: the expiry is only for a key that has none
  ExpiryArgument expiry;
};

// What differs between the two kinds of counters. A sum of two values fits into Wide.
struct IntegerCounter {
  using Value = int64_t;
  using Wide = __int128;
  static constexpr std::string_view kEvent = "incrby";
  static constexpr std::string_view kKind = "an integer or out of range";
  static std::optional<Value> Parse(std::string_view text) { return ParseInt64(text); }
  static std::string Text(Value value) { return std::to_string(value); }
  static void Reply(CommandContext& c, Value value) { c.reply.Integer(value); }
};

struct FloatCounter {
  using Value = long double;
  using Wide = long double;  // as infinity
  static constexpr std::string_view kEvent = "incrbyfloat";
  static constexpr std::string_view kKind = "a valid float";
  static std::optional<Value> Parse(std::string_view text) { return ParseLongDouble(text); }
  static std::string Text(Value value) { return FormatLongDoubleHuman(value); }
  static void Reply(CommandContext& c, Value value) { c.reply.LongDouble(value); }
};

// Takes the arg at `*at`, which then stands on its value if it has one. False: it is unknown, or excluded by an earlier one.
bool TakeCounterArg(const CommandContext& c, size_t* at, CounterArgs* args) {
  const std::string_view arg = c.word(*at);
  const bool is_timed = args->expiry.given || args->persists;
  if (WordIs(arg, "nx") || WordIs(arg, "xx")) {
    const Condition condition = WordIs(arg, "nx") ? Condition::kNx : Condition::kXx;
    return std::exchange(args->condition, condition) == Condition::kNone;
  }
  if (WordIs(arg, "saturate")) return !std::exchange(args->saturates, true);
  if (WordIs(arg, "enx")) return !args->persists && !std::exchange(args->keeps_deadline, true);
  if (WordIs(arg, "persist")) return args->persists = !is_timed && !args->keeps_deadline;
  if (++*at == c.count()) return false;
  const std::string_view value = c.word(*at);
  if (WordIs(arg, "lbound")) return !std::exchange(args->lower, value);
  if (WordIs(arg, "ubound")) return !std::exchange(args->upper, value);
  if (WordIs(arg, "byint") || WordIs(arg, "byfloat")) {
    args->of_floats = WordIs(arg, "byfloat");
    return !std::exchange(args->by, value);
  }
  if (is_timed || !ParseExpiryKind(arg, &args->expiry)) return false;
  args->expiry.word = value;
  return true;
}

// Stores the new value with the deadline that the args ask for, and propagates both.
void StoreCounter(CommandContext& c, EntryRef found, const CounterArgs& args, int64_t deadline_ms,
                  std::string_view text, std::string_view event) {
  const Key key = c.KeyAt(1);
  Db& db = c.DbFor(key);
  const bool had_deadline = found && found->has_deadline();
  const bool times = args.expiry.given && !(args.keeps_deadline && had_deadline);
  if (times && deadline_ms <= c.moment.deleted_up_to_ms()) {
    if (found) ExpireNow(c, db, key, found);
    return;
  }
  const bool keeps = !times && !args.persists;
  db.SetString(key, found, text,
               {.deadline_ms = times ? deadline_ms : kNoDeadline, .keep_deadline = keeps},
               c.moment);
  c.Notify(config::kNotifyString, event, key.bytes);
  if (times) {
    c.Notify(config::kNotifyGeneric, "expire", key.bytes);
    c.effect.Instead({"SET", key.bytes, text, "PXAT", Int64Text(deadline_ms).view()});
  } else if (keeps) {
    c.effect.Instead({"SET", key.bytes, text, "KEEPTTL"});
  } else {
    if (had_deadline) c.Notify(config::kNotifyGeneric, "persist", key.bytes);
    c.effect.Instead({"SET", key.bytes, text});
  }
}

template <typename Counter>
class BoundedIncrement {
 public:
  BoundedIncrement(CommandContext& c, const CounterArgs& args) : c_(c), args_(args) {}

  void Run() {
    if (!ReadNumbers()) return;
    if (args_.keeps_deadline && !args_.expiry.given) {
      return c_.reply.Error("ERR ENX flag requires an expiration");
    }
    const std::optional<int64_t> deadline_ms = DeadlineOrReply(c_, args_.expiry);
    if (!deadline_ms) return;
    const Key key = c_.KeyAt(1);
    const EntryRef found = c_.DbFor(key).FindForWrite(key, c_.moment);
    if (found && !found->IsString()) return c_.reply.Error(kWrongType);
    Value old = 0;
    StringScratch scratch;
    if (found && !Read(found->String(scratch), "value", &old)) return;
    if (!Fits(old)) return c_.reply.Error("ERR value cannot be Infinity");
    if (args_.condition == (found ? Condition::kNx : Condition::kXx)) return ReplyPair(old, 0);
    const Wide sum = Wide{old} + by_;
    const Wide bounded = std::clamp<Wide>(sum, lower_, upper_);
    if (bounded != sum && !args_.saturates) return ReplyPair(old, 0);
    if (!Fits(bounded - old)) return c_.reply.Error("ERR applied increment would overflow");
    const auto value = static_cast<Value>(bounded);
    StoreCounter(c_, found, args_, *deadline_ms, Counter::Text(value), Counter::kEvent);
    ReplyPair(value, static_cast<Value>(bounded - old));
  }

 private:
  using Value = typename Counter::Value;
  using Wide = typename Counter::Wide;
  using Limits = std::numeric_limits<Value>;

  static bool Fits(Wide value) { return value >= Limits::lowest() && value <= Limits::max(); }

  // Leaves `*value` as it is without a text. False: the error is replied.
  bool Read(std::optional<std::string_view> text, std::string_view what, Value* value) {
    if (!text) return true;
    const std::optional<Value> parsed = Counter::Parse(*text);
    if (!parsed)
      return c_.reply.Error(fmt::format("ERR {} is not {}", what, Counter::kKind)), false;
    *value = *parsed;
    return true;
  }

  // False: the error is replied.
  bool ReadNumbers() {
    if (!Read(args_.by, "Increment", &by_)) return false;
    if (!Fits(by_)) return c_.reply.Error("ERR BYFLOAT increment cannot be Infinity"), false;
    if (!Read(args_.lower, "LBOUND", &lower_) || !Read(args_.upper, "UBOUND", &upper_))
      return false;
    lower_ = std::max(lower_, Limits::lowest());
    upper_ = std::min(upper_, Limits::max());
    if (lower_ <= upper_) return true;
    return c_.reply.Error("ERR LBOUND can't be greater than UBOUND"), false;
  }

  void ReplyPair(Value value, Value applied) {
    c_.reply.Array(2);
    Counter::Reply(c_, value);
    Counter::Reply(c_, applied);
  }

  CommandContext& c_;
  const CounterArgs& args_;
  Value by_ = 1;
  Value lower_ = Limits::lowest();
  Value upper_ = Limits::max();
};

}  // namespace

void IncrEx(CommandContext& c) {
  CounterArgs args;
  for (size_t i = 2; i < c.count(); ++i) {
    if (!TakeCounterArg(c, &i, &args)) return c.reply.Error(kSyntaxError);
  }
  if (args.of_floats) return BoundedIncrement<FloatCounter>(c, args).Run();
  BoundedIncrement<IntegerCounter>(c, args).Run();
}

}  // namespace norn::handlers
