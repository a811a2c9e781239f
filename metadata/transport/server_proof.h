#pragma once

#include <grpcpp/client_context.h>

#include <string>

#include "transport/call_proof.h"
#include "transport/channel.h"
#include "transport/core.h"

namespace firn::metadata::transport {

/// Whether the stream's server has the cluster key. Its initial metadata must have arrived.
inline bool is_proven(const grpc::ClientContext& context, const Core& core, const CallHeader& call) {
  const auto& entries = context.GetServerInitialMetadata();
  const auto proof = entries.find(kProofEntry);
  if (proof == entries.end()) return false;
  return core.is_answered(call, {}, {proof->second.data(), proof->second.size()});
}

}  // namespace firn::metadata::transport
