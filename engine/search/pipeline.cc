#include "engine/search/pipeline.h"

#include <algorithm>

#include "engine/search/codec.h"
#include "engine/search/text/unicode.h"

namespace norn::search {
namespace {

constexpr size_t kStepsPerStage = 4;

auto RowOrder(const Stage& stage) {
  return [&stage](const auto& a, const auto& b) {
    for (const SortKey& key : stage.keys) {
      const int order =
          CompareForSort(a.row.values[key.column], b.row.values[key.column], key.descending);
      if (order != 0) return order < 0;
    }
    return a.arrival < b.arrival;
  };
}

Value GroupKeyOf(const SortKey& key, const Value& value) {
  if (value.is_nil()) return Value::Null();
  return key.folds && value.is_text() ? Value::Text(text::Folded(value.text)) : value;
}

size_t BytesOfGroup(const Value& key, const std::vector<Reduction>& reductions) {
  constexpr size_t kNodeBytes = 64;
  size_t bytes = kNodeBytes + key.UsedBytes();
  for (const Reduction& reduction : reductions) bytes += sizeof(Reduction) + reduction.HeldBytes();
  return bytes;
}

}  // namespace

size_t BytesOf(const NamedValues& values) {
  size_t bytes = sizeof(NamedValues);
  for (const auto& [name, value] : values) {
    bytes += sizeof(std::string) + name.size() + value.UsedBytes();
  }
  return bytes;
}

size_t BytesOf(const Row& row) {
  size_t bytes = sizeof(decltype(row.values)) + BytesOf(row.others);
  for (const Value& value : row.values) bytes += value.UsedBytes();
  return bytes;
}

bool KeepsRows(const std::vector<Stage>& stages) {
  return std::any_of(stages.begin(), stages.end(), [](const Stage& stage) {
    return stage.kind == Stage::Kind::kSort || stage.kind == Stage::Kind::kGroup;
  });
}

Pipeline::Pipeline(const std::vector<Stage>& stages, size_t rows_max, Pace& pace)
    : stages_(stages), rows_max_(rows_max), pace_(pace), states_(stages.size()) {}

bool Pipeline::Fits(size_t rows) {
  too_many_ |= rows > rows_max_;
  return !too_many_;
}

std::vector<size_t> Pipeline::Progress() const {
  std::vector<size_t> progress;
  progress.reserve(states_.size());
  for (const State& state : states_) progress.push_back(state.seen);
  return progress;
}

void Pipeline::Resume(const std::vector<size_t>& progress) {
  CHECK(!KeepsRows(stages_));
  CHECK(progress.empty() || progress.size() == states_.size());
  for (size_t at = 0; at < progress.size(); ++at) states_[at].seen = progress[at];
}

std::optional<size_t> Pipeline::Total() const {
  for (size_t at = 0; at < stages_.size(); ++at) {
    if (stages_[at].counts) return states_[at].seen;
  }
  return std::nullopt;
}

bool Pipeline::IsExhausted() const {
  for (size_t at = 0; at < stages_.size(); ++at) {
    const Stage& stage = stages_[at];
    const bool limits = stage.kind == Stage::Kind::kLimit;
    if (limits && states_[at].seen >= stage.offset + stage.count) return true;
  }
  return false;
}

bool Pipeline::PushFrom(size_t first, Row row) {
  Claim claim(pace_);
  if (!claim.Add(BytesOf(row))) return false;
  for (size_t at = first; at < stages_.size(); ++at) {
    const Stage& stage = stages_[at];
    const size_t steps = stage.expression ? stage.expression->size() : stage.reducers.size();
    if (!pace_.Step(kStepsPerStage + steps)) return false;
    const size_t seen = states_[at].seen++;
    switch (stage.kind) {
      case Stage::Kind::kApply: {
        Value value = stage.expression->Evaluate(row.values, pace_);
        const size_t other_bytes = claim.bytes() - row.values[stage.target].HeldBytes();
        if (!claim.Set(other_bytes + value.HeldBytes())) return false;
        row.values[stage.target] = value.is_nil() ? Value::Null() : std::move(value);
        break;
      }
      case Stage::Kind::kFilter:
        if (!stage.expression->Evaluate(row.values, pace_).IsTrue()) return !pace_.stopped();
        break;
      case Stage::Kind::kLimit:
        if (seen < stage.offset) return true;
        if (seen - stage.offset >= stage.count) return stage.counts;
        break;
      case Stage::Kind::kSort:
        claim.Keep();
        return Sort(at, std::move(row));
      case Stage::Kind::kGroup:
        return Group(at, row);
    }
  }
  claim.Keep();
  result_.push_back(std::move(row));
  return Fits(result_.size());
}

bool Pipeline::Sort(size_t at, Row row) {
  std::vector<Arrived>& heap = states_[at].heap;
  heap.push_back({std::move(row), states_[at].seen});
  std::push_heap(heap.begin(), heap.end(), RowOrder(stages_[at]));
  if (heap.size() > stages_[at].count) {
    std::pop_heap(heap.begin(), heap.end(), RowOrder(stages_[at]));
    pace_.Give(BytesOf(heap.back().row));
    heap.pop_back();
  }
  return Fits(heap.size());
}

template <typename Change>
bool Pipeline::ChangeGroup(size_t at, Value key, Change change) {
  const std::vector<Reducer>& reducers = stages_[at].reducers;
  const auto [place, is_new] = states_[at].groups.try_emplace(std::move(key), reducers.size());
  std::vector<Reduction>& group = place->second;
  if (is_new && !pace_.Take(BytesOfGroup(place->first, group))) return false;
  for (size_t i = 0; i < group.size(); ++i) {
    const size_t before = group[i].HeldBytes();
    change(group[i], reducers[i]);
    const size_t after = group[i].HeldBytes();
    if (after == before) continue;
    pace_.Give(before);
    if (!pace_.Take(after)) return false;
    if (after > before) pace_.Step((after - before) / Pace::kBytesPerStep);
  }
  return true;
}

// A row with a list for a key belongs to the group of each of its items.
bool Pipeline::Group(size_t at, const Row& row) {
  const Stage& stage = stages_[at];
  std::vector<size_t> items(stage.keys.size());
  for (bool more = true; more;) {
    Value key = Value::List({});
    Claim claim(pace_);  // for the key
    bool carry = true;
    for (size_t i = 0; i < items.size(); ++i) {
      const Value& value = row.values[stage.keys[i].column];
      const Value& item = value.list.empty() ? value : value.list[items[i]];
      if (!claim.Add(item.HeldBytes())) return false;
      key.list.push_back(GroupKeyOf(stage.keys[i], item));
      if (carry) items[i] = items[i] + 1 < value.list.size() ? items[i] + 1 : 0;
      carry &= items[i] == 0;
    }
    more = !carry;
    const auto add = [&](Reduction& reduction, const Reducer& reducer) {
      reduction.Add(reducer, row.values, row.others);
    };
    if (!ChangeGroup(at, std::move(key), add) || !Fits(states_[at].groups.size())) return false;
    if (!pace_.Step(kStepsPerStage + claim.bytes() / Pace::kBytesPerStep)) return false;
  }
  return true;
}

std::string Pipeline::EncodeGroups(size_t at) const {
  Encoder out;
  for (const auto& [key, reductions] : states_[at].groups) {
    if (!pace_.Step(kStepsPerStage) || !pace_.Take(BytesOfGroup(key, reductions))) break;
    out.Put(key);
    for (const Reduction& reduction : reductions) reduction.Encode(out);
  }
  return out.Take();
}

bool Pipeline::MergeGroups(size_t at, std::string_view bytes) {
  const Stage& stage = stages_[at];
  auto& groups = states_[at].groups;
  Decoder in(bytes);
  while (!in.done() && Fits(groups.size()) && pace_.Step(kStepsPerStage + stage.reducers.size())) {
    Value key = in.TakeValue();
    if (key.list.size() != stage.keys.size()) return false;
    ChangeGroup(at, std::move(key), [&](Reduction& reduction, const Reducer& reducer) {
      reduction.Merge(reducer, in);
    });
  }
  Fits(groups.size());
  return in.ok();
}

void Pipeline::FinishSort(size_t at) {
  std::vector<Arrived> heap = std::move(states_[at].heap);
  for (auto end = heap.end(); end != heap.begin(); --end) {
    if (!pace_.Step(kStepsPerStage)) return;
    std::pop_heap(heap.begin(), end, RowOrder(stages_[at]));
  }
  for (Arrived& arrived : heap) {
    pace_.Give(BytesOf(arrived.row));
    if (!PushFrom(at + 1, std::move(arrived.row))) return;
  }
}

void Pipeline::FinishGroup(size_t at) {
  const Stage& stage = stages_[at];
  auto& groups = states_[at].groups;
  while (!groups.empty() && pace_.Step(kStepsPerStage)) {
    auto group = groups.extract(groups.begin());
    pace_.Give(BytesOfGroup(group.key(), group.mapped()));
    Row row{std::move(group.key().list)};
    for (size_t i = 0; i < stage.reducers.size(); ++i) {
      row.values.push_back(group.mapped()[i].Finish(stage.reducers[i]));
    }
    row.values.resize(stage.width);
    if (!PushFrom(at + 1, std::move(row))) return;
  }
}

std::vector<Row> Pipeline::Finish() {
  for (size_t at = 0; at < stages_.size() && !too_many_ && !pace_.refused(); ++at) {
    if (stages_[at].kind == Stage::Kind::kSort) FinishSort(at);
    if (stages_[at].kind == Stage::Kind::kGroup) FinishGroup(at);
  }
  return std::exchange(result_, {});
}

}  // namespace norn::search
