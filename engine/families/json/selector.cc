#include "engine/families/json/selector.h"

#include <algorithm>
#include <unordered_set>

namespace norn::json {
namespace {

constexpr size_t kRecursionMax = 100;
// Unions such as [0,0][0,0] multiply their matches, which the size of the document then does not bound.
constexpr size_t kRepeatedStepsMax = 100'000;

std::vector<Value> ValuesIn(Value container) {
  std::vector<Value> values;
  for (Items items(container); items.Next();) values.push_back(items.value());
  return values;
}

template <typename T>
bool Compares(const T& a, Comparison comparison, const T& b) {
  switch (comparison) {
    case Comparison::kEqual:
      return a == b;
    case Comparison::kNotEqual:
      return a != b;
    case Comparison::kLess:
      return a < b;
    case Comparison::kLessEqual:
      return a <= b;
    case Comparison::kGreater:
      return a > b;
    case Comparison::kGreaterEqual:
      return a >= b;
  }
  return false;
}

// Valkey: values of different types compare as false, whatever the comparison.
bool Compares(Value value, Comparison comparison, const Literal& literal) {
  switch (literal.type) {
    case Literal::Type::kNull:
      return value.kind() == Kind::kNull && comparison == Comparison::kEqual;
    case Literal::Type::kBool:
      return value.IsBool() && Compares(value.kind() == Kind::kTrue, comparison, literal.boolean);
    case Literal::Type::kString:
      return value.kind() == Kind::kString &&
             Compares(value.String(), comparison, std::string_view(literal.string));
    case Literal::Type::kInteger:
      if (value.kind() == Kind::kInteger) {
        return Compares(value.Integer(), comparison, literal.integer);
      }
      [[fallthrough]];
    case Literal::Type::kDouble:
      return value.IsNumber() && Compares(value.Double(), comparison, literal.number);
  }
  return false;
}

Literal LiteralOf(Value value) {
  using Type = Literal::Type;
  switch (value.kind()) {
    case Kind::kNull:
      return {};
    case Kind::kFalse:
    case Kind::kTrue:
      return {.type = Type::kBool, .boolean = value.kind() == Kind::kTrue};
    case Kind::kString:
      return {.type = Type::kString, .string = std::string(value.String())};
    case Kind::kInteger:
      return {.type = Type::kInteger, .integer = value.Integer(), .number = value.Double()};
    default:
      return {.type = Type::kDouble, .number = value.Double()};
  }
}

}  // namespace

std::string PointerName(std::string_view name) {
  std::string meant;
  for (size_t i = 0; i < name.size(); ++i) {
    if (name[i] != '~') {
      meant += name[i];
      continue;
    }
    const char code = ++i < name.size() ? name[i] : '\0';
    if (code != '0' && code != '1') return std::string(name);
    meant += code == '0' ? '~' : '/';
  }
  return meant;
}

Member FindNamed(const Document& document, Value object, std::string_view name) {
  const auto find = [&](std::string_view text) {
    const std::optional<uint32_t> key = document.keys().Find(text);
    return key ? Member{FindMember(object, *key), *key} : Member();
  };
  const Member member = find(name);
  if (member.value || name.find('~') == std::string_view::npos) return member;
  return find(PointerName(name));
}

ErrorText Selector::Select(const Path& path) {
  path_ = &path;
  const auto is_descent = [](const Step& step) { return step.type == Step::Type::kDescent; };
  several_descents_ = std::count_if(path.steps.begin(), path.steps.end(), is_descent) > 1;
  return From(document_.root(), 0);
}

void Selector::DropRepeated() {
  if (matches_.size() < 2) return;
  std::unordered_set<const char*> seen;
  std::erase_if(matches_,
                [&](const Match& match) { return !seen.insert(match.value.token()).second; });
}

size_t Selector::DepthMax() const {
  size_t depth = 0;
  for (const Match& match : matches_) depth = std::max(depth, match.place.size());
  for (const Insertion& insertion : insertions_) {
    depth = std::max(depth, insertion.object.size() + 1);
  }
  return depth;
}

ErrorText Selector::From(Value node, size_t at) {
  if (recursion_ == kRecursionMax) return kPathTooDeep;
  if (repeats_ > 0 && ++repeated_steps_ > kRepeatedStepsMax) return kTooManyRepeats;
  ++recursion_;
  const size_t depth = place_.size();
  const ErrorText error = Walk(node, at);
  place_.resize(depth);
  --recursion_;
  return error;
}

ErrorText Selector::Walk(Value node, size_t at) {
  for (; at < path_->steps.size(); ++at) {
    const Step& step = path_->steps[at];
    ErrorText error;
    switch (step.type) {
      case Step::Type::kMember:
        error = ToMember(&node, at);
        break;
      case Step::Type::kIndex:
        error = ToElement(&node, step.indexes[0]);
        break;
      case Step::Type::kMembers:
        return FromMembers(node, at);
      case Step::Type::kIndexes:
        return FromIndexes(node, at);
      case Step::Type::kSlice:
        return FromSlice(node, at);
      case Step::Type::kWildcard:
        return FromAll(node, at);
      case Step::Type::kFilter:
        return FromFiltered(node, at);
      case Step::Type::kDescent:
        return Descend(node, at);
    }
    if (!node || !error.empty()) return error;
  }
  if (!path_->error.empty()) return path_->error;
  if (!TakeForMatch(memory_, purpose_ == Purpose::kRead ? 0 : place_.size()))
    return kNoRoomInProcess;
  matches_.push_back({node, purpose_ == Purpose::kRead ? Place() : place_});
  return kNoError;
}

ErrorText Selector::ToMember(Value* node, size_t at) {
  const std::string& name = path_->steps[at].name;
  const Value object = std::exchange(*node, Value());
  if (object.kind() != Kind::kObject) {
    const bool writes = purpose_ == Purpose::kErase || purpose_ == Purpose::kSet;
    return writes ? kMemberOfNoObject : kNoError;
  }
  const Member member = FindNamed(document_, object, name);
  if (member.value) {
    *node = member.value;
    place_.push_back(member.key);
    return kNoError;
  }
  if (purpose_ != Purpose::kSet || descended_) return kNoError;
  if (at + 1 < path_->steps.size()) return kPathNotThere;
  if (!TakeForMatch(memory_, place_.size() + name.size())) return kNoRoomInProcess;
  Insertion insertion = {place_, PointerName(name)};
  if (inserted_.emplace(insertion.object, insertion.name).second) {
    insertions_.push_back(std::move(insertion));
  }
  return kNoError;
}

ErrorText Selector::ToElement(Value* node, int64_t index) {
  const Value array = std::exchange(*node, Value());
  if (array.kind() != Kind::kArray) return kElementNotArray;
  const auto size = static_cast<int64_t>(CountItems(array));
  if (index < 0) index += size;
  if (index < 0 || index >= size) return kOutOfBounds;
  *node = FindElement(array, static_cast<size_t>(index));
  place_.push_back(static_cast<uint32_t>(index));
  return kNoError;
}

ErrorText Selector::FromItem(Value item, uint32_t step, size_t at) {
  place_.push_back(step);
  const ErrorText error = From(item, at + 1);
  place_.pop_back();
  return error;
}

ErrorText Selector::FromNamed(Value item, uint32_t step, size_t at, std::set<uint32_t>* named) {
  const size_t repeats = repeats_;
  if (!named->insert(step).second) ++repeats_;
  const ErrorText error = FromItem(item, step, at);
  repeats_ = repeats;
  return error;
}

ErrorText Selector::FromMembers(Value node, size_t at) {
  if (node.kind() != Kind::kObject) {
    return purpose_ == Purpose::kRead || purpose_ == Purpose::kChange ? kNoError
                                                                      : kMemberOfNoObject;
  }
  std::set<uint32_t> named;
  for (const std::string& name : path_->steps[at].names) {
    const Member member = FindNamed(document_, node, name);
    if (!member.value) continue;
    if (const ErrorText error = FromNamed(member.value, member.key, at, &named); IsFatal(error))
      return error;
  }
  return kNoError;
}

ErrorText Selector::FromIndexes(Value node, size_t at) {
  if (node.kind() != Kind::kArray) return kElementNotArray;
  const auto size = static_cast<int64_t>(CountItems(node));
  std::set<uint32_t> named;
  for (int64_t index : path_->steps[at].indexes) {
    if (size == 0 && index >= 0)
      return kOutOfBounds;  // Valkey: though others outside are left away
    if (index < 0) index += size;
    if (index < 0 || index >= size) continue;
    const Value element = FindElement(node, static_cast<size_t>(index));
    const ErrorText error = FromNamed(element, static_cast<uint32_t>(index), at, &named);
    if (!error.empty()) return error;
  }
  return kNoError;
}

ErrorText Selector::FromSlice(Value node, size_t at) {
  if (node.kind() != Kind::kArray) return kElementNotArray;
  const Step& slice = path_->steps[at];
  const std::vector<Value> values = ValuesIn(node);
  const auto size = static_cast<int64_t>(values.size());
  const auto within = [size](int64_t index) {
    return std::clamp(index < 0 ? index + size : index, int64_t{0}, size);
  };
  const int64_t end = slice.to_the_end ? size : within(slice.indexes[1]);
  const int64_t step = slice.indexes[2];
  for (int64_t i = within(slice.indexes[0]); step > 0 ? i < end : i > end; i += step) {
    if (i == size) continue;  // where a step backwards begins behind the last
    const ErrorText error = FromItem(values[static_cast<size_t>(i)], static_cast<uint32_t>(i), at);
    if (IsFatal(error)) return error;
  }
  return kNoError;
}

ErrorText Selector::FromAll(Value node, size_t at) {
  if (!node.IsContainer()) return path_->legacy ? kInvalidPath : kInvalidWildcard;
  uint32_t index = 0;
  for (Items items(node); items.Next(); ++index) {
    const ErrorText error = FromItem(items.value(), items.keyed() ? items.key() : index, at);
    if (IsFatal(error)) return error;
  }
  return kNoError;
}

ErrorText Selector::Descend(Value node, size_t at) {
  descended_ = true;
  if (!node.IsContainer()) return kNoError;
  struct Level {
    Items items;
    uint32_t index;
  };
  std::vector<Level> levels;
  const size_t depth = place_.size();
  ++descents_;
  ErrorText error = kNoError;
  const auto enter = [&](Value container) {
    // Where another descent came by with the same rest of the path, there is nothing new.
    const bool is_new = !several_descents_ || visited_.emplace(container.token(), at).second;
    if (!is_new) return false;
    error = From(container, at + 1);
    levels.push_back({Items(container), 0});
    return true;
  };
  enter(node);
  while (!levels.empty() && !IsFatal(error)) {
    Level& level = levels.back();
    if (!level.items.Next()) {
      levels.pop_back();
      if (!levels.empty()) place_.pop_back();
      continue;
    }
    const uint32_t step = level.items.keyed() ? level.items.key() : level.index++;
    const Value item = level.items.value();
    if (!item.IsContainer()) continue;
    place_.push_back(step);
    if (!enter(item)) place_.pop_back();
  }
  place_.resize(depth);
  if (--descents_ == 0) DropRepeated();
  return IsFatal(error) ? error : kNoError;
}

// ---- filters ----

ErrorText Selector::ResolveOperands(const Filter& filter) {
  for (const std::vector<Test>& all : filter.any) {
    for (const Test& test : all) {
      const ErrorText error = test.nested != nullptr ? ResolveOperands(*test.nested)
                              : test.path != nullptr ? ResolveOperand(test)
                                                     : kNoError;
      if (!error.empty()) return error;
    }
  }
  return kNoError;
}

ErrorText Selector::ResolveOperand(const Test& test) {
  if (operands_.contains(&test)) return kNoError;
  Selector selector(document_, Purpose::kRead);
  if (const ErrorText error = selector.Select(*test.path); !error.empty()) return error;
  const std::vector<Match>& found = selector.matches();
  if (found.size() != 1 || found[0].value.IsContainer()) return kInvalidPath;
  operands_.emplace(&test, LiteralOf(found[0].value));
  return kNoError;
}

ErrorText Selector::FromFiltered(Value node, size_t at) {
  const Step& step = path_->steps[at];
  const Filter& filter = *step.filter;
  if (const ErrorText error = ResolveOperands(filter); !error.empty()) return error;
  if (node.kind() == Kind::kArray) {
    std::vector<Value> elements;
    for (Items items(node); items.Next();) elements.push_back(items.value());
    for (const uint32_t index : Passing(filter, elements, true)) {
      if (const ErrorText error = FromItem(elements[index], index, at); IsFatal(error))
        return error;
    }
    return kNoError;
  }
  if (step.only_arrays) return kInvalidPath;
  if (!node.IsContainer() && AsksForMember(filter)) return kInvalidPath;
  if (Passing(filter, {node}, false).empty()) return kNoError;
  const ErrorText error = From(node, at + 1);
  return node.IsContainer() || IsFatal(error) ? error : kNoError;
}

bool Selector::AsksForMember(const Filter& filter) {
  return std::any_of(filter.any.begin(), filter.any.end(), [](const std::vector<Test>& all) {
    return std::any_of(all.begin(), all.end(), [](const Test& test) {
      return test.nested != nullptr ? AsksForMember(*test.nested)
                                    : test.type == Test::Type::kExists;
    });
  });
}

std::vector<uint32_t> Selector::Passing(const Filter& filter, const std::vector<Value>& values,
                                        bool elements) const {
  std::vector<bool> taken(values.size());
  std::vector<uint32_t> passing;
  for (const std::vector<Test>& all : filter.any) {
    std::vector<uint32_t> left;
    for (size_t i = 0; i < all.size(); ++i) {
      std::vector<uint32_t> now;
      if (all[i].nested != nullptr) {
        now = Passing(*all[i].nested, values, elements);
      } else {
        for (uint32_t at = 0; at < values.size(); ++at) {
          if (Holds(all[i], values[at], elements)) now.push_back(at);
        }
      }
      if (i == 0) {
        left = std::move(now);
        continue;
      }
      std::sort(now.begin(), now.end());
      std::erase_if(left,
                    [&](uint32_t at) { return !std::binary_search(now.begin(), now.end(), at); });
    }
    for (const uint32_t at : left) {
      if (!taken[at]) passing.push_back(at);
      taken[at] = true;
    }
  }
  return passing;
}

bool Selector::Holds(const Test& test, Value value, bool element) const {
  for (const std::string& name : test.members) {
    if (value.kind() != Kind::kObject) return false;
    value = FindNamed(document_, value, name).value;
    if (!value) return false;
  }
  switch (test.type) {
    case Test::Type::kExists:
      return true;
    case Test::Type::kCompare:
      return Compare(test, value);
    case Test::Type::kElement: {
      if (!element || value.kind() != Kind::kArray) return false;
      const auto size = static_cast<int64_t>(CountItems(value));
      const int64_t index = test.index < 0 ? test.index + size : test.index;
      return index >= 0 && index < size &&
             Compare(test, FindElement(value, static_cast<size_t>(index)));
    }
    case Test::Type::kContains: {
      if (!element || value.kind() != Kind::kArray) return false;
      for (Items items(value); items.Next();) {
        if (Compare(test, items.value())) return true;
      }
      return false;
    }
    case Test::Type::kNested:
      break;  // Passing looks into it
  }
  return false;
}

bool Selector::Compare(const Test& test, Value value) const {
  const Literal& literal = test.path == nullptr ? test.literal : operands_.at(&test);
  return Compares(value, test.comparison, literal);
}

}  // namespace norn::json
