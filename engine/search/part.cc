#include "engine/search/part.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "engine/search/codec.h"

namespace norn::search {
namespace {

constexpr uint64_t kPartFormat = 1;
constexpr size_t kStepsPerRow = 16;

SlotSet TakeSlots(Decoder& in) {
  const std::optional<SlotSet> slots = SlotSet::FromBytes(in.Text());
  if (!slots) in.Fail();
  return slots.value_or(SlotSet());
}

// Appends the rows of one payload, of which only the distance of KNN is kept.
bool DecodeFound(std::string_view payload, size_t columns, Found* found, Pace& pace, Claim& claim) {
  Decoder in(payload);
  found->total += in.Uint(UINT32_MAX);
  while (!in.done() && !pace.refused()) {
    pace.Step(kStepsPerRow);
    FoundRow& next = found->rows.emplace_back();
    next.hit.key = in.Text();
    next.hit.distances = {static_cast<float>(in.Double())};
    next.hit.sort_value = in.TakeValue();
    next.hit.score = in.Double();
    next.hit.reasons = in.Texts();
    if (in.Uint() != columns) in.Fail();
    for (size_t i = 0; i < columns; ++i) next.row.values.push_back(in.TakeValue());
    for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
      std::string name(in.Text());
      next.row.others.emplace_back(std::move(name), in.TakeValue());
    }
    if (std::isnan(*next.hit.distances[0]) || std::isnan(next.hit.score))
      in.Fail();  // NaN has no order
    claim.Add(BytesOf(next));
  }
  return in.ok();
}

constexpr size_t kFrameBytes = 12;

size_t WireBytesOfValue(const Value& value) {
  size_t bytes = kFrameBytes + value.text.size();
  for (const Value& item : value.list) bytes += WireBytesOfValue(item);
  return bytes;
}

bool IsOrderedByKnn(const Selection& selection) {
  const std::optional<SortOrder>& order = selection.order;
  return !order || (order->by_distance && !order->descending &&
                    order->place + 1 == selection.query.vectors.size());
}

}  // namespace

std::string PartRequest::Encode() const {
  Encoder out;
  out.Uint(kPartFormat);
  out.Uint(static_cast<uint64_t>(kind));
  out.Uint(db);
  out.Text(index);
  out.Uint(stamp);
  out.Uint(static_cast<uint64_t>(timeout_ms));
  out.Text(slots.ToBytes());
  out.Text(invited.ToBytes());
  out.Texts(excluded);
  out.Uint(wants_statistics ? 1 : 0);
  out.Text(statistics);
  return out.Take();
}

std::optional<PartRequest> PartRequest::Decode(std::string_view bytes) {
  Decoder in(bytes);
  if (in.Uint() != kPartFormat) in.Fail();
  PartRequest request;
  request.kind = static_cast<Kind>(in.Uint(static_cast<uint64_t>(Kind::kPurge)));
  request.db = static_cast<uint32_t>(in.Uint(INT32_MAX));
  request.index = in.Text();
  request.stamp = in.Uint();
  request.timeout_ms = static_cast<int64_t>(in.Uint(INT32_MAX));
  request.slots = TakeSlots(in);
  request.invited = TakeSlots(in);
  request.excluded = in.Texts();
  request.wants_statistics = in.Uint(1) == 1;
  request.statistics = in.Text();
  if (!in.ok() || !in.done()) return std::nullopt;
  return request;
}

std::string PartAnswer::Encode() const {
  Encoder out;
  out.Text(definitions);
  out.Text(error);
  out.Text(finished.ToBytes());
  out.Texts(counted);
  out.Uint(targets.size());
  for (const auto& [slot, node] : targets) {
    out.Uint(slot);
    out.Text(node);
  }
  out.Uint(timed_out ? 1 : 0);
  out.Text(payload);
  return out.Take();
}

std::optional<PartAnswer> PartAnswer::Decode(std::string_view bytes) {
  Decoder in(bytes);
  PartAnswer answer;
  answer.definitions = in.Text();
  answer.error = in.Text();
  answer.finished = TakeSlots(in);
  answer.counted = in.Texts();
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    const auto slot = static_cast<uint16_t>(in.Uint(kSlotCount - 1));
    answer.targets[slot] = in.Text();
  }
  answer.timed_out = in.Uint(1) == 1;
  answer.payload = in.Text();
  if (!in.ok() || !in.done()) return std::nullopt;
  return answer;
}

std::string EncodeFound(const Found& found) {
  Encoder out;
  out.Uint(found.total);
  for (const auto& [hit, row] : found.rows) {
    out.Text(hit.key);
    out.Double(hit.distances.empty() ? 0 : hit.distances.back().value_or(0));
    out.Put(hit.sort_value);
    out.Double(hit.score);
    out.Texts(hit.reasons);
    out.Uint(row.values.size());
    for (const Value& value : row.values) out.Put(value);
    out.Uint(row.others.size());
    for (const auto& [name, value] : row.others) {
      out.Text(name);
      out.Put(value);
    }
  }
  return out.Take();
}

size_t WireBytesOf(const NamedValues& values) {
  size_t bytes = kFrameBytes;
  for (const auto& [name, value] : values) {
    bytes += kFrameBytes + name.size() + WireBytesOfValue(value);
  }
  return bytes;
}

size_t WireBytesOf(const Found& found) {
  size_t bytes = 0;
  for (const auto& [hit, row] : found.rows) {
    bytes += BytesOf(hit) - sizeof(Hit) + 2 * kFrameBytes + WireBytesOf(row.others);
    for (const Value& value : row.values) bytes += WireBytesOfValue(value);
  }
  return bytes;
}

std::string EncodeStatistics(const text::Statistics& statistics) {
  Encoder out;
  out.Uint(statistics.documents);
  out.Uint(statistics.words);
  for (const uint64_t documents : statistics.term_documents) out.Uint(documents);
  return out.Take();
}

std::optional<text::Statistics> DecodeStatistics(std::string_view bytes, const Query& query) {
  Decoder in(bytes);
  text::Statistics statistics;
  statistics.documents = in.Uint();
  statistics.words = in.Uint();
  statistics.term_documents.resize(query.terms.size());
  for (uint64_t& documents : statistics.term_documents) documents = in.Uint();
  if (!in.ok() || !in.done()) return std::nullopt;
  return statistics;
}

void WidenForPart(Selection* selection) {
  if (selection->count == 0) return;
  // In another order, the page may hold any of the k nearest.
  const bool all = selection->query.knn && !IsOrderedByKnn(*selection);
  selection->count = all ? SIZE_MAX : selection->offset + selection->count;
  selection->offset = 0;
}

std::optional<Found> MergeFound(const Request& request, const std::vector<std::string>& payloads,
                                Pace& pace) {
  const Selection& selection = request.selection;
  Found found;
  Claim claim(pace);
  for (const std::string& payload : payloads) {
    if (!DecodeFound(payload, request.sources.size(), &found, pace, claim)) return std::nullopt;
  }
  if (pace.refused()) return Found();
  std::vector<size_t> places(found.rows.size());
  for (size_t i = 0; i < places.size(); ++i) places[i] = i;
  if (selection.query.knn) {
    const size_t k = selection.query.vectors.back().k;
    std::stable_sort(places.begin(), places.end(), [&](size_t a, size_t b) {
      return *found.rows[a].hit.distances[0] < *found.rows[b].hit.distances[0];
    });
    places.resize(std::min(places.size(), k));
    found.total = std::min(found.total, k);
  }
  if (selection.order || selection.is_ranked()) {
    std::stable_sort(places.begin(), places.end(), [&](size_t a, size_t b) {
      return ComesBefore(selection, found.rows[a].hit, found.rows[b].hit);
    });
  }
  Found page{found.total};
  claim.Set(0);
  for (size_t at = selection.offset; at < places.size() && page.rows.size() < selection.count;
       ++at) {
    pace.Take(BytesOf(found.rows[places[at]]));
    page.rows.push_back(std::move(found.rows[places[at]]));
  }
  return page;
}

std::vector<Stage> StagesOfPart(const AggregateRequest& request) {
  std::vector<Stage> stages;
  if (request.selection.query.knn) return stages;  // only the k nearest of all shards enter
  for (const Stage& stage : request.stages) {
    Stage& own = stages.emplace_back(stage);
    if (own.kind == Stage::Kind::kLimit) own.count += std::exchange(own.offset, 0);
    if (!own.expression) break;
  }
  return stages;
}

FoundRow FoundRowOf(const AggregateRequest& request, Row row) {
  Hit hit;
  for (size_t i = 0; i < request.sources.size(); ++i) {
    if (request.sources[i].kind == Source::Kind::kScore) hit.score = row.values[i].number;
  }
  return {std::move(hit), std::move(row)};
}

bool MergeAggregated(const AggregateRequest& request, const std::vector<std::string>& payloads,
                     Pipeline& pipeline, Pace& pace) {
  const std::vector<Stage> done = StagesOfPart(request);
  // A last stage that needs all rows runs again over those of all shards.
  const size_t next = done.empty() || done.back().expression ? done.size() : done.size() - 1;
  if (!done.empty() && done.back().kind == Stage::Kind::kGroup) {
    return std::all_of(payloads.begin(), payloads.end(), [&](const std::string& payload) {
      return pipeline.MergeGroups(next, payload);
    });
  }
  std::optional<Found> found = MergeFound(request, payloads, pace);
  if (!found) return false;
  for (FoundRow& next_row : found->rows) {
    pace.Give(BytesOf(next_row));
    if (!pipeline.PushFrom(next, std::move(next_row.row))) break;
  }
  if (next < done.size() && done[next].counts && found->total > found->rows.size()) {
    pipeline.CountLeftOut(next, found->total - found->rows.size());
  }
  return true;
}

}  // namespace norn::search
