#pragma once
// What all connections of a node share: certificates, keys, trusted CAs, protocols, ciphers. Never changed: new files or options
// make a new one, and connections that began with the old one keep it.

#include <openssl/types.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/time.h"
#include "engine/config/options.h"
#include "engine/env/entropy.h"
#include "engine/tls/materials.h"

namespace norn::tls {

struct Certificate {
  std::string serial = {};  // hexadecimal; empty: there is none
  int64_t begins_unix_s = 0;
  int64_t expires_unix_s = 0;
};

class Context {
 public:
  // InvalidArgument: names the option, its file where it has one, and the reason.
  static absl::StatusOr<std::shared_ptr<const Context>> Make(const config::Options& options,
                                                             const Materials& materials,
                                                             env::Entropy& entropy);

  // For connections that are made to one server outside the cluster. They show no certificate. The server's must be of a CA in `ca`,
  // the text of the file `ca_path`, and name `host`, a DNS name or an IP address. InvalidArgument: the text has no certificate.
  static absl::StatusOr<std::shared_ptr<const Context>> MakeForHost(const std::string& host,
                                                                    const std::string& ca_path,
                                                                    const std::string& ca,
                                                                    env::Entropy& entropy);

  // Whether the certificates that this node shows are valid now: a peer that checks them would refuse all connections. InvalidArgument:
  // names the option, the file and since or until when it is not. CAs are not asked, as files of them hold some that have expired.
  absl::Status CheckDates(const config::Options& options, int64_t now_unix_s) const;

  SSL_CTX* for_accepted() const { return accepted_.get(); }
  SSL_CTX* for_made() const { return made_.get(); }  // connections to other servers

  const std::string& server_name() const {
    return server_name_;
  }  // that they ask for (SNI); may be empty

  const Certificate& server() const { return server_; }
  const Certificate& alt() const { return alt_; }
  const Certificate& client() const { return client_; }
  const Certificate& ca() const { return ca_; }  // the first of them to expire

 private:
  struct Free {
    void operator()(SSL_CTX* context) const;
  };
  using Handle = std::unique_ptr<SSL_CTX, Free>;
  struct Side;

  Context() = default;
  static absl::StatusOr<Handle> MakeSide(const config::Options& options, const Side& side,
                                         const Materials& materials, Context* context);

  Handle accepted_;
  Handle made_;
  std::string server_name_;
  Certificate server_;
  Certificate alt_;
  Certificate client_;
  Certificate ca_;
};

}  // namespace norn::tls
