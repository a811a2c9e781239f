#pragma once

namespace firn::metadata::transport {

/// Sends gRPC's errors to Firn's log instead of standard error. Firn reports a failed connection itself, so they get
/// the level debug unless they end the process. Later calls do nothing.
void capture_grpc_log();

}  // namespace firn::metadata::transport
