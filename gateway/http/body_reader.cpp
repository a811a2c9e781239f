#include "http/body_reader.h"

#include <algorithm>
#include <array>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cstring>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "load/throttle.h"
#include "s3/error_elements.h"
#include "s3/header_value.h"

namespace firn::gateway {
namespace {

constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
/// A table commit has 1 to 2 KiB. The connection's buffer may grow to twice this for a head alone.
constexpr std::uint64_t kBufferedBodyBytesMax = limits::kHeadBytesMax / 2;

Result<std::uint64_t> decoded_length(const Fields& headers) {
  const std::string_view text = header(headers, "x-amz-decoded-content-length");
  if (text.empty()) return error(Errc::missing_content_length, "no x-amz-decoded-content-length");
  if (const auto bytes = parse_number(text)) return *bytes;
  return client_error(Errc::invalid_argument, "x-amz-decoded-content-length is not a number.");
}

/// The names in x-amz-trailer: lower case, separated by commas.
std::vector<std::string> announced_names(std::string_view list) {
  std::vector<std::string> names;
  std::string name;
  for (const char c : list) {
    if (c == ',') {
      if (!name.empty()) names.push_back(std::exchange(name, {}));
    } else if (c != ' ' && c != '\t') {
      name.push_back(lower_case(c));
    }
  }
  if (!name.empty()) names.push_back(std::move(name));
  return names;
}

}  // namespace

BodyReader::BodyReader(Connection& connection, const MessageHead& head, std::function<void()> on_arrival,
                       Throttle* throttle)
    : connection_(connection), on_arrival_(std::move(on_arrival)), throttle_(throttle) {
  if (head.chunked()) framing_ = BodyFraming::chunked();
  if (head.content_length()) framing_ = BodyFraming::with_length(*head.content_length());
  length_bytes_ = head.content_length();
  // A client that has sent some of the body already is not waiting.
  continue_wanted_ = head.expects_continue() && !framing_.done() && connection.input().empty();
}

Result<> BodyReader::begin_payload(const Authenticated& authenticated, const Fields& headers) {
  signed_sha256_ = authenticated.payload_sha256;
  const bool has_trailer = authenticated.payload == PayloadForm::streaming_signed_trailer ||
                           authenticated.payload == PayloadForm::streaming_unsigned_trailer;
  if (!has_trailer && !header(headers, "x-amz-trailer").empty()) {
    // The announced checksum would never be verified.
    return client_error(Errc::invalid_request,
                        "x-amz-trailer requires x-amz-content-sha256 to be STREAMING-UNSIGNED-PAYLOAD-TRAILER or "
                        "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER.");
  }
  if (!is_aws_chunked(authenticated.payload)) return {};
  auto length = decoded_length(headers);
  if (!length) return std::move(length).error();
  length_bytes_ = *length;
  announced_trailers_ = announced_names(header(headers, "x-amz-trailer"));
  aws_chunked_.emplace(AwsChunkedDecoder::Options{.form = authenticated.payload,
                                                  .decoded_length_bytes = *length,
                                                  .seed = authenticated.chunk_seed,
                                                  .announced_trailers = announced_trailers_});
  return {};
}

Error BodyReader::fail(Error failure) {
  failure_ = failure;
  return failure;
}

Error BodyReader::ended_early() const {
  return connection_.was_cut() ? client_error(Errc::request_timeout,
                                              "Your socket connection to the server was not read from or written to "
                                              "within the timeout period.")
                               : client_error(Errc::incomplete_body, "The request body terminated unexpectedly");
}

boost::asio::awaitable<void> BodyReader::buffer_if_small() {
  if (continue_wanted_ || framing_.is_chunked() || framing_.payload_left() > kBufferedBodyBytesMax) co_return;
  InputBuffer& input = connection_.input();
  while (!failure_ && input.size() < framing_.payload_left()) {
    const ReadInto room{to_buffer(input.room()), {}};
    IoResult result = connection_.try_read_body(room);
    if (result.would_block()) result = co_await connection_.read_body(room);
    if (result.moved()) {
      input.commit(result.bytes);
      on_arrival_();
    } else {
      failure_ = ended_early();
    }
  }
}

Task<> BodyReader::await_first_bytes() {
  if (failure_) co_return *failure_;
  InputBuffer& input = connection_.input();
  // A client that expects 100 Continue gets it only once there is memory for the body.
  if (input.empty() && !framing_.done() && !continue_wanted_) {
    const ReadInto room{to_buffer(input.room()), {}};
    IoResult result = connection_.try_read_body(room);
    if (result.would_block()) result = co_await connection_.read_body(room);
    if (!result.moved()) co_return fail(ended_early());
    input.commit(result.bytes);
    on_arrival_();
  }
  awaits_memory_since_ = connection_.clock().steady_now();
  co_return Unit{};
}

Task<std::size_t> BodyReader::read(MutableBytes into) {
  awaits_memory_since_ = SteadyTime::max();
  if (failure_) co_return *failure_;
  if (finished_) co_return std::size_t{0};
  if (continue_wanted_ && !co_await send_continue()) {
    co_return fail(error(Errc::cancelled, "the client disconnected"));
  }
  auto filled = co_await (throttle_ != nullptr && throttle_->limits_bytes() ? fill_paced(into) : fill(into));
  if (!filled) co_return fail(std::move(filled).error());
  co_return *filled;
}

Task<std::size_t> BodyReader::fill_paced(MutableBytes into) {
  const std::uint64_t left = length_bytes_ ? *length_bytes_ - std::min(*length_bytes_, paced_bytes_) : into.size();
  const std::uint64_t paid = co_await throttle_->await_bytes(left, Throttle::Direction::upload);
  // The read that finds the end of the body needs no bytes.
  if (paid > 0 && paid < into.size()) into = into.first(paid);
  CO_TRY_LET(const std::size_t filled, co_await fill(into));
  paced_bytes_ += filled;
  throttle_->count_bytes(filled);
  co_return filled;
}

Task<std::size_t> BodyReader::fill(MutableBytes into) {
  std::size_t filled = 0;
  for (;;) {
    CO_TRY_LET(const std::size_t taken, take_buffered(into.subspan(filled)));
    filled += taken;
    if (framing_since_pause_bytes_ >= limits::kFramingTurnBytes) {
      framing_since_pause_bytes_ = 0;
      co_await boost::asio::post(boost::asio::use_awaitable);
    }
    if (finished_ || filled == into.size()) co_return filled;
    // The payload goes directly to the handler's buffer. A small second buffer receives the framing after it.
    const MutableBytes rest = into.subspan(filled);
    const MutableBytes direct = rest.first(std::min<std::uint64_t>(payload_left(), rest.size()));
    const bool framing_follows = framing_.is_chunked() || aws_chunked_;
    MutableBytes ahead = connection_.input().room();
    ahead = ahead.first(framing_follows ? std::min(limits::kReadAheadBytes, ahead.size()) : 0);
    const ReadInto room{to_buffer(direct), to_buffer(ahead)};
    IoResult result = connection_.try_read_body(room);
    if (result.would_block()) {
      if (filled > 0) co_return filled;
      result = co_await connection_.read_body(room);
    }
    if (!result.moved()) co_return ended_early();
    on_arrival_();
    const std::size_t of_direct = std::min(result.bytes, direct.size());
    connection_.input().commit(result.bytes - of_direct);
    CO_TRY(show_payload(direct.first(of_direct)));
    filled += of_direct;
    received_bytes_ += of_direct;
  }
}

boost::asio::awaitable<bool> BodyReader::send_continue() {
  continue_wanted_ = false;
  co_return co_await connection_.write(as_bytes(kContinue), {});
}

std::uint64_t BodyReader::payload_left() const {
  return aws_chunked_ ? std::min(framing_.payload_left(), aws_chunked_->payload_left()) : framing_.payload_left();
}

Result<std::size_t> BodyReader::take_buffered(MutableBytes into) {
  InputBuffer& input = connection_.input();
  std::size_t copied = 0;
  while (!framing_.done() && !input.empty()) {
    if (payload_left() == 0) {
      auto used = take_framing(input.view());
      if (!used) return used;
      input.consume(*used);
      received_bytes_ += *used;
      framing_since_pause_bytes_ += *used;
      continue;
    }
    const std::size_t bytes = std::min<std::uint64_t>({payload_left(), input.size(), into.size() - copied});
    if (bytes == 0) return copied;
    std::memcpy(into.data() + copied, input.view().data(), bytes);
    input.consume(bytes);
    if (auto shown = show_payload(into.subspan(copied, bytes)); !shown) return std::move(shown).error();
    copied += bytes;
    received_bytes_ += bytes;
  }
  if (framing_.done()) {
    if (auto right = finish(); !right) return std::move(right).error();
  }
  return copied;
}

Result<std::size_t> BodyReader::take_framing(ByteView bytes) {
  if (framing_.payload_left() == 0) return framing_.consume(bytes);
  auto used = aws_chunked_->consume(bytes.first(std::min<std::uint64_t>(bytes.size(), framing_.payload_left())));
  if (used) framing_.payload(*used);
  return used;
}

Result<> BodyReader::show_payload(ByteView bytes) {
  if (bytes.empty()) return {};
  framing_.payload(bytes.size());
  if (aws_chunked_) return aws_chunked_->payload(bytes);
  if (signed_sha256_.empty()) return {};
  if (!hash_) hash_.emplace(HashAlgorithm::sha256);
  hash_->update(bytes);
  return {};
}

Result<> BodyReader::finish() {
  if (finished_) return {};
  if (aws_chunked_) {
    if (auto whole = aws_chunked_->finish(); !whole) return whole;
  }
  if (!aws_chunked_ && !signed_sha256_.empty()) {
    if (!hash_) hash_.emplace(HashAlgorithm::sha256);
    const std::string computed = hash_->finish();
    if (!equal_in_constant_time(computed, signed_sha256_)) {
      return with_elements(
          client_error(Errc::content_sha256_mismatch,
                       "The provided 'x-amz-content-sha256' header does not match what was computed."),
          {{"ClientComputedContentSHA256", to_hex(signed_sha256_)}, {"S3ComputedContentSHA256", to_hex(computed)}});
    }
  }
  finished_ = true;
  return {};
}

const std::string* BodyReader::trailer(std::string_view name) const {
  if (!finished_ || !aws_chunked_) return nullptr;
  for (const auto& [known, value] : aws_chunked_->trailers()) {
    if (boost::beast::iequals({known.data(), known.size()}, {name.data(), name.size()})) return &value;
  }
  return nullptr;
}

bool BodyReader::worth_draining() const {
  if (framing_.done()) return true;
  if (continue_wanted_ || failure_) return false;
  return framing_.is_chunked() || framing_.payload_left() <= limits::kDrainBytesMax;
}

boost::asio::awaitable<bool> BodyReader::drain(std::uint64_t bytes_max) {
  InputBuffer& input = connection_.input();
  std::uint64_t drained = 0;
  while (!framing_.done()) {
    if (drained > bytes_max) co_return false;
    if (input.empty()) {
      const MutableBytes direct =
          discard_room().first(std::min<std::uint64_t>(discard_room().size(), framing_.payload_left()));
      const MutableBytes ahead = input.room().first(framing_.is_chunked() ? limits::kReadAheadBytes : 0);
      const ReadInto room{to_buffer(direct), to_buffer(ahead)};
      IoResult result = connection_.try_read_body(room);
      if (result.would_block()) result = co_await connection_.read_body(room);
      if (!result.moved()) co_return false;
      drained += result.bytes;
      const std::size_t of_direct = std::min(result.bytes, direct.size());
      framing_.payload(of_direct);
      input.commit(result.bytes - of_direct);
      continue;
    }
    const std::size_t payload = std::min<std::uint64_t>(framing_.payload_left(), input.size());
    if (payload > 0) {
      framing_.payload(payload);
      input.consume(payload);
      continue;
    }
    const auto used = framing_.consume(input.view());
    if (!used) co_return false;
    input.consume(*used);
  }
  co_return true;
}

}  // namespace firn::gateway
