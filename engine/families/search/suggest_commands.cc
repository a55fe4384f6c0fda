// FT.SUGADD, FT.SUGDEL, FT.SUGGET and FT.SUGLEN: dictionaries for completion, each in a key.

#include <fmt/format.h>

#include <cmath>
#include <utility>

#include "engine/command/command_budget.h"
#include "engine/command/typed_key.h"
#include "engine/families/search/index_access.h"
#include "engine/families/search/search_handlers.h"
#include "engine/families/search/suggestions.h"
#include "engine/search/args.h"

namespace norn::handlers {
namespace {

using search::text::Completions;

constexpr KeysOf<Suggestions> kSuggestionKeys = {.type = kSuggestionsType};
constexpr int64_t kDefaultCompletions = 5;

// Returns nullopt with the error replied, and null if there is no such key.
std::optional<const Suggestions*> FindSuggestions(CommandContext& c) {
  const Key key = c.KeyAt(1);
  return kSuggestionKeys.FindOrReply(c, c.DbFor(key).Find(key, c.moment));
}

std::string_view SuggestionText(search::Args& args) {
  const std::string_view text = args.Text("the string");
  if (text.size() > Suggestions::kTextBytesMax) {
    args.Fail(fmt::format("A suggestion has at most {} bytes", Suggestions::kTextBytesMax));
  }
  return text;
}

}  // namespace

void FtSugAdd(CommandContext& c) {
  search::Args args(c.words.subspan(2));
  Completions::Entry entry{std::string(SuggestionText(args))};
  if (entry.text.empty()) args.Fail("A suggestion must not be empty");
  entry.weight = args.Number("The score");
  bool increments = false;
  std::optional<std::string_view> payload;
  while (!args.done()) {
    if (args.Accept("incr")) {
      increments = true;
    } else if (args.Accept("payload")) {
      payload = args.Text("PAYLOAD");
    } else {
      args.FailUnknown();
    }
  }
  if (!args.status().ok()) return search::ReplyError(c, args.status());
  const Key key = c.KeyAt(1);
  const EntryRef found = c.DbFor(key).FindForWrite(key, c.moment);
  const std::optional<const Suggestions*> before = kSuggestionKeys.FindOrReply(c, found);
  if (!before || (payload && !TakeForData(c, payload->size(), payload->size()))) return;
  const Completions::Entry* const old = found ? (*before)->completions.Find(entry.text) : nullptr;
  entry.weight += increments && old != nullptr ? old->weight : 0;
  entry.payload = payload ? std::string(*payload) : old != nullptr ? old->payload : "";
  if (entry.weight < 0 || std::isinf(entry.weight)) {
    return search::ReplyError(c, "The score must be finite and not negative");
  }
  const size_t size = (found ? (*before)->completions.size() : 0) + (old == nullptr ? 1 : 0);
  if (found) {
    kSuggestionKeys.ChangeValue(
        c, key, found, [&](Suggestions& changed) { changed.completions.Put(std::move(entry)); });
    c.DbFor(key).NoteChanges(key, 1);
  } else {
    auto made = std::make_unique<Suggestions>();
    made->completions.Put(std::move(entry));
    kSuggestionKeys.Store(c, key, {}, std::move(made));
  }
  c.Notify(config::kNotifyModule, "ft.sugadd", key.bytes);
  c.reply.Integer(static_cast<int64_t>(size));
}

void FtSugDel(CommandContext& c) {
  const Key key = c.KeyAt(1);
  Db& db = c.DbFor(key);
  const EntryRef found = db.FindForWrite(key, c.moment);
  const std::optional<const Suggestions*> before = kSuggestionKeys.FindOrReply(c, found);
  if (!before) return;
  if (!found || c.word(2).size() > Suggestions::kTextBytesMax ||
      (*before)->completions.Find(c.word(2)) == nullptr) {
    return c.reply.Integer(0);
  }
  const bool is_last = (*before)->completions.size() == 1;
  if (is_last) {
    db.Erase(key, c.moment);
  } else {
    kSuggestionKeys.ChangeValue(
        c, key, found, [&](Suggestions& changed) { changed.completions.Erase(c.word(2)); });
    db.NoteChanges(key, 1);
  }
  c.Notify(config::kNotifyModule, "ft.sugdel", key.bytes);
  if (is_last) c.Notify(config::kNotifyGeneric, "del", key.bytes);
  c.reply.Integer(1);
}

void FtSugGet(CommandContext& c) {
  search::Args args(c.words.subspan(2));
  const std::string_view prefix = SuggestionText(args);
  bool fuzzy = false, with_scores = false, with_payloads = false;
  int64_t count = kDefaultCompletions;
  while (!args.done()) {
    if (args.Accept("fuzzy")) {
      fuzzy = true;
    } else if (args.Accept("withscores")) {
      with_scores = true;
    } else if (args.Accept("withpayloads")) {
      with_payloads = true;
    } else if (args.Accept("max")) {
      count = args.Integer("MAX", 1, INT32_MAX);
    } else {
      args.FailUnknown();
    }
  }
  if (!args.status().ok()) return search::ReplyError(c, args.status());
  const std::optional<const Suggestions*> suggestions = FindSuggestions(c);
  if (!suggestions) return;
  if (*suggestions == nullptr) return c.reply.Array(0);
  const std::vector<Completions::Match> matches =
      (*suggestions)->completions.Complete(prefix, fuzzy, static_cast<size_t>(count));
  c.reply.Array(matches.size() * (size_t{1} + with_scores + with_payloads));
  for (const Completions::Match& match : matches) {
    c.reply.Bulk(match.entry->text);
    if (with_scores) c.reply.Double(match.score);
    if (!with_payloads) continue;
    match.entry->payload.empty() ? c.reply.Null() : c.reply.Bulk(match.entry->payload);
  }
}

void FtSugLen(CommandContext& c) {
  const std::optional<const Suggestions*> suggestions = FindSuggestions(c);
  if (!suggestions) return;
  c.reply.Integer(
      *suggestions == nullptr ? 0 : static_cast<int64_t>((*suggestions)->completions.size()));
}

}  // namespace norn::handlers
