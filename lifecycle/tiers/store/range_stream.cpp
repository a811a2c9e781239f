#include "range_stream.h"

#include <utility>
#include "firn/base/invariant.h"

namespace firn::tiers {

Task<> after_failed_transfer(Retry& retry, Error failure) {
  if (failure.code != Errc::io_error || !retry.again()) co_return failure;
  if (retry.failures() == 1) co_return Unit{};
  co_return co_await retry.pause();
}

RangeStream::RangeStream(outbound::S3Client& client, std::string key, outbound::S3Range range)
    : client_(client), key_(std::move(key)), rest_(range) {}

Task<> RangeStream::open() {
  while (!body_) {
    auto download = co_await client_.get(key_, rest_);
    if (!download) {
      CO_TRY(co_await after_failed_transfer(retry_, download.error()));
      continue;
    }
    if (rest_.offset && download->range.length != rest_.length) co_return error(Errc::corrupt, "it is truncated");
    rest_ = {download->range.offset, download->range.length};
    object_bytes_ = download->object_bytes;
    body_ = std::move(download->body);
  }
  co_return Unit{};
}

Task<> RangeStream::fill(MutableBytes into) {
  CO_TRY(FIRN_INVARIANT(into.size() <= rest_.length));
  while (!into.empty()) {
    CO_TRY(co_await open());
    Result<std::size_t> count = co_await body_->read(into);
    if (count && *count == 0) count = error(Errc::io_error, "the response ends before its range");
    if (!count) {
      body_.reset();
      CO_TRY(co_await after_failed_transfer(retry_, count.error()));
      continue;
    }
    retry_ = transfer_retry();
    into = into.subspan(*count);
    rest_ = {*rest_.offset + *count, rest_.length - *count};
  }
  if (rest_.length == 0) body_.reset();
  co_return Unit{};
}

Task<std::string> RangeStream::read_rest() {
  CO_TRY(co_await open());
  std::string bytes(rest_.length, '\0');
  CO_TRY(co_await fill(std::as_writable_bytes(std::span(bytes))));
  co_return bytes;
}

}  // namespace firn::tiers
