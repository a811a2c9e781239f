#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "firn/base/result.h"

namespace firn::iceberg {

/// The block codecs of Avro files. `deflate` is a raw stream; `snappy` ends in a CRC-32 of the plain bytes.
enum class Codec : std::uint8_t { null, deflate, snappy, zstandard };

/// Decompresses blocks and reuses the codec's state between them.
///
/// Threads: one at a time. Memory: the output, which never exceeds the caller's limit.
class Decompressor {
 public:
  explicit Decompressor(Codec codec);
  ~Decompressor();
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;

  /// Replaces `plain`. Errc::corrupt for invalid input, Errc::entity_too_large above `plain_bytes_max`.
  Result<> run(std::string_view compressed, std::size_t plain_bytes_max, std::string& plain);

 private:
  struct State;
  Codec codec_;
  std::unique_ptr<State> state_;
};

Result<std::string> compress(Codec codec, std::string_view plain);

Result<std::string> gzip(std::string_view plain);
/// Decompresses a gzip file. The errors are those of Decompressor::run.
Result<std::string> gunzip(std::string_view compressed, std::size_t plain_bytes_max);

}  // namespace firn::iceberg
