#pragma once
// ObjectStore: named objects that are written whole, in a directory or a bucket.
//
// A name is a relative path of letters, digits and "._-/". Calls come from fibers of one executor, and park.
// Unavailable: a later call may succeed. The message of an error names the store.

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace norn::net::store {

class ObjectStore {
 public:
  // Gets a name without its directory, and returns whether to go on. It may call the store.
  using Visit = absl::FunctionRef<bool(std::string_view name)>;
  using Work = absl::FunctionRef<absl::Status(size_t index)>;

  virtual ~ObjectStore() = default;

  // Atomic, and durable once it returns Ok. After an error the object may exist, or appear later.
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;
  // NotFound: there is no such object. DataLoss: it exists, but the store cannot serve it.
  virtual absl::StatusOr<std::string> Get(const std::string& name) = 0;
  // Visits the names in `directory` that are greater than `after`, ascending. A subdirectory shows as its name, or as the
  // paths of its objects.
  virtual absl::Status List(const std::string& directory, std::string_view after, Visit visit) = 0;
  // Ok also if there is no such object.
  virtual absl::Status Remove(const std::string& name) = 0;

  // Get for only the first `bytes` of an object, or all of a shorter one. Requires bytes > 0.
  virtual absl::StatusOr<std::string> Peek(const std::string& name, size_t bytes) {
    absl::StatusOr<std::string> whole = Get(name);
    if (whole.ok() && whole->size() > bytes) whole->resize(bytes);
    return whole;
  }

  // How many calls are worth making at once.
  virtual size_t parallelism() const { return 1; }
  // Runs work(0) to work(count - 1), so many at once. Returns the first error, after which no more are started.
  virtual absl::Status ForEach(size_t count, Work work) {
    absl::Status status;
    for (size_t i = 0; i < count && status.ok(); ++i) status = work(i);
    return status;
  }
  // Closes the connections that only parallel calls need.
  virtual void CloseSpareConnections() {}
};

}  // namespace norn::net::store
