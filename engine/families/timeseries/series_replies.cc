#include "engine/families/timeseries/series_replies.h"

#include <charconv>
#include <cmath>

#include "engine/base/text.h"

namespace norn::timeseries {

std::string CapitalName(Aggregator aggregator) { return Upper(aggregator.Name()); }

void ReplySampleValue(ReplyWriter& reply, double value) {
  if (reply.resp() == Resp::k3) return reply.Double(value);
  if (std::isnan(value)) return reply.Simple("NaN");
  const DoubleText text(value);
  // Scores get an exponent from seven decimals on. Samples of a usual size do not.
  const bool is_usual = std::fabs(value) >= 1e-4 && std::fabs(value) < 1e16;
  if (!is_usual || text.view().find('e') == std::string_view::npos)
    return reply.Simple(text.view());
  char plain[32];
  const char* const end =
      std::to_chars(plain, plain + sizeof(plain), value, std::chars_format::fixed).ptr;
  reply.Simple({plain, static_cast<size_t>(end - plain)});
}

void ReplyRow(ReplyWriter& reply, const SampleTable& table, size_t row) {
  reply.Array(1 + table.columns);
  reply.Integer(table.times[row]);
  for (const double value : table.Row(row)) ReplySampleValue(reply, value);
}

void ReplyRows(ReplyWriter& reply, const SampleTable& table) {
  reply.Array(table.rows());
  for (size_t row = 0; row < table.rows(); ++row) ReplyRow(reply, table, row);
}

SampleTable LastSampleOf(const SampleSource& samples) {
  return RunQuery(samples, {.direction = Direction::kBackward, .rows_max = 1});
}

void ReplyLastSample(ReplyWriter& reply, const SampleTable& table) {
  table.rows() == 0 ? reply.Array(0) : ReplyRow(reply, table, 0);
}

void BeginEntries(ReplyWriter& reply, size_t count) {
  reply.resp() == Resp::k3 ? reply.Map(count) : reply.Array(count);
}

void BeginEntry(ReplyWriter& reply, std::string_view name, size_t fields) {
  if (reply.resp() == Resp::k2) reply.Array(1 + fields);
  reply.Bulk(name);
  if (reply.resp() == Resp::k3) reply.Array(fields);
}

void ReplyLabels(ReplyWriter& reply, const LabelSet& labels) {
  BeginEntries(reply, labels.Count());
  for (const Label label : labels) {
    if (reply.resp() == Resp::k2) reply.Array(2);
    reply.Bulk(label.name);
    label.value.empty() ? reply.Null() : reply.Bulk(label.value);
  }
}

}  // namespace norn::timeseries
