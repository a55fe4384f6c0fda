#pragma once
// Fields of hashes that have expired, erased without anybody asking: the other half of hiding them from readers. Visits only the
// hashes that are due by the database's FieldExpiryIndex, some at a time.

#include <cstddef>
#include <cstdint>

#include "engine/config/data_options.h"
#include "engine/keyspace/keyspace.h"

namespace norn {

// Erases fields of `db` with deadlines up to `now_ms`, for about `lines` lines of the hashes' tables or until none is due;
// returns how many. Counted, told of as "hexpired", and recorded as HDEL (Keyspace::deletions()); a hash that loses its last
// field goes. Keys that have expired themselves are left to Db::ExpireSome. `db` is one of `keyspace`.
size_t ExpireFieldsSome(Keyspace& keyspace, Db& db, const config::DataOptions& options,
                        int64_t now_ms, size_t lines);

// Returns a hash with such fields, expired or not; null: there is none. Dies with the next change.
const Entry* FindTimedHash(const Keyspace& keyspace);

}  // namespace norn
