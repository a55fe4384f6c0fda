#include "engine/node/storage/file_kind.h"

#include <algorithm>
#include <array>
#include <utility>

#include "engine/persist/rdb_format.h"

namespace norn {
namespace {

size_t LeadingDigits(std::string_view text) {
  return std::min(text.find_first_not_of("0123456789"), text.size());
}

// The version after the magic tells a snapshot from a text that begins with REDIS_URL=.
bool HasSnapshotHeader(std::string_view head) {
  for (const std::string_view magic : {"REDIS", "VALKEY"}) {
    if (head.starts_with(magic)) return LeadingDigits(head.substr(magic.size())) > 0;
  }
  return persist::BeginsAsSnapshot(head);
}

}  // namespace

bool HasDataFormat(std::string_view name, std::string_view head) {
  if (HasSnapshotHeader(head)) return true;
  const bool named_as_aof = name.ends_with(".aof");
  while (head.starts_with('#')) {
    const size_t end = head.find('\n');
    head.remove_prefix(end == std::string_view::npos ? head.size() : end + 1);
  }
  if (head.empty() || head.starts_with(std::string_view("\0\0\0\0", 4))) return named_as_aof;
  if (!head.starts_with('*')) return false;
  constexpr std::string_view kAfterCount = "\r\n$";
  const size_t digits = LeadingDigits(head.substr(1));
  const std::string_view rest = head.substr(1 + digits);
  if (digits > 0 && rest.starts_with(kAfterCount)) return true;
  return named_as_aof && kAfterCount.starts_with(rest);
}

std::string ManifestNameOf(std::string_view name) {
  for (const std::string_view suffix : {".incr.aof", ".base.aof"}) {
    if (!name.ends_with(suffix)) continue;
    name.remove_suffix(suffix.size());
    return std::string(name.substr(0, name.rfind('.'))) + ".manifest";
  }
  return "";
}

std::string_view CompressorOf(std::string_view head) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> kMagics = {
      {{"\x1f\x8b", "gzip"},
       {"\x28\xb5\x2f\xfd", "zstd"},
       {"\xfd\x37zXZ", "xz"},
       {"BZh", "bzip2"},
       {"PK\x03\x04", "zip"}}};
  for (const auto& [magic, program] : kMagics) {
    if (head.starts_with(magic)) return program;
  }
  return {};
}

}  // namespace norn
