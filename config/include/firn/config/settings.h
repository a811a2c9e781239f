#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace firn::config {

/// What a setting's text must look like.
enum class Kind : std::uint8_t {
  text,
  path,    ///< Quotes are removed; ~ and ${NAME} are expanded.
  secret,  ///< Can come from the file that VARIABLE_FILE names, and never appears in a message.
  words,   ///< Several: repeated arguments, a YAML list, or text separated by spaces or commas.
  number,
  bytes,    ///< 1048576, 512Mi, 1.5GiB, 1G.
  boolean,  ///< A flag without a value; true or false elsewhere.
  seconds,  ///< 600, 30s, 1h30m, 90d.
};

/// Settings in the order of `kSettings`.
enum class Key : std::uint8_t {
  data,
  drives,
  erasure,
  listen,
  root_user,
  root_password,
  region,
  domains,
  tls_cert,
  tls_key,
  access_log,
  log_level,
  metrics_public,
  metrics_token,
  write_memory,
  metadata_cache,
  body_cache,
  connections_max,
  io_threads,
  io_backend,
  stop_grace,
  reclaim_grace,
  scrub_period,
  rebuild_after,
  repair_rate,
  move_rate,
  nodes,
  node_id,
  zone,
  cluster_key,
  metadata_port_offset,
  shard_port_offset,
  metadata_groups,
  peer_tls_ca,
  peer_tls_cert,
  peer_tls_key,
  // Firn 0.1.0 ends here (src/literal.cpp).
  parity,
  certs_dir,
  server_url,
  default_buckets,
  allow_default_credentials,
  quiet,
  log_json,
  anonymous,
  kCount,
};
inline constexpr std::size_t kKeys = static_cast<std::size_t>(Key::kCount);

/// One setting, wherever it may be given. This table is the parser of the command line, of the environment and of the
/// YAML file, the text of `firnd --help`, and docs/operations/configuration.md.
struct Setting {
  Key key;
  Kind kind;
  std::string_view flag;         ///< After "--"; empty for what must not be seen in a process list.
  std::string_view variable;     ///< FIRN_…
  std::string_view minio;        ///< The MINIO_ variable that means the same; empty if there is none.
  std::string_view yaml;         ///< Key in the file of --config.
  std::string_view placeholder;  ///< What help shows for the value.
  std::string_view fallback;     ///< Used when nobody gives one; empty: unset.
  std::string_view help;
};

inline constexpr std::array<Setting, kKeys> kSettings{{
    {Key::data, Kind::path, "data", "FIRN_DATA", "", "data", "DIR", "./firn-data",
     "Keep everything in DIR/drive1 to DIR/drive6. Not together with drives."},
    {Key::drives, Kind::words, "drives", "FIRN_DRIVES", "MINIO_VOLUMES", "drives", "DIR...", "",
     "Keep everything in these directories, one per drive. {1...4} is expanded. http://HOST:PORT/DIR names the nodes "
     "too."},
    {Key::erasure, Kind::text, "erasure", "FIRN_ERASURE", "", "erasure", "K+M", "",
     "Data and parity shards of every object. Default: 4+2; 3+2 on five drives; 2+2 on four. Fixed at the first "
     "start."},
    {Key::listen, Kind::text, "listen", "FIRN_LISTEN", "MINIO_ADDRESS", "listen", "HOST:PORT", "127.0.0.1:9000",
     "Serve S3 here."},
    {Key::root_user, Kind::secret, "", "FIRN_ROOT_USER", "MINIO_ROOT_USER", "root_user", "NAME", "",
     "Access key of the root credential, at least 3 characters. Replaces the stored one at every start."},
    {Key::root_password, Kind::secret, "", "FIRN_ROOT_PASSWORD", "MINIO_ROOT_PASSWORD", "root_password", "SECRET", "",
     "Secret key of the root credential, at least 8 characters. Together with the user, or neither."},
    {Key::region, Kind::text, "region", "FIRN_REGION", "MINIO_REGION", "region", "NAME", "us-east-1",
     "The region clients are told. Signatures for any region are accepted."},
    {Key::domains, Kind::words, "domain", "FIRN_DOMAIN", "MINIO_DOMAIN", "domain", "NAME...", "",
     "Also answer for BUCKET.NAME (virtual-host style), with or without a port."},
    {Key::tls_cert, Kind::path, "tls-cert", "FIRN_TLS_CERT", "", "tls_cert", "FILE", "",
     "Serve HTTPS with this PEM certificate chain; read again when it changes."},
    {Key::tls_key, Kind::path, "tls-key", "FIRN_TLS_KEY", "", "tls_key", "FILE", "",
     "The certificate's private key, PEM."},
    {Key::access_log, Kind::path, "access-log", "FIRN_ACCESS_LOG", "", "access_log", "FILE", "",
     "Write one line per request to FILE, or to standard output for -. SIGHUP opens FILE anew."},
    {Key::log_level, Kind::text, "log-level", "FIRN_LOG_LEVEL", "", "log_level", "LEVEL", "info",
     "trace, debug, info, warn, error or off."},
    {Key::metrics_public, Kind::boolean, "metrics-public", "FIRN_METRICS_PUBLIC", "MINIO_PROMETHEUS_AUTH_TYPE",
     "metrics_public", "", "false", "Answer /firn/metrics without a token."},
    {Key::metrics_token, Kind::secret, "", "FIRN_METRICS_TOKEN", "", "metrics_token", "TOKEN", "",
     "Bearer token that /firn/metrics asks for; without one and without metrics-public nobody gets them."},
    {Key::write_memory, Kind::bytes, "write-memory", "FIRN_WRITE_MEMORY", "", "write_memory", "BYTES", "512MiB",
     "Memory that uploads under way may take together; beyond it they wait, then are told 503 SlowDown."},
    {Key::metadata_cache, Kind::bytes, "metadata-cache", "FIRN_METADATA_CACHE", "", "metadata_cache", "BYTES", "256MiB",
     "Memory for blocks of the metadata store. Filled as it is used."},
    {Key::body_cache, Kind::bytes, "body-cache", "FIRN_BODY_CACHE", "", "body_cache", "BYTES", "256MiB",
     "Memory for bodies of up to 256 KiB that are read repeatedly. Filled as it is used; 0: none."},
    {Key::connections_max, Kind::number, "connections-max", "FIRN_CONNECTIONS_MAX", "", "connections_max", "COUNT",
     "16384", "Client connections open at once; beyond it a new one takes the place of the longest idle."},
    {Key::io_threads, Kind::number, "io-threads", "FIRN_IO_THREADS", "", "io_threads", "COUNT", "0",
     "Threads that serve connections and drives; 0: one for each core, within the process's limits."},
    {Key::io_backend, Kind::text, "io-backend", "FIRN_IO_BACKEND", "", "io_backend", "NAME", "auto",
     "Disk I/O: io_uring, threads (a thread pool), or auto: io_uring where the kernel allows it, else threads."},
    {Key::stop_grace, Kind::seconds, "stop-grace", "FIRN_STOP_GRACE", "", "stop_grace", "DURATION", "10",
     "How long requests under way may go on after SIGTERM."},
    {Key::reclaim_grace, Kind::seconds, "reclaim-grace", "FIRN_RECLAIM_GRACE", "", "reclaim_grace", "DURATION", "30",
     "How long the bytes of what was deleted or overwritten stay at least. Downloads under way keep them "
     "longer, up to four hours."},
    {Key::scrub_period, Kind::seconds, "scrub-period", "FIRN_SCRUB_PERIOD", "", "scrub_period", "DURATION", "2592000",
     "Read and verify all that the drives hold once in this time (30 days), evenly over it; 0: only by firn scrub."},
    {Key::rebuild_after, Kind::seconds, "rebuild-after", "FIRN_REBUILD_AFTER", "", "rebuild_after", "DURATION", "600",
     "How long a node of a cluster may be away before other drives get what it holds; the same on each node."},
    {Key::repair_rate, Kind::bytes, "repair-rate", "FIRN_REPAIR_RATE", "", "repair_rate", "BYTES", "200MiB",
     "What this machine reads of objects a second, at most, to rebuild what its drives lack."},
    {Key::move_rate, Kind::bytes, "move-rate", "FIRN_MOVE_RATE", "", "move_rate", "BYTES", "100MiB",
     "What this node takes a second, at most, of data that moves to its drives."},
    {Key::nodes, Kind::words, "nodes", "FIRN_NODES", "", "nodes", "URL...", "",
     "Form a cluster of these nodes, the same list on each: http://firn-{0...3}.firn:9000. The port is S3's."},
    {Key::node_id, Kind::number, "node-id", "FIRN_NODE_ID", "", "node_id", "NUMBER", "",
     "This node's place in the list, from 1. Without it a node finds its own address there."},
    {Key::zone, Kind::text, "zone", "FIRN_ZONE", "", "zone", "NAME", "",
     "Where this node stands: a datacentre, a room, a rack. Objects are spread so that they bear the loss of a zone, "
     "where "
     "there are enough. Counts once every node has one."},
    {Key::cluster_key, Kind::secret, "", "FIRN_CLUSTER_KEY", "", "cluster_key", "SECRET", "",
     "What the nodes of a cluster prove to each other, at least 16 characters; the same on each."},
    {Key::metadata_port_offset, Kind::number, "metadata-port-offset", "FIRN_METADATA_PORT_OFFSET", "",
     "metadata_port_offset", "COUNT", "100", "Nodes speak of metadata on the port of --nodes plus this."},
    {Key::shard_port_offset, Kind::number, "shard-port-offset", "FIRN_SHARD_PORT_OFFSET", "", "shard_port_offset",
     "COUNT", "200", "Nodes exchange shards on the port of --nodes plus this."},
    {Key::metadata_groups, Kind::number, "metadata-groups", "FIRN_METADATA_GROUPS", "", "metadata_groups", "COUNT", "1",
     "Groups that a cluster's buckets are divided among, up to 16; the same on each node, and fixed when it begins."},
    {Key::peer_tls_ca, Kind::path, "peer-tls-ca", "FIRN_PEER_TLS_CA", "", "peer_tls_ca", "FILE", "",
     "Nodes speak mutual TLS, and accept what the authority in this PEM file has signed. Needed with tls-cert."},
    {Key::peer_tls_cert, Kind::path, "peer-tls-cert", "FIRN_PEER_TLS_CERT", "", "peer_tls_cert", "FILE", "",
     "The certificate that this node shows to the others; tls-cert's without it. For servers and clients both."},
    {Key::peer_tls_key, Kind::path, "peer-tls-key", "FIRN_PEER_TLS_KEY", "", "peer_tls_key", "FILE", "",
     "The private key of peer-tls-cert."},
    {Key::parity, Kind::text, "parity", "FIRN_PARITY", "MINIO_STORAGE_CLASS_STANDARD", "parity", "EC:M", "",
     "Parity shards of a new store, 1 to 4. The data shards follow from the number of drives. erasure overrides it."},
    {Key::certs_dir, Kind::path, "certs-dir", "FIRN_CERTS_DIR", "", "certs_dir", "DIR", "",
     "Serve HTTPS with DIR/public.crt and DIR/private.key. A single file in DIR/CAs is the default for peer-tls-ca."},
    {Key::server_url, Kind::text, "server-url", "FIRN_SERVER_URL", "MINIO_SERVER_URL", "server_url", "URL", "",
     "The URL that clients use, such as that of a load balancer. The startup banner shows it."},
    {Key::default_buckets, Kind::words, "default-buckets", "FIRN_DEFAULT_BUCKETS", "MINIO_DEFAULT_BUCKETS",
     "default_buckets", "NAME...", "", "Create these buckets at every start if they do not exist."},
    {Key::allow_default_credentials, Kind::boolean, "allow-default-credentials", "FIRN_ALLOW_DEFAULT_CREDENTIALS", "",
     "allow_default_credentials", "", "false",
     "Accept a well-known root credential such as minioadmin. Only for laptops and CI."},
    {Key::quiet, Kind::boolean, "quiet", "FIRN_QUIET", "", "quiet", "", "false", "Do not print the startup banner."},
    {Key::log_json, Kind::boolean, "json", "FIRN_LOG_JSON", "", "log_json", "", "false",
     "Write the log and the startup banner as one JSON object per line."},
    {Key::anonymous, Kind::boolean, "anonymous", "FIRN_ANONYMOUS", "", "anonymous", "", "false",
     "Omit the access key from the startup banner."},
}};

namespace detail {
consteval bool keys_in_order() {
  for (std::size_t i = 0; i < kKeys; ++i) {
    if (kSettings[i].key != static_cast<Key>(i)) return false;
  }
  return true;
}
}  // namespace detail
static_assert(detail::keys_in_order(), "kSettings must list the keys in the order of Key");

inline constexpr const Setting& setting(Key key) { return kSettings[static_cast<std::size_t>(key)]; }

/// docs/operations/configuration.md, whole.
std::string settings_markdown();

}  // namespace firn::config
