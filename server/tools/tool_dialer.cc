#include "server/tools/tool_dialer.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <utility>

#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/tls/client_context.h"
#include "engine/tls/stream.h"
#include "net/wire/address_text.h"

namespace norn::server {
namespace {

std::string VariableOr(const char* name, std::string_view fallback) {
  const char* const value = std::getenv(name);
  return std::string(value != nullptr && *value != '\0' ? value : fallback);
}

std::string PasswordInVariable() {
  return VariableOr("VALKEYCLI_AUTH", VariableOr("REDISCLI_AUTH", ""));
}

std::string SystemCaFile() {
  return VariableOr("SSL_CERT_FILE", config::Defaults().s3_ca_cert_file);
}

// Returns the base64 text of each certificate in a PEM file, and none if the file cannot be read.
std::set<std::string> CertificatesInFile(const std::string& path) {
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(path, unknown)) return {};
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  std::vector<std::string> parts = absl::StrSplit(text.str(), "-----");
  std::set<std::string> certificates;
  for (size_t i = 1; i < parts.size(); ++i) {
    if (!parts[i - 1].starts_with("BEGIN ") || !parts[i - 1].ends_with("CERTIFICATE")) continue;
    std::erase_if(parts[i], [](char c) { return c <= ' '; });
    certificates.insert(parts[i]);
  }
  return certificates;
}

// Returns true if the file has one of the system's CAs, or so many CAs that it is probably the bundle of another system.
bool MayHavePublicCas(const std::string& path) {
  constexpr size_t kBundleSizeMin = 10;
  const std::set<std::string> given = CertificatesInFile(path);
  if (given.size() >= kBundleSizeMin) return true;
  std::set<std::string> system = CertificatesInFile(config::Defaults().s3_ca_cert_file);
  system.merge(CertificatesInFile(SystemCaFile()));
  return std::ranges::any_of(given,
                             [&system](const std::string& ca) { return system.contains(ca); });
}

bool MayBeEndpoint(std::string_view address, const config::Options& options) {
  const auto is_port = [address](int64_t port) {
    return address.ends_with(fmt::format(":{}", port));
  };
  return options.endpoint_port == 0 || is_port(options.endpoint_port) ||
         is_port(options.endpoint_read_port);
}

}  // namespace

ToolDialer::ToolDialer(env::Env& env, const config::Config& config, const ToolLogin& login)
    : env_(env),
      config_(config),
      login_(login),
      tls_options_(config.options),
      turns_(env.executor()) {
  config::Options& options = tls_options_;
  nodes_use_tls_ = login.tls || options.tls_cluster || options.tls_replication ||
                   std::ranges::any_of(login.servers, &ServerUrl::tls);
  if (!login.ca_file.empty()) {
    options.tls_ca_cert_file = login.ca_file;
    options.tls_ca_cert_dir.clear();
  }
  if (!login.cert_file.empty()) {
    options.tls_cert_file = login.cert_file;
    options.tls_key_file = login.key_file;
    options.tls_client_cert_file = options.tls_client_key_file = "";
    options.tls_alt_cert_file = options.tls_alt_key_file = "";
  }
  const bool names_no_ca = options.tls_ca_cert_file.empty() && options.tls_ca_cert_dir.empty();
  if (names_no_ca) options.tls_ca_cert_file = SystemCaFile();
  checks_names_ = names_no_ca || (!login.ca_file.empty() && MayHavePublicCas(login.ca_file));
}

absl::Status ToolDialer::Prepare() {
  if (login_.servers.empty()) return absl::InvalidArgumentError("the address must come first");
  for (const ServerUrl& server : login_.servers) {
    const std::optional<net::Credentials> given = GivenLogin(server);
    if (!given || !given->password.empty()) continue;
    return absl::InvalidArgumentError("a user needs a password: give -a, or set VALKEYCLI_AUTH");
  }
  if (login_.cert_file.empty() != login_.key_file.empty()) {
    return absl::InvalidArgumentError("--cert and --key must be given together");
  }
  for (const ServerUrl& server : login_.servers) {
    if (UsesTls(server.address)) return ContextFor(net::HostOfAddress(server.address)).status();
  }
  if (login_.ca_file.empty() && login_.cert_file.empty()) return absl::OkStatus();
  // Otherwise the password would travel in clear text, against the operator's intent.
  return absl::InvalidArgumentError("--cacert and --cert need --tls or a rediss:// address");
}

// Returns the command line's login for one address, if it has one. Flags win over the parts of a URL.
// NAME@ without a colon is the user if -a or the variable gives a password, and otherwise the password.
std::optional<net::Credentials> ToolDialer::GivenLogin(const ServerUrl& server) const {
  if (server.password_may_be_user && login_.user.empty()) {
    std::string password = login_.password.value_or(PasswordInVariable());
    if (!password.empty()) {
      return net::Credentials{.user = server.password.value_or(""),
                              .password = std::move(password)};
    }
  }
  net::Credentials given{.user = login_.user.empty() ? server.user : login_.user,
                         .password = login_.password.value_or(server.password.value_or(""))};
  if (given == net::Credentials()) return std::nullopt;
  if (given.password.empty()) given.password = PasswordInVariable();
  return given;
}

std::vector<net::Credentials> ToolDialer::Logins(const ServerUrl& server) const {
  if (const std::optional<net::Credentials> given = GivenLogin(server)) {
    // The variable may be set for another server, so the URL's word is also tried as the password.
    if (server.password_may_be_user && !login_.password && given->user == server.password) {
      return {*given, {.password = given->user}};
    }
    return {*given};
  }
  std::vector<net::Credentials> logins;
  const config::Options& options = config_.options;
  if (!options.requirepass.empty()) logins.push_back({.password = options.requirepass});
  if (!options.primaryauth.empty()) logins.push_back(net::NodeCredentials(options));
  if (std::string password = PasswordInVariable(); !password.empty()) {
    logins.push_back({.password = std::move(password)});
  }
  return logins;
}

net::Credentials ToolDialer::SingleLogin() const {
  if (!GivenLogin(login_.servers.front()) && !config_.options.primaryauth.empty()) {
    return net::NodeCredentials(config_.options);
  }
  const std::vector<net::Credentials> logins = Logins(login_.servers.front());
  return logins.empty() ? net::Credentials() : logins.front();
}

net::Dialer ToolDialer::ForLinks(const ServerUrl& server) {
  net::Dialer dialer;
  dialer.connect = [this](std::string_view address, Instant deadline) {
    return Connect(address, deadline);
  };
  dialer.credentials = Logins(server);
  for (const ServerUrl& named : login_.servers) dialer.named_addresses.push_back(named.address);
  for (const config::Directive& rename : config_.renames) {
    if (!rename.words[2].empty()) dialer.renames[Lower(rename.words[1])] = rename.words[2];
  }
  return dialer;
}

// With endpoint-tls alone, only the given address speaks TLS, as on the servers.
bool ToolDialer::UsesTls(std::string_view address) const {
  if (nodes_use_tls_) return true;
  return tls_options_.endpoint_tls && address == login_.servers.front().address &&
         MayBeEndpoint(address, tls_options_);
}

absl::StatusOr<std::shared_ptr<const tls::Context>> ToolDialer::ContextFor(
    const std::string& host) {
  if (const auto found = contexts_.find(host); found != contexts_.end()) return found->second;
  auto context = tls::MakeClientContext(env_, tls_options_, host, checks_names_);
  if (context.ok()) contexts_.emplace(host, *context);
  return context;
}

absl::StatusOr<std::unique_ptr<env::Stream>> ToolDialer::Connect(std::string_view address,
                                                                 Instant deadline) {
  if (!UsesTls(address)) return env_.network().Connect(address, deadline);
  const std::string host = net::HostOfAddress(address);
  auto stream = ConnectWithTls(address, host, deadline);
  const bool is_given = std::ranges::count(login_.servers, address, &ServerUrl::address) > 0;
  if (is_given || !checks_names_ || !absl::IsFailedPrecondition(stream.status())) return stream;
  // Nodes are discovered by IP address, while their certificates often have only the name that the operator gave.
  const std::string given_host = net::HostOfAddress(login_.servers.front().address);
  return given_host == host ? std::move(stream) : ConnectWithTls(address, given_host, deadline);
}

absl::StatusOr<std::unique_ptr<env::Stream>> ToolDialer::ConnectWithTls(std::string_view address,
                                                                        const std::string& host,
                                                                        Instant deadline) {
  const auto context = ContextFor(host);
  if (!context.ok()) return context.status();
  auto transport = env_.network().Connect(address, deadline);
  if (!transport.ok()) return transport;
  auto stream =
      std::make_unique<tls::Stream>(env_, **context, *std::move(transport),
                                    tls::Stream::Side::kMade, tls::Stream::PeerCheck::kRequired);
  const absl::Status agreed = stream->Handshake(turns_, deadline);
  if (agreed.ok()) return stream;
  if (absl::IsDeadlineExceeded(agreed)) {
    return absl::FailedPreconditionError(
        fmt::format("{}: TLS handshake: {}. Does this port use TLS?", address, MessageOf(agreed)));
  }
  const std::string_view hint = login_.ca_file.empty()
                                    ? " (for a CA of your own, give --cacert FILE)"
                                    : " (--cacert has a CA of the system, or many CAs, so the "
                                      "certificate must name the host)";
  const bool has_hint = checks_names_ && absl::IsPermissionDenied(agreed);
  return absl::FailedPreconditionError(
      fmt::format("{}: TLS handshake: {}{}", address, MessageOf(agreed), has_hint ? hint : ""));
}

}  // namespace norn::server
