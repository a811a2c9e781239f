#include "firn/metadata/peer_transport.h"

#include <absl/synchronization/mutex.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <map>
#include <string_view>
#include <utility>

#include "firn/base/log.h"
#include "transport/channel.h"
#include "transport/core.h"
#include "transport/grpc_log.h"
#include "transport/peer_channel.h"
#include "transport/peer_listener.h"
#include "transport/peer_service.h"

namespace firn::metadata {
namespace transport {
namespace {

class Transport final : public PeerTransport {
 public:
  Transport(Runtime& runtime, const Options& options, Credentials credentials)
      : credentials_(std::move(credentials)),
        core_(std::make_shared<Core>(runtime, options)),
        listener_(runtime, options.strangers),
        service_(std::make_unique<PeerService>(*core_, listener_)) {}
  ~Transport() override { stop(); }

  Result<> listen(const std::string& host, std::uint16_t port);

  std::uint16_t port() const override { return listener_.port(); }
  void set_cluster(Uuid cluster) override { core_->set_cluster(cluster); }
  void add(Peer peer) override;
  void remove(NodeId node) override;
  Task<std::string> hello(NodeId to, std::string request, std::chrono::milliseconds timeout) override;
  void stop() override;

  void attach(RaftEndpoint& endpoint) override { core_->endpoint.attach(endpoint); }
  void detach() override;
  void send(NodeId to, std::string message) override;
  Result<> fetch_snapshot(NodeId from, const std::string& name, SnapshotSink& sink) override;

 private:
  std::shared_ptr<PeerChannel> find(NodeId peer) const;
  std::vector<std::shared_ptr<PeerChannel>> channels() const;

  const Credentials credentials_;
  const std::shared_ptr<Core> core_;  // Shared with channels, which calls under way hold.
  PeerListener listener_;
  const std::unique_ptr<PeerService> service_;
  std::unique_ptr<grpc::Server> server_;
  mutable std::mutex mutex_;
  bool stopped_ = false;
  std::map<NodeId, std::shared_ptr<PeerChannel>> peers_;
};

/// gRPC stops its callback threads with the last channel or server. If that were released in a callback, the thread
/// would join itself and use freed memory. So one dummy channel is never released.
void keep_callback_threads() {
  struct Call {
    std::shared_ptr<grpc::Channel> nowhere = grpc::CreateChannel("nowhere", nullptr);
    std::unique_ptr<proto::Peer::Stub> stub = proto::Peer::NewStub(nowhere);
    grpc::ClientContext context;
    proto::HelloRequest request;
    proto::HelloAnswer answer;
  };
  static Call* const kept = [] {
    auto* const call = new Call;
    call->stub->async()->Hello(&call->context, &call->request, &call->answer, [](const grpc::Status&) {});
    return call;
  }();
  (void)kept;
}

#if __has_include(<grpcpp/passive_listener.h>)
/// In these versions, an external acceptor does not close a connection that was reset before it got there.
PeerListener::Server add_acceptor(grpc::ServerBuilder& builder, std::shared_ptr<grpc::ServerCredentials> credentials) {
  // Shared because std::function is copyable.
  auto listener = std::make_shared<std::unique_ptr<grpc::experimental::PassiveListener>>();
  builder.experimental().AddPassiveListener(std::move(credentials), *listener);
  return [listener](int descriptor) {
    if (const absl::Status status = (*listener)->AcceptConnectedFd(descriptor); !status.ok()) {
      log::error("metadata port: gRPC rejected a connection: {}", status.ToString());
    }
  };
}
#else
PeerListener::Server add_acceptor(grpc::ServerBuilder& builder, std::shared_ptr<grpc::ServerCredentials> credentials) {
  using Acceptor = grpc::experimental::ExternalConnectionAcceptor;
  constexpr auto kType = grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD;
  // Shared because std::function is copyable.
  std::shared_ptr<Acceptor> acceptor =
      builder.experimental().AddExternalConnectionAcceptor(kType, std::move(credentials));
  return [acceptor](int descriptor) {
    Acceptor::NewConnectionParameters connection;
    connection.fd = descriptor;
    acceptor->HandleNewConnection(&connection);
  };
}
#endif

Result<> Transport::listen(const std::string& host, std::uint16_t port) {
  constexpr int kPingsEveryMs = 500;
  keep_callback_threads();
  if (auto open = listener_.open(host, port); !open) return open;
  grpc::ServerBuilder builder;
  builder.SetMaxReceiveMessageSize(kMessageBytesMax);
  builder.SetMaxSendMessageSize(kMessageBytesMax);
  // Peers never compress. A decompression bomb could exhaust memory before its sender authenticates.
  builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
  // Peers send keep-alive pings every few seconds, even when idle.
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, kPingsEveryMs);
  PeerListener::Server acceptor = add_acceptor(builder, credentials_.server);
  builder.RegisterService(service_.get());
  server_ = builder.BuildAndStart();
  if (!server_) return error(Errc::io_error, "metadata port: the gRPC server failed to start");
  listener_.start(std::move(acceptor));
  return {};
}

void Transport::add(Peer peer) {
  auto channel = std::make_shared<PeerChannel>(core_, peer, credentials_.channel);
  {
    const std::lock_guard lock(mutex_);
    if (stopped_) return;
    std::swap(peers_[peer.node], channel);
  }
  if (channel) channel->close();
}

void Transport::remove(NodeId node) {
  std::shared_ptr<PeerChannel> channel;
  {
    const std::lock_guard lock(mutex_);
    const auto found = peers_.find(node);
    if (found == peers_.end()) return;
    channel = std::move(found->second);
    peers_.erase(found);
  }
  channel->close();
}

std::shared_ptr<PeerChannel> Transport::find(NodeId peer) const {
  const std::lock_guard lock(mutex_);
  const auto found = peers_.find(peer);
  return found == peers_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<PeerChannel>> Transport::channels() const {
  std::vector<std::shared_ptr<PeerChannel>> all;
  const std::lock_guard lock(mutex_);
  for (const auto& [node, channel] : peers_) all.push_back(channel);
  return all;
}

Task<std::string> Transport::hello(NodeId to, std::string request, std::chrono::milliseconds timeout) {
  const auto channel = find(to);
  if (!channel) co_return error(Errc::drive_unreachable, "node " + std::to_string(to.value) + " is not a known peer");
  co_return co_await channel->hello(std::move(request), timeout);
}

void Transport::send(NodeId to, std::string message) {
  if (const auto channel = find(to)) channel->send(std::move(message));
}

Result<> Transport::fetch_snapshot(NodeId from, const std::string& name, SnapshotSink& sink) {
  const auto channel = find(from);
  if (!channel) return error(Errc::drive_unreachable, "node " + std::to_string(from.value) + " is not a known peer");
  return channel->fetch_snapshot(name, sink);
}

void Transport::detach() {
  core_->endpoint.detach();
  service_->end_snapshots();
  for (const auto& channel : channels()) channel->cancel_fetches();
}

void Transport::stop() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(stopped_, true)) return;
  }
  detach();
  for (const auto& channel : channels()) channel->close();
  if (!server_) return;
  listener_.stop();
  server_->Shutdown(std::chrono::system_clock::now());
  server_->Wait();
  server_.reset();
}

}  // namespace
}  // namespace transport

Result<std::unique_ptr<PeerTransport>> PeerTransport::start(Runtime& runtime, Options options) {
  if (options.identity.key.size() < kClusterKeyBytesMin) {
    return error(Errc::invalid_argument,
                 "the cluster key is shorter than " + std::to_string(kClusterKeyBytesMin) + " bytes");
  }
  transport::capture_grpc_log();
  auto credentials = transport::load_credentials(options.identity);
  if (!credentials) return std::move(credentials).error();
  // Debian's Abseil is a debug build. It records each lock that gRPC takes in one graph, under one spin lock.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  auto made = std::make_unique<transport::Transport>(runtime, options, std::move(*credentials));
  if (auto listening = made->listen(options.host, options.port); !listening) return std::move(listening).error();
  for (auto& peer : options.peers) made->add(std::move(peer));
  return std::unique_ptr<PeerTransport>(std::move(made));
}

}  // namespace firn::metadata
