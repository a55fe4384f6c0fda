// JSON.ARRINDEX, JSON.ARRLEN, JSON.OBJKEYS, JSON.OBJLEN, JSON.STRLEN, JSON.TYPE.

#include <algorithm>

#include "engine/command/module_replies.h"
#include "engine/command/replies.h"
#include "engine/families/json/json_access.h"
#include "engine/families/json/json_handlers.h"
#include "engine/families/json/measure.h"

namespace norn::json {
namespace {

std::string_view TypeName(Value value) {
  switch (value.kind()) {
    case Kind::kNull:
      return "null";
    case Kind::kFalse:
    case Kind::kTrue:
      return "boolean";
    case Kind::kInteger:
      return "integer";
    case Kind::kNumber:
      return "number";
    case Kind::kString:
      return "string";
    case Kind::kArray:
      return "array";
    case Kind::kObject:
      return "object";
  }
  return "";
}

void ReplyKeys(CommandContext& c, const Document& document, Value value) {
  if (value.kind() != Kind::kObject) return c.reply.Array(0);
  c.reply.Array(CountItems(value));
  for (Items items(value); items.Next();) c.reply.Bulk(document.keys().Name(items.key()));
}

void ReplyCount(CommandContext& c, Value container) {
  c.reply.Integer(static_cast<int64_t>(CountItems(container)));
}

// Where the elements to look at begin and end. Valkey: an end of 0 or -1 is that of the array, and other negative ones find nothing.
struct Range {
  int64_t begin = 0;
  int64_t end = 0;
};

// `from_end`: negative indexes count from the end, as in Redis' module.
int64_t IndexOf(Value array, Value wanted, Range range, bool from_end) {
  const auto size = static_cast<int64_t>(CountItems(array));
  if (from_end && range.begin < 0) range.begin += size;
  if (from_end && range.end < 0) {
    range.end += size;
    if (range.end <= 0) return -1;
  }
  const int64_t end = range.end == 0 || range.end == -1 ? size : std::min(range.end, size);
  int64_t index = 0;
  for (Items items(array); items.Next() && index < end; ++index) {
    if (index >= range.begin && AreEqual(items.value(), wanted)) return index;
  }
  return -1;
}

// A value to compare with those of a document: it has the same numbers for its keys.
class Sought {
 public:
  ~Sought() { FreeWithin(heap_, bytes_); }

  ErrorText Read(const Document& document, std::string_view json) {
    if (json.find('{') != std::string_view::npos) keys_ = document.keys();
    Packer packer(heap_, keys_);
    if (Parse(json, kAnyDepth, packer) != ParseResult::kOk) return kNotJson;
    bytes_ = packer.Take();
    return kNoError;
  }
  Value value() const { return Value(bytes_.data()); }

 private:
  Heap heap_;
  KeyTable keys_;
  std::string bytes_;
};

struct Answer {
  const Document* document;
  Found found;
};

// Valkey: JSON.OBJKEYS and JSON.TYPE reply null where nothing is found, which is an error of the others in the legacy dialect.
// `in_array`: what is replied, but for an error, is the only element of an array.
std::optional<Answer> FindOrNull(CommandContext& c, bool in_array = false) {
  if (c.count() > 3) {
    ReplyWrongArity(c);
    return std::nullopt;
  }
  const std::optional<DocumentKey> key = FindDocument(c, 1);
  if (!key) return std::nullopt;
  Answer answer = {key->document, {}};
  ErrorText error = kPathNotThere;
  if (key->document != nullptr) {
    error = FindValues(*key->document, c.count() == 3 ? c.word(2) : ".", PathRulesOf(c),
                       &answer.found, &c.memory);
    if (error.empty() && answer.found.legacy && answer.found.values.empty()) error = kPathNotThere;
  }
  const bool is_null = error == kInvalidPath || error == kPathNotThere;
  if (!error.empty() && !is_null) return c.reply.Error(error), std::nullopt;
  if (in_array) c.reply.Array(1);
  if (!is_null) return answer;
  return c.reply.Null(), std::nullopt;
}

}  // namespace

namespace handlers {

void ArrIndex(CommandContext& c) {
  if (c.count() > 6) return ReplyWrongArity(c);
  Range range;
  for (size_t i = 4; i < c.count(); ++i) {
    const std::optional<int64_t> number = IntegerAt(c, i, kValueNotInteger);
    if (!number) return;
    (i == 4 ? range.begin : range.end) = *number;
  }
  const std::optional<DocumentKey> key = FindDocument(c, 1);
  if (!key) return;
  if (key->document == nullptr) return c.reply.Error(kKeyNotThere);
  const std::optional<Found> found = FindValues(c, *key->document, c.word(2));
  if (!found) return;
  Sought sought;
  if (const ErrorText error = sought.Read(*key->document, c.word(3)); !error.empty()) {
    return c.reply.Error(error);
  }
  ReplyEach(c, *found, kWantedArray, [&](Value value) {
    c.reply.Integer(IndexOf(value, sought.value(), range, WantsRedisModule(c)));
  });
}

void ArrLen(CommandContext& c) {
  AnswerEach(c, kWantedArray, [&](const Document&, Value value) { ReplyCount(c, value); });
}

void ObjLen(CommandContext& c) {
  AnswerEach(c, kWantedObject, [&](const Document&, Value value) { ReplyCount(c, value); });
}

void StrLen(CommandContext& c) {
  AnswerEach(c, kWantedString, [&](const Document&, Value value) {
    c.reply.Integer(static_cast<int64_t>(value.String().size()));
  });
}

void ObjKeys(CommandContext& c) {
  const std::optional<Answer> answer = FindOrNull(c);
  if (!answer) return;
  const std::vector<Value>& values = answer->found.values;
  if (!answer->found.legacy) {
    c.reply.Array(values.size());
    for (const Value value : values) {
      const bool is_null = value.kind() != Kind::kObject && WantsRedisModule(c);
      is_null ? c.reply.Null() : ReplyKeys(c, *answer->document, value);
    }
    return;
  }
  if (std::none_of(values.begin(), values.end(), kWantedObject.is)) {
    return c.reply.Error(kWantedObject.error);
  }
  // The first that has any.
  const auto first = std::find_if(values.begin(), values.end(), [](Value value) {
    return value.kind() == Kind::kObject && CountItems(value) > 0;
  });
  first == values.end() ? c.reply.Array(0) : ReplyKeys(c, *answer->document, *first);
}

void Type(CommandContext& c) {
  const std::optional<Answer> answer = FindOrNull(c, WantsRedisResp3(c));
  if (!answer) return;
  if (answer->found.legacy) return c.reply.Simple(TypeName(answer->found.values[0]));
  c.reply.Array(answer->found.values.size());
  for (const Value value : answer->found.values) c.reply.Simple(TypeName(value));
}

}  // namespace handlers
}  // namespace norn::json
