#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "firn/base/cluster_identity.h"
#include "firn/base/log.h"
#include "firn/base/result.h"
#include "firn/erasure/codec.h"

namespace firn::config {

/// The validated configuration of `firnd`. Nothing else determines its behaviour.
struct Config {
  std::vector<std::filesystem::path> drives;  ///< Absolute, in the order given: the first start numbers them so.
  std::vector<std::filesystem::path> metadata_drives;  ///< They are also the last of `drives`.
  std::optional<erasure::Shape> erasure;  ///< If unset, the stored shape, or the default at the first start.
  /// The coding of a new store if `erasure` is unset. Unlike that, it need not match an existing store.
  std::optional<erasure::Shape> initial_erasure;
  struct Parity {
    std::uint64_t shards = 0;
    std::string setting;  ///< The flag or variable that requested it.
  };
  std::optional<Parity> parity;
  std::filesystem::path data_directory;  ///< The parent of `drives` if one directory was given; else empty.
  std::string listen_host;
  bool listen_everywhere = false;  ///< MinIO's ":9000": IPv6 as well, where the machine has it.
  std::uint16_t listen_port = 0;
  struct Credential {
    std::string user, password;
  };
  std::optional<Credential> root;
  bool allow_default_credentials = false;
  std::string server_url;
  std::vector<std::string> default_buckets;
  bool quiet = false, log_json = false, anonymous = false;
  std::string region;
  std::vector<std::string> domains;
  std::string tls_certificate_path, tls_key_path;
  std::string zone;  ///< This node's zone. Empty if not configured.
  std::string access_log_path;
  log::Level log_level = log::Level::info;
  bool metrics_public = false;
  std::string metrics_token;
  std::uint64_t write_memory_bytes = 0;
  std::uint64_t metadata_cache_bytes = 0;
  std::uint64_t body_cache_bytes = 0;
  std::size_t connections_max = 0;
  std::size_t io_threads = 0;  ///< 0: one for each core.
  /// Which sizes the operator set. The others are defaults, which the server fits to its machine.
  struct Given {
    bool write_memory = false, metadata_cache = false, body_cache = false, connections_max = false;
    bool table_worker_memory = false, table_jobs = false, table_cpu = false, repair_rate = false, move_rate = false;
  };
  Given given;
  enum class IoBackend : std::uint8_t { automatic, io_uring, threads };
  IoBackend io_backend = IoBackend::automatic;
  std::chrono::seconds stop_grace{0};
  std::chrono::seconds reclaim_grace{0};
  std::chrono::seconds scrub_period{0};  ///< 0: only on request.
  std::chrono::seconds rebuild_after{0};
  std::uint64_t repair_bytes_per_second = 0;
  std::uint64_t move_bytes_per_second = 0;

  /// Table maintenance on this node.
  struct Tables {
    bool automatic = true;
    bool managed = false;
    std::chrono::seconds delay{0};
    std::uint32_t jobs_max = 1;
    std::uint32_t cpu_percent = 0;
    std::string worker_path;  ///< Empty: found relative to firnd.
    std::uint64_t worker_memory_bytes = 0;
  };
  Tables tables;

  std::chrono::seconds lifecycle_day{0};
  std::chrono::seconds tier_delete_after{0};
  std::chrono::seconds tier_sweep_period{0};
  std::chrono::seconds change_log_age_max{0};

  /// Where the master keys are.
  struct Kms {
    std::vector<std::pair<std::string, std::string>> master_keys;  ///< Each name, and the key's 32 bytes.
    std::string vault_url, vault_token, vault_token_path, vault_mount, vault_key, vault_namespace, vault_ca_path;
    std::string previous_cluster_key;
  };
  Kms kms;
  std::string opa_url, opa_token, opa_ca_path;
  std::vector<std::string> trusted_proxies;  ///< Addresses and CIDR ranges.
  std::string audit_log_path;
  std::string audit_target;  ///< The name of an event target.
  bool sse_c_over_http = false;
  bool encrypt_by_default = false;
  bool opaque_etags = false;
  std::vector<std::string> cors_origins;

  /// One of the list that every node is given.
  struct Node {
    std::string host;
    std::uint16_t port = 0;                     ///< The S3 port. The others are at offsets from it.
    std::vector<std::filesystem::path> drives;  ///< Only where the list names them: else as `Config::drives`.
    friend bool operator==(const Node&, const Node&) = default;
  };
  struct Secrets {
    std::string cluster_key;
    Credential root;
  };
  struct Cluster {
    std::vector<Node> nodes;  ///< NodeId 1 is the first. A number that is not in use has an empty host.
    std::uint32_t own = 0;    ///< This node's id; 0 until `settle_own_node` has found it.
    std::string key;
    std::string accepted_key;  ///< Also authenticates nodes, unless it is empty.
    /// --membership cluster: `nodes` and `own` are replaced by the cluster's numbering before the node opens.
    bool assigns_numbers = false;
    /// No member could be asked for that numbering, so it follows the list until a member disagrees.
    bool is_provisional = false;
    /// The literal spelling of the secrets, if it differs. A new node tries it if the others reject `key`.
    std::optional<Secrets> other_secrets;
    std::uint16_t metadata_port_offset = 0, shard_port_offset = 0;
    std::uint16_t metadata_groups = 1;  ///< The count at cluster creation.
    std::optional<PeerTls> tls;         ///< Between the nodes; unset: plain.
    bool listen_given = false;          ///< Otherwise `listen_*` follow from the own entry.
  };
  std::optional<Cluster> cluster;  ///< Unset on a standalone server.

  /// A path or a secret is used exactly as written, as Firn 0.1.0 did.
  bool literal_settings = false;
  /// Lines for the log. None contains a secret.
  std::vector<std::string> warnings;
  /// Requests that Firn cannot meet. They stop a first start, and are warnings on existing drives.
  std::vector<std::string> unsupported;
};

/// An empty file on the drives of a store that was created with normalised settings (docs/internals/formats/drive.md).
inline constexpr std::string_view kNormalisedMark = "firn.settings-v2";

/// Length limits of the root user and password. The minimums match MinIO's, so a migration needs no new credentials.
inline constexpr std::size_t kRootUserCharsMin = 3;
inline constexpr std::size_t kRootPasswordCharsMin = 8;
inline constexpr std::size_t kRootCharsMax = 128;

/// Errc::invalid_argument if the credential is too short, too long or unprintable.
Result<> check_root_credential(const Config::Credential& root);
/// Errc::invalid_argument for a well-known pair such as minioadmin. The message names the setting that allows it.
Result<> check_not_well_known(const Config::Credential& root);

/// Whether a well-known pair is accepted without the setting, from private addresses: a trial on one directory.
bool is_single_directory(const Config& config);

/// Most metadata groups: each takes memory and threads on every node.
inline constexpr std::uint16_t kMetadataGroupsMax = 16;

/// The facts that identify this machine in a node list.
struct LocalMachine {
  std::string name;  ///< The machine's own.
  /// Whether a host name resolves to this machine. Fails if it does not resolve yet: DNS names may appear late.
  std::function<Result<bool>(const std::string& host)> is_here;
  std::string all_addresses = "0.0.0.0";  ///< The wildcard address: "::" on a dual-stack host.
};
/// Finds this node in the list by --node-id, listen address, host name or DNS, and sets `own`, `drives` and `listen_*`.
/// Errc::invalid_argument unless exactly one node matches; Errc::request_timeout while names do not resolve.
Result<> settle_own_node(Config& config, const LocalMachine& machine);

/// The one spelling of a directory: absolute, without ".", ".." or a trailing slash. Symbolic links are kept.
std::filesystem::path absolute_directory(std::string_view text);

/// "4+2".
Result<erasure::Shape> parse_shape(std::string_view text);
std::string to_string(erasure::Shape shape);

/// The environment, a seam: null when a variable is not set.
using Environment = std::function<const char*(const char*)>;

/// The FIRN_ variables that are set but that no Firn program reads, probably typos. Omits the variables that Kubernetes
/// sets for a service called firn. `environment` has the format of `environ`.
std::vector<std::string> unknown_variables(const char* const* environment);

/// Text for standard output instead of a start: --help and --version.
struct Printed {
  std::string text;
};

/// Flag over FIRN_ variable over MINIO_ variable over the file of --config over the default.
/// Errc::invalid_argument with a message for people. `variable_names` lists the environment, so that the result can
/// name each MINIO_ variable that has no effect. Reads the files that settings name, and looks for existing drives.
Result<std::variant<Config, Printed>> load(int argc, const char* const* argv, const Environment& environment,
                                           const std::vector<std::string>& variable_names = {});

/// The checks that depend on whether `config.drives` hold a store already. A first start fails on `unsupported` and on
/// a data directory with other contents, and applies `initial_erasure`. A later start only adds to `warnings`.
Result<> check_against_drives(Config& config);

}  // namespace firn::config
