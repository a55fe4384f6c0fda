#include "engine/base/plain_text.h"

#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"

namespace norn {
namespace {

constexpr std::string_view kMark = "\xef\xbb\xbf";

struct WideForm {
  std::string_view name;
  size_t unit_bytes;
  bool big_endian;
  std::string_view mark;
};

// UTF-32 first: its little-endian mark begins like that of UTF-16.
constexpr WideForm kWideForms[] = {{"UTF-32", 4, false, {"\xff\xfe\0\0", 4}},
                                   {"UTF-32", 4, true, {"\0\0\xfe\xff", 4}},
                                   {"UTF-16", 2, false, "\xff\xfe"},
                                   {"UTF-16", 2, true, "\xfe\xff"}};

uint32_t UnitAt(std::string_view bytes, size_t at, const WideForm& form) {
  uint32_t unit = 0;
  for (size_t i = 0; i < form.unit_bytes; ++i) {
    const size_t from = form.big_endian ? at + i : at + form.unit_bytes - 1 - i;
    unit = unit << 8 | static_cast<uint8_t>(bytes[from]);
  }
  return unit;
}

// Without a mark: the first character is ASCII, as in all files that norn reads.
std::optional<WideForm> FormOf(std::string_view bytes) {
  for (const WideForm& form : kWideForms) {
    if (bytes.starts_with(form.mark)) return form;
  }
  for (const WideForm& form : kWideForms) {
    if (bytes.size() < form.unit_bytes) continue;
    const uint32_t first = UnitAt(bytes, 0, form);
    if (first > 0 && first < 0x80) return form;
  }
  return std::nullopt;
}

bool IsSurrogate(uint32_t unit) { return unit >= 0xd800 && unit < 0xe000; }

absl::StatusOr<std::string> FromWide(std::string_view bytes, const WideForm& form) {
  const auto broken = [&form] {
    return absl::InvalidArgumentError("the file is in " + std::string(form.name) +
                                      ", and broken: save it as UTF-8");
  };
  if (bytes.starts_with(form.mark)) bytes.remove_prefix(form.mark.size());
  if (bytes.size() % form.unit_bytes != 0) return broken();
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += form.unit_bytes) {
    uint32_t c = UnitAt(bytes, at, form);
    const bool pair = form.unit_bytes == 2 && c >= 0xd800 && c < 0xdc00;
    if (pair && at + 4 <= bytes.size()) {
      const uint32_t low = UnitAt(bytes, at += 2, form);
      if (low < 0xdc00 || low >= 0xe000) return broken();
      c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
    }
    if (c == 0 || IsSurrogate(c) || c > 0x10ffff) return broken();
    AppendUtf8(c, text);
  }
  return text;
}

// Marks stand at the beginning of each file that was joined to others, too.
std::string PlainLines(std::string_view text) {
  std::string lines;
  lines.reserve(text.size());
  while (!text.empty()) {
    if (text.starts_with(kMark)) text.remove_prefix(kMark.size());
    const size_t end = text.find_first_of("\r\n");
    lines += text.substr(0, end);
    if (end == std::string_view::npos) break;
    lines += '\n';
    text.remove_prefix(text.substr(end).starts_with("\r\n") ? end + 2 : end + 1);
  }
  return lines;
}

}  // namespace

absl::StatusOr<std::string> PlainText(std::string_view bytes) {
  const std::optional<WideForm> form = FormOf(bytes);
  if (!form) return PlainLines(bytes);
  const absl::StatusOr<std::string> text = FromWide(bytes, *form);
  if (!text.ok()) return text.status();
  return PlainLines(*text);
}

size_t Utf8CharacterBytes(std::string_view text) {
  const auto byte = [&](size_t at) { return static_cast<uint8_t>(text[at]); };
  const uint8_t first = byte(0);
  if (first < 0x80) return 1;
  const size_t bytes = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || text.size() < bytes) return 0;
  for (size_t i = 1; i < bytes; ++i) {
    if ((byte(i) & 0xc0) != 0x80) return 0;
  }
  const bool overlong = (first == 0xe0 && byte(1) < 0xa0) || (first == 0xf0 && byte(1) < 0x90);
  const bool beyond = (first == 0xed && byte(1) >= 0xa0) || (first == 0xf4 && byte(1) >= 0x90);
  return overlong || beyond ? 0 : bytes;
}

bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    const size_t bytes = Utf8CharacterBytes(text);
    if (bytes == 0) return false;
    text.remove_prefix(bytes);
  }
  return true;
}

}  // namespace norn
