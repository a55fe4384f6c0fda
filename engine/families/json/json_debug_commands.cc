// JSON.DEBUG.

#include "engine/command/replies.h"
#include "engine/families/json/json_access.h"
#include "engine/families/json/json_handlers.h"
#include "engine/families/json/measure.h"

namespace norn::json {
namespace {

// An integer for each value at the path in word 3, the first one's in the legacy dialect.
void ReplyMeasured(CommandContext& c,
                   absl::FunctionRef<size_t(const Document& document, Value value)> measure) {
  WithValues(c, 2, [&](const Document& document, const Found& found) {
    ReplyEach(c, found, kWantedAny, [&](Value value) {
      c.reply.Integer(static_cast<int64_t>(measure(document, value)));
    });
  });
}

// The key of the document with the greatest measure, and that; of equal ones any.
void ReplyGreatest(CommandContext& c, size_t (*measure)(const Document& document)) {
  size_t greatest = 0;
  std::string name;
  const auto compare = [&](const Entry& entry) {
    const NamedObject* object = FindObjectOf(entry, kDocumentType);
    if (object == nullptr || entry.ExpiredAt(c.moment.now_ms)) return;
    const size_t measured = measure(*static_cast<const Document*>(object));
    if (measured <= greatest) return;
    greatest = measured;
    name = entry.key();
  };
  for (uint32_t shard = 0; shard < c.keys.shard_count(); ++shard) {
    const Db& db = c.keys.shard(shard).db(c.session.db);
    ValueVisitor values(db.cold_store(), compare);
    db.ForEach([&](const Entry& entry) {
      if (entry.type() == ValueType::kNamed) values(entry);
    });
    values.Finish();
  }
  c.reply.Array(2);
  c.reply.Integer(static_cast<int64_t>(greatest));
  c.reply.Bulk(name);
}

size_t PathDepth(const Document& document) { return PathDepthOf(document.root()); }

}  // namespace

namespace handlers {

void DebugMemory(CommandContext& c) {
  ReplyMeasured(c, [](const Document& document, Value value) {
    return value == document.root() ? document.UsedBytes() : BytesOf(value);
  });
}

void DebugFields(CommandContext& c) {
  ReplyMeasured(c, [](const Document&, Value value) { return CountFields(value); });
}

void DebugDepth(CommandContext& c) {
  const std::optional<DocumentKey> key = FindDocument(c, 2);
  if (!key) return;
  if (key->document == nullptr) return c.reply.Null();
  c.reply.Integer(static_cast<int64_t>(PathDepth(*key->document)));
}

void DebugMaxDepthKey(CommandContext& c) { ReplyGreatest(c, PathDepth); }

void DebugMaxSizeKey(CommandContext& c) {
  ReplyGreatest(c, [](const Document& document) { return document.UsedBytes(); });
}

void DebugHelp(CommandContext& c) {
  ReplyHelp(c, {
                   "DEPTH <key>",
                   "    How deep the values of a document lie.",
                   "FIELDS <key> [<path>]",
                   "    How many values there are in a value.",
                   "MAX-DEPTH-KEY",
                   "    The depth and the key of the deepest document. Looks at all keys.",
                   "MAX-SIZE-KEY",
                   "    The size and the key of the largest document. Looks at all keys.",
                   "MEMORY <key> [<path>]",
                   "    The bytes that a document or a value in it takes.",
               });
}

}  // namespace handlers
}  // namespace norn::json
