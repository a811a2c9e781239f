#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/support/status.h>

#include <memory>
#include <string>

#include "firn/base/cluster_identity.h"
#include "firn/base/result.h"

namespace firn::metadata::transport {

inline constexpr const char* kCallEntry = "firn-call-bin";      ///< CallHeader, with each call.
inline constexpr const char* kSecondMacEntry = "firn-mac-bin";  ///< The same call's proof under the accepted key.
inline constexpr const char* kNonceEntry = "firn-nonce-bin";    ///< The server's nonce, with a call that had another.
inline constexpr const char* kProofEntry = "firn-proof-bin";  ///< The server's proof, before a stream's first message.

/// The largest message, plus gRPC's overhead.
inline constexpr int kMessageBytesMax = 16 << 20;

class CertificateFeed;

/// Both sides' credentials: those of mutual TLS, or none.
struct Credentials {
  std::shared_ptr<grpc::ChannelCredentials> channel;
  std::shared_ptr<grpc::ServerCredentials> server;
  std::shared_ptr<CertificateFeed> feed = {};  ///< Keeps both up to date. Shared by the copies of this struct.
};
/// Errc::io_error for TLS files that are rejected.
Result<Credentials> load_credentials(const ClusterIdentity& identity);

/// Connects on first use and reconnects automatically, resolving the name each time.
std::shared_ptr<grpc::Channel> make_channel(const std::shared_ptr<grpc::ChannelCredentials>& credentials,
                                            const std::string& host, std::uint16_t port);

grpc::Status to_status(const Error& failure);
/// The error names `peer`. It has a message for the operator if the TLS settings do not match.
Error to_error(const grpc::Status& status, NodeId peer);

}  // namespace firn::metadata::transport
