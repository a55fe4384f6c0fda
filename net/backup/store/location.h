#pragma once
// Where objects are kept: "s3://BUCKET/PREFIX" at the option s3-endpoint, or the path of a directory.

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/config/options.h"
#include "engine/env/env.h"
#include "net/backup/store/object_store.h"

namespace norn::net::store {

inline bool IsS3Url(std::string_view url) { return url.starts_with("s3://"); }

// InvalidArgument: the URL is malformed, or the options lack something that it needs. Contacts nothing.
absl::Status CheckLocation(std::string_view url, const config::Options& options);

// `patience`: for how long a call repeats requests that fail. Requires CheckLocation. Never parks.
std::unique_ptr<ObjectStore> OpenStore(env::Env& env, const std::string& url,
                                       const config::Options& options, Duration patience);

}  // namespace norn::net::store
