#include "engine/search/functions.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>

#include "absl/time/civil_time.h"
#include "engine/base/words.h"
#include "engine/search/calendar.h"
#include "engine/search/point.h"
#include "engine/search/text/unicode.h"

namespace norn::search {
namespace {

using Operands = std::span<const Value>;

constexpr double kNan = std::numeric_limits<double>::quiet_NaN();
// Longer results are nil: each APPLY could double the length otherwise.
constexpr size_t kMadeTextBytesMax = 1 << 20;

Value Truth(bool holds) { return Value::Number(holds ? 1 : 0); }

template <typename Operation>
Value Arithmetic(Operands v, Operation operation) {
  const std::optional<double> a = v[0].ToNumber();
  const std::optional<double> b = v[1].ToNumber();
  return a && b ? Value::Number(operation(*a, *b)) : Value::Null();
}

template <typename Operation>
Value Math(Operands v, Operation operation) {
  const std::optional<double> a = v[0].ToNumber();
  return Value::Number(a ? operation(*a) : kNan);
}

// Compares a number with a text by the number that the text spells. Returns nullopt where there is no order.
std::optional<int> OrderOf(Operands v) {
  if (v[0].is_nil() && v[1].is_nil()) return 0;
  if (v[0].kind == v[1].kind && v[0].kind != Value::Kind::kNumber) return Compare(v[0], v[1]);
  const std::optional<double> a = v[0].ToNumber();
  const std::optional<double> b = v[1].ToNumber();
  if (!a || !b || std::isnan(*a) || std::isnan(*b)) return std::nullopt;
  return int{*a > *b} - int{*a < *b};
}

template <typename Relation>
Value Related(Operands v) {
  const std::optional<int> order = OrderOf(v);
  return Truth(order && Relation()(*order, 0));
}

bool AllText(Operands v) { return std::all_of(v.begin(), v.end(), std::mem_fn(&Value::is_text)); }

// A negative offset counts from the end; a negative length leaves out that many bytes at the end.
Value Substring(Operands v) {
  const std::optional<double> offset = v[1].ToNumber();
  const std::optional<double> length = v[2].ToNumber();
  if (!v[0].is_text() || !offset || !length || std::isnan(*offset + *length)) return Value::Null();
  const auto size = static_cast<double>(v[0].text.size());
  const double begin = std::trunc(*offset) + (std::trunc(*offset) < 0 ? size : 0);
  if (begin < 0 || begin > size) return Value::Text("");
  const double count = std::trunc(*length) + (std::trunc(*length) < 0 ? size - begin : 0);
  return Value::Text(v[0].text.substr(static_cast<size_t>(begin),
                                      static_cast<size_t>(std::clamp(count, 0.0, size))));
}

// Counts overlapping occurrences in linear time (Knuth, Morris and Pratt, 1977).
Value Occurrences(Operands v) {
  if (!AllText(v)) return Value::Null();
  const std::string& part = v[1].text;
  if (part.empty()) return Value::Number(static_cast<double>(v[0].text.size() + 1));
  if (part.size() > v[0].text.size()) return Value::Number(0);
  std::vector<size_t> borders(part.size() +
                              1);  // by length: the longest end that is also a beginning
  const auto extended = [&](size_t length, char next) {
    while (length > 0 && (length == part.size() || part[length] != next)) length = borders[length];
    return part[length] == next ? length + 1 : 0;
  };
  for (size_t at = 1; at < part.size(); ++at) borders[at + 1] = extended(borders[at], part[at]);
  double count = 0;
  size_t matched = 0;
  for (const char next : v[0].text) {
    matched = extended(matched, next);
    count += matched == part.size() ? 1 : 0;
  }
  return Value::Number(count);
}

Value Concatenated(Operands v) {
  std::string text;
  for (const Value& part : v) {
    text += part.ToText();
    if (text.size() > kMadeTextBytesMax) return Value::Null();
  }
  return Value::Text(std::move(text));
}

Value Formatted(Operands v) {
  if (!v[0].is_text()) return Value::Null();
  const std::string& format = v[0].text;
  std::string text;
  size_t next = 1;
  for (size_t at = 0; at < format.size(); ++at) {
    if (format[at] != '%' || format[++at] == '%') {
      text += format[at];
      continue;
    }
    if (format[at] != 's' || next == v.size()) return Value::Null();
    text += v[next].is_nil() ? "(null)" : v[next].ToText();
    ++next;
    if (text.size() > kMadeTextBytesMax) return Value::Null();
  }
  return Value::Text(std::move(text));
}

std::string DistinctBytes(std::string_view text) {
  std::string distinct;
  for (const char byte : text) {
    if (distinct.find(byte) == std::string::npos) distinct += byte;
  }
  return distinct;
}

// Requires text arguments.
template <typename Visit>
void ForEachPart(Operands v, Visit visit) {
  const std::string separators = v.size() > 1 ? DistinctBytes(v[1].text) : ",";
  const std::string stripped = v.size() > 2 ? DistinctBytes(v[2].text) : " ";
  for (std::string_view rest = v[0].text; !rest.empty();) {
    std::string_view part = rest.substr(0, rest.find_first_of(separators));
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    part = part.substr(0, part.find_last_not_of(stripped) + 1);
    if (!part.empty()) visit(part.substr(part.find_first_not_of(stripped)));
  }
}

size_t CountParts(Operands v) {
  size_t count = 0;
  if (AllText(v)) ForEachPart(v, [&](std::string_view) { ++count; });
  return count;
}

Value SplitText(Operands v) {
  if (!AllText(v)) return Value::Null();
  std::vector<Value> parts;
  parts.reserve(CountParts(v));
  ForEachPart(v, [&](std::string_view part) { parts.push_back(Value::Text(std::string(part))); });
  return Value::List(std::move(parts));
}

// Each of the two points is one text or two numbers.
Value GeoDistance(Operands v) {
  Point points[2];
  for (Point& point : points) {
    if (v.empty()) return Value::Null();
    if (const std::optional<Point> parsed = v[0].is_text() ? ParsePoint(v[0].text) : std::nullopt) {
      point = *parsed;
      v = v.subspan(1);
      continue;
    }
    if (v.size() < 2) return Value::Null();
    point = {v[0].ToNumber().value_or(kNan), v[1].ToNumber().value_or(kNan)};
    if (!point.IsValid()) return Value::Null();
    v = v.subspan(2);
  }
  return Value::Number(std::round(MetersBetween(points[0], points[1]) * 100) / 100);
}

std::optional<int64_t> SecondsOf(const Value& value) {
  constexpr double kSecondsMax = 1e15;
  const std::optional<double> seconds = value.ToNumber();
  if (!seconds || !(std::fabs(*seconds) < kSecondsMax)) return std::nullopt;
  return static_cast<int64_t>(*seconds);
}

template <typename Part>
Value OfTime(Operands v, Part part) {
  const std::optional<int64_t> seconds = SecondsOf(v[0]);
  if (!seconds || *v[0].ToNumber() < 0) return Value::Null();
  return Value::Number(static_cast<double>(part(kUnixEpoch + *seconds)));
}

template <typename Unit>
Value StartOf(Operands v) {
  return OfTime(v,
                [](absl::CivilSecond time) { return absl::CivilSecond(Unit(time)) - kUnixEpoch; });
}

constexpr std::string_view kIsoTime = "%FT%TZ";
constexpr size_t kTimeBytesPerFormatByte = 16;  // of %c

Value TimeText(Operands v) {
  const std::optional<int64_t> seconds = SecondsOf(v[0]);
  if (!seconds || !AllText(v.subspan(1))) return Value::Null();
  std::string text = FormatTime(*seconds, v.size() > 1 ? v[1].text : kIsoTime);
  if (text.empty() || text.size() > kMadeTextBytesMax) return Value::Null();
  return Value::Text(std::move(text));
}

Value TimeOfText(Operands v) {
  if (!AllText(v)) return Value::Null();
  const std::optional<int64_t> seconds = ParseTime(v[0].text, v.size() > 1 ? v[1].text : kIsoTime);
  return seconds ? Value::Number(static_cast<double>(*seconds)) : Value::Null();
}

// clang-format off
constexpr Function kFunctions[] = {
    {"+", 2, 2, [](Operands v) { return Arithmetic(v, std::plus<>()); }},
    {"-", 2, 2, [](Operands v) { return Arithmetic(v, std::minus<>()); }},
    {"*", 2, 2, [](Operands v) { return Arithmetic(v, std::multiplies<>()); }},
    {"/", 2, 2, [](Operands v) { return Arithmetic(v, std::divides<>()); }},
    {"%", 2, 2, [](Operands v) { return Arithmetic(v, [](double a, double b) { return std::fmod(a, b); }); }},
    {"^", 2, 2, [](Operands v) { return Arithmetic(v, [](double a, double b) { return std::pow(a, b); }); }},
    {"<", 2, 2, Related<std::less<>>},
    {"<=", 2, 2, Related<std::less_equal<>>},
    {">", 2, 2, Related<std::greater<>>},
    {">=", 2, 2, Related<std::greater_equal<>>},
    {"==", 2, 2, Related<std::equal_to<>>},
    {"!=", 2, 2, [](Operands v) { return Truth(OrderOf(v) != 0); }},
    {"&&", 2, 2, [](Operands v) { return Truth(v[0].IsTrue() && v[1].IsTrue()); }},
    {"||", 2, 2, [](Operands v) { return Truth(v[0].IsTrue() || v[1].IsTrue()); }},
    {"!", 1, 1, [](Operands v) { return Truth(!v[0].IsTrue()); }},
    {"neg", 1, 1, [](Operands v) { return Math(v, std::negate<>()); }},
    {"abs", 1, 1, [](Operands v) { return Math(v, [](double a) { return std::fabs(a); }); }},
    {"ceil", 1, 1, [](Operands v) { return Math(v, [](double a) { return std::ceil(a); }); }},
    {"floor", 1, 1, [](Operands v) { return Math(v, [](double a) { return std::floor(a); }); }},
    {"exp", 1, 1, [](Operands v) { return Math(v, [](double a) { return std::exp(a); }); }},
    {"log", 1, 1, [](Operands v) { return Math(v, [](double a) { return std::log(a); }); }},
    {"log2", 1, 1, [](Operands v) { return Math(v, [](double a) { return std::log2(a); }); }},
    {"sqrt", 1, 1, [](Operands v) { return Math(v, [](double a) { return std::sqrt(a); }); }},
    {"exists", 1, 1, [](Operands v) { return Truth(!v[0].is_nil()); }},
    {"case", 3, 3, [](Operands v) { return v[v[0].IsTrue() ? 1 : 2]; }},
    {"to_number", 1, 1, [](Operands v) { return v[0].ToNumber() ? Value::Number(*v[0].ToNumber()) : Value::Null(); }},
    {"to_str", 1, 1, [](Operands v) { return Value::Text(v[0].ToText()); }},
    {"lower", 1, 1, [](Operands v) { return AllText(v) ? Value::Text(text::ToLower(v[0].text)) : Value::Null(); }},
    {"upper", 1, 1, [](Operands v) { return AllText(v) ? Value::Text(text::ToUpper(v[0].text)) : Value::Null(); }},
    {"strlen", 1, 1, [](Operands v) { return AllText(v) ? Value::Number(static_cast<double>(v[0].text.size())) : Value::Null(); }},
    {"startswith", 2, 2, [](Operands v) { return AllText(v) ? Truth(v[0].text.starts_with(v[1].text)) : Value::Null(); }},
    {"contains", 2, 2, Occurrences, [](Operands v) { return v[1].text.size() * sizeof(size_t); }},
    {"substr", 3, 3, Substring},
    {"concat", 0, 50, Concatenated},
    {"format", 1, 50, Formatted},
    {"split", 1, 3, SplitText, [](Operands v) { return v[0].text.size() + CountParts(v) * sizeof(Value); }},
    {"geodistance", 2, 4, GeoDistance},
    {"minute", 1, 1, StartOf<absl::CivilMinute>},
    {"hour", 1, 1, StartOf<absl::CivilHour>},
    {"day", 1, 1, StartOf<absl::CivilDay>},
    {"month", 1, 1, StartOf<absl::CivilMonth>},
    {"dayofweek", 1, 1, [](Operands v) { return OfTime(v, DaysSinceSunday); }},
    {"dayofmonth", 1, 1, [](Operands v) { return OfTime(v, [](absl::CivilSecond t) { return t.day(); }); }},
    {"dayofyear", 1, 1, [](Operands v) { return OfTime(v, [](absl::CivilSecond t) { return absl::GetYearDay(t) - 1; }); }},
    {"monthofyear", 1, 1, [](Operands v) { return OfTime(v, [](absl::CivilSecond t) { return t.month() - 1; }); }},
    {"year", 1, 1, [](Operands v) { return OfTime(v, [](absl::CivilSecond t) { return t.year(); }); }},
    {"timefmt", 1, 2, TimeText, [](Operands v) { return v.back().text.size() * kTimeBytesPerFormatByte; }},
    {"parsetime", 1, 2, TimeOfText},
};
// clang-format on

}  // namespace

const Function* FindFunction(std::string_view name) {
  for (const Function& function : kFunctions) {
    if (WordIs(name, function.name)) return &function;
  }
  return nullptr;
}

}  // namespace norn::search
