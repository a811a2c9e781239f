#pragma once

#include <memory>
#include <mutex>
#include <shared_mutex>
#include <string>

#include "firn/base/digest.h"
#include "firn/metadata/peer_transport.h"
#include "transport/call_proof.h"

namespace firn::metadata::transport {

/// The node behind the transport, while it is attached.
///
/// Threads: any. `detach` waits for calls under way.
class EndpointSlot {
 public:
  void attach(RaftEndpoint& endpoint) {
    const std::unique_lock lock(mutex_);
    endpoint_ = &endpoint;
  }
  void detach() {
    const std::unique_lock lock(mutex_);
    endpoint_ = nullptr;
  }
  /// False when none is attached.
  template <class Call>
  bool with(Call call) {
    const std::shared_lock lock(mutex_);
    if (endpoint_ == nullptr) return false;
    call(*endpoint_);
    return true;
  }

 private:
  std::shared_mutex mutex_;
  RaftEndpoint* endpoint_ = nullptr;
};

/// State shared by the transport's client and server sides.
///
/// Threads: any.
class Core {
 public:
  Core(Runtime& process, const PeerTransport::Options& options)
      : runtime(process),
        key(options.identity.key),
        accepted_key(options.identity.accepted_key),
        own(options.identity.node),
        hello(options.hello),
        accepts(options.accepts),
        silence_max(options.silence_max),
        signer(key, own),
        judge(key, own, accepted_key),
        cluster_(options.identity.cluster) {}

  /// Whether the server's `proof` for this call and response was made with one of the keys.
  bool is_answered(const CallHeader& call, std::string_view answer, std::string_view proof) const {
    return equal_in_constant_time(proof, answer_proof(key, call, answer)) ||
           (!accepted_key.empty() && equal_in_constant_time(proof, answer_proof(accepted_key, call, answer)));
  }

  Uuid cluster() const {
    const std::lock_guard lock(mutex_);
    return cluster_;
  }
  void set_cluster(Uuid cluster) {
    const std::lock_guard lock(mutex_);
    cluster_ = cluster;
  }

  Runtime& runtime;
  const std::string key, accepted_key;
  const NodeId own;
  const PeerTransport::HelloHandler hello;
  const std::function<bool(NodeId)> accepts;
  const std::chrono::milliseconds silence_max;
  CallSigner signer;
  CallJudge judge;
  EndpointSlot endpoint;

 private:
  mutable std::mutex mutex_;
  Uuid cluster_;
};

}  // namespace firn::metadata::transport
