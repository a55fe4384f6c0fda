#include "engine/search/reducers.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "engine/base/hash.h"
#include "engine/base/number.h"
#include "engine/base/words.h"

namespace norn::search {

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
      {"tolist", Kind::kToList},
      {"first_value", Kind::kFirstValue},
      {"random_sample", Kind::kSample}};
  for (const auto& [known, kind] : kNames) {
    if (WordIs(name, known)) return kind;
  }
  return std::nullopt;
}

void Reduction::Add(const Reducer& reducer, std::span<const Value> row) {
  using Kind = Reducer::Kind;
  if (reducer.kind == Kind::kCount) {
    ++count_;
    return;
  }
  if (reducer.kind == Kind::kFirstValue) return AddFirst(reducer, row);
  const Value& source = row[reducer.source];
  const bool is_list = source.kind == Value::Kind::kList;
  for (const Value& value : is_list ? std::span(source.list) : std::span(&source, 1)) {
    if (value.is_nil()) continue;
    if (reducer.kind == Kind::kCountDistinct || reducer.kind == Kind::kToList) {
      distinct_.insert(value);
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

// Samples a reservoir. The draws are a fixed sequence, so the same rows give the same sample.
void Reduction::AddSample(const Value& value, size_t size) {
  ++count_;
  if (values_.size() < size) return values_.push_back(value);
  const uint64_t place = HashBytes(Int64Text(static_cast<int64_t>(count_)).view(), 0) % count_;
  if (place < size) values_[place] = value;
}

void Reduction::AddFirst(const Reducer& reducer, std::span<const Value> row) {
  if (!values_.empty() &&
      (!reducer.by || CompareForSort(row[*reducer.by], values_[1], reducer.descending) >= 0)) {
    return;
  }
  values_ = {row[reducer.source], reducer.by ? row[*reducer.by] : Value()};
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
    case Kind::kMax:
      return count_ == 0 ? Value::Null() : Value::Number(number_);
    case Kind::kAverage:
      return count_ == 0 ? Value::Null() : Value::Number(number_ / count);
    case Kind::kDeviation:
      return Value::Number(count_ < 2 ? 0 : std::sqrt(squares_ / (count - 1)));
    case Kind::kToList:
      return Value::List({distinct_.begin(), distinct_.end()});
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
