#pragma once
// ObjectStore: named objects that are written whole, in a directory or a bucket.
//
// A name is a relative path of letters, digits and "._-/". Calls come from one fiber at a time, always of the same executor, and park.
// Unavailable: a later call may succeed. The message of an error names the store.

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace norn::net::store {

class ObjectStore {
 public:
  // Gets a name without its directory, and returns whether to go on. It may call the store.
  using Visit = absl::FunctionRef<bool(std::string_view name)>;

  virtual ~ObjectStore() = default;

  // Atomic, and durable once it returns Ok. After an error the object may exist, or appear later.
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;
  // NotFound: there is no such object.
  virtual absl::StatusOr<std::string> Get(const std::string& name) = 0;
  // Visits the names in `directory` that are greater than `after`, ascending. Requires that it has no subdirectories.
  virtual absl::Status List(const std::string& directory, std::string_view after, Visit visit) = 0;
  // Ok also if there is no such object.
  virtual absl::Status Remove(const std::string& name) = 0;
};

}  // namespace norn::net::store
