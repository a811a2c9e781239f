#pragma once

#include <arrow/result.h>

#include <string_view>

#include "firn/iceberg/worker_protocol.h"

/// The worker's end of the socket pair. Calls block. One thread only.
namespace firn::iceberg::worker {

arrow::Status send_message(protocol::Kind kind, std::string_view payload);

/// Cancelled if the server has closed the connection.
arrow::Result<protocol::Header> receive_header();
/// `into` has room for the header's `payload_bytes`.
arrow::Status receive_payload(const protocol::Header& header, char* into);

}  // namespace firn::iceberg::worker
