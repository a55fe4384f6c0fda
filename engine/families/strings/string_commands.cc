// The commands that read and store whole strings: GET, SET, MSET and their relatives.

#include <fmt/format.h>

#include "engine/base/hash.h"
#include "engine/base/plant.h"
#include "engine/base/words.h"
#include "engine/command/arguments.h"
#include "engine/command/keys_ahead.h"
#include "engine/command/past_deadline.h"
#include "engine/families/strings/string_handlers.h"
#include "engine/families/strings/string_options.h"
#include "engine/session/client_registry.h"

namespace norn::handlers {
namespace {

// Returns the block that the client's connection read `value` into, which must be stored under `key`; null: there is none.
StringBlock* TakeBlock(CommandContext& c, const Key& key, std::string_view value) {
  if (value.size() <= kEmbeddedBytesMax || c.session.handle == nullptr) return nullptr;
  StringLender* const lender = c.keys.ShardFor(key).lender();
  return lender == nullptr ? nullptr : c.session.handle->GiveBlock(value, *lender);
}

// Stores an arg of the command, without a copy if it was read into place.
void StoreArg(CommandContext& c, Db& db, const Key& key, EntryRef found, std::string_view value,
              const SetStringOptions& options) {
  if (StringBlock* const block = TakeBlock(c, key, value)) {
    return db.SetBlock(key, found, block, options, c.moment);
  }
  db.SetString(key, found, value, options, c.moment);
}

// Replies the string or null. False: it is no string, and the error is replied.
bool ReplyFound(CommandContext& c, const EntryRef& found) {
  if (!found) {
    c.reply.Null();
    return true;
  }
  if (!found->IsString()) {
    c.reply.Error(kWrongType);
    return false;
  }
  ReplyString(c, *found);
  return true;
}

bool StringEquals(const Entry& entry, std::string_view text) {
  StringScratch scratch;
  return entry.String(scratch) == text;
}

constexpr size_t kDigestChars = 16;

// XXH3 in hexadecimal digits.
std::string DigestOfString(const Entry& entry) {
  StringScratch scratch;
  return fmt::format("{:016x}", HashBytes(entry.String(scratch), 0));
}

// Returns why the condition cannot be judged; kNoError: it can.
ErrorText RefuseCondition(const StringOptions& options, const EntryRef& found) {
  if (!found || !Compares(options.condition)) return kNoError;
  if (!found->IsString()) return kWrongType;
  const bool by_digest =
      options.condition == Condition::kIfDigestEq || options.condition == Condition::kIfDigestNe;
  if (!by_digest || options.comparison.size() == kDigestChars) return kNoError;
  return "ERR must be exactly 16 hexadecimal characters";
}

// Whether the condition lets the command go on. Requires of one that compares that `found` is a string, if any.
bool ConditionHolds(const StringOptions& options, const EntryRef& found) {
  switch (options.condition) {
    case Condition::kNone:
      return true;
    case Condition::kNx:
      return !found;
    case Condition::kXx:
      return static_cast<bool>(found);
    case Condition::kIfEq:
      return found && StringEquals(*found, options.comparison);
    case Condition::kIfNe:
      return !found || !StringEquals(*found, options.comparison);
    case Condition::kIfDigestEq:
      return found && DigestOfString(*found) == Lower(options.comparison);
    case Condition::kIfDigestNe:
      return !found || DigestOfString(*found) != Lower(options.comparison);
  }
  return false;
}

// What a conditional or timed SET that went through means anywhere else, also to servers that do not know the condition.
// `existed`: there was something before.
void RepeatStore(CommandContext& c, std::string_view key, bool existed, std::string_view value,
                 const SetStringOptions& options) {
  if (!c.effect.wanted()) return;
  const bool timed = options.deadline_ms != kNoDeadline && !options.keep_deadline;
  if (timed && options.deadline_ms <= c.moment.deleted_up_to_ms()) {
    if (existed && !NORN_PLANTED("past-deadline")) RepeatExpiry(c, key);
  } else if (timed) {
    c.effect.Instead({"SET", key, value, "PXAT", Int64Text(options.deadline_ms).view()});
  } else if (options.keep_deadline) {
    c.effect.Instead({"SET", key, value, "KEEPTTL"});
  } else {
    c.effect.Instead({"SET", key, value});
  }
}

// Stores, and says so to whoever repeats it or hears of it.
void StoreAndTell(CommandContext& c, Db& db, const Key& key, EntryRef found, std::string_view value,
                  const SetStringOptions& options) {
  const bool existed = static_cast<bool>(found);
  const bool timed = options.deadline_ms != kNoDeadline && !options.keep_deadline;
  const bool past = timed && options.deadline_ms <= c.moment.deleted_up_to_ms();
  if (!past) StoreArg(c, db, key, found, value, options);
  if (past && existed) db.Erase(key, found);
  RepeatStore(c, key.bytes, existed, value, options);
  if (past && !existed) return;
  if (past) {
    CountExpired(c, key);
    return c.Notify(config::kNotifyExpired, "expired", key.bytes);
  }
  c.Notify(config::kNotifyString, "set", key.bytes);
  if (timed) c.Notify(config::kNotifyGeneric, "expire", key.bytes);
}

[[gnu::noinline]] void SetWithOptions(CommandContext& c, const Key& key, std::string_view value,
                                      const StringOptions& options) {
  const std::optional<int64_t> deadline = DeadlineOrReply(c, options.expiry);
  if (!deadline) return;
  Db& db = c.DbFor(key);
  const EntryRef found = options.get                   ? db.Find(key, c.moment)
                         : Compares(options.condition) ? db.FindForWrite(key, c.moment)
                                                       : db.FindKeyForWrite(key, c.moment);
  if (const ErrorText refusal = RefuseCondition(options, found); refusal != kNoError) {
    return c.reply.Error(refusal);
  }
  if (options.get && !ReplyFound(c, found)) return;
  if (!ConditionHolds(options, found)) {
    if (!options.get) c.reply.Null();
    return;
  }
  const SetStringOptions store{.deadline_ms = *deadline, .keep_deadline = options.keep_deadline};
  StoreAndTell(c, db, key, found, value, store);
  if (!options.get) c.reply.Ok();
}

void DeleteIf(CommandContext& c, const Key& key, EntryRef found, const StringOptions& options) {
  if (const ErrorText refusal = RefuseCondition(options, found); refusal != kNoError) {
    return c.reply.Error(refusal);
  }
  if (!found || !ConditionHolds(options, found)) return c.reply.Integer(0);
  c.DbFor(key).Erase(key, found);
  c.Notify(config::kNotifyGeneric, "del", key.bytes);
  c.effect.Instead({"DEL", key.bytes});
  c.reply.Integer(1);
}

// A key without options.
void SetPlainly(CommandContext& c, const Key& key, EntryRef found, std::string_view value) {
  StoreArg(c, c.DbFor(key), key, found, value, {});
  c.Notify(config::kNotifyString, "set", key.bytes);
}

// SETEX and PSETEX: the time stands before the value.
void SetWithTime(CommandContext& c, bool seconds) {
  StringOptions options;
  options.expiry = {c.word(2), true, seconds, true};
  SetWithOptions(c, c.KeyAt(1), c.word(3), options);
}

// MSET and MSETNX: words 1 and 2, 3 and 4, ...
void SetPairs(CommandContext& c) {
  KeysAhead keys(c, 1, 2);
  for (size_t i = 1; i < c.count(); i += 2) {
    const Key key = keys.Next();
    SetPlainly(c, key, c.DbFor(key).FindKeyForWrite(key, c.moment), c.word(i + 1));
  }
}

// Whether any of the keys at `first`, `first` + 2, ... below `end` is there.
bool AnyExists(CommandContext& c, size_t first, size_t end) {
  for (size_t i = first; i < end; i += 2) {
    const Key key = c.KeyAt(i);
    if (c.DbFor(key).FindKeyForWrite(key, c.moment)) return true;
  }
  return false;
}

bool AllExist(CommandContext& c, size_t first, size_t end) {
  for (size_t i = first; i < end; i += 2) {
    const Key key = c.KeyAt(i);
    if (!c.DbFor(key).FindKeyForWrite(key, c.moment)) return false;
  }
  return true;
}

}  // namespace

// Flattened, as Set is: its steps are shorter than their calls.
[[gnu::flatten]] void Get(CommandContext& c) {
  const Key key = c.KeyAt(1);
  ReplyFound(c, c.DbFor(key).Find(key, c.moment));
}

// It reads its key only where GET is asked for.
uint32_t SetKeyFlags(std::span<const std::string_view> words) {
  for (size_t i = 3; i < words.size(); ++i) {
    if (WordIs(words[i], "get")) return kKeyRw | kKeyAccess | kKeyUpdate;
  }
  return kKeyOw | kKeyUpdate;
}

[[gnu::flatten]] void Set(CommandContext& c) {
  const Key key = c.KeyAt(1);
  if (c.count() == 3) {
    Db& db = c.DbFor(key);
    if (c.word(2).size() <= kEmbeddedBytesMax) {
      db.SetString(key, c.word(2), {}, c.moment);
    } else {
      StoreArg(c, db, key, db.FindKeyForWrite(key, c.moment), c.word(2), {});
    }
    c.Notify(config::kNotifyString, "set", key.bytes);
    return c.reply.Ok();
  }
  StringOptions options;
  options.has_run = c.session.from_primary;
  if (!ParseStringOptions(c.words.subspan(3), OptionsOf::kSet, &options)) {
    return c.reply.Error(kSyntaxError);
  }
  SetWithOptions(c, key, c.word(2), options);
}

void SetEx(CommandContext& c) { SetWithTime(c, true); }

void PSetEx(CommandContext& c) { SetWithTime(c, false); }

void SetNx(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindKeyForWrite(key, c.moment);
  if (found) return c.reply.Integer(0);
  SetPlainly(c, key, found, c.word(2));
  c.reply.Integer(1);
}

void GetSet(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).Find(key, c.moment);
  if (!ReplyFound(c, found)) return;
  SetPlainly(c, key, found, c.word(2));
  c.effect.Instead({"SET", key.bytes, c.word(2)});
}

void GetDel(CommandContext& c) {
  const Key key = c.KeyAt(1);
  Db& db = c.DbFor(key);
  const EntryRef found = db.Find(key, c.moment);
  if (!found && NORN_PLANTED("replies-never")) return;
  if (!ReplyFound(c, found)) return;
  if (!found && NORN_PLANTED("replies-twice")) c.reply.Null();
  if (!found || NORN_PLANTED("getdel-keeps")) return;
  db.Erase(key, found);
  c.Notify(config::kNotifyGeneric, "del", key.bytes);
  c.effect.Instead({"DEL", key.bytes});
}

void GetEx(CommandContext& c) {
  StringOptions options;
  if (!ParseStringOptions(c.words.subspan(2), OptionsOf::kGetEx, &options)) {
    return c.reply.Error(kSyntaxError);
  }
  const std::optional<int64_t> deadline = DeadlineOrReply(c, options.expiry);
  if (!deadline) return;
  const Key key = c.KeyAt(1);
  Db& db = c.DbFor(key);
  const EntryRef found = db.Find(key, c.moment);
  if (!found) return c.reply.Null();
  if (!found->IsString()) return c.reply.Error(kWrongType);
  ReplyString(c, *found);
  if (options.persist && found->has_deadline()) {
    db.SetDeadline(key, found, kNoDeadline);
    c.Notify(config::kNotifyGeneric, "persist", key.bytes);
    c.effect.Instead({"PERSIST", key.bytes});
  }
  if (!options.expiry.given) return;
  if (*deadline <= c.moment.deleted_up_to_ms()) {
    return ExpireNow(c, db, key, found);
  }
  db.SetDeadline(key, found, *deadline);
  c.Notify(config::kNotifyGeneric, "expire", key.bytes);
  c.effect.Instead({"PEXPIREAT", key.bytes, Int64Text(*deadline).view()});
}

void DelIfEq(CommandContext& c) {
  const Key key = c.KeyAt(1);
  StringOptions options;
  options.condition = Condition::kIfEq;
  options.comparison = c.word(2);
  DeleteIf(c, key, c.DbFor(key).FindForWrite(key, c.moment), options);
}

void DelEx(CommandContext& c) {
  if (c.count() != 2 && c.count() != 4) return ReplyWrongArity(c);
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  StringOptions options;
  if (found && c.count() == 4) {
    if (!found->IsString()) {
      return c.reply.Error("ERR Key should be of string type if conditions are specified");
    }
    options.condition = ParseComparison(c.word(2));
    options.comparison = c.word(3);
    if (options.condition == Condition::kNone) {
      return c.reply.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    }
  }
  DeleteIf(c, key, found, options);
}

// Its reply tells of the value where it compares.
uint32_t DelExKeyFlags(std::span<const std::string_view> words) {
  return words.size() > 2 ? kKeyRw | kKeyAccess | kKeyDelete : kKeyRm | kKeyDelete;
}

void Digest(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).Find(key, c.moment);
  if (!found) return c.reply.Null();
  if (!found->IsString()) return c.reply.Error(kWrongType);
  c.reply.Bulk(DigestOfString(*found));
}

void StrLen(CommandContext& c) {
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).Find(key, c.moment);
  if (!found) return c.reply.Integer(0);
  if (!found->IsString()) return c.reply.Error(kWrongType);
  c.reply.Integer(static_cast<int64_t>(found->StringLength()));
}

// Makes room for the strings whose keys are the words from `first` on; ends the command where they are too many.
static void PrepareStringsFrom(CommandContext& c, size_t first) {
  size_t bytes = 0, copied_bytes = 0;
  for (size_t i = first; i < c.count(); ++i) {
    const Key key = c.KeyAt(i);
    const EntryRef found = c.DbFor(key).Peek(key);
    if (!found || !found->IsString() || found->IsCold()) continue;
    const size_t length = found->StringLength();
    bytes += length;
    if (length < StringLender::kBytesMin || found->IsCompressed() ||
        c.reply.out().lent() == nullptr)
      copied_bytes += length;
  }
  c.reply.out().Expect(bytes);
  c.reply.out().Prepare(copied_bytes);
}

void MGet(CommandContext& c) {
  constexpr size_t kLongBytes = 64 * 1024;
  bool measured = false;  // where values are long: whether the whole reply may be as long as that
  c.reply.Array(c.count() - 1);
  KeysAhead keys(c, 1, 1);
  for (size_t i = 1; i < c.count(); ++i) {
    const Key key = keys.Next();
    if (c.by_key != nullptr) {
      c.by_key->NextKey();
      if (const std::optional<KeyByKey::Past> past = c.by_key->PastOf(key)) {
        past->is_string ? c.reply.Bulk(past->text) : c.reply.Null();
        continue;
      }
    }
    const EntryRef found = c.DbFor(key).Find(key, c.moment);
    if (found && found->IsString()) {
      if (!measured && found->StringLength() >= kLongBytes) {
        PrepareStringsFrom(c, i);
        measured = true;
      }
      ReplyString(c, *found);
    } else {
      c.reply.Null();
    }
    c.keys.ShardFor(key).SettleLateValues();
  }
}

void MSet(CommandContext& c) {
  if (c.count() % 2 == 0) return ReplyWrongArity(c);
  SetPairs(c);
  c.reply.Ok();
}

void MSetNx(CommandContext& c) {
  if (c.count() % 2 == 0) return ReplyWrongArity(c);
  if (AnyExists(c, 1, c.count())) return c.reply.Integer(0);
  SetPairs(c);
  c.reply.Integer(1);
}

void MSetEx(CommandContext& c) {
  constexpr ErrorText kBadCount = "ERR invalid numkeys value or out of range";
  const std::optional<int64_t> keys = IntegerAt(c, 1, kBadCount);
  if (!keys) return;
  if (*keys < 1 || *keys > INT32_MAX) return c.reply.Error(kBadCount);
  if (static_cast<size_t>(*keys) > (c.count() - 2) / 2) return c.reply.Error(kSyntaxError);
  const size_t end = 2 + 2 * static_cast<size_t>(*keys);
  StringOptions options;
  if (!ParseStringOptions(c.words.subspan(end), OptionsOf::kMSetEx, &options)) {
    return c.reply.Error(kSyntaxError);
  }
  const std::optional<int64_t> deadline = DeadlineOrReply(c, options.expiry);
  if (!deadline) return;
  const bool nx = options.condition == Condition::kNx;
  const bool xx = options.condition == Condition::kXx;
  if ((nx && AnyExists(c, 2, end)) || (xx && !AllExist(c, 2, end))) return c.reply.Integer(0);
  const SetStringOptions store{.deadline_ms = *deadline, .keep_deadline = options.keep_deadline};
  for (size_t i = 2; i < end; i += 2) {
    const Key key = c.KeyAt(i);
    Db& db = c.DbFor(key);
    StoreAndTell(c, db, key, db.FindKeyForWrite(key, c.moment), c.word(i + 1), store);
  }
  c.reply.Integer(1);
}

}  // namespace norn::handlers
