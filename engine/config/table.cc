#include "engine/config/table.h"

#include "engine/config/node_timeout.h"
#include "engine/config/special.h"
#include "engine/config/validate.h"

#include <algorithm>
#include <climits>

namespace norn::config {
namespace {

constexpr int64_t kIntMax = INT32_MAX;
constexpr int64_t kIntMin = INT32_MIN;
constexpr int64_t kUintMax = UINT32_MAX;
constexpr int64_t kLongMax = INT64_MAX;
constexpr int64_t kPort = 65535;
constexpr int64_t kKb = 1024;
constexpr int64_t kMb = 1024 * kKb;
constexpr int64_t kGb = 1024 * kMb;

constexpr Kind Bool(bool Options::*field, bool initial) { return BoolKind{field, initial}; }

constexpr Kind Int(int64_t Options::*field, int64_t initial, int64_t min, int64_t max,
                   Unit unit = Unit::kNone) {
  return IntKind{field, initial, min, max, unit};
}

constexpr Kind Bytes(int64_t Options::*field, int64_t initial, int64_t min, int64_t max) {
  return IntKind{field, initial, min, max, Unit::kBytes};
}

constexpr Kind DerivedBytes(int64_t Options::*field, DerivedValue Options::*derived,
                            int64_t initial) {
  return IntKind{field, initial, 1, kLongMax, Unit::kBytes, derived};
}

constexpr Kind Uint(uint64_t Options::*field, uint64_t initial, Unit unit) {
  return UintKind{field, initial, 0, UINT64_MAX, unit};
}

constexpr Kind BytesOrShare(uint64_t Options::*field, int64_t Options::*percent) {
  return UintKind{field, 0, 0, UINT64_MAX, Unit::kBytes, percent};
}

using TextCheck = Reason (*)(const Options&, std::string_view);

constexpr Kind Text(std::string Options::*field, std::string_view initial,
                    TextCheck check = nullptr) {
  return TextKind{field, initial, false, check};
}

// A text that is absent by default: "" means unset.
constexpr Kind Unset(std::string Options::*field, TextCheck check = nullptr) {
  return TextKind{field, "", true, check};
}

template <auto kField>
int LoadEnum(const Options& options) {
  return static_cast<int>(options.*kField);
}

template <auto kField>
void StoreEnum(Options& options, int value) {
  using Value = std::remove_reference_t<decltype(options.*kField)>;
  options.*kField = static_cast<Value>(value);
}

template <auto kField, typename Value>
constexpr Kind Enum(std::span<const EnumName> names, Value initial) {
  return EnumKind{LoadEnum<kField>, StoreEnum<kField>, static_cast<int>(initial), names, false,
                  nullptr};
}

template <auto kField>
constexpr Kind Flags(std::span<const EnumName> names, Reason (*check)(int)) {
  return EnumKind{LoadEnum<kField>, StoreEnum<kField>, 0, names, true, check};
}

constexpr Kind Special(SpecialKind form, std::string_view initial) {
  form.initial = initial;
  return form;
}

template <typename Value>
constexpr EnumName Name(std::string_view name, Value value) {
  return {name, static_cast<int>(value)};
}

constexpr EnumName kPolicies[] = {Name("volatile-lru", MaxmemoryPolicy::kVolatileLru),
                                  Name("volatile-lfu", MaxmemoryPolicy::kVolatileLfu),
                                  Name("volatile-random", MaxmemoryPolicy::kVolatileRandom),
                                  Name("volatile-ttl", MaxmemoryPolicy::kVolatileTtl),
                                  Name("allkeys-lru", MaxmemoryPolicy::kAllKeysLru),
                                  Name("allkeys-lfu", MaxmemoryPolicy::kAllKeysLfu),
                                  Name("allkeys-random", MaxmemoryPolicy::kAllKeysRandom),
                                  Name("noeviction", MaxmemoryPolicy::kNoEviction),
                                  Name("volatile-adaptive", MaxmemoryPolicy::kVolatileAdaptive),
                                  Name("allkeys-adaptive", MaxmemoryPolicy::kAllKeysAdaptive)};

constexpr EnumName kFacilities[] = {
    Name("user", SyslogFacility::kUser),     Name("local0", SyslogFacility::kLocal0),
    Name("local1", SyslogFacility::kLocal1), Name("local2", SyslogFacility::kLocal2),
    Name("local3", SyslogFacility::kLocal3), Name("local4", SyslogFacility::kLocal4),
    Name("local5", SyslogFacility::kLocal5), Name("local6", SyslogFacility::kLocal6),
    Name("local7", SyslogFacility::kLocal7)};

constexpr EnumName kVerbosities[] = {
    Name("debug", Verbosity::kDebug), Name("verbose", Verbosity::kVerbose),
    Name("notice", Verbosity::kNotice), Name("warning", Verbosity::kWarning),
    Name("nothing", Verbosity::kNothing)};

constexpr EnumName kSupervisors[] = {Name("upstart", Supervised::kUpstart),
                                     Name("systemd", Supervised::kSystemd),
                                     Name("auto", Supervised::kAuto), Name("no", Supervised::kNo)};

constexpr EnumName kSplitCommands[] = {Name("auto", SplitCommands::kAuto),
                                       Name("yes", SplitCommands::kYes),
                                       Name("no", SplitCommands::kNo)};

constexpr EnumName kEventLoops[] = {Name("auto", EventLoopKind::kAuto),
                                    Name("epoll", EventLoopKind::kEpoll),
                                    Name("io_uring", EventLoopKind::kIoUring)};

constexpr EnumName kAppendSyncs[] = {Name("everysec", AppendSync::kEverySecond),
                                     Name("always", AppendSync::kAlways),
                                     Name("no", AppendSync::kNo)};

constexpr EnumName kShutdowns[] = {Name("default", 0),
                                   Name("save", kShutdownSave),
                                   Name("nosave", kShutdownNoSave),
                                   Name("now", kShutdownNow),
                                   Name("force", kShutdownForce),
                                   Name("safe", kShutdownSafe),
                                   Name("failover", kShutdownFailover)};

constexpr EnumName kDisklessLoads[] = {Name("disabled", DisklessLoad::kDisabled),
                                       Name("on-empty-db", DisklessLoad::kOnEmptyDb),
                                       Name("swapdb", DisklessLoad::kSwapDb),
                                       Name("flush-before-load", DisklessLoad::kFlushBeforeLoad)};

constexpr EnumName kTlsAuths[] = {Name("no", TlsAuthClients::kNo),
                                  Name("yes", TlsAuthClients::kYes),
                                  Name("optional", TlsAuthClients::kOptional)};

constexpr EnumName kTlsUsers[] = {Name("off", TlsUserField::kOff),
                                  Name("CN", TlsUserField::kCommonName),
                                  Name("URI", TlsUserField::kUri)};

// "relative" is an older word for "yes"; the first name of a value is the one printed.
constexpr EnumName kOomScores[] = {
    Name("no", OomScoreAdj::kNo), Name("yes", OomScoreAdj::kRelative),
    Name("relative", OomScoreAdj::kRelative), Name("absolute", OomScoreAdj::kAbsolute)};

constexpr EnumName kCompressions[] = {
    Name("no", Compression::kNo), Name("yes", Compression::kYes), Name("lzf", Compression::kLzf),
    Name("lz4", Compression::kLz4), Name("zstd", Compression::kZstd)};

constexpr EnumName kStreamCompressions[] = {
    Name("no", Compression::kNo), Name("yes", Compression::kYes), Name("lz4", Compression::kLz4),
    Name("zstd", Compression::kZstd)};

constexpr EnumName kForklessPolicies[] = {Name("require-fork", ForklessPolicy::kRequireFork),
                                          Name("prefer-forkless", ForklessPolicy::kPreferForkless)};

constexpr EnumName kNoFailovers[] = {Name("no", NoFailover::kNo), Name("yes", NoFailover::kYes),
                                     Name("if-empty", NoFailover::kIfEmpty)};

constexpr EnumName kClusterSaves[] = {Name("sync", ClusterSave::kSync),
                                      Name("best-effort", ClusterSave::kBestEffort)};

constexpr EnumName kPubsubDefaults[] = {Name("allchannels", AclPubsubDefault::kAllChannels),
                                        Name("resetchannels", AclPubsubDefault::kResetChannels)};

constexpr EnumName kVersionChecks[] = {Name("strict", RdbVersionCheck::kStrict),
                                       Name("relaxed", RdbVersionCheck::kRelaxed)};

constexpr EnumName kSanitizes[] = {Name("no", SanitizePayload::kNo),
                                   Name("yes", SanitizePayload::kYes),
                                   Name("clients", SanitizePayload::kClients)};

constexpr EnumName kProtections[] = {Name("no", ProtectedAction::kNo),
                                     Name("yes", ProtectedAction::kYes),
                                     Name("local", ProtectedAction::kLocal)};

constexpr EnumName kEndpoints[] = {Name("ip", EndpointType::kIp),
                                   Name("hostname", EndpointType::kHostname),
                                   Name("unknown-endpoint", EndpointType::kUnknown)};

constexpr EnumName kElasticProviders[] = {Name("none", ElasticProvider::kNone),
                                          Name("local", ElasticProvider::kLocal),
                                          Name("kubernetes", ElasticProvider::kKubernetes)};

constexpr EnumName kPropagationErrors[] = {
    Name("ignore", PropagationError::kIgnore), Name("panic", PropagationError::kPanic),
    Name("panic-on-replicas", PropagationError::kPanicOnReplicas)};

constexpr EnumName kSingleShardModes[] = {Name("auto", SingleShardMode::kAuto),
                                          Name("standalone", SingleShardMode::kStandalone),
                                          Name("cluster", SingleShardMode::kCluster)};
constexpr EnumName kModuleReplies[] = {Name("auto", ModuleReplies::kAuto),
                                       Name("redis", ModuleReplies::kRedis),
                                       Name("valkey", ModuleReplies::kValkey)};

constexpr EnumName kLogFormats[] = {Name("legacy", LogFormat::kLegacy),
                                    Name("logfmt", LogFormat::kLogfmt),
                                    Name("json", LogFormat::kJson)};

constexpr EnumName kLogTimestamps[] = {Name("legacy", LogTimestamp::kLegacy),
                                       Name("iso8601", LogTimestamp::kIso8601),
                                       Name("milliseconds", LogTimestamp::kMilliseconds)};

using O = Options;
using E = Effect;
using G = Group;

// name, alias, flags, kind (field, default, bounds), effect, group, doc.
// clang-format off
constexpr Row kTable[] = {
    {"bind", "", kMulti, Special(kBindForm, "* -::*"), E::kListeners, G::kNetwork, "Addresses or host names to listen on. A leading '-' means that an address may be missing on this machine."},
    {"port", "", kMutable, Int(&O::port, 6379, 0, kPort), E::kListeners, G::kNetwork, "TCP port for clients; 0 listens on no TCP port."},
    {"protected-mode", "", kMutable, Bool(&O::protected_mode, true), E::kNone, G::kNetwork, "Refuse clients from other machines as long as the default user has no password, and other machines on a cluster bus that no secret, password or TLS guards."},
    {"tcp-backlog", "", kFixed, Int(&O::tcp_backlog, 511, 0, kIntMax), E::kNone, G::kNetwork, "Connections that the kernel may queue before they are accepted; the kernel's somaxconn limits it."},
    {"unixsocket", "", kFixed, Unset(&O::unixsocket), E::kNone, G::kNetwork, "Path of a Unix socket to listen on."},
    {"unixsocketgroup", "", kFixed, Unset(&O::unixsocketgroup), E::kNone, G::kNetwork, "Group that owns the Unix socket."},
    {"unixsocketperm", "", kFixed, Int(&O::unixsocketperm, 0, 0, 0777, Unit::kOctal), E::kNone, G::kNetwork, "Permissions of the Unix socket in octal; 0 leaves them to the umask."},
    {"timeout", "", kShared, Int(&O::timeout, 0, 0, kIntMax), E::kNone, G::kNetwork, "Seconds after which an idle client is closed; 0: never."},
    {"tcp-keepalive", "", kShared, Int(&O::tcp_keepalive, 300, 0, kIntMax), E::kNone, G::kNetwork, "Seconds between TCP keepalive probes to silent clients; 0: none."},
    {"bind-source-addr", "", kMutable, Unset(&O::bind_source_addr), E::kProcess, G::kNetwork, "Local address or host name of outgoing connections (replication, cluster bus)."},
    {"socket-mark-id", "", kFixed, Int(&O::socket_mark_id, 0, 0, kUintMax), E::kNone, G::kNetwork, "Mark of listening sockets and the connections they accept, for the kernel's packet filters; 0: none."},
    {"max-new-connections-per-cycle", "", kMutable, Int(&O::max_new_connections_per_cycle, 10, 1, 1000), E::kNone, G::kNetwork, "TCP connections that a thread accepts at once before it turns to other work."},
    {"max-new-tls-connections-per-cycle", "", kMutable, Int(&O::max_new_tls_connections_per_cycle, 1, 1, 1000), E::kNone, G::kNetwork, "TLS connections that a thread accepts at once before it turns to other work."},
    {"mptcp", "", kFixed | kUnused, Bool(&O::mptcp, false), E::kNone, G::kNetwork, "Let clients connect by Multipath TCP."},
    {"endpoint-port", "", kMutable, Int(&O::endpoint_port, 0, 0, kPort), E::kListeners, G::kNetwork, "TCP port on which a cluster node serves the whole cluster as one server; 0: none."},
    {"endpoint-read-port", "", kMutable, Int(&O::endpoint_read_port, 0, 0, kPort), E::kListeners, G::kNetwork, "The same, but reads go to replicas, those of the own availability-zone first; 0: none."},
    {"endpoint-bind", "", kMulti, Special(kAddressListForm<&O::endpoint_bind>, ""), E::kListeners, G::kNetwork, "Addresses or host names that the endpoint's ports listen on; empty: those of bind."},
    {"endpoint-tls", "", kMutable, Bool(&O::endpoint_tls, false), E::kListeners, G::kNetwork, "Speak TLS on endpoint-port and endpoint-read-port."},
    {"endpoint-timeout", "", kMutable, Int(&O::endpoint_timeout, 0, 0, kIntMax), E::kNone, G::kNetwork, "Milliseconds that an endpoint waits for a node to serve a command, or for a silent node; 0: 35000, or twice cluster-node-timeout and 5 seconds if that is set."},
    {"endpoint-strict-order", "", kMutable, Bool(&O::endpoint_strict_order, true), E::kNone, G::kNetwork, "Keep the order of a pipeline across shards, and run none of its writes after one with an unknown outcome; no: only within a slot, which is faster for bulk loads."},
    {"endpoint-split-commands", "", kMutable, Enum<&O::endpoint_split_commands>(kSplitCommands, SplitCommands::kAuto), E::kNone, G::kNetwork, "Split MGET, DEL and their kin over slots at an endpoint, which is not atomic; yes: also MSET; no: they all get CROSSSLOT."},
    {"endpoint-announce-host", "", kMutable, Unset(&O::endpoint_announce_host, CheckHostname), E::kNone, G::kNetwork, "Name or IPv4 address that an endpoint tells cluster clients; empty: the address at which it was reached."},
    {"endpoint-announce-port", "", kMutable, Int(&O::endpoint_announce_port, 0, 0, kPort), E::kNone, G::kNetwork, "Port that endpoint-port tells cluster clients; 0: the real one."},
    {"endpoint-announce-read-port", "", kMutable, Int(&O::endpoint_announce_read_port, 0, 0, kPort), E::kNone, G::kNetwork, "Port that endpoint-read-port tells cluster clients; 0: the real one."},
    {"metrics-port", "", kMutable, Int(&O::metrics_port, 0, 0, kPort), E::kMetrics, G::kNetwork, "TCP port that serves metrics to Prometheus (/metrics) and probes (/health, /ready, /in-step) over HTTP, and its remote write and read (/api/v1/write, /api/v1/read); 0: none."},
    {"metrics-bind", "", kMulti, Special(kAddressListForm<&O::metrics_bind>, "127.0.0.1 -::1"), E::kMetrics, G::kNetwork, "Addresses or host names that metrics-port listens on. Metrics need no password; remote write and read need a user, and an address that bind lists too."},
    {"metrics-user-names", "", kMutable, Bool(&O::metrics_user_names, false), E::kNone, G::kNetwork, "Show each user's figures at /metrics, which needs no login, under the user's name; no: only the sum of all users."},
    {"metrics-key-prefixes", "", kMutable, Bool(&O::metrics_key_prefixes, false), E::kNone, G::kNetwork, "Show the largest key prefixes at /metrics, which needs no login; no: only the groups of key-groups."},
    {"rdma-bind", "", kMulti | kUnused, Special(kAddressListForm<&O::rdma_bind>, ""), E::kNone, G::kNetwork, "Addresses to listen on over RDMA."},
    {"rdma-port", "", kUnused, Int(&O::rdma_port, 0, 0, kPort), E::kNone, G::kNetwork, "RDMA port; 0: none."},
    {"rdma-rx-size", "", kFixed | kUnused, Int(&O::rdma_rx_size, kMb, 64 * kKb, 16 * kMb), E::kNone, G::kNetwork, "Bytes of an RDMA connection's receive buffer."},
    {"rdma-completion-vector", "", kFixed | kUnused, Int(&O::rdma_completion_vector, -1, -1, 1024), E::kNone, G::kNetwork, "Completion vector of RDMA connections; -1 picks one at random."},

    {"tls-port", "", kMutable, Int(&O::tls_port, 0, 0, kPort), E::kListeners, G::kTls, "TLS port for clients; 0: none."},
    {"tls-cert-file", "", kVolatile, Unset(&O::tls_cert_file), E::kTls, G::kTls, "Certificate (PEM) of this server."},
    {"tls-key-file", "", kVolatile, Unset(&O::tls_key_file), E::kTls, G::kTls, "Private key (PEM) of this server."},
    {"tls-key-file-pass", "", kSensitive, Unset(&O::tls_key_file_pass), E::kTls, G::kTls, "Passphrase of tls-key-file."},
    {"tls-alt-cert-file", "", kVolatile, Unset(&O::tls_alt_cert_file), E::kTls, G::kTls, "Second certificate (PEM) of this server, with another key algorithm; a client gets one that it supports."},
    {"tls-alt-key-file", "", kVolatile, Unset(&O::tls_alt_key_file), E::kTls, G::kTls, "Private key (PEM) of tls-alt-cert-file."},
    {"tls-alt-key-file-pass", "", kSensitive, Unset(&O::tls_alt_key_file_pass), E::kTls, G::kTls, "Passphrase of tls-alt-key-file."},
    {"tls-client-cert-file", "", kVolatile, Unset(&O::tls_client_cert_file), E::kTls, G::kTls, "Certificate for outgoing connections, where it differs from tls-cert-file."},
    {"tls-client-key-file", "", kVolatile, Unset(&O::tls_client_key_file), E::kTls, G::kTls, "Private key for outgoing connections, where it differs from tls-key-file."},
    {"tls-client-key-file-pass", "", kSensitive, Unset(&O::tls_client_key_file_pass), E::kTls, G::kTls, "Passphrase of tls-client-key-file."},
    {"tls-dh-params-file", "", kVolatile, Unset(&O::tls_dh_params_file), E::kTls, G::kTls, "Diffie-Hellman parameters, for old clients."},
    {"tls-ca-cert-file", "", kVolatile, Unset(&O::tls_ca_cert_file), E::kTls, G::kTls, "CA certificates that peers are checked against."},
    {"tls-ca-cert-dir", "", kVolatile, Unset(&O::tls_ca_cert_dir), E::kTls, G::kTls, "Folder of CA certificates that peers are checked against."},
    {"tls-auth-clients", "", kMutable, Enum<&O::tls_auth_clients>(kTlsAuths, TlsAuthClients::kYes), E::kTls, G::kTls, "Whether clients must present a certificate: yes, no, or optional (verified if present)."},
    {"tls-auth-clients-user", "", kMutable, Enum<&O::tls_auth_clients_user>(kTlsUsers, TlsUserField::kOff), E::kNone, G::kTls, "Field of a client's certificate that names its ACL user: CN, URI (the first of its alternative names), or off."},
    {"tls-replication", "", kMutable, Bool(&O::tls_replication, false), E::kTls, G::kTls, "Replicate over TLS."},
    {"tls-cluster", "", kMutable, Bool(&O::tls_cluster, false), E::kTls, G::kTls, "Run the cluster bus over TLS."},
    {"tls-protocols", "", kMutable, Unset(&O::tls_protocols), E::kTls, G::kTls, "TLS versions to allow, such as \"TLSv1.2 TLSv1.3\"; empty: those two."},
    {"tls-ciphers", "", kMutable, Unset(&O::tls_ciphers), E::kTls, G::kTls, "Ciphers up to TLS 1.2, as OpenSSL names them."},
    {"tls-ciphersuites", "", kMutable, Unset(&O::tls_ciphersuites), E::kTls, G::kTls, "Cipher suites of TLS 1.3, as OpenSSL names them."},
    {"tls-prefer-server-ciphers", "", kMutable, Bool(&O::tls_prefer_server_ciphers, false), E::kTls, G::kTls, "Prefer the server's order of ciphers to the client's."},
    {"tls-session-caching", "", kMutable, Bool(&O::tls_session_caching, true), E::kTls, G::kTls, "Let clients resume TLS sessions."},
    {"tls-session-cache-size", "", kMutable, Int(&O::tls_session_cache_size, 20 * 1024, 0, kIntMax), E::kTls, G::kTls, "TLS sessions kept for resumption; 0: no limit."},
    {"tls-session-cache-timeout", "", kMutable, Int(&O::tls_session_cache_timeout, 300, 0, kIntMax), E::kTls, G::kTls, "Seconds that a TLS session can be resumed."},
    {"tls-auto-reload-interval", "", kMutable, Int(&O::tls_auto_reload_interval, 60, 0, kIntMax), E::kNone, G::kTls, "Seconds within which changed certificate and key files are reloaded; 0: only by CONFIG SET or a restart."},

    {"maxclients", "", kMutable, Int(&O::maxclients, 10000, 1, kUintMax), E::kMaxClients, G::kClients, "Clients connected at once; one more gets an error and is closed."},
    {"maxclients-reserved", "", kMutable, Int(&O::maxclients_reserved, 0, 0, kUintMax), E::kNone, G::kClients, "The last so many of maxclients are only for clients from priority-subnets; without those, nothing is reserved."},
    {"priority-subnets", "", kMutable, Unset(&O::priority_subnets, CheckSubnets), E::kNone, G::kClients, "Addresses and CIDR ranges, separated by spaces or commas, whose clients may use maxclients-reserved."},
    {"client-query-buffer-limit", "", kShared, Bytes(&O::client_query_buffer_limit, kGb, kMb, kLongMax), E::kNone, G::kClients, "Bytes of an unfinished request that one client may send before it is closed."},
    {"proto-max-bulk-len", "", kShared, Bytes(&O::proto_max_bulk_len, 512 * kMb, kMb, kLongMax), E::kNone, G::kClients, "Largest single argument of a request, and so the largest string."},
    {"client-output-buffer-limit", "", kMulti | kShared, Special(kOutputLimitForm, "normal 0 0 0 replica 256mb 64mb 60 pubsub 32mb 8mb 60"), E::kNone, G::kClients, "Unsent replies at which a client is closed, by class (normal, replica, pubsub): hard bytes, soft bytes, seconds above soft; 0: no limit."},
    {"client-output-buffer-ceiling", "", kShared, Bytes(&O::client_output_buffer_ceiling, kGb, kMb, kLongMax), E::kNone, G::kClients, "Unsent replies at which any client is closed, even where its class has no limit (norn's own)."},
    {"maxmemory-clients", "", kShared, Int(&O::maxmemory_clients, 0, -100, kLongMax, Unit::kBytesOrPercent), E::kClientMemory, G::kClients, "Memory of all client buffers together, as bytes or as a percentage of maxmemory, above which the largest clients are closed; 0: no limit."},
    {"tracking-table-max-keys", "", kShared, Int(&O::tracking_table_max_keys, 1000000, 0, kLongMax), E::kNone, G::kClients, "Keys remembered for client-side caching before old ones are invalidated; 0: no limit."},
    {"module-replies", "", kShared, Enum<&O::module_replies>(kModuleReplies, ModuleReplies::kAuto), E::kNone, G::kClients, "Reply format of BF.*, JSON.* and FT.* where the modules of Redis and Valkey differ: redis, valkey, or auto: what the client's library expects."},

    {"daemonize", "", kFixed, Bool(&O::daemonize, false), E::kNone, G::kProcess, "Run in the background."},
    {"pidfile", "", kFixed, Unset(&O::pidfile), E::kNone, G::kProcess, "File that holds the process id while the server runs."},
    {"dir", "", kProtected | kDenyLoading, Special(kDirForm, ""), E::kDir, G::kProcess, "Working directory, where data files are written; unset: the current one."},
    {"databases", "", kFixed, Int(&O::databases, 16, 1, kIntMax), E::kNone, G::kProcess, "Number of databases for SELECT; a cluster uses cluster-databases instead."},
    {"hz", "", kMutable, Int(&O::hz, 10, 0, kIntMax), E::kHz, G::kProcess, "How many times a second the background tasks run; clamped to 1..500."},
    {"dynamic-hz", "", kUnused, Bool(&O::dynamic_hz, true), E::kNone, G::kProcess, "Raise hz while many clients are connected."},
    {"shutdown-timeout", "", kMutable, Int(&O::shutdown_timeout, 10, 0, kIntMax), E::kNone, G::kProcess, "Seconds that a shutdown waits for replicas to catch up, and until the cluster no longer needs this node."},
    {"shutdown-on-sigint", "", kMulti, Flags<&O::shutdown_on_sigint>(kShutdowns, CheckShutdown), E::kNone, G::kProcess, "How SIGINT shuts down: default, or any of save, nosave, now, force, safe, failover."},
    {"shutdown-on-sigterm", "", kMulti, Flags<&O::shutdown_on_sigterm>(kShutdowns, CheckShutdown), E::kNone, G::kProcess, "How SIGTERM shuts down: default, or any of save, nosave, now, force, safe, failover."},
    {"extended-redis-compatibility", "", kShared, Bool(&O::extended_redis_compatibility, false), E::kCompatibility, G::kProcess, "Identify as redis, for clients that require it."},
    {"supervised", "", kFixed, Enum<&O::supervised>(kSupervisors, Supervised::kNo), E::kNone, G::kProcess, "Supervisor to notify when the server is ready: upstart, systemd, auto or no. systemd is always notified if it requests that."},
    {"set-proc-title", "", kFixed | kUnused, Bool(&O::set_proc_title, true), E::kNone, G::kProcess, "Show the server's role in the process list."},
    {"proc-title-template", "", kUnused, Text(&O::proc_title_template, "{title} {listen-addr} {server-mode}", CheckProcTitle), E::kProcess, G::kProcess, "Title in the process list; may use {title} {listen-addr} {server-mode} {port} {tls-port} {unixsocket} {config-file}."},
    {"crash-log-enabled", "", kMutable, Bool(&O::crash_log_enabled, true), E::kProcess, G::kProcess, "Print a stack and the last events on a crash."},
    {"crash-memcheck-enabled", "", kUnused, Bool(&O::crash_memcheck_enabled, true), E::kNone, G::kProcess, "Test the memory on a crash."},
    {"always-show-logo", "", kFixed | kUnused, Bool(&O::always_show_logo, false), E::kNone, G::kProcess, "Print the logo even if the log is not a terminal."},
    {"disable-thp", "", kFixed, Bool(&O::disable_thp, true), E::kNone, G::kProcess, "Switch transparent huge pages off for this process."},
    {"oom-score-adj", "", kMutable, Enum<&O::oom_score_adj>(kOomScores, OomScoreAdj::kNo), E::kProcess, G::kProcess, "Set the kernel's out-of-memory score: no, yes (relative) or absolute."},
    {"oom-score-adj-values", "", kMulti, Special(kOomValuesForm, "0 200 800"), E::kProcess, G::kProcess, "Out-of-memory scores of a primary, a replica and (not used) a background process."},
    {"server-cpulist", "server_cpulist", kFixed | kUnused | kOldName, Unset(&O::server_cpulist), E::kNone, G::kProcess, "Cores for the server's threads, such as 0-3,6."},
    {"bio-cpulist", "bio_cpulist", kFixed | kUnused | kOldName, Unset(&O::bio_cpulist), E::kNone, G::kProcess, "Cores for background I/O."},
    {"aof-rewrite-cpulist", "aof_rewrite_cpulist", kFixed | kUnused | kOldName, Unset(&O::aof_rewrite_cpulist), E::kNone, G::kProcess, "Cores for rewriting the append-only log."},
    {"bgsave-cpulist", "bgsave_cpulist", kFixed | kUnused | kOldName, Unset(&O::bgsave_cpulist), E::kNone, G::kProcess, "Cores for snapshots."},
    {"ignore-warnings", "", kUnused, Text(&O::ignore_warnings, ""), E::kNone, G::kProcess, "Names of start-up warnings to leave out."},
    {"locale-collate", "", kUnused, Text(&O::locale_collate, ""), E::kNone, G::kProcess, "Locale that SORT ... ALPHA compares by."},
    {"availability-zone", "", kMutable, Text(&O::availability_zone, ""), E::kCluster, G::kProcess, "Where this server runs, as INFO and HELLO report it; CLUSTER SHARDS and SLOTS too, if it has at most 255 ASCII letters, digits and - _ . : /."},
    {"availability-host", "", kMutable, Text(&O::availability_host, ""), E::kNone, G::kProcess, "The machine that this server runs on; the controller keeps the copies of a shard on different ones."},

    {"loglevel", "", kShared, Enum<&O::loglevel>(kVerbosities, Verbosity::kNotice), E::kLog, G::kLog, "What is logged: debug, verbose, notice, warning or nothing."},
    {"logfile", "", kFixed, Text(&O::logfile, ""), E::kNone, G::kLog, "File to log to; empty: standard output."},
    {"log-format", "", kMutable, Enum<&O::log_format>(kLogFormats, LogFormat::kLegacy), E::kLog, G::kLog, "Form of log lines: legacy, logfmt or json."},
    {"log-timestamp-format", "", kMutable, Enum<&O::log_timestamp_format>(kLogTimestamps, LogTimestamp::kLegacy), E::kLog, G::kLog, "Time in log lines: legacy, iso8601 or milliseconds."},
    {"hide-user-data-from-log", "", kShared, Bool(&O::hide_user_data_from_log, true), E::kNone, G::kLog, "Leave keys and values out of the log."},
    {"syslog-enabled", "", kFixed, Bool(&O::syslog_enabled, false), E::kNone, G::kLog, "Log to syslog too."},
    {"syslog-ident", "", kFixed, Text(&O::syslog_ident, "norn"), E::kNone, G::kLog, "Name of this server in syslog."},
    {"syslog-facility", "", kFixed, Enum<&O::syslog_facility>(kFacilities, SyslogFacility::kLocal0), E::kNone, G::kLog, "Syslog facility: user, or local0 to local7."},

    {"requirepass", "", kSensitive, Unset(&O::requirepass), E::kRequirePass, G::kSecurity, "Password of the default user, and of the cluster bus if there is no cluster-secret."},
    {"requirepass-previous", "", kSensitive, Unset(&O::requirepass_previous), E::kRequirePass, G::kSecurity, "A second password that is as good as requirepass, while that is being changed."},
    {"requirepass-overrides-shared", "", kFixed, Bool(&O::requirepass_overrides_shared, false), E::kNone, G::kSecurity, "For nodes that restart without their files: another requirepass than the cluster had when its password was set at an endpoint replaces that password."},
    {"aclfile", "", kFixed, Text(&O::aclfile, ""), E::kNone, G::kSecurity, "File of user definitions; cannot be combined with user directives."},
    {"acl-pubsub-default", "", kShared, Enum<&O::acl_pubsub_default>(kPubsubDefaults, AclPubsubDefault::kResetChannels), E::kNone, G::kSecurity, "Channels of a new user: allchannels or resetchannels."},
    {"acllog-max-len", "", kShared, Int(&O::acllog_max_len, 128, 0, kLongMax), E::kNone, G::kSecurity, "Entries of ACL LOG."},
    {"meter-get-nanoseconds", "", kShared, Int(&O::meter_get_nanoseconds, 5000, 1, kIntMax), E::kNone, G::kSecurity, "Executor time that costs a user one unit: that of a GET, with its share of the network."},
    {"enable-protected-configs", "", kFixed, Enum<&O::enable_protected_configs>(kProtections, ProtectedAction::kNo), E::kNone, G::kSecurity, "Who may CONFIG SET dir and dbfilename: no, yes, or local (clients of this machine)."},
    {"enable-debug-command", "", kFixed, Enum<&O::enable_debug_command>(kProtections, ProtectedAction::kNo), E::kNone, G::kSecurity, "Who may use DEBUG: no, yes, or local (clients of this machine)."},
    {"enable-module-command", "", kFixed | kUnused, Enum<&O::enable_module_command>(kProtections, ProtectedAction::kNo), E::kNone, G::kSecurity, "Who may use MODULE: no, yes, or local (clients of this machine)."},

    {"threads", "io-threads", kFixed | kOldName, Int(&O::threads, 0, 0, 256), E::kNone, G::kThreads, "Threads that serve clients; 0: one for each CPU that the affinity and the cgroup's quota allow. io-threads is an alias."},
    {"shards-per-thread", "", kFixed | kHidden, Int(&O::shards_per_thread, 0, 0, 64), E::kNone, G::kThreads, "Partitions of the keyspace for each thread, if there are several threads. 0: 64, but no more than 512 for all threads together. More reduce contention; fewer speed up commands that visit all (norn's own)."},
    {"event-loop", "", kFixed, Enum<&O::event_loop>(kEventLoops, EventLoopKind::kAuto), E::kNone, G::kThreads, "How threads wait for sockets: io_uring, epoll, or auto: io_uring where the kernel and the sandbox allow it (norn's own)."},
    {"fiber-stack-size", "", kFixed, Bytes(&O::fiber_stack_size, 64 * kKb, 32 * kKb, kGb), E::kNone, G::kThreads, "Stack of one connection's fiber (norn's own)."},
    {"prefetch-batch-max-size", "", kUnused, Int(&O::prefetch_batch_max_size, 16, 0, 128), E::kNone, G::kThreads, "Commands whose keys are prefetched together."},
    {"events-per-io-thread", "", kHidden | kUnused, Int(&O::events_per_io_thread, 2, 0, kIntMax), E::kNone, G::kThreads, "Ready clients per I/O thread before another thread is used."},
    {"priority-preemptive-poll-interval-us", "", kUnused, Int(&O::priority_preemptive_poll_interval_us, 2000, 0, kIntMax), E::kNone, G::kThreads, "Microseconds after which the cluster bus and replication interrupt a batch of commands."},
    {"io-threads-always-active", "", kMutable, Bool(&O::io_threads_always_active, false), E::kNone, G::kThreads, "Keep connections spread over all threads at any load, instead of gathering them on as few as keep up."},
    {"min-io-threads-avoid-copy-reply", "", kHidden | kUnused, Int(&O::min_io_threads_avoid_copy_reply, 7, 0, kIntMax), E::kNone, G::kThreads, "I/O threads from which values are sent without a copy."},
    {"min-string-size-avoid-copy-reply", "", kHidden | kUnused, Int(&O::min_string_size_avoid_copy_reply, 16384, 0, kIntMax), E::kNone, G::kThreads, "Bytes from which a value is sent without a copy, with few I/O threads."},
    {"min-string-size-avoid-copy-reply-threaded", "", kHidden | kUnused, Int(&O::min_string_size_avoid_copy_reply_threaded, 65536, 0, kIntMax), E::kNone, G::kThreads, "Bytes from which a value is sent without a copy, with many I/O threads."},

    {"maxmemory", "", kShared, BytesOrShare(&O::maxmemory, &O::maxmemory_percent), E::kMemory, G::kMemory, "Memory above which keys are evicted, or writes refused, as maxmemory-policy says: a size (512mb, 512Mi), or a percentage of the cgroup's or machine's memory (75%); 0: no limit."},
    {"memory-limit", "", kMutable, Uint(&O::memory_limit, 0, Unit::kBytes), E::kNone, G::kMemory, "Memory that the process may use; the room above maxmemory is the budget of all buffers. 0: the limit of the cgroup, or the machine's memory (norn's own)."},
    {"maxmemory-request", "", kShared, Bytes(&O::maxmemory_request, 512 * kMb, kMb, kLongMax), E::kNone, G::kMemory, "Memory that one query, script or Prometheus request may build while it runs; above it the request ends with an error."},
    {"maxmemory-scripts", "", kShared, Int(&O::maxmemory_scripts, 0, -100, kLongMax, Unit::kBytesOrPercent), E::kNone, G::kMemory, "Text of the scripts that EVAL has cached, as bytes or as a percentage of maxmemory, above which the least recently used are evicted; 0: no limit. The newest stays."},
    {"maxmemory-policy", "", kShared, Enum<&O::maxmemory_policy>(kPolicies, MaxmemoryPolicy::kNoEviction), E::kNone, G::kMemory, "Which keys are evicted: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, allkeys-random, noeviction, or norn's own volatile-adaptive and allkeys-adaptive, which weigh recency against frequency by themselves."},
    {"key-groups", "", kShared | kMulti, Special(kKeyGroupsForm, ""), E::kNone, G::kMemory, "Up to 32 groups of keys, each a selector (PREFIX*, db=N or *), a cap (bytes, a percentage of maxmemory or else of the memory limit, or 0 for none) and a policy (default, evict or noeviction). Lines add up."},
    {"maxmemory-samples", "", kShared, Int(&O::maxmemory_samples, 5, 1, 64), E::kNone, G::kMemory, "Keys looked at to find one to evict; more is closer to true LRU or LFU, and slower. The adaptive policies look at twice as many."},
    {"maxmemory-eviction-tenacity", "", kShared, Int(&O::maxmemory_eviction_tenacity, 10, 0, 100), E::kNone, G::kMemory, "How long eviction may delay commands, from 0 (least) to 100 (until it is done)."},
    {"lfu-log-factor", "", kShared, Int(&O::lfu_log_factor, 10, 0, kIntMax), E::kNone, G::kMemory, "Higher: more hits are needed to saturate a key's LFU counter."},
    {"lfu-decay-time", "", kShared, Int(&O::lfu_decay_time, 1, 0, kIntMax), E::kNone, G::kMemory, "Minutes after which a key's LFU counter is lowered by one; 0: never."},
    {"value-compression", "", kShared, Bool(&O::value_compression, false), E::kNone, G::kMemory, "Compress strings of up to 64 KiB in memory, with dictionaries sampled from the data. A change applies to later writes and loads."},
    {"tier-dir", "", kFixed, Text(&O::tier_dir, ""), E::kNone, G::kMemory, "Directory on a local SSD to which unused values move when maxmemory is nearly reached; empty: all values stay in memory. Its file is temporary, and replaces neither snapshots nor the AOF."},
    {"tier-size", "", kFixed, Bytes(&O::tier_size, 0, 0, 8192 * kGb), E::kNone, G::kMemory, "Size of the file in tier-dir, from 1mb to 8192gb. It is reserved at the start, and values can fill 70% of it."},
    {"value-compression-min", "", kShared, Bytes(&O::value_compression_min, 128, 0, 64 * kKb), E::kNone, G::kMemory, "Length from which value-compression tries a string."},
    {"activedefrag", "", kShared, Bool(&O::activedefrag, true), E::kNone, G::kMemory, "Move live memory together in the background, so that pages which deletions have thinned out go back to the system."},
    {"active-defrag-ignore-bytes", "", kShared, Bytes(&O::active_defrag_ignore_bytes, kMb, 1, kLongMax), E::kNone, G::kMemory, "Fragmentation below which defragmentation does not start."},
    {"active-defrag-threshold-lower", "", kShared, Int(&O::active_defrag_threshold_lower, 7, 0, 1000), E::kNone, G::kMemory, "Percentage of fragmentation at which defragmentation starts."},
    {"active-defrag-threshold-upper", "", kShared, Int(&O::active_defrag_threshold_upper, 20, 0, 1000), E::kNone, G::kMemory, "Percentage of fragmentation at which defragmentation works hardest."},
    {"active-defrag-cycle-min", "", kShared, Int(&O::active_defrag_cycle_min, 5, 1, 99), E::kNone, G::kMemory, "Percentage of each thread's time for defragmentation at the lower threshold."},
    {"active-defrag-cycle-max", "", kShared, Int(&O::active_defrag_cycle_max, 25, 1, 99), E::kNone, G::kMemory, "Percentage of each thread's time for defragmentation at the upper threshold."},
    {"active-defrag-cycle-us", "", kShared, Int(&O::active_defrag_cycle_us, 500, 0, 100000), E::kNone, G::kMemory, "Microseconds of one stretch of defragmentation."},
    {"active-defrag-max-scan-fields", "", kUnused | kShared, Int(&O::active_defrag_max_scan_fields, 1000, 1, kLongMax), E::kNone, G::kMemory, "Collections larger than this are defragmented in steps."},
    {"jemalloc-bg-thread", "", kUnused, Bool(&O::jemalloc_bg_thread, true), E::kProcess, G::kMemory, "Let the allocator return memory in a background thread."},

    {"active-expire-effort", "", kShared, Int(&O::active_expire_effort, 1, 1, 10), E::kNone, G::kKeys, "Effort spent on deleting expired keys in the background, 1 to 10."},
    {"activerehashing", "", kUnused, Bool(&O::activerehashing, true), E::kNone, G::kKeys, "Use idle time to finish growing tables."},
    {"lazyfree-lazy-eviction", "", kShared, Bool(&O::lazyfree_lazy_eviction, true), E::kNone, G::kKeys, "Propagate evictions as UNLINK instead of DEL. Large values are always freed in the background."},
    {"lazyfree-lazy-expire", "", kShared, Bool(&O::lazyfree_lazy_expire, true), E::kNone, G::kKeys, "Propagate expirations as UNLINK instead of DEL. Large values are always freed in the background."},
    {"lazyfree-lazy-server-del", "", kShared, Bool(&O::lazyfree_lazy_server_del, true), E::kNone, G::kKeys, "Propagate the deletion of a key that a command emptied as UNLINK instead of DEL. Large values are always freed in the background."},
    {"lazyfree-lazy-user-del", "", kUnused | kShared, Bool(&O::lazyfree_lazy_user_del, true), E::kNone, G::kKeys, "DEL frees in the background, like UNLINK."},
    {"lazyfree-lazy-user-flush", "", kShared, Bool(&O::lazyfree_lazy_user_flush, true), E::kNone, G::kKeys, "FLUSHDB and FLUSHALL without a mode work in the background."},
    {"import-mode", "", 0, Bool(&O::import_mode, false), E::kNone, G::kKeys, "Expire nothing while an import fills this server."},
    {"hash-seed", "", kFixed, Text(&O::hash_seed, ""), E::kNone, G::kKeys, "Seed of the key tables. Nodes with the same seed SCAN in the same order, also after a restart; empty: a random seed."},
    {"search.default-dialect", "search-default-dialect", kShared, Int(&O::search_default_dialect, 0, 0, 4), E::kNone, G::kKeys, "Dialect of a search query without DIALECT; 0: dialect 1 for clients that call themselves node-redis, and 2 for all others."},
    {"search.default-timeout-ms", "", kShared, Int(&O::search_default_timeout_ms, 50000, 0, kIntMax), E::kNone, G::kKeys, "Milliseconds after which a search query without TIMEOUT ends; 0: no limit."},
    {"search.enable-partial-results", "", kShared, Bool(&O::search_enable_partial_results, false), E::kNone, G::kKeys, "Return partial results instead of an error when FT.SEARCH times out or a shard does not answer."},
    {"search.max-indexes", "", kShared, Int(&O::search_max_indexes, 1000, 0, kIntMax), E::kNone, G::kKeys, "Search indexes that clients may create, in all databases together."},
    {"search.max-vector-knn", "", kShared, Int(&O::search_max_vector_knn, 10000, 1, kIntMax), E::kNone, G::kKeys, "Neighbours that a KNN query may ask for."},
    {"search.max-results", "", kShared, Int(&O::search_max_results, 1000000, 1, kIntMax), E::kNone, G::kKeys, "The most that offset and count of a query's LIMIT may add up to, and rows that it may sort or keep as groups."},
    {"search.query-string-bytes", "", kShared, Int(&O::search_query_string_bytes, 262144, 1, kIntMax), E::kNone, G::kKeys, "Length of a search query's text, without its parameters."},

    {"hash-max-listpack-entries", "hash-max-ziplist-entries", kShared, Int(&O::hash_max_listpack_entries, 512, 0, kLongMax), E::kNone, G::kEncodings, "Fields up to which a hash stays compact."},
    {"hash-max-listpack-value", "hash-max-ziplist-value", kShared, Bytes(&O::hash_max_listpack_value, 64, 0, kLongMax), E::kNone, G::kEncodings, "Longest field or value of a compact hash."},
    {"list-max-listpack-size", "list-max-ziplist-size", kShared, Int(&O::list_max_listpack_size, -2, kIntMin, kIntMax), E::kNone, G::kEncodings, "Size of one node of a list: entries, or -1 to -5 for 4, 8, 16, 32, 64 kb."},
    {"list-compress-depth", "", kShared, Int(&O::list_compress_depth, 0, 0, kIntMax), E::kNone, G::kEncodings, "Nodes at each end of a list that stay uncompressed; 0: compress none."},
    {"set-max-intset-entries", "", kShared, Int(&O::set_max_intset_entries, 512, 0, kLongMax), E::kNone, G::kEncodings, "Members up to which a set of integers stays an intset."},
    {"set-max-listpack-entries", "", kShared, Int(&O::set_max_listpack_entries, 128, 0, kLongMax), E::kNone, G::kEncodings, "Members up to which a set stays compact."},
    {"set-max-listpack-value", "", kShared, Int(&O::set_max_listpack_value, 64, 0, kLongMax), E::kNone, G::kEncodings, "Longest member of a compact set."},
    {"zset-max-listpack-entries", "zset-max-ziplist-entries", kShared, Int(&O::zset_max_listpack_entries, 128, 0, kLongMax), E::kNone, G::kEncodings, "Members up to which a sorted set stays compact."},
    {"zset-max-listpack-value", "zset-max-ziplist-value", kShared, Bytes(&O::zset_max_listpack_value, 64, 0, kLongMax), E::kNone, G::kEncodings, "Longest member of a compact sorted set."},
    {"hll-sparse-max-bytes", "", kShared, Bytes(&O::hll_sparse_max_bytes, 3000, 0, kLongMax), E::kNone, G::kEncodings, "Size up to which a HyperLogLog stays sparse."},
    {"stream-node-max-bytes", "", kShared, Bytes(&O::stream_node_max_bytes, 4096, 0, kLongMax), E::kNone, G::kEncodings, "Bytes of one node of a stream; 0: no limit."},
    {"stream-node-max-entries", "", kShared, Int(&O::stream_node_max_entries, 100, 0, kLongMax), E::kNone, G::kEncodings, "Entries of one node of a stream; 0: no limit."},
    {"stream-idmp-duration", "", kShared, Int(&O::stream_idmp_duration, 100, 1, 86400), E::kNone, G::kEncodings, "Seconds for which a stream remembers a message of XADD IDMP. A stream keeps the value that it first used; XCFGSET changes it."},
    {"stream-idmp-maxsize", "", kShared, Int(&O::stream_idmp_maxsize, 100, 1, 10000), E::kNone, G::kEncodings, "Messages of each producer that a stream remembers. A stream keeps the value that it first used; XCFGSET changes it."},
    {"json.max-document-size", "", kShared, Bytes(&O::json_max_document_size, 0, 0, kLongMax), E::kNone, G::kEncodings, "Size up to which a JSON document may grow; 0: no limit."},
    {"json.max-path-limit", "", kShared, Int(&O::json_max_path_limit, 128, 0, kIntMax), E::kNone, G::kEncodings, "Maximum nesting depth of a JSON document."},
    {"ts-retention-policy", "", kFixed, Unset(&O::ts_retention_policy), E::kNone, G::kEncodings, "Milliseconds that a new time series keeps its samples; 0 or unset: forever."},
    {"ts-chunk-size-bytes", "", kFixed, Unset(&O::ts_chunk_size_bytes), E::kNone, G::kEncodings, "Bytes in a chunk of a new time series; unset: 4096."},
    {"ts-encoding", "", kFixed, Unset(&O::ts_encoding), E::kNone, G::kEncodings, "Encoding of a new time series: compressed or uncompressed; unset: compressed."},
    {"ts-duplicate-policy", "", kFixed, Unset(&O::ts_duplicate_policy), E::kNone, G::kEncodings, "How a series without its own policy handles a second sample with the same time: block, first, last, min, max or sum; unset: block."},
    {"ts-ignore-max-time-diff", "", kFixed, Unset(&O::ts_ignore_max_time_diff), E::kNone, G::kEncodings, "Milliseconds within which a new time series ignores a nearly equal sample; unset: 0."},
    {"ts-ignore-max-val-diff", "", kFixed, Unset(&O::ts_ignore_max_val_diff), E::kNone, G::kEncodings, "Difference up to which a new time series treats a sample as nearly equal; unset: 0."},
    {"ts-compaction-policy", "", kFixed, Unset(&O::ts_compaction_policy), E::kNone, G::kEncodings, "Rules of a new time series: aggregator:bucket:retention[:alignment];..."},

    {"bf.bloom-capacity", "", kShared, Int(&O::bf_bloom_capacity, 100, 1, kLongMax), E::kNone, G::kBloom, "Default number of items that a new Bloom filter holds before it grows."},
    {"bf.bloom-expansion", "", kShared, Int(&O::bf_bloom_expansion, 2, 0, kUintMax), E::kNone, G::kBloom, "How many times larger each further part of a Bloom filter is; 0: new filters do not grow."},
    {"bf.bloom-fp-rate", "", kShared, Text(&O::bf_bloom_fp_rate, "0.01", CheckErrorRate), E::kNone, G::kBloom, "Default false positive rate of new Bloom filters, above 0 and below 1."},
    {"bf.bloom-tightening-ratio", "", kShared, Text(&O::bf_bloom_tightening_ratio, "0.5", CheckTightening), E::kNone, G::kBloom, "False positive rate of each further part of a Bloom filter, relative to the previous part; above 0 and below 1."},
    {"bf.bloom-memory-usage-limit", "", kShared, Bytes(&O::bf_bloom_memory_usage_limit, 128 * kMb, 0, kLongMax), E::kNone, G::kBloom, "Size up to which one Bloom filter may grow."},
    {"bf.bloom-use-random-seed", "", kShared, Bool(&O::bf_bloom_use_random_seed, true), E::kNone, G::kBloom, "Give each new Bloom filter a random seed, so that filters have different false positives."},
    {"bf.bloom-redis-format", "", kShared, Bool(&O::bf_bloom_redis_format, false), E::kNone, G::kBloom, "Create Bloom filters in the format of RedisBloom: Redis can read them, Valkey cannot."},
    {"bf.bloom-defrag-enabled", "", kUnused | kShared, Bool(&O::bf_bloom_defrag_enabled, true), E::kNone, G::kBloom, "Defragmentation moves Bloom filters too."},


    {"notify-keyspace-events", "", kShared, Special(kEventsForm, ""), E::kNone, G::kEvents, "Events published to clients: K keyspace, E keyevent, g generic, $ strings, l lists, s sets, h hashes, z sorted sets, t streams, d other types, x expired, e evicted, n new keys, m misses, A all but m and n; empty: none."},

    {"commandlog-execution-slower-than", "slowlog-log-slower-than", kOldName | kShared, Int(&O::commandlog_execution_slower_than, 10000, -1, kLongMax), E::kNone, G::kLatency, "Microseconds from which a command is logged as slow; 0: all, -1: none."},
    {"commandlog-slow-execution-max-len", "slowlog-max-len", kOldName | kShared, Int(&O::commandlog_slow_execution_max_len, 128, 0, kLongMax), E::kNone, G::kLatency, "Slow commands kept."},
    {"commandlog-request-larger-than", "", kShared, Bytes(&O::commandlog_request_larger_than, kMb, -1, kLongMax), E::kNone, G::kLatency, "Bytes from which a request is logged as large; 0: all, -1: none."},
    {"commandlog-large-request-max-len", "", kShared, Int(&O::commandlog_large_request_max_len, 128, 0, kLongMax), E::kNone, G::kLatency, "Large requests kept."},
    {"commandlog-reply-larger-than", "", kShared, Bytes(&O::commandlog_reply_larger_than, kMb, -1, kLongMax), E::kNone, G::kLatency, "Bytes from which a reply is logged as large; 0: all, -1: none."},
    {"commandlog-large-reply-max-len", "", kShared, Int(&O::commandlog_large_reply_max_len, 128, 0, kLongMax), E::kNone, G::kLatency, "Large replies kept."},
    {"latency-tracking", "", kShared, Bool(&O::latency_tracking, true), E::kNone, G::kLatency, "Keep a latency histogram of every command."},
    {"latency-tracking-info-percentiles", "", kMulti | kShared, Special(kPercentilesForm, "50 99 99.9"), E::kNone, G::kLatency, "Percentiles that INFO latencystats shows."},
    {"latency-monitor-threshold", "", kShared, Int(&O::latency_monitor_threshold, 0, 0, kLongMax), E::kNone, G::kLatency, "Milliseconds from which LATENCY records an event; 0: none."},
    {"busy-reply-threshold", "lua-time-limit", kShared, Int(&O::busy_reply_threshold, 5000, 0, kLongMax), E::kNone, G::kLatency, "Milliseconds a script may run before clients that wait for it get BUSY; 0: no limit."},
    {"hotkeys-top-k", "", kShared, Int(&O::hotkeys_top_k, 0, 0, 1000), E::kNone, G::kLatency, "Keys that HOTKEYS GET reports; 0: accesses are not sampled."},
    {"hotkeys-sampling-percentage", "", kShared, Int(&O::hotkeys_sampling_percentage, 1, 1, 100), E::kNone, G::kLatency, "Percentage of commands whose keys are counted for HOTKEYS."},
    {"hotkeys-window-seconds", "", kShared, Int(&O::hotkeys_window_seconds, 1, 1, 300), E::kNone, G::kLatency, "Seconds over which HOTKEYS counts accesses."},
    {"lua-enable-insecure-api", "lua-enable-deprecated-api", kMutable | kHidden, Bool(&O::lua_enable_insecure_api, false), E::kNone, G::kLatency, "Let scripts use getfenv, setfenv and newproxy, which can run code with the rights of other users."},

    {"save", "", kMulti, Special(kSaveForm, "3600 1 300 100 60 10000"), E::kNone, G::kSnapshots, "When to take a snapshot: pairs of seconds and changes; empty: never."},
    {"dbfilename", "", kProtected, Text(&O::dbfilename, "dump.rdb", CheckDbFilename), E::kNone, G::kSnapshots, "Name of the snapshot, in dir."},
    {"aside-max-size", "", kMutable, Bytes(&O::aside_max_size, kGb, 0, kLongMax), E::kNone, G::kSnapshots, "Disk space for the files named *.aside-*. Beyond it, a new one deletes earlier ones, except the first and the largest; 0: no limit."},
    {"stop-writes-on-bgsave-error", "", kMutable, Bool(&O::stop_writes_on_bgsave_error, true), E::kNone, G::kSnapshots, "Refuse writes after a failed snapshot, until one succeeds."},
    {"rdbcompression", "", kMutable, Enum<&O::rdbcompression>(kCompressions, Compression::kYes), E::kNone, G::kSnapshots, "Compress strings in snapshots and DUMP payloads. norn writes LZF for every value but no; it reads files of lz4 and zstd too."},
    {"forkless-infrastructure-enabled", "", kFixed | kUnused, Bool(&O::forkless_infrastructure_enabled, false), E::kNone, G::kSnapshots, "Allow snapshots without a fork; norn never forks."},
    {"forkless-policy", "", kUnused, Enum<&O::forkless_policy>(kForklessPolicies, ForklessPolicy::kRequireFork), E::kNone, G::kSnapshots, "Whether snapshots fork; norn never forks."},
    {"rdbchecksum", "", kFixed, Bool(&O::rdbchecksum, true), E::kNone, G::kSnapshots, "Put a checksum at the end of snapshots, and check it."},
    {"rdb-write-version", "", kMutable, Int(&O::rdb_write_version, 11, 9, 12), E::kNone, G::kSnapshots, "Version of the snapshots and DUMP payloads that are written: 12 (Redis 7.4 and 8), 11 (Redis 7.2, Valkey 7.2 and later), 10 (Redis 7.0) or 9 (Redis 5 and 6; replicas and logs then get only commands that those know)."},
    {"rdb-version-check", "", kMutable, Enum<&O::rdb_version_check>(kVersionChecks, RdbVersionCheck::kStrict), E::kNone, G::kSnapshots, "Refuse snapshots and DUMP payloads of versions that norn does not know (strict), or try to read them (relaxed)."},
    {"rdb-del-sync-files", "", kUnused, Bool(&O::rdb_del_sync_files, false), E::kNone, G::kSnapshots, "Delete snapshots that only served replication, where nothing else persists."},
    {"rdb-save-incremental-fsync", "", kMutable, Bool(&O::rdb_save_incremental_fsync, true), E::kNone, G::kSnapshots, "Sync a snapshot in pieces while it is written."},
    {"sanitize-dump-payload", "", kUnused, Enum<&O::sanitize_dump_payload>(kSanitizes, SanitizePayload::kNo), E::kNone, G::kSnapshots, "Check payloads deeply on RESTORE and on loading: no, yes or clients."},

    {"appendonly", "", kDenyLoading, BoolKind{&O::appendonly, false, &O::appendonly_derived}, E::kAppendOnly, G::kAppendLog, "Log every write to disk. Unless it is set, it is no if maxmemory-policy is allkeys-*, or if save, dbfilename or stop-writes-on-bgsave-error differs from its default at the start."},
    {"appendfilename", "", kFixed, Text(&O::appendfilename, "appendonly.aof", CheckAppendFilename), E::kNone, G::kAppendLog, "First part of the append-only log's file names."},
    {"appenddirname", "", kFixed, Text(&O::appenddirname, "appendonlydir", CheckAppendDirname), E::kNone, G::kAppendLog, "Folder of the append-only log, in dir."},
    {"appendfsync", "", kMutable, Enum<&O::appendfsync>(kAppendSyncs, AppendSync::kEverySecond), E::kAppendSync, G::kAppendLog, "When the append-only log is synced: everysec, always (before the reply) or no (the kernel decides)."},
    {"no-appendfsync-on-rewrite", "", kMutable, Bool(&O::no_appendfsync_on_rewrite, false), E::kNone, G::kAppendLog, "Do not sync the append-only log while a snapshot or a rewrite runs."},
    {"auto-aof-rewrite-percentage", "", kMutable, Int(&O::auto_aof_rewrite_percentage, 100, 0, kIntMax), E::kNone, G::kAppendLog, "Growth since the last rewrite at which the log is rewritten; 0: never."},
    {"auto-aof-rewrite-min-size", "", kMutable, Bytes(&O::auto_aof_rewrite_min_size, 64 * kMb, 0, kLongMax), E::kNone, G::kAppendLog, "Size below which the log is not rewritten automatically."},
    {"aof-load-truncated", "", kMutable, Bool(&O::aof_load_truncated, true), E::kNone, G::kAppendLog, "Load a log whose end is missing, up to the last whole command."},
    {"aof-use-rdb-preamble", "", kMutable, Bool(&O::aof_use_rdb_preamble, true), E::kNone, G::kAppendLog, "Rewrite the log's base as a snapshot."},
    {"aof-timestamp-enabled", "", kMutable, Bool(&O::aof_timestamp_enabled, false), E::kNone, G::kAppendLog, "Write times into the log, for point-in-time recovery."},
    {"aof-rewrite-incremental-fsync", "", kMutable, Bool(&O::aof_rewrite_incremental_fsync, true), E::kNone, G::kAppendLog, "Sync a rewritten log in pieces while it is written."},

    {"archive-url", "", kFixed, Unset(&O::archive_url), E::kNone, G::kArchive, "Where primaries archive their writes: s3://BUCKET/PREFIX or a directory; the same on all nodes of a cluster."},
    {"archive-interval", "", kShared, Int(&O::archive_interval_ms, 1000, 10, 3600000), E::kNone, G::kArchive, "Milliseconds between two uploads of a primary that takes writes."},
    {"archive-mark-interval", "", kShared, Int(&O::archive_mark_interval_ms, 60000, 0, kIntMax), E::kNone, G::kArchive, "Milliseconds between automatic marks, each of which holds writes for at most 10 ms; 0: none."},
    {"archive-keep", "", kFixed, Int(&O::archive_keep_s, 604800, 0, kIntMax), E::kNone, G::kArchive, "Seconds for which every moment stays restorable; 0: for ever."},
    {"archive-buffer", "", kMutable, Bytes(&O::archive_buffer_bytes, 64 * kMb, 16 * kKb, kGb), E::kNone, G::kArchive, "Bytes of writes that a node keeps while the store is behind, and at most a quarter of the memory budget; more leave a gap."},
    {"archive-key-file", "", kFixed, Unset(&O::archive_key_file), E::kNone, G::kArchive, "File with keys of 64 hexadecimal digits, one on each line. The first encrypts archives and backups in S3; all decrypt."},
    {"s3-endpoint", "", kFixed, Unset(&O::s3_endpoint), E::kNone, G::kArchive, "Address of the object store, as https://HOST[:PORT] or http://HOST[:PORT]."},
    {"s3-region", "", kFixed, Unset(&O::s3_region), E::kNone, G::kArchive, "Region for which requests are signed; empty: AWS_REGION, AWS_DEFAULT_REGION, or us-east-1."},
    {"s3-path-style", "", kFixed, Bool(&O::s3_path_style, true), E::kNone, G::kArchive, "Name the bucket in the path; no: in the host name."},
    {"s3-ca-cert-file", "", kFixed, Text(&O::s3_ca_cert_file, "/etc/ssl/certs/ca-certificates.crt"), E::kNone, G::kArchive, "CAs that are trusted for s3-endpoint and s3-token-service."},
    {"s3-access-key", "", kFixed, Unset(&O::s3_access_key), E::kNone, G::kArchive, "Id of the access key for the object store."},
    {"s3-secret-key", "", kFixed | kSensitive | kWriteOnly, Unset(&O::s3_secret_key), E::kNone, G::kArchive, "Secret of s3-access-key."},
    {"s3-session-token", "", kFixed | kSensitive | kWriteOnly, Unset(&O::s3_session_token), E::kNone, G::kArchive, "Session token of a temporary s3-access-key."},
    {"s3-credentials-file", "", kFixed, Unset(&O::s3_credentials_file), E::kNone, G::kArchive, "File in the format of ~/.aws/credentials, which is read every 10 seconds."},
    {"s3-web-identity-file", "", kFixed, Unset(&O::s3_web_identity_file), E::kNone, G::kArchive, "File with a token that s3-token-service exchanges for credentials of s3-role."},
    {"s3-role", "", kFixed, Unset(&O::s3_role), E::kNone, G::kArchive, "ARN of the role that s3-web-identity-file assumes."},
    {"s3-token-service", "", kFixed, Unset(&O::s3_token_service), E::kNone, G::kArchive, "Address of the token service (STS), as https://HOST[:PORT] or http://HOST[:PORT]."},
    {"s3-profile", "", kFixed, Unset(&O::s3_profile), E::kNone, G::kArchive, "Profile in s3-credentials-file; empty: AWS_PROFILE, or default."},
    {"s3-container-url", "", kFixed, Unset(&O::s3_container_url), E::kNone, G::kArchive, "URL at which EKS Pod Identity or ECS hands out credentials, or a path at s3-container-host."},
    {"s3-container-host", "", kFixed, Unset(&O::s3_container_host), E::kNone, G::kArchive, "Address for an s3-container-url that is only a path, as on ECS: http://HOST[:PORT]."},
    {"s3-container-token", "", kFixed | kSensitive | kWriteOnly, Unset(&O::s3_container_token), E::kNone, G::kArchive, "Value of the header Authorization for s3-container-url."},
    {"s3-container-token-file", "", kFixed, Unset(&O::s3_container_token_file), E::kNone, G::kArchive, "File with s3-container-token, which is read for each request."},
    {"s3-metadata-service", "", kFixed, Unset(&O::s3_metadata_service), E::kNone, G::kArchive, "Address of the instance metadata service (IMDSv2) whose role gives credentials, as http://HOST[:PORT]."},
    {"s3-server-side-encryption", "", kFixed, Unset(&O::s3_server_side_encryption), E::kNone, G::kArchive, "Encryption that each upload asks of the store: AES256, aws:kms or aws:kms:dsse."},
    {"s3-kms-key", "", kFixed, Unset(&O::s3_kms_key), E::kNone, G::kArchive, "Id or ARN of the KMS key for s3-server-side-encryption, which then defaults to aws:kms."},
    {"s3-proxy", "", kFixed, Unset(&O::s3_proxy), E::kNone, G::kArchive, "Proxy that tunnels (CONNECT) to s3-endpoint and s3-token-service, as http://HOST[:PORT]."},
    {"s3-connections", "", kFixed, Int(&O::s3_connections, 64, 1, 512), E::kNone, G::kArchive, "Maximum of parallel requests of a tool to the store. A task of a server makes half as many."},

    {"replicaof", "slaveof", kFixed | kMulti, Special(kReplicaOfForm, "no one"), E::kNone, G::kReplication, "Host and port of the primary to copy, or no one."},
    {"primaryauth", "masterauth", kSensitive | kOldName, Unset(&O::primaryauth), E::kNone, G::kReplication, "Password of primaryuser, or of the default user. Without cluster-secret it also opens the cluster bus."},
    {"primaryuser", "masteruser", kSensitive | kOldName, Unset(&O::primaryuser), E::kNone, G::kReplication, "User that this node logs in as at its primary, and at other nodes for search, time series and slot moves."},
    {"replica-serve-stale-data", "slave-serve-stale-data", kMutable, Bool(&O::replica_serve_stale_data, true), E::kNone, G::kReplication, "Serve old data while the primary is away."},
    {"replica-read-only", "slave-read-only", kMutable, Bool(&O::replica_read_only, true), E::kNone, G::kReplication, "Refuse writes by clients of a replica."},
    {"replica-ignore-maxmemory", "slave-ignore-maxmemory", kMutable, Bool(&O::replica_ignore_maxmemory, true), E::kNone, G::kReplication, "A replica evicts nothing by itself."},
    {"replica-lazy-flush", "slave-lazy-flush", kUnused, Bool(&O::replica_lazy_flush, true), E::kNone, G::kReplication, "Drop the old data in the background before a full copy."},
    {"replica-priority", "slave-priority", kMutable, Int(&O::replica_priority, 100, 0, kIntMax), E::kNone, G::kReplication, "Lower is promoted first; 0: never."},
    {"replica-announced", "", kMutable, Bool(&O::replica_announced, true), E::kNone, G::kReplication, "Let Sentinel announce this replica."},
    {"replica-announce-ip", "slave-announce-ip", kMutable, Unset(&O::replica_announce_ip), E::kNone, G::kReplication, "Address to report to the primary, where it cannot see the real one."},
    {"replica-announce-port", "slave-announce-port", kMutable, Int(&O::replica_announce_port, 0, 0, kPort), E::kNone, G::kReplication, "Port to report to the primary; 0: the real one."},
    {"replica-ignore-disk-write-errors", "", kMutable, Bool(&O::replica_ignore_disk_write_errors, true), E::kNone, G::kReplication, "A replica that cannot write to its disk keeps following its primary, with a warning every 10 s; no: it exits."},
    {"repl-backlog-size", "", kMutable, DerivedBytes(&O::repl_backlog_size, &O::repl_backlog_size_derived, 10 * kMb), E::kReplBacklog, G::kReplication, "Bytes of recent writes kept so that a replica can resume. Unless it is set, it grows to an eighth of maxmemory, and takes at most half of the memory budget."},
    {"repl-backlog-ttl", "", kMutable, Int(&O::repl_backlog_ttl, 3600, 0, kLongMax), E::kNone, G::kReplication, "Seconds without replicas after which the backlog is freed; 0: never."},
    {"repl-timeout", "", kMutable, Int(&O::repl_timeout, 60, 1, kIntMax), E::kNone, G::kReplication, "Seconds of silence after which a replication link is closed."},
    {"repl-ping-replica-period", "repl-ping-slave-period", kMutable, Int(&O::repl_ping_replica_period, 10, 1, kIntMax), E::kCluster, G::kReplication, "Seconds between a primary's pings to its replicas."},
    {"repl-disable-tcp-nodelay", "", kUnused, Bool(&O::repl_disable_tcp_nodelay, false), E::kNone, G::kReplication, "Save bandwidth at the cost of delay."},
    {"repl-mptcp", "", kUnused, Bool(&O::repl_mptcp, false), E::kNone, G::kReplication, "Connect to the primary by Multipath TCP."},
    {"repl-compression", "", kUnused, Enum<&O::repl_compression>(kStreamCompressions, Compression::kNo), E::kNone, G::kReplication, "Compress the replication stream."},
    {"repl-throttling-enabled", "", kMutable, Bool(&O::repl_throttling_enabled, true), E::kNone, G::kReplication, "Slow writers while the most advanced replica, or the target of a slot migration, cannot apply their writes fast enough, and a full node's writers while a replica reads slowly."},
    {"repl-spool-size", "", kMutable, Uint(&O::repl_spool_size, 64 * kGb, Unit::kBytes), E::kNone, G::kReplication, "Bytes of disk in `dir` for the writes that wait for replicas during their full syncs; 0: those writes stay in memory."},
    {"repl-diskless-sync", "", kMutable, Bool(&O::repl_diskless_sync, true), E::kNone, G::kReplication, "Send full copies without a file in between."},
    {"repl-diskless-sync-delay", "", kMutable, Int(&O::repl_diskless_sync_delay, 5, 0, kIntMax), E::kNone, G::kReplication, "Seconds to wait for more replicas before a full copy starts."},
    {"repl-diskless-sync-max-replicas", "", kMutable, Int(&O::repl_diskless_sync_max_replicas, 0, 0, kIntMax), E::kNone, G::kReplication, "Start at once when this many replicas wait; 0: wait for the delay."},
    {"repl-diskless-load", "", kDenyLoading, Enum<&O::repl_diskless_load>(kDisklessLoads, DisklessLoad::kDisabled), E::kNone, G::kReplication, "flush-before-load: a replica drops its data from memory before it loads a full sync. With disabled, on-empty-db or swapdb it does so only if both do not fit."},
    {"dual-channel-replication-enabled", "", kMutable, Bool(&O::dual_channel_replication_enabled, false), E::kNone, G::kReplication, "Send a full copy and concurrent writes over separate connections."},
    {"min-replicas-to-write", "min-slaves-to-write", kShared, Int(&O::min_replicas_to_write, 0, 0, kIntMax), E::kReplicas, G::kReplication, "Refuse writes with fewer good replicas than this; 0: never."},
    {"min-replicas-max-lag", "min-slaves-max-lag", kShared, Int(&O::min_replicas_max_lag, 10, 0, kIntMax), E::kReplicas, G::kReplication, "Seconds since its last acknowledgement up to which a replica is good."},
    {"target-sync-replicas", "", kShared | kVolatile, IntKind{&O::target_sync_replicas, 0, -1, kIntMax, Unit::kNone, &O::target_sync_replicas_derived}, E::kCluster, G::kReplication, "In a cluster, answer a write only when this many replicas have it; 0: off, -1: all that are eligible. Unless it is set, it is 0 in a cache, with cluster-replica-validity-factor 0, and beside a node that is older than 0.8.0."},
    {"min-sync-replicas", "", kShared, Int(&O::min_sync_replicas, 0, 0, kIntMax), E::kCluster, G::kReplication, "Refuse writes with fewer synchronous replicas than this; 0: a primary may continue alone."},
    {"sync-eligible", "", kMutable, Bool(&O::sync_eligible, true), E::kNone, G::kReplication, "This replica may join the in-sync set; no: it never slows a write, and is not elected."},
    {"sync-unclean-recovery", "", kMutable, Bool(&O::sync_unclean_recovery, true), E::kCluster, G::kReplication, "When no member of the in-sync set can prove that it has all writes, the furthest node takes over once all members of the set have reported; no: the shard waits for an operator."},
    {"durability-max-lag", "", kShared, Int(&O::durability_max_lag, 0, 0, 86400), E::kCluster, G::kReplication, "Answer writes at once, but refuse new ones while a member of the in-sync set is this many seconds behind; 0: every reply waits for the commit."},
    {"propagation-error-behavior", "", kMutable, Enum<&O::propagation_error_behavior>(kPropagationErrors, PropagationError::kIgnore), E::kNone, G::kReplication, "What a replica does when it cannot apply a write: ignore fetches a new copy, or keeps the link down until REPLICAOF is sent again (INFO has master_link_error); panic and panic-on-replicas end the process."},

    {"cluster-enabled", "", kFixed, Bool(&O::cluster_enabled, false), E::kNone, G::kCluster, "Be a node of a cluster."},
    {"cluster-databases", "", kFixed, Int(&O::cluster_databases, 1, 1, kIntMax), E::kNone, G::kCluster, "Number of databases for SELECT in a cluster, in place of `databases`."},
    {"cluster-config-file", "", kFixed, Text(&O::cluster_config_file, "nodes.conf", CheckClusterFile), E::kNone, G::kCluster, "File in which the node keeps its view of the cluster; not to be edited."},
    {"cluster-config-save-behavior", "", kUnused, Enum<&O::cluster_config_save_behavior>(kClusterSaves, ClusterSave::kSync), E::kNone, G::kCluster, "When cluster-config-file is saved: sync (before any message that depends on it) or best-effort. norn always uses sync."},
    {"cluster-node-timeout", "", kShared | kVolatile, IntKind{&O::cluster_node_timeout, kLongNodeTimeoutMs, 0, kLongMax, Unit::kNone, &O::cluster_node_timeout_derived}, E::kCluster, G::kCluster, "Milliseconds after which a silent node is suspected to have failed. Unless it is set, it is 2000 with cluster-single-shard or elastic-shards."},
    {"cluster-manual-failover-timeout", "", kMutable, Int(&O::cluster_manual_failover_timeout, 5000, 1, kIntMax), E::kCluster, G::kCluster, "Milliseconds that CLUSTER FAILOVER may take, and for which clients of migrating slots may wait for the last of their data to arrive."},
    {"cluster-slot-migration-log-max-len", "", kMutable, Int(&O::cluster_slot_migration_log_max_len, 1000, 0, kIntMax), E::kNone, G::kCluster, "Finished slot migrations that CLUSTER GETSLOTMIGRATIONS shows."},
    {"slot-migration-max-failover-repl-bytes", "", kMutable, Int(&O::slot_migration_max_failover_repl_bytes, 0, -1, kLongMax), E::kNone, G::kCluster, "Unsent bytes at which a slot migration pauses its clients and hands the slots over; 0: one message of the migration, or what it sends in 0.1 s if writes keep it behind; -1: no limit."},
    {"cluster-port", "", kFixed, Int(&O::cluster_port, 0, 0, kPort), E::kNone, G::kCluster, "Port of the cluster bus; 0: port + 10000."},
    {"cluster-bus-port-protected-mode", "", kFixed, Bool(&O::cluster_bus_port_protected_mode, false), E::kNone, G::kCluster, "Refuse to start as a cluster node without tls-cluster, because a client that reaches the bus port can change the cluster."},
    {"cluster-secret", "", kSensitive | kWriteOnly, Unset(&O::cluster_secret, CheckClusterSecret), E::kClusterSecret, G::kCluster, "Secret of 16 to 1024 bytes that every link between nodes proves; the same on all nodes."},
    {"cluster-secret-previous", "", kSensitive | kWriteOnly, Unset(&O::cluster_secret_previous, CheckClusterSecret), E::kClusterSecret, G::kCluster, "A second secret that is as good as cluster-secret, while that is being changed."},
    {"cluster-secret-file", "", kVolatile, Unset(&O::cluster_secret_file), E::kClusterSecret, G::kCluster, "File with cluster-secret in its first line, and perhaps cluster-secret-previous in its second; CONFIG SET reads it again."},
    {"cluster-secret-required", "", kMutable, Bool(&O::cluster_secret_required, true), E::kClusterSecret, G::kCluster, "Refuse nodes that lack the secret, or without one the password; no only while either is introduced or removed, and to go back to 0.7.0 or Valkey."},
    {"cluster-name", "", kFixed, Unset(&O::cluster_name, CheckNodename), E::kNone, G::kCluster, "Name of the cluster, which every login between nodes proves; needs cluster-secret."},
    {"cluster-seeds", "", kMulti, Special(kAddressListForm<&O::cluster_seeds>, ""), E::kClusterSecret, G::kCluster, "Up to 16 names or addresses, as host or host:bus-port, at which this node looks for its cluster; needs cluster-secret."},
    {"cluster-founders", "", kFixed, Int(&O::cluster_founders, 0, 0, 16), E::kNone, G::kCluster, "Found the cluster when this many of the first cluster-seeds answer, all of them empty; 0: never."},
    {"cluster-replace-by-name", "", kFixed, Bool(&O::cluster_replace_by_name, false), E::kNone, G::kCluster, "For caches without disks: a new node under a silent node's name proves that it is gone, and the cluster goes on without its votes and keys; needs cluster-seeds."},
    {"elastic-shards", "", kShared, Special(kShardRangeForm, ""), E::kCluster, G::kCluster, "Least and most shards, as 1..8, between which the controller heals, grows and shrinks the cluster; empty: no controller."},
    {"elastic-replicas", "", kShared, Int(&O::elastic_replicas, 1, 0, 5), E::kNone, G::kCluster, "Replicas that the controller gives each shard."},
    {"elastic-provider", "", kFixed, Enum<&O::elastic_provider>(kElasticProviders, ElasticProvider::kNone), E::kNone, G::kCluster, "Where the controller gets nodes: none (it uses those that join), local (processes on this machine) or kubernetes."},
    {"elastic-provider-address", "", kFixed, Unset(&O::elastic_provider_address), E::kNone, G::kCluster, "Address, as host:port, of the API server of the provider kubernetes, by default the pod's own. The provider local sets it for its nodes."},
    {"elastic-kubernetes-account", "", kFixed, Text(&O::elastic_kubernetes_account, "/var/run/secrets/kubernetes.io/serviceaccount"), E::kNone, G::kCluster, "Folder with the files token, ca.crt and namespace, with which the provider kubernetes logs in."},
    {"elastic-grow-memory", "", kShared, Int(&O::elastic_grow_memory, 65, 10, 90), E::kNone, G::kCluster, "Percentage of maxmemory above which a shard gives slots away."},
    {"elastic-grow-busy", "", kShared, Int(&O::elastic_grow_busy, 60, 1, 100), E::kNone, G::kCluster, "Percentage of its threads' time above which a shard gives slots away; 100: never."},
    {"elastic-shrink-after", "", kShared, Int(&O::elastic_shrink_after, 300, 1, kIntMax), E::kNone, G::kCluster, "Seconds of little use after which the controller empties shards and releases their nodes."},
    {"elastic-replace-after", "", kShared, Int(&O::elastic_replace_after, 120, 1, kIntMax), E::kNone, G::kCluster, "Seconds for which a node may stay away before the controller replaces and forgets it."},
    {"elastic-paused", "", kShared, Bool(&O::elastic_paused, false), E::kNone, G::kCluster, "The controller takes no steps; CLUSTER ELASTIC PAUSE and RESUME set it on all nodes."},
    {"elastic-drain", "", kShared, Unset(&O::elastic_drain), E::kNone, G::kCluster, "Names or ids of the nodes that the controller keeps free of roles; CLUSTER ELASTIC DRAIN and UNDRAIN set it on all nodes."},
    {"cluster-replica-validity-factor", "cluster-slave-validity-factor", kMutable, Int(&O::cluster_replica_validity_factor, 10, 0, kIntMax), E::kCluster, G::kCluster, "How many node timeouts old a replica's data may be for it to stand for election; 0: any age, even that of the files from which it has just restarted. With 0, an absent member whose files are unknown also counts as having none."},
    {"cluster-migration-barrier", "", kMutable, Int(&O::cluster_migration_barrier, 1, 0, kIntMax), E::kCluster, G::kCluster, "Replicas that a primary keeps before one may move to a primary without any."},
    {"cluster-allow-replica-migration", "", kMutable, Bool(&O::cluster_allow_replica_migration, true), E::kCluster, G::kCluster, "Let replicas move to primaries without any."},
    {"cluster-require-full-coverage", "", kShared, Bool(&O::cluster_require_full_coverage, true), E::kCluster, G::kCluster, "Serve nothing while a slot has no owner."},
    {"cluster-allow-reads-when-down", "", kShared, Bool(&O::cluster_allow_reads_when_down, false), E::kNone, G::kCluster, "Serve reads while the cluster is down."},
    {"cluster-allow-pubsubshard-when-down", "", kShared, Bool(&O::cluster_allow_pubsubshard_when_down, true), E::kNone, G::kCluster, "Serve shard channels while the cluster is down."},
    {"cluster-replica-no-failover", "cluster-slave-no-failover", kMutable, Enum<&O::cluster_replica_no_failover>(kNoFailovers, NoFailover::kNo), E::kCluster, G::kCluster, "This replica never starts an automatic failover. if-empty is the same as no: a replica without data never starts one."},
    {"cluster-replica-priority", "", kUnused, Int(&O::cluster_replica_priority, 0, 0, kUintMax), E::kNone, G::kCluster, "Rank of this replica in an election."},
    {"cluster-witness", "", kFixed, Bool(&O::cluster_witness, false), E::kNone, G::kCluster, "This node votes although it has no slots, so that a primary with one replica can fail over."},
    {"endpoint-only", "", kFixed, Bool(&O::endpoint_only, false), E::kNone, G::kCluster, "This node only forwards for the clients of its endpoint: it holds no data, takes no role and does not vote."},
    {"cluster-single-shard", "", kFixed, Bool(&O::cluster_single_shard, false), E::kNone, G::kCluster, "The cluster has one shard, which clients use like a single server: no slot rules, and `databases` databases."},
    {"cluster-single-shard-mode", "", kShared, Enum<&O::cluster_single_shard_mode>(kSingleShardModes, SingleShardMode::kAuto), E::kNone, G::kCluster, "Whether a single shard answers CLUSTER SLOTS and SHARDS: cluster does, standalone refuses as one server does, and auto refuses the libraries that detect the mode that way."},
    {"sentinel-port", "", kFixed, Int(&O::sentinel_port, 0, 0, kPort), E::kNone, G::kCluster, "TCP port on which a node with cluster-single-shard answers as a Sentinel; 0: none."},
    {"sentinel-tls-port", "", kFixed, Int(&O::sentinel_tls_port, 0, 0, kPort), E::kNone, G::kCluster, "The same with TLS."},
    {"sentinel-name", "", kFixed, Text(&O::sentinel_name, "mymaster"), E::kNone, G::kCluster, "Name by which clients ask sentinel-port for the primary."},
    {"sentinel-password", "", kSensitive, Unset(&O::sentinel_password), E::kNone, G::kCluster, "Password of the default user on sentinel-port; empty: queries need none, and administration needs the login of the data port. Other users log in as on the data port."},
    {"sentinel-password-previous", "", kSensitive, Unset(&O::sentinel_password_previous), E::kNone, G::kCluster, "A second password that is as good as sentinel-password, while that is being changed."},
    {"cluster-link-sendbuf-limit", "", kMutable, Uint(&O::cluster_link_sendbuf_limit, 0, Unit::kBytes), E::kNone, G::kCluster, "Unsent bytes at which a bus link is dropped; 0: no limit."},
    {"cluster-blacklist-ttl", "", kMutable, Uint(&O::cluster_blacklist_ttl, 60, Unit::kNone), E::kCluster, G::kCluster, "Seconds for which gossip cannot re-add a forgotten node."},
    {"cluster-slot-stats-enabled", "", kMutable, Bool(&O::cluster_slot_stats_enabled, false), E::kNone, G::kCluster, "Count CPU and network use by slot."},
    {"cluster-preferred-endpoint-type", "", kMutable, Enum<&O::cluster_preferred_endpoint_type>(kEndpoints, EndpointType::kIp), E::kCluster, G::kCluster, "Endpoint in redirects and slot maps: ip, hostname or unknown-endpoint."},
    {"cluster-announce-ip", "", kMutable, Unset(&O::cluster_announce_ip), E::kCluster, G::kCluster, "Address to announce, where others cannot see the real one."},
    {"cluster-announce-client-ipv4", "", kMutable, Unset(&O::cluster_announce_client_ipv4, CheckIpv4), E::kCluster, G::kCluster, "IPv4 address to announce to clients."},
    {"cluster-announce-client-ipv6", "", kMutable, Unset(&O::cluster_announce_client_ipv6, CheckIpv6), E::kCluster, G::kCluster, "IPv6 address to announce to clients."},
    {"cluster-announce-hostname", "", kMutable, Unset(&O::cluster_announce_hostname, CheckHostname), E::kCluster, G::kCluster, "Host name to announce."},
    {"cluster-announce-human-nodename", "", kMutable, Unset(&O::cluster_announce_human_nodename, CheckNodename), E::kCluster, G::kCluster, "Name of this node in logs. Other nodes use it too, if it has at most 255 ASCII letters, digits and - _ . : /."},
    {"cluster-announce-port", "", kMutable, Int(&O::cluster_announce_port, 0, 0, kPort), E::kCluster, G::kCluster, "Client port to announce; 0: the real one."},
    {"cluster-announce-tls-port", "", kMutable, Int(&O::cluster_announce_tls_port, 0, 0, kPort), E::kCluster, G::kCluster, "Client TLS port to announce; 0: the real one."},
    {"cluster-announce-client-port", "", kMutable, Int(&O::cluster_announce_client_port, 0, 0, kPort), E::kCluster, G::kCluster, "Client port to announce to clients, where it differs from the one for nodes; 0: the same."},
    {"cluster-announce-client-tls-port", "", kMutable, Int(&O::cluster_announce_client_tls_port, 0, 0, kPort), E::kCluster, G::kCluster, "Client TLS port to announce to clients, where it differs from the one for nodes; 0: the same."},
    {"cluster-announce-bus-port", "", kMutable, Int(&O::cluster_announce_bus_port, 0, 0, kPort), E::kCluster, G::kCluster, "Bus port to announce; 0: the real one."},
    {"flight-recorder", "", kMutable, Bool(&O::flight_recorder, true), E::kCluster, G::kCluster, "Record this node's cluster messages and decisions, without keys or values, in the folder `flight`, for `norn-sim replay`."},
    {"flight-recorder-size", "", kMutable, Bytes(&O::flight_recorder_size, 64 * kMb, kMb, kLongMax), E::kNone, G::kCluster, "Total size of the flight recorder's files; the oldest is deleted first."},
    {"cluster-ping-interval", "", kHidden, Int(&O::cluster_ping_interval, 0, 0, kLongMax), E::kCluster, G::kCluster, "Milliseconds between pings to one node; 0: a tenth of the node timeout, up to a quarter in a large cluster, and half of it for Redis and Valkey nodes."},
    {"cluster-message-gossip-perc", "", kHidden | kUnused, Int(&O::cluster_message_gossip_perc, 10, 1, 100), E::kNone, G::kCluster, "Percentage of all nodes that a bus message gossips about."},
    {"cluster-old-bus", "", kFixed | kHidden, Bool(&O::cluster_old_bus, false), E::kNone, G::kCluster, "Use the cluster bus protocol of servers before 7.0, to test clusters with such nodes."},

    {"use-exit-on-panic", "", kHidden | kUnused, Bool(&O::use_exit_on_panic, false), E::kNone, G::kDebug, "Exit instead of abort on a panic."},
    {"enable-debug-assert", "", kFixed | kHidden | kUnused, Bool(&O::enable_debug_assert, false), E::kNone, G::kDebug, "Run costly assertions."},
    {"debug-tier-interval", "", kHidden, Int(&O::debug_tier_interval, -1, -1, 60000), E::kNone, G::kDebug, "For tests: milliseconds after which all values move to tier-dir again, however short or hot they are; 0: before each pipeline; -1: never."},
    {"debug-refuse-permits", "", kHidden, Int(&O::debug_refuse_permits, 0, 0, 1000000), E::kNone, G::kDebug, "For tests: one in so many requests for memory of a command that may add data is refused; 0: none."},
    {"debug-compress-all", "", kHidden, Bool(&O::debug_compress_all, false), E::kNone, G::kDebug, "For tests: compress strings of up to 64 KiB however short they are, even if they grow, and keep replacing the dictionaries."},
    {"debug-context", "", kHidden | kUnused, Text(&O::debug_context, ""), E::kNone, G::kDebug, "Free text for crash reports."},
    {"watchdog-period", "", kHidden, Int(&O::watchdog_period, 0, 0, kIntMax), E::kProcess, G::kDebug, "Milliseconds of a stuck loop after which its stack is logged; 0: off."},
    {"aof-disable-auto-gc", "", kHidden, Bool(&O::aof_disable_auto_gc, false), E::kNone, G::kDebug, "Keep old files of the append-only log."},
    {"rdb-key-save-delay", "", kHidden | kUnused, Int(&O::rdb_key_save_delay, 0, kIntMin, kIntMax), E::kNone, G::kDebug, "Microseconds to wait after each saved key."},
    {"key-load-delay", "", kHidden | kUnused, Int(&O::key_load_delay, 0, kIntMin, kIntMax), E::kNone, G::kDebug, "Microseconds to wait after each loaded key."},
    {"loading-process-events-interval-bytes", "", kHidden, Int(&O::loading_process_events_interval_bytes, 2 * kMb, kKb, kIntMax), E::kNone, G::kDebug, "Bytes loaded at the start before clients get -LOADING; with a smaller data set, they wait until it is loaded."},
};
// clang-format on

bool SameName(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [&](char x, char y) { return lower(x) == lower(y); });
}

}  // namespace

std::span<const Row> OptionTable() { return kTable; }

// A linear search: names are looked up at start and by CONFIG, never by a command's own work.
const Row* FindOption(std::string_view name) {
  if (name.empty()) return nullptr;
  for (const Row& row : kTable) {
    if (SameName(row.name, name) || SameName(row.alias, name)) return &row;
  }
  return nullptr;
}

}  // namespace norn::config
