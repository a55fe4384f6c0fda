#pragma once
// The timeouts and limits of requests to S3 and to the services that issue its keys.

#include <optional>
#include <string>
#include <utility>

#include "net/wire/http_client.h"

namespace norn::net::store {

inline HttpClientOptions S3HttpOptions(std::string ca_path, std::optional<HttpOrigin> proxy) {
  return {.ca_path = std::move(ca_path),
          .ca_option = "s3-ca-cert-file",
          .ca_bytes_max = uint64_t{16} << 20,
          .proxy = std::move(proxy),
          .proxy_option = "s3-proxy",
          .stall_max = Duration::Seconds(10),
          .exchange_max = Duration::Seconds(600),
          .reply_body_bytes_max = size_t{2} << 30};
}

}  // namespace norn::net::store
