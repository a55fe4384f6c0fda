#include "engine/search/letters.h"

#include <cstdint>

namespace norn::search {
namespace {

// Capitals from `first` to `last`, every `step`-th one, whose small letters lie `shift` above them. Both have the same length in UTF-8.
struct CaseRange {
  int32_t first;
  int32_t last;
  int32_t step;
  int32_t shift;
};

constexpr CaseRange kCaseRanges[] = {
    {0x41, 0x5a, 1, 32},   {0xc0, 0xd6, 1, 32},   {0xd8, 0xde, 1, 32},    {0x100, 0x12e, 2, 1},
    {0x132, 0x136, 2, 1},  {0x139, 0x147, 2, 1},  {0x14a, 0x176, 2, 1},   {0x178, 0x178, 1, -121},
    {0x179, 0x17d, 2, 1},  {0x386, 0x386, 1, 38}, {0x388, 0x38a, 1, 37},  {0x38c, 0x38c, 1, 64},
    {0x38e, 0x38f, 1, 63}, {0x391, 0x3a1, 1, 32}, {0x3a3, 0x3ab, 1, 32},  {0x400, 0x40f, 1, 80},
    {0x410, 0x42f, 1, 32}, {0x460, 0x480, 2, 1},  {0x48a, 0x4be, 2, 1},   {0x4c1, 0x4cd, 2, 1},
    {0x4d0, 0x52e, 2, 1},  {0x531, 0x556, 1, 48}, {0x1e00, 0x1e94, 2, 1}, {0x1ea0, 0x1efe, 2, 1},
};

int32_t OtherCase(int32_t letter, bool to_lower) {
  for (const CaseRange& range : kCaseRanges) {
    const int32_t capital = to_lower ? letter : letter - range.shift;
    if (capital >= range.first && capital <= range.last &&
        (capital - range.first) % range.step == 0) {
      return to_lower ? capital + range.shift : capital;
    }
    if (letter < 0x80) break;
  }
  return letter;
}

std::string ChangeCase(std::string_view text, bool to_lower) {
  std::string out(text);
  const auto byte = [&](size_t at) { return at < out.size() ? static_cast<uint8_t>(out[at]) : 0; };
  const auto continues = [&](size_t at) { return (byte(at) & 0xc0) == 0x80; };
  for (size_t at = 0; at < out.size(); ++at) {
    const int32_t lead = byte(at);
    if (lead < 0x80) {
      out[at] = static_cast<char>(OtherCase(lead, to_lower));
    } else if (lead >= 0xc2 && lead < 0xe0 && continues(at + 1)) {
      const int32_t letter = OtherCase((lead & 0x1f) << 6 | (byte(at + 1) & 0x3f), to_lower);
      out[at] = static_cast<char>(0xc0 | letter >> 6);
      out[++at] = static_cast<char>(0x80 | (letter & 0x3f));
    } else if (lead == 0xe1 && continues(at + 1) && continues(at + 2)) {
      const int32_t letter =
          OtherCase(0x1000 | (byte(at + 1) & 0x3f) << 6 | (byte(at + 2) & 0x3f), to_lower);
      out[++at] = static_cast<char>(0x80 | (letter >> 6 & 0x3f));
      out[++at] = static_cast<char>(0x80 | (letter & 0x3f));
    }
  }
  return out;
}

}  // namespace

std::string ToLower(std::string_view text) { return ChangeCase(text, true); }
std::string ToUpper(std::string_view text) { return ChangeCase(text, false); }

std::string_view Trimmed(std::string_view text) {
  while (!text.empty() && IsBlank(text.front())) text.remove_prefix(1);
  while (!text.empty() && IsBlank(text.back())) text.remove_suffix(1);
  return text;
}

}  // namespace norn::search
