#include "engine/config/cluster_secrets.h"

#include <utility>

#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/config/validate.h"

namespace norn::config {
namespace {

absl::Status BadSecretFile(std::string_view why) {
  return absl::InvalidArgumentError("cluster-secret-file: " + std::string(why));
}

// Blanks around a secret and empty lines are passed over.
absl::StatusOr<std::vector<std::string>> SecretsInFile(const Options& options,
                                                       std::string_view bytes) {
  constexpr std::string_view kAround = " \t\n";
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return BadSecretFile(MessageOf(text.status()));
  std::vector<std::string> secrets;
  for (size_t at = text->find_first_not_of(kAround); at != std::string::npos;) {
    const size_t end = text->find('\n', at);
    std::string line = text->substr(at, end - at);
    line.resize(line.find_last_not_of(kAround) + 1);
    const std::string why = CheckClusterSecret(options, line);
    if (!why.empty()) return BadSecretFile(why);
    secrets.push_back(std::move(line));
    at = text->find_first_not_of(kAround, end);
  }
  if (secrets.empty() || secrets.size() > 2) return BadSecretFile("it must have one or two lines");
  return secrets;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ClusterSecrets(const Options& options,
                                                        std::string_view file_bytes) {
  std::vector<std::string> secrets;
  if (!options.cluster_secret.empty()) secrets.push_back(options.cluster_secret);
  if (!options.cluster_secret_previous.empty()) {
    if (secrets.empty()) {
      return absl::InvalidArgumentError("cluster-secret-previous needs cluster-secret");
    }
    secrets.push_back(options.cluster_secret_previous);
  }
  if (!options.cluster_secret_file.empty()) {
    if (!secrets.empty()) return BadSecretFile("cluster-secret is set too");
    absl::StatusOr<std::vector<std::string>> read = SecretsInFile(options, file_bytes);
    if (!read.ok()) return read;
    secrets = *std::move(read);
  }
  if (secrets.size() == 2 && secrets[0] == secrets[1]) secrets.pop_back();
  if (secrets.empty() && (!options.cluster_name.empty() || !options.cluster_seeds.empty())) {
    return absl::InvalidArgumentError("cluster-name and cluster-seeds need cluster-secret");
  }
  return secrets;
}

}  // namespace norn::config
