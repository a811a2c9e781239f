#include "feed/delta.h"

#include <zstd.h>

#include <algorithm>
#include <bit>
#include <memory>

#include "firn/metadata/checksum.h"

namespace firn::replication {
namespace {

constexpr int kDeltaLevel = 1;
constexpr int kWindowLogMin = 10;
/// Without this check, the library would also decode its obsolete formats.
constexpr std::string_view kFrameMagic = "\x28\xB5\x2F\xFD";

std::string hash_of_body(std::string_view body) {
  metadata::RunningChecksum hash(metadata::ChecksumAlgorithm::xxhash128);
  hash.update(as_bytes(body));
  return hash.finish();
}

}  // namespace

Result<BodyDelta> encode_delta(std::string_view body, std::string_view base) {
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(), &ZSTD_freeCCtx);
  if (!context) return error(Errc::internal, "cannot initialise zstd");
  // A match lies as far back as the base is long. The fast levels find it only with long-distance matching.
  const int window_log = std::max<int>(std::bit_width(base.size() + body.size()), kWindowLogMin);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kDeltaLevel);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_windowLog, window_log);
  if (!base.empty()) ZSTD_CCtx_setParameter(context.get(), ZSTD_c_enableLongDistanceMatching, 1);
  ZSTD_CCtx_refPrefix(context.get(), base.data(), base.size());

  BodyDelta delta{.frame = std::string(ZSTD_compressBound(body.size()), '\0'), .hash = hash_of_body(body)};
  const std::size_t size =
      ZSTD_compress2(context.get(), delta.frame.data(), delta.frame.size(), body.data(), body.size());
  if (ZSTD_isError(size)) return error(Errc::internal, ZSTD_getErrorName(size));
  delta.frame.resize(size);
  return delta;
}

Result<std::string> decode_delta(const BodyDelta& delta, std::string_view base, std::uint64_t body_bytes) {
  const std::string& frame = delta.frame;
  if (body_bytes > kDeltaBodyBytesMax || !frame.starts_with(kFrameMagic) ||
      ZSTD_findFrameCompressedSize(frame.data(), frame.size()) != frame.size()) {
    return error(Errc::bad_digest, "a delta is malformed");
  }
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), &ZSTD_freeDCtx);
  if (!context) return error(Errc::internal, "cannot initialise zstd");
  ZSTD_DCtx_refPrefix(context.get(), base.data(), base.size());
  // A single pass uses the output as its window, and fails at the end of the output.
  std::string body(body_bytes, '\0');
  const std::size_t size = ZSTD_decompressDCtx(context.get(), body.data(), body.size(), frame.data(), frame.size());
  if (size != body_bytes || hash_of_body(body) != delta.hash) {
    return error(Errc::bad_digest, "a delta does not yield its body");
  }
  return body;
}

}  // namespace firn::replication
