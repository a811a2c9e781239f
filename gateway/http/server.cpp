#include "firn/gateway/server.h"

#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "auth/credentials.h"
#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"
#include "http/access_log.h"
#include "http/admin_endpoint.h"
#include "http/console_call.h"
#include "http/listener.h"
#include "http/request_metrics.h"
#include "http/server_context.h"
#include "http/tls_context.h"
#include "s3/control_tags.h"
#include "s3/cors_rules.h"
#include "s3/error_reply.h"
#include "s3/operation.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kThreadsForJobThread = 8;

std::string random_host_id() {
  std::array<std::byte, 24> random;
  fill_random(random);
  return to_base64(as_text(random));
}

/// If the Host header names a bucket, a path below /firn/ is an object's key.
bool names_server(const Request& request) { return request.bucket == "firn"; }

/// The whole server. Members are in the order in which they need each other.
class HttpServer final : public Server {
 public:
  HttpServer(Parts parts, Options options)
      : runtime_(parts.runtime),
        credentials_(parts.root.access_key, parts.root.secret_key),  // If empty, matches no request until `serve`.
        request_metrics_(metrics()),
        context_{.options = std::move(options),
                 .protocol = {route, error_reply},
                 .root = credentials_,
                 .clock = parts.clock,
                 .health = parts.health,
                 .metrics = request_metrics_,
                 .host_id = random_host_id(),
                 .serving = false,
                 .root_known = !parts.root.access_key.empty(),
                 .startup = parts.startup} {}
  ~HttpServer() override { stop(std::chrono::milliseconds(0)); }

  Result<> open() {
    const Options& options = context_.options;
    TRY_LET(context_.proxies, TrustedProxies::parse(options.trusted_proxies));
    context_.default_cors = cors_for_origins(options.cors_origins);
    if (!options.tls_certificate_path.empty()) {
      auto tls = TlsContext::load(options.tls_certificate_path, options.tls_key_path, context_.clock);
      if (!tls) return std::move(tls).error();
      tls_ = std::move(*tls);
    }
    if (!options.access_log_path.empty()) {
      auto log = AccessLog::open(options.access_log_path, metrics());
      if (!log) return std::move(log).error();
      access_log_ = std::move(*log);
      context_.access_log = access_log_.get();
    }
    TRY_LET(const auto address, resolve(options.listen_host));
    return open_listeners(address);
  }

  std::uint16_t port() const override { return port_; }

  void mount(Mount mount) override {
    FIRN_ASSERT(!context_.serving.load());
    const MountTable::Filter filter = mount.prefix.starts_with("/firn/") ? names_server : nullptr;
    context_.mounts.add(std::move(mount), filter);
  }

  void secure(Security security) override {
    FIRN_ASSERT(!context_.serving.load());
    context_.security = security;
  }

  void connect_sites(SiteRelay& relay) override {
    FIRN_ASSERT(!context_.serving.load());
    context_.relay = &relay;
  }

  void serve(objects::Store& store, RootCredential root, AdminHandler* admin) override {
    credentials_.replace(std::move(root.access_key), std::move(root.secret_key));
    if (root.needs_private_client) context_.allowed_clients = private_networks();
    context_.store = &store;
    if (admin != nullptr) context_.mounts.add(admin_.emplace(*admin).mount(), names_administration);
    context_.mounts.add(control_tags_.emplace(store).mount(), is_s3_control_request);
    context_.serving = true;
  }

  Result<std::uint16_t> serve_console(const ConsoleOptions& options, ConsoleHandler& handler) override {
    FIRN_ASSERT(context_.serving.load() && !console_listener_);
    TRY_LET(const auto address, resolve(options.host));
    console_ = std::make_unique<ConsolePort>(options, handler, port_);
    auto listener = std::make_unique<Listener>(console_io(), context_, tls_.get(), console_.get());
    TRY(listener->open({address, options.port}));
    console_->options.port = listener->port();
    console_listener_ = std::move(listener);
    context_.console = console_.get();
    boost::asio::post(console_io(), [this] { console_listener_->start(); });
    return console_->options.port;
  }

  void reopen_access_log() override {
    if (access_log_) access_log_->reopen();
  }

  void stop(std::chrono::milliseconds grace) override {
    std::vector<std::future<void>> ends;
    for (std::size_t i = 0; i < listeners_.size(); ++i) {
      ends.push_back(begin_on(runtime_.io(first_thread() + i), listeners_[i]->stop(grace)));
    }
    if (console_listener_) ends.push_back(begin_on(console_io(), console_listener_->stop(grace)));
    for (auto& end : ends) end.get();
    listeners_.clear();
    console_listener_.reset();
  }

 private:
  /// The first thread runs the background jobs. Where there are enough others, it serves no clients.
  std::size_t first_thread() const { return runtime_.io_threads() >= kThreadsForJobThread ? 1 : 0; }
  boost::asio::io_context& console_io() { return runtime_.io(runtime_.io_threads() - 1); }

  Result<boost::asio::ip::address> resolve(const std::string& host) {
    boost::system::error_code failure;
    boost::asio::ip::tcp::resolver resolver(runtime_.io(0));
    const auto found = resolver.resolve(host, "0", failure);
    if (failure || found.empty()) return error(Errc::invalid_argument, "listen: " + host + ": " + failure.message());
    return found.begin()->endpoint().address();
  }

  Result<> open_listeners(const boost::asio::ip::address& address) {
    port_ = context_.options.listen_port;
    if (auto free = Listener::check_free({address, port_}); !free) return free;
    std::vector<std::unique_ptr<Listener>> opened;
    std::vector<Listener*> all;
    for (std::size_t i = first_thread(); i < runtime_.io_threads(); ++i) {
      auto listener = std::make_unique<Listener>(runtime_.io(i), context_, tls_.get());
      if (auto bound = listener->open({address, port_}); !bound) return bound;
      port_ = listener->port();  // All listeners use the port that the first one got.
      all.push_back(listener.get());
      opened.push_back(std::move(listener));
    }
    listeners_ = std::move(opened);
    for (std::size_t i = 0; i < listeners_.size(); ++i) {
      listeners_[i]->balance_with(all);
      boost::asio::post(runtime_.io(first_thread() + i), [listener = listeners_[i].get()] { listener->start(); });
    }
    return {};
  }

  Runtime& runtime_;
  RootCredentialSource credentials_;
  RequestMetrics request_metrics_;
  std::unique_ptr<TlsContext> tls_;
  std::unique_ptr<AccessLog> access_log_;
  std::optional<AdminService> admin_;
  std::optional<ControlTagsService> control_tags_;
  ServerContext context_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::unique_ptr<ConsolePort> console_;
  std::unique_ptr<Listener> console_listener_;
  std::uint16_t port_ = 0;
};

}  // namespace

Result<std::unique_ptr<Server>> Server::listen(Parts parts, Options options) {
  auto server = std::make_unique<HttpServer>(parts, std::move(options));
  if (auto opened = server->open(); !opened) return std::move(opened).error();
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace firn::gateway
