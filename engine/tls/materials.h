#pragma once
// The files that the tls-* options name, as they are on disk. Read as a whole, so that a change of any of them is seen by
// comparing.

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/config/options.h"
#include "engine/env/disk.h"

namespace norn::tls {

struct Materials {
  std::string certificate = {};
  std::string key = {};
  std::string alt_certificate = {};  // empty, with its key: there is no second one
  std::string alt_key = {};
  std::string client_certificate =
      {};  // empty, with its key: the two above serve for connections made here too
  std::string client_key = {};
  std::string dh_params = {};
  std::string ca = {};
  std::vector<std::string> ca_folder = {};  // files of tls-ca-cert-dir, by name

  bool operator==(const Materials&) const = default;
};

// Whether these options need certificates at all.
inline bool IsWanted(const config::Options& options) {
  return options.tls_port != 0 || options.tls_replication || options.tls_cluster ||
         (options.endpoint_tls && (options.endpoint_port != 0 || options.endpoint_read_port != 0));
}

// InvalidArgument: an option that is missing, or a file that cannot be read; the message names it and the reason. Parks.
absl::StatusOr<Materials> ReadMaterials(env::Disk& disk, const config::Options& options);

}  // namespace norn::tls
