#include "net/endpoint/reply_scanner.h"

#include <algorithm>

namespace norn::net::endpoint {
namespace {

// Of a length, and of the elements that a reply still needs. Far from overflow, and above all that fits in memory.
constexpr uint64_t kScannedNumberMax = uint64_t{1} << 48;

}  // namespace

ReplyScanner::Result ReplyScanner::Scan(std::string_view bytes, size_t* taken) {
  size_t at = 0;
  while (at < bytes.size()) {
    bool ends_element = false;
    switch (part_) {
      case Part::kKind:
        if (!TakeKind(bytes[at++])) return Result::kMalformed;
        break;
      case Part::kNumber:
        if (bytes[at] == '\n') {
          EndHeader();
          ends_element = part_ == Part::kKind;
        } else if (!TakeDigit(bytes[at])) {
          return Result::kMalformed;
        }
        ++at;
        break;
      case Part::kLine: {
        const size_t end = bytes.find('\n', at);
        ends_element = end != std::string_view::npos;
        at = ends_element ? end + 1 : bytes.size();
        break;
      }
      case Part::kBulk: {
        const auto passed = static_cast<size_t>(std::min<uint64_t>(number_, bytes.size() - at));
        at += passed;
        number_ -= passed;
        ends_element = number_ == 0;
        break;
      }
    }
    if (!ends_element) continue;
    part_ = Part::kKind;
    if (--elements_ > 0) continue;
    *taken = at;
    return Result::kWhole;
  }
  *taken = at;
  return Result::kMore;
}

bool ReplyScanner::TakeKind(char kind) {
  if (elements_ == 0) elements_ = 1;
  kind_ = kind;
  number_ = 0;
  negative_ = false;
  switch (kind) {
    case '$':
    case '*':
    case '%':
    case '~':
    case '>':
    case '|':
    case '=':
    case '!':
    case '@':
      part_ = Part::kNumber;
      return elements_ < kScannedNumberMax;
    case '+':
    case '-':
    case ':':
    case '_':
    case '#':
    case ',':
    case '(':
      part_ = Part::kLine;
      return true;
    default:
      return false;
  }
}

bool ReplyScanner::TakeDigit(char c) {
  if (c >= '0' && c <= '9') {
    number_ = number_ * 10 + static_cast<uint64_t>(c - '0');
    return number_ < kScannedNumberMax;
  }
  negative_ |= c == '-';
  return c == '\r' || c == '-';
}

void ReplyScanner::EndHeader() {
  part_ = Part::kKind;
  if (negative_) return;  // a null
  if (kind_ == '*' || kind_ == '~' || kind_ == '>') {
    elements_ += number_;
  } else if (kind_ == '%') {
    elements_ += 2 * number_;
  } else if (kind_ == '|') {
    elements_ += 2 * number_ + 1;  // and what the attribute describes
  } else {
    number_ += 2;
    part_ = Part::kBulk;
  }
}

}  // namespace norn::net::endpoint
