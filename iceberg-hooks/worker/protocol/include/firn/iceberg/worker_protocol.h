#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/worker_tasks.h"

/// The messages between firnd and firn-table-worker. docs/internals/formats/worker-protocol.md describes them.
namespace firn::iceberg::protocol {

/// Raise it with every change to a frame, a payload or the blocks of sorted runs: an upgrade replaces the worker
/// while firnd still runs.
inline constexpr std::uint16_t kVersion = 4;
/// The worker's end of the socket pair.
inline constexpr int kWorkerDescriptor = 3;
inline constexpr std::size_t kHeaderBytes = 16;
/// The most file bytes in one `data` or `write` message.
inline constexpr std::size_t kChunkBytesMax = 4 << 20;
inline constexpr std::size_t kReasonBytesMax = 4096;

enum class Kind : std::uint8_t {
  // From firnd.
  rewrite = 1,
  carry,
  references,
  data,    ///< The response to `read`. It is short only at the end of the file.
  stored,  ///< The response to `close`.
  // From the worker.
  ready,
  read,
  write,
  close,
  result,
  failure,
  // From firnd.
  sample,
  sort,
  merge,
  match,
  write_rows,
  measure,
};

struct Header {
  Kind kind = Kind::failure;
  std::uint32_t payload_bytes = 0;
  std::uint32_t checksum = 0;
};

std::string encode_header(Kind kind, std::string_view payload);
/// Errc::not_implemented for another version. Errc::corrupt if it is malformed or the payload exceeds its kind's limit.
Result<Header> decode_header(std::string_view bytes);
bool checksum_matches(const Header& header, std::string_view payload);
std::size_t payload_bytes_max(Kind kind);

struct ReadRequest {
  std::string path;
  std::int64_t offset = 0;
  std::int64_t length = 0;
};

/// `Message` is ReadRequest, a task or a task's result. DataFile::unknown is not sent.
template <class Message>
std::string encode(const Message& message);
/// Errc::corrupt if it is malformed or has more than 2,000,000 list items.
template <class Message>
Result<Message> decode(std::string_view payload);

}  // namespace firn::iceberg::protocol
