#include "engine/tls/client_context.h"

#include <fmt/format.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <cstdint>

#include "engine/base/status.h"
#include "engine/tls/materials.h"

namespace norn::tls {
namespace {

using ContextOrError = absl::StatusOr<std::shared_ptr<const Context>>;

absl::StatusOr<std::string> ReadCaFile(env::Disk& disk, const std::string& path) {
  constexpr uint64_t kBytesMax = 16 << 20;
  const auto file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  const absl::StatusOr<uint64_t> size = (*file)->Size();
  if (!size.ok()) return size.status();
  if (*size > kBytesMax) return absl::InvalidArgumentError("the file is too large");
  std::string text(*size, '\0');
  const auto read = (*file)->Read(0, {text.data(), text.size()});
  if (!read.ok()) return read.status();
  text.resize(*read);
  return text;
}

ContextOrError WithoutCertificate(env::Env& env, const std::string& ca_path,
                                  const std::string& host) {
  const absl::StatusOr<std::string> ca = ReadCaFile(env.disk(), ca_path);
  if (ca.ok()) return Context::MakeForHost(host, ca_path, *ca, env.entropy());
  return absl::InvalidArgumentError(
      fmt::format("Failed to load the CA '{}': {}", ca_path, MessageOf(ca.status())));
}

ContextOrError WithCertificate(env::Env& env, const config::Options& options) {
  const absl::StatusOr<Materials> materials = ReadMaterials(env.disk(), options);
  if (!materials.ok()) return materials.status();
  ContextOrError context = Context::Make(options, *materials, env.entropy());
  if (!context.ok()) return context;
  const absl::Status valid = (*context)->CheckDates(options, env.clock().Wall().unix_s());
  return valid.ok() ? context : valid;
}

}  // namespace

ContextOrError MakeClientContext(env::Env& env, const config::Options& options,
                                 const std::string& host, bool checks_name) {
  if (host.empty()) return absl::InvalidArgumentError("the address has no host");
  const bool has_only_ca = options.tls_cert_file.empty() && options.tls_key_file.empty() &&
                           options.tls_client_cert_file.empty() && options.tls_ca_cert_dir.empty();
  ContextOrError context = has_only_ca ? WithoutCertificate(env, options.tls_ca_cert_file, host)
                                       : WithCertificate(env, options);
  if (!context.ok()) return context;
  // No connection uses the context yet, so its parameters and its server name (SNI) may still change.
  X509_VERIFY_PARAM* const check = SSL_CTX_get0_param((*context)->for_made());
  X509_VERIFY_PARAM_set1_host(check, nullptr, 0);
  X509_VERIFY_PARAM_set1_ip(check, nullptr, 0);
  const bool is_ip = X509_VERIFY_PARAM_set1_ip_asc(check, host.c_str()) == 1;
  if (!is_ip) const_cast<std::string&>((*context)->server_name()) = host;
  if (!checks_name) {
    X509_VERIFY_PARAM_set1_ip(check, nullptr, 0);
  } else if (!is_ip && X509_VERIFY_PARAM_set1_host(check, host.data(), host.size()) != 1) {
    return absl::InvalidArgumentError(fmt::format("'{}' is no host name", host));
  }
  return context;
}

}  // namespace norn::tls
