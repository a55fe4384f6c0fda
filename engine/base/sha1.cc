#include "engine/base/sha1.h"

// The one-shot SHA1() would load OpenSSL's providers at the first script, which makes more than 2 MB resident.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

namespace norn {

Sha1Digest Sha1(std::string_view bytes) {
  Sha1Digest digest;
  SHA_CTX context;
  SHA1_Init(&context);
  SHA1_Update(&context, bytes.data(), bytes.size());
  SHA1_Final(digest.data(), &context);
  return digest;
}

}  // namespace norn
