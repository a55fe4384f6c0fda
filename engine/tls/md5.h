#pragma once
// MD5 (RFC 1321), for protocols that use it as a checksum.

#include <openssl/evp.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/work_pace.h"

namespace norn::tls {

// Returns the 16 bytes of the digest; nullopt if OpenSSL has no MD5, as in FIPS mode. Parks if `pace` does.
inline std::optional<std::string> Md5(std::string_view bytes, WorkPace& pace) {
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(),
                                                                   EVP_MD_CTX_free);
  bool ok = EVP_DigestInit_ex(context.get(), EVP_md5(), nullptr) == 1;
  pace.InParts(bytes, [&](std::string_view piece) {
    ok = ok && EVP_DigestUpdate(context.get(), piece.data(), piece.size()) == 1;
  });
  std::string digest(16, '\0');
  auto* const out = reinterpret_cast<unsigned char*>(digest.data());
  if (!ok || EVP_DigestFinal_ex(context.get(), out, nullptr) != 1) return std::nullopt;
  return digest;
}

}  // namespace norn::tls
