#pragma once
// Whether a user may run a command line: the rules of engine/acl, asked about the commands of this table.

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/acl/catalog.h"
#include "engine/acl/user.h"
#include "engine/base/ids.h"
#include "engine/command/command.h"
#include "engine/command/table.h"
#include "engine/config/fwd.h"

namespace norn {

// The table as rules see it. Commands of Valkey that norn does not have are known by name, so that files which mention them load.
const acl::Catalog& AclCatalog();
acl::Rulebook RulebookOf(const config::Options& options, const acl::Roles* roles = nullptr);

using KeyPositions = absl::InlinedVector<KeyPosition, 8>;
// As FindKeys, but where the words break one specification the keys of the others are found all the same: a command that will
// fail for its syntax may be let through, one that will run may not.
KeyPositions FindKeysForAccess(const CommandSpec& command, std::span<const std::string_view> words);

// A command line of a client that is in database `db` of `databases`.
struct CommandLineOf {
  const CommandSpec& spec;
  std::span<const std::string_view> words;
  uint32_t db = 0;
  uint32_t databases = 0;
};

// Most command lines touch one key, and the first rules of their user allow it. False: CheckAccess has to decide.
bool AllowedAtOnce(const acl::User& user, const CommandSpec& spec,
                   std::span<const std::string_view> words);
// THE question; allocates nothing for commands with few keys. Session::unrestricted says where it need not be asked.
acl::Verdict CheckAccess(const acl::User& user, const CommandLineOf& line);
// Allowed, and by rules that let it read every key: what BY and GET of SORT need.
bool MayReadEveryKey(const acl::User& user, const CommandLineOf& line);

// What a refused client is told, behind "NOPERM ". Requires: !verdict.allowed().
std::string DenialText(const acl::User& user, const CommandLineOf& line, acl::Verdict verdict);
// The same for ACL DRYRUN, which names the key or channel.
std::string DenialDetails(const acl::User& user, const CommandLineOf& line, acl::Verdict verdict);
// What ACL LOG calls it.
std::string_view DeniedObject(const CommandLineOf& line, acl::Verdict verdict);

}  // namespace norn
