#include "channel.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>

namespace firn::iceberg::worker {
namespace {

arrow::Status disconnected() { return arrow::Status::Cancelled("The connection to firnd is closed."); }

arrow::Status send_all(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(protocol::kWorkerDescriptor, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EINTR) return disconnected();
    if (sent > 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
  return arrow::Status::OK();
}

arrow::Status receive_all(char* into, std::size_t size_bytes) {
  for (std::size_t filled = 0; filled < size_bytes;) {
    const ssize_t got = recv(protocol::kWorkerDescriptor, into + filled, size_bytes - filled, MSG_WAITALL);
    if (got == 0 || (got < 0 && errno != EINTR)) return disconnected();
    if (got > 0) filled += static_cast<std::size_t>(got);
  }
  return arrow::Status::OK();
}

}  // namespace

arrow::Status send_message(protocol::Kind kind, std::string_view payload) {
  if (payload.size() > protocol::payload_bytes_max(kind)) {
    return arrow::Status::CapacityError("A message of the table worker is too large.");
  }
  ARROW_RETURN_NOT_OK(send_all(protocol::encode_header(kind, payload)));
  return send_all(payload);
}

arrow::Result<protocol::Header> receive_header() {
  std::array<char, protocol::kHeaderBytes> bytes{};
  ARROW_RETURN_NOT_OK(receive_all(bytes.data(), bytes.size()));
  const auto header = protocol::decode_header({bytes.data(), bytes.size()});
  if (!header) return arrow::Status::IOError("Invalid message from firnd: ", header.error().message, ".");
  return *header;
}

arrow::Status receive_payload(const protocol::Header& header, char* into) {
  ARROW_RETURN_NOT_OK(receive_all(into, header.payload_bytes));
  if (protocol::checksum_matches(header, {into, header.payload_bytes})) return arrow::Status::OK();
  return arrow::Status::IOError("Invalid message from firnd: checksum mismatch.");
}

}  // namespace firn::iceberg::worker
