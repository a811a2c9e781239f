#include "http/message_head.h"

#include <algorithm>
#include <array>
#include <boost/beast/http/rfc7230.hpp>
#include <utility>

#include "firn/base/numbers.h"
#include "http/limits.h"

namespace firn::gateway {
namespace {

namespace http = boost::beast::http;
using boost::beast::iequals;

Error malformed_head(const char* what) { return client_error(Errc::bad_request, what); }

/// RFC 9112 asks servers to ignore an empty line before the request line. Many such lines are abuse.
constexpr std::size_t kLeadingLinesMax = 2;

bool has_token(const Fields::value_type& line, std::string_view token) {
  return http::token_list(line.value()).exists(token);
}

bool is_host_name(std::string_view host) {
  static constexpr auto kForbidden = [] {
    std::array<bool, 256> forbidden{};
    for (const char c : std::string_view(" \t/\\?#@,<>\"")) forbidden[static_cast<unsigned char>(c)] = true;
    return forbidden;
  }();
  return std::ranges::none_of(host, [](char c) { return kForbidden[static_cast<unsigned char>(c)]; });
}

}  // namespace

/// The header lines that HTTP itself needs, collected in one pass.
struct MessageHead::Lines {
  explicit Lines(const Fields& fields) {
    for (const Fields::value_type& line : fields) add(line);
  }

  void add(const Fields::value_type& line) {
    ++count;
    switch (line.name()) {
      case http::field::host:
        ++hosts;
        host = line.value();
        break;
      case http::field::content_length:
        ++lengths;
        framing = line.value();
        break;
      case http::field::transfer_encoding:
        ++codings;
        framing = line.value();
        break;
      case http::field::authorization:
        ++authorizations;
        break;
      case http::field::connection:
        closes = closes || has_token(line, "close");
        break;
      case http::field::expect:
        expects_continue = expects_continue || has_token(line, "100-continue");
        break;
      default:
        break;
    }
  }

  std::size_t count = 0, hosts = 0, lengths = 0, codings = 0, authorizations = 0;
  std::string_view host;
  std::string_view framing;  ///< The value of Content-Length or Transfer-Encoding.
  bool closes = false, expects_continue = false;
};

HeadScanner::State HeadScanner::scan(std::string_view buffered) {
  for (;;) {
    const std::size_t newline = buffered.find('\n', line_);
    if (newline == std::string_view::npos) {
      return buffered.size() - begin_ > limits::kHeadBytesMax - 1 ? State::too_large : State::incomplete;
    }
    if (newline == 0 || buffered[newline - 1] != '\r' || newline == line_) return State::malformed;
    const bool empty_line = newline == line_ + 1;
    if (newline + 1 - begin_ > limits::kHeadBytesMax) return State::too_large;
    if (!empty_line && line_ > begin_ && (buffered[line_] == ' ' || buffered[line_] == '\t')) return State::malformed;
    if (empty_line && line_ > begin_) {
      end_ = newline + 1;
      return State::complete;
    }
    line_ = newline + 1;
    if (empty_line) begin_ = line_;
    if (begin_ > 2 * kLeadingLinesMax) return State::malformed;
  }
}

const Fields& MessageHead::no_fields() {
  static const Fields none;
  return none;
}

Result<> MessageHead::parse(std::string_view head) {
  parser_.emplace();
  parser_->skip(true);  // The parser does not read the body.
  parser_->header_limit(static_cast<std::uint32_t>(limits::kHeadBytesMax));
  boost::beast::error_code failure;
  const std::size_t used = parser_->put(boost::asio::const_buffer(head.data(), head.size()), failure);
  if (failure || used != head.size() || !parser_->is_header_done()) {
    return malformed_head("The request is not well-formed HTTP.");
  }
  const Lines lines(fields());
  if (lines.count > limits::kHeaderFieldsMax) return error(Errc::request_header_too_large, "too many header fields");
  // HTTP/1.0 has no chunked coding and its keep-alive is an extension that no S3 client asks for.
  keep_alive_ = http_1_1() && !lines.closes;
  if (auto host = read_host(lines); !host) return host;
  if (auto framing = read_framing(lines); !framing) return framing;
  // Any other expectation may be ignored (RFC 9110, 10.1.1), and S3 does.
  expects_continue_ = http_1_1() && lines.expects_continue;
  if (lines.authorizations > 1) return malformed_head("There is more than one Authorization header.");
  return {};
}

Result<> MessageHead::read_host(const Lines& lines) {
  if (lines.hosts > 1 || (lines.hosts == 0 && http_1_1())) {
    return malformed_head("There must be exactly one Host header.");
  }
  host_ = lines.host;
  return is_host_name(host_) ? Result<>{} : malformed_head("The Host header is no host name.");
}

Result<> MessageHead::read_framing(const Lines& lines) {
  content_length_.reset();
  chunked_ = lines.codings > 0;
  if (lines.lengths + lines.codings > 1) return malformed_head("The request says more than once where its body ends.");
  if (chunked_) {
    if (!http_1_1() || !iequals(lines.framing, "chunked")) {
      return malformed_head("The only transfer coding understood is chunked, in HTTP/1.1.");
    }
    return {};
  }
  if (lines.lengths == 0) return {};
  const auto bytes = parse_number(lines.framing);
  if (!bytes) return malformed_head("Content-Length is not a number.");
  content_length_ = *bytes;
  return {};
}

}  // namespace firn::gateway
