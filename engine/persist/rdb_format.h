#pragma once
// The numbers of the snapshot format (RDB), as every release of Redis and Valkey reads them. A file is
//
//   "REDIS0011" | "VALKEY080"     magic and version
//   ( aux | select | sizes | [deadline] [idle | frequency] type key value | ... )*
//   eof  crc64 (little-endian, over all before it; 0: none)
//
// Lengths: 00vvvvvv, 01vvvvvv vvvvvvvv, 0x80 and 4 bytes, 0x81 and 8 bytes (big-endian); 11eeeeee is a specially encoded
// string: an integer of 1, 2 or 4 bytes (little-endian), or LZF: compressed length, length, compressed bytes.

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace norn::persist {

inline constexpr int kRdbVersionDefault = 11;  // Redis 7.2, Valkey 7.2 to 8.1
inline constexpr int kRdbVersionWriteMin = 9;  // Redis 5 and 6
inline constexpr int kRdbVersionListpacks =
    10;  // the first whose readers know listpacks, but for sets (11)
// A type, an empty key, an empty value.
inline constexpr uint64_t kRdbEntryBytesMin = 3;
inline constexpr int kRdbVersionChecksum = 5;  // the first with a checksum at the end

inline constexpr int kRdbVersionRedisMax = 12;  // of those that are written: Redis 7.4 to 8.4
// Redis 8.10. From 12 on, Redis and Valkey mean different things by the same types and opcodes.
inline constexpr int kRdbVersionRedisReadMax = 15;
inline constexpr int kRdbVersionHashTemplates = 15;
inline constexpr int kRdbVersionValkeyMin = 80;  // Valkey 9.0; magic VALKEY
inline constexpr int kRdbVersionValkeyMax = 81;  // Valkey 9.2; only read

// Whether files and DUMP payloads of that version are read.
constexpr bool ReadsRdbVersion(int version) {
  return (version >= 1 && version <= kRdbVersionRedisReadMax) ||
         (version >= kRdbVersionValkeyMin && version <= kRdbVersionValkeyMax);
}

enum RdbOpcode : uint8_t {
  kRdbUpdate =
      242,  // Valkey 9.2: a command inside a forkless full sync; refused. Redis 8.10: a hash template
  kRdbSlotImport =
      243,  // Valkey 9: slots whose import had not finished: a name, then ranges of slots
  kRdbSlotInfo = 244,  // Redis 7.4: sizes, for speed only
  kRdbFunction = 245,
  kRdbFunctionPreGa = 246,
  kRdbModuleAux = 247,
  kRdbIdle = 248,
  kRdbFrequency = 249,
  kRdbAux = 250,
  kRdbSizes = 251,
  kRdbDeadlineMs = 252,
  kRdbDeadlineSeconds = 253,
  kRdbSelectDb = 254,
  kRdbEof = 255,
};

// The type bytes of values: those that norn writes or reads.
enum RdbType : uint8_t {
  kRdbTypeString = 0,
  kRdbTypeList = 1,
  kRdbTypeSet = 2,
  kRdbTypeZset = 3,  // scores as text
  kRdbTypeHash = 4,
  kRdbTypeZset2 = 5,    // scores as doubles
  kRdbTypeModule2 = 7,  // a type that names itself
  kRdbTypeHashZipmap = 9,
  kRdbTypeListZiplist = 10,
  kRdbTypeSetIntset = 11,
  kRdbTypeZsetZiplist = 12,
  kRdbTypeHashZiplist = 13,
  kRdbTypeListQuicklist = 14,  // of ziplists
  kRdbTypeStreamListpacks = 15,
  kRdbTypeHashListpack = 16,
  kRdbTypeZsetListpack = 17,
  kRdbTypeListQuicklist2 = 18,    // of listpacks and large elements
  kRdbTypeStreamListpacks2 = 19,  // and what is known of erased entries
  kRdbTypeSetListpack = 20,
  kRdbTypeStreamListpacks3 = 21,  // and when consumers were active
  kRdbTypeHash2 = 22,             // fields with deadlines, Valkey 9 (version 80)
  kRdbTypePathHash = 23,          // of Valkey 9.2 (version 81); refused
  kRdbTypeHashRedis = 24,         // the same, Redis 7.4 (version 12)
  kRdbTypeHashListpackRedis = 25,
  kRdbTypeStreamProducers = 26,  // as 21, and what producers sent: Redis 8.6 (version 13)
  kRdbTypeStreamReleased = 27,   // and released entries: Redis 8.8 (version 14)
  kRdbTypeArray = 28,            // of Redis 8.8; refused
  // Redis 8.10 (version 15): hashes that share their field names. A payload has the names, and a file refers to a template.
  kRdbTypeHashTemplatePacked = 29,
  kRdbTypeHashTemplatePackedRef = 30,
  kRdbTypeHashTemplateArray = 31,
  kRdbTypeHashTemplateArrayRef = 32,
};

// What follows in a module's data.
enum RdbModuleOpcode : uint8_t {
  kRdbModuleEof = 0,
  kRdbModuleSigned = 1,
  kRdbModuleUnsigned = 2,
  kRdbModuleFloat = 3,
  kRdbModuleDouble = 4,
  kRdbModuleString = 5,
};

enum RdbStringEncoding : uint8_t { kRdbInt8 = 0, kRdbInt16 = 1, kRdbInt32 = 2, kRdbLzf = 3 };

inline constexpr uint8_t kRdbLength32 = 0x80;
inline constexpr uint8_t kRdbLength64 = 0x81;

inline constexpr size_t kRdbMagicBytes = 9;

// Valkey 9.2 puts this before a snapshot that is compressed as a whole (decompressing_source.h).
inline constexpr std::string_view kCompressedMagic = "VCS";

// `head`: at least the first 6 bytes of a file, if it has that many.
constexpr bool BeginsAsSnapshot(std::string_view head) {
  return head.starts_with("REDIS") || head.starts_with("VALKEY") ||
         head.starts_with(kCompressedMagic);
}

// What the format calls values of that type byte, for messages; empty: no type that was ever written.
std::string_view RdbTypeName(uint8_t type);

}  // namespace norn::persist
