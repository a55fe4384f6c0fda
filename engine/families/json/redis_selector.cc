#include "engine/families/json/redis_selector.h"

#include <algorithm>
#include <map>
#include <utility>

#include "engine/families/json/redis_path.h"
#include "engine/families/json/redis_term.h"
#include "engine/fiber/side_stack.h"

namespace norn::json {
namespace {

// Work and found values that every path may have, whatever the size of the document.
constexpr uint64_t kRedisFreeWork = 1'000'000;
constexpr size_t kRedisFreeValues = 100'000;
// Work for each byte of the document and each part of the path. Parts beyond the maximum add none.
constexpr uint64_t kRedisWorkPerByte = 8;
constexpr uint64_t kRedisPathPartsMax = 32;

// Counts the steps and expressions of a path, up to kRedisPathPartsMax.
uint64_t CountPathParts(const RedisPath& path) {
  uint64_t parts = 1 + path.steps.size() + path.expressions.size();
  for (const RedisExpression& expression : path.expressions) parts += expression.steps.size();
  return std::min(parts, kRedisPathPartsMax);
}

// Tells whether path.h accepts all bytes of a static path, and gives them the meaning that they have in Redis.
bool HasPlainBytes(std::string_view text) {
  const auto is_special = [](unsigned char byte) {
    return byte <= ' ' || byte == '~' || byte == '\\';
  };
  return text.size() <= kPathBytesMax && std::ranges::none_of(text, is_special);
}

class RedisSelector {
 public:
  // A value that was found. `link` is its last entry in links_.
  struct Node {
    Value value;
    size_t link = kNoLink;
  };

  RedisSelector(const Document& document, const RedisPath& path, const RedisSelectOptions& options)
      : document_(document), path_(path), options_(options) {
    if (!options.is_bounded) return;
    evaluation_.work_left =
        kRedisFreeWork + kRedisWorkPerByte * document.UsedBytes() * CountPathParts(path);
    values_max_ = kRedisFreeValues + document.UsedBytes();
  }

  std::vector<Node> FromRoot(std::span<const RedisStep> steps) {
    return Follow(steps, document_.root(), {document_.root(), options_.wants_places});
  }
  Place PlaceOf(const Node& node);
  ErrorText error() const { return evaluation_.error; }
  bool has_clamped_index() const { return has_clamped_index_; }
  bool depends_on_patch() const { return depends_on_patch_; }

 private:
  static constexpr size_t kNoLink = SIZE_MAX;

  // One step of a Place.
  struct Link {
    size_t parent;
    uint32_t step;
  };
  struct Scope {
    Value root;  // what `$` means; inside a path from `@`, Redis takes that `@`
    bool links = false;
  };

  std::vector<Node> Follow(std::span<const RedisStep> steps, Value start, const Scope& scope);
  void Visit(const RedisStep& step, const Node& node, const Scope& scope, std::vector<Node>* out);
  void VisitElements(const RedisStep& step, const Node& node, const Scope& scope,
                     std::vector<Node>* out);
  void VisitItems(const RedisStep& step, const Node& node, const Scope& scope,
                  std::vector<Node>* out);
  void Descend(const Node& node, const Scope& scope, std::vector<Node>* out);
  // Appends the item of `parent` that has this key or index.
  void Emit(const Node& parent, Value item, size_t step, const Scope& scope,
            std::vector<Node>* out);
  Term Evaluate(size_t index, Value current, Value root);
  Term TermAt(std::span<const RedisStep> steps, Value start);
  // Tells whether to use a reading that all patches have only since `fixed_in`.
  bool UsesFix(RedisRelease fixed_in) {
    if (options_.release >= fixed_in) return true;
    depends_on_patch_ = true;
    return !options_.as_first_patch;
  }

  const Document& document_;
  const RedisPath& path_;
  const RedisSelectOptions& options_;
  RedisEvaluation evaluation_;
  size_t values_max_ = SIZE_MAX;
  size_t longest_list_ = 0;
  std::vector<Link> links_;
  std::map<size_t, Term> root_terms_;  // by expression
  bool has_clamped_index_ = false;
  bool depends_on_patch_ = false;
};

Place RedisSelector::PlaceOf(const Node& node) {
  Place place;
  for (size_t at = node.link; at != kNoLink; at = links_[at].parent) {
    place.push_back(links_[at].step);
  }
  std::ranges::reverse(place);
  evaluation_.Spend(place.size());
  return place;
}

std::vector<RedisSelector::Node> RedisSelector::Follow(std::span<const RedisStep> steps,
                                                       Value start, const Scope& scope) {
  std::vector<Node> nodes = {{start}};
  std::vector<Node> next;
  for (const RedisStep& step : steps) {
    next.clear();
    for (const Node& node : nodes) {
      if (!evaluation_.Spend(1 + step.names.size() + step.indexes.size())) return {};
      Visit(step, node, scope, &next);
    }
    nodes.swap(next);
  }
  return nodes;
}

void RedisSelector::Emit(const Node& parent, Value item, size_t step, const Scope& scope,
                         std::vector<Node>* out) {
  constexpr size_t kLinksPerValueMax = 8;
  constexpr size_t kUsualDepth = 4;
  if (out->size() >= values_max_ || links_.size() / kLinksPerValueMax >= values_max_) {
    evaluation_.error = kTooManyRepeats;
  }
  // The lists of earlier steps and tests are dropped, so only the longest list counts.
  if (out->size() > longest_list_ && evaluation_.error.empty()) {
    ++longest_list_;
    if (!TakeForMatch(options_.memory, scope.links ? kUsualDepth : 0))
      evaluation_.error = kNoRoomInProcess;
  }
  if (!evaluation_.Spend(1)) return;
  out->push_back({item, scope.links ? links_.size() : kNoLink});
  if (scope.links) links_.push_back({parent.link, static_cast<uint32_t>(step)});
}

void RedisSelector::Visit(const RedisStep& step, const Node& node, const Scope& scope,
                          std::vector<Node>* out) {
  switch (step.type) {
    case RedisStep::Type::kNames:
      if (node.value.kind() != Kind::kObject) return;
      for (const std::string& name : step.names) {
        const std::optional<uint32_t> key = document_.keys().Find(name);
        if (!key) continue;
        if (const Value member = FindMember(node.value, *key)) Emit(node, member, *key, scope, out);
      }
      return;
    case RedisStep::Type::kIndexes:
    case RedisStep::Type::kSlice:
      if (node.value.kind() == Kind::kArray) VisitElements(step, node, scope, out);
      return;
    case RedisStep::Type::kDescent:
      return Descend(node, scope, out);
    case RedisStep::Type::kWildcard:
    case RedisStep::Type::kFilter:
      return VisitItems(step, node, scope, out);
  }
}

void RedisSelector::VisitElements(const RedisStep& step, const Node& node, const Scope& scope,
                                  std::vector<Node>* out) {
  const auto size = static_cast<int64_t>(CountItems(node.value));
  const auto within = [&](int64_t index) {
    has_clamped_index_ |= index < -size;
    return static_cast<size_t>(std::clamp<int64_t>(index < 0 ? index + size : index, 0, size));
  };
  if (step.type == RedisStep::Type::kIndexes) {
    for (const int64_t index : step.indexes) {
      const size_t at = within(index);
      if (std::cmp_less(at, size)) Emit(node, FindElement(node.value, at), at, scope, out);
    }
    return;
  }
  const size_t begin = within(step.indexes[0]);
  const size_t end = within(step.indexes[1]);
  const auto stride = static_cast<size_t>(step.indexes[2]);
  size_t at = 0;
  for (Items items(node.value); at < end && items.Next() && evaluation_.Spend(1); ++at) {
    if (at >= begin && (at - begin) % stride == 0) Emit(node, items.value(), at, scope, out);
  }
}

void RedisSelector::VisitItems(const RedisStep& step, const Node& node, const Scope& scope,
                               std::vector<Node>* out) {
  const bool filters = step.type == RedisStep::Type::kFilter;
  const auto passes = [&](Value value) {
    return !filters || Evaluate(step.filter, value, scope.root).Holds();
  };
  if (!node.value.IsContainer()) {
    // Earlier patches tested such a value itself.
    if (filters && !UsesFix(RedisRelease::k8_8) && passes(node.value)) out->push_back(node);
    return;
  }
  // Earlier patches found the members of an object, but could not change them.
  const bool changes_members = filters && scope.links && node.value.kind() == Kind::kObject;
  if (changes_members && !UsesFix(RedisRelease::k8_4)) return;
  size_t index = 0;
  for (Items items(node.value); items.Next() && evaluation_.Spend(1); ++index) {
    if (!passes(items.value())) continue;
    Emit(node, items.value(), items.keyed() ? items.key() : index, scope, out);
  }
}

// Appends the node and all values inside it, each before its own items.
void RedisSelector::Descend(const Node& node, const Scope& scope, std::vector<Node>* out) {
  struct Level {
    Node node;
    Items items;
    size_t index = 0;
  };
  out->push_back(node);
  std::vector<Level> levels;
  if (node.value.IsContainer()) levels.push_back({node, Items(node.value)});
  while (!levels.empty()) {
    Level& level = levels.back();
    if (!level.items.Next()) {
      levels.pop_back();
      continue;
    }
    const Value item = level.items.value();
    Emit(level.node, item, level.items.keyed() ? level.items.key() : level.index++, scope, out);
    if (!evaluation_.error.empty()) return;
    if (item.IsContainer()) levels.push_back({out->back(), Items(item)});
  }
}

Term RedisSelector::TermAt(std::span<const RedisStep> steps, Value start) {
  if (steps.empty()) return Term::Of(start, &document_.keys(), true);
  const std::vector<Node> nodes = Follow(steps, start, {start});
  if (nodes.size() == 1) return Term::Of(nodes[0].value, &document_.keys(), true);
  // Earlier patches took several values for none.
  if (nodes.empty() || !UsesFix(RedisRelease::k8_8)) return {};
  const auto list = std::make_shared<std::vector<Value>>();
  for (const Node& node : nodes) list->push_back(node.value);
  return {.type = Term::Type::kList, .is_node = true, .list = list, .keys = &document_.keys()};
}

Term RedisSelector::Evaluate(size_t index, Value current, Value root) {
  const RedisExpression& expression = path_.expressions[index];
  const auto holds = [&](size_t operand) { return Evaluate(operand, current, root).Holds(); };
  if (!evaluation_.Spend(1)) return {};
  switch (expression.op) {
    case RedisOperator::kConstant:
      return Term::Of(expression.constant->root(), &expression.constant->keys(), false);
    case RedisOperator::kCurrent:
      return TermAt(expression.steps, current);
    case RedisOperator::kRoot:
      if (root != document_.root()) return TermAt(expression.steps, root);
      if (!root_terms_.contains(index)) root_terms_.emplace(index, TermAt(expression.steps, root));
      return root_terms_.at(index);
    case RedisOperator::kOr:
      return Term::OfBool(std::ranges::any_of(expression.operands, holds));
    case RedisOperator::kAnd:
      return Term::OfBool(std::ranges::all_of(expression.operands, holds));
    case RedisOperator::kNot:
      return Term::OfBool(!holds(expression.operands[0]));
    default:
      break;
  }
  // Earlier releases matched nothing with a pattern that has a quote or a backslash.
  const bool has_escaped_pattern = expression.op == RedisOperator::kMatches &&
                                   path_.expressions[expression.operands[1]].has_escapes;
  if (has_escaped_pattern && !UsesFix(RedisRelease::k8_10)) return Term::OfBool(false);
  std::vector<Term> operands;
  operands.reserve(expression.operands.size());
  for (const size_t operand : expression.operands) {
    operands.push_back(Evaluate(operand, current, root));
  }
  return ApplyRedisOperator(expression.op, operands, evaluation_);
}

// A malformed pattern is an error even if no string is tested against it.
bool HasUnreadablePattern(const RedisPath& path) {
  constexpr size_t kPatternsMax = 64;
  RedisRegexes regexes;
  return std::ranges::any_of(path.expressions, [&](const RedisExpression& expression) {
    using enum RedisOperator;
    if (expression.op != kMatches && expression.op != kMatch && expression.op != kSearch) {
      return false;
    }
    const Document* const pattern = path.expressions[expression.operands[1]].constant.get();
    if (pattern == nullptr || pattern->root().kind() != Kind::kString) return false;
    return !regexes.Matches(pattern->root().String(), "", false).has_value() ||
           regexes.compilations() > kPatternsMax;
  });
}

RedisSelection SelectOnThisStack(const Document& document, std::string_view text,
                                 const RedisSelectOptions& options) {
  // A release that is unknown may have the operator, which is an error here.
  const bool has_operator =
      options.release >= RedisRelease::k8_10 || options.release == RedisRelease::kUnknown;
  const RedisPath path =
      ParseRedisPath(text, has_operator ? TrailingTilde::kOperator : TrailingTilde::kName);
  RedisSelection selection;
  selection.legacy = path.legacy;
  selection.has_escaped_names = path.has_escaped_names;
  selection.error = path.error;
  if (path.error.empty() && HasUnreadablePattern(path)) selection.error = kUnreadablePattern;
  if (!selection.error.empty()) return selection;
  RedisSelector selector(document, path, options);
  for (const RedisSelector::Node& node : selector.FromRoot(path.steps)) {
    if (selector.error().empty()) selection.matches.push_back({node.value, selector.PlaceOf(node)});
  }
  selection.is_static = std::ranges::all_of(path.steps, [](const RedisStep& step) {
    return step.names.size() + step.indexes.size() == 1;
  });
  selection.ends_in_index = !path.steps.empty() && !path.steps.back().indexes.empty();
  if (options.wants_places && selection.is_static && !selection.ends_in_index &&
      selection.matches.empty() && !path.steps.empty()) {
    const auto parents = selector.FromRoot(std::span(path.steps).first(path.steps.size() - 1));
    if (!parents.empty() && parents[0].value.kind() == Kind::kObject) {
      selection.insertion = {selector.PlaceOf(parents[0]), path.steps.back().names[0]};
    }
  }
  selection.is_plain = selection.is_static && !selector.has_clamped_index() &&
                       HasPlainBytes(text) && path.legacy != text.starts_with('$');
  selection.depends_on_patch = selector.depends_on_patch();
  selection.error = selector.error();
  if (!selection.error.empty()) selection.matches.clear();
  return selection;
}

}  // namespace

RedisSelection SelectAsRedis(const Document& document, std::string_view path,
                             const RedisSelectOptions& options) {
  // A connection's stack has room for a few levels of a filter only.
  constexpr int kShallowSignsMax = 6;
  constexpr size_t kDeepStackBytes = size_t{2} << 20;
  const auto nests = [](char c) {
    return std::string_view("([!+-*/%").find(c) != std::string_view::npos;
  };
  if (path.find('?') == path.npos || std::ranges::count_if(path, nests) <= kShallowSignsMax) {
    return SelectOnThisStack(document, path, options);
  }
  RedisSelection selection;
  SideStack(kDeepStackBytes).Run([&] { selection = SelectOnThisStack(document, path, options); });
  return selection;
}

bool IsSameForValkey(const Document& document, std::string_view text, Purpose purpose,
                     std::span<const Match> matches, const std::optional<Insertion>& insertion) {
  const Path path = ParsePath(text);
  Selector selector(document, purpose);
  if (!selector.Select(path).empty()) return false;
  selector.DropRepeated();
  const std::vector<Insertion>& insertions = selector.insertions();
  const bool inserts_alike =
      insertion ? insertions.size() == 1 && insertions[0] == *insertion : insertions.empty();
  return inserts_alike && SortedPlaces(selector.matches()) == SortedPlaces(matches);
}

std::vector<Place> SortedPlaces(std::span<const Match> matches) {
  std::vector<Place> places;
  places.reserve(matches.size());
  for (const Match& match : matches) places.push_back(match.place);
  std::ranges::sort(places);
  return places;
}

bool IsWithin(const Place& inner, const Place& outer) {
  return outer.size() <= inner.size() && std::equal(outer.begin(), outer.end(), inner.begin());
}

void KeepOutermost(std::vector<Match>* matches) {
  std::ranges::sort(*matches, {}, &Match::place);
  std::vector<Match> kept;
  for (Match& match : *matches) {
    if (kept.empty() || !IsWithin(match.place, kept.back().place)) kept.push_back(std::move(match));
  }
  *matches = std::move(kept);
}

}  // namespace norn::json
