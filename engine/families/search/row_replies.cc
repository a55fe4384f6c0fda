#include "engine/families/search/row_replies.h"

#include "engine/command/module_replies.h"

namespace norn::search {
namespace {

void ReplyResultValue(ReplyWriter& reply, const Value& value, bool as_map) {
  if (value.is_nil()) return reply.Null();
  if (value.is_text()) return reply.Bulk(value.text);
  if (value.kind == Value::Kind::kNumber) return reply.Bulk(value.ToText());
  value.is_map&& as_map ? reply.Map(value.list.size() / 2) : reply.Array(value.list.size());
  for (const Value& item : value.list) ReplyResultValue(reply, item, as_map);
}

}  // namespace

void ReplyResultFields(ReplyWriter& reply, const NamedValues& fields, bool as_map) {
  as_map ? reply.Map(fields.size()) : reply.Array(2 * fields.size());
  for (const auto& [name, value] : fields) {
    reply.Bulk(name);
    ReplyResultValue(reply, value, as_map);
  }
}

void BeginResultMap(ReplyWriter& reply, size_t total, size_t count, std::string_view warning) {
  reply.Map(5);
  reply.Simple("attributes");
  reply.Array(0);
  reply.Simple("format");
  reply.Simple("STRING");
  reply.Simple("warning");
  reply.Array(warning.empty() ? 0 : 1);
  if (!warning.empty()) reply.Simple(warning);
  reply.Simple("total_results");
  reply.Integer(static_cast<int64_t>(total));
  reply.Simple("results");
  reply.Array(count);
}

void ReplyRows(CommandContext& c, size_t total, const std::vector<NamedValues>& rows,
               std::string_view warning) {
  const bool as_map = WantsRedisResp3(c);
  if (as_map) {
    BeginResultMap(c.reply, total, rows.size(), warning);
  } else {
    c.reply.Array(1 + rows.size());
    c.reply.Integer(static_cast<int64_t>(total));
  }
  for (const NamedValues& row : rows) {
    if (as_map) {
      c.reply.Map(2);
      c.reply.Simple("values");
      c.reply.Array(0);
      c.reply.Simple("extra_attributes");
    }
    ReplyResultFields(c.reply, row, as_map);
  }
}

}  // namespace norn::search
