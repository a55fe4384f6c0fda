#pragma once
// What a node's files, flags and variables say about the things that a record can hold, in a form that can be compared with records.
//
// A user has two parts, so that a change of its rights in a file does not bring back that file's passwords.
//
// Pure.

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/acl/users.h"
#include "engine/config/config.h"
#include "engine/shared_config/state.h"

namespace norn::shared_config {

// The order is stored.
enum class Part : uint8_t { kPasswords, kRights, kRole, kOption };

struct RecordKey {
  auto operator<=>(const RecordKey&) const = default;

  Kind kind = Kind::kUser;
  std::string name = {};
};

struct PartKey {
  auto operator<=>(const PartKey&) const = default;
  RecordKey record() const;

  Part part = Part::kPasswords;
  std::string name = {};
};

// The rules of users and roles, and the values of the shared options that are not at their default.
using FileValues = std::map<PartKey, std::string>;

void AddUserValues(const acl::Users& users, const acl::Roles& roles, const acl::Rulebook& book,
                   FileValues* values);
void AddOptionValues(const config::Options& options, FileValues* values);
// Returns that part of a record, as FileValues would have it. Nullopt: it would have none, or this node cannot read the record.
std::optional<std::string> PartOfRecord(const PartKey& key, const Record& record,
                                        const config::Config& config, const acl::Rulebook& book);

// With requirepass-overrides-shared, the default user's record has a stamp: a fingerprint of the passwords that were configured when it
// was made. The stamp has the form of one more password hash, which no known password has. Other users stay as they are.
acl::User WithPasswordStamp(acl::User user, const config::Options& options,
                            const acl::Rulebook& book);
acl::User WithoutPasswordStamp(acl::User user, const acl::Rulebook& book);
// Tells whether the default user of a record needs no password, or has the stamp of other passwords than those of `options`.
bool HasOtherStamp(const acl::User& stored, const config::Options& options);

}  // namespace norn::shared_config
