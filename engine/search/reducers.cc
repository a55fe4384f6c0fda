#include "engine/search/reducers.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "engine/base/hash.h"
#include "engine/base/prng.h"
#include "engine/base/words.h"
#include "engine/search/codec.h"

namespace norn::search {
namespace {

Value CollectedEntry(const Collection& collection, std::span<const Value> row,
                     const NamedValues& others) {
  Value pairs = Value::List({});
  for (const auto& [name, column] : collection.fields) {
    if (row[column].kind == Value::Kind::kAbsent) continue;
    pairs.list.insert(pairs.list.end(), {Value::Text(name), row[column]});
  }
  for (size_t i = 0; collection.takes_others && i < others.size(); ++i) {
    const auto same = [&](const auto& field) { return field.first == others[i].first; };
    if (std::ranges::any_of(collection.fields, same)) continue;
    pairs.list.insert(pairs.list.end(), {Value::Text(others[i].first), others[i].second});
  }
  Value entry = Value::List({});
  for (const SortKey& key : collection.order) entry.list.push_back(row[key.column]);
  entry.list.push_back(std::move(pairs));
  return entry;
}

}  // namespace

std::optional<Reducer::Kind> Reducer::KindOf(std::string_view name) {
  static constexpr std::pair<std::string_view, Kind> kNames[] = {
      {"count", Kind::kCount},
      {"count_distinct", Kind::kCountDistinct},
      {"count_distinctish", Kind::kCountDistinct},
      {"sum", Kind::kSum},
      {"min", Kind::kMin},
      {"max", Kind::kMax},
      {"avg", Kind::kAverage},
      {"stddev", Kind::kDeviation},
      {"quantile", Kind::kQuantile},
      {"collect", Kind::kCollect},
      {"tolist", Kind::kToList},
      {"first_value", Kind::kFirstValue},
      {"random_sample", Kind::kSample}};
  for (const auto& [known, kind] : kNames) {
    if (WordIs(name, known)) return kind;
  }
  return std::nullopt;
}

void Reduction::Add(const Reducer& reducer, std::span<const Value> row, const NamedValues& others) {
  using Kind = Reducer::Kind;
  if (reducer.kind == Kind::kCollect) {
    return AddEntry(reducer.collection, CollectedEntry(reducer.collection, row, others));
  }
  if (reducer.kind == Kind::kCount) {
    ++count_;
    return;
  }
  const Value& source = row[reducer.source];
  if (reducer.kind == Kind::kFirstValue) {
    return AddFirst(reducer, source, reducer.by ? row[*reducer.by] : Value());
  }
  const bool is_list = source.kind == Value::Kind::kList;
  for (const Value& value : is_list ? std::span(source.list) : std::span(&source, 1)) {
    if (value.is_nil()) continue;
    if (reducer.kind == Kind::kCountDistinct || reducer.kind == Kind::kToList) {
      AddDistinct(value);
    } else if (reducer.kind == Kind::kSample) {
      AddSample(value, static_cast<size_t>(reducer.parameter));
    } else if (const std::optional<double> number = value.ToNumber()) {
      AddNumber(reducer.kind, *number);
    }
  }
}

void Reduction::AddNumber(Reducer::Kind kind, double number) {
  using Kind = Reducer::Kind;
  ++count_;
  if (kind == Kind::kMin) {
    number_ = count_ == 1 ? number : std::min(number_, number);
  } else if (kind == Kind::kMax) {
    number_ = count_ == 1 ? number : std::max(number_, number);
  } else if (kind == Kind::kQuantile) {
    if (!std::isnan(number)) numbers_.push_back(number);
  } else if (kind == Kind::kDeviation) {  // Welford's method
    const double before = number - number_;
    number_ += before / static_cast<double>(count_);
    squares_ += before * (number - number_);
  } else {
    number_ += number;
  }
}

void Reduction::AddDistinct(const Value& value) {
  constexpr size_t kNodeBytes = 32;
  if (distinct_.insert(value).second) value_bytes_ += kNodeBytes + value.UsedBytes();
}

void Reduction::CountValues() {
  value_bytes_ = 0;
  for (const Value& value : values_) value_bytes_ += value.UsedBytes();
}

// Samples a reservoir. The draws are a fixed sequence, so the same rows give the same sample.
void Reduction::AddSample(const Value& value, size_t size) {
  ++count_;
  if (values_.size() < size) {
    value_bytes_ += value.UsedBytes();
    return values_.push_back(value);
  }
  // A string, not Int64Text: gcc 12 warns of the hash's reads for lengths that its buffer cannot have.
  const uint64_t place = HashBytes(std::to_string(count_), 0) % count_;
  if (place >= size) return;
  value_bytes_ += value.UsedBytes() - values_[place].UsedBytes();
  values_[place] = Value(value);  // assigning would keep the capacity
}

void Reduction::AddFirst(const Reducer& reducer, const Value& value, const Value& by) {
  if (values_.empty() || CompareForSort(by, values_[1], reducer.descending) < 0) {
    values_ = std::vector<Value>{value, by};
    CountValues();
  }
}

void Reduction::AddEntry(const Collection& collection, Value entry) {
  value_bytes_ += entry.UsedBytes();
  values_.push_back(std::move(entry));
  // count_ is the number that the last pass has kept, so passes take linear time together.
  if (values_.size() <= 2 * count_ + 16) return;
  if (collection.distinct || values_.size() > collection.offset + collection.count) {
    KeepFirstEntries(collection);
  }
}

void Reduction::KeepFirstEntries(const Collection& collection) {
  std::stable_sort(values_.begin(), values_.end(), [&](const Value& a, const Value& b) {
    for (size_t i = 0; i < collection.order.size(); ++i) {
      const int order = CompareForSort(a.list[i], b.list[i], collection.order[i].descending);
      if (order != 0) return order < 0;
    }
    return false;
  });
  const auto by_pairs = [](const Value* a, const Value* b) { return Compare(*a, *b) < 0; };
  std::set<const Value*, decltype(by_pairs)> seen(by_pairs);
  std::vector<Value> kept;
  for (Value& entry : values_) {
    if (kept.size() == collection.offset + collection.count) break;
    // Moving an entry leaves its items in place.
    if (!collection.distinct || seen.insert(&entry.list.back()).second)
      kept.push_back(std::move(entry));
  }
  values_ = std::move(kept);
  count_ = values_.size();
  CountValues();
}

Value Reduction::FinishEntries(const Collection& collection) {
  KeepFirstEntries(collection);
  Value maps = Value::List({});
  for (size_t at = collection.offset; at < values_.size(); ++at) {
    maps.list.emplace_back(std::move(values_[at].list.back())).is_map = true;
  }
  return maps;
}

void Reduction::Encode(Encoder& out) const {
  out.Uint(count_);
  out.Double(number_);
  out.Double(squares_);
  out.Uint(numbers_.size());
  for (const double number : numbers_) out.Double(number);
  out.Uint(values_.size());
  for (const Value& value : values_) out.Put(value);
  out.Uint(distinct_.size());
  for (const Value& value : distinct_) out.Put(value);
}

void Reduction::Merge(const Reducer& reducer, Decoder& in) {
  using Kind = Reducer::Kind;
  Reduction other;
  other.count_ = in.Uint(uint64_t{1} << 48);
  other.number_ = in.Double();
  other.squares_ = in.Double();
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    if (const double number = in.Double(); !std::isnan(number)) numbers_.push_back(number);
  }
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    other.values_.push_back(in.TakeValue());
  }
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) AddDistinct(in.TakeValue());
  const auto size = static_cast<size_t>(reducer.parameter);
  if (reducer.kind == Kind::kFirstValue) {
    if (other.values_.size() != 2) return in.Fail();
    AddFirst(reducer, other.values_[0], other.values_[1]);
  } else if (reducer.kind == Kind::kSample) {
    if (other.values_.size() != std::min<uint64_t>(other.count_, size)) return in.Fail();
    MergeSample(std::move(other), size);
    CountValues();
  } else if (reducer.kind == Kind::kCollect) {
    for (Value& entry : other.values_) {
      const bool is_whole = entry.list.size() == reducer.collection.order.size() + 1 &&
                            entry.list.back().list.size() % 2 == 0;
      if (!is_whole) return in.Fail();
      AddEntry(reducer.collection, std::move(entry));
    }
  } else if (other.count_ > 0) {
    MergeNumber(reducer.kind, other);
  }
}

void Reduction::MergeNumber(Reducer::Kind kind, const Reduction& other) {
  using Kind = Reducer::Kind;
  if (count_ == 0) {
    number_ = other.number_;
    squares_ = other.squares_;
  } else if (kind == Kind::kMin) {
    number_ = std::min(number_, other.number_);
  } else if (kind == Kind::kMax) {
    number_ = std::max(number_, other.number_);
  } else if (kind == Kind::kDeviation) {  // Chan, Golub and LeVeque, 1979
    const double between = other.number_ - number_;
    const double share =
        static_cast<double>(other.count_) / static_cast<double>(count_ + other.count_);
    number_ += between * share;
    squares_ += other.squares_ + between * between * static_cast<double>(count_) * share;
  } else {
    number_ += other.number_;
  }
  count_ += other.count_;
}

// Draws from both samples without replacement, each by the number of rows that it stands for.
void Reduction::MergeSample(Reduction other, size_t size) {
  uint64_t own_rows = count_;
  count_ += other.count_;
  Prng prng(count_);
  std::vector<Value> own = std::exchange(values_, {});
  for (uint64_t rows = count_; rows > 0 && values_.size() < size; --rows) {
    const bool takes_own = prng.Below(rows) < own_rows;
    own_rows -= takes_own ? 1 : 0;
    std::vector<Value>& from = takes_own ? own : other.values_;
    std::swap(from[prng.Below(from.size())], from.back());
    values_.push_back(std::move(from.back()));
    from.pop_back();
  }
}

Value Reduction::Finish(const Reducer& reducer) {
  using Kind = Reducer::Kind;
  const auto count = static_cast<double>(count_);
  switch (reducer.kind) {
    case Kind::kCount:
      return Value::Number(count);
    case Kind::kCountDistinct:
      return Value::Number(static_cast<double>(distinct_.size()));
    case Kind::kSum:
      return Value::Number(number_);
    case Kind::kMin:
      return Value::Number(count_ == 0 ? HUGE_VAL : number_);
    case Kind::kMax:
      return Value::Number(count_ == 0 ? -HUGE_VAL : number_);
    case Kind::kCollect:
      return FinishEntries(reducer.collection);
    case Kind::kAverage:
      return count_ == 0 ? Value::Null() : Value::Number(number_ / count);
    case Kind::kDeviation:
      return Value::Number(count_ < 2 ? 0 : std::sqrt(squares_ / (count - 1)));
    case Kind::kToList:
      values_.reserve(distinct_.size());
      while (!distinct_.empty()) {
        values_.push_back(std::move(distinct_.extract(distinct_.begin()).value()));
      }
      return Value::List(std::move(values_));
    case Kind::kSample:
      return Value::List(std::move(values_));
    case Kind::kFirstValue:
      return values_[0].is_nil() ? Value::Null() : std::move(values_[0]);
    case Kind::kQuantile:
      break;
  }
  if (numbers_.empty()) return Value::Null();
  // The nearest rank.
  const double rank = std::ceil(reducer.parameter * static_cast<double>(numbers_.size()));
  const auto nth = numbers_.begin() + static_cast<ptrdiff_t>(std::max(rank, 1.0) - 1);
  std::nth_element(numbers_.begin(), nth, numbers_.end());
  return Value::Number(*nth);
}

}  // namespace norn::search
