// Any bytes as a snapshot: an error or keyspaces, never a crash, a hang or an allocation out of proportion. What loads comes
// back the same when it is written and loaded again.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/check.h"
#include "engine/keyspace/keyspace.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/persist/rdb_format.h"
#include "engine/persist/rdb_loader.h"
#include "engine/persist/rdb_stream.h"
#include "engine/persist/testing.h"
#include "engine/types/dataset_digest.h"

namespace norn::persist {
namespace {

using namespace std::string_view_literals;

constexpr uint32_t kDatabases = 16;
// What chance would find late: the signature, and the same as the first block of a frame of LZ4 and of Zstandard.
constexpr std::string_view kPrefixes[] = {
    "REDIS0011"sv, "VCS\x01\x01\x00\x01\x04\x22\x4d\x18\x60\x40\x82\x09\x00\x00\x80REDIS0011"sv,
    "VCS\x01\x02\x00\x01\x28\xb5\x2f\xfd\x00\x00\x48\x00\x00REDIS0011"sv};

absl::Status Load(const std::string& bytes, size_t piece_bytes, Keyspace& keyspace) {
  StringSource source(bytes, piece_bytes);
  // Damage must be met, not stopped at the checksum.
  RdbReader reader(
      source, {.verify_checksum = false, .relaxed_version = true, .rules = {}, .decompress = true});
  Keyspace* const shards[] = {&keyspace};
  RdbLoader loader(shards, {.now_ms = 1'700'000'000'000});
  absl::Status status = reader.Read(loader);
  CHECK(reader.consumed_bytes() <= bytes.size());
  CHECK(!status.ok() || reader.consumed_bytes() + reader.unread().size() <= bytes.size());
  return status;
}

std::string Encode(Keyspace& keyspace) {
  StringSink sink;
  RdbStream stream(sink, true);
  RdbEncoder encoder({});
  ByteBuffer out;
  encoder.Header(out);
  for (uint32_t i = 0; i < kDatabases; ++i) {
    encoder.SelectDb(DbIndex{i}, out);
    keyspace.db(DbIndex{i}).ForEach([&](const Entry& entry) { encoder.AddEntry(entry, out); });
  }
  CHECK(stream.Write(out.view()).ok());
  CHECK(stream.Finish().ok());
  return sink.text;
}

std::string DigestOf(const Keyspace& keyspace) {
  const Keyspace* const shards[] = {&keyspace};
  return norn::DigestOf(shards).Hex();
}

void Check(const std::string& bytes) {
  const KeyspaceOptions options{.hash_seed = 1, .prng_seed = 1, .databases = kDatabases};
  Keyspace first(options), in_pieces(options), second(options);
  const bool loads = Load(bytes, SIZE_MAX, first).ok();
  const bool loads_in_pieces = Load(bytes, 3, in_pieces).ok();
  // Where a codec notices damage depends on how much of the frame it is given at once.
  if (bytes.starts_with(kCompressedMagic) && !(loads && loads_in_pieces)) return;
  CHECK(loads_in_pieces == loads);
  CHECK(first.KeyCount() == in_pieces.KeyCount());
  if (!loads) return;
  CHECK(Load(Encode(first), SIZE_MAX, second).ok());
  CHECK(second.KeyCount() == first.KeyCount());
  CHECK(DigestOf(second) == DigestOf(first));
}

}  // namespace
}  // namespace norn::persist

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  norn::persist::Check(bytes);
  for (const std::string_view prefix : norn::persist::kPrefixes) {
    norn::persist::Check(std::string(prefix) + bytes);
  }
  return 0;
}
