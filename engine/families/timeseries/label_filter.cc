#include "engine/families/timeseries/label_filter.h"

#include <re2/re2.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace norn::timeseries {
namespace {

// Each value is looked up in each shard, so more of them cost more than a scan.
constexpr size_t kLookedUpValuesMax = 4096;

bool StartsQuoted(std::string_view text) { return text.starts_with('"') || text.starts_with('\''); }

// Cuts a quoted text off the front, or else all up to one of `stops`.
std::optional<std::string> CutText(std::string_view& rest, std::string_view stops) {
  if (!StartsQuoted(rest)) {
    const std::string_view text = rest.substr(0, rest.find_first_of(stops));
    rest.remove_prefix(text.size());
    return std::string(text);
  }
  const char quote = rest[0];
  std::string text;
  for (size_t at = 1; at < rest.size(); ++at) {
    if (rest[at] == quote) {
      rest.remove_prefix(at + 1);
      return text;
    }
    const bool escapes =
        rest[at] == '\\' && at + 1 < rest.size() && (rest[at + 1] == quote || rest[at + 1] == '\\');
    text += rest[escapes ? ++at : at];
  }
  return std::nullopt;
}

std::optional<std::vector<std::string>> ValuesOfMatcher(std::string_view rest) {
  const bool is_list = rest.starts_with('(');
  std::vector<std::string> values;
  if (rest == "()") return values;
  do {
    if (is_list) rest.remove_prefix(1);
    std::optional<std::string> value = CutText(rest, is_list ? ",)" : "");
    if (!value || (is_list && value->empty())) return std::nullopt;
    values.push_back(*std::move(value));
  } while (is_list && rest.starts_with(','));
  if (rest != (is_list ? ")" : "")) return std::nullopt;
  std::sort(values.begin(), values.end());
  return values;
}

// Returns the values of "a|b|c" or "(a|b|c)", which dashboards make of a variable; nullopt for any other pattern.
std::optional<std::vector<std::string>> ValuesOfPattern(std::string_view pattern) {
  constexpr std::string_view kSpecial = "\\.+*?()|[]{}^$";
  constexpr std::string_view kAlsoEscaped = "-/:";
  if (pattern.starts_with('(') && pattern.ends_with(')')) {
    pattern = pattern.substr(1, pattern.size() - 2);
  }
  std::vector<std::string> values(1);
  for (size_t at = 0; at < pattern.size(); ++at) {
    char c = pattern[at];
    if (c == '|') {
      values.emplace_back();
      continue;
    }
    const bool escaped = c == '\\' && at + 1 < pattern.size();
    if (escaped) c = pattern[++at];
    const bool special = kSpecial.find(c) != std::string_view::npos;
    const bool literal =
        escaped ? special || kAlsoEscaped.find(c) != std::string_view::npos : !special;
    if (!literal) return std::nullopt;
    values.back() += c;
  }
  std::sort(values.begin(), values.end());
  values.erase(std::unique(values.begin(), values.end()), values.end());
  return values;
}

std::shared_ptr<const re2::RE2> CompiledPattern(const std::string& text) {
  if (text.size() > kPatternBytesMax) return nullptr;
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_dot_nl(true);
  options.set_never_capture(true);
  auto pattern = std::make_shared<const re2::RE2>(text, options);
  return pattern->ok() ? pattern : nullptr;
}

}  // namespace

bool LabelFilter::LabelMatcher::Accepts(std::string_view value) const {
  if (pattern == nullptr) return std::binary_search(values.begin(), values.end(), value) != negated;
  return re2::RE2::FullMatch({value.data(), value.size()}, *pattern) != negated;
}

bool LabelFilter::Add(std::string_view text) {
  std::optional<std::string> name = CutText(text, "=!");
  if (!name || name->empty()) return false;
  LabelMatcher matcher;
  matcher.name = *std::move(name);
  matcher.negated = text.starts_with('!');
  if (text.size() > 2 && text[1] == '~' && StartsQuoted(text.substr(2))) {
    std::string_view rest = text.substr(2);
    const std::optional<std::string> pattern = CutText(rest, "");
    if (!pattern || !rest.empty() || (text[0] != '=' && !matcher.negated)) return false;
    if (auto values = ValuesOfPattern(*pattern)) {
      matcher.values = *std::move(values);
    } else {
      matcher.pattern = CompiledPattern(*pattern);
      if (matcher.pattern == nullptr) return false;
    }
  } else {
    const std::string_view sign = matcher.negated ? "!=" : "=";
    auto values = text.starts_with(sign) ? ValuesOfMatcher(text.substr(sign.size())) : std::nullopt;
    if (!values) return false;
    matcher.values = *std::move(values);
  }
  matchers_.push_back(std::move(matcher));
  return true;
}

bool LabelFilter::IsBounded() const {
  return std::any_of(matchers_.begin(), matchers_.end(), [](const LabelMatcher& matcher) {
    return !matcher.negated && !matcher.Accepts("");
  });
}

bool LabelFilter::Matches(const LabelSet& labels) const {
  return std::all_of(matchers_.begin(), matchers_.end(), [&](const LabelMatcher& matcher) {
    return matcher.Accepts(labels.ValueOf(matcher.name));
  });
}

void LabelFilter::Search(const LabelIndex& index, LabelIndex::Visit visit) const {
  const LabelMatcher* shortest = nullptr;
  size_t shortest_count = SIZE_MAX;
  for (const LabelMatcher& matcher : matchers_) {
    if (matcher.negated || matcher.pattern != nullptr || matcher.Accepts("")) continue;
    if (matcher.values.size() > kLookedUpValuesMax) continue;
    size_t count = 0;
    for (const std::string& value : matcher.values) count += index.Estimate({matcher.name, value});
    if (count >= shortest_count) continue;
    shortest = &matcher;
    shortest_count = count;
  }
  const auto check = [&](std::string_view key, const Labelled& value) {
    if (Matches(value.labels())) visit(key, value);
  };
  if (shortest == nullptr) return index.VisitAll(check);
  for (const std::string& value : shortest->values) {
    index.VisitCandidates({shortest->name, value}, check);
  }
}

}  // namespace norn::timeseries
