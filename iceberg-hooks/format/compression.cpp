#include "firn/iceberg/compression.h"

#define ZLIB_CONST
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <limits>

#include "firn/base/try.h"

namespace firn::iceberg {
namespace {

constexpr int kRawDeflateWindow = -MAX_WBITS;
constexpr int kGzipWindow = MAX_WBITS + 16;
constexpr std::size_t kCrcBytes = 4;
constexpr std::size_t kZlibBytesMax = std::numeric_limits<uInt>::max() / 2;  // zlib counts in 32 bits.

Error invalid(std::string_view codec) {
  return client_error(Errc::corrupt, "invalid " + std::string(codec) + " compressed data");
}

Error too_large(std::size_t bytes_max) {
  return client_error(Errc::entity_too_large, "data decompresses to more than " + std::to_string(bytes_max) + " bytes");
}

/// Makes room behind the first `used` bytes. The buffer ends one byte past the limit, which reveals an excess.
void grow(std::string& plain, std::size_t used, std::size_t bytes_max) {
  if (used == plain.size()) plain.resize(std::min(bytes_max + 1, std::max<std::size_t>(4096, 2 * used)));
}

std::string big_endian_crc(std::string_view bytes) {
  const auto crc = ::crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size());
  return {static_cast<char>(crc >> 24), static_cast<char>(crc >> 16), static_cast<char>(crc >> 8),
          static_cast<char>(crc)};
}

class Inflater {
 public:
  explicit Inflater(int window) : ready_(inflateInit2(&stream_, window) == Z_OK) {}
  ~Inflater() { inflateEnd(&stream_); }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  /// Appends one stream to `plain` and removes it from `input`.
  Result<> append(std::string_view& input, std::size_t bytes_max, std::string& plain) {
    if (!ready_ || inflateReset(&stream_) != Z_OK) return error(Errc::internal, "cannot initialise zlib");
    bytes_max = std::min(bytes_max, kZlibBytesMax);
    if (input.size() > kZlibBytesMax) return too_large(bytes_max);
    stream_.next_in = reinterpret_cast<const Bytef*>(input.data());
    stream_.avail_in = static_cast<uInt>(input.size());
    const std::size_t start = plain.size();
    std::size_t used = 0;
    for (int status = Z_OK; status != Z_STREAM_END;) {
      plain.resize(std::min(bytes_max + 1, start + std::max<std::size_t>(4096, 2 * used)));
      stream_.next_out = reinterpret_cast<Bytef*>(plain.data() + start + used);
      stream_.avail_out = static_cast<uInt>(plain.size() - start - used);
      status = inflate(&stream_, Z_NO_FLUSH);
      used = plain.size() - start - stream_.avail_out;
      if (start + used > bytes_max) return too_large(bytes_max);
      if (status != Z_OK && status != Z_STREAM_END) return invalid("deflate");
    }
    plain.resize(start + used);
    input.remove_prefix(input.size() - stream_.avail_in);
    return Unit{};
  }

 private:
  z_stream stream_{};
  bool ready_;
};

Result<> unsnappy(std::string_view input, std::size_t bytes_max, std::string& plain) {
  if (input.size() < kCrcBytes) return invalid("snappy");
  const std::string_view body = input.substr(0, input.size() - kCrcBytes);
  std::size_t plain_bytes = 0;
  if (!snappy::GetUncompressedLength(body.data(), body.size(), &plain_bytes)) return invalid("snappy");
  if (plain_bytes > bytes_max) return too_large(bytes_max);
  plain.resize(plain_bytes);
  if (!snappy::RawUncompress(body.data(), body.size(), plain.data())) return invalid("snappy");
  if (big_endian_crc(plain) != input.substr(body.size())) return invalid("snappy");
  return Unit{};
}

/// Streams, because Java's frames do not state their size.
Result<> unzstd(ZSTD_DCtx* context, std::string_view input, std::size_t bytes_max, std::string& plain) {
  if (!context) return error(Errc::internal, "cannot initialise zstd");
  ZSTD_DCtx_reset(context, ZSTD_reset_session_only);
  ZSTD_inBuffer in{input.data(), input.size(), 0};
  std::size_t used = 0;
  for (std::size_t pending = 1; pending != 0 || in.pos < in.size;) {
    grow(plain, used, bytes_max);
    ZSTD_outBuffer out{plain.data(), plain.size(), used};
    pending = ZSTD_decompressStream(context, &out, &in);
    used = out.pos;
    if (used > bytes_max) return too_large(bytes_max);
    const bool truncated = pending != 0 && in.pos == in.size && out.pos < out.size;
    if (ZSTD_isError(pending) || truncated) return invalid("zstandard");
  }
  plain.resize(used);
  return Unit{};
}

Result<std::string> deflate_block(std::string_view plain, int level, int window) {
  z_stream stream{};
  if (plain.size() > kZlibBytesMax || deflateInit2(&stream, level, Z_DEFLATED, window, 8, Z_DEFAULT_STRATEGY) != Z_OK) {
    return error(Errc::internal, "cannot initialise zlib");
  }
  std::string out(deflateBound(&stream, plain.size()), '\0');
  stream.next_in = reinterpret_cast<const Bytef*>(plain.data());
  stream.avail_in = static_cast<uInt>(plain.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  const int status = deflate(&stream, Z_FINISH);
  out.resize(stream.total_out);
  deflateEnd(&stream);
  if (status != Z_STREAM_END) return error(Errc::internal, "deflate failed");
  return out;
}

Result<std::string> zstd_block(std::string_view plain) {
  std::string out(ZSTD_compressBound(plain.size()), '\0');
  const std::size_t size = ZSTD_compress(out.data(), out.size(), plain.data(), plain.size(), ZSTD_CLEVEL_DEFAULT);
  if (ZSTD_isError(size)) return error(Errc::internal, ZSTD_getErrorName(size));
  out.resize(size);
  return out;
}

}  // namespace

struct Decompressor::State {
  std::optional<Inflater> inflater;
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> zstd{nullptr, &ZSTD_freeDCtx};
};

Decompressor::Decompressor(Codec codec) : codec_(codec), state_(std::make_unique<State>()) {
  if (codec == Codec::deflate) state_->inflater.emplace(kRawDeflateWindow);
  if (codec == Codec::zstandard) state_->zstd.reset(ZSTD_createDCtx());
}

Decompressor::~Decompressor() = default;

Result<> Decompressor::run(std::string_view compressed, std::size_t plain_bytes_max, std::string& plain) {
  plain.clear();
  // Bytes behind a deflate stream are ignored: Python writers leave a part of zlib's checksum there.
  if (codec_ == Codec::deflate) return state_->inflater->append(compressed, plain_bytes_max, plain);
  if (codec_ == Codec::snappy) return unsnappy(compressed, plain_bytes_max, plain);
  if (codec_ == Codec::zstandard) return unzstd(state_->zstd.get(), compressed, plain_bytes_max, plain);
  if (compressed.size() > plain_bytes_max) return too_large(plain_bytes_max);
  plain = compressed;
  return Unit{};
}

Result<std::string> compress(Codec codec, std::string_view plain) {
  if (codec == Codec::deflate) return deflate_block(plain, Z_DEFAULT_COMPRESSION, kRawDeflateWindow);
  if (codec == Codec::zstandard) return zstd_block(plain);
  if (codec == Codec::null) return std::string(plain);
  std::string out;
  snappy::Compress(plain.data(), plain.size(), &out);
  return out + big_endian_crc(plain);
}

Result<std::string> gzip(std::string_view plain) { return deflate_block(plain, Z_BEST_SPEED, kGzipWindow); }

Result<std::string> gunzip(std::string_view compressed, std::size_t plain_bytes_max) {
  Inflater inflater(kGzipWindow);
  std::string plain;
  do {
    TRY(inflater.append(compressed, plain_bytes_max, plain));
  } while (!compressed.empty());
  return plain;
}

}  // namespace firn::iceberg
