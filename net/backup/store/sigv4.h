#pragma once
// AWS Signature Version 4 for S3, with the signature in the header Authorization and the hash of the whole body. Pure.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace norn::net::store {

struct S3Keys {
  bool operator==(const S3Keys&) const = default;

  std::string access_key = {};
  std::string secret_key = {};
  std::string session_token = {};  // empty: the keys are not temporary
};

struct SignedParts {
  std::string_view method;
  std::string_view host;
  std::string_view path;   // encoded
  std::string_view query;  // as CanonicalQuery returns it
  std::string_view body_sha256;
  std::string_view region;
  int64_t unix_s = 0;
  std::map<std::string, std::string> more_headers = {};  // by their names in lower case
};

// Returns the parameters sorted and encoded. Requires names that need no encoding.
std::string CanonicalQuery(const std::map<std::string, std::string>& parameters);

// Returns the signed headers, Host among them, and Authorization, each with its CR LF.
std::string SignedHeaders(const SignedParts& request, const S3Keys& keys);

}  // namespace norn::net::store
