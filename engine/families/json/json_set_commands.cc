// JSON.SET, JSON.MSET, JSON.MERGE, JSON.DEL, JSON.FORGET.

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/arg_cursor.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/families/json/float_arrays.h"
#include "engine/families/json/json_access.h"
#include "engine/families/json/json_handlers.h"
#include "engine/families/json/measure.h"
#include "engine/families/json/merge.h"
#include "engine/families/json/printer.h"
#include "engine/families/json/redis_selector.h"
#include "engine/families/json/redis_writes.h"

namespace norn::json {
namespace {

ErrorText ErrorOf(ParseResult result) {
  switch (result) {
    case ParseResult::kOk:
      return kNoError;
    case ParseResult::kNotJson:
      return kNotJson;
    case ParseResult::kTooDeep:
      return kDocumentTooDeep;
  }
  return kNotJson;
}

// Conditions under which JSON.SET does nothing and replies null.
enum class SetIf : uint8_t { kAlways, kNew, kThere };

struct SetResult {
  ErrorText error = kNoError;
  bool refused = false;         // by the condition, or as the path leads nowhere
  ExactPaths exact_paths = {};  // that were set; empty if the command's path is portable
};

// The whole document, made of `text`; null after an error.
std::unique_ptr<Document> MakeDocument(const CommandContext& c, std::string_view text,
                                       ErrorText* error) {
  ParseResult result;
  std::unique_ptr<Document> document = Document::Of(text, DepthMax(c), &result);
  *error = ErrorOf(result);
  if (document == nullptr || !IsTooLarge(c, document->UsedBytes())) return document;
  *error = kDocumentTooLarge;
  return nullptr;
}

// At each place a value of its own; a place within another that was set is gone with it.
void PutAt(Document& document, const Selector& selector, const Packed& packed) {
  const bool once = selector.matches().size() + selector.insertions().size() == 1;
  const auto value = [&] { return once ? packed.bytes : document.CopyOf(packed.bytes); };
  for (const Match& match : selector.matches()) {
    if (document.Find(match.place)) document.Replace(match.place, value());
  }
  for (const Insertion& insertion : selector.insertions()) {
    document.SetMember(insertion.object, document.KeyOf(insertion.name), value());
  }
  if (!once) document.Drop(packed.bytes);
}

// Of a document with a value of `value_depth` and a text of `text_bytes` put at the places found, and so many bytes then.
ErrorText LimitError(const CommandContext& c, const Selector& selector, size_t value_depth,
                     size_t text_bytes, size_t bytes) {
  if (selector.DepthMax() + value_depth > DepthMax(c)) return kDocumentTooDeep;
  if (IsTooLarge(c, bytes)) return kDocumentTooLarge;
  const size_t places = selector.matches().size() + selector.insertions().size();
  return AreTooManyCopies(c, places, text_bytes) ? kTooManyCopies : kNoError;
}

// Returns why `text` cannot be set at a path of a document, which does not change.
ErrorText WhyNotWithin(const CommandContext& c, const Document& document,
                       std::string_view path_text, std::string_view text) {
  Selector selector(document, Purpose::kSet, &c.memory);
  if (const Selected path = SelectForWrite(c, path_text, selector); !path.error.empty()) {
    return path.error;
  }
  if (selector.matches().empty() && selector.insertions().empty()) return kPathNotThere;
  Heap heap;
  KeyTable keys;
  // Only the limit on the size needs to know which names the document has already.
  const bool has_names = text.find('{') != std::string_view::npos;
  if (has_names && c.options.json_max_document_size > 0) keys = document.keys();
  const size_t key_bytes = keys.UsedBytes();
  Packer packer(heap, keys);
  const ParseResult result = json::Parse(text, DepthMax(c), packer);
  if (result != ParseResult::kOk) return ErrorOf(result);
  const std::string packed = packer.Take();
  const size_t bytes =
      document.UsedBytes() + heap.used_bytes() + keys.UsedBytes() - key_bytes + packed.size();
  const ErrorText error = LimitError(c, selector, packer.depth_max(), text.size(), bytes);
  FreeWithin(heap, packed);
  return error;
}

// Leaves `selector` the matches that lie inside no other, as Redis' module does. Returns whether there were any others.
bool DropNestedMatches(Selector& selector) {
  const size_t count = selector.matches().size();
  if (count < 2) return false;
  std::vector<Match> matches = selector.matches();
  KeepOutermost(&matches);
  selector.Adopt(std::move(matches), {});
  return selector.matches().size() < count;
}

ExactPaths ExactPathsOf(const Selector& selector, std::string_view key) {
  ExactPaths paths;
  for (const Match& match : selector.matches()) {
    if (match.place.empty()) paths.UseDocument();  // JSON.SET of the root would remove the TTL
    paths.Add(selector.document(), key, match.place);
  }
  for (const Insertion& insertion : selector.insertions()) {
    paths.Add(selector.document(), key, insertion.object, insertion.name);
  }
  return paths;
}

// In a document that is there.
SetResult SetWithin(CommandContext& c, const DocumentKey& key, std::string_view path_text,
                    std::string_view text, SetIf set_if, std::string_view event) {
  Selector selector(*key.document, Purpose::kSet, &c.memory);
  Selected path = SelectForWrite(c, path_text, selector);
  if (set_if == SetIf::kThere && path.error == kPathNotStatic) return {.refused = true};
  if (!path.error.empty()) return {path.error};
  if (PathRulesOf(c) == PathRules::kRedis && DropNestedMatches(selector)) path.is_portable = false;
  if (set_if == SetIf::kNew && !selector.matches().empty()) return {.refused = true};
  if (set_if == SetIf::kThere && !selector.insertions().empty()) return {.refused = true};
  SetResult result;
  if (!path.is_portable) result.exact_paths = ExactPathsOf(selector, key.key.bytes);
  Change(c, key, event, [&](Document& document) {
    Packed packed;
    result.error = ErrorOf(document.Parse(text, DepthMax(c), &packed));
    if (!result.error.empty()) return false;
    result.refused = selector.matches().empty() && selector.insertions().empty();
    result.error = LimitError(c, selector, packed.depth, text.size(),
                              document.UsedBytes() + packed.bytes.size());
    if (result.refused || !result.error.empty()) {
      document.Drop(packed.bytes);
      return false;
    }
    PutAt(document, selector, packed);
    return true;
  });
  return result;
}

// The changes of a JSON.MERGE. Replicas and the AOF get these, because servers with valkey-json do not know that command.
class MergeChanges {
 public:
  // To be called directly after each change.
  void Add(const Document& document, std::string_view key, const Place& place, Outcome outcome) {
    if (!paths_.Add(document, key, place)) return texts_.clear();
    std::string& text = texts_.emplace_back();
    if (outcome == Outcome::kSet) Print(document.Find(place), document.keys(), {}, &text);
  }

  void Propagate(CommandContext& c, const Key& key, int64_t deadline_ms) const {
    if (paths_.needs_document()) return PropagateDocument(c, key);
    for (size_t i = 0; i < texts_.size(); ++i) {
      const std::string& path = paths_.paths()[i];
      if (texts_[i].empty()) {
        c.effect.Instead({"JSON.DEL", key.bytes, path});
        continue;
      }
      c.effect.Instead({"JSON.SET", key.bytes, path, texts_[i]});
      // JSON.SET of a whole document removes its TTL.
      if (!IsRootText(path) || deadline_ms == kNoDeadline || NORN_PLANTED("merge-deadline"))
        continue;
      c.effect.Instead({"PEXPIREAT", key.bytes, Int64Text(deadline_ms).view()});
    }
  }

 private:
  ExactPaths paths_;
  std::vector<std::string> texts_;  // the new value at each path; empty for a deletion
};

// The position of a key among the arguments of JSON.MSET, and the exact paths at which its value was set.
using MSetStep = std::pair<size_t, ExactPaths>;

// Propagates a JSON.SET for each path. A key for which any step needs the whole document gets only that.
void PropagateMSetSteps(CommandContext& c, const std::vector<MSetStep>& steps) {
  c.effect.Nothing();
  std::set<std::string_view> whole;
  for (const auto& [at, exact] : steps) {
    if (exact.needs_document() && whole.insert(c.word(at)).second)
      PropagateDocument(c, c.KeyAt(at));
  }
  for (const auto& [at, exact] : steps) {
    if (whole.contains(c.word(at))) continue;
    if (exact.empty()) c.effect.Instead({"JSON.SET", c.word(at), c.word(at + 1), c.word(at + 2)});
    for (const std::string& path : exact.paths()) {
      c.effect.Instead({"JSON.SET", c.word(at), path, c.word(at + 2)});
    }
  }
}

// So that no place is moved or taken away by what goes before it. The whole document stays.
std::vector<Place> FromTheEnd(const std::vector<Match>& matches) {
  std::vector<Place> places;
  for (const Match& match : matches) {
    if (!match.place.empty()) places.push_back(match.place);
  }
  std::sort(places.begin(), places.end(), [](const Place& a, const Place& b) {
    return a.size() != b.size() ? a.size() > b.size() : a > b;
  });
  return places;
}

// Counts the places that lie within no other.
int64_t CountOutermost(std::vector<Place> places) {
  std::sort(places.begin(), places.end());
  int64_t count = 0;
  const Place* outer = nullptr;
  for (const Place& place : places) {
    if (outer != nullptr && outer->size() < place.size() &&
        std::equal(outer->begin(), outer->end(), place.begin())) {
      continue;
    }
    outer = &place;
    ++count;
  }
  return count;
}

// Returns whether the document has changed.
bool MergeAt(CommandContext& c, Document& document, const Selector& selector, const Document& patch,
             MergeChanges* changes) {
  c.effect.Nothing();  // but what follows
  bool changed = false;
  const auto note = [&](const Place& place, Outcome outcome) {
    changed = true;
    if (c.effect.wanted()) changes->Add(document, c.word(1), place, outcome);
  };
  const bool erases = patch.root().kind() == Kind::kNull;
  for (const Place& place : erases ? FromTheEnd(selector.matches()) : std::vector<Place>()) {
    if (document.EraseAt(place)) note(place, Outcome::kErased);
  }
  for (const Match& match : selector.matches()) {
    if ((erases && !match.place.empty()) || !document.Find(match.place)) continue;
    Merge(document, match.place, patch, note);
  }
  for (const Insertion& insertion : selector.insertions()) {
    if (erases) break;
    Place place = insertion.object;
    place.push_back(document.KeyOf(insertion.name));
    document.SetMember(insertion.object, place.back(), kNullBytes);
    Merge(document, place, patch, note);
  }
  return changed;
}

// Returns the text with its arrays of numbers rounded as FPHA asks. Replies the error and returns
// nullopt if that fails.
std::optional<std::string> RoundedText(CommandContext& c, std::string_view text,
                                       std::string_view type_name) {
  const std::optional<FloatType> type = ParseFloatType(type_name);
  ErrorText error = kCommandSyntax;
  if (const std::unique_ptr<Document> value = type ? MakeDocument(c, text, &error) : nullptr) {
    if (std::optional<std::string> rounded = TextWithFloatArrays(*value, *type)) return rounded;
    error = kBeyondFloatType;
  }
  c.reply.Error(error);
  return std::nullopt;
}

}  // namespace

namespace handlers {

void Set(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  ArgCursor options(c.words.subspan(4));
  const SetIf set_if = options.Accept("nx")   ? SetIf::kNew
                       : options.Accept("xx") ? SetIf::kThere
                                              : SetIf::kAlways;
  std::optional<std::string> rounded;
  if (options.left() == 2 && options.Accept("fpha")) {
    rounded = RoundedText(c, c.word(3), options.Next());
    if (!rounded) return;
  }
  const std::string_view text = rounded ? *rounded : c.word(3);
  if (!options.done()) return c.count() > 5 ? ReplyWrongArity(c) : c.reply.Error(kCommandSyntax);
  const std::optional<DocumentKey> key = FindDocumentForWrite(c, 1);
  if (!key) return;
  const bool is_new = key->document == nullptr;
  SetResult result;
  if (!IsRootText(c.word(2))) {
    if (is_new) return c.reply.Error(kNewKeyNotRoot);
    result = SetWithin(c, *key, c.word(2), text, set_if, "json.set");
  } else if (set_if != SetIf::kAlways && is_new != (set_if == SetIf::kNew)) {
    result.refused = true;
  } else if (std::unique_ptr<Document> document = MakeDocument(c, text, &result.error)) {
    kDocuments.Store(c, key->key, key->entry, std::move(document));
    NotifyJson(c, "json.set", key->key.bytes);
  }
  if (!result.error.empty()) return c.reply.Error(result.error);
  if (result.refused) return c.reply.Null();
  if (result.exact_paths.needs_document()) PropagateDocument(c, key->key);
  for (const std::string& path : result.exact_paths.paths()) {
    c.effect.Instead({"JSON.SET", c.word(1), path, text});
  }
  if (rounded && result.exact_paths.empty()) {
    std::vector<std::string_view> args(c.words.begin(), c.words.end() - 2);
    args[3] = text;
    c.effect.Instead(args);
  }
  c.reply.Ok();
}

void MSet(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  if (c.count() % 3 != 1) return ReplyWrongArity(c);
  // What is wrong with any is found before the first is set, as far as it does not depend on another. A primary has judged already.
  std::vector<std::unique_ptr<Document>> documents(c.count());
  for (size_t i = 1; i < c.count(); i += 3) {
    const std::optional<DocumentKey> key = FindDocumentForWrite(c, i);
    if (!key) return;
    if (!IsRootText(c.word(i + 1))) {
      if (key->document == nullptr) return c.reply.Error(kCommandSyntax);
      if (c.session.from_primary) continue;
      const ErrorText error = WhyNotWithin(c, *key->document, c.word(i + 1), c.word(i + 2));
      if (!error.empty()) return c.reply.Error(error);
      continue;
    }
    ErrorText error;
    documents[i] = MakeDocument(c, c.word(i + 2), &error);
    if (!error.empty()) return c.reply.Error(error);
  }
  std::vector<MSetStep> done;
  bool is_portable = true;
  for (size_t i = 1; i < c.count(); i += 3) {
    const std::optional<DocumentKey> key = FindDocumentForWrite(c, i);
    CHECK(key.has_value());
    SetResult result;
    if (documents[i] != nullptr) {
      kDocuments.Store(c, key->key, key->entry, std::move(documents[i]));
      NotifyJson(c, "json.mset", key->key.bytes);
    } else {
      result = SetWithin(c, *key, c.word(i + 1), c.word(i + 2), SetIf::kAlways, "json.mset");
    }
    // Valkey: what no longer fits after the command's own changes is passed over.
    if (!result.error.empty() || result.refused) continue;
    is_portable &= result.exact_paths.empty();
    done.emplace_back(i, std::move(result.exact_paths));
  }
  // Where this server's limits passed one over, others might not.
  if (!is_portable || 3 * done.size() + 1 < c.count()) PropagateMSetSteps(c, done);
  c.reply.Ok();
}

void Merge(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  const std::optional<DocumentKey> key = FindDocumentForWrite(c, 1);
  if (!key) return;
  if (key->document == nullptr && !IsRootText(c.word(2))) return c.reply.Error(kNewKeyNotRoot);
  ErrorText error;
  const std::unique_ptr<Document> patch = MakeDocument(c, c.word(3), &error);
  if (patch == nullptr) return c.reply.Error(error);
  if (key->document == nullptr) {
    auto document = std::make_unique<Document>();
    json::Merge(*document, {}, *patch, [](const Place&, Outcome) {});
    if (c.effect.wanted()) {
      std::string text;
      Print(document->root(), document->keys(), {}, &text);
      c.effect.Instead({"JSON.SET", c.word(1), "$", text});
    }
    kDocuments.Store(c, key->key, key->entry, std::move(document));
    NotifyJson(c, "json.merge", key->key.bytes);
    return c.reply.Ok();
  }
  Selector selector(*key->document, Purpose::kSet, &c.memory);
  error = SelectForWrite(c, c.word(2), selector).error;
  if (!error.empty()) return c.reply.Error(error);
  error = LimitError(c, selector, DepthOf(patch->root()), c.word(3).size(),
                     key->document->UsedBytes() + patch->UsedBytes());
  if (!error.empty()) return c.reply.Error(error);
  if (selector.matches().empty() && selector.insertions().empty()) return c.reply.Null();
  const int64_t deadline_ms = key->entry->deadline_ms();
  MergeChanges changes;
  Change(c, *key, "json.merge",
         [&](Document& document) { return MergeAt(c, document, selector, *patch, &changes); });
  changes.Propagate(c, key->key, deadline_ms);
  c.reply.Ok();
}

void Del(CommandContext& c) {
  if (RanAsInRedis(c)) return;
  if (c.count() > 3) return ReplyWrongArity(c);
  const std::optional<DocumentKey> key = FindDocumentForWrite(c, 1);
  if (!key) return;
  if (key->document == nullptr) return c.reply.Integer(0);
  if (c.count() == 2 || IsRootText(c.word(2))) {
    c.DbFor(key->key).Erase(key->key, key->entry);
    NotifyJson(c, "json.del", key->key.bytes);
    return c.reply.Integer(1);
  }
  Selector selector(*key->document, Purpose::kErase, &c.memory);
  const Selected path = SelectForWrite(c, c.word(2), selector);
  const ErrorText error = path.error;
  if (error == kInvalidPath || error == kPathNotThere) return c.reply.Integer(0);
  if (!error.empty()) return c.reply.Error(error);
  std::vector<Place> places = FromTheEnd(selector.matches());
  ExactPaths exact;
  if (!path.is_portable) {
    for (const Place& place : places) exact.Add(*key->document, c.word(1), place);
  }
  int64_t erased = 0;
  Change(c, *key, "json.del", [&](Document& document) {
    for (const Place& place : places) erased += document.EraseAt(place);
    return erased > 0;
  });
  if (exact.needs_document()) PropagateDocument(c, key->key);
  for (const std::string& one : exact.paths()) c.effect.Instead({"JSON.DEL", c.word(1), one});
  c.reply.Integer(erased > 1 && WantsRedisModule(c) ? CountOutermost(std::move(places)) : erased);
}

}  // namespace handlers
}  // namespace norn::json
