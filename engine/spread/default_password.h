#pragma once
// requirepass-overrides-shared: whether the default user has the passwords of its shared record, or those of the node's configuration.
//
// The later change wins. A record is stamped with a fingerprint of the requirepass that was configured when it was made, and a node
// whose requirepass is another one uses its own. A record without a stamp may be older or newer, so the passwords of both are valid.
//
// The stamp has the form of one more password hash, which no known password has. So earlier releases can read the record.
//
// Pure.

#include "engine/acl/users.h"
#include "engine/config/options.h"

namespace norn::spread {

// Returns the user that is to be stored. Other users than the default one stay as they are, here and below.
acl::User WithPasswordStamp(acl::User user, const config::Options& options,
                            const acl::Rulebook& book);
// Returns the user that is in force on this node for a stored one. The result has no stamp.
acl::User WithValidPasswords(acl::User stored, const config::Options& options,
                             const acl::Rulebook& book);

}  // namespace norn::spread
