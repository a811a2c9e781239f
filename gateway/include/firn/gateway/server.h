#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/base/runtime.h"

namespace firn::identity {
class Directory;
class ExternalAuthorizer;
class WebTokens;
}  // namespace firn::identity

namespace firn::events {
class ReadEventSink;
}

namespace firn::objects {
class Store;
}

namespace firn::gateway {

class AdminHandler;
class AuditSink;
class ConsoleHandler;
struct ConsoleOptions;
struct Mount;
class SiteRelay;

/// The services behind authentication and authorisation. Null ones are absent. They must outlive the server.
struct Security {
  identity::Directory* directory = nullptr;  ///< Without it, only the root credential is known.
  identity::WebTokens* web_tokens = nullptr;
  identity::ExternalAuthorizer* external = nullptr;
  AuditSink* audit = nullptr;
  events::ReadEventSink* read_events = nullptr;
};

/// The server's own administrator.
struct RootCredential {
  std::string access_key;
  std::string secret_key;
  /// The pair is well known, so only clients with loopback or private addresses are served.
  bool needs_private_client = false;
};

/// A request to /minio/health/cluster or /minio/health/cluster/read.
struct ClusterProbe {
  bool read = false;         ///< Checks the read quorum instead of the write quorum.
  bool maintenance = false;  ///< The quorum must hold without this node.
  bool distributed = false;  ///< Every peer must be up and have quorum too.
};

struct ClusterHealth {
  bool healthy = false;
  unsigned quorum = 0;                  ///< Shards that a read or a write needs.
  std::size_t healing_drives = 0;       ///< Counted for maintenance probes only.
  std::string_view server_status = {};  ///< X-Minio-Server-Status, if any. A literal that anyone may read.
};

/// The server status of a node that is not ready.
inline constexpr std::string_view kServerOffline = "offline";

/// The source of the health endpoints' responses. Callable from any io thread.
class Health {
 public:
  virtual ~Health() = default;
  virtual bool ready() const = 0;  ///< Joined, drives open, metadata readable, and not about to stop.
  /// False while a rollout must not go on to the next node.
  virtual bool settled() { return true; }
  /// Not called before Server::serve.
  virtual boost::asio::awaitable<ClusterHealth> cluster(ClusterProbe probe) = 0;
  /// Why startup is waiting; empty if it is not. For administrators only, since it may name hosts.
  virtual std::string waits_for() const { return {}; }
};

/// The S3 gateway: listens on every io thread (SO_REUSEPORT), speaks HTTP or HTTPS.
///
/// Threads: `start` and `stop` from the main thread; a connection stays on the io thread that accepted it.
/// Memory: connections, header bytes and bodies are bounded by Options; beyond them 503 SlowDown or a closed
/// connection.
class Server {
 public:
  struct Options {
    std::string listen_host = "127.0.0.1";
    std::uint16_t listen_port = 9000;  ///< 0: the kernel chooses; see port().
    std::string region = "us-east-1";
    std::vector<std::string> domains;  ///< Virtual-host style: bucket.DOMAIN.
    std::string tls_certificate_path;  ///< PEM chain; empty: plain HTTP. Re-read when the file changes.
    std::string tls_key_path;
    std::string access_log_path;  ///< "-" standard output, empty none.
    bool metrics_public = false;  ///< Otherwise /firn/metrics needs the metrics token.
    std::string metrics_token;
    /// Enough for the idle keep-alive connections of a few hundred Spark executors, at 16 KiB each. At the limit, a new
    /// connection evicts the one that has waited longest for a signed request. If none is waiting, it gets 503
    /// SlowDown.
    std::size_t connections_max = 16'384;
    std::chrono::milliseconds lifecycle_day = std::chrono::hours(24);  ///< For expiry and restore dates.
    std::vector<std::string> trusted_proxies;  ///< Addresses and CIDR ranges whose X-Forwarded-* headers count.
    bool sse_c_over_http = false;
    std::vector<std::string> cors_origins = {};  ///< Allowed in buckets that have no CORS rules.
    /// A proxy may serve S3 and the console from one origin, so no response of the S3 port may run a script.
    bool sandboxes_responses = false;
  };
  struct Parts {
    Runtime& runtime;
    Health& health;
    Clock& clock;
    /// Set if already known. Before `serve`, requests signed with it receive the reason why startup is waiting.
    RootCredential root = {};
    /// Receives the root's admin requests before `serve`, without their bodies. Errc::not_implemented becomes the 503.
    AdminHandler* startup = nullptr;
  };

  /// Listens and serves health checks. All other requests get 503, which clients retry. This distinguishes a startup
  /// that is slow or waiting for other nodes from one that hangs.
  static Result<std::unique_ptr<Server>> listen(Parts parts, Options options);
  virtual ~Server() = default;
  /// Adds a service (service.h), which is reachable once `serve` is called. From the main thread, before `serve`.
  virtual void mount(Mount mount) = 0;
  /// From the main thread, before `serve`.
  virtual void secure(Security security) = 0;
  /// From the main thread, before `serve`. `relay` must outlive the server's last request.
  virtual void connect_sites(SiteRelay& relay) = 0;
  /// Starts serving requests. `admin` handles /firn/admin/v1/…, and null disables that path. Both must outlive the
  /// server. Call once, from the main thread.
  virtual void serve(objects::Store& store, RootCredential root, AdminHandler* admin) = 0;
  /// Opens the web console's port (console.h) with the same TLS, and returns its number. A failure leaves S3 as it is.
  /// `handler` must outlive the server. Once, from the main thread, after `serve`.
  virtual Result<std::uint16_t> serve_console(const ConsoleOptions& options, ConsoleHandler& handler) = 0;
  virtual std::uint16_t port() const = 0;
  /// The access log goes on in the file that has its path now: the one so far may have been renamed. Any thread.
  virtual void reopen_access_log() = 0;
  /// Stops accepting, lets requests under way finish for `grace`, then cuts them.
  virtual void stop(std::chrono::milliseconds grace) = 0;
};

}  // namespace firn::gateway
