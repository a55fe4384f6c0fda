#pragma once
// Issues certificates for simulated nodes and clients. Equal arguments give equal bytes: keys are Ed25519, whose signatures draw nothing.

#include <array>
#include <cstdint>
#include <string>

#include "engine/env/entropy.h"

namespace norn::tls {

struct Credential {
  std::string name;  // the common name
  std::array<unsigned char, 32> secret{};
  std::string key_pem;
  std::string certificate_pem;
};

struct Validity {
  int64_t begins_unix_s = 0;
  int64_t expires_unix_s = 0;
};

// Makes a key and its certificate, signed by `ca`; with null, those of a CA, which signs its own. The name is made from `serial`.
// `hosts`: its alternative names, such as "IP:10.0.0.2,DNS:api"; empty: none.
Credential Issue(const Credential* ca, int64_t serial, Validity validity, env::Entropy& entropy,
                 const std::string& hosts = "");

}  // namespace norn::tls
