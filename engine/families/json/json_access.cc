#include "engine/families/json/json_access.h"

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/command_budget.h"
#include "engine/command/module_replies.h"
#include "engine/families/json/path_value.h"
#include "engine/families/json/printer.h"
#include "engine/families/json/redis_selector.h"

namespace norn::json {
namespace {

std::optional<DocumentKey> DocumentIn(CommandContext& c, const Key& key, EntryRef entry) {
  const std::optional<const Document*> document = kDocuments.FindOrReply(c, entry);
  if (!document) return std::nullopt;
  return DocumentKey{key, entry, *document};
}

// nullopt: no value is wanted, which is an error in the legacy dialect.
std::optional<size_t> FirstWanted(const std::vector<Value>& values, const Wanted& wanted) {
  const auto at = std::find_if(values.begin(), values.end(), wanted.is);
  if (at == values.end()) return std::nullopt;
  return static_cast<size_t>(at - values.begin());
}

// The most frequent paths, names alone: $.name.name, without any step made of them. False: it is another path.
bool FollowNames(const Document& document, std::string_view path, Found* found) {
  found->legacy = !path.starts_with('$');
  if (!found->legacy) path.remove_prefix(1);
  Value value = document.root();
  while (!path.empty()) {
    if (path[0] != '.') return false;
    const size_t end = std::min(path.find_first_of(kNameEnds, 1), path.size());
    const std::string_view name = path.substr(1, end - 1);
    if (name.empty() || name[0] == '*') return false;
    if (end < path.size() && path[end] != '.') return false;
    path.remove_prefix(end);
    if (!value || value.kind() != Kind::kObject) {
      value = Value();
      continue;
    }
    value = FindNamed(document, value, name).value;
  }
  if (value) found->values.push_back(value);
  return true;
}

// Asks for the memory of parsing and storing the command's texts. False: the error is replied.
bool TakeForTexts(CommandContext& c) {
  uint64_t bytes = 0;
  for (const std::string_view word : c.words) bytes += word.size();
  if (bytes <= kSmallRequestBytes.value() / 4) return true;
  return TakeForData(c, bytes, CostOfParsing(*c.spec, bytes));
}

}  // namespace

std::optional<DocumentKey> FindDocument(CommandContext& c, size_t at) {
  const Key key = c.KeyAt(at);
  return DocumentIn(c, key, c.DbFor(key).Find(key, c.moment));
}

std::optional<DocumentKey> FindDocumentForWrite(CommandContext& c, size_t at) {
  if (at == 1 && !TakeForTexts(c)) return std::nullopt;
  const Key key = c.KeyAt(at);
  return DocumentIn(c, key, c.DbFor(key).FindForWrite(key, c.moment));
}

size_t DepthMax(const CommandContext& c) {
  return c.session.from_primary ? kAnyDepth : static_cast<size_t>(c.options.json_max_path_limit);
}

bool IsTooLarge(const CommandContext& c, size_t bytes) {
  const auto bytes_max = static_cast<size_t>(c.options.json_max_document_size);
  return bytes_max > 0 && !c.session.from_primary && bytes > bytes_max;
}

bool AreTooManyCopies(const CommandContext& c, size_t places, size_t bytes) {
  return places > 1 && !CommandBudget(c).Take((places - 1) * bytes);
}

PathRules PathRulesOf(const CommandContext& c) {
  return WritesAsRedis(c) ? PathRules::kRedis : PathRules::kValkey;
}

Selected SelectForWrite(const CommandContext& c, std::string_view text, Selector& selector) {
  if (PathRulesOf(c) == PathRules::kValkey) {
    const Path path = ParsePath(text);
    const ErrorText error = selector.Select(path);
    selector.DropRepeated();
    return {.error = error, .legacy = path.legacy};
  }
  RedisSelection selection = SelectAsRedis(selector.document(), text, {.memory = &c.memory});
  Selected selected = {.error = selection.error, .legacy = selection.legacy};
  if (!selected.error.empty()) return selected;
  const bool sets = selector.purpose() == Purpose::kSet;
  if (sets && selection.matches.empty()) {
    if (selection.is_static && selection.ends_in_index) selected.error = kOutOfBounds;
    // Redis has an error for every such path. Here the reply stays null where Valkey would set nothing either.
    if (!selection.is_static &&
        !IsSameForValkey(selector.document(), text, Purpose::kSet, {}, {})) {
      selected.error = kPathNotStatic;
    }
  }
  if (!sets) selection.insertion.reset();
  std::vector<Insertion> insertions;
  if (selection.insertion) insertions.push_back(*selection.insertion);
  selector.Adopt(std::move(selection.matches), std::move(insertions));
  selector.DropRepeated();
  selected.is_portable = selection.is_plain || !c.effect.wanted() ||
                         IsSameForValkey(selector.document(), text, selector.purpose(),
                                         selector.matches(), selection.insertion);
  return selected;
}

ErrorText FindValues(const Document& document, std::string_view text, PathRules rules, Found* found,
                     RequestBudget* memory, bool as_jsonpath) {
  const bool reads_names_alike =
      rules == PathRules::kValkey || (!text.empty() && text.find_first_of("~*") == text.npos);
  if (reads_names_alike && FollowNames(document, text, found)) return kNoError;
  if (rules == PathRules::kRedis) {
    const RedisSelection selection =
        SelectAsRedis(document, text, {.wants_places = false, .memory = memory});
    found->legacy = selection.legacy && !as_jsonpath;
    for (const Match& match : selection.matches) found->values.push_back(match.value);
    return selection.error;
  }
  Path path = ParsePath(text);
  path.legacy &= !as_jsonpath;
  found->legacy = path.legacy;
  Selector selector(document, Purpose::kRead, memory);
  const ErrorText error = selector.Select(path);
  for (const Match& match : selector.matches()) found->values.push_back(match.value);
  // In JSONPath a way that leads nowhere finds nothing.
  return path.legacy || IsFatal(error) ? error : kNoError;
}

std::optional<Found> FindValues(CommandContext& c, const Document& document,
                                std::string_view path) {
  Found found;
  if (const ErrorText error = FindValues(document, path, PathRulesOf(c), &found, &c.memory);
      !error.empty()) {
    c.reply.Error(error);
    return std::nullopt;
  }
  return found;
}

void ReplyEach(CommandContext& c, const Found& found, const Wanted& wanted,
               absl::FunctionRef<void(Value value)> reply) {
  if (found.legacy) {
    if (found.values.empty()) return c.reply.Error(kPathNotThere);
    const std::optional<size_t> first = FirstWanted(found.values, wanted);
    return first ? reply(found.values[*first]) : c.reply.Error(wanted.error);
  }
  c.reply.Array(found.values.size());
  for (const Value value : found.values) wanted.is(value) ? reply(value) : c.reply.Null();
}

void WithValues(CommandContext& c, size_t at,
                absl::FunctionRef<void(const Document& document, const Found& found)> answer) {
  if (c.count() > at + 2) return ReplyWrongArity(c);
  const std::optional<DocumentKey> key = FindDocument(c, at);
  if (!key) return;
  if (key->document == nullptr) return c.reply.Null();
  const std::optional<Found> found =
      FindValues(c, *key->document, c.count() == at + 2 ? c.word(at + 1) : ".");
  if (found) answer(*key->document, *found);
}

void AnswerEach(CommandContext& c, const Wanted& wanted,
                absl::FunctionRef<void(const Document& document, Value value)> reply) {
  WithValues(c, 1, [&](const Document& document, const Found& found) {
    ReplyEach(c, found, wanted, [&](Value value) { reply(document, value); });
  });
}

std::optional<Targets> FindTargets(CommandContext& c, std::string_view text, const Wanted& wanted) {
  const auto fail = [&c](ErrorText error) {
    c.reply.Error(error);
    return std::nullopt;
  };
  const std::optional<DocumentKey> key = FindDocumentForWrite(c, 1);
  if (!key) return std::nullopt;
  if (key->document == nullptr) return fail(kKeyNotThere);
  Selector selector(*key->document, Purpose::kChange, &c.memory);
  const Selected path = SelectForWrite(c, text, selector);
  const bool ignored = wanted.may_be_nowhere && !path.legacy && !IsFatal(path.error);
  if (!path.error.empty() && !ignored) return fail(path.error);
  Targets targets;
  targets.key = *key;
  targets.legacy = path.legacy;
  for (const Match& match : selector.matches()) {
    targets.places.push_back(match.place);
    targets.wanted.push_back(wanted.is(match.value));
    if (path.is_portable || !targets.wanted.back()) continue;
    targets.exact_paths.Add(*key->document, key->key.bytes, match.place);
  }
  if (path.legacy && !wanted.error.empty()) {
    if (targets.places.empty()) return fail(kPathNotThere);
    if (std::count(targets.wanted.begin(), targets.wanted.end(), true) == 0) {
      return fail(wanted.error);
    }
  }
  return targets;
}

bool Change(CommandContext& c, const DocumentKey& key, std::string_view event,
            absl::FunctionRef<bool(Document& document)> change) {
  bool changed = false;
  kDocuments.ChangeValue(c, key.key, key.entry, [&](Document& document) {
    changed = change(document);
    document.DropUnusedKeys();
  });
  if (!changed) return false;
  c.DbFor(key.key).NoteChanges(key.key, 1);
  NotifyJson(c, event, key.key.bytes);
  return true;
}

void ReplyIntegers(CommandContext& c, const Targets& targets, const std::vector<int64_t>& integers,
                   LegacyReply which) {
  if (targets.legacy) {
    const auto first = std::find(targets.wanted.begin(), targets.wanted.end(), true);
    const auto last = std::find(targets.wanted.rbegin(), targets.wanted.rend(), true);
    const auto at = which == LegacyReply::kFirst ? first - targets.wanted.begin()
                                                 : targets.wanted.rend() - last - 1;
    return c.reply.Integer(integers[static_cast<size_t>(at)]);
  }
  c.reply.Array(integers.size());
  for (size_t i = 0; i < integers.size(); ++i) {
    targets.wanted[i] ? c.reply.Integer(integers[i]) : c.reply.Null();
  }
}

// From the last to the first, so that a value changes before the one around it.
void PropagateAtExactPaths(CommandContext& c, const Targets& targets) {
  if (targets.exact_paths.needs_document()) return PropagateDocument(c, targets.key.key);
  const std::vector<std::string>& paths = targets.exact_paths.paths();
  if (paths.empty()) return;
  std::vector<std::string_view> args(c.words.begin(), c.words.end());
  args[0] = c.spec->name;
  for (size_t i = paths.size(); i-- > 0;) {
    args[2] = paths[i];
    c.effect.Instead(args);
  }
}

bool WritesAsRedis(const CommandContext& c) {
  return !c.session.from_primary && WantsRedisModule(c);
}

void PropagateDocument(CommandContext& c, const Key& key) {
  if (!c.effect.wanted()) return;
  const EntryRef entry = c.DbFor(key).FindAny(key);
  const Document& document = *kDocuments.Find(entry);
  c.effect.Instead({"JSON.SET", key.bytes, ".", TextOf(document, document.root())});
  if (!entry->has_deadline()) return;
  c.effect.Instead({"PEXPIREAT", key.bytes, Int64Text(entry->deadline_ms()).view()});
}

void NotifyJson(CommandContext& c, std::string_view event, std::string_view key) {
  c.Notify(config::kNotifyGeneric | config::kNotifyModule, event, key);
}

// ---- for other families (path_value.h) ----

const Document* DocumentOf(const Entry& entry) {
  return static_cast<const Document*>(FindObjectOf(entry, kDocumentType));
}

bool IsValidPath(std::string_view path) { return ParsePath(path).error.empty(); }

std::vector<Value> ValuesAt(const Document& document, std::string_view path) {
  Found found;
  if (!FindValues(document, path, PathRules::kValkey, &found, nullptr).empty()) return {};
  return std::move(found.values);
}

std::string TextOf(const Document& document, Value value) {
  std::string text;
  Print(value, document.keys(), {}, &text);
  return text;
}

}  // namespace norn::json
