#pragma once
// One value outside any snapshot: the reply of DUMP, the argument of RESTORE.
//
//   type byte, value | RDB version, 2 bytes | CRC-64 of all before it, 8 bytes     (both little-endian)
//
// Parks only where a pace does.

#include <optional>
#include <string>
#include <string_view>

#include "engine/base/byte_buffer.h"
#include "engine/base/work_pace.h"
#include "engine/keyspace/db.h"
#include "engine/keyspace/entry.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/types/type_rules.h"

namespace norn::persist {

void AppendDumpPayload(const Entry& entry, const RdbEncodeOptions& options, ByteBuffer& out,
                       const WorkPace& pace = {});

// The version and the checksum over what stands in `out` from `begin` on.
inline constexpr size_t kDumpFooterBytes = 10;
void AppendDumpFooter(size_t begin, int version, ByteBuffer& out, const WorkPace& pace = {});

// The checksum is right and the version is one that this build reads, or any where `relaxed_version`. A primary of Redis 8 sends
// the keys of slots that it imports with 0 for a checksum.
bool DumpPayloadIsWhole(std::string_view payload, bool relaxed_version, const WorkPace& pace = {},
                        bool may_lack_checksum = false);

// The value, with no access bits. nullopt: not a value that this build reads, or one without
// elements. Requires a payload that is whole.
std::optional<DetachedValue> ReadDumpPayload(std::string_view payload, const TypeRules& rules,
                                             const WorkPace& pace = {});
// Names the type of a payload that is of foreign_types.h, or of a version that is too new; else empty.
std::string WhyUnsupported(std::string_view payload);

}  // namespace norn::persist
