// JSON.GET, JSON.MGET, JSON.RESP.

#include <algorithm>
#include <utility>

#include "engine/command/command_budget.h"
#include "engine/command/module_replies.h"
#include "engine/families/json/json_access.h"
#include "engine/families/json/json_handlers.h"
#include "engine/families/json/printer.h"

namespace norn::json {
namespace {

// So much of a text does not count for a request's limit, so that a document can be read whole in a full cache.
uint64_t FreeBytesOf(const Document& document) { return 4 * uint64_t{document.UsedBytes()}; }

// Values as one array, on lines of their own if the format has any.
void PrintValues(const Document& document, const std::vector<Value>& values, const Format& format,
                 size_t level, std::string* out) {
  *out += '[';
  for (size_t i = 0; i < values.size(); ++i) {
    if (i > 0) *out += ',';
    PrintLineEnd(format, level + 1, out);
    Print(values[i], document.keys(), format, out, level + 1);
  }
  // Valkey: none in an array of its own are `[]`, none among several paths are on two lines.
  if (!values.empty() || level > 0) PrintLineEnd(format, level, out);
  *out += ']';
}

ErrorText PrintAt(const Document& document, std::string_view path, PathRules rules,
                  const Format& format, std::string* out) {
  Found found;
  if (const ErrorText error = FindValues(document, path, rules, &found, format.budget);
      !error.empty())
    return error;
  if (!found.legacy) {
    PrintValues(document, found.values, format, 0, out);
    return kNoError;
  }
  if (found.values.empty()) return kPathNotThere;
  Print(found.values[0], document.keys(), format, out);
  return kNoError;
}

// An object with a member for each path. One path of JSONPath makes all of them so.
ErrorText PrintAtAll(const Document& document, const std::vector<std::string_view>& paths,
                     PathRules rules, const Format& format, std::string* out) {
  const bool legacy = std::none_of(paths.begin(), paths.end(),
                                   [](std::string_view path) { return path.starts_with('$'); });
  *out += '{';
  for (size_t i = 0; i < paths.size() && MayGrow(format, *out); ++i) {
    Found found;
    const ErrorText error = FindValues(document, paths[i], rules, &found, format.budget, !legacy);
    if (legacy ? !error.empty() : IsFatal(error)) return error;
    if (i > 0) *out += ',';
    PrintLineEnd(format, 1, out);
    PrintString(paths[i], out);
    *out += ':';
    *out += format.space;
    if (!legacy) {
      PrintValues(document, found.values, format, 1, out);
    } else if (found.values.empty()) {
      return kPathNotThere;
    } else {
      Print(found.values[0], document.keys(), format, out, 1);
    }
  }
  PrintLineEnd(format, 0, out);
  *out += '}';
  return kNoError;
}

void ReplyScalar(CommandContext& c, Value value) {
  switch (value.kind()) {
    case Kind::kNull:
      return c.reply.Null();
    case Kind::kFalse:
      return c.reply.Simple("false");
    case Kind::kTrue:
      return c.reply.Simple("true");
    case Kind::kInteger:
      return c.reply.Integer(value.Integer());
    case Kind::kString:
      return c.reply.Bulk(value.String());
    default: {
      if (WantsRedisResp3(c)) return c.reply.Double(value.Double());
      std::string text;
      PrintDouble(value.Double(), &text);
      c.reply.Bulk(text);
    }
  }
}

// Arrays and objects as arrays whose first element is their bracket.
void ReplyWhole(CommandContext& c, const Document& document, Value value) {
  std::vector<Items> open;
  const auto reply = [&](Value item) {
    if (!item.IsContainer()) return ReplyScalar(c, item);
    c.reply.Array(CountItems(item) + 1);
    open.emplace_back(item);
    c.reply.Simple(open.back().keyed() ? "{" : "[");
  };
  reply(value);
  while (!open.empty()) {
    Items& items = open.back();
    if (!items.Next()) {
      open.pop_back();
      continue;
    }
    if (items.keyed()) {
      c.reply.Array(2);
      c.reply.Bulk(document.keys().Name(items.key()));
    }
    reply(items.value());
  }
}

}  // namespace

namespace handlers {

void Get(CommandContext& c) {
  Format format;
  std::vector<std::string_view> paths;
  for (size_t i = 2; i < c.count(); ++i) {
    const std::string_view word = c.word(i);
    std::string_view* const part = WordIs(word, "indent")    ? &format.indent
                                   : WordIs(word, "newline") ? &format.newline
                                   : WordIs(word, "space")   ? &format.space
                                                             : nullptr;
    if (part != nullptr) {
      if (i + 1 == c.count()) return c.reply.Error(kCommandSyntax);
      *part = c.word(++i);
    } else if (!WordIs(word, "noescape")) {  // which means nothing any more
      paths.push_back(word);
    }
  }
  const std::optional<DocumentKey> key = FindDocument(c, 1);
  if (!key) return;
  if (key->document == nullptr) return c.reply.Null();
  if (paths.empty()) paths.emplace_back(".");
  CommandBudget budget(c, FreeBytesOf(*key->document));
  format.budget = &budget;
  std::string text;
  const ErrorText error = paths.size() == 1
                              ? PrintAt(*key->document, paths[0], PathRulesOf(c), format, &text)
                              : PrintAtAll(*key->document, paths, PathRulesOf(c), format, &text);
  if (!budget.error().empty()) return c.reply.Error(budget.error());
  error.empty() ? c.reply.Bulk(text) : c.reply.Error(error);
}

void MGet(CommandContext& c) {
  const std::string_view path = c.word(c.count() - 1);
  const size_t reply_begin = c.reply.out().size();
  const auto fail = [&](std::string_view error) {
    c.reply.out().Truncate(reply_begin);
    c.reply.Error(error);
  };
  c.reply.Array(c.count() - 2);
  for (size_t at = 1; at + 1 < c.count(); ++at) {
    const std::optional<DocumentKey> key = FindDocument(c, at);
    if (!key) return fail(kNotDocument);
    const Document* const document = key->document;
    if (document == nullptr) {
      c.reply.Null();
      continue;
    }
    CommandBudget budget(c, FreeBytesOf(*document));
    std::string text;
    const ErrorText error = PrintAt(*document, path, PathRulesOf(c), {.budget = &budget}, &text);
    if (!budget.error().empty()) return fail(budget.error());
    if (!error.empty() && error != kInvalidPath && error != kPathNotThere) return fail(error);
    error.empty() ? c.reply.Bulk(text) : c.reply.Null();
  }
}

void Resp(CommandContext& c) {
  AnswerEach(c, kWantedAny,
             [&c](const Document& document, Value value) { ReplyWhole(c, document, value); });
}

}  // namespace handlers
}  // namespace norn::json
