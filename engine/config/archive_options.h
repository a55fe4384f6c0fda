#pragma once
// The part of Options about the archive and S3. table.cc has the names and the defaults.

#include <cstdint>
#include <string>

namespace norn::config {

struct ArchiveOptions {
  bool operator==(const ArchiveOptions&) const = default;

  std::string archive_url;  // empty: this node archives nothing
  int64_t archive_interval_ms = 0;
  int64_t archive_mark_interval_ms = 0;  // 0: no automatic marks
  int64_t archive_keep_s = 0;            // 0: nothing is removed
  int64_t archive_buffer_bytes = 0;
  std::string archive_key_file;
  std::string s3_endpoint;
  std::string s3_region;
  bool s3_path_style = false;
  std::string s3_ca_cert_file;
  std::string s3_access_key;
  std::string s3_secret_key;
  std::string s3_session_token;
  std::string s3_credentials_file;
  std::string s3_web_identity_file;
  std::string s3_role;
  std::string s3_token_service;
  std::string s3_profile;
  std::string s3_container_url;
  std::string s3_container_host;
  std::string s3_container_token;
  std::string s3_container_token_file;
  std::string s3_metadata_service;
  std::string s3_server_side_encryption;
  std::string s3_kms_key;
  std::string s3_proxy;
  int64_t s3_connections = 0;
};

}  // namespace norn::config
