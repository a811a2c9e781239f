#include "s3/access/form_reader.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

namespace firn::gateway {
namespace {

constexpr std::size_t kBufferBytes = 128 * 1024;
static_assert(kBufferBytes > kFormFieldBytesMax, "the tail of a form must fit into the buffer");

}  // namespace

Task<> FormReader::read_more() {
  std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
  end_ -= std::exchange(begin_, 0);
  CO_TRY_LET(const std::size_t count, co_await body_.read(std::as_writable_bytes(std::span(buffer_)).subspan(end_)));
  if (count == 0 || count > unread_bytes_) co_return Errc::incomplete_body;
  end_ += count;
  unread_bytes_ -= count;
  co_return Unit{};
}

Task<FormHead> FormReader::read_head() {
  buffer_.resize(static_cast<std::size_t>(std::min<std::uint64_t>(unread_bytes_, kFormFieldBytesMax)));
  while (end_ < buffer_.size()) CO_TRY(co_await read_more());
  CO_TRY_LET(FormHead head, parse_form_head(window(), delimiter_));
  begin_ = head.bytes;
  const std::uint64_t rest = window().size() + unread_bytes_;
  if (rest < delimiter_.size()) co_return Errc::malformed_post_request;
  length_bytes_max_ = rest - delimiter_.size();
  co_return head;
}

std::uint64_t FormReader::length_bytes_min() const {
  return length_bytes_max_ - std::min<std::uint64_t>(length_bytes_max_, kFormFieldBytesMax);
}

Result<> FormReader::limit_length(LengthRange lengths) {
  lengths_ = lengths;
  if (length_bytes_min() > lengths.bytes_max) return lengths.check(length_bytes_min());
  if (length_bytes_max_ < lengths.bytes_min) return lengths.check(length_bytes_max_);
  return Unit{};
}

Task<> FormReader::read_tail() {
  if (file_bytes_ < length_bytes_min()) {
    co_return client_error(Errc::malformed_post_request, "The form fields after the file are too large.");
  }
  while (unread_bytes_ > 0) CO_TRY(co_await read_more());
  std::byte past_the_end{};  // A read at the end makes the session check the whole body.
  CO_TRY_LET(const std::size_t count, co_await body_.read(MutableBytes(&past_the_end, 1)));
  if (count != 0) co_return Errc::incomplete_body;
  CO_TRY(check_form_tail(window(), delimiter_));
  co_return lengths_.check(file_bytes_);
}

Task<std::size_t> FormReader::read(MutableBytes into) {
  if (finished_) co_return std::size_t{0};
  if (unread_bytes_ > 0) buffer_.resize(kBufferBytes);
  while (run_.bytes == 0 && !run_.is_last) {
    run_ = file_run(window(), delimiter_);
    if (run_.bytes > 0 || run_.is_last) break;
    if (unread_bytes_ == 0) co_return Errc::malformed_post_request;
    CO_TRY(co_await read_more());
  }
  if (run_.bytes == 0) {
    CO_TRY(co_await read_tail());
    finished_ = true;
    co_return std::size_t{0};
  }
  const std::size_t count = std::min(run_.bytes, into.size());
  file_bytes_ += count;
  if (file_bytes_ > length_bytes_max_) co_return Errc::malformed_post_request;
  std::memcpy(into.data(), window().data(), count);
  begin_ += count;
  run_.bytes -= count;
  co_return count;
}

}  // namespace firn::gateway
