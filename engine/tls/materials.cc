#include "engine/tls/materials.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string_view>

#include "engine/base/status.h"

namespace norn::tls {
namespace {

// Of certificates, keys and whole bundles of CAs; a path to something else, a log say, must not fill the memory.
constexpr uint64_t kFileBytesMax = 16 << 20;

absl::Status ReadFile(env::Disk& disk, std::string_view option, const std::string& path,
                      std::string* text) {
  if (path.empty()) return absl::OkStatus();
  const auto refuse = [&](std::string_view reason) {
    return absl::InvalidArgumentError(
        fmt::format("Failed to load {} '{}': {}", option, path, reason));
  };
  auto file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return refuse(MessageOf(file.status()));
  const auto size = (*file)->Size();
  if (!size.ok()) return refuse(MessageOf(size.status()));
  if (*size > kFileBytesMax) return refuse("it is too large to hold certificates or a key");
  text->resize(*size);
  const auto read = (*file)->Read(0, {text->data(), text->size()});
  if (!read.ok()) return refuse(MessageOf(read.status()));
  text->resize(*read);
  return text->empty() ? refuse("it is empty") : absl::OkStatus();
}

// "9d66eef0.0": the name under which OpenSSL finds a CA in a folder.
bool IsHashName(std::string_view name) {
  constexpr size_t kHashChars = 8;
  constexpr std::string_view kHex = "0123456789abcdef";
  constexpr std::string_view kDigits = "0123456789";
  return name.size() > kHashChars + 1 && name[kHashChars] == '.' &&
         name.substr(0, kHashChars).find_first_not_of(kHex) == name.npos &&
         name.substr(kHashChars + 1).find_first_not_of(kDigits) == name.npos;
}

// Valkey: trusts what has a hash as its name, and nothing else that may lie in the folder. So does norn; but a folder without such
// files, which would let nobody in, is a mistake.
absl::Status ReadFolder(env::Disk& disk, const std::string& path, std::vector<std::string>* texts) {
  if (path.empty()) return absl::OkStatus();
  const auto names = disk.List(path);
  if (!names.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("Failed to load tls-ca-cert-dir '{}': {}", path, MessageOf(names.status())));
  }
  for (const std::string& name : *names) {
    if (!IsHashName(name)) continue;
    const absl::Status read =
        ReadFile(disk, "tls-ca-cert-dir", path + "/" + name, &texts->emplace_back());
    if (!read.ok()) return read;
  }
  if (!texts->empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("Failed to load tls-ca-cert-dir '{}': no certificate there is named by its hash "
                  "(openssl rehash makes such names)",
                  path));
}

absl::Status CheckOptions(const config::Options& o) {
  if (o.tls_cert_file.empty()) return absl::InvalidArgumentError("No tls-cert-file configured!");
  if (o.tls_key_file.empty()) return absl::InvalidArgumentError("No tls-key-file configured!");
  if (o.tls_client_cert_file.empty() != o.tls_client_key_file.empty()) {
    return absl::InvalidArgumentError(
        "tls-client-cert-file and tls-client-key-file must be configured together");
  }
  if (o.tls_alt_cert_file.empty() != o.tls_alt_key_file.empty()) {
    return absl::InvalidArgumentError(
        "tls-alt-cert-file and tls-alt-key-file must be configured together");
  }
  const bool checks_peers =
      o.tls_auth_clients != config::TlsAuthClients::kNo || o.tls_cluster || o.tls_replication;
  if (checks_peers && o.tls_ca_cert_file.empty() && o.tls_ca_cert_dir.empty()) {
    return absl::InvalidArgumentError(
        "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster, "
        "tls-replication or tls-auth-clients are enabled!");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Materials> ReadMaterials(env::Disk& disk, const config::Options& options) {
  if (absl::Status complete = CheckOptions(options); !complete.ok()) return complete;
  Materials found;
  struct Wanted {
    std::string_view option;
    const std::string& path;
    std::string* text;
  };
  const Wanted all[] = {
      {"tls-cert-file", options.tls_cert_file, &found.certificate},
      {"tls-key-file", options.tls_key_file, &found.key},
      {"tls-alt-cert-file", options.tls_alt_cert_file, &found.alt_certificate},
      {"tls-alt-key-file", options.tls_alt_key_file, &found.alt_key},
      {"tls-client-cert-file", options.tls_client_cert_file, &found.client_certificate},
      {"tls-client-key-file", options.tls_client_key_file, &found.client_key},
      {"tls-dh-params-file", options.tls_dh_params_file, &found.dh_params},
      {"tls-ca-cert-file", options.tls_ca_cert_file, &found.ca}};
  for (const Wanted& wanted : all) {
    const absl::Status read = ReadFile(disk, wanted.option, wanted.path, wanted.text);
    if (!read.ok()) return read;
  }
  const absl::Status folder = ReadFolder(disk, options.tls_ca_cert_dir, &found.ca_folder);
  if (!folder.ok()) return folder;
  return found;
}

}  // namespace norn::tls
