#pragma once
// What the handlers of JSON commands share: a key that holds a document, the values at a path, and replies in both dialects.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/command/arguments.h"
#include "engine/command/command.h"
#include "engine/command/typed_key.h"
#include "engine/families/json/document.h"
#include "engine/families/json/exact_paths.h"
#include "engine/families/json/json_errors.h"
#include "engine/families/json/selector.h"

namespace norn::json {

inline constexpr KeysOf<Document> kDocuments = {
    .type = kDocumentType, .missing = kKeyNotThere, .wrong_type = kNotDocument};

// A key and its document.
struct DocumentKey {
  Key key;
  EntryRef entry;
  const Document* document = nullptr;  // null: there is no such key
};

// nullopt: it holds something else, and the error is replied.
std::optional<DocumentKey> FindDocument(CommandContext& c, size_t at);
std::optional<DocumentKey> FindDocumentForWrite(CommandContext& c, size_t at);

// "." or "$": the document itself.
inline bool IsRootText(std::string_view path) { return path == "." || path == "$"; }

// Of containers in one another. What a primary or the log says is taken as it is.
size_t DepthMax(const CommandContext& c);
// Whether a client may not make a document of so many bytes.
bool IsTooLarge(const CommandContext& c, size_t bytes);
// Whether a client may not put a value of so many bytes at so many places.
bool AreTooManyCopies(const CommandContext& c, size_t places, size_t bytes);

// ---- paths ----

// Whose paths a command has: those of valkey-json (selector.h), or of Redis' module (redis_selector.h).
enum class PathRules : uint8_t { kValkey, kRedis };
// Returns Redis' for its clients. A stream or log of Redis is read by redis_writes.h instead.
PathRules PathRulesOf(const CommandContext& c);

struct Selected {
  ErrorText error = kNoError;
  bool legacy = false;
  // Replicas and the log find the same values at the path. If not, the command must propagate exact paths.
  bool is_portable = true;
};

// Makes `selector`, whose purpose is a write, find the values at a path by the client's rules, each once.
Selected SelectForWrite(const CommandContext& c, std::string_view path, Selector& selector);

// ---- reading ----

struct Found {
  std::vector<Value> values;
  bool legacy = false;
};

// The values of `document` at a path. nullopt: the error is replied.
std::optional<Found> FindValues(CommandContext& c, const Document& document, std::string_view path);
// The same without a reply. `memory` may be null. `as_jsonpath`: whatever it begins with.
ErrorText FindValues(const Document& document, std::string_view path, PathRules rules, Found* found,
                     RequestBudget* memory, bool as_jsonpath = false);

// What a command asks of values, and the error where the legacy dialect finds none of that kind; kNoError: that is none.
struct Wanted {
  bool (*is)(Value value);
  ErrorText error;
  // Valkey: JSON.TOGGLE alone changes nothing where JSONPath leads nowhere; for the other commands some of that is an error.
  bool may_be_nowhere = false;
};
inline constexpr Wanted kWantedAny = {[](Value) { return true; }, kNoError};
inline constexpr Wanted kWantedArray = {[](Value value) { return value.kind() == Kind::kArray; },
                                        kElementNotArray};
inline constexpr Wanted kWantedObject = {[](Value value) { return value.kind() == Kind::kObject; },
                                         kElementNotObject};
inline constexpr Wanted kWantedString = {[](Value value) { return value.kind() == Kind::kString; },
                                         kElementNotString};
inline constexpr Wanted kWantedNumber = {[](Value value) { return value.IsNumber(); },
                                         kElementNotNumber};
inline constexpr Wanted kWantedBool = {[](Value value) { return value.IsBool(); }, kElementNotBool,
                                       true};

// Replies for each value that is wanted, null for others; in the legacy dialect for the first that is.
void ReplyEach(CommandContext& c, const Found& found, const Wanted& wanted,
               absl::FunctionRef<void(Value value)> reply);
// Runs `answer` with the document of the key in word `at` and its values at the path in the next word, which is the last and may be
// absent. Replies an error instead, or null for a missing key.
void WithValues(CommandContext& c, size_t at,
                absl::FunctionRef<void(const Document& document, const Found& found)> answer);
// A command that only asks something of the values at the path in word 2, which may be absent. A missing key is null.
void AnswerEach(CommandContext& c, const Wanted& wanted,
                absl::FunctionRef<void(const Document& document, Value value)> reply);

// ---- changing ----

// Where the values stand that a command changes in place: each once, in order.
struct Targets {
  DocumentKey key;
  std::vector<Place> places;  // none: the value there is not wanted
  std::vector<bool> wanted;
  bool legacy = false;
  ExactPaths exact_paths;  // of the wanted values; empty if the command's path is portable
};

// Of the key in word 1. nullopt: the error is replied.
std::optional<Targets> FindTargets(CommandContext& c, std::string_view path, const Wanted& wanted);
// Gives the document for writing, and notes the change where the answer is true.
bool Change(CommandContext& c, const DocumentKey& key, std::string_view event,
            absl::FunctionRef<bool(Document& document)> change);

// Propagates the command once for each of the targets' exact paths, if they have any, or else the document if they need that. To be called after a change.
void PropagateAtExactPaths(CommandContext& c, const Targets& targets);

// Whether a client's write has the meaning that Redis' module gives it. Replicas and the log do not know the client, so a command whose
// result depends on that propagates its changes, as exact_paths.h says.
bool WritesAsRedis(const CommandContext& c);
// Propagates the whole document of `key`, with its TTL, in place of the command. Requires that it exists.
void PropagateDocument(CommandContext& c, const Key& key);

// One integer for each target, null for those that were not wanted; in the legacy dialect the first or the last one.
enum class LegacyReply : uint8_t { kFirst, kLast };
void ReplyIntegers(CommandContext& c, const Targets& targets, const std::vector<int64_t>& integers,
                   LegacyReply which);

// Tells listeners. Valkey: valkey-json's events are generic ones (`g`), RedisJSON's those of a module (`d`); here they are both.
void NotifyJson(CommandContext& c, std::string_view event, std::string_view key);

}  // namespace norn::json
