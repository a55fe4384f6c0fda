#include "engine/tier/record.h"

#include <cstring>

#include "engine/base/hash.h"

namespace norn::tier {
namespace {

struct RecordHeader {
  uint32_t checksum;
  uint32_t value_bytes : 24;
  uint32_t form : 8;
  uint32_t key_bytes;
};
static_assert(sizeof(RecordHeader) == 12);

uint32_t ChecksumOf(std::string_view record, RecordPlace place) {
  const uint64_t seed = place.offset / kRecordAlignment << 24 ^ place.generation;
  return static_cast<uint32_t>(HashBytes(record.substr(sizeof(uint32_t)), seed));
}

}  // namespace

size_t RecordBytes(size_t key_bytes, size_t value_bytes) {
  const size_t bytes = sizeof(RecordHeader) + key_bytes + value_bytes;
  return (bytes + kRecordAlignment - 1) / kRecordAlignment * kRecordAlignment;
}

void AppendRecord(RecordForm form, std::string_view key, std::string_view value, std::string* out) {
  const size_t size_bytes = RecordBytes(key.size(), value.size());
  CHECK(size_bytes < kPageBytesMax);
  const size_t end = out->size() + size_bytes;
  const RecordHeader header{.checksum = 0,
                            .value_bytes = static_cast<uint32_t>(value.size()) & 0xffffff,
                            .form = static_cast<uint8_t>(form),
                            .key_bytes = static_cast<uint32_t>(key.size())};
  out->append(reinterpret_cast<const char*>(&header), sizeof(header)).append(key).append(value);
  out->resize(end);
}

std::optional<Record> ParseRecord(std::string_view bytes) {
  RecordHeader header = {};
  if (bytes.size() < sizeof(header)) return std::nullopt;
  std::memcpy(&header, bytes.data(), sizeof(header));
  const size_t size_bytes = RecordBytes(header.key_bytes, header.value_bytes);
  if (size_bytes > bytes.size()) return std::nullopt;
  return Record{.form = static_cast<RecordForm>(header.form),
                .key = bytes.substr(sizeof(header), header.key_bytes),
                .value = bytes.substr(sizeof(header) + header.key_bytes, header.value_bytes),
                .whole = bytes.substr(0, size_bytes)};
}

bool StartsWithPadding(std::string_view bytes) {
  return bytes.substr(0, kRecordAlignment).find_first_not_of('\0') == std::string_view::npos;
}

void SealRecord(std::span<char> record, RecordPlace place) {
  const uint32_t checksum = ChecksumOf({record.data(), record.size()}, place);
  std::memcpy(record.data(), &checksum, sizeof(checksum));
}

std::optional<Record> CheckRecord(std::string_view bytes, RecordPlace place) {
  const std::optional<Record> record = ParseRecord(bytes);
  if (!record || StartsWithPadding(bytes)) return std::nullopt;
  uint32_t checksum = 0;
  std::memcpy(&checksum, bytes.data(), sizeof(checksum));
  if (checksum != ChecksumOf(record->whole, place)) return std::nullopt;
  return record;
}

}  // namespace norn::tier
