#pragma once

#include <memory>
#include <mutex>
#include <set>

#include "firn/base/refusal_log.h"
#include "peer.grpc.pb.h"
#include "transport/core.h"
#include "transport/peer_listener.h"

namespace firn::metadata::transport {

struct AdmittedCall {
  CallHeader header;
  std::string_view key;  ///< The caller's cluster key.
};

class OutgoingSnapshot;

/// The server side. Authenticates each call, then passes it to the heartbeat handler or the endpoint.
///
/// Threads: gRPC's own. Must outlive the server it is registered with.
class PeerService final : public proto::Peer::CallbackService {
 public:
  PeerService(Core& core, PeerListener& listener) : core_(core), listener_(listener) {}

  grpc::ServerUnaryReactor* Hello(grpc::CallbackServerContext* context, const proto::HelloRequest* request,
                                  proto::HelloAnswer* answer) override;
  grpc::ServerReadReactor<proto::MessageBatch>* Messages(grpc::CallbackServerContext* context,
                                                         proto::MessagesEnd* end) override;
  grpc::ServerWriteReactor<proto::SnapshotPart>* Snapshot(grpc::CallbackServerContext* context,
                                                          const proto::SnapshotRequest* request) override;

  /// Stops all reads of the endpoint's snapshots.
  void end_snapshots();
  void add(OutgoingSnapshot& snapshot);
  void remove(OutgoingSnapshot& snapshot);
  Core& core() { return core_; }

 private:
  /// Authenticates the call and returns its header. On rejection, `context` carries the details for the caller.
  Result<AdmittedCall> admit(grpc::CallbackServerContext& context, const CallSubject& subject);
  Result<AdmittedCall> admit_member(grpc::CallbackServerContext& context, const CallSubject& subject);

  Core& core_;
  PeerListener& listener_;  ///< Notified of authenticated calls.
  RefusalLog refusals_;
  std::mutex mutex_;
  std::set<OutgoingSnapshot*> snapshots_;
};

}  // namespace firn::metadata::transport
