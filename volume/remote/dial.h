#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "firn/volume/remote_drives.h"
#include "wire/channel.h"
#include "wire/frame_reader.h"

namespace firn::volume {

/// A pending or completed DNS lookup. It has no callback, because its thread may outlive the requester.
///
/// Threads: any. Shared with its own thread.
class NameLookup {
 public:
  using Answer = Result<std::vector<boost::asio::ip::address>>;
  explicit NameLookup(std::string name) : host(std::move(name)) {}

  /// Unset while it is under way.
  std::optional<Answer> answer() const;
  void answer_is(Answer answer);

  const std::string host;
  const std::chrono::steady_clock::time_point begun = std::chrono::steady_clock::now();

 private:
  mutable std::mutex mutex_;
  std::optional<Answer> answer_;
};

/// The settings shared by all connections to one peer. The address may change while they are connecting.
///
/// Threads: any.
class Dial {
 public:
  Dial(RemoteDrives::Options options, std::shared_ptr<wire::TlsFiles> tls, PeerAddress peer)
      : options_(std::move(options)), tls_(std::move(tls)), node_(peer.node), peer_(std::move(peer)) {}

  const RemoteDrives::Options& options() const { return options_; }
  wire::TlsFiles* tls() const { return tls_.get(); }
  NodeId node() const { return node_; }
  PeerAddress address() const;
  void set_address(PeerAddress peer);
  /// Connection attempts share a lookup for the length of one attempt. Then a new one starts, which may reach another
  /// name server. Only a few hung lookups can accumulate.
  std::shared_ptr<const NameLookup> look_up(const std::string& host) const;
  /// The cluster key for the next handshake.
  const std::string& key() const { return uses_accepted_key_ ? options_.identity.accepted_key : options_.identity.key; }
  /// The next handshake uses the other key, if there is one.
  void note_rejected(const std::string& key) const {
    uses_accepted_key_ = key == options_.identity.key && !options_.identity.accepted_key.empty();
  }

 private:
  const RemoteDrives::Options options_;
  const std::shared_ptr<wire::TlsFiles> tls_;  // Shared with the dials of other peers.
  const NodeId node_;
  mutable std::atomic<bool> uses_accepted_key_{false};
  mutable std::mutex mutex_;
  PeerAddress peer_;
  mutable std::vector<std::shared_ptr<NameLookup>> lookups_;  ///< Lookups that have not finished.
};

/// An established connection. The reader already holds any bytes received after the handshake.
struct Dialled {
  std::unique_ptr<wire::Channel> channel;
  std::unique_ptr<wire::FrameReader> reader;
};

/// One attempt to reach a peer: name, connection, TLS and handshake, within the time given.
///
/// Threads: one io thread.
class DialAttempt {
 public:
  DialAttempt(boost::asio::io_context& io, const Dial& dial);
  ~DialAttempt();
  DialAttempt(const DialAttempt&) = delete;
  DialAttempt& operator=(const DialAttempt&) = delete;

  /// Connects and authenticates the peer. With `watch`, the peer reports which drives it serves.
  Task<Dialled> run(bool watch);
  /// `run` fails soon.
  void cancel();
  /// After `run`: every address of the peer refused the connection.
  bool refused() const { return refused_; }

 private:
  struct Shared;
  Task<std::vector<boost::asio::ip::address>> look_up(const std::string& host);
  Task<wire::Channel::Socket> connect(const PeerAddress& peer);
  Task<> shake_hands(const Dialled& dialled, bool watch);
  Error failure(const std::string& what) const;

  const Dial& dial_;
  bool refused_ = false;
  bool looking_up_ = false;
  // Shared with the timer's handler, which may outlive the attempt.
  std::shared_ptr<Shared> shared_;
};

}  // namespace firn::volume
