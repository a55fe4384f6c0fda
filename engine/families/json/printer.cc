#include "engine/families/json/printer.h"

#include <charconv>
#include <vector>

#include "engine/families/json/printed_value.h"

namespace norn::json {
namespace {

bool NeedsEscape(char c) { return static_cast<uint8_t>(c) < 0x20 || c == '"' || c == '\\'; }

void PrintEscaped(char c, std::string* out) {
  constexpr std::string_view kShort = "\"\\\b\f\n\r\t";
  constexpr std::string_view kLetters = "\"\\bfnrt";
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  *out += '\\';
  if (const size_t at = kShort.find(c); at != std::string_view::npos) {
    *out += kLetters[at];
  } else {
    *out += "u00";
    *out += kDigits[static_cast<uint8_t>(c) >> 4];
    *out += kDigits[static_cast<uint8_t>(c) & 15];
  }
}

void PrintScalar(Value value, std::string* out) {
  switch (value.kind()) {
    case Kind::kNull:
      *out += "null";
      break;
    case Kind::kFalse:
      *out += "false";
      break;
    case Kind::kTrue:
      *out += "true";
      break;
    case Kind::kString:
      PrintString(value.String(), out);
      break;
    default: {
      NumberScratch scratch;
      *out += value.NumberText(scratch);
    }
  }
}

}  // namespace

void PrintString(std::string_view text, std::string* out) {
  *out += '"';
  size_t plain = 0;  // from here on nothing was printed
  for (size_t i = 0; i < text.size(); ++i) {
    if (!NeedsEscape(text[i])) continue;
    out->append(text, plain, i - plain);
    PrintEscaped(text[i], out);
    plain = i + 1;
  }
  out->append(text, plain);
  *out += '"';
}

void PrintDouble(double value, std::string* out) {
  constexpr int kPlainDigitsMax = 21;
  constexpr int kPlainZerosMax = 6;
  char text[32];
  const char* const end =
      std::to_chars(text, text + sizeof(text), value, std::chars_format::scientific).ptr;
  std::string digits;
  const char* at = text;
  for (; *at != 'e'; ++at) {
    if (*at == '-') *out += '-';
    if (*at >= '0' && *at <= '9') digits += *at;
  }
  int exponent = 0;
  std::from_chars(at + (at[1] == '+' ? 2 : 1), end, exponent);
  const int whole = exponent + 1;  // digits in front of the point
  const int count = static_cast<int>(digits.size());
  if (whole > kPlainDigitsMax || whole <= -kPlainZerosMax) {
    *out += digits[0];
    if (count > 1) *out += "." + digits.substr(1);
    *out += "e" + std::to_string(exponent);
  } else if (whole <= 0) {
    *out += "0." + std::string(static_cast<size_t>(-whole), '0') + digits;
  } else if (whole >= count) {
    *out += digits + std::string(static_cast<size_t>(whole - count), '0') + ".0";
  } else {
    *out += digits.insert(static_cast<size_t>(whole), ".");
  }
}

bool MayGrow(const Format& format, const std::string& text, size_t more) {
  RequestBudget* const budget = format.budget;
  if (budget == nullptr) return true;
  const size_t bytes = text.size() + more;
  return budget->error().empty() &&
         (bytes <= budget->used() || budget->Take(bytes - budget->used()));
}

void PrintLineEnd(const Format& format, size_t level, std::string* out) {
  if (!MayGrow(format, *out, format.newline.size() + level * format.indent.size())) return;
  *out += format.newline;
  for (; level > 0; --level) *out += format.indent;
}

namespace {

// A string may be long, so it is asked for before it is printed, and so is its copy in the reply.
void PrintScalarWithin(const Format& format, Value value, std::string* out) {
  if (value.kind() != Kind::kString || MayGrow(format, *out, 2 * value.String().size()))
    PrintScalar(value, out);
}

template <typename AfterItem>
void PrintItems(Value value, const KeyTable& keys, const Format& format, std::string* out,
                size_t level, AfterItem after_item) {
  if (!MayGrow(format, *out)) return;
  if (!value.IsContainer()) return PrintScalarWithin(format, value, out);
  const bool lines = !format.IsShortest();
  std::vector<Items> open;
  const auto begin = [&](Value container) {
    open.emplace_back(container);
    *out += open.back().keyed() ? '{' : '[';
  };
  begin(value);
  for (bool first = true; !open.empty() && MayGrow(format, *out);) {
    Items& items = open.back();
    if (!items.Next()) {
      const char bracket = items.keyed() ? '}' : ']';
      open.pop_back();
      if (lines && !first) PrintLineEnd(format, level + open.size(), out);
      *out += bracket;
      first = false;
      continue;
    }
    if (!first) *out += ',';
    if (lines) PrintLineEnd(format, level + open.size(), out);
    if (items.keyed()) {
      PrintString(keys.Name(items.key()), out);
      *out += ':';
      *out += format.space;
    }
    const Value item = items.value();
    first = item.IsContainer();
    if (first) {
      begin(item);
    } else {
      PrintScalarWithin(format, item, out);
    }
    after_item();
  }
}

}  // namespace

void Print(Value value, const KeyTable& keys, const Format& format, std::string* out,
           size_t level) {
  PrintItems(value, keys, format, out, level, [] {});
}

void PrintInParts(Value value, const KeyTable& keys, size_t part_bytes,
                  absl::FunctionRef<void(std::string_view part)> take) {
  std::string part;
  PrintItems(value, keys, {}, &part, 0, [&] {
    if (part.size() < part_bytes) return;
    take(part);
    part.clear();
  });
  take(part);
}

uint64_t PrintedBytesOf(const Document& document) {
  constexpr size_t kPieceBytes = 4096;
  uint64_t bytes = 0;
  PrintInParts(document.root(), document.keys(), kPieceBytes,
               [&](std::string_view part) { bytes += part.size(); });
  return bytes;
}

}  // namespace norn::json
