#include "server/local/node_configs.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/check.h"
#include "engine/config/path.h"
#include "engine/config/rewrite.h"
#include "net/backup/store/location.h"

namespace norn::server::local {
namespace {

struct RefusedOptions {
  std::vector<std::string_view> names;
  std::string_view why;
};

std::vector<RefusedOptions> RefusedByProvider() {
  return {
      {{"tls-port"}, "clients use endpoint-port; set endpoint-tls"},
      {{"unixsocket", "sentinel-port", "sentinel-tls-port"}, "clients use endpoint-port"},
      {{"replicaof", "cluster-witness", "endpoint-only"}, "the controller gives nodes their roles"},
      {{"cluster-secret", "cluster-secret-previous", "cluster-secret-file",
        "cluster-secret-required"},
       "it generates the secret"},
      {{"cluster-seeds", "cluster-founders", "cluster-port", "cluster-config-file",
        "cluster-announce-ip", "cluster-announce-port", "cluster-announce-tls-port",
        "cluster-announce-bus-port", "cluster-announce-hostname", "cluster-announce-human-nodename",
        "cluster-announce-client-ipv4", "cluster-announce-client-ipv6",
        "cluster-announce-client-port", "cluster-announce-client-tls-port", "replica-announce-ip",
        "replica-announce-port"},
       "it chooses the names, addresses and files of its nodes"},
  };
}

// Where certificates keep clients out, a node's port in clear text would let them in.
bool NodesSpeakTls(const config::Options& options) {
  return options.tls_cluster || options.tls_replication ||
         (options.endpoint_tls && options.tls_auth_clients == config::TlsAuthClients::kYes);
}

void JoinLocalCluster(const Wiring& wiring, PortPair ports, config::Options* options) {
  const bool tls = NodesSpeakTls(*options);
  options->port = tls ? 0 : ports.client;
  options->tls_port = tls ? ports.client : 0;
  options->tls_cluster = options->tls_replication = tls;
  options->bind = {std::string(kLoopback)};
  options->bind_source_addr.clear();
  options->cluster_enabled = true;
  options->cluster_port = ports.bus;
  options->cluster_secret_file = config::PathFrom(options->dir, kSecretFile);
  options->cluster_seeds = {fmt::format("{}:{}", kLoopback, wiring.first_bus_port),
                            fmt::format("{}:{}", kLoopback, wiring.parent_bus_port)};
  options->cluster_founders = wiring.founded ? 0 : 1;
  options->elastic_provider_address = fmt::format("{}:{}", kLoopback, wiring.provider_port);
}

// A node has another working directory.
void MakePathsAbsolute(config::Options* options) {
  for (std::string* path :
       {&options->aclfile, &options->tls_cert_file, &options->tls_key_file,
        &options->tls_alt_cert_file, &options->tls_alt_key_file, &options->tls_client_cert_file,
        &options->tls_client_key_file, &options->tls_dh_params_file, &options->tls_ca_cert_file,
        &options->tls_ca_cert_dir, &options->archive_key_file, &options->s3_ca_cert_file,
        &options->s3_credentials_file, &options->s3_web_identity_file,
        &options->s3_container_token_file}) {
    if (!path->empty()) *path = config::PathFrom(options->dir, *path);
  }
  if (!options->archive_url.empty() && !net::store::IsS3Url(options->archive_url)) {
    options->archive_url = config::PathFrom(options->dir, options->archive_url);
  }
}

void DropWhatOnlyTheParentHas(config::Options* options) {
  const config::Options& defaults = config::Defaults();
  options->endpoint_port = options->endpoint_read_port = options->metrics_port = 0;
  options->endpoint_tls = options->daemonize = options->syslog_enabled = false;
  options->endpoint_bind.clear();
  options->pidfile.clear();
  options->supervised = config::Supervised::kNo;
  // The parent reads the log.
  options->log_format = defaults.log_format;
  options->log_timestamp_format = defaults.log_timestamp_format;
}

}  // namespace

bool IsParent(const config::Options& options) {
  return options.elastic_provider == config::ElasticProvider::kLocal &&
         options.elastic_provider_address.empty();
}

absl::Status CheckParentOptions(const config::Options& options) {
  if (!options.elastic_shards.on()) {
    return absl::InvalidArgumentError("elastic-provider local needs elastic-shards, such as 1..8");
  }
  if (options.endpoint_port == 0) {
    return absl::InvalidArgumentError(
        "elastic-provider local needs endpoint-port: clients reach the cluster there");
  }
  for (const RefusedOptions& refused : RefusedByProvider()) {
    for (const std::string_view name : refused.names) {
      const config::Row* const row = config::FindOption(name);
      CHECK(row != nullptr);
      if (config::Format(*row, options) == config::Format(*row, config::Defaults())) continue;
      return absl::InvalidArgumentError(
          fmt::format("elastic-provider local does not take {}: {}", name, refused.why));
    }
  }
  if (options.shutdown_on_sigterm != config::Defaults().shutdown_on_sigterm &&
      (options.shutdown_on_sigterm & config::kShutdownSafe) != 0) {
    return absl::InvalidArgumentError(
        "elastic-provider local does not take shutdown-on-sigterm safe: no primary would stop");
  }
  return absl::OkStatus();
}

std::string NodeName(uint32_t number) { return fmt::format("{}-{}", kSetName, number); }

std::string NodeFolder(const std::string& dir, uint32_t number) {
  return config::PathFrom(dir, NodeName(number));
}

config::Config ParentConfig(config::Config user, const Wiring& wiring, PortPair ports) {
  config::Options& options = user.options;
  if (options.port != 0 && options.port != config::Defaults().port &&
      options.port != options.endpoint_port) {
    ports.client = static_cast<uint16_t>(options.port);
  }
  if (options.endpoint_bind.empty()) options.endpoint_bind = options.bind;
  JoinLocalCluster(wiring, ports, &options);
  options.endpoint_only = true;
  options.cluster_announce_human_nodename = "endpoint";
  // CONFIG REWRITE would write all this into the user's file.
  user.file.clear();
  config::Settle(options);
  return user;
}

std::string NodeConfigText(config::Config user, const Wiring& wiring, uint32_t number,
                           PortPair ports) {
  config::Options& options = user.options;
  JoinLocalCluster(wiring, ports, &options);
  MakePathsAbsolute(&options);
  DropWhatOnlyTheParentHas(&options);
  options.dir = NodeFolder(options.dir, number);
  options.logfile = config::PathFrom(options.dir, kLogFile);
  options.cluster_announce_human_nodename = NodeName(number);
  // A new shard then brings processors of its own.
  if (options.threads == 0) {
    options.threads =
        std::max<int64_t>(static_cast<int64_t>(wiring.cpus) / options.elastic_shards.most, 1);
  }
  // The controller waits for each new replica.
  if (options.repl_diskless_sync_delay == config::Defaults().repl_diskless_sync_delay) {
    options.repl_diskless_sync_delay = 0;
  }
  user.from_variables.clear();  // a node does not inherit the variables
  std::string text = config::Rewrite("", user);
  for (const config::Row& row : config::OptionTable()) {
    if (!config::IsS3Credential(row.name)) continue;
    for (const config::RewriteLine& line : config::RewriteLines(row, options)) {
      if (line.force) text += line.text + '\n';
    }
  }
  for (const std::vector<config::Directive>* lines : {&user.users, &user.renames, &user.modules}) {
    for (const config::Directive& line : *lines) text += line.text + '\n';
  }
  return text;
}

}  // namespace norn::server::local
